//! Reads each metric, computes its proposal, and merges the proposals to the largest (R1 to R11).

use std::borrow::Cow;

use jiff::{SignedDuration, Timestamp};

use super::sleep::{propose_from_zero, propose_one};
use super::{Metric, Pipeline};
use crate::decision::{Asked, Floor, MetricStep, Part, Proposal};
use crate::history::Gap;
use crate::per_pod::{Pod, PodCounts, PodMetric, PodMetricError, PodProposal, treat_leaver_as_ready};
use crate::reading::ReadingClass;
use crate::{
    Cause, Evidence, Failure, FailureClass, Finding, Limit, LimitCause, Measured, MetricPolicy, Quantity, Reading,
    Replicas, WhenMissing,
};

/// The combined recommendation of all metrics.
pub(super) struct Merged {
    /// The largest proposal, or none if no metric made one.
    pub(super) proposal: Option<Replicas>,
    /// Whether the target may scale down. That requires a proposal, and Fresh readings from all metrics that are not
    /// ignored.
    pub(super) may_scale_down: bool,
}

/// A metric's reading and, for a per-pod metric, the result of evaluating its pods.
struct EvaluatedMetric {
    reading: Reading,
    proposal: Option<Proposal>,
    pods: Option<PodCounts>,
    /// The time until which a scale-down must wait for newer samples.
    lags_until: Option<Timestamp>,
}

impl EvaluatedMetric {
    fn only(reading: Reading) -> Self {
        Self {
            reading,
            proposal: None,
            pods: None,
            lags_until: None,
        }
    }
}

