//! Tests of external changes, activation and the stored history (R14, R22, R24).

use jiff::SignedDuration;
use rstest::rstest;

use super::fixtures::*;
use crate::*;

#[test]
fn r14_external_scale_up_is_kept_for_one_window() {
    let mut run = Run::new(windowed(), 5);
    for _ in 0..40 {
        run.step(15, fresh("500"));
    }
    run.replicas = 8; // a user runs `kubectl scale`
    assert_eq!(run.step(15, fresh("500")).desired.get(), 8);
    assert_eq!(run.step(299, fresh("500")).desired.get(), 8);
    assert_eq!(run.step(1, fresh("500")).desired.get(), 5);
}

#[test]
fn r14_new_autoscaler_keeps_the_current_count_and_records_its_activation() {
    let policy = windowed();
    let decision = decide(&policy, &observe(6, fresh("100")), &History::default(), at(0));
    assert_eq!(decision.desired.get(), 6);
    let change = decision.history.changes.as_slice()[0];
    assert_eq!(
        (change.from.get(), change.to.get(), change.cause),
        (6, 6, ChangeCause::Activation)
    );
}

#[test]
fn r14_leaving_dry_run_restarts_the_cooldown() {
    let mut policy = policy();
    policy.cooldown.down = Seconds::new(60);
    let dry = Observation {
        standing: Standing::Reports,
        ..observe(6, fresh("100"))
    };
    let reported = decide(&policy, &dry, &settled(6), at(0));
    assert_eq!(reported.desired.get(), 1);
    let decision = decide(&policy, &observe(6, fresh("100")), &reported.history, at(15));
    assert_eq!(decision.desired.get(), 6);
    assert_eq!(decision.next_change, Some(at(75)));
}

#[test]
fn r14_end_of_a_fallback_restarts_the_window() {
    let mut policy = windowed();
    policy.fallback = Some(Fallback {
        after: Seconds::new(30),
        min_replicas: Replicas::new(6),
    });
    let failed = || Reading::Failed(Failure::of(FailureClass::Unreachable));
    let mut run = Run::new(policy, 2);
    run.step(0, failed());
    assert_eq!(run.step(30, failed()).desired.get(), 6);
    run.step(1000, failed());
    // Wait more than a tenth of the window. Recommendations that are closer together would be stored as one `Run`.
    assert_eq!(run.step(31, fresh("100")).desired.get(), 6);
    assert_eq!(run.step(299, fresh("100")).desired.get(), 6);
    assert_eq!(run.step(1, fresh("100")).desired.get(), 1);
}

#[test]
fn r14_long_metric_failure_holds_the_current_count_for_one_window() {
    let mut run = Run::new(windowed(), 5);
    let failed = || Reading::Failed(Failure::of(FailureClass::Timeout));
    run.step(0, failed());
    // The failure must last two minutes, because a brief one does not restart the window.
    run.step(120, failed());
    // Wait more than a tenth of the window. Recommendations that are closer together would be stored as one `Run`.
    assert_eq!(run.step(31, fresh("100")).desired.get(), 5);
    assert_eq!(run.step(268, fresh("100")).desired.get(), 5);
    assert_eq!(run.step(1, fresh("100")).desired.get(), 1);
}

#[test]
fn r14_brief_metric_failure_does_not_restart_the_window() {
    let mut run = Run::new(windowed(), 5);
    run.step(0, fresh("500"));
    run.step(31, fresh("100"));
    run.step(239, Reading::Failed(Failure::of(FailureClass::Timeout)));
    assert_eq!(run.step(15, fresh("100")).desired.get(), 5);
    assert_eq!(run.step(15, fresh("100")).desired.get(), 1);
}

#[test]
fn r14_brief_metric_failure_keeps_the_previous_recommendation_in_the_window_longer() {
    let mut policy = policy();
    policy.scale_down.window = Seconds::new(60);
    let mut run = Run::new(policy, 5);
    run.step(0, fresh("500"));
    for _ in 0..3 {
        run.step(15, Reading::Failed(Failure::of(FailureClass::Timeout)));
    }
    assert_eq!(run.step(15, fresh("100")).desired.get(), 5);
    assert_eq!(run.step(44, fresh("100")).desired.get(), 5);
    assert_eq!(run.step(1, fresh("100")).desired.get(), 1);
}

#[test]
fn r14_scale_up_from_a_briefly_partial_reading_is_recorded_in_the_scale_down_window() {
    let mut run = Run::new(windowed(), 3);
    run.step(0, fresh("300"));
    assert_eq!(run.step(270, fresh("600").warned()).desired.get(), 6);
    assert_eq!(run.step(31, fresh("100")).desired.get(), 6);
}

#[test]
fn r14_failed_query_does_not_delay_a_later_scale_up() {
    let mut policy = policy();
    policy.scale_up.window = Seconds::new(60);
    let mut run = Run::new(policy, 3);
    run.step(0, Reading::Failed(Failure::of(FailureClass::Timeout)));
    assert_eq!(run.step(15, fresh("900")).desired.get(), 9);
}

#[test]
fn r13_scale_up_window_applies_while_another_metric_fails() {
    let mut policy = policy();
    policy.scale_up.window = Seconds::new(60);
    policy.metrics.push(metric("other", TargetKind::AverageValue, "100"));
    let mut history = settled(3);
    let mut count = |replicas, load, second| {
        let mut seen = observe(replicas, fresh(load));
        let failed = Reading::Failed(Failure::of(FailureClass::Timeout));
        seen.metrics.push(Measured::new(failed));
        let decision = decide(&policy, &seen, &history, at(second));
        history = decision.history.clone();
        decision.desired.get()
    };
    assert_eq!(count(3, "300", 0), 3);
    assert_eq!([15, 59].map(|second| count(3, "600", second)), [3, 3]);
    assert_eq!(count(3, "100", 75), 3);
    assert_eq!([90, 134, 135].map(|second| count(3, "600", second)), [3, 3, 6]);
}

