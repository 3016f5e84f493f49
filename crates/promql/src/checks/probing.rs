//! Sends the probes that the data checks need for one query. Autoscalers that select their series from the same query
//! result share these probes (R30).

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use autoscaler_core::{Evidence, Failure, FailureClass, Reading};
use futures::future::try_join;
use jiff::{SignedDuration, Timestamp};
use tokio::time::Instant;

use super::facts::{Current, PodSeries, Range, ScrapeTarget, Scrapes, WithoutRate};
use super::probe::{OwnPods, Probe, Rows, matchers, per_pod_matchers};
use super::{Checked, HISTORY, ProbeContext, Store};
use crate::observer::RequestKind;
use crate::plan::{Correction, Leaf, PlannedQuery, offset_text};
use crate::prometheus::Prometheus;
use crate::response::{Answer, OwnSeries, Pick, QueryResult, Value};

/// The period that a new probe reads to complete a reused response: that response's maximum age, plus five minutes for
/// late samples.
const RECENT: SignedDuration = SignedDuration::from_mins(10);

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
}

/// The series of one selector that concern the target.
pub(super) struct Scope {
    leaf: Leaf,
    /// The label values that select this autoscaler's results from a shared probe.
    group: Option<Pick>,
    /// The pods that had series in the last hours, if the first probe has already returned them.
    past_pods: Option<Vec<PodSeries>>,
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
        }
    }

    /// Marks the reading as incomplete if the response to any probe had a warning, because an incomplete probe cannot
    /// show that the data is complete (R3).
    pub(super) fn with_warnings(&self, mut checked: Checked) -> Checked {
        if self.is_warned.load(Ordering::Relaxed) {
            if let Reading::Missing { source_proven } | Reading::NotANumber { source_proven } = &mut checked.reading {
                *source_proven = false;
            }
            checked.reading = checked.reading.warned();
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

    fn probe<'b>(&'b self, leaf: &'b Leaf, group: Option<&'b Pick>) -> Probe<'b> {
        Probe {
            leaf,
            look_back: self.query.look_back(),
            own_pods: self.own_pods.as_ref(),
            group,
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
        let Scope { leaf, group, .. } = scope;
        let text_of = |probe| text(probe).map(Arc::from).ok_or(Failure::of(FailureClass::Internal));
        let Some(group) = group else {
            return self.send(kind, &text_of(self.probe(leaf, None))?).await;
        };
        let shared = text_of(self.probe(leaf, Some(group)))?;
        let pending = self.prometheus.fetch_shared(kind, self.query, &shared, self.deadline);
        match pending.await {
            Ok(response) => Ok(self.noting_warnings(Arc::new(response.picked_with(group, &Probe::ungrouped_rows())))),
            // A shared probe has several results for each series, so its response can exceed the size limit. Then probe
            // only this autoscaler's series.
            Err(failure) if failure.class == FailureClass::AnswerTooLarge => {
                let own = leaf.within(&matchers(group));
                self.send(kind, &text_of(self.probe(&own, None))?).await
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

    /// Keeps only those scrape targets in `current` that are down and had series in `scope`.
    async fn confirm_down(&self, scope: &Scope, current: &mut Current) -> Result<(), Failure> {
        if current.down.is_empty() {
            return Ok(());
        }
        let filter = Probe::matchers_for(&current.down);
        let has = |probe: Probe<'_>| Some(probe.has_series_text(&filter));
        let had = |probe: Probe<'_>, span| Some(probe.had_series_text(&filter, span));
        let responses = self.fetch_with_past(scope, has, had).await?;
        Probe::confirm_down(current, &Rows::of_all(&responses)?);
        Ok(())
    }

    async fn send(&self, kind: RequestKind, text: &Arc<str>) -> Result<Arc<Answer>, Failure> {
        Ok(self.noting_warnings(self.prometheus.fetch(kind, text, self.deadline).await?))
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
        // A missing result is checked at every evaluation. To save requests, this probe also returns the pods that had
        // series earlier, and counts the series that have a rate.
        let is_empty = reading.value().is_none();
        let is_missing = matches!(reading, Reading::Missing { .. });
        loop {
            let (leaf, group) = scopes.next().expect("a selector has a scope");
            let mut scope = Scope::new(leaf, group);
            let present = |probe: Probe<'_>| match probe.with_rate_text() {
                Some(with_rate) if is_empty => Some(format!("{} or {with_rate}", probe.current_text())),
                _ => Some(probe.current_text()),
            };
            let responses = if is_missing {
                let past = |probe: Probe<'_>, span| Some(probe.ended_text(span));
                self.fetch_with_past(&scope, present, past).await?
            } else {
                vec![self.fetch(&scope, present).await?]
            };
            let (probe, rows) = (self.probe(&scope.leaf, scope.group.as_ref()), Rows::of_all(&responses)?);
            let mut current = probe.current(&rows)?;
            self.confirm_down(&scope, &mut current).await?;
            // If the reading has no value, do not try a wider selector: it would only find the series of other
            // autoscalers.
            let is_final = is_empty && self.context.per_pod.is_none();
            if current.has_any() || is_final || scopes.peek().is_none() {
                if is_missing {
                    scope.past_pods = Some(probe.past_pods(&rows)?);
                }
                if is_empty {
                    scope.with_rate = Some(rows.count("with_rate")?);
                }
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
        let response = self.fetch(scope, |probe| probe.without_rate_text()).await?;
        let rows = Rows::new(&response)?;
        Ok(WithoutRate {
            recent: rows.count("recent")?,
            interval: rows.age("interval")?,
        })
    }

    async fn resumed(&self, scope: &Scope, delay: SignedDuration) -> Result<u64, Failure> {
        if self.probe(&scope.leaf, None).resumed_text().is_none() {
            return Ok(0);
        }
        let response = self.fetch(&scope.delayed(delay), |probe| probe.resumed_text()).await?;
        Rows::new(&response)?.count("resumed")
    }

    async fn is_replaced(&self, scope: &Scope, delay: SignedDuration, parts: i32) -> Result<bool, Failure> {
        let response = self
            .fetch(&scope.delayed(delay), |probe| probe.replaced_text(parts))
            .await?;
        Ok(Rows::new(&response)?.count("replaced")? > 0)
    }

    async fn new_suppliers(&self, scope: &Scope) -> Result<u64, Failure> {
        Rows::new(&*self.fetch(scope, |probe| Some(probe.new_suppliers_text())).await?)?.count("new")
    }

    async fn may_be_own(&self, scope: &Scope) -> Result<bool, Failure> {
        if self.own_pods.is_none() {
            return Ok(true);
        }
        // The recent series usually decide, and the others cost more to read.
        let scope = scope.unshared();
        for (kind, span) in [(RequestKind::Probe, RECENT), (RequestKind::PastProbe, HISTORY)] {
            let response = self.fetch_as(kind, &scope, |probe| probe.maybe_own_text(span)).await?;
            if Rows::new(&response)?.count("maybe_own")? > 0 {
                return Ok(true);
            }
        }
        Ok(false)
    }

    async fn is_steady(&self, scope: &Scope, delay: SignedDuration) -> Result<bool, Failure> {
        let response = self
            .fetch(&scope.delayed(delay), |probe| Some(probe.steady_text()))
            .await?;
        Ok(Rows::new(&response)?.count("steady")? > 0)
    }

    async fn newest_in_range(&self, scope: &Scope) -> Result<Option<SignedDuration>, Failure> {
        Rows::new(&*self.fetch(scope, |probe| probe.newest_in_range_text()).await?)?.age("newest")
    }

    async fn past_pods(&self, scope: &Scope) -> Result<Vec<PodSeries>, Failure> {
        if let Some(known) = &scope.past_pods {
            return Ok(known.clone());
        }
        let responses = self
            .fetch_with_past(scope, |_| None, |probe, span| probe.past_pods_text(span))
            .await?;
        self.probe(&scope.leaf, scope.group.as_ref())
            .past_pods(&Rows::of_all(&responses)?)
    }

    async fn scrapes(&self, scope: &Scope) -> Result<Scrapes, Failure> {
        if self.own_pods.is_none() {
            return Ok(Scrapes::default());
        }
        let unshared = Scope::new(scope.leaf.clone(), None);
        let known = |probe: Probe<'_>, span| probe.known_scrapes_text(span);
        let responses = self
            .fetch_with_past(&unshared, |probe| probe.scrapes_text(), known)
            .await?;
        Ok(self.probe(&scope.leaf, None).scrapes(&Rows::of_all(&responses)?))
    }

    async fn last_sample(&self, scope: &Scope, target: &ScrapeTarget) -> Option<Timestamp> {
        let past = |probe: Probe<'_>, span| Some(probe.last_sample_text(target, span));
        let responses = self.fetch_with_past(scope, |_| None, past).await.ok()?;
        self.probe(&scope.leaf, None)
            .last_sample(&Rows::of_all(&responses).ok()?)
    }

    async fn corrected(&self, correction: &Correction<'_>) -> Result<QueryResult, Failure> {
        let unwritten =
            || Failure::of(FailureClass::Internal).because("the operator cannot rewrite the query for late samples");
        let (text, own) = (
            self.query.corrected(correction).ok_or_else(unwritten)?.into(),
            self.own_series,
        );
        let pending = self
            .prometheus
            .fetch_picked(RequestKind::Probe, self.query, &text, own, self.deadline);
        Ok(self.noting_warnings(pending.await?).result(own, Evidence::Probed))
    }

    fn has_responded_for(&self, look_back: SignedDuration) -> bool {
        let health = self.prometheus.health();
        health.has_responded_for(look_back, Instant::now())
    }

    async fn has_scrape_targets(&self, look_back: SignedDuration) -> Result<bool, Failure> {
        let text = format!("count(up) and count(up{})", offset_text(look_back)).into();
        let response = self.send(RequestKind::Proof, &text).await?;
        Ok(matches!(&response.value, Value::Vector(series) if !series.is_empty()))
    }
}

impl Scope {
    const fn new(leaf: Leaf, group: Option<Pick>) -> Self {
        Self {
            leaf,
            group,
            past_pods: None,
            with_rate: None,
        }
    }

    /// Returns the same series for a probe that names the target's pods, and so cannot be shared.
    fn unshared(&self) -> Self {
        let picked = self.group.as_ref().map(matchers).unwrap_or_default();
        Self::new(self.leaf.within(&picked), None)
    }

    fn delayed(&self, delay: SignedDuration) -> Self {
        Self::new(self.leaf.delayed(delay), self.group.clone())
    }
}
