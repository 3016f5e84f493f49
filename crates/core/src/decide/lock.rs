//! Blocks scaling down regardless of the metrics. There are six causes:
//!
//! - a rollout (R18)
//! - clock skew (R17)
//! - a pause whose end is not a time (R38)
//! - members that would be removed without a leave (M25)
//! - a gap in the data of a query that cannot be probed (R2)
//! - samples that predate the last scale-down (R10)
//!
//! The lock for unready replicas depends on the load, and is in `unready.rs`.

use jiff::Timestamp;

use super::Pipeline;
use crate::decision::LimitCause;
use crate::history::Gap;
use crate::{Direction, Limit, Replicas, Rollout, Startup};

impl Pipeline<'_> {
    pub(super) fn lock(&mut self, wanted: Replicas) -> Replicas {
        self.apply_lock(wanted, self.scale_down_lock())
    }

    /// Applies only the locks that do not depend on the metrics.
    pub(super) fn lock_for_target(&mut self, wanted: Replicas) -> Replicas {
        self.apply_lock(wanted, self.target_lock().map(|cause| (cause, None)))
    }

    /// Keeps the pods of members that would lose data. Unlike the other locks, this also overrides `maxReplicas`.
    pub(super) fn keep_members(&mut self, wanted: Replicas) -> Replicas {
        match &self.observation.missing_membership {
            Some(profile) if wanted < self.current => {
                self.history.sleep.last_replica = None;
                self.trail.corrected = None;
                self.trail.removal = None;
                self.limited(Limit {
                    wanted,
                    allowed: self.current,
                    cause: LimitCause::MissingMembership {
                        profile: profile.clone(),
                    },
                    until: None,
                })
            }
            Some(_) | None => wanted,
        }
    }

    fn apply_lock(&mut self, wanted: Replicas, lock: Option<(LimitCause, Option<Timestamp>)>) -> Replicas {
        match lock {
            Some((cause, until)) if self.direction_to(wanted) == Some(Direction::Down) => self.limited(Limit {
                wanted,
                allowed: self.base,
                cause,
                until,
            }),
            _ => wanted,
        }
    }

    /// Returns the lock that does not depend on the metrics, if any.
    fn target_lock(&self) -> Option<LimitCause> {
        let rollout = self.observation.rollout.filter(|rollout| self.blocks(*rollout));
        let skew = self.observation.clock_skew.map(|skew| LimitCause::ClockSkew { skew });
        let pause = self.observation.has_invalid_pause.then_some(LimitCause::InvalidPause);
        rollout.map(LimitCause::Rollout).or(skew).or(pause)
    }

    /// Returns whether a rollout blocks scaling down. Consecutive rollouts block for ten minutes at most, unless the
    /// controller has not seen the spec, or a `value` target's mean may include the zeros of starting pods (R8).
    fn blocks(&self, rollout: Rollout) -> bool {
        let since = self.observation.rollouts_since.unwrap_or(self.now);
        let is_recent = self.now.duration_since(since) < Startup::PROGRESS_DEADLINE;
        let has_no_limit = rollout == Rollout::GenerationLags || self.policy.has_value_target();
        rollout.is_in_progress(self.now) && (is_recent || has_no_limit)
    }

    pub(super) fn is_rolling_out(&self) -> bool {
        matches!(self.target_lock(), Some(LimitCause::Rollout(_)))
    }

    pub(super) fn scale_down_lock(&self) -> Option<(LimitCause, Option<Timestamp>)> {
        if let Some(cause) = self.target_lock() {
            return Some((cause, None));
        }
        let gap = self.history.gaps.iter().find_map(|(metric, gap)| match gap {
            Gap::LocksUntil { until, suspected } => {
                let cause = LimitCause::DataGap {
                    metric: metric.clone(),
                    uncertain: *suspected,
                };
                Some((cause, Some(*until)))
            }
            Gap::Since(_) | Gap::Suspected(_) => None,
        });
        gap.or_else(|| {
            let (metric, until) = self.lagging.iter().max_by_key(|(_, until)| **until)?;
            let metric = metric.clone();
            Some((LimitCause::AwaitsSamples { metric }, Some(*until)))
        })
    }
}
