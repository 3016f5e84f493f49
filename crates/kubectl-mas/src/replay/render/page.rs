//! Renders the outcome as a self-contained HTML page, without scripts, fonts or other external resources.

use std::ops::Range;

use anyhow::Result;

use super::plot::{self, NARROW, WIDE};
use super::summary::Block;
use crate::replay::outcome::Outcome;
use crate::replay::timeline::Timeline;

const STYLE: &str = include_str!("page.css");
const LEGEND: &str = "Each line shows the mean, and its band the lowest and the highest value. The marks below the \
    plot show overloaded minutes, in the color of their line. Times are in UTC.";

pub(crate) fn page(outcome: &Outcome, timeline: &Timeline, blocks: &[Block]) -> Result<String> {
    let title = format!("Replay of {}/{}", outcome.autoscaler.namespace, outcome.autoscaler.name);
    Ok(document(&title, &body(outcome, timeline, blocks)?))
}

pub(crate) fn document(title: &str, body: &str) -> String {
    let title = escaped(title);
    format!(
        "<!doctype html>\n<html lang=en>\n<meta charset=utf-8>\n<meta name=viewport content='width=device-width, initial-scale=1'>\n\
         <title>{title}</title>\n<style>\n{STYLE}</style>\n<h1>{title}</h1>\n{body}</html>\n"
    )
}

pub(crate) fn body<'a>(
    outcome: &Outcome,
    timeline: &Timeline,
    blocks: impl IntoIterator<Item = &'a Block>,
) -> Result<String> {
    // Draw each plot at two widths, because the labels of a wide plot are unreadable on a phone.
    let figure = |steps: Range<usize>, caption: &str| {
        let [wide, narrow] = [WIDE, NARROW].map(|size| plot::plot(outcome, timeline, steps.clone(), size));
        anyhow::Ok(format!(
            "<figure><div role=img aria-label='The load and the replicas over time'><div class=wide>{}</div>\
             <div class=narrow>{}</div></div><figcaption>{caption}</figcaption></figure>\n",
            wide?, narrow?
        ))
    };
    let html = |block: &Block| {
        anyhow::Ok(match block {
            Block::Conclusion(text) => format!("<p class=conclusion>{}</p>\n", escaped(text)),
            Block::Plot => figure(timeline.counted.clone(), LEGEND)?,
            Block::CloseUp(moment) => match plot::close_up(timeline, *moment) {
                Some(steps) => figure(steps, "The hours in which the replay lacks the most pods.")?,
                None => String::new(),
            },
            Block::Heading(text) => element("h2", text),
            Block::Text(text) => element("p", text),
            Block::Table(rows) => table(rows),
            Block::Command(text) | Block::Yaml(text) => element("pre", text),
            Block::List(items) => format!(
                "<ul>\n{}</ul>\n",
                items.iter().map(|item| element("li", item)).collect::<String>()
            ),
        })
    };
    blocks.into_iter().map(html).collect()
}

/// Renders a table whose first row and first column are headings.
pub(crate) fn table(rows: &[Vec<String>]) -> String {
    let rows: String = rows.iter().enumerate().map(row).collect();
    format!("<div class=scrolls><table>\n{rows}</table></div>\n")
}

fn row((line, cells): (usize, &Vec<String>)) -> String {
    let cell = |(column, text): (usize, &String)| element(if line == 0 || column == 0 { "th" } else { "td" }, text);
    format!("<tr>{}</tr>\n", cells.iter().enumerate().map(cell).collect::<String>())
}

pub(crate) fn element(name: &str, text: &str) -> String {
    format!("<{name}>{}</{name}>\n", escaped(text))
}

/// Escapes text for use between tags. Quotes are not escaped, because no attribute contains user input.
pub(crate) fn escaped(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}
