//! A service whose latency follows the requests for each pod. It exports a histogram, and decides when its pods start.
//!
//! All times of a spec are written for scrapes every 15 s, and shrink with a shorter scrape interval.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use autoscaler_testkit::exporter::Exporter;
use autoscaler_testkit::prometheus::PrometheusOptions;
use kube::ResourceExt;
use kube::api::{ListParams, Patch, PatchParams};
use serde_json::{Value, json};

use crate::test_env::{DEADLINE, Operator, TestEnv};

const HISTOGRAM: &str = "http_request_duration_seconds";
/// The target value plus the tolerance, in seconds.
const ACCEPTED: f64 = 0.55;
/// The requests per second at which a pod is saturated.
const CAPACITY: f64 = 62.5;

/// The way in which the 95th percentile rises with the requests per second of one pod. It is 0.5 s at 50.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Curve {
    Linear,
    Steep,
    /// Like `Steep`, but a pod counts only the requests that it can serve.
    Saturating,
}

impl Curve {
    fn p95(self, rate: f64) -> f64 {
        match self {
            Self::Linear => rate / 100.0,
            Self::Steep | Self::Saturating => 0.1 / (1.0 - rate / CAPACITY).max(0.02),
        }
    }
}

pub(crate) struct Service {
    operator: Operator,
    pub(crate) env: TestEnv,
    /// Exports the series of the ingress controller and of kube-state-metrics.
    platform: Exporter,
    first_pods: usize,
    curve: Curve,
    scrape: Duration,
    query: String,
    /// The requests per second.
    pub(crate) rate: f64,
    /// The work for one request, as a multiple of the usual work.
    pub(crate) cost: f64,
    /// Whether the series of kube-state-metrics is exported. Prometheus marks it as stale otherwise, as after a failed
    /// scrape.
    pub(crate) exports_replicas: bool,
    /// The seconds that a database adds to the 95th percentile.
    pub(crate) database: f64,
    /// The number of scrapes in which a pod starts.
    pub(crate) startup: u32,
    /// The fewest scrapes between the starts of two pods.
    pub(crate) spacing: u32,
    last_start: Instant,
    /// The pods that do not start, as positions in the order of their creation.
    pub(crate) stuck: std::ops::Range<usize>,
    /// The position and the creation time of each pod, by name.
    created: HashMap<String, (usize, Instant)>,
    failed: u32,
    p95: f64,
    ticked: Instant,
    pub(crate) outcome: Outcome,
}

#[derive(Debug, Default)]
pub(crate) struct Outcome {
    elapsed: Duration,
    /// Each replica count, with the time at which it was requested.
    steps: Vec<(u32, Duration)>,
    /// The time for which the requests were slower than the target value and its tolerance.
    above_target: Duration,
}

impl Outcome {
    pub(crate) fn counts(&self) -> Vec<u32> {
        self.steps.iter().map(|(count, _)| *count).collect()
    }

    /// Returns the seconds after which at least `replicas` were requested.
    pub(crate) fn seconds_until(&self, replicas: u32) -> u64 {
        self.steps
            .iter()
            .find(|(count, _)| *count >= replicas)
            .unwrap()
            .1
            .as_secs()
    }

    pub(crate) fn peak(&self) -> u32 {
        self.counts().into_iter().max().unwrap()
    }
}

impl Service {
    /// Starts 3 pods with scrapes every `seconds`, and creates the autoscaler once the range is full.
    pub(crate) async fn start(curve: Curve, seconds: u64, rate: f64, spec: &Value) -> Self {
        Self::with_pods(3, curve, seconds, rate, spec).await
    }

