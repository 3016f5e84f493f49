//! Applies `minReplicas` and `maxReplicas`, and the minimums and maximums of schedules.
//!
//! The recommendation is bounded before other limits apply, so no limit is reported for an impossible count. A current
//! count outside the bounds is corrected at once. That does not depend on metrics, so no lock or outage stops it (R12).
//! Only a scheduled maximum is different: it waits for the scaling policies, rollouts, clock skew and busy pods (R32).

use super::Pipeline;
use super::check::Checked;
use crate::decision::{LimitCause, Rescale};
use crate::history::Sleep;
use crate::schedule::BoundKind;
use crate::{Decision, Limit, Replicas};

impl Pipeline<'_> {
    pub(super) fn bound(&mut self, wanted: Replicas) -> Replicas {
        let bounds = self.policy.bounds;
        let (min, max) = self.observation.scheduled.effective_bounds(bounds);
        let floor = self.observation.scheduled.minimum_replicas(bounds);
        let is_raised_by_schedule = self.current < floor && floor == self.base;
        if self.base != self.current && !self.history.sleep.is_asleep() && !is_raised_by_schedule {
            self.trail.corrected = Some(Rescale {
                from: self.current,
                to: self.base,
            });
        }
        let allowed = wanted.clamp(min, max);
        if wanted < floor && floor == allowed {
            self.note_schedule(BoundKind::Minimum);
            return allowed;
        }
        if is_raised_by_schedule {
            self.note_schedule(BoundKind::Minimum);
        }
        if allowed == max && max < bounds.clamp(wanted) {
            self.note_schedule(BoundKind::Maximum);
            return allowed;
        }
        if wanted == Replicas::ZERO && bounds.sleeps_after().is_some() {
            // The scale-to-zero rule (R25) decides whether the last replica is removed, so the minimum of 1 is not
            // reported as a limit.
            return allowed;
        }
        let cause = if wanted > allowed {
            LimitCause::Max
        } else {
            LimitCause::Min
        };
        self.limited(Limit {
            wanted,
            allowed,
            cause,
            until: None,
        })
    }

    /// Stops a scale-down at the minimum of a malformed schedule, because that schedule might apply now (R32).
    pub(super) fn keep_malformed_minimum(&mut self, wanted: Replicas) -> Replicas {
        let scheduled = &self.observation.scheduled;
        let Some(mut bound) = scheduled.malformed_minimum.clone() else {
            return wanted;
        };
        let kept = bound.replicas.min(self.base);
        let bounds = self.policy.bounds;
        if kept <= wanted.max(bounds.lowest()).max(scheduled.minimum_replicas(bounds)) {
            return wanted;
        }
        bound.replicas = kept;
        self.trail.schedule = Some(bound);
        kept
    }

    /// Returns the recommendation if only schedules set the count. It is 0, so that the count falls to the minimum that
    /// applies now. But a malformed schedule might ask for the current count (R32).
    pub(super) fn propose_without_metrics(&mut self) -> Replicas {
        let Some(mut bound) = self.observation.scheduled.while_malformed.clone() else {
            return Replicas::ZERO;
        };
        bound.replicas = self.base;
        self.trail.schedule = Some(bound);
        self.base
    }

    /// Returns the scheduled maximum, if the target has more replicas than that.
    pub(super) fn exceeded_maximum(&self) -> Option<Replicas> {
        let (_, max) = self.observation.scheduled.effective_bounds(self.policy.bounds);
        (self.base > max).then_some(max)
    }

    /// Decides for a target that has more replicas than a scheduled maximum allows. The decision does not depend on
    /// metrics, so it needs no probe, and no stabilization window, cooldown or data check delays it.
    pub(super) fn scale_down_to_schedule(mut self, max: Replicas, checked: Option<Checked>) -> Decision {
        self.history.sleep = Sleep::default();
        self.trail.limits.clear();
        self.note_schedule(BoundKind::Maximum);
        let limited = self.limit_rate(max);
        let unlocked = self.lock_for_target(limited);
        let allowed = self.spare_busy_pods(unlocked);
        let next_change = match &self.trail.removal {
            Some(removal) if removal.delay.is_some() => removal.until,
            _ => self.trail.limits.last().and_then(|limit| limit.until),
        };
        let decision = self.finish(allowed, checked);
        let waits_in_fight = decision.trail.fight.is_some_and(|fight| fight.delays.is_some());
        Decision {
            needs_probe: false,
            next_change: if waits_in_fight {
                decision.next_change
            } else {
                next_change
            },
            ..decision
        }
    }

    /// Records that the scheduled minimum or maximum changes the count.
    pub(super) fn note_schedule(&mut self, kind: BoundKind) {
        let scheduled = &self.observation.scheduled;
        let bound = match kind {
            BoundKind::Minimum => scheduled.minimum(),
            BoundKind::Maximum => scheduled.maximum(),
        };
        if let Some(bound) = bound {
            self.trail.schedule = Some(bound.clone());
        }
    }
}
