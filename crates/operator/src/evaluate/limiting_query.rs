//! Sends the queries that limit scaling without being metrics: those of `maxReplicasFrom` (R35) and `busyPods` (R34).

use std::collections::BTreeSet;

use autoscaler_core::cap::Cap;
use autoscaler_core::{Quantity, Reading};
use autoscaler_promql::Measured;

use super::data_checks::probe::probe_context;
use super::observe::Seen;
use super::query_deadline::QueryDeadline;
use crate::autoscaler::spec::QueryMetric;
use crate::context::Context;

/// Returns the reading of the `maxReplicasFrom` query, if the spec has one. `last` is the previous evaluation's cap.
pub(super) async fn read_cap(context: &Context, seen: &Seen, last: Option<Cap>) -> Option<Reading> {
    let query = seen.spec.cap.as_ref()?;
    let needs_probe = |result| Cap::needs_probe(last, result, seen.observation.replicas, seen.spec.policy.bounds);
    let timeout = QueryDeadline::begin(context, seen.spec.interval);
    let measured = Box::pin(read(seen, query, timeout, needs_probe)).await;
    Some(if measured.is_infinite {
        Reading::Missing { source_proven: false }
    } else {
        measured.checked.reading
    })
}

/// Sends a query, and runs the data checks if `needs_probe` is true for its value.
pub(crate) async fn read(
    seen: &Seen,
    metric: &QueryMetric,
    timeout: QueryDeadline,
    needs_probe: impl Fn(Quantity) -> bool,
) -> Measured {
    let prometheus = match seen.sources.client(&metric.source) {
        Ok(prometheus) => prometheus,
        Err(failure) => return Reading::Failed(failure).into(),
    };
    let pods = seen.observation.pods.iter().flatten();
    let pods: BTreeSet<&str> = pods.map(|pod| pod.name.as_str()).collect();
    let history = seen
        .history
        .as_deref()
        .expect("a spec with these queries needs the history");
    let checks = probe_context(seen, metric, history);
    let mut measured = prometheus
        .measure(&metric.query, &pods, &checks, timeout.deadline)
        .await;
    if measured.checked.reading.value().is_some_and(needs_probe) {
        let result = measured.checked.into_result();
        measured.checked = prometheus.probe(&metric.query, result, &checks, timeout.deadline).await;
    }
    measured.checked.reading = timeout.explain(measured.checked.reading);
    measured
}
