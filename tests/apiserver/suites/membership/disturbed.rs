//! Faults during a leave: lost responses, slow gossip, a leave that is rejected, slow or fails, an operator that is
//! paused until the departed member serves clients alone, and a lost node.

use autoscaler_api::conditions::reason;
use autoscaler_core::explain::membership::cause_of;
use autoscaler_core::membership::{AbortCause, Wait};
use autoscaler_testkit::fault_proxy::Fault;
use autoscaler_testkit::process::Signal;
use autoscaler_testkit::recorder::Loss;
use autoscaler_testkit::wait::eventually_slowly;
use kube::api::{Patch, PatchParams};
use serde_json::json;

use crate::membership::crash_case::CrashCase;
use crate::membership::member_cluster::TIMEOUT;
use crate::membership::point::{EFFECTS, HARD, RESIZE, SOFT, effect};
use crate::test_env::assert_contains;

impl CrashCase {
    /// Waits until the broker with the ordinal `by` lists this many members.
    async fn wait_seen(&self, by: u32, members: usize) {
        eventually_slowly(&format!("broker-{by} lists {members}"), TIMEOUT, || async {
            let broker = self.broker(by).ok_or("the pod is not running")?;
            let listed = broker.inside().await?.members;
            (listed.len() == members).then_some(()).ok_or(format!("{listed:?}"))
        })
        .await;
    }

    /// Sets the `--timeout` after which the hard leave fails if a client stays connected.
    async fn set_leave_timeout(&self, seconds: &str) {
        let mut drain = json!(self.drain().await);
        let parameters = drain[1]["act"]["http"]["query"].as_array_mut().unwrap();
        let timeout = parameters.iter_mut().find(|parameter| parameter["name"] == "--timeout");
        timeout.expect("a timeout")["value"] = json!(seconds);
        self.edit_profile(json!({"drain": drain, "times": {"stallSeconds": 3}}))
            .await;
    }

    /// Writes a status in which this many scale-downs in a row were aborted, long ago.
    async fn store_aborts(&self, times: u32) {
        let autoscalers = self.cluster.env.autoscalers();
        let generation = autoscalers.get("broker").await.unwrap().metadata.generation;
        let memory = json!({"aborts": times, "abortedAt": "2020-01-01T00:00:00Z", "abortedGeneration": generation});
        let patch = Patch::Merge(json!({"status": {"membership": memory}}));
        autoscalers
            .patch_status("broker", &PatchParams::default(), &patch)
            .await
            .unwrap();
    }
}

#[tokio::test]
#[ignore = "slow: make test-membership"]
async fn m1_lost_responses_do_not_repeat_the_commit_or_the_scale_down() {
    let case = CrashCase::new("unheard", 3, 15).await;
    for lost in EFFECTS {
        let log = case.cluster.kubelet.log();
        log.lose(Loss::Reply, 1, move |call| effect(call).as_deref() == Some(lost));
    }
    let _operator = case.operator("operator").await;
    case.autoscale().await;
    case.recommend(2).await;
    case.assert_ends_intact(2).await;
    assert_eq!((case.times(HARD), case.times(RESIZE)), (1, 1), "{:#?}", case.trace());
}

#[tokio::test]
#[ignore = "slow: make test-membership"]
async fn m2_pod_is_kept_while_another_member_still_lists_the_leaving_member() {
    let case = CrashCase::new("late-news", 3, 15).await;
    // The simulator runs 20 times faster, so this takes 30 seconds.
    let late = json!({"hears_after_seconds": 600});
    case.broker(0).unwrap().turn(late).await.unwrap();
    let _operator = case.operator("operator").await;
    case.autoscale().await;
    case.recommend(2).await;
    case.wait_seen(1, 2).await;
    let listed = case.broker(0).unwrap().inside().await.unwrap().members;
    assert_eq!((listed.len(), case.times(RESIZE)), (3, 0));
    case.assert_ends_intact(2).await;
}