    pub(crate) async fn with_pods(pods: u32, curve: Curve, seconds: u64, rate: f64, spec: &Value) -> Self {
        let scrape = Duration::from_secs(seconds);
        let seconds = seconds.min(15);
        let env = TestEnv::with_prometheus("latency", PrometheusOptions::default().with_scrape_interval(scrape)).await;
        let platform = Exporter::start();
        let labels = ["namespace", "exported_namespace"].map(|name| (name, env.namespace.as_str()));
        env.prometheus
            .add_target("platform", platform.address(), &labels)
            .unwrap();
        let mut spec = spec.to_string().replace("shop", &env.namespace);
        for minutes in [1, 2, 5] {
            spec = spec.replace(&format!("[{minutes}m]"), &format!("[{}s]", 4 * minutes * seconds));
        }
        let mut spec: Value = serde_json::from_str(&spec).unwrap();
        let policy = |kind, value| json!({"type": kind, "value": value, "periodSeconds": seconds});
        spec["behavior"]["scaleUp"] = json!({"policies": [policy("Percent", 100), policy("Pods", 4)]});
        if let Some(period) = spec.pointer_mut("/behavior/scaleDown/policies/0/periodSeconds") {
            *period = json!(period.as_u64().unwrap() * seconds / 15);
        }
        spec["intervalSeconds"] = json!(seconds);
        let latency = spec["metrics"].as_array().unwrap().last().unwrap();
        let query = latency["prometheus"]["query"].as_str().unwrap().to_owned();
        let manifest = env.workload_manifest("Deployment", "web", pods);
        let gated = "spec: {schedulingGates: [{name: starting}], containers";
        env.create(&manifest.replace("spec: {containers", gated)).await;
        let mut service = Self {
            operator: env.operator().await,
            env,
            platform,
            first_pods: pods as usize,
            curve,
            scrape,
            query,
            rate,
            cost: 1.0,
            exports_replicas: true,
            database: 0.0,
            startup: 2,
            spacing: 0,
            last_start: Instant::now(),
            stuck: 0..0,
            created: HashMap::new(),
            failed: 0,
            p95: 0.0,
            ticked: Instant::now(),
            outcome: Outcome::default(),
        };
        service.serve_until(async |it| it.created.len() == it.first_pods).await;
        service.serve_for(20 * seconds / scrape.as_secs() + 2).await;
        let env = &service.env;
        env.wait_replicas("Deployment", "web", pods).await;
        env.create(&env.beta("Deployment", "web", spec)).await;
        service.operator.wait_evaluations(1).await;
        service.reset_outcome();
        service
    }

    pub(crate) fn reset_outcome(&mut self) {
        self.outcome = Outcome::default();
        self.ticked = Instant::now();
    }

    pub(crate) fn replicas(&self) -> u32 {
        self.outcome.steps.last().unwrap().0
    }

    /// Returns whether any scale-up has named the result since the last new pod became Ready.
    pub(crate) async fn has_scaled_on_evidence(&self) -> bool {
        let decisions = self.env.status("web").await.decisions;
        decisions.iter().any(|it| it.contains("Ready, the result is"))
    }

    /// Turns the oldest Ready pod unready.
    pub(crate) async fn fail_old_pod(&mut self) {
        let (name, _) = self
            .created
            .iter()
            .find(|(_, (position, _))| *position == self.failed as usize)
            .unwrap();
        let patch = Patch::Strategic(crate::data::suppliers::failing_status());
        let pods = self.env.api("Pod");
        pods.patch_status(name, &PatchParams::default(), &patch).await.unwrap();
        self.failed += 1;
    }

    /// Raises the load to that of `needed` pods, and serves it.
    pub(crate) async fn serve(&mut self, needed: u32) {
        self.serve_rate(load_of(needed)).await;
    }

    /// Serves these requests per second until the query's result is acceptable again.
    pub(crate) async fn serve_rate(&mut self, rate: f64) {
        self.rate = rate;
        self.serve_until(async |it| {
            it.p95 <= ACCEPTED && it.env.prometheus.value(&it.query).await.unwrap() <= ACCEPTED
        })
        .await;
    }

