//! A latency target in a closed loop with a real Prometheus (R40).
//!
//! `make bench OF=latency` prints the times and the peaks. The HPA itself does not run: its formula is this operator
//! without the cap, and with `dataChecks: Disabled`. The limit on each step was designed on these loads, whose needs
//! are close to a doubling. Depending on the moment of a scrape, any run can need one more doubling.

mod service;

use acceptance::docs::{marked, spec_of};
use autoscaler_testkit::fault_proxy::Fault;
use futures::future::{join, join_all};
use rstest::rstest;
use serde_json::{Value, json};

use service::{Curve, Outcome, Service, load_of};

/// The requests per second at which three pods are below the target value.
const CALM: f64 = 140.0;
/// The requests per second at which three pods with a steep latency recommend a fourth.
const SLIGHT_OVERLOAD: f64 = 157.0;
const MEAN: &str =
    "3 * sum(rate(http_request_duration_seconds_sum[5m])) / sum(rate(http_request_duration_seconds_count[5m]))";

/// Returns the guide's spec with this range, and without its request rates and its cap.
fn latency_alone(range: &str) -> Value {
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

/// The behavior of the pods during a measured rise.
#[derive(Debug, Clone, Copy)]
enum Pods {
    Healthy,
    Slow,
    SlowAfterSmallStep,
    OneByOne,
    OldOneFails,
    NewOneNeverStarts,
}

async fn measure((curve, needed, range, pods): (Curve, u32, &str, Pods), checks: &str) -> Outcome {
    let mut spec = latency_alone(range);
    spec["dataChecks"] = json!(checks);
    let mut service = Service::start(curve, 15, CALM, &spec).await;
    match pods {
        Pods::Healthy => {}
        Pods::OneByOne => service.spacing = 2,
        Pods::Slow => service.startup = 12,
        Pods::SlowAfterSmallStep => {
            service.startup = 12;
            service.rate = SLIGHT_OVERLOAD;
            service.serve_until(async |it| it.replicas() > 3).await;
            service.reset_outcome();
        }
        Pods::OldOneFails => {
            service.rate = load_of(needed);
            service.serve_until(async |it| it.replicas() > 3).await;
            service.fail_old_pod().await;
        }
        Pods::NewOneNeverStarts => service.stuck = 3..4,
    }
    service.serve(needed).await;
    service.outcome
}

#[tokio::test]
#[ignore = "takes 25 minutes: make bench OF=latency"]
async fn time_of_a_scale_up_on_latency() {
    let mut cases = vec![
        (Curve::Linear, 6, "[5m]", Pods::Healthy),
        (Curve::Linear, 14, "[5m]", Pods::Healthy),
        (Curve::Steep, 6, "[5m]", Pods::Healthy),
        (Curve::Steep, 14, "[5m]", Pods::Healthy),
        (Curve::Steep, 14, "[5m]", Pods::Slow),
        (Curve::Steep, 14, "[5m]", Pods::SlowAfterSmallStep),
        (Curve::Steep, 14, "[5m]", Pods::OneByOne),
    ];
    for range in ["[5m]", "[1m]"] {
        cases.push((Curve::Steep, 6, range, Pods::SlowAfterSmallStep));
        cases.push((Curve::Steep, 12, range, Pods::OldOneFails));
        cases.push((Curve::Steep, 6, range, Pods::NewOneNeverStarts));
    }
    let compare = async |case| {
        let (ours, plain) = Box::pin(join(measure(case, "Enabled"), measure(case, "Disabled"))).await;
        println!("{case:?}: {ours:.0?}\n  with the formula of the HPA: {plain:.0?}");
        let is_as_promised = match case {
            (_, 6, _, Pods::SlowAfterSmallStep) => ours.seconds_until(6) <= 90 && ours.peak() <= 9,
            // The step after the first 6 or 7 replicas must not wait for the timer's five minutes.
            (.., Pods::OldOneFails) => ours.seconds_until(8) - ours.seconds_until(6) <= 150,
            // Seven replicas have six Ready pods, so no step may follow.
            (.., Pods::NewOneNeverStarts) => ours.counts().iter().filter(|count| **count >= 7).count() == 1,
            _ => true,
        };
        is_as_promised && ours.peak() < plain.peak()
    };
    assert_eq!(join_all(cases.into_iter().map(compare)).await, [true; 13]);
}

#[tokio::test]
#[ignore = "takes 20 minutes: make bench OF=latency"]
async fn time_of_a_scale_up_on_latency_with_the_guides_manifest() {
    /// The pods, the needed pods and the unready ones for a fifth more load.
    const SMALL_RISE: (u32, u32, u32) = (8, 10, 0);
    let guide = spec_of(&marked("latency"), "shop");
    let mut without_ingress = guide.clone();
    without_ingress["metrics"].as_array_mut().unwrap().remove(0);
    without_ingress["maxReplicas"] = json!(20);
    without_ingress.as_object_mut().unwrap().remove("maxReplicasFrom");
    let mut formula = guide.clone();
    formula.as_object_mut().unwrap().remove("maxReplicasFrom");
    formula["dataChecks"] = json!("Disabled");

    let compare = async |(pods, needed, unready): (u32, u32, u32), scrape: u32| {
        let is_small = (pods, needed, unready) == SMALL_RISE;
        let (calm, busy) = if is_small {
            // Nearer to saturation, the result can pass twice the target value before the first new pod is Ready.
            (380.0, 456.0)
        } else {
            (CALM / 3.0 * f64::from(pods), load_of(needed))
        };
        let measure = async |spec| {
            let mut service = Service::with_pods(pods, Curve::Saturating, scrape.into(), calm, spec).await;
            service.startup = 30 / scrape;
            for _ in 0..unready {
                service.fail_old_pod().await;
            }
            service.serve_rate(busy).await;
            (service.outcome.seconds_until(needed + unready), service.outcome.peak())
        };
        let results = join_all([&guide, &formula, &without_ingress].map(measure)).await;
        println!("{pods} to {needed} pods, {unready} unready, scrapes every {scrape} s: {results:?}");
        let ((seconds, peak), (seconds_of_formula, _)) = (results[0], results[1]);
        // A step can grow to twice the Ready pods while others start, but a small rise must stay below the cap.
        let most = if is_small { 2 * pods } else { 2 * needed };
        seconds <= seconds_of_formula + 90 && peak <= most
    };
    println!("(seconds, peak) for the guide, the formula of the HPA, and the guide without the ingress");
    let rises = [SMALL_RISE, (3, 6, 0), (3, 14, 0), (3, 14, 2), (10, 14, 5)].into_iter();
    let runs = rises.flat_map(|rise| [compare(rise, 15), compare(rise, 30)]);
    assert_eq!(join_all(runs).await, [true; 10]);
}
