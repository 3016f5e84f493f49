//! Readings from answers as the servers write them.

mod requests;

use autoscaler_api::v1beta1::Metric;
use autoscaler_core::explain;
use rstest::rstest;
use serde_json::{Value, json};

use super::resource::Resource;
use super::*;
use crate::workload::pods::OwnPod;

const NOW: &str = "2026-11-22T12:00:00Z";
const LONG_AGO: &str = "2026-11-22T11:00:00Z";

/// Returns a running pod whose containers `app` and `proxy` request this much CPU, and which has this pod-level request.
fn pod(name: &str, containers: [&str; 2], pod_level: &str) -> OwnPod {
    let resources = |cpu: &str| json!({"requests": (!cpu.is_empty()).then(|| json!({"cpu": cpu}))});
    let container = |(name, cpu)| json!({"name": name, "resources": resources(cpu)});
    let containers: Value = ["app", "proxy"].into_iter().zip(containers).map(container).collect();
    let spec = json!({"containers": containers, "resources": resources(pod_level)});
    OwnPod::from_json(json!({"metadata": {"name": name}, "spec": spec, "status": {"phase": "Running"}}))
}

fn used(pod: &str, at: &str, amounts: &[&str]) -> Value {
    let containers = ["app", "proxy"].iter().zip(amounts);
    let containers: Value = containers
        .map(|(name, cpu)| json!({"name": name, "usage": {"cpu": cpu}}))
        .collect();
    json!({"metadata": {"name": pod}, "timestamp": at, "window": "15.2s", "containers": containers})
}

fn read(source: Value, items: &Value) -> String {
    let metric: Metric = serde_json::from_value(source).unwrap();
    let metric = ApiMetric::from(metric.hpa_sources().next().unwrap());
    let answer = Answer::parse(&json!({"kind": "List", "items": items}).to_string()).unwrap();
    let pods = ["a", "b"].map(|name| pod(name, ["1", "1"], ""));
    let (reading, _) = metric.read(&answer, &pods, metric.max_sample_age(), NOW.parse().unwrap());
    explain::reading(&reading)
}

#[rstest]
#[case::each_container_is_rounded_up(json!([used("a", NOW, &["1000001n", "1n"])]), "3m")]
#[case::a_pod_of_others(json!([used("a", NOW, &["1", "2"]), used("job", NOW, &["7", "7"])]), "3")]
#[case::a_container_is_not_there(json!([used("a", NOW, &["1", "2"]), used("b", NOW, &["7"])]), "3")]
#[case::one_is_old(json!([used("a", NOW, &["1", "2"]), used("b", LONG_AGO, &["7", "7"])]), "3")]
#[case::all_are_old(json!([used("a", LONG_AGO, &["1", "2"])]), "stale, its newest sample is 3600 s old, more than the 180 s allowed")]
#[case::none(json!([]), "no series")]
fn r26_only_whole_and_recent_samples_of_its_own_pods_count(#[case] items: Value, #[case] expected: &str) {
    assert_eq!(
        read(json!({"resource": {"name": "cpu", "target": {}}}), &items),
        expected
    );
}

#[rstest]
#[case::summed(json!([{"value": "1500m"}, {"value": "2", "timestamp": NOW}]), "3.5")]
#[case::none(Value::Null, "no series")]
#[case::old(json!([{"value": "1"}, {"value": "2", "timestamp": LONG_AGO}]), "stale, its newest sample is 3600 s old, more than the 600 s allowed")]
#[case::nan(json!([{"value": "-9223372036854775808m"}]), "not a number")]
#[case::a_part_without_a_number(json!([{"value": "1"}, {}]), "cannot be read: the adapter's answer has no number")]
fn r26_an_external_metric_is_the_sum_of_all_its_values_or_none(#[case] items: Value, #[case] expected: &str) {
    assert_eq!(
        read(json!({"external": {"metric": {"name": "m"}, "target": {}}}), &items),
        expected
    );
}

#[rstest]
#[case::all(None, "", ["1", "500m"], "1.5")]
#[case::one_says_zero(None, "", ["1", "0"], "1")]
#[case::of_the_whole_pod(None, "4", ["1", ""], "4")]
#[case::of_one_container(Some("app"), "4", ["1", ""], "1")]
#[case::a_sidecar_without(None, "", ["1", ""], "container proxy of pod a requests no cpu")]
#[case::no_such_container(Some("web"), "", ["1", "1"], "pod a has no container web")]
fn r26_requests_are_added_as_the_hpa_adds_them(
    #[case] container: Option<&str>,
    #[case] whole: &str,
    #[case] each: [&str; 2],
    #[case] expected: &str,
) {
    let resource = Resource {
        name: "cpu".to_owned(),
        container: container.map(str::to_owned),
    };
    let mut going = pod("b", ["", ""], "");
    going.pod.terminating = true;
    let found = match resource.requests(&[going, pod("a", each, whole)]) {
        Ok(pods) => pods[0].request.unwrap().to_string(),
        Err(failure) => failure.detail.unwrap().to_string(),
    };
    assert_eq!(found.split(',').next(), Some(expected));
}

#[test]
fn somebody_elses_json_is_no_empty_list() {
    assert_eq!(Answer::parse("{}").unwrap_err().class, FailureClass::MalformedAnswer);
}
