//! Tests of forgetting a member that was removed without a drain (M10).

use super::fixtures::*;
use crate::membership::*;

/// Returns a cluster of two members that still list the members at the `dead` ordinals. The pods and volumes of those
/// are gone.
fn with_dead(dead: &[u32]) -> World {
    let mut world = world(2, 2);
    for view in &mut world.views {
        view.lists = Some([0, 1].iter().chain(dead).map(|ordinal| name(*ordinal)).collect());
    }
    (world.subject.uid, world.subject.is_node_lost) = (None, true);
    world
}

fn replied(operation: &Operation, reply: Reply) -> Operation {
    stepped(operation, &Event::Replied(reply), &profile(), at(2)).operation
}

#[test]
fn m10_forgetting_a_member_completes_only_after_a_successful_response() {
    let listed = with_dead(&[2]);
    let sent = run_check(&begun(&listed), &listed, 1);
    assert_eq!(sent.then, Then::Act(Effect::Forget));
    let sent = sent.operation;
    let delisted = with_dead(&[]);
    // The request is still running, and another one would interrupt it.
    assert_eq!(run_check(&sent, &delisted, 60).then, Then::Wait(Wait::Forgotten));
    let confirmed = replied(&sent, Reply::Expected);
    assert_eq!(run_check(&confirmed, &delisted, 3).then, Then::End(Ended::Done));
    // After an unclear response the request is repeated, until the deadline.
    let unclear = replied(&sent, Reply::Unclear);
    assert_eq!(run_check(&unclear, &delisted, 30).then, Then::Wait(Wait::Forgotten));
    let again = run_check(&unclear, &delisted, 31);
    assert_eq!(
        (again.then, again.operation.is_repeated()),
        (Then::Act(Effect::Forget), true)
    );
    assert_eq!(run_check(&sent, &delisted, 61).then, Then::Act(Effect::Forget));
    let late = Then::End(Ended::Aborted(AbortCause::Deadline));
    assert_eq!(run_check(&unclear, &delisted, 900).then, late);
    // A change of the desired replicas takes priority over repeating the request.
    let mut wanted = delisted.clone();
    set_desired(&mut wanted, 3);
    assert_eq!(run_check(&unclear, &wanted, 3).then, Then::End(Ended::Done));
    assert!(!unclear.is_taken_over());
    // The member was forgotten externally.
    assert_eq!(run_check(&begun(&listed), &delisted, 1).then, Then::End(Ended::Done));
}

#[test]
fn m10_operation_waits_for_the_cluster_to_drop_the_member_if_the_profile_has_no_forget_request() {
    let listed = with_dead(&[2]);
    let mut profile = profile();
    profile.can_forget = false;
    let operation = begin(&listed, &profile, name, "op-1", at(0)).unwrap();
    let looked = |world: World| stepped(&operation, &Event::Looked(Box::new(world)), &profile, at(1)).then;
    assert_eq!(looked(listed), Then::Wait(Wait::Forgotten));
    assert_eq!(looked(with_dead(&[])), Then::End(Ended::Done));
}

#[test]
fn m10_forget_request_is_repeated_if_other_members_were_down_the_first_time() {
    let both = with_dead(&[2, 3]);
    let first = run_check(&begun(&both), &both, 1).operation;
    let mut one = with_dead(&[3]);
    assert_eq!(run_check(&first, &one, 2).then, Then::End(Ended::Done));
    assert!(!first.is_taken_over());
    one.wish.unrepaired = vec![2];
    assert_eq!(begun(&one).member.ordinal, 3);
    let mut none = with_dead(&[]);
    none.wish.unrepaired = vec![2];
    let again = begun(&none);
    assert_eq!((again.work, again.member.ordinal), (Work::Forget, 2));
    assert!(again.is_repeated() && !again.is_taken_over());
    let sent = run_check(&again, &none, 1);
    assert_eq!(sent.then, Then::Act(Effect::Forget));
    let confirmed = replied(&sent.operation, Reply::Expected);
    assert_eq!(run_check(&confirmed, &none, 3).then, Then::End(Ended::Done));
    // The forget request is not repeated while a member is down or unhealthy, because it would keep failing.
    let mut evicted = none.clone();
    evicted.pods.remove(1);
    let mut unhealthy = none.clone();
    unhealthy.views[0].is_healthy = Fact::Unknown;
    for world in [evicted, unhealthy] {
        assert_eq!(begin(&world, &profile(), name, "op-2", at(0)), Err(Idle::AtGoal));
    }
    // Scaling takes priority over repeating the request. A member whose ordinal is in use again need not be forgotten.
    set_desired(&mut none, 3);
    assert_eq!(begun(&none).work, Work::Join(Join::Gating));
    let mut back = world(3, 3);
    back.wish.unrepaired = vec![2];
    assert_eq!(begin(&back, &profile(), name, "op-2", at(0)), Err(Idle::AtGoal));
}
