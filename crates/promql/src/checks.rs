//! The data checks, which decide whether a query's result may change the replica count (R1, R2, R2a, R4, R41).
//!
//! A result shows neither the age of its samples nor the series that it lacks. So the checks read facts about each
//! selector from a [`Store`], and block scaling only on evidence of a failure.
//!
//! # The probes
//!
//! The operator first sends the user's query. If its result recommends a change in either direction, [`before_change`]
//! follows. **So before a scale-down on healthy data, each selector gets two probes: `current`, then `range`.** If its
//! series name no pod of the target, `past_pods` follows, and for young series `corrected`. They repeat at each
//! evaluation while a window or a cooldown delays the change. `dataChecks: Disabled` sends none.
//!
//! To *hold* is to block a scale-down; a scale-up stays possible. Most probes of the last six hours (6 h) are two
//! requests, and the expensive one is reused for five minutes. The names are those of [`Store`], or of files.
//!
//! | probe | sent | asks | effect |
//! |---|---|---|---|
//! | `jobs.rs` | before `current`, once in five minutes | which jobs had series (6 h), and how many scrape targets they have | the other probes read `up` only for these jobs |
//! | `current` | before a change; for an empty or NaN result | the series' count, ages and pods; which scrape targets are down, and if any, whether they had series (6 h) | stale samples block scaling; a down target holds |
//! | `namesakes.rs` | if a scrape target is down, and one with its `job` and `instance` is up | their other labels | only the one that had the series counts |
//! | `range` | before a change; again, shifted, if samples are late | the sample counts in the range, now and earlier | a range that is not full holds; gives the scrape interval |
//! | `past_pods` | if no series names a pod of the target, or pushed ones are lacking | which pods had series (6 h) | pods that fell silent count as fully loaded |
//! | `scrapes` | if some pods lack series, or a target is down | `up` of the target's pods (6 h); if there are too many, the values of the selector's labels | unscraped pods count as fully loaded |
//! | `relayed_pods` | if another scrape target is down, and the target's pods have series | whose series it had (6 h) | if only theirs, they count as unscraped, and there is no hold |
//! | `last_sample` | if one other scrape target is down | its last sample (6 h) | the status says when the hold ends |
//! | `resumed` | if the series' sample counts differ | how many were interrupted | more than a tenth hold; fewer count as fully loaded |
//! | `is_replaced` | if no series fills the range | whether old and new series cover it together | if so, there is no hold |
//! | `supplier` | if replicas turned unready or were added, and no series has their `pod` | the labels of some series (6 h) | another workload's series get no lock; those of new replicas are no copies |
//! | `new_suppliers` | if a rate's series have begun; if pods have been unscraped for two minutes; after a limited scale-down | how many pods are new | their first requests limit a scale-down; if they replace the others, there is no Warning |
//! | `restarted` | if a counter lacks a sample | how many series were reset | their lost requests limit a scale-down |
//! | `is_steady` | if a gauge's range is not full, or all series have ended | whether their scrape target stayed up | if so, there is no hold |
//! | `newest_in_range` | if only a long range finds samples | the newest sample's age | stale samples block scaling |
//! | `series_with_rate`, `without_rate` | if series may lack two samples | how many have a rate, and the others' scrape interval | holds, and names the range to write |
//! | `corrected` | if samples are late or have a gap, or series have ended or begun | the user's query: repeated, shifted or without ended series | replaces the result |
//! | `has_scrape_targets` | if an empty or default result would count as 0 | whether the source has `up` series | without them, it does not count as 0 |
//! | `never_seen.rs` | for a query with a default value, until it has had series | which selectors have series, or had some (6 h) | holds while no metric has had any |
//! | `mean.rs` | before a scale-down on a mean with `averageValue` | whether the target's pods have their own series | if so, holds |
//! | `wake_check.rs` | before a scale to zero | where the series come from (6 h) | keeps a replica if nothing could wake the target |
//! | `timing.rs` | now and then, between evaluations | the times of recent samples | evaluations follow the scrape; late samples get probed |
//!
//! `probe/snapshots` has the PromQL of those that the README's autoscaler can send. It has no long range, no default
//! result and no scale to zero. `client` has the entry points, `probe` writes the PromQL, and `probing` sends it.
//! `selected`, `loss`, `understated`, `ranges`, `absence` and `correction` judge the facts.

mod absence;
mod client;
mod context;
mod correction;
pub mod facts;
mod inspect;
mod jobs;
mod loss;
mod mean;
mod never_seen;
mod probe;
mod probing;
mod ranges;
mod selected;
mod supplier;
mod timing;
mod understated;
mod wake_check;

