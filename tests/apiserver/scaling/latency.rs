//! A latency target in a closed loop with a real Prometheus (R40).

pub(crate) mod service;

use acceptance::docs::{marked, spec_of};
use autoscaler_testkit::fault_proxy::Fault;
use futures::future::join_all;
use rstest::rstest;
use serde_json::{Value, json};

use service::{Curve, Service, load_of};

/// The requests per second at which three pods are below the target value.
pub(crate) const CALM: f64 = 140.0;
/// The requests per second at which three pods with a steep latency recommend a fourth.
pub(crate) const SLIGHT_OVERLOAD: f64 = 157.0;
const MEAN: &str =
    "3 * sum(rate(http_request_duration_seconds_sum[5m])) / sum(rate(http_request_duration_seconds_count[5m]))";

/// Returns the guide's spec with this range, and without its request rates and its cap.
pub(crate) fn latency_alone(range: &str) -> Value {
    let spec = spec_of(&marked("latency"), "shop").to_string();
    let mut spec: Value = serde_json::from_str(&spec.replace("[5m]", range)).unwrap();
    spec["metrics"].as_array_mut().unwrap().drain(..2);
    spec.as_object_mut().unwrap().remove("maxReplicasFrom");
    spec
}

#[tokio::test]
async fn r40_guides_metrics_do_not_run_away_on_a_steep_latency() {
    let mut spec = spec_of(&marked("latency"), "shop");
    spec.as_object_mut().unwrap().remove("maxReplicasFrom");
    let mut service = Service::start(Curve::Steep, 1, CALM, &spec).await;
    service.serve(6).await;
    // The size of the last step depends on the moment of the scrape, but no step may follow it.
    let counts = service.outcome.counts();
    assert_eq!(counts.iter().filter(|count| **count >= 6).count(), 1, "{counts:?}");
    assert_eq!(service.env.events("web", "ScaleDownBlockedByMetric").await, []);
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r40_guides_autoscaler_follows_a_rise_a_slow_database_a_night_and_another_rise() {
    let mut service = Service::start(Curve::Steep, 1, CALM, &spec_of(&marked("latency"), "shop")).await;
    service.rate = load_of(6);
    service.serve_until(async |it| it.replicas() >= 6).await;
    service.serve_for(5).await;

    service.database = 1.0;
    service.rate /= 2.0;
    service.serve_for(8).await;
    let behavior = json!({"scaleDown": {"stabilizationWindowSeconds": 8}});
    service.env.edit("web", json!({"spec": {"behavior": behavior}})).await;
    service.serve_for(20).await;
    let outcome = &service.outcome;
    assert!(outcome.counts().is_sorted() && outcome.peak() <= 12, "{outcome:?}");
    service.env.wait_summary_mentions("web", &["maxReplicasFrom"]).await;

    service.database = 0.0;
    service.rate = 0.0;
    // Ten steps of the policy would take minutes.
    let behavior = json!({"scaleDown": {"policies": [{"type": "Percent", "value": 10, "periodSeconds": 1}]}});
    service.env.edit("web", json!({"spec": {"behavior": behavior}})).await;
    service.serve_until(async |it| it.replicas() == 1).await;

    service.rate = load_of(6);
    service.serve_until(async |it| it.replicas() >= 6).await;
    service.serve_for(8).await;
    assert!(service.outcome.peak() <= 12, "{:?}", service.outcome);
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r40_guides_autoscaler_does_not_run_away_if_its_cap_has_no_series() {
    let mut spec = spec_of(&marked("latency"), "shop");
    let cap = &mut spec["maxReplicasFrom"]["query"];
    *cap = json!(cap.as_str().unwrap().replace("kube_deployment", "not_installed"));
    let mut service = Service::start(Curve::Saturating, 1, CALM, &spec).await;
    service.serve(6).await;
    service
        .env
        .wait_condition("web", "ReplicaCapAvailable", "True", "NoCap")
        .await;
    assert!((6..=12).contains(&service.outcome.peak()), "{:?}", service.outcome);
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r40_guides_autoscaler_scales_up_and_not_down_while_scrapes_of_the_pods_are_lost() {
    let mut service = Service::start(Curve::Saturating, 1, CALM, &spec_of(&marked("latency"), "shop")).await;
    // Only the latency calls for more than 6 replicas.
    service.database = 1.0;
    service.rate = load_of(6);
    service
        .serve_until(async |it| {
            it.env.exporter.fail(it.env.exporter.scrapes() % 4 == 0);
            it.replicas() >= 12
        })
        .await;

    service.env.exporter.fail(true);
    service.serve_for(3).await;
    let behavior = json!({"scaleDown": {"stabilizationWindowSeconds": 8}});
    service.env.edit("web", json!({"spec": {"behavior": behavior}})).await;
    service.serve_for(35).await;
    assert!(service.outcome.counts().is_sorted(), "{:?}", service.outcome);

    service.database = 0.0;
    service.env.exporter.fail(false);
    service.serve_until(async |it| it.replicas() <= 7).await;
}

/// The cap uses `last_over_time` to bridge failed scrapes. As a result, a replaced exporter's last count stays in the
/// cap for five minutes.
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r40_guides_cap_outlasts_failed_scrapes_of_kube_state_metrics() {
    let spec = spec_of(&marked("latency"), "shop");
    let mut service = Service::with_pods(4, Curve::Saturating, 1, 188.0, &spec).await;
    service.database = 1.0;
    service.serve_until(async |it| it.replicas() >= 8).await;
    service.serve_for(8).await;
    for exports_replicas in [false, true] {
        service.exports_replicas = exports_replicas;
        service.serve_for(4).await;
    }
    assert_eq!(service.outcome.peak(), 8, "{:?}", service.outcome);
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r40_guides_autoscaler_settles_after_requests_become_a_third_more_expensive() {
    let mut spec = spec_of(&marked("latency"), "shop");
    spec["behavior"]["scaleDown"]["stabilizationWindowSeconds"] = json!(20);
    let mut service = Service::with_pods(6, Curve::Saturating, 1, load_of(6), &spec).await;
    service.cost = 4.0 / 3.0;
    service.serve(6).await;
    service.reset_outcome();
    service.serve_until(async |it| it.replicas() <= 8).await;
    // Two periods of the policy.
    service.serve_for(42).await;
    let counts = service.outcome.counts();
    println!("{counts:?}");
    assert!(counts.iter().rev().is_sorted() && service.replicas() == 8, "{counts:?}");
}

/// Runs a test with a long and a short range at once, because it mostly waits.
async fn with_both_ranges(rate: f64, test: impl AsyncFn(Service)) {
    let run = async |range| test(Service::start(Curve::Steep, 1, rate, &latency_alone(range)).await).await;
    join_all(["[5m]", "[1m]"].map(run)).await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r40_small_first_step_grows_to_twice_the_ready_replicas_while_pods_start() {
    with_both_ranges(SLIGHT_OVERLOAD, async |mut service| {
        service.stuck = 3..usize::MAX;
        service.serve_until(async |it| it.replicas() > 3).await;
        service.rate = load_of(6);
        service.serve_until(async |it| it.replicas() >= 6).await;
        service.serve_for(6).await;
        assert_eq!(service.replicas(), 6, "{:?}", service.outcome);

        service.stuck.start = 4;
        service.serve_until(async |it| it.replicas() > 6).await;
        service.serve_for(6).await;
        assert_eq!(service.replicas(), 8, "{:?}", service.outcome);
    })
    .await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r40_old_pod_that_turns_unready_does_not_prevent_evidence() {
    with_both_ranges(load_of(12), async |mut service| {
        service.serve_until(async |it| it.replicas() == 7).await;
        service.fail_old_pod().await;
        service.serve_until(async |it| it.replicas() >= 12).await;
        // The timer's step would be to 14.
        assert!(service.replicas() <= 13, "{:?}", service.outcome);
        service.stuck = 0..usize::MAX;
        service.serve_until(Service::has_scaled_on_evidence).await;
    })
    .await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r40_new_pod_that_never_starts_causes_no_step_until_the_load_rises() {
    with_both_ranges(load_of(6), async |mut service| {
        service.stuck = 3..4;
        service.startup = 4;
        service.serve(6).await;
        assert_eq!(service.outcome.peak(), 7, "{:?}", service.outcome);
        service.rate = load_of(9);
        service.serve_until(async |it| it.replicas() > 7).await;
    })
    .await;
}

#[rstest]
#[case::quantile("QUERY")]
#[case::mean(MEAN)]
#[case::late_samples(
    "histogram_quantile(0.95, sum by (le) (rate(http_request_duration_seconds_bucket[5m] offset 3s)))"
)]
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r40_latency_scales_up_further_on_evidence(#[case] query: &str) {
    let mut spec = latency_alone("[5m]");
    let own = &mut spec["metrics"][0]["prometheus"]["query"];
    *own = json!(query.replace("QUERY", own.as_str().unwrap()));
    let mut service = Service::start(Curve::Linear, 1, CALM, &spec).await;
    service.serve(14).await;
    assert!((13..=21).contains(&service.outcome.peak()), "{:?}", service.outcome);
    assert!(service.has_scaled_on_evidence().await);
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r40_latency_takes_one_step_in_each_range_if_the_shortened_query_fails() {
    let mut service = Service::start(Curve::Linear, 1, CALM, &latency_alone("[5m]")).await;
    service
        .env
        .proxy
        .inject_for(") and on () (max(count_over_time(", Fault::HangUp);
    service.serve(10).await;
    assert!((9..=15).contains(&service.outcome.peak()), "{:?}", service.outcome);
    assert!(!service.has_scaled_on_evidence().await);
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r40_disabled_data_checks_give_the_formula_of_the_hpa() {
    let mut spec = latency_alone("[5m]");
    spec["dataChecks"] = json!("Disabled");
    spec["maxReplicas"] = json!(15);
    let mut service = Service::start(Curve::Steep, 1, CALM, &spec).await;
    service.serve(6).await;
    assert_eq!(service.outcome.peak(), 15);
}
