//! Runs VerneMQ nodes as plain processes without Kubernetes, for the contract tests and for tests of the simulator.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde_json::Value;

use super::Broker;
use super::release::Release;
use crate::hosts::{Hosts, new_address};
use crate::process::{Process, ProcessError, ProcessSpec};
use crate::scratch::Scratch;
use crate::wait::{DEADLINE, within};

const GRACE: Duration = Duration::from_secs(10);

/// An error while starting nodes or forming their cluster.
#[derive(Debug, thiserror::Error)]
pub enum NodesError {
    /// A directory could not be created.
    #[error("failed to create a directory for nodes")]
    File(#[from] io::Error),
    /// A node did not start.
    #[error(transparent)]
    Process(#[from] ProcessError),
    /// The nodes disagree about the cluster's members.
    #[error("failed to form a cluster: {0}")]
    NotFormed(String),
}

#[derive(Debug)]
struct Running {
    address: Ipv4Addr,
    process: Process,
}

/// A set of VerneMQ nodes. Dropping it stops them and removes their data.
#[derive(Debug)]
pub struct Nodes {
    program: PathBuf,
    hosts: Hosts,
    running: BTreeMap<String, Running>,
    flags: Vec<String>,
    is_real: bool,
    // This field is last, so that the processes stop before their directory is removed.
    scratch: Scratch,
}

impl Nodes {
    /// Creates an empty set of simulated nodes. `program` is the path of `vernemq-double`.
    pub fn new(program: &Path) -> Result<Self, NodesError> {
        let scratch = Scratch::new("testkit-vernemq-")?;
        Ok(Self {
            program: program.to_owned(),
            hosts: Hosts::open(scratch.path().join("hosts"))?,
            running: BTreeMap::new(),
            // Run at a twentieth of VerneMQ's durations, and do not cut replies off unless a test enables that.
            flags: [
                "--time-scale=0.05",
                "--auth-mode=noauth",
                r#"--knobs={"reply_cut_seconds": 3600}"#,
            ]
            .map(str::to_owned)
            .into(),
            is_real: false,
            scratch,
        })
    }

    /// Creates a set of nodes that run a real release.
    pub fn real(release: &Release) -> Result<Self, NodesError> {
        let is_real = true;
        Ok(Self {
            is_real,
            ..Self::new(&release.program())?
        })
    }

    /// Returns the directory with the addresses of the nodes.
    pub fn hosts(&self) -> &Path {
        self.hosts.directory()
    }

    /// Adds flags for every node. Each replaces an earlier flag with the same name.
    #[must_use]
    pub fn with_flags(mut self, flags: &[&str]) -> Self {
        let named = |flag: &str| flag.split('=').next().map(str::to_owned);
        self.flags
            .retain(|existing| flags.iter().all(|flag| named(flag) != named(existing)));
        self.flags.extend(flags.iter().map(|flag| (*flag).to_owned()));
        self
    }

    /// Starts `count` nodes named a, b, c and so on, and waits until they form one cluster.
    pub async fn form(&mut self, count: u8) -> Result<(), NodesError> {
        for letter in (b'a'..).take(usize::from(count)) {
            let name = char::from(letter).to_string();
            self.start(&name).await?;
            self.agree().await?;
        }
        Ok(())
    }

    /// Waits until every running node lists exactly the running ones, all of them running.
    pub async fn agree(&self) -> Result<(), NodesError> {
        let all: BTreeMap<String, bool> = self.running.keys().map(|name| (Self::node(name), true)).collect();
        for name in self.running.keys() {
            let broker = self.broker(name);
            let agreed = within(DEADLINE, || async {
                let listed = if self.is_real {
                    broker.listed().await?
                } else {
                    broker.inside().await?.members
                };
                if listed == all {
                    Ok(())
                } else {
                    Err(format!("{name} lists {listed:?}"))
                }
            });
            agreed.await.map_err(NodesError::NotFormed)?;
        }
        Ok(())
    }

    /// Starts a node. A node that ran before keeps its address and data.
    pub async fn start(&mut self, name: &str) -> Result<(), NodesError> {
        let known = self.hosts.get(&Self::host(name));
        let address = match known {
            Some(std::net::IpAddr::V4(address)) => address,
            Some(std::net::IpAddr::V6(_)) | None => new_address(),
        };
        self.hosts.set(&Self::host(name), address.into())?;
        let spec = ProcessSpec::new(name, &self.program, self.scratch.path().join(format!("{name}.log")))
            .args(["node", "--discover"])
            .arg(format!("--name={}", Self::node(name)))
            .arg(format!("--address={address}"))
            .arg(format!("--data-directory={}", self.data(name).display()))
            .arg(format!("--hosts={}", self.hosts.directory().display()))
            .args(&self.flags);
        let process = Process::spawn(&spec)?;
        let broker = Broker::at(address.into());
        let up = process.wait_ready(DEADLINE, || async {
            // For a moment after /health succeeds, the management API of a real broker returns 400 or 500.
            let status = broker.get("/api/v1/cluster/show").await?.status;
            matches!(status, 200 | 401).then_some(()).ok_or(status.to_string())
        });
        up.await?;
        self.running.insert(name.to_owned(), Running { address, process });
        Ok(())
    }

    /// Kills a node with SIGKILL.
    pub fn kill(&mut self, name: &str) {
        self.running.remove(name);
    }

    /// Stops a node with SIGTERM, and returns its exit code.
    pub async fn terminate(&mut self, name: &str) -> Option<i32> {
        let node = self.running.remove(name)?;
        node.process.terminate(GRACE).await?.code()
    }

    /// Waits for a node to exit by itself, and returns its exit code.
    pub async fn exited(&mut self, name: &str) -> Option<i32> {
        let node = self.running.get(name)?;
        let status = node.process.wait_exit(DEADLINE).await?;
        self.running.remove(name);
        status.code()
    }

    /// Removes the data of a stopped node.
    pub fn wipe(&self, name: &str) -> io::Result<()> {
        fs::remove_dir_all(self.data(name))
    }

    /// Returns the Erlang node name under which `name` appears in member lists.
    pub fn node(name: &str) -> String {
        format!("VerneMQ@{}", Self::host(name))
    }

    /// Returns a client for the node, whether or not it is running.
    pub fn broker(&self, name: &str) -> Broker {
        let address = self.hosts.get(&Self::host(name));
        Broker::at(address.unwrap_or(Ipv4Addr::LOCALHOST.into()))
    }

    /// Returns the names of the running nodes.
    pub fn names(&self) -> Vec<String> {
        self.running.keys().cloned().collect()
    }

    /// Returns the address of a running node.
    pub fn address(&self, name: &str) -> Option<Ipv4Addr> {
        self.running.get(name).map(|node| node.address)
    }

    /// Returns all undelivered messages on the running nodes, sorted.
    pub async fn messages(&self) -> Result<Vec<String>, String> {
        let mut all = Vec::new();
        for name in self.running.keys() {
            let inside = self.broker(name).inside().await?;
            all.extend(inside.queues.into_iter().flat_map(|queue| queue.messages));
        }
        all.sort();
        Ok(all)
    }

    /// Sets the fault and timing settings of one simulated node.
    pub async fn turn(&self, name: &str, knobs: Value) -> Result<(), String> {
        self.broker(name).turn(knobs).await.map(|_| ())
    }

    fn host(name: &str) -> String {
        // A real broker needs an ordinal in its host name.
        let name = match name.as_bytes() {
            [letter @ b'a'..=b'z'] => (letter - b'a').to_string(),
            _ => name.to_owned(),
        };
        format!("vernemq-{name}.vernemq.default.svc.cluster.local")
    }

    fn data(&self, name: &str) -> PathBuf {
        self.scratch.path().join("data").join(name)
    }
}