use std::collections::BTreeSet;

use autoscaler_core::per_pod::PodSample;
use autoscaler_core::{Cause, Evidence, Failure, Measured, Quantity, Reading};
use futures::future::{join, try_join_all};
use jiff::{SignedDuration, Timestamp};

use crate::plan::{Correction, Leaf, QueryPlan};
use crate::response::QueryResult;
pub use context::{ProbeContext, Workload};
use facts::{Current, PodSeries, Range, ScrapeTarget, Scrapes, WithoutRate};
pub use mean::Mean;
pub use probe::STILL_SAMPLED;
pub use ranges::check_rates;
use selected::Selected;
pub use supplier::{KnownPods, SeriesLabels, Supplier};
pub use timing::SampleTimes;
pub use wake_check::{Origin, would_wake};

/// How long after its last sample a scrape target or a pod is still expected to supply a selector's series.
pub const HISTORY: SignedDuration = SignedDuration::from_hours(6);

/// The shortest gap between two responses that counts as downtime, if a request failed in it. One failed evaluation at
/// the default interval is too short.
pub const DOWN_AFTER: SignedDuration = SignedDuration::from_secs(40);

/// How long a pod counts as new after its series have begun.
const NEW_FOR: SignedDuration = SignedDuration::from_mins(2);

/// The interface through which the data checks send the probes of one query.
#[expect(async_fn_in_trait, reason = "callers name the implementation, so `Send` is inferred")]
pub trait Store {
    /// The series of one selector that concern the target.
    type Scope;

    /// Probes the current series of a selector, for a query that has returned `reading`.
    async fn current(&self, leaf: &Leaf, reading: &Reading) -> Result<(Self::Scope, Current), Failure>;
    /// Probes the samples in a selector's range, as it was `delay` ago.
    async fn range(&self, scope: &Self::Scope, delay: SignedDuration) -> Result<Range, Failure>;
    /// Counts the series that have enough samples for the selector's [`Leaf::rate_function`].
    async fn series_with_rate(&self, scope: &Self::Scope) -> Result<u64, Failure>;
    /// Probes the current series that have too few samples for that function.
    async fn without_rate(&self, scope: &Self::Scope) -> Result<WithoutRate, Failure>;
    /// Counts the series that were interrupted when that range began, because their scrape target was down or their
    /// sender pushed nothing.
    async fn resumed(&self, scope: &Self::Scope, delay: SignedDuration) -> Result<u64, Failure>;

