//! Computes the results of the operator's data check probes from the series of a scenario.
//!
//! `tests/scenarios_against_prometheus/main.rs` checks that a real Prometheus leads the checks to the same results.

use std::collections::{BTreeMap, BTreeSet};

use autoscaler_core::probe::{down_as_it_began, had_series_before_the_range, is_fill_looked_at};
use autoscaler_core::{Failure, Measured, Reading, Replicas};
use autoscaler_promql::checks::facts::{Current, PodSeries, Range, ScrapeTarget, Scrapes, WithoutRate};
use autoscaler_promql::checks::{self, HISTORY, KnownPods, Origin, STILL_SAMPLED, Store, Supplier};
use autoscaler_promql::plan::Correction;
use autoscaler_promql::{Leaf, ProbeContext, QueryResult};
use futures::FutureExt;
use jiff::{SignedDuration, Timestamp};

use crate::series::{LOOKBACK_DELTA, Labels, Selector, Series};
use crate::spec::{Metric, NAMESPACE, STATEFUL_SET};

const NOW: SignedDuration = SignedDuration::ZERO;

/// The probes of one metric at one time.
#[derive(Debug, Clone, Copy)]
pub struct Probes<'a> {
    /// The metric that is probed.
    pub metric: &'a Metric,
    /// All series of the scenario.
    pub series: &'a [Series],
    /// The time of the evaluation.
    pub at: SignedDuration,
    /// The time for which the source has responded without a gap.
    pub responded_for: Option<SignedDuration>,
    /// The time at which the source last responded again after it was down.
    pub recovered: Option<SignedDuration>,
}

impl<'a> Probes<'a> {
    /// Evaluates the query, and runs the checks of every evaluation. `pods` are the target's, for `perPod`.
    pub fn measure(&self, pods: &BTreeSet<String>, is_warned: bool, context: &ProbeContext) -> Measured {
        let result = self.evaluate(self.series, self.at, pods);
        let has_only_others =
            matches!(result.reading, Reading::Missing { .. }) && self.metric.query.finds_any(self.series, self.at);
        let may_be_zero = !(is_warned || has_only_others && context.is_checked);
        let checked = checks::after_query(
            self,
            self.metric.compiled.query.plan().ok(),
            result,
            may_be_zero,
            context,
        );
        let mut checked = at_once(checked);
        if is_warned {
            checked.warn();
        }
        checked
    }

    /// Runs the checks before a change of the replica count.
    pub fn before_change(&self, measured: Measured, context: &ProbeContext) -> Measured {
        match self.metric.compiled.query.plan() {
            Ok(plan) if measured.reading.is_unprobed() => at_once(checks::before_change(self, plan, measured, context)),
            _ => measured,
        }
    }

    /// Returns where the query's series came from in the last hours, for the wake check.
    pub(crate) fn origin(&self) -> Origin {
        let all = self.metric.query.selector.all(self.series);
        let had = all.filter(|series| series.has_sample(self.at, HISTORY));
        let origins = had.map(|series| own_pod(&series.labels).map_or(Origin::Independent, |_| Origin::OwnPods));
        origins.max().unwrap_or(Origin::NoSeries)
    }

    fn evaluate(&self, series: &[Series], at: SignedDuration, pods: &BTreeSet<String>) -> QueryResult {
        if self.metric.is_per_pod() {
            self.metric.query.read_pods(series, at, pods)
        } else {
            self.metric.query.read(series, at).into()
        }
    }

    pub(crate) fn leaf(&self) -> &Leaf {
        &self
            .metric
            .compiled
            .query
            .plan()
            .expect("only a planned query is probed")
            .leaves[0]
    }

