//! Replays many autoscalers, and keeps one row for each. They run one after another, so that Prometheus gets one
//! request at a time.

mod report;

use std::collections::HashSet;

use anyhow::{Result, ensure};
use jiff::Timestamp;
use serde::Serialize;

use super::choose::Workloads;
use super::holdout::Search;
use super::score::Score;
use super::{Replayer, progress, summary, write};
use crate::manifest::Manifest;
use crate::selection::{Name, listed};
use crate::setting::Setting;
use crate::{CommandOutput, Output, formatted};

/// The result, as `-o json` prints it.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct Fleet {
    prometheus: String,
    since: Timestamp,
    until: Timestamp,
    totals: Totals,
    /// The rows: those with the largest saving first, then the most expensive, and last those without a replay.
    autoscalers: Vec<Row>,
    #[serde(skip)]
    suggests: bool,
}

/// The sums over all workloads. A workload with several autoscalers counts once.
#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
struct Totals {
    replayed: usize,
    not_replayed: usize,
    pod_hours: f64,
    short_minutes: f64,
    flaps: u32,
    saved_pod_hours: f64,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct Row {
    namespace: String,
    kind: String,
    name: String,
    /// The reason why the autoscaler was not replayed.
    reason: Option<String>,
    #[serde(flatten)]
    replay: Option<Replay>,
    #[serde(skip)]
    short_name: String,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct Replay {
    conclusion: String,
    /// Whether the replay matches the recorded replicas. `None` if they cannot tell.
    matches_record: Option<bool>,
    /// The autoscaler that scales the workload now, if it is another one.
    scaled_by: Option<String>,
    /// The score of a replay of this autoscaler's own settings.
    #[serde(flatten)]
    score: Score,
    /// Whether a search for cheaper settings ran. It needs `--suggest` and enough data.
    searched: bool,
    saving: Option<Saving>,
    /// The plot and the details as HTML. It is rendered at once, so that the steps of a replay need not be kept.
    #[serde(skip)]
    section: String,
}

/// The best suggestion.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct Saving {
    /// The saving in the last third of the period, which the search has not seen.
    percent: f64,
    /// That percentage of the pod-hours of the whole period.
    pod_hours: f64,
    settings: Vec<Setting>,
    command: Option<String>,
}

pub(super) async fn run(
    replayer: &Replayer<'_>,
    manifests: &[Manifest],
    selected: &[&Manifest],
    out: &mut CommandOutput,
) -> Result<()> {
    let arguments = replayer.arguments;
    ensure!(
        arguments.set.is_empty() && arguments.svg.is_none() && !arguments.hints.is_specific(),
        "--set, --query, --request and --svg apply to one autoscaler, so name one: {}",
        listed(selected)
    );
    let (workloads, mut counted) = (Workloads::new(manifests), HashSet::new());
    let (mut rows, mut totals) = (Vec::new(), Totals::default());
    // Take the autoscalers that really scale first, so that the totals count them and not their replacements.
    let mut selected = selected.to_vec();
    selected.sort_by_key(|it| super::choose::precedence(it));
    for (manifest, number) in selected.iter().zip(1..) {
        let ([namespace, kind, name], short_name) =
            (manifest.identity().map(str::to_owned), Name::of(manifest).to_string());
        progress::say(&format!(
            "[{number}/{}] replaying {short_name} in {namespace}",
            selected.len()
        ));
        let result = replay(replayer, &workloads, manifest).await;
        match &result {
            Ok(replay) => totals.add(replay, counted.insert(manifest.target())),
            Err(_) => totals.not_replayed += 1,
        }
        let reason = result.as_ref().err().map(|error| format!("{error:#}"));
        rows.push(Row {
            namespace,
            kind,
            name,
            reason,
            replay: result.ok(),
            short_name,
        });
    }
    let rank = |row: &Row| {
        row.replay
            .as_ref()
            .map(|it| (it.saving.as_ref().map(|it| it.pod_hours), it.score.pod_hours))
    };
    rows.sort_by(|one, other| rank(other).partial_cmp(&rank(one)).unwrap_or(std::cmp::Ordering::Equal));
    let fleet = Fleet {
        prometheus: replayer.server.address.clone(),
        since: replayer.period.0,
        until: replayer.period.1,
        totals,
        autoscalers: rows,
        suggests: arguments.suggest,
    };
    out.output = formatted(arguments.output, &fleet, || {
        report::text(&fleet, arguments.output == Some(Output::Wide))
    })?;
    if let Some(file) = &arguments.html {
        write(file, &report::html(&fleet), out);
    }
    ensure!(fleet.totals.replayed > 0, "no autoscaler could be replayed");
    Ok(())
}

async fn replay(replayer: &Replayer<'_>, workloads: &Workloads<'_>, manifest: &Manifest) -> Result<Replay> {
    let mut choice = workloads.choose(manifest, &[])?;
    choice.is_one_of_many = true;
    choice.ensure_source(replayer.server)?;
    let (outcome, timeline) = replayer.replay(&choice).await?;
    let saving = |search: &Search| {
        let best = search.suggestions.first()?;
        let percent = best.score.saving(&search.present);
        Some(Saving {
            percent,
            pod_hours: outcome.present.score.pod_hours * percent / 100.0,
            settings: best.settings.clone(),
            command: best.command.clone(),
        })
    };
    let section = replayer
        .arguments
        .html
        .as_ref()
        .map(|_| report::section(&outcome, &timeline));
    let trust = outcome.trust.as_ref().filter(|trust| !trust.is_inconclusive());
    Ok(Replay {
        conclusion: summary::conclusion(&outcome),
        matches_record: trust.map(|trust| trust.trusted),
        scaled_by: choice
            .changed
            .as_ref()
            .map(|_| format!("{} {}", choice.present.kind, choice.present.name)),
        score: outcome.changed.as_ref().unwrap_or(&outcome.present).score,
        searched: outcome.search.is_some(),
        saving: outcome.search.as_ref().and_then(saving),
        section: section.transpose()?.unwrap_or_default(),
    })
}

impl Totals {
    fn add(&mut self, Replay { score, saving, .. }: &Replay, is_new_workload: bool) {
        self.replayed += 1;
        if is_new_workload {
            self.pod_hours += score.pod_hours;
            self.short_minutes += score.short_minutes;
            self.flaps += score.flaps;
            self.saved_pod_hours += saving.as_ref().map_or(0.0, |it| it.pod_hours);
        }
    }
}
