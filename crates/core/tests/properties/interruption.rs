//! Tests R16: an interrupted operator never makes a larger change, or scales down earlier, than an uninterrupted one.
//!
//! The tests interrupt at every evaluation and write, with any downtime, and with late or lost writes. Two cases are
//! excluded:
//!
//! - Cooldowns and rate policies after several unrecorded changes, because the operator detects only their sum (R15).
//!   Stabilization windows are still checked then.
//! - The time after a fallback that the operator missed.

use autoscaler_core::decision::Basis;
use autoscaler_core::{Direction, LimitCause, Policy, Reading, Replicas, Trail};
use jiff::SignedDuration;
use proptest::prelude::*;
use proptest::sample::select;

use super::generators::{
    Inputs, any_fresh, any_inputs, any_limited_policy, any_reading, cases, sampler, with_windows_alone,
};
use super::simulator::{CRASH_POINTS, Crash, Evaluation, Missed, Simulator, Tick};

/// Generates a policy. Half of them are limited only by windows, so that the replica count changes often.
fn any_policy_here() -> impl Strategy<Value = Policy> {
    (any_limited_policy(), any::<bool>()).prop_map(|(policy, windows_alone)| {
        if windows_alone {
            with_windows_alone(policy)
        } else {
            policy
        }
    })
}

fn any_crash() -> impl Strategy<Value = Option<(Crash, usize)>> {
    let downtime = prop_oneof![2 => Just(0_usize), 2 => 1_usize..=6, 1 => 1_usize..=25];
    prop::option::weighted(0.12, (select(&CRASH_POINTS[..]), downtime))
}

/// Consecutive intervals that have the same inputs. The index selects one of the scenario's inputs.
type Stretch = (
    prop::sample::Index,
    Vec<(Option<u32>, bool, Option<(Crash, usize)>, bool)>,
);

fn any_stretch() -> impl Strategy<Value = Stretch> {
    let foreign = prop::option::weighted(0.04, 1_u32..=40);
    let event = (
        foreign,
        prop::bool::weighted(0.8),
        any_crash(),
        prop::bool::weighted(0.05),
    );
    (any::<prop::sample::Index>(), prop::collection::vec(event, 1..10))
}

/// Generates a policy, a replica count and the events of each interval. Most loads are near the thresholds for scaling.
///
/// The first status write always succeeds, because there would otherwise be no history to restore.
fn any_scenario() -> impl Strategy<Value = (Policy, u32, Vec<Tick>)> {
    let inputs = prop_oneof![4 => any_inputs(any_fresh().boxed()), 1 => any_inputs(any_reading().boxed())];
    let near = prop::option::weighted(0.7, prop::array::uniform(0_i64..=2_000));
    let (all_inputs, stretches) = (
        prop::collection::vec((inputs, near), 1..4),
        prop::collection::vec(any_stretch(), 1..7),
    );
    (any_policy_here(), 1_u32..=36, all_inputs, stretches).prop_map(|(policy, replicas, all_inputs, stretches)| {
        let about = |(inputs, near): (Inputs, Option<_>)| match near {
            Some(loads) => inputs.at_targets(&policy, Replicas::new(replicas), loads),
            None => inputs,
        };
        let mut all_inputs: Vec<Inputs> = all_inputs.into_iter().map(about).collect();
        all_inputs.push(without_series(&all_inputs[0]));
        let mut ticks = Vec::new();
        for (index, events) in stretches {
            let inputs = index.get(&all_inputs);
            ticks.extend(events.into_iter().map(|(foreign, accepts, crash, hands_over)| Tick {
                inputs: inputs.clone(),
                foreign,
                accepts,
                crash,
                hands_over,
            }));
        }
        (ticks[0].accepts, ticks[0].crash, ticks[0].hands_over) = (true, None, false);
        (policy, replicas, ticks)
    })
}

/// Returns the inputs with every metric missing.
fn without_series(inputs: &Inputs) -> Inputs {
    let mut gone = inputs.clone();
    gone.readings = [(); 3].map(|()| Reading::Missing { source_proven: true });
    gone
}

