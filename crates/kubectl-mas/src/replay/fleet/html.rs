//! Renders the replays of many autoscalers as an HTML page: the table first, and then a section for each.

use anyhow::Result;
use strum::VariantArray;

use super::report::{Fleet, amounts};
use super::row::{Replay, Row};
use crate::replay::advice::diagnosis::Severity;
use crate::replay::outcome::Outcome;
use crate::replay::render::page::{self, element, escaped};
use crate::replay::render::summary::{self, Block};
use crate::replay::timeline::Timeline;

const HEAD: [&str; 7] = [
    "severity",
    "autoscaler",
    "diagnosis",
    "change",
    "effect on cost",
    "overloaded",
    "replay matches",
];

pub(super) fn page(fleet: &Fleet) -> String {
    let mut rows = Vec::new();
    let mut sections = Vec::new();
    for (number, row) in fleet.autoscalers.iter().enumerate() {
        rows.push(table_row(row, number));
        if let (Some(verdict), Some(replay)) = (&row.verdict, &row.replay) {
            let title = escaped(&format!(
                "{} {}: {}",
                row.namespace,
                row.short_name,
                verdict.problem.title()
            ));
            let badge = badge(verdict.severity, "");
            sections.push(format!(
                "<section id=a{number}><h2>{badge} {title}</h2>\n{}</section>\n",
                replay.section
            ));
        }
    }
    let present = Severity::VARIANTS
        .iter()
        .copied()
        .filter(|it| fleet.totals.count(*it) > 0);
    let counts: Vec<_> = present
        .map(|it| badge(it, &format!("{} ", fleet.totals.count(it))))
        .collect();
    let body = [
        element("p", &fleet.scope()),
        format!("<p class=counts>{}</p>\n", counts.join(" ")),
        element("p", &fleet.balance()),
        format!(
            "<table class=fleet><thead><tr>{}</tr></thead>\n",
            HEAD.map(|title| element("th", title)).concat()
        ),
        rows.concat(),
        "</table>\n<h2>Namespaces</h2>\n".to_owned(),
        page::table(&fleet.namespace_table(true)),
        format!("<p class=legend>{}</p>\n", escaped(&fleet.legend())),
        sections.concat(),
    ];
    let cluster = fleet.cluster.as_ref().map(|name| format!(" in {name}"));
    page::document(&format!("Autoscalers{}", cluster.unwrap_or_default()), &body.concat())
}

fn badge(severity: Severity, prefix: &str) -> String {
    let name = severity.name();
    format!("<span class='badge {name}'>{prefix}{name}</span>")
}

fn table_row(row: &Row, number: usize) -> String {
    let name = element("span", &row.short_name);
    let namespace = element("small", &row.namespace);
    let Some(verdict) = &row.verdict else {
        let reason = element("small", row.reason.as_deref().unwrap_or_default());
        return format!("<tr><td></td><th>{name}{namespace}</th><td colspan=5>not replayed{reason}</td></tr>\n");
    };
    let badge = badge(verdict.severity, "");
    let diagnosis = element("b", verdict.problem.title()) + &element("small", &verdict.finding);
    let changes: String = verdict.changes.iter().map(|change| element("b", change)).collect();
    let Some(replay) = &row.replay else {
        return format!(
            "<tr><td>{badge}</td><th>{name}{namespace}</th><td>{diagnosis}</td><td class=change>{changes}</td>\
             <td colspan=3>not replayed</td></tr>\n"
        );
    };
    let notes: String = replay.notes.iter().map(|note| element("small", note)).collect();
    format!(
        "<tr><td>{badge}</td><th><a href=#a{number}>{name}</a>{namespace}</th><td>{diagnosis}</td><td class=change>{changes}{notes}</td>\
         <td class=cost>{}</td><td data-title=overloaded>{}</td><td data-title='replay matches'>{}</td></tr>\n",
        cost_cell(replay),
        replay.overloaded(),
        replay.matches(),
    )
}

fn cost_cell(replay: &Replay) -> String {
    let (verb, cost) = match (&replay.saving, replay.added_cost) {
        (Some(saving), _) => ("saves", saving.cost),
        (None, Some(cost)) => ("costs", cost),
        (None, None) => return String::new(),
    };
    let amounts = amounts(cost);
    element("span", &format!("{verb} {}", amounts[0])) + &element("small", &amounts[1..].join(", "))
}

/// Renders one autoscaler: its conclusion, its plot and its change, and folded away the rest of its own report.
pub(super) fn section(outcome: &Outcome, timeline: &Timeline) -> Result<String> {
    let top = page::body(outcome, timeline, &summary::headline(outcome))?;
    let mut details = summary::details(outcome);
    details.retain(|block| !matches!(block, Block::CloseUp(_)));
    let details = page::body(outcome, timeline, &details)?;
    Ok(format!(
        "{top}<details><summary>Details and limitations</summary>\n{details}</details>\n"
    ))
}
