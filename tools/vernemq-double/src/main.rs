//! A node of the double of VerneMQ, as a pod's process; its `vmq-admin`; and the check of a real broker.
#![expect(clippy::print_stdout, reason = "vmq-admin talks to a person, or to a hook")]

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::Context;
use autoscaler_testkit::vernemq::Broker;
use autoscaler_testkit::vernemq::release::Release;
use clap::Parser;
use futures::StreamExt;
use vernemq_double::{End, NodeOptions, contract, run};

/// Stands in for VerneMQ in tests.
#[derive(Debug, Parser)]
#[command(name = "vernemq-double")]
enum Command {
    /// Be a node.
    Node(NodeOptions),
    /// Ask the node of this pod, as `vmq-admin` does: `admin --node 127.0.0.1:44053 -- cluster leave node=N -k`.
    Admin {
        /// Its port for the other nodes.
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
        /// Only the rows with this in their name.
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
                let end = run(options).await.with_context(|| format!("failed to be {name}"))?;
                Ok(match end {
                    End::ByItself => ExitCode::SUCCESS,
                    End::Terminated => ExitCode::from(143),
                })
            }
            Command::Admin { node, words } => match Broker::new(node, node).vmq_admin(&words).await {
                Ok(said) => {
                    println!("{said}");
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
    anyhow::ensure!(count(Some(false)) == 0, "the release does not keep the contract");
    Ok(())
}
