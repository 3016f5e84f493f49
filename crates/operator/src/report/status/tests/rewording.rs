//! Tests when the status is written if a condition's message changes but its reason does not.

use jiff::SignedDuration;

use super::*;

/// Returns the status of an autoscaler that is blocked with this reason and message.
fn blocked_by(reason: &'static str, message: &str) -> Status {
    let blocked = Blocked::new(reason, message.to_owned(), at(1));
    after(&autoscaler(&json!({})), &Acted::Blocked(blocked), at(1))
}

#[rstest]
#[case::another_autoscaler(
    "TargetConflict",
    "HorizontalPodAutoscaler web-1 scales web",
    "HorizontalPodAutoscaler web-2 scales web"
)]
#[case::another_permission(
    "Forbidden",
    "cannot list resource \"brokers\"",
    "cannot patch resource \"brokers/scale\""
)]
#[case::longer_message("FailedGetScale", "failed to read the target", "failed to read the target: HTTP 500")]
#[case::another_time("Contended", "until 2026-11-22T12:00:00Z", "until 2026-11-22T12:10:00Z")]
#[case::another_number("FailedGetScale", "(HTTP 403): no", "(HTTP 500): no")]
#[case::another_pause("Paused", "mode is Paused", "the operator runs with --max-mode=paused")]
fn r24_new_message_for_the_same_reason_is_written_after_a_minute(
    #[case] reason: &'static str,
    #[case] before: &str,
    #[case] after: &str,
) {
    let (stored, next) = (blocked_by(reason, before), blocked_by(reason, after));
    assert!(!is_worth_writing(&stored, &next, at(60)));
    assert!(is_worth_writing(&stored, &next, at(61)));
    assert!(!is_worth_writing(&next, &next, at(3_601)));
}

#[test]
fn r24_new_note_in_the_summary_is_written_only_during_an_outage() {
    let is_written = |reading: Reading| {
        let [stored, next] = [None, Some("a note".to_owned())].map(|note| {
            let mut autoscaler = autoscaler(&json!({}));
            let mut decided = decided(&mut autoscaler, reading.clone(), at(1));
            decided.seen.spec.notes.extend(note);
            after(&autoscaler, &held(decided), at(1))
        });
        is_worth_writing(&stored, &next, at(61))
    };
    assert!(is_written(Reading::Failed(Failure::of(FailureClass::Timeout))));
    assert!(!is_written(fresh("300")));
}

#[test]
fn r24_changed_number_in_a_message_causes_a_write_only_above_ten_percent() {
    let stale = |age: i64| {
        let reading = Reading::Stale {
            age: SignedDuration::from_secs(age),
            limit: SignedDuration::from_secs(120),
        };
        let mut autoscaler = autoscaler(&json!({}));
        let acted = held(decided(&mut autoscaler, reading, at(1)));
        after(&autoscaler, &acted, at(1))
    };
    let stored = stale(1_000);
    for age in [1_015, 1_060, 1_100] {
        assert!(!is_worth_writing(&stored, &stale(age), at(100)), "{age}");
    }
    assert!(is_worth_writing(&stored, &stale(1_101), at(100)));
}
