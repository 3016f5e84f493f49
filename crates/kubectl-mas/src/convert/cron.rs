//! Parses a KEDA `cron` trigger, and converts it to a query where `schedules` cannot replace it. PromQL knows only UTC,
//! so the query widens each period to cover both standard time and daylight saving time in the trigger's time zone.

use anyhow::{Context, Result, bail, ensure};
use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp};

pub(super) const DAY: i32 = 86_400;
const WEEK: i32 = 7 * DAY;
const DAYS: [&str; 7] = ["sun", "mon", "tue", "wed", "thu", "fri", "sat"];

/// The offset of the first Sunday after the Unix epoch, which was a Thursday.
const FIRST_SUNDAY: i32 = 3 * DAY;

/// The time after which a trigger repeats.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Cycle {
    /// A week from Sunday.
    Week,
    /// A month of 31 days. With `ends_with_last`, its last day stands for that of any month.
    Month { ends_with_last: bool },
}

impl Cycle {
    pub(super) const fn seconds(self) -> i32 {
        match self {
            Self::Week => WEEK,
            Self::Month { .. } => 31 * DAY,
        }
    }
}

/// The times at which a trigger is active.
#[derive(Debug)]
pub(super) struct Periods {
    pub(super) cycle: Cycle,
    /// The start of each period in seconds since the start of the cycle, and its length.
    pub(super) list: Vec<(i32, i32)>,
}

impl Periods {
    /// Parses the two cron schedules of a trigger. As in KEDA, a period lasts from the latest start until each end.
    /// [Whole days](is_whole_days) last until the next end instead.
    pub(super) fn new([start, end]: [&str; 2]) -> Result<Self> {
        let of_month = [start, end].map(|schedule| schedule.split_whitespace().nth(2).unwrap_or("*"));
        let cycle = match of_month {
            ["*" | "?", "*" | "?"] => Cycle::Week,
            _ => Cycle::Month {
                ends_with_last: of_month.iter().any(|days| days.contains(['L', 'l'])),
            },
        };
        let (starts, ends) = (moments(start, cycle)?, moments(end, cycle)?);
        let between = |start: &i32, end: &i32| (end - start).rem_euclid(cycle.seconds());
        let until_end = |end: &i32| {
            let length = starts.iter().map(|start| between(start, end)).min().unwrap_or_default();
            (end - length, length)
        };
        let from_start = |start: &i32| {
            let length = ends.iter().map(|end| between(start, end)).min().unwrap_or_default();
            (*start, length.max(DAY))
        };
        let list = if is_whole_days(start) {
            starts.iter().map(from_start).collect()
        } else {
            ends.iter().map(until_end).collect()
        };
        Ok(Self { cycle, list })
    }
}

/// Returns how the periods of a trigger differ from KEDA's, if they do.
pub(super) fn difference([start, end]: [&str; 2]) -> Option<&'static str> {
    let [from, until] = [start, end].map(|schedule| schedule.split_whitespace().nth(2).unwrap_or_default());
    let varies = |days: &str| ["29", "30", "31", "L", "l"].iter().any(|day| days.contains(day));
    if is_whole_days(start) {
        Some("they became whole days, although KEDA is not active while a start matches every minute")
    } else if is_whole_days(end) {
        Some("they stop when the day of the end begins, although KEDA stays active through that day")
    } else if from != until && (varies(from) || varies(until)) {
        Some("they are exact only in months of 31 days")
    } else {
        None
    }
}

/// Returns whether a cron schedule matches every minute of its days.
fn is_whole_days(schedule: &str) -> bool {
    schedule.split_whitespace().take(2).eq(["*", "*"])
}

