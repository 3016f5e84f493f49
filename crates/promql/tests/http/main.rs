//! Tests the client over real connections, against fake servers that misbehave in various ways.

#![expect(clippy::unwrap_used, reason = "a test that cannot go on has failed")]

use std::sync::Mutex;
use std::time::Duration;

use autoscaler_core::{Evidence, Failure, FailureClass, Quantity, Reading};
use autoscaler_promql::{Observer, Outcome, PlannedQuery, Prometheus, RequestKind, SourceConfig};
use autoscaler_testkit::wait::DEADLINE;
use tokio::time::Instant;

mod fake;
mod forecast_history;
mod historical;
mod memory;
mod probing;
mod requests;
mod responses;
mod sharing;

use fake::Fake;

/// Returns a deadline that is long enough for any machine. No test waits for it.
fn long_deadline() -> Instant {
    Instant::now() + DEADLINE
}

/// Returns a deadline that expires almost at once, for requests that never get a response.
fn short_deadline() -> Instant {
    Instant::now() + Duration::from_millis(50)
}

fn query(text: &str) -> PlannedQuery {
    PlannedQuery::new(text, None)
}

fn fresh(units: i64) -> Reading {
    Reading::Fresh {
        value: Quantity::from_units(units),
        evidence: Evidence::Unprobed,
    }
}

fn failed(class: FailureClass, status: Option<u16>) -> Reading {
    Reading::Failed(Failure {
        status,
        ..Failure::of(class)
    })
}

fn client(config: SourceConfig) -> Prometheus {
    Prometheus::new(config).unwrap()
}

async fn read(server: &Fake, text: &str) -> Reading {
    client(SourceConfig::new(server.url()))
        .read(&query(text), long_deadline())
        .await
}

/// An observer that records all calls.
#[derive(Debug, Default)]
struct Recorder {
    finished: Mutex<Vec<(RequestKind, Outcome)>>,
    shared: Mutex<Vec<RequestKind>>,
}

impl Observer for Recorder {
    fn finished(&self, kind: RequestKind, outcome: Outcome, _: Duration) {
        self.finished.lock().unwrap().push((kind, outcome));
    }

    fn shared(&self, kind: RequestKind) {
        self.shared.lock().unwrap().push(kind);
    }
}

impl Recorder {
    fn finished(&self) -> Vec<(RequestKind, Outcome)> {
        self.finished.lock().unwrap().clone()
    }

    fn shared(&self) -> usize {
        self.shared.lock().unwrap().len()
    }
}

/// Yields to other tasks until the condition holds.
async fn until(what: &str, mut holds: impl FnMut() -> bool) {
    let deadline = long_deadline();
    while !holds() {
        assert!(Instant::now() < deadline, "timed out waiting until {what}");
        tokio::task::yield_now().await;
    }
}
