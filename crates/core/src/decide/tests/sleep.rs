//! The last replica goes while there is nothing to do, and comes back for work (R25).

use rstest::rstest;

use super::fixtures::*;
use crate::history::{LastReplica, Sleep};
use crate::policy::Source;
use crate::*;

/// A queue that is looked at from outside, 10 messages for each replica; 0 to 10 replicas, asleep after five minutes.
fn queue() -> Policy {
    let mut policy = policy();
    policy.bounds = Bounds::from_zero(Replicas::new(10), Seconds::new(300)).unwrap();
    policy.metrics = vec![metric("load", TargetKind::AverageValue, "10")];
    activate(&mut policy, "0", Source::Query);
    policy
}

fn activate(policy: &mut Policy, above: &str, source: Source) {
    let target = policy.metrics[0].target.as_mut().unwrap();
    *target = target.with_source(source).with_activation(quantity(above));
}

fn probed(would_wake: bool) -> Details {
    Details {
        would_wake: Some(would_wake),
        ..Details::default()
    }
}

/// Without work for as long as it takes.
fn idle(replicas: u32) -> History {
    let mut history = settled(replicas);
    history.sleep.idle_since = Some(at(-300));
    history
}

/// Decides every 15 seconds, carrying out what is decided, and returns the counts.
fn counts(policy: &Policy, mut replicas: u32, readings: impl IntoIterator<Item = Reading>) -> Vec<u32> {
    let mut history = settled(replicas);
    let mut counts = Vec::new();
    for (second, reading) in (0..).step_by(15).zip(readings) {
        let decision = decide_with(policy, &observe(replicas, reading), &probed(true), &history, at(second));
        history = decision.history.clone();
        if let Some((from, to)) = decision.change() {
            let (at, cause) = (at(second), ChangeCause::Ours);
            history.record_change(Change { from, to, at, cause }, policy);
            replicas = to.get();
        }
        counts.push(replicas);
    }
    counts
}

fn asleep() -> History {
    let mut history = settled(0);
    history.sleep = Sleep::beginning(at(-60));
    history
}

#[test]
fn r25_the_last_replica_goes_when_there_has_been_nothing_to_do_for_long_enough() {
    let idle = std::iter::repeat_n(fresh("0"), 22);
    let found = counts(&queue(), 1, idle);
    assert_eq!(found.iter().position(|count| *count == 0), Some(20), "after 300 s");
    let work = (0..40).map(|round| fresh(if round == 10 { "1" } else { "0" }));
    let found = counts(&queue(), 1, work);
    assert_eq!(found.iter().position(|count| *count == 0), Some(31), "counted anew");
}

#[test]
fn r25_a_moment_without_an_answer_ends_nothing_and_a_longer_one_does() {
    let failed = || Reading::Failed(Failure::of(FailureClass::Timeout));
    let goes = |failures: std::ops::Range<i32>| {
        let readings = (0..60).map(|round| {
            if failures.contains(&round) {
                failed()
            } else {
                fresh("0")
            }
        });
        counts(&queue(), 1, readings).iter().position(|count| *count == 0)
    };
    assert_eq!(goes(5..6), Some(20));
    assert_eq!(goes(5..9), Some(29));
    assert_eq!(goes(20..21), Some(21), "but it never goes without an answer");
}

#[test]
fn r25_several_replicas_go_to_one_first_at_the_pace_of_the_policies() {
    let mut policy = queue();
    policy.scale_down.policies = vec![RatePolicy::pods(1, 60)];
    let found = counts(&policy, 3, std::iter::repeat_n(fresh("0"), 22));
    assert_eq!((found[0], found[3], found[4], found[19]), (2, 2, 1, 1));
    assert_eq!(found[20], 0);
}

