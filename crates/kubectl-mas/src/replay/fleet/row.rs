//! What the report of many autoscalers keeps of each.

use std::cmp::{Ordering, Reverse};

use anyhow::Result;
use jiff::Timestamp;
use serde::Serialize;

use super::prices::{Cost, Prices};
use crate::manifest::Manifest;
use crate::replay::advice::diagnosis::{Diagnosis, Problem, Severity};
use crate::replay::advice::trial::Suggestion;
use crate::replay::fetch::choose::Deployed;
use crate::replay::outcome::{Identity, Outcome};
use crate::replay::render::conclusion::{cautions, conclusion, first_run_notes};
use crate::replay::simulation::score::Score;
use crate::selection::Name;
use crate::setting::Setting;
use crate::text::percent;

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Row {
    pub(super) namespace: String,
    kind: String,
    name: String,
    /// The reason why the autoscaler was not replayed.
    pub(super) reason: Option<String>,
    /// The diagnosis. An autoscaler that does not scale can have one without a replay.
    #[serde(flatten)]
    pub(super) verdict: Option<Verdict>,
    #[serde(flatten)]
    pub(super) replay: Option<Replay>,
    #[serde(skip)]
    pub(super) short_name: String,
    /// Whether the totals include the row. A workload with several autoscalers counts once.
    #[serde(skip)]
    pub(super) is_counted: bool,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Verdict {
    pub(super) severity: Severity,
    pub(super) problem: Problem,
    pub(super) finding: String,
    /// What to change, as "old → new".
    #[serde(rename = "whatToChange")]
    pub(super) changes: Vec<String>,
}

impl From<Diagnosis> for Verdict {
    fn from(it: Diagnosis) -> Self {
        Self {
            severity: it.severity,
            problem: it.problem,
            finding: it.finding,
            changes: it.changes,
        }
    }
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Replay {
    /// The time at which the data begins.
    pub(super) since: Timestamp,
    /// The overloaded minutes of the recorded replicas.
    pub(super) recorded_short_minutes: Option<f64>,
    /// The recorded or else the replayed overload, by the metrics that show the load. `None` if no metric does.
    pub(super) overloaded_minutes: Option<f64>,
    /// The change as YAML and as a command, if it can be written as such.
    yaml: Option<String>,
    command: Option<String>,
    /// What a user must know before making the change, or to understand the row.
    pub(super) notes: Vec<String>,
    conclusion: String,
    /// Whether the replay matches the recorded replicas. `None` if none are recorded, or it has never run.
    matches_record: Option<bool>,
    /// The autoscaler that scales the workload now, if it is another one.
    scaled_by: Option<String>,
    /// The score of a replay of this autoscaler's own settings.
    #[serde(flatten)]
    pub(super) score: Score,
    pub(super) cost: Cost,
    /// Whether a search for cheaper settings ran. It needs `--suggest` and enough data.
    searched: bool,
    pub(super) saving: Option<Saving>,
    /// What the change costs, if it saves nothing.
    pub(super) added_cost: Option<Cost>,
    /// The plot and the details as HTML. It is rendered at once, so that the steps of a replay need not be kept.
    #[serde(skip)]
    pub(super) section: String,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Saving {
    /// The saving in percent of the cost.
    percent: f64,
    #[serde(flatten)]
    pub(super) cost: Cost,
    settings: Vec<Setting>,
    command: Option<String>,
}

impl Row {
    pub(super) fn new(manifest: &Manifest, verdict: Option<Verdict>, replay: Result<Replay>, is_counted: bool) -> Self {
        let [namespace, kind, name] = manifest.identity().map(str::to_owned);
        Self {
            namespace,
            kind,
            name,
            reason: replay.as_ref().err().map(|error| format!("{error:#}")),
            verdict,
            replay: replay.ok(),
            short_name: Name::of(manifest).to_string(),
            is_counted,
        }
    }

    /// Orders rows by severity. Within one, orders risks by their overload, savings by their size, and the others by
    /// their cost.
    pub(super) fn by_urgency(&self, other: &Self) -> Ordering {
        let severity = |row: &Self| Some(Reverse(row.verdict.as_ref()?.severity));
        let weight = |row: &Self| {
            let it = row.replay.as_ref()?;
            let is_risk = row.verdict.as_ref()?.severity <= Severity::Warning;
            let by_any_metric = it.recorded_short_minutes.unwrap_or(it.score.short_minutes);
            let overload = if is_risk {
                it.overloaded_minutes.unwrap_or(by_any_metric)
            } else {
                0.0
            };
            Some((overload, it.saving.as_ref().map(|it| it.cost.rank()), it.cost.rank()))
        };
        let by_weight = weight(other).partial_cmp(&weight(self)).unwrap_or(Ordering::Equal);
        severity(other).cmp(&severity(self)).then(by_weight)
    }
}

impl Replay {
    pub(super) fn new(outcome: &Outcome, prices: Prices, suggests: bool) -> Self {
        let diagnosis = &outcome.diagnosis;
        let suggestion = diagnosis.suggestion.as_ref();
        let score = outcome.changed.as_ref().unwrap_or(&outcome.present).score;
        // A replay that does not match says nothing about the real cost.
        let paid = match &outcome.recorded {
            Some(recorded) if outcome.is_mismatch() || outcome.has_never_run() => recorded.score,
            _ => score,
        };
        let cost = Cost::new(&paid, outcome.requests, prices);
        let mut saving = None;
        let mut added_cost = None;
        if let Some(percent) = saved_percent(outcome) {
            if percent > 0.0 && !outcome.is_mismatch() {
                saving = Some(Saving {
                    percent,
                    cost: cost.times(percent / 100.0),
                    settings: suggestion.map_or_default(|it| it.settings.clone()),
                    command: suggestion.and_then(|it| it.command.clone()),
                });
            } else if percent < 0.0 {
                added_cost = Some(cost.times(-percent / 100.0));
            }
        }
        let Identity { kind, name, .. } = &outcome.present_autoscaler;
        let scaled_by = outcome.changed.is_some().then(|| format!("{kind} {name}"));
        let mut notes = Vec::new();
        if outcome.has_never_run() || outcome.deployed == Deployed::DryRun {
            notes.push("it does not scale this workload yet".to_owned());
            notes.extend(first_run_notes(outcome));
        }
        notes.extend(suggestion.into_iter().flat_map(|it| cautions(it, outcome)));
        if let Some(other) = &scaled_by {
            notes.push(format!("{other} scales this workload now"));
        }
        notes.extend(outcome.bounds_change.clone());
        if let Some(why) = &outcome.no_saving {
            notes.push(format!("no saving is estimated, because {why}"));
        } else if suggests && outcome.search.is_none() && !outcome.is_mismatch() && !diagnosis.problem.prevents_search()
        {
            notes.push("too little data for --suggest".to_owned());
        }
        if outcome.is_mismatch() && suggestion.is_some() {
            notes.push("the replay does not match the recorded replicas".to_owned());
        }
        if outcome.follows_a_queue && diagnosis.problem != Problem::OscillatingQueue {
            notes.push("consider spec.queue".to_owned());
        }
        Self {
            since: outcome.since,
            recorded_short_minutes: outcome.recorded.as_ref().map(|it| it.score.short_minutes),
            overloaded_minutes: outcome.overloaded_minutes,
            yaml: suggestion.map(|it| it.yaml.clone()),
            command: suggestion.and_then(|it| it.command.clone()),
            notes,
            conclusion: conclusion(outcome),
            matches_record: outcome.trust.as_ref().map(|trust| trust.trusted),
            scaled_by,
            score,
            cost,
            searched: outcome.search.is_some(),
            saving,
            added_cost,
            section: String::new(),
        }
    }

    /// Returns what the change saves. That is negative if it costs more.
    pub(super) fn net_saving(&self) -> Option<Cost> {
        let saved = self.saving.as_ref().map(|it| it.cost);
        saved.or(self.added_cost.map(|it| it.times(-1.0)))
    }

    /// Formats the overload as a share of the period.
    pub(super) fn overloaded(&self) -> String {
        self.overloaded_minutes
            .map_or("-".to_owned(), |minutes| self.share(minutes))
    }

    /// Formats some minutes as a share of the period.
    pub(super) fn share(&self, minutes: f64) -> String {
        percent(minutes, self.score.minutes)
    }

    pub(super) const fn matches(&self) -> &'static str {
        match self.matches_record {
            Some(true) => "yes",
            Some(false) => "no",
            None => "unknown",
        }
    }
}

/// Returns what the change saves, in percent of today's cost. For an autoscaler that has never run, starting it is part
/// of the change.
fn saved_percent(outcome: &Outcome) -> Option<f64> {
    if outcome.no_saving.is_some() || outcome.diagnosis.problem == Problem::UntestedTarget {
        return None;
    }
    let by_change = outcome.diagnosis.suggestion.as_ref().map(Suggestion::saving);
    if !outcome.has_never_run() {
        return by_change;
    }
    let (_, recorded) = outcome.first_comparison()?;
    let mut started = outcome.present.score;
    started.pod_hours *= 1.0 - by_change.unwrap_or_default() / 100.0;
    (recorded.pod_hours > 0.0).then(|| started.saving(recorded))
}
