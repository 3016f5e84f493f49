//! The pipeline, a method and a file for each step:
//!
//! 1. **read** each metric, **propose** a count for it, **merge** to the largest (R1 to R11), and **estimate** the load of
//!    pods without data (R2);
//! 2. **remember** it (R13 to R16);
//! 3. **bound** it (R12);
//! 4. **have it probed** if it asks for a change within the bounds: neither that nor what a window remembers of it rests on
//!    readings whose age and coverage nobody has asked for (R1, R2);
//! 5. **stabilize** behind the windows (R13), and **fall asleep** where 0 is the minimum and there is no work (R25);
//! 6. **limit the rate** by the policies of `behavior`;
//! 7. **cool down** after a change (R19);
//! 8. **lock** shrinking (R2, R17, R18).
//!
//! Precedence (R12): paused > bounds > locks > cooldown > rate limit > window. A count outside the bounds is corrected
//! first and unconditionally; every later step moves between that corrected count (`base`) and the count asked for, and
//! a later step overrides an earlier one.

mod bound;
mod cool_down;
mod estimate;
mod limit_rate;
mod lock;
mod propose;
mod read;
mod remember;
mod sleep;
mod stabilize;

use std::collections::BTreeMap;

use jiff::Timestamp;

use crate::decision::{Asked, Trail};
use crate::history::{LastReplica, Sleep};
use crate::{Cause, Decision, Details, Direction, Finding, History, Limit, Observation, Policy, Replicas, Standing};

/// Decides how many replicas there should be now.
///
/// `history` is the memory as it was stored; the decision carries the memory to store next. A change that is made
/// because of the decision is recorded by [`History::record_change`] once it has really been made.
pub fn decide(policy: &Policy, observation: &Observation, history: &History, now: Timestamp) -> Decision {
    decide_with(policy, observation, &Details::default(), history, now)
}

/// The same for a policy that needs more than the observation: one with targets in percent of several resources, or one that sleeps.
pub fn decide_with(
    policy: &Policy,
    observation: &Observation,
    details: &Details,
    history: &History,
    now: Timestamp,
) -> Decision {
    let mut pipeline = Pipeline::new(policy, observation, details, history, now);
    if observation.replicas == Replicas::ZERO {
        if pipeline.finds_it_asleep() {
            return pipeline.wake();
        }
        pipeline.history.sleep = Sleep::default();
        pipeline.history.estimated_since.clear();
        pipeline.trail.asked = Asked::Disabled;
        pipeline.history.last_replicas = Some(Replicas::ZERO);
        pipeline.history.acting = false;
        return pipeline.finish(Replicas::ZERO);
    }
    pipeline.history.sleep.since = None;
    pipeline.notice_changes();
    let merged = pipeline.read_and_merge();
    let estimate = pipeline.estimate(merged.proposal);
    let wanted = pipeline.remember(&merged, estimate.lasting).max(estimate.now);
    let bounded = pipeline.bound(wanted);
    let is_idle = pipeline.note_idleness();
    // Without a probe, the next reading would end the hold and start a countdown that can never finish.
    let was_held = !history.not_fresh_since.is_empty() || !history.estimated_since.is_empty();
    let counts_down_again = was_held && pipeline.history.sleep.idle_since.is_some();
    let is_unverified = (bounded != pipeline.base || is_idle || counts_down_again) && read::any_unprobed(observation);
    if is_unverified || is_idle && pipeline.would_wake().is_none() {
        pipeline.needs_probe = true;
        // Only the probe can end an estimate.
        pipeline.history.estimated_since.clone_from(&history.estimated_since);
        let held = pipeline.base;
        return pipeline.finish(held);
    }
    let stable = pipeline.stabilize(bounded);
    let wished = if is_idle { pipeline.fall_asleep(stable) } else { stable };
    let limited = pipeline.limit_rate(wished);
    let cooled = pipeline.cool_down(limited);
    let allowed = pipeline.lock(cooled);
    pipeline.finish(allowed)
}

/// Something that lets the count not move at all.
struct Hold {
    /// Its end, if that is fixed.
    until: Option<Timestamp>,
}

/// One decision under way. Each step is a method in a file of its own.
struct Pipeline<'a> {
    policy: &'a Policy,
    observation: &'a Observation,
    details: &'a Details,
    now: Timestamp,
    /// `spec.replicas`: what ratios are taken of.
    current: Replicas,
    /// The present count, corrected into the bounds: what a hold holds.
    base: Replicas,
    history: History,
    trail: Trail,
    needs_probe: bool,
    /// Metrics of every pod whose samples reach back to before replicas were removed, and until when (R10).
    lagging: BTreeMap<String, Timestamp>,
}

impl<'a> Pipeline<'a> {
    fn new(
        policy: &'a Policy,
        observation: &'a Observation,
        details: &'a Details,
        history: &History,
        now: Timestamp,
    ) -> Self {
        Self {
            policy,
            observation,
            details,
            now,
            current: observation.replicas,
            base: policy.bounds.clamp(observation.replicas),
            history: history.clone(),
            trail: Trail {
                findings: details.findings.clone(),
                ..Trail::default()
            },
            needs_probe: false,
            lagging: BTreeMap::new(),
        }
    }

    fn direction_to(&self, wanted: Replicas) -> Option<Direction> {
        Direction::between(self.base, wanted)
    }

    /// Leaves a line if the count was moved, and passes the count on.
    fn limited(&mut self, limit: Limit) -> Replicas {
        let allowed = limit.allowed;
        if limit.wanted != limit.allowed {
            self.trail.limits.push(limit);
        }
        allowed
    }

    fn finish(mut self, desired: Replicas) -> Decision {
        self.history.last_replicas = Some(self.current);
        self.history.acting = self.observation.standing == Standing::Acts && self.trail.asked != Asked::Disabled;
        self.needs_probe |= self.doubts_a_steady_reading();
        let is_corrected = |finding: &Finding| matches!(finding.cause, Cause::LateSamples { result: Some(_), .. });
        self.history.has_late_samples = self.trail.findings.iter().any(is_corrected);
        let next_change = if self.needs_probe || desired != self.current {
            None
        } else {
            match (self.next_change(), &self.history.sleep.last_replica) {
                (None, Some(LastReplica::StaysUntil(until))) if self.trail.limits.is_empty() => Some(*until),
                (next, _) => next,
            }
        };
        Decision {
            at: self.now,
            current: self.current,
            desired,
            trail: self.trail,
            needs_probe: self.needs_probe,
            next_change,
            history: self.history,
        }
    }

    /// The earliest time at which the count may move, if that is fixed: the latest end of all that holds it now. What
    /// would hold it behind a window counts too: else the time told would move when the window ends (R24).
    fn next_change(&self) -> Option<Timestamp> {
        let mut limits = self.trail.limits.iter().filter(|limit| !limit.cause.is_bound());
        let direction = self.direction_to(limits.clone().next()?.wanted)?;
        // What merely shortens the change is no reason to wait.
        let told = limits.by_ref().filter(|limit| limit.allowed == self.base);
        let held = told
            .map(|limit| Hold { until: limit.until })
            .chain(self.rests_until(direction).map(|ends| Hold { until: Some(ends) }))
            .chain(self.locked(direction))
            .map(|hold| hold.until)
            .reduce(|one, other| Some(one?.max(other?)))??;
        self.refilled(direction, held)
    }
}

#[cfg(test)]
mod tests;