#[test]
fn r22_two_reverted_changes_within_ten_minutes_are_a_conflict() {
    let mut run = Run::new(policy(), 2);
    for _ in 0..2 {
        assert_eq!(run.history.changes.contention(run.now), None);
        run.step(15, fresh("500"));
        run.replicas = 2; // a GitOps tool reverts the count
        run.step(15, fresh("200"));
    }
    let contention = run.history.changes.contention(run.now).unwrap();
    assert_eq!((contention.reversals, contention.until), (2, at(660)));
    assert_eq!(run.history.changes.contention(at(660)), None);
}

#[test]
fn r22_external_change_during_dry_run_is_not_a_sign_of_a_conflict() {
    let cause_of = |standing, history: &History| {
        let mut seen = observe(2, fresh("500"));
        seen.standing = standing;
        let decision = decide(&policy(), &seen, history, at(0));
        decision.history.changes.as_slice()[0].cause
    };
    let reporting = History {
        acting: false,
        ..settled(5)
    };
    assert_eq!(cause_of(Standing::Acts, &settled(5)), ChangeCause::Foreign);
    assert_eq!(cause_of(Standing::Reports, &settled(5)), ChangeCause::Activation);
    assert_eq!(cause_of(Standing::Acts, &reporting), ChangeCause::Activation);
}

fn short_windows() -> Policy {
    let mut policy = policy();
    policy.scale_down.window = Seconds::new(10);
    policy.scale_up.window = Seconds::new(15);
    policy
}

#[rstest]
#[case::in_ordinary_windows(windowed())]
#[case::in_windows_shorter_than_the_interval(short_windows())]
fn r24_constant_metric_does_not_change_the_stored_history(#[case] policy: Policy) {
    let mut run = Run::new(policy, 4);
    run.step(0, fresh("400"));
    let stored = run.history.encode();
    for _ in 0..40 {
        run.step(15, fresh("400"));
        assert_eq!(run.history.encode(), stored);
    }
}

#[test]
fn r24_noisy_metric_changes_the_stored_history_at_most_20_times_per_window() {
    let mut policy = windowed();
    policy.bounds = Bounds::new(Replicas::new(4), Replicas::new(4)).unwrap();
    let mut run = Run::new(policy, 4);
    let mut stored = run.history.encode();
    let mut changes = 0;
    for tick in 0..60 {
        run.step(5, fresh(if tick % 2 == 0 { "450" } else { "600" }));
        let next = run.history.encode();
        changes += usize::from(next != stored);
        stored = next;
    }
    // Every 30 s (a tenth of the window), a new `Run` of recommendations is stored, and its range is then widened once.
    // That is at most 20 writes in 300 s.
    assert!(changes <= 20, "{changes} changes");
    assert!(run.history.shrink.as_slice().len() <= 11);
}

/// The first leader crashes. The second cannot decide, and hands over cleanly to the third.
#[test]
fn r16_windows_restart_after_a_crash_even_if_the_next_leader_cannot_decide() {
    let mut policy = windowed();
    policy.scale_up.window = Seconds::new(300);
    let resumed = |stored: &History, continuity: Continuity, now: i64| {
        let text = stored.encode();
        let stored = Stored::Memory {
            text: &text,
            last_replicas: stored.last_replicas,
        };
        History::resume(stored, continuity, at(now), SignedDuration::ZERO)
    };
    let mut run = Run::new(policy.clone(), 3);
    run.step(0, fresh("300"));
    run.step(100, fresh("900"));
    let mut second = resumed(&run.history, Continuity::Broken, 1_000);
    second.record_hold(&policy, at(1_000));
    let third = resumed(&second, Continuity::Unbroken, 1_010);
    let grown = |now| {
        decide(&policy, &observe(3, fresh("900")), &third, at(now))
            .desired
            .get()
    };
    assert_eq!((grown(1_010), grown(1_299), grown(1_400)), (3, 3, 9));
}

/// One failure to read the replica count must not count as a new activation, which would restart the cooldown.
#[test]
fn r14_skipped_evaluation_restarts_the_window_but_not_the_cooldown() {
    let mut policy = windowed();
    policy.cooldown.down = Seconds::new(7_200);
    let mut run = Run::new(policy.clone(), 6);
    run.step(0, fresh("600"));
    let changes = run.history.changes.clone();
    run.history.record_hold(&policy, at(7_000));
    assert_eq!(run.history.changes, changes);
    assert_eq!(run.step(7_299, fresh("200")).desired.get(), 6);
    assert_eq!(run.step(1, fresh("200")).desired.get(), 2);
}

#[test]
fn r22_late_resets_are_a_conflict_only_with_membership() {
    let (policy, mut history) = (policy(), settled(3));
    for second in [0, 200] {
        history.record_change(change(3, 5, at(second), ChangeCause::Ours), &policy);
        history.record_change(change(5, 3, at(second + 100), ChangeCause::Foreign), &policy);
    }
    let mut run = Run::new(policy.clone(), 3);
    run.history = history.clone();
    assert_eq!(run.step(300, fresh("500")).trail.fight, None);
    assert!(
        history
            .stand_back_with_members(&policy, Replicas::new(3), at(300))
            .is_some()
    );
}
