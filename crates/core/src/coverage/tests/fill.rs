//! Tests of the check that samples fill the query's range.

use super::*;

#[test]
fn r2_reading_is_partial_if_no_series_existed_one_lookback_ago() {
    let young = partial(PartialCause::YoungSeries { look_back: MINUTE });
    assert_eq!(judged(Coverage { old: 0, ..whole() }, &expected()), young);
}

#[test]
fn r2_new_series_of_an_instant_selector_is_fresh_at_once() {
    let coverage = Coverage {
        before: 0,
        old: 0,
        over: None,
        fill: Fill::NotAsked,
        ..whole()
    };
    assert_eq!(judged(coverage, &expected()), fresh(Evidence::Probed));
}

#[test]
fn r2_reading_is_partial_if_its_series_are_newer_than_the_configured_lookback() {
    let coverage = Coverage {
        before: 0,
        old: 0,
        over: Some(MINUTE * 5),
        fill: Fill::NotAsked,
        ..whole()
    };
    let young = partial(PartialCause::YoungSeries { look_back: MINUTE * 5 });
    assert_eq!(judged(coverage, &expected()), young);
}

#[test]
fn r2_reading_is_partial_if_its_range_lacks_several_samples_and_over_10_percent() {
    let table = [
        (4, 4, true),
        (3, 4, true),
        (2, 4, false),
        (1, 2, true),
        (2, 3, true),
        (1, 3, false),
        (19, 20, true),
        (18, 20, true),
        (17, 20, false),
        (270, 300, true),
        (269, 300, false),
    ];
    for (now, lately, filled) in table {
        let reading = judged(
            Coverage {
                fill: Fill::Samples { now, lately },
                ..whole()
            },
            &expected(),
        );
        assert_eq!(reading == fresh(Evidence::Probed), filled, "{now} of {lately}");
    }
}

/// Without the sample count, the value might be too low. So the reading can scale the target up, but not down.
#[test]
fn r2_reading_is_partial_if_the_sample_count_is_unknown() {
    let class = FailureClass::Timeout;
    let coverage = Coverage {
        fill: Fill::Unknown(class),
        ..whole()
    };
    assert_eq!(
        judged(coverage, &expected()),
        partial(PartialCause::UnknownFill { class })
    );
}

/// A five-minute-old series fills a one-minute range, even if the query has a longer range elsewhere.
#[test]
fn r2_each_selector_is_checked_against_its_own_lookback() {
    let newer = |old, over| Coverage {
        before: 0,
        old,
        over: Some(over),
        ..whole()
    };
    let hour = SignedDuration::from_hours(1);
    assert_eq!(judged(newer(10, MINUTE), &expected()), fresh(Evidence::Probed));
    let young = |look_back| partial(PartialCause::YoungSeries { look_back });
    assert_eq!(judged(newer(0, MINUTE), &expected()), young(MINUTE));
    assert_eq!(judged(newer(0, hour), &expected()), young(hour));
}

/// After a scrape outage, a sum of rates is too low until the range is full again.
#[test]
fn r2_reading_is_partial_if_over_10_percent_of_its_series_just_resumed() {
    for (back, is_whole) in [(0, true), (1, true), (2, false), (10, false)] {
        let reading = judged(Coverage { back, ..whole() }, &expected());
        let expected = if is_whole {
            fresh(Evidence::Probed)
        } else {
            partial(PartialCause::YoungSeries { look_back: MINUTE })
        };
        assert_eq!(reading, expected, "{back} of 10 series have just resumed");
    }
}

/// The probe checks `up` at the start of the range, and again a tenth of the range later. It also looks for series that
/// existed before the range.
#[test]
fn r2_probe_looks_for_a_scrape_outage_in_the_first_tenth_of_the_range() {
    let minutes = SignedDuration::from_mins;
    assert_eq!(down_as_it_began(minutes(20)), [minutes(20), minutes(18)]);
    let had: Vec<_> = had_series_before_the_range(minutes(20)).into_iter().collect();
    assert_eq!(had, [40, 80, 160, 360].map(minutes));
}