    fn up(&self) -> Vec<&'a Series> {
        let is_up = |series: &&Series| series.labels[crate::series::NAME] == "up";
        self.series.iter().filter(is_up).collect()
    }

    /// Returns the scrape targets that no Prometheus could scrape at a time.
    fn down(&self, at: SignedDuration) -> BTreeSet<ScrapeTarget> {
        &self.targets(false, at) - &self.targets(true, at)
    }

    /// Returns the scraped targets that had no series in `scope` at a time, and reported that their backend was down.
    fn without_backend(&self, scope: &[&Series], at: SignedDuration) -> BTreeSet<ScrapeTarget> {
        let Some(gauge) = self.leaf().selector.backend_gauge() else {
            return BTreeSet::new();
        };
        let gauge = Selector::for_metric(&gauge);
        let reports = gauge.instant(self.series, at).filter(|sample| sample.value == 0.0);
        let reporting: BTreeSet<_> = reports.map(|sample| target(sample.labels)).collect();
        let samples = scope.iter().filter_map(|series| series.instant(at));
        let with_series = samples.map(|sample| target(sample.labels)).collect();
        &(&reporting - &with_series) - &self.down(at)
    }

    /// Returns the scrape targets whose `up` had this value at a time.
    fn targets(&self, is_up: bool, at: SignedDuration) -> BTreeSet<ScrapeTarget> {
        let samples = self.up().into_iter().filter_map(|up| up.instant(at));
        let matching = samples.filter(|up| (up.value > 0.0) == is_up);
        matching.map(|up| target(up.labels)).collect()
    }

    fn current_of(&self, scope: &[&Series]) -> Current {
        let at = self.at;
        let samples = || scope.iter().filter_map(|series| series.instant(at));
        let suppliers = |at| {
            let samples = scope.iter().filter_map(|series| series.instant(at));
            count(samples.map(|sample| supplier(sample.labels)).collect::<BTreeSet<_>>())
        };
        let had = scope.iter().filter(|series| series.has_sample(at, HISTORY));
        let had: BTreeSet<_> = had.map(|series| target(&series.labels)).collect();
        let has_succeeded = |up: &&Series| up.range(at, STILL_SAMPLED).iter().any(|(_, up)| *up > 0.0);
        let succeeded = self.up().into_iter().filter(has_succeeded).map(|up| target(&up.labels));
        let has_number = |it: &&&Series| it.range(at, STILL_SAMPLED).iter().any(|(_, value)| !value.is_nan());
        let fresh = scope.iter().filter(has_number).filter(|_| !self.leaf().is_declared);
        let fresh = &fresh.map(|it| target(&it.labels)).collect::<BTreeSet<_>>() - &succeeded.collect();
        let without_backend = &had & &self.without_backend(scope, at);
        Current {
            series: count(samples()),
            newest: samples().map(|sample| at - sample.at).min(),
            oldest: samples().map(|sample| at - sample.at).max(),
            suppliers: suppliers(at),
            suppliers_before: suppliers(at - self.metric.compiled.query.look_back()),
            pods: own_pods(samples().map(|sample| (sample.labels, at - sample.at))),
            // Only a status message uses this field.
            lacks_up: false,
            down: &(&(&had - &fresh) & &self.down(at)) | &without_backend,
            without_backend,
        }
    }

    /// Counts the series that are back in the range after their supplier was down or silent when it began.
    fn resumed_at(&self, scope: &[&Series], at: SignedDuration, range: SignedDuration) -> u64 {
        let [first, second] =
            down_as_it_began(range).map(|ago| &self.down(at - ago) | &self.without_backend(scope, at - ago));
        let (down, earlier) = (&first & &second, had_series_before_the_range(range));
        let at_start = scope
            .iter()
            .filter(|series| series.has_sample(at - range + range / 4, range / 4));
        let stayed_up = &self.targets(true, at - range) & &self.targets(true, at - range + range / 4);
        let active = &at_start.map(|series| target(&series.labels)).collect() | &stayed_up;
        count(scope.iter().filter(|series| {
            let (supplier, existed) = (target(&series.labels), |ago: &_| series.instant(at - *ago).is_some());
            let was_away = down.contains(&supplier) || !active.contains(&supplier);
            let is_old = series.has_sample(at - range, LOOKBACK_DELTA * 2) || earlier.iter().any(existed);
            series.has_sample(at, range) && was_away && is_old
        }))
    }
}

#[expect(clippy::unused_async_trait_impl, reason = "a scenario responds at once")]
impl<'a> Store for Probes<'a> {
    type Scope = Vec<&'a Series>;