/// Checks one decision against that of the reference operator, which is never interrupted.
fn check(policy: &Policy, evaluation: &Evaluation) -> Result<(), TestCaseError> {
    let Evaluation { decision, expected, .. } = evaluation;
    let desired = decision.desired;
    let context = || {
        format!(
            "at {} of {}: decides {desired}, the reference {} (exactly {})\n{:?}\nreference: {:?}\nhistory: {}\nreference: {}",
            decision.at,
            decision.current,
            expected.decision.desired,
            expected.exact,
            decision.trail,
            expected.decision.trail,
            decision.history.encode(),
            expected.decision.history.encode(),
        )
    };
    // The reference's windows know no fight (R22), which an interruption can also end or prolong.
    let waits_in_fight = |trail: &Trail| trail.fight.is_some_and(|fight| fight.delays.is_some());
    if evaluation.missed == Missed::Recovery
        || waits_in_fight(&decision.trail)
        || waits_in_fight(&expected.decision.trail)
    {
        return Ok(());
    }
    prop_assert!(
        !expected.is_early_scale_down(desired),
        "the operator scaled down earlier than the reference {}",
        context()
    );
    let is_scale_down = desired < decision.current && evaluation.missed == Missed::Fallback;
    if evaluation.missed == Missed::Nothing || is_scale_down {
        prop_assert!(
            expected.allows(desired),
            "the operator made a larger change than the reference {}",
            context()
        );
        let same = desired == expected.decision.desired;
        prop_assert!(
            same || desired == expected.exact || holds_back(policy, evaluation),
            "the operator differs from the reference, and no interruption explains why {}",
            context()
        );
    }
    for cause in decision.limits().map(|limit| &limit.cause) {
        if let LimitCause::Window { window, uncertain, .. } = cause {
            let recent = evaluation.recovered.is_some_and(|ago| ago < window.duration());
            prop_assert_eq!(
                *uncertain,
                recent,
                "HistoryUncertain must be reported for exactly one window: {}",
                context()
            );
        }
    }
    Ok(())
}

/// Returns whether a recent interruption explains why the operator scales less than the reference.
///
/// After a restart, a window may hold a substitute for missed recommendations, or keep a recommendation for longer. Any
/// other limit may count a change that was dated to the restart.
fn holds_back(policy: &Policy, evaluation: &Evaluation) -> bool {
    let within = |ago: Option<SignedDuration>, time: SignedDuration| ago.is_some_and(|ago| ago < time);
    let look_back = policy
        .metrics
        .iter()
        .map(|metric| metric.look_back.duration())
        .max()
        .unwrap_or_default();
    let settles = look_back + policy.growth_settle.duration();
    // A fallback that may have been active during the downtime restarts the window and the cooldown, like an observed
    // one.
    let after = policy.fallback.as_ref().map(|fallback| fallback.after.duration());
    let recovers = |time: SignedDuration| after.is_some_and(|after| within(evaluation.recovered, after + time));
    let limits = evaluation.decision.limits().any(|limit| match &limit.cause {
        // These limits are reported as `HistoryUncertain` (R16). The next arm also allows for grouped recommendations,
        // which last up to a tenth of a window longer (R13), and for those caused by a change that was dated to the
        // restart.
        LimitCause::Window { uncertain: true, .. } | LimitCause::DataGap { uncertain: true, .. } => true,
        LimitCause::Window { window, .. } => {
            let holds = window.duration() + window.duration() / 10;
            within(evaluation.began, holds)
                || recovers(holds)
                // While the history is uncertain, a brief metric failure counts as a lasting one.
                || within(evaluation.uncertain_failure, holds)
                || within(evaluation.dated, holds + settles)
        }
        // A gap ends only when its series is next seen, which may be long after the restart.
        LimitCause::DataGap { .. } => evaluation.knew_a_gap,
        LimitCause::AwaitsSamples { .. } => within(evaluation.dated, look_back),
        LimitCause::Rate { direction } => {
            let rules = match direction {
                Direction::Up => &policy.scale_up,
                Direction::Down => &policy.scale_down,
            };
            let longest = rules.policies.iter().map(|rule| rule.period.duration()).max();
            within(evaluation.dated, longest.unwrap_or_default())
        }
        LimitCause::Cooldown { length, .. } => {
            within(evaluation.dated, length.duration()) || recovers(length.duration())
        }
        LimitCause::MetricNotFresh { .. }
        | LimitCause::Disabled { .. }
        | LimitCause::Rollout(_)
        | LimitCause::ClockSkew { .. }
        | LimitCause::InvalidPause
        | LimitCause::MissingMembership { .. }
        | LimitCause::Min
        | LimitCause::Max => false,
    });
    let waits = |basis| match basis {
        Basis::AwaitsReplicas => within(evaluation.dated, settles),
        Basis::WithinTolerance | Basis::BelowTarget | Basis::AboveTarget => false,
    };
    let mut proposals = evaluation.decision.metrics().filter_map(|step| step.proposal);
    limits || proposals.any(|proposal| waits(proposal.basis))
}

