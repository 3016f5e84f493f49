//! Converts `spec.schedules`, `spec.timeZone` and `spec.forecast` to the types of the core.
//!
//! A wrong replica count makes the spec invalid. A wrong time or time zone only disables the schedules that it affects,
//! because the metrics must go on scaling. Their minimums still limit a scale-down (R32).

use autoscaler_core::Replicas;
use autoscaler_core::forecast::Horizon;
use autoscaler_core::schedule::{LAST_DAY, Periods, Schedule, Schedules};
use jiff::civil::{Date, DateTime, Time, Weekday};
use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp};

use super::in_range;
use crate::limits::{MAX_EXCEPTIONS, MAX_READY_AFTER_SECONDS, MAX_SCHEDULES};
use crate::{Spec, SpecError};

const DAYS: [&str; 7] = [
    "monday",
    "tuesday",
    "wednesday",
    "thursday",
    "friday",
    "saturday",
    "sunday",
];

/// The parts of a spec that depend on the time of day.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Calendar {
    /// The valid schedules.
    pub schedules: Schedules,
    /// The errors in the time zone and in the other schedules, which are ignored.
    pub errors: Vec<SpecError>,
    /// The scheduled bounds that can have no effect, each with the form that works.
    pub ineffective: Vec<SpecError>,
    zone: TimeZone,
    /// The time from the evaluation before a rise until the pods must be Ready, if the spec has a forecast.
    ahead: Option<SignedDuration>,
}

impl Calendar {
    /// Parses the spec's time zone and schedules. A forecast uses UTC if the time zone is missing or unknown.
    pub fn new(spec: &Spec) -> Self {
        let (mut list, mut errors) = (Vec::new(), Vec::new());
        let zone = time_zone(spec).map_err(|error| errors.push(error)).ok();
        let mut malformed_minimum = None;
        for (index, written) in spec.schedules.iter().enumerate() {
            let [min, max] = [written.min_replicas, written.max_replicas].map(|count| count.map(Replicas::from));
            match zone.as_ref().map(|zone| periods(written, zone)) {
                Some(Ok(periods)) => {
                    list.push(Schedule::new(&written.name, min, max, periods));
                    continue;
                }
                Some(Err((field, why))) => errors.push(SpecError::new(
                    format!("spec.schedules[{index}].{field}"),
                    format!("{why}; schedule {} is ignored", written.name),
                )),
                None => {}
            }
            malformed_minimum = malformed_minimum.max(min);
        }
        let seconds = spec.forecast.as_ref().map(|forecast| forecast.ready_after_seconds);
        let ready_after = seconds.map(|seconds| SignedDuration::from_secs(seconds.into()));
        let zone = zone.unwrap_or(TimeZone::UTC);
        let mut schedules = Schedules::new(zone.clone(), list, ready_after.unwrap_or_default());
        if spec.is_woken_only_by_schedules() {
            // An ignored schedule may be the one that should keep the target running now.
            schedules = if errors.is_empty() {
                schedules.otherwise_off()
            } else {
                schedules.otherwise_one()
            };
        }
        Self {
            schedules: schedules.with_malformed_minimum(malformed_minimum),
            errors,
            ineffective: ineffective(spec),
            zone,
            // The forecast itself allows for an interval of up to one minute.
            ahead: ready_after
                .map(|time| time + SignedDuration::from_mins((i64::from(spec.interval_seconds) - 1) / 60)),
        }
    }

    /// Returns the settings of the forecast for a query with this range, or `None` without `spec.forecast`.
    pub fn horizon(&self, range: SignedDuration) -> Option<Horizon> {
        Some(Horizon::new(self.ahead?, range, self.zone.clone()))
    }
}