    async fn current(&self, _: &Leaf, _: &Reading) -> Result<(Self::Scope, Current), Failure> {
        let all: Vec<_> = self.metric.query.selector.all(self.series).collect();
        let is_in_namespace = |labels: &Labels| labels.get("namespace").is_some_and(|name| name == NAMESPACE);
        let is_of_own_pod = |labels: &Labels| is_in_namespace(labels) && own_pod(labels).is_some();
        let narrower: [&dyn Fn(&Labels) -> bool; 2] = [&is_of_own_pod, &is_in_namespace];
        for is_in_scope in narrower.into_iter().filter(|_| self.metric.is_per_pod()) {
            let scope: Vec<_> = all
                .iter()
                .copied()
                .filter(|series| is_in_scope(&series.labels))
                .collect();
            let current = self.current_of(&scope);
            if current.has_any() {
                return Ok((scope, current));
            }
        }
        let current = self.current_of(&all);
        Ok((all, current))
    }

    async fn range(&self, scope: &Self::Scope, delay: SignedDuration) -> Result<Range, Failure> {
        let (at, leaf) = (self.at - delay, self.leaf());
        let samples = |range, ago| {
            let samples = scope.iter().map(move |series| count(series.range(at - ago, range)));
            samples.filter(|samples| *samples > 0)
        };
        let most = |range, ago| samples(range, ago).max().unwrap_or_default();
        let mut found = Range::default();
        if leaf.range.is_none() {
            found.max_samples_5m = most(LOOKBACK_DELTA, NOW);
        }
        if leaf.over_time {
            found.series_before = match leaf
                .range
                .filter(|range| *range > LOOKBACK_DELTA && is_fill_looked_at(*range))
            {
                Some(range) => count(samples(range, leaf.look_back)),
                None => count(scope.iter().filter_map(|series| series.instant(at - leaf.look_back))),
            };
        }
        if leaf.over_time && is_fill_looked_at(leaf.look_back) {
            found.series = count(samples(leaf.look_back, NOW));
        }
        if let Some(range) = leaf.range {
            found.series = found.series.max(count(samples(range, NOW)));
            (found.max_samples, found.min_samples) = (most(range, NOW), samples(range, NOW).min().unwrap_or_default());
            found.sparse_series = count(samples(range, NOW).filter(|samples| samples * 3 <= found.max_samples * 2));
            if is_fill_looked_at(range) {
                let (just_before, well_before) = (most(range, range), most(range, range + LOOKBACK_DELTA));
                found.max_samples_before = just_before.max(well_before);
                found.max_samples_in_gap = just_before.min(well_before);
            }
        }
        if leaf.rate_function.is_some() {
            let has_begun = |it: &&&Series| it.instant(at).is_some() && it.instant(at - leaf.look_back).is_none();
            found.begun_series = count(scope.iter().filter(has_begun));
        }
        Ok(found)
    }

    async fn series_with_rate(&self, scope: &Self::Scope) -> Result<u64, Failure> {
        let range = self.leaf().range.unwrap_or_default();
        Ok(count(scope.iter().filter(|it| it.range(self.at, range).len() >= 2)))
    }

    async fn without_rate(&self, scope: &Self::Scope) -> Result<WithoutRate, Failure> {
        let range = self.leaf().range.unwrap_or_default();
        let current = scope.iter().filter(|series| series.instant(self.at).is_some());
        let with_rate = scope.iter().filter(|series| series.range(self.at, range).len() >= 2);
        let with_rate: BTreeSet<_> = with_rate.map(|series| target(&series.labels)).collect();
        let mut recent = 0;
        let mut gaps = Vec::new();
        for series in current.filter(|series| !with_rate.contains(&target(&series.labels))) {
            recent += u64::from(series.has_sample(self.at, range / 2));
            let samples = series.range(self.at, LOOKBACK_DELTA * 2);
            gaps.extend(samples.windows(2).map(|pair| pair[1].0 - pair[0].0));
        }
        let interval = gaps.into_iter().min();
        Ok(WithoutRate { recent, interval })
    }

