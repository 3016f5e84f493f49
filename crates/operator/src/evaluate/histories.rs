//! Keeps the history of each metric that has a forecast up to date (R33).

use super::observe::Seen;
use crate::forecasts::{Forecasts, Request};

/// Starts the range queries that are due, and collects those that have finished.
pub(crate) fn fetch_histories(seen: &Seen, forecasts: &mut Forecasts) {
    let metrics = seen.spec.metrics.iter().zip(&seen.spec.policy.metrics);
    let requests = metrics.filter_map(|(metric, policy)| {
        let metric = metric.as_query()?;
        let planning = seen.spec.planning.as_deref()?;
        let horizon = planning.calendar.horizon(metric.query.spans())?;
        planning.obstacle(&policy.name).is_none().then(|| Request {
            policy,
            query: &metric.query,
            horizon,
            client: seen.sources.client(&metric.source),
        })
    });
    forecasts.update(requests, &seen.sources.identities, seen.now);
}
