//! Renders the replays of many autoscalers for a terminal.

use super::prices::Cost;
use super::report::Fleet;
use super::row::{Replay, Row};
use crate::replay::summary::Block;
use crate::replay::terminal;
use crate::text::{columns, figure, one_line};

/// The title of a column, and the function that returns its cell.
type Column = (&'static str, fn(&Replay) -> String);

const FIRST: [Column; 7] = [
    ("SEVERITY", |it| it.severity.name().to_owned()),
    ("DIAGNOSIS", |it| it.problem.title().to_owned()),
    ("OVERLOADED", |it| it.share(it.score.short_minutes)),
    ("MATCHES", |it| it.matches().to_owned()),
    ("SAVES-CORES", |it| saved(it, |cost| cost.cores)),
    ("SAVES-GIB", |it| saved(it, |cost| cost.gib)),
    ("SAVES-POD-HOURS", |it| saved(it, |cost| Some(cost.pod_hours))),
];

const MONEY: Column = ("SAVES-PER-MONTH", |it| saved(it, |cost| cost.money_per_month));

const WIDE: [Column; 8] = [
    ("POD-HOURS", |it| figure(it.score.pod_hours)),
    ("OVERLOADED-MINUTES", |it| figure(it.score.short_minutes)),
    ("CHANGES", |it| it.score.changes.to_string()),
    ("FLAPS", |it| it.score.flaps.to_string()),
    ("AT-MIN", |it| it.share(it.score.minutes_at_minimum)),
    ("AT-MAX", |it| it.share(it.score.minutes_at_maximum)),
    ("AT-ZERO", |it| it.share(it.score.minutes_at_zero)),
    ("NO-DATA", |it| it.share(it.score.minutes_without_data)),
];

fn saved(replay: &Replay, amount: fn(Cost) -> Option<f64>) -> String {
    replay.net_saving().and_then(amount).map_or("-".to_owned(), figure)
}

/// Returns the last cell of a row: the change and the notes, or why there is no replay.
fn last_cell(row: &Row) -> String {
    let Some(Replay { changes, notes, .. }) = &row.replay else {
        return format!("not replayed: {}", row.reason.as_deref().unwrap_or_default());
    };
    let change = if changes.is_empty() {
        "-".to_owned()
    } else {
        changes.join(", ")
    };
    if notes.is_empty() {
        change
    } else {
        format!("{change} ({})", notes.join("; "))
    }
}

pub(super) fn text(fleet: &Fleet, is_wide: bool) -> String {
    let mut shown = FIRST.to_vec();
    if fleet.prices.core_hour.is_some() {
        shown.push(MONEY);
    }
    if is_wide {
        shown.extend(WIDE);
    }
    let titles = ["NAMESPACE", "NAME"]
        .into_iter()
        .chain(shown.iter().map(|(title, _)| *title));
    let mut rows = vec![titles.chain(["CHANGE"]).map(str::to_owned).collect()];
    for row in &fleet.autoscalers {
        let mut cells = vec![row.namespace.clone(), row.short_name.clone()];
        cells.extend(
            shown
                .iter()
                .map(|(_, cell)| row.replay.as_ref().map_or("-".to_owned(), cell)),
        );
        cells.push(last_cell(row));
        rows.push(cells.iter().map(|cell| one_line(cell)).collect());
    }
    let mut blocks = Vec::new();
    if fleet.namespaces.len() > 1 {
        blocks.push(Block::Table(fleet.namespace_table()));
    }
    let more = "For the details and the YAML of a change, replay the autoscaler by its name, or add --html FILE.";
    blocks.push(Block::Text(format!("{} {}", fleet.scope(), fleet.balance())));
    blocks.push(Block::Text(format!("{} {more}", fleet.legend())));
    columns(&rows) + &terminal::text(&blocks)
}
