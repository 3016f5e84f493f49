//! Tests of the forecast on made-up days (R33). `make bench OF=forecast` measures it on real load.

use proptest::prelude::*;
use rstest::rstest;

use super::*;
use crate::per_pod::WarmUp;
use crate::{Evidence, Seconds, TargetKind, WhenMissing, WhenNan, explain};

const MINUTE: SignedDuration = SignedDuration::from_mins(1);

fn time(text: &str) -> Timestamp {
    text.parse().unwrap()
}

fn metric() -> MetricPolicy {
    MetricPolicy {
        name: "load".to_owned(),
        target: Some(Target::new("load", TargetKind::AverageValue, Quantity::from_units(100)).unwrap()),
        when_missing: WhenMissing::Hold,
        when_nan: WhenNan::Hold,
        look_back: Seconds::new(60),
        warm_up: WarmUp::Sample,
    }
}

fn horizon(zone: &str) -> Horizon {
    Horizon::new(5 * MINUTE, MINUTE, TimeZone::get(zone).unwrap())
}

fn reading(value: Option<f64>) -> Reading {
    match value.and_then(Quantity::from_f64) {
        Some(value) => Reading::Fresh {
            value,
            evidence: Evidence::Probed,
        },
        None => Reading::Missing { source_proven: true },
    }
}

fn learned(metric: &MetricPolicy, zone: &str, load: impl Fn(Timestamp) -> Option<f64>, now: Timestamp) -> Forecaster {
    let (first, last) = horizon(zone).history_period(now);
    let times = std::iter::successors(Some(first), |time| Some(*time + MINUTE)).take_while(|time| *time <= last);
    let history = Minutes::new(metric, (first, last), times.filter_map(|at| Some((at, load(at)?))));
    Forecaster::learn(&horizon(zone), &history, now)
}

fn forecast(load: impl Fn(Timestamp) -> Option<f64>, now: &str) -> Result<Forecast, NoForecast> {
    let now = time(now);
    learned(&metric(), "UTC", &load, now).forecast(&metric(), &reading(load(now)), now)
}

fn total(forecast: Result<Forecast, NoForecast>) -> String {
    forecast.unwrap().total().to_string()
}

/// Returns 400 from 09:00 to 17:00 in the time zone, and 100 otherwise.
fn office(zone: &str) -> impl Fn(Timestamp) -> Option<f64> {
    let zone = TimeZone::get(zone).unwrap();
    move |at| {
        Some(if (9..17).contains(&zone.to_datetime(at).hour()) {
            400.0
        } else {
            100.0
        })
    }
}

#[rstest]
#[case::before_the_lead("08:52:59", "100")]
#[case::seven_minutes_ahead("08:53:00", "400")]
#[case::during_the_day("12:00:00", "400")]
#[case::not_lowered_before_the_fall("16:59:00", "400")]
#[case::after_the_fall("17:00:00", "100")]
fn r33_forecast_rises_by_the_lead_before_a_daily_step(#[case] now: &str, #[case] expected: &str) {
    assert_eq!(total(forecast(office("UTC"), &format!("2027-03-10T{now}Z"))), expected);
}

#[rstest]
#[case(1, "100")]
#[case(2, "400")]
fn r33_rise_counts_only_if_two_of_seven_days_had_it(#[case] days: i8, #[case] expected: &str) {
    let load = |at: Timestamp| {
        let has_step = at.to_zoned(TimeZone::UTC).day() >= 10 - days;
        office("UTC")(at).map(|load| if has_step { load } else { 100.0 })
    };
    assert_eq!(total(forecast(load, "2027-03-10T08:55:00Z")), expected);
}

/// The office is closed on weekends, and from `first_day_off` until Friday, March 12. Returns the days of the next week
/// whose rise is missed.
#[rstest]
#[case::three_days_off(10, &[])]
#[case::a_week_off(8, &[15, 16])]
fn r33_morning_rise_is_foreseen_after_days_off(#[case] first_day_off: i8, #[case] expected: &[i8]) {
    let load = |at: Timestamp| {
        let day = at.to_zoned(TimeZone::UTC).day();
        let is_closed = [6, 7].contains(&day) || (first_day_off..=14).contains(&day);
        office("UTC")(at).map(|load| if is_closed { 100.0 } else { load })
    };
    let is_missed = |day: &i8| total(forecast(load, &format!("2027-03-{day}T08:55:00Z"))) != "400";
    assert_eq!((15..=19).filter(is_missed).collect::<Vec<_>>(), expected);
}

#[rstest]
#[case::spring("2027-03-29T08:55:00+02:00")]
#[case::autumn("2027-11-01T08:55:00+01:00")]
fn r33_earlier_days_are_compared_in_local_time_across_daylight_saving(#[case] now: &str) {
    let (now, load) = (time(now), office("Europe/Berlin"));
    let in_zone = |zone| learned(&metric(), zone, &load, now).forecast(&metric(), &reading(Some(100.0)), now);
    assert_eq!(in_zone("Europe/Berlin").unwrap().days, 7);
    assert_eq!([in_zone("Europe/Berlin"), in_zone("UTC")].map(total), ["400", "100"]);
}

#[test]
fn r33_days_without_data_are_left_out_and_two_days_are_enough() {
    let since = |first: &str| {
        let first = time(first);
        forecast(|at| office("UTC")(at).filter(|_| at >= first), "2027-03-10T08:55:00Z")
    };
    assert_eq!(since("2027-03-09T00:00:00Z"), Err(NoForecast::TooFewDays));
    insta::assert_snapshot!(explain::forecast(&since("2027-03-08T00:00:00Z").unwrap()));
}

