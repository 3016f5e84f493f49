//! `kubectl mas`: flags, where the output goes, and the exit code.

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

/// Replays, checks and converts autoscalers, and tells what they wait for. It changes nothing in a cluster.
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
    /// Show what an autoscaler would have done with the load that Prometheus remembers
    Replay(Box<replay::Arguments>),
    /// Find mistakes in the autoscalers of files, or of the cluster
    Lint(Box<lint::Arguments>),
    /// Print a file with its HPAs and KEDA's objects as autoscalers that only report
    Convert {
        /// A file of YAML or JSON, or - for standard input
        #[arg(short, long)]
        filename: PathBuf,
    },
    /// Say why an autoscaler has its replicas, and what is in its way
    Why {
        /// Its name
        name: String,
        /// Another form than text
        #[arg(short, long)]
        output: Option<Output>,
    },
    /// List autoscalers, the worst first
    List {
        /// Only those that have a problem
        #[arg(long)]
        problems: bool,
        /// Those of all namespaces
        #[arg(short = 'A', long)]
        all_namespaces: bool,
        /// Another form than a table
        #[arg(short, long)]
        output: Option<Output>,
    },
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum Output {
    Json,
}

/// What a command has to say.
#[derive(Debug, Default)]
struct Said {
    output: String,
    /// For standard error. The command has done all that it was asked to.
    warnings: Vec<String>,
    /// Likewise, but it has not.
    errors: Vec<String>,
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> ExitCode {
    let mut said = Said::default();
    if let Err(error) = run(Arguments::parse(), &mut said).await {
        said.errors.push(format!("{error:#}"));
    }
    let written = io::stdout().write_all(said.output.as_bytes());
    for (prefix, lines) in [("warning", &said.warnings), ("error", &said.errors)] {
        for line in lines {
            drop(writeln!(io::stderr(), "{prefix}: {}", text::one_line(line)));
        }
    }
    // Whoever pipes it into `head` has got what they wanted.
    let is_lost = written.is_err_and(|error| error.kind() != io::ErrorKind::BrokenPipe);
    ExitCode::from(u8::from(is_lost || !said.errors.is_empty()))
}

async fn run(Arguments { command, cluster }: Arguments, said: &mut Said) -> Result<()> {
    match command {
        Command::Replay(arguments) => replay::run(*arguments, &cluster, said).await?,
        Command::Lint(arguments) => lint::run(*arguments, &cluster, said).await?,
        Command::Convert { filename } => *said = convert::file(&documents::read(&filename)?),
        Command::Why { name, output } => {
            let report = Report::new(&cluster.get(&name).await?, jiff::Timestamp::now());
            said.output = match output {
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
                said.warnings.push(format!("there is no MetricAutoscaler{hint}"));
            }
            reports.retain(|report| !problems || report.has_problems());
            reports.sort_by_key(Report::rank);
            said.output = match output {
                Some(Output::Json) => text::json(&reports)?,
                None => report::table(&reports, all_namespaces),
            };
        }
    }
    Ok(())
}
