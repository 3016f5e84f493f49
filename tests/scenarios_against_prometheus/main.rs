//! Loads the series of every scenario into a real Prometheus, and checks that `autoscaler-promql` gets the same
//! readings there as the scenario runner computes. This shows that the numbers in the scenario files are realistic.
//!
//! Numbers such as R2 refer to the rules in `docs/reference/rules.md`.

mod remote_write;
mod time_machine;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::Duration;
use std::{env, fs};

use autoscaler_core::{Cause, Measured, Reading, Replicas, WhenMissing, WhenNan};
use autoscaler_promql::{PodNames, ProbeContext, Prometheus, SourceConfig, Workload};
use autoscaler_testkit::prometheus::{Prometheus as Server, PrometheusOptions};
use futures::{StreamExt, stream};
use jiff::SignedDuration;
use scenario::spec::Metric;
use scenario::{Probes, Scenario, time};
use tokio::time::Instant;

use time_machine::TimeMachine;

/// The time between the starts of two scenarios, so that neither sees the other's samples. Probes look back up to six
/// hours, and the longest scenario lasts a few. It is a whole day because subquery steps are aligned with the clock.
const APART: SignedDuration = SignedDuration::from_hours(24);

/// An offset from the sample times, to test evaluations between two samples.
const BETWEEN_SAMPLES: SignedDuration = SignedDuration::from_secs(7);

/// A scenario and the time at which its series start in Prometheus.
struct Loaded {
    name: String,
    scenario: Scenario,
    zero: SignedDuration,
}

/// One comparison: a metric of a scenario at one time.
struct Comparison<'a> {
    loaded: &'a Loaded,
    metric: &'a Metric,
    at: SignedDuration,
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Prometheus 3: make test-extended"]
async fn real_prometheus_gives_the_same_readings_as_the_scenarios() {
    let scenarios = scenarios();
    let server = server().await;
    for loaded in &scenarios {
        remote_write::load(&server.url(), &loaded.scenario.series, loaded.zero).await;
    }
    let machine = TimeMachine::start(server.address()).await;
    let comparisons: Vec<_> = scenarios.iter().flat_map(comparisons).collect();
    let results = stream::iter(&comparisons)
        .map(|comparison| comparison.compare(&machine))
        .buffer_unordered(4);
    let results: Vec<(Vec<Reading>, Vec<String>)> = results.collect().await;

    let differences: Vec<&String> = results.iter().flat_map(|(_, differences)| differences).collect();
    assert!(
        differences.is_empty(),
        "{} differences: {differences:#?}",
        differences.len()
    );
    let mut seen: BTreeMap<&str, usize> = BTreeMap::new();
    for reading in results.iter().flat_map(|(readings, _)| readings) {
        *seen.entry(reading.class().as_str()).or_default() += 1;
    }
    // The scenarios must cover every class of reading.
    let classes: Vec<&str> = seen.keys().copied().collect();
    assert_eq!(
        classes,
        [
            "Failed",
            "Fresh",
            "Missing",
            "NotANumber",
            "Partial",
            "Stale",
            "TooMany"
        ],
        "{seen:?}"
    );
    assert!(seen.values().sum::<usize>() > 1000, "{seen:?}");
}

/// Starts a server that accepts samples with any timestamp, and keeps them all in its head block.
async fn server() -> Server {
    let options = PrometheusOptions::default()
        .with_arg("--web.enable-remote-write-receiver")
        .with_arg("--storage.tsdb.min-block-duration=1000d")
        .with_arg("--storage.tsdb.max-block-duration=1000d");
    Server::start(options).await.unwrap()
}

/// Returns all scenarios that have series.
fn scenarios() -> Vec<Loaded> {
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("scenarios");
    let mut all: Vec<Loaded> = Vec::new();
    for file in scenario::suite::files(&directory).unwrap() {
        let scenarios = scenario::parse(&fs::read_to_string(&file).unwrap()).unwrap();
        for scenario in scenarios.into_iter().filter(|scenario| !scenario.series.is_empty()) {
            let days = i32::try_from(all.len()).unwrap();
            all.push(Loaded {
                name: format!("{}: {}", file.file_name().unwrap().display(), scenario.title),
                scenario,
                // Prometheus rejects samples from the future.
                zero: APART * (days - 1_000),
            });
        }
    }
    all
}

