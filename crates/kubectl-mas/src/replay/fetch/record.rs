//! Fetches the workload's recorded replicas, and estimates how long its pods took to become Ready.

use anyhow::{Result, ensure};
use autoscaler_core::{Quantity, Replicas, Seconds};
use jiff::{SignedDuration, Timestamp};

use super::queries::ReplicaQuery;
use super::ranges::Ranges;
use crate::replay::grid::Grid;
use crate::replay::timeline::{Record, ReplicaCount, ReplicaCounts, Sample, changes};
use crate::time::clock;

/// The pod startup time to assume if none is recorded. If pods were Ready at once, every replay would look too good.
const READY_AFTER: SignedDuration = SignedDuration::from_secs(30);
/// The longest pod startup time that counts in the average. A slower pod is assumed to have waited for something else.
const LONGEST_START: SignedDuration = SignedDuration::from_mins(10);

/// The labels that usually distinguish the clusters in a shared Prometheus.
const CLUSTER_LABELS: &str = "cluster, cluster_name, k8s_cluster, k8s_cluster_name, prometheus";

type Counts = Vec<Option<u32>>;

/// Reads the recorded replicas from the first query that has data. Also returns the pod startup time: `given`, or else
/// the recorded average.
pub(crate) async fn read(
    ranges: &mut Ranges<'_>,
    queries: &[ReplicaQuery],
    (interval, given): (Seconds, Option<SignedDuration>),
    missing: &mut Vec<String>,
) -> Result<(Option<Record>, SignedDuration)> {
    let grid = ranges.grid;
    for query in queries {
        let Some(mut replicas) = counts(ranges, "the recorded replicas", &query.replicas).await? else {
            continue;
        };
        if query.is_from_operator() {
            let late = grid.steps_in(interval.duration());
            replicas = (0..grid.steps)
                .map(|step| replicas[step].and(replicas.get(step + late).copied().flatten().or(replicas[step])))
                .collect();
        }
        let ready = match &query.ready {
            Some(ready) => counts(ranges, "the ready replicas", ready).await?,
            None => None,
        };
        let ready_after = given.or_else(|| mean_startup_time(&replica_counts(&replicas, ready.as_ref()?), grid));
        let ready_after = ready_after.unwrap_or_else(|| assumed(missing));
        let ready = ready.unwrap_or_else(|| estimate_ready(&replicas, grid.steps_in(ready_after)));
        let last = replicas.iter().rposition(Option::is_some).unwrap_or_default();
        let record = Record {
            replica_counts: replica_counts(&replicas, &ready),
            source: query.name,
            scrape_interval: ranges.scrape_interval(&query.replicas, last).await,
        };
        return Ok((Some(record), ready_after));
    }
    let looked_for = |query: &ReplicaQuery| {
        let exporter = if query.is_from_operator() {
            "the operator"
        } else {
            "kube-state-metrics"
        };
        format!("{} from {exporter}", query.replicas)
    };
    let looked_for: Vec<_> = queries.iter().map(looked_for).collect();
    missing.push(format!(
        "No replica counts are recorded. Prometheus has no {}.",
        looked_for.join(", and no ")
    ));
    Ok((None, given.unwrap_or_else(|| assumed(missing))))
}

/// Returns whether an HPA's bounds are recorded, and the time and a description of their last change. `selectors` has
/// the name and the series of each bound.
pub(crate) async fn bounds(
    mut ranges: Ranges<'_>,
    selectors: &[(&str, String)],
) -> Result<(bool, Option<(Timestamp, String)>)> {
    let mut is_recorded = false;
    let mut latest = None;
    for (name, selector) in selectors {
        let counts = counts(&mut ranges, name, selector).await?.unwrap_or_default();
        is_recorded |= !counts.is_empty();
        let known = counts
            .iter()
            .enumerate()
            .filter_map(|(step, count)| Some((step, (*count)?)));
        for ((_, old), (step, new)) in known.clone().zip(known.skip(1)) {
            if old != new {
                latest = latest.max(Some((step, name, old, new)));
            }
        }
    }
    let change = latest.map(|(step, name, old, new)| {
        let time = ranges.grid.time(step);
        (
            time,
            format!("{name} changed from {old} to {new} at {} UTC", clock(time)),
        )
    });
    Ok((is_recorded, change))
}

