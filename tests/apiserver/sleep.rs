//! To zero and from zero (R25): whose a zero is, and that nothing sleeps which nothing could wake.

use autoscaler_testkit::recorder::{CallLog, RecordedApi, Side};
use rstest::rstest;
use serde_json::json;

use crate::test_env::{DEADLINE, TestEnv, assert_contains};
use crate::writers::{install_keda, rival};

impl TestEnv {
    /// A workload `web` without work, whose autoscaler lets it sleep after a second.
    async fn idle(&self, kind: &str, replicas: u32, query: &str) {
        self.set_load(0.0).await;
        self.workload(kind, "web", replicas).await;
        let metric = json!({"name": "queue", "prometheus": {"query": query}, "target": {"averageValue": 100}});
        let fields = json!({"minReplicas": 0, "cooldown": {"scaleToZeroSeconds": 1}, "metrics": [metric]});
        self.create(&self.beta(kind, "web", fields)).await;
    }

    async fn wait_asleep(&self) -> String {
        self.wait_condition("web", "Ready", "True", "Asleep").await
    }

    async fn wakes(&self) {
        self.set_load(250.0).await;
        self.wait_wanted("Deployment", "web", 3).await;
    }
}

#[tokio::test]
async fn r25_a_target_sleeps_and_wakes_and_a_persons_zero_stays_a_pause() {
    let env = TestEnv::new("sleep").await;
    env.idle("Deployment", 2, &env.load()).await;
    let operator = env.operator().await;
    assert_contains(&env.wait_asleep().await, "only mode: Paused keeps it at 0");
    assert_contains(&env.typed("get mas", "").await.unwrap(), "<Asleep>");
    operator.wait_evaluations(3).await;
    let status = env.status("web").await;
    operator.wait_evaluations(3).await;
    assert_eq!(env.status("web").await, status, "nothing is written while it sleeps");
    assert!(!env.events("web", "Asleep").await.is_empty());
    assert!(operator.metric("metric_autoscaler_min_replicas", "").await < 1.0);

    env.edit("web", json!({"spec": {"mode": "Paused"}})).await;
    env.wait_condition("web", "Ready", "True", "Paused").await;
    env.set_load(250.0).await;
    operator.wait_evaluations(2).await;
    assert_eq!(env.replicas("Deployment", "web").await, 0);
    env.edit("web", json!({"spec": {"mode": "Active"}})).await;
    env.wakes().await;
    env.wait_condition("web", "Ready", "True", "ValidMetricFound").await;

    env.scale_by_hand("Deployment", "web", 0).await;
    env.wait_condition("web", "Ready", "True", "ScalingDisabled").await;
    assert_contains(&env.typed("get mas", "").await.unwrap(), "<Paused>");
    operator.wait_evaluations(3).await;
    assert_eq!(env.replicas("Deployment", "web").await, 0);
    assert_eq!(env.status("web").await.asleep_since, None);
}

#[tokio::test]
async fn r25_a_target_wakes_although_the_operator_died_as_it_took_the_last_replica() {
    let env = TestEnv::new("sleep-crash").await;
    env.idle("Deployment", 1, &env.load()).await;
    let log = CallLog::default();
    let mut held = log.hold(Side::After, |call| {
        call.method == "PATCH" && call.path.contains("/scale")
    });
    let api = RecordedApi::start(env.plane, log);
    let first = env.start_operator_via(api.address(), "first", &[]).await;
    held.reached(DEADLINE).await.unwrap();
    first.process.kill();
    assert_eq!(env.replicas("Deployment", "web").await, 0);
    let _next = env.operator().await;
    env.wakes().await;
}

#[tokio::test]
async fn r25_a_new_autoscaler_takes_zero_for_sleep_and_a_raised_minimum_ends_it() {
    let env = TestEnv::new("sleep-new").await;
    env.idle("StatefulSet", 0, &env.load()).await;
    let _operator = env.operator().await;
    env.wait_asleep().await;
    env.edit("web", json!({"spec": {"minReplicas": 2}})).await;
    env.wait_wanted("StatefulSet", "web", 2).await;
}

#[rstest]
#[case::asleep_before(0)]
#[case::falls_asleep_meanwhile(1)]
#[tokio::test]
async fn r25_a_zero_of_keda_is_no_pause_for_who_takes_over(#[case] replicas: u32) {
    let env = TestEnv::new("sleep-keda").await;
    install_keda(env.plane).await;
    env.create(&rival(&env, "ScaledObject")).await;
    env.idle("Deployment", replicas, &env.load()).await;
    let _operator = env.operator().await;
    env.wait_condition("web", "Ready", "False", "TargetConflict").await;
    env.scale_by_hand("Deployment", "web", 0).await;
    env.wait_status("web", "it sleeps", |status| status.asleep_since.clone())
        .await;
    env.typed("delete scaledobject theirs", "").await.unwrap();
    env.wakes().await;
}

#[rstest]
#[case::by_its_name("pod", "OWN", false)]
#[case::under_another_label("kubernetes_pod_name", "OWN", false)]
#[case::a_sum_that_needs_it("pod", "QUEUE + OWN", false)]
#[case::a_zero_for_ever("pod", "OWN or vector(0)", false)]
#[case::a_sum_that_does_without("pod", "QUEUE + (OWN or vector(0))", true)]
#[case::a_schedule("pod", "hour() > bool 24", true)]
#[tokio::test]
async fn r25_the_last_replica_goes_only_if_the_query_does_without_it(
    #[case] label: &str,
    #[case] query: &str,
    #[case] sleeps: bool,
) {
    let env = TestEnv::new("sleep-own").await;
    env.exporter.set(&format!(r#"busy{{{label}="web-0"}}"#), 0.0);
    let own = format!(r#"sum(busy{{namespace="{}"}})"#, env.namespace);
    env.idle(
        "StatefulSet",
        1,
        &query.replace("OWN", &own).replace("QUEUE", &env.load()),
    )
    .await;
    let _operator = env.operator().await;
    if sleeps {
        env.wait_asleep().await;
    } else {
        let says_why = |summary: &String| summary.contains("could not wake the target");
        env.wait_status("web", "it says why it stays", |status| {
            status.summary.clone().filter(says_why)
        })
        .await;
    }
    assert_eq!(env.replicas("StatefulSet", "web").await, u32::from(!sleeps));
}

#[tokio::test]
async fn r25_work_that_is_divided_by_no_consumers_wakes_the_target() {
    let env = TestEnv::new("sleep-infinite").await;
    env.exporter.set("consumers", 0.0);
    let query = format!("{} / {}", env.load(), env.load().replace("load", "consumers"));
    env.idle("Deployment", 0, &query).await;
    let operator = env.operator().await;
    operator.wait_evaluations(3).await;
    assert_eq!(env.replicas("Deployment", "web").await, 0, "0 / 0 is no work");
    env.set_load(250.0).await;
    env.wait_wanted("Deployment", "web", 1).await;
    let decision = env
        .wait_status("web", "it says why", |status| status.decisions.last().cloned())
        .await;
    assert_contains(&decision, "0 -> 1: woken by metric queue: it is +Inf");
}
