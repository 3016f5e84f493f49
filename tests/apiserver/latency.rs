//! A latency target in a closed loop with a real Prometheus (R40). The test exports a histogram whose latency follows
//! the requests for each pod. Times are counted in scrapes: the query's range has 20, and a pod starts in 2.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use acceptance::docs::{marked, spec_of};
use autoscaler_testkit::fault_proxy::Fault;
use autoscaler_testkit::prometheus::PrometheusOptions;
use autoscaler_testkit::wait::eventually_slowly;
use futures::future::{join, join_all};
use kube::ResourceExt;
use kube::api::{ListParams, Patch, PatchParams};
use rstest::rstest;
use serde_json::{Value, json};

use crate::test_env::{DEADLINE, Operator, TestEnv};

const HISTOGRAM: &str = "http_request_duration_seconds";
/// The target value plus the tolerance, in seconds.
const ACCEPTED: f64 = 0.55;
const MEAN: &str =
    "3 * sum(rate(http_request_duration_seconds_sum[5m])) / sum(rate(http_request_duration_seconds_count[5m]))";

/// The way in which the 95th percentile rises with the requests per second of one pod. It is 0.5 s at 50.
#[derive(Debug, Clone, Copy)]
enum Curve {
    Linear,
    Steep,
}

impl Curve {
    fn p95(self, rate: f64) -> f64 {
        match self {
            Self::Linear => rate / 100.0,
            Self::Steep => 0.1 / (1.0 - rate / 62.5).max(0.02),
        }
    }
}

struct Service {
    operator: Operator,
    env: TestEnv,
    curve: Curve,
    scrape: Duration,
    query: String,
}

#[derive(Debug, Default)]
struct Outcome {
    counts: Vec<u32>,
    /// The time until enough pods served requests.
    overloaded: Duration,
    /// Whether a summary named the result since the last scale-up.
    names_evidence: bool,
}

impl Outcome {
    fn peak(&self) -> u32 {
        self.counts.iter().copied().max().unwrap()
    }
}

/// Returns the guide's spec without its request rate.
fn latency_alone() -> Value {
    let mut spec = spec_of(&marked("latency"), "shop");
    spec["metrics"].as_array_mut().unwrap().remove(0);
    spec
}

impl Service {
    /// Starts 3 pods that are just below the target value, and waits until the range is full.
    async fn start(curve: Curve, seconds: u64, spec: &Value) -> Self {
        let scrape = Duration::from_secs(seconds);
        let env = TestEnv::with_prometheus("latency", PrometheusOptions::default().with_scrape_interval(scrape)).await;
        let spec = spec
            .to_string()
            .replace("shop", &env.namespace)
            .replace("[5m]", &format!("[{}s]", 20 * seconds));
        let mut spec: Value = serde_json::from_str(&spec).unwrap();
        let policy = |kind, value| json!({"type": kind, "value": value, "periodSeconds": seconds});
        spec["behavior"] = json!({"scaleUp": {"policies": [policy("Percent", 100), policy("Pods", 4)]}});
        spec["intervalSeconds"] = json!(seconds);
        let latency = spec["metrics"].as_array().unwrap().last().unwrap();
        let query = latency["prometheus"]["query"].as_str().unwrap().to_owned();
        let service = Self {
            operator: env.operator().await,
            env,
            curve,
            scrape,
            query,
        };
        let env = &service.env;
        let manifest = env.workload_manifest("Deployment", "web", 3);
        env.create(&manifest.replace(
            "spec: {containers",
            "spec: {schedulingGates: [{name: starting}], containers",
        ))
        .await;
        service.export(140.0, 3);
        eventually_slowly("the range is full", 30 * scrape + DEADLINE, || async {
            service.start_pods(|_| true).await;
            env.exporter.scrapes() > 21
        })
        .await;
        env.wait_replicas("Deployment", "web", 3).await;
        env.create(&env.beta("Deployment", "web", spec)).await;
        service.operator.wait_evaluations(1).await;
        service
    }

