//! Tests that flaky data still allows a scale-up (R13), because scrapes fail most often under overload.
//!
//! Two operators start from the same history. The first metric then calls for more replicas. One operator can always read
//! it, and the other only at times. The other metrics are low, at their target value, flaky or dead, alike for both.

use autoscaler_core::probe::without_ended;
use autoscaler_core::{
    Bounds, Cause, Failure, FailureClass, Policy, Quantity, Reading, Replicas, Rollout, Seconds, SelectPolicy,
    WhenMissing,
};
use proptest::prelude::*;
use proptest::sample::select;

use super::generators::{Inputs, METRICS, any_limited_policy, cases, probed};
use super::pods::Pods;
use super::simulator::{INTERVAL, Simulator, Tick};

/// The number of failed evaluations in a row that make a failure a lasting one: two minutes (R14).
const LASTING: i64 = 120_000 / INTERVAL;

/// More evaluations than any generated limit lasts.
const HORIZON: i64 = 2_000;

/// A set of evaluations: `length` in a row, from `first` on, and again after each `period`.
#[derive(Debug, Clone, Copy)]
struct Times {
    first: i64,
    length: i64,
    period: i64,
}

impl Times {
    const fn once(first: i64, length: i64) -> Self {
        Self {
            first,
            length,
            period: i64::MAX,
        }
    }

    const fn contains(self, evaluation: i64) -> bool {
        evaluation >= self.first && (evaluation - self.first) % self.period < self.length
    }
}

fn single_or_periodic() -> impl Strategy<Value = Times> {
    let periodic = |(first, length, pause)| Times {
        first,
        length,
        period: length + pause,
    };
    prop_oneof![
        3 => (0..30_i64, 1..20_i64).prop_map(|(first, length)| Times::once(first, length)),
        4 => (0..8_i64, 1..3_i64, 1..8_i64).prop_map(periodic),
        1 => (0..8_i64, 3..12_i64, 1..30_i64).prop_map(periodic),
    ]
}

fn any_times() -> impl Strategy<Value = Times> {
    let [never, always] = [Times::once(0, 0), Times::once(-HORIZON, i64::MAX)];
    prop_oneof![2 => Just(never), 1 => Just(always), 2 => single_or_periodic()]
}

/// Generates the result of a failed scrape or query. If only some scrapes fail, the value is too low.
fn any_failure() -> impl Strategy<Value = Reading> {
    select(vec![
        Reading::Missing { source_proven: false },
        Reading::Failed(Failure::of(FailureClass::Timeout)),
        Reading::Partial {
            value: Quantity::ZERO,
            warning: None,
        },
    ])
}

/// The rule that makes the first metric wait although it can be read.
#[derive(Debug, Clone, Copy)]
enum Wait {
    /// The load may be counted twice (R2a).
    Doubled,
    /// A latency awaits samples from after the last scale-up (R40).
    Evidence,
}

/// An overload that begins at evaluation 0.
#[derive(Debug, Clone)]
struct Overload {
    policy: Policy,
    replicas: u32,
    /// The first metric's earlier loads, in thousandths of its target value. They fill the windows and start cooldowns.
    before: Vec<i64>,
    /// The loads that the first metric cycles through during the overload.
    during: Vec<i64>,
    others: [i64; METRICS - 1],
    failures: [Times; METRICS],
    failure: Reading,
    /// Whether the first metric is Partial at best, as while one of its scrape targets stays down.
    is_partial: bool,
    waits: Times,
    wait: Wait,
    rollouts: Times,
    handovers: Times,
}

prop_compose! {
    fn any_overload()(
        mut policy in any_limited_policy(),
        window in prop_oneof![30 => select(&[0_u32, 15, 30, 60, 120, 300][..]), 1 => Just(3_600)],
        replicas in 1_u32..=6,
        before in prop::collection::vec(select(&[300_i64, 1_000, 1_000, 1_500][..]), 1..12),
        during in prop::collection::vec(3_000_i64..6_000, 1..4),
        others in prop::array::uniform(select(&[200_i64, 1_000][..])),
        failures in [single_or_periodic().boxed(), any_times().boxed(), any_times().boxed()],
        (failure, rollouts, handovers) in (any_failure(), any_times(), any_times()),
        is_partial in prop::bool::weighted(0.2),
        (first, length) in (0..10_i64, prop_oneof![3 => Just(0), 1 => 1..24_i64]),
        wait in select(&[Wait::Doubled, Wait::Evidence][..]),
    ) -> Overload {
        policy.bounds = Bounds::new(Replicas::new(1), Replicas::new(10_000)).expect("min is not above max");
        policy.scale_up.window = Seconds::new(window);
        policy.scale_up.select = SelectPolicy::Max;
        // An ignored metric allows a scale-down (R4), after which the two operators could not be compared.
        if policy.metrics[0].when_missing == WhenMissing::Ignore {
            policy.scale_down.select = SelectPolicy::Disabled;
        }
        // Otherwise the failed readings would be as good as the others, and would not call for more replicas.
        let is_partial = is_partial && failure.value().is_none();
        let waits = Times::once(first, length);
        Overload {
            policy, replicas, before, during, others, failures, failure, is_partial, waits, wait, rollouts, handovers,
        }
    }
}

