//! Tests of a latency whose range reaches back to before the last scale-up (R40).

use rstest::rstest;

use super::fixtures::*;
use super::planned::{from_zero, once, scheduled};
use crate::history::Sleep;
use crate::*;

fn outdated(recent: Option<&str>, may_step: bool) -> Observation {
    let recent = recent.map(quantity);
    found([Cause::OutdatedLatency { recent, may_step }])
}

#[rstest]
#[case::no_evidence("200", None, false, 4)]
#[case::no_evidence_needed("200", None, true, 8)]
#[case::relieved("200", Some("20"), true, 4)]
#[case::within_tolerance("200", Some("105"), false, 4)]
#[case::partly_relieved("200", Some("150"), false, 6)]
#[case::worse("200", Some("900"), false, 8)]
#[case::scale_down("50", Some("900"), false, 2)]
fn r40_recent_result_only_limits_a_scale_up(
    #[case] whole: &str,
    #[case] recent: Option<&str>,
    #[case] may_step: bool,
    #[case] desired: u32,
) {
    let policy = by_value(windowed());
    let decision = once(&policy, 4, fresh(whole), &outdated(recent, may_step));
    assert_eq!(decision.desired.get(), desired);
    let window = decision
        .history
        .shrink
        .highest(at(1), policy.scale_down.window, Replicas::new(10));
    assert_eq!(window.unwrap().0.get(), desired);
}

/// The target was scaled up from 3 Ready replicas, and `ready` has the Ready counts since then.
#[rstest]
#[case::small_first_step(4, &[3], None, 6)]
#[case::large_first_step(7, &[3], None, 7)]
#[case::some_pods_still_start(6, &[4], Some("900"), 8)]
#[case::all_are_ready(4, &[4], Some("250"), 10)]
#[case::old_pod_has_failed(7, &[2, 6], Some("900"), 13)]
#[case::all_old_pods_have_failed(6, &[0, 3], Some("900"), 9)]
#[case::only_the_failed_pod_is_lacking(6, &[2, 5], Some("118"), 7)]
#[case::failed_pod_is_not_needed(7, &[2, 6], Some("105"), 7)]
#[case::pod_fails_repeatedly(4, &[2, 3, 2, 3, 2, 3], None, 7)]
fn r40_latency_at_most_doubles_the_ready_replicas_while_others_are_unready(
    #[case] replicas: u32,
    #[case] ready: &[u32],
    #[case] recent: Option<&str>,
    #[case] recommended: u32,
) {
    let mut history = settled(replicas);
    let mut observation = observe_with(replicas, fresh("900"), &outdated(recent, recent.is_none()));
    for ready in [3].iter().chain(ready).copied().map(Replicas::new) {
        history.readiness.observe("a", ready, observation.replicas, at(0));
        observation.ready = Some(ready);
    }
    let decision = decide(&by_value(policy()), &observation, &history, at(0));
    assert_eq!(decision.merged().unwrap().1.get(), recommended);
}

