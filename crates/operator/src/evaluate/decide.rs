//! Step 3: the core decides how many. Pure.

use autoscaler_api::conditions::reason;
use autoscaler_core::{Decision, Finding, History, MetricReading, Policy, decide_with};

use super::observe::{Blocked, Seen, contended};
use crate::autoscaler::memory::Memory;
use crate::autoscaler::spec::{CompiledSpec, EffectiveMode};

/// What is to be done.
#[derive(Debug)]
pub(crate) enum Plan {
    /// Carry out a decision, which may be to hold.
    Follow(Box<Decided>),
    /// Nothing can be decided.
    Blocked(Box<Blocked>),
}

/// A decision with what it was made of.
#[derive(Debug)]
pub(crate) struct Decided {
    /// The decision.
    pub decision: Decision,
    /// The same at any pace, while members of the target are on the way to a size that was decided before (M20).
    pub free: Option<Box<Decision>>,
    /// What was observed.
    pub seen: Seen,
}

/// The results of the probes of one evaluation.
#[derive(Debug)]
pub(crate) struct Probed {
    /// The reading of every metric.
    pub readings: Vec<MetricReading>,
    /// What the checks found.
    pub findings: Vec<Finding>,
    /// The result of the wake check, if it ran.
    pub would_wake: Option<bool>,
}

impl Decided {
    /// `has_goal`: members are on the way to a size that was decided before.
    pub(crate) fn of(seen: Seen, history: &History, has_goal: bool) -> Self {
        let by = |policy: &Policy| decide_with(policy, &seen.observation, &seen.details, history, seen.now);
        let policy = &seen.spec.policy;
        let (decision, free) = (by(policy), has_goal.then(|| Box::new(by(&policy.at_any_pace()))));
        Self { decision, free, seen }
    }

    /// Whether it would change the size on readings that nobody has looked behind.
    pub(crate) fn needs_probe(&self) -> bool {
        self.decision.needs_probe || self.free.as_ref().is_some_and(|free| free.needs_probe)
    }

    /// What was seen, with what the probes have found.
    pub(crate) fn probed(self, probed: Probed) -> Seen {
        let mut seen = self.seen;
        seen.observation.readings = probed.readings;
        seen.details.findings.extend(probed.findings);
        seen.details.would_wake = seen.details.would_wake.or(probed.would_wake);
        seen
    }
}

impl Plan {
    /// Remembers a decision.
    pub(crate) fn decided(decided: Decided, has_members: bool, memory: &mut Memory) -> Self {
        memory.history = decided.decision.history.clone();
        let seen = &decided.seen;
        // Somebody has just taken our change back once too often: this evaluation must not be the next round.
        if seen.mode == EffectiveMode::Active
            && let Some((message, restoration)) =
                contended(memory, has_members, &seen.spec.policy, &seen.target, seen.now)
        {
            memory.history.acting = false;
            return Self::Blocked(Box::new(Blocked {
                target: Some(decided.seen.target),
                restoration,
                ..Blocked::new(reason::CONTENDED, message, decided.seen.now)
            }));
        }
        Self::Follow(Box::new(decided))
    }

    /// Remembers that nothing could be decided.
    pub(crate) fn blocked(blocked: Box<Blocked>, spec: Option<&CompiledSpec>, memory: &mut Memory) -> Self {
        // What is found after that may be anybody's.
        memory.unconfirmed.take_if(|attempt| attempt.is_over(blocked.now));
        let history = &mut memory.history;
        history.estimated_since.clear();
        if !(blocked.is_passing && history.acting) {
            // Whatever the reason, from here on we do not act: acting again starts the clocks anew (R14), so what others
            // do to the size meanwhile need not be remembered.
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