/// Checks the rules that the CRD also enforces.
pub(super) fn validate(spec: &Spec) -> Result<(), SpecError> {
    if let Some(forecast) = &spec.forecast {
        let path = "spec.forecast.readyAfterSeconds";
        in_range(path, forecast.ready_after_seconds, 0, MAX_READY_AFTER_SECONDS)?;
    }
    if spec.schedules.len() > MAX_SCHEDULES {
        let message = format!("must have at most {MAX_SCHEDULES} schedules");
        return Err(SpecError::new("spec.schedules", message));
    }
    for (index, schedule) in spec.schedules.iter().enumerate() {
        let path = |field: &str| format!("spec.schedules[{index}]{field}");
        let (min, max) = (schedule.min_replicas, schedule.max_replicas);
        if let Some(max) = max {
            in_range(&path(".maxReplicas"), max, spec.membership.is_some().into(), i32::MAX)?;
        }
        if let Some(min) = min {
            in_range(
                &path(".minReplicas"),
                min,
                1,
                spec.max_replicas.min(max.unwrap_or(i32::MAX)),
            )?;
        }
        let (field, message) = if min.or(max).is_none() {
            ("", "needs minReplicas, maxReplicas or both".to_owned())
        } else if spec.schedules[..index].iter().any(|other| other.name == schedule.name) {
            (".name", "must be unique in the list".to_owned())
        } else if schedule.except.len() > MAX_EXCEPTIONS {
            (".except", format!("must have at most {MAX_EXCEPTIONS} dates"))
        } else {
            continue;
        };
        return Err(SpecError::new(path(field), message));
    }
    Ok(())
}

/// Finds the scheduled bounds that lie outside those of the spec. One that equals the spec's bound counts only if it is
/// the only bound of its schedule.
fn ineffective(spec: &Spec) -> Vec<SpecError> {
    let (least, most) = (spec.min_replicas, spec.max_replicas);
    let mut found = Vec::new();
    for (index, schedule) in spec.schedules.iter().enumerate() {
        let mut report = |field: &str, count: i32, own: i32| {
            let remedy = if count == own {
                "remove the schedule".to_owned()
            } else {
                format!("set spec.{field} to {count}, and schedule {field} {own} for the rest of the time")
            };
            let message = format!("{count} has no effect, because spec.{field} is {own}: {remedy}");
            found.push(SpecError::new(format!("spec.schedules[{index}].{field}"), message));
        };
        let (min, max) = (schedule.min_replicas, schedule.max_replicas);
        // A minimum overrides the lower maximum of another schedule, and one that equals its own maximum is exact.
        let meets_a_maximum = |min: i32| {
            let mut others = spec.schedules.iter().filter(|other| may_overlap(schedule, other));
            max == Some(min) || others.any(|other| other.max_replicas.is_some_and(|max| max < min))
        };
        if let Some(min) = min
            && (min < least || min == least && max.is_none())
            && !meets_a_maximum(min)
        {
            report("minReplicas", min, least);
        }
        if let Some(max) = max
            && (max > most || max == most && min.is_none())
        {
            report("maxReplicas", max, most);
        }
    }
    found
}

/// Returns false if two schedules repeat at times of day that never meet.
fn may_overlap(one: &crate::Schedule, other: &crate::Schedule) -> bool {
    let times = |schedule: &crate::Schedule| time_of_day(&schedule.from).zip(time_of_day(&schedule.until));
    let (Some(one), Some(other)) = (times(one), times(other)) else {
        return true;
    };
    let contains = |(from, until): (Time, Time), time: Time| {
        if from < until {
            from <= time && time < until
        } else {
            from <= time || time < until
        }
    };
    contains(one, other.0) || contains(other, one.0)
}

fn time_zone(spec: &Spec) -> Result<TimeZone, SpecError> {
    let error = |why: String| {
        let effect = if spec.schedules.is_empty() {
            "the operator uses UTC"
        } else {
            "all schedules are ignored"
        };
        let message = format!("{why}: write a name such as Europe/Berlin or UTC; {effect}");
        SpecError::new("spec.timeZone", message)
    };
    match spec.time_zone.as_deref() {
        None if spec.schedules.is_empty() => Ok(TimeZone::UTC),
        None => Err(error("is required with schedules".to_owned())),
        Some(name) => TimeZone::get(&name.trim().replace(' ', "_"))
            .ok()
            .filter(|zone| !zone.is_unknown())
            .ok_or_else(|| error(format!("{name:?} is not in the IANA time zone database"))),
    }
}

