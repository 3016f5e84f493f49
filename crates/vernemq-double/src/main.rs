//! A node of the double of VerneMQ, as a pod's process; its `vmq-admin`; and the check of a real broker.
#![expect(clippy::print_stdout, reason = "vmq-admin talks to a person, or to a hook")]

use std::net::SocketAddr;
use std::process::ExitCode;

use anyhow::Context;
use autoscaler_testkit::vernemq::Broker;
use clap::Parser;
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
    /// Check a real VerneMQ, given only its address, against the contract of this double. Only reads; rows that would need
    /// more than an address are listed with what they need.
    Contract {
        /// Of its HTTP API, such as 127.0.0.1:8888.
        #[arg(long)]
        address: SocketAddr,
        /// A key with scope mgmt.
        #[arg(long)]
        key: Option<String>,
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
            Command::Contract { address, key } => check_real(address, key.as_deref()).await.map(|()| ExitCode::SUCCESS),
        }
    })
}

async fn check_real(address: SocketAddr, key: Option<&str>) -> anyhow::Result<()> {
    let mut broken = 0;
    for row in contract::rows() {
        if let Some(needs) = row.needs() {
            println!("not run  {}: needs {needs}", row.name);
            continue;
        }
        match contract::check_real(&row, address, key).await {
            Ok(()) => println!("holds    {}", row.name),
            Err(error) => {
                broken += 1;
                println!("BROKEN   {}: {error} ({})", row.name, row.source.join(", "));
            }
        }
    }
    anyhow::ensure!(broken == 0, "{broken} rows do not hold");
    Ok(())
}
