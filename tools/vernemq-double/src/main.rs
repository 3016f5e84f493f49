//! The simulator's CLI: runs a node, acts as its `vmq-admin`, or checks real brokers against the contract.
#![expect(clippy::print_stdout, reason = "vmq-admin prints for the user or a preStop hook")]

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::Context;
use autoscaler_testkit::vernemq::Broker;
use autoscaler_testkit::vernemq::release::Release;
use clap::Parser;
use futures::StreamExt;
use vernemq_double::{End, NodeOptions, contract, run};

/// A VerneMQ simulator for tests.
#[derive(Debug, Parser)]
#[command(name = "vernemq-double")]
enum Command {
    /// Run a node.
    Node(NodeOptions),
    /// Send a command to a node, as `vmq-admin` does: `admin --node 127.0.0.1:44053 -- cluster leave node=N -k`.
    Admin {
        /// The node's peer address.
        #[arg(long)]
        node: SocketAddr,
        /// The command.
        #[arg(last = true, required = true)]
        words: Vec<String>,
    },
    /// Check the brokers of a real release against every verified row of the contract.
    Verify {
        /// The directory of the release.
        release: PathBuf,
        /// Check only the rows whose name contains this text.
        #[arg(default_value = "")]
        filter: String,
    },
}

fn main() -> anyhow::Result<ExitCode> {
    let runtime = tokio::runtime::Runtime::new().context("failed to start threads")?;
    runtime.block_on(async {
        match Command::parse() {
            Command::Node(options) => {
                let name = options.name.clone();
                let end = run(options)
                    .await
                    .with_context(|| format!("failed to run node {name}"))?;
                Ok(match end {
                    End::ByItself => ExitCode::SUCCESS,
                    End::Terminated => ExitCode::from(143),
                })
            }
            Command::Admin { node, words } => match Broker::new(node, node).vmq_admin(&words).await {
                Ok(output) => {
                    println!("{output}");
                    Ok(ExitCode::SUCCESS)
                }
                Err(error) => {
                    println!("{error}");
                    Ok(ExitCode::FAILURE)
                }
            },
            Command::Verify { release, filter } => verify(&release, &filter).await.map(|()| ExitCode::SUCCESS),
        }
    })
}

async fn verify(directory: &Path, filter: &str) -> anyhow::Result<()> {
    let release = &Release::open(directory).context("failed to prepare the release")?;
    let check = async |row: contract::Row| {
        if !row.verified {
            println!("not run  {}", row.name);
            return None;
        }
        let outcome = contract::check_release(&row, release).await;
        match &outcome {
            Ok(()) => println!("holds    {}", row.name),
            Err(error) => println!("BROKEN   {}: {error}", row.name),
        }
        Some(outcome.is_ok())
    };
    let rows = contract::rows().into_iter().filter(|row| row.name.contains(filter));
    let outcomes: Vec<_> = futures::stream::iter(rows)
        .map(check)
        .buffer_unordered(3)
        .collect()
        .await;
    let count = |outcome| outcomes.iter().filter(|it| **it == outcome).count();
    println!(
        "{} passed, {} failed, {} skipped",
        count(Some(true)),
        count(Some(false)),
        count(None)
    );
    anyhow::ensure!(count(Some(false)) == 0, "the release violates the contract");
    Ok(())
}
