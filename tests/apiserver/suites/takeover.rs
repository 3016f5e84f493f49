//! The previous version of the operator is replaced during a leave, and the current version finishes the leave. `make
//! test-takeover` builds the previous version.

mod stored;

use std::path::PathBuf;

use autoscaler_core::membership::{AbortCause, Ended, Leave, Stop, Work};
use autoscaler_testkit::recorder::Side;
use rstest::rstest;

use crate::membership::crash_case::CrashCase;
use crate::membership::member_cluster::TIMEOUT;
use crate::membership::point::{DELETE, HARD, INTEND_DELETE, REOPEN, RESIZE, effect};
use crate::suites::membership::midway::Disturbance;

/// Starts three members for the previous version, which scales retained claims only if its gate is ignored. Also returns
/// the program of this version.
async fn under_previous(when_scaled: &'static str) -> (CrashCase, PathBuf) {
    let previous = std::env::var_os("PREVIOUS_OPERATOR").expect("run make test-takeover");
    let mut case = CrashCase::with_options("previous", 3, 15, |options| options.when_scaled = when_scaled).await;
    case.keeps_claims = when_scaled == "Retain";
    let present = std::mem::replace(&mut case.cluster.env.program, previous.into());
    (case, present)
}

#[rstest]
#[case::by_a_rollout(false)]
#[case::after_a_crash(true)]
#[tokio::test]
#[ignore = "needs the previous release: make test-takeover"]
async fn m15_upgraded_operator_finishes_a_committed_leave_of_the_previous_version(
    #[case] crashes: bool,
    #[values("Retain", "Delete")] when_scaled: &'static str,
) {
    let (mut case, present) = under_previous(when_scaled).await;
    let operator = case.start_committed_leave(2).await;
    if crashes {
        case.cluster.env.crash(operator).await;
    } else {
        operator
            .process
            .terminate(TIMEOUT)
            .await
            .expect("the operator exits on SIGTERM");
    }
    let begun = case.cluster.env.status("broker").await.operation.unwrap();

    case.cluster.env.program = present;
    case.cluster.ignore_gates("clients").await;
    let next = case.operator_that_leads("next").await;
    next.wait_evaluations(3).await;
    assert_eq!(case.cluster.env.status("broker").await.operation.unwrap().id, begun.id);
    assert_eq!((case.times(RESIZE), case.times(REOPEN)), (0, 0));
    case.unblock_leave(2).await;
    case.cluster.wait_left(3).await;
    case.assert_ends_intact(2).await;
    assert_eq!(case.times(HARD), 1);
}

#[rstest]
#[case::by_the_same_profile(false)]
#[case::after_the_profile_has_changed(true)]
#[tokio::test]
#[ignore = "needs the previous release: make test-takeover"]
async fn m9_upgraded_operator_finishes_or_restarts_an_uncommitted_leave(#[case] changes: bool) {
    let (mut case, present) = under_previous("Delete").await;
    let operator = case.operator("operator").await;
    case.before_the_commit().await;
    operator
        .process
        .terminate(TIMEOUT)
        .await
        .expect("the operator exits on SIGTERM");
    let begun = case.cluster.env.status("broker").await.operation.unwrap();
    case.cluster.kubelet.log().clear();
    if changes {
        case.disturb(Disturbance::Profile).await;
    }

    case.cluster.env.program = present;
    let _next = case.operator_that_leads("next").await;
    if changes {
        let aborted = Ended::Aborted(AbortCause::Stop(Stop::ProfileChanged));
        let result = case.cluster.result_text(Work::Leave(Leave::Gating), 3, 2, aborted);
        case.cluster.wait_result(&result).await;
        assert!(case.times(REOPEN) > 0);
        // The `retry` annotation skips the back-off after an abort (M6).
        case.cluster
            .annotate(&format!("metricautoscaler.dev/retry={}", begun.id))
            .await;
    }
    case.cluster.wait_left(3).await;
    case.assert_ends_intact(2).await;
    let finished = case.cluster.env.status("broker").await.membership.unwrap().last_id;
    assert_eq!((finished == Some(begun.id), case.times(HARD)), (!changes, 1));
}

#[tokio::test]
#[ignore = "needs the previous release: make test-takeover"]
async fn m26_previous_version_finishes_a_leave_after_a_rollback_and_keeps_its_claim() {
    let (mut case, present) = under_previous("Retain").await;
    let previous = std::mem::replace(&mut case.cluster.env.program, present);
    case.keeps_claims = false;
    let claims = case.cluster.claim_uids().await;
    let log = case.cluster.kubelet.log();
    let mut intent = log.hold(Side::After, |call| effect(call).as_deref() == Some(INTEND_DELETE));
    let operator = case.operator("operator").await;
    case.autoscale().await;
    case.recommend(2).await;
    intent.reached(TIMEOUT).await.unwrap();
    case.cluster.env.crash(operator).await;

    case.cluster.env.program = previous;
    let _rolled_back = case.operator_that_leads("rolled-back").await;
    case.cluster.wait_left(3).await;
    assert_eq!((case.cluster.claim_uids().await, case.tried(DELETE)), (claims, 0));
}
