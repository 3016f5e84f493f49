//! Runs a corrected query when a probe has found that the result is too low (R2) or too high (R2a).

use std::collections::BTreeSet;

use autoscaler_core::probe::without_ended;
use autoscaler_core::{Cause, Evidence, Failure, Measured, Quantity, Reading};
use futures::future::join;
use jiff::SignedDuration;

use super::selected::Selected;
use super::{ProbeContext, Store, Supplier};
use crate::plan::{Adjustment, Correction, LOOKBACK_DELTA, QueryPlan};
use crate::response::QueryResult;

/// Evaluates the query at the time of its newest samples, if they arrive late, and returns that value. The value replaces
/// a smaller result, or any result if the query divides or subtracts. Blocks scaling down if the value is unknown.
///
/// It also repeats a query whose ranges have a gap. A source that resumes responds before it scrapes, so the probes can
/// accept samples that the first result lacked.
pub(super) async fn for_delay<S: Store>(
    store: &S,
    plan: &QueryPlan,
    selectors: &[Selected<'_, S::Scope>],
    checked: &mut Measured,
) -> Option<Quantity> {
    let latest = selectors.iter().max_by_key(|selected| selected.delay)?;
    let is_late = !latest.delay.is_zero();
    if !is_late && !selectors.iter().any(Selected::has_gap) {
        return None;
    }
    let selector = latest.leaf.name();
    let age = latest.age().unwrap_or_default();
    let correction = Correction {
        selectors: selectors.iter().map(|selected| adjustment(selected, None)).collect(),
        ago: SignedDuration::ZERO,
        fades_rates: false,
    };
    let corrected = match store.corrected(&correction).await {
        Ok(corrected) => corrected,
        Err(failure) => {
            checked.hold(Cause::ProbeFailed(failure));
            return None;
        }
    };
    let Some(at_newest) = number(&corrected) else {
        let range = latest.leaf.look_back;
        checked.hold(Cause::RangeNotFull { selector, range });
        return None;
    };
    let (Reading::Fresh { value, .. } | Reading::Partial { value, .. }) = &mut checked.reading else {
        return None;
    };
    // A repeated query is newer than the probes, so they have not checked it.
    let may_lower = is_late && plan.has_inverse && corrected.reading.value().is_some();
    for (pod, amount) in corrected.amounts {
        if let Some(own) = checked.samples.as_mut().and_then(|all| all.get_mut(&pod))
            && (may_lower || amount > own.value)
        {
            own.value = amount;
        }
    }
    if (may_lower || at_newest > *value) && differ(at_newest, *value) {
        let result = Some(std::mem::replace(value, at_newest));
        if is_late {
            checked.causes.push(Cause::LateSamples { selector, age, result });
        }
    }
    Some(at_newest)
}

/// Corrects a ratio or a difference whose selectors arrive with different delays, and so compare different times.
/// Evaluates the query with all selectors shifted by the longest delay.
///
/// That result can be outdated, for example if the query divides by a replica count that has just changed. So the
/// smaller of the two results counts for scaling up, and the larger for scaling down.
pub(super) async fn for_unequal_delays<S: Store>(
    store: &S,
    selectors: &[Selected<'_, S::Scope>],
    checked: &mut Measured,
) {
    let lateness = |selected: &Selected<'_, S::Scope>| selected.lateness().unwrap_or_default();
    let Some(latest) = selectors.iter().max_by_key(|selected| lateness(selected)) else {
        return;
    };
    let delay = lateness(latest);
    // A selector without series has no delay to compare.
    let is_earlier = |selected: &Selected<'_, S::Scope>| selected.age().is_some() && lateness(selected) < delay;
    if !selectors.iter().any(is_earlier) {
        return;
    }
    let shifted = |selected| Adjustment {
        delay,
        ..adjustment(selected, None)
    };
    let correction = Correction {
        selectors: selectors.iter().map(shifted).collect(),
        ago: SignedDuration::ZERO,
        fades_rates: false,
    };
    let corrected = match store.corrected(&correction).await {
        Ok(corrected) => corrected,
        Err(failure) => return checked.hold(Cause::ProbeFailed(failure)),
    };
    let (Some(result), Some(aligned)) = (checked.reading.value(), corrected.reading.value()) else {
        return;
    };
    // A `perPod` reading cannot hold two values for a pod, so the aligned value replaces the newest.
    for (pod, amount) in corrected.amounts {
        if let Some(own) = checked.samples.as_mut().and_then(|all| all.get_mut(&pod)) {
            own.value = amount;
        }
    }
    if differ(result, aligned) {
        let least = checked.reading.value_for_scale_up().unwrap_or(result).min(aligned);
        if let Reading::Fresh { value, evidence } = &mut checked.reading {
            *value = result.max(aligned);
            // A denominator that is counted twice makes both results too low.
            if let Evidence::Lingering { living } = evidence {
                *value = (*value).max(*living);
            }
        }
        checked.reading = without_ended(checked.reading.clone(), least, None);
        checked.causes.push(Cause::UnequalDelays {
            selector: latest.leaf.name(),
            result,
            aligned,
        });
    }
}

/// Corrects for load that is counted twice, and adds the corrected value to the reading.
///
/// If a corrected query fails, the reading is unchanged: too many replicas do less harm than a target that cannot scale
/// up.
pub(super) async fn for_double_count<S: Store>(
    store: &S,
    selectors: &[Selected<'_, S::Scope>],
    checked: &mut Measured,
    at_newest: Option<Quantity>,
    context: &ProbeContext,
) {
    // `perPod` needs no correction, because only existing pods count.
    let (Some(result), None) = (checked.reading.value(), &context.per_pod) else {
        return;
    };
    let mut lingering = None;
    for selected in selectors {
        if may_linger(store, selected, context).await {
            lingering = Some(selected);
            break;
        }
    }
    let changing = selectors.iter().find(|selected| has_partial_rates(selected));
    let Some(cause) = lingering.or(changing) else {
        return;
    };
    let evaluate = async |ago| {
        let window = |selected| lingering.and_then(|_| living_window(selected));
        let correction = Correction {
            selectors: selectors
                .iter()
                .map(|selected| adjustment(selected, window(selected)))
                .collect(),
            ago,
            fades_rates: changing.is_some(),
        };
        store.corrected(&correction).await
    };
    let Some(mut corrected) = number_or_report(evaluate(SignedDuration::ZERO).await, checked) else {
        return;
    };
    // The corrected query is shifted to the time of the newest sample. Compare it with the result at that time, so that
    // a later change in load is not mistaken for double counting.
    if lingering.is_none() && !differ(corrected, at_newest.unwrap_or(result)) {
        return;
    }
    let lacks_series = differ(corrected, result);
    // A series that has only just ended still looks alive, so the corrected total is capped by an earlier total. Two
    // earlier times are read, because one of them may fall between the end of a replaced pod and the start of its
    // successor.
    let window = selectors.iter().filter_map(living_window).max();
    // Only a delay justifies a corrected value above the result. Otherwise a scrape has raised it since the query.
    let is_raised_by_delay = corrected > result && selectors.iter().any(|selected| !selected.delay.is_zero());
    if lingering.is_some()
        && !is_raised_by_delay
        && let Some(window) = window
    {
        let silence = selectors
            .iter()
            .filter_map(|it| Some(it.rounded_up(it.silence()?)))
            .max();
        let (one, other) = join(evaluate(window), evaluate(window + silence.unwrap_or_default())).await;
        let earlier = number_or_report(one, checked).max(number_or_report(other, checked));
        corrected = earlier.map_or(corrected, |earlier| corrected.min(earlier));
    }
    // Series that arrive later than the others look as if they had ended, so the correction may remove too much. The
    // total of five minutes ago includes them, and serves as a lower limit.
    if lacks_series && corrected < result && !context.workload.has_scaled_down {
        let complete = number_or_report(evaluate(LOOKBACK_DELTA).await, checked);
        corrected = complete.map_or(corrected, |complete| corrected.max(complete.min(result)));
    }
    if differ(corrected, result) {
        checked.reading = without_ended(checked.reading.clone(), corrected, None);
        checked.causes.push(Cause::CountedTwice {
            selector: cause.leaf.name(),
            result,
            corrected,
        });
    }
}

fn adjustment<'a, Scope>(selected: &Selected<'a, Scope>, living_within: Option<SignedDuration>) -> Adjustment<'a> {
    Adjustment {
        leaf: selected.leaf,
        delay: selected.delay,
        living_within,
    }
}

/// Returns how recent a series' last sample must be for the series to count as alive. The window ends at the time to
/// which the query is shifted.
fn living_window<Scope>(selected: &Selected<'_, Scope>) -> Option<SignedDuration> {
    if !selected.leaf.lingers {
        return None;
    }
    let age = (selected.current.newest? - selected.delay).max(SignedDuration::ZERO);
    Some(selected.rounded_up(age + selected.silence()?))
}

/// Returns whether the result may include the full value of series that have ended.
async fn may_linger<S: Store>(store: &S, selected: &Selected<'_, S::Scope>, context: &ProbeContext) -> bool {
    if living_window(selected).is_none() {
        return false;
    }
    let current = &selected.current;
    let workload = context.workload;
    let is_silent = current.oldest.is_some_and(|oldest| selected.has_ended(oldest));
    let is_only_in_range = selected.range.as_ref().is_ok_and(|range| range.series > current.series);

    let replicas = u64::from(workload.replicas.get());
    let before = u64::from(workload.replicas_before.get());
    let explained = match before {
        before if before > replicas => current.suppliers_before.saturating_mul(replicas) / before,
        _ => current.suppliers_before,
    };
    // More scrape targets with series than before usually means that a replaced pod is counted twice. But if there are
    // no more of them than replicas, an idle pod has only got its first series.
    let are_replicas = current.suppliers == current.pods.len() as u64 && current.suppliers <= replicas;
    let has_surplus = current.suppliers_before > 0 && current.suppliers > explained.max(1) && !are_replicas;
    is_silent || is_only_in_range || has_surplus && !are_new_replicas(store, selected, context).await
}

/// Returns whether a recent scale-up explains why the series have more suppliers than before. It explains neither a
/// second exporter, nor more pods than replicas.
async fn are_new_replicas<S: Store>(store: &S, selected: &Selected<'_, S::Scope>, context: &ProbeContext) -> bool {
    let Selected { scope, current, .. } = selected;
    if !context.workload.has_scaled_up {
        return false;
    }
    let replicas = context.workload.replicas.get() as usize;
    let pods: BTreeSet<&str> = current.pods.iter().map(|pod| pod.pod.as_str()).collect();
    // An exporter's series can name the target's pods. If the exporter is replaced, each pod has two for one endpoint.
    let endpoints: BTreeSet<_> = current
        .pods
        .iter()
        .map(|pod| (&pod.pod, pod.target.endpoint()))
        .collect();
    if context.pod_names.is_none() {
        return current.suppliers >= replicas as u64;
    }
    if !pods.is_empty() {
        return pods.len() <= replicas && endpoints.len() == current.pods.len();
    }
    // Two suppliers can be one exporter and its successor.
    let fewest = u64::from(context.workload.ready.get().max(3));
    if !(fewest..=replicas as u64).contains(&current.suppliers) {
        return false;
    }
    // The box keeps this rare probe out of every evaluation's future.
    let supplier = Box::pin(store.supplier(scope, context.known_pods())).await;
    supplier.is_ok_and(|it| it != Supplier::Other)
}

/// Returns whether some series in a `rate` cover only a part of its range. `VictoriaMetrics` counts such a series as if
/// it covered the whole range, so the sum is too high.
fn has_partial_rates<Scope>(selected: &Selected<'_, Scope>) -> bool {
    let Ok(range) = &selected.range else { return false };
    // A series may have left the range between the query and the probe.
    let has_ended = range.series.max(range.series_before) > selected.current.series;
    selected.leaf.is_in_rate && range.series.max(range.series_before) > 1 && (range.is_uneven() || has_ended)
}

/// Returns the value of a corrected result. A result without series counts as 0.
fn number(result: &QueryResult) -> Option<Quantity> {
    match &result.reading {
        Reading::Missing { .. } => Some(Quantity::ZERO),
        other => other.value(),
    }
}

/// Returns the value of a corrected result, or reports its failure unless an earlier probe has failed too.
fn number_or_report(result: Result<QueryResult, Failure>, checked: &mut Measured) -> Option<Quantity> {
    let failure = match result {
        Ok(result) => return number(&result),
        Err(failure) => failure,
    };
    let is_failure = |cause: &Cause| matches!(cause, Cause::ProbeFailed(_) | Cause::CorrectionFailed(_));
    if !checked.causes.iter().any(is_failure) {
        checked.causes.push(Cause::CorrectionFailed(failure));
    }
    None
}

/// Returns whether two results differ by more than 1 %. The time between two requests can explain a smaller difference.
fn differ(one: Quantity, other: Quantity) -> bool {
    let (one, other) = (one.nanos(), other.nanos());
    one.abs_diff(other) > one.unsigned_abs().max(other.unsigned_abs()) / 100
}
