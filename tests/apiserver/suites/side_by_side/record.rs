//! Reconstructs every evaluation of the HPA from three logs that share one clock.
//!
//! - The audit log has the scale that the HPA read.
//! - The test's metrics API has the values that it served.
//! - The controller's log has the time of each proposal and each change. The proposal is logged just before the windows
//!   are applied (`normalizeDesiredReplicasWithBehaviors` in `pkg/controller/podautoscaler/horizontal.go`), and the
//!   change just after it is stored (`storeScaleEvent`).

use std::collections::BTreeMap;
use std::fs;

use jiff::Timestamp;
use serde_json::Value;

use crate::suites::side_by_side::case::Case;
use crate::suites::side_by_side::hpa_cluster::HpaCluster;
use crate::suites::side_by_side::pods::{PodLoad, Pods};
use crate::suites::side_by_side::series::Sample;
use crate::suites::side_by_side::target_controller::Known;

/// One evaluation of one target by the HPA.
#[derive(Debug, Clone)]
pub(crate) struct Evaluation {
    /// The time at which the HPA read the scale.
    pub(crate) began: Timestamp,
    /// The time at which the HPA decided.
    pub(crate) at: Timestamp,
    /// `spec.replicas` of the scale.
    pub(crate) spec: u32,
    /// `status.replicas` of the scale.
    pub(crate) status: u32,
    /// The pod states that the HPA may have seen. There are several if a pod changed shortly before.
    pub(crate) pods: Vec<Pods>,
    /// The sample of each metric. If the HPA sent no request, these are the samples that it would have received.
    pub(crate) samples: Vec<Sample>,
    /// The load of each pod, for a Pods metric.
    pub(crate) loads: Vec<PodLoad>,
    /// Whether the HPA requested any metric.
    pub(crate) asked: bool,
    /// The proposal that the HPA logged. `None` if it read no metrics or could not use them.
    pub(crate) proposed: Option<i64>,
    /// `spec.replicas` after the evaluation. If it changed, `changed` has the time.
    pub(crate) result: u32,
    pub(crate) changed: Option<Timestamp>,
}

/// An entry of one of the three logs.
#[derive(Debug, Clone, Copy)]
enum LogEntry {
    Read { spec: u32, status: u32 },
    Served { metric: usize },
    Proposed(i64),
    Rescaled(u32),
    Held,
}

type LogEntries = BTreeMap<String, Vec<(Timestamp, LogEntry)>>;

/// The longest time, in milliseconds, until a pod change reaches the HPA's cache. It is generous because the machine
/// may be busy. Within this time, the HPA's logged proposal shows which state it saw.
const CACHE: i64 = 1500;

/// Returns the evaluations of each case, in order.
pub(crate) fn collect(
    cluster: &HpaCluster,
    cases: &[Case],
    known: &BTreeMap<String, Vec<Known>>,
) -> Vec<Vec<Evaluation>> {
    let mut entries = LogEntries::new();
    audit(cluster, &mut entries);
    served(cluster, &mut entries);
    controller_log(cluster, &mut entries);
    let evaluations = cases.iter().map(|case| {
        let mut seen = entries.remove(&case.name).unwrap_or_default();
        seen.sort_by_key(|(at, _)| *at);
        let pods = known.get(&case.name).map_or(&[][..], Vec::as_slice);
        evaluations(case, pods, &seen)
    });
    evaluations.collect()
}

fn audit(cluster: &HpaCluster, entries: &mut LogEntries) {
    for event in lines(&cluster.plane.audit_log_path()) {
        let scale = &event["responseObject"];
        if scale["kind"] != "Scale" {
            continue;
        }
        // The API server omits a count of zero.
        let count = |part: &str| u32::try_from(scale[part]["replicas"].as_u64().unwrap_or(0)).unwrap();
        let (spec, status) = (count("spec"), count("status"));
        let at: Timestamp = text(&event["stageTimestamp"]).parse().unwrap();
        let case = text(&event["objectRef"]["name"]).to_owned();
        entries
            .entry(case)
            .or_default()
            .push((at, LogEntry::Read { spec, status }));
    }
}

fn served(cluster: &HpaCluster, entries: &mut LogEntries) {
    for served in cluster.metrics.served() {
        let Some((case, metric)) = served.asked.metric.split_once("-metric-") else {
            continue;
        };
        let metric = metric.parse().unwrap();
        let at = Timestamp::try_from(served.at).unwrap();
        entries
            .entry(case.to_owned())
            .or_default()
            .push((at, LogEntry::Served { metric }));
    }
}

