//! The properties of the data checks, over generated worlds (R1, R2, R2a, R14, R25, R41).
//!
//! - Liveness: on healthy data the target follows its load as it does with `dataChecks: Disabled`.
//! - Safety: lost data alone causes no scale-down.
//! - A target scales to zero if and only if its series can wake it.
//! - A range that is too short for a result is named.
//!
//! `routine.rs` adds deploys, evictions and outages of the pods. The worlds here leave out what R2 cannot tell from
//! less load:
//!
//! - an exporter that stops pushing, leaves `up`, or has lost its backend without saying so;
//! - a loss while or after the store loses its past, and with it the evidence of which series existed. That
//!   includes the wait for the next scrape, if the window is no longer than a scrape interval;
//! - losses of more than five hours in all, because the evidence lasts for six;
//! - a pod that is unready only between two evaluations;
//! - a pause of the store within 15 minutes of another loss, because no earlier range shows how many samples fill one;
//! - series that resume after an outage that was longer than both ten minutes and their life before it;
//! - a loss behind a recording rule or a Pushgateway;
//! - a pod that carries more than its share, so the load is shared evenly;
//! - some pods that are unready while others are not scraped, so only one loss applies at a time.

mod day;
mod monitored;
mod outages;
mod routine;
mod workload;

use jiff::SignedDuration;
use proptest::prelude::*;
use proptest::sample::select;

use monitored::{INTERVAL, Loss, Monitored, Setup, Supplier, TICK};

const WINDOW: SignedDuration = SignedDuration::from_mins(5);

const fn seconds(seconds: i64) -> SignedDuration {
    SignedDuration::from_secs(seconds)
}

const fn minutes(minutes: i64) -> SignedDuration {
    SignedDuration::from_mins(minutes)
}

/// Generates a setup whose data is complete, and may be late.
fn tidy() -> impl Strategy<Value = Setup> {
    let suppliers = vec![
        Supplier::Pods,
        Supplier::Pods,
        Supplier::PerPod,
        Supplier::Exporters(1),
        Supplier::Exporters(3),
    ];
    // The scrape interval and the range of the rate, in seconds. A range holds at least four scrapes.
    let timings = vec![
        (15, None),
        (60, None),
        (15, Some(60)),
        (15, Some(120)),
        (15, Some(300)),
        (30, Some(120)),
        (60, Some(300)),
    ];
    let percent_late = select(vec![0, 0, 15, 40, 90]);
    (select(suppliers), select(timings), percent_late, any::<bool>()).prop_map(
        |(supplier, (scrape, range), percent_late, is_pushed)| Setup {
            scrape: seconds(scrape),
            range: range.map(seconds),
            // At the longest delay the query still has a result, and the newest sample is not stale.
            delay: seconds((range.unwrap_or(300) - 2 * scrape) * percent_late / 100),
            is_pushed,
            ..Setup::supplied_by(supplier)
        },
    )
}

/// Generates a setup with any mix of the healthy situations of R2.
fn untidy() -> impl Strategy<Value = Setup> {
    (tidy(), any::<[bool; 4]>()).prop_map(|(setup, [idle, rare, replaced, failed])| {
        let is_total = setup.supplier != Supplier::PerPod;
        Setup {
            // A pod that pushes no series looks like a broken one, which is a known limit.
            busy_pods: (idle && setup.supplier == Supplier::Pods && !setup.is_pushed).then_some(2),
            has_rare_series: rare && is_total,
            replaced_every: (replaced && is_total && setup.supplier != Supplier::Exporters(1)).then_some(minutes(8)),
            has_failed_pod: failed && matches!(setup.supplier, Supplier::Pods | Supplier::PerPod),
            ..setup
        }
    })
}

/// Returns how long after a step in load the target has the replicas that the new load needs, if that is within an
/// hour.
fn reaction(setup: &Setup, (before, after): (u32, u32), is_checked: bool) -> Option<SignedDuration> {
    let mut world = Monitored::new(setup, before, minutes(30), is_checked);
    world.run(minutes(11)).for_each(drop);
    world.needed = after;
    let is_reached = |replicas: u32| {
        if after > before {
            replicas >= after
        } else {
            replicas <= after
        }
    };
    let evaluations = world.run(minutes(60)).position(is_reached)?;
    Some(INTERVAL * i32::try_from(evaluations).unwrap())
}

