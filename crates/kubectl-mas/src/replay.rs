//! `replay`: what an autoscaler would have done with the load that Prometheus remembers.
//!
//! ```text
//! choose -> gather (the only step that asks) -> simulate -> score, trust; suggest, judge -> outcome -> tell -> terminal, page
//! ```

mod caveats;
mod choose;
mod gather;
mod grid;
mod judge;
mod need;
mod outcome;
mod page;
mod past;
mod plot;
mod queries;
mod ranges;
mod record;
mod score;
mod simulate;
mod suggest;
mod tell;
mod terminal;
mod trust;

use std::fs;
use std::path::PathBuf;

use anyhow::{Context, Result, ensure};
use jiff::{SignedDuration, Timestamp};

use self::gather::Gatherer;
use self::grid::Grid;
use self::outcome::Outcome;
use self::queries::Hints;
use self::ranges::Ranges;
use crate::cluster::Cluster;
use crate::manifest::{self, AUTOSCALERS};
use crate::setting::Setting;
use crate::time::{self, Moment};
use crate::{Output, Said, prometheus, text};

#[derive(Debug, clap::Args)]
pub(crate) struct Arguments {
    /// The autoscaler: web, mas/web, hpa/web or so/web. A file that has only one needs no name
    #[arg(required_unless_present = "filename")]
    name: Option<String>,
    /// A file or directory with an autoscaler of any of these kinds, or - for standard input. Without it, the cluster is asked
    #[arg(short, long)]
    filename: Vec<PathBuf>,
    /// When it begins, or how long ago. If --until is a time, a duration counts back from that [default: 14d before the end]
    #[arg(long, value_parser = time::moment, value_name = "DURATION|TIME", allow_hyphen_values = true)]
    since: Option<Moment>,
    /// How long ago it ends, or when
    #[arg(long, default_value = "now", value_parser = time::moment, value_name = "DURATION|TIME", allow_hyphen_values = true)]
    until: Moment,
    /// Replay a change beside the present settings, such as spec.minReplicas=4. Repeat it for several fields
    #[arg(long, value_name = "FIELD=VALUE")]
    set: Vec<Setting>,
    /// Look for settings that cost less, with no more short minutes
    #[arg(long)]
    suggest: bool,
    /// How long a new pod takes until it is ready. Without it, as long as was recorded, or else 30s
    #[arg(long, value_parser = time::duration, value_name = "DURATION")]
    ready_after: Option<SignedDuration>,
    #[command(flatten)]
    hints: Hints,
    /// Write the result as one page too, with a plot
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,
    /// Write the plot alone too
    #[arg(long, value_name = "FILE")]
    svg: Option<PathBuf>,
    /// Another form than text
    #[arg(short, long)]
    output: Option<Output>,
    #[command(flatten)]
    prometheus: prometheus::Flags,
}

pub(crate) async fn run(arguments: Arguments, cluster: &Cluster, said: &mut Said) -> Result<()> {
    let archive = arguments.prometheus.open()?;
    let archive = archive.context("say where the past is, such as --prometheus http://localhost:9090")?;
    let manifests = if arguments.filename.is_empty() {
        cluster.manifests(false, &AUTOSCALERS, &mut said.warnings).await?
    } else {
        manifest::read(&arguments.filename, &cluster.namespace().await?, &mut said.warnings)?
    };
    let choice = choose::choose(&manifests, arguments.name.as_deref(), &arguments.set)?;
    let (since, until) = period(arguments.since, arguments.until, Timestamp::now())?;
    let (grid, since) = Grid::around(since, until, &choice.policies())?;
    let grid = grid.in_phase_with(choice.present.last_change());
    let gatherer = Gatherer::new(Ranges::new(&archive, &choice.present.namespace, grid), &arguments.hints);
    let (past, loads) = gatherer.gather(&choice, since, arguments.ready_after).await?;
    let outcome = Outcome::of(&choice, &past, &loads, arguments.suggest)?;
    let blocks = tell::blocks(&outcome);
    said.output = match arguments.output {
        Some(Output::Json) => text::json(&tell::Concluded {
            conclusion: tell::conclusion(&outcome),
            outcome: &outcome,
        })?,
        None => terminal::text(&blocks),
    };
    let page = arguments.html.map(|file| (file, page::page(&outcome, &past, &blocks)));
    let picture = arguments
        .svg
        .map(|file| (file, plot::plot(&outcome, &past, plot::WIDE)));
    for (file, text) in page.into_iter().chain(picture) {
        let failure = fs::write(&file, text?).err();
        said.errors
            .extend(failure.map(|error| format!("failed to write {}: {error}", file.display())));
    }
    Ok(())
}

fn period(since: Option<Moment>, until: Moment, now: Timestamp) -> Result<(Timestamp, Timestamp)> {
    let end = until.seen_from(now)?;
    ensure!(end <= now + SignedDuration::from_mins(1), "--until is in the future");
    let start = match (since, until) {
        (Some(since), Moment::Ago(_)) => since.seen_from(now),
        (Some(since), Moment::At(_)) => since.seen_from(end),
        (None, _) => Moment::Ago(SignedDuration::from_hours(14 * 24)).seen_from(end),
    };
    Ok((start?, end))
}

#[cfg(test)]
mod tests;
