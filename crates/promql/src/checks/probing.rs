//! Sends the probes that the data checks need for one query. Autoscalers that select their series from the same query
//! result share these probes (R30).

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use autoscaler_core::{Evidence, Failure, FailureClass, Measured, Reading, Replicas};
use futures::future::try_join;
use jiff::{SignedDuration, Timestamp};
use tokio::time::Instant;

use super::facts::{Current, PodSeries, Range, ScrapeTarget, Scrapes, WithoutRate};
use super::jobs::{current_jobs_text, job_names, other_jobs_text};
use super::probe::{Jobs, Namesakes, OwnPods, Probe, Row, Rows, per_pod_matchers, short_list_matcher};
use super::{HISTORY, KnownPods, ProbeContext, Store, Supplier};
use crate::budget::Charge;
use crate::observer::RequestKind;
use crate::plan::{Correction, Leaf, PlannedQuery, offset_text};
use crate::prometheus::Prometheus;
use crate::response::{Answer, OwnSeries, Pick, QueryResult, Value};

/// The period that a new probe reads to complete a reused response: that response's maximum age, plus five minutes for
/// late samples.
const RECENT: SignedDuration = SignedDuration::from_mins(10);

/// The longest time for which autoscalers share the response about which scrape targets of large jobs are down.
const LARGE_JOBS_AGE: SignedDuration = SignedDuration::from_secs(15);

/// The probes of one query at one evaluation.
pub(super) struct Probes<'a> {
    prometheus: &'a Prometheus,
    query: &'a PlannedQuery,
    context: &'a ProbeContext,
    own_pods: Option<OwnPods<'a>>,
    /// The pods to read from a corrected query, for a metric with `perPod`.
    own_series: Option<OwnSeries<'a>>,
    deadline: Instant,
    is_warned: AtomicBool,
    /// The memory of the responses. It stands for the facts that the checks keep from them, too.
    charge: Mutex<Charge>,
}

/// The series of one selector that concern the target.
#[derive(Clone)]
pub(super) struct Scope {
    leaf: Leaf,
    /// The label values that select this autoscaler's results from a shared probe.
    group: Option<Pick>,
    jobs: Jobs,
    /// The number of series with enough samples for a rate, if the first probe has already returned it.
    with_rate: Option<u64>,
}

impl<'a> Probes<'a> {
    pub(super) fn new(
        prometheus: &'a Prometheus,
        query: &'a PlannedQuery,
        context: &'a ProbeContext,
        own_series: Option<OwnSeries<'a>>,
        deadline: Instant,
    ) -> Self {
        Self {
            prometheus,
            query,
            context,
            own_pods: OwnPods::new(context),
            own_series,
            deadline,
            is_warned: AtomicBool::new(false),
            charge: Mutex::new(prometheus.charge()),
        }
    }

    /// Marks the reading as incomplete if the response to any probe had a warning, because an incomplete probe cannot
    /// show that the data is complete (R3).
    pub(super) fn with_warnings(&self, mut checked: Measured) -> Measured {
        if self.is_warned.load(Ordering::Relaxed) {
            checked.warn();
        }
        checked
    }

    /// Returns the variants of a selector to probe, narrowest first. A narrow variant may match nothing, because the
    /// series may get the filtered labels only from a join. The next variant is then tried.
    fn scopes(&self, leaf: &Leaf) -> Vec<(Leaf, Option<Pick>)> {
        let mut scopes = if let Some(group) = Probe::group(self.query) {
            vec![(leaf.clone(), Some(group)), (leaf.clone(), Some(Pick::default()))]
        } else {
            let narrowed = per_pod_matchers(self.context).into_iter();
            let narrowed = narrowed.map(|matchers| leaf.within(&matchers));
            narrowed.chain([leaf.clone()]).map(|leaf| (leaf, None)).collect()
        };
        scopes.push((leaf.alone(), self.query.pick().map(|_| Pick::default())));
        scopes.dedup();
        scopes
    }

    fn probe<'b>(&'b self, scope: &'b Scope) -> Probe<'b> {
        Probe {
            leaf: &scope.leaf,
            look_back: self.query.look_back(),
            own_pods: self.own_pods.as_ref(),
            jobs: &scope.jobs,
            group: scope.group.as_ref(),
        }
    }

