//! Computes from the record what one pod has served, and at which load it would use 70 % of its CPU request.

use jiff::{SignedDuration, Timestamp};

use super::curves::{self, FEWEST_STEPS, percentile};
use crate::replay::timeline::{Sample, Timeline};

/// The share of its capacity that a pod should use.
pub(super) const HEADROOM: f64 = 0.7;
/// The time for which a load must last to count as served.
const SUSTAINED: SignedDuration = SignedDuration::from_mins(5);

/// The highest total load that lasted.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Peak {
    pub(super) at: Timestamp,
    pub(super) load: f64,
    /// The pods that shared it, but at least today's.
    pub(super) pods: u32,
}

impl Peak {
    /// Finds the peak outside of outages and rollouts, in which retries and double counts inflate the load.
    pub(super) fn find(totals: &[Sample], timeline: &Timeline, today: u32) -> Option<Self> {
        let counted = timeline.counted.clone();
        let length = timeline.grid.steps_in(SUSTAINED).min(counted.len() / 10).max(1);
        let has_counts = counted.clone().any(|step| timeline.recorded(step).is_some());
        let parts = counted.clone().step_by(length).filter_map(|start| {
            let end = counted.end.min(start + length);
            let loads = totals[start..end].iter().filter_map(|it| Some(it.number()?.as_f64()));
            let near = start.saturating_sub(3 * length)..counted.end.min(end + length);
            let counts = || near.clone().filter_map(|step| timeline.recorded(step));
            // More pods than today's may have served this load.
            if has_counts && counts().next().is_none() {
                return None;
            }
            // Pods that a scale-up has just added are not Ready either, but the Ready ones do not become fewer.
            let has_lost_pods = counts()
                .zip(counts().skip(1))
                .any(|(before, after)| after.ready < before.ready.min(after.replicas));
            let is_calm = !has_lost_pods && counts().all(|it| it.ready <= it.replicas);
            let is_whole = counts().all(|it| it.ready >= it.replicas);
            let peak = Self {
                at: timeline.grid.time(start.midpoint(end)),
                load: percentile(loads, 50)?,
                pods: counts().map(|it| it.replicas).fold(today, u32::max),
            };
            Some((peak, [is_calm && is_whole, is_calm, true]))
        });
        let parts: Vec<_> = parts.collect();
        // A workload that always lacks a pod has no undisturbed time, so the demands are lowered in turn.
        let with = |demand: usize| {
            parts
                .iter()
                .filter(move |(_, meets)| meets[demand])
                .map(|(peak, _)| *peak)
        };
        let demand = (0..3).find(|demand| 2 * with(*demand).count() >= parts.len())?;
        let highest = with(demand).max_by(|one, other| one.load.total_cmp(&other.load));
        highest.filter(|peak| peak.load > 0.0)
    }

    pub(super) fn per_pod(self) -> f64 {
        self.load / f64::from(self.pods.max(1))
    }
}

/// Returns the load at which a pod uses `cores`, from pairs of a pod's load and CPU usage. Returns `None` if an idle pod
/// already uses nearly that much, because more replicas would then not lower the usage.
pub(super) fn load_at(cores: f64, points: &[(f64, f64)]) -> Option<f64> {
    if points.len() < FEWEST_STEPS {
        return None;
    }
    let [(quiet_load, quiet_cores), (load, used)] = curves::ends(points)?;
    // Under an autoscaler, the load of a pod varies too little to tell its idle usage.
    let mut idle = 0.0;
    if quiet_load < 0.8 * load {
        idle = (used - load * (used - quiet_cores) / (load - quiet_load)).max(0.0);
    }
    (used > idle && idle < 0.85 * cores && load > 0.0).then(|| load * (cores - idle) / (used - idle))
}

/// Rounds down to two significant digits, or to three if that would lose more than 1.5 %.
pub(super) fn round_down(value: f64) -> f64 {
    let to = |digits: f64| {
        let exponent = digits - 1.0 - value.log10().floor();
        let scale = 10_f64.powf(exponent.abs()).round();
        if exponent > 0.0 {
            (value * scale).floor() / scale
        } else {
            (value / scale).floor() * scale
        }
    };
    if to(2.0) >= 0.985 * value { to(2.0) } else { to(3.0) }
}

#[cfg(test)]
mod tests {
    use autoscaler_core::Quantity;
    use rstest::rstest;

    use super::*;
    use crate::replay::grid::Grid;
    use crate::replay::timeline::{Record, ReplicaCount};

    /// Returns the load per pod at the peak. Each part has its minutes, its load, its replicas and the Ready ones.
    fn per_pod(parts: &[(usize, i64, u32, u32)], today: u32) -> f64 {
        let steps = || parts.iter().flat_map(|part| vec![part; part.0]);
        let totals: Vec<_> = steps()
            .map(|part| Sample::Number(Quantity::from_units(part.1)))
            .collect();
        let record = Record {
            replica_counts: steps()
                .map(|&(_, _, replicas, ready)| Some(ReplicaCount { replicas, ready }))
                .collect(),
            source: "",
            scrape_interval: SignedDuration::ZERO,
        };
        let timeline = Timeline {
            grid: Grid {
                step: 60,
                steps: totals.len(),
                ..Grid::default()
            },
            counted: 0..totals.len(),
            record: Some(record),
            ..Timeline::default()
        };
        Peak::find(&totals, &timeline, today).unwrap().per_pod()
    }

    #[rstest]
    #[case::nothing(&[])]
    #[case::spike(&[(2, 9_000, 8, 8)])]
    #[case::outage_with_retries(&[(60, 1_600, 8, 2), (10, 2_000, 8, 8)])]
    #[case::rollout_that_counts_twice(&[(10, 1_500, 8, 10)])]
    #[case::fewer_pods_at_a_lower_load(&[(60, 700, 2, 2)])]
    fn only_the_lasting_peak_of_the_total_sets_the_load_per_pod(#[case] event: &[(usize, i64, u32, u32)]) {
        let parts = [
            &[(300, 200, 8, 8), (60, 800, 8, 8), (100, 200, 8, 8)],
            event,
            &[(300, 200, 8, 8)],
        ]
        .concat();
        assert!((per_pod(&parts, 8) - 100.0).abs() < 1e-9);
    }

    #[test]
    fn peak_is_shared_by_at_least_the_requested_and_the_present_replicas() {
        for (replicas, ready, today) in [(8, 5, 2), (4, 4, 8)] {
            let parts = [(300, 200, replicas, ready), (60, 800, replicas, ready)];
            assert!((per_pod(&parts, today) - 100.0).abs() < 1e-9);
        }
    }

    #[test]
    fn load_at_a_cpu_usage_allows_for_idle_usage_and_ignores_outliers() {
        let point = |load: u8| {
            (
                f64::from(load),
                if load % 20 == 7 {
                    3.0
                } else {
                    0.05 + 0.001 * f64::from(load)
                },
            )
        };
        let points: Vec<_> = (10..100).map(point).collect();
        assert!((load_at(0.35, &points).unwrap() / 300.0 - 1.0).abs() < 0.05);
        assert_eq!(load_at(0.05, &points), None);
    }

    #[test]
    fn target_value_is_never_rounded_up() {
        let rounded = [82.9, 149.9, 12.9, 0.799, 0.004_56, 123_456.0].map(|it| round_down(it).to_string());
        assert_eq!(rounded, ["82", "149", "12.9", "0.79", "0.0045", "123000"]);
    }
}