#[tokio::test]
#[ignore = "slow: make test-membership"]
async fn failed_leave_is_reported_and_repeated_after_a_container_restart() {
    let case = CrashCase::new("given-up", 3, 15).await;
    case.set_leave_timeout("2").await;
    let operator = case.start_committed_leave(2).await;
    let message = case.cluster.wait_stable("False", reason::STEP_STALLED).await;
    assert_contains(
        &message,
        &case.cluster.wait_text(3, 2, &Wait::Stalled("hard".to_owned())),
    );
    operator.wait_evaluations(3).await;
    assert_eq!((case.times(HARD), case.times(RESIZE)), (1, 0));
    let (namespace, kubelet) = (&case.cluster.env.namespace, &case.cluster.kubelet);
    kubelet.signal(namespace, "broker-2", Signal::KILL).unwrap();
    let end = case.end(2).await;
    assert_eq!((end.messages, end.residue), (case.published.clone(), Vec::new()));
    assert_eq!(case.times(HARD), 2, "{:#?}", case.trace());
}

/// Simulates a VerneMQ upgrade that drops an argument. The drain step `soft` succeeds, and VerneMQ rejects the step
/// `hard` as a bad request.
#[tokio::test]
#[ignore = "slow: make test-membership"]
async fn m6_scale_down_backs_off_after_a_third_aborted_leave() {
    let case = CrashCase::new("refused", 3, 15).await;
    case.set_leave_timeout("soon").await;
    case.autoscale().await;
    case.store_aborts(2).await;
    let operator = case.operator("operator").await;
    case.recommend(2).await;
    case.cluster.wait_summary(&["the last 3 were aborted"]).await;
    let message = case.cluster.wait_stable("True", reason::BACKING_OFF).await;
    assert_contains(&message, &cause_of(AbortCause::Refused));
    assert_eq!(case.stopped_listeners(3).await, Vec::<String>::new());
    operator.wait_evaluations(3).await;
    assert_eq!((case.times(SOFT), case.times(HARD), case.times(RESIZE)), (1, 1, 0));

    case.set_leave_timeout("300").await;
    let membership = case.cluster.env.status("broker").await.membership.unwrap();
    assert_eq!(membership.aborts, Some(3));
    let retry = format!("metricautoscaler.dev/retry={}", membership.last_id.unwrap());
    case.cluster.annotate(&retry).await;
    case.assert_ends_intact(2).await;
}

#[tokio::test]
#[ignore = "slow: make test-membership"]
async fn pod_is_kept_until_all_offline_queues_have_moved() {
    let mut case = CrashCase::new("queues", 3, 15).await;
    for number in 0..20 {
        case.publish(2, &format!("away-{number}")).await;
    }
    case.edit_profile(json!({"times": {"stallSeconds": 3}})).await;
    let leaver = case.broker(2).unwrap();
    leaver.turn(json!({"queues_per_second": 0})).await.unwrap();
    let operator = case.operator("operator").await;
    case.autoscale().await;
    case.recommend(2).await;
    case.cluster.wait_stable("False", reason::STEP_STALLED).await;
    operator.wait_evaluations(3).await;
    assert_eq!((case.times(HARD), case.times(RESIZE)), (1, 0));
    assert_eq!(leaver.inside().await.unwrap().queues.len(), 21);
    // At this rate, the move takes longer than the request timeout.
    leaver.turn(json!({"queues_per_second": 3})).await.unwrap();
    case.assert_ends_intact(2).await;
    assert_eq!(case.times(HARD), 1);
}