    /// Sends a probe for the series in `scope`, and returns the results that concern the target.
    async fn fetch(&self, scope: &Scope, text: impl Fn(Probe<'_>) -> Option<String>) -> Result<Arc<Answer>, Failure> {
        self.fetch_as(RequestKind::Probe, scope, text).await
    }

    async fn fetch_as(
        &self,
        kind: RequestKind,
        scope: &Scope,
        text: impl Fn(Probe<'_>) -> Option<String>,
    ) -> Result<Arc<Answer>, Failure> {
        let text_of = |probe: Probe<'_>| text(probe).map(Arc::from).ok_or(Failure::of(FailureClass::Internal));
        let Some(group) = &scope.group else {
            return self.send(kind, &text_of(self.probe(scope))?).await;
        };
        let shared = text_of(self.probe(scope))?;
        let pending = self.prometheus.fetch_shared(kind, self.query, &shared, self.deadline);
        match pending.await {
            Ok(response) => self.keep(Arc::new(response.picked_with(group, &Probe::ungrouped_rows()))),
            // A shared probe has several results for each series, so its response can exceed the size limit. Then probe
            // only this autoscaler's series.
            Err(failure) if failure.class == FailureClass::AnswerTooLarge => {
                self.send(kind, &text_of(self.probe(&scope.unshared()))?).await
            }
            Err(failure) => Err(failure),
        }
    }

    /// Probes the `present`, and the `past` within [`HISTORY`]. The response about the past may be reused, so a new
    /// probe also reads the past within [`RECENT`]. Then no change rests on old facts (R1).
    async fn fetch_with_past(
        &self,
        scope: &Scope,
        present: impl Fn(Probe<'_>) -> Option<String>,
        past: impl Fn(Probe<'_>, SignedDuration) -> Option<String>,
    ) -> Result<Vec<Arc<Answer>>, Failure> {
        let new = self.fetch(scope, |probe| {
            let rows: Vec<String> = present(probe).into_iter().chain(past(probe, RECENT)).collect();
            Some(rows.join(" or "))
        });
        let past = self.fetch_as(RequestKind::PastProbe, scope, |probe| past(probe, HISTORY));
        // Boxed, because thousands of evaluations may wait for probes, and most need none of the past.
        let (new, past) = Box::pin(try_join(new, past)).await?;
        Ok(vec![new, past])
    }

    /// Returns the jobs that had series within [`HISTORY`], as of some minutes ago. It asks for the current jobs first,
    /// so that the source need not read hours of their series.
    async fn past_jobs(&self, leaf: &Leaf) -> Result<BTreeSet<String>, Failure> {
        let response = self
            .send(RequestKind::PastProbe, &current_jobs_text(leaf).into())
            .await?;
        let mut names = job_names(&Rows::new(&response)?);
        if let Some(text) = other_jobs_text(leaf, &names, HISTORY) {
            let response = self.send(RequestKind::PastProbe, &text.into()).await?;
            names.extend(job_names(&Rows::new(&response)?));
        }
        Ok(names)
    }

    /// Probes the current series of one variant of a selector. With `counts_rates`, the same request also counts the
    /// series that have a rate.
    async fn current_of(
        &self,
        leaf: Leaf,
        group: Option<Pick>,
        counts_rates: bool,
    ) -> Result<(Scope, Current), Failure> {
        let names = self.past_jobs(&leaf).await?;
        let mut scope = Scope {
            leaf,
            group,
            jobs: self.prometheus.count_targets(names, self.deadline).await?,
            with_rate: None,
        };
        let text = |probe: Probe<'_>| {
            let mut rows = vec![probe.current_text()];
            rows.extend(other_jobs_text(probe.leaf, &probe.jobs.names, RECENT));
            if counts_rates {
                rows.extend(probe.with_rate_text());
            }
            Some(rows.join(" or "))
        };
        let mut responses = vec![self.fetch(&scope, text).await?];
        // The list of jobs is some minutes old, and no change may rest on old facts (R1).
        let new_jobs = job_names(&Rows::of_all(&responses)?);
        if !new_jobs.is_empty() {
            let names = &scope.jobs.names | &new_jobs;
            scope.jobs = self.prometheus.count_targets(names, self.deadline).await?;
            responses = vec![self.fetch(&scope, text).await?];
        }
        if scope.jobs.has_many_targets {
            let current = self.probe(&scope).current(&Rows::of_all(&responses)?)?;
            responses.extend(self.down_in_large_jobs(&scope, &current).await?);
        }
        let rows = Rows::of_all(&responses)?;
        if counts_rates {
            scope.with_rate = Some(rows.count("with_rate")?);
        }
        let mut current = self.probe(&scope).current(&rows)?;
        self.confirm_down(&scope, &mut current).await?;
        let doubtful = &(&current.down - &current.without_backend) & &Probe::with_healthy_namesake(&rows);
        if !doubtful.is_empty() {
            let scraped = Box::pin(self.scraped_among(&scope, &doubtful)).await?;
            current.down = &current.down - &scraped;
        }
        Ok((scope, current))
    }

    /// Probes which scrape targets of large jobs are down, once in an interval for all autoscalers. If the selector has
    /// lost or gained a supplier, also probes its own scrape targets now.
    async fn down_in_large_jobs(&self, scope: &Scope, current: &Current) -> Result<Vec<Arc<Answer>>, Failure> {
        let text = self.probe(scope).down_text().into();
        let max_age = self.context.interval.min(LARGE_JOBS_AGE).unsigned_abs();
        let shared = self.prometheus.fetch_recent(&text, max_age, self.deadline).await?;
        let mut responses = vec![self.noting_warnings(shared)];
        if current.suppliers != current.suppliers_before {
            let own = self.with_own_targets(scope.clone()).await?;
            if !own.jobs.has_many_targets {
                responses.push(self.fetch(&own, |probe| Some(probe.down_text())).await?);
            }
        }
        Ok(responses)
    }

    /// Confines `up` in large jobs to the scrape targets that had series within the lookback, if they can be listed.
    async fn with_own_targets(&self, mut scope: Scope) -> Result<Scope, Failure> {
        if scope.jobs.has_many_targets {
            let response = self.fetch(&scope, |probe| Some(probe.targets_text())).await?;
            let rows = Rows::new(&response)?;
            let instances = rows.named("targets").map(|row| row.label("instance"));
            if let Some(matcher) = short_list_matcher("instance", "=~", instances) {
                scope = scope.unshared();
                scope.jobs.matcher = Some(matcher);
                scope.jobs.has_many_targets = false;
            }
        }
        Ok(scope)
    }

    /// Keeps only those scrape targets in `current` that are down and had series in `scope`.
    async fn confirm_down(&self, scope: &Scope, current: &mut Current) -> Result<(), Failure> {
        if current.down.is_empty() {
            return Ok(());
        }
        let filter = Probe::matchers_for(&current.down);
        let has = |probe: Probe<'_>| Some(probe.has_series_text(&filter));
        let had = |probe: Probe<'_>, span| Some(probe.had_series_text(&filter, &BTreeSet::new(), span));
        let responses = self.fetch_with_past(scope, has, had).await?;
        Probe::confirm_down(current, &Rows::of_all(&responses)?);
        Ok(())
    }

    /// Returns those of `targets` whose series in `scope` come from a namesake that is up.
    async fn scraped_among(
        &self,
        scope: &Scope,
        targets: &BTreeSet<ScrapeTarget>,
    ) -> Result<BTreeSet<ScrapeTarget>, Failure> {
        let filter = Probe::matchers_for(targets);
        let text = self.probe(scope).namesakes_text(&filter).into();
        let response = self.send(RequestKind::Probe, &text).await?;
        let up = Rows::new(&response)?;
        let namesakes = Namesakes::new(&up);
        let had = |probe: Probe<'_>, span| Some(probe.had_series_text(&filter, &namesakes.labels, span));
        let responses = self.fetch_with_past(scope, |_| None, had).await?;
        Ok(&namesakes.scraped(&Rows::of_all(&responses)?) & targets)
    }

    async fn send(&self, kind: RequestKind, text: &Arc<str>) -> Result<Arc<Answer>, Failure> {
        self.keep(self.prometheus.fetch(kind, text, self.deadline).await?)
    }

    /// Charges a response to the budget until the checks end.
    fn keep(&self, response: Arc<Answer>) -> Result<Arc<Answer>, Failure> {
        let mut charge = self.charge.lock().unwrap_or_else(PoisonError::into_inner);
        charge.add(response.size())?;
        Ok(self.noting_warnings(response))
    }

    fn noting_warnings(&self, response: Arc<Answer>) -> Arc<Answer> {
        self.is_warned.fetch_or(response.warned, Ordering::Relaxed);
        response
    }
}

impl Store for Probes<'_> {
    type Scope = Scope;

    async fn current(&self, leaf: &Leaf, reading: &Reading) -> Result<(Scope, Current), Failure> {
        let mut scopes = self.scopes(leaf).into_iter().peekable();
        // An empty result is checked at every evaluation, so this probe also counts the rates, which saves a request.
        let is_empty = reading.value().is_none();
        loop {
            let (leaf, group) = scopes.next().expect("a selector has a scope");
            let (scope, current) = Box::pin(self.current_of(leaf, group, is_empty)).await?;
            // If the reading has no value, do not try a wider selector: it would only find the series of other
            // autoscalers.
            let is_final = is_empty && self.context.per_pod.is_none();
            if current.has_any() || is_final || scopes.peek().is_none() {
                return Ok((scope, current));
            }
        }
    }

    async fn range(&self, scope: &Scope, delay: SignedDuration) -> Result<Range, Failure> {
        let response = self
            .fetch(&scope.delayed(delay), |probe| Some(probe.range_text()))
            .await?;
        Probe::range(&response)
    }

    async fn series_with_rate(&self, scope: &Scope) -> Result<u64, Failure> {
        if let Some(known) = scope.with_rate {
            return Ok(known);
        }
        Rows::new(&*self.fetch(scope, |probe| probe.with_rate_text()).await?)?.count("with_rate")
    }

    async fn without_rate(&self, scope: &Scope) -> Result<WithoutRate, Failure> {
        let pod_label = self.context.per_pod.as_ref().map(|labels| labels.pod.as_str());
        let response = self.fetch(scope, |probe| probe.without_rate_text(pod_label)).await?;
        let rows = Rows::new(&response)?;
        Ok(WithoutRate {
            recent: rows.count("recent")?,
            interval: rows.age("interval")?,
        })
    }

    async fn resumed(&self, scope: &Scope, delay: SignedDuration) -> Result<u64, Failure> {
        if self.probe(scope).resumed_text().is_none() {
            return Ok(0);
        }
        let scope = self.with_own_targets(scope.delayed(delay)).await?;
        let response = self.fetch(&scope, |probe| probe.resumed_text()).await?;
        Rows::new(&response)?.count("resumed")
    }

    async fn is_replaced(&self, scope: &Scope, delay: SignedDuration, parts: i32) -> Result<bool, Failure> {
        let response = self
            .fetch(&scope.delayed(delay), |probe| probe.replaced_text(parts))
            .await?;
        Ok(Rows::new(&response)?.count("replaced")? > 0)
    }

    async fn new_suppliers(&self, scope: &Scope, within: SignedDuration) -> Result<u64, Failure> {
        let response = self
            .fetch(scope, |probe| Some(probe.new_suppliers_text(within)))
            .await?;
        Rows::new(&response)?.count("new")
    }

    async fn restarted(&self, scope: &Scope, within: SignedDuration) -> Result<u64, Failure> {
        let response = self.fetch(scope, |probe| Some(probe.restarted_text(within))).await?;
        Rows::new(&response)?.count("restarted")
    }

    async fn supplier(&self, scope: &Scope, mut pods: KnownPods<'_>) -> Result<Supplier, Failure> {
        // Only a scrape target is one process. Pods that push their series may all give the same `instance`.
        if !scope.jobs.names.is_subset(&scope.jobs.scraped) {
            pods.peak_ready = Replicas::ZERO;
        }
        let scope = scope.unshared();
        let mut responses = Vec::new();
        let mut supplier = Supplier::Unknown;
        // The recent series usually decide, and the others cost more to read.
        for (kind, span) in [(RequestKind::Probe, RECENT), (RequestKind::PastProbe, HISTORY)] {
            responses.push(self.fetch_as(kind, &scope, |probe| probe.suppliers_text(span)).await?);
            let series: Vec<_> = Rows::of_all(&responses)?.named("series").map(Row::series).collect();
            supplier = pods.supplier(&series);
            if supplier != Supplier::Other {
                break;
            }
        }
        Ok(supplier)
    }

    async fn relayed_pods(
        &self,
        scope: &Scope,
        targets: &BTreeSet<ScrapeTarget>,
    ) -> Result<Option<BTreeSet<String>>, Failure> {
        let filter = Probe::matchers_for(targets);
        let had = |probe: Probe<'_>, span| probe.relayed_text(&filter, span);
        let responses = self.fetch_with_past(scope, |_| None, had).await?;
        let Some(pods) = self.probe(scope).relayed(&Rows::of_all(&responses)?, targets) else {
            return Ok(None);
        };
        let text = |probe: Probe<'_>| probe.shared_pods_text(&filter);
        let response = self.fetch_as(RequestKind::PastProbe, &scope.unshared(), text).await?;
        Ok((Rows::new(&response)?.count("shared")? == 0).then_some(pods))
    }

    async fn is_steady(&self, scope: &Scope, delay: SignedDuration) -> Result<bool, Failure> {
        let scope = self.with_own_targets(scope.delayed(delay)).await?;
        let response = self.fetch(&scope, |probe| Some(probe.steady_text())).await?;
        Ok(Rows::new(&response)?.count("steady")? > 0)
    }

    async fn newest_in_range(&self, scope: &Scope) -> Result<Option<SignedDuration>, Failure> {
        Rows::new(&*self.fetch(scope, |probe| probe.newest_in_range_text()).await?)?.age("newest")
    }

    async fn past_pods(&self, scope: &Scope) -> Result<Vec<PodSeries>, Failure> {
        let responses = self
            .fetch_with_past(scope, |_| None, |probe, span| probe.past_pods_text(span))
            .await?;
        self.probe(scope).past_pods(&Rows::of_all(&responses)?)
    }

    async fn scrapes(&self, scope: &Scope) -> Result<Scrapes, Failure> {
        if self.own_pods.is_none() {
            return Ok(Scrapes::default());
        }
        let unshared = scope.unshared();
        let known = |probe: Probe<'_>, span| probe.known_scrapes_text(span);
        let mut responses = self
            .fetch_with_past(&unshared, |probe| probe.scrapes_text(), known)
            .await?;
        let (probe, replicas) = (self.probe(scope), self.context.workload.replicas.get() as usize);
        if probe.may_have_strangers(&Rows::of_all(&responses)?, replicas) {
            let values = |probe: Probe<'_>, span| Some(probe.selected_values_text(span));
            responses.extend(self.fetch_with_past(&unshared, |_| None, values).await?);
        }
        probe.scrapes(&Rows::of_all(&responses)?, replicas)
    }

    async fn last_sample(&self, scope: &Scope, target: &ScrapeTarget) -> Option<Timestamp> {
        let past = |probe: Probe<'_>, span| Some(probe.last_sample_text(target, span));
        let responses = self.fetch_with_past(scope, |_| None, past).await.ok()?;
        self.probe(scope).last_sample(&Rows::of_all(&responses).ok()?)
    }

    async fn corrected(&self, correction: &Correction<'_>) -> Result<QueryResult, Failure> {
        let unwritten =
            || Failure::of(FailureClass::Internal).because("the operator cannot rewrite the query for late samples");
        let mut text = self.query.corrected(correction).ok_or_else(unwritten)?;
        if text == self.query.text() {
            // Otherwise a shared query would get its own cached response. The query may end with a comment.
            text = format!("({text}\n)");
        }
        let (text, own) = (text.into(), self.own_series);
        let pending = self
            .prometheus
            .fetch_picked(RequestKind::Probe, self.query, &text, own, self.deadline);
        Ok(self.noting_warnings(pending.await?).result(own, Evidence::Probed))
    }

    fn has_responded_for(&self, look_back: SignedDuration) -> bool {
        let health = self.prometheus.health();
        health.has_responded_for(look_back, Instant::now())
    }

    fn was_down_within(&self, look_back: SignedDuration) -> bool {
        self.prometheus.health().was_down_within(look_back, Instant::now())
    }

    async fn has_scrape_targets(&self, look_back: SignedDuration) -> Result<bool, Failure> {
        // One scrape target is proof enough, and the source may have many.
        let one = self.prometheus.any_target(self.deadline).await;
        for matchers in one.into_iter().chain([String::new()]) {
            let text = format!("count(up{matchers}) and count(up{matchers}{})", offset_text(look_back)).into();
            let response = self.send(RequestKind::Proof, &text).await?;
            if matches!(&response.value, Value::Vector(series) if !series.is_empty()) {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

impl Scope {
    /// Returns the same series for a probe whose text is specific to the target, and so cannot be shared.
    fn unshared(&self) -> Self {
        let picked = self.group.as_ref().map_or_default(Pick::matchers);
        Self {
            leaf: self.leaf.within(&picked),
            group: None,
            ..self.clone()
        }
    }

    fn delayed(&self, delay: SignedDuration) -> Self {
        Self {
            leaf: self.leaf.delayed(delay),
            with_rate: None,
            ..self.clone()
        }
    }
}