#[test]
fn r33_missing_samples_count_as_zero_load_only_with_when_missing_zero() {
    let (now, load) = (time("2027-03-10T08:55:00Z"), |at| {
        office("UTC")(at).filter(|load| *load > 100.0)
    });
    let with = |when_missing| {
        let metric = MetricPolicy {
            when_missing,
            ..metric()
        };
        learned(&metric, "UTC", load, now).forecast(&metric, &reading(None), now)
    };
    assert_eq!(total(with(WhenMissing::Zero)), "400");
    assert_eq!(with(WhenMissing::Hold), Err(NoForecast::TooFewDays));
}

#[test]
fn r33_margin_is_the_median_error_so_one_spike_does_not_raise_it() {
    let spike = time("2027-03-10T11:00:00Z");
    let spiked = forecast(
        |at| Some(if at == spike { 9_000.0 } else { 100.0 }),
        "2027-03-10T12:00:00Z",
    );
    assert_eq!(total(spiked), "100");
    let today = time("2027-03-10T00:00:00Z");
    let is_high = |at| at >= today && minute_of(at) % 5 == 2;
    let noisy = forecast(
        |at| Some(if is_high(at) { 150.0 } else { 100.0 }),
        "2027-03-10T12:00:00Z",
    );
    assert_eq!(noisy.unwrap().margin, Quantity::from_units(40));
}

#[test]
fn r33_exact_multiple_of_a_fractional_target_value_is_not_rounded_up() {
    let forecast = forecast(|_| Some(0.4), "2027-03-10T12:00:00Z").unwrap();
    assert_eq!(forecast.total(), Quantity::from_millis(400));
}

#[test]
fn r33_forecaster_needs_recent_values_and_expires() {
    let start = time("2027-03-10T00:00:00Z");
    let mut forecaster = learned(&metric(), "UTC", office("UTC"), start);
    let mut after = |time, value| forecaster.forecast(&metric(), &reading(value), start + time).map(drop);
    assert_eq!(after(14 * MINUTE, None), Ok(()));
    assert_eq!(after(15 * MINUTE, None), Err(NoForecast::NoRecentValue));
    assert_eq!(after(LIFETIME, Some(100.0)), Ok(()));
    assert_eq!(after(LIFETIME + MINUTE, Some(100.0)), Err(NoForecast::Expired));
}

/// Returns the forecast after each reading. Each group of readings has its own minute, and follows a load of 600.
fn after_readings(readings: &[&[Reading]]) -> Vec<String> {
    let start = time("2027-03-10T12:00:00Z");
    let mut forecaster = learned(&metric(), "UTC", |_| Some(600.0), start);
    let mut totals = Vec::new();
    for (minute, readings) in (1..).zip(readings) {
        for reading in *readings {
            totals.push(total(forecaster.forecast(&metric(), reading, start + minute * MINUTE)));
        }
    }
    totals
}

fn fresh(value: i64, evidence: Evidence) -> Reading {
    let value = Quantity::from_units(value);
    Reading::Fresh { value, evidence }
}

#[test]
fn r2a_corrected_reading_replaces_the_minutes_that_counted_load_twice() {
    let living = Quantity::from_units(600);
    let doubled = || fresh(900, Evidence::Unprobed);
    let corrected = fresh(900, Evidence::Lingering { living });
    let totals = after_readings(&[&[doubled()], &[doubled(), corrected, doubled()]]);
    assert_eq!(totals, ["900", "900", "600", "600"]);
}

#[test]
fn r33_minute_takes_its_first_probed_reading() {
    let readings = [
        (700, Evidence::Unprobed),
        (900, Evidence::Probed),
        (990, Evidence::Probed),
    ];
    let readings = readings.map(|(value, evidence)| fresh(value, evidence));
    assert_eq!(after_readings(&[&readings]), ["700", "900", "900"]);
}

#[test]
fn r1_stale_reading_leaves_no_value_in_the_forecast() {
    let stale = Reading::Stale {
        age: 9 * MINUTE,
        limit: MINUTE,
    };
    assert_eq!(
        after_readings(&[&[fresh(900, Evidence::Unprobed), stale]]),
        ["900", "600"]
    );
}

#[test]
fn r2_partial_reading_raises_the_forecast_but_lowers_it_only_after_15_minutes() {
    let partial = |value| Reading::Partial {
        value: Quantity::from_units(value),
        warning: None,
    };
    assert_eq!(after_readings(&[&[partial(900)]]), ["900"]);
    let low = [partial(300)];
    assert_eq!(after_readings(&[low.as_slice(); 15])[13..], ["600", "300"]);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(16))]

    #[test]
    fn r33_restart_does_not_change_the_forecast(
        values in prop::collection::vec(prop::option::weighted(0.9, -10.0..1e6_f64), 97),
        minutes in 1..600_i32,
    ) {
        let start = time("2027-03-28T00:00:00Z");
        let load = |at| values[usize::try_from(minute_of(at) % 97).unwrap()].map(f64::round);
        let mut running = learned(&metric(), "Europe/Berlin", load, start);
        let step = |minute| running.forecast(&metric(), &reading(load(start + minute * MINUTE)), start + minute * MINUTE);
        let last = (1..=minutes).map(step).last().unwrap();
        let now = start + minutes * MINUTE;
        let restarted = learned(&metric(), "Europe/Berlin", load, now).forecast(&metric(), &reading(load(now)), now);
        prop_assert_eq!(last, restarted);
    }
}
