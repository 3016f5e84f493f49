//! Delays reporting a reading that has only just stopped being Fresh (R29). Otherwise one late scrape would cause two
//! status writes for every autoscaler. Only the report is delayed: the decision uses the bad reading at once.

use std::cell::LazyCell;
use std::time::Duration;

use autoscaler_api::MetricStatus;
use autoscaler_core::decision::MetricStep;
use autoscaler_core::reading::ReadingClass;

use crate::act::{Acted, Effect};
use crate::autoscaler::Autoscaler;

/// The longest evaluation interval for which a bad reading is reported with a delay. The delay is two intervals, so a
/// longer interval would hide a problem for too long.
const LONGEST_INTERVAL: Duration = Duration::from_secs(30);

/// Returns whether to leave the status unchanged for now, because a reading has only just turned bad. Records when this
/// delay began.
pub(super) fn withhold(autoscaler: &mut Autoscaler, acted: &Acted) -> bool {
    let (now, interval) = (acted.at(), autoscaler.interval());
    let since = autoscaler.status.withheld_since.unwrap_or(now);
    // Slightly less than two intervals, so that the evaluation at the end of the second interval reports the reading.
    let is_brief = now.duration_since(since).unsigned_abs() < interval.mul_f64(1.9);
    let withholds = interval <= LONGEST_INTERVAL && is_brief && is_only_a_bad_reading(autoscaler, acted);
    autoscaler.status.withheld_since = withholds.then_some(since);
    withholds
}

/// Returns whether the only change is a bad reading: a metric that the status shows as Fresh is no longer Fresh, or has
/// begun to lack data from some pods.
fn is_only_a_bad_reading(autoscaler: &Autoscaler, acted: &Acted) -> bool {
    let (Effect::Held, Some(decided)) = (acted.effect(), acted.decided()) else {
        return false;
    };
    let (decision, shown) = (&decided.decision, LazyCell::new(|| autoscaler.status.newest()));
    let has_turned_bad = |step: &MetricStep| {
        let is_estimated = decision.history.estimated_since.contains_key(&step.metric);
        let is_bad = step.reading.class() != ReadingClass::Fresh;
        let was_good = |it: &MetricStatus| {
            it.name == step.metric && it.reading == ReadingClass::Fresh.as_str() && (is_bad || it.since.is_none())
        };
        (is_bad || is_estimated) && shown.current_metrics.iter().any(was_good)
    };
    decision.metrics().any(has_turned_bad)
        && decision.change().is_none()
        && decision.trail.foreign_change.is_none()
        && autoscaler.memory.confirmed.is_none()
        && shown.current_replicas == Some(decision.current.as_i32())
        && shown.observed_generation == Some(autoscaler.snapshot.generation)
}
