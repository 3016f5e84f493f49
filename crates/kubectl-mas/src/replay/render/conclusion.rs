//! Writes the sentences that say what a replay found, and what a change would do.

use autoscaler_api::KIND;

use crate::replay::advice::diagnosis::{Diagnosis, Problem};
use crate::replay::advice::first_run::HighestLoad;
use crate::replay::advice::suggest::SMALLEST_SAVING;
use crate::replay::advice::trial::Suggestion;
use crate::replay::outcome::{Identity, Outcome};
use crate::replay::simulation::score::Score;
use crate::setting::Setting;
use crate::text::{counted, duration, figure};

const IDLE_CPU: &str =
    "each further pod adds its idle CPU, which the replay leaves out, so the cost can be much higher";

/// Summarizes the outcome: a first run against the record, the effect of `--set`, the diagnosis with its change, and
/// any doubt about the replay.
pub(crate) fn conclusion(outcome: &Outcome) -> String {
    let present = &outcome.present.score;
    let problem = outcome.diagnosis.problem;
    if problem == Problem::SuspiciousQuery {
        // Every figure rests on the mistaken query.
        return format!("{} {}", outcome.diagnosis.finding, action(outcome).unwrap_or_default());
    }
    let mut sentences: Vec<_> = first_run_notes(outcome)
        .iter()
        .map(|it| with_initial(it, str::to_uppercase) + ".")
        .collect();
    if let Some(changed) = &outcome.changed {
        let mut effect = against(&changed.score, present, outcome.lowers_cpu_target) + &doubt(outcome);
        if outcome.lowers_cpu_target {
            effect = format!("{effect}; {IDLE_CPU}");
        }
        let basis = if sentences.is_empty() {
            ""
        } else {
            "Compared with the unchanged autoscaler, "
        };
        sentences.push(format!("{basis}{} {effect}.", changed_settings(outcome)));
    }
    let finding = &outcome.diagnosis.finding;
    if outcome.has_never_run() && !problem.prevents_search() && problem != Problem::UntestedTarget {
        sentences.push(format!("In the replay, {}", with_initial(finding, str::to_lowercase)));
    } else {
        sentences.push(finding.clone());
    }
    sentences.extend(action(outcome));
    if let Some(why) = &outcome.no_saving {
        sentences.push(format!("No saving is estimated, because {why}."));
    }
    if outcome.follows_a_queue {
        sentences.push("A MetricAutoscaler with spec.queue computes the workers that the jobs need.".to_owned());
    }
    if let Some(change) = &outcome.bounds_change {
        sentences.push(format!("{change}, but the replay uses today's value throughout."));
    }
    if outcome.is_mismatch() && problem != Problem::Mismatch && !problem.prevents_search() {
        sentences.push("The replay does not match the recorded replicas, so treat it with caution.".to_owned());
    }
    if present.minutes_without_data >= 0.01 * present.minutes {
        sentences.push(format!(
            "There is no data for {}.",
            duration(present.minutes_without_data)
        ));
    }
    sentences.join(" ")
}

/// Compares an autoscaler that has not scaled yet with the record. The sentences lack their capitals and full stops.
pub(crate) fn first_run_notes(outcome: &Outcome) -> Vec<String> {
    let Some((first_run, recorded)) = outcome.first_comparison() else {
        return Vec::new();
    };
    let (subject, run) = match &outcome.changed {
        Some(changed) => ("the changed autoscaler", changed),
        None => ("this autoscaler", &outcome.present),
    };
    let adds_idle_cpu = first_run.scales_on_cpu && run.score.pod_hours > recorded.pod_hours;
    let mut notes = vec![format!(
        "compared with the recorded {}, {subject} {}{}",
        first_run.recorded_replicas(),
        against(&run.score, recorded, adds_idle_cpu),
        doubt(outcome)
    )];
    if adds_idle_cpu {
        notes.push(IDLE_CPU.to_owned());
    }
    notes.extend(first_run.highest_loads.iter().map(HighestLoad::describe));
    if outcome.diagnosis.problem != Problem::UntestedTarget {
        notes.extend(first_run.warning().map(|warning| format!("warning: {warning}")));
    }
    notes
}

/// Returns the clause that follows a comparison if the replay cannot predict a cost, and else an empty text.
fn doubt(outcome: &Outcome) -> String {
    let why = outcome.no_saving.as_ref();
    why.map_or_else(String::new, |why| format!(", but that is no prediction, because {why}"))
}

pub(crate) fn with_initial(text: &str, change: fn(&str) -> String) -> String {
    let (initial, rest) = text.split_at_checked(1).unwrap_or(("", text));
    change(initial) + rest
}

