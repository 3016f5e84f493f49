//! Tests the messages about membership operations.

use std::collections::BTreeSet;

use insta::assert_snapshot;

use super::fixtures::*;
use crate::explain::membership as explain;
use crate::membership::*;

#[test]
fn operation_message_names_the_replica_counts_the_member_and_the_phase() {
    let aborting = |cause| Work::Leave(Leave::Aborting { left: 1, cause });
    let cases = [
        (2, Work::Leave(Leave::Gating), "Leave", "Gating"),
        (2, draining(1, false), "Leave", "Draining"),
        (2, draining(1, true), "Leave", "Draining"),
        (2, draining(2, false), "Leave", "Draining"),
        (2, Work::Leave(Leave::Drained { committed: true }), "Leave", "Drained"),
        (2, Work::Leave(Leave::Patched), "Leave", "Patched"),
        (2, Work::Leave(Leave::Gone), "Leave", "Gone"),
        (2, Work::Leave(Leave::Verifying), "Leave", "Verifying"),
        (2, aborting(AbortCause::Load), "Leave", "Aborting"),
        (2, aborting(AbortCause::Leftover), "Leave", "Aborting"),
        (2, Work::Forget, "Forget", "Forgetting"),
        (4, Work::Join(Join::Gating), "Join", "Gating"),
        (4, Work::Join(Join::Patched), "Join", "Patched"),
        (4, Work::Join(Join::Settling), "Join", "Settling"),
        (4, Work::Join(Join::Withdrawing), "Join", "Withdrawing"),
    ];
    let messages = cases.map(|(desired, work, kind, phase)| {
        assert_eq!((work.kind(), work.phase()), (kind, phase));
        explain::operation(&on_its_way(&world(3, desired), work))
    });
    assert_snapshot!(messages.join("\n"));
}

#[test]
fn operation_message_names_the_final_member_count_only_if_more_operations_follow() {
    let operation = begun(&world(5, 2));
    // An operation that the operator found in progress, but not in the status, has an unknown goal. Its `goal` is then
    // set to `from`.
    let messages = [operation.goal, operation.to, operation.from].map(|goal| {
        explain::operation(&Operation {
            goal,
            ..operation.clone()
        })
    });
    assert_snapshot!(messages.join("\n"));
}

#[test]
fn each_reason_for_waiting_has_a_distinct_message() {
    let step = || "hard".to_owned();
    let waits = [
        Wait::Agreement,
        Wait::Gate(step()),
        Wait::Target,
        Wait::Quorum,
        Wait::StaleClaim,
        Wait::UndrainedClaim,
        Wait::Step(step()),
        Wait::Stalled(step()),
        Wait::Move,
        Wait::InDoubt,
        Wait::Proof,
        Wait::NobodyAffirms,
        Wait::LeaverServesAlone,
        Wait::LeaverUnknown,
        Wait::Patch,
        Wait::PodGone,
        Wait::LeaverLingers,
        Wait::DeletionStalled,
        Wait::LeftAndStays,
        Wait::Forgotten,
        Wait::ClaimsDeleted,
        Wait::NodeLost,
        Wait::Joined,
        Wait::JoinStalled,
        Wait::Settled,
        Wait::UnderWay,
        Wait::Undone(step()),
        Wait::TargetReplaced,
        Wait::Stopped,
        Wait::Deposed,
    ];
    let operation = begun(&world(3, 2));
    let messages = waits.map(|wait| explain::wait(&operation, &wait));
    assert_eq!(BTreeSet::from_iter(&messages).len(), messages.len());
    assert_snapshot!(messages.join("\n"));
}

#[test]
fn each_outcome_of_an_operation_has_a_message() {
    let cases = [
        (2, Work::Leave(Leave::Verifying), Ended::Done),
        (4, Work::Join(Join::Settling), Ended::Done),
        (2, Work::Forget, Ended::Done),
        (2, Work::Leave(Leave::Gating), Ended::Aborted(AbortCause::Gate)),
        (4, Work::Join(Join::Gating), Ended::Aborted(AbortCause::Person)),
        (2, Work::Forget, Ended::Aborted(AbortCause::ReplicasChanged)),
        (4, Work::Join(Join::Withdrawing), Ended::Withdrawn),
        (2, Work::Leave(Leave::Verifying), Ended::Overtaken),
        (2, Work::Leave(Leave::Patched), Ended::Overtaken),
        (
            2,
            Work::Leave(Leave::Verifying),
            Ended::Aborted(AbortCause::TargetGoing),
        ),
    ];
    let messages = cases.map(|(desired, work, ended)| explain::ended(&on_its_way(&world(3, desired), work), ended));
    assert_snapshot!(messages.join("\n"));
}

#[test]
fn each_reason_to_stop_operations_has_a_message_for_aborting_and_for_not_starting() {
    let stops = [
        Stop::NotActive,
        Stop::MembershipRemoved,
        Stop::ProfileChanged,
        Stop::Contended,
        Stop::Deleted,
    ];
    let messages = stops.map(|stop| {
        [
            explain::cause_of(AbortCause::Stop(stop)),
            explain::idle(&Idle::Stop(stop)),
        ]
    });
    assert_snapshot!(messages.concat().join("\n"));
}

#[test]
fn idle_message_explains_why_no_operation_starts() {
    let causes = [
        Idle::AtGoal,
        Idle::Held,
        Idle::Stopped,
        Idle::TargetGoing,
        Idle::NoAllowedSize,
        Idle::Undrained("broker-4".to_owned()),
        Idle::NoPod,
        Idle::RecordLost,
        Idle::Leaving,
    ];
    assert_snapshot!(causes.map(|cause| explain::idle(&cause)).join("\n"));
}

#[test]
fn m6_message_after_aborted_scale_downs_says_when_and_how_to_retry() {
    let one = Aborts::default().and_another(at(0));
    let two = one.and_another(at(0));
    let three = two.and_another(at(0));
    let message =
        |aborts: Aborts| explain::back_off(aborts, aborts.retry(crate::Seconds::ZERO, at(0)).unwrap(), "op-1");
    assert_snapshot!([one, two, three].map(message).join("\n"));
}
