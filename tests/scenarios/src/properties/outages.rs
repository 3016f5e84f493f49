//! Ordinary outages of ten pods with the README's query: they cause no scale-down, and delay a real one only by a
//! bounded time (R2, R10, R14).

use rstest::rstest;

use super::monitored::Loss::{self, AllSamplesStop, CrashLoop, Down, QueryFails, Unready, Unscraped};
use super::monitored::{INTERVAL, Monitored, Setup, Supplier};
use super::{keeps_replicas, minutes, seconds};

/// Returns a world whose window has only steady recommendations.
fn ten_pods(supplier: Supplier, window: i64, is_staggered: bool) -> Monitored {
    let setup = Setup {
        is_staggered,
        window: seconds(window),
        range: Some(minutes(2)),
        ..Setup::supplied_by(supplier)
    };
    let mut world = Monitored::new(&setup, 10, minutes(15), true);
    world.run(minutes(6)).for_each(drop);
    world
}

/// Asserts that all replicas stay during the periods of a loss, at every phase, and that a later fall scales down. A
/// period is a start and a length in seconds.
fn keeps_ten(supplier: Supplier, window: i64, loss: Loss, periods: &[(i64, i64)]) {
    for (shift, is_staggered) in [(0, false), (10, false), (0, true), (5, true), (10, true)] {
        let mut world = ten_pods(supplier, window, is_staggered);
        for (start, length) in periods {
            world.lose(loss, seconds(start + shift), seconds(*length));
        }
        let counts: Vec<u32> = world.run(minutes(18)).collect();
        assert!(
            counts.iter().all(|count| *count == 10),
            "{periods:?} + {shift} s: {counts:?}"
        );
        world.needed = 3;
        assert_eq!(world.run(minutes(15)).last(), Some(3));
    }
}

#[test]
fn r2_scrapes_that_resume_cause_no_scale_down() {
    for length in [75, 90, 105, 120] {
        keeps_ten(Supplier::Pods, 60, Down(8), &[(0, length)]);
    }
}

#[test]
fn r2_scrape_targets_that_leave_up_and_return_cause_no_scale_down() {
    for length in [60, 75, 90, 105] {
        keeps_ten(Supplier::Pods, 60, Unscraped(8), &[(0, length)]);
    }
    let setup = Setup {
        range: Some(minutes(5)),
        window: seconds(60),
        ..Setup::default()
    };
    let mut world = Monitored::new(&setup, 6, minutes(25), true);
    world.lose(Unscraped(5), minutes(6), seconds(150));
    assert_eq!(world.run(minutes(25)).min(), Some(6));
}

#[test]
fn r2_one_pod_in_ten_whose_scrapes_resume_keeps_one_replica() {
    let setup = Setup {
        range: Some(minutes(5)),
        window: seconds(20),
        ..Setup::default()
    };
    let mut world = Monitored::new(&setup, 10, minutes(25), true);
    world.lose(Down(1), minutes(2), minutes(6));
    assert_eq!(world.run(minutes(15)).min(), Some(10));

    follows_a_fall(Supplier::Pods, 1, |world| {
        for turn in 0..10 {
            world.lose(Down(1), minutes(2 * turn), seconds(75));
        }
    });
}

#[test]
fn r2_pods_that_crash_once_or_in_a_loop_cause_no_scale_down() {
    keeps_ten(Supplier::Pods, 60, CrashLoop(8), &[(0, 60)]);
    let back_off = [(0, 20), (50, 30), (110, 50), (190, 90), (310, 170), (510, 50)];
    keeps_ten(Supplier::Pods, 300, CrashLoop(8), &back_off);
}

#[test]
fn r2_unready_pods_that_are_still_scraped_cause_no_scale_down() {
    for supplier in [Supplier::Pods, Supplier::PerPod] {
        keeps_ten(supplier, 60, Unready(10), &[(0, 150)]);
        keeps_ten(supplier, 300, Unready(10), &[(0, 480)]);
    }
}

