//! Compares a query's ranges with the scrape interval. A short range gives no rate whatever the load (R41), and a long
//! one delays scale-ups (R42).

use std::collections::BTreeSet;

use autoscaler_core::{Cause, Failure, RangeAdvice, Reading};
use futures::future::try_join_all;
use jiff::SignedDuration;

use super::selected::Selected;
use super::{ProbeContext, Store};
use crate::plan::{LOOKBACK_DELTA, Leaf, QueryPlan};

/// Returns the periods over which a scrape interval is measured. The shortest one with two samples counts, so that the
/// result soon follows a changed interval.
pub fn interval_periods(range: SignedDuration) -> BTreeSet<SignedDuration> {
    let periods = [range * 2, range * 5, LOOKBACK_DELTA];
    periods.map(|period| period.min(LOOKBACK_DELTA * 2)).into()
}

/// Probes the selectors that need two samples, and reports one for which no series has them.
pub(crate) async fn check_rates<S: Store>(
    store: &S,
    plan: &QueryPlan,
    context: &ProbeContext,
) -> Result<Option<Cause>, Failure> {
    // Unlike the probe for a Missing reading, that for NaN does not read the last hours.
    let reading = Reading::NotANumber { source_proven: false };
    let rates = plan.leaves.iter().filter(|leaf| leaf.rate_function.is_some());
    let selectors = try_join_all(rates.map(|leaf| Selected::probe_current(store, leaf, &reading))).await?;
    find_too_few_samples(store, &selectors, false, context).await
}

/// Reports a selector that has series, but none with the two samples that its function needs. If the result `is_total`,
/// also reports a range that is so short that it leaves out some of the series.
pub(super) async fn find_too_few_samples<S: Store>(
    store: &S,
    selectors: &[Selected<'_, S::Scope>],
    is_total: bool,
    context: &ProbeContext,
) -> Result<Option<Cause>, Failure> {
    let mut other_cause = None;
    for selected in selectors {
        let Selected {
            leaf, scope, current, ..
        } = selected;
        let (Some(range), Some(age), Ok(counts)) = (leaf.range, selected.age(), &selected.range) else {
            continue;
        };
        if leaf.rate_function.is_none() || counts.min_samples >= 2 || counts.max_samples > 2 {
            continue;
        }
        let with_rate = store.series_with_rate(scope).await?;
        if with_rate >= current.series || with_rate > 0 && !is_total {
            continue;
        }
        let interval = store.scrape_interval(scope).await?;
        if let Some(cause) = interval.and_then(|interval| short_range(leaf, interval, context.interval)) {
            return Ok(Some(cause));
        }
        // The counts are those at the newest sample. If two are there, the correction for a delay finds the rate.
        if with_rate == 0 && counts.max_samples < 2 {
            let selector = leaf.name();
            other_cause = Some(if age > interval.unwrap_or(range) * 11 / 10 {
                Cause::LateSamples {
                    selector,
                    age,
                    result: None,
                }
            } else {
                Cause::TooFewSamples { selector }
            });
        }
    }
    Ok(other_cause)
}

/// Reports a range that is shorter than two scrape intervals, with a margin for the jitter of scrapes.
pub(crate) fn short_range(
    leaf: &Leaf,
    scrape_interval: SignedDuration,
    evaluation_interval: SignedDuration,
) -> Option<Cause> {
    let range = leaf.range?;
    (range < scrape_interval.saturating_mul(19) / 10).then(|| Cause::ShortRange {
        selector: leaf.name(),
        advice: RangeAdvice::new(range, scrape_interval, evaluation_interval),
        grows_with_range: matches!(leaf.rate_function, Some("increase" | "delta")),
    })
}

/// Reports a `rate` whose range is more than twice the advised one. The ranges must be full, because the scrape interval
/// is estimated from their samples.
pub(super) fn find_long_range<Scope>(
    plan: &QueryPlan,
    selectors: &[Selected<'_, Scope>],
    context: &ProbeContext,
) -> Option<Cause> {
    let has_other_function = plan
        .leaves
        .iter()
        .any(|leaf| leaf.rate_function.is_some_and(|name| name != "rate"));
    let is_late = selectors.iter().any(|selected| selected.lateness().is_some());
    if !context.reports_long_range || plan.latency_range.is_some() || has_other_function || is_late {
        return None;
    }
    let rates = selectors
        .iter()
        .filter(|it| it.leaf.is_in_rate && it.interval.is_some());
    let ranges = rates.filter_map(|selected| selected.leaf.range);
    // In a ratio or a difference, a longer range is a baseline.
    let range = if plan.has_inverse { ranges.min()? } else { ranges.max()? };
    let slowest = selectors.iter().filter_map(|selected| selected.interval).max()?;
    let advice = RangeAdvice::new(range, slowest, context.interval);
    (range > advice.advised * 2).then_some(Cause::LongRange(advice))
}
