//! Describes an outcome as text and tables, which both the terminal and the HTML page render.

use jiff::Timestamp;
use serde::Serialize;

use super::conclusion::{changed_settings, conclusion, effect};
use crate::replay::advice::holdout::Search;
use crate::replay::advice::trial::Suggestion;
use crate::replay::fetch::choose::Deployed;
use crate::replay::outcome::{Identity, Outcome};
use crate::replay::simulation::score::Score;
use crate::replay::simulation::trust::{NOISE, Trust};
use crate::text::{counted, figure, percent};
use crate::time::clock;

const DAY_IN_MINUTES: f64 = 24.0 * 60.0;

#[derive(Debug)]
pub(crate) enum Block {
    Conclusion(String),
    Plot,
    /// A plot of the hours around a moment.
    CloseUp(Timestamp),
    Heading(&'static str),
    Text(String),
    /// A table whose first row and first column are headings.
    Table(Vec<Vec<String>>),
    Command(String),
    Yaml(String),
    List(Vec<String>),
}

/// The output of `-o json`: the conclusion, followed by the outcome.
#[derive(Debug, Serialize)]
pub(crate) struct Concluded<'a> {
    pub(crate) conclusion: String,
    #[serde(flatten)]
    pub(crate) outcome: &'a Outcome,
}

/// Returns the conclusion, the plot, and how to make the change of the diagnosis.
pub(crate) fn headline(outcome: &Outcome) -> Vec<Block> {
    let mut blocks = vec![Block::Conclusion(conclusion(outcome)), Block::Plot];
    blocks.extend(
        outcome
            .diagnosis
            .suggestion
            .iter()
            .flat_map(|it| edit_blocks(it, outcome)),
    );
    blocks
}

/// Returns the whole report of one autoscaler.
pub(crate) fn blocks(outcome: &Outcome) -> Vec<Block> {
    headline(outcome).into_iter().chain(details(outcome)).collect()
}

/// Returns what follows the headline.
pub(crate) fn details(outcome: &Outcome) -> Vec<Block> {
    let Outcome {
        present_autoscaler: Identity { kind, namespace, name },
        interval_seconds,
        ready_after_seconds,
        stopped_after_seconds,
        capacity_percent,
        ..
    } = outcome;
    let (since, until) = (clock(outcome.since), clock(outcome.until));
    let changed = outcome
        .changed
        .as_ref()
        .map(|_| format!(" Changed: {}.", changed_settings(outcome)));
    let runs = [
        ("recorded", outcome.recorded.as_ref()),
        ("present", Some(&outcome.present)),
        ("changed", outcome.changed.as_ref()),
    ];
    let mut blocks = vec![Block::Text(trust_text(outcome))];
    blocks.extend([
        Block::Text(format!(
            "From {since} to {until} UTC, with a decision every {interval_seconds} s. A pod is Ready after {ready_after_seconds} s, \
             stops in {stopped_after_seconds} s, and can serve {capacity_percent}% of today's target value (--capacity). \
             Present: the settings of {kind} {namespace}/{name}.{}",
            changed.unwrap_or_default()
        )),
        table(runs.into_iter().filter_map(|(title, run)| Some((title.to_owned(), run?.score))).collect()),
    ]);
    blocks.extend(worst_moment(&outcome.present.score));
    blocks.extend(outcome.worst_hours.map(Block::CloseUp));
    if let Some(search) = &outcome.search {
        blocks.extend(search_blocks(search, outcome));
        blocks.extend(forecast_blocks(search, outcome));
    }
    if !outcome.missing.is_empty() {
        blocks.extend([Block::Heading("Missing data"), Block::List(outcome.missing.clone())]);
    }
    blocks.extend([
        Block::Heading("What a replay cannot know"),
        Block::List(outcome.cannot_know.clone()),
    ]);
    blocks
}