    async fn resumed(&self, scope: &Self::Scope, delay: SignedDuration) -> Result<u64, Failure> {
        let range = self.leaf().range;
        Ok(range.map_or(0, |range| self.resumed_at(scope, self.at - delay, range)))
    }

    async fn is_replaced(&self, scope: &Self::Scope, delay: SignedDuration, parts: i32) -> Result<bool, Failure> {
        let (at, range) = (self.at - delay, self.leaf().range.unwrap_or_default());
        let part = range / parts;
        let is_covered = (0..parts).all(|index| scope.iter().any(|it| it.has_sample(at - part * index, part)));
        let is_older = |it: &&Series| it.has_sample(at, part) && it.has_sample(at - range, range);
        Ok(is_covered && !scope.iter().any(is_older))
    }

    async fn new_suppliers(&self, scope: &Self::Scope, within: SignedDuration) -> Result<u64, Failure> {
        if !scope.iter().any(|it| it.instant(self.at - within).is_some()) {
            return Ok(0);
        }
        let current = scope.iter().filter(|it| it.instant(self.at).is_some());
        let current: BTreeSet<_> = current.map(|it| supplier(&it.labels)).collect();
        let earlier = scope
            .iter()
            .filter(|it| it.has_sample(self.at - within, LOOKBACK_DELTA * 2));
        Ok(count(&current - &earlier.map(|it| supplier(&it.labels)).collect()))
    }

    async fn restarted(&self, scope: &Self::Scope, within: SignedDuration) -> Result<u64, Failure> {
        let has_reset = |it: &&&Series| it.range(self.at, within).windows(2).any(|pair| pair[1].1 < pair[0].1);
        Ok(count(scope.iter().filter(has_reset)))
    }

    async fn supplier(&self, scope: &Self::Scope, mut pods: KnownPods<'_>) -> Result<Supplier, Failure> {
        if self.up().is_empty() {
            pods.peak_ready = Replicas::ZERO;
        }
        let had = scope.iter().filter(|it| it.has_sample(self.at, HISTORY));
        let labels = |it: &&'a Series| it.labels.iter().map(|(name, value)| (&**name, &**value)).collect();
        Ok(pods.supplier(&had.map(labels).collect::<Vec<_>>()))
    }

    async fn relayed_pods(
        &self,
        scope: &Self::Scope,
        targets: &BTreeSet<ScrapeTarget>,
    ) -> Result<Option<BTreeSet<String>>, Failure> {
        // In no scenario do two scrape targets share a pod's load.
        let had = scope.iter().filter(|it| it.has_sample(self.at, HISTORY));
        let lost = had.filter(|it| targets.contains(&target(&it.labels)));
        Ok(lost.map(|it| own_pod(&it.labels).map(str::to_owned)).collect())
    }

    async fn is_steady(&self, scope: &Self::Scope, delay: SignedDuration) -> Result<bool, Failure> {
        let (at, look_back) = (self.at - delay, self.leaf().look_back);
        let had = scope.iter().filter(|series| series.has_sample(at, look_back));
        let had = &had.map(|series| target(&series.labels)).collect() & &self.targets(true, at);
        Ok(self
            .up()
            .iter()
            .filter(|up| had.contains(&target(&up.labels)))
            .any(|up| {
                let scrapes = count(up.range(at, look_back).iter().filter(|(_, up)| *up > 0.0));
                let expected = count(up.range(at - look_back - LOOKBACK_DELTA, look_back));
                expected > 0 && scrapes * 10 >= expected * 9
            }))
    }

    async fn newest_in_range(&self, scope: &Self::Scope) -> Result<Option<SignedDuration>, Failure> {
        let minutes = (self.at - self.leaf().range.unwrap_or_default())
            .as_secs()
            .div_euclid(60)
            + 1..=self.at.as_mins();
        let samples = minutes.flat_map(|minute| {
            scope
                .iter()
                .filter_map(move |it| it.instant(SignedDuration::from_mins(minute)))
        });
        Ok(samples.map(|sample| self.at - sample.at).min())
    }