#[rstest]
#[case::one("1", 1)]
#[case::as_many_as_the_work_needs("35", 4)]
#[case::no_more_than_the_maximum("1000", 10)]
fn r25_work_wakes_the_target_at_once(#[case] messages: &str, #[case] expected: u32) {
    // Nobody has looked behind the number, and no cooldown holds the first.
    let mut policy = queue();
    policy.cooldown.up = Seconds::new(3600);
    let decision = decide(&policy, &observe(0, unprobed(messages)), &asleep(), at(0));
    assert_eq!((decision.desired.get(), decision.needs_probe), (expected, false));
}

#[test]
fn r25_the_policies_in_pods_hold_the_first_step_and_those_in_percent_let_one_come() {
    let mut policy = queue();
    let mut first = |policies| {
        policy.scale_up.policies = policies;
        let decision = decide(&policy, &observe(0, unprobed("80")), &asleep(), at(0));
        decision.desired.get()
    };
    assert_eq!(first(vec![RatePolicy::pods(4, 15), RatePolicy::percent(100, 15)]), 4);
    assert_eq!(first(vec![RatePolicy::percent(100, 15)]), 1);
}

#[test]
fn r25_the_activation_value_is_compared_with_the_whole_answer() {
    let mut policy = queue();
    activate(&mut policy, "50", Source::Query);
    let desired = |reading| decide(&policy, &observe(0, reading), &asleep(), at(0)).desired.get();
    assert_eq!((desired(unprobed("50")), desired(unprobed("51"))), (0, 6));
    assert_eq!(counts(&policy, 1, std::iter::repeat_n(fresh("9"), 21))[20], 0);
}

#[test]
fn r25_zero_is_a_pause_where_somebody_else_wrote_it_and_a_sleep_where_nothing_is_known() {
    let decision = |history: &History| decide(&queue(), &observe(0, unprobed("30")), history, at(0));
    assert!(decision(&settled(2)).is_disabled());
    // It was asleep, somebody scaled it up, and to 0 again.
    let woken = decide(&queue(), &observe(1, fresh("0")), &asleep(), at(0)).history;
    let paused = decision(&woken);
    assert!(paused.is_disabled());
    assert!(decision(&paused.history).is_disabled(), "and it stays one");
    assert_eq!(decision(&History::default()).desired.get(), 3);
}

#[test]
fn r25_a_sleeper_whose_minimum_was_raised_comes_back_at_once() {
    let failed = Reading::Failed(Failure::of(FailureClass::Unreachable));
    let mut policy = queue();
    policy.bounds = Bounds::new(Replicas::new(2), Replicas::new(10)).unwrap();
    assert_eq!(decide(&policy, &observe(0, failed), &asleep(), at(0)).desired.get(), 2);
}

#[test]
fn r25_the_fallback_wakes_the_target() {
    let failed = || observe(0, Reading::Failed(Failure::of(FailureClass::Unreachable)));
    let mut policy = queue();
    policy.fallback = Some(Fallback {
        after: Seconds::new(60),
        min_replicas: Replicas::new(2),
    });
    let first = decide(&policy, &failed(), &asleep(), at(0));
    assert_eq!(first.desired.get(), 0);
    assert_eq!(decide(&policy, &failed(), &first.history, at(60)).desired.get(), 2);
}

const ABSENT: Reading = Reading::Missing { source_proven: true };

fn doubt() -> LastReplica {
    LastReplica::MayBeAbsent("load".to_owned())
}

#[rstest]
#[case::only_its_own_pods_tell(fresh("0"), Source::Query, WhenMissing::Hold, LastReplica::NothingWakes)]
#[case::an_absence_that_is_left_out(ABSENT, Source::Query, WhenMissing::Ignore, doubt())]
#[case::the_zero_of_an_adapter(fresh("0"), Source::Adapter, WhenMissing::Hold, LastReplica::Goes)]
#[case::one_whose_zero_is_declared(fresh("0"), Source::Adapter, WhenMissing::Zero, LastReplica::Goes)]
#[case::one_whose_absence_is(ABSENT, Source::Adapter, WhenMissing::Zero, LastReplica::Goes)]
fn r25_the_last_replica_stays_where_nothing_would_bring_it_back(
    #[case] reading: Reading,
    #[case] source: Source,
    #[case] when_missing: WhenMissing,
    #[case] expected: LastReplica,
) {
    let mut policy = queue();
    activate(&mut policy, "0", source);
    policy.metrics[0].when_missing = when_missing;
    let decision = decide_with(&policy, &observe(1, reading), &probed(false), &idle(1), at(0));
    assert_eq!(decision.desired.get(), u32::from(expected != LastReplica::Goes));
    assert_eq!(decision.history.sleep.last_replica, Some(expected));
}

