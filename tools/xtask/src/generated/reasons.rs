//! Generates `docs/reference/reasons.md` from the API crate's table of condition reasons.

use autoscaler_api::conditions::ConditionType;
use autoscaler_api::conditions::feature::{self, FeatureCondition, FeatureReason};
use autoscaler_api::conditions::reason::{EVENTS, Entry, TABLE};

const INTRODUCTION: &str = "\
<!-- Generated from crates/api by `make generate`. Do not edit. -->
# Conditions and reasons

`kubectl describe mas NAME` shows the conditions. `kubectl get mas -o wide` shows the reasons of `Ready` and of
`ScalingLimited`. The message of a condition has the details.
";

const EVENTS_INTRODUCTION: &str = "\
The reasons of `ScalingLimited` change with the load, so they emit no events, except `ScaleDownBlockedByMetric`. An
autoscaler can emit a burst of 25 events, and then one every five minutes.
";

pub(super) fn markdown() -> String {
    let features = FeatureCondition::ALL
        .iter()
        .map(|of| format!("| `{}` | {} | True |\n", of.as_str(), of.meaning()));
    let conditions: String = ConditionType::ALL.map(condition).into_iter().chain(features).collect();
    let of_features = feature::TABLE.iter().map(feature_reason);
    let reasons: String = TABLE.iter().map(reason).chain(of_features).collect();
    let events: String = EVENTS.iter().map(event).collect();
    format!(
        "{INTRODUCTION}\n## Conditions\n\n| type | meaning | healthy status |\n|---|---|---|\n{conditions}\n\
         ## Reasons\n\n| reason | conditions | meaning | what to do |\n|---|---|---|---|\n{reasons}\n\
         ## Events\n\n{EVENTS_INTRODUCTION}\n| reason | when |\n|---|---|\n{events}"
    )
}

fn condition(condition: ConditionType) -> String {
    format!(
        "| `{}` | {} | {} |\n",
        condition.as_str(),
        condition.meaning(),
        condition.good().as_str()
    )
}

fn reason(entry: &Entry) -> String {
    let Entry {
        reason,
        stands_in,
        meaning,
        action,
    } = entry;
    let stands_in: Vec<String> = stands_in
        .iter()
        .map(|(condition, status)| format!("{}={}", condition.as_str(), status.as_str()))
        .collect();
    let meaning: Vec<&str> = meaning.iter().map(|line| line.trim()).collect();
    format!(
        "| `{reason}` | {} | {} | {action} |\n",
        stands_in.join(", "),
        meaning.join(" ")
    )
}

fn feature_reason(entry: &FeatureReason) -> String {
    let (condition, status) = (entry.condition.as_str(), entry.status.as_str());
    format!(
        "| `{}` | {condition}={status} | {} | {} |\n",
        entry.reason, entry.meaning, entry.action
    )
}

fn event((reason, when): &(&str, &str)) -> String {
    format!("| {reason} | {when} |\n")
}
