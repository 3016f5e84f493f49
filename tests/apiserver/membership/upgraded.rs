//! The operator is upgraded while a member leaves. Both run the same program (`previous.rs` has two): one process ends as a rollout ends
//! it, the profile is another one, whose steps have other names, and the next process begins. The operation goes on by the steps
//! with which it began, which are kept in status.
//!
//! Not shown here: a version that cannot read the operation. Only `crates/operator/src/membership/tests/remembered.rs` has it, against
//! an API server in memory.

use autoscaler_testkit::wait::patiently;
use serde_json::json;

use super::member_cluster::PATIENCE;
use super::walk::crash_case::CrashCase;
use super::walk::point::{HARD, REOPEN, RESIZE};
use crate::test_env::Operator;

impl CrashCase {
    /// One version ends, as a rollout ends it, and the next one comes.
    async fn upgrade(&self, operator: Operator) -> Operator {
        operator.process.terminate(PATIENCE).await.expect("it ends by itself");
        let mut drain = self.drain().await;
        for step in &mut drain {
            step.name.push_str("-by-another-name");
        }
        self.edit_profile(json!({"drain": drain})).await;
        self.operator("next").await
    }
}

#[tokio::test]
async fn m9_an_upgrade_before_the_commit_takes_a_closed_door_back() {
    let case = CrashCase::new("upgraded", 3, 15).await;
    let operator = case.operator("operator").await;
    case.before_the_commit().await;
    let _next = case.upgrade(operator).await;
    patiently("the door is open", PATIENCE, || async { case.times(REOPEN) > 0 }).await;
    case.cluster.wait_rest().await;
    case.cluster.wait_members(3).await;
    assert_eq!(case.listeners_that_do_not_run(3).await, Vec::<String>::new());
    assert_eq!((case.times(RESIZE), case.times(HARD)), (0, 0));
}

#[tokio::test]
async fn m9_an_upgrade_after_the_commit_finishes_by_the_steps_that_were_kept() {
    let (case, operator) = CrashCase::leaving_for_good("upgraded-late").await;
    let next = case.upgrade(operator).await;
    next.wait_evaluations(3).await;
    assert_eq!((case.times(RESIZE), case.times(REOPEN)), (0, 0));
    case.let_leave(2).await;
    case.cluster.wait_result("shrank from 3 to 2: VerneMQ@broker-2.").await;
    case.ends_whole(2).await;
    assert_eq!(case.times(HARD), 1);
}
