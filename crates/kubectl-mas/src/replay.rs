//! The `replay` command: shows how an autoscaler would have scaled on the past load in Prometheus.
//!
//! The modules run in this order. Only `gather` queries Prometheus.
//!
//! ```text
//! choose -> gather -> forecasts, simulate -> score, trust; suggest, holdout -> outcome -> summary -> terminal, page
//! ```

mod caveats;
mod choose;
mod forecasts;
mod gather;
mod grid;
mod holdout;
mod need;
#[cfg(test)]
mod numbers;
mod outcome;
mod page;
mod patch;
mod plot;
mod progress;
mod queries;
mod ranges;
mod record;
mod score;
mod simulate;
mod suggest;
mod summary;
mod terminal;
mod timeline;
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
use crate::{CommandOutput, Output, prometheus, text};

#[derive(Debug, clap::Args)]
pub(crate) struct Arguments {
    /// The autoscaler, such as web, mas/web, hpa/web or so/web. Optional if the file has only one
    #[arg(required_unless_present = "filename")]
    name: Option<String>,
    /// A file or directory with the autoscaler, or - for standard input. Without this flag, reads it from the cluster
    #[arg(short, long)]
    filename: Vec<PathBuf>,
    /// The start, as a time or a duration ago. If --until is a time, a duration counts back from it [default: 14d
    /// before the end]
    #[arg(long, value_parser = time::moment, value_name = "DURATION|TIME", allow_hyphen_values = true)]
    since: Option<Moment>,
    /// The end, as a time or a duration ago
    #[arg(long, default_value = "now", value_parser = time::moment, value_name = "DURATION|TIME", allow_hyphen_values = true)]
    until: Moment,
    /// Also replay with a changed field, such as spec.minReplicas=4. Can be repeated
    #[arg(long, value_name = "FIELD=VALUE")]
    set: Vec<Setting>,
    /// Search for cheaper settings: a forecast, the target values, the minimum and the windows
    #[arg(long)]
    suggest: bool,
    #[command(flatten)]
    assumed: Assumptions,
    #[command(flatten)]
    hints: Hints,
    /// Also write the report as an HTML page with a plot
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,
    /// Also write the plot as an SVG file
    #[arg(long, value_name = "FILE")]
    svg: Option<PathBuf>,
    /// The output format [default: text]
    #[arg(short, long)]
    output: Option<Output>,
    #[command(flatten)]
    prometheus: prometheus::Flags,
}

// What the replay assumes about a pod. This is no doc comment, because clap would show it as the command's help.
#[derive(Debug, Clone, Copy, clap::Args)]
struct Assumptions {
    /// The time that a new pod needs to become Ready [default: the recorded average, or 30s]
    #[arg(long, value_parser = time::duration, value_name = "DURATION")]
    ready_after: Option<SignedDuration>,
    /// The time for which a removed pod still costs, because it is stopping
    #[arg(long, default_value = "30s", value_parser = time::duration, value_name = "DURATION")]
    stopped_after: SignedDuration,
    /// The load that one pod can really serve, in percent of today's target value. A higher load counts as overload
    #[arg(long, default_value = "100", value_parser = percent, value_name = "PERCENT")]
    capacity: u32,
}

pub(crate) async fn run(arguments: Arguments, cluster: &Cluster, out: &mut CommandOutput) -> Result<()> {
    let archive = arguments.prometheus.open()?;
    let archive = archive.context("replay needs the URL of Prometheus, such as --prometheus http://localhost:9090")?;
    let manifests = if arguments.filename.is_empty() {
        cluster.manifests(false, &AUTOSCALERS, &mut out.warnings).await?
    } else {
        manifest::read(&arguments.filename, &cluster.namespace().await?, &mut out.warnings)?
    };
    let choice = choose::choose(&manifests, arguments.name.as_deref(), &arguments.set)?;
    let (since, until) = period(arguments.since, arguments.until, Timestamp::now())?;
    let (grid, since) = Grid::around(since, until, &choice.policies())?;
    let grid = grid.in_phase_with(choice.present.last_change());
    let gatherer = Gatherer::new(Ranges::new(&archive, &choice.present.namespace, grid), &arguments.hints);
    let data = gatherer.gather(&choice, since, arguments.assumed, arguments.suggest);
    let (timeline, loads) = data.await?;
    let outcome = Outcome::new(&choice, &timeline, &loads, arguments.suggest)?;
    let blocks = summary::blocks(&outcome);
    out.output = match arguments.output {
        Some(Output::Json) => text::json(&summary::Concluded {
            conclusion: summary::conclusion(&outcome),
            outcome: &outcome,
        })?,
        None => terminal::text(&blocks),
    };
    let page = arguments
        .html
        .map(|file| (file, page::page(&outcome, &timeline, &blocks)));
    let picture = arguments.svg.map(|file| {
        (
            file,
            plot::plot(&outcome, &timeline, timeline.counted.clone(), plot::WIDE),
        )
    });
    for (file, text) in page.into_iter().chain(picture) {
        let failure = fs::write(&file, text?).err();
        out.errors
            .extend(failure.map(|error| format!("failed to write {}: {error}", file.display())));
    }
    Ok(())
}

fn percent(text: &str) -> Result<u32> {
    let percent = text.trim().trim_end_matches('%').trim().parse().ok();
    let expected = "write a whole percentage from 10 to 1000, such as 140 for a target at 70% of a pod's capacity";
    percent
        .filter(|percent| (10..=1_000).contains(percent))
        .context(expected)
}

fn period(since: Option<Moment>, until: Moment, now: Timestamp) -> Result<(Timestamp, Timestamp)> {
    let end = until.resolve(now)?;
    ensure!(end <= now + SignedDuration::from_mins(1), "--until is in the future");
    let start = match (since, until) {
        (Some(since), Moment::Ago(_)) => since.resolve(now),
        (Some(since), Moment::At(_)) => since.resolve(end),
        (None, _) => Moment::Ago(SignedDuration::from_hours(14 * 24)).resolve(end),
    };
    Ok((start?, end))
}

#[cfg(test)]
mod tests;
