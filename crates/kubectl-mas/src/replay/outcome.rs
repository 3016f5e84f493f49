//! All that a replay has found, as `-o json` prints it.

use std::ops::Range;

use anyhow::{Result, ensure};
use autoscaler_core::Bounds;
use jiff::Timestamp;
use json_patch::Patch;
use serde::Serialize;

use super::choose::Choice;
use super::need::{Need, needs};
use super::past::{Loads, Past, Sizes};
use super::score::Score;
use super::simulate::simulate;
use super::suggest::Knobs;
use super::trust::Trust;
use super::{limits, suggest, tell};
use crate::autoscaler::Autoscaler;
use crate::convert::SCALED_OBJECT;
use crate::setting::Setting;

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Outcome {
    pub(super) conclusion: String,
    /// Whose settings are the present ones.
    pub(super) present_autoscaler: Name,
    /// Which one is changed or patched.
    pub(super) autoscaler: Name,
    pub(super) since: Timestamp,
    pub(super) until: Timestamp,
    pub(super) interval_seconds: u32,
    pub(super) ready_after_seconds: i64,
    pub(super) trust: Option<Trust>,
    pub(super) recorded: Option<Run>,
    pub(super) present: Run,
    pub(super) settings: Vec<Setting>,
    pub(super) changed: Option<Run>,
    pub(super) search: Option<Search>,
    pub(super) missing: Vec<String>,
    pub(super) cannot_know: Vec<String>,
    #[serde(skip)]
    pub(super) needs: Vec<Option<Need>>,
}

#[derive(Debug, PartialEq, Eq, Serialize)]
pub(super) struct Name {
    pub(super) kind: String,
    pub(super) namespace: String,
    pub(super) name: String,
}

#[derive(Debug, Serialize)]
pub(super) struct Run {
    #[serde(flatten)]
    pub(super) score: Score,
    /// From when on there were how many replicas; null where that is not known.
    replicas: Vec<(Timestamp, Option<u32>)>,
    #[serde(skip)]
    pub(super) sizes: Sizes,
}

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

/// What every replay has in common.
struct Stage<'a> {
    past: &'a Past,
    needs: &'a [Option<Need>],
}

impl Outcome {
    /// `loads` are those of each autoscaler of the choice.
    pub(super) fn of(choice: &Choice, past: &Past, loads: &[Loads], suggests: bool) -> Result<Self> {
        let policy = &choice.present.policy;
        let needs = needs(policy, &loads[0], past);
        let has_data = needs[past.counted.clone()].iter().any(Option::is_some);
        ensure!(
            has_data,
            "at no time all metrics have a number that can be believed. {}",
            past.missing.join(" ")
        );
        let stage = Stage { past, needs: &needs };
        let replay = |autoscaler: &Autoscaler, loads| {
            let sizes = simulate(&autoscaler.policy, loads, past, &needs, past.counted.end);
            sizes.map(|sizes| stage.run(sizes, autoscaler.policy.bounds))
        };
        let (present, last) = (replay(&choice.present, &loads[0])?, &loads[loads.len() - 1]);
        let trust = Trust::of(&present.sizes, past, policy.interval);
        let record = past.record.as_ref().filter(|_| trust.is_some());
        let mut outcome = Self {
            conclusion: String::new(),
            present_autoscaler: Name::of(&choice.present),
            autoscaler: Name::of(&choice.named),
            since: past.grid.time(past.counted.start),
            until: past.grid.time(past.counted.end),
            interval_seconds: policy.interval.get(),
            ready_after_seconds: past.ready_after.as_secs(),
            trust,
            recorded: record.map(|record| stage.run(record.sizes.clone(), policy.bounds)),
            settings: choice.settings.clone(),
            changed: choice
                .changed
                .as_ref()
                .map(|changed| replay(changed, last))
                .transpose()?,
            search: suggests
                .then(|| stage.search(choice, last, &present.sizes))
                .transpose()?,
            present,
            missing: past.missing.clone(),
            cannot_know: Vec::new(),
            needs,
        };
        let real = outcome.recorded.as_ref().unwrap_or(&outcome.present);
        outcome.cannot_know = limits::of(choice, &real.score, suggests);
        outcome.conclusion = tell::conclusion(&outcome);
        Ok(outcome)
    }
}

impl Name {
    fn of(
        Autoscaler {
            kind, namespace, name, ..
        }: &Autoscaler,
    ) -> Self {
        let [kind, namespace, name] = [kind, namespace, name].map(String::clone);
        Self { kind, namespace, name }
    }
}

impl Stage<'_> {
    fn score(&self, sizes: &Sizes, bounds: Bounds, steps: &Range<usize>) -> Score {
        Score::of(sizes, self.needs, bounds, self.past.grid, steps.clone())
    }

    fn run(&self, sizes: Sizes, bounds: Bounds) -> Run {
        let counted = &self.past.counted;
        let count = |step: usize| sizes[step].map(|size| size.replicas);
        let changes = counted
            .clone()
            .filter(|step| *step == counted.start || count(*step) != count(step - 1));
        Run {
            score: self.score(&sizes, bounds, counted),
            replicas: changes.map(|step| (self.past.grid.time(step), count(step))).collect(),
            sizes,
        }
    }

    fn search(&self, choice: &Choice, loads: &Loads, present: &Sizes) -> Result<Search> {
        let Range { start, end } = self.past.counted;
        let split = end - (end - start) / 3;
        let (seen, unseen) = (start..split, split..end);
        let [today_seen, today] =
            [&seen, &unseen].map(|steps| self.score(present, choice.present.policy.bounds, steps));
        for (score, part) in [(today_seen, "first two thirds"), (today, "last third")] {
            ensure!(
                score.minutes_without_data < score.minutes / 2.0,
                "--suggest needs data for more than half of the {part} of the time"
            );
        }
        let base = choice.changed.as_ref().unwrap_or(&choice.present);
        let replay = |settings: &[Setting], steps: &Range<usize>| {
            let tried = base.with(settings)?;
            let sizes = simulate(&tried.policy, loads, self.past, self.needs, steps.end)?;
            anyhow::Ok((self.score(&sizes, tried.policy.bounds, steps), sizes, tried))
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
        let holds =
            |it: &Suggestion| it.score.pod_hours < today.pod_hours && it.score.short_minutes <= today.short_minutes;
        let (suggestions, rejected) = judged.into_iter().partition(holds);
        Ok(Search {
            unseen_since: self.past.grid.time(split),
            tried,
            present: today,
            suggestions,
            rejected,
        })
    }
}