impl Overload {
    /// Returns the evaluation of the first scale-up during the overload, if there is one up to `last`.
    fn first_scale_up(&self, last: i64) -> Option<i64> {
        let mut simulator = Simulator::new(self.policy.clone(), self.replicas);
        let mut replicas = Replicas::new(self.replicas);
        let start = -i64::try_from(self.before.len()).expect("the past is short");
        let loads = self.before.iter().chain(self.during.iter().cycle());
        for (number, load) in (start..=last).zip(loads) {
            let readings = self.failures.map(|failures| {
                if failures.contains(number) {
                    self.failure.clone()
                } else {
                    probed(Quantity::ZERO)
                }
            });
            let loads = [*load, self.others[0], self.others[1]];
            let mut inputs = Inputs::plain(readings, Pods::alike()).at_targets(&self.policy, replicas, loads);
            let first = &mut inputs.readings[0];
            if self.is_partial
                && let Some(value) = first.value()
            {
                *first = Reading::Partial { value, warning: None };
            }
            simulator.causes.clear();
            match self.wait {
                _ if !self.waits.contains(number) => {}
                Wait::Doubled => *first = without_ended(first.clone(), Quantity::ZERO, None),
                Wait::Evidence => {
                    let cause = Cause::OutdatedLatency {
                        recent: None,
                        may_step: false,
                    };
                    simulator.causes.push(cause);
                }
            }
            inputs.rollout = self.rollouts.contains(number).then_some(Rollout::GenerationLags);
            let tick = Tick {
                inputs,
                foreign: None,
                accepts: true,
                crash: None,
                hands_over: self.handovers.contains(number),
            };
            let decision = simulator.tick(&tick).expect("a leader is always running").decision;
            if number >= 0 && decision.desired > replicas {
                return Some(number);
            }
            replicas = decision.desired;
        }
        None
    }

    /// Returns the evaluation at which the scale-up is due, if it comes at `perfect` with perfect data. It is never due
    /// if each window has a lasting failure.
    fn due(&self, perfect: i64) -> Option<i64> {
        let window = evaluations(self.policy.scale_up.window);
        let tenth = window / 10;
        // A new leader counts the newest recommendation until its own start, which lies between two evaluations (R16).
        let handover = i64::from(self.handovers.length > 0);
        let mut due = perfect + tenth + handover;
        // As in the HPA, a scale-down adds to a policy's allowance only until it leaves the period. So a failure can
        // miss that allowance, and must then wait until a later scale-up has left the period too.
        let mut after_a_fall = self.before.iter().skip_while(|load| **load >= 1_000);
        if after_a_fall.any(|load| *load > 1_000) {
            for rule in &self.policy.scale_up.policies {
                due = due.max(evaluations(rule.period));
            }
        }
        let mut failed_in_a_row = 0;
        for number in 0..HORIZON {
            if self.failures[0].contains(number) {
                due += 1;
                failed_in_a_row += 1;
                continue;
            }
            // A metric that is never Fresh is in a lasting failure.
            if failed_in_a_row >= LASTING || failed_in_a_row > 0 && self.is_partial {
                due = due.max(number + window + tenth);
            }
            if self.waits.contains(number) {
                due = due.max(number + 1 + window + tenth);
            }
            failed_in_a_row = 0;
            if number >= due {
                return Some(number);
            }
        }
        None
    }
}

fn evaluations(time: Seconds) -> i64 {
    i64::from(time.get()) * 1_000 / INTERVAL
}

proptest! {
    #![proptest_config(cases(500))]

    #[test]
    fn r13_failures_delay_a_scale_up_only_by_the_evaluations_without_a_reading(flaky in any_overload()) {
        let mut perfect = flaky.clone();
        perfect.failures[0].length = 0;
        perfect.waits.length = 0;
        let perfect = perfect.first_scale_up(HORIZON).expect("perfect data causes a scale-up");
        if let Some(due) = flaky.due(perfect) {
            prop_assert!(flaky.first_scale_up(due).is_some(), "due at {due}, with perfect data at {perfect}");
        }
    }
}
