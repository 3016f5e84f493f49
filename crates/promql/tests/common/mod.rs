//! Runs the data checks against a real Prometheus.

use std::collections::BTreeSet;

use autoscaler_core::{Measured, Replicas};
use autoscaler_promql::{PlannedQuery, PodNames, ProbeContext, Prometheus, Workload};
use autoscaler_testkit::wait::DEADLINE;
use jiff::SignedDuration;
use tokio::time::Instant;

pub(crate) fn deadline() -> Instant {
    Instant::now() + DEADLINE
}

/// Returns the context of a `StatefulSet` in the namespace `shop` whose replicas are all Ready.
pub(crate) fn context(name: &str, replicas: u32) -> ProbeContext {
    let replicas = Replicas::new(replicas);
    ProbeContext {
        can_estimate: true,
        has_lock: true,
        namespace: "shop".to_owned(),
        pod_names: Some(PodNames::for_stateful_set(name)),
        workload: Workload {
            replicas,
            ready: replicas,
            replicas_before: replicas,
            ..Workload::default()
        },
        ..ProbeContext::new(SignedDuration::from_mins(5))
    }
}

/// Reads a query and probes its result, as the operator does before a change.
pub(crate) async fn checked(client: &Prometheus, query: &PlannedQuery, context: &ProbeContext) -> Measured {
    let pods = BTreeSet::from(["web-0", "web-1"]);
    let measured = client.measure(query, &pods, context, deadline()).await;
    if !measured.reading.is_unprobed() {
        return measured;
    }
    client.probe(query, measured, context, deadline()).await
}

/// Returns the reading's state and the kinds of its causes, without the numbers that depend on the clock.
pub(crate) fn outcome(checked: &Measured) -> String {
    let causes = checked.causes.iter();
    causes.fold(checked.reading.class().as_str().to_owned(), |text, cause| {
        let kind: String = format!("{cause:?}")
            .chars()
            .take_while(char::is_ascii_alphabetic)
            .collect();
        let count = cause.missing_pods().map(|count| format!(" {count}"));
        format!("{text} {kind}{}", count.unwrap_or_default())
    })
}
