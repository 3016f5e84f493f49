//! Tests of the periods of schedules (R32). `decide/tests/planned.rs` tests their effect on decisions.

use jiff::civil::Weekday::{Friday, Monday, Saturday, Sunday, Thursday, Tuesday, Wednesday};
use proptest::prelude::*;
use rstest::rstest;

use super::*;

const WORKDAYS: [Weekday; 5] = [Monday, Tuesday, Wednesday, Thursday, Friday];

fn weekly(days: &[Weekday], from: &str, until: &str, except: &[&str]) -> Periods {
    Periods::Weekly {
        days: days.to_vec(),
        from: from.parse().unwrap(),
        until: until.parse().unwrap(),
        except: except.iter().map(|date| date.parse().unwrap()).collect(),
    }
}

fn in_berlin(list: Vec<Schedule>, lead_minutes: i64) -> Schedules {
    let zone = TimeZone::get("Europe/Berlin").unwrap();
    Schedules::new(zone, list, SignedDuration::from_mins(lead_minutes))
}

fn bounded(min: Option<u32>, max: Option<u32>, periods: Periods) -> Schedule {
    Schedule::new("any", min.map(Replicas::new), max.map(Replicas::new), periods)
}

fn time(text: &str) -> Timestamp {
    text.parse().unwrap()
}

#[rstest]
#[case::before("2027-03-05T07:59:59+01:00", false, "2027-03-05T08:00+01:00")]
#[case::at_the_start("2027-03-05T08:00+01:00", true, "2027-03-05T18:00+01:00")]
#[case::weekend_and_excepted_monday("2027-03-05T18:00+01:00", false, "2027-03-09T08:00+01:00")]
#[case::into_summer_time("2027-03-27T12:00+01:00", false, "2027-03-29T08:00+02:00")]
fn r32_weekly_schedule_follows_local_time_days_and_exceptions(
    #[case] now: &str,
    #[case] is_active: bool,
    #[case] changes_at: &str,
) {
    let office = bounded(Some(5), None, weekly(&WORKDAYS, "08:00", "18:00", &["2027-03-08"]));
    let scheduled = in_berlin(vec![office], 0).at(time(now));
    assert_eq!(scheduled.minimum().is_some(), is_active);
    assert_eq!(scheduled.changes_at(), Some(time(changes_at)));
}

#[rstest]
#[case::overnight(Friday, "22:00", "06:00", "2027-03-05T22:00+01:00", "2027-03-06T06:00+01:00")]
#[case::whole_day(Saturday, "00:00", "00:00", "2027-03-06T00:00+01:00", "2027-03-07T00:00+01:00")]
#[case::skipped_start(Sunday, "02:30", "04:00", "2027-03-28T01:30+01:00", "2027-03-28T04:00+02:00")]
#[case::skipped_end(Sunday, "01:00", "02:30", "2027-03-28T01:00+01:00", "2027-03-28T03:30+02:00")]
#[case::repeated_hour(Sunday, "02:15", "02:45", "2027-10-31T02:15+02:00", "2027-10-31T02:45+01:00")]
fn r32_period_belongs_to_its_first_day_and_is_never_shortened_by_daylight_saving(
    #[case] day: Weekday,
    #[case] from: &str,
    #[case] until: &str,
    #[case] start: &str,
    #[case] end: &str,
) {
    let schedules = in_berlin(vec![bounded(Some(5), None, weekly(&[day], from, until, &[]))], 0);
    let last_second = time(end) - SignedDuration::from_secs(1);
    let active = schedules.at(last_second).active.remove(0);
    assert_eq!((active.from, active.until), (time(start), time(end)));
}