fn trust_text(outcome: &Outcome) -> String {
    if outcome.has_never_run() {
        let text = match outcome.deployed {
            Deployed::DryRun => "The autoscaler is a dry run, so the recorded replicas show the workload without it.",
            Deployed::Yes => "The autoscaler is new, so the recorded replicas show the workload without it.",
            Deployed::Unknown => {
                "The autoscaler counts as new, because its manifest has no status, and the recorded replicas changed \
                 rarely or never. If it does run, replay it by its name, without -f."
            }
        };
        return text.to_owned();
    }
    let Some(trust) = &outcome.trust else {
        return "There are no recorded replicas to check the replay against.".to_owned();
    };
    let Trust { source, .. } = trust;
    let verdict = match (trust.trusted, trust.recorded_changes) {
        (true, 0) => "matches the recorded replicas, which never changed",
        (true, _) => "matches the recorded replicas",
        (false, _) => "does not match the recorded replicas",
    };
    let [same, off, unexplained] = [
        trust.same_size_percent,
        trust.deviation_percent,
        trust.unexplained_percent,
    ]
    .map(|it| percent(it, 100.0));
    let mut sentences = vec![format!(
        "A replay of the present settings {verdict} ({source}). It has the recorded count {same} of the time, and is off \
         by {off} on average, or by {unexplained} if the load is uncertain by {NOISE}%."
    )];
    if trust.cost_difference_percent.abs() >= 0.5 {
        let sign = if trust.cost_difference_percent > 0.0 {
            "more"
        } else {
            "fewer"
        };
        sentences.push(format!(
            "It has {}% {sign} pod-hours.",
            figure(trust.cost_difference_percent.abs())
        ));
    }
    if trust.recorded_percent < 95.0 {
        sentences.push(format!(
            "Replicas are recorded for only {}% of the time.",
            figure(trust.recorded_percent)
        ));
    }
    if outcome.bounds_change.is_some() {
        sentences.push(
            "Only the time since the bounds changed is compared. To replay only that, pass its start as --since."
                .to_owned(),
        );
    } else if !trust.trusted && !outcome.diagnosis.problem.prevents_search() {
        sentences.push(
            "The settings may have been different, or another writer set the replicas: try a later --since.".to_owned(),
        );
    }
    if !trust.trusted && outcome.deployed == Deployed::Unknown {
        sentences.push("If this manifest has never run, replay it as a MetricAutoscaler with mode: DryRun.".to_owned());
    }
    sentences.join(" ")
}

fn search_blocks(search: &Search, outcome: &Outcome) -> Vec<Block> {
    let Identity { kind, name, .. } = &outcome.autoscaler;
    let how = format!(
        "{} settings were tried on the data before {}. The best ones were then validated on the later data.",
        search.tried,
        clock(search.unseen_since)
    );
    let describe = |it: &Suggestion| match it.changes.as_slice() {
        [] => format!("{kind} {name}, unchanged, {}", effect(it, outcome)),
        changes => format!("{} {}", changes.join(", "), effect(it, outcome)),
    };
    let mut blocks = vec![Block::Heading("Cheaper settings"), Block::Text(how)];
    if !search.suggestions.is_empty() {
        blocks.push(Block::Text("The table has the scores on that later data:".to_owned()));
        let numbered = search.suggestions.iter().zip(1..);
        let numbered = numbered.map(|(it, number)| (format!("{number}"), it.score));
        blocks.push(table(
            [("present".to_owned(), search.present)]
                .into_iter()
                .chain(numbered)
                .collect(),
        ));
    }
    for (suggestion, number) in search.suggestions.iter().zip(1..) {
        blocks.push(Block::Text(format!("{number}. {}.", describe(&suggestion.overall()))));
        if !is_in_headline(suggestion, outcome) {
            blocks.extend(edit_blocks(&suggestion.overall(), outcome));
        }
    }
    blocks.extend(
        search
            .rejected
            .iter()
            .map(|it| Block::Text(format!("Not suggested: {}.", describe(it)))),
    );
    blocks
}

fn is_in_headline(suggestion: &Suggestion, outcome: &Outcome) -> bool {
    let chosen = outcome.diagnosis.suggestion.as_ref();
    chosen.is_some_and(|chosen| chosen.settings == suggestion.settings)
}

/// Says what a forecast would add, unless the suggestions already include one.
fn forecast_blocks(search: &Search, outcome: &Outcome) -> Vec<Block> {
    let mut shown = search.suggestions.iter().chain(&outcome.diagnosis.suggestion);
    if shown.any(|it| it.sets("forecast")) {
        return Vec::new();
    }
    let best = search.suggestions.first().map_or(0.0, Suggestion::saving);
    let better = search.with_forecast.as_ref().filter(|it| it.saving() >= best + 1.0);
    let text = match (search.no_forecast, better) {
        (Some(why), _) => format!("The search did not try a forecast: {why}."),
        (None, None) => "The search found nothing to gain from adding or removing a forecast.".to_owned(),
        (None, Some(it)) => format!("{} {}.", it.changes.join(", "), effect(&it.overall(), outcome)),
    };
    let mut blocks = vec![Block::Heading("With a forecast"), Block::Text(text)];
    blocks.extend(better.into_iter().flat_map(|it| edit_blocks(&it.overall(), outcome)));
    blocks
}

