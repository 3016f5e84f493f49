//! Tests that convert metrics API responses into readings.

mod requests;

use autoscaler_api::Metric;
use autoscaler_core::Evidence;
use autoscaler_evaluation::spec::Resource;
use autoscaler_promql::budget::Body;
use rstest::rstest;
use serde_json::{Value, json};

use super::*;
use crate::workload::pods::TargetPod;

const NOW: &str = "2026-11-22T12:00:00Z";
const LONG_AGO: &str = "2026-11-22T11:00:00Z";

/// Returns a running pod with the given CPU requests for its containers `app` and `proxy`, and for the pod level.
fn pod(name: &str, containers: [&str; 2], pod_level: &str) -> TargetPod {
    let resources = |cpu: &str| json!({"requests": (!cpu.is_empty()).then(|| json!({"cpu": cpu}))});
    let container = |(name, cpu)| json!({"name": name, "resources": resources(cpu)});
    let containers: Value = ["app", "proxy"].into_iter().zip(containers).map(container).collect();
    let spec = json!({"containers": containers, "resources": resources(pod_level)});
    TargetPod::from_json(json!({"metadata": {"name": name}, "spec": spec, "status": {"phase": "Running"}}))
}

fn used(pod: &str, at: &str, amounts: &[&str]) -> Value {
    let containers = ["app", "proxy"].iter().zip(amounts);
    let containers: Value = containers
        .map(|(name, cpu)| json!({"name": name, "usage": {"cpu": cpu}}))
        .collect();
    json!({"metadata": {"name": pod}, "timestamp": at, "window": "15.2s", "containers": containers})
}

fn parse(response: &Value) -> Result<MetricList, Failure> {
    let bytes = response.to_string().into_bytes();
    let charge = Budget::unlimited().charge(&"shop".into());
    MetricList::parse(Body { bytes, charge })
}

fn read(source: Value, items: &Value) -> Reading {
    let metric: Metric = serde_json::from_value(source).unwrap();
    let metric = ApiMetric::from(metric.hpa_sources().next().unwrap());
    let list = parse(&json!({"kind": "List", "items": items})).unwrap();
    let pods = ["a", "b"].map(|name| pod(name, ["1", "1"], ""));
    let (reading, _) = reading::read(&metric, &list, &pods, metric.max_sample_age(), NOW.parse().unwrap());
    reading
}

fn fresh(value: &str) -> Reading {
    Reading::Fresh {
        value: value.parse().unwrap(),
        evidence: Evidence::Probed,
    }
}

fn stale(age_seconds: i64, limit_seconds: i64) -> Reading {
    Reading::Stale {
        age: SignedDuration::from_secs(age_seconds),
        limit: SignedDuration::from_secs(limit_seconds),
    }
}

#[rstest]
#[case::each_container_is_rounded_up(json!([used("a", NOW, &["1000001n", "1n"])]), fresh("3m"))]
#[case::pod_of_another_workload(json!([used("a", NOW, &["1", "2"]), used("job", NOW, &["7", "7"])]), fresh("3"))]
#[case::container_without_a_sample(json!([used("a", NOW, &["1", "2"]), used("b", NOW, &["7"])]), fresh("3"))]
#[case::one_is_stale(json!([used("a", NOW, &["1", "2"]), used("b", LONG_AGO, &["7", "7"])]), fresh("3"))]
#[case::all_are_stale(json!([used("a", LONG_AGO, &["1", "2"])]), stale(3_600, 180))]
#[case::none(json!([]), Reading::Missing { source_proven: false })]
fn r26_cpu_reading_uses_only_complete_and_recent_samples_of_the_targets_pods(
    #[case] items: Value,
    #[case] expected: Reading,
) {
    assert_eq!(
        read(json!({"resource": {"name": "cpu", "target": {}}}), &items),
        expected
    );
}

#[rstest]
#[case::summed(json!([{"value": "1500m"}, {"value": "2", "timestamp": NOW}]), fresh("3.5"))]
#[case::none(Value::Null, Reading::Missing { source_proven: true })]
#[case::stale(json!([{"value": "1"}, {"value": "2", "timestamp": LONG_AGO}]), stale(3_600, 600))]
#[case::nan(json!([{"value": "-9223372036854775808m"}]), Reading::NotANumber { source_proven: true })]
fn r26_external_metric_is_summed_only_if_all_values_are_usable(#[case] items: Value, #[case] expected: Reading) {
    assert_eq!(read_external(&items), expected);
}

#[test]
fn r26_external_metric_fails_if_an_item_has_no_value() {
    let Reading::Failed(failure) = read_external(&json!([{"value": "1"}, {}])) else {
        panic!("expected a failure");
    };
    assert_eq!(failure.class, FailureClass::MalformedAnswer);
    insta::assert_snapshot!(failure.detail.unwrap());
}

fn read_external(items: &Value) -> Reading {
    read(json!({"external": {"metric": {"name": "m"}, "target": {}}}), items)
}

/// Returns the CPU request of pod `a`. The pod list also contains a terminating pod without resource requests.
fn cpu_request(container: Option<&str>, pod_level: &str, containers: [&str; 2]) -> Result<String, Failure> {
    let resource = Resource {
        name: "cpu".to_owned(),
        container: container.map(str::to_owned),
    };
    let mut terminating = pod("b", ["", ""], "");
    terminating.pod.terminating = true;
    let pods = resource::requests(&resource, &[terminating, pod("a", containers, pod_level)])?;
    Ok(pods[0].request.unwrap().to_string())
}

#[rstest]
#[case::all_containers(None, "", ["1", "500m"], "1.5")]
#[case::one_request_is_zero(None, "", ["1", "0"], "1")]
#[case::pod_level_request(None, "4", ["1", ""], "4")]
#[case::one_container(Some("app"), "4", ["1", ""], "1")]
fn r26_resource_requests_are_summed_like_the_hpa_does(
    #[case] container: Option<&str>,
    #[case] pod_level: &str,
    #[case] containers: [&str; 2],
    #[case] expected: &str,
) {
    assert_eq!(cpu_request(container, pod_level, containers).unwrap(), expected);
}

#[test]
fn r26_missing_request_or_container_fails_and_names_the_pod() {
    let failures = [
        cpu_request(None, "", ["1", ""]),
        cpu_request(Some("web"), "", ["1", "1"]),
    ];
    let details = failures.map(|result| result.unwrap_err().detail.unwrap().to_string());
    insta::assert_snapshot!(details.join("\n"));
}

#[test]
fn unrelated_json_is_not_parsed_as_an_empty_list() {
    assert_eq!(parse(&json!({})).unwrap_err().class, FailureClass::MalformedAnswer);
}
