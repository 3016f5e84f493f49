//! Finds the target's pods that are part of a result, but with less than their load (R2, R10).

use std::collections::BTreeSet;

use autoscaler_core::{Cause, Failure, Replicas};
use jiff::SignedDuration;

use super::selected::Selected;
use super::{Checked, ProbeContext, Store, loss};

/// How long a recovered replica counts for a selector without a range. That reads only the newest sample, so the pod
/// needs only its clients back, and a scrape.
const GAUGE_RECOVERY: SignedDuration = SignedDuration::from_mins(2);

/// Reports unready replicas, new pods and fading rates, for a result that may otherwise cause a scale-down.
pub(super) async fn find<S: Store>(
    store: &S,
    selectors: &[Selected<'_, S::Scope>],
    checked: &Checked,
    context: &ProbeContext,
) -> Result<Vec<Cause>, Failure> {
    // With `spec.membership`, the load that is assumed for a leaving member would abort its leave (M5).
    if !context.can_estimate {
        return Ok(Vec::new());
    }
    let mut causes = Vec::from_iter(unready_replicas(store, selectors, context).await?);
    for selected in selectors.iter().filter(|selected| !selected.leaf.lingers) {
        causes.extend(new_pods(store, selected, context).await?);
        let with_data = selected.pods_with_data();
        let fading = checked.amounts.keys().filter(|pod| !with_data.contains(pod.as_str()));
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

/// Reports how much a total of rates may lack, because each new pod's series misses up to one scrape interval. With
/// `perPod`, R10 covers new pods.
async fn new_pods<S: Store>(
    store: &S,
    selected: &Selected<'_, S::Scope>,
    context: &ProbeContext,
) -> Result<Option<Cause>, Failure> {
    let (Some(range), Some(interval), Ok(counts)) = (selected.leaf.range, selected.interval, &selected.range) else {
        return Ok(None);
    };
    let has_begun = counts.series > counts.series_before || counts.is_uneven();
    if !has_begun || context.per_pod.is_some() || selected.current.pods.is_empty() {
        return Ok(None);
    }
    let new = store.new_suppliers(&selected.scope).await?;
    let of_one_pod = interval.as_millis().saturating_mul(100) / range.as_millis().max(1);
    let percent = of_one_pod.saturating_mul(new.into()) / i128::from(selected.current.suppliers.max(1));
    let percent = u32::try_from(percent).unwrap_or(u32::MAX);
    Ok((percent > 0).then_some(Cause::NewPods { percent }))
}

/// Reports the replicas that were unready within the lookback of a selector, unless its series are known to be foreign.
pub(super) async fn unready_replicas<S: Store>(
    store: &S,
    selectors: &[Selected<'_, S::Scope>],
    context: &ProbeContext,
) -> Result<Option<Cause>, Failure> {
    let mut count = Replicas::ZERO;
    let mut supplied = None;
    for selected in selectors {
        let Selected {
            leaf, scope, current, ..
        } = selected;
        let lateness = selected.lateness().unwrap_or_default();
        let period = if leaf.over_time {
            leaf.look_back + lateness
        } else {
            // A pod that stops pushing keeps the value that it had while it was unready.
            (leaf.look_back.min(GAUGE_RECOVERY) + lateness).max(current.oldest.unwrap_or_default())
        };
        let unready = unready_within(period + leaf.short_offset(), context);
        if unready > count && (!current.pods.is_empty() || store.may_be_own(scope).await?) {
            count = unready;
            supplied = Some(scope);
        }
    }
    let Some(scope) = supplied else { return Ok(None) };
    let Some(stuck) = context.readiness_loss.stuck() else {
        return Ok(Some(Cause::UnreadyReplicas { count }));
    };
    // While nodes are drained, some replica is always unready, but each only briefly.
    if context.readiness_loss.is_half_ready() && store.new_suppliers(scope).await? >= stuck.get().into() {
        return Ok(Some(Cause::UnreadyReplicas { count }));
    }
    Ok(Some(Cause::StuckReplicas { count }))
}

/// Reports the replicas that were unready within the lookback of a query that cannot be probed.
pub(super) fn unready_replicas_without_probe(look_back: SignedDuration, context: &ProbeContext) -> Option<Cause> {
    let count = unready_within(look_back, context);
    if count == Replicas::ZERO {
        None
    } else if context.readiness_loss.stuck().is_some() {
        Some(Cause::StuckReplicas { count })
    } else {
        Some(Cause::UnreadyReplicas { count })
    }
}

/// Returns the replica count less the fewest Ready replicas of the last `period`, or 0 if no lock applies.
fn unready_within(period: SignedDuration, context: &ProbeContext) -> Replicas {
    match context.readiness_loss.fewest_ready(period) {
        Some(fewest) if context.can_estimate => context.workload.replicas.saturating_sub(fewest),
        Some(_) | None => Replicas::ZERO,
    }
}
