//! Renders the replays of many autoscalers for a terminal.

use super::prices::Cost;
use super::report::Fleet;
use super::row::{Replay, Row};
use crate::replay::advice::diagnosis::Severity;
use crate::replay::render::summary::Block;
use crate::replay::render::terminal;
use crate::text::{columns, figure, one_line, percent, shortened};

/// The title of a column, and the function that returns its cell.
type Column = (&'static str, fn(&Replay) -> String);

/// The columns of a terminal that the table fits without `-o wide`.
const WIDTH: usize = 120;
const SEE_BELOW: &str = "see below";

const OVERLOADED: Column = ("OVERLOADED", Replay::overloaded);

const SAVES: Column = ("SAVES", |it| match it.net_saving() {
    Some(Cost {
        money_per_month: Some(money),
        ..
    }) => format!("{}/mo", figure(money)),
    Some(cost) => percent(cost.pod_hours, it.cost.pod_hours),
    None => "-".to_owned(),
});

const WIDE_SAVINGS: [Column; 5] = [
    OVERLOADED,
    ("MATCHES", |it| it.matches().to_owned()),
    ("SAVES-CORES", |it| saved(it, |cost| cost.cores)),
    ("SAVES-GIB", |it| saved(it, |cost| cost.gib)),
    ("SAVES-POD-HOURS", |it| saved(it, |cost| Some(cost.pod_hours))),
];

const MONEY: Column = ("SAVES-PER-MONTH", |it| saved(it, |cost| cost.money_per_month));

const WIDE_SCORES: [Column; 8] = [
    ("POD-HOURS", |it| figure(it.score.pod_hours)),
    ("OVERLOADED-MINUTES", |it| {
        it.overloaded_minutes.map_or("-".to_owned(), figure)
    }),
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

/// Returns a row's cells, without its change.
fn cells(row: &Row, shown: &[Column]) -> Vec<String> {
    let verdict = row.verdict.as_ref();
    let severity = verdict.map_or("-", |it| it.severity.name());
    let problem = verdict.map_or("not replayed", |it| it.problem.title());
    let mut cells = [&row.namespace, &row.short_name, severity, problem]
        .map(one_line)
        .to_vec();
    cells.extend(
        shown
            .iter()
            .map(|(_, cell)| row.replay.as_ref().map_or("-".to_owned(), cell)),
    );
    cells
}

/// Shortens namespaces and names until the last column has some room, and returns that room.
fn make_room(rows: &mut [Vec<String>]) -> usize {
    let width = |column: usize| {
        rows.iter()
            .map(|row| row[column].chars().count())
            .max()
            .unwrap_or_default()
    };
    let mut widths: Vec<usize> = (0..rows[0].len()).map(width).collect();
    let room = |widths: &[usize]| WIDTH.saturating_sub(widths.iter().map(|width| width + 3).sum());
    while room(&widths) < SEE_BELOW.len() && widths[0].max(widths[1]) > 10 {
        let wider = usize::from(widths[1] > widths[0]);
        widths[wider] -= 1;
    }
    for row in rows {
        for (cell, width) in row.iter_mut().zip(&widths) {
            *cell = shortened(cell, *width);
        }
    }
    room(&widths)
}

/// Returns what the table has no room for: the cause of a risk, a long change, and the notes.
fn note(row: &Row, long_change: Option<&str>) -> Option<String> {
    let mut parts = Vec::new();
    match &row.verdict {
        Some(verdict) if verdict.severity <= Severity::Warning => parts.push(verdict.finding.clone()),
        Some(_) => {}
        None => parts.extend(row.reason.clone()),
    }
    parts.extend(long_change.map(|change| format!("What to do: {change}.")));
    if let Some(replay) = row.replay.as_ref().filter(|it| !it.notes.is_empty()) {
        parts.push(format!("Note: {}.", replay.notes.join("; ")));
    }
    (!parts.is_empty()).then(|| format!("{} {}: {}", row.namespace, row.short_name, parts.join(" ")))
}

pub(super) fn text(fleet: &Fleet, is_wide: bool) -> String {
    let mut shown = vec![OVERLOADED, SAVES];
    if is_wide {
        shown = WIDE_SAVINGS.to_vec();
        if fleet.prices.core_hour.is_some() {
            shown.push(MONEY);
        }
        shown.extend(WIDE_SCORES);
    }
    let titles = ["NAMESPACE", "NAME", "SEVERITY", "DIAGNOSIS"]
        .into_iter()
        .chain(shown.iter().map(|(title, _)| *title));
    let mut rows = vec![titles.map(str::to_owned).collect()];
    rows.extend(fleet.autoscalers.iter().map(|row| cells(row, &shown)));
    let room = if is_wide { usize::MAX } else { make_room(&mut rows) };
    rows[0].push("CHANGE".to_owned());
    let mut notes = Vec::new();
    for (row, cells) in fleet.autoscalers.iter().zip(&mut rows[1..]) {
        let changes = row.verdict.as_ref().map(|it| one_line(&it.changes.join(", ")));
        let change = changes.filter(|it| !it.is_empty()).unwrap_or("-".to_owned());
        let is_long = change.chars().count() > room;
        notes.extend(note(row, is_long.then_some(&change)));
        cells.push(if is_long { SEE_BELOW.to_owned() } else { change });
    }
    let mut blocks = Vec::new();
    if !notes.is_empty() {
        blocks.extend([Block::Heading("Notes"), Block::List(notes)]);
    }
    if fleet.namespaces.len() > 1 {
        blocks.push(Block::Table(fleet.namespace_table(is_wide)));
    }
    let more = "For the details and the YAML of a change, replay the autoscaler by its name, or add --html FILE.";
    blocks.push(Block::Text(format!("{} {}", fleet.scope(), fleet.balance())));
    blocks.push(Block::Text(format!("{} {more}", fleet.legend())));
    columns(&rows) + &terminal::text(&blocks)
}
