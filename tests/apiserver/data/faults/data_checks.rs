//! How the status reports estimates and unverified zeros, and the effect of `dataChecks: Disabled` (R1, R2, R4, R25).

use autoscaler_testkit::exporter::Exporter;
use autoscaler_testkit::fault_proxy::Fault;
use autoscaler_testkit::prometheus::PrometheusOptions;
use serde_json::{Value, json};

use crate::test_env::{TestEnv, assert_mentions};

/// Returns a metric with a lookback of one second, so that an absence is verified at once.
fn metric(query: &str) -> Value {
    json!({"name": "load", "prometheus": {"query": query, "lookBackSeconds": 1, "maxSampleAgeSeconds": 60},
        "target": {"averageValue": 100}})
}

fn scale_to_zero_spec(metric: &Value, after_seconds: u32) -> Value {
    json!({"minReplicas": 0, "cooldown": {"scaleToZeroSeconds": after_seconds}, "metrics": [metric]})
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r2_unscraped_pods_count_as_loaded_replicas_across_a_restart() {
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

    // The scale-down stops at 3 replicas because 2 pods are not scraped. That is a fault only after two minutes.
    env.wait_summary_mentions("web", &["3", "2", "busy"]).await;
    let operator = env
        .restart_with_status(operator, "web", |status| {
            let since = status.current_metrics[0].since.as_mut().unwrap();
            since.0 -= jiff::SignedDuration::from_mins(2);
        })
        .await;
    let message = env
        .wait_condition("web", "ScalingLimited", "True", "ScaleDownLimitedByMetric")
        .await;
    assert_mentions(&message, &["3", "2", "busy"]);
    let since = env.status("web").await.current_metrics[0].since.clone();
    assert!(since.is_some());
    env.crash(operator).await;
    let next = env.operator().await;
    next.wait_evaluations(4).await;
    assert_eq!(env.status("web").await.current_metrics[0].since, since);
    assert_eq!(env.replicas("StatefulSet", "web").await, 3);

    let _others = ["web-1", "web-2"].map(scrape);
    env.wait_wanted("StatefulSet", "web", 1).await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r25_a_query_that_never_had_series_scales_to_zero_only_with_when_missing_and_one_warning() {
    let env = TestEnv::with_prometheus("never-seen", PrometheusOptions::default()).await;
    env.workload("StatefulSet", "web", 1).await;
    let exporter = Exporter::start();
    exporter.set("busy", 0.0);
    env.prometheus
        .add_target("web", exporter.address(), &[("pod", "web-0")])
        .unwrap();
    let mut mistyped = metric("sum(mistyped) or vector(0)");
    let fields = scale_to_zero_spec(&mistyped, 1);
    env.create(&env.beta("StatefulSet", "web", fields)).await;
    let operator = env.operator().await;
    env.wait_summary_mentions("web", &["holding at 1", "mistyped", "never had series"])
        .await;
    // The series of the target's own pod cannot wake it.
    let mut own = metric("sum(busy)");
    own["name"] = json!("own");
    env.edit("web", json!({"spec": {"metrics": [mistyped, own]}})).await;
    env.wait_summary_mentions("web", &["could not wake", "never had series"])
        .await;
    assert_eq!(env.replicas("StatefulSet", "web").await, 1);

    mistyped["whenMissing"] = json!("Zero");
    env.edit("web", json!({"spec": {"metrics": [mistyped]}})).await;
    env.wait_condition("web", "Ready", "True", "Asleep").await;
    operator.wait_evaluations(3).await;
    let events = env.events("web", "MetricNeverSeen").await;
    let [event] = events.as_slice() else {
        panic!("{events:?}")
    };
    assert_eq!(event.type_.as_deref(), Some("Warning"));
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r4_or_vector_zero_does_not_count_as_idle_while_a_scrape_fails() {
    let env = TestEnv::with_prometheus("no-countdown", PrometheusOptions::default()).await;
    let exporter = Exporter::start();
    exporter.set("queue", 0.0);
    env.prometheus.add_target("queue", exporter.address(), &[]).unwrap();
    env.prometheus.wait_for("count(queue)", |series| series > 0.0).await;
    env.workload("Deployment", "web", 1).await;
    let fields = scale_to_zero_spec(&metric("sum(queue) or vector(0)"), 3600);
    env.create(&env.beta("Deployment", "web", fields)).await;
    let operator = env.operator().await;
    env.wait_condition("web", "ScalingLimited", "True", "LastReplicaStays")
        .await;

    exporter.fail(true);
    let message = env.wait_summary("web", "ScalingActive", "False", "MetricMissing").await;
    assert_mentions(&message, &[r#"{job="queue""#]);
    // A short outage keeps the idle time, but no scale to zero is due.
    for _ in 0..5 {
        operator.wait_evaluations(1).await;
        assert_eq!(env.status("web").await.next_change_time, None);
    }

    // With a fallback, the operator must keep probing even at zero replicas or at the minimum.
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

/// Some sources reject the probes, but not the queries.
#[tokio::test]
async fn r1_data_checks_of_the_spec_apply_to_every_query_unless_a_metric_overrides_them() {
    let env = TestEnv::new("unchecked").await;
    env.proxy.inject_for("\"probe\"", Fault::status(422));
    for pod in 0..4 {
        env.exporter.set(&format!(r#"busy{{pod="web-{pod}"}}"#), 0.0);
    }
    env.exporter.set("partitions", 3.0);
    env.set_load(400.0).await;
    env.workload("StatefulSet", "web", 4).await;
    let own = |name: &str| format!(r#"{name}{{namespace="{}"}}"#, env.namespace);
    let mut metric = json!({"prometheus": {"query": env.load()}, "target": {"averageValue": 100}});
    let fields = json!({
        "dataChecks": "Disabled",
        "metrics": [metric],
        "busyPods": {"query": own("busy"), "maxWaitSeconds": 3600},
        "maxReplicasFrom": {"query": own("partitions")},
    });
    env.create(&env.beta("StatefulSet", "web", fields)).await;
    let _operator = env.operator().await;
    env.wait_replicas("StatefulSet", "web", 3).await;
    env.set_load(200.0).await;
    env.wait_replicas("StatefulSet", "web", 2).await;
    assert!(!env.proxy.queries().iter().any(|query| query.contains("\"probe\"")));

    metric["dataChecks"] = json!("Enabled");
    env.edit("web", json!({"spec": {"metrics": [metric]}})).await;
    env.set_load(100.0).await;
    env.wait_condition("web", "ScalingLimited", "True", "ScaleDownBlockedByMetric")
        .await;
    assert_eq!(env.replicas("StatefulSet", "web").await, 2);
}
