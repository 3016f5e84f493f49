//! Mistakes whose series respond to the replica count. The load needs 6 replicas (R45).

use std::convert::Infallible;
use std::time::Duration;

use autoscaler_testkit::wait::eventually;
use rstest::rstest;
use serde_json::{Value, json};

use super::between;
use crate::plugin::mas;
use crate::test_env::{DEADLINE, TestEnv, assert_contains};

/// Exports a backlog of 290, the replica count, and each pod's share of a load that fills 3.48 pods.
async fn export_load(env: &TestEnv) -> Infallible {
    env.exporter.set(r#"sidekiq_queue_backlog{queue="default"}"#, 290.0);
    let mut pace = tokio::time::interval(Duration::from_millis(200));
    loop {
        pace.tick().await;
        let replicas = env.replicas("StatefulSet", "web").await;
        env.exporter.set("kube_statefulset_status_replicas", replicas.into());
        for ordinal in 0..10 {
            let series = format!(r#"kv_cache_usage_perc{{pod="web-{ordinal}"}}"#);
            if ordinal < replicas {
                env.exporter.set(&series, (3.48 / f64::from(replicas)).min(1.0));
            } else {
                env.exporter.remove(&series);
            }
        }
    }
}

fn metrics(query: &str, target: &Value) -> Value {
    json!({"metrics": [{"name": "load", "prometheus": {"query": query}, "target": target}]})
}

#[rstest]
#[case::queue_with_value("max by (queue) (sidekiq_queue_backlog{NS})", "value", "50", 10)]
#[case::busiest_pod("max(kv_cache_usage_perc{NS})", "averageValue", "0.6", 5)]
#[case::smoothed_pod_count(
    "sum(avg_over_time(sidekiq_queue_backlog{NS}[5s])) / sum(avg_over_time(kube_statefulset_status_replicas{NS}[5s]))",
    "averageValue",
    "50",
    5
)]
#[case::pod_count_with_a_default(
    "sum(sidekiq_queue_backlog{NS}) / (sum(kube_statefulset_status_replicas{NS}) or vector(1))",
    "averageValue",
    "50",
    5
)]
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r45_remedy_from_the_warning_settles_at_the_needed_replicas(
    #[case] query: &str,
    #[case] kind: &str,
    #[case] amount: &str,
    #[case] wrong: u32,
) {
    let env = TestEnv::new("remedy").await;
    env.workload("StatefulSet", "web", 5).await;
    let query = query.replace("NS", &format!("namespace='{}'", env.namespace));
    let manifest = env.beta("StatefulSet", "web", metrics(&query, &json!({kind: amount})));
    let follow_the_remedy = async {
        env.prometheus.wait_for(&query, |value| value > 0.0).await;
        env.create(&manifest).await;
        let operator = env.operator().await;
        // A result that is too low removes no pods.
        if kind == "averageValue" {
            env.wait_condition("web", "ScalingLimited", "True", "ScaleDownBlockedByMetric")
                .await;
        }
        env.wait_wanted("StatefulSet", "web", wrong).await;
        let warning = || async { env.events("web", "SuspiciousQuery").await.pop().ok_or("no event") };
        let message = eventually("the Warning is sent", DEADLINE, warning)
            .await
            .message
            .unwrap();
        let (remedy, corrected) = if kind == "value" {
            ("averageValue", query.as_str())
        } else {
            let corrected = between(&message, "keep the target value, and query ", ';');
            (corrected, corrected)
        };
        assert_contains(&message, remedy);
        assert_contains(&mas(&["lint", "-f", "-"], manifest.as_bytes()).await.1, remedy);

        let spec = metrics(corrected, &json!({"averageValue": amount}));
        env.edit("web", json!({"spec": spec})).await;
        env.wait_summary_mentions("web", &["holding at 6", "within tolerance"])
            .await;
        operator.wait_evaluations(3).await;
        env.wait_replicas("StatefulSet", "web", 6).await;
        assert_eq!(env.events("web", "SuspiciousQuery").await.len(), 1);
    };
    tokio::select! {
        never = export_load(&env) => match never {},
        () = Box::pin(follow_the_remedy) => {}
    }
}

#[tokio::test]
async fn r45_external_queue_with_a_value_target_gets_a_warning_that_the_rule_of_lint_silences() {
    let env = TestEnv::new("external-queue").await;
    env.workload("Deployment", "web", 1).await;
    let external = json!({"metric": {"name": "rabbitmq_queue_messages_ready"}, "target": {"value": 50}});
    env.create(&env.beta("Deployment", "web", json!({"metrics": [{"external": external}]})))
        .await;
    let _operator = env.operator().await;
    let warning = || async { env.events("web", "SuspiciousQuery").await.pop().ok_or("no event") };
    let message = eventually("the Warning is sent", DEADLINE, warning)
        .await
        .message
        .unwrap();
    assert_contains(&message, "use averageValue");
    let annotation = between(&message, "annotate with ", ';');
    assert_contains(annotation, "ValueForQueue");
    env.shell(&format!("kubectl annotate mas web {annotation}")).await;
    let is_silent = || async { !env.status("web").await.summary.unwrap().contains("averageValue") };
    eventually("the summary has no warning", DEADLINE, is_silent).await;
}
