//! The operator is upgraded during a leave. The old process gets SIGTERM, the profile's steps are renamed, and a new
//! process starts. The operation must keep its original steps, which are stored in the status. Both processes run the
//! same binary; `suites/takeover.rs` uses two versions.
//!
//! A version that cannot decode the stored operation is covered only by the operator's unit tests, in
//! `crates/operator/src/membership/tests`.

use autoscaler_testkit::wait::eventually_slowly;
use serde_json::json;

use super::crash_case::CrashCase;
use super::member_cluster::TIMEOUT;
use super::point::{HARD, REOPEN, RESIZE};
use crate::test_env::Operator;

impl CrashCase {
    /// Stops the operator with SIGTERM, renames the profile's steps, and starts the next operator.
    async fn upgrade(&self, operator: Operator) -> Operator {
        operator
            .process
            .terminate(TIMEOUT)
            .await
            .expect("the operator exits on SIGTERM");
        let mut drain = self.drain().await;
        for step in &mut drain {
            step.name.push_str("-by-another-name");
        }
        self.edit_profile(json!({"drain": drain, "moveClients": {"before": "hard-by-another-name"}}))
            .await;
        self.operator("next").await
    }
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn m9_upgrade_before_the_commit_aborts_the_leave_and_reopens_listeners() {
    let case = CrashCase::new("upgraded", 3, 15).await;
    let operator = case.operator("operator").await;
    case.before_the_commit().await;
    let _next = case.upgrade(operator).await;
    eventually_slowly("the listeners are reopened", TIMEOUT, || async {
        case.times(REOPEN) > 0
    })
    .await;
    case.cluster.wait_steady().await;
    case.cluster.wait_members(3).await;
    assert_eq!(case.stopped_listeners(3).await, Vec::<String>::new());
    assert_eq!((case.times(RESIZE), case.times(HARD)), (0, 0));
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn m9_operator_upgraded_after_the_commit_finishes_the_leave_with_the_stored_steps() {
    let (case, operator) = CrashCase::with_committed_leave("upgraded-late").await;
    let next = case.upgrade(operator).await;
    next.wait_evaluations(3).await;
    assert_eq!((case.times(RESIZE), case.times(REOPEN)), (0, 0));
    case.unblock_leave(2).await;
    case.cluster.wait_left(3).await;
    case.assert_ends_intact(2).await;
    assert_eq!(case.times(HARD), 1);
    // The operator reads the edited profile only after the leave, and must accept it.
    next.wait_evaluations(2).await;
    case.cluster.wait_steady().await;
}