#[test]
fn r25_a_zero_that_the_user_distrusts_keeps_the_last_replica() {
    let mut policy = queue();
    activate(&mut policy, "0", Source::Adapter);
    policy.metrics[0].target = policy.metrics[0].target.map(Target::distrusting_zero);
    let decision = decide_with(&policy, &observe(1, fresh("0")), &probed(false), &idle(1), at(0));
    assert_eq!(
        (decision.desired.get(), decision.history.sleep.last_replica),
        (1, Some(doubt()))
    );
}

#[rstest]
#[case::of_the_reading(unprobed("0"), probed(true))]
#[case::of_who_would_tell_of_work(fresh("0"), Details::default())]
fn r25_no_last_replica_goes_without_a_probe(#[case] reading: Reading, #[case] details: Details) {
    let decision = decide_with(&queue(), &observe(1, reading), &details, &idle(1), at(0));
    assert_eq!((decision.desired.get(), decision.needs_probe), (1, true));
}

#[rstest]
#[case::asks_for_three(fresh("300"))]
#[case::cannot_be_read(Reading::Failed(Failure::of(FailureClass::Unavailable)))]
fn r25_a_metric_of_pods_keeps_nobody_awake(#[case] reading: Reading) {
    let mut policy = queue();
    policy.metrics.push(metric("memory", TargetKind::AverageValue, "100"));
    let mut observation = observe(3, fresh("0"));
    observation.readings.push(MetricReading::one("memory", reading));
    let desired = |history| {
        decide_with(&policy, &observation, &probed(true), &history, at(0))
            .desired
            .get()
    };
    assert_eq!((desired(settled(3)), desired(idle(3))), (3, 0));
}

#[test]
fn r25_a_longer_window_holds_several_replicas_to_its_end() {
    let mut policy = queue();
    policy.scale_down.window = Seconds::new(600);
    let found = counts(
        &policy,
        5,
        (0..50).map(|round| fresh(if round == 0 { "50" } else { "0" })),
    );
    assert_eq!((found[39], found[49]), (5, 0));
}

#[test]
fn r25_whoever_was_woken_or_scaled_by_hand_has_the_whole_time_again() {
    let found = counts(
        &queue(),
        1,
        (0..45).map(|round| fresh(if round == 22 { "1" } else { "0" })),
    );
    assert_eq!([21, 22, 42, 43].map(|round| found[round]), [0, 1, 1, 0]);
    let by_hand = decide_with(&queue(), &observe(1, fresh("0")), &probed(true), &idle(2), at(0));
    assert_eq!((by_hand.desired.get(), by_hand.next_change), (1, Some(at(300))));
}

#[test]
fn r25_what_is_done_at_zero_is_told() {
    let told = |reading| explain::summary(&decide(&queue(), &observe(0, reading), &asleep(), at(0)));
    let since = explain::time(at(-60));
    assert_eq!(
        told(unprobed("0")),
        format!(
            "asleep since {since}: metric load: 0, wakes the target when it is above 0; only mode: Paused keeps it at 0"
        )
    );
    assert_eq!(
        told(unprobed("25")),
        "scaling up from 0 to 3: woken by metric load: 25 is above its activationValue (0), asks for 3"
    );
    let blind = told(Reading::Failed(Failure::of(FailureClass::Unreachable)));
    assert!(
        blind.contains("work would go unnoticed: no metric has been usable"),
        "{blind}"
    );
}
