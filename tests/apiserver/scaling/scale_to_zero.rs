//! Scaling to and from zero (R25). The operator distinguishes its own zero from a manual pause, and never removes the
//! last replica if no metric could wake the target.

use autoscaler_testkit::recorder::{CallLog, RecordedApi, Side};
use rstest::rstest;
use serde_json::json;

use crate::targets::writers::rival;
use crate::test_env::{DEADLINE, LOAD, TestEnv, assert_contains, assert_mentions};

impl TestEnv {
    /// Creates an idle workload `web`, and an autoscaler that scales it to zero after one second.
    async fn idle(&self, kind: &str, replicas: u32, query: &str) {
        self.set_load(0.0).await;
        self.workload(kind, "web", replicas).await;
        let metric = json!({"name": "queue", "prometheus": {"query": query}, "target": {"averageValue": 100}});
        let fields = json!({"minReplicas": 0, "cooldown": {"scaleToZeroSeconds": 1}, "metrics": [metric]});
        self.create(&self.beta(kind, "web", fields)).await;
    }

    async fn wait_asleep(&self) -> String {
        self.wait_summary("web", "Ready", "True", "Asleep").await
    }

    async fn wakes(&self) {
        self.set_load(250.0).await;
        self.wait_wanted("Deployment", "web", 3).await;
    }
}

#[tokio::test]
async fn r25_kubectl_shows_whether_a_target_at_zero_is_asleep_or_paused() {
    let env = TestEnv::new("sleep").await;
    env.idle("Deployment", 2, &env.load()).await;
    let operator = env.operator().await;
    assert_mentions(&env.wait_asleep().await, &["wakes the target"]);
    assert_contains(&env.typed("get mas", "").await.unwrap(), "<Asleep>");
    operator.wait_evaluations(3).await;
    let status = env.status("web").await;
    operator.wait_evaluations(3).await;
    assert_eq!(env.status("web").await, status, "the status changed at zero replicas");
    assert!(!env.events("web", "Asleep").await.is_empty());
    assert!(operator.metric("metric_autoscaler_min_replicas", "").await < 1.0);

    env.wakes().await;
    env.wait_condition("web", "Ready", "True", "ValidMetricFound").await;

    env.scale_by_hand("Deployment", "web", 0).await;
    env.wait_condition("web", "Ready", "True", "ScalingDisabled").await;
    assert_contains(&env.typed("get mas", "").await.unwrap(), "<Paused>");
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r25_target_still_wakes_if_the_operator_crashed_while_scaling_it_to_zero() {
    let env = TestEnv::new("sleep-crash").await;
    env.idle("Deployment", 1, &env.load()).await;
    let log = CallLog::default();
    let mut held = log.hold(Side::After, |call| {
        call.method == "PATCH" && call.path.contains("/scale")
    });
    let api = RecordedApi::start(&env.plane, log);
    let first = env.start_operator_via(api.address(), "first", &[]).await;
    held.reached(DEADLINE).await.unwrap();
    env.crash(first).await;
    assert_eq!(env.replicas("Deployment", "web").await, 0);
    let _next = env.operator().await;
    env.wakes().await;
}

#[rstest]
#[case::at_zero_before(0)]
#[case::scaled_to_zero_during_the_conflict(1)]
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r25_operator_wakes_a_target_that_keda_had_scaled_to_zero(#[case] replicas: u32) {
    let env = TestEnv::new("sleep-keda").await;
    env.create(&rival(&env, "ScaledObject")).await;
    env.idle("Deployment", replicas, &env.load()).await;
    let _operator = env.operator().await;
    env.wait_condition("web", "Ready", "False", "TargetConflict").await;
    env.scale_by_hand("Deployment", "web", 0).await;
    env.wait_status("web", "asleepSince is set", |status| status.asleep_since.clone())
        .await;
    env.typed("delete scaledobject theirs", "").await.unwrap();
    env.wakes().await;
}

#[rstest]
#[case::own_pod_series("pod", "OWN", false)]
#[case::own_pod_under_another_label("kubernetes_pod_name", "OWN", false)]
#[case::sum_needs_own_series("pod", "QUEUE + OWN", false)]
#[case::constant_zero_without_pods("pod", "OWN or vector(0)", false)]
#[case::sum_works_without_own_series("pod", "QUEUE + (OWN or vector(0))", true)]
#[case::schedule("pod", "hour() > bool 24", true)]
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r25_target_is_not_scaled_to_zero_if_its_query_depends_on_its_own_pods(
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
        env.wait_cannot_wake("web").await;
    }
    assert_eq!(env.replicas("StatefulSet", "web").await, u32::from(!sleeps));
}

#[tokio::test]
async fn r25_target_wakes_if_its_query_divides_a_positive_load_by_zero() {
    let env = TestEnv::new("sleep-infinite").await;
    env.exporter.set("consumers", 0.0);
    let query = format!("{} / {}", env.load(), env.load().replace("load", "consumers"));
    env.idle("Deployment", 0, &query).await;
    let operator = env.operator().await;
    operator.wait_evaluations(3).await;
    assert_eq!(
        env.replicas("Deployment", "web").await,
        0,
        "0 / 0 must not wake the target"
    );
    env.set_load(250.0).await;
    env.wait_wanted("Deployment", "web", 1).await;
    let decision = env
        .wait_status("web", "a decision is recorded", |status| {
            status.decisions.last().cloned()
        })
        .await;
    assert_mentions(&decision, &["0 -> 1", "queue", "+Inf"]);
}

/// `tests/scenarios/status/zero.scale` has the wake itself, and the queries with one selector.
#[tokio::test]
async fn r25_constant_in_one_term_does_not_keep_a_target_without_series_asleep() {
    let env = TestEnv::new("sleep-unseen").await;
    let query = format!(
        r#"{} + (sum(busy{{namespace="{}"}}) or vector(0))"#,
        env.load(),
        env.namespace
    );
    env.idle("StatefulSet", 0, &query).await;
    let _operator = env.operator().await;
    env.wait_asleep().await;
    env.exporter.remove(LOAD);
    env.wait_summary_mentions("web", &["asleep", "one replica starts"])
        .await;
}