    /// Exports exponentially distributed latencies, and returns their 95th percentile.
    fn export(&self, rate: f64, pods: u32) -> f64 {
        let p95 = self.curve.p95(rate / f64::from(pods));
        let mean = p95 / 20_f64.ln();
        let set = |suffix: &str, rate| self.env.exporter.set_rate(&format!("{HISTOGRAM}_{suffix}"), rate);
        for bound in [
            "0.1", "0.25", "0.4", "0.5", "0.6", "0.75", "1", "1.5", "2.5", "5", "10", "+Inf",
        ] {
            let share = 1.0 - (-bound.parse::<f64>().unwrap() / mean).exp();
            set(&format!(r#"bucket{{le="{bound}"}}"#), rate * share);
        }
        set("count", rate);
        set("sum", rate * mean);
        p95
    }

    /// Removes the scheduling gate of each pod that `is_due`. The pod then becomes Ready.
    async fn start_pods(&self, mut is_due: impl FnMut(String) -> bool) {
        let pods = self.env.api("Pod");
        let patch = Patch::Merge(json!({"spec": {"schedulingGates": null}}));
        for pod in pods.list(&ListParams::default()).await.unwrap() {
            if pod.data["spec"]["schedulingGates"].is_array() && is_due(pod.name_any()) {
                pods.patch(&pod.name_any(), &PatchParams::default(), &patch)
                    .await
                    .unwrap();
            }
        }
    }

    /// Raises the load to that of `needed` pods, and serves it until the query's result is acceptable again.
    async fn serve(&self, needed: u32) -> Outcome {
        let rate = 48.5 * f64::from(needed);
        let began = Instant::now();
        let mut created = HashMap::new();
        let mut pods = 3;
        let mut outcome = Outcome::default();
        let mut ticks = tokio::time::interval(self.scrape / 5);
        loop {
            ticks.tick().await;
            let is_overloaded = self.export(rate, pods) > ACCEPTED;
            if is_overloaded {
                outcome.overloaded = began.elapsed();
            }
            self.start_pods(|name| {
                let is_due = created.entry(name).or_insert_with(Instant::now).elapsed() >= self.scrape.mul_f64(1.9);
                pods += u32::from(is_due);
                self.export(rate, pods);
                is_due
            })
            .await;
            outcome.counts.push(self.env.replicas("Deployment", "web").await);
            outcome.counts.dedup();
            let summary = self.env.status("web").await.summary.unwrap_or_default();
            outcome.names_evidence |= summary.contains("became Ready");
            if !is_overloaded && self.env.prometheus.value(&self.query).await.unwrap() <= ACCEPTED {
                return outcome;
            }
            assert!(began.elapsed() < 60 * self.scrape + DEADLINE, "{outcome:?}: {summary}");
        }
    }
}

#[tokio::test]
async fn r40_guides_autoscaler_does_not_run_away_on_a_steep_latency() {
    let service = Service::start(Curve::Steep, 1, &spec_of(&marked("latency"), "shop")).await;
    let outcome = service.serve(6).await;
    // The size of the last step depends on the moment of the scrape, but no step may follow it.
    assert_eq!(
        outcome.counts.iter().filter(|count| **count >= 6).count(),
        1,
        "{outcome:?}"
    );
    assert_eq!(service.env.events("web", "ScaleDownBlockedByMetric").await, []);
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
    let mut spec = latency_alone();
    let own = &mut spec["metrics"][0]["prometheus"]["query"];
    *own = json!(query.replace("QUERY", own.as_str().unwrap()));
    let outcome = Service::start(Curve::Linear, 1, &spec).await.serve(14).await;
    assert!(
        (13..=21).contains(&outcome.peak()) && outcome.names_evidence,
        "{outcome:?}"
    );
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r40_latency_takes_one_step_in_each_range_if_the_shortened_query_fails() {
    let service = Service::start(Curve::Linear, 1, &latency_alone()).await;
    service
        .env
        .proxy
        .inject_for(") and on () (max(count_over_time(", Fault::HangUp);
    let outcome = service.serve(10).await;
    assert!(
        (9..=15).contains(&outcome.peak()) && !outcome.names_evidence,
        "{outcome:?}"
    );
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r40_disabled_data_checks_give_the_formula_of_the_hpa() {
    let mut spec = latency_alone();
    spec["dataChecks"] = json!("Disabled");
    spec["maxReplicas"] = json!(15);
    assert_eq!(Service::start(Curve::Steep, 1, &spec).await.serve(6).await.peak(), 15);
}

#[tokio::test]
#[ignore = "takes a quarter of an hour: make latency-numbers"]
async fn time_of_a_scale_up_on_latency() {
    let run = async |curve, needed, checks| {
        let mut spec = latency_alone();
        spec["dataChecks"] = json!(checks);
        Service::start(curve, 15, &spec).await.serve(needed).await
    };
    let compare = async |(curve, needed)| {
        let (ours, plain) = Box::pin(join(run(curve, needed, "Enabled"), run(curve, needed, "Disabled"))).await;
        println!("{curve:?}, {needed} needed: {ours:.0?}\n  with the formula of the HPA: {plain:.0?}");
        ours.peak() < plain.peak()
    };
    let cases = [
        (Curve::Linear, 6),
        (Curve::Linear, 14),
        (Curve::Steep, 6),
        (Curve::Steep, 14),
    ];
    assert_eq!(join_all(cases.map(compare)).await, [true; 4]);
}
