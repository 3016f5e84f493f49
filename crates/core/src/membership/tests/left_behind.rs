//! Tests of a drain step that puts the member's name on an exclusion list (M21). Unless the step is undone, it keeps
//! the next pod with that name out of the cluster.

use super::fixtures::*;
use crate::membership::*;

/// Begins an operation whose first step puts the member's name on the cluster's exclusion list.
fn begun(world: &World) -> Operation {
    outliving().begun(begin(world, &listing(), name, "op-1", at(0)).unwrap(), world)
}

fn outliving() -> Outliving {
    Outliving(vec![listing().drain[0].name.clone()])
}

fn listing() -> Profile {
    let mut profile = profile();
    profile.drain[0].undo = Some(Undo { ends_with_pod: false });
    profile
}

fn looked(operation: &Operation, world: &World, seconds: i64) -> Step {
    crate::membership::step(
        operation,
        &Event::Looked(Box::new(world.clone())),
        &listing(),
        &outliving(),
        None,
        at(seconds),
    )
}

/// Returns the leave of the third of three members, after its pod is gone.
fn gone() -> (Operation, World) {
    let mut operation = begun(&world(3, 2));
    (operation.work, operation.reached) = (Work::Leave(Leave::Gone), 2);
    let mut gone = world(2, 2);
    (gone.subject.uid, gone.drained) = (None, Fact::Yes);
    (operation, gone)
}

#[test]
fn m21_leave_ends_only_after_the_member_is_off_the_exclusion_list() {
    let (operation, mut world) = gone();
    world.residue[0] = Fact::Yes;
    let undone = looked(&operation, &world, 1);
    assert_eq!(undone.then, Then::Act(Effect::Undo(0)));
    let waits = Then::Wait(Wait::Undone("soft".to_owned()));
    assert_eq!(looked(&undone.operation, &world, 2).then, waits);
    assert_eq!(looked(&undone.operation, &world, 31).then, Then::Act(Effect::Undo(0)));
    world.residue[0] = Fact::Unknown;
    assert_eq!(looked(&undone.operation, &world, 2).then, waits);
    world.residue[0] = Fact::No;
    let verifying = looked(&undone.operation, &world, 3).operation;
    assert_eq!(verifying.work, Work::Leave(Leave::Verifying));
    assert_eq!(looked(&verifying, &world, 33).then, Then::End(Ended::Done));
    // A duplicate request arrived late and excluded the name again.
    world.residue[0] = Fact::Yes;
    assert_eq!(looked(&verifying, &world, 33).operation.work, Work::Leave(Leave::Gone));
}

#[test]
fn m21_recreated_pod_is_taken_off_the_exclusion_list_before_the_leave_ends() {
    let (operation, _) = gone();
    let mut raised = world(4, 4);
    raised.residue[0] = Fact::Yes;
    (raised.subject.uid, raised.subject.is_ready) = (Some("uid-new".to_owned()), true);
    let verifying = looked(&operation, &raised, 1).operation;
    let undone = looked(&verifying, &raised, 20);
    assert_eq!(undone.then, Then::Act(Effect::Undo(0)));
    raised.residue[0] = Fact::No;
    let again = looked(&undone.operation, &raised, 80).operation;
    assert_eq!(looked(&again, &raised, 95).then, Then::End(Ended::Overtaken));
}

#[test]
fn m21_join_takes_the_member_off_the_exclusion_list_before_and_after_scaling() {
    let mut found = world(2, 3);
    found.residue[0] = Fact::Yes;
    let operation = begun(&found);
    let undone = looked(&operation, &found, 1);
    assert_eq!(
        (undone.operation.work, undone.then),
        (Work::Join(Join::Gating), Then::Act(Effect::Undo(0)))
    );
    let raise = |found: &World| looked(&undone.operation, found, 2);
    assert_eq!(raise(&found).then, Then::Wait(Wait::Undone("soft".to_owned())));
    found.residue[0] = Fact::No;
    let raised = raise(&found);
    assert!(matches!(raised.then, Then::Act(Effect::Raise { .. })));
    // The name may also be found on the exclusion list only after the pod exists.
    let mut shut_out = world(3, 3);
    (shut_out.pods[2].is_ready, shut_out.residue[0]) = (false, Fact::Yes);
    assert_eq!(
        looked(&raised.operation, &shut_out, 40).then,
        Then::Act(Effect::Undo(0))
    );
}

#[test]
fn m21_leftover_exclusion_of_a_member_is_undone_at_once_unless_the_status_was_lost() {
    let mut found = world(3, 3);
    found.residue[0] = Fact::Yes;
    let next = |found: &World| {
        let adopted = adopt(found, &listing(), 2, name, "op-1", at(0)).unwrap();
        let adopted = outliving().begun(adopted, found);
        // The second step has no effect to undo.
        let first = looked(&adopted, found, 1).operation;
        looked(&first, found, 1).then
    };
    assert_eq!(next(&found), Then::Act(Effect::Undo(0)));
    // A request of the lost operation may still be in flight and exclude the name again.
    found.is_record_lost = true;
    assert_eq!(next(&found), Then::Wait(Wait::UnderWay));
}

/// The user took the name off the exclusion list before the replicas were lowered.
#[test]
fn m7_drain_restarts_if_an_uncommitted_step_is_undone_externally() {
    let mut profile = listing();
    profile.drain.truncate(1);
    let mut found = world(3, 2);
    found.subject.is_leaving = Fact::Unknown;
    let mut operation = begun(&found);
    operation.plan.steps.truncate(1);
    operation.work = Work::Leave(Leave::Patched);
    let operation = operation.with_attempt(at(0));
    let looked = |seconds| {
        crate::membership::step(
            &operation,
            &Event::Looked(Box::new(found.clone())),
            &profile,
            &outliving(),
            None,
            at(seconds),
        )
    };
    assert_eq!(looked(59).then, Then::Wait(Wait::Proof));
    assert_eq!(looked(60).operation.work, draining(0, false));
}
