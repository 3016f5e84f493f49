//! Describes an outcome as text and tables, which both the terminal and the HTML page render.

use autoscaler_api::KIND;

use jiff::Timestamp;
use serde::Serialize;

use super::holdout::{Search, Suggestion};
use super::outcome::{Identity, Outcome};
use super::score::Score;
use super::suggest::SMALLEST_SAVING;
use super::trust::{EVALUATIONS_OFF, Trust};
use crate::setting::Setting;
use crate::text::figure;
use crate::time::clock;

const DAY_IN_MINUTES: f64 = 24.0 * 60.0;

#[derive(Debug)]
pub(super) enum Block {
    Conclusion(String),
    Plot,
    /// A plot of the hours around a moment.
    CloseUp(Timestamp),
    Heading(&'static str),
    Text(String),
    /// A table whose first row and first column are headings.
    Table(Vec<Vec<String>>),
    Command(String),
    List(Vec<String>),
}

/// The output of `-o json`: the conclusion, followed by the outcome.
#[derive(Debug, Serialize)]
pub(super) struct Concluded<'a> {
    pub(super) conclusion: String,
    #[serde(flatten)]
    pub(super) outcome: &'a Outcome,
}

/// Summarizes the outcome in one sentence: whether the replay is reliable, and its main result.
pub(super) fn conclusion(outcome: &Outcome) -> String {
    let trust = match &outcome.trust {
        Some(Trust { trusted: true, .. }) => "The replay matches the recorded replicas",
        Some(trust) if trust.is_inconclusive() => {
            "The recorded replicas never changed, so they cannot confirm the replay"
        }
        Some(Trust { trusted: false, .. }) => {
            "The replay does not match the recorded replicas, so treat it with caution"
        }
        None => "There are no recorded replicas to check the replay against",
    };
    let present = &outcome.present.score;
    let finding = match (&outcome.search, &outcome.changed) {
        (Some(search), _) => match search.suggestions.first() {
            Some(best) => format!(
                "in the last {} hours, which the search has not seen, suggestion 1 {}",
                figure(search.present.minutes / 60.0),
                against(&best.score, &search.present)
            ),
            None if search.rejected.is_empty() => format!(
                "the present settings are good: none of {} alternatives{} saved {SMALLEST_SAVING}% without more overload or flapping",
                search.tried,
                if search.with_forecast.is_some() { " without a forecast" } else { "" }
            ),
            None => {
                "keep the present settings: the candidates that won on the first two thirds of the data lost on the last third"
                    .to_owned()
            }
        },
        (None, Some(changed)) => format!("{} {}", change(outcome), against(&changed.score, present)),
        (None, None) => format!(
            "the present settings cost {} pod-hours, and were overloaded for {} of {} minutes",
            figure(present.pod_hours),
            figure(present.short_minutes),
            figure(present.minutes)
        ),
    };
    let gaps = (present.minutes_without_data > 0.0)
        .then(|| format!(" ({} minutes have no data)", figure(present.minutes_without_data)));
    format!("{trust}; {finding}{}.", gaps.unwrap_or_default())
}

/// Describes the settings behind the "changed" column.
fn change(outcome: &Outcome) -> String {
    let Identity { kind, name, .. } = &outcome.autoscaler;
    match (
        outcome.autoscaler == outcome.present_autoscaler,
        listed(&outcome.settings),
    ) {
        (true, settings) => settings,
        (false, settings) if settings.is_empty() => format!("{kind} {name}"),
        (false, settings) => format!("{kind} {name} with {settings}"),
    }
}

fn listed(settings: &[Setting]) -> String {
    settings.iter().map(Setting::to_string).collect::<Vec<_>>().join(", ")
}

