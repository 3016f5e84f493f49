//! The operator of the version before is replaced in the middle of a leave, and this one finishes it. `make test-takeover` builds it.

use rstest::rstest;

use super::member_cluster::PATIENCE;
use super::midway::Happens;
use super::walk::crash_case::CrashCase;
use super::walk::point::{HARD, REOPEN, RESIZE};

#[rstest]
#[case::by_a_rollout(false)]
#[case::after_a_crash(true)]
#[tokio::test]
async fn m15_a_leave_of_the_version_before_is_finished(#[case] crashes: bool) {
    let previous = std::env::var_os("PREVIOUS_OPERATOR").expect("run make test-takeover");
    let mut case = CrashCase::new("previous", 3, 15).await;
    let present = std::mem::replace(&mut case.cluster.env.program, previous.into());
    let operator = case.leave_for_good(2).await;
    if crashes {
        operator.process.kill();
    } else {
        operator.process.terminate(PATIENCE).await.expect("it ends by itself");
    }
    let begun = case.cluster.env.status("broker").await.operation.unwrap();

    case.cluster.env.program = present;
    let next = case.operator_that_leads("next").await;
    next.wait_evaluations(3).await;
    assert_eq!(case.cluster.env.status("broker").await.operation.unwrap().id, begun.id);
    assert_eq!((case.times(RESIZE), case.times(REOPEN)), (0, 0));
    case.let_leave(2).await;
    case.cluster.wait_result("shrank from 3 to 2: VerneMQ@broker-2.").await;
    case.ends_whole(2).await;
    assert_eq!(case.times(HARD), 1);
}

#[rstest]
#[case::by_the_same_profile(false)]
#[case::after_the_profile_has_changed(true)]
#[tokio::test]
async fn m9_an_uncommitted_leave_of_the_previous_version_is_finished_or_restarted(#[case] changes: bool) {
    let previous = std::env::var_os("PREVIOUS_OPERATOR").expect("run make test-takeover");
    let mut case = CrashCase::new("previous", 3, 15).await;
    let present = std::mem::replace(&mut case.cluster.env.program, previous.into());
    let operator = case.operator("operator").await;
    case.before_the_commit().await;
    operator.process.terminate(PATIENCE).await.expect("it ends by itself");
    let begun = case.cluster.env.status("broker").await.operation.unwrap();
    case.cluster.kubelet.log().clear();
    if changes {
        case.happens(Happens::Profile).await;
    }

    case.cluster.env.program = present;
    let _next = case.operator_that_leads("next").await;
    if changes {
        case.cluster
            .wait_result("nothing of it is left: the profile was changed")
            .await;
        assert!(case.times(REOPEN) > 0);
        // This skips the pause of M6.
        case.cluster
            .annotate(&format!("metricautoscaler.dev/retry={}", begun.id))
            .await;
    }
    case.cluster.wait_result("shrank from 3 to 2: VerneMQ@broker-2.").await;
    case.ends_whole(2).await;
    let finished = case.cluster.env.status("broker").await.membership.unwrap().last_id;
    assert_eq!((finished == Some(begun.id), case.times(HARD)), (!changes, 1));
}
