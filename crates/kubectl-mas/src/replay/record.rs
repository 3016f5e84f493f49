//! The sizes that a workload really had, and how long its pods took until they were ready.

use anyhow::{Result, ensure};
use autoscaler_core::{Quantity, Replicas, Seconds};
use jiff::SignedDuration;

use super::grid::Grid;
use super::past::{Record, Sample, Size, Sizes, changes};
use super::queries::SizeQuery;
use super::ranges::Ranges;

/// Where nothing tells how long a pod takes. Without any delay every replay looks too good.
const READY_AFTER: SignedDuration = SignedDuration::from_secs(30);
/// A pod that takes longer has waited for something else than its start.
const LONGEST_START: SignedDuration = SignedDuration::from_mins(10);

/// By which a Prometheus for several clusters usually tells them apart.
const CLUSTER_LABELS: &str = "cluster, cluster_name, k8s_cluster, k8s_cluster_name, prometheus";

type Counts = Vec<Option<u32>>;

/// From the first of the queries that finds any. With the time until a pod is ready: as it is `given`, or as it was.
pub(super) async fn read(
    ranges: &mut Ranges<'_>,
    queries: &[SizeQuery],
    (interval, given): (Seconds, Option<SignedDuration>),
    missing: &mut Vec<String>,
) -> Result<(Option<Record>, SignedDuration)> {
    let grid = ranges.grid;
    for query in queries {
        let Some(mut replicas) = counts(ranges, "the recorded sizes", &query.replicas).await? else {
            continue;
        };
        if query.is_ours() {
            let late = grid.steps_in(interval.duration());
            replicas = (0..grid.steps)
                .map(|step| replicas[step].and(replicas.get(step + late).copied().flatten().or(replicas[step])))
                .collect();
        }
        let ready = match &query.ready {
            Some(ready) => counts(ranges, "the ready replicas", ready).await?,
            None => None,
        };
        let ready_after = given.or_else(|| usual_start(&sizes(&replicas, ready.as_ref()?), grid));
        let ready_after = ready_after.unwrap_or_else(|| assumed(missing));
        let ready = ready.unwrap_or_else(|| ready_by_the_clock(&replicas, grid.steps_in(ready_after)));
        let last = replicas.iter().rposition(Option::is_some).unwrap_or_default();
        let record = Record {
            sizes: sizes(&replicas, &ready),
            source: query.name,
            scrape_interval: ranges.scrape_interval(&query.replicas, last).await,
        };
        return Ok((Some(record), ready_after));
    }
    let looked_for = |query: &SizeQuery| {
        let exporter = if query.is_ours() {
            "the operator"
        } else {
            "kube-state-metrics"
        };
        format!("{} from {exporter}", query.replicas)
    };
    let looked_for: Vec<_> = queries.iter().map(looked_for).collect();
    missing.push(format!(
        "No sizes are recorded. Prometheus has no {}.",
        looked_for.join(", and no ")
    ));
    Ok((None, given.unwrap_or_else(|| assumed(missing))))
}

fn assumed(missing: &mut Vec<String>) -> SignedDuration {
    let why = "kube-state-metrics has recorded no start of a pod";
    missing.push(format!(
        "Pods are taken to be ready after {READY_AFTER:#}, because {why}. Say otherwise with --ready-after."
    ));
    READY_AFTER
}

/// None if there is none at any time.
async fn counts(ranges: &mut Ranges<'_>, about: &str, selector: &str) -> Result<Option<Counts>> {
    let samples = ranges
        .ask(about, &format!("max by ({CLUSTER_LABELS}) ({selector})"))
        .await?;
    ensure!(
        !samples.contains(&Sample::Several),
        "several clusters have {selector}: choose one with --label, by one of {CLUSTER_LABELS}"
    );
    let whole = |number: Quantity| Replicas::saturating(number.nanos() / Quantity::from_units(1).nanos()).get();
    let counts: Counts = samples.iter().map(|sample| sample.number().map(whole)).collect();
    Ok(counts.iter().any(Option::is_some).then_some(counts))
}

fn sizes(replicas: &Counts, ready: &Counts) -> Sizes {
    let size = |(replicas, ready): (&Option<u32>, &Option<u32>)| {
        replicas.zip(*ready).map(|(replicas, ready)| Size { replicas, ready })
    };
    replicas.iter().zip(ready).map(size).collect()
}

/// The mean, not the median: scrapes round each time to their interval, some up and some down.
fn usual_start(sizes: &Sizes, grid: Grid) -> Option<SignedDuration> {
    let took = |(step, _, to): (usize, u32, u32)| {
        let mut wanted = sizes[step..]
            .iter()
            .take(grid.steps_in(LONGEST_START))
            .map_while(|size| size.filter(|size| size.replicas >= to));
        wanted
            .position(|size| size.ready >= to)
            .map(|steps| grid.second(steps) - grid.start)
    };
    let growths = changes(sizes, 0..sizes.len()).filter(|(_, from, to)| from < to);
    let (count, seconds) = growths
        .filter_map(took)
        .fold((0, 0), |(count, sum), took| (count + 1, sum + took));
    seconds.checked_div(count).map(SignedDuration::from_secs)
}

/// Those that have been there for so many steps.
fn ready_by_the_clock(replicas: &Counts, steps: usize) -> Counts {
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
    fn the_start_of_a_pod_is_found_again_in_the_sizes() {
        let replicas = [1, 3, 3, 3, 4, 2, 5, 5, 5].map(Some).to_vec();
        let ready = ready_by_the_clock(&replicas, 2);
        assert_eq!(ready, [1, 1, 1, 3, 3, 2, 2, 2, 5].map(Some));
        let grid = Grid {
            start: 600,
            step: 15,
            steps: 9,
            phase: SignedDuration::ZERO,
        };
        assert_eq!(
            usual_start(&sizes(&replicas, &ready), grid),
            Some(SignedDuration::from_secs(30))
        );
        assert_eq!(usual_start(&sizes(&replicas, &vec![Some(0); 9]), grid), None);
    }
}
