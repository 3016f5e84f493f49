//! What stands behind a number: asked before a change of size (R1, R2, R2a).

use std::sync::Arc;

use autoscaler_core::coverage::ended::{self, Ends, may_just_have_ended};
use autoscaler_core::coverage::judge;
use autoscaler_core::{Coverage, Evidence, Failure, FailureClass, Quantity, Reading};
use futures::future;
use jiff::SignedDuration;
use tokio::time::Instant;

use super::Prometheus;
use crate::answer::{Answer, Indexed, Pick};
use crate::observer::RequestKind;
use crate::plan::{Leaf, PlannedQuery, QueryPlan};
use crate::probe::{OwnLabels, Probe, ProbeContext, matchers};

/// What is found behind one selector.
#[derive(Debug)]
struct Found {
    coverage: Coverage,
    /// Of series that have ended, where those count in full.
    ends: Option<Ends>,
    is_warned: bool,
}

impl Found {
    fn has_series(&self) -> bool {
        self.coverage.now > 0 || self.coverage.before > 0
    }
}

impl Prometheus {
    /// Probes the selectors behind a reading, and judges it (R1, R2). To be asked before a change of size. A reading
    /// that is no number, was probed, or cannot be, is returned as it is; a probe that fails is a failed reading, and one that
    /// fails only where it looks at the fill of a range a partial one.
    pub async fn probe(
        &self,
        query: &PlannedQuery,
        reading: Reading,
        context: &ProbeContext,
        deadline: Instant,
    ) -> Reading {
        let Some(plan) = query.plan().ok().filter(|_| reading.is_unprobed()) else {
            return reading;
        };
        let found = match Box::pin(self.found(query, plan, context, deadline)).await {
            Ok(found) => found,
            Err(failure) => return Reading::Failed(failure.of_the_probe()),
        };
        let is_warned = found.iter().any(|found| found.is_warned);
        let reading = if is_warned { reading.warned() } else { reading };
        let coverages: Vec<Coverage> = found.iter().map(|found| found.coverage.clone()).collect();
        let judged = judge(reading, &coverages, &context.expected());
        let living = Box::pin(self.without_ended(judged, query, (&plan.leaves, &found), context, deadline)).await;
        self.proven(living, false, query, deadline).await
    }

    /// A number with what it is without series that have ended (R2a). That a question about it fails changes nothing: a target that
    /// is too large does less harm than one that does not scale up.
    async fn without_ended(
        &self,
        reading: Reading,
        query: &PlannedQuery,
        (leaves, found): (&[Leaf], &[Found]),
        context: &ProbeContext,
        deadline: Instant,
    ) -> Reading {
        // Of a metric of every pod only those count that there are.
        if reading.value().is_none() || context.own_labels.is_some() {
            return reading;
        }
        let expected = context.expected();
        let silent = leaves.iter().zip(found).filter_map(|(leaf, found)| {
            let silence = found.ends.as_ref()?.silence()?;
            Some((&leaf.selector, silence))
        });
        let silences: Vec<_> = silent.collect();
        // Where some have ended, others may just have.
        let may_have_ended = found.iter().any(|Found { coverage, ends, .. }| {
            let may_just_have = || may_just_have_ended(coverage, &expected, context.have_replicas_come);
            ends.as_ref().is_some_and(|ends| ends.any(coverage) || may_just_have())
        });
        let longest = silences.iter().map(|(_, silence)| *silence).max();
        let Some(silence) = longest.filter(|_| may_have_ended) else {
            return reading;
        };
        let living = async |ago| self.number(query, query.living(&silences, ago)?, deadline).await;
        // As a pod is replaced, the old one may have ended and the new one not begun: then not at both times.
        match future::join3(living(SignedDuration::ZERO), living(silence), living(silence * 2)).await {
            (Some(living), one, other) => ended::without_ended(reading, living, one.max(other)),
            (None, ..) => reading,
        }
    }

    /// The number that a query answers with: 0 without series.
    async fn number(&self, query: &PlannedQuery, text: String, deadline: Instant) -> Option<Quantity> {
        let answer = self
            .ask_as(RequestKind::Probe, query, &text.into(), deadline)
            .await
            .ok()?;
        match answer.reading(Evidence::Probed) {
            Reading::Missing { .. } => Some(Quantity::ZERO),
            other => other.value(),
        }
    }

