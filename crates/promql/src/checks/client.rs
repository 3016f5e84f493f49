//! The methods of [`Prometheus`] that run the data checks on a query.

use std::collections::BTreeSet;

use autoscaler_core::{Cause, Evidence, Failure, Measured, Quantity, Reading};
use tokio::time::Instant;

use super::inspect::inspect;
use super::probing::Probes;
use super::ranges::check_rates;
use super::{ProbeContext, after_query, before_change};
use crate::plan::PlannedQuery;
use crate::prometheus::Prometheus;
use crate::response::{OwnSeries, Value};

impl Prometheus {
    /// Reads a metric. If a missing result should count as 0, also verifies that it really means no load (R4). A
    /// numeric result is not probed yet.
    ///
    /// `pods` are the names of the target's pods, for a metric with `perPod`.
    pub async fn measure(
        &self,
        query: &PlannedQuery,
        pods: &BTreeSet<&str>,
        context: &ProbeContext,
        deadline: Instant,
    ) -> Measured {
        let own = own_series(context, pods);
        let (response, result) = match self.result(query, own, deadline).await {
            Ok(found) => found,
            Err(reading) => return reading.into(),
        };
        let is_infinite = response.is_infinite(own);
        // If only other pods have series, the missing result must not count as 0. The labels may be wrong, or the
        // target's pods may not be scraped.
        let has_only_others = matches!(result.reading, Reading::Missing { .. })
            && matches!(&response.value, Value::Vector(series) if !series.is_empty());
        let may_be_zero = !(response.warned || is_infinite || has_only_others && context.is_checked);
        let other_pod = own
            .filter(|_| has_only_others)
            .and_then(|own| response.first_pod(own.labels));
        let is_warned = response.warned;
        // Free the response before the probes run, because the budget may no longer count it.
        drop(response);
        let probes = Probes::new(self, query, context, None, deadline);
        let mut checked = after_query(&probes, query.plan().ok(), result, may_be_zero, context).await;
        if is_warned {
            checked.warn();
        }
        if query.has_unknown_series() && checked.reading.value().is_some() {
            checked.causes.extend(context.unready_within(query.look_back()));
        }
        Measured {
            is_infinite,
            other_pod,
            ..probes.with_warnings(checked)
        }
    }

    /// Runs the data checks on a result, before it changes the replica count (R1, R2, R2a).
    ///
    /// A result is returned unchanged if it has no number, was probed already, or cannot be probed.
    pub async fn probe(
        &self,
        query: &PlannedQuery,
        measured: Measured,
        context: &ProbeContext,
        deadline: Instant,
    ) -> Measured {
        let Ok(plan) = query.plan() else { return measured };
        let pods: Vec<String> = measured.samples.iter().flatten().map(|(pod, _)| pod.clone()).collect();
        let pods = pods.iter().map(String::as_str).collect();
        let probes = Probes::new(self, query, context, own_series(context, &pods), deadline);
        let checked = Box::pin(before_change(&probes, plan, measured, context)).await;
        probes.with_warnings(checked)
    }

    /// Reports a rate in the query that has series, but too few samples for a result (R41).
    pub async fn check_rates(
        &self,
        query: &PlannedQuery,
        context: &ProbeContext,
        deadline: Instant,
    ) -> Result<Option<Cause>, Failure> {
        let Ok(plan) = query.plan() else { return Ok(None) };
        check_rates(&Probes::new(self, query, context, None, deadline), plan, context).await
    }

    /// Runs those data checks that do not depend on a target workload, and returns the problems that they find.
    pub async fn inspect(&self, query: &PlannedQuery, context: &ProbeContext, deadline: Instant) -> Vec<Cause> {
        let Ok(plan) = query.plan() else { return Vec::new() };
        // Use a numeric reading in place of the real one, to get the probes that run before a change.
        let reading = Reading::Fresh {
            value: Quantity::ZERO,
            evidence: Evidence::Unprobed,
        };
        let probes = Probes::new(self, query, context, None, deadline);
        let found = inspect(&probes, plan, &reading, context).await;
        found.unwrap_or_else(|failure| vec![Cause::ProbeFailed(failure)])
    }
}

fn own_series<'a>(context: &'a ProbeContext, pods: &'a BTreeSet<&'a str>) -> Option<OwnSeries<'a>> {
    Some(OwnSeries {
        labels: context.per_pod.as_ref()?,
        namespace: &context.namespace,
        pods,
    })
}