/// Three of 4 replicas are Ready, and the latency alone recommends 9.
#[rstest]
#[case::tight(Some(8), fresh("400"), None, 8)]
#[case::tight_within_the_tolerance(Some(9), fresh("430"), None, 9)]
#[case::loose(Some(10), fresh("400"), None, 4)]
#[case::missing(None, fresh("400"), None, 4)]
#[case::evidence_of_relief(Some(8), fresh("400"), Some("50"), 4)]
#[case::evidence_of_overload(Some(8), fresh("400"), Some("300"), 8)]
#[case::lost_requests(Some(8), Reading::Missing { source_proven: false }, None, 4)]
#[case::incomplete_requests(Some(8), fresh("400").warned(), None, 8)]
#[case::doubled_requests(Some(16), probe::without_ended(fresh("800"), quantity("400"), None), None, 4)]
fn r40_latency_does_not_wait_under_a_tight_cap(
    #[case] cap: Option<u32>,
    #[case] requests: Reading,
    #[case] recent: Option<&str>,
    #[case] recommended: u32,
) {
    let mut policy = by_value(policy());
    policy.metrics.push(metric("requests", TargetKind::AverageValue, "100"));
    let mut observation = observe_with(4, fresh("300"), &outdated(recent, false));
    observation.ready = Some(Replicas::new(3));
    observation.metrics.push(Measured::new(requests));
    observation.cap = cap.map(|cap| cap::Cap::from_stored(Replicas::new(cap), None));
    for (rollout, minimum) in [(None, None), (Some(Rollout::GenerationLags), None), (None, Some(4))] {
        observation.rollout = rollout;
        observation.scheduled = scheduled(minimum, None, 0).scheduled;
        let decision = decide(&policy, &observation, &settled(4), at(0));
        assert_eq!(decision.merged().unwrap().1.get(), recommended);
    }
}

#[rstest]
#[case::slightly_high("130", None, 10)]
#[case::twice_the_target_value("200", None, 10)]
#[case::above_that("201", None, 19)]
#[case::slightly_high_with_evidence("130", Some("120"), 12)]
fn r40_tight_cap_skips_the_wait_only_above_twice_the_target_value(
    #[case] latency: &str,
    #[case] recent: Option<&str>,
    #[case] desired: u32,
) {
    let mut policy = by_value(policy());
    policy.bounds = Bounds::new(Replicas::new(1), Replicas::new(30)).unwrap();
    policy.metrics.push(metric("requests", TargetKind::AverageValue, "100"));
    let mut observation = observe_with(10, fresh(latency), &outdated(recent, false));
    observation.metrics.push(Measured::new(fresh("930")));
    observation.cap = Some(cap::Cap::from_stored(Replicas::new(19), None));
    let decision = decide(&policy, &observation, &settled(10), at(0));
    assert_eq!(decision.desired.get(), desired);
}

#[test]
fn r40_other_metrics_and_schedules_still_scale_up() {
    let mut policy = by_value(policy());
    let mut facts = outdated(None, false);
    facts.scheduled = scheduled(Some(5), None, 0).scheduled;
    assert_eq!(once(&policy, 4, fresh("200"), &facts).desired.get(), 5);

    policy.metrics.push(metric("requests", TargetKind::AverageValue, "100"));
    let mut observation = observe_with(4, fresh("200"), &facts);
    observation.metrics.push(Measured::new(fresh("600")));
    assert_eq!(decide(&policy, &observation, &settled(4), at(0)).desired.get(), 6);
}

#[test]
fn r40_limit_applies_to_incomplete_and_doubled_data_and_during_a_rollout() {
    let doubled = probe::without_ended(fresh("400"), quantity("200"), None);
    for reading in [fresh("200").warned(), doubled] {
        let desired = |recent| {
            let mut facts = outdated(recent, false);
            facts.rollout = Some(Rollout::GenerationLags);
            once(&by_value(policy()), 4, reading.clone(), &facts).desired.get()
        };
        assert_eq!([None, Some("150"), Some("400")].map(desired), [4, 6, 8]);
    }
}

#[test]
fn r40_limit_does_not_keep_a_target_asleep() {
    let mut history = settled(0);
    history.sleep = Sleep::beginning(at(-60));
    let decision = decide(
        &from_zero(),
        &observe_with(0, fresh("200"), &outdated(None, false)),
        &history,
        at(0),
    );
    assert_eq!(decision.desired.get(), 2);
}

#[test]
fn r40_summary_names_the_evidence() {
    let lines = [(None, false), (None, true), (Some("0.48"), false), (Some("150"), false)].map(|(recent, may_step)| {
        explain::summary(&once(&by_value(policy()), 4, fresh("200"), &outdated(recent, may_step)))
    });
    insta::assert_snapshot!(lines.join("\n"));
}
