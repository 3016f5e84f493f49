use std::time::Duration;

use autoscaler_api::status::MAX_SUMMARY;
use autoscaler_core::decision::Rescale;
use autoscaler_core::membership::Operation;
use autoscaler_core::{
    Evidence, Failure, FailureClass, Measured, Observation, Quantity, Reading, Replicas, Standing, decide,
};
use rstest::rstest;
use serde_json::{Value, json};

use super::*;
use crate::api_server::scripted::ScriptedServer;
use crate::args::MaxMode;
use crate::clock::Clock;
use crate::workload::scale_target::{Shape, TargetView};

mod describe;
mod fixtures;
mod late_scrape;
mod metrics;
mod rewording;

use fixtures::{at, autoscaler, decided, decided_on, fresh, held, pair, reason_of};

fn after(autoscaler: &Autoscaler, acted: &Acted, now: Timestamp) -> Status {
    super::after(autoscaler, &autoscaler.status.newest(), acted, Some(Mode::Active), now)
}

#[test]
fn autoscaler_with_steady_load_is_ready_and_not_limited() {
    let mut autoscaler = autoscaler(&json!({}));
    let acted = held(decided(&mut autoscaler, fresh("300"), at(1)));
    let status = after(&autoscaler, &acted, at(1));
    assert_eq!(reason_of(&status, "Ready"), pair("True", "ValidMetricFound"));
    assert_eq!(reason_of(&status, "ScalingActive"), pair("True", "ValidMetricFound"));
    assert_eq!(reason_of(&status, "AbleToScale"), pair("True", "ReadyForNewScale"));
    assert_eq!(
        reason_of(&status, "ScalingLimited"),
        pair("False", "DesiredWithinRange")
    );
    assert_eq!(status.targets.as_deref(), Some("100/100 (avg)"));
    assert_eq!((status.current_replicas, status.desired_replicas), (Some(3), Some(3)));
    assert_eq!(status.next_change_time, None);
}

#[test]
fn scale_up_is_recorded_and_still_shown_at_the_next_evaluation() {
    let mut autoscaler = autoscaler(&json!({}));
    let (from, to) = (Replicas::new(3), Replicas::new(6));
    let acted = Acted::Decided {
        decided: decided(&mut autoscaler, fresh("600"), at(1)),
        effect: Effect::Scaled { from, to },
    };
    let status = after(&autoscaler, &acted, at(1));
    assert_eq!(reason_of(&status, "AbleToScale"), pair("True", "SucceededRescale"));
    let decision = &acted.decided().unwrap().decision;
    assert_eq!(status.decisions, [explain::change(decision, to)]);
    assert!(status.decisions[0].starts_with("2026-11-22T12:00:01Z 3 -> 6: "));
    assert_eq!(status.last_scale_time, Some(time(at(1))));

    autoscaler.status.accept(&status, String::new());
    let acted = held(decided(&mut autoscaler, fresh("300"), at(16)));
    let next = after(&autoscaler, &acted, at(16));
    assert_eq!(reason_of(&next, "AbleToScale"), pair("True", "SucceededRescale"));
    assert_eq!(next.last_scale_time, Some(time(at(1))));
}

#[test]
fn unreadable_metric_is_reported_with_cause_and_start_time() {
    let mut autoscaler = autoscaler(&json!({}));
    let reading = Reading::Failed(Failure::of(FailureClass::Unavailable).with_status(503));
    let acted = held(decided(&mut autoscaler, reading.clone(), at(1)));
    let status = after(&autoscaler, &acted, at(1));
    assert_eq!(reason_of(&status, "Ready"), pair("True", "NoUsableMetric"));
    assert_eq!(reason_of(&status, "ScalingActive"), pair("False", "SourceUnavailable"));
    assert_eq!(reason_of(&status, "ScalingLimited"), pair("True", "NoUsableMetric"));
    let metric = &status.current_metrics[0];
    assert_eq!(metric.reading, "Failed");
    assert_eq!(metric.reason, Some(explain::reading(&reading)));
    assert_eq!(metric.since, Some(time(at(1))));
    assert_eq!(status.targets.as_deref(), Some("<Failed>/100 (avg)"));
}

