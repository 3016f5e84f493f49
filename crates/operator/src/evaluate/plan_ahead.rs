//! Adds the schedules and the forecasts to the inputs of a decision (R32, R33).

use jiff::Timestamp;

use super::observe::Seen;
use crate::forecasts::{Forecasts, Request};

/// Looks up the schedules, and updates the forecasts with the readings in `seen`.
pub(crate) fn plan_ahead(seen: &mut Seen, forecasts: &mut Forecasts, asleep_since: Option<Timestamp>) {
    let spec = &seen.spec;
    seen.details.scheduled = spec.scheduled(seen.now);
    seen.details.was_switched_off = asleep_since.is_some_and(|since| spec.scheduled(since).is_off());
    let metrics = spec.metrics.iter().zip(&spec.policy.metrics);
    let requests = metrics
        .zip(&seen.observation.readings)
        .filter_map(|((metric, policy), read)| {
            let (metric, planning) = metric.as_query().zip(spec.planning.as_deref())?;
            let horizon = planning.calendar.horizon(metric.query.spans())?;
            planning.obstacle(&metric.name).is_none().then(|| Request {
                policy,
                query: &metric.query,
                horizon,
                client: seen.sources.client(&metric.source),
                reading: &read.reading,
            })
        });
    for (metric, result) in forecasts.update(requests, &seen.sources.identities, seen.now) {
        match result {
            Ok(forecast) => drop(seen.details.forecasts.insert(metric, forecast)),
            Err(why) => seen.missing_forecasts.push((metric, why)),
        }
    }
}