/// Parses the times of a schedule. The error has the name of the wrong field.
fn periods(schedule: &crate::Schedule, zone: &TimeZone) -> Result<Periods, (&'static str, String)> {
    let wrong = |field, text: &str, expected: &str| (field, format!("{text:?} is not {expected}"));
    if let Some(from) = time_of_day(&schedule.from) {
        if schedule.from.trim().starts_with("24") {
            return Err(wrong(
                "from",
                &schedule.from,
                "a start: write \"00:00\", and the next day in days",
            ));
        }
        let until = time_of_day(&schedule.until);
        let until = until.ok_or_else(|| wrong("until", &schedule.until, "a time of day such as \"18:00\""))?;
        let date = |text: &String| {
            let date = text.trim().parse::<Date>();
            date.map_err(|_| wrong("except", text, "a date such as \"2027-01-01\""))
        };
        let except = schedule.except.iter().map(date).collect::<Result<_, _>>()?;
        let (mut of_week, mut of_month) = (Vec::new(), Vec::new());
        for text in &schedule.days {
            if let Some(days) = days_of_month(text) {
                of_month.extend(days);
            } else {
                let expected = "a day such as Mon, Mon-Fri, 1st, 25th-Last or Last";
                of_week.extend(weekdays(text).ok_or_else(|| wrong("days", text, expected))?);
            }
        }
        if !of_month.is_empty() {
            return Ok(Periods::Monthly {
                days: of_month,
                weekdays: of_week,
                from,
                until,
                except,
            });
        }
        if of_week.is_empty() {
            of_week.extend(Weekday::Monday.cycle_forward().take(7));
        }
        return Ok(Periods::Weekly {
            days: of_week,
            from,
            until,
            except,
        });
    }
    let dated = "a date and a time such as \"2027-03-01T09:00\"";
    let either = format!("a time of day such as \"08:00\", or {dated}");
    let (from, _) = instants(&schedule.from, zone).ok_or_else(|| wrong("from", &schedule.from, &either))?;
    let (_, until) = instants(&schedule.until, zone).ok_or_else(|| wrong("until", &schedule.until, dated))?;
    for (field, list) in [("days", &schedule.days), ("except", &schedule.except)] {
        if !list.is_empty() {
            return Err((field, "cannot be used if from has a date".to_owned()));
        }
    }
    if until <= from {
        return Err(wrong("until", &schedule.until, "after from"));
    }
    Ok(Periods::Once { from, until })
}

/// Parses a time such as `8:00`, `08:00:30` or `24:00`.
fn time_of_day(text: &str) -> Option<Time> {
    let number = |(index, part): (usize, &str)| {
        let is_digits = part.bytes().all(|byte| byte.is_ascii_digit()) && (index == 0 || part.len() == 2);
        part.parse().ok().filter(|_| is_digits)
    };
    let parts: Vec<i8> = text.trim().split(':').enumerate().map(number).collect::<Option<_>>()?;
    match parts[..] {
        [24, 0] | [24, 0, 0] => Some(Time::midnight()),
        [hour, minute] => Time::new(hour, minute, 0, 0).ok(),
        [hour, minute, second] => Time::new(hour, minute, second, 0).ok(),
        _ => None,
    }
}

/// Parses a date with a time, and returns the earlier and the later instant that it can mean. They differ only where
/// daylight saving time skips or repeats the time. An explicit UTC offset overrides the time zone.
fn instants(text: &str, zone: &TimeZone) -> Option<(Timestamp, Timestamp)> {
    let text = text.trim();
    if let Ok(instant) = text.parse() {
        return Some((instant, instant));
    }
    // A date alone is rejected, because it is unclear whether the period includes that day.
    let (date, time) = text.split_once(['T', 't', ' '])?;
    let date: Date = date.parse().ok()?;
    let date = if time.trim().starts_with("24") {
        date.tomorrow().ok()?
    } else {
        date
    };
    let local = zone.to_ambiguous_timestamp(DateTime::from_parts(date, time_of_day(time)?));
    local.earlier().ok().zip(local.later().ok())
}

/// Parses a day or a range of days. A day is its English name, or at least the first three letters of it.
fn weekdays(text: &str) -> Option<impl Iterator<Item = Weekday>> {
    let day = |text: &str| {
        let text = text.trim().to_ascii_lowercase();
        DAYS.iter().position(|day| text.len() >= 3 && day.starts_with(&text))
    };
    let (first, last) = text.split_once(['-', '–']).unwrap_or((text, text));
    let (first, last) = day(first).zip(day(last))?;
    Some(
        Weekday::Monday
            .cycle_forward()
            .skip(first)
            .take((last + 7 - first) % 7 + 1),
    )
}

