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
        let is_corrected = |finding: &Finding| matches!(finding.cause, Cause::LateSamples { result: Some(_), .. });
        self.history.has_late_samples = self.details.findings.iter().any(is_corrected);

        let mut findings = match checked {
            Some(checked) => self.reported_findings(checked),
            None => self.given_findings().to_vec(),
        };
        findings.append(&mut self.schedules);
        let mut next_change = None;
        if !needs_probe && desired == self.current {
            if let Some(removal) = &self.trail.removal {
                next_change = removal.until;
            } else if let Some(last) = self.latest_limit() {
                next_change = last.until;
                if !self.trail.limits.contains(&last) {
                    findings.push(Finding::general(Cause::LaterLimit(Box::new(last)), None));
                }
            } else if let Some(LastReplica::StaysUntil(until)) = self.history.sleep.last_replica
                && self.trail.limits.is_empty()
            {
                next_change = Some(until);
            }
        }
        self.trail.findings = findings;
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

    /// Returns the findings about the metrics, without those that do not explain this decision.
    fn reported_findings(&self, mut checked: Checked) -> Vec<Finding> {
        let mut reported = Vec::new();
        for (index, finding) in checked.findings.into_iter().enumerate() {
            let lacks_pods = finding.cause.missing_pods().is_some();
            let reads_low = lacks_pods || matches!(finding.cause, Cause::FadingRates { .. });
            let is_omitted = checked.merged.ineffective.contains(&index)
                // Missing data cannot affect a scale-up.
                || reads_low && checked.merged.proposal > Some(self.current)
                // The lock reports the strictest of these.
                || finding.cause.is_about_unready_or_new_pods()
                || lacks_pods && checked.lock.as_ref().is_some_and(|lock| lock.explains(&finding));
            if !is_omitted {
                reported.push(checked.estimate.findings.remove(&index).unwrap_or(finding));
            }
        }
        // Unready replicas do not hide work from a scale to zero, because a metric shows it even without pods.
        if self.history.sleep.last_replica != Some(LastReplica::Goes) {
            reported.extend(checked.lock.map(|lock| lock.finding));
        }
        // A scheduled maximum overrides the limits of the data checks.
        if self.exceeded_maximum().is_some() {
            reported.retain(|finding| finding.limit.is_none());
        }
        reported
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
