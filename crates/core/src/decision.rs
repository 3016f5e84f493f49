//! The result of one decision, with its reasons as structured data.

use jiff::Timestamp;

use crate::cap::CapStep;
use crate::forecast::Forecast;
use crate::history::Contention;
pub use crate::limit::{Limit, LimitCause};
use crate::policy::Target;
use crate::queue::QueueLoad;
use crate::ratio::Ratio;
use crate::removal::Removal;
pub use crate::replicas::{Direction, Rescale};
use crate::schedule::ScheduledBound;
use crate::{Cause, Finding, History, Quantity, Reading, Replicas};

/// The desired replica count, the reasons for it, and the history to store.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Decision {
    /// The time of the decision.
    pub at: Timestamp,
    /// The observed replica count.
    pub current: Replicas,
    /// The desired replica count, after all limits.
    pub desired: Replicas,
    /// The reasons for the desired count.
    pub trail: Trail,
    /// Whether the caller must probe the readings and decide again before the count may change (R1).
    pub needs_probe: bool,
    /// The earliest time at which a delayed change may happen, if known (R24).
    pub next_change: Option<Timestamp>,
    /// The history after this evaluation. It lacks the replica change that this decision asks for: the caller records
    /// that once it is made.
    pub history: History,
}

/// The reasons for a decision, as structured data. Only [`crate::explain`] turns them into text.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Trail {
    /// A change of the replica count by another writer since the last evaluation.
    pub foreign_change: Option<Rescale>,
    /// The result of each metric, in the order of the spec.
    pub metrics: Vec<MetricStep>,
    /// The combined recommendation of all metrics.
    pub asked: Asked,
    /// The change to `minReplicas` or `maxReplicas`, if the current count was outside these bounds.
    pub corrected: Option<Rescale>,
    /// The limits that changed the recommendation, in pipeline order.
    pub limits: Vec<Limit>,
    /// A limit that still holds the replica count when those in [`Trail::limits`] have ended (R24).
    pub later_limit: Option<Limit>,
    /// The scheduled minimum or maximum that was applied last (R32).
    pub schedule: Option<ScheduledBound>,
    /// The effect of `maxReplicasFrom`, if it lowered the recommendation. [`Trail::asked`] has the capped count.
    pub cap: Option<CapStep>,
    /// The effect of `spec.busyPods` on a scale-down that all other limits allow.
    pub removal: Option<Removal>,
    /// The fight with another writer that reverts the operator's changes (R22).
    pub fight: Option<Fight>,
}

/// A conflict with a writer that quickly reverts the operator's changes, and its effect on one decision.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Fight {
    /// The number of reverted changes, and the time at which the conflict ends unless there is another.
    pub contention: Contention,
    /// The direction of the change that has to wait, if any.
    pub delays: Option<Direction>,
}

/// The number of pods in each category of a per-pod metric.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct PodCounts {
    /// Pods with a complete sample.
    pub measured: usize,
    /// Pods that have a sample, but are younger than the time that the sample covers.
    pub young: usize,
    /// Pods that have not started, or are not Ready where the metric requires that.
    pub unready: usize,
    /// Running pods without a sample.
    pub missing: usize,
}

/// The combined recommendation of all metrics.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub enum Asked {
    /// There is no recommendation, because every metric is missing and has `whenMissing: Ignore`.
    #[default]
    Nothing,
    /// The metrics were not evaluated, because the user paused the workload by setting `spec.replicas` to 0.
    Disabled,
    /// The largest proposal.
    Merged {
        /// The index of the winning metric in [`Trail::metrics`].
        winner: usize,
        /// The recommended replica count.
        proposal: Replicas,
    },
    /// No metric can be read.
    Unread {
        /// The start of the outage.
        since: Timestamp,
        /// The fallback minimum, if `fallback` is set.
        floor: Option<Floor>,
    },
}

/// The minimum that `fallback` imposes after a long metric outage.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Floor {
    /// The value of `fallback.minReplicas`.
    pub replicas: Replicas,
    /// The time from which the minimum applies.
    pub from: Timestamp,
}

impl Floor {
    /// Returns whether the fallback minimum applies at the given time.
    pub(crate) fn is_in_force(self, at: Timestamp) -> bool {
        self.from <= at
    }
}

/// One metric's contribution to a decision.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MetricStep {
    /// The metric's name.
    pub metric: String,
    /// The metric's reading.
    pub reading: Reading,
    /// The metric's target value, or `None` if this version does not know the kind of metric.
    pub target: Option<Target>,
    /// The metric's recommendation, if it makes one.
    pub proposal: Option<Proposal>,
    /// The pod counts, for a per-pod metric.
    pub pods: Option<PodCounts>,
    /// The reading's role in the decision.
    pub part: Part,
    /// The causes that explain this decision, with their effects.
    pub findings: Vec<Finding>,
    /// The metric's forecast, if it has one (R33).
    pub forecast: Option<Forecast>,
    /// The forecast's recommendation, if the decision used it. [`Trail::asked`] includes it.
    pub forecast_replicas: Option<Replicas>,
    /// The jobs and the slots of `spec.queue`, if this is its metric (R39).
    pub queue: Option<Box<QueueLoad>>,
}

