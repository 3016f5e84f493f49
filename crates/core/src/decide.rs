//! The decision pipeline. Each step is a method in its own file:
//!
//! 1. **Read** each metric, **propose** a replica count for it, and **merge** the proposals to the largest (R1 to R11).
//!    The proposal of a **latency** is limited after a scale-up (R40). **Anticipate** the load with a forecast (R33),
//!    and **cap** the result (R35). **Check** what the findings allow: **estimate** the load of pods without data, and
//!    lock scaling down for **unready** replicas (R2).
//! 2. **Remember** the recommendation in the history (R13 to R16).
//! 3. **Bound** it by `minReplicas`, `maxReplicas` and the schedules (R12, R32).
//! 4. **Request a probe** if the count would change, so that no change rests on unchecked data (R1, R2).
//! 5. **Stabilize** it with the windows (R13). **Scale to zero** if the minimum is 0 and there is no work (R25).
//! 6. **Limit the rate** with the policies of `behavior`.
//! 7. **Cool down** after a change (R19).
//! 8. **Lock** scaling down (R2, R17, R18, R38).
//! 9. **Spare** busy pods (R34).
//! 10. **Finish** the decision. Only this step chooses the findings of its trail; the others never change a finding.
//!
//! The precedence is: paused > bounds > busy pods > locks > cooldown > rate limit > window (R12). A replica count outside the
//! bounds is always corrected first. Every later step returns a count between the corrected count (`base`) and the
//! recommendation, and overrides the steps before it.

mod anticipate;
mod bound;
mod cap;
mod check;
mod cool_down;
mod estimate;
mod finish;
mod latency;
mod limit_rate;
mod lock;
mod propose;
mod read;
mod remember;
mod request_probe;
mod sleep;
mod stabilize;
mod unready;

use std::collections::BTreeMap;

use jiff::Timestamp;

use crate::decision::{Asked, Trail};
use crate::history::Sleep;
use crate::{Cause, Decision, Details, Direction, Finding, History, Limit, Observation, Policy, Replicas, Startup};

/// Decides how many replicas the target should have now, from its metrics alone: [`decide_with`] without details.
///
/// `history` is the stored history, and the decision contains the history to store next. After scaling the target, the
/// caller must record the change with [`History::record_change`].
pub fn decide(policy: &Policy, observation: &Observation, history: &History, now: Timestamp) -> Decision {
    decide_with(policy, observation, &Details::default(), history, now)
}

/// Decides like [`decide`], with further inputs. [`Inputs`](crate::Inputs) derives those that follow from the readings.
pub fn decide_with(
    policy: &Policy,
    observation: &Observation,
    details: &Details,
    history: &History,
    now: Timestamp,
) -> Decision {
    run_steps(policy, observation, details, Transitions::default(), history, now)
}

/// The replicas that are starting or leaving, which the released [`Details`] has no field for.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Transitions<'a> {
    /// How far the replicas have started. Without it, all are assumed to have.
    pub startup: Option<Startup>,
    /// The name of the pod whose member is leaving.
    pub leaver: Option<&'a str>,
    /// Whether a Deployment has pods of an older template.
    pub has_old_replica_set: bool,
    /// Whether the user has asked for a pause whose end is not a time.
    pub has_invalid_pause: bool,
}

