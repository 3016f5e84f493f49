//! What the status says about estimates and unproven zeros, and `dataChecks: Disabled` (R1, R2, R4, R25).

use autoscaler_testkit::exporter::Exporter;
use autoscaler_testkit::fault_proxy::Fault;
use autoscaler_testkit::prometheus::PrometheusOptions;
use serde_json::{Value, json};

use super::workload::{LITTLE, MUCH, SteadyWorkload};
use crate::test_env::{TestEnv, assert_contains};

/// Returns a metric whose look-back is one second, so that an absence is proven at once.
fn metric(query: &str) -> Value {
    json!({"name": "load", "prometheus": {"query": query, "lookBackSeconds": 1, "maxSampleAgeSeconds": 60},
        "target": {"averageValue": 100}})
}

fn sleeping(metric: &Value, after_seconds: u32) -> Value {
    json!({"minReplicas": 0, "cooldown": {"scaleToZeroSeconds": after_seconds}, "metrics": [metric]})
}

#[tokio::test]
async fn r1_with_data_checks_disabled_the_result_alone_decides() {
    let workload = SteadyWorkload::shared("unchecked").await;
    let _trouble = workload.trouble_for_probes(Fault::status(503));
    workload.begin(workload.spec()).await;
    let patch = json!([
        {"op": "add", "path": "/spec/metrics/0/dataChecks", "value": "Disabled"},
        {"op": "add", "path": "/spec/metrics/0/whenMissing", "value": "Zero"},
    ]);
    let command = format!("patch mas unchecked --type=json --patch={patch}");
    workload.env.typed(&command, "").await.unwrap();
    workload.set_load(LITTLE).await;
    workload.wait_replicas(1).await;
    workload.set_load(MUCH).await;
    workload.wait_replicas(5).await;
    workload.env.exporter.remove(&workload.series(""));
    workload.wait_replicas(1).await;
}

#[tokio::test]
async fn r2_an_unscraped_pod_counts_as_one_replica_and_a_new_leader_knows_since_when() {
    let env = TestEnv::with_prometheus("estimate", PrometheusOptions::default()).await;
    let scrape = |pod: &str| {
        let exporter = Exporter::start();
        exporter.set("busy", 10.0);
        env.prometheus
            .add_target(pod, exporter.address(), &[("pod", pod), ("job", "web")])
            .unwrap();
        exporter
    };
    let _first = scrape("web-0");
    env.prometheus.wait_for("sum(busy)", |busy| busy > 0.0).await;
    env.workload("StatefulSet", "web", 3).await;
    let behavior = json!({"scaleDown": {"stabilizationWindowSeconds": 0}});
    let fields = json!({"metrics": [metric("sum(busy)")], "behavior": behavior});
    env.create(&env.beta("StatefulSet", "web", fields)).await;
    let operator = env.operator().await;

    let message = env
        .wait_condition("web", "ScalingLimited", "True", "ScaleDownLimitedByMetric")
        .await;
    for part in ["stops at 3", "2 of the target's pods", "busy", "dataChecks: Disabled"] {
        assert_contains(&message, part);
    }
    let since = env.status("web").await.current_metrics[0].since.clone();
    assert!(since.is_some());
    drop(operator);
    let next = env.operator().await;
    next.wait_evaluations(4).await;
    assert_eq!(env.status("web").await.current_metrics[0].since, since);
    assert_eq!(env.replicas("StatefulSet", "web").await, 3);

    let _others = ["web-1", "web-2"].map(scrape);
    env.wait_wanted("StatefulSet", "web", 1).await;
}

#[tokio::test]
async fn r4_zero_does_not_apply_while_ready_pods_are_not_scraped() {
    let env = TestEnv::with_prometheus("zero-unscraped", PrometheusOptions::default()).await;
    let exporter = Exporter::start();
    exporter.set("busy", 300.0);
    env.prometheus
        .add_target("web", exporter.address(), &[("pod", "web-0")])
        .unwrap();
    env.prometheus.wait_for("sum(busy)", |busy| busy > 0.0).await;
    env.workload("StatefulSet", "web", 3).await;
    let mut metric = metric("sum(busy)");
    metric["whenMissing"] = json!("Zero");
    env.create(&env.beta("StatefulSet", "web", json!({"metrics": [metric]})))
        .await;
    let _operator = env.operator().await;
    env.wait_condition("web", "Ready", "True", "ValidMetricFound").await;
    exporter.clear();
    let message = env.wait_condition("web", "Ready", "False", "MetricMissing").await;
    assert_contains(&message, "2 of the target's pods");
}

#[tokio::test]
async fn r25_a_query_that_never_had_series_scales_to_zero_with_one_warning() {
    let env = TestEnv::with_prometheus("never-seen", PrometheusOptions::default()).await;
    env.workload("Deployment", "web", 1).await;
    let fields = sleeping(&metric("sum(mistyped) or vector(0)"), 1);
    env.create(&env.beta("Deployment", "web", fields)).await;
    let operator = env.operator().await;
    env.wait_condition("web", "Ready", "True", "Asleep").await;
    operator.wait_evaluations(3).await;
    let events = env.events("web", "MetricNeverSeen").await;
    let [event] = events.as_slice() else {
        panic!("{events:?}")
    };
    assert_eq!(event.type_.as_deref(), Some("Warning"));
}

#[tokio::test]
async fn r4_the_status_shows_no_countdown_while_the_proof_for_a_constant_fails_and_the_fallback_applies() {
    let env = TestEnv::with_prometheus("no-countdown", PrometheusOptions::default()).await;
    let exporter = Exporter::start();
    exporter.set("queue", 0.0);
    env.prometheus.add_target("queue", exporter.address(), &[]).unwrap();
    env.prometheus.wait_for("count(queue)", |series| series > 0.0).await;
    env.workload("Deployment", "web", 1).await;
    let fields = sleeping(&metric("sum(queue) or vector(0)"), 3600);
    env.create(&env.beta("Deployment", "web", fields)).await;
    let operator = env.operator().await;
    env.wait_condition("web", "ScalingLimited", "True", "LastReplicaStays")
        .await;

    exporter.fail(true);
    let message = env.wait_condition("web", "Ready", "False", "MetricMissing").await;
    assert_contains(&message, r#"scrape target {job="queue""#);
    env.wait_status("web", "the countdown has ended", |status| {
        status.idle_since.is_none().then_some(())
    })
    .await;
    for _ in 0..5 {
        operator.wait_evaluations(1).await;
        assert_eq!(env.status("web").await.next_change_time, None);
    }

    // Asleep or at the minimum, a fallback is the reason to go on probing.
    let fallback = json!({"afterSeconds": 1, "minReplicas": 3});
    env.edit("web", json!({"spec": {"minReplicas": 1, "fallback": fallback}}))
        .await;
    env.wait_wanted("Deployment", "web", 3).await;
    env.typed(r#"patch mas web --type=merge --patch={"spec":{"minReplicas":0}}"#, "")
        .await
        .unwrap();

    exporter.clear();
    exporter.fail(false);
    env.wait_status("web", "the countdown runs", |status| status.idle_since.clone())
        .await;
}