#[test]
fn source_outage_causes_one_event_and_so_does_a_metric_that_blocks_scale_down() {
    let unavailable = || Reading::Failed(Failure::of(FailureClass::Unavailable));
    let news = |autoscaler: &mut Autoscaler, after: &Status| -> Vec<String> {
        let changes = ConditionChange::between(&autoscaler.status.report(&[], &after.conditions), &after.conditions);
        let news = changes.into_iter().filter(|change| change.causes_event);
        news.map(|change| change.reason).collect()
    };
    let mut one = autoscaler(&json!({}));
    let acted = held(decided(&mut one, unavailable(), at(1)));
    let outage = after(&one, &acted, at(1));
    assert_eq!(news(&mut one, &outage), ["SourceUnavailable"]);

    let metric = |name| json!({"name": name, "prometheus": {"query": name}, "target": {"averageValue": 100}});
    let mut two = autoscaler(&json!({"metrics": [metric("load"), metric("queue")]}));
    let readings = |queue| [fresh("300"), queue];
    let acted = held(decided_on(&mut two, readings(fresh("300")), at(1)));
    let conditions = after(&two, &acted, at(1)).conditions;
    two.status.report(&[], &conditions);
    let acted = held(decided_on(&mut two, readings(unavailable()), at(16)));
    let partly = after(&two, &acted, at(16));
    assert_eq!(reason_of(&partly, "Ready"), pair("True", "ValidMetricFound"));
    assert_eq!(news(&mut two, &partly), ["ScaleDownBlockedByMetric"]);
}

#[test]
fn r4_scaling_limited_names_a_blocking_metric_even_at_max_replicas() {
    let metric = |name| json!({"name": name, "prometheus": {"query": name}, "target": {"averageValue": 100}});
    let mut autoscaler = autoscaler(&json!({"maxReplicas": 3, "metrics": [metric("load"), metric("queue")]}));
    let unavailable = Reading::Failed(Failure::of(FailureClass::Unavailable));
    let acted = held(decided_on(&mut autoscaler, [fresh("900"), unavailable], at(1)));
    let status = after(&autoscaler, &acted, at(1));
    assert_eq!(reason_of(&status, "ScalingLimited"), pair("True", "TooManyReplicas"));
    let limited = status
        .conditions
        .iter()
        .find(|condition| condition.type_ == "ScalingLimited")
        .unwrap();
    let blocking = explain::blocking(&acted.decided().unwrap().decision).unwrap();
    assert!(
        blocking.contains("queue") && limited.message.ends_with(&blocking),
        "{}",
        limited.message
    );
}

#[rstest]
#[case(json!({"maxReplicas": 4}), "900", "TooManyReplicas")]
#[case(json!({"minReplicas": 3}), "0", "TooFewReplicas")]
#[case(json!({"behavior": {"scaleUp": {"policies": [{"type": "Pods", "value": 1, "periodSeconds": 60}]}}}), "900", "ScaleUpLimit")]
#[case(json!({"behavior": {"scaleUp": {"selectPolicy": "Disabled", "policies": [{"type": "Pods", "value": 1, "periodSeconds": 60}]}}}), "900", "ScaleUpLimit")]
fn scaling_limited_condition_has_the_reason_of_the_limit_that_applies(
    #[case] more: Value,
    #[case] load: &str,
    #[case] reason: &str,
) {
    let mut autoscaler = autoscaler(&more);
    let acted = held(decided(&mut autoscaler, fresh(load), at(1)));
    assert_eq!(
        reason_of(&after(&autoscaler, &acted, at(1)), "ScalingLimited"),
        pair("True", reason)
    );
}

#[test]
fn status_shows_a_stabilization_window_and_when_it_ends() {
    let mut autoscaler = autoscaler(&json!({}));
    let _ = decided(&mut autoscaler, fresh("300"), at(1));
    let acted = held(decided(&mut autoscaler, fresh("100"), at(61)));
    let status = after(&autoscaler, &acted, at(61));
    assert_eq!(reason_of(&status, "AbleToScale"), pair("True", "ScaleDownStabilized"));
    assert_eq!(
        reason_of(&status, "ScalingLimited"),
        pair("False", "DesiredWithinRange")
    );
    assert_eq!(status.next_change_time, Some(time(at(301))));
}