/// Parses a day of the month such as `1st` or `Last`, or a range of such days. A bare number is not one, because cron
/// also uses numbers for the days of the week.
fn days_of_month(text: &str) -> Option<impl Iterator<Item = i8>> {
    let day = |text: &str| {
        let text = text.trim().to_ascii_lowercase();
        if text == "last" {
            return Some(LAST_DAY);
        }
        let number = ["st", "nd", "rd", "th"].iter().find_map(|end| text.strip_suffix(end))?;
        number.parse().ok().filter(|day| (1..=31).contains(day))
    };
    let (first, last) = text.split_once(['-', '–']).unwrap_or((text, text));
    let (first, last) = day(first).zip(day(last))?;
    let is_in_range = move |day: &i8| (day - first).rem_euclid(LAST_DAY) <= (last - first).rem_euclid(LAST_DAY);
    Some((1..=LAST_DAY).filter(is_in_range))
}

#[cfg(test)]
mod tests {
    use autoscaler_core::Seconds;
    use rstest::rstest;
    use serde_json::{Value, json};

    use super::*;

    fn spec(zone: &str, changes: &Value) -> Spec {
        let mut office = json!({"name": "office", "minReplicas": 5, "from": "08:00", "until": "18:00"});
        for (field, value) in changes.as_object().unwrap() {
            office[field] = value.clone();
        }
        let night = json!({"name": "night", "maxReplicas": 0, "from": "22:00", "until": "06:00"});
        let target = json!({"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"});
        let spec = json!({"scaleTargetRef": target, "maxReplicas": 10, "timeZone": zone, "schedules": [office, night]});
        serde_json::from_value(spec).unwrap()
    }