    /// Returns whether new series have replaced all older ones without a gap, as in a rolling update. The range is
    /// examined in `parts` of equal length.
    async fn is_replaced(&self, scope: &Self::Scope, delay: SignedDuration, parts: i32) -> Result<bool, Failure>;
    /// Counts the pods or scrape targets whose series have begun `within` this time.
    async fn new_suppliers(&self, scope: &Self::Scope, within: SignedDuration) -> Result<u64, Failure>;
    /// Counts the series that were reset `within` this time.
    async fn restarted(&self, scope: &Self::Scope, within: SignedDuration) -> Result<u64, Failure>;
    /// Returns who has supplied the series within [`HISTORY`]. The names of the `pods` must be known.
    async fn supplier(&self, scope: &Self::Scope, pods: KnownPods<'_>) -> Result<Supplier, Failure>;
    /// Returns the target's pods whose series came from these scrape targets alone, as from the kubelet of their node.
    /// Returns `None` if the scrape targets had other series too.
    async fn relayed_pods(
        &self,
        scope: &Self::Scope,
        targets: &BTreeSet<ScrapeTarget>,
    ) -> Result<Option<BTreeSet<String>>, Failure>;
    /// Returns whether any scrape target that supplied the series stayed up for the whole lookback. The lookback ends
    /// `delay` ago.
    async fn is_steady(&self, scope: &Self::Scope, delay: SignedDuration) -> Result<bool, Failure>;
    /// Returns the age of the newest sample in the range. Used when the samples are too old for an instant selector to
    /// find.
    async fn newest_in_range(&self, scope: &Self::Scope) -> Result<Option<SignedDuration>, Failure>;
    /// Returns the target's pods that had series within [`HISTORY`].
    async fn past_pods(&self, scope: &Self::Scope) -> Result<Vec<PodSeries>, Failure>;
    /// Probes the `up` series of the target's pods.
    async fn scrapes(&self, scope: &Self::Scope) -> Result<Scrapes, Failure>;
    /// Returns the time of a scrape target's last sample. The result can be up to a minute too early.
    async fn last_sample(&self, scope: &Self::Scope, target: &ScrapeTarget) -> Option<Timestamp>;
    /// Runs the query, rewritten with `correction`.
    async fn corrected(&self, correction: &Correction<'_>) -> Result<QueryResult, Failure>;
    /// Returns whether the source has responded without a gap for the last `look_back`.
    fn has_responded_for(&self, look_back: SignedDuration) -> bool;
    /// Returns whether the source was down within the last `look_back`, for long enough to have missed scrapes.
    fn was_down_within(&self, look_back: SignedDuration) -> bool;
    /// Returns whether the source has `up` series, both now and `look_back` ago.
    async fn has_scrape_targets(&self, look_back: SignedDuration) -> Result<bool, Failure>;
}

/// Verifies that a missing or NaN result really means no load, so that it may count as 0 (R4). This check runs at every
/// evaluation. With `dataChecks: Disabled`, the result counts as 0 without it.
///
/// `plan` is `None` if the query cannot be probed. `may_be_zero` is false if the response itself suggests that data is
/// missing, for example with a warning.
pub async fn after_query<S: Store>(
    store: &S,
    plan: Option<&QueryPlan>,
    result: QueryResult,
    may_be_zero: bool,
    context: &ProbeContext,
) -> Measured {
    let since = context.samples_since;
    let sample = |(pod, value)| (pod, PodSample { value, since });
    let mut checked = Measured::new(result.reading);
    checked.samples = context
        .per_pod
        .is_some()
        .then(|| result.amounts.into_iter().map(sample).collect());
    if !context.is_checked {
        checked.reading = verified(checked.reading);
    }
    // Unready pods count as fully loaded, so no change is recommended, and no probe would report the outage (R10).
    if context.per_pod.is_some() && context.has_lock && context.readiness_loss.is_outage() {
        checked.causes.push(Cause::MostlyUnready { is_outage: true });
    }
    if !may_be_zero || !context.counts_as_zero(&checked.reading) {
        return checked;
    }
    let proof = match plan {
        _ if !context.is_checked => Ok(None),
        Some(plan) => Box::pin(absence::prove(store, plan, &checked.reading, context)).await,
        None => return checked,
    };
    match (proof, &mut checked.reading) {
        (Err(cause), _) => checked.causes.push(cause),
        (Ok(caveat), Reading::Missing { source_proven } | Reading::NotANumber { source_proven }) => {
            *source_proven = true;
            checked.causes.extend(caveat);
        }
        (Ok(_), _) => {}
    }
    checked
}

/// Runs the checks that apply before a change of the replica count. Only a numeric reading that has not been probed yet
/// is checked.
pub async fn before_change<S: Store>(
    store: &S,
    plan: &QueryPlan,
    mut measured: Measured,
    context: &ProbeContext,
) -> Measured {
    if measured.reading.is_unprobed() {
        // A check may replace the causes of other checks, but not those that were known before.
        let earlier = std::mem::take(&mut measured.causes);
        measured = probe_and_check(store, plan, measured, context).await;
        measured.causes.splice(..0, earlier);
    }
    measured
}

async fn probe_and_check<S: Store>(
    store: &S,
    plan: &QueryPlan,
    mut checked: Measured,
    context: &ProbeContext,
) -> Measured {
    checked.reading = verified(checked.reading);
    let probes = plan
        .leaves
        .iter()
        .map(|leaf| Selected::probe(store, leaf, &checked.reading));
    let selectors = match try_join_all(probes).await {
        Ok(selectors) => selectors,
        Err(failure) => {
            checked.hold(Cause::ProbeFailed(failure));
            return checked;
        }
    };
    let delay = selectors
        .iter()
        .filter_map(Selected::lateness)
        .max()
        .unwrap_or_default();
    for sample in checked.samples.iter_mut().flat_map(|samples| samples.values_mut()) {
        sample.since = context.samples_since.saturating_sub(delay).unwrap_or(sample.since);
    }
    checked.sums_own_queues =
        plan.is_sum_of_queues() && context.per_pod.is_none() && selectors.iter().any(|it| it.current.pods.len() > 1);
    let is_total = ranges::is_total(plan, context);
    // These run concurrently and share one deadline. The first only holds a scale-down.
    let (too_few, mut checked) = join(
        Box::pin(ranges::find_too_few_samples(store, &selectors, is_total, context)),
        check_selectors(store, plan, &selectors, checked, context),
    )
    .await;
    let too_few = too_few.unwrap_or_else(|failure| Some(Cause::ProbeFailed(failure)));
    let is_fresh = matches!(checked.reading, Reading::Fresh { .. });
    match too_few {
        // A short range also looks like stale samples or a range that is not full, but only its own remedy helps.
        Some(cause @ Cause::ShortRange { .. }) => {
            checked.causes.clear();
            checked.hold(cause);
            if is_total && checked.reading.value().is_none_or(|value| value == Quantity::ZERO) {
                checked.reading = Reading::Missing { source_proven: false };
            }
        }
        Some(cause) if is_fresh => checked.hold(cause),
        None if is_fresh => {
            match Box::pin(understated::find(store, &selectors, &checked, is_total, context)).await {
                Ok(causes) => checked.causes.extend(causes),
                Err(failure) => checked.hold(Cause::ProbeFailed(failure)),
            }
            checked
                .causes
                .extend(ranges::find_long_range(plan, &selectors, context));
        }
        Some(_) | None => {}
    }
    // This applies beside a hold too, which must not make an outage look like the normal wait after a deploy.
    let missing = checked
        .causes
        .iter()
        .filter_map(Cause::missing_pods)
        .max()
        .unwrap_or_default();
    match Box::pin(understated::unready_replicas(store, &selectors, missing, context)).await {
        Ok(cause) => checked.causes.extend(cause),
        Err(failure) => checked.hold(Cause::ProbeFailed(failure)),
    }
    checked
}

/// Checks that the selectors' samples are recent and complete, and corrects the result for late or doubled samples.
async fn check_selectors<S: Store>(
    store: &S,
    plan: &QueryPlan,
    selectors: &[Selected<'_, S::Scope>],
    mut checked: Measured,
    context: &ProbeContext,
) -> Measured {
    let (stale, has_fresh) = by_age(selectors, context.max_sample_age);
    // A rate over stale samples is too low. If it is only added to a fresh selector, it can hide load but cannot cause
    // a false scale-up, so the reading need not be Stale.
    let has_only_faded = has_fresh && !plan.has_inverse && !stale.iter().any(|it| it.leaf.lingers);
    if let Some(oldest) = stale.first().filter(|_| !has_only_faded) {
        let (age, limit) = (oldest.age().unwrap_or_default(), context.max_sample_age);
        return Measured {
            reading: Reading::Stale { age, limit },
            causes: vec![oldest.stale_samples()],
            ..checked
        };
    }
    if plan.has_constant && selectors.iter().all(Selected::has_no_series) {
        return absence::check_constant(store, plan, selectors, checked, context).await;
    }
    // A stale selector that still finds series has no staleness markers. Its series have not ended normally, so their
    // data may be lost.
    let at_newest = if let Some(silent) = stale.iter().find(|it| it.current.series > 0) {
        checked.hold(silent.stale_samples());
        None
    } else {
        correction::for_delay(store, plan, selectors, &mut checked).await
    };
    let loss = loss::find(store, selectors, context).await;
    match loss.unwrap_or_else(|failure| Some(Cause::ProbeFailed(failure))) {
        Some(cause) if cause.missing_pods().is_some() && context.can_estimate => checked.causes.push(cause),
        Some(cause) => checked.hold(cause),
        None => {}
    }
    correction::for_double_count(store, selectors, &mut checked, at_newest, context).await;
    if plan.has_inverse {
        correction::for_unequal_delays(store, selectors, &mut checked).await;
    }
    checked
}

/// Marks a numeric reading as probed.
fn verified(reading: Reading) -> Reading {
    let evidence = Evidence::Probed;
    match reading {
        Reading::Fresh { value, .. } => Reading::Fresh { value, evidence },
        Reading::Partial {
            value,
            warning: Some(_),
        } => Reading::Fresh { value, evidence }.warned(),
        other => other,
    }
}

/// Returns the selectors whose newest sample is older than `limit`, oldest first, and whether any selector is fresh.
fn by_age<'a, 'b, Scope>(
    selectors: &'a [Selected<'b, Scope>],
    limit: SignedDuration,
) -> (Vec<&'a Selected<'b, Scope>>, bool) {
    let with_samples = selectors.iter().filter(|selected| selected.age().is_some());
    let (mut stale, fresh): (Vec<_>, Vec<_>) = with_samples.partition(|selected| selected.age() > Some(limit));
    stale.sort_by_key(|selected| std::cmp::Reverse(selected.age()));
    (stale, !fresh.is_empty())
}