proptest! {
    #![proptest_config(cases(2_000))]

    #[test]
    fn r16_crash_never_makes_a_change_larger_or_a_scale_down_earlier(
        (policy, replicas, script) in any_scenario(),
    ) {
        let mut simulator = Simulator::new(policy.clone(), replicas);
        for tick in &script {
            if let Some(evaluation) = simulator.tick(tick) {
                check(&policy, &evaluation)?;
            }
        }
    }

    #[test]
    #[ignore = "slow: make test-extended"]
    fn r13_grouped_recommendations_and_clean_handovers_never_shorten_a_window(
        (policy, replicas, script) in any_scenario(),
    ) {
        let mut simulator = Simulator::new(policy.clone(), replicas);
        for tick in &script {
            // Every write succeeds, and the operator never crashes.
            let tick = Tick { accepts: true, crash: None, ..tick.clone() };
            let evaluation = simulator.tick(&tick).expect("a leader is always running");
            check(&policy, &evaluation)?;
            let Evaluation { decision, expected, .. } = evaluation;
            if decision.desired != expected.decision.desired {
                let cause = decision.limit().map(|limit| &limit.cause);
                prop_assert!(matches!(cause, Some(LimitCause::Window { uncertain: false, .. })), "{cause:?}");
            }
        }
    }
}

proptest! {
    #![proptest_config(cases(64))]

    /// Runs one sequence of intervals repeatedly, with a crash at each possible point in turn.
    #[test]
    #[ignore = "slow: make test-extended"]
    fn r16_crash_at_any_point_never_makes_a_change_larger_or_a_scale_down_earlier(
        (policy, replicas, script) in any_scenario(), down in 1_usize..=12,
    ) {
        let mut so_far = Simulator::new(policy.clone(), replicas);
        // The script is truncated, because the test's run time is quadratic in its length.
        let script = &script[..script.len().min(16)];
        for (index, tick) in script.iter().enumerate() {
            let crashes = CRASH_POINTS.into_iter().flat_map(|crash| [(crash, 0), (crash, down)]);
            for crash in crashes.filter(|_| index > 0) {
                let mut simulator = so_far.clone();
                let first = Tick { crash: Some(crash), ..tick.clone() };
                let rest = script[index + 1..].iter().map(|tick| Tick { crash: None, ..tick.clone() });
                for tick in std::iter::once(first).chain(rest) {
                    if let Some(evaluation) = simulator.tick(&tick) {
                        check(&policy, &evaluation)?;
                    }
                }
            }
            so_far.tick(&Tick { crash: None, ..tick.clone() });
        }
    }
}

/// If the generated crashes always or never changed a decision, the property tests above would check too little.
#[test]
fn generated_crashes_change_some_decisions_and_leave_others_unchanged() {
    use proptest::strategy::ValueTree;

    let mut runner = sampler();
    let (mut same, mut held, mut missed_events, mut late) = ([0; 2], [0; 2], 0, 0);
    for _ in 0..500 {
        let (policy, replicas, script) = any_scenario().new_tree(&mut runner).expect("a case").current();
        let mut simulator = Simulator::new(policy, replicas);
        let evaluations: Vec<Evaluation> = script.iter().filter_map(|tick| simulator.tick(tick)).collect();
        late += simulator.late_loads;
        for evaluation in evaluations.iter().filter(|evaluation| evaluation.recovered.is_some()) {
            let truth = &evaluation.expected.decision;
            let Some(direction) = Direction::between(truth.current, truth.desired) else {
                continue;
            };
            missed_events += i32::from(evaluation.missed != Missed::Nothing);
            let count = if evaluation.decision.desired == truth.desired {
                &mut same
            } else {
                &mut held
            };
            count[usize::from(direction == Direction::Down)] += 1;
        }
    }
    let enough = same.iter().chain(&held).all(|count| *count >= 20) && missed_events >= 5 && late >= 5;
    assert!(
        enough,
        "scale-ups and scale-downs: unchanged {same:?}, held {held:?}; with missed events {missed_events}; from a late status {late}"
    );
}