fn assumed(missing: &mut Vec<String>) -> SignedDuration {
    let why = "kube-state-metrics has recorded no pod startup";
    missing.push(format!(
        "Pods are assumed to be Ready after {READY_AFTER:#}, because {why}. Override this with --ready-after."
    ));
    READY_AFTER
}

/// Returns the selector's value at each step, or `None` if it never has one.
async fn counts(ranges: &mut Ranges<'_>, about: &str, selector: &str) -> Result<Option<Counts>> {
    let samples = ranges
        .fetch(about, &format!("max by ({CLUSTER_LABELS}) ({selector})"))
        .await?;
    ensure!(
        !samples.contains(&Sample::Several),
        "several clusters have {selector}: choose one with --label, using one of the labels {CLUSTER_LABELS}"
    );
    let whole = |number: Quantity| Replicas::saturating(number.nanos() / Quantity::from_units(1).nanos()).get();
    let counts: Counts = samples.iter().map(|sample| sample.number().map(whole)).collect();
    Ok(counts.iter().any(Option::is_some).then_some(counts))
}

fn replica_counts(replicas: &Counts, ready: &Counts) -> ReplicaCounts {
    let size = |(replicas, ready): (&Option<u32>, &Option<u32>)| {
        replicas
            .zip(*ready)
            .map(|(replicas, ready)| ReplicaCount { replicas, ready })
    };
    replicas.iter().zip(ready).map(size).collect()
}

/// Returns the mean time from a scale-up until all pods are Ready. The median would be less accurate, because each
/// measured time is a multiple of the scrape interval.
fn mean_startup_time(replica_counts: &ReplicaCounts, grid: Grid) -> Option<SignedDuration> {
    let took = |(step, _, to): (usize, u32, u32)| {
        let mut wanted = replica_counts[step..]
            .iter()
            .take(grid.steps_in(LONGEST_START))
            .map_while(|size| size.filter(|size| size.replicas >= to));
        wanted
            .position(|size| size.ready >= to)
            .map(|steps| grid.second(steps) - grid.start)
    };
    let scale_ups = changes(replica_counts, 0..replica_counts.len()).filter(|(_, from, to)| from < to);
    let (count, seconds) = scale_ups
        .filter_map(took)
        .fold((0, 0), |(count, sum), took| (count + 1, sum + took));
    seconds.checked_div(count).map(SignedDuration::from_secs)
}

/// Estimates the Ready replicas at each step, assuming that a pod becomes Ready `steps` steps after its creation.
fn estimate_ready(replicas: &Counts, steps: usize) -> Counts {
    let ready = |step: usize| {
        replicas[step].and(
            replicas[step.saturating_sub(steps)..=step]
                .iter()
                .flatten()
                .min()
                .copied(),
        )
    };
    (0..replicas.len()).map(ready).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pod_startup_time_is_estimated_from_the_recorded_replica_counts() {
        let replicas = [1, 3, 3, 3, 4, 2, 5, 5, 5].map(Some).to_vec();
        let ready = estimate_ready(&replicas, 2);
        assert_eq!(ready, [1, 1, 1, 3, 3, 2, 2, 2, 5].map(Some));
        let grid = Grid {
            start: 600,
            step: 15,
            steps: 9,
            phase: SignedDuration::ZERO,
        };
        assert_eq!(
            mean_startup_time(&replica_counts(&replicas, &ready), grid),
            Some(SignedDuration::from_secs(30))
        );
        assert_eq!(
            mean_startup_time(&replica_counts(&replicas, &vec![Some(0); 9]), grid),
            None
        );
    }
}