/// Returns a comparison for each metric at each `at`, and another a few seconds later.
fn comparisons(loaded: &Loaded) -> impl Iterator<Item = Comparison<'_>> {
    let instants = loaded
        .scenario
        .ats()
        .flat_map(|at| [at.time, at.time + BETWEEN_SAMPLES]);
    let metrics = &loaded.scenario.spec.metrics;
    instants.flat_map(move |at| metrics.iter().map(move |metric| Comparison { loaded, metric, at }))
}

/// Returns two workloads: three Ready replicas, and one replica after a scale-down of a kind without readiness.
fn contexts(metric: &Metric) -> [ProbeContext; 2] {
    [(3, 3, 3), (1, 0, 4)].map(|(replicas, ready, before)| ProbeContext {
        // A new client has not yet responded for a whole lookback, so it cannot prove that a series is absent.
        when_missing: Some(WhenMissing::Hold),
        when_nan: WhenNan::Hold,
        namespace: scenario::NAMESPACE.to_owned(),
        pod_names: Some(PodNames::for_stateful_set(scenario::STATEFUL_SET)),
        workload: Workload {
            replicas: Replicas::new(replicas),
            ready: Replicas::new(ready),
            replicas_before: Replicas::new(before),
            has_scaled_down: before > replicas,
            ..Workload::default()
        },
        ..metric.compiled.checks.clone()
    })
}

/// Removes the details that scenarios do not compute.
fn comparable(mut checked: Measured) -> Measured {
    checked.is_infinite = false;
    checked.other_pod = None;
    if let Reading::Failed(failure) = &mut checked.reading {
        failure.detail = None;
    }
    for cause in &mut checked.causes {
        if let Cause::TargetDown { until, .. } = cause {
            *until = None;
        }
    }
    checked
}

impl Comparison<'_> {
    /// Returns the scenario's readings before and after the checks, and their differences from the real server's.
    async fn compare(&self, machine: &TimeMachine) -> (Vec<Reading>, Vec<String>) {
        let Self { loaded, metric, at } = *self;
        let probes = Probes {
            metric,
            series: &loaded.scenario.series,
            at,
            responded_for: None,
            recovered: None,
        };
        let (query, pods) = (&metric.compiled.query, pods());
        let client = Prometheus::new(SourceConfig::new(machine.at(loaded.zero + at))).unwrap();
        let deadline = Instant::now() + Duration::from_secs(30);

        let contexts = contexts(metric);
        let own = probes.measure(&pods, false, &contexts[0]);
        let pods = pods.iter().map(String::as_str).collect();
        let theirs = client.measure(query, &pods, &contexts[0], deadline).await;
        let mut pairs = vec![(own.clone(), comparable(theirs.clone()))];
        for context in &contexts {
            let found = client.probe(query, theirs.clone(), context, deadline).await;
            pairs.push((probes.before_change(own.clone(), context), comparable(found)));
        }
        let different = pairs.iter().filter(|(own, found)| own != found);
        let differences = different
            .map(|(own, found)| self.difference(&format!("{own:?}"), &format!("{found:?}")))
            .collect();
        (pairs.into_iter().map(|(own, _)| own.reading).collect(), differences)
    }

    fn difference(&self, computed: &str, found: &str) -> String {
        let Self { loaded, metric, at } = self;
        let (name, text) = (&loaded.name, &metric.query.text);
        format!(
            "{name}, {text} at {}: computed {computed}, Prometheus {found}",
            time::text(*at)
        )
    }
}

/// Returns the pod names for `perPod` metrics.
fn pods() -> BTreeSet<String> {
    let name = |ordinal| format!("{}-{ordinal}", scenario::STATEFUL_SET);
    (0..20).map(name).collect()
}