/// Returns the query and a note that explains it. The query returns `replicas` during the trigger's periods, and 0
/// otherwise.
pub(super) fn query(replicas: u32, [start, end]: [&str; 2], zone: &str) -> Result<(String, String)> {
    let (west, east) = offsets(zone)?;
    let periods = Periods::new([start, end])?;
    ensure!(
        periods.cycle == Cycle::Week,
        "only a schedule can express days of the month: give all cron triggers one time zone, or use --keep-keda"
    );
    let query = format!("{replicas} * ({})", is_open(&periods.list, (west, east)));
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

/// Builds a PromQL expression that is 1 during the periods of a week, and 0 otherwise.
fn is_open(periods: &[(i32, i32)], (west, east): (i32, i32)) -> String {
    let is_daily = periods.len() == 7 && periods.iter().all(|(_, length)| *length == periods[0].1);
    let (periods, cycle) = if is_daily {
        (&periods[..1], DAY)
    } else {
        (periods, WEEK)
    };
    let window = |(start, length): &(i32, i32)| {
        let first = (FIRST_SUNDAY + start - east).rem_euclid(cycle);
        format!("(time() - {first}) % {cycle} < bool {}", length + east - west)
    };
    let windows: Vec<String> = periods.iter().map(window).collect();
    match windows.as_slice() {
        [only] => only.clone(),
        _ => format!("({}) > bool 0", windows.join(") + (")),
    }
}

/// Parses a cron schedule into the times at which it fires, in seconds since the start of the cycle. A schedule for
/// whole days fires at their start.
pub(super) fn moments(schedule: &str, cycle: Cycle) -> Result<Vec<i32>> {
    let unsupported = || {
        format!(
            "cannot convert the schedule {schedule:?}: it must have one time of day or whole days, and the trigger may \
             restrict either the days of the week or those of the month"
        )
    };
    let (minute, hour, days, all) = match (cycle, &schedule.split_whitespace().collect::<Vec<_>>()[..]) {
        (Cycle::Week, &[minute, hour, _, "*", days]) => (minute, hour, days, "0-6"),
        (Cycle::Month { .. }, &[minute, hour, days, "*", "*" | "?"]) => (minute, hour, days, "1-31"),
        _ => bail!(unsupported()),
    };
    let number = |text: &str, below| text.parse().ok().filter(|number| (0..below).contains(number));
    let (hour, minute) = if is_whole_days(schedule) {
        (0, 0)
    } else {
        number(hour, 24).zip(number(minute, 60)).with_context(unsupported)?
    };
    let day = |text: &str| match cycle {
        Cycle::Week => {
            let named = (0..).zip(DAYS).find(|(_, name)| name.eq_ignore_ascii_case(text));
            // Both 0 and 7 are Sunday.
            named.map(|(day, _)| day).or(number(text, 8))
        }
        Cycle::Month { .. } if text.eq_ignore_ascii_case("L") => Some(30),
        Cycle::Month { .. } => number(text, 32).filter(|day| *day > 0).map(|day| day - 1),
    };
    let mut moments = Vec::new();
    for range in days.replace(['*', '?'], all).split(',') {
        let (first, last) = range.split_once('-').unwrap_or((range, range));
        let (first, last) = day(first)
            .zip(day(last))
            .filter(|(first, last)| first <= last)
            .with_context(unsupported)?;
        moments.extend((first..=last).map(|day| day * DAY % cycle.seconds() + hour * 3_600 + minute * 60));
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
        assert_eq!(is_open(&Periods::new([start, end]).unwrap().list, offsets), expected);
    }

    #[rstest]
    #[case("0 8 * * 1-5", "0 18 * * 1-5", false)]
    #[case("0 8 L * *", "0 18 L * *", false)]
    #[case("0 8 * * 1-5", "* * * * 6", true)]
    #[case("0 0 28 * *", "0 0 L * *", true)]
    fn periods_that_differ_from_kedas_are_recognized(#[case] start: &str, #[case] end: &str, #[case] differs: bool) {
        assert_eq!(difference([start, end]).is_some(), differs);
    }

    #[test]
    fn unsupported_schedules_are_rejected() {
        for schedule in [
            "*/5 7 * * *",
            "0 7 1 * 1",
            "0 7 0 * *",
            "0 7 1 1 *",
            "* 7 * * *",
            "0 24 * * *",
            "0 7 * * 5-1",
            "0 7 * * */2",
            "@daily",
            "",
        ] {
            assert!(Periods::new([schedule, "0 9 * * *"]).is_err(), "{schedule}");
        }
    }
}