/// Returns the setup of the unchecked autoscaler. A late rate reads low, so for a scale-down its samples come on time.
/// Its window is up to one scrape shorter, so that both autoscalers remove their pods at the same time after a scrape.
/// That decides how far Prometheus extrapolates the rates of those pods.
fn reference(setup: &Setup, is_scale_up: bool) -> Setup {
    let mut reference = setup.clone();
    if !is_scale_up {
        reference.window -= head_start(setup);
        reference.delay = SignedDuration::ZERO;
    }
    reference
}

/// Returns the time that rounds the delay up to whole scrape intervals.
fn head_start(setup: &Setup) -> SignedDuration {
    seconds((-setup.delay.as_secs()).rem_euclid(setup.scrape.as_secs()))
}

/// Returns how much later than the unchecked autoscaler the target may reach its new replica count.
fn allowed_wait(setup: &Setup, is_scale_up: bool) -> SignedDuration {
    // A series that has just ended looks alive for two scrapes (R2a). Counting it twice gets the unchecked autoscaler
    // there early.
    let series_end = setup.replaced_every.is_some() || setup.has_rare_series && setup.is_pushed;
    let wait = match (is_scale_up, series_end) {
        (true, true) if setup.range.is_none() => setup.delay + setup.scrape * 3,
        (true, _) => SignedDuration::ZERO,
        (false, true) => setup.delay + head_start(setup) + setup.scrape * 2 + WINDOW,
        (false, false) => setup.delay + head_start(setup) + setup.scrape * 2,
    };
    // A scale-down ends the series of the removed pods. If they were pushed, Prometheus extrapolates their rates, so the
    // total reads a few percent high for one range. That can keep the last surplus replica for another window.
    let ends_pushed_series = !is_scale_up && setup.is_pushed && setup.supplier == Supplier::Pods;
    let extrapolation = setup.range.filter(|_| ends_pushed_series).map(|range| range + WINDOW);
    // A second step waits until the late samples are newer than the first (R10).
    let awaits_samples = !is_scale_up && setup.supplier == Supplier::PerPod && !setup.delay.is_zero();
    let second_step = if awaits_samples {
        setup.delay + setup.scrape
    } else {
        SignedDuration::ZERO
    };
    wait + second_step + extrapolation.unwrap_or_default() + INTERVAL * 2
}

/// Generates a setup, and losses that leave evidence in it. Each has its length and the pause after it, in ticks.
fn lossy() -> impl Strategy<Value = (Setup, Vec<(Loss, i32, i32)>)> {
    (tidy(), select(vec![minutes(1), WINDOW]), any::<bool>()).prop_flat_map(|(setup, window, is_staggered)| {
        let setup = Setup {
            is_staggered,
            window,
            ..setup
        };
        let mut losses = vec![Loss::QueryFails, Loss::QueryWarns, Loss::AllSamplesStop];
        if window > setup.scrape {
            losses.push(Loss::StoreLosesItsPast);
        }
        for count in [1, 2, 5, 8] {
            match (setup.supplier, setup.is_pushed) {
                (Supplier::Exporters(_), false) => losses.push(Loss::Down(count)),
                // An exporter that stops pushing looks like one that has ended, which is a known limit.
                (Supplier::Exporters(_), true) => {}
                (Supplier::Pods | Supplier::Mean | Supplier::PerPod, true) => {
                    losses.extend([Loss::Unscraped(count), Loss::Unready(count)]);
                }
                (Supplier::Pods | Supplier::Mean | Supplier::PerPod, false) => {
                    losses.extend([
                        Loss::Down(count),
                        Loss::CrashLoop(count),
                        Loss::Unscraped(count),
                        Loss::Unready(count),
                    ]);
                }
            }
        }
        let length = prop_oneof![12 => 1..=36, 8 => 37..=240, 1 => 241..=3_600];
        (
            Just(setup),
            prop::collection::vec((select(losses), length, 0..=36), 1..=4),
        )
    })
}

/// Returns the lowest share of the needed replicas that a loss may leave. A rate that passes the checks may read 15 %
/// low, or lack one and a half scrapes (R2). The default window outlasts the latter. A repeated loss also leaves gaps in
/// the earlier ranges, and a window of one scrape does not outlast that.
fn least_percent(setup: &Setup, is_repeated: bool) -> u32 {
    match setup.range {
        None => 100,
        Some(_) if setup.window == WINDOW => 85,
        Some(_) if is_repeated && setup.window <= setup.scrape => 50,
        Some(range) => u32::try_from(100 - 150 * setup.scrape.as_secs() / range.as_secs())
            .unwrap()
            .min(85),
    }
}