/// The kubelet restarts a broker that has left, and the broker is Ready again after `initialDelaySeconds`.
#[tokio::test]
#[ignore = "slow: make test-membership"]
async fn m2_pod_is_kept_while_its_departed_broker_runs_as_a_separate_cluster() {
    let case = CrashCase::with_options("alone", 3, 15, |options| options.ready_after = 10).await;
    let operator = case.start_committed_leave(2).await;
    operator.process.pause().unwrap();
    case.unblock_leave(2).await;
    case.wait_seen(2, 1).await;
    // The pod's old Ready condition stands until the kubelet reports the restart.
    case.cluster.wait_restarted(2).await;
    operator.process.resume().unwrap();
    let message = case.cluster.wait_stable("False", reason::LEAVER_SERVES_ALONE).await;
    assert_contains(&message, &case.cluster.wait_text(3, 2, &Wait::LeaverServesAlone));
    assert_eq!(case.times(RESIZE), 0);
    let stop = ["node", "stop"].map(str::to_owned);
    case.broker(2).unwrap().vmq_admin(&stop).await.unwrap();
    case.assert_ends_intact(2).await;
    assert_eq!(case.times(HARD), 1);
}

#[tokio::test]
#[ignore = "slow: make test-membership"]
async fn m4_node_loss_before_the_commit_removes_no_member() {
    let case = CrashCase::new("lost-early", 3, 15).await;
    let operator = case.operator("operator").await;
    case.before_the_commit().await;
    case.cluster.kubelet.lose().await.unwrap();
    // A membership check from before the loss could still commit.
    case.cluster.wait_healthy("False", reason::MEMBER_SILENT).await;
    case.cluster.kubelet.log().clear();
    operator.wait_evaluations(5).await;
    assert_eq!((case.times(HARD), case.times(RESIZE)), (0, 0));
    case.cluster.env.set_load(300.0).await;
    // If the members return before two decisions have seen the load, the leave continues (M5).
    eventually_slowly("the load aborts the leave", TIMEOUT, || async {
        let operation = case.cluster.env.status("broker").await.operation;
        operation.is_none_or(|operation| operation.phase == "Aborting")
    })
    .await;
    case.cluster.kubelet.heal().await.unwrap();
    case.assert_ends_intact(3).await;
    assert_eq!((case.times(HARD), case.times(RESIZE)), (0, 0));
}

/// By default, VerneMQ's Helm chart uses no PVCs. A pod's data is deleted with the pod, so no old data can block a
/// join.
#[tokio::test]
#[ignore = "slow: make test-membership"]
async fn m16_cluster_without_pvcs_scales_down_and_up() {
    let case = CrashCase::with_options("no-claims", 3, 15, |options| options.has_claims = false).await;
    let _operator = case.operator("operator").await;
    case.autoscale().await;
    case.recommend(2).await;
    case.assert_ends_intact(2).await;
    case.recommend(3).await;
    case.assert_ends_intact(3).await;
}

#[tokio::test]
#[ignore = "slow: make test-membership"]
async fn m19_hanging_prometheus_does_not_block_removing_a_departed_member() {
    const LONGER_THAN_THE_TEST: &str = "3600";
    let case = CrashCase::new("hanging", 3, 15).await;
    let log = case.cluster.kubelet.log();
    log.lose(Loss::Request, u32::MAX, |call| effect(call).as_deref() == Some(RESIZE));
    let flags = ["--query-timeout", LONGER_THAN_THE_TEST];
    let _operator = case.operator_with("operator", &flags).await;
    case.autoscale().await;
    case.recommend(2).await;
    eventually_slowly("the operator tries to lower the replicas", TIMEOUT, || async {
        case.tried(RESIZE) > 0
    })
    .await;
    let (env, load) = (&case.cluster.env, case.cluster.env.load());
    env.proxy.inject_for(&load, Fault::Hang);
    env.proxy.forget();
    // An edit triggers an evaluation at once.
    env.edit("broker", json!({"spec": {"intervalSeconds": 3600}})).await;
    eventually_slowly("an evaluation waits", TIMEOUT, || async {
        env.proxy.queries().contains(&load)
    })
    .await;
    log.clear();
    case.cluster.wait_members(2).await;
}