/// Says what to change and what that does, or what a search has found in vain.
fn action(outcome: &Outcome) -> Option<String> {
    let Diagnosis {
        changes, suggestion, ..
    } = &outcome.diagnosis;
    let change = changes.join(", ");
    if outcome.no_saving.is_none()
        && let Some(suggestion) = suggestion
    {
        let subject = if outcome.has_never_run() {
            "Compared with that replay, the change"
        } else {
            "That"
        };
        return Some(format!(
            "What to change: {change}. {subject} {}.",
            effect(suggestion, outcome)
        ));
    }
    if !changes.is_empty() {
        return Some(format!("What to do: {change}."));
    }
    let search = outcome.search.as_ref()?;
    Some(if search.rejected.is_empty() {
        format!(
            "None of {} alternatives saved {SMALLEST_SAVING}% without more overload or flapping.",
            search.tried
        )
    } else {
        "The cheaper settings that won on the first two thirds of the data lost on the last third.".to_owned()
    })
}

/// Completes a sentence about a suggestion: its cost, its overload, and the conditions under which they hold.
pub(crate) fn effect(suggestion: &Suggestion, outcome: &Outcome) -> String {
    let whole = &outcome.present.score;
    let mut parts = vec![against(
        &suggestion.score,
        &suggestion.baseline,
        suggestion.lowers_cpu_target,
    )];
    if suggestion.score.minutes < whole.minutes {
        parts.push(format!(" in the last {}", duration(suggestion.score.minutes)));
    }
    parts.extend(
        cautions(suggestion, outcome)
            .iter()
            .map(|caution| format!("; {caution}")),
    );
    parts.concat()
}

/// Returns what a user must know wherever a suggestion appears.
pub(crate) fn cautions(suggestion: &Suggestion, outcome: &Outcome) -> Vec<String> {
    let whole = suggestion.overall().baseline;
    let mut cautions = Vec::new();
    if (suggestion.saving() > 0.0 || suggestion.raises_target) && whole.is_under_a_week() {
        let data = duration(whole.minutes - whole.minutes_without_data);
        cautions.push(format!(
            "this rests on only {data} of data, and other days may need more pods"
        ));
    }
    if suggestion.lowers_cpu_target {
        cautions.push(IDLE_CPU.to_owned());
    }
    if let Some(why) = suggestion.budget_doubt {
        cautions.push(format!("{why}, so check that the new minimum allows an eviction"));
    }
    if suggestion.raises_target && suggestion.sets("forecast") {
        cautions.push("the higher target value is safe only while the forecast works".to_owned());
    }
    if !suggestion.patches_original {
        cautions.push("this needs a MetricAutoscaler".to_owned());
    } else if outcome.autoscaler.kind != KIND && suggestion.settings.iter().any(Setting::is_tolerance) {
        cautions.push("tolerance needs Kubernetes 1.35, or the feature gate HPAConfigurableTolerance".to_owned());
    }
    if suggestion.needs_time_zone {
        cautions.push("the forecast needs spec.timeZone".to_owned());
    }
    cautions
}

/// Describes the settings behind the "changed" column.
pub(crate) fn changed_settings(outcome: &Outcome) -> String {
    let Identity { kind, name, .. } = &outcome.autoscaler;
    let settings: Vec<String> = outcome.settings.iter().map(Setting::to_string).collect();
    if outcome.autoscaler == outcome.present_autoscaler {
        settings.join(", ")
    } else if settings.is_empty() {
        format!("{kind} {name}")
    } else {
        format!("{kind} {name} with {}", settings.join(", "))
    }
}

fn against(score: &Score, present: &Score, may_cost_more: bool) -> String {
    let [at_least, at_most] = if may_cost_more {
        ["at least ", "at most "]
    } else {
        [""; 2]
    };
    let cost = match score.saving(present) {
        _ if present.pod_hours == 0.0 => format!("{} pod-hours instead of none", figure(score.pod_hours)),
        0.0 => format!("{at_least}the same pod-hours"),
        saving if saving > 0.0 => format!("{at_most}{}% fewer pod-hours", figure(saving)),
        saving => format!("{at_least}{}% more pod-hours", figure(-saving)),
    };
    let more = if score.flaps != present.flaps {
        format!(
            ", and {} instead of {}",
            counted(score.flaps.into(), "flap"),
            present.flaps
        )
    } else if score.changes > present.changes {
        format!(
            ", and {} instead of {}",
            counted(score.changes.into(), "change"),
            present.changes
        )
    } else {
        String::new()
    };
    let overload = counted(score.short_minutes, "overloaded minute");
    format!(
        "would have cost {cost}, with {overload} instead of {}{more}",
        figure(present.short_minutes)
    )
}
