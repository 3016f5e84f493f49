//! Answers: what is new since the last line about a target, and how does it read?

use std::time::{Duration, Instant};

use autoscaler_core::Quantity;
use k8s_openapi::jiff::Timestamp;

use crate::screen::Tone;
use crate::workload::Seen;

/// How long a change may take to show everywhere before a line shows it half done: pods become ready in a moment.
const HALF_DONE: Duration = Duration::from_millis(1500);

/// How long a target may be without a line.
const HEARTBEAT: Duration = Duration::from_secs(10);

pub(crate) const HEADING: &str = "TIME  WORKLOAD     METRIC/TARGET       DESIRED  REPLICAS  REASON";

/// The rows about one target.
#[derive(Default)]
pub(crate) struct Rows {
    name: &'static str,
    /// When the load began.
    zero: Timestamp,
    last: Option<(Seen, Instant)>,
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

    /// What has happened since the last row, or that nothing has. `total` is what Prometheus says now: a status at rest is not
    /// written again.
    pub(crate) fn next(&mut self, seen: &Seen, total: Option<f64>) -> Option<(Tone, String)> {
        if seen.is_settled() {
            self.settled = Some(Instant::now());
        } else if self.settled?.elapsed() < HALF_DONE {
            return None;
        }
        let heartbeat = |at: &Instant| (at.elapsed() >= HEARTBEAT).then(|| seen.hold().unwrap_or("nothing to change"));
        let (tone, reason) = match &self.last {
            Some((last, at)) => news(last, seen).or_else(|| Some((Tone::Faint, heartbeat(at)?.to_owned())))?,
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
        // A number and its unit stay together.
        let reason = translate(self.zero, &reason).replace(" s ", "\u{a0}s ");
        let reason = textwrap::wrap(&reason, 61).join(&format!("\n{:58}", ""));
        Some((tone, columns + &reason.replace('\u{a0}', " ")))
    }
}

/// What is different, the most telling first.
fn news(last: &Seen, seen: &Seen) -> Option<(Tone, String)> {
    let [before, desired] = [last, seen].map(|it| it.status["desiredReplicas"].as_u64());
    // A hold whose end has moved is the same one.
    let gist = seen
        .hold()
        .and_then(|hold| hold.split(" until ").next()?.split(" before ").next());
    let is_new = |gist| !last.hold().iter().chain(&seen.why()).any(|said| said.contains(gist));
    Some(match (last.trouble(), seen.trouble()) {
        (None, Some(trouble)) => (Tone::Trouble, trouble.to_owned()),
        (Some(_), None) => (Tone::Plain, "works again".to_owned()),
        _ if desired > before => (Tone::Growth, short(seen.why()?)),
        _ if desired < before => (Tone::Shrinking, short(seen.why()?)),
        _ if gist.is_some_and(is_new) => (Tone::Plain, seen.hold()?.to_owned()),
        _ if (seen.replicas, seen.ready) == (last.replicas, last.ready) => return None,
        _ => (Tone::Plain, format!("{} of {} ready", seen.ready, seen.replicas)),
    })
}

/// `1 -> 4 -> 3 -> 2 -> 1`.
pub(crate) fn path(sizes: impl Iterator<Item = impl ToString>) -> String {
    let mut sizes: Vec<_> = sizes.map(|size| size.to_string()).collect();
    sizes.dedup();
    sizes.join(" -> ")
}

/// `metric fake-load: 22.4 per replica, target 20, asks for 3` without the numbers, which have a column of their own.
fn short(reason: &str) -> String {
    let metric = reason.strip_prefix("metric ").and_then(|rest| rest.split_once(": "));
    match metric.zip(reason.split_once(", asks for ")) {
        Some(((metric, _), (_, asked))) => format!("{metric} asks for {asked}"),
        None => reason.to_owned(),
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
