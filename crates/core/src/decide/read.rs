//! What each metric tells, the count it asks for, and the largest of them (R1 to R11).

use jiff::{SignedDuration, Timestamp};

use super::Pipeline;
use super::sleep::{propose_from_zero, propose_one};
use crate::decision::{Asked, Floor, MetricStep, Part, Proposal};
use crate::history::Gap;
use crate::per_pod::{PodCounts, PodMetric, PodMetricError, PodProposal};
use crate::reading::ReadingClass;
use crate::{
    Cause, Evidence, Failure, FailureClass, Finding, Limit, LimitCause, MetricPolicy, MetricReading, Observation,
    Quantity, Question, Reading, Replicas, WhenMissing, WhenNan,
};

/// What all metrics together ask for.
pub(super) struct Merged {
    /// The largest proposal, or none if no metric made one.
    pub(super) proposal: Option<Replicas>,
    /// There is a proposal, and every metric that counts is Fresh; otherwise the shrink window remembers the present count.
    pub(super) may_shrink: bool,
}

/// What a metric tells once its pods have been looked at; of a metric of one number only the reading.
struct OfPods {
    reading: Reading,
    proposal: Option<Proposal>,
    pods: Option<PodCounts>,
    /// Until when it proves nothing that it asks for less.
    lags_until: Option<Timestamp>,
}

impl OfPods {
    fn only(reading: Reading) -> Self {
        Self {
            reading,
            proposal: None,
            pods: None,
            lags_until: None,
        }
    }
}

/// Whether a reading that would carry a change has not been probed.
pub(super) fn any_unprobed(observation: &Observation) -> bool {
    observation.readings.iter().any(|metric| metric.reading.is_unprobed())
}

