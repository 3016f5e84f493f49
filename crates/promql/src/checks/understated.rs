//! Finds the pods that are part of a result, but with less than their load (R2, R10).

use std::cmp::Reverse;
use std::collections::BTreeSet;

use autoscaler_core::{Cause, Failure, Measured, Replicas};
use jiff::SignedDuration;

use super::selected::Selected;
use super::{NEW_FOR, ProbeContext, Store, Supplier, loss};
use crate::plan::LOOKBACK_DELTA;

/// How long a recovered replica counts for a selector without a range. That reads only the newest sample, so the pod
/// needs only its clients back, and a scrape.
const GAUGE_RECOVERY: SignedDuration = SignedDuration::from_mins(2);

/// Reports new or removed pods and fading rates, for a result that may otherwise cause a scale-down.
pub(super) async fn find<S: Store>(
    store: &S,
    selectors: &[Selected<'_, S::Scope>],
    checked: &Measured,
    is_total: bool,
    context: &ProbeContext,
) -> Result<Vec<Cause>, Failure> {
    let mut causes = Vec::new();
    if !context.has_lock {
        return Ok(causes);
    }
    for selected in selectors.iter().filter(|selected| !selected.leaf.lingers) {
        if is_total {
            causes.extend(new_pods(store, selected).await?);
        }
        if is_total || context.per_pod.is_some() {
            causes.extend(removed_pods(selected, context));
        }
        let with_data = selected.pods_with_data();
        let sampled = checked.samples.iter().flat_map(|all| all.keys());
        let fading = sampled.filter(|pod| !with_data.contains(pod.as_str()));
        let pods: BTreeSet<String> = fading.cloned().collect();
        // A series may also end while its pod is scraped, and its rate then falls rightly.
        if !pods.is_empty()
            && loss::find_selector_loss(store, selected, true, context)
                .await?
                .is_some()
        {
            let selector = selected.leaf.name();
            causes.push(Cause::FadingRates { selector, pods });
            break;
        }
    }
    Ok(causes)
}

/// Reports how much a total of rates may lack, up to a half. A new supplier has no rate until it has been discovered and
/// scraped twice, so it misses up to three scrape intervals. One that restarts loses as much.
async fn new_pods<S: Store>(store: &S, selected: &Selected<'_, S::Scope>) -> Result<Option<Cause>, Failure> {
    let (Some(range), Some(interval), Ok(counts)) = (selected.leaf.range, selected.interval, &selected.range) else {
        return Ok(None);
    };
    let of_one_pod = interval.as_millis().saturating_mul(300) / range.as_millis().max(1);
    let share = |part: u64, all: u64| of_one_pod.saturating_mul(part.min(all).into()) / i128::from(all.max(1));
    let Selected { scope, current, .. } = selected;
    let mut percent = 0;
    // If all pods were replaced at once, as with `Recreate`, the counts can look like those of a full range.
    let are_all_new = counts.begun_series >= current.series.max(1);
    if counts.series > counts.series_before || counts.is_uneven() || are_all_new {
        let new = store.new_suppliers(scope, range.clamp(NEW_FOR, LOOKBACK_DELTA)).await?;
        percent = share(new, current.suppliers);
    }
    let is_counter = matches!(selected.leaf.rate_function, Some("rate" | "increase"));
    if is_counter && range <= LOOKBACK_DELTA && counts.min_samples < counts.max_samples_before {
        // `resets` needs the last sample before the restart, which leaves the range before the gap does.
        let restarted = store.restarted(scope, range + NEW_FOR).await?;
        percent = of_one_pod.min(percent + share(restarted, current.series));
    }
    let percent = u32::try_from(percent.min(50)).unwrap_or_default();
    Ok((percent > 0).then_some(Cause::NewPods { percent }))
}

/// Reports how much the rates may lack, up to a half, while their range includes pods that are gone. A total lacks up to
/// one and a half scrapes of each, and `perPod` all of its load. A window as long as the range outlasts that.
fn removed_pods<Scope>(selected: &Selected<'_, Scope>, context: &ProbeContext) -> Option<Cause> {
    let (range, counts) = (selected.leaf.range?, selected.range.as_ref().ok()?);
    let has_lost_pods = context.workload.has_scaled_down || context.unready_within(range).is_some();
    if context.window >= range || !has_lost_pods || selected.current.pods.is_empty() {
        return None;
    }
    let lacking = if context.per_pod.is_some() {
        range
    } else {
        selected.interval? * 3 / 2
    };
    let ended = i128::from(counts.series.saturating_sub(selected.current.series));
    let percent =
        (lacking.as_millis() * 100 / range.as_millis().max(1)).saturating_mul(ended) / i128::from(counts.series.max(1));
    let percent = u32::try_from(percent.min(50)).ok()?;
    (percent > 0).then_some(Cause::NewPods { percent })
}

/// Reports the replicas that were unready within the lookback of a selector, unless its series are known to be foreign.
/// `missing` pods are known to lack data.
pub(super) async fn unready_replicas<S: Store>(
    store: &S,
    selectors: &[Selected<'_, S::Scope>],
    missing: Replicas,
    context: &ProbeContext,
) -> Result<Option<Cause>, Failure> {
    let pods = context.known_pods();
    let mut longest_first: Vec<_> = selectors.iter().map(|it| (recovery(it), it)).collect();
    longest_first.sort_by_key(|(period, _)| Reverse(*period));
    for (period, selected @ Selected { scope, current, .. }) in longest_first {
        let Some(mut cause) = context.unready_within(period) else {
            break;
        };
        // Otherwise the falling rates of these pods would look like spare capacity, and end the lock.
        if let Cause::UnreadyReplicas { count } | Cause::StuckReplicas { count } = &mut cause {
            let lacking = Replicas::saturating(count.as_i128() + overdue_pods(selected, missing, context) as i128);
            *count = lacking.min(context.workload.replicas);
        }
        if !current.pods.is_empty() || pods.names.is_none() || store.supplier(scope, pods).await? != Supplier::Other {
            return Ok(Some(cause));
        }
    }
    Ok(None)
}

/// Counts the Ready pods that are among the `missing` ones, or whose rates have missed a sample.
fn overdue_pods<Scope>(selected: &Selected<'_, Scope>, missing: Replicas, context: &ProbeContext) -> usize {
    let due = selected
        .age()
        .zip(selected.interval)
        .map(|(newest, interval)| newest + interval);
    let (mut on_time, mut overdue) = (BTreeSet::new(), BTreeSet::new());
    for series in &selected.current.pods {
        let is_overdue = !selected.leaf.lingers && due.is_some_and(|due| series.age > due);
        if is_overdue { &mut overdue } else { &mut on_time }.insert(&series.pod);
    }
    let others = (context.workload.ready.get() as usize).saturating_sub(on_time.len());
    let overdue = overdue.difference(&on_time).count();
    overdue.max(missing.get() as usize).min(others)
}

/// Returns for how long a selector shows that a pod was unready.
fn recovery<Scope>(selected: &Selected<'_, Scope>) -> SignedDuration {
    let Selected { leaf, current, .. } = selected;
    let lateness = selected.lateness().unwrap_or_default();
    let period = if leaf.over_time {
        leaf.look_back + lateness
    } else {
        // A pod that stops pushing keeps the value that it had while it was unready.
        (leaf.look_back.min(GAUGE_RECOVERY) + lateness).max(current.oldest.unwrap_or_default())
    };
    period + leaf.short_offset()
}
