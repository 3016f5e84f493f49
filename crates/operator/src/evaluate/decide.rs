//! Calls the core to compute the desired replicas. Does no I/O.

use autoscaler_api::Mode;
use autoscaler_api::conditions::reason;
use autoscaler_core::{Decision, Fight, Inputs, MetricPolicy, Reading, explain};

use super::observe::{Blocked, Seen, contended_with_members};
use crate::autoscaler::Autoscaler;
use crate::autoscaler::memory::Memory;
use crate::autoscaler::spec::CompiledSpec;

/// The result of an evaluation. [`act`](crate::act::act) carries it out.
#[derive(Debug)]
pub(crate) enum Plan {
    /// Carry out a decision, which may be to keep the replica count.
    Follow(Box<Decided>),
    /// No decision is possible.
    Blocked(Box<Blocked>),
}

/// A decision and its inputs.
#[derive(Debug)]
pub(crate) struct Decided {
    /// The decision.
    pub decision: Decision,
    /// The same decision without rate limits, cooldowns and tolerance. Set only while a cluster is moving to a member
    /// count that was decided earlier (M20).
    pub free: Option<Box<Decision>>,
    /// The fight with another writer that reverts the operator's changes, and its message (R22).
    pub fight: Option<(Fight, String)>,
    /// The inputs of the decision.
    pub seen: Box<Seen>,
}

impl Decided {
    /// Makes a decision, and updates the autoscaler's forecasts and cap from the readings in `seen`.
    pub(crate) fn new(mut seen: Box<Seen>, autoscaler: &mut Autoscaler) -> Self {
        let policy = &seen.spec.policy;
        let history = &autoscaler.memory.history;
        let now = seen.now;
        let leaver = autoscaler.membership.leaving();
        let leaver = leaver.map(|member| format!("{}-{}", seen.reference.name, member.ordinal));
        let mut inputs = Inputs::new(policy, &seen.observation, history, now);
        inputs.leaver = leaver.as_deref();
        inputs.schedules = seen.spec.schedules();
        inputs.cap_reading = seen.cap_reading.as_ref();
        inputs.queue = seen.spec.queue.as_deref().copied();
        inputs.startup = seen.startup();
        inputs.has_old_replica_set = seen.target.has_old_replica_set;
        seen.details.cap = autoscaler.memory.cap;
        seen.missing_forecasts.clear();
        let decision = inputs.decide(&mut seen.details, |metric, reading| {
            let forecast = autoscaler.forecasts.forecast(metric, reading, now)?;
            if let Err(why) = &forecast {
                seen.missing_forecasts.push((metric.name.clone(), why.clone()));
            }
            forecast.ok()
        });
        autoscaler.memory.cap = seen.details.cap;
        let free = autoscaler.membership.goal().map(|_| {
            let policy = policy.at_any_pace();
            let mut inputs = inputs;
            inputs.policy = &policy;
            let forecast = |metric: &MetricPolicy, _: &Reading| seen.details.forecasts.get(&metric.name).copied();
            Box::new(inputs.decide(&mut seen.details.clone(), forecast))
        });
        Self {
            decision,
            free,
            fight: None,
            seen,
        }
    }

    /// Returns whether the decision would change the replicas based on readings that have not been probed.
    pub(crate) fn needs_probe(&self) -> bool {
        self.decision.needs_probe || self.free.as_ref().is_some_and(|free| free.needs_probe)
    }
}

impl Plan {
    /// Stores the decision's history in `memory`, and returns the plan. If another writer keeps reverting the
    /// operator's changes, limits the decision, or with `spec.membership` blocks it (R22).
    pub(crate) fn decided(mut decided: Decided, has_members: bool, memory: &mut Memory) -> Self {
        let Seen {
            spec,
            target,
            mode,
            now,
            ..
        } = &*decided.seen;
        let fight = decided.decision.limit_in_fight(&spec.policy);
        memory.history = decided.decision.history.clone();
        if has_members
            && *mode == Mode::Active
            && let Some(message) = contended_with_members(memory, &spec.policy, target, *now)
        {
            memory.history.acting = false;
            return Self::Blocked(Box::new(Blocked {
                target: Some(target.clone()),
                ..Blocked::new(reason::CONTENDED, message, *now)
            }));
        }
        match fight {
            Some(fight) => decided.fight = Some((fight, explain::fight(fight, memory.note_reverter(target)))),
            // Keep the name between a tool's late resets.
            None if memory.history.changes.contention(*now).is_some() => {}
            None => memory.reverter = None,
        }
        Self::Follow(Box::new(decided))
    }

    /// Returns the plan for a target that another autoscaler scales. Adds each unusable metric to the message.
    pub(crate) fn conflicting(mut message: String, mut seen: Seen, memory: &mut Memory) -> Self {
        // This decision is only explained, so it must not change the history.
        let mut inputs = Inputs::new(&seen.spec.policy, &seen.observation, &memory.history, seen.now);
        inputs.queue = seen.spec.queue.as_deref().copied();
        let decision = inputs.decide(&mut seen.details, |_, _| None);
        if let Some(unusable) = explain::unusable_metrics(&decision) {
            message = format!("{message}; before this autoscaler can take over, also correct {unusable}");
        }
        let blocked = Blocked {
            target: Some(seen.target),
            ..Blocked::new(reason::TARGET_CONFLICT, message, seen.now)
        };
        Self::blocked(Box::new(blocked), None, memory)
    }

    /// Updates the history after a blocked evaluation, and returns the plan.
    pub(crate) fn blocked(blocked: Box<Blocked>, spec: Option<&CompiledSpec>, memory: &mut Memory) -> Self {
        // Forget a write with an unknown outcome once it can no longer take effect. A later change of the replica count
        // may come from another writer.
        memory.unconfirmed.take_if(|attempt| attempt.is_over(blocked.now));
        let history = &mut memory.history;
        history.estimated_since.clear();
        if !(blocked.is_transient && history.acting) {
            // The operator stops scaling this target. All timers restart when it resumes (R14), so it need not record
            // the changes that other writers make in the meantime.
            history.acting = false;
            if let Some(target) = &blocked.target {
                history.last_replicas = target.replicas;
            }
        } else if let Some(spec) = spec {
            history.record_hold(&spec.policy, blocked.now);
        }
        Self::Blocked(blocked)
    }
}