/// Returns the risks of a suggestion, and the ways to apply it.
fn edit_blocks(suggestion: &Suggestion, outcome: &Outcome) -> Vec<Block> {
    if suggestion.settings.is_empty() {
        return Vec::new();
    }
    let mut sentences = risks(suggestion, outcome);
    let kind = &outcome.autoscaler.kind;
    sentences.push(if suggestion.patches_original {
        "Change these fields in the manifest:".to_owned()
    } else {
        format!("Apply this beside the {kind}. It is a dry run, which only reports what it would do:")
    });
    let mut blocks = vec![Block::Text(sentences.join(" ")), Block::Yaml(suggestion.yaml.clone())];
    if suggestion.patches_original
        && let Some(command) = &suggestion.command
    {
        blocks.push(Block::Text("Or, if no GitOps tool would undo it:".to_owned()));
        blocks.push(Block::Command(command.clone()));
    }
    blocks
}

fn worst_moment(score: &Score) -> Option<Block> {
    let (time, beyond) = (clock(score.most_short_at?), score.minutes_beyond_maximum);
    let hint = if beyond > 0.0 {
        format!(
            " For {} minutes the load needed more than the maximum number of replicas.",
            figure(beyond)
        )
    } else {
        String::new()
    };
    Some(Block::Text(format!(
        "With the present settings, the largest shortage of replicas was at {time}.{hint}"
    )))
}

/// Returns the sentences that a user should read before applying a suggestion.
fn risks(suggestion: &Suggestion, outcome: &Outcome) -> Vec<String> {
    let Suggestion { score, baseline, .. } = suggestion;
    let mut sentences = Vec::new();
    if outcome.no_saving.is_some() {
        return sentences;
    }
    if score.short_minutes > baseline.short_minutes {
        let extra = percent(score.short_minutes - baseline.short_minutes, baseline.minutes);
        sentences.push(format!("The change adds overload for {extra} of the time."));
    }
    if score.most_short > baseline.most_short {
        let lacking = counted(score.most_short.into(), "replica");
        sentences.push(format!(
            "At worst it lacks {lacking} instead of {}.",
            baseline.most_short
        ));
    }
    let error = outcome
        .recorded
        .as_ref()
        .map_or(0.0, |it| outcome.present.score.saving(&it.score).abs());
    if !outcome.has_never_run() && (0.0..error).contains(&suggestion.saving()) {
        sentences.push(format!(
            "The saving is uncertain: the replay differs from the recorded pod-hours by {}%.",
            figure(error)
        ));
    }
    sentences
}

fn table(scores: Vec<(String, Score)>) -> Block {
    Block::Table(rows(scores))
}

/// Returns the table of the scores up to the number of changes.
pub(crate) fn brief_table(scores: Vec<(String, Score)>) -> Block {
    Block::Table(rows(scores).into_iter().take(6).collect())
}

fn rows(scores: Vec<(String, Score)>) -> Vec<Vec<String>> {
    let days = scores[0].1.minutes / DAY_IN_MINUTES;
    let (days, unit) = if days < 1.0 { (1.0, "") } else { (days, " a day") };
    let row = |title: &str, cell: &dyn Fn(&Score) -> f64| {
        let cells = scores.iter().map(|(_, score)| figure(cell(score)));
        [title.to_owned()].into_iter().chain(cells).collect::<Vec<_>>()
    };
    let rows = [
        row("pod-hours", &|it| it.pod_hours),
        row("overloaded minutes", &|it| it.short_minutes),
        row("replicas lacking, on average", &|it| {
            it.short_pod_minutes / it.short_minutes.max(f64::MIN_POSITIVE)
        }),
        row("replicas lacking, at worst", &|it| it.most_short.into()),
        row(&format!("changes{unit}"), &|it| f64::from(it.changes) / days),
        row(&format!("flaps{unit}"), &|it| f64::from(it.flaps) / days),
        row("minutes at the minimum", &|it| it.minutes_at_minimum),
        row("minutes at the maximum", &|it| it.minutes_at_maximum),
        row("minutes at zero", &|it| it.minutes_at_zero),
        row("minutes without data", &|it| it.minutes_without_data),
    ];
    let head = [String::new()]
        .into_iter()
        .chain(scores.into_iter().map(|(title, _)| title))
        .collect();
    [head].into_iter().chain(rows).collect()
}
