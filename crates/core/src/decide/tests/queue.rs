//! Tests of decisions with `spec.queue` (R39). `tests/apiserver/scaling/queue.rs` combines it with the other features.

use rstest::rstest;

use super::fixtures::*;
use super::planned::failed;
use crate::history::Sleep;
use crate::queue::{QueuePart, QueuePolicy};
use crate::*;

/// Decides for a queue with 4 slots in each replica. `fields` has its settings and its results, as in `waiting=5`.
fn decided(replicas: u32, fields: &str) -> Decision {
    let mut policy = policy();
    policy.bounds = Bounds::from_zero(Replicas::new(100), Seconds::ZERO).unwrap();
    policy.scale_up.policies = vec![RatePolicy::pods(100, 1)];
    policy.metrics = vec![metric(queue::NAME, TargetKind::AverageValue, "4")];
    policy.metrics[0].target = policy.metrics[0].target.map(|it| it.with_activation(Quantity::ZERO));
    let mut settings = QueuePolicy::new(Seconds::new(60));
    let mut observation = observe(replicas, failed());
    observation.metrics.clear();
    observation.would_wake = Some(true);
    for (name, value) in fields.split(' ').map(|field| field.split_once('=').unwrap()) {
        match (name, value) {
            ("jobSeconds", _) => settings.job_seconds = Some(quantity(value)),
            ("activationValue", _) => settings.activation = quantity(value),
            ("drainSeconds", _) => settings.drain = Seconds::new(value.parse().unwrap()),
            ("tolerance", _) => settings.has_own_tolerance = true,
            ("cap", _) => observation.cap = cap::Cap::after(None, &fresh(value), at(0)),
            ("whenMissing", "Zero") => policy.metrics[0].when_missing = WhenMissing::Zero,
            ("whenMissing", _) => policy.metrics[0].when_missing = WhenMissing::Ignore,
            _ => observation.metrics.push(Measured {
                part: QueuePart::from_name(&format!("queue.{name}")),
                is_infinite: value == "+Inf",
                ..reading(value).into()
            }),
        }
    }
    let mut history = settled(replicas);
    if replicas == 0 {
        history.sleep = Sleep::beginning(at(-60));
    }
    policy.queue = Some(settings);
    decide(&policy, &observation, &history, at(0))
}

fn reading(text: &str) -> Reading {
    match text {
        "empty" => Reading::Missing { source_proven: true },
        "NaN" | "+Inf" => Reading::NotANumber { source_proven: false },
        "failed" => failed(),
        _ if text.ends_with('?') => unprobed(text.trim_end_matches('?')),
        _ if text.ends_with('!') => fresh(text.trim_end_matches('!')).warned(),
        _ => match text.split_once('>') {
            Some((value, corrected)) => Reading::Fresh {
                value: quantity(value),
                evidence: Evidence::Lingering {
                    living: quantity(corrected),
                },
            },
            None => fresh(text),
        },
    }
}

