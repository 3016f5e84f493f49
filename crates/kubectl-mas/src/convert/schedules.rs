//! Converts the periods of a KEDA `cron` trigger to `spec.schedules`. Unlike a query, a schedule is exact across
//! daylight saving changes.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::cron::{Cycle, DAY, Periods};

const DAYS: [&str; 7] = ["Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"];

/// Returns the schedules that set a minimum of `replicas` in exactly these periods.
pub(super) fn minimums(periods: &Periods, name: &str, replicas: u32) -> Vec<Value> {
    let schedule = |((times, days), number): (([i32; 2], Vec<i32>), u32)| {
        let [from, until] = times.map(|second| format!("{:02}:{:02}", second / 3_600, second / 60 % 60));
        let name = if number == 1 {
            name.to_owned()
        } else {
            format!("{name}.{number}")
        };
        let days = day_names(days, periods.cycle);
        json!({"name": name, "minReplicas": replicas, "days": days, "from": from, "until": until})
    };
    days_by_times(periods).into_iter().zip(1..).map(schedule).collect()
}

/// Merges the periods, and splits them into parts of at most one day, as schedules need. Returns the days on which the
/// parts start, by their times of day.
fn days_by_times(Periods { cycle, list }: &Periods) -> BTreeMap<[i32; 2], Vec<i32>> {
    let whole = cycle.seconds();
    let applies = |second: i32| {
        list.iter()
            .any(|(start, length)| (second - start).rem_euclid(whole) < *length)
    };
    let is_always = list.iter().all(|(start, length)| applies(start + length));
    let mut starts: Vec<i32> = list.iter().map(|(start, _)| start.rem_euclid(whole)).collect();
    starts.retain(|start| !applies(start - 60));
    if is_always {
        starts.push(0);
    }
    starts.sort_unstable();
    starts.dedup();
    let mut days = BTreeMap::<[i32; 2], Vec<i32>>::new();
    for start in starts {
        let end = (start..start + whole).step_by(60).find(|second| !applies(*second));
        let (mut from, end) = (start, end.unwrap_or(start + whole));
        while from < end {
            let longest = match cycle {
                Cycle::Week => DAY,
                // End at midnight, because the day that follows depends on the length of the month.
                Cycle::Month { .. } => DAY - from % DAY,
            };
            let until = end.min(from + longest);
            days.entry([from % DAY, until % DAY])
                .or_default()
                .push(from % whole / DAY);
            from = until;
        }
    }
    days
}

/// Returns the value of a schedule's `days`, or `None` for every day.
fn day_names(mut days: Vec<i32>, cycle: Cycle) -> Option<Vec<String>> {
    if (0..cycle.seconds() / DAY).all(|day| days.contains(&day)) {
        return None;
    }
    let Cycle::Month { ends_with_last } = cycle else {
        let named = (0..).zip(DAYS).filter(|(day, _)| days.contains(day));
        return Some(named.map(|(_, name)| name.to_owned()).collect());
    };
    let name = |index: &i32| match index + 1 {
        31 if ends_with_last => "Last".to_owned(),
        day @ (1 | 21 | 31) => format!("{day}st"),
        day @ (2 | 22) => format!("{day}nd"),
        day @ (3 | 23) => format!("{day}rd"),
        day => format!("{day}th"),
    };
    let range = |run: &[i32]| match run {
        [first, .., last] => format!("{}-{}", name(first), name(last)),
        _ => name(&run[0]),
    };
    days.sort_unstable();
    Some(days.chunk_by(|day, next| day + 1 == *next).map(range).collect())
}

#[cfg(test)]
mod tests {
    use autoscaler_api::convert::Calendar;
    use jiff::{SignedDuration, Timestamp};
    use rstest::rstest;

    use super::*;
    use crate::convert::{clean, cron};

    /// KEDA's rule is that a `cron` trigger is active while its next end comes before its next start. August 2027 begins
    /// on a Sunday and has 31 days, so it starts both cycles.
    #[rstest]
    #[case::workdays("0 8 * * 1-5", "0 18 * * 1-5", 1)]
    #[case::overnight("30 22 * * 5,6", "0 6 * * 0,6", 1)]
    #[case::whole_week("0 8 * * 1", "0 18 * * 5", 2)]
    #[case::open_all_weekend("0 8 * * 1-5", "0 18 * * *", 2)]
    #[case::sunday_as_seven("0 0 * * 6", "0 12 * * 7", 2)]
    #[case::twice_a_month("0 8 1,15 * *", "0 18 1,15 * *", 1)]
    #[case::month_end("0 22 27 * *", "30 6 2 * *", 3)]
    fn schedules_are_active_exactly_while_the_cron_trigger_is(
        #[case] start: &str,
        #[case] end: &str,
        #[case] count: usize,
    ) {
        let periods = Periods::new([start, end]).unwrap();
        let schedules = minimums(&periods, "on", 3);
        assert_eq!(schedules.len(), count, "{schedules:?}");
        let target = json!({"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"});
        let mut spec = json!({"scaleTargetRef": target, "minReplicas": 0, "maxReplicas": 9, "timeZone": "UTC", "schedules": schedules});
        clean(&mut spec);
        let calendar = Calendar::new(&serde_json::from_value(spec).unwrap());
        let (first, whole) = (
            "2027-08-01T00:00:00Z".parse::<Timestamp>().unwrap(),
            periods.cycle.seconds(),
        );
        for second in (0..whole).step_by(1_800) {
            let next = |cron| {
                let moments = cron::moments(cron, periods.cycle).unwrap();
                moments.iter().map(|at| (at - second - 1).rem_euclid(whole)).min()
            };
            let scheduled = calendar.schedules.at(first + SignedDuration::from_secs(second.into()));
            assert_eq!(scheduled.minimum().is_some(), next(end) < next(start), "{second}");
            assert_eq!(scheduled.is_off(), next(end) > next(start), "{second}");
        }
    }

    #[rstest]
    #[case::whole_days("* * * * 1-5", "* * * * 6", json!([[["Mon", "Tue", "Wed", "Thu", "Fri"], "00:00", "00:00"]]))]
    #[case::always("* * * * *", "59 23 * * *", json!([[null, "00:00", "00:00"]]))]
    #[case::sunday("0 0 * * 7", "0 6 * * 7", json!([[["Sun"], "00:00", "06:00"]]))]
    #[case::last_day("0 8 L * *", "0 18 L * *", json!([[["Last"], "08:00", "18:00"]]))]
    #[case::over_the_month_end("0 0 28 * *", "0 0 3 * *", json!([[["1st-2nd", "28th-31st"], "00:00", "00:00"]]))]
    fn cron_days_become_the_days_of_a_schedule(#[case] start: &str, #[case] end: &str, #[case] expected: Value) {
        let schedules = minimums(&Periods::new([start, end]).unwrap(), "on", 3);
        let times = schedules.iter().map(|it| json!([it["days"], it["from"], it["until"]]));
        assert_eq!(times.collect::<Value>(), expected);
    }
}
