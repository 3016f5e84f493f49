//! The operator of the version before is replaced in the middle of a leave, and this one finishes it. `make test-takeover` builds it.

use rstest::rstest;

use super::member_cluster::PATIENCE;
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
