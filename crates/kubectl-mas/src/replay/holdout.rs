//! Runs the search for settings on the first two thirds of the data, and validates its results on the last third.

use std::ops::Range;

use anyhow::{Result, ensure};
use autoscaler_core::Bounds;
use jiff::Timestamp;
use json_patch::Patch;
use serde::Serialize;

use super::choose::Choice;
use super::need::Need;
use super::score::Score;
use super::simulate::simulate;
use super::suggest::{self, Knobs};
use super::timeline::{Loads, ReplicaCounts, Timeline};
use crate::convert::SCALED_OBJECT;
use crate::setting::Setting;

/// The result of `--suggest`. All scores cover the last third of the data, which the search did not see.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Search {
    pub(super) unseen_since: Timestamp,
    pub(super) tried: usize,
    pub(super) present: Score,
    /// The settings that were also better in the last third, the cheapest first.
    pub(super) suggestions: Vec<Suggestion>,
    /// The settings that were better in the first two thirds, but not in the last.
    pub(super) rejected: Vec<Suggestion>,
}

#[derive(Debug, Serialize)]
pub(super) struct Suggestion {
    pub(super) settings: Vec<Setting>,
    pub(super) patch: Patch,
    #[serde(flatten)]
    pub(super) score: Score,
    #[serde(skip)]
    pub(super) replica_counts: ReplicaCounts,
}

/// Searches for cheaper settings, and checks them on the last third of the data. `present` is the replay of the current
/// settings.
pub(super) fn search_and_validate(
    choice: &Choice,
    (loads, timeline, needs): (&Loads, &Timeline, &[Option<Need>]),
    present: &ReplicaCounts,
) -> Result<Search> {
    let score = |replica_counts: &ReplicaCounts, bounds: Bounds, steps: &Range<usize>| {
        Score::new(replica_counts, needs, bounds, timeline.grid, steps.clone())
    };
    let Range { start, end } = timeline.counted;
    let split = end - (end - start) / 3;
    let (seen, unseen) = (start..split, split..end);
    let [current_seen, current] = [&seen, &unseen].map(|steps| score(present, choice.present.policy.bounds, steps));
    for (score, part) in [(current_seen, "first two thirds"), (current, "last third")] {
        ensure!(
            score.minutes_without_data < score.minutes / 2.0,
            "--suggest needs data for more than half of the {part} of the time"
        );
    }
    ensure!(
        current.minutes >= 30.0,
        "--suggest needs at least 90 minutes of data, and preferably some weeks"
    );
    let base = choice.changed.as_ref().unwrap_or(&choice.present);
    let replay = |settings: &[Setting], steps: &Range<usize>| {
        let tried = base.with(settings)?;
        let replica_counts = simulate(&tried.policy, loads, timeline, needs, steps.end)?;
        anyhow::Ok((
            score(&replica_counts, tried.policy.bounds, steps),
            replica_counts,
            tried,
        ))
    };
    let (found, tried) = suggest::search(Knobs::new(base, &choice.settings), current_seen, |settings| {
        Some(replay(settings, &seen).ok()?.0)
    });
    let mut candidates = Vec::new();
    for settings in found {
        let (score, replica_counts, mut tried) = replay(&settings, &unseen)?;
        if tried.kind == SCALED_OBJECT {
            // Make the patch set the interval that was replayed. Otherwise the converted object would keep KEDA's
            // `pollingInterval`, which `convert` writes to this field.
            tried.object["spec"]["intervalSeconds"] = tried.spec.interval_seconds.into();
        }
        let patch = json_patch::diff(&choice.named.object, &tried.object);
        candidates.push(Suggestion {
            settings: [choice.settings.clone(), settings].concat(),
            patch,
            score,
            replica_counts,
        });
    }
    candidates.sort_by(|one, other| one.score.pod_hours.total_cmp(&other.score.pod_hours));
    let holds =
        |it: &Suggestion| it.score.pod_hours < current.pod_hours && it.score.short_minutes <= current.short_minutes;
    let (suggestions, rejected) = candidates.into_iter().partition(holds);
    Ok(Search {
        unseen_since: timeline.grid.time(split),
        tried,
        present: current,
        suggestions,
        rejected,
    })
}
