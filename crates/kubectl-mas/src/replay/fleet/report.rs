//! Renders the replays of many autoscalers, for a terminal and as an HTML page.

use anyhow::Result;

use super::{Fleet, Replay, Row, Totals};
use crate::replay::outcome::Outcome;
use crate::replay::page::{self, element, escaped};
use crate::replay::summary::{self, Block};
use crate::replay::terminal;
use crate::replay::timeline::Timeline;
use crate::text::{columns, figure, one_line};
use crate::time::clock;

/// The title of a column, and the function that returns its cell.
type Column = (&'static str, fn(&Replay) -> String);

const COLUMNS: [Column; 6] = [
    ("pod-hours", |it| figure(it.score.pod_hours)),
    ("overloaded minutes", |it| figure(it.score.short_minutes)),
    ("flaps", |it| it.score.flaps.to_string()),
    ("at min", |it| share(it.score.minutes_at_minimum, it)),
    ("at max", |it| share(it.score.minutes_at_maximum, it)),
    ("matches", |it| {
        it.matches_record
            .map_or("unknown", |matches| if matches { "yes" } else { "no" })
            .to_owned()
    }),
];

const SAVING: Column = ("saving", |it| {
    let none = if it.searched { "none" } else { "too little data" };
    it.saving.as_ref().map_or(none.to_owned(), |it| {
        format!("{} ({:.0}%)", figure(it.pod_hours), it.percent)
    })
});

const WIDE: [Column; 3] = [
    ("changes", |it| it.score.changes.to_string()),
    ("at zero", |it| share(it.score.minutes_at_zero, it)),
    ("no data", |it| share(it.score.minutes_without_data, it)),
];

fn share(minutes: f64, replay: &Replay) -> String {
    format!("{:.0}%", 100.0 * minutes / replay.score.minutes.max(f64::MIN_POSITIVE))
}

fn shown(fleet: &Fleet, is_wide: bool) -> Vec<Column> {
    // The saving comes first, so that a phone shows it without scrolling.
    let (saving, wide) = (fleet.suggests.then_some(SAVING), WIDE.into_iter().filter(|_| is_wide));
    saving.into_iter().chain(COLUMNS).chain(wide).collect()
}

fn totals(fleet: &Fleet) -> String {
    let Totals {
        replayed,
        not_replayed,
        pod_hours,
        short_minutes,
        flaps,
        saved_pod_hours,
    } = fleet.totals;
    let mut replays = fleet.autoscalers.iter().filter_map(|row| row.replay.as_ref());
    let saving = match (fleet.suggests, saved_pod_hours > 0.0) {
        (false, _) => String::new(),
        _ if !replays.any(|it| it.searched) => " There is too little data to search for cheaper settings.".to_owned(),
        (true, false) => " No cheaper settings were found.".to_owned(),
        (true, true) => format!(
            " The suggestions would save about {} pod-hours ({}%).",
            figure(saved_pod_hours),
            figure(100.0 * saved_pod_hours / pod_hours)
        ),
    };
    format!(
        "Replayed {replayed} of {} autoscalers: {} pod-hours, {} overloaded minutes and {flaps} flaps.{saving}",
        replayed + not_replayed,
        figure(pod_hours),
        figure(short_minutes)
    )
}

fn legend(fleet: &Fleet) -> String {
    let saving = if fleet.suggests {
        "The saving is measured on the last third of the period, and extrapolated to the whole period."
    } else {
        "--suggest searches for cheaper settings."
    };
    format!(
        "From {} to {} UTC, with the data in {}. In an overloaded minute, the load per Ready pod was above the target value. \
         A flap reverses a change within ten minutes. \"Matches\" says whether the replay matches the recorded replicas. {saving}",
        clock(fleet.since),
        clock(fleet.until),
        fleet.prometheus
    )
}

fn note(Row { reason, replay, .. }: &Row) -> Option<String> {
    let other = || {
        Some(format!(
            "{} scales this workload now",
            replay.as_ref()?.scaled_by.as_ref()?
        ))
    };
    reason
        .as_ref()
        .map(|reason| format!("not replayed: {reason}"))
        .or_else(other)
}

pub(super) fn text(fleet: &Fleet, is_wide: bool) -> String {
    let shown = shown(fleet, is_wide);
    let titles = ["namespace", "name"]
        .into_iter()
        .chain(shown.iter().map(|(title, _)| *title))
        .chain(["note"]);
    let head = titles
        .map(|title| title.replace(' ', "-").to_ascii_uppercase())
        .collect();
    let line = |row: &Row| {
        let cells = shown
            .iter()
            .map(|(_, cell)| row.replay.as_ref().map_or("-".to_owned(), cell));
        let all = [row.namespace.clone(), row.short_name.clone()].into_iter().chain(cells);
        all.chain([note(row).unwrap_or_default()])
            .map(|cell| one_line(&cell))
            .collect()
    };
    let rows: Vec<Vec<String>> = [head].into_iter().chain(fleet.autoscalers.iter().map(line)).collect();
    let more = "For the details and the patch of an autoscaler, replay it by its name, or add --html FILE.";
    columns(&rows) + &terminal::text(&[totals(fleet), format!("{} {more}", legend(fleet))].map(Block::Text))
}

pub(super) fn html(fleet: &Fleet) -> String {
    let shown = shown(fleet, false);
    let (mut rows, mut sections) = (Vec::new(), Vec::new());
    for (number, row) in fleet.autoscalers.iter().enumerate() {
        let name = format!("{} {}", row.namespace, row.short_name);
        let (label, note) = (escaped(&name), escaped(&note(row).unwrap_or_default()));
        let Some(replay) = &row.replay else {
            rows.push(format!(
                "<tr><th>{label}</th><td colspan={}>{note}</td></tr>\n",
                shown.len()
            ));
            continue;
        };
        let cells: String = shown.iter().map(|(_, cell)| element("td", &cell(replay))).collect();
        rows.push(format!(
            "<tr><th><a href=#a{number}>{label}</a><small>{note}</small></th>{cells}</tr>\n"
        ));
        sections.push(format!(
            "<section id=a{number}>{}{}</section>\n",
            element("h2", &name),
            replay.section
        ));
    }
    let head: String = shown.iter().map(|(title, _)| element("th", title)).collect();
    let body = format!(
        "<p class=conclusion>{}</p>\n<div class=fleet><table><thead><tr><th>autoscaler</th>{head}</tr></thead>\n{}</table></div>\n{}{}",
        escaped(&totals(fleet)),
        rows.concat(),
        element("p", &legend(fleet)),
        sections.concat()
    );
    page::document("Replay of autoscalers", &body)
}

/// Renders one autoscaler: its conclusion, its plot and its best patch, and folded away the rest of its own report.
pub(super) fn section(outcome: &Outcome, timeline: &Timeline) -> Result<String> {
    let blocks = summary::blocks(outcome);
    let is_top = |block: &&Block| matches!(block, Block::Conclusion(_) | Block::Plot);
    // The first command belongs to suggestion 1, and the text before it states its risks.
    let has_patch = outcome
        .search
        .as_ref()
        .is_some_and(|search| !search.suggestions.is_empty());
    let patch = blocks
        .windows(2)
        .find(|pair| has_patch && matches!(pair[1], Block::Command(_)));
    let top = page::body(
        outcome,
        timeline,
        blocks.iter().filter(is_top).chain(patch.into_iter().flatten()),
    )?;
    let rest = blocks
        .iter()
        .filter(|block| !is_top(block) && !matches!(block, Block::CloseUp(_)));
    let rest = page::body(outcome, timeline, rest)?;
    Ok(format!(
        "{top}<details><summary>Details and limitations</summary>\n{rest}</details>\n"
    ))
}
