//! `make bench`: runs each contender at several fleet sizes, one run at a time, and generates the results page.

#![expect(clippy::print_stdout, reason = "the benchmark prints its progress")]

mod bare_client;
mod cluster;
mod contender;
mod experiment;
mod figures;
mod page;
mod plot;
mod requests;
mod running;
mod usage;

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use autoscaler_testkit::metrics_api::Keda;
use clap::{Parser, ValueEnum};
use jiff::Timestamp;

use crate::contender::Contender;

/// The benchmark. Run it from the root of the repository.
#[derive(Debug, Parser)]
enum Command {
    /// Finds or builds KEDA, which requires network access.
    Programs,
    /// Runs the measurements. Start it in a separate network namespace.
    Measure {
        /// The operator's static binary.
        operator: PathBuf,
        /// The folder for the figures of each run.
        results: PathBuf,
        /// The runs to measure, such as `series:10000`. Defaults to all.
        #[arg(value_parser = run)]
        runs: Vec<(Contender, u32)>,
    },
    /// Writes docs/benchmarks.md and its plots.
    Page {
        /// The folder with the figures of all runs.
        results: PathBuf,
    },
}

fn run(text: &str) -> Result<(Contender, u32)> {
    let (name, size) = text.split_once(':').context("expected CONTENDER:SIZE")?;
    let contender = Contender::from_str(name, true).map_err(anyhow::Error::msg)?;
    Ok((contender, size.parse()?))
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    match Command::parse() {
        Command::Programs => Ok(Keda::locate().await.map(drop)?),
        Command::Measure {
            operator,
            results,
            runs,
        } => {
            let runs = if runs.is_empty() {
                Contender::runs().collect()
            } else {
                runs
            };
            Box::pin(measure(&operator, &results, runs)).await
        }
        Command::Page { results } => page::write(&results, Path::new("docs")),
    }
}

async fn measure(operator: &Path, results: &Path, runs: Vec<(Contender, u32)>) -> Result<()> {
    fs::create_dir_all(results)?;
    for (contender, size) in runs {
        println!("{}, {size} autoscalers", contender.title());
        let began = Timestamp::now();
        let mut figures = Box::pin(experiment::run(contender, size, operator)).await?;
        (figures.began, figures.took) = (began, Timestamp::now().duration_since(began).as_secs_f64());
        println!("  {}", serde_json::to_string(&figures)?);
        figures.save(results)?;
    }
    Ok(())
}
