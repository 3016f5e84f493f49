//! Derives the inputs of a decision that follow from its readings and its time: the state of the schedules (R32), the
//! forecasts (R33) and the cap (R35).
//!
//! The operator, the replay and the scenarios all decide through [`Inputs::decide`]. It derives these inputs again for
//! every decision, so that none of them rests on a reading that a probe has since corrected.

use jiff::Timestamp;

use crate::cap::Cap;
use crate::forecast::Forecast;
use crate::schedule::Schedules;
use crate::{Decision, Details, History, MetricPolicy, MetricReading, Observation, Policy, Reading, decide_with};

/// The settings, the readings and the history of one decision.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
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
}

impl<'a> Inputs<'a> {
    /// Creates the inputs of an autoscaler without schedules and without a cap.
    pub const fn new(policy: &'a Policy, observation: &'a Observation, history: &'a History, now: Timestamp) -> Self {
        Self {
            policy,
            observation,
            history,
            now,
            schedules: None,
            cap_reading: None,
        }
    }

    /// Updates the schedules, the forecasts and the cap in `details`, and decides.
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
            details.was_switched_off = asleep_since.is_some_and(|since| schedules.at(since).is_off());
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
        decide_with(self.policy, self.observation, details, self.history, self.now)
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