/// The role of a reading in a decision.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Part {
    /// The reading's value is used as the load.
    Counts,
    /// The reading counts as 0, because `whenMissing` or `whenNaN` is `Zero` and the source is known to work (R4).
    AssumedZero,
    /// The reading is left out, for example because of `whenMissing: Ignore`.
    Ignored,
    /// The reading can cause a scale-up, but blocks scaling down.
    BlocksShrink {
        /// The time since which the reading has not been Fresh.
        since: Timestamp,
    },
}

/// The replica count that one metric recommends, and how it was computed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Proposal {
    /// The recommended replica count.
    pub replicas: Replicas,
    /// The load divided by the target value, at the current replica count.
    pub ratio: Ratio,
    /// The load that is compared with the target value: the total, or the average per replica.
    pub compared: Quantity,
    /// The way in which the load compares with the target value.
    pub basis: Basis,
}

/// The way in which the load compares with the target value, which explains the proposal.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Basis {
    /// The load is within the tolerance of the target value.
    WithinTolerance,
    /// The load is above the target value.
    AboveTarget,
    /// The load is below the target value.
    BelowTarget,
    /// The load is above the target value, but the replicas that are still starting may cover it (R8).
    AwaitsReplicas,
}

impl Decision {
    /// Returns the current and desired replica counts, if they differ.
    pub fn change(&self) -> Option<(Replicas, Replicas)> {
        (self.desired != self.current).then_some((self.current, self.desired))
    }

    /// Returns the limit that was applied last, if any.
    pub fn limit(&self) -> Option<&Limit> {
        self.trail.limits.last()
    }

    /// Returns all limits, in pipeline order.
    pub fn limits(&self) -> impl DoubleEndedIterator<Item = &Limit> {
        self.trail.limits.iter()
    }

    /// Returns the causes that explain the decision, of all metrics.
    pub fn causes(&self) -> impl Iterator<Item = &Cause> {
        self.metrics().flat_map(|step| &step.findings).map(|it| &it.cause)
    }

    /// Returns whether the target scales up, or only waits for a limit on scaling up to end.
    pub(crate) fn wants_scale_up(&self) -> bool {
        let delays = |limit: &Limit| limit.wanted > self.current && limit.until.is_some();
        self.desired > self.current || self.limits().any(delays) || self.limited_latency().is_some()
    }

    /// Returns a latency that is above its target value, but causes no further scale-up for now (R40).
    pub fn limited_latency(&self) -> Option<&MetricStep> {
        let is_held = |step: &MetricStep| step.proposal.is_some_and(|proposal| proposal.replicas == self.current);
        self.metrics().find(|step| is_held(step) && step.is_outdated_latency())
    }

    /// Returns whether the `arrivals` of `spec.queue` are known. They wake the target even if no metric is usable.
    pub fn has_arrivals(&self) -> bool {
        let mut loads = self.metrics().filter_map(|step| step.queue.as_ref());
        loads.any(|load| load.arrivals.is_some())
    }

    /// Returns whether a sleeping target gets one replica, now or soon, because its metrics have no series (R25).
    pub fn wakes_without_series(&self) -> bool {
        self.causes().any(|cause| cause.wake_time().is_some())
    }

    /// Returns each metric's contribution, in the order of the spec.
    pub fn metrics(&self) -> impl ExactSizeIterator<Item = &MetricStep> {
        self.trail.metrics.iter()
    }

    /// Returns the metric that recommends the most replicas.
    pub fn winner(&self) -> Option<&MetricStep> {
        match self.trail.asked {
            Asked::Merged { winner, .. } => self.trail.metrics.get(winner),
            Asked::Nothing | Asked::Disabled | Asked::Unread { .. } => None,
        }
    }

    /// Returns the winning metric's name and its recommendation before any limit.
    pub fn merged(&self) -> Option<(&str, Replicas)> {
        match self.trail.asked {
            Asked::Merged { winner, proposal } => Some((self.trail.metrics.get(winner)?.metric.as_str(), proposal)),
            Asked::Nothing | Asked::Disabled | Asked::Unread { .. } => None,
        }
    }

    /// Returns the fallback minimum, if it applies now.
    pub fn floor(&self) -> Option<Replicas> {
        match self.trail.asked {
            Asked::Unread { floor, .. } => Some(floor.filter(|floor| floor.is_in_force(self.at))?.replicas),
            Asked::Nothing | Asked::Disabled | Asked::Merged { .. } => None,
        }
    }

    /// Returns whether another limit delays a scale-down, or missing data could hide that one is wanted.
    pub fn may_want_fewer(&self) -> bool {
        let delays = |limit: &Limit| limit.wanted < self.current && !limit.cause.is_bound();
        let may_lack_load =
            !self.history.estimated_since.is_empty() || self.causes().any(Cause::is_about_unready_or_new_pods);
        self.limits().any(delays) || may_lack_load || matches!(self.trail.asked, Asked::Unread { .. })
    }

