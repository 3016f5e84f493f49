//! Formats the demo's table, with a row for each change of a target or its autoscaler.

use std::time::{Duration, Instant};

use autoscaler_core::Quantity;
use k8s_openapi::jiff::Timestamp;

use crate::screen::Tone;
use crate::workload::Observation;

/// How long to wait for a change to settle before printing a row for it. Pods usually become Ready within this time.
const HALF_DONE: Duration = Duration::from_millis(1500);

/// The longest time between two rows for one target.
const HEARTBEAT: Duration = Duration::from_secs(10);

/// The characters that can follow a timestamp in a status message.
const PUNCTUATION: [char; 5] = [',', ';', '.', ':', ')'];

pub(crate) const HEADING: &str = "TIME  WORKLOAD     METRIC/TARGET       DESIRED  REPLICAS  REASON";

/// The state needed to print the table rows of one target.
#[derive(Default)]
pub(crate) struct Rows {
    name: &'static str,
    /// The time when the load started.
    zero: Timestamp,
    last: Option<(Observation, Instant)>,
    settled: Option<Instant>,
}

impl Rows {
    pub(crate) fn new(name: &'static str, zero: Timestamp) -> Self {
        Self {
            name,
            zero,
            ..Self::default()
        }
    }

    /// Returns a row that describes the change since the last row, or a heartbeat row if one is due.
    ///
    /// `total` is the metric's current value in Prometheus. Heartbeat rows show it, because the operator does not
    /// rewrite the status in steady state.
    pub(crate) fn next(&mut self, seen: &Observation, total: Option<f64>) -> Option<(Tone, String)> {
        if seen.is_settled() {
            self.settled = Some(Instant::now());
        } else if self.settled?.elapsed() < HALF_DONE {
            return None;
        }
        let heartbeat = |at: &Instant| (at.elapsed() >= HEARTBEAT).then(|| seen.hold().unwrap_or("nothing to change"));
        let (tone, reason) = match &self.last {
            Some((last, at)) => {
                describe_change(last, seen).or_else(|| Some((Tone::Faint, heartbeat(at)?.to_owned())))?
            }
            None => (Tone::Plain, "no load yet".to_owned()),
        };
        let average = total.and_then(|total| Quantity::from_f64(total / f64::from(seen.replicas)));
        let average = average.map_or("?".to_owned(), |average| average.to_string());
        let metric = match tone {
            Tone::Faint => format!("{average}/{} (avg)", seen.metric["target"]["averageValue"]).replace('"', ""),
            _ => seen.status["targets"].as_str().unwrap_or_default().to_owned(),
        };
        let last = self.last.replace((seen.clone(), Instant::now())).map(|(last, _)| last);
        let desired = path(last.iter().chain([seen]).map(|it| &it.status["desiredReplicas"]));
        let ready = "#".repeat(seen.ready.min(seen.replicas) as usize);
        let replicas = format!("{} {ready:.<1$}", seen.replicas, seen.ready.max(seen.replicas) as usize);
        let (time, name) = (clock(self.zero, Timestamp::now()), self.name);
        let columns = format!("{time:>4}  {name:11}  {metric:18}  {desired:7}  {replicas:8}  ");
        // Do not wrap between a number and its unit.
        let reason = translate(self.zero, &reason).replace(" s ", "\u{a0}s ");
        let reason = textwrap::wrap(&reason, 61).join(&format!("\n{:58}", ""));
        Some((tone, columns + &reason.replace('\u{a0}', " ")))
    }
}

/// Describes the most important difference between two observations, if there is one.
pub(crate) fn describe_change(last: &Observation, seen: &Observation) -> Option<(Tone, String)> {
    let [before, desired] = [last, seen].map(|it| it.status["desiredReplicas"].as_u64());
    // A hold that differs only in its end time is not a change.
    let gist = seen.hold().map(before_first_time);
    let is_new = |gist| {
        !last
            .hold()
            .iter()
            .chain(&seen.last_reason())
            .any(|text| text.contains(gist))
    };
    let metric = seen.metric["name"].as_str().unwrap_or_default();
    Some(match (last.error(), seen.error()) {
        (None, Some(error)) => (Tone::Error, error.to_owned()),
        (Some(_), None) => (Tone::Plain, "recovered".to_owned()),
        _ if desired > before => (Tone::ScaleUp, shorten(seen.last_reason()?, metric)),
        _ if desired < before => (Tone::ScaleDown, shorten(seen.last_reason()?, metric)),
        _ if gist.is_some_and(is_new) => (Tone::Plain, seen.hold()?.to_owned()),
        _ if (seen.replicas, seen.ready) == (last.replicas, last.ready) => return None,
        _ if seen.ready > seen.replicas => (Tone::Plain, format!("{} stopping", seen.ready - seen.replicas)),
        _ => (Tone::Plain, format!("{} of {} ready", seen.ready, seen.replicas)),
    })
}

/// Joins replica counts without consecutive duplicates, as in `1 -> 4 -> 3 -> 2 -> 1`.
pub(crate) fn path(sizes: impl Iterator<Item = impl ToString>) -> String {
    let mut sizes: Vec<_> = sizes.map(|size| size.to_string()).collect();
    sizes.dedup();
    sizes.join(" -> ")
}

/// Removes the metric's value and target from a decision, because the table has a column for them.
///
/// Expects the shape `… NAME: VALUE, TARGET, CONCLUSION`, and returns any other text unchanged.
fn shorten(reason: &str, metric: &str) -> String {
    let details = reason.split_once(": ").filter(|(subject, _)| subject.ends_with(metric));
    match details.and_then(|(_, details)| details.splitn(3, ", ").nth(2)) {
        Some(conclusion) => format!("{metric} {conclusion}"),
        None => reason.to_owned(),
    }
}

/// Returns the part of `message` before its first timestamp, or all of it if it has none.
fn before_first_time(message: &str) -> &str {
    let mut words = message.split(' ').map(|word| word.trim_end_matches(PUNCTUATION));
    let time = words.find(|word| word.parse::<Timestamp>().is_ok());
    time.and_then(|time| message.split(time).next()).unwrap_or(message)
}

/// Formats the time from `zero` to `at` as in `0:07`.
pub(crate) fn clock(zero: Timestamp, at: Timestamp) -> String {
    let seconds = at.duration_since(zero).as_millis().div_euclid(1000);
    let sign = if seconds < 0 { "-" } else { "" };
    format!("{sign}{}:{:02}", seconds.abs() / 60, seconds.abs() % 60)
}

/// Replaces each timestamp in a status message with the nearest second of [`clock`].
fn translate(zero: Timestamp, text: &str) -> String {
    let words = text.split(' ').map(|word| {
        let bare = word.trim_end_matches(PUNCTUATION);
        let time = bare.parse().map(|at| clock(zero - Duration::from_millis(500), at));
        time.map_or(word.to_owned(), |time| word.replace(bare, &time))
    });
    words.collect::<Vec<_>>().join(" ")
}
