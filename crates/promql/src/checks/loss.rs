//! Finds evidence that a result lacks part of the load (R2). A drop in the number of series does not count as evidence,
//! and neither does a scraped pod without series, unless its exporter reports that its backend is down.

use std::collections::BTreeSet;

use autoscaler_core::{Cause, FAULT_DELAY, Failure, Replicas};
use futures::future::try_join_all;

use super::facts::{PodSeries, Range, ScrapeTarget, Scrapes};
use super::selected::Selected;
use super::{HISTORY, NEW_FOR, ProbeContext, Store, Workload};
use crate::plan::LOOKBACK_DELTA;

/// Returns the finding that restricts a scale-down most. A finding that blocks the scale-down comes first, then the one
/// with the most missing pods.
pub(super) async fn find<S: Store>(
    store: &S,
    selectors: &[Selected<'_, S::Scope>],
    context: &ProbeContext,
) -> Result<Option<Cause>, Failure> {
    let is_total = context.per_pod.is_none();
    let suppliers = find_lost_suppliers(store, selectors, is_total, context).await?;
    if suppliers.as_ref().is_some_and(|cause| cause.missing_pods().is_none()) {
        return Ok(suppliers);
    }
    if context.workload.loss_for.is_some()
        && let Some(returning) = selectors.iter().find(|it| it.may_be_returning())
    {
        let selector = returning.leaf.name();
        return Ok(Some(Cause::TooFewSamples { selector }));
    }
    let replicas = (is_total && context.can_estimate).then_some(context.workload.replicas);
    let other = find_short_range(store, selectors, replicas).await?;
    Ok(strictest([other, suppliers]))
}

fn strictest(causes: impl IntoIterator<Item = Option<Cause>>) -> Option<Cause> {
    let causes = causes.into_iter().flatten();
    causes.max_by_key(|cause| cause.missing_pods().unwrap_or(Replicas::MAX))
}

/// Reports a scrape target that is down. If there is none and `counts_pods` is set, reports the pods without data, for
/// the selector that lacks the most pods.
pub(super) async fn find_lost_suppliers<S: Store>(
    store: &S,
    selectors: &[Selected<'_, S::Scope>],
    counts_pods: bool,
    context: &ProbeContext,
) -> Result<Option<Cause>, Failure> {
    let found = selectors
        .iter()
        .map(|selected| find_selector_loss(store, selected, counts_pods, context));
    Ok(strictest(try_join_all(found).await?))
}

/// Reports the loss of one selector, like [`find_lost_suppliers`].
pub(super) async fn find_selector_loss<S: Store>(
    store: &S,
    selected: &Selected<'_, S::Scope>,
    counts_pods: bool,
    context: &ProbeContext,
) -> Result<Option<Cause>, Failure> {
    let Selected { scope, current, .. } = selected;
    let knows_pods = context.pod_names.is_some();
    let mut workload = context.workload;
    let has_just_scaled_down = workload.stopping > Replicas::ZERO && current.down.is_empty();
    if has_just_scaled_down {
        // The pods that lacked data may have been new ones, which have been scraped since.
        let new = Replicas::saturating(store.new_suppliers(scope, NEW_FOR).await?.into());
        workload.stopping = workload.stopping.saturating_sub(new);
    }
    let has_every_pod = workload.staying(selected.pods_with_data().len()) >= workload.replicas.get() as usize;
    let may_lack_pods = counts_pods && knows_pods && !(has_every_pod && current.down.is_empty());
    let suppliers = match current.pods.as_slice() {
        _ if !may_lack_pods => Vec::new(),
        [] => store.past_pods(scope).await?,
        pods => pods.to_vec(),
    };
    let scrapes = if knows_pods && !(suppliers.is_empty() && current.down.is_empty()) {
        store.scrapes(scope).await?
    } else {
        Scrapes::default()
    };
    // Match by scrape target, because a pod of another workload may have taken over the address of one of the target's
    // pods.
    let own: BTreeSet<_> = scrapes.known.iter().map(|pod| &pod.target).collect();
    let foreign: BTreeSet<_> = current.down.iter().filter(|it| !own.contains(it)).cloned().collect();
    let mut relayed = None;
    if let Some(target) = foreign.first() {
        if let Some(cause) = backend_down(selected, target, None) {
            return Ok(Some(cause));
        }
        if !current.pods.is_empty() {
            relayed = store.relayed_pods(scope, &foreign).await?;
        }
        if relayed.is_none() {
            return Ok(Some(target_down(store, selected, target, foreign.len()).await));
        }
    }
    if !may_lack_pods {
        return Ok(None);
    }
    let mut lacking = match unscraped(selected, &suppliers, &scrapes, workload).map(as_replicas) {
        Some(Replicas::ZERO) => None,
        Some(count) => {
            if let Some(target) = current.without_backend.first()
                && let Some(cause) = backend_down(selected, target, Some(count))
            {
                return Ok(Some(cause));
            }
            let selector = selected.leaf.name();
            Some(Cause::UnscrapedPods { selector, count })
        }
        None => silent(store, selected, &suppliers, &scrapes, workload).await?,
    };
    if let (Some(target), Some(lost)) = (foreign.first(), relayed) {
        let count = as_replicas(count_lacking(workload, selected.pods_with_data().len(), lost.len()));
        if count > Replicas::ZERO {
            let relay = Cause::RelayDown {
                selector: selected.leaf.name(),
                target: target.to_string(),
                count,
            };
            lacking = strictest([lacking, Some(relay)]);
        }
    }
    let Some(count) = lacking.as_ref().and_then(Cause::missing_pods) else {
        return Ok(None);
    };
    if has_just_scaled_down {
        return Ok(Some(Cause::ChangingPods { count }));
    }
    // In a long rollout or a drain of nodes, some pod always lacks data, but each only briefly.
    if workload.loss_for >= Some(FAULT_DELAY) && store.new_suppliers(scope, NEW_FOR).await? >= count.get().into() {
        return Ok(Some(Cause::ChangingPods { count }));
    }
    Ok(lacking)
}

/// Returns the cause for `count` scrape targets of other workloads that are down. `target` is one of them.
async fn target_down<S: Store>(
    store: &S,
    selected: &Selected<'_, S::Scope>,
    target: &ScrapeTarget,
    count: usize,
) -> Cause {
    let last_sample = match count {
        1 => store.last_sample(&selected.scope, target).await,
        _ => None,
    };
    Cause::TargetDown {
        selector: selected.leaf.name(),
        target: target.to_string(),
        count,
        until: last_sample.and_then(|at| at.checked_add(HISTORY).ok()),
    }
}

/// Returns the cause for a scrape target that counts as down because its exporter has lost its backend, if it is one.
fn backend_down<Scope>(selected: &Selected<'_, Scope>, target: &ScrapeTarget, pods: Option<Replicas>) -> Option<Cause> {
    let target = selected.current.without_backend.get(target)?;
    Some(Cause::BackendDown {
        selector: selected.leaf.name(),
        gauge: selected.leaf.selector.backend_gauge()?,
        target: target.to_string(),
        pods,
    })
}

/// Counts the Ready or crash-looping pods that are not scraped. Returns `None` if no job scrapes the series from the
/// pods.
fn unscraped<Scope>(
    selected: &Selected<'_, Scope>,
    suppliers: &[PodSeries],
    scrapes: &Scrapes,
    workload: Workload,
) -> Option<usize> {
    let down = &selected.current.down;
    let targets = suppliers.iter().map(|pod| &pod.target).chain(down);
    let endpoints: BTreeSet<_> = targets.map(ScrapeTarget::endpoint).collect();
    let jobs: BTreeSet<_> = endpoints.iter().map(|(job, _)| *job).collect();
    let is_in_jobs = |pod: &&PodSeries| jobs.contains(pod.target.job.as_str());
    scrapes.known.iter().find(is_in_jobs)?;

    let down = names(scrapes.known.iter().filter(|pod| down.contains(&pod.target)));
    // Only the port that supplies the series counts. A pod is not counted as scraped just because the same job scrapes
    // its sidecar.
    let has_endpoint = |pod: &&PodSeries| endpoints.contains(&pod.target.endpoint());
    let with_port = names(scrapes.known.iter().filter(has_endpoint));
    let counts = |pod: &&PodSeries| has_endpoint(pod) || is_in_jobs(pod) && !with_port.contains(pod.pod.as_str());
    let up = names(
        scrapes
            .up
            .iter()
            .filter(counts)
            .filter(|up| !selected.has_ended(up.age)),
    );
    let reached = (&up | &selected.pods_with_data()).difference(&down).count();
    Some(count_lacking(workload, reached, down.len()))
}

/// Counts the pods that lack data: the Ready ones beyond those that were `reached`, or those whose scrapes have failed.
fn count_lacking(workload: Workload, reached: usize, failed: usize) -> usize {
    let beyond_reached = |pods: Replicas| (pods.get() as usize).saturating_sub(workload.staying(reached));
    // A failed pod keeps its `up` series after it was replaced. It must not count as crash-looping, so count at most
    // the replicas that are not scraped.
    beyond_reached(workload.ready).max(failed.min(beyond_reached(workload.replicas)))
}

/// Counts the pods that have stopped pushing their series.
async fn silent<S: Store>(
    store: &S,
    selected: &Selected<'_, S::Scope>,
    suppliers: &[PodSeries],
    scrapes: &Scrapes,
    workload: Workload,
) -> Result<Option<Cause>, Failure> {
    let is_pushed = |PodSeries { target, .. }: &PodSeries| {
        !scrapes.jobs.contains(&target.job) && !selected.leaf.selector.is_recorded(&target.instance)
    };
    let with_data = selected.pods_with_data();
    let lacking = (workload.ready.get() as usize).saturating_sub(workload.staying(with_data.len()));
    if lacking == 0 || !suppliers.iter().any(is_pushed) {
        return Ok(None);
    }
    let past = store.past_pods(&selected.scope).await?;
    let count = names(past.iter()).difference(&with_data).count().min(lacking);
    Ok((count > 0).then(|| Cause::SilentPods {
        selector: selected.leaf.name(),
        count: as_replicas(count),
    }))
}

/// Reports a range that has too few samples, or a result that is computed only from series that get no new samples.
///
/// Interrupted series hold a scale-down if they are more than a tenth of all. Fewer get an estimate, as their share of
/// `replicas`, if that is given and the target's pods supply them.
pub(super) async fn find_short_range<S: Store>(
    store: &S,
    selectors: &[Selected<'_, S::Scope>],
    replicas: Option<Replicas>,
) -> Result<Option<Cause>, Failure> {
    let mut estimate = None;
    let have_all_stopped = !selectors.iter().any(Selected::has_current_series);
    for selected in selectors {
        let Selected { leaf, scope, delay, .. } = selected;
        let coverage = if leaf.over_time {
            coverage(store, selected).await?
        } else {
            Coverage::Full
        };
        if let Coverage::FewResumed { resumed, series } = coverage
            && let Some(replicas) = replicas
            && !leaf.lingers
            && !selected.current.pods.is_empty()
        {
            let share = resumed.saturating_mul(replicas.get().into()).div_ceil(series);
            let count = Replicas::saturating(share.into());
            estimate = strictest([estimate, Some(Cause::ResumedPods { count })]);
        }
        let is_short = matches!(coverage, Coverage::Short);
        if !is_short && !have_all_stopped && !selected.is_expiring() {
            continue;
        }
        // It is normal for series to appear and disappear while their scrape target stays up. The exception is a new
        // counter, whose rate is too low until the range is full.
        let may_be_healthy = leaf.over_time && !leaf.is_declared && (selected.current.series == 0 || leaf.lingers);
        if may_be_healthy && store.is_steady(scope, *delay).await? {
            continue;
        }
        let (selector, range) = (selected.leaf.name(), leaf.look_back);
        return Ok(Some(if is_short {
            Cause::RangeNotFull { selector, range }
        } else {
            Cause::SamplesStopped { selector }
        }));
    }
    Ok(estimate)
}

/// How well the samples of a selector cover its range.
enum Coverage {
    Full,
    /// At most a tenth of the series were interrupted when the range began.
    FewResumed {
        resumed: u64,
        series: u64,
    },
    Short,
}

async fn coverage<S: Store>(store: &S, selected: &Selected<'_, S::Scope>) -> Result<Coverage, Failure> {
    let Selected { scope, delay, .. } = selected;
    let range = selected.range.clone()?;
    if !selected.has_current_series() {
        return Ok(Coverage::Full);
    }
    if range.series_before == 0 {
        return Ok(Coverage::Short);
    }
    // After a restart of the source, the rules below accept a rate that lacks a third of a short range.
    let look_back = selected.leaf.look_back;
    if look_back <= LOOKBACK_DELTA && store.was_down_within(look_back) && range.min_samples < range.max_samples_before {
        return Ok(Coverage::Short);
    }
    if lacks_samples(&range) {
        // Each part must be longer than a scrape interval. A gap of a tenth of the range always empties one of 20.
        let parts = i32::try_from((range.max_samples_before - 1).min(20)).unwrap_or(1);
        if !store.is_replaced(scope, *delay, parts).await? {
            return Ok(Coverage::Short);
        }
    }
    if !range.is_uneven() && !range.follows_gap() {
        return Ok(Coverage::Full);
    }
    let series = range.series;
    Ok(match store.resumed(scope, *delay).await? {
        0 => Coverage::Full,
        resumed if resumed.saturating_mul(10) > series => Coverage::Short,
        resumed => Coverage::FewResumed { resumed, series },
    })
}

/// Returns whether even the longest series has too few samples to be trusted. That is the case if the missing samples
/// exceed both one sample and a tenth of a full range.
///
/// Scrape timing alone can cost one sample, and a tenth is the default tolerance. A rate that passes this check can
/// still be too low, because `rate` extrapolates by only half a scrape interval:
///
/// | samples in a full range | 3 | 4 | 5 | 10 | 20 | 60 | 300 |
/// |---|---|---|---|---|---|---|---|
/// | accepted from | 2 | 3 | 4 | 9 | 18 | 54 | 270 |
/// | reads at least | 50 % | 62 % | 70 % | 85 % | 87 % | 89 % | 90 % |
fn lacks_samples(range: &Range) -> bool {
    let (now, before) = (range.max_samples, range.max_samples_before);
    now.saturating_add(1) < before && now.saturating_mul(10) < before.saturating_mul(9)
}

fn names<'a>(pods: impl Iterator<Item = &'a PodSeries>) -> BTreeSet<&'a str> {
    pods.map(|pod| pod.pod.as_str()).collect()
}

fn as_replicas(count: usize) -> Replicas {
    Replicas::new(u32::try_from(count).unwrap_or(u32::MAX))
}
