//! Properties of a single decision after any history.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use autoscaler_core::decision::{Basis, MetricStep, Part};
use autoscaler_core::per_pod::Pod;
use autoscaler_core::reading::ReadingClass;
use autoscaler_core::{
    Decision, FailureClass, Limit, LimitCause, Observation, Policy, Reading, Replicas, TargetKind, decide,
};
use jiff::SignedDuration;
use proptest::prelude::*;

use super::generators::{
    Inputs, Past, any_fresh, any_holding_policy, any_inputs, any_load, any_past, any_policy, any_reading, cases,
    probed, sampler,
};
use super::pods::Pods;

/// Returns the current replica count, clamped to the bounds.
fn base(policy: &Policy, decision: &Decision) -> Replicas {
    policy.bounds.clamp(decision.current)
}

/// Generates extra load, in thousandths of the target value. It is usually small, so that the load only just crosses a
/// threshold.
fn any_more() -> impl Strategy<Value = i64> {
    prop_oneof![6 => 0_i64..=400, 1 => 0_i64..=20_000]
}

proptest! {
    #![proptest_config(cases(2_000))]

    #[test]
    fn desired_count_is_within_the_bounds_unless_the_target_is_paused_or_contended(
        policy in any_policy(), past in any_past(), inputs in any_inputs(any_reading().boxed()),
    ) {
        let mut present = past.replay(&policy);
        let decision = present.evaluate(&policy, &inputs);
        if decision.current == Replicas::ZERO {
            prop_assert_eq!(decision.desired, Replicas::ZERO);
        } else if decision.trail.fight.is_some_and(|fight| fight.delays.is_some()) {
            prop_assert_eq!(decision.desired, decision.current);
        } else {
            prop_assert_eq!(policy.bounds.clamp(decision.desired), decision.desired);
        }
    }

    #[test]
    fn more_load_never_means_fewer_replicas(
        policy in any_policy(), past in any_past(), inputs in any_inputs(any_fresh().boxed()),
        near in prop::option::weighted(0.7, prop::array::uniform(700_i64..=1_300)),
        more in prop::array::uniform(any_more()), on in any::<prop::sample::Index>(),
    ) {
        let present = past.replay(&policy);
        let (now, replicas) = (present.now, present.replicas);
        let inputs = match near {
            Some(loads) => inputs.at_targets(&policy, replicas, loads),
            None => inputs,
        };
        let count = |inputs: &Inputs| decide(&policy, &inputs.observe(&policy, replicas, now), &present.history, now).desired;
        let lighter = count(&inputs);
        prop_assert!(count(&inputs.with_more(&policy, replicas, more, on)) >= lighter);
    }

    #[test]
    fn r11_metrics_cause_a_scale_down_only_if_every_reading_is_fresh(
        policy in any_holding_policy(), past in any_past(), inputs in any_inputs(any_reading().boxed()),
    ) {
        let mut present = past.replay(&policy);
        let decision = present.evaluate(&policy, &inputs);
        if decision.desired < base(&policy, &decision) {
            for step in decision.metrics() {
                prop_assert_eq!(step.reading.class(), ReadingClass::Fresh);
            }
        }
    }

    #[test]
    fn r4_unusable_reading_counts_as_zero_only_if_the_source_is_known_to_work(
        policy in any_policy(), past in any_past(), inputs in any_inputs(any_reading().boxed()),
    ) {
        let mut present = past.replay(&policy);
        let decision = present.evaluate(&policy, &inputs);
        for step in decision.metrics() {
            match step.part {
                Part::Counts => prop_assert_eq!(step.reading.class(), ReadingClass::Fresh),
                Part::AssumedZero => {
                    let proven = matches!(
                        step.reading,
                        Reading::Missing { source_proven: true } | Reading::NotANumber { source_proven: true }
                    );
                    prop_assert!(proven, "{:?}", step.reading);
                }
                Part::Ignored => prop_assert_eq!(step.reading.class(), ReadingClass::Missing),
                Part::BlocksShrink { .. } => prop_assert!(decision.desired >= base(&policy, &decision)),
            }
        }
    }

    #[test]
    fn r1_unprobed_reading_changes_the_count_only_if_it_is_outside_the_bounds(
        policy in any_policy(), past in any_past(), inputs in any_inputs(any_reading().boxed()),
    ) {
        let mut present = past.replay(&policy);
        let decision = present.evaluate(&policy, &inputs);
        let unprobed = decision.metrics().any(|step| step.reading.is_unprobed());
        if unprobed && decision.current != Replicas::ZERO {
            prop_assert_eq!(decision.desired, base(&policy, &decision));
        }
    }

    #[test]
    fn r9_high_load_never_proposes_fewer_replicas_and_low_load_never_more(
        policy in any_policy(), past in any_past(), inputs in any_inputs(any_reading().boxed()),
    ) {
        let mut present = past.replay(&policy);
        let decision = present.evaluate(&policy, &inputs);
        for proposal in decision.metrics().filter_map(|step| step.proposal) {
            let along = match proposal.ratio.cmp_one() {
                Ordering::Greater => proposal.replicas >= decision.current,
                Ordering::Equal => proposal.replicas == decision.current,
                Ordering::Less => proposal.replicas <= decision.current,
            };
            prop_assert!(along, "{proposal:?} at {}", decision.current);
        }
    }

    #[test]
    fn r17_r18_metrics_never_cause_a_scale_down_during_a_rollout_or_clock_skew(
        policy in any_policy(), past in any_past(), inputs in any_inputs(any_reading().boxed()),
    ) {
        let mut present = past.replay(&policy);
        let locked = inputs.rollout.is_some() || inputs.clock_skew.is_some();
        let decision = present.evaluate(&policy, &inputs);
        if locked && decision.current != Replicas::ZERO {
            prop_assert!(decision.desired >= base(&policy, &decision));
        }
    }

    #[test]
    fn recommendation_does_not_depend_on_the_evaluation_time(
        policy in any_policy(), past in any_past(), load in any_load(), later in 0_i64..=600_000,
    ) {
        let mut policy = policy;
        // Remove the time that new replicas need to affect a metric. Otherwise the recommendation would depend on the
        // time since the last scale-up (R8).
        policy.growth_settle = autoscaler_core::Seconds::ZERO;
        for metric in &mut policy.metrics {
            metric.look_back = autoscaler_core::Seconds::ZERO;
        }
        let present = past.replay(&policy);
        let readings = [probed(load), probed(load), probed(load)];
        let recommended = |milliseconds: i64| {
            let seen = Inputs::plain(readings.clone(), Pods::alike()).observe(&policy, present.replicas, present.now);
            let decision = decide(&policy, &seen, &present.history, present.now + SignedDuration::from_millis(milliseconds));
            decision.merged().map(|(metric, count)| (metric.to_owned(), count))
        };
        prop_assert_eq!(recommended(0), recommended(later));
    }
}

