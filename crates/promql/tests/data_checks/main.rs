//! Tests the data checks against a real Prometheus: healthy data allows scaling, and lost data blocks it (R1, R2, R2a,
//! R4, R25).
#![expect(clippy::unwrap_used, reason = "the whole file is a test")]

#[path = "../common/mod.rs"]
mod common;
mod fixed_time;
mod missing;
mod samples;
mod scrape_targets;
mod series;
mod unready;

use std::time::Duration;

use autoscaler_core::{Cause, Evidence, History, Measured, Reading, Replicas, Seconds, WhenMissing, WhenNan};
use autoscaler_promql::{PlannedQuery, PodLabels, PodNames, ProbeContext, Prometheus, SourceConfig};
use autoscaler_testkit::exporter::Exporter;
use autoscaler_testkit::prometheus::{Prometheus as Server, PrometheusOptions};
use jiff::Timestamp;

use common::{checked, context, deadline, outcome};

const STEP: Duration = Duration::from_secs(15);
const NOW: u64 = 0;
const LONG_AGO: u64 = 30;

/// A builder for the series that Prometheus is backfilled with. Times are in minutes ago.
#[derive(Default)]
struct Store(PrometheusOptions);

impl Store {
    fn gauge(self, series: &str, (from, to): (u64, u64), value: f64) -> Self {
        let lived = (Duration::from_mins(from), Duration::from_mins(to));
        Self(self.0.with_history_until(series, lived, STEP, move |_| value))
    }

    /// Adds a counter that increases by 100 a second.
    fn counter(self, series: &str, (from, to): (u64, u64)) -> Self {
        let lived = (Duration::from_mins(from), Duration::from_mins(to));
        Self(
            self.0
                .with_history_until(series, lived, STEP, |age| 100.0 * age.as_secs_f64()),
        )
    }

    /// Adds a scraped pod with the counter `requests` and the gauge `load`.
    fn pod(self, name: &str, lived: (u64, u64)) -> Self {
        self.pushing(name, lived).up(name, lived, true)
    }

    fn pushing(self, name: &str, lived: (u64, u64)) -> Self {
        let store = self.counter(&of_pod("requests", name), lived);
        store.gauge(&of_pod("load", name), lived, 100.0)
    }

    fn up(self, name: &str, lived: (u64, u64), is_up: bool) -> Self {
        self.gauge(&of_pod("up", name), lived, f64::from(is_up))
    }

    /// Adds a pod that was scraped from `from` to `to`, and whose scrapes have failed since.
    fn failed(self, name: &str, (from, to): (u64, u64)) -> Self {
        let (lived, up) = (Duration::from_mins(from - to), of_pod("up", name));
        let options = self.pushing(name, (from, to)).0;
        Self(options.with_history(up, Duration::from_mins(from), STEP, move |age| f64::from(age <= lived)))
    }

    async fn start(self) -> Source {
        // Later than the backfill's own reading of the clock, so that the samples of each whole minute are in the past.
        let now = Timestamp::now() + Duration::from_secs(5);
        let server = Server::start(self.0).await.unwrap();
        let url = fixed_time::proxy(server.url(), now).await;
        let client = Prometheus::new(SourceConfig::new(url)).unwrap();
        Source {
            client,
            _server: server,
        }
    }
}

fn of_pod(metric: &str, pod: &str) -> String {
    let job = pod.split('-').next().unwrap();
    format!(r#"{metric}{{job="{job}",instance="{pod}:80",namespace="shop",pod="{pod}"}}"#)
}

struct Source {
    client: Prometheus,
    _server: Server,
}

impl Source {
    async fn check(&self, query: &str, context: &ProbeContext) -> Measured {
        checked(&self.client, &PlannedQuery::new(query, None), context).await
    }

    /// Asserts that both a gauge query and a rate query have the expected outcome.
    async fn both_are(&self, expected: &str, context: &ProbeContext) {
        for query in ["sum(load)", "sum(rate(requests[5m]))"] {
            let checked = self.check(query, context).await;
            assert_eq!(outcome(&checked), expected, "{query}: {checked:?}");
        }
    }

    /// Reads a query with a lookback of zero. A missing result can then count as 0 after the first response, without
    /// waiting.
    async fn absent(&self, query: &str, context: &ProbeContext) -> Measured {
        checked(&self.client, &PlannedQuery::new(query, Some(Seconds::ZERO)), context).await
    }
}

fn two_pods() -> Store {
    Store::default()
        .pod("web-0", (LONG_AGO, NOW))
        .pod("web-1", (LONG_AGO, NOW))
}

fn is_about(checked: &Measured, expected: f64) -> bool {
    let value = checked.reading.value().unwrap().as_f64();
    (value / expected - 1.0).abs() < 0.05
}

fn zero(context: ProbeContext) -> ProbeContext {
    ProbeContext {
        when_missing: Some(WhenMissing::Zero),
        when_nan: WhenNan::Zero,
        ..context
    }
}