/// Checks that the losses, each with its length and the pause after it in ticks, leave enough replicas.
fn keeps_replicas(setup: &Setup, losses: &[(Loss, i32, i32)], needed: u32) -> Result<(), String> {
    // A probe finds a resumed series only if it existed for about as long as the outage lasted.
    let total: i32 = losses.iter().map(|(_, length, _)| length).sum();
    let mut world = Monitored::new(setup, needed, minutes(20) + TICK * total * 2, true);
    let least = (needed * least_percent(setup, losses.len() > 1)).div_ceil(100);
    let mut end = minutes(6);
    for &(loss, length, pause) in losses {
        let mut length = TICK * length;
        let mut pause = TICK * pause;
        match loss {
            Loss::AllSamplesStop => {
                end += minutes(15);
                pause += minutes(15);
            }
            Loss::StoreLosesItsPast => end += setup.delay,
            Loss::Unready(_) => length = length.max(INTERVAL),
            _ => {}
        }
        if end + length > minutes(6 + 300) {
            break;
        }
        world.lose(loss, end, length);
        end += length + pause;
        if loss == Loss::StoreLosesItsPast {
            break;
        }
    }

    if world.run(end + minutes(15)).any(|replicas| replicas < least) {
        return Err(world.summary);
    }
    Ok(())
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn r2_r14_data_checks_delay_scaling_only_by_a_bounded_time_if_the_data_is_healthy(
        setup in untidy(),
        step in select(vec![(2, 6), (3, 4), (1, 7), (6, 2), (4, 3), (7, 1)]),
    ) {
        let is_scale_up = step.1 > step.0;
        if let Some(plain) = reaction(&reference(&setup, is_scale_up), step, false) {
            let due = plain + allowed_wait(&setup, is_scale_up);
            let checked = reaction(&setup, step, true);
            prop_assert!(checked.is_some_and(|checked| checked <= due), "{checked:#?}, but due after {due:#}");
        }
    }

    #[test]
    #[ignore = "slow: make test-extended"]
    fn r2_lost_data_alone_never_causes_a_scale_down(
        (setup, losses) in lossy(),
        needed in 2..=10_u32,
    ) {
        keeps_replicas(&setup, &losses, needed).map_err(TestCaseError::fail)?;
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 48, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn r25_idle_target_sleeps_only_if_its_series_can_wake_it(setup in tidy(), needed in 1..=4_u32) {
        let has_exporter = matches!(setup.supplier, Supplier::Exporters(_));
        let setup = Setup { may_sleep: setup.supplier != Supplier::PerPod, ..setup };
        let mut world = Monitored::new(&setup, needed, minutes(30), true);
        world.needed = 0;
        let idle = world.run(minutes(40)).last();
        prop_assert_eq!(idle, Some(u32::from(!has_exporter)), "{}", world.summary);
        world.needed = needed;
        prop_assert!(world.run(minutes(15)).any(|replicas| replicas > 0), "{}", world.summary);
    }

    #[test]
    fn r41_range_without_two_samples_holds_and_is_named(setup in tidy(), needed in 1..=10_u32, percent in 50..=100) {
        let range = Some(seconds(setup.scrape.as_secs() * i64::from(percent) / 100));
        let setup = Setup { range, delay: SignedDuration::ZERO, ..setup };
        let mut world = Monitored::new(&setup, needed, minutes(30), true);
        prop_assert!(world.run(minutes(8)).all(|replicas| replicas == needed), "{}", world.summary);
        prop_assert!(world.summary.contains("holds too few samples"), "{}", world.summary);
    }
}

/// Shows that the generated data losses do lower the query's result. Otherwise, the property test of lost data could
/// never fail.
#[test]
fn r2_lost_data_causes_a_scale_down_if_data_checks_are_disabled() {
    let setup = Setup::default();
    for loss in [Loss::Down(2), Loss::CrashLoop(2), Loss::Unscraped(2), Loss::Unready(2)] {
        let mut world = Monitored::new(&setup, 6, minutes(30), false);
        world.lose(loss, seconds(0), minutes(15));
        assert!(world.run(minutes(15)).min() < Some(6), "{loss:?}");
    }
}
