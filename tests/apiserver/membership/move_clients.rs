//! The step `move` of a leave, on simulated brokers (M24).

use autoscaler_testkit::fault_proxy::Fault;
use rstest::rstest;
use serde_json::json;

use super::crash_case::CrashCase;
use super::point::HARD;
use crate::suites::membership::midway::Disturbance;
use crate::test_env::Operator;

/// Starts a leave whose member has this many movable clients and one other, and waits until some have been moved.
async fn moving(clients: u32) -> (CrashCase, Operator) {
    let case = CrashCase::new("move", 3, 15).await;
    case.edit_profile(json!({"moveClients": {"clientsPerSecond": 2}})).await;
    let leaver = case.broker(2).unwrap();
    leaver.connect("gerät").await.unwrap();
    for number in 0..clients {
        leaver.connect(&format!("device+{number}=")).await.unwrap();
    }
    let operator = case.operator("operator").await;
    case.autoscale().await;
    case.cluster.ignore_gates("clients").await;
    case.recommend(2).await;
    case.cluster.wait_summary(&["step move; ", " clients remain"]).await;
    (case, operator)
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn m24_each_movable_client_is_disconnected_before_the_commit_although_the_operator_is_killed() {
    let (case, operator) = moving(20).await;
    case.cluster.env.crash(operator).await;
    let _next = case.operator_that_leads("next").await;
    case.cluster.wait_left(3).await;
    case.assert_ends_intact(2).await;

    let paths: Vec<String> = case.calls().into_iter().map(|call| call.path).collect();
    let commit = paths.iter().position(|path| path.contains("--kill_sessions")).unwrap();
    for number in 0..20 {
        let id = format!("client-id=device%2B{number}%3D");
        assert!(paths[..commit].iter().any(|path| path.ends_with(&id)), "{id}");
    }
    assert_eq!(case.cluster.calls("client-id="), case.cluster.calls("client-id=device"));
    assert_eq!(case.times(HARD), 1);
}

#[rstest]
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn m24_broker_accepts_clients_again_after_an_abort(
    #[values(Disturbance::Load, Disturbance::Pause)] disturbance: Disturbance,
) {
    let (case, _operator) = moving(120).await;
    case.disturb(disturbance).await;
    case.cluster.wait_result("was aborted and fully undone").await;
    case.broker(2).unwrap().connect("newcomer").await.unwrap();
    assert_eq!(case.times(HARD), 0);
}

/// After the commit, neither a rise nor a missing metric stops the leave, so the summary must not suggest that.
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn m5_summary_of_a_leave_announces_no_scale_up_and_no_block() {
    let case = CrashCase::new("summary", 3, 15).await;
    let _operator = case.start_committed_leave(2).await;
    let env = &case.cluster.env;
    env.set_load(900.0).await;
    case.cluster.wait_summary(&["recommends 9"]).await;
    let rising = env.status("broker").await.summary.unwrap();
    env.proxy.inject(Fault::status(503));
    env.wait_status("broker", "a failed query", |status| {
        (status.current_metrics[0].reading == "Failed").then_some(())
    })
    .await;
    for summary in [rising, env.status("broker").await.summary.unwrap()] {
        let is_wrong = summary.contains("scaling up") || summary.contains("blocks scaling down");
        assert!(summary.starts_with("a member is leaving") && !is_wrong, "{summary}");
    }
}