    /// What is found behind each selector.
    async fn found(
        &self,
        query: &PlannedQuery,
        plan: &QueryPlan,
        context: &ProbeContext,
        deadline: Instant,
    ) -> Result<Vec<Found>, Failure> {
        let requests = plan.leaves.iter().map(async |leaf| {
            let asking = Asking {
                prometheus: self,
                query,
                look_back: plan.look_back,
                context,
                deadline,
            };
            let Some(group) = Probe::group(query) else {
                let own = context.own_labels.as_ref().map(OwnLabels::matchers).unwrap_or_default();
                return Box::pin(asking.alone(leaf, &own)).await;
            };
            match asking.for_many(leaf, &group).await {
                // The rows of all are several times as many as their series.
                Err(failure) if failure.class == FailureClass::AnswerTooLarge => {
                    Box::pin(asking.alone(leaf, &[matchers(&group)])).await
                }
                found => found,
            }
        });
        future::try_join_all(requests).await
    }
}

/// One probe under way.
struct Asking<'a> {
    prometheus: &'a Prometheus,
    query: &'a PlannedQuery,
    look_back: SignedDuration,
    context: &'a ProbeContext,
    deadline: Instant,
}

impl Asking<'_> {
    /// For one autoscaler: the series that the first of these sets of matchers finds, or else all.
    async fn alone(&self, leaf: &Leaf, own: &[Vec<String>]) -> Result<Found, Failure> {
        let whole = leaf.alone();
        let narrowed = own.iter().map(|matchers| leaf.within(matchers)).chain([leaf.clone()]);
        for leaf in narrowed.filter(|leaf| *leaf != whole).collect::<Vec<_>>() {
            let found = self.behind(&leaf, None).await?;
            if found.has_series() {
                return Ok(found);
            }
        }
        // Series that carry the labels only in the answer (a join gives them) are judged as a whole.
        self.behind(&whole, None).await
    }

    /// The same by questions that all can share who pick by these labels.
    async fn for_many(&self, leaf: &Leaf, group: &Pick) -> Result<Found, Failure> {
        let all = Pick::default();
        for group in [group, &all] {
            let found = self.behind(leaf, Some(group)).await?;
            if found.has_series() {
                return Ok(found);
            }
        }
        self.behind(&leaf.alone(), Some(&all)).await
    }

    /// All questions about one selector, at once. Those that read whole ranges may fail alone.
    async fn behind(&self, leaf: &Leaf, group: Option<&Pick>) -> Result<Found, Failure> {
        let probe = Probe::new(leaf, self.look_back, self.context.own_pods.as_ref());
        let probe = match group {
            Some(group) => probe.for_many(group),
            None => probe,
        };
        let beside = async |text: Option<String>| Some(self.ask(text?.into(), group).await);
        let (answer, pods, filled, ends) = future::join4(
            self.ask(probe.text().into(), group),
            async { Some(self.ask_for_many(probe.pods_text()?.into()).await) },
            beside(probe.fill_text()),
            beside(probe.ends_text()),
        )
        .await;
        let (answer, pods) = (answer?, pods.transpose()?);
        let filled = filled
            .as_ref()
            .map(|filled| filled.as_deref().map_err(|failure| failure.class));
        if group.is_some() && matches!(filled, Some(Err(FailureClass::AnswerTooLarge))) {
            return Err(Failure::of(FailureClass::AnswerTooLarge));
        }
        let mut coverage = probe.coverage(&answer, filled)?;
        if let (Some(pods), Some(own), Some(group)) = (&pods, &self.context.own_pods, group) {
            coverage.own_pods = own.among(pods, group);
        }
        let mut answers = [
            Some(&*answer),
            pods.as_ref().map(|pods| &*pods.whole),
            filled.and_then(Result::ok),
        ]
        .into_iter()
        .flatten();
        Ok(Found {
            coverage,
            ends: ends.and_then(Result::ok).and_then(|ends| Probe::ends(&ends).ok()),
            is_warned: answers.any(|answer| answer.warned),
        })
    }

    async fn ask(&self, text: Arc<str>, group: Option<&Pick>) -> Result<Arc<Answer>, Failure> {
        match group {
            Some(group) => Ok(Arc::new(self.ask_for_many(text).await?.picked(group))),
            None => self.prometheus.ask(RequestKind::Probe, &text, self.deadline).await,
        }
    }

    async fn ask_for_many(&self, text: Arc<str>) -> Result<Arc<Indexed>, Failure> {
        self.prometheus
            .ask_for_many(RequestKind::Probe, self.query, &text, self.deadline)
            .await
    }
}
