//! Compares a query's ranges with the scrape interval. A short range gives no rate whatever the load (R41), and a long
//! one delays scale-ups (R42).

use autoscaler_core::{Cause, Failure, RangeAdvice, Reading};
use futures::future::try_join_all;
use jiff::SignedDuration;

use super::facts::WithoutRate;
use super::selected::Selected;
use super::{ProbeContext, Store};
use crate::plan::{Leaf, QueryPlan};

/// Returns whether the result is too low if only some series have a rate. A mean or a quantile of rates is not.
pub(super) fn is_total(plan: &QueryPlan, context: &ProbeContext) -> bool {
    let has_only_rates = plan.leaves.iter().all(|leaf| leaf.rate_function.is_some());
    context.per_pod.is_none() && !(plan.is_quantile || plan.is_mean && has_only_rates)
}

/// Probes the selectors that need two samples, and reports one whose series lack them.
pub async fn check_rates<S: Store>(
    store: &S,
    plan: &QueryPlan,
    context: &ProbeContext,
) -> Result<Option<Cause>, Failure> {
    // Unlike the probe for a Missing reading, that for NaN does not read the last hours.
    let reading = Reading::NotANumber { source_proven: false };
    let rates = plan.leaves.iter().filter(|leaf| leaf.rate_function.is_some());
    let selectors = try_join_all(rates.map(|leaf| Selected::probe_current(store, leaf, &reading))).await?;
    let counts_each_series = is_total(plan, context) || context.per_pod.is_some();
    find_too_few_samples(store, &selectors, counts_each_series, context).await
}

/// Reports a selector that has series, but none with the two samples that its function needs. If the result `is_total`,
/// also reports one in which more than a tenth of the series lack them.
pub(super) async fn find_too_few_samples<S: Store>(
    store: &S,
    selectors: &[Selected<'_, S::Scope>],
    is_total: bool,
    context: &ProbeContext,
) -> Result<Option<Cause>, Failure> {
    let checks = selectors
        .iter()
        .map(|selected| check_selector(store, selected, is_total, context));
    let causes = try_join_all(checks).await?.into_iter().flatten();
    Ok(causes.max_by_key(|cause| matches!(cause, Cause::ShortRange { .. })))
}

async fn check_selector<S: Store>(
    store: &S,
    selected: &Selected<'_, S::Scope>,
    is_total: bool,
    context: &ProbeContext,
) -> Result<Option<Cause>, Failure> {
    let Selected {
        leaf, scope, current, ..
    } = selected;
    let (Some(range), Some(age), Ok(counts)) = (leaf.range, selected.age(), &selected.range) else {
        return Ok(None);
    };
    if leaf.rate_function.is_none() || counts.min_samples >= 2 {
        return Ok(None);
    }
    // Beside series with many samples, those with one are usually new, and need no further probe.
    let is_narrow = counts.max_samples <= 2;
    if !is_narrow && !has_slower_series(selected) {
        return Ok(None);
    }
    let with_rate = store.series_with_rate(scope).await?;
    // A tenth is the default tolerance.
    let is_many = |series: u64| series.saturating_mul(10) > current.series;
    let lacks_load = is_total || with_rate == 0;
    if !lacks_load || !is_many(current.series.saturating_sub(with_rate)) {
        return Ok(None);
    }

    let WithoutRate { recent, interval } = store.without_rate(scope).await?;
    if let Some(cause) = interval.and_then(|interval| short_range(leaf, interval, context.interval)) {
        return Ok(Some(cause));
    }
    // The counts are those at the newest sample. If two are there, the correction for a delay finds the rate.
    let has_no_rate = with_rate == 0 && counts.max_samples < 2;
    // A range that is long enough has a sample in its newer half, unless the samples are late.
    let is_late = age > interval.map_or(range, |_| range / 2);
    let selector = leaf.name();
    if has_no_rate && is_late {
        return Ok(Some(Cause::LateSamples {
            selector,
            age,
            result: None,
        }));
    }
    // In a range of two scrapes, a series has no rate for one more interval after a failed scrape, although `up` is 1.
    let has_resumed = is_narrow && interval.is_some() && is_many(recent);
    Ok((has_no_rate || has_resumed).then_some(Cause::TooFewSamples { selector }))
}

/// Returns whether more series have few samples than have begun or ended in the range, as when a second job is scraped
/// less often.
fn has_slower_series<Scope>(selected: &Selected<'_, Scope>) -> bool {
    let Ok(range) = &selected.range else { return false };
    let begun = range.series.saturating_sub(range.series_before);
    let ended = range.series.saturating_sub(selected.current.series);
    range.sparse_series > begun.saturating_add(ended)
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
    let is_irregular = selectors
        .iter()
        .any(|it| it.lateness().is_some() || has_slower_series(it));
    if !context.reports_long_range || plan.latency_range.is_some() || has_other_function || is_irregular {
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