#[rstest]
#[case::measured_duration(2, "waiting=600 running=12 completed=30 jobSeconds=9", 4)]
#[case::too_few_running_jobs_to_measure(2, "waiting=600 running=0.9 completed=30 jobSeconds=2", 6)]
#[case::nothing_completed_yet(2, "waiting=600 running=12 completed=0 jobSeconds=2", 8)]
#[case::unknown_duration(2, "waiting=20 running=8", 7)]
#[case::long_jobs(2, "waiting=20 running=8 completed=0.01", 7)]
#[case::arrivals(2, "waiting=600 arrivals=50 jobSeconds=0.2", 3)]
#[case::arrivals_with_measured_duration(2, "waiting=600 arrivals=50 jobSeconds=0.2 jobSecondsFrom=0.4", 6)]
#[case::idle_measurement(9, "waiting=600 arrivals=50 jobSeconds=0.2 jobSecondsFrom=NaN", 3)]
#[case::negative_lag(9, "waiting=-12 arrivals=50 jobSeconds=0.2", 3)]
#[case::running_jobs_count_once(2, "waiting=60 arrivals=1 jobSeconds=60", 15)]
#[case::backlog_beside_running_jobs(2, "waiting=100 arrivals=1 jobSeconds=60", 25)]
#[case::batch_holds(10, "waiting=18000 arrivals=0 jobSeconds=1 drainSeconds=3600", 10)]
#[case::batch_with_doubled_data(10, "waiting=36000>18000 arrivals=0 jobSeconds=1 drainSeconds=3600", 10)]
#[case::batch_is_capped(10, "waiting=18000 arrivals=0 jobSeconds=1 drainSeconds=3600 cap=3", 3)]
#[case::last_minute_of_a_batch(10, "waiting=2400 arrivals=0 jobSeconds=1 drainSeconds=3600", 1)]
#[case::long_jobs_in_their_slots_are_no_batch(10, "waiting=12 arrivals=0.02 jobSeconds=600", 3)]
#[case::every_slot_is_blocked(10, "waiting=20 running=40 completed=0 jobSeconds=2.5", 11)]
#[case::blocked_with_own_tolerance(10, "waiting=20 running=40 completed=0 jobSeconds=2.5 tolerance=0.1", 10)]
#[case::jobs_end(10, "waiting=20 running=40 completed=16 jobSeconds=2.5", 10)]
#[case::one_slot_is_free(10, "waiting=48 running=39 completed=0 jobSeconds=2.5", 10)]
#[case::completed_is_lost(10, "waiting=20 running=40 completed=failed jobSeconds=2.5", 10)]
#[case::within_tolerance(3, "waiting=0 running=13", 3)]
#[case::huge_numbers(2, "waiting=100E arrivals=100E jobSeconds=86400", 100)]
fn r39_replicas_follow_the_jobs_in_progress_and_the_backlog(#[case] from: u32, #[case] fields: &str, #[case] to: u32) {
    assert_eq!(decided(from, fields).desired.get(), to);
}

#[rstest]
#[case::lost_running_holds(5, "waiting=0 running=empty", 5)]
#[case::lost_running_scales_up(5, "waiting=40 running=failed", 10)]
#[case::lost_waiting_holds(5, "waiting=empty running=4", 5)]
#[case::lost_waiting_scales_up(5, "waiting=failed arrivals=40 jobSeconds=1", 10)]
#[case::failed_completed_holds(5, "waiting=0 running=4 completed=failed", 5)]
#[case::failed_duration_holds(5, "waiting=0 arrivals=4 jobSeconds=1 jobSecondsFrom=failed", 5)]
#[case::incomplete_part_holds(5, "waiting=0 running=4!", 5)]
#[case::infinite_backlog_holds(5, "waiting=+Inf running=0", 5)]
#[case::incomplete_divisor_adds_no_replica(4, "waiting=600 running=12 completed=3! jobSeconds=0.4", 4)]
#[case::ignored_backlog_keeps_one_replica(5, "whenMissing=Ignore waiting=empty running=0", 1)]
#[case::ignored_backlog_does_not_excuse_running(5, "whenMissing=Ignore waiting=empty running=failed", 5)]
#[case::ignored_backlog_wakes_nothing(0, "whenMissing=Ignore waiting=empty running=empty", 0)]
#[case::empty_completed_is_zero(5, "waiting=0 running=4 completed=empty", 1)]
#[case::empty_waiting_counts_as_zero(5, "whenMissing=Zero waiting=empty running=4", 1)]
#[case::empty_waiting_does_not_excuse_running(5, "whenMissing=Zero waiting=empty running=failed", 5)]
#[case::empty_waiting_is_ignored(5, "whenMissing=Ignore waiting=empty running=4", 1)]
#[case::doubled_part_causes_no_scale_up(5, "waiting=0 running=40>20", 5)]
#[case::doubled_part_with_a_lost_one(5, "waiting=failed running=40>20", 5)]
#[case::doubled_part_still_scales_up(5, "waiting=0 running=80>40", 10)]
fn r39_unusable_part_blocks_only_a_scale_down(#[case] from: u32, #[case] fields: &str, #[case] to: u32) {
    assert_eq!(decided(from, fields).desired.get(), to);
}

