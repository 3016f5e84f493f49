//! The entry point of `kubectl mas`: parses the flags, prints the output and sets the exit code.

mod autoscaler;
mod cluster;
mod convert;
mod datadog;
mod documents;
mod lint;
mod manifest;
mod metric;
mod prometheus;
mod replay;
mod report;
mod setting;
mod text;
mod time;

use std::io::{self, Write};
use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::Result;
use clap::{Parser, Subcommand, ValueEnum};

use crate::cluster::Cluster;
use crate::report::Report;

#[cfg(target_env = "musl")]
#[global_allocator]
static ALLOCATOR: dlmalloc::GlobalDlmalloc = dlmalloc::GlobalDlmalloc;

/// Replays, checks and converts autoscalers, and explains their status. Never changes the cluster.
#[derive(Debug, Parser)]
#[command(name = "kubectl-mas", bin_name = "kubectl mas", version)]
struct Arguments {
    #[command(subcommand)]
    command: Command,
    #[command(flatten)]
    cluster: Cluster,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Show how an autoscaler would have scaled on the past load in Prometheus
    Replay(Box<replay::Arguments>),
    /// Find mistakes in autoscalers, in files or in the cluster
    Lint(Box<lint::Arguments>),
    /// Print a file with its HPAs and KEDA objects converted to MetricAutoscalers in dry-run mode
    Convert {
        /// A YAML or JSON file, or - for standard input
        #[arg(short, long)]
        filename: PathBuf,
    },
    /// Explain an autoscaler's replica count, and any problem that blocks scaling
    Why {
        /// The name of the autoscaler
        name: String,
        /// The output format [default: text]
        #[arg(short, long)]
        output: Option<Output>,
    },
    /// List autoscalers, those with the most severe problems first
    List {
        /// List only autoscalers that have a problem
        #[arg(long)]
        problems: bool,
        /// List the autoscalers in all namespaces
        #[arg(short = 'A', long)]
        all_namespaces: bool,
        /// The output format [default: table]
        #[arg(short, long)]
        output: Option<Output>,
    },
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum Output {
    Json,
}

/// The text that a command prints.
#[derive(Debug, Default)]
struct CommandOutput {
    output: String,
    /// Warnings for standard error. They do not affect the exit code.
    warnings: Vec<String>,
    /// Errors for standard error. Any error makes the exit code 1.
    errors: Vec<String>,
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> ExitCode {
    let mut out = CommandOutput::default();
    if let Err(error) = run(Arguments::parse(), &mut out).await {
        out.errors.push(format!("{error:#}"));
    }
    let written = io::stdout().write_all(out.output.as_bytes());
    for (prefix, lines) in [("warning", &out.warnings), ("error", &out.errors)] {
        for line in lines {
            drop(writeln!(io::stderr(), "{prefix}: {}", text::one_line(line)));
        }
    }
    // A broken pipe is not an error, because the user may pipe the output into `head`.
    let is_lost = written.is_err_and(|error| error.kind() != io::ErrorKind::BrokenPipe);
    ExitCode::from(u8::from(is_lost || !out.errors.is_empty()))
}

async fn run(Arguments { command, cluster }: Arguments, out: &mut CommandOutput) -> Result<()> {
    match command {
        Command::Replay(arguments) => replay::run(*arguments, &cluster, out).await?,
        Command::Lint(arguments) => lint::run(*arguments, &cluster, out).await?,
        Command::Convert { filename } => *out = convert::file(&documents::read(&filename)?),
        Command::Why { name, output } => {
            let report = Report::new(&cluster.get(&name).await?, jiff::Timestamp::now());
            out.output = match output {
                Some(Output::Json) => text::json(&report)?,
                None => report.why(),
            };
        }
        Command::List {
            problems,
            all_namespaces,
            output,
        } => {
            let mut reports = cluster
                .list(all_namespaces, |object| Report::new(object, jiff::Timestamp::now()))
                .await?;
            if reports.is_empty() {
                let hint = if all_namespaces {
                    ""
                } else {
                    " in this namespace; -A lists all namespaces"
                };
                out.warnings.push(format!("there is no MetricAutoscaler{hint}"));
            }
            reports.retain(|report| !problems || report.has_problems());
            reports.sort_by_key(Report::rank);
            out.output = match output {
                Some(Output::Json) => text::json(&reports)?,
                None => report::table(&reports, all_namespaces),
            };
        }
    }
    Ok(())
}
