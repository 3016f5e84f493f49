//! Tests R24: constant inputs lead to a steady state, in which the stored history no longer changes.

use autoscaler_core::{History, Policy, Quantity, Replicas};
use jiff::SignedDuration;
use proptest::prelude::*;

use super::generators::{
    Inputs, METRICS, Present, any_fresh, any_inputs, any_past, any_policy, any_reading, at, cases, probed,
};
use super::pods::Pods;

/// The number of evaluations that is enough to reach a steady state. The slowest generated policy changes one replica
/// per 300 s.
const LONG: usize = 230;
/// The number of evaluations that are checked in the steady state.
const WATCHED: usize = 20;

fn evaluate(present: &mut Present, policy: &Policy, inputs: &Inputs) {
    present.now += SignedDuration::from_secs(60);
    present.evaluate(policy, inputs);
}

proptest! {
    #![proptest_config(cases(300))]

    #[test]
    fn r24_constant_inputs_reach_a_steady_state_without_further_writes(
        policy in any_policy(), past in any_past(), inputs in any_inputs(any_reading().boxed()),
    ) {
        let mut present = past.replay(&policy);
        // With differing pods, the average would change with the pod count, so the load would not be constant.
        let mut inputs = inputs;
        inputs.pods = inputs.pods.map(Pods::all_alike);
        for _ in 0..LONG {
            evaluate(&mut present, &policy, &inputs);
        }
        let (replicas, text) = (present.replicas, present.history.encode());
        for _ in 0..WATCHED {
            evaluate(&mut present, &policy, &inputs);
            prop_assert_eq!(present.replicas, replicas);
            prop_assert_eq!(present.history.encode(), text.clone());
        }
    }
}

proptest! {
    #![proptest_config(cases(2_000))]

    /// Runs 40 evaluations (ten minutes) with noise around each metric's target value.
    #[test]
    fn r24_noise_within_the_tolerance_changes_neither_the_count_nor_the_history(
        policy in any_policy(), replicas in 1_u32..=36, noise in prop::collection::vec(-50_i64..=50, 40),
    ) {
        let mut policy = policy;
        policy.scale_up.tolerance = Quantity::from_millis(51);
        policy.scale_down.tolerance = Quantity::from_millis(51);
        let replicas = policy.bounds.clamp(Replicas::new(replicas));
        let mut present = Present { history: History::default(), replicas, now: at(0) };
        let mut text = None;
        for permille in noise {
            present.now += SignedDuration::from_secs(15);
            let loads = [1_000 + permille; METRICS];
            let inputs = Inputs::plain([(); METRICS].map(|()| probed(Quantity::ZERO)), Pods::alike());
            let decision = present.evaluate(&policy, &inputs.at_targets(&policy, replicas, loads));
            prop_assert_eq!(decision.change(), None);
            let now = present.history.encode();
            prop_assert_eq!(text.get_or_insert_with(|| now.clone()), &now);
        }
    }
}

proptest! {
    #![proptest_config(cases(2_000))]

    /// With constant inputs, the reported time of the next change stays fixed, and no change happens before it.
    #[test]
    fn r24_next_change_time_is_stable_under_constant_inputs(
        policy in any_policy(), past in any_past(), inputs in any_inputs(any_fresh().boxed()),
    ) {
        let mut present = past.replay(&policy);
        let mut reported = None;
        for _ in 0..40 {
            let decision = present.evaluate(&policy, &inputs);
            if let Some(next) = reported.filter(|next| decision.at < *next) {
                prop_assert_eq!(decision.change(), None, "before {}: {:?}", next, decision.trail);
                prop_assert_eq!(decision.next_change, Some(next), "at {}: {:?}", decision.at, decision.trail);
            }
            reported = decision.next_change;
            present.now += SignedDuration::from_secs(15);
        }
    }
}
