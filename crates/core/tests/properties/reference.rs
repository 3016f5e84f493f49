//! A reference operator that is never interrupted. It keeps every single recommendation, and computes the largest
//! change that a decision may make.

use autoscaler_core::history::Runs;
use autoscaler_core::{Change, Decision, Direction, History, Observation, Policy, Replicas, Seconds, decide};
use jiff::Timestamp;

/// The state of the reference operator.
#[derive(Debug, Clone, Default)]
pub(super) struct Reference {
    history: History,
    /// Every recommendation for the scale-down window, with its time.
    shrink: Vec<(Timestamp, Replicas)>,
    /// Every recommendation for the scale-up window, with its time.
    growth: Vec<(Timestamp, Replicas)>,
}

/// The reference operator's result for one evaluation.
#[derive(Debug)]
pub(super) struct Expected {
    /// The decision of an operator that was not interrupted.
    pub(super) decision: Decision,
    /// The count that results if each recommendation counts for exactly one window. `decision` may lag behind it by a
    /// tenth of a window (R13).
    pub(super) exact: Replicas,
    /// The highest recommendation in the scale-down window.
    highest: Option<Replicas>,
    base: Replicas,
}

impl Expected {
    /// Returns whether `desired` changes the count in the same direction as `exact`, and by no more. No change is
    /// always allowed.
    pub(super) fn allows(&self, desired: Replicas) -> bool {
        match Direction::between(self.base, desired) {
            None => true,
            Some(Direction::Up) => desired <= self.exact,
            Some(Direction::Down) => desired >= self.exact,
        }
    }

    /// Returns whether `desired` scales down below a recommendation that is still in the window.
    pub(super) fn is_early_scale_down(&self, desired: Replicas) -> bool {
        desired < self.base && self.highest.is_some_and(|highest| desired < highest.min(self.base))
    }
}

impl Reference {
    pub(super) fn evaluate(&mut self, policy: &Policy, seen: &Observation, now: Timestamp) -> Expected {
        self.note_recommendations(policy, seen, now);
        let live = |recommendations: &[(Timestamp, Replicas)], window: Seconds| -> Vec<Replicas> {
            let young = recommendations
                .iter()
                .filter(|(at, _)| now.duration_since(*at) < window.duration());
            young.map(|(_, count)| *count).collect()
        };
        let highest = live(&self.shrink, policy.scale_down.window).into_iter().max();
        let lowest = live(&self.growth, policy.scale_up.window).into_iter().min();
        let base = if seen.replicas == Replicas::ZERO {
            Replicas::ZERO
        } else {
            policy.bounds.clamp(seen.replicas)
        };
        // Every limit moves the count toward `base`, so the order of the limits does not matter.
        let desired = self.unwindowed(policy, seen, now);
        let exact = match Direction::between(base, desired) {
            Some(Direction::Down) => highest.map_or(desired, |highest| desired.max(highest.min(base))),
            Some(Direction::Up) => lowest.map_or(desired, |lowest| desired.min(lowest.max(base))),
            None => desired,
        };
        let decision = decide(policy, seen, &self.history, now);
        self.history = decision.history.clone();
        Expected {
            decision,
            exact,
            highest,
            base,
        }
    }

    /// Records a replica change that was applied.
    pub(super) fn record(&mut self, change: Change, policy: &Policy) {
        self.history.record_change(change, policy);
    }

    /// Records the recommendations that this evaluation adds to the windows.
    fn note_recommendations(&mut self, policy: &Policy, seen: &Observation, now: Timestamp) {
        let mut alone = self.history.clone();
        (alone.shrink, alone.growth) = (Runs::default(), Runs::default());
        let decision = decide(policy, seen, &alone, now);
        // The first reading after a failure of less than two minutes stands in for the missed ones (R13).
        let wanted = decision
            .history
            .growth
            .as_slice()
            .last()
            .map_or(Replicas::ZERO, |run| run.min);
        for step in decision.metrics() {
            let (Some(proposal), None) = (step.proposal, step.blocks_since()) else {
                continue;
            };
            if let Some(since) = alone.not_fresh_since.get(&step.metric)
                && now.duration_since(*since).as_mins() < 2
            {
                let is_single = now.duration_since(*since) < policy.interval.duration() * 2;
                for (_, count) in self.growth.iter_mut().filter(|(at, _)| at >= since) {
                    *count = (*count).max(if is_single { wanted } else { proposal.replicas });
                }
            }
        }
        let alone = decision.history;
        self.shrink
            .extend(alone.shrink.as_slice().iter().map(|run| (now, run.max)));
        self.growth
            .extend(alone.growth.as_slice().iter().map(|run| (now, run.min)));
    }

    /// Returns the desired count without stabilization windows.
    fn unwindowed(&self, policy: &Policy, seen: &Observation, now: Timestamp) -> Replicas {
        let mut policy = policy.clone();
        (policy.scale_up.window, policy.scale_down.window) = (Seconds::ZERO, Seconds::ZERO);
        decide(&policy, seen, &self.history, now).desired
    }
}