#[test]
fn r2_gauge_that_was_last_pushed_while_unready_causes_no_scale_down() {
    let setup = Setup {
        is_pushed: true,
        window: seconds(60),
        ..Setup::default()
    };
    let mut world = Monitored::new(&setup, 10, minutes(15), true);
    world.lose(Unready(3), minutes(2), minutes(1));
    world.lose(Unscraped(3), minutes(3), minutes(8));
    assert_eq!(world.run(minutes(15)).min(), Some(10));
    world.needed = 3;
    assert_eq!(world.run(minutes(3)).last(), Some(3));
}

#[test]
fn r10_fading_rates_of_unscraped_pods_cause_no_scale_down() {
    for loss in [Down(5), Down(8), Unscraped(5)] {
        keeps_ten(Supplier::PerPod, 60, loss, &[(0, 200)]);
    }
}

#[test]
fn r10_late_or_stalled_samples_cause_no_second_scale_down() {
    for (delay, stall) in [(60, 0), (0, 120)] {
        let setup = Setup {
            window: seconds(20),
            scrape: seconds(5),
            range: Some(minutes(2)),
            delay: seconds(delay),
            ..Setup::supplied_by(Supplier::PerPod)
        };
        let mut world = Monitored::new(&setup, 14, minutes(15), true);
        world.needed = 6;
        world.pass(minutes(5));
        assert_eq!(world.run(minutes(5)).find(|count| *count < 14), Some(6));
        world.lose(Loss::AllSamplesStop, seconds(45), seconds(stall));
        assert_eq!(
            world.run(minutes(15)).min(),
            Some(6),
            "{delay} s late, stalled for {stall} s"
        );
        world.needed = 3;
        assert_eq!(world.run(minutes(15)).last(), Some(3));
    }
}

/// Asserts that a fall to three replicas keeps at most one more for each affected pod, and comes at most two minutes and
/// one lookback later than on healthy data.
fn follows_a_fall(supplier: Supplier, affected: u32, disturb: impl Fn(&mut Monitored)) {
    for window in [60, 300] {
        let mut healthy = ten_pods(supplier, window, true);
        healthy.needed = 3;
        let evaluations = healthy.run(minutes(30)).position(|count| count == 3).unwrap() + 1;
        let due = INTERVAL * i32::try_from(evaluations).unwrap() + minutes(4);

        let mut world = ten_pods(supplier, window, true);
        disturb(&mut world);
        world.needed = 3;
        let counts: Vec<u32> = world.run(due).collect();
        assert!(
            (3..=3 + affected).contains(counts.last().unwrap()),
            "window {window} s: {counts:?}"
        );
    }
}

#[test]
fn r14_fall_scales_down_although_a_pod_is_replaced_every_two_minutes() {
    follows_a_fall(Supplier::Pods, 1, |world| {
        world.setup.replaced_every = Some(minutes(2));
        // The new pod starts, and then waits for its first scrape.
        for start in (1..30).step_by(2).map(minutes) {
            world.lose(Unready(1), start, INTERVAL);
            world.lose(Unscraped(1), start + INTERVAL, INTERVAL);
        }
    });
}

#[test]
fn r14_fall_scales_down_although_holds_and_estimates_alternate() {
    follows_a_fall(Supplier::Pods, 1, |world| {
        for minute in 0..30 {
            world.lose(QueryFails, minutes(minute), seconds(30));
        }
        world.lose(Down(1), seconds(0), minutes(60));
    });
}

#[test]
fn r2_fall_scales_down_although_one_pod_is_unready_for_good() {
    for supplier in [Supplier::Pods, Supplier::PerPod] {
        follows_a_fall(supplier, 1, |world| world.lose(Unready(1), seconds(0), minutes(60)));
    }
}

#[test]
fn r2_fall_scales_down_after_a_rollout_with_unavailable_pods() {
    follows_a_fall(Supplier::Pods, 0, |world| {
        world.workload.startup = seconds(50);
        world.workload.deploy(false);
        world.run(seconds(150)).for_each(drop);
    });
}

