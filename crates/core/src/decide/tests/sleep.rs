//! Tests of scaling to zero and waking up (R25).

use rstest::rstest;

use super::fixtures::*;
use crate::history::{LastReplica, Sleep};
use crate::policy::Source;
use crate::*;

/// Returns a policy for a queue, with a target value of 10 messages per replica and 0 to 10 replicas. It scales to zero
/// after five idle minutes.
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

fn probed(would_wake: bool) -> Observation {
    Observation {
        would_wake: Some(would_wake),
        ..plain()
    }
}

/// Returns a history in which the target has been idle long enough to scale to zero.
fn idle(replicas: u32) -> History {
    let mut history = settled(replicas);
    history.sleep.idle_since = Some(at(-300));
    history
}

/// Applies one decision every 15 seconds, and returns the replica count after each.
fn counts(policy: &Policy, mut replicas: u32, readings: impl IntoIterator<Item = Reading>) -> Vec<u32> {
    let mut history = settled(replicas);
    let mut counts = Vec::new();
    for (second, reading) in (0..).step_by(15).zip(readings) {
        let decision = decide(
            policy,
            &observe_with(replicas, reading, &probed(true)),
            &history,
            at(second),
        );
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
fn r25_target_scales_to_zero_after_the_idle_time() {
    let idle = std::iter::repeat_n(fresh("0"), 22);
    let found = counts(&queue(), 1, idle);
    assert_eq!(
        found.iter().position(|count| *count == 0),
        Some(20),
        "the target should scale to zero after 300 s"
    );
    let work = (0..40).map(|round| fresh(if round == 10 { "1" } else { "0" }));
    let found = counts(&queue(), 1, work);
    assert_eq!(
        found.iter().position(|count| *count == 0),
        Some(31),
        "work restarts the idle timer"
    );
}

#[test]
fn r25_only_a_long_metric_outage_resets_the_idle_timer() {
    let failed = || Reading::Failed(Failure::of(FailureClass::Timeout));
    let round_of_zero = |failures: std::ops::Range<i32>| {
        let readings = (0..60).map(|round| {
            if failures.contains(&round) {
                failed()
            } else {
                fresh("0")
            }
        });
        counts(&queue(), 1, readings).iter().position(|count| *count == 0)
    };
    assert_eq!(round_of_zero(5..13), Some(20));
    assert_eq!(round_of_zero(5..14), Some(34));
    assert_eq!(
        round_of_zero(20..21),
        Some(21),
        "the last replica stays while the query fails"
    );
}

#[test]
fn r25_rate_policies_apply_on_the_way_to_zero() {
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
    // The reading is unprobed and the cooldown is long, but neither delays waking.
    let mut policy = queue();
    policy.cooldown.up = Seconds::new(3600);
    let decision = decide(&policy, &observe(0, unprobed(messages)), &asleep(), at(0));
    assert_eq!((decision.desired.get(), decision.needs_probe), (expected, false));
}

#[test]
fn r25_target_wakes_with_one_replica_unless_a_rate_policy_of_type_pods_allows_more() {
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
fn r25_activation_value_is_compared_with_the_total_load() {
    let mut policy = queue();
    activate(&mut policy, "50", Source::Query);
    let desired = |reading| decide(&policy, &observe(0, reading), &asleep(), at(0)).desired.get();
    assert_eq!((desired(unprobed("50")), desired(unprobed("51"))), (0, 6));
    assert_eq!(counts(&policy, 1, std::iter::repeat_n(fresh("9"), 21))[20], 0);
}

#[test]
fn r25_zero_replicas_set_by_a_user_pause_scaling_unless_the_autoscaler_is_new() {
    let decision = |history: &History| decide(&queue(), &observe(0, unprobed("30")), history, at(0));
    assert!(decision(&settled(2)).is_disabled());
    // The target was scaled to zero. A user then scaled it up, and back to 0.
    let woken = decide(&queue(), &observe(1, fresh("0")), &asleep(), at(0)).history;
    let paused = decision(&woken);
    assert!(paused.is_disabled());
    assert!(decision(&paused.history).is_disabled(), "the target should stay paused");
    assert_eq!(decision(&History::default()).desired.get(), 3);
}

#[test]
fn r25_raising_the_minimum_wakes_the_target_at_once() {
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

fn may_be_absent() -> LastReplica {
    LastReplica::MayBeAbsent("load".to_owned())
}

#[rstest]
#[case::query_cannot_wake(fresh("0"), Source::Query, WhenMissing::Hold, LastReplica::NothingWakes)]
#[case::missing_and_ignored(ABSENT, Source::Query, WhenMissing::Ignore, may_be_absent())]
#[case::adapter_returns_zero(fresh("0"), Source::Adapter, WhenMissing::Hold, LastReplica::Goes)]
#[case::adapter_returns_zero_with_when_missing_zero(fresh("0"), Source::Adapter, WhenMissing::Zero, LastReplica::Goes)]
#[case::adapter_missing_with_when_missing_zero(ABSENT, Source::Adapter, WhenMissing::Zero, LastReplica::Goes)]
fn r25_last_replica_stays_if_no_metric_could_wake_the_target(
    #[case] reading: Reading,
    #[case] source: Source,
    #[case] when_missing: WhenMissing,
    #[case] expected: LastReplica,
) {
    let mut policy = queue();
    activate(&mut policy, "0", source);
    policy.metrics[0].when_missing = when_missing;
    let decision = decide(&policy, &observe_with(1, reading, &probed(false)), &idle(1), at(0));
    assert_eq!(decision.desired.get(), u32::from(expected != LastReplica::Goes));
    assert_eq!(decision.history.sleep.last_replica, Some(expected));
}

#[test]
fn r25_last_replica_stays_if_a_zero_from_the_adapter_might_mean_missing_data() {
    let mut policy = queue();
    activate(&mut policy, "0", Source::Adapter);
    policy.metrics[0].target = policy.metrics[0].target.map(Target::distrusting_zero);
    let decision = decide(&policy, &observe_with(1, fresh("0"), &probed(false)), &idle(1), at(0));
    assert_eq!(
        (decision.desired.get(), decision.history.sleep.last_replica),
        (1, Some(may_be_absent()))
    );
}

#[rstest]
#[case::unprobed_reading(unprobed("0"), probed(true))]
#[case::no_wake_check(fresh("0"), plain())]
fn r25_scale_to_zero_needs_a_probe(#[case] reading: Reading, #[case] facts: Observation) {
    let decision = decide(&queue(), &observe_with(1, reading, &facts), &idle(1), at(0));
    assert_eq!((decision.desired.get(), decision.needs_probe), (1, true));
}

#[rstest]
#[case::recommends_three(fresh("300"))]
#[case::cannot_be_read(Reading::Failed(Failure::of(FailureClass::Unavailable)))]
fn r25_per_pod_metric_does_not_prevent_scale_to_zero(#[case] reading: Reading) {
    let mut policy = queue();
    policy.metrics.push(metric("memory", TargetKind::AverageValue, "100"));
    let mut observation = observe_with(3, fresh("0"), &probed(true));
    observation.metrics.push(Measured::new(reading));
    let desired = |history| decide(&policy, &observation, &history, at(0)).desired.get();
    assert_eq!((desired(settled(3)), desired(idle(3))), (3, 0));
}

#[test]
fn r25_target_with_several_replicas_scales_to_zero_only_after_the_stabilization_window() {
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
fn r25_waking_or_manual_scaling_restarts_the_idle_timer() {
    let found = counts(
        &queue(),
        1,
        (0..45).map(|round| fresh(if round == 22 { "1" } else { "0" })),
    );
    assert_eq!([21, 22, 42, 43].map(|round| found[round]), [0, 1, 1, 0]);
    let by_hand = decide(&queue(), &observe_with(1, fresh("0"), &probed(true)), &idle(2), at(0));
    assert_eq!((by_hand.desired.get(), by_hand.next_change), (1, Some(at(300))));
}

#[test]
fn r25_summary_at_zero_replicas_names_the_metric_and_its_state() {
    let assert_mentions = |reading, parts: &[&str]| {
        let summary = explain::summary(&decide(&queue(), &observe(0, reading), &asleep(), at(0)));
        for part in parts {
            assert!(summary.contains(part), "{part}: {summary}");
        }
    };
    let since = explain::time(at(-60));
    assert_mentions(unprobed("0"), &[&since, "load: 0", "above 0"]);
    assert_mentions(unprobed("25"), &["0 to 3", "load: 25", "activationValue (0)"]);
    assert_mentions(
        Reading::Failed(Failure::of(FailureClass::Unreachable)),
        &["load", "unusable"],
    );
}

#[test]
fn r25_summary_explains_why_a_target_sleeps_wakes_or_keeps_its_last_replica() {
    let summary = |replicas, reading, would_wake, history: History| {
        let observation = observe_with(replicas, reading, &probed(would_wake));
        let decision = decide(&queue(), &observation, &history, at(0));
        explain::summary(&decision)
    };
    let summaries = [
        summary(0, fresh("0"), true, asleep()),
        summary(0, fresh("25"), true, asleep()),
        summary(0, Reading::Missing { source_proven: false }, true, asleep()),
        summary(1, fresh("0"), true, settled(1)),
        summary(1, fresh("0"), true, idle(1)),
        summary(1, fresh("0"), false, idle(1)),
        summary(1, fresh("10"), true, settled(1)),
    ];
    insta::assert_snapshot!(summaries.join("\n"));
}
