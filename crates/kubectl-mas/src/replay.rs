//! The `replay` command: shows how an autoscaler would have scaled on the past load in Prometheus.
//!
//! The folders run in this order, and `fleet` runs them for many autoscalers. `timeline` holds the data, and `outcome` the
//! result. `init` writes a first autoscaler from the same parts.
//!
//! ```text
//! fetch -> simulation -> advice -> render
//! ```

mod advice;
mod fetch;
mod fleet;
mod grid;
pub(crate) mod init;
#[cfg(test)]
mod numbers;
mod outcome;
mod progress;
mod render;
mod simulation;
pub(crate) mod tested_load;
mod timeline;

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use autoscaler_promql::archive::Archive;
use jiff::{SignedDuration, Timestamp};

use self::advice::diagnosis;
use self::fetch::choose;
use self::fetch::choose::Choice;
use self::fetch::gather;
use self::fetch::gather::Gatherer;
use self::fetch::queries::Hints;
use self::fetch::ranges::Ranges;
use self::grid::Grid;
use self::outcome::Outcome;
use self::render::conclusion;
use self::render::page;
use self::render::plot;
use self::render::summary;
use self::render::terminal;
use self::timeline::{Loads, Timeline};
use crate::cluster::Cluster;
use crate::prometheus::{self, Server};
use crate::selection::Selection;
use crate::setting::Setting;
use crate::time::{self, Moment};
use crate::{CommandOutput, Output, formatted};

#[derive(Debug, clap::Args)]
pub(crate) struct Arguments {
    #[command(flatten)]
    selection: Selection,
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
    /// Search for settings that cost less or overload less: a forecast, the target values, the minimum and the windows
    #[arg(long)]
    suggest: bool,
    #[command(flatten)]
    assumed: Assumptions,
    #[command(flatten)]
    hints: Hints,
    #[command(flatten)]
    prices: fleet::Prices,
    /// Also write the report as one HTML page, with a plot for each autoscaler
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,
    /// Also write the plot as an SVG file
    #[arg(long, value_name = "FILE")]
    svg: Option<PathBuf>,
    /// The output format [default: text]
    #[arg(short, long)]
    output: Option<Format>,
    #[command(flatten)]
    prometheus: prometheus::Flags,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
enum Format {
    Json,
    Yaml,
    Wide,
    Csv,
}

impl Format {
    /// Returns the format if other commands have it too.
    const fn shared(self) -> Option<Output> {
        match self {
            Self::Json => Some(Output::Json),
            Self::Yaml => Some(Output::Yaml),
            Self::Wide => Some(Output::Wide),
            Self::Csv => None,
        }
    }
}

// What the replay assumes about a pod. This is not a doc comment, because clap would show it as the command's help.
#[derive(Debug, Clone, Copy, clap::Args)]
struct Assumptions {
    /// The time that a new pod needs to become Ready [default: the recorded average, or 30s]
    #[arg(long, value_parser = time::duration, value_name = "DURATION")]
    ready_after: Option<SignedDuration>,
    /// The time for which a removed pod still costs, because it is stopping
    #[arg(long, default_value = "30s", value_parser = time::duration, value_name = "DURATION")]
    stopped_after: SignedDuration,
    /// The load that one pod can really serve, in percent of today's target value. A higher load counts as overload
    /// [default: 100 plus the tolerance, so usually 110]
    #[arg(long, value_parser = percent, value_name = "PERCENT")]
    capacity: Option<u32>,
}

impl Default for Assumptions {
    fn default() -> Self {
        Self {
            ready_after: None,
            stopped_after: SignedDuration::from_secs(30),
            capacity: None,
        }
    }
}

pub(crate) async fn run(arguments: Arguments, cluster: &Cluster, out: &mut CommandOutput) -> Result<()> {
    let (selection, mut broken) = (&arguments.selection, Vec::new());
    let (mut filter, period) = (
        selection.filter()?,
        period(arguments.since, arguments.until, Timestamp::now())?,
    );
    ensure_directories([&arguments.html, &arguments.svg].into_iter().flatten())?;
    let manifests = selection.manifests(cluster, &mut out.warnings, &mut broken).await?;
    out.warnings.append(&mut broken);
    filter.resolve_kind(&manifests);
    let selected = filter.autoscalers(&manifests)?;
    let hint = if selection.has_files() || selection.all_namespaces {
        ""
    } else {
        " in this namespace; -A reads all namespaces"
    };
    ensure!(
        !selected.is_empty(),
        "found no {}{hint}",
        filter.kind.unwrap_or("autoscaler")
    );
    let server = open(&arguments.prometheus, cluster).await?;
    let replayer = Replayer {
        arguments: &arguments,
        server: &server,
        cluster: if selection.has_files() { None } else { cluster.name() },
        period,
    };
    let mut workloads = choose::Workloads::new(&manifests);
    if !selection.has_files() {
        workloads
            .read_cluster(cluster, &selected, selection.all_namespaces)
            .await;
    }
    // Only one name, or files without names, can mean a single autoscaler.
    let is_fleet = selection.all_namespaces
        || arguments.output == Some(Format::Csv)
        || filter.labels.is_some()
        || filter.names.len() > 1
        || filter.names.is_empty() && !selection.has_files();
    let Some(named) = choose::only(&selected).filter(|_| !is_fleet) else {
        return fleet::run(&replayer, &workloads, &selected, out).await;
    };
    let choice = workloads.choose(named, &arguments.set)?;
    if server.is_discovered {
        choice.ensure_source(&server)?;
    }
    let (timeline, loads) = match replayer.gather(&choice).await {
        Ok(gathered) => gathered,
        Err(error) => {
            out.warnings
                .extend(diagnosis::obstacles::without_replay(&choice, &error).map(|it| it.finding));
            return Err(error);
        }
    };
    let outcome = Outcome::new(&choice, &timeline, &loads, arguments.suggest)?;
    let blocks = summary::blocks(&outcome);
    let concluded = summary::Concluded {
        conclusion: conclusion::conclusion(&outcome),
        outcome: &outcome,
    };
    out.output = formatted(arguments.output.and_then(Format::shared), &concluded, || {
        terminal::text(&blocks)
    })?;
    if let Some(file) = &arguments.html {
        write(file, &page::page(&outcome, &timeline, &blocks)?, out);
    }
    if let Some(file) = &arguments.svg {
        write(
            file,
            &plot::plot(&outcome, &timeline, timeline.counted.clone(), plot::WIDE)?,
            out,
        );
    }
    Ok(())
}

/// What all replays of one command share.
struct Replayer<'a> {
    arguments: &'a Arguments,
    server: &'a Server,
    /// The name of the cluster that has the autoscalers.
    cluster: Option<String>,
    period: (Timestamp, Timestamp),
}

