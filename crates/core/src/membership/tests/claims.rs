//! Tests of the deletion of a member's claims after its leave (M26).

use rstest::rstest;

use super::fixtures::*;
use crate::membership::*;

const DELETE: Then = Then::Act(Effect::DeleteClaims);
const VERIFYING: Work = Work::Leave(Leave::Verifying);

/// Returns the leave that has just lowered the replicas from three to two, at the target's generation 1.
fn lowered(change: impl FnOnce(&mut World)) -> Operation {
    let mut proof = left(3, 2);
    proof.subject.claims = vec!["claim".to_owned()];
    change(&mut proof);
    let drained = on_its_way(&world(3, 2), Work::Leave(Leave::Drained { committed: true }));
    let lowered = run_check(&drained, &proof, 1);
    assert!(matches!(lowered.then, Then::Act(Effect::Lower { .. })));
    stepped(&lowered.operation, &Event::Replied(Reply::Expected), &profile(), at(1)).operation
}

/// Returns the result of a membership check after the pod is gone.
fn gone(generation: i64) -> World {
    let mut gone = world(2, 2);
    (gone.subject.uid, gone.subject.is_ready, gone.drained) = (None, false, Fact::Yes);
    (gone.subject.claims, gone.target.generation) = (vec!["claim".to_owned()], generation);
    gone
}

#[test]
fn m26_claim_is_deleted_once_the_pod_is_gone_and_the_cluster_is_healthy() {
    let mut lingering = gone(2);
    lingering.subject.uid = Some("uid-2".to_owned());
    let waiting = check_until_action(&lowered(|_| ()), &lingering, 2);
    assert_eq!(waiting.then, Then::Wait(Wait::PodGone));
    let mut world = gone(2);
    world.views[0].is_healthy = Fact::No;
    let waiting = check_until_action(&waiting.operation, &world, 3);
    assert_eq!(waiting.then, Then::Wait(Wait::Agreement));
    world.views[0].is_healthy = Fact::Yes;
    let deleting = run_check(&waiting.operation, &world, 4);
    assert_eq!(deleting.then, DELETE);
    world.subject.claims.clear();
    assert_eq!(run_check(&deleting.operation, &world, 5).operation.work, VERIFYING);
}

#[rstest]
#[case::raised_and_lowered_unobserved(|world: &mut World| world.target.generation = 4)]
#[case::target_recreated(|world: &mut World| world.target.uid = "other".to_owned())]
#[case::claim_replaced(|world: &mut World| world.subject.claims = vec!["restored".to_owned()])]
#[case::raised(|world: &mut World| (world.target.replicas, world.target.generation) = (replicas(3), 3))]
fn m26_claim_stays_if_another_pod_may_have_used_it(#[case] change: fn(&mut World)) {
    let mut world = gone(2);
    change(&mut world);
    let next = check_until_action(&lowered(|_| ()), &world, 2).operation;
    assert_eq!((next.work, next.claims), (VERIFYING, Vec::new()));
}

#[test]
fn m26_edits_of_the_target_that_each_check_sees_do_not_keep_the_claim() {
    let mut operation = lowered(|_| ());
    for generation in 3..6 {
        let next = check_until_action(&operation, &gone(generation), generation);
        assert_eq!(next.then, DELETE);
        operation = next.operation;
    }
}

#[test]
fn m26_claim_stays_without_a_proof_for_the_pod_that_mounted_it() {
    let without_pod = lowered(|proof| proof.subject.uid = None);
    let lowered_by_hand = on_its_way(&world(3, 2), draining(1, true));
    for operation in [without_pod, lowered_by_hand] {
        assert_eq!(check_until_action(&operation, &gone(2), 2).operation.work, VERIFYING);
    }
}

#[rstest]
#[case(Fact::Yes, DELETE)]
#[case(Fact::Unknown, Then::Wait(Wait::Agreement))]
#[case(Fact::No, Then::Look)]
fn m26_claim_is_deleted_only_while_its_member_is_still_excluded(#[case] is_excluded: Fact, #[case] expected: Then) {
    let mut world = gone(2);
    let operation = run_check(&lowered(|_| ()), &world, 2).operation;
    world.residue[0] = is_excluded;
    let (looked, outliving) = (Event::Looked(Box::new(world)), Outliving(vec!["soft".to_owned()]));
    assert_eq!(
        step(&operation, &looked, &profile(), &outliving, None, at(3)).then,
        expected
    );
}

#[test]
fn m26_rejected_deletion_is_repeated_until_the_stall_time_or_the_deletion_of_the_autoscaler() {
    let mut world = gone(2);
    let deleting = check_until_action(&lowered(|_| ()), &world, 2).operation;
    let refused = stepped(&deleting, &Event::Replied(Reply::Refused), &profile(), at(2)).operation;
    assert_eq!(run_check(&refused, &world, 31).then, Then::Wait(Wait::ClaimsDeleted));
    assert_eq!(run_check(&refused, &world, 32).then, DELETE);
    assert_eq!(run_check(&refused, &world, 122).operation.work, VERIFYING);
    world.wish.stop = Some(Stop::Deleted);
    assert_eq!(run_check(&refused, &world, 3).operation.work, VERIFYING);
}

#[test]
fn m26_member_on_a_terminating_claim_is_not_let_back_in() {
    let mut raised = world(3, 3);
    (raised.subject.is_claim_terminating, raised.residue[0]) = (true, Fact::Yes);
    let mut operation = on_its_way(&world(3, 2), VERIFYING);
    for seconds in [100, 200] {
        let next = run_check(&operation, &raised, seconds);
        assert_eq!(next.then, Then::Wait(Wait::LeftAndStays));
        operation = next.operation;
    }
}

#[test]
fn m16_claim_may_be_undrained_if_the_cluster_drops_members_by_itself() {
    let mut world = world(2, 3);
    world.subject.has_stale_claim = Fact::Yes;
    let profile = Profile {
        can_forget: false,
        ..profile()
    };
    let next = stepped(&begun(&world), &Event::Looked(Box::new(world)), &profile, at(1));
    assert_eq!(next.then, Then::Wait(Wait::UndrainedClaim));
}