#[test]
fn r32_lead_starts_a_minimum_early_but_not_a_maximum() {
    let both = bounded(Some(5), Some(8), weekly(&WORKDAYS, "08:00", "18:00", &[]));
    let scheduled = in_berlin(vec![both], 5).at(time("2027-03-05T07:55+01:00"));
    assert!(scheduled.minimum().is_some() && scheduled.maximum().is_none());
    assert_eq!(scheduled.changes_at(), Some(time("2027-03-05T08:00+01:00")));
}

#[test]
fn r32_past_event_is_neither_active_nor_next() {
    let (from, until) = (time("2027-03-01T09:00Z"), time("2027-03-02T00:00Z"));
    let schedules = in_berlin(vec![bounded(Some(5), None, Periods::Once { from, until })], 0);
    assert_eq!(schedules.at(from).active.len(), 1);
    assert_eq!(schedules.at(until), Scheduled::default());
}

#[rstest]
#[case::largest_minimum(&[(Some(4), None), (Some(6), None)], (6, 10))]
#[case::smallest_maximum(&[(None, Some(5)), (None, Some(8))], (3, 5))]
#[case::maximum_overrides_min_replicas(&[(None, Some(2))], (2, 2))]
#[case::minimum_overrides_a_maximum(&[(None, Some(0)), (Some(6), None)], (6, 6))]
#[case::minimum_below_min_replicas(&[(Some(1), None)], (3, 10))]
#[case::max_replicas_overrides_all(&[(Some(20), Some(30))], (10, 10))]
fn r32_overlapping_schedules_follow_the_precedence(
    #[case] list: &[(Option<u32>, Option<u32>)],
    #[case] expected: (u32, u32),
) {
    let always = |(min, max): &(_, _)| bounded(*min, *max, weekly(&WORKDAYS, "00:00", "00:00", &[]));
    let scheduled = in_berlin(list.iter().map(always).collect(), 0).at(time("2027-03-05T12:00Z"));
    let (min, max) = scheduled.effective_bounds(Bounds::new(Replicas::new(3), Replicas::new(10)).unwrap());
    assert_eq!((min.get(), max.get()), expected);
}

proptest! {
    #[test]
    fn r32_active_bounds_change_only_at_the_announced_time(
        days in prop::sample::subsequence([&WORKDAYS[..], &[Saturday, Sunday]].concat(), 1..=7),
        (from, until) in (0..24_i8, 0..24_i8),
        week in prop::sample::select(vec!["2027-03-24T00:00Z", "2027-10-27T00:00Z"]),
        (minute, percent) in (0..10_080_i64, 0..100_i32),
    ) {
        let [from, until] = [from, until].map(|hour| jiff::civil::time(hour, 30, 0, 0));
        let periods = Periods::Weekly { days, from, until, except: Vec::new() };
        let schedules = in_berlin(vec![bounded(Some(2), Some(4), periods)], 10);
        let now = time(week) + SignedDuration::from_mins(minute);
        let scheduled = schedules.at(now);
        let later = now + scheduled.changes_at().unwrap().duration_since(now) * percent / 100;
        prop_assert_eq!(schedules.at(later), scheduled);
    }
}

#[test]
fn r32_messages_give_local_times_and_an_overriding_minimum() {
    let night = bounded(None, Some(0), weekly(&WORKDAYS, "22:00", "06:00", &[]));
    let backup = bounded(Some(1), None, weekly(&WORKDAYS, "23:00", "23:30", &[]));
    let only_backup = || in_berlin(vec![backup.clone()], 0);
    let all = [
        in_berlin(vec![night.clone()], 0).otherwise_one(),
        in_berlin(vec![night, backup.clone()], 0),
        only_backup().otherwise_off(),
        only_backup().otherwise_one(),
        in_berlin(Vec::new(), 0).otherwise_off(),
    ];
    let active = all
        .iter()
        .flat_map(|schedules| schedules.at(time("2027-03-05T22:59+01:00")).active);
    let messages: Vec<_> = active.map(|bound| crate::explain::schedule(&bound)).collect();
    insta::assert_snapshot!(messages.join("\n"));
}