fn controller_log(cluster: &HpaCluster, entries: &mut LogEntries) {
    for line in lines(&cluster.plane.controller_manager.log_path()) {
        let count = line["desiredReplicas"].as_i64();
        let target = || {
            text(&line["scaleTarget"])
                .rsplit('/')
                .next()
                .unwrap_or_default()
                .to_owned()
        };
        let (case, seen) = match text(&line["msg"]) {
            "Proposing desired replicas" => (target(), LogEntry::Proposed(count.unwrap())),
            "Decided not to scale" => (target(), LogEntry::Held),
            "Successfully rescaled" => {
                let replicas = u32::try_from(count.unwrap()).unwrap();
                (text(&line["HPA"]["name"]).to_owned(), LogEntry::Rescaled(replicas))
            }
            _ => continue,
        };
        entries.entry(case).or_default().push((instant(&line["ts"]), seen));
    }
}

/// Parses a log timestamp, which is in milliseconds with four decimals. A float this large is accurate to 0.25 µs.
fn instant(milliseconds: &Value) -> Timestamp {
    let number = milliseconds.to_string();
    let (whole, fraction) = number.split_once('.').unwrap_or((&number, ""));
    let nanoseconds: i128 = format!("{whole}{fraction:0<6.6}").parse().unwrap();
    Timestamp::from_nanosecond(nanoseconds).unwrap()
}

fn lines(path: &std::path::Path) -> impl Iterator<Item = Value> {
    let text = fs::read_to_string(path).unwrap();
    let lines: Vec<Value> = text
        .lines()
        .filter_map(|line| serde_json::from_str(line).ok())
        .collect();
    lines.into_iter()
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// An evaluation whose log entries are still being collected.
#[derive(Debug, Default)]
struct Open {
    scale: Option<(u32, u32)>,
    served: Vec<usize>,
    proposed: Option<i64>,
    /// Whether the HPA has logged the outcome. `rescaled` has the new replica count, if there is one.
    ended: bool,
    rescaled: Option<u32>,
    began: Timestamp,
    at: Timestamp,
    changed: Option<Timestamp>,
}

impl Open {
    /// Returns whether the evaluation is in progress. A read of the scale then belongs to a retried write.
    const fn is_in_progress(&self) -> bool {
        self.scale.is_some() && !self.ended && (self.proposed.is_some() || self.served.is_empty())
    }
}

/// Groups the log entries of one case into evaluations. Omits the last one, which may be incomplete.
fn evaluations(case: &Case, pods: &[Known], seen: &[(Timestamp, LogEntry)]) -> Vec<Evaluation> {
    let mut evaluations = Vec::new();
    let mut next = vec![0; case.metrics.len()];
    let mut open = Open::default();
    for (at, seen) in seen {
        match *seen {
            LogEntry::Read { .. } if open.is_in_progress() => {}
            LogEntry::Read { spec, status } => {
                evaluations.extend(close(&std::mem::take(&mut open), case, pods, &mut next));
                open.scale = Some((spec, status));
                (open.began, open.at) = (*at, *at);
            }
            LogEntry::Served { metric } => {
                open.served.push(metric);
                open.at = *at;
            }
            LogEntry::Proposed(count) => (open.proposed, open.at) = (Some(count), *at),
            LogEntry::Rescaled(count) => (open.ended, open.rescaled, open.changed) = (true, Some(count), Some(*at)),
            LogEntry::Held => open.ended = true,
        }
    }
    evaluations
}

fn close(open: &Open, case: &Case, pods: &[Known], next: &mut [usize]) -> Option<Evaluation> {
    let (spec, status) = open.scale?;
    let sample = |(samples, next): (&Vec<Sample>, &usize)| samples[(*next).min(samples.len() - 1)];
    let samples = case.metrics.iter().zip(next.iter()).map(sample).collect();
    let loads = case.loads(next[0]).to_vec();
    for metric in &open.served {
        next[*metric] += 1;
    }
    Some(Evaluation {
        began: open.began,
        at: open.at,
        spec,
        status,
        pods: pods_at(pods, open.at),
        samples,
        loads,
        asked: !open.served.is_empty(),
        proposed: open.proposed,
        result: open.rescaled.unwrap_or(spec),
        changed: open.changed,
    })
}

/// Returns the last pod state that the HPA's cache certainly had at `at`, followed by those that it may have had.
fn pods_at(pods: &[Known], at: Timestamp) -> Vec<Pods> {
    let settled = |known: &&Known| at.duration_since(known.answered).as_millis() > i128::from(CACHE);
    let sure = pods.iter().rfind(settled);
    let unsure = pods.iter().filter(|known| !settled(known) && known.sent <= at);
    sure.into_iter().chain(unsure).map(|known| known.pods.clone()).collect()
}