    #[rstest]
    #[case(json!({"from": " 8:00", "until": "18:00:00"}), json!({}))]
    #[case(json!({"days": ["mon-SUN"]}), json!({}))]
    #[case(json!({"until": "24:00"}), json!({"until": "00:00"}))]
    #[case(json!({"days": [" 01ST", "30th – last"]}), json!({"days": ["1st", "30th", "31st", "Last"]}))]
    #[case(json!({"days": ["Last-2nd"]}), json!({"days": ["1st", "2nd", "Last"]}))]
    #[case(json!({"days": ["Friday - Mon", "TUES"]}), json!({"days": ["Fri", "Sat", "Sun", "Mon", "Tue"]}))]
    #[case(
        json!({"from": "2027-03-01 9:00", "until": "2027-03-01T24:00"}),
        json!({"from": "2027-03-01T14:00:00Z", "until": "2027-03-02T00:00"})
    )]
    fn r32_common_spellings_give_the_same_schedule(#[case] typed: Value, #[case] clean: Value) {
        let typed = Calendar::new(&spec(" america/new york", &typed));
        assert_eq!(typed.errors, []);
        assert_eq!(typed, Calendar::new(&spec("America/New_York", &clean)));
    }

    /// The year 2028 is a leap year.
    #[rstest]
    #[case(json!({"days": ["29th"]}), "2027-02-01", "2027-03-29")]
    #[case(json!({"days": ["29th"]}), "2028-02-01", "2028-02-29")]
    #[case(json!({"days": ["Last"]}), "2027-02-01", "2027-02-28")]
    #[case(json!({"days": ["31st"], "except": ["2027-03-31", "2027-05-31"]}), "2027-02-01", "2027-07-31")]
    #[case(json!({"days": ["15th", "Wed"]}), "2027-02-01", "2027-02-03")]
    fn r32_period_starts_on_the_next_matching_day_of_a_month(
        #[case] days: Value,
        #[case] now: &str,
        #[case] day: &str,
    ) {
        let mut spec = spec("Asia/Tokyo", &days);
        spec.schedules.truncate(1);
        let at = |day: &str, time: &str| format!("{day}T{time}+09:00").parse::<Timestamp>().unwrap();
        let schedules = Calendar::new(&spec).schedules;
        assert_eq!(schedules.at(at(now, "00:00")).changes_at(), Some(at(day, "08:00")));
        assert!(schedules.at(at(day, "08:00")).minimum().is_some());
    }

    #[test]
    fn r32_bound_is_reported_only_if_it_can_have_no_effect() {
        let report = |changes: Value, with_night: bool| {
            let mut spec = spec("UTC", &changes);
            spec.min_replicas = 3;
            spec.schedules.truncate(1 + usize::from(with_night));
            let found = Calendar::new(&spec).ineffective;
            found.iter().map(ToString::to_string).collect::<String>()
        };
        for effective in [
            json!({"minReplicas": 4}),
            json!({"minReplicas": 1, "maxReplicas": 1}),
            json!({"minReplicas": 3, "maxReplicas": 5}),
            json!({"minReplicas": 5, "maxReplicas": 10}),
        ] {
            assert_eq!(report(effective, false), "");
        }
        // A minimum overrides the night's maximum only if their periods meet.
        for (from, until, is_effective) in [
            ("08:00", "22:00", false),
            ("08:00", "22:01", true),
            ("05:00", "07:00", true),
        ] {
            let found = report(json!({"minReplicas": 1, "from": from, "until": until}), true);
            assert_eq!(found.is_empty(), is_effective, "{from} to {until}: {found}");
        }
        let useless = [
            json!({"minReplicas": 1}),
            json!({"minReplicas": 3}),
            json!({"maxReplicas": 20}),
        ];
        insta::assert_snapshot!(useless.map(|changes| report(changes, false)).join("\n"));
    }

    #[test]
    fn r33_forecast_looks_further_ahead_with_a_long_interval() {
        let horizon = |ready_after: i32, interval: i32| {
            let mut spec = spec("UTC", &json!({}));
            spec.interval_seconds = interval;
            spec.forecast = serde_json::from_value(json!({"readyAfterSeconds": ready_after})).unwrap();
            Calendar::new(&spec).horizon(SignedDuration::ZERO).unwrap()
        };
        assert_eq!(horizon(300, 15), horizon(300, 60));
        assert_eq!(horizon(300, 660), horizon(900, 60));
    }

    #[test]
    fn r32_malformed_time_disables_only_its_schedule_and_names_the_field() {
        let mistakes = [
            json!({"from": "8am"}),
            json!({"from": "24:00"}),
            json!({"until": "25:00"}),
            json!({"until": "2027-03-01T09:00"}),
            json!({"days": ["Mo"]}),
            json!({"days": ["29"]}),
            json!({"days": ["32nd"]}),
            json!({"days": ["1st Mon"]}),
            json!({"except": ["01.01.2027"]}),
            json!({"from": "2027-03-01", "until": "2027-03-02"}),
            json!({"from": "2027-03-01T09:00"}),
            json!({"from": "2027-03-01T09:00", "until": "2027-03-01T08:00"}),
            json!({"from": "2027-03-01T09:00", "until": "2027-03-09T08:00", "days": ["Mon"]}),
        ];
        let errors = mistakes.map(|changes| {
            let spec = spec("UTC", &changes);
            assert!(spec.policy(|_| Seconds::ZERO).is_ok());
            let Calendar { schedules, errors, .. } = Calendar::new(&spec);
            assert!(schedules.at("2027-03-01T23:00Z".parse().unwrap()).is_off());
            errors[0].to_string()
        });
        insta::assert_snapshot!(errors.join("\n"));
    }

    #[rstest]
    #[case("Europe/Berln")]
    #[case("Etc/Unknown")]
    #[case("../etc/passwd")]
    fn r32_unknown_time_zone_disables_all_schedules(#[case] zone: &str) {
        let calendar = Calendar::new(&spec(zone, &json!({})));
        assert_eq!(calendar.schedules.at(Timestamp::UNIX_EPOCH).changes_at(), None);
        assert_eq!(calendar.errors[0].path, "spec.timeZone");
    }

    #[rstest]
    #[case(json!({"minReplicas": 11}), "spec.schedules[0].minReplicas")]
    #[case(json!({"maxReplicas": 4}), "spec.schedules[0].minReplicas")]
    #[case(json!({"minReplicas": null}), "spec.schedules[0]")]
    #[case(json!({"name": "night"}), "spec.schedules[1].name")]
    fn r32_wrong_replica_count_or_name_makes_the_spec_invalid(#[case] changes: Value, #[case] path: &str) {
        assert_eq!(spec("UTC", &changes).policy(|_| Seconds::ZERO).unwrap_err().path, path);
    }
}