/// Runs the steps of a decision.
pub(crate) fn run_steps(
    policy: &Policy,
    observation: &Observation,
    details: &Details,
    transitions: Transitions<'_>,
    history: &History,
    now: Timestamp,
) -> Decision {
    let mut pipeline = Pipeline::new(policy, observation, details, transitions, history, now);
    // A target at zero replicas, or one that a schedule switches off, skips the steps.
    if observation.replicas == Replicas::ZERO {
        return if pipeline.is_scaled_to_zero() {
            pipeline.wake()
        } else {
            pipeline.pause()
        };
    }
    pipeline.history.sleep.since = None;
    pipeline.detect_changes();
    if details.scheduled.is_off() {
        pipeline.forget_metrics();
        return pipeline.scale_down_to_schedule(Replicas::ZERO, None);
    }

    // 1. Propose a count for each metric, and take the largest.
    let merged = pipeline.read_and_merge();
    let checked = pipeline.check(history, merged);
    // 2. Remember it for the stabilization windows.
    let recommended = pipeline.remember(history, &checked.merged, &checked.estimate);
    let wanted = recommended.max(checked.floor());
    // 3. Bound it.
    if let Some(max) = pipeline.exceeded_maximum() {
        return pipeline.scale_down_to_schedule(max, Some(checked));
    }
    let wanted = pipeline.keep_malformed_minimum(wanted);
    let bounded = pipeline.bound(wanted);
    let is_idle = pipeline.update_idle_timer();
    // 4. Request a probe before acting on unchecked data.
    if pipeline.must_probe_first(history, wanted, bounded, is_idle) {
        return pipeline.request_probe(history, checked);
    }
    // 5. Stabilize it.
    let mut desired = pipeline.stabilize(bounded);
    if is_idle {
        desired = pipeline.scale_to_zero(desired);
    }
    // 6 to 9. Each limit can make the change smaller, or delay it.
    desired = pipeline.limit_rate(desired);
    desired = pipeline.cool_down(desired);
    desired = pipeline.lock(desired);
    desired = pipeline.spare_busy_pods(desired);
    pipeline.finish(desired, Some(checked))
}

/// The state of one decision in progress. Each step is a method in its own file.
struct Pipeline<'a> {
    policy: &'a Policy,
    observation: &'a Observation,
    details: &'a Details,
    transitions: Transitions<'a>,
    now: Timestamp,
    /// The target's `spec.replicas`, from which ratios are computed.
    current: Replicas,
    /// The current replica count, clamped to the bounds that apply at once. A limit that blocks scaling keeps the
    /// target at this count.
    base: Replicas,
    history: History,
    /// The reasons so far, without the findings.
    trail: Trail,
    /// The findings about the schedules that have changed the count.
    schedules: Vec<Finding>,
    ignores_metrics: bool,
    needs_probe: bool,
    /// The per-pod metrics whose samples predate the last scale-down, each with the time at which newer samples are
    /// expected (R10).
    lagging: BTreeMap<String, Timestamp>,
}

impl<'a> Pipeline<'a> {
    fn new(
        policy: &'a Policy,
        observation: &'a Observation,
        details: &'a Details,
        transitions: Transitions<'a>,
        history: &History,
        now: Timestamp,
    ) -> Self {
        let (min, _) = details.scheduled.effective_bounds(policy.bounds);
        Self {
            policy,
            observation,
            details,
            transitions,
            now,
            current: observation.replicas,
            base: observation.replicas.clamp(min, policy.bounds.max()),
            history: history.clone(),
            trail: Trail::default(),
            schedules: Vec::new(),
            ignores_metrics: false,
            needs_probe: false,
            lagging: BTreeMap::new(),
        }
    }

    /// Decides for a target that the user has paused by scaling it to 0.
    fn pause(mut self) -> Decision {
        self.history.sleep = Sleep::default();
        self.history.estimated_since.clear();
        self.trail.asked = Asked::Disabled;
        self.finish(Replicas::ZERO, None)
    }

    fn spare_busy_pods(&mut self, wanted: Replicas) -> Replicas {
        let Some(pods) = &self.details.busy_pods else {
            return wanted;
        };
        if wanted >= self.base {
            return wanted;
        }
        let removal = pods.plan(self.base, wanted, self.observation.standing, self.now);
        self.trail.removal.insert(removal).allowed
    }

    /// Returns the causes that the caller has found for a metric, each with the index of its finding.
    fn causes_of(&self, metric: &str) -> impl Iterator<Item = (usize, &Cause)> {
        let findings = self.details.findings.iter().enumerate();
        findings.filter_map(move |(index, it)| it.is_about(metric).then_some((index, &it.cause)))
    }

    fn direction_to(&self, wanted: Replicas) -> Option<Direction> {
        Direction::between(self.base, wanted)
    }

    /// Records the limit in the decision's `Trail` if it changed the count, and returns the allowed count.
    fn limited(&mut self, limit: Limit) -> Replicas {
        let allowed = limit.allowed;
        if limit.wanted != limit.allowed {
            self.trail.limits.push(limit);
        }
        allowed
    }
}

#[cfg(test)]
mod tests;
