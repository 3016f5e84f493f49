//! Builds the decision: the findings that its trail reports, and the time at which a delayed change can happen (R24).

use jiff::Timestamp;

use super::Pipeline;
use super::check::Checked;
use crate::decision::Asked;
use crate::history::LastReplica;
use crate::{Cause, Decision, Direction, Finding, Limit, LimitCause, Replicas, Standing};

impl Pipeline<'_> {
    /// Returns the decision. `checked` is `None` if the target is at zero replicas, or a schedule switches it off.
    pub(super) fn finish(mut self, desired: Replicas, checked: Option<Checked>) -> Decision {
        self.history.last_replicas = Some(self.current);
        self.history.acting = self.observation.standing == Standing::Acts && self.trail.asked != Asked::Disabled;
        let needs_probe = self.needs_probe || self.steady_reading_needs_probe();
        let is_corrected = |cause: &Cause| matches!(cause, Cause::LateSamples { result: Some(_), .. });
        self.history.has_late_samples = self.causes().any(is_corrected);
        if let Some(checked) = checked {
            self.select_findings(checked);
        }
        let desired = self.keep_members(desired);
        let (desired, next_change) = match self.wait_in_fight(desired) {
            Some(until) => (self.current, Some(until)),
            None if !needs_probe && desired == self.current => (desired, self.next_change()),
            None => (desired, None),
        };
        Decision {
            at: self.now,
            current: self.current,
            desired,
            trail: self.trail,
            needs_probe,
            next_change,
            history: self.history,
        }
    }

    /// Keeps only the findings that explain this decision.
    fn select_findings(&mut self, Checked { merged, lock, .. }: Checked) {
        let is_scaling_up = merged.proposal > Some(self.current);
        // Unready replicas do not hide work from a scale to zero, because a metric shows it even without pods.
        let reports_lock = self.history.sleep.last_replica != Some(LastReplica::Goes);
        let exceeds_maximum = self.exceeded_maximum().is_some();
        for (index, step) in self.trail.metrics.iter_mut().enumerate() {
            let lock = lock.as_ref().filter(|lock| lock.metric == index);
            step.findings.retain(|Finding { cause, .. }| {
                let lacks_pods = cause.missing_pods().is_some();
                let reads_low = lacks_pods || matches!(cause, Cause::FadingRates { .. });
                // Missing data cannot affect a scale-up.
                let is_omitted = reads_low && is_scaling_up
                    // The lock reports the strictest of these.
                    || cause.is_about_unready_or_new_pods()
                    || lacks_pods && lock.is_some_and(|lock| lock.explains_missing_pods);
                !is_omitted
            });
            let lock = lock.filter(|_| reports_lock);
            step.findings.extend(lock.map(|lock| lock.finding.clone()));
            // A scheduled maximum overrides the limits of the data checks.
            if exceeds_maximum {
                step.findings.retain(|finding| finding.limit.is_none());
            }
        }
    }

    /// Returns when a delayed change can happen, and records the limit that ends last.
    fn next_change(&mut self) -> Option<Timestamp> {
        if let Some(removal) = &self.trail.removal {
            return removal.until;
        }
        if let Some(last) = self.latest_limit() {
            let until = last.until;
            self.trail.later_limit = Some(last).filter(|last| !self.trail.limits.contains(last));
            return until;
        }
        match self.history.sleep.last_replica {
            Some(LastReplica::StaysUntil(until)) if self.trail.limits.is_empty() => Some(until),
            _ => None,
        }
    }

    /// Returns the blocking limit that ends last, if that is known.
    ///
    /// This includes limits that take effect only once the stabilization window has passed. Otherwise the reported time
    /// would move when the window ends.
    fn latest_limit(&self) -> Option<Limit> {
        let applied = || self.trail.limits.iter().filter(|limit| !limit.cause.is_bound());
        let wanted = applied().next()?.wanted;
        let direction = self.direction_to(wanted)?;
        let hold = |cause, until| Limit {
            wanted,
            allowed: self.base,
            cause,
            until,
        };
        let length = self.cooldown(direction);
        let cooldown = self
            .cooldown_end(direction)
            .map(|end| hold(LimitCause::Cooldown { direction, length }, Some(end)));
        let lock = match direction {
            Direction::Up => None,
            Direction::Down => self.scale_down_lock().map(|(cause, until)| hold(cause, until)),
        };
        // A limit that only makes the change smaller does not delay it.
        let blocking = applied().filter(|limit| limit.allowed == self.base);
        // An unknown end counts as the latest, and makes the result unknown.
        let all = cooldown.iter().chain(&lock).chain(blocking);
        let last = all.max_by_key(|limit| limit.until.unwrap_or(Timestamp::MAX))?;
        let until = self.budget_available_at(direction, last.until?);
        Some(if until == last.until {
            last.clone()
        } else {
            hold(self.rate_cause(direction), until)
        })
    }
}
