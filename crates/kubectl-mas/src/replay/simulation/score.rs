//! Scores a series of replica counts by its cost and by how well it covered the load.

use std::ops::Range;

use autoscaler_core::Bounds;
use jiff::{SignedDuration, Timestamp};
use serde::Serialize;

use super::need::Need;
use crate::replay::grid::Grid;
use crate::replay::timeline::{ReplicaCount, Timeline, changes, to_f64};

/// The time within which a change in the opposite direction counts as a flap.
const FLAP: SignedDuration = SignedDuration::from_mins(10);

/// The length of a close-up.
pub(crate) const CLOSE_UP: SignedDuration = SignedDuration::from_hours(3);

#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Score {
    pub(crate) minutes: f64,
    /// The cost, which includes pods that are starting or stopping.
    pub(crate) pod_hours: f64,
    /// The overloaded minutes: those with fewer Ready replicas than the load required.
    pub(crate) short_minutes: f64,
    /// The missing replicas, multiplied by the minutes for which they were missing.
    pub(crate) short_pod_minutes: f64,
    /// The minutes in which the load required more than `maxReplicas`.
    pub(crate) minutes_beyond_maximum: f64,
    pub(crate) most_short: u32,
    pub(crate) most_short_at: Option<Timestamp>,
    pub(crate) changes: u32,
    pub(crate) flaps: u32,
    pub(crate) minutes_at_minimum: f64,
    pub(crate) minutes_at_maximum: f64,
    pub(crate) minutes_at_zero: f64,
    /// The minutes in which the load or the replica count is unknown. They do not count in `short_minutes`.
    pub(crate) minutes_without_data: f64,
}

impl Score {
    pub(crate) fn new(
        replica_counts: &[Option<ReplicaCount>],
        needs: &[Option<Need>],
        bounds: Bounds,
        timeline: &Timeline,
        steps: Range<usize>,
    ) -> Self {
        let grid = timeline.grid;
        let removed = changes(replica_counts, steps.clone()).map(|(_, from, to)| f64::from(from.saturating_sub(to)));
        let stopping_hours = removed.sum::<f64>() * timeline.stopped_after.as_secs_f64() / 3_600.0;
        // Pods cost money even while their number is not recorded, so fill each gap with the last known count. Fill a
        // gap at the start with the first known count.
        let first = replica_counts[steps.clone()].iter().flatten().next().copied();
        let last = |last: &mut Option<ReplicaCount>, size: &Option<ReplicaCount>| {
            *last = size.or(*last);
            Some(last.map(|size| size.replicas))
        };
        let known = || replica_counts[steps.clone()].iter().scan(first, last).flatten();
        let at = |replicas: u32| grid.minutes(to_f64(known().filter(|own| *own == replicas).count()));
        let beyond = needs[steps.clone()]
            .iter()
            .flatten()
            .filter(|need| need.replicas > bounds.max().get());
        let mut score = Self {
            minutes: grid.minutes(to_f64(steps.len())),
            pod_hours: grid.minutes(known().map(f64::from).sum()) / 60.0 + stopping_hours,
            minutes_at_minimum: at(bounds.lowest().get()),
            minutes_at_maximum: at(bounds.max().get()),
            minutes_at_zero: at(0),
            minutes_beyond_maximum: grid.minutes(to_f64(beyond.count())),
            ..Self::default()
        };
        let (mut without_data, mut short, mut missing) = (0.0, 0.0, 0.0);
        for step in steps.clone() {
            match needs[step]
                .zip(replica_counts[step])
                .map(|(need, size)| need.replicas.saturating_sub(size.ready))
            {
                None => without_data += 1.0,
                Some(0) => {}
                Some(lack) => {
                    (short, missing) = (short + 1.0, missing + f64::from(lack));
                    if lack > score.most_short {
                        (score.most_short, score.most_short_at) = (lack, Some(grid.time(step)));
                    }
                }
            }
        }
        [score.minutes_without_data, score.short_minutes, score.short_pod_minutes] =
            [without_data, short, missing].map(|steps| grid.minutes(steps));
        (score.changes, score.flaps) = changes_and_flaps(replica_counts, grid, steps);
        score
    }

    /// Returns whether there are more than a few flaps, and about two for each hour of a working day.
    pub(crate) fn is_flapping(&self) -> bool {
        f64::from(self.flaps) >= (15.0 * self.minutes / (24.0 * 60.0)).max(4.0)
    }

    /// Returns whether the data lacks more than a few hours of a week.
    pub(crate) fn is_under_a_week(&self) -> bool {
        self.minutes - self.minutes_without_data < 6.75 * 24.0 * 60.0
    }

    /// Returns how many pod-hours this score saves compared with `other`, in percent of the pod-hours of `other`.
    pub(crate) fn saving(&self, other: &Self) -> f64 {
        100.0 * (other.pod_hours - self.pod_hours) / other.pod_hours.max(f64::MIN_POSITIVE)
    }
}

/// Returns the middle of the [`CLOSE_UP`] with the most missing pod-minutes. A shortage in the first minutes does not
/// count, because it comes from the count at which the replay starts.
pub(crate) fn worst_hours(
    counts: &[Option<ReplicaCount>],
    needs: &[Option<Need>],
    timeline: &Timeline,
) -> Option<Timestamp> {
    let (grid, counted) = (timeline.grid, timeline.counted.clone());
    let lack = |step: usize| {
        needs[step]
            .zip(counts[step])
            .map_or(0, |(need, count)| need.replicas.saturating_sub(count.ready))
    };
    let short = counted.clone().skip(grid.steps_in(FLAP)).filter(|step| lack(*step) > 0);
    let short: Vec<usize> = short.collect();
    let (mut first, mut sum, mut worst) = (0, 0_u64, None);
    for step in &short {
        sum += u64::from(lack(*step));
        while step - short[first] >= grid.steps_in(CLOSE_UP) {
            sum -= u64::from(lack(short[first]));
            first += 1;
        }
        worst = worst.max(Some((sum, short[first].midpoint(*step))));
    }
    Some(grid.time(worst?.1))
}

fn changes_and_flaps(replica_counts: &[Option<ReplicaCount>], grid: Grid, steps: Range<usize>) -> (u32, u32) {
    let (mut count, mut flaps, mut last) = (0, 0, None);
    for (step, from, to) in changes(replica_counts, steps) {
        count += 1;
        flaps +=
            u32::from(last.is_some_and(|(before, grew)| grew != (from < to) && step - before <= grid.steps_in(FLAP)));
        last = Some((step, from < to));
    }
    (count, flaps)
}