/// If the generators never produced some kind of decision, the property tests above would pass without testing it.
#[test]
fn generators_cover_every_kind_of_decision() {
    use proptest::strategy::ValueTree;

    let mut runner = sampler();
    let strategy = (any_policy(), any_past(), any_inputs(any_reading().boxed()));
    let mut seen: BTreeMap<&str, u32> = BTreeMap::new();
    // With this many cases, even the rarest kinds occur reliably.
    for _ in 0..4_000 {
        let (policy, past, inputs): (_, Past, _) = strategy.new_tree(&mut runner).expect("a case").current();
        let mut present = past.replay(&policy);
        let observation = inputs.observe(&policy, present.replicas, present.now);
        let decision = present.evaluate(&policy, &inputs);
        for kind in kinds(&policy, &observation, &decision) {
            *seen.entry(kind).or_default() += 1;
        }
    }
    for (kind, least) in KINDS {
        assert!(seen.get(kind).is_some_and(|count| count >= least), "{kind}: {seen:?}");
    }
}

/// The kinds of decision that the generators must produce, each with its minimum count.
const KINDS: &[(&str, u32)] = &[
    ("paused", 10),
    ("scales up", 50),
    ("scales down", 50),
    ("holds", 50),
    ("scales up for its pods", 20),
    ("scales down for its pods", 15),
    ("awaits pods", 20),
    ("awaits samples", 3),
    ("pods in percent", 50),
    ("no pod has a sample", 20),
    ("a pod without a request", 5),
    ("pods beyond spec.replicas", 50),
    ("ready beyond spec.replicas", 50),
    ("pods that are not known", 5),
];

/// Returns the kinds that a decision belongs to.
fn kinds(policy: &Policy, observation: &Observation, decision: &Decision) -> Vec<&'static str> {
    let mut kinds = vec![if decision.is_disabled() {
        "paused"
    } else if decision.desired > decision.current {
        "scales up"
    } else if decision.desired < base(policy, decision) {
        "scales down"
    } else {
        "holds"
    }];
    let beyond = |pods: &Vec<Pod>| pods.len() > observation.replicas.get() as usize;
    kinds.extend(
        observation
            .pods
            .as_ref()
            .is_some_and(beyond)
            .then_some("pods beyond spec.replicas"),
    );
    kinds.extend((observation.ready > Some(observation.replicas)).then_some("ready beyond spec.replicas"));
    let awaits = |limit: &Limit| matches!(limit.cause, LimitCause::AwaitsSamples { .. });
    kinds.extend(decision.limits().any(awaits).then_some("awaits samples"));
    let steps = decision.metrics().filter(|step| step.metric.starts_with("pods"));
    kinds.extend(steps.flat_map(|step| kinds_of_step(step, decision)));
    kinds
}

fn kinds_of_step(step: &MetricStep, decision: &Decision) -> Vec<&'static str> {
    let mut kinds = Vec::new();
    let in_percent = step
        .target
        .is_some_and(|target| target.kind() == TargetKind::Utilization);
    kinds.extend((in_percent && step.proposal.is_some()).then_some("pods in percent"));
    let is_winner = decision.winner().is_some_and(|winner| winner.metric == step.metric);
    kinds.extend(match step.proposal.map(|proposal| proposal.basis) {
        Some(Basis::AboveTarget) if is_winner && decision.desired > decision.current => Some("scales up for its pods"),
        Some(Basis::BelowTarget) if is_winner && decision.desired < decision.current => {
            Some("scales down for its pods")
        }
        Some(Basis::AwaitsReplicas) => Some("awaits pods"),
        Some(Basis::AboveTarget | Basis::BelowTarget | Basis::WithinTolerance) | None => None,
    });
    kinds.extend(match &step.reading {
        Reading::Missing { .. } if step.pods.is_some() => Some("no pod has a sample"),
        Reading::Failed(failure) if failure.detail.is_some() => Some("a pod without a request"),
        Reading::Failed(failure) if failure.class == FailureClass::PodsUnknown => Some("pods that are not known"),
        _ => None,
    });
    kinds
}