    async fn past_pods(&self, scope: &Self::Scope) -> Result<Vec<PodSeries>, Failure> {
        let had = scope.iter().filter(|series| series.has_sample(self.at, HISTORY));
        Ok(own_pods(had.map(|series| (&series.labels, NOW))))
    }

    async fn scrapes(&self, _: &Self::Scope) -> Result<Scrapes, Failure> {
        let up = self.up();
        let current = || up.iter().filter_map(|up| up.instant(self.at));
        Ok(Scrapes {
            up: own_pods(
                current()
                    .filter(|up| up.value > 0.0)
                    .map(|up| (up.labels, self.at - up.at)),
            ),
            known: self.past_pods(&up).await?,
            jobs: current().map(|up| target(up.labels).job).collect(),
        })
    }

    async fn last_sample(&self, _: &Self::Scope, _: &ScrapeTarget) -> Option<Timestamp> {
        // Only a status message uses the time.
        None
    }

    async fn corrected(&self, correction: &Correction<'_>) -> Result<QueryResult, Failure> {
        let (adjustment, ago) = (correction.selectors[0], correction.ago);
        let at = self.at - adjustment.delay - ago;
        let pods = self.series.iter().filter_map(|series| own_pod(&series.labels));
        let pods = pods.filter(|_| self.metric.is_per_pod()).map(str::to_owned).collect();
        // On Prometheus, `fades_rates` changes nothing.
        let Some(within) = adjustment
            .living_within
            .map(|within| if ago.is_zero() { within } else { ago })
        else {
            return Ok(self.evaluate(self.series, at, &pods));
        };
        let living = self.metric.query.selector.all(self.series);
        let living: Vec<_> = living
            .filter(|series| series.has_sample(self.at, within))
            .cloned()
            .collect();
        Ok(self.evaluate(&living, at, &pods))
    }

    fn has_responded_for(&self, look_back: SignedDuration) -> bool {
        self.responded_for >= Some(look_back)
    }

    fn was_down_within(&self, look_back: SignedDuration) -> bool {
        self.recovered.is_some_and(|at| self.at - at < look_back)
    }

    async fn has_scrape_targets(&self, look_back: SignedDuration) -> Result<bool, Failure> {
        let up = Selector::for_metric("up");
        let has_up = |at| up.instant(self.series, at).next().is_some();
        Ok(has_up(self.at) && has_up(self.at - look_back))
    }
}

/// Returns the result of a future that never waits.
pub(crate) fn at_once<T>(future: impl Future<Output = T>) -> T {
    future.now_or_never().expect("no probe of a scenario waits")
}

/// Groups series by the target's pod and scrape target, each with its lowest age.
fn own_pods<'a>(series: impl Iterator<Item = (&'a Labels, SignedDuration)>) -> Vec<PodSeries> {
    let mut ages = BTreeMap::new();
    for (labels, age) in series {
        if let Some(pod) = own_pod(labels) {
            let lowest = ages.entry((pod.to_owned(), target(labels))).or_insert(age);
            *lowest = age.min(*lowest);
        }
    }
    let pods = ages.into_iter();
    pods.map(|((pod, target), age)| PodSeries { pod, target, age })
        .collect()
}

fn supplier(labels: &Labels) -> [Option<&String>; 4] {
    ["job", "instance", "pod", "id"].map(|label| labels.get(label))
}

fn target(labels: &Labels) -> ScrapeTarget {
    let [job, instance] = ["job", "instance"].map(|label| labels.get(label).cloned().unwrap_or_default());
    ScrapeTarget { job, instance }
}

/// Returns the pod that a series belongs to, if it is one of the target's. The namespace label may be absent.
fn own_pod(labels: &Labels) -> Option<&str> {
    let namespace = labels.get("namespace").map_or("", String::as_str);
    let pod = labels.get("pod")?;
    let ordinal = pod.strip_prefix(STATEFUL_SET)?.strip_prefix('-')?;
    let is_own = !ordinal.is_empty() && ordinal.bytes().all(|byte| byte.is_ascii_digit());
    (is_own && ["", NAMESPACE].contains(&namespace)).then_some(pod)
}

fn count(items: impl IntoIterator) -> u64 {
    items.into_iter().count() as u64
}
