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
//! 10. **Finish** the decision: keep the findings that explain it, and wait in a **fight** with another writer (R22).
//!
//! The precedence is: paused > fight > members > bounds > busy pods > locks > cooldown > rate limit > window (R12). A replica
//! count outside the bounds is corrected first. Every later step returns a count between the corrected count (`base`)
//! and the recommendation, and overrides the steps before it.

mod anticipate;
mod bound;
mod cap;
mod check;
mod cool_down;
mod estimate;
mod fight;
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
use crate::queue::{QueueLoad, QueuePart, slots_of};
use crate::{
    Cause, Decision, Direction, Failure, FailureClass, History, Limit, Measured, MetricPolicy, Observation, Policy,
    Reading, Replicas,
};

/// Decides how many replicas the target should have now.
///
/// `history` is the stored history, and the decision contains the history to store next. After scaling the target, the
/// caller must record the change with [`History::record_change`].
pub fn decide(policy: &Policy, observation: &Observation, history: &History, now: Timestamp) -> Decision {
    let queue = read_queue(policy, observation);
    let mut pipeline = Pipeline::new(policy, observation, queue.as_ref(), history, now);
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
    if observation.scheduled.is_off() {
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

/// Returns the result of the queue's metric, and its load (R39).
fn read_queue(policy: &Policy, observation: &Observation) -> Option<(Measured, QueueLoad)> {
    let (metric, results) = (policy.metrics.last()?, &observation.metrics);
    let (mut combined, load) = policy.queue?.combine(metric, results, observation.replicas)?;
    let slots = slots_of(metric, policy.bounds.max().max(observation.replicas));
    let running = results.iter().find(|it| it.part == Some(QueuePart::Running));
    // The surge pods of a rollout run jobs too.
    if observation.rollout.is_none() && running.and_then(|it| it.reading.value_for_scale_up()) > Some(slots) {
        combined.causes.push(Cause::TooManyRunning { slots });
    }
    Some((combined, load))
}

/// The settings and the result of one metric.
#[derive(Clone, Copy)]
struct Metric<'a> {
    policy: &'a MetricPolicy,
    measured: &'a Measured,
    /// The load of `spec.queue`, if this is its metric.
    queue: Option<&'a QueueLoad>,
}

/// The state of one decision in progress. Each step is a method in its own file.
struct Pipeline<'a> {
    policy: &'a Policy,
    observation: &'a Observation,
    queue: Option<&'a (Measured, QueueLoad)>,
    now: Timestamp,
    /// The target's `spec.replicas`, from which ratios are computed.
    current: Replicas,
    /// The current replica count, clamped to the bounds that apply at once. A limit that blocks scaling keeps the
    /// target at this count.
    base: Replicas,
    history: History,
    trail: Trail,
    needs_probe: bool,
    /// The per-pod metrics whose samples predate the last scale-down, each with the time at which newer samples are
    /// expected (R10).
    lagging: BTreeMap<String, Timestamp>,
}

impl<'a> Pipeline<'a> {
    fn new(
        policy: &'a Policy,
        observation: &'a Observation,
        queue: Option<&'a (Measured, QueueLoad)>,
        history: &History,
        now: Timestamp,
    ) -> Self {
        let (min, _) = observation.scheduled.effective_bounds(policy.bounds);
        Self {
            policy,
            observation,
            queue,
            now,
            current: observation.replicas,
            base: observation.replicas.clamp(min, policy.bounds.max()),
            history: history.clone(),
            trail: Trail::default(),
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
        let Some(pods) = &self.observation.busy_pods else {
            return wanted;
        };
        if wanted >= self.base {
            return wanted;
        }
        let removal = pods.plan(self.base, wanted, self.observation.standing, self.now);
        self.trail.removal.insert(removal).allowed
    }

    /// Returns the metrics. If the caller has supplied no result for one, that is an internal failure, not missing data.
    fn metrics(&self) -> impl Iterator<Item = Metric<'a>> + use<'a> {
        static UNREAD: Measured = Measured::new(Reading::Failed(Failure::of(FailureClass::Internal)));
        let (queue, mut results) = (self.queue, self.observation.metrics.iter());
        self.policy.metrics.iter().map(move |policy| {
            let own = results.next().unwrap_or(&UNREAD);
            let queue = queue.filter(|_| own.part.is_some());
            Metric {
                policy,
                measured: queue.map_or(own, |(combined, _)| combined),
                queue: queue.map(|(_, load)| load),
            }
        })
    }

    /// Returns the causes that the data checks have found, of all metrics.
    fn causes(&self) -> impl Iterator<Item = &'a Cause> + use<'a> {
        self.observation.metrics.iter().flat_map(|it| &it.causes)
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
