//! Tests R13: a decision from the stored history text equals the decision from the history in memory.

use autoscaler_core::history::{Runs, Stored};
use autoscaler_core::{Continuity, Direction, History, Replicas, decide};
use jiff::{SignedDuration, Timestamp};
use proptest::prelude::*;

use super::generators::{any_inputs, any_past, any_policy, any_reading, cases};

/// Returns whether the newest `Run` of recommendations ends at the last evaluation. Its end is not stored, and can be
/// restored exactly only in that case.
fn ends_at(runs: &Runs, last: Timestamp) -> bool {
    runs.as_slice().last().is_none_or(|open| open.last == last)
}

proptest! {
    #![proptest_config(cases(2_000))]

    #[test]
    fn r13_stored_history_gives_the_same_decision_as_the_one_in_memory(
        policy in any_policy(), past in any_past(), inputs in any_inputs(any_reading().boxed()),
    ) {
        let present = past.replay(&policy);
        let Some(last) = past.last_evaluation() else { return Ok(()) };
        let text = present.history.encode();
        let known = present.history.last_replicas;
        let stored = Stored::Memory { text: &text, last_replicas: known };
        let read = History::resume(stored, Continuity::Unbroken, last, SignedDuration::ZERO);
        let seen = inputs.observe(&policy, present.replicas, present.now);
        let decided = decide(&policy, &seen, &present.history, present.now);
        let from_text = decide(&policy, &seen, &read, present.now);

        if ends_at(&present.history.shrink, last) && ends_at(&present.history.growth, last) {
            prop_assert_eq!(&read, &present.history);
            prop_assert_eq!(from_text, decided);
        } else {
            // During an outage or a pause, evaluations do not extend the newest `Run`. Restoring extends it anyway, so
            // it may block a change for longer.
            let base = if seen.replicas == Replicas::ZERO { seen.replicas } else { policy.bounds.clamp(seen.replicas) };
            let within = match Direction::between(base, from_text.desired) {
                None => true,
                Some(Direction::Up) => from_text.desired <= decided.desired,
                Some(Direction::Down) => from_text.desired >= decided.desired,
            };
            prop_assert!(within, "{} instead of {}", from_text.desired, decided.desired);
        }
    }

    #[test]
    fn r13_history_text_round_trips_without_loss(policy in any_policy(), past in any_past()) {
        let text = past.replay(&policy).history.encode();
        let read = History::decode(&text).expect("an encoded history decodes");
        prop_assert_eq!(read.encode(), text);
    }

    #[test]
    fn r17_no_stored_time_is_newer_than_the_last_evaluation(policy in any_policy(), past in any_past()) {
        let present = past.replay(&policy);
        let Some(last) = past.last_evaluation() else { return Ok(()) };
        prop_assert!(present.history.newest_time().is_none_or(|newest| newest <= last));
    }
}