    pub(crate) async fn serve_for(&mut self, scrapes: u64) {
        let end = self.env.exporter.scrapes() + scrapes;
        self.serve_until(async |it| it.env.exporter.scrapes() >= end).await;
    }

    pub(crate) async fn serve_until(&mut self, is_done: impl AsyncFn(&Self) -> bool) {
        let deadline = Instant::now() + 80 * self.scrape + DEADLINE;
        let mut ticks = tokio::time::interval(self.scrape / 5);
        loop {
            ticks.tick().await;
            self.run_pods().await;
            self.record_replicas().await;
            if is_done(self).await {
                return;
            }
            if Instant::now() > deadline {
                let summary = self.env.status("web").await.summary;
                panic!("{:?}: {summary:?}", self.outcome);
            }
        }
    }

    /// Shares the load among the pods that have started, and removes their scheduling gates. They then become Ready.
    async fn run_pods(&mut self) {
        let api = self.env.api("Pod");
        let mut serving = 0;
        let mut due = Vec::new();
        for pod in api.list(&ListParams::default()).await.unwrap() {
            let next = (self.created.len(), Instant::now());
            let (position, created) = *self.created.entry(pod.name_any()).or_insert(next);
            let has_started = created.elapsed() + self.scrape / 10 >= self.startup * self.scrape
                && self.last_start.elapsed() + self.scrape / 10 >= self.spacing * self.scrape;
            if !pod.data["spec"]["schedulingGates"].is_array() {
                serving += 1;
            } else if position < self.first_pods || has_started && !self.stuck.contains(&position) {
                serving += 1;
                self.last_start = Instant::now();
                due.push(pod.name_any());
            }
        }
        self.export(serving - self.failed);
        let patch = Patch::Merge(json!({"spec": {"schedulingGates": null}}));
        for name in due {
            api.patch(&name, &PatchParams::default(), &patch).await.unwrap();
        }
    }

    /// Exports exponentially distributed latencies.
    fn export(&mut self, pods: u32) {
        let elapsed = std::mem::replace(&mut self.ticked, Instant::now()).elapsed();
        self.outcome.elapsed += elapsed;
        if self.p95 > ACCEPTED {
            self.outcome.above_target += elapsed;
        }
        let mut rate = self.rate;
        self.platform
            .set_rate(r#"nginx_ingress_controller_requests{ingress="web"}"#, rate);
        if matches!(self.curve, Curve::Saturating) {
            rate = rate.min(CAPACITY / self.cost * f64::from(pods));
        }
        self.p95 = self.curve.p95(rate * self.cost / f64::from(pods.max(1))) + self.database;
        let mean = self.p95 / 20_f64.ln();
        let set = |suffix: &str, rate| self.env.exporter.set_rate(&format!("{HISTOGRAM}_{suffix}"), rate);
        for bound in [
            "0.1", "0.25", "0.4", "0.5", "0.6", "0.75", "1", "1.5", "2.5", "5", "10", "+Inf",
        ] {
            let share = 1.0 - (-bound.parse::<f64>().unwrap() / mean).exp();
            set(&format!(r#"bucket{{le="{bound}"}}"#), rate * share);
        }
        set("count", rate);
        set("sum", rate * mean);
    }

    /// Adds the replica count to the outcome, and exports it as kube-state-metrics does.
    async fn record_replicas(&mut self) {
        let replicas = self.env.replicas("Deployment", "web").await;
        let series = r#"kube_deployment_spec_replicas{deployment="web"}"#;
        if self.exports_replicas {
            self.platform.set(series, replicas.into());
        } else {
            self.platform.remove(series);
        }
        self.outcome.steps.push((replicas, self.outcome.elapsed));
        self.outcome.steps.dedup_by_key(|(count, _)| *count);
    }
}

/// Returns the requests per second that keep this many pods just below the target value.
pub(crate) fn load_of(pods: u32) -> f64 {
    48.5 * f64::from(pods)
}
