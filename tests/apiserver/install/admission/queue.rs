//! Validation of `spec.queue`.

use rstest::rstest;
use serde_json::{Value, json};

use super::{assert_one_error, autoscaler_with, metric, submit};

fn with_queue(fields: &str) -> Value {
    let queue = serde_saphyr::from_str(&format!("{{waiting: a, {fields}}}")).unwrap();
    let mut autoscaler = autoscaler_with("queue", queue);
    autoscaler["apiVersion"] = json!("metricautoscaler.dev/v1beta1");
    autoscaler
}

#[rstest]
#[case("running: b")]
#[case("running: b, completed: c, jobSeconds: 0.0005, jobsPerReplica: 4, drainSeconds: 1")]
#[case("arrivals: b, jobSeconds: 2, jobSecondsFrom: c, activationValue: 5, whenMissing: Zero, source: team-a")]
#[tokio::test]
async fn r39_each_form_is_stored_and_may_scale_to_zero_without_metrics(#[case] fields: &str) {
    let mut autoscaler = with_queue(fields);
    autoscaler["spec"]["minReplicas"] = json!(0);
    autoscaler["spec"]["metrics"] = json!([]);
    let stored = submit(&autoscaler).await.unwrap();
    assert_eq!(stored["spec"]["queue"], autoscaler["spec"]["queue"]);
}

#[rstest]
#[case("", "spec.queue: Invalid value: ... running arrivals jobSeconds")]
#[case("arrivals: b", "spec.queue: Invalid value: ... running arrivals jobSeconds")]
#[case(
    "arrivals: b, jobSeconds: 1, running: c",
    "spec.queue: Invalid value: ... running arrivals"
)]
#[case(
    "arrivals: b, jobSeconds: 1, completed: c",
    "spec.queue: Invalid value: ... running arrivals"
)]
#[case("running: b, jobSecondsFrom: c", "spec.queue: Invalid value: ... running arrivals")]
#[case("running: b, jobSeconds: 5m", "spec.queue.jobSeconds: Invalid value: ... number")]
#[case("running: b, jobSeconds: 0", "spec.queue.jobSeconds: Invalid value: ... greater 0")]
#[case(
    "running: b, drainSeconds: 86401",
    "spec.queue.drainSeconds: Invalid value: ... 86400"
)]
#[case("running: b, jobsPerReplica: 0", "spec.queue.jobsPerReplica: Invalid value: ... 1")]
#[tokio::test]
async fn r39_other_combinations_and_values_are_rejected(#[case] fields: &str, #[case] error: &str) {
    assert_one_error(&submit(&with_queue(fields)).await.unwrap_err(), error);
}

#[rstest]
#[case::reserved_name(vec![metric("queue")])]
#[case::ninth_metric((0..8).map(|number| metric(&format!("m{number}"))).collect())]
#[tokio::test]
async fn r39_queue_is_one_of_the_eight_metrics(#[case] metrics: Vec<Value>) {
    let mut autoscaler = with_queue("running: b");
    autoscaler["spec"]["metrics"] = metrics.into();
    let errors = submit(&autoscaler).await.unwrap_err();
    assert_one_error(&errors, "spec.metrics: Invalid value: ... queue 7");
}
