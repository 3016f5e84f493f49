//! Fixtures for a healthy cluster whose highest member leaves in two drain steps. The second step is the commit.

use jiff::{SignedDuration, Timestamp};

use crate::membership::*;
use crate::{Replicas, Seconds};

pub(super) fn at(seconds: i64) -> Timestamp {
    Timestamp::UNIX_EPOCH + SignedDuration::from_secs(seconds)
}

pub(super) fn name(ordinal: u32) -> String {
    format!("broker-{ordinal}")
}

pub(super) fn profile() -> Profile {
    let step = |name: &str, commits: bool| DrainStep {
        name: name.to_owned(),
        commits,
        is_repeatable: !commits,
        undo: (!commits).then_some(Undo { ends_with_pod: true }),
    };
    Profile {
        digest: "first".to_owned(),
        drain: vec![step("soft", false), step("hard", true)],
        move_before: None,
        can_forget: true,
        has_progress: false,
        sizes: Sizes::Any,
        quorum: Quorum::One,
        times: Times {
            gossip: Seconds::new(15),
            stall: Seconds::new(120),
            total: Seconds::new(900),
            retry: Seconds::new(30),
            confirm: Seconds::ZERO,
            in_flight: Seconds::new(60),
            settle: Seconds::new(30),
        },
    }
}

/// Returns the result of a membership check in which all `replicas` members are healthy and agree. The desired replica
/// count is `desired`.
pub(super) fn world(replicas: u32, desired: u32) -> World {
    let names: Vec<String> = (0..replicas).map(name).collect();
    let pod = |ordinal: u32| PodState {
        ordinal,
        uid: format!("uid-{ordinal}"),
        member: name(ordinal),
        is_ready: true,
        is_terminating: false,
    };
    let view = |ordinal: u32| View {
        ordinal,
        lists: Some(names.clone()),
        is_healthy: Fact::Yes,
    };
    World {
        epoch: 1,
        target: TargetState {
            uid: "target".to_owned(),
            generation: 1,
            replicas: Replicas::new(replicas),
            first_ordinal: 0,
            is_settled: true,
            is_going: false,
        },
        pods: (0..replicas).map(pod).collect(),
        views: (0..replicas).map(view).collect(),
        subject: SubjectState {
            uid: Some(format!("uid-{}", replicas - 1)),
            is_ready: true,
            is_stopped: Fact::No,
            is_leaving: Fact::No,
            is_idle: Fact::No,
            is_node_lost: false,
            has_stale_claim: Fact::No,
            claims: Vec::new(),
            is_claim_terminating: false,
        },
        gates: Vec::new(),
        done: vec![Fact::No, Fact::No],
        residue: vec![Fact::No, Fact::No],
        drained: Fact::No,
        progress: None,
        clients: Clients::Moving,
        is_record_lost: false,
        wish: Wish {
            desired: Replicas::new(desired),
            at_any_rate: Replicas::new(desired),
            asked: Some(Replicas::new(desired)),
            is_new: true,
            floor: Replicas::new(1),
            ceiling: Replicas::new(10),
            stop: None,
            abort: None,
            is_called_off: false,
            forget: Vec::new(),
            unrepaired: Vec::new(),
        },
    }
}

/// Sets the desired and the recommended replica count.
pub(super) fn set_desired(world: &mut World, desired: u32) {
    let desired = Replicas::new(desired);
    let wish = &mut world.wish;
    (wish.desired, wish.at_any_rate, wish.asked) = (desired, desired, Some(desired));
}

/// Returns the result of a membership check after the highest member has left and its process has exited.
pub(super) fn left(replicas: u32, desired: u32) -> World {
    let mut left = world(replicas, desired);
    let last = replicas - 1;
    for view in &mut left.views {
        view.lists = (view.ordinal != last).then(|| (0..last).map(name).collect());
    }
    left.pods.retain(|pod| pod.ordinal != last);
    left.pods.push(PodState {
        ordinal: last,
        uid: format!("uid-{last}"),
        member: name(last),
        is_ready: false,
        is_terminating: false,
    });
    (left.drained, left.done) = (Fact::Yes, vec![Fact::Yes, Fact::Yes]);
    left.subject.is_ready = false;
    left.subject.is_stopped = Fact::Yes;
    (left.subject.is_idle, left.subject.is_leaving) = (Fact::Unknown, Fact::Unknown);
    left
}

/// Returns the operation that begins after this check.
pub(super) fn begun(world: &World) -> Operation {
    begin(world, &profile(), name, "op-1", at(0)).unwrap()
}

/// Returns an operation in the given phase, with both drain steps marked as sent.
pub(super) fn on_its_way(world: &World, work: Work) -> Operation {
    let mut operation = begun(world);
    operation.work = work;
    operation.reached = 2;
    operation
}

pub(super) fn run_check(operation: &Operation, world: &World, seconds: i64) -> Step {
    stepped(
        operation,
        &Event::Looked(Box::new(world.clone())),
        &profile(),
        at(seconds),
    )
}

/// Repeats the check until the operation acts, waits or ends.
pub(super) fn check_until_action(operation: &Operation, world: &World, seconds: i64) -> Step {
    let mut next = run_check(operation, world, seconds);
    for _ in 0..10 {
        if next.then != Then::Look {
            break;
        }
        next = run_check(&next.operation, world, seconds);
    }
    next
}

pub(super) fn draining(step: usize, committed: bool) -> Work {
    Work::Leave(Leave::Draining { step, committed })
}

pub(super) fn replicas(count: u32) -> Replicas {
    Replicas::new(count)
}

/// Advances an operation whose steps leave nothing behind, and whose subject has no new pod.
pub(super) fn stepped(operation: &Operation, event: &Event, profile: &Profile, now: Timestamp) -> Step {
    step(operation, event, profile, &Outliving::default(), None, now)
}
