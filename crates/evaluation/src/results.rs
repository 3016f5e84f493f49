//! Holds what an evaluation has learned so far, and makes a decision from it.

use autoscaler_core::cap::Cap;
use autoscaler_core::{Cause, Decision, Measured, Reading, decide};

use crate::host::Host;
use crate::spec::{CompiledMetric, CompiledSpec, QueryMetric};
use crate::target::Target;

/// The inputs of a decision. The steps of an evaluation add to them.
#[derive(Debug)]
pub(crate) struct Results<'a> {
    pub spec: &'a CompiledSpec,
    /// The target, whose observation has the result of each of `spec.metrics`.
    pub target: Box<Target>,
    /// The result of the `maxReplicasFrom` query, if the spec has one.
    pub cap: Option<Measured>,
    /// The indices of the queries that are not known to have had more than a default value, each with the reason (R4).
    pub only_default: Vec<(usize, Cause)>,
}

/// A decision on what the evaluation knew at that point.
#[derive(Debug)]
pub struct Tentative {
    /// The decision.
    pub decision: Decision,
    /// The same decision without rate limits, cooldowns and tolerance. Set only while a cluster is moving to a member
    /// count that was decided earlier (M20).
    pub free: Option<Box<Decision>>,
}

impl Tentative {
    /// Returns whether the decision would change the replicas based on readings that have not been probed.
    pub(crate) fn needs_probe(&self) -> bool {
        self.decision.needs_probe || self.free.as_ref().is_some_and(|free| free.needs_probe)
    }
}

impl<'a> Results<'a> {
    /// Returns each metric with its result.
    pub(crate) fn metrics(&self) -> impl Iterator<Item = (&'a CompiledMetric, &Measured)> {
        self.spec.metrics.iter().zip(&self.target.observation.metrics)
    }

    /// Returns each metric that is a query, with its index and its reading.
    pub(crate) fn queries(&self) -> impl Iterator<Item = (usize, &'a QueryMetric, &Reading)> {
        let metrics = self.metrics().enumerate();
        metrics.filter_map(|(index, (metric, result))| Some((index, metric.as_query()?, &result.reading)))
    }

    /// Returns the result of the metric with this index.
    pub(crate) fn of(&mut self, index: usize) -> &mut Measured {
        &mut self.target.observation.metrics[index]
    }

    /// Adds the cause of an empty result, in place of any guess. All queries of a queue count as one metric.
    pub(crate) fn explain_empty(&mut self, index: usize, cause: Cause) {
        let is_queue = self.of(index).part.is_some();
        for (other, result) in self.target.observation.metrics.iter_mut().enumerate() {
            if other == index || is_queue && result.part.is_some() {
                result
                    .causes
                    .retain(|it| !matches!(it, Cause::SeriesEnded | Cause::NoReadyPod));
            }
        }
        self.of(index).causes.push(cause);
    }

    /// Makes a decision, without storing its history. The forecasts and the cap are derived again each time, so that
    /// neither rests on a reading that a probe has since corrected.
    pub(crate) fn decide(&mut self, host: &mut impl Host) -> Tentative {
        let (policy, now) = (&self.spec.policy, self.target.now);
        let observation = &mut self.target.observation;
        for (metric, result) in policy.metrics.iter().zip(&mut observation.metrics) {
            result.forecast = host.forecast(metric, &result.reading_to_learn(), now);
        }
        let (history, memory) = host.state();
        let cap = self.cap.as_ref();
        memory.cap = cap.and_then(|cap| Cap::after(memory.cap, &cap.reading, now));
        observation.cap = memory.cap;
        if let Some(schedules) = &self.spec.schedules {
            observation.follow_schedules(schedules, history, now);
        }
        let at_any_pace = || {
            let mut free = policy.at_any_pace();
            // The members that remain after a leave would not scale up within the tolerance (M5).
            if observation.leaver.is_some() {
                free.scale_up.tolerance = policy.scale_up.tolerance;
            }
            Box::new(decide(&free, observation, history, now))
        };
        Tentative {
            decision: decide(policy, observation, history, now),
            free: self.target.has_member_goal.then(at_any_pace),
        }
    }
}
