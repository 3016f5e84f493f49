//! Deploys and evictions at any frequency, while the Ready pods serve the whole load: they cause no Warning, and hardly
//! delay a scale-down (R2, R14).

use jiff::SignedDuration;
use proptest::option;
use proptest::prelude::*;
use proptest::sample::select;
use rstest::rstest;

use super::monitored::{INTERVAL, Monitored, Setup};
use super::{WINDOW, minutes, seconds};

/// The deploys and evictions of a day. Periods are in evaluations.
#[derive(Debug, Clone, Copy)]
struct Routine {
    deploy_every: Option<i32>,
    evict_every: Option<i32>,
    /// Whether the disruption budget allows a quarter of the pods to be away, or only one.
    evicts_a_quarter: bool,
    /// The evaluation at which the load falls.
    falls_at: i32,
}

fn routine() -> impl Strategy<Value = Routine> {
    let evictions = prop_oneof![1..=4, 5..=40];
    (option::of(8..=60), option::of(evictions), any::<bool>(), 0..60).prop_map(
        |(deploy_every, evict_every, evicts_a_quarter, falls_at)| Routine {
            deploy_every,
            evict_every,
            evicts_a_quarter,
            falls_at,
        },
    )
}

fn setup() -> impl Strategy<Value = Setup> {
    // The scrape interval and the range of the rate, in seconds.
    let timings = select(vec![
        (15, None),
        (15, Some(60)),
        (15, Some(120)),
        (15, Some(300)),
        (30, Some(120)),
    ]);
    (timings, select(vec![minutes(1), WINDOW]), select(vec![10, 20])).prop_map(|((scrape, range), window, startup)| {
        Setup {
            scrape: seconds(scrape),
            range: range.map(seconds),
            is_staggered: true,
            window,
            startup: seconds(startup),
            ..Setup::default()
        }
    })
}

/// Returns the time from the fall until the scale-down is due: the range, the window with its tenth, one lookback, and
/// the scrapes and evaluations that show them.
fn due(setup: &Setup) -> SignedDuration {
    setup.range.unwrap_or_default() + setup.window * 11 / 10 + look_back(setup) + setup.scrape * 2 + INTERVAL * 2
}

fn look_back(setup: &Setup) -> SignedDuration {
    setup.range.unwrap_or_default().max(minutes(2))
}

/// The outcome of a day, when the scale-down is due.
#[derive(Debug)]
struct Day {
    lowest: u32,
    has_warned: bool,
    /// Whether up to a quarter of the pods were away at a time within the last lookback.
    had_quarter_away: bool,
}

/// Runs a day on which the load falls to that of `needed` replicas.
fn run(setup: &Setup, routine: Routine, before: u32, needed: u32) -> Day {
    let mut world = Monitored::new(setup, before, minutes(20), true);
    world.run(minutes(6)).for_each(drop);
    let end = routine.falls_at + i32::try_from(due(setup).as_secs() / INTERVAL.as_secs()).unwrap();
    let (mut lowest, mut has_warned, mut had_quarter_away) = (before, false, false);
    for evaluation in 0..=end {
        let is_due = |every: Option<i32>| every.is_some_and(|every| evaluation % every == 0);
        if evaluation == routine.falls_at {
            world.needed = needed;
        }
        if is_due(routine.deploy_every) {
            world.deploy();
        }
        if is_due(routine.evict_every) {
            world.evict(if routine.evicts_a_quarter { world.quarter() } else { 1 });
        }
        let is_recent = INTERVAL * (end - evaluation) <= look_back(setup) + setup.scrape + INTERVAL * 2;
        let has_evicted_a_quarter = routine.evicts_a_quarter && is_due(routine.evict_every);
        had_quarter_away |= is_recent && (has_evicted_a_quarter || world.starting_pods() > 1);
        lowest = world.run(INTERVAL).fold(lowest, Ord::min);
        has_warned |= world.warns();
    }
    Day {
        lowest,
        has_warned,
        had_quarter_away,
    }
}

/// Returns whether the lock for unready replicas may still apply. It does if a quarter of the pods were just away, and
/// the others are about as many as the load needs. R2 states that limit.
fn may_stay_locked(day: &Day, needed: u32) -> bool {
    day.had_quarter_away && day.lowest - day.lowest / 4 <= needed + 1
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    #[ignore = "slow: make test-extended"]
    fn r2_r14_deploys_and_evictions_cause_no_warning_and_delay_a_scale_down_by_at_most_one_lookback(
        setup in setup(),
        routine in routine(),
        (before, needed) in select(vec![(12, 3), (12, 4), (12, 7), (12, 10), (8, 3), (8, 7), (5, 3), (20, 5)]),
    ) {
        let day = run(&setup, routine, before, needed);
        prop_assert!(!day.has_warned);
        prop_assert!(day.lowest <= needed + 1 || may_stay_locked(&day, needed), "{day:?}");
    }
}

/// Twelve pods with the README's query, whose load falls to that of four.
#[rstest]
#[case::deploy_every_five_minutes(Some(20), None, 4)]
#[case::three_pods_evicted_every_five_minutes(None, Some(20), 4)]
#[case::nodes_drained_without_a_pause(None, Some(1), 5)]
fn r2_fall_scales_down_without_a_warning_on_an_ordinary_day(
    #[case] deploy_every: Option<i32>,
    #[case] evict_every: Option<i32>,
    #[case] most: u32,
) {
    let setup = Setup {
        range: Some(minutes(2)),
        is_staggered: true,
        startup: seconds(20),
        ..Setup::default()
    };
    let routine = Routine {
        deploy_every,
        evict_every,
        evicts_a_quarter: true,
        falls_at: 2,
    };
    let day = run(&setup, routine, 12, 4);
    assert!((4..=most).contains(&day.lowest) && !day.has_warned, "{day:?}");
}

/// No single series fills a range after a rolling update, but the old and the new ones do together.
#[test]
fn r2_rolling_update_does_not_make_a_long_range_look_empty() {
    let setup = Setup {
        range: Some(minutes(15)),
        is_staggered: true,
        startup: seconds(20),
        ..Setup::default()
    };
    let mut world = Monitored::new(&setup, 12, minutes(25), true);
    world.needed = 4;
    world.pass(minutes(15));
    world.deploy();
    assert_eq!(world.run(minutes(6)).last(), Some(4));
}

#[test]
fn r2_first_requests_of_new_pods_cause_no_scale_down_below_the_need() {
    let setup = Setup {
        range: Some(minutes(1)),
        window: minutes(1),
        is_staggered: true,
        startup: seconds(10),
        ..Setup::default()
    };
    let routine = Routine {
        deploy_every: Some(18),
        evict_every: None,
        evicts_a_quarter: false,
        falls_at: 31,
    };
    let day = run(&setup, routine, 20, 12);
    assert_eq!((day.lowest, day.has_warned), (12, false));
}
