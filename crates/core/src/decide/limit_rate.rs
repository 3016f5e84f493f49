//! Applies the rate policies of `behavior`, like the HPA's `convertDesiredReplicasWithBehaviorRate` in
//! `pkg/controller/podautoscaler/horizontal.go`. The arithmetic uses integers, so 100 plus 10 % is 110, not 111.

use jiff::Timestamp;

use super::Pipeline;
use crate::decision::LimitCause;
use crate::{Direction, Limit, RatePolicy, RateUnit, Replicas, ScalingRules, SelectPolicy};

impl<'a> Pipeline<'a> {
    pub(super) fn limit_rate(&mut self, wanted: Replicas) -> Replicas {
        let Some(direction) = self.direction_to(wanted) else {
            return wanted;
        };
        let rules = self.rules(direction);
        let limit = self.rate_limit(rules, direction, self.now);
        let cause = self.rate_cause(direction);
        let allowed = direction.nearer(wanted, direction.farther(limit, self.base));
        // Report an end time only if the change is blocked entirely. If it is only made smaller, the time of the next
        // change depends on this one.
        let until = (allowed == self.base)
            .then(|| self.budget_available_at(direction, self.now))
            .flatten();
        self.limited(Limit {
            wanted,
            allowed,
            cause,
            until,
        })
    }

    pub(super) const fn rate_cause(&self, direction: Direction) -> LimitCause {
        match self.rules(direction).select {
            SelectPolicy::Disabled => LimitCause::Disabled { direction },
            SelectPolicy::Max | SelectPolicy::Min => LimitCause::Rate { direction },
        }
    }

    /// Returns the earliest time, not before `from`, at which the rate policies allow a change in `direction`.
    ///
    /// An earlier change in the opposite direction lets a policy allow more, but only until that change leaves the
    /// policy's period.
    pub(super) fn budget_available_at(&self, direction: Direction, from: Timestamp) -> Option<Timestamp> {
        let rules = self.rules(direction);
        let mut at = from;
        while direction.farther(self.rate_limit(rules, direction, at), self.base) == self.base {
            at = self.next_expiry(rules, at)?;
        }
        Some(at)
    }

    const fn rules(&self, direction: Direction) -> &'a ScalingRules {
        match direction {
            Direction::Up => &self.policy.scale_up,
            Direction::Down => &self.policy.scale_down,
        }
    }

    /// Returns the farthest replica count in `direction` that the rules allow.
    fn rate_limit(&self, rules: &ScalingRules, direction: Direction, at: Timestamp) -> Replicas {
        let policies = rules.policies.iter();
        let limits = policies.map(|policy| self.policy_limit(policy, direction, at));
        let allowed = match rules.select {
            SelectPolicy::Disabled => None,
            SelectPolicy::Max => limits.reduce(|one, other| direction.farther(one, other)),
            SelectPolicy::Min => limits.reduce(|one, other| direction.nearer(one, other)),
        };
        allowed.unwrap_or(self.base)
    }

    /// Returns the farthest replica count that one policy allows, relative to the count at the start of its period.
    fn policy_limit(&self, policy: &RatePolicy, direction: Direction, at: Timestamp) -> Replicas {
        let Some(moved) = self.history.changes.within(at, policy.period) else {
            return self.base;
        };
        let start = self.base.as_i128() - moved.since_start(direction);
        let value = i128::from(policy.value);
        // Percentages are rounded up for a scale-up, and down for a scale-down.
        Replicas::saturating(match (policy.unit, direction) {
            (RateUnit::Pods, Direction::Up) => start + value,
            (RateUnit::Pods, Direction::Down) => start - value,
            (RateUnit::Percent, Direction::Up) => -(-start * (100 + value)).div_euclid(100),
            (RateUnit::Percent, Direction::Down) => (start * (100 - value)).div_euclid(100),
        })
    }

    /// Returns the first time after `at` when a change drops out of a policy's period. Returns `None` for `Disabled`.
    fn next_expiry(&self, rules: &ScalingRules, at: Timestamp) -> Option<Timestamp> {
        match rules.select {
            SelectPolicy::Disabled => None,
            SelectPolicy::Max | SelectPolicy::Min => rules
                .policies
                .iter()
                .filter_map(|policy| self.history.changes.next_to_leave(at, policy.period))
                .min(),
        }
    }
}
