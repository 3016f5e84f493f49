//! Generates `docs/reference/reasons.md` from the API crate's table of condition reasons. Each reason has a heading,
//! so that it has an anchor.

use autoscaler_api::conditions::ConditionType;
use autoscaler_api::conditions::reason::{EVENTS, Entry, TABLE};
use strum::{EnumMessage, VariantArray};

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
    let conditions: String = ConditionType::VARIANTS.iter().copied().map(condition).collect();
    let reasons: String = TABLE.iter().map(reason).collect();
    // An entry such as "the reason of Ready" stands for several reasons, which have their headings already.
    let is_shared = |reason: &str| reason.contains(' ');
    let shared = EVENTS.iter().filter(|(reason, _)| is_shared(reason));
    let shared: String = shared.map(shared_event).collect();
    let named = EVENTS.iter().filter(|(reason, _)| !is_shared(reason));
    let named: String = named.map(named_event).collect();
    format!(
        "{INTRODUCTION}\n## Conditions\n\n| type | meaning | healthy status |\n|---|---|---|\n{conditions}\n\
         ## Reasons\n{reasons}\n\
         ## Events\n\n{EVENTS_INTRODUCTION}\n| reason | when |\n|---|---|\n{shared}{named}"
    )
}

fn condition(condition: ConditionType) -> String {
    format!(
        "| `{}` | {} | {} |\n",
        condition.as_str(),
        condition
            .get_documentation()
            .unwrap_or_default()
            .trim()
            .replace('\n', " "),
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
        .map(|(condition, status)| format!("`{}={}`", condition.as_str(), status.as_str()))
        .collect();
    let meaning: Vec<&str> = meaning.iter().map(|line| line.trim()).collect();
    section(reason, &stands_in.join(", "), &meaning.join(" "), action)
}

fn section(reason: &str, conditions: &str, meaning: &str, action: &str) -> String {
    let description = format!("\n### {reason}\n\n{conditions}\n\n{meaning}\n");
    if action.is_empty() {
        description
    } else {
        format!("{description}\n**What to do**: {action}\n")
    }
}

fn shared_event((reason, when): &(&str, &str)) -> String {
    format!("| {reason} | {when} |\n")
}

/// Renders an event's section. The heading ends in "event", because a condition may have a reason of the same name.
fn named_event((reason, when): &(&str, &str)) -> String {
    format!("\n### {reason} event\n\n{when}\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_reason_has_exactly_one_heading() {
        let page = markdown();
        let of_conditions = TABLE.iter().map(|entry| entry.reason);
        for title in of_conditions.chain(["SuccessfulRescale event", "FailedUpdateScale event"]) {
            assert_eq!(page.matches(&format!("\n### {title}\n")).count(), 1, "{title}");
        }
    }

    #[test]
    fn section_says_what_to_do_only_if_there_is_an_action() {
        let description = "\n### Late\n\n`Ready=False`\n\nIt is late.\n";
        assert_eq!(section("Late", "`Ready=False`", "It is late.", ""), description);
        assert_eq!(
            section("Late", "`Ready=False`", "It is late.", "Wait."),
            format!("{description}\n**What to do**: Wait.\n")
        );
    }
}