    /// Returns whether a fault in the data blocks or limits scaling down. A data check that only waits, as after a
    /// deploy, is not a fault (R2).
    pub fn has_data_fault(&self) -> bool {
        let is_normal = |it: &Finding, since| it.cause.normal_for() > Some(self.at.duration_since(since));
        let is_fault = |it: &Finding, since| it.cause.normal_for().is_some() && !is_normal(it, since);
        // A metric only waits if a finding explains the wait, and nothing else is wrong with it.
        let blocks = |step: &MetricStep| {
            let Some(since) = step.blocks_since() else { return false };
            step.reading.is_warned()
                || step.findings().any(|it| is_fault(it, since))
                || !step.findings().any(|it| is_normal(it, since))
        };
        let limits = |it: &Finding| it.limits_scaling() && is_fault(it, it.since.unwrap_or(self.at));
        let mut findings = self.metrics().flat_map(MetricStep::findings);
        self.metrics().any(blocks) || findings.any(|it| limits(it) || it.cause.is_readiness_fault())
    }

    /// Returns whether the target is scaled to zero, even if this decision wakes it (R25).
    pub const fn is_asleep(&self) -> bool {
        self.history.sleep.is_asleep()
    }

    /// Returns whether the target is scaled to zero and this decision does not wake it.
    pub fn stays_asleep(&self) -> bool {
        self.is_asleep() && self.change().is_none()
    }

    /// Returns whether the user paused the target by setting `spec.replicas` to 0.
    pub fn is_disabled(&self) -> bool {
        self.trail.asked == Asked::Disabled
    }
}

impl MetricStep {
    /// Creates the step of a metric that makes no recommendation, and has no findings.
    pub fn new(metric: String, reading: Reading, target: Option<Target>, part: Part) -> Self {
        Self {
            metric,
            reading,
            target,
            proposal: None,
            pods: None,
            part,
            findings: Vec::new(),
            forecast: None,
            forecast_replicas: None,
            queue: None,
        }
    }

    /// Returns the findings, without advice that does not affect the decision.
    pub fn findings(&self) -> impl Iterator<Item = &Finding> {
        let findings = self.findings.iter();
        findings.filter(|finding| !matches!(finding.cause, Cause::LongRange(_)))
    }

    /// Returns whether the metric is a latency whose range still has requests from before the last scale-up (R40).
    pub(crate) fn is_outdated_latency(&self) -> bool {
        let mut findings = self.findings();
        findings.any(|finding| matches!(finding.cause, Cause::OutdatedLatency { .. }))
    }

    /// Returns since when this metric has blocked scaling down, if it does.
    pub const fn blocks_since(&self) -> Option<Timestamp> {
        match self.part {
            Part::BlocksShrink { since } => Some(since),
            Part::Counts | Part::AssumedZero | Part::Ignored => None,
        }
    }

    /// Returns whether the replicas that are still starting may cover this metric's load (R8).
    pub fn awaits_replicas(&self) -> bool {
        self.proposal
            .is_some_and(|proposal| proposal.basis == Basis::AwaitsReplicas)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Seconds;

    fn step(part: Part, basis: Option<Basis>) -> MetricStep {
        let one = Quantity::from_units(1);
        MetricStep {
            proposal: basis.map(|basis| Proposal {
                replicas: Replicas::new(1),
                ratio: Ratio::new(one, one),
                compared: one,
                basis,
            }),
            ..MetricStep::new("load".to_owned(), Reading::Missing { source_proven: false }, None, part)
        }
    }

    #[test]
    fn only_a_metric_that_blocks_scale_down_reports_when_the_block_began() {
        let since = Timestamp::UNIX_EPOCH;
        assert_eq!(step(Part::BlocksShrink { since }, None).blocks_since(), Some(since));
        for part in [Part::Counts, Part::AssumedZero, Part::Ignored] {
            assert_eq!(step(part, None).blocks_since(), None, "{part:?}");
        }
    }

    #[test]
    fn r8_metric_waits_for_starting_replicas_only_if_its_proposal_says_so() {
        assert!(step(Part::Counts, Some(Basis::AwaitsReplicas)).awaits_replicas());
        assert!(!step(Part::Counts, Some(Basis::AboveTarget)).awaits_replicas());
        assert!(!step(Part::Counts, None).awaits_replicas());
    }

    #[test]
    fn limit_counts_as_stabilization_only_if_a_window_holds_a_known_recommendation() {
        let window = |uncertain| LimitCause::Window {
            direction: Direction::Down,
            window: Seconds::new(60),
            uncertain,
        };
        let causes = [window(false), window(true), LimitCause::Min, LimitCause::Max];
        assert_eq!(
            causes.each_ref().map(LimitCause::is_stabilization),
            [true, false, false, false]
        );
        assert_eq!(causes.each_ref().map(LimitCause::is_bound), [false, false, true, true]);
    }
}
