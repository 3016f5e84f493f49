//! Derives the inputs of a decision that follow from its readings and its time: the state of the schedules (R32), the
//! forecasts (R33), the cap (R35) and the slots of a queue (R39).
//!
//! The operator, the replay and the scenarios all decide through [`Inputs::decide`]. It derives these inputs again for
//! every decision, so that none of them rests on a reading that a probe has since corrected.

use jiff::Timestamp;

use crate::cap::Cap;
use crate::decide::{Transitions, run_steps};
use crate::forecast::Forecast;
use crate::queue::{self, QueuePart, QueuePolicy};
use crate::schedule::Schedules;
use crate::{
    Cause, Decision, Details, Finding, History, MetricPolicy, MetricReading, Observation, Policy, Reading, Startup,
};

/// The settings, the readings and the history of one decision.
#[derive(Debug, Clone, Copy)]
pub struct Inputs<'a> {
    /// The policy.
    pub policy: &'a Policy,
    /// The state of the target, and the readings as the probes have left them.
    pub observation: &'a Observation,
    /// The history before the decision.
    pub history: &'a History,
    /// The time of the decision.
    pub now: Timestamp,
    /// The autoscaler's schedules, if it has any.
    pub schedules: Option<&'a Schedules>,
    /// The reading of the `maxReplicasFrom` query, if the autoscaler has one.
    pub cap_reading: Option<&'a Reading>,
    /// The settings of `spec.queue`, if the autoscaler has it. The observation then ends with the readings of its
    /// parts, in place of the reading of its metric.
    pub queue: Option<QueuePolicy>,
    /// How far the replicas have started, if the target reports its Ready replicas.
    pub startup: Option<Startup>,
    /// The name of the pod whose member is leaving its cluster, if there is one (M5).
    pub leaver: Option<&'a str>,
    /// Whether the target is a Deployment with pods of an older template, even if its rollout is stuck or paused (R18).
    pub has_old_replica_set: bool,
    /// Whether the user has asked for a pause whose end is not a time (R38).
    pub has_invalid_pause: bool,
}

impl<'a> Inputs<'a> {
    /// Creates the inputs of an autoscaler without schedules, a cap or a queue.
    pub const fn new(policy: &'a Policy, observation: &'a Observation, history: &'a History, now: Timestamp) -> Self {
        Self {
            policy,
            observation,
            history,
            now,
            schedules: None,
            cap_reading: None,
            queue: None,
            startup: None,
            leaver: None,
            has_old_replica_set: false,
            has_invalid_pause: false,
        }
    }

    /// Updates the schedules, the forecasts, the cap and the queue's findings in `details`, and decides.
    ///
    /// `details` has the findings of the data checks, and the cap of the previous evaluation. `forecast` passes a
    /// metric's reading to its [`Forecaster`](crate::forecast::Forecaster), if it has one.
    pub fn decide(
        self,
        details: &mut Details,
        mut forecast: impl FnMut(&MetricPolicy, &Reading) -> Option<Forecast>,
    ) -> Decision {
        if let Some(schedules) = self.schedules {
            // A replay keeps `details` between decisions, and the lookup takes longer than a decision.
            if details.scheduled.changes_at().is_none_or(|at| at <= self.now) {
                details.scheduled = schedules.at(self.now);
            }
            let asleep_since = self.history.sleep.since;
            details.was_switched_off = details.scheduled.may_be_restored(self.history)
                || asleep_since.is_some_and(|since| schedules.at(since).is_off());
        }
        details.cap = self
            .cap_reading
            .and_then(|reading| Cap::after(details.cap, reading, self.now));

        details.forecasts.clear();
        for (metric, read) in self.policy.metrics.iter().zip(&self.observation.readings) {
            let partial = self.as_partial(read, details);
            if let Some(forecast) = forecast(metric, partial.as_ref().unwrap_or(&read.reading)) {
                details.forecasts.insert(metric.name.clone(), forecast);
            }
        }
        let with_queue = self.with_queue(details);
        let observation = with_queue.as_ref().unwrap_or(self.observation);
        let transitions = Transitions {
            startup: self.startup,
            leaver: self.leaver,
            has_old_replica_set: self.has_old_replica_set,
            has_invalid_pause: self.has_invalid_pause,
        };
        run_steps(self.policy, observation, details, transitions, self.history, self.now)
    }

    /// Returns the observation with the reading of the queue's metric added. The readings of the parts stay, because
    /// they tell the decision whether to ask for a probe.
    fn with_queue(self, details: &mut Details) -> Option<Observation> {
        let queue = self.queue?;
        let metric = self.policy.metrics.iter().find(|metric| metric.name == queue::NAME)?;
        let mut observation = self.observation.clone();
        let reading = queue.reading(metric, &observation.readings, observation.replicas, details);
        // The surge pods of a rollout run jobs too.
        let slots = queue::slots_of(metric, self.policy.bounds.max().max(observation.replicas));
        let running = observation
            .readings
            .iter()
            .find(|read| read.name == QueuePart::Running.name());
        if observation.rollout.is_none() && running.and_then(|read| read.reading.value_for_scale_up()) > Some(slots) {
            details
                .findings
                .push(Finding::new(queue::NAME, Cause::TooManyRunning { slots }));
        }
        observation.readings.push(MetricReading::one(queue::NAME, reading));
        Some(observation)
    }

    /// Returns the reading as Partial if it lacks the load of some pods. Such a reading is Fresh, because the decision
    /// estimates that load (R2), but a forecast must not learn from it that the load has fallen.
    fn as_partial(self, read: &MetricReading, details: &Details) -> Option<Reading> {
        let mut findings = details.findings.iter();
        let loss = findings.find(|finding| finding.is_about(&read.name) && finding.cause.missing_pods().is_some())?;
        Some(Reading::Partial {
            value: read.reading.value_for_scale_up()?,
            cause: loss.cause.to_partial(self.observation.replicas),
        })
    }
}
