//! Checks that the retired items still work at their released paths.

#![expect(deprecated, reason = "the retired items are under test")]

use autoscaler_core::coverage::{Coverage, Expected, Fill, ReplicasBefore, judge};
use autoscaler_core::{
    Bounds, Change, ChangeCause, Cooldown, Evidence, History, PartialCause, Policy, Quantity, Reading, Replicas,
    ScalingRules, Seconds,
};

#[test]
fn released_data_check_still_finds_lost_series() {
    let expected = Expected {
        max_sample_age: jiff::SignedDuration::from_mins(1),
        replicas: Replicas::new(4),
        replicas_before: ReplicasBefore::of(Replicas::new(4)),
        ready: None,
    };
    let value = Quantity::from_units(120);
    let fresh = Reading::Fresh {
        value,
        evidence: Evidence::Probed,
    };
    let judged = |now| {
        let coverage = Coverage {
            age: None,
            now,
            before: 4,
            old: 4,
            back: 0,
            down: 0,
            own_pods: 0,
            over: None,
            fill: Fill::NotAsked,
        };
        judge(fresh.clone(), &[coverage], &expected)
    };
    let cause = PartialCause::FewerSeries { now: 2, before: 4 };
    assert_eq!(
        [judged(4), judged(2)],
        [fresh.clone(), Reading::Partial { value, cause }]
    );
}

#[test]
fn released_back_off_still_plans_to_restore_the_minimum() {
    let [one, two] = [1, 2].map(Replicas::new);
    let policy = Policy {
        bounds: Bounds::new(two, Replicas::new(10)).unwrap(),
        metrics: Vec::new(),
        scale_up: ScalingRules::default_scale_up(),
        scale_down: ScalingRules::default_scale_down(),
        cooldown: Cooldown::default(),
        fallback: None,
        interval: Seconds::new(15),
        growth_settle: Seconds::ZERO,
    };
    let at = |second| jiff::Timestamp::from_second(second).unwrap();
    let mut history = History::default();
    for second in [0, 15] {
        for (from, to, cause) in [(one, two, ChangeCause::Ours), (two, one, ChangeCause::Foreign)] {
            let at = at(second);
            history.record_change(Change { from, to, at, cause }, &policy);
        }
    }
    let (contention, restoration) = history.stand_back(&policy, one, at(30)).unwrap();
    assert_eq!((contention.until, restoration.unwrap().at), (at(615), at(75)));
}
