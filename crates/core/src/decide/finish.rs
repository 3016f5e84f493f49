//! Builds the decision, and chooses the findings that its trail reports.

use super::Pipeline;
use super::check::Checked;
use crate::decision::Asked;
use crate::history::LastReplica;
use crate::{Cause, Decision, Finding, Replicas, Standing};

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
            } else if let Some(last) = self.last_limit() {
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
}
