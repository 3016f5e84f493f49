//! Tests of `ConditionType::set`, and of the completeness of the table of reasons.

use std::collections::BTreeSet;

use super::reason::TABLE;
use super::*;

fn at(time: &str) -> Timestamp {
    time.parse().unwrap()
}

fn set(conditions: &mut Vec<Condition>, condition: ConditionType, reason: &'static str, time: &str) {
    condition.set(conditions, Some(Verdict::new(reason, "because")), 3, at(time));
}

#[test]
fn transition_time_changes_with_status_but_not_with_reason() {
    let mut conditions = Vec::new();

    set(
        &mut conditions,
        ConditionType::Ready,
        reason::VALID_METRIC_FOUND,
        "2026-11-22T10:00:00.7Z",
    );
    let first = conditions[0].last_transition_time.clone();
    assert_eq!(
        first,
        Time(at("2026-11-22T10:00:00Z")),
        "the time has whole seconds, like the API server's copy"
    );

    set(
        &mut conditions,
        ConditionType::Ready,
        reason::PAUSED,
        "2026-11-22T10:05:00Z",
    );
    assert_eq!((conditions.len(), conditions[0].reason.as_str()), (1, "Paused"));
    assert_eq!(conditions[0].last_transition_time, first);

    set(
        &mut conditions,
        ConditionType::Ready,
        reason::TARGET_NOT_FOUND,
        "2026-11-22T10:06:00Z",
    );
    assert_eq!(conditions[0].last_transition_time, Time(at("2026-11-22T10:06:00Z")));
    assert_eq!(conditions[0].observed_generation, Some(3));
}

#[test]
fn set_condition_sorts_conditions_by_type_and_keeps_unknown_types() {
    let now = at("2026-11-22T10:00:00Z");
    let foreign = Condition {
        last_transition_time: Time(now),
        message: String::new(),
        observed_generation: None,
        reason: "Other".to_owned(),
        status: "True".to_owned(),
        type_: "Foreign".to_owned(),
    };
    let mut conditions = vec![foreign];
    for (condition, reason) in [
        (ConditionType::ScalingLimited, reason::DESIRED_WITHIN_RANGE),
        (ConditionType::Ready, reason::VALID_METRIC_FOUND),
        (ConditionType::AbleToScale, reason::READY_FOR_NEW_SCALE),
        (ConditionType::ScalingActive, reason::VALID_METRIC_FOUND),
        (ConditionType::ScalingLimited, reason::COOLING_DOWN),
    ] {
        set(&mut conditions, condition, reason, "2026-11-22T10:00:00Z");
    }
    let order: Vec<&str> = conditions.iter().map(|condition| condition.type_.as_str()).collect();
    assert_eq!(
        order,
        ["Ready", "ScalingActive", "AbleToScale", "ScalingLimited", "Foreign"]
    );
}

#[test]
fn message_over_the_schema_limit_is_truncated() {
    let mut conditions = Vec::new();
    let long = Verdict::new(reason::INVALID_SPEC, "ü".repeat(40_000));
    ConditionType::Ready.set(&mut conditions, Some(long), 3, at("2026-11-22T10:00:00Z"));
    assert_eq!(conditions[0].message.chars().count(), MAX_CONDITION_MESSAGE);
    assert!(conditions[0].message.ends_with('…'));
}

#[test]
fn every_reason_has_a_unique_camel_case_name_and_a_description() {
    let mut seen = BTreeSet::new();
    for entry in TABLE {
        assert!(seen.insert(entry.reason), "{} twice", entry.reason);
        assert!(
            entry.reason.starts_with(|first: char| first.is_ascii_uppercase()),
            "{}",
            entry.reason
        );
        assert!(
            entry.reason.chars().all(|letter| letter.is_ascii_alphanumeric()),
            "{}",
            entry.reason
        );
        for &(condition, status) in entry.stands_in {
            assert_eq!(
                reason::status_of(condition, entry.reason),
                Some(status),
                "{}",
                entry.reason
            );
        }
        assert!(!entry.stands_in.is_empty(), "{} belongs to no condition", entry.reason);
        assert!(
            entry.meaning.concat().trim().ends_with('.'),
            "{} has a description that does not end with a period",
            entry.reason
        );
        let faulty = |(condition, status): &(ConditionType, ConditionStatus)| {
            let is_no_fault = [ConditionType::ScalingLimited, ConditionType::MembershipStable].contains(condition);
            *status != condition.good() && !is_no_fault
        };
        assert!(
            !entry.stands_in.iter().any(faulty) || entry.action.ends_with('.'),
            "{} is a fault, but the table tells the user no action to take",
            entry.reason
        );
    }
}

#[test]
fn each_condition_has_a_reason_for_true_and_for_false() {
    // `ReplicasKept` is present only while it is False.
    for &condition in ConditionType::VARIANTS
        .iter()
        .filter(|it| **it != ConditionType::ReplicasKept)
    {
        for status in [ConditionStatus::True, ConditionStatus::False] {
            assert!(
                TABLE.iter().any(|entry| entry.stands_in.contains(&(condition, status))),
                "{condition:?} {status:?}"
            );
        }
    }
}