impl Replayer<'_> {
    async fn gather(&self, choice: &Choice) -> Result<(Timeline, Vec<Loads>)> {
        let Arguments {
            hints,
            assumed,
            suggest,
            ..
        } = self.arguments;
        gather(&self.server.archive, choice, hints, *assumed, *suggest, self.period).await
    }
}

async fn open(flags: &prometheus::Flags, cluster: &Cluster) -> Result<Server> {
    let server = flags.open_or_discover(cluster).await?;
    if server.is_discovered {
        progress::say(&format!(
            "using the Prometheus {}, through the API server",
            server.address
        ));
    }
    Ok(server)
}

async fn gather(
    archive: &Archive,
    choice: &Choice,
    hints: &Hints,
    assumed: Assumptions,
    suggests: bool,
    (start, end): (Timestamp, Timestamp),
) -> Result<(Timeline, Vec<Loads>)> {
    let (grid, since) = Grid::around(start, end, &choice.policies())?;
    let grid = grid.in_phase_with(choice.present.last_change());
    let ranges = Ranges::new(archive, &choice.present.namespace, grid);
    let gatherer = Gatherer::new(ranges, hints, choice.workload.as_ref());
    let (mut timeline, loads) = gatherer.gather(choice, since, assumed, suggests).await?;
    timeline.long_ranges = gather::long_ranges(archive, choice.base()).await;
    timeline.mistake = gather::mistakes::find(archive, choice, &loads).await;
    Ok((timeline, loads))
}

fn ensure_directories<'a>(files: impl IntoIterator<Item = &'a PathBuf>) -> Result<()> {
    for file in files {
        let directory = file.parent().filter(|it| !it.as_os_str().is_empty());
        ensure!(
            directory.is_none_or(Path::is_dir),
            "the directory of {} does not exist",
            file.display()
        );
    }
    Ok(())
}

fn write(file: &Path, text: &str, out: &mut CommandOutput) {
    let failure = fs::write(file, text).err();
    out.errors
        .extend(failure.map(|error| format!("failed to write {}: {error}", file.display())));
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
