//! Parses a KEDA `cron` trigger, and converts it to a query where `schedules` cannot replace it. PromQL knows only UTC,
//! so the query widens each period to cover both standard time and daylight saving time in the trigger's time zone.

use anyhow::{Context, Result, bail};
use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp};

pub(super) const DAY: i32 = 86_400;
pub(super) const WEEK: i32 = 7 * DAY;
const DAYS: [&str; 7] = ["sun", "mon", "tue", "wed", "thu", "fri", "sat"];

/// The offset of the first Sunday after the Unix epoch, which was a Thursday.
const FIRST_SUNDAY: i32 = 3 * DAY;

/// Returns the query and a note that explains it. The query returns `replicas` from each time that matches the cron
/// schedule `start` until the next that matches `end`, and 0 otherwise.
pub(super) fn query(replicas: u32, [start, end]: [&str; 2], zone: &str) -> Result<(String, String)> {
    let (west, east) = offsets(zone)?;
    let query = format!(
        "{replicas} * ({})",
        is_open(&moments(start)?, &moments(end)?, (west, east))
    );
    let hours = f64::from(east - west) / 3_600.0;
    let longer = (east > west).then(|| format!(", extended by {hours} h to cover daylight saving time"));
    Ok((
        query,
        format!(
            "this query uses the clock of Prometheus: {replicas} replicas from \"{start}\" to \"{end}\" in {zone}{}",
            longer.unwrap_or_default()
        ),
    ))
}

/// Returns the periods of a trigger, each with its start in seconds since Sunday 00:00 and its length.
pub(super) fn periods([start, end]: [&str; 2]) -> Result<Vec<(i32, i32)>> {
    let starts = moments(start)?;
    let period = |end: i32| (end - length(&starts, end), length(&starts, end));
    Ok(moments(end)?.into_iter().map(period).collect())
}

/// Returns the seconds from the latest start until `end`.
fn length(starts: &[i32], end: i32) -> i32 {
    let lengths = starts.iter().map(|start| (end - start).rem_euclid(WEEK));
    lengths.min().unwrap_or_default()
}

/// Builds a PromQL expression that is 1 during a scheduled period and 0 otherwise. `starts` and `ends` are seconds
/// since Sunday 00:00.
fn is_open(starts: &[i32], ends: &[i32], (west, east): (i32, i32)) -> String {
    let period = if (starts.len(), ends.len()) == (7, 7) {
        DAY
    } else {
        WEEK
    };
    let window = |end: &i32| {
        let length = length(starts, *end);
        let first = (FIRST_SUNDAY + end - length - east).rem_euclid(period);
        format!("(time() - {first}) % {period} < bool {}", length + east - west)
    };
    let windows: Vec<String> = ends.iter().filter(|end| **end < period).map(window).collect();
    match windows.as_slice() {
        [only] => only.clone(),
        _ => format!("({}) > bool 0", windows.join(") + (")),
    }
}

/// Parses a cron schedule into the times at which it fires, in seconds since Sunday 00:00.
pub(super) fn moments(schedule: &str) -> Result<Vec<i32>> {
    let unsupported = || {
        format!(
            "cannot convert the schedule {schedule:?}: it must have a single time of day, and may restrict only the \
             days of the week"
        )
    };
    let [minute, hour, "*" | "?", "*", days] = schedule.split_whitespace().collect::<Vec<_>>()[..] else {
        bail!(unsupported());
    };
    let number = |text: &str, below| text.parse().ok().filter(|number| (0..below).contains(number));
    let (hour, minute) = number(hour, 24).zip(number(minute, 60)).with_context(unsupported)?;
    let day = |text: &str| {
        (0..)
            .zip(DAYS)
            .find(|(_, name)| name.eq_ignore_ascii_case(text))
            .map(|(day, _)| day)
            .or(number(text, 7))
    };
    let mut moments = Vec::new();
    for range in days.replace(['*', '?'], "0-6").split(',') {
        let (first, last) = range.split_once('-').unwrap_or((range, range));
        let (first, last) = day(first)
            .zip(day(last))
            .filter(|(first, last)| first <= last)
            .with_context(unsupported)?;
        moments.extend((first..=last).map(|day| day * DAY + hour * 3_600 + minute * 60));
    }
    moments.sort_unstable();
    moments.dedup();
    Ok(moments)
}

/// Returns a zone's smallest and largest UTC offset during the next year, in seconds.
fn offsets(zone: &str) -> Result<(i32, i32)> {
    let zone = TimeZone::get(zone)
        .ok()
        .with_context(|| format!("the timezone {zone:?} is unknown"))?;
    let offset = |week: i64| {
        zone.to_offset(Timestamp::now() + SignedDuration::from_hours(week * 7 * 24))
            .seconds()
    };
    Ok((0..53).map(offset).fold((i32::MAX, i32::MIN), |(west, east), offset| {
        (west.min(offset), east.max(offset))
    }))
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    #[rstest]
    #[case::every_day("0 7 * * *", "30 20 * * *", (0, 0), "(time() - 25200) % 86400 < bool 48600")]
    #[case::overnight("0 22 * * *", "0 6 * * *", (0, 0), "(time() - 79200) % 86400 < bool 28800")]
    #[case::from_five_in_summer_to_nineteen_in_winter("0 7 * * *", "0 20 * * *", (3_600, 7_200), "(time() - 18000) % 86400 < bool 50400")]
    #[case::the_weekend("0 0 * * SAT", "0 0 * * 1", (0, 0), "(time() - 172800) % 604800 < bool 172800")]
    #[case::only_fridays_end("0 8 * * *", "0 18 * * 5", (0, 0), "(time() - 115200) % 604800 < bool 36000")]
    #[case::two_days(
        "0 0 * * thu-fri", "0 1 * * 4,5", (0, 0),
        "((time() - 0) % 604800 < bool 3600) + ((time() - 86400) % 604800 < bool 3600) > bool 0"
    )]
    fn query_is_active_from_the_latest_cron_start_until_each_cron_end(
        #[case] start: &str,
        #[case] end: &str,
        #[case] offsets: (i32, i32),
        #[case] expected: &str,
    ) {
        assert_eq!(
            is_open(&moments(start).unwrap(), &moments(end).unwrap(), offsets),
            expected
        );
    }

    #[test]
    fn unsupported_schedules_are_rejected() {
        for schedule in [
            "*/5 7 * * *",
            "0 7 1 * *",
            "0 24 * * *",
            "0 7 * * 5-1",
            "0 7 * * */2",
            "@daily",
            "",
        ] {
            assert!(moments(schedule).is_err(), "{schedule}");
        }
    }
}