impl Pipeline<'_> {
    pub(super) fn read_and_merge(&mut self) -> Merged {
        if self.policy.metrics.is_empty() {
            self.forget_metrics();
            return Merged {
                proposal: Some(self.propose_without_metrics()),
                may_scale_down: true,
            };
        }
        let mut steps: Vec<MetricStep> = self.metrics().map(|metric| self.read_one(metric)).collect();
        if !self.history.sleep.is_asleep() {
            self.limit_latencies(&mut steps);
        }
        let names = |name: &String| self.policy.metrics.iter().any(|metric| metric.name == *name);
        self.history.not_fresh_since.retain(|name, _| names(name));
        self.history.gaps.retain(|name, _| names(name));

        let mut best = None;
        for (index, step) in steps.iter_mut().enumerate() {
            let Some(proposal) = self.with_forecast(step) else {
                continue;
            };
            // On a tie, the first metric in the spec wins, unless the summary of a later one explains more.
            let explains_more = step.queue.is_some() || step.is_outdated_latency();
            if best.is_none_or(|(_, most)| proposal > most || proposal == most && explains_more) {
                best = Some((index, proposal));
            }
        }
        let blocker = steps.iter().find_map(blocker_of);
        let has_counted_metric = steps.iter().any(|step| step.part != Part::Ignored);
        self.trail.metrics = steps;
        let proposal = match best {
            Some((winner, proposal)) => {
                self.end_fallback();
                let proposal = self.cap(proposal);
                self.trail.asked = Asked::Merged { winner, proposal };
                Some(self.hold_if_blocked(proposal, blocker.as_ref()))
            }
            None => self.propose_while_unread(has_counted_metric),
        };
        Merged {
            proposal,
            may_scale_down: blocker.is_none() && proposal.is_some(),
        }
    }

    /// Ignores the metrics, as while a schedule switches the target off. Its pods then export no series, and that must
    /// not count as an outage.
    pub(super) fn forget_metrics(&mut self) {
        self.history.unread_since = None;
        self.history.not_fresh_since.clear();
        self.history.estimated_since.clear();
    }

    fn read_one(&mut self, metric: Metric<'_>) -> MetricStep {
        let Metric { policy, measured, .. } = metric;
        let is_asleep = self.history.sleep.is_asleep();
        let unread = Reading::Missing { source_proven: false };
        let mut step = MetricStep::new(policy.name.clone(), unread, policy.target, Part::Ignored);
        step.forecast = measured.forecast;
        step.queue = metric.queue.copied().map(Box::new);
        if is_asleep && policy.target.is_some_and(|target| target.activation().is_none()) {
            // The metric needs pods.
            self.history.not_fresh_since.remove(&policy.name);
        } else {
            let evaluated = self.evaluate_metric(metric);
            if let Some(until) = evaluated.lags_until {
                self.lagging.insert(policy.name.clone(), until);
            }
            (step.reading, step.pods) = (evaluated.reading, evaluated.pods);
            // This comes first, because it needs the gap as the previous evaluation left it.
            let (load, part) = self.load_of(metric, &step.reading);
            step.part = part;
            self.note_gap(metric, &step.reading);
            step.proposal = match (policy.target, load) {
                (Some(target), _) if is_asleep && measured.is_infinite => Some(propose_one(target)),
                (Some(target), Some(load)) if is_asleep => Some(propose_from_zero(target, load)),
                (Some(target), Some(load)) => {
                    let of_total = || self.propose_for(metric, target, load, &step.reading);
                    Some(evaluated.proposal.unwrap_or_else(of_total))
                }
                (None, _) | (_, None) => None,
            };
        }
        let causes = measured.causes.iter();
        let effective = causes.filter(|cause| is_asleep || !self.is_ineffective_correction(cause, metric, &step));
        step.findings = effective.cloned().map(Finding::new).collect();
        step
    }

    /// Returns a metric's reading and, for a per-pod metric, its proposal. The reading is Missing if no relevant pod has
    /// a sample.
    fn evaluate_metric(&self, Metric { policy, measured, .. }: Metric<'_>) -> EvaluatedMetric {
        let reading = measured.reading.clone();
        let (Some(samples), Some(target)) = (&measured.samples, policy.target) else {
            return EvaluatedMetric::only(reading);
        };
        let failed = |class| EvaluatedMetric::only(Reading::Failed(Failure::of(class)));
        let is_missing = matches!(reading, Reading::Missing { .. });
        let pods = measured.pods.as_ref().or(self.observation.pods.as_ref());
        let pods = match pods {
            Some(pods) if is_missing || reading.value().is_some() => pods,
            None if reading.value().is_some() => return failed(FailureClass::PodsUnknown),
            Some(_) | None => return EvaluatedMetric::only(reading),
        };
        let mut pods = with_fading_as_young(measured, pods);
        let mut samples = Cow::Borrowed(samples);
        if let Some(leaver) = &self.observation.leaver
            && !is_missing
        {
            // Moving the clients costs the leaver CPU, and it keeps its memory. Neither is load for the other members.
            if target.is_of_resource() && leaver.remaining < self.current {
                samples.to_mut().remove(&leaver.pod);
            }
            treat_leaver_as_ready(&leaver.pod, pods.to_mut(), samples.to_mut(), self.now);
        }
        let pod_metric = PodMetric {
            target: target.into(),
            tolerance: (self.policy.scale_down.tolerance, self.policy.scale_up.tolerance),
            warm_up: policy.warm_up,
            current: self.current,
            pods: &pods,
            samples: &samples,
            removed: self.history.changes.last_removal(),
            now: self.now,
        };
        if is_missing {
            let pods = pod_metric.counts().ok();
            return EvaluatedMetric {
                pods,
                ..EvaluatedMetric::only(reading)
            };
        }
        match pod_metric.propose() {
            Ok(PodProposal {
                proposal,
                counts,
                lags_until,
            }) => EvaluatedMetric {
                reading,
                lags_until: if proposal.replicas < self.current {
                    lags_until
                } else {
                    None
                },
                proposal: Some(self.for_survivors(proposal, self.policy.scale_up.tolerance)),
                pods: Some(counts),
            },
            Err(PodMetricError::NoSamples { counts }) => EvaluatedMetric {
                pods: Some(counts),
                ..EvaluatedMetric::only(Reading::Missing { source_proven: false })
            },
            Err(error @ PodMetricError::NoRequest { .. }) => {
                let failure = Failure::of(FailureClass::Internal).because(error.to_string());
                EvaluatedMetric::only(Reading::Failed(failure))
            }
        }
    }

    /// Returns the load that a reading represents, and the reading's role in the decision.
    fn load_of(&mut self, metric: Metric<'_>, reading: &Reading) -> (Option<Quantity>, Part) {
        let (metric, measured) = (metric.policy, metric.measured);
        let may_lack_samples = measured.causes.iter().any(Cause::may_lack_samples);
        let is_absent = matches!(reading, Reading::Missing { .. }) && !may_lack_samples;
        if is_absent && metric.when_missing == WhenMissing::Ignore {
            self.note_ignored(&metric.name);
            return (None, Part::Ignored);
        }
        let load = metric.load(reading);
        let is_assumed = load != reading.value();
        if (is_assumed || reading.class() == ReadingClass::Fresh) && !measured.is_infinite {
            self.history.not_fresh_since.remove(&metric.name);
            return (load, if is_assumed { Part::AssumedZero } else { Part::Counts });
        }
        let since = *self
            .history
            .not_fresh_since
            .entry(metric.name.clone())
            .or_insert(self.now);
        (reading.value(), Part::BlocksShrink { since })
    }

    /// Records when an ignored metric lost its series, for the scale-up window (R13). The record ends when the loss is
    /// no longer brief, because the series may never return, and a later failed query must still count as brief.
    fn note_ignored(&mut self, name: &str) {
        let known = self.history.not_fresh_since.remove(name);
        let resumed = self.history.uncertain_since;
        let since = match self.history.gaps.get(name) {
            // The series may have returned and vanished again during the interruption (R16).
            _ if resumed == Some(self.now) => self.now,
            Some(Gap::Since(gap) | Gap::Suspected(gap)) => match known {
                // A gap's own time may be backdated by this much. A later time is that of a failed query.
                Some(since) if self.policy.brief_gap_cutoff(since) <= *gap || known == resumed => since,
                _ => return,
            },
            _ => known.unwrap_or(self.now),
        };
        if self.is_brief(since) && !self.policy.scale_up.window.is_zero() {
            self.history.not_fresh_since.insert(name.to_owned(), since);
        }
    }

    /// Tracks gaps in a metric's data (R2).
    ///
    /// If a query cannot be probed, a gap of more than two intervals blocks scaling down for one lookback afterwards. A
    /// failed request counts as a gap only if the source was down.
    fn note_gap(&mut self, metric: Metric<'_>, reading: &Reading) {
        let (metric, measured) = (metric.policy, metric.measured);
        let is_missing_part = |cause: &Cause| matches!(cause, Cause::UnusableQueuePart(_, Reading::Missing { .. }));
        match reading {
            Reading::Missing { .. } => self.begin_gap(metric, Gap::Since(self.now)),
            Reading::Partial { .. } if measured.causes.iter().any(is_missing_part) => {
                self.begin_gap(metric, Gap::Since(self.now));
            }
            // A source that is down may not have scraped its targets either.
            Reading::Failed(failure) if failure.class.is_absence() => self.begin_gap(metric, Gap::Suspected(self.now)),
            Reading::Fresh {
                evidence: Evidence::Unprobeable,
                ..
            } => match self.history.gaps.get(&metric.name).copied() {
                Some(Gap::Since(since)) => self.end_gap(metric, since, false),
                Some(Gap::Suspected(since)) => self.end_gap(metric, since, true),
                Some(Gap::LocksUntil { .. }) | None => {}
            },
            Reading::Fresh { .. } => drop(self.history.gaps.remove(&metric.name)),
            _ => {}
        }
        if let Some(Gap::LocksUntil { until, .. }) = self.history.gaps.get(&metric.name)
            && *until <= self.now
        {
            self.history.gaps.remove(&metric.name);
        }
    }

    fn begin_gap(&mut self, metric: &MetricPolicy, begun: Gap) {
        let absent = match self.history.gaps.get(&metric.name) {
            Some(absent @ (Gap::Since(_) | Gap::Suspected(_))) => *absent,
            // The series vanished again while an earlier gap still blocks scaling down. Backdate the new gap, so that
            // the block restarts however soon the series returns. A suspected gap stays suspected.
            Some(Gap::LocksUntil { suspected: false, .. }) => Gap::Since(self.brief_gap_cutoff()),
            Some(Gap::LocksUntil { suspected: true, .. }) => Gap::Suspected(self.brief_gap_cutoff()),
            None => begun,
        };
        self.history.gaps.insert(metric.name.clone(), absent);
    }

    /// Ends a gap in a metric's data. After a brief gap, scaling down is allowed at once. After a longer gap, it is
    /// blocked for one lookback.
    fn end_gap(&mut self, metric: &MetricPolicy, since: Timestamp, suspected: bool) {
        let filled = self.now.checked_add(metric.look_back.duration()).ok();
        match filled {
            Some(until) if since <= self.brief_gap_cutoff() => {
                let lock = Gap::LocksUntil { until, suspected };
                self.history.gaps.insert(metric.name.clone(), lock);
            }
            _ => drop(self.history.gaps.remove(&metric.name)),
        }
    }

    /// Returns the cutoff time for a brief gap: a gap that began at or before this time is not brief.
    pub(super) fn brief_gap_cutoff(&self) -> Timestamp {
        self.policy.brief_gap_cutoff(self.now)
    }

    fn hold_if_blocked(&mut self, proposal: Replicas, blocker: Option<&LimitCause>) -> Replicas {
        let Some(cause) = blocker.cloned() else {
            return proposal;
        };
        self.limited(Limit {
            wanted: proposal,
            allowed: proposal.max(self.current),
            cause,
            until: None,
        })
    }

    /// Handles the case that no metric made a proposal. Returns the fallback count once it applies, and never scales
    /// down.
    fn propose_while_unread(&mut self, has_counted_metric: bool) -> Option<Replicas> {
        if !has_counted_metric {
            // Every metric is missing and has `whenMissing: Ignore`, so this is not an outage.
            self.end_fallback();
            return None;
        }
        let since = *self.history.unread_since.get_or_insert(self.now);
        // Metrics may have been readable while the operator was down, so the fallback timer restarts (R16).
        let known_since = self.history.uncertain_since.map_or(since, |resumed| since.max(resumed));
        let floor = self.fallback(known_since);
        self.trail.asked = Asked::Unread { since, floor };
        let in_force = floor.filter(|floor| floor.is_in_force(self.now))?;
        Some(in_force.replicas.max(self.current))
    }

    /// Returns the fallback for an outage that began at `since`.
    fn fallback(&self, since: Timestamp) -> Option<Floor> {
        let fallback = self.policy.fallback.as_ref()?;
        Some(Floor {
            replicas: fallback.min_replicas,
            from: since.checked_add(fallback.after.duration()).ok()?,
        })
    }

    /// Records that the metrics are readable again. If the fallback may have been active, the scale-down window and
    /// cooldown restart (R14).
    fn end_fallback(&mut self) {
        let Some(since) = self.history.unread_since.take() else {
            return;
        };
        if self.fallback(since).is_some_and(|floor| floor.is_in_force(self.now)) {
            self.start_acting();
        }
    }

    /// Returns how long new replicas take to affect the metric.
    pub(super) fn settling_time(&self, metric: &MetricPolicy) -> SignedDuration {
        metric.look_back.duration() + self.policy.growth_settle.duration()
    }

    pub(super) fn last_scale_up_settles_at(&self, metric: &MetricPolicy) -> Option<Timestamp> {
        self.history
            .changes
            .last_growth()?
            .checked_add(self.settling_time(metric))
            .ok()
            .filter(|until| *until > self.now)
    }
}

/// Returns the reason why a metric blocks scaling down, if it does.
fn blocker_of(step: &MetricStep) -> Option<LimitCause> {
    Some(LimitCause::MetricNotFresh {
        since: step.blocks_since()?,
        metric: step.metric.clone(),
        reading: step.reading.clone(),
    })
}

/// Clears the start time of the pods whose rates fade. They then count like young pods, whose values are also too
/// low (R10).
fn with_fading_as_young<'p>(measured: &Measured, pods: &'p [Pod]) -> Cow<'p, [Pod]> {
    let mut pods = Cow::Borrowed(pods);
    for cause in &measured.causes {
        if let Cause::FadingRates { pods: fading, .. } = cause {
            for pod in pods.to_mut().iter_mut().filter(|pod| fading.contains(&pod.name)) {
                pod.started = None;
            }
        }
    }
    pods
}