impl Pipeline<'_> {
    /// Returns whether a reading needs a probe even if it asks for no change.
    ///
    /// A late rate reads low (R2). A 0 may come from `or vector(0)`, and its failed proof would end a countdown or start
    /// the fallback (R4).
    pub(super) fn doubts_a_steady_reading(&self) -> bool {
        let relies_on_zero = self.history.sleep.idle_since.is_some() || self.policy.fallback.is_some();
        let may_be_constant = |metric: &MetricReading| {
            metric.reading.value() == Some(Quantity::ZERO) && self.details.with_constant.contains(&metric.name)
        };
        let mut unprobed = self.observation.readings.iter().filter(|it| it.reading.is_unprobed());
        unprobed.any(|metric| self.history.has_late_samples || relies_on_zero && may_be_constant(metric))
    }

    pub(super) fn read_and_merge(&mut self) -> Merged {
        let mut steps = Vec::with_capacity(self.policy.metrics.len());
        for metric in &self.policy.metrics {
            steps.push(self.read_one(metric));
        }
        let names = |name: &String| self.policy.metrics.iter().any(|metric| metric.name == *name);
        self.history.not_fresh_since.retain(|name, _| names(name));
        self.history.gaps.retain(|name, _| names(name));

        let proposals = steps.iter().enumerate();
        let best = proposals
            .filter_map(|(index, step)| Some((index, step.proposal?.replicas)))
            // The first of equals, in the user's order.
            .reduce(|best, next| if next.1 > best.1 { next } else { best });
        let blocker = steps.iter().find_map(blocker_of);
        let counted = steps.iter().any(|step| step.part != Part::Ignored);
        self.trail.metrics = steps;
        let proposal = match best {
            Some((winner, proposal)) => {
                self.end_fallback();
                self.trail.asked = Asked::Merged { winner, proposal };
                Some(self.never_below_current(proposal, blocker.as_ref()))
            }
            None => self.unread(counted),
        };
        Merged {
            proposal,
            may_shrink: blocker.is_none() && proposal.is_some(),
        }
    }

    fn read_one(&mut self, metric: &MetricPolicy) -> MetricStep {
        let is_of_pods = metric.target.is_some_and(|target| target.activation().is_none());
        if self.history.sleep.is_asleep() && is_of_pods {
            self.history.not_fresh_since.remove(&metric.name);
            return MetricStep {
                metric: metric.name.clone(),
                reading: Reading::Missing { source_proven: false },
                target: metric.target,
                proposal: None,
                pods: None,
                part: Part::Ignored,
            };
        }
        let OfPods {
            reading,
            proposal,
            pods,
            lags_until,
        } = self.read_pods(metric);
        if let Some(until) = lags_until {
            self.lagging.insert(metric.name.clone(), until);
        }
        self.note_gap(metric, &reading);
        let (load, part) = self.load_of(metric, &reading);
        if self.is_infinite(metric) && !self.history.sleep.is_asleep() {
            self.trail.findings.push(Finding::new(&metric.name, Cause::Infinite));
        }
        let proposal = match (metric.target, load) {
            (Some(target), _) if self.history.sleep.is_asleep() && self.is_infinite(metric) => {
                Some(propose_one(target))
            }
            (Some(target), Some(load)) if self.history.sleep.is_asleep() => Some(propose_from_zero(target, load)),
            (Some(target), Some(load)) => {
                Some(proposal.unwrap_or_else(|| self.propose_for(metric, target, load, &reading)))
            }
            (None, _) | (_, None) => None,
        };
        MetricStep {
            metric: metric.name.clone(),
            reading,
            target: metric.target,
            proposal,
            pods,
            part,
        }
    }

    /// What a metric tells, and of one of every pod what it asks for. If none of the pods that count has a sample, it is
    /// absent. A reading that was not taken is a failure of ours, not an absence of data.
    fn read_pods(&self, metric: &MetricPolicy) -> OfPods {
        let told = self.observation.readings.iter().find(|told| told.name == metric.name);
        let Some(MetricReading { name: _, reading, pods }) = told else {
            return OfPods::only(Reading::Failed(Failure::of(FailureClass::Internal)));
        };
        let reading = reading.clone();
        let (Some(samples), Some(target)) = (pods, metric.target) else {
            return OfPods::only(reading);
        };
        let failed = |class| OfPods::only(Reading::Failed(Failure::of(class)));
        let is_missing = matches!(reading, Reading::Missing { .. });
        let pods = self.details.pods.get(&metric.name).or(self.observation.pods.as_ref());
        let pods = match pods {
            Some(pods) if is_missing || reading.value().is_some() => pods,
            None if reading.value().is_some() => return failed(FailureClass::PodsUnknown),
            Some(_) | None => return OfPods::only(reading),
        };
        let of_pods = PodMetric {
            target: target.into(),
            tolerance: (self.policy.scale_down.tolerance, self.policy.scale_up.tolerance),
            warm_up: metric.warm_up,
            current: self.current,
            pods,
            samples,
            removed: self.history.changes.last_removal(),
            now: self.now,
        };
        if is_missing {
            let pods = of_pods.counts().ok();
            return OfPods {
                pods,
                ..OfPods::only(reading)
            };
        }
        match of_pods.propose() {
            Ok(PodProposal {
                proposal,
                counts,
                lags_until,
            }) => OfPods {
                reading,
                lags_until: lags_until.filter(|_| proposal.replicas < self.current),
                proposal: Some(proposal),
                pods: Some(counts),
            },
            Err(PodMetricError::NoSamples { counts }) => OfPods {
                pods: Some(counts),
                ..OfPods::only(Reading::Missing { source_proven: false })
            },
            Err(error @ PodMetricError::NoRequest { .. }) => {
                let failure = Failure::of(FailureClass::Internal).because(error.to_string());
                OfPods::only(Reading::Failed(failure))
            }
        }
    }

    /// The load a reading stands for, and how it takes part.
    fn load_of(&mut self, metric: &MetricPolicy, reading: &Reading) -> (Option<Quantity>, Part) {
        let zero = match reading {
            Reading::Missing { source_proven } => match metric.when_missing {
                WhenMissing::Ignore => {
                    self.history.not_fresh_since.remove(&metric.name);
                    return (None, Part::Ignored);
                }
                WhenMissing::Zero => *source_proven,
                WhenMissing::Hold => false,
            },
            Reading::NotANumber { source_proven } => metric.when_nan == WhenNan::Zero && *source_proven,
            Reading::Fresh { .. }
            | Reading::Stale { .. }
            | Reading::TooMany { .. }
            | Reading::Partial { .. }
            | Reading::Failed(_) => false,
        };
        if (zero || reading.class() == ReadingClass::Fresh) && !self.is_infinite(metric) {
            self.history.not_fresh_since.remove(&metric.name);
            let part = if zero { Part::AssumedZero } else { Part::Counts };
            return (Some(reading.value().unwrap_or(Quantity::ZERO)), part);
        }
        let since = *self
            .history
            .not_fresh_since
            .entry(metric.name.clone())
            .or_insert(self.now);
        (reading.value(), Part::BlocksShrink { since })
    }

    pub(super) fn is_infinite(&self, metric: &MetricPolicy) -> bool {
        self.details.infinite.contains(&metric.name)
    }

    /// A query that cannot be probed locks shrinking for one look-back after a gap of more than two intervals (R2).
    /// A failed poll of ours says nothing about the data, unless the source was away.
    fn note_gap(&mut self, metric: &MetricPolicy, reading: &Reading) {
        match reading {
            Reading::Missing { .. } => self.begin_gap(metric, Gap::Since(self.now)),
            // Who is not there may not have asked the targets either.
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
            Reading::Stale { .. }
            | Reading::NotANumber { .. }
            | Reading::TooMany { .. }
            | Reading::Partial { .. }
            | Reading::Failed(_) => {}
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
            // Gone again before what came back was trusted: it will be young when it returns, however soon. If it was gone before at
            // all.
            Some(Gap::LocksUntil { suspected: false, .. }) => Gap::Since(self.long_ago()),
            Some(Gap::LocksUntil { suspected: true, .. }) => Gap::Suspected(self.long_ago()),
            None => begun,
        };
        self.history.gaps.insert(metric.name.clone(), absent);
    }

    /// The series is back: trusted at once after a brief gap, else when its look-back is filled again.
    fn end_gap(&mut self, metric: &MetricPolicy, since: Timestamp, suspected: bool) {
        let filled = self.now.checked_add(metric.look_back.duration()).ok();
        match filled.filter(|_| since <= self.long_ago()) {
            Some(until) => {
                let lock = Gap::LocksUntil { until, suspected };
                self.history.gaps.insert(metric.name.clone(), lock);
            }
            None => drop(self.history.gaps.remove(&metric.name)),
        }
    }

    /// What is absent since then has been so for longer than a brief gap.
    pub(super) fn long_ago(&self) -> Timestamp {
        self.policy.long_ago(self.now)
    }

    fn never_below_current(&mut self, proposal: Replicas, blocker: Option<&LimitCause>) -> Replicas {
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

    /// No metric made a proposal: hold, and after a while the fallback is a floor. It never shrinks anything.
    fn unread(&mut self, counted: bool) -> Option<Replicas> {
        if !counted {
            // Every metric is absent and told to be ignored: nothing is wrong, and nothing is asked for.
            self.end_fallback();
            return None;
        }
        if let Some(since) = self.unverified() {
            // It can be read, and nobody can say whether to believe it.
            self.end_fallback();
            self.trail.asked = Asked::Unread { since, floor: None };
            return None;
        }
        let since = *self.history.unread_since.get_or_insert(self.now);
        // Nobody knows what could be read during an interruption, so the time before it does not count (R16).
        let known_since = self.history.uncertain_since.map_or(since, |resumed| since.max(resumed));
        let floor = self.fallback(known_since);
        self.trail.asked = Asked::Unread { since, floor };
        let in_force = floor.filter(|floor| floor.is_in_force(self.now))?;
        Some(in_force.replicas.max(self.current))
    }

    /// Since when no metric can be used although one answers, whose probe does not.
    fn unverified(&self) -> Option<Timestamp> {
        let probe = |step: &MetricStep| matches!(&step.reading, Reading::Failed(failure) if failure.question == Question::Probe);
        let steps = &self.trail.metrics;
        let since = steps.iter().filter_map(MetricStep::blocks_since).max();
        since.filter(|_| steps.iter().any(probe))
    }

    /// The fallback of an outage since then.
    fn fallback(&self, since: Timestamp) -> Option<Floor> {
        let fallback = self.policy.fallback.as_ref()?;
        Some(Floor {
            replicas: fallback.min_replicas,
            from: since.checked_add(fallback.after.duration()).ok()?,
        })
    }

    /// Something can be read again. After a fallback, or what may have been one, that is a new start of acting (R14).
    fn end_fallback(&mut self) {
        let Some(since) = self.history.unread_since.take() else {
            return;
        };
        if self.fallback(since).is_some_and(|floor| floor.is_in_force(self.now)) {
            self.start_acting();
        }
    }

    /// How long new replicas take to show in a metric.
    pub(super) fn settling(&self, metric: &MetricPolicy) -> SignedDuration {
        metric.look_back.duration() + self.policy.growth_settle.duration()
    }

    pub(super) fn last_growth_settles(&self, metric: &MetricPolicy) -> Option<Timestamp> {
        self.history
            .changes
            .last_growth()?
            .checked_add(self.settling(metric))
            .ok()
            .filter(|until| *until > self.now)
    }
}

/// Why a metric forbids shrinking, if it does.
fn blocker_of(step: &MetricStep) -> Option<LimitCause> {
    match step.part {
        Part::BlocksShrink { since } => Some(LimitCause::MetricNotFresh {
            metric: step.metric.clone(),
            reading: step.reading.clone(),
            since,
        }),
        Part::Counts | Part::AssumedZero | Part::Ignored => None,
    }
}