#[test]
fn min_replicas_is_not_reported_as_a_limit_while_a_stabilization_window_applies() {
    let mut autoscaler = autoscaler(&json!({"minReplicas": 2}));
    let _ = decided(&mut autoscaler, fresh("300"), at(1));
    let acted = held(decided(&mut autoscaler, fresh("100"), at(61)));
    let status = after(&autoscaler, &acted, at(61));
    assert_eq!(reason_of(&status, "AbleToScale"), pair("True", "ScaleDownStabilized"));
    assert_eq!(
        reason_of(&status, "ScalingLimited"),
        pair("False", "DesiredWithinRange")
    );
}

#[test]
fn dry_run_records_the_same_change_only_once() {
    let mut autoscaler = autoscaler(&json!({"mode": "DryRun"}));
    let acted = held(decided(&mut autoscaler, fresh("600"), at(1)));
    let status = after(&autoscaler, &acted, at(1));
    assert_eq!(reason_of(&status, "Ready"), pair("True", "DryRun"));
    assert_eq!((status.current_replicas, status.desired_replicas), (Some(3), Some(6)));
    assert_eq!(status.decisions.len(), 1);
    autoscaler.status.accept(&status, String::new());
    let again = held(decided(&mut autoscaler, fresh("600"), at(16)));
    let next = after(&autoscaler, &again, at(16));
    assert_eq!((next.decisions.len(), &next.change_log), (1, &status.change_log));
    assert_eq!(next.change_log.unwrap().changes()[0].cause, "metric load (dry run)");
}

#[test]
fn change_by_another_writer_is_recorded_with_the_writers_name() {
    let mut autoscaler = autoscaler(&json!({}));
    autoscaler.memory.history.last_replicas = Some(Replicas::new(5));
    let acted = held(decided(&mut autoscaler, fresh("300"), at(1)));
    let status = after(&autoscaler, &acted, at(1));
    let (from, to) = (Replicas::new(5), Replicas::new(3));
    assert_eq!(
        status.decisions,
        [explain::foreign_change(Rescale { from, to }, at(1), Some("kubectl"))]
    );
    let logged = LoggedChange::new(at(1), from, to, "another writer (kubectl)".to_owned());
    assert_eq!(status.change_log.unwrap().changes(), [logged]);
}

#[rstest]
#[case("TargetConflict", "False", "False", "False")]
#[case("InvalidSpec", "False", "False", "Unknown")]
#[case("Paused", "True", "False", "Unknown")]
fn reason_that_prevents_a_decision_sets_only_the_affected_conditions_to_false(
    #[case] reason: &'static str,
    #[case] ready: &str,
    #[case] active: &str,
    #[case] able: &str,
) {
    let autoscaler = autoscaler(&json!({}));
    let blocked = Blocked::new(reason, "the cause".to_owned(), at(1));
    let status = after(&autoscaler, &Acted::Blocked(blocked), at(1));
    let found = ["Ready", "ScalingActive", "AbleToScale"].map(|condition| reason_of(&status, condition).0);
    assert_eq!(found, [ready, active, able]);
    assert_eq!(status.conditions[0].message, "the cause");
    assert!(status.summary.unwrap().ends_with("the cause"));
}

#[test]
fn r21_status_is_written_only_after_a_significant_change() {
    let mut autoscaler = autoscaler(&json!({}));
    let first = held(decided(&mut autoscaler, fresh("300"), at(1)));
    let stored = after(&autoscaler, &first, at(1));
    assert!(is_worth_writing(&Status::default(), &stored, at(1)));
    autoscaler.status.accept(&stored, String::new());
    let evaluate = |autoscaler: &mut Autoscaler, load: &str, now: Timestamp| {
        let acted = held(decided(autoscaler, fresh(load), now));
        after(autoscaler, &acted, now)
    };
    // Noise within 10% of the stored value is never written.
    for tick in 1..=40 {
        let now = at(1 + tick * 15);
        let noise = evaluate(&mut autoscaler, if tick % 2 == 0 { "315" } else { "290" }, now);
        assert!(!is_worth_writing(&stored, &noise, now), "{noise:#?}");
    }
    // A change of more than 10% is written once the stored value is a minute old.
    let mut moved = stored.clone();
    moved.current_metrics[0].value = Some("120".to_owned());
    assert!(!is_worth_writing(&stored, &moved, at(30)));
    assert!(is_worth_writing(&stored, &moved, at(61)));
    // A busy API server delays a moved value by up to ten minutes, but never a changed decision.
    let when_busy = |next, wait, now| {
        change::is_worth_writing(&stored, next, refresh_before(now, std::time::Duration::from_secs(wait)))
    };
    assert!(!when_busy(&moved, 1, at(120)) && when_busy(&moved, 1, at(121)));
    assert!(!when_busy(&moved, 10_000, at(600)) && when_busy(&moved, 10_000, at(601)));
    let rescaled = Status {
        desired_replicas: Some(99),
        ..stored.clone()
    };
    assert!(when_busy(&rescaled, 10_000, at(2)));
    // A change of the reading's quality, here from Fresh to Failed, is written at once.
    let failed = Reading::Failed(Failure::of(FailureClass::Timeout));
    let acted = held(decided(&mut autoscaler, failed, at(616)));
    assert!(is_worth_writing(&stored, &after(&autoscaler, &acted, at(616)), at(616)));
}

