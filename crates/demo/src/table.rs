//! Answers: what is new since the last line about a target, and how does it read?

use std::time::{Duration, Instant};

use k8s_openapi::jiff::Timestamp;

use crate::screen::Tone;
use crate::workload::{Condition, Seen};

/// How long a change may take to show everywhere before a line shows it half done: pods become ready in a moment.
const HALF_DONE: Duration = Duration::from_millis(1500);

/// How long a target may be without a line.
const HEARTBEAT: Duration = Duration::from_secs(10);

/// What the words of the table mean.
pub(crate) const LEGEND: &str = "\
METRIC/TARGET is the metric against its target, both per replica (avg); 60m is 0.060. DESIRED is what the operator
decides, REPLICAS what the workload has: # is ready, . is starting or stopping. REASON is from the status, shortened.";

/// The line above the table.
pub(crate) fn heading() -> String {
    line(["TIME", "WORKLOAD", "METRIC/TARGET", "DESIRED", "REPLICAS", "REASON"])
}

/// The rows about one target.
#[derive(Default)]
pub(crate) struct Rows {
    name: &'static str,
    /// When the load began.
    zero: Timestamp,
    told: Option<(Seen, Instant)>,
    half_done: Option<Instant>,
}

impl Rows {
    pub(crate) fn new(name: &'static str, zero: Timestamp) -> Self {
        Self {
            name,
            zero,
            ..Self::default()
        }
    }

    /// What has happened since the last line, if anything has.
    pub(crate) fn news(&mut self, seen: &Seen) -> Option<(Tone, String)> {
        if seen.is_settled() {
            self.half_done = None;
        } else if self.half_done.get_or_insert_with(Instant::now).elapsed() < HALF_DONE {
            return None;
        }
        let (tone, reason) = match &self.told {
            Some((last, _)) => difference(last, seen)?,
            None => (Tone::Plain, "no load yet".to_owned()),
        };
        let desired = match &self.told {
            Some((last, _)) if last.desired != seen.desired => format!("{} -> {}", last.desired, seen.desired),
            _ => seen.desired.to_string(),
        };
        Some((tone, self.row(seen, &seen.targets, &desired, &reason)))
    }

    /// Whether there has been no line for a while.
    pub(crate) fn is_silent(&self) -> bool {
        self.told.as_ref().is_some_and(|(_, at)| at.elapsed() >= HEARTBEAT)
    }

    /// A line without news. The metric is what Prometheus says now: a status at rest is not written again.
    pub(crate) fn heartbeat(&mut self, seen: &Seen, total: Option<f64>) -> String {
        let average = total.map(|total| total / f64::from(seen.replicas.max(1)));
        let metric = format!("{}/{} (avg)", average.map_or("?".to_owned(), figure), seen.target);
        let reason = seen.hold.as_ref().map_or("nothing to change", |hold| &hold.message);
        self.row(seen, &metric, &seen.desired.to_string(), reason)
    }

    fn row(&mut self, seen: &Seen, metric: &str, desired: &str, reason: &str) -> String {
        self.told = Some((seen.clone(), Instant::now()));
        let ready = "#".repeat(seen.ready.min(seen.replicas) as usize);
        let others = ".".repeat(seen.ready.abs_diff(seen.replicas) as usize);
        let replicas = format!("{} {ready}{others}", seen.replicas);
        let (now, reason) = (clock(self.zero, Timestamp::now()), translate(self.zero, reason));
        line([&now, self.name, metric, desired, &replicas, &reason])
    }
}

/// What is different, the most telling first.
fn difference(told: &Seen, seen: &Seen) -> Option<(Tone, String)> {
    if reason(seen.trouble.as_ref()) != reason(told.trouble.as_ref()) {
        return Some(match &seen.trouble {
            Some(trouble) => (Tone::Trouble, trouble.message.clone()),
            None => (Tone::Plain, "works again".to_owned()),
        });
    }
    if seen.desired != told.desired || seen.decisions != told.decisions {
        let grows = seen.desired > told.desired;
        let tone = if grows { Tone::Growth } else { Tone::Shrinking };
        return Some((tone, short(seen.why().unwrap_or_default())));
    }
    let untold = seen.hold.as_ref().filter(|hold| !is_in_decision(seen, hold));
    match untold {
        Some(hold) if reason(untold) != reason(told.hold.as_ref()) => Some((Tone::Plain, hold.message.clone())),
        _ if (seen.replicas, seen.ready) != (told.replicas, told.ready) => {
            Some((Tone::Plain, format!("{} of {} ready", seen.ready, seen.replicas)))
        }
        _ => None,
    }
}

fn reason(condition: Option<&Condition>) -> Option<&str> {
    condition.map(|condition| condition.reason.as_str())
}

/// Whether the last decision was told with the same hold, but for its time.
fn is_in_decision(seen: &Seen, hold: &Condition) -> bool {
    let gist = hold.message.split(" until ").next().unwrap_or_default();
    let gist = gist.split(" before ").next().unwrap_or_default();
    seen.why().is_some_and(|why| why.contains(gist))
}

/// `metric fake-load: 22.4 per replica, target 20, asks for 3` without the numbers, which have a column of their own.
fn short(reason: &str) -> String {
    let metric = reason.strip_prefix("metric ").and_then(|rest| rest.split_once(": "));
    match metric.zip(reason.split_once(", asks for ")) {
        Some(((metric, _), (_, asked))) => format!("{metric} asks for {asked}"),
        None => reason.to_owned(),
    }
}

/// As the operator writes them: thousandths below one.
fn figure(value: f64) -> String {
    match (value * 1e6).round() / 1e3 {
        0.0 => "0".to_owned(),
        thousandths if value.abs() < 1.0 => format!("{thousandths}m"),
        thousandths => (thousandths.round() / 1e3).to_string(),
    }
}

/// `0:07`.
pub(crate) fn clock(zero: Timestamp, at: Timestamp) -> String {
    let seconds = at.duration_since(zero).as_millis().div_euclid(1000);
    let sign = if seconds < 0 { "-" } else { "" };
    format!("{sign}{}:{:02}", seconds.abs() / 60, seconds.abs() % 60)
}

/// A text of the operator, with its points in time as the nearest second of [`clock`].
fn translate(zero: Timestamp, text: &str) -> String {
    let words = text.split(' ').map(|word| {
        let bare = word.trim_end_matches([',', ';', '.', ':', ')']);
        let time = bare.parse().map(|at| clock(zero - Duration::from_millis(500), at));
        time.map_or(word.to_owned(), |time| word.replace(bare, &time))
    });
    words.collect::<Vec<_>>().join(" ")
}

/// 119 columns, of which the reason has 61 and wraps; a number and its unit stay together.
fn line([time, workload, metric, desired, replicas, reason]: [&str; 6]) -> String {
    let mut text = format!("{time:>4}  {workload:11}  {metric:18}  {desired:7}  {replicas:8} ");
    let (indent, mut used) = (" ".repeat(text.len()), 0);
    for word in reason.replace(" s ", "\u{a0}s ").split(' ') {
        if used > 0 && used + word.chars().count() > 61 {
            text.extend(["\n", &indent]);
            used = 0;
        }
        text.extend([" ", word]);
        used += word.chars().count() + 1;
    }
    text.replace('\u{a0}', " ")
}

#[cfg(test)]
mod tests;