fn against(score: &Score, present: &Score) -> String {
    let cost = match score.saving(present) {
        _ if present.pod_hours == 0.0 => format!("{} pod-hours instead of none", figure(score.pod_hours)),
        0.0 => "the same pod-hours".to_owned(),
        saving => format!(
            "{}% {} pod-hours",
            figure(saving.abs()),
            if saving > 0.0 { "fewer" } else { "more" }
        ),
    };
    let [short, before] = [score, present].map(|score| figure(score.short_minutes));
    let flaps =
        (score.flaps > present.flaps).then(|| format!(", and {} flaps instead of {}", score.flaps, present.flaps));
    let changes = (score.changes > present.changes)
        .then(|| format!(", and {} changes instead of {}", score.changes, present.changes));
    let more = flaps.or(changes).unwrap_or_default();
    format!("would have cost {cost}, with {short} overloaded minutes instead of {before}{more}")
}

pub(super) fn blocks(outcome: &Outcome) -> Vec<Block> {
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
        .map(|_| format!(" Changed: {}.", change(outcome)));
    let runs = [
        ("recorded", outcome.recorded.as_ref()),
        ("present", Some(&outcome.present)),
        ("changed", outcome.changed.as_ref()),
    ];
    let mut blocks = vec![Block::Conclusion(conclusion(outcome))];
    blocks.extend(outcome.trust.as_ref().map(|trust| Block::Text(trust_text(trust))));
    blocks.extend([
        Block::Plot,
        Block::Text(format!(
            "From {since} to {until} UTC, with a decision every {interval_seconds} s. A pod is Ready after {ready_after_seconds} s, \
             stops in {stopped_after_seconds} s, and can serve {capacity_percent}% of today's target value (--capacity). \
             Present: the settings of {kind} {namespace}/{name}.{}",
            changed.unwrap_or_default()
        )),
        table(runs.into_iter().filter_map(|(title, run)| Some((title.to_owned(), run?.score))).collect()),
    ]);
    blocks.extend(worst_moment(&outcome.present.score));
    blocks.extend(outcome.present.score.most_short_at.map(Block::CloseUp));
    if let Some(search) = &outcome.search {
        blocks.extend(search_blocks(search, outcome));
        blocks.extend(forecast_blocks(search, &outcome.autoscaler));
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

fn trust_text(trust: &Trust) -> String {
    let Trust {
        source,
        matched_changes,
        recorded_changes,
        scrape_interval_seconds,
        ..
    } = trust;
    let [same, off, recorded] = [trust.same_size_percent, trust.deviation_percent, trust.recorded_percent].map(figure);
    let mut text = format!(
        "A replay of the present settings reproduces {matched_changes} of the {recorded_changes} recorded changes, within {EVALUATIONS_OFF} \
         evaluations and one scrape interval ({scrape_interval_seconds} s). It has the recorded replica count {same}% of the time, and is off by {off}% on average ({source})."
    );
    if trust.cost_difference_percent.abs() >= 0.5 {
        let sign = if trust.cost_difference_percent > 0.0 {
            "more"
        } else {
            "fewer"
        };
        text = format!(
            "{text} It has {}% {sign} pod-hours.",
            figure(trust.cost_difference_percent.abs())
        );
    }
    if trust.recorded_percent < 95.0 {
        text = format!("{text} Replicas are recorded for only {recorded}% of the time.");
    }
    if let Some(missed) = trust.first_missed.filter(|_| !trust.trusted) {
        let why = "The settings may have been different then, or another writer set the replicas";
        text = format!(
            "{text} The first change that it misses was at {}. {why}: try a later --since.",
            clock(missed)
        );
    }
    text
}

fn search_blocks(search: &Search, outcome: &Outcome) -> Vec<Block> {
    let autoscaler = &outcome.autoscaler;
    let Search {
        tried,
        present,
        suggestions,
        rejected,
        ..
    } = search;
    let how = format!(
        "{tried} settings were tried on the data before {}. The best ones were then validated on the later data.",
        clock(search.unseen_since)
    );
    let describe = |it: &Suggestion| match it.settings.as_slice() {
        [] => format!(
            "{} {}, unchanged, {}",
            autoscaler.kind,
            autoscaler.name,
            against(&it.score, present)
        ),
        settings => format!("{} {}", listed(settings), against(&it.score, present)),
    };
    let mut blocks = vec![Block::Heading("Suggestions"), Block::Text(how)];
    if !suggestions.is_empty() {
        let numbered = suggestions
            .iter()
            .zip(1..)
            .map(|(it, number)| (format!("{number}"), it.score));
        blocks.push(table(
            [("present".to_owned(), *present)].into_iter().chain(numbered).collect(),
        ));
    }
    for (suggestion, number) in suggestions.iter().zip(1..) {
        let (what, risks) = (describe(suggestion), risks(suggestion, present, outcome));
        blocks.push(Block::Text(format!("{number}. {what}.{risks}")));
        blocks.extend(suggestion.command.clone().map(Block::Command));
    }
    blocks.extend(
        rejected
            .iter()
            .map(|it| Block::Text(format!("Not suggested: {}.", describe(it)))),
    );
    blocks
}

/// Says what a forecast would add, unless the suggestions already include one.
fn forecast_blocks(search: &Search, Identity { kind, .. }: &Identity) -> Vec<Block> {
    let best = search
        .suggestions
        .first()
        .map_or(0.0, |it| it.score.saving(&search.present));
    let better = search
        .with_forecast
        .as_ref()
        .filter(|it| it.score.saving(&search.present) >= best + SMALLEST_SAVING);
    let has_one = |it: &Suggestion| {
        it.settings
            .iter()
            .any(|setting| setting.steps().next() == Some("forecast"))
    };
    let text = match (search.no_forecast, better) {
        (Some(why), _) => format!("The search did not try a forecast: {why}."),
        (None, None) if search.suggestions.iter().any(has_one) => return Vec::new(),
        (None, None) => "The search found nothing to gain from adding or removing a forecast.".to_owned(),
        (None, Some(it)) => {
            let convert = (kind != KIND).then(|| format!("a {KIND} (see kubectl mas convert)"));
            let query = it
                .command
                .is_none()
                .then(|| "a query of the total load (see docs/guide/forecast.md)".to_owned());
            let needs: Vec<String> = convert.into_iter().chain(query).collect();
            let (settings, result) = (listed(&it.settings), against(&it.score, &search.present));
            format!("{settings} {result}. This needs {}.", needs.join(" and "))
        }
    };
    let command = better.and_then(|it| it.command.clone()).map(Block::Command);
    [Block::Heading("With a forecast"), Block::Text(text)]
        .into_iter()
        .chain(command)
        .collect()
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
fn risks(
    Suggestion {
        score,
        settings,
        patches_original,
        ..
    }: &Suggestion,
    present: &Score,
    outcome: &Outcome,
) -> String {
    let kind = &outcome.autoscaler.kind;
    let error = outcome
        .recorded
        .as_ref()
        .map(|it| outcome.present.score.saving(&it.score).abs());
    let sentences = [
        (score.short_minutes > present.short_minutes).then(|| {
            let extra = figure(100.0 * (score.short_minutes - present.short_minutes) / present.minutes);
            format!(" It is overloaded for a further {extra}% of the time.")
        }),
        (score.most_short > present.most_short).then(|| {
            format!(
                " At worst it lacks {} replicas instead of {}.",
                score.most_short, present.most_short
            )
        }),
        error.filter(|error| *error > score.saving(present)).map(|error| {
            format!(
                " The saving is uncertain: the replay differs from the recorded pod-hours by {}%.",
                figure(error)
            )
        }),
        (!patches_original)
            .then(|| format!(" The patch is for the {KIND} that kubectl mas convert creates from this {kind}.")),
        (*patches_original && kind != KIND && settings.iter().any(Setting::is_tolerance)).then(|| {
            " The field tolerance needs Kubernetes 1.35, or the feature gate HPAConfigurableTolerance.".to_owned()
        }),
    ];
    sentences.into_iter().flatten().collect()
}

fn table(scores: Vec<(String, Score)>) -> Block {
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
    Block::Table([head].into_iter().chain(rows).collect())
}