#[test]
fn r2_unready_pods_do_not_delay_a_scale_up() {
    for supplier in [Supplier::Pods, Supplier::PerPod] {
        let setup = ten_pods(supplier, 300, true).setup;
        let [checked, unchecked] = [true, false].map(|is_checked| {
            let mut world = Monitored::new(&setup, 6, minutes(15), is_checked);
            world.lose(Unready(2), minutes(1), minutes(60));
            world.run(minutes(2)).for_each(drop);
            world.needed = 18;
            world.run(minutes(10)).position(|count| count >= 14).unwrap()
        });
        assert!(checked <= unchecked, "{supplier:?}: {checked}, {unchecked}");
    }
}

#[test]
fn r2_outage_warns_within_three_minutes() {
    for supplier in [Supplier::Pods, Supplier::Exporters(3)] {
        for loss in [
            Unready(10),
            Unready(6),
            CrashLoop(3),
            CrashLoop(8),
            Down(2),
            Unscraped(5),
        ] {
            // Only a failed scrape shows that an exporter is lost.
            if supplier != Supplier::Pods && loss != Down(2) {
                continue;
            }
            let mut world = ten_pods(supplier, 300, true);
            world.lose(loss, seconds(0), minutes(10));
            world.run(seconds(105)).for_each(drop);
            assert!(!world.warns(), "{supplier:?} {loss:?}");
            world.run(seconds(75)).for_each(drop);
            assert!(world.warns(), "{supplier:?} {loss:?}");
        }
    }
}

/// A pod may need until the progress deadline to start, so a few unready ones are not a fault before.
#[test]
fn r2_few_unready_pods_warn_after_the_progress_deadline() {
    let mut world = ten_pods(Supplier::Pods, 300, true);
    world.lose(Unready(3), seconds(0), minutes(20));
    assert_eq!(world.run(minutes(10)).min(), Some(10));
    assert!(!world.warns());
    assert_eq!(world.run(seconds(30)).min(), Some(10));
    assert!(world.warns());
}

/// The price of the lock, as R2 states it: twelve pods, whose load falls to that of four.
#[rstest]
#[case::six_stay_unready(6, (3_600, 0), 4, false)]
#[case::seven_stay_unready(7, (3_600, 0), 12, true)]
#[case::two_flap(2, (30, 30), 4, false)]
#[case::seven_flap(7, (30, 30), 12, true)]
fn r2_pods_that_flap_or_stay_unready_keep_all_replicas_only_if_they_are_most(
    #[case] unready: usize,
    #[case] (length, pause): (i64, i64),
    #[case] replicas: u32,
    #[case] warns: bool,
) {
    let mut world = Monitored::new(&ten_pods(Supplier::Pods, 300, true).setup, 12, minutes(15), true);
    world.run(minutes(6)).for_each(drop);
    world.needed = 4;
    let up_to = world.workload.pods[unready - 1].serial;
    for begins in (0..3_600).step_by(usize::try_from(length + pause).unwrap()) {
        world.lose(Loss::Outage { up_to, capacity: 150 }, seconds(begins), seconds(length));
    }
    let last = world.run(minutes(30)).last().unwrap();
    assert_eq!((last, world.warns()), (replicas, warns));
}

#[test]
fn r2_summary_of_crashed_pods_has_one_finding() {
    let mut world = ten_pods(Supplier::Pods, 300, true);
    world.lose(CrashLoop(8), seconds(0), minutes(10));
    world.run(seconds(30)).for_each(drop);
    for _ in 0..20 {
        world.run(INTERVAL).for_each(drop);
        assert_eq!(world.summary.matches(", because ").count(), 1, "{}", world.summary);
    }
}

#[test]
fn r10_pods_that_never_have_a_series_do_not_stop_the_window() {
    let setup = Setup {
        busy_pods: Some(4),
        ..ten_pods(Supplier::PerPod, 300, true).setup
    };
    let mut world = Monitored::new(&setup, 10, minutes(15), true);
    world.needed = 4;
    world.run(minutes(6)).for_each(drop);
    world.needed = 1;
    assert!(world.run(minutes(8)).last() < Some(10));
}

