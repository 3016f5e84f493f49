//! A standby operator takes over from the leader during a stabilization window.

use autoscaler_core::History;

use super::shut_down;
use crate::operator::{Operator, SHORT_LEASE};
use crate::test_env::{TestEnv, assert_mentions};

/// Starts a leader, a standby, and a Deployment that only the stabilization window keeps at 5 replicas. Returns both
/// operators and the history, once the end of the window is known.
async fn held_by_a_window(env: &TestEnv, flags: &[&str]) -> (Operator, Operator, History) {
    let leader = env.operator_with("leader", flags).await;
    let standby = env.operator_with("standby", flags).await;
    env.set_load(500.0).await;
    env.workload("Deployment", "web", 5).await;
    // The history merges recommendations within a tenth of the window, so the interval must space them out. A
    // handover is clean only within one interval (R16).
    let spec = env
        .default_spec("")
        .replace("intervalSeconds: 1\n", "intervalSeconds: 15\n")
        .replace("stabilizationWindowSeconds: 0", "stabilizationWindowSeconds: 180");
    env.apply_autoscaler("web", "Deployment", "web", &spec).await;
    env.wait_condition("web", "Ready", "True", "ValidMetricFound").await;
    env.set_load(100.0).await;
    env.wait_status("web", "the end of the hold is known", |status| {
        status.next_change_time.as_ref().map(drop)
    })
    .await;
    let history = env.history("web").await;
    (leader, standby, history)
}

#[tokio::test]
async fn graceful_leader_change_does_not_extend_the_stabilization_window() {
    let env = TestEnv::new("handover").await;
    let (leader, standby, before) = held_by_a_window(&env, &[]).await;
    let ends = env.status("web").await.next_change_time;
    shut_down(leader).await;

    let mark = env.mark();
    standby.wait_evaluations(2).await;
    let after = env.history("web").await;
    assert_eq!(after.uncertain_since, None);
    assert_eq!(after.shrink.as_slice()[0], before.shrink.as_slice()[0]);
    assert_eq!(env.status("web").await.next_change_time, ends);
    let message = env
        .wait_condition("web", "AbleToScale", "True", "ScaleDownStabilized")
        .await;
    assert_mentions(&message, &["scaleDown", "180", "5"]);
    assert_eq!(env.scale_writes_since(mark).await, []);
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn leader_crash_restarts_the_stabilization_window() {
    let env = TestEnv::new("crash").await;
    let (leader, standby, before) = held_by_a_window(&env, SHORT_LEASE).await;
    leader.process.kill();

    let mark = env.mark();
    let message = env
        .wait_condition("web", "ScalingLimited", "True", "HistoryUncertain")
        .await;
    assert_mentions(&message, &["scaleDown", "180", "5"]);
    standby.wait_evaluations(1).await;
    let after = env.history("web").await;
    assert!(after.uncertain_since.is_some());
    let last_hold = |history: &History| {
        let runs = history.shrink.as_slice().iter();
        runs.filter(|run| run.max.get() >= 5).map(|run| run.last).max()
    };
    assert!(last_hold(&after) > last_hold(&before), "{before:?} {after:?}");
    assert_eq!(env.scale_writes_since(mark).await, []);
}
