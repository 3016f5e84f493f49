//! Renders the replays of many autoscalers as CSV.

use std::sync::LazyLock;

use regex_lite::Regex;

use super::report::Fleet;
use super::row::{Replay, Row};
use crate::text::one_line;

const HEAD: &str = "cluster,namespace,name,severity,diagnosis,change,finding,notes,matches,minutes,overloaded_minutes,\
                    flaps,pod_hours,cores,gib,money_per_month,saved_pod_hours,saved_cores,saved_gib,saved_money_per_month,\
                    recorded_overloaded_minutes";

/// Matches text that a spreadsheet may read as a formula, a number, a truth value or a date.
static NOT_TEXT: LazyLock<Regex> = LazyLock::new(|| {
    let months = "jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec";
    Regex::new(&format!("(?i)^([^a-z]|(true|false)$|({months})[a-z]*[-. ]?[0-9])")).expect("the pattern is valid")
});

pub(super) fn text(fleet: &Fleet) -> String {
    let mut text = format!("{HEAD}\n");
    for row in &fleet.autoscalers {
        text += &line(fleet, row).join(",");
        text.push('\n');
    }
    text
}

fn line(fleet: &Fleet, row: &Row) -> Vec<String> {
    let cluster = fleet.cluster.as_deref().unwrap_or_default();
    let mut cells = [cluster, &row.namespace, &row.short_name].map(cell).to_vec();
    let reason = row.reason.as_deref().unwrap_or_default();
    if let Some(verdict) = &row.verdict {
        // Some spreadsheets do not read CSV as UTF-8.
        let change = verdict.changes.join(", ").replace('→', "->");
        cells.extend(
            [
                verdict.severity.name(),
                verdict.problem.title(),
                &change,
                &verdict.finding,
            ]
            .map(cell),
        );
    } else {
        cells.extend(["", "not replayed", "", reason].map(cell));
    }
    let Some(replay @ Replay { score, .. }) = &row.replay else {
        cells.resize(HEAD.split(',').count(), String::new());
        return cells;
    };
    cells.extend([&replay.notes.join("; "), replay.matches()].map(cell));
    let mut numbers = vec![Some(score.minutes), Some(score.short_minutes), Some(score.flaps.into())];
    for cost in [Some(replay.cost), replay.net_saving()] {
        numbers.extend(cost.map_or([None; 4], |it| {
            [Some(it.pod_hours), it.cores, it.gib, it.money_per_month]
        }));
    }
    numbers.push(replay.recorded_short_minutes);
    cells.extend(
        numbers
            .into_iter()
            .map(|number| number.map_or_else(String::new, |it| format!("{it:.2}"))),
    );
    cells
}

/// Quotes a text. An apostrophe keeps a spreadsheet from interpreting it.
fn cell(text: &str) -> String {
    let text = one_line(text).replace('"', "\"\"");
    let apostrophe = if NOT_TEXT.is_match(&text) { "'" } else { "" };
    format!("\"{apostrophe}{text}\"")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn name_stays_text_in_a_spreadsheet() {
        for name in ["=1+1", " @SUM(A1)", "-2", "1e5", "007", "true", "mar-1"] {
            assert_eq!(cell(name), format!("\"'{}\"", name.trim()));
        }
        assert_eq!(
            ["marketing", "a,\"b\"\nc", ""].map(cell),
            ["\"marketing\"", "\"a,\"\"b\"\" c\"", "\"\""]
        );
    }
}
