//! How a decision applies what the data checks have found (R2, R4, R14, R25).

use super::fixtures::*;
use crate::history::LastReplica;
use crate::*;

fn unscraped(count: u32) -> Details {
    let (selector, count) = ("load".to_owned(), Replicas::new(count));
    Details {
        findings: vec![Finding::new("load", Cause::UnscrapedPods { selector, count })],
        would_wake: Some(true),
        ..Details::default()
    }
}

fn sleeping() -> Policy {
    let mut policy = policy();
    policy.bounds = Bounds::from_zero(Replicas::new(10), Seconds::new(300)).unwrap();
    let target = policy.metrics[0].target.as_mut().unwrap();
    *target = target.with_activation(Quantity::ZERO);
    policy
}

fn idle_since(seconds: i64) -> History {
    let mut history = settled(1);
    history.sleep.idle_since = Some(at(seconds));
    history
}

#[test]
fn r2_an_estimate_limits_a_scale_down_and_never_scales_up() {
    for (load, missing, expected) in [("200", 1, 3), ("200", 9, 6), ("0", 2, 2), ("900", 2, 9)] {
        let decision = decide_with(
            &policy(),
            &observe(6, fresh(load)),
            &unscraped(missing),
            &settled(6),
            at(0),
        );
        assert_eq!(decision.desired.get(), expected, "{load}, {missing}");
    }
}

#[test]
fn r14_an_estimate_enters_the_window_only_after_two_minutes() {
    let after_a_loss_of = |length: i64| {
        let mut history = settled(6);
        for second in (0..=length).step_by(15) {
            let decision = decide_with(
                &windowed(),
                &observe(6, fresh("200")),
                &unscraped(2),
                &history,
                at(second),
            );
            assert_eq!(decision.desired.get(), 4);
            history = decision.history;
        }
        decide(&windowed(), &observe(6, fresh("200")), &history, at(length + 15))
            .desired
            .get()
    };
    assert_eq!((after_a_loss_of(105), after_a_loss_of(120)), (2, 4));
}

#[test]
fn r25_an_estimate_keeps_the_last_replica() {
    let desired =
        |details| decide_with(&sleeping(), &observe(1, fresh("0")), &details, &idle_since(-300), at(0)).desired;
    let complete = Details {
        findings: Vec::new(),
        ..unscraped(1)
    };
    assert_eq!((desired(unscraped(1)).get(), desired(complete).get()), (1, 0));
}

#[test]
fn r25_a_countdown_starts_after_a_hold_only_when_a_probe_agrees() {
    let mut held = settled(1);
    let needs_probe = |history: &History| decide(&sleeping(), &observe(1, unprobed("0")), history, at(0)).needs_probe;
    assert!(!needs_probe(&held));
    held.not_fresh_since.insert("load".to_owned(), at(-60));
    assert!(needs_probe(&held));
}

#[test]
fn r2_probes_go_on_until_samples_are_no_longer_late() {
    let (selector, age) = ("load".to_owned(), jiff::SignedDuration::from_secs(90));
    let result = Some(Quantity::ZERO);
    let late = Details {
        findings: vec![Finding::new("load", Cause::LateSamples { selector, age, result })],
        ..Details::default()
    };
    let needs_probe_after = |details: &Details, history: &History| {
        let history = decide_with(&policy(), &observe(1, fresh("0")), details, history, at(0)).history;
        let next = decide(&policy(), &observe(1, unprobed("0")), &history, at(15));
        (next.needs_probe, history)
    };
    let (while_late, history) = needs_probe_after(&late, &settled(1));
    let (afterwards, _) = needs_probe_after(&Details::default(), &history);
    assert_eq!((while_late, afterwards), (true, false));
}

#[test]
fn r4_a_zero_that_may_be_a_constant_is_probed_only_during_a_countdown() {
    let needs_probe = |policy: &Policy, with_constant: &[&str]| {
        let details = Details {
            with_constant: with_constant.iter().map(|&name| name.to_owned()).collect(),
            ..Details::default()
        };
        decide_with(policy, &observe(1, unprobed("0")), &details, &settled(1), at(0)).needs_probe
    };
    assert!(needs_probe(&sleeping(), &["load"]));
    assert!(!needs_probe(&sleeping(), &[]));
    assert!(!needs_probe(&policy(), &["load"]));
}

#[test]
fn r4_infinity_is_work_although_nan_counts_as_zero() {
    let mut policy = sleeping();
    policy.metrics[0].when_nan = WhenNan::Zero;
    let decide = |infinite: &[&str]| {
        let details = Details {
            infinite: infinite.iter().map(ToString::to_string).collect(),
            would_wake: Some(true),
            ..Details::default()
        };
        let reading = Reading::NotANumber { source_proven: true };
        decide_with(&policy, &observe(1, reading), &details, &idle_since(-300), at(0))
    };
    assert_eq!(decide(&[]).history.sleep.last_replica, Some(LastReplica::Goes));
    let infinite = decide(&["load"]);
    assert_eq!((infinite.desired.get(), infinite.history.sleep.idle_since), (1, None));
    assert!(explain::summary(&infinite).contains("+Inf is work"));
}

#[test]
fn r2_the_summary_names_the_selector_the_start_the_end_and_the_way_out() {
    let decision = decide_with(&policy(), &observe(6, fresh("200")), &unscraped(1), &settled(6), at(0));
    let expected = format!(
        "scaling down from 6 to 3, wants 2: metric load: 33.333 per replica, target 100, asks for 2; a scale-down stops at 3, because \
         a pod without data counts as fully loaded: since {}, 1 of the target's pods should supply load, but cannot be scraped; this ends \
         when up is 1 for every pod (dataChecks: Disabled skips this check)",
        explain::time(at(0))
    );
    assert_eq!(explain::summary(&decision), expected);
}
