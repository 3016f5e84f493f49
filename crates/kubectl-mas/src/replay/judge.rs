//! What the search finds in the first two thirds of the past, judged on the last.

use std::ops::Range;

use anyhow::{Result, ensure};
use autoscaler_core::Bounds;
use jiff::Timestamp;
use json_patch::Patch;
use serde::Serialize;

use super::choose::Choice;
use super::need::Need;
use super::past::{Loads, Past, Sizes};
use super::score::Score;
use super::simulate::simulate;
use super::suggest::{self, Knobs};
use crate::convert::SCALED_OBJECT;
use crate::setting::Setting;

/// Its scores are of the last third, which the search has not seen.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Search {
    pub(super) unseen_since: Timestamp,
    pub(super) tried: usize,
    pub(super) present: Score,
    /// The cheapest first.
    pub(super) suggestions: Vec<Suggestion>,
    /// Better in the part that was seen, and not in the other.
    pub(super) rejected: Vec<Suggestion>,
}

#[derive(Debug, Serialize)]
pub(super) struct Suggestion {
    pub(super) settings: Vec<Setting>,
    pub(super) patch: Patch,
    #[serde(flatten)]
    pub(super) score: Score,
    #[serde(skip)]
    pub(super) sizes: Sizes,
}

/// `present` are the sizes of the present settings.
pub(super) fn judge(
    choice: &Choice,
    (loads, past, needs): (&Loads, &Past, &[Option<Need>]),
    present: &Sizes,
) -> Result<Search> {
    let score =
        |sizes: &Sizes, bounds: Bounds, steps: &Range<usize>| Score::of(sizes, needs, bounds, past.grid, steps.clone());
    let Range { start, end } = past.counted;
    let split = end - (end - start) / 3;
    let (seen, unseen) = (start..split, split..end);
    let [today_seen, today] = [&seen, &unseen].map(|steps| score(present, choice.present.policy.bounds, steps));
    for (score, part) in [(today_seen, "first two thirds"), (today, "last third")] {
        ensure!(
            score.minutes_without_data < score.minutes / 2.0,
            "--suggest needs data for more than half of the {part} of the time"
        );
    }
    ensure!(
        today.minutes >= 30.0,
        "--suggest needs at least 90 minutes of the past, and better some weeks"
    );
    let base = choice.changed.as_ref().unwrap_or(&choice.present);
    let replay = |settings: &[Setting], steps: &Range<usize>| {
        let tried = base.with(settings)?;
        let sizes = simulate(&tried.policy, loads, past, needs, steps.end)?;
        anyhow::Ok((score(&sizes, tried.policy.bounds, steps), sizes, tried))
    };
    let (found, tried) = suggest::search(Knobs::of(base, &choice.settings), today_seen, |settings| {
        Some(replay(settings, &seen).ok()?.0)
    });
    let mut judged = Vec::new();
    for settings in found {
        let (score, sizes, mut tried) = replay(&settings, &unseen)?;
        if tried.kind == SCALED_OBJECT {
            // `convert` writes the interval at which KEDA polls.
            tried.object["spec"]["intervalSeconds"] = tried.spec.interval_seconds.into();
        }
        let patch = json_patch::diff(&choice.named.object, &tried.object);
        judged.push(Suggestion {
            settings: [choice.settings.clone(), settings].concat(),
            patch,
            score,
            sizes,
        });
    }
    judged.sort_by(|one, other| one.score.pod_hours.total_cmp(&other.score.pod_hours));
    let holds = |it: &Suggestion| it.score.pod_hours < today.pod_hours && it.score.short_minutes <= today.short_minutes;
    let (suggestions, rejected) = judged.into_iter().partition(holds);
    Ok(Search {
        unseen_since: past.grid.time(split),
        tried,
        present: today,
        suggestions,
        rejected,
    })
}