/// Each restart resumes the pods' series, so the range is never full.
#[test]
fn r2_pods_that_keep_restarting_warn_within_three_minutes() {
    let mut world = ten_pods(Supplier::Pods, 300, true);
    for minute in 0..10 {
        world.lose(CrashLoop(8), minutes(minute), seconds(30));
        world.lose(Unready(8), minutes(minute) + seconds(30), seconds(30));
    }
    world.run(seconds(165)).for_each(drop);
    for _ in 0..24 {
        assert_eq!(world.run(seconds(15)).last(), Some(10));
        assert!(world.warns());
    }
}

/// The limit of the lock: if no other pod takes over the load of an unready one, the Ready pods can look like too many.
#[test]
fn r2_load_that_is_tied_to_unready_pods_is_protected_only_near_the_target_value() {
    for (needed, is_protected) in [(10, true), (9, true), (8, false), (5, false)] {
        let mut world = ten_pods(Supplier::Pods, 300, true);
        world.needed = needed;
        world.lose(Unready(3), seconds(0), minutes(10));
        let lowest = world.run(minutes(7)).min().unwrap();
        assert_eq!(lowest >= 10, is_protected, "{needed} needed, {lowest} replicas");
    }
}

/// Returns a setup with pushed series, from the seconds of its scrape interval, its range and its window.
fn pushed(supplier: Supplier, scrape: i64, range: Option<i64>, window: i64) -> Setup {
    Setup {
        scrape: seconds(scrape),
        range: range.map(seconds),
        window: seconds(window),
        is_pushed: true,
        is_staggered: true,
        ..Setup::supplied_by(supplier)
    }
}

/// Losses that the generator finds only now and then.
#[rstest]
#[case::one_sample_between_two_gaps(
    pushed(Supplier::Pods, 15, Some(120), 60), &[(Unscraped(8), 75, 3), (Unscraped(5), 33, 16)], 4
)]
#[case::two_gaps_with_per_pod(
    pushed(Supplier::PerPod, 15, Some(300), 60), &[(Unscraped(5), 96, 16), (Unscraped(5), 30, 30)], 4
)]
#[case::samples_stop_under_the_lock(
    pushed(Supplier::Pods, 30, Some(120), 300),
    &[(Unscraped(8), 25, 22), (Unready(8), 133, 12), (Unready(2), 84, 3), (Unscraped(8), 32, 16)],
    10
)]
#[case::series_expire_under_the_lock(
    pushed(Supplier::Pods, 60, None, 60), &[(Unready(2), 32, 2), (Unscraped(5), 75, 8), (Unscraped(5), 30, 27)], 8
)]
#[case::late_samples_show_two_losses(
    Setup { delay: seconds(72), is_pushed: false, ..pushed(Supplier::Pods, 60, None, 300) },
    &[(Unscraped(2), 97, 27), (Unready(5), 57, 0), (Down(8), 29, 14)],
    10
)]
#[case::series_of_a_gauge_return_one_by_one(
    Setup { delay: seconds(72), ..pushed(Supplier::Exporters(3), 60, None, 60) }, &[(AllSamplesStop, 192, 2)], 6
)]
#[case::late_rates_show_two_losses(
    Setup { delay: seconds(243), is_pushed: false, is_staggered: false, ..pushed(Supplier::Pods, 15, Some(300), 60) },
    &[(Unscraped(8), 232, 13), (Unready(2), 138, 3)],
    10
)]
#[case::late_gauges_show_two_losses(
    Setup { delay: seconds(243), is_staggered: false, ..pushed(Supplier::Pods, 15, None, 60) },
    &[(Unready(1), 210, 11), (Unscraped(5), 101, 32), (Unready(2), 221, 23)],
    7
)]
fn r2_lost_samples_keep_the_replicas(#[case] setup: Setup, #[case] losses: &[(Loss, i32, i32)], #[case] needed: u32) {
    keeps_replicas(&setup, losses, needed).unwrap();
}
