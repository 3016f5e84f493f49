//! Converts the KEDA `cron` triggers of one time zone to `spec.schedules`. Unlike a query, a schedule is exact across
//! daylight saving changes.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::cron::{DAY, WEEK};

const DAYS: [&str; 7] = ["Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"];

/// The minutes of a week in which something applies, from Sunday 00:00.
#[derive(Debug, Clone)]
pub(super) struct Week(Vec<bool>);

impl Week {
    /// Creates the week from periods, each with its start in seconds since Sunday 00:00 and its length.
    pub(super) fn new(periods: &[(i32, i32)]) -> Self {
        let covers = |second: i32| {
            periods
                .iter()
                .any(|(start, length)| (second - start).rem_euclid(WEEK) < *length)
        };
        Self((0..WEEK).step_by(60).map(covers).collect())
    }

    pub(super) fn complement(&self) -> Self {
        Self(self.0.iter().map(|applies| !applies).collect())
    }

    fn applies(&self, second: i32) -> bool {
        self.0[usize::try_from(second.rem_euclid(WEEK) / 60).unwrap_or_default()]
    }

    /// Returns the schedules that set `field` to `replicas` in exactly these minutes. A period that is longer than a
    /// day is split, because the period of a schedule lasts one day at most.
    pub(super) fn schedules(&self, name: &str, field: &str, replicas: u32) -> Vec<Value> {
        let is_always = !self.0.contains(&false);
        let is_start = |second: &i32| self.applies(*second) && !self.applies(second - 60) || is_always && *second == 0;
        let mut days = BTreeMap::<[i32; 2], Vec<i32>>::new();
        for start in (0..WEEK).step_by(60).filter(is_start) {
            let end = (start..start + WEEK).step_by(60).find(|second| !self.applies(*second));
            let end = end.unwrap_or(start + WEEK);
            for from in std::iter::successors(Some(start), |from| Some(from + DAY)).take_while(|from| *from < end) {
                let times = [from % DAY, end.min(from + DAY) % DAY];
                days.entry(times).or_default().push(from % WEEK / DAY);
            }
        }
        let schedule = |((times, days), number): (([i32; 2], Vec<i32>), u32)| {
            let [from, until] = times.map(|second| format!("{:02}:{:02}", second / 3_600, second / 60 % 60));
            let names = (0..)
                .zip(DAYS)
                .filter(|(day, _)| days.contains(day))
                .map(|(_, name)| name);
            let days = (days.len() < DAYS.len()).then(|| names.collect::<Vec<_>>());
            let name = if number == 1 {
                name.to_owned()
            } else {
                format!("{name}.{number}")
            };
            json!({"name": name, field: replicas, "days": days, "from": from, "until": until})
        };
        days.into_iter().zip(1..).map(schedule).collect()
    }
}

#[cfg(test)]
mod tests {
    use autoscaler_api::convert::Calendar;
    use jiff::{SignedDuration, Timestamp};
    use rstest::rstest;

    use super::*;
    use crate::convert::{clean, cron};

    /// KEDA's rule is that a `cron` trigger is active while its next end comes before its next start.
    #[rstest]
    #[case::workdays("0 8 * * 1-5", "0 18 * * 1-5", 1)]
    #[case::overnight("30 22 * * 5,6", "0 6 * * 0,6", 1)]
    #[case::whole_week("0 8 * * 1", "0 18 * * 5", 2)]
    #[case::open_all_weekend("0 8 * * 1-5", "0 18 * * *", 2)]
    fn schedules_are_active_exactly_while_the_cron_trigger_is(
        #[case] start: &str,
        #[case] end: &str,
        #[case] count: usize,
    ) {
        let week = Week::new(&cron::periods([start, end]).unwrap());
        let on = week.schedules("on", "minReplicas", 3);
        assert_eq!(on.len(), count, "{on:?}");
        let schedules = [on, week.complement().schedules("off", "maxReplicas", 0)].concat();
        let target = json!({"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"});
        let mut spec = json!({"scaleTargetRef": target, "maxReplicas": 9, "timeZone": "UTC", "schedules": schedules});
        clean(&mut spec);
        let calendar = Calendar::new(&serde_json::from_value(spec).unwrap());
        let sunday: Timestamp = "2027-01-03T00:00:00Z".parse().unwrap();
        for second in (0..WEEK).step_by(1_800) {
            let next = |cron| {
                cron::moments(cron)
                    .unwrap()
                    .iter()
                    .map(|at| (at - second - 1).rem_euclid(WEEK))
                    .min()
            };
            let scheduled = calendar.schedules.at(sunday + SignedDuration::from_secs(second.into()));
            assert_eq!(scheduled.minimum().is_some(), next(end) < next(start), "{second}");
            assert_eq!(scheduled.maximum().is_some(), next(end) > next(start), "{second}");
        }
    }
}
