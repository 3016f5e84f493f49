//! Tests of stabilization windows, cooldowns and the time of the next change.

use jiff::SignedDuration;

use super::fixtures::*;
use crate::decision::LimitCause;
use crate::history::Gap;
use crate::*;

#[test]
fn r13_scale_down_window_holds_the_highest_recommendation() {
    let mut policy = policy();
    policy.scale_down.window = Seconds::new(300);
    let mut run = Run::new(policy, 6);
    assert_eq!(run.step(0, fresh("600")).desired.get(), 6);
    let held = run.step(60, fresh("200"));
    assert_eq!(held.desired.get(), 6);
    assert!(matches!(
        held.limit().unwrap().cause,
        LimitCause::Window {
            direction: Direction::Down,
            ..
        }
    ));
    assert_eq!(held.next_change, Some(at(300)));
    assert_eq!(run.step(239, fresh("200")).desired.get(), 6);
    assert_eq!(run.step(1, fresh("200")).desired.get(), 2);
}

#[test]
fn r13_scale_up_window_holds_the_lowest_recommendation() {
    let mut policy = policy();
    policy.scale_up.window = Seconds::new(60);
    let mut run = Run::new(policy, 2);
    run.step(0, fresh("200"));
    assert_eq!(run.step(30, fresh("800")).desired.get(), 2);
    assert_eq!(run.step(30, fresh("900")).desired.get(), 8);
}

#[test]
fn window_never_reverses_the_direction_of_a_change() {
    let mut policy = policy();
    policy.scale_down.window = Seconds::new(300);
    let mut run = Run::new(policy, 4);
    run.step(0, fresh("900")); // scales up to 9
    run.replicas = 5; // a user scales down
    // The old recommendation of 9 must not cause a scale-up.
    assert_eq!(run.step(15, fresh("400")).desired.get(), 5);
}

#[test]
fn r19_scale_up_and_scale_down_have_separate_cooldowns() {
    let mut policy = policy();
    policy.cooldown = Cooldown {
        up: Seconds::new(30),
        down: Seconds::new(300),
    };
    let mut run = Run::new(policy, 2);
    assert_eq!(run.step(0, fresh("300")).desired.get(), 3);
    let held = run.step(29, fresh("500"));
    assert_eq!(held.desired.get(), 3);
    assert_eq!(held.next_change, Some(at(30)));
    assert_eq!(run.step(1, fresh("500")).desired.get(), 5); // 30 s after the last scale-up
    assert_eq!(run.step(299, fresh("200")).desired.get(), 5); // 299 s after the last change
    assert_eq!(run.step(1, fresh("200")).desired.get(), 2);
    // A scale-down does not start the scale-up cooldown.
    assert_eq!(run.step(1, fresh("400")).desired.get(), 4);
}

#[test]
fn r24_next_change_time_is_the_later_of_window_and_cooldown() {
    let mut policy = policy();
    policy.scale_down.window = Seconds::new(300);
    policy.cooldown.down = Seconds::new(420);
    let mut run = Run::new(policy, 3);
    run.step(0, fresh("700"));
    for _ in 0..27 {
        let held = run.step(15, fresh("300"));
        // The window ends at 300 s and the cooldown at 420 s. For the first 30 s, newer recommendations are stored in
        // one `Run` with the recommendation of 7, so the end of the window is not known yet.
        let known = run.now.duration_since(at(0)) > SignedDuration::from_secs(30);
        assert_eq!(held.next_change, known.then_some(at(420)));
    }
    assert_eq!(run.step(15, fresh("300")).desired.get(), 3);
}

#[test]
fn r24_next_change_time_ignores_limits_that_only_make_the_change_smaller() {
    let mut policy = with_rules(vec![RatePolicy::pods(2, 60)], SelectPolicy::Max);
    policy.cooldown.down = Seconds::new(300);
    let mut run = Run::new(policy, 5);
    run.step(0, fresh("600"));
    let held = run.step(90, fresh("100"));
    let causes: Vec<_> = held.limits().map(|limit| limit.cause.clone()).collect();
    let direction = Direction::Down;
    let length = Seconds::new(300);
    assert_eq!(
        causes,
        [
            LimitCause::Rate { direction },
            LimitCause::Cooldown { direction, length }
        ]
    );
    assert_eq!(held.next_change, Some(at(300)));
}

#[test]
fn r24_next_change_time_includes_limits_that_outlast_the_stabilization_window() {
    let mut policy = with_rules(vec![RatePolicy::pods(1, 600)], SelectPolicy::Max);
    policy.scale_down.window = Seconds::new(300);
    let mut run = Run::new(policy, 4);
    run.step(0, fresh("400"));
    run.history
        .record_change(change(5, 4, run.now, ChangeCause::Ours), &run.policy);
    // The window blocks the scale-down until second 300, and the rate policy blocks it until second 600.
    let held = run.step(60, fresh("100"));
    assert_eq!(held.limits().count(), 1);
    assert_eq!(held.next_change, Some(at(600)));

    run.history.gaps.insert(
        "load".to_owned(),
        Gap::LocksUntil {
            until: at(700),
            suspected: false,
        },
    );
    let unprobeable = Reading::Fresh {
        value: quantity("100"),
        evidence: Evidence::Unprobeable,
    };
    assert_eq!(run.step(15, unprobeable).next_change, Some(at(700)));

    let mut seen = observe(4, fresh("100"));
    seen.rollout = Some(Rollout::GenerationLags);
    let held = decide(&run.policy, &seen, &run.history, at(90));
    assert!(matches!(held.limit().unwrap().cause, LimitCause::Window { .. }));
    assert_eq!(held.next_change, None);
}

#[test]
fn r19_scale_down_starts_the_scale_down_cooldown() {
    let mut policy = policy();
    policy.cooldown.down = Seconds::new(300);
    let mut run = Run::new(policy, 6);
    assert_eq!(run.step(0, fresh("400")).desired.get(), 4);
    assert_eq!(run.step(299, fresh("200")).desired.get(), 4);
    assert_eq!(run.step(1, fresh("200")).desired.get(), 2);
}

#[test]
fn r19_manual_change_starts_the_scale_down_cooldown() {
    let mut policy = policy();
    policy.cooldown.down = Seconds::new(300);
    let mut run = Run::new(policy, 2);
    run.step(0, fresh("200"));
    run.replicas = 6;
    assert_eq!(run.step(10, fresh("200")).desired.get(), 6);
    assert_eq!(run.step(299, fresh("200")).desired.get(), 6);
    assert_eq!(run.step(1, fresh("200")).desired.get(), 2);
}

#[test]
fn r24_summary_names_the_limit_that_ends_last() {
    for (cooldown, name) in [(600, "cooldown"), (60, "window")] {
        let mut policy = windowed();
        policy.cooldown.down = Seconds::new(cooldown);
        let mut history = decide(&policy, &observe(2, fresh("300")), &settled(2), at(0)).history;
        history.record_change(change(2, 3, at(0), ChangeCause::Ours), &policy);
        let held = decide(&policy, &observe(3, fresh("100")), &history, at(31));
        assert!(held.limit().unwrap().cause.is_stabilization());
        let summary = explain::summary(&held);
        let end = explain::time(held.next_change.unwrap());
        assert!(summary.contains(name) && summary.contains(&end), "{summary}");
    }
}