#[rstest]
#[case::idle(1, "waiting=0 running=0 completed=0", 0)]
#[case::jobs_between_two_scrapes(1, "waiting=0 running=0 completed=0.01", 1)]
#[case::one_long_job(1, "waiting=0 running=1", 1)]
#[case::workers_export_nothing_at_zero(0, "waiting=0 running=empty completed=empty", 0)]
#[case::one_very_short_job(0, "waiting=1 running=empty jobSeconds=1n", 1)]
#[case::arrivals_without_offsets(0, "waiting=empty arrivals=0.1 jobSeconds=1", 1)]
#[case::infinite_backlog(0, "waiting=+Inf running=empty", 1)]
#[case::below_the_activation_value(0, "activationValue=50 waiting=50 arrivals=2 jobSeconds=1", 0)]
#[case::above_the_activation_value(0, "activationValue=50 waiting=51 arrivals=2 jobSeconds=1", 1)]
#[case::activation_value_and_no_backlog_data(0, "activationValue=50 waiting=empty arrivals=2 jobSeconds=1", 1)]
#[case::activation_value_and_a_running_job(1, "activationValue=50 waiting=0 running=1", 1)]
fn r39_any_work_keeps_or_wakes_a_replica(#[case] from: u32, #[case] fields: &str, #[case] to: u32) {
    assert_eq!(decided(from, fields).desired.get(), to);
}

#[test]
fn r39_change_waits_for_the_probe_of_every_part() {
    for fields in ["waiting=0 running=4?", "waiting=failed running=80?"] {
        let decision = decided(5, fields);
        assert!(decision.needs_probe && decision.change().is_none(), "{fields}");
    }
}

#[test]
fn r39_summary_explains_the_queue_in_jobs_and_seconds() {
    let cases = [
        (2, "waiting=600 running=12 completed=30"),
        (2, "waiting=1234.56 arrivals=0.0123 jobSeconds=0.025"),
        (1, "waiting=1 running=1"),
        (4, "waiting=721 running=0 completed=0 jobSeconds=2.5"),
        (10, "waiting=18000 arrivals=0 jobSeconds=1 drainSeconds=3600"),
        (100, "waiting=0 running=1390"),
        (1, "waiting=0 running=0 completed=0.14 jobSeconds=2.5"),
        (1, "waiting=3 arrivals=0.01 jobSeconds=300"),
        (2, "waiting=5 running=8 completed=0.02"),
        (5, "waiting=3 running=empty jobSeconds=2"),
        (5, "waiting=failed running=0"),
        (5, "waiting=0 running=4!"),
        (0, "waiting=0 running=empty"),
        (0, "activationValue=50 waiting=20 arrivals=2 jobSeconds=1"),
        (0, "waiting=empty arrivals=0 jobSeconds=1"),
        (0, "waiting=empty arrivals=2 jobSeconds=1"),
        (0, "waiting=+Inf running=empty"),
    ];
    let lines = cases.map(|(replicas, fields)| {
        let decision = decided(replicas, fields);
        format!(
            "{fields}\n  {}\n  {}",
            explain::targets(&decision),
            explain::summary(&decision)
        )
    });
    insta::assert_snapshot!(lines.join("\n"));
}

#[test]
fn r39_workers_stay_until_a_batch_is_nearly_cleared() {
    let (mut replicas, mut waiting, mut seconds) = (25, 5_000, 0);
    while replicas == 25 {
        // 100 slots finish 150 jobs of 10 s in one interval.
        waiting -= 150;
        seconds += 15;
        let fields = format!("waiting={waiting} arrivals=0 jobSeconds=10 drainSeconds=600");
        replicas = decided(replicas, &fields).desired.get();
    }
    assert_eq!((waiting, seconds), (650, 435));
}
