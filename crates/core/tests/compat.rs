//! Checks that the retired items still work at their released paths.

#![expect(deprecated, reason = "the retired items are under test")]

use autoscaler_core::coverage::{Coverage, Expected, Fill, ReplicasBefore, judge};
use autoscaler_core::{Evidence, PartialCause, Quantity, Reading, Replicas};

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
