//! A reading that has only just turned bad is not told yet (R29): one late scrape would else rewrite the status of every autoscaler,
//! twice. The decision knows of it all the same. Pure.

use std::time::Duration;

use autoscaler_core::decision::MetricStep;
use autoscaler_core::reading::ReadingClass;

use crate::act::{Acted, Effect};
use crate::autoscaler::Autoscaler;

/// With a longer interval, two of them are too long to say nothing.
const LONGEST_INTERVAL: Duration = Duration::from_secs(30);

/// Whether the status stays as it is for now. Keeps the time since when.
pub(super) fn withhold(autoscaler: &mut Autoscaler, acted: &Acted) -> bool {
    let (now, interval) = (acted.at(), autoscaler.interval());
    let since = autoscaler.status.withheld_since.unwrap_or(now);
    // A little less than two, so that the evaluation that falls on their end tells it.
    let is_brief = now.duration_since(since).unsigned_abs() < interval.mul_f64(1.9);
    let withholds = interval <= LONGEST_INTERVAL && is_brief && is_only_a_bad_reading(autoscaler, acted);
    autoscaler.status.withheld_since = withholds.then_some(since);
    withholds
}

/// Whether a reading that the status shows as Fresh is not, or has begun to lack pods, and nothing else has happened that people wait for.
fn is_only_a_bad_reading(autoscaler: &Autoscaler, acted: &Acted) -> bool {
    let (Effect::Held, Some(decided)) = (acted.effect(), acted.decided()) else {
        return false;
    };
    let (decision, shown) = (&decided.decision, autoscaler.status.newest());
    let has_turned_bad = |step: &MetricStep| {
        let mut fresh = shown
            .current_metrics
            .iter()
            .filter(|it| it.reading == ReadingClass::Fresh.as_str());
        let is_estimated = decision.history.estimated_since.contains_key(&step.metric);
        let is_bad = step.reading.class() != ReadingClass::Fresh;
        fresh.any(|it| it.name == step.metric && (is_bad || is_estimated && it.since.is_none()))
    };
    decision.metrics().any(has_turned_bad)
        && decision.change().is_none()
        && decision.trail.foreign_change.is_none()
        && autoscaler.memory.confirmed.is_none()
        && shown.current_replicas == Some(decision.current.as_i32())
        && shown.observed_generation == Some(autoscaler.snapshot.generation)
}