#[test]
fn interval_below_the_minimum_is_clamped_and_reported() {
    let mut autoscaler = autoscaler(&json!({"intervalSeconds": 1}));
    assert_eq!(autoscaler.interval(), Duration::from_secs(5));
    let acted = held(decided(&mut autoscaler, fresh("300"), at(1)));
    let summary = after(&autoscaler, &acted, at(1)).summary.unwrap();
    assert!(
        summary.contains("intervalSeconds") && summary.ends_with(" 5 s"),
        "{summary}"
    );
}

#[test]
fn status_fits_the_limits_of_its_schema() {
    let mut autoscaler = autoscaler(&json!({}));
    autoscaler.status.keep(&Status {
        decisions: vec!["x".repeat(4000); 9],
        ..Status::default()
    });
    let (from, to) = (Replicas::new(3), Replicas::new(6));
    let acted = Acted::Decided {
        decided: decided(&mut autoscaler, fresh("600"), at(1)),
        effect: Effect::Scaled { from, to },
    };
    let status = after(&autoscaler, &acted, at(1));
    assert!(status.decisions.len() <= MAX_DECISIONS);
    assert!(status.summary.unwrap().chars().count() <= MAX_SUMMARY);
}

#[test]
fn status_shows_the_stored_replica_count_if_admission_control_alters_a_scale_up() {
    let mut autoscaler = autoscaler(&json!({}));
    let (from, to) = (Replicas::new(3), Replicas::new(4));
    let acted = Acted::Decided {
        decided: decided(&mut autoscaler, fresh("600"), at(1)),
        effect: Effect::Scaled { from, to },
    };
    let status = after(&autoscaler, &acted, at(1));
    let decision = &acted.decided().unwrap().decision;
    let able = status
        .conditions
        .iter()
        .find(|found| found.type_ == "AbleToScale")
        .unwrap();
    assert_eq!(able.message, explain::rescaled(decision, to));
    assert_eq!(status.decisions, [explain::change(decision, to)]);
    assert!(status.decisions[0].contains(" 3 -> 4: "));
}

/// Returns whether `next` is worth a write while the API server is idle.
fn is_worth_writing(stored: &Status, next: &Status, now: Timestamp) -> bool {
    change::is_worth_writing(stored, next, refresh_before(now, std::time::Duration::ZERO))
}

#[rstest]
#[case::before_the_commit("leave:draining:0", "ScaleDownBlockedByMetric")]
#[case::after_the_commit("leave:draining:1:committed", "AwaitingSamples")]
fn missing_samples_cause_no_warning_once_the_leaving_member_may_have_stopped(
    #[case] phase: &str,
    #[case] reason: &str,
) {
    let mut autoscaler = autoscaler(&json!({}));
    let record = format!(
        "1 {phase} id=x epoch=1 target=t-1 size=3>2>2 floor=1 member=2/uid-2/web-2 with=uid-0 reached=2 digest=d \
         step=soft/rup step=hard/c began=1795348773500 since=1795348774500"
    );
    autoscaler.membership.current.set(Operation::decode(&record).unwrap());
    let reading = Reading::Partial {
        value: Quantity::from_units(100),
        warning: None,
    };
    let acted = held(decided(&mut autoscaler, reading, at(1)));
    let status = after(&autoscaler, &acted, at(1));
    assert_eq!(reason_of(&status, "ScalingLimited"), pair("True", reason));
    let text = format!("{:?} {:?}", status.summary, status.conditions);
    assert_eq!(
        text.contains("blocks scaling down"),
        reason != "AwaitingSamples",
        "{text}"
    );
}
