//! Replays scenarios on real etcd processes, with the built-in profile.
//!
//! An etcd member leaves in a single step and then exits. The model's earlier, reversible step has no equivalent, so
//! the facts about that step are copied from the model.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr};
use std::path::PathBuf;

use autoscaler_core::membership::{Effect, World};
use autoscaler_testkit::binaries::{Program, Versions};
use autoscaler_testkit::hosts::new_address;
use autoscaler_testkit::http::client_without_timeout;
use autoscaler_testkit::process::{Process, ProcessSpec};
use autoscaler_testkit::wait::{eventually, eventually_slowly};
use model::{Action, Cluster, HARD, SOFT};
use serde_json::{Value, json};
use tempfile::TempDir;

use super::DEADLINE;
use super::real::{Operator, Real};

/// The profile's step that removes a member.
const REMOVE: Effect = Effect::Drain(0);

/// A cluster of etcd processes.
pub(crate) struct Etcds {
    program: PathBuf,
    operator: Operator,
    running: BTreeMap<usize, (Ipv4Addr, Process)>,
    // Declared last, so that the processes stop before their directory is deleted.
    directory: TempDir,
}

impl Etcds {
    /// Starts as many members as the model has replicas.
    pub(crate) async fn open(start: &Cluster) -> Self {
        let program = Versions::default().locate(Program::Etcd).unwrap();
        let mut etcds = Self {
            program,
            operator: Operator::new("etcd", "etcd"),
            running: BTreeMap::new(),
            directory: tempfile::tempdir().unwrap(),
        };
        for at in 0..usize::from(start.replicas) {
            etcds.start(at).await;
        }
        etcds
    }

    /// Starts a member without data. The first member creates the cluster, and later ones are added through a running
    /// member.
    async fn start(&mut self, at: usize) {
        let (name, address) = (format!("etcd-{at}"), new_address());
        let (peers, clients) = (format!("http://{address}:2380"), format!("http://{address}:2379"));
        let other = self.running.values().map(|(address, _)| *address).next();
        let (state, cluster) = match other {
            None => ("new", format!("{name}={peers}")),
            Some(other) => {
                // etcd rejects a membership change for a few seconds after the previous one.
                let add = || ask(other, "cluster/member/add", json!({"peerURLs": [peers]}));
                let added = eventually("a member is added", DEADLINE, add).await;
                let rows = added["members"].as_array().unwrap().iter().map(|row| {
                    let known = row["name"].as_str().unwrap_or(&name);
                    format!("{known}={}", row["peerURLs"][0].as_str().unwrap())
                });
                ("existing", rows.collect::<Vec<_>>().join(","))
            }
        };
        let data = self.directory.path().join(format!("{address}"));
        let spec = ProcessSpec::new(&name, &self.program, data.with_extension("log")).args([
            format!("--name={name}"),
            format!("--data-dir={}", data.display()),
            format!("--listen-peer-urls={peers}"),
            format!("--listen-client-urls={clients}"),
            format!("--initial-advertise-peer-urls={peers}"),
            format!("--advertise-client-urls={clients}"),
            format!("--initial-cluster-state={state}"),
            format!("--initial-cluster={cluster}"),
            // Durability is not under test, and a busy machine needs long timeouts.
            "--unsafe-no-fsync".to_owned(),
            "--heartbeat-interval=300".to_owned(),
            "--election-timeout=3000".to_owned(),
        ]);
        let process = Process::spawn(&spec).unwrap();
        let serves = || ask(address, "kv/range", json!({"key": "AA=="}));
        process
            .wait_ready(DEADLINE, || async { serves().await.map(|_| ()) })
            .await
            .unwrap();
        self.running.insert(at, (address, process));
    }

    fn address(&self) -> impl Fn(usize) -> Option<IpAddr> {
        move |at| self.running.get(&at).map(|(address, _)| IpAddr::from(*address))
    }
}

async fn ask(address: Ipv4Addr, what: &str, body: Value) -> Result<Value, String> {
    let request = client_without_timeout()
        .post(format!("http://{address}:2379/v3/{what}"))
        .json(&body);
    let answer = request.send().await.and_then(reqwest::Response::error_for_status);
    let answer = answer.map_err(|error| error.to_string())?;
    answer.json().await.map_err(|error| error.to_string())
}

impl Real for Etcds {
    fn does_by_itself(action: Action) -> bool {
        matches!(action, Action::Gossip(_) | Action::Join(_) | Action::Leave(_))
    }

    async fn carry_out(&mut self, before: &Cluster, action: Action) {
        match action {
            // etcd rejects a membership change for a few seconds after the previous one. The model assumes that a
            // delivered request takes effect, so retry until it does.
            Action::Deliver(index) if before.flights[index].effect == Effect::Drain(HARD) => {
                let flight = before.flights[index];
                let (_, leaver) = &self.running[&usize::from(flight.ordinal)];
                eventually_slowly("the member is removed, and exits", DEADLINE, || async {
                    let act = self.operator.act(before, flight, REMOVE, self.address());
                    act.await;
                    !leaver.is_running()
                })
                .await;
            }
            Action::Control => {
                if let Some((at, true)) = before.control() {
                    self.start(at).await;
                }
            }
            Action::Leave(at) => {
                let (_, process) = &self.running[&at];
                assert!(
                    process.wait_exit(DEADLINE).await.is_some(),
                    "the removed member does not exit"
                );
                self.running.remove(&at);
            }
            // A removed member exits before its pod is deleted.
            Action::Vanish(at) => assert!(!self.running.contains_key(&at), "the member is still running"),
            Action::Start(_) | Action::Crash(_) | Action::Rejoin(_) => panic!("no etcd scenario has {action:?}"),
            Action::Deliver(_)
            | Action::Gossip(_)
            | Action::Join(_)
            | Action::Ready(_)
            | Action::Tick
            | Action::Look
            | Action::Lose(_)
            | Action::Late(_)
            | Action::Takeover
            | Action::Evict(_)
            | Action::Human(_)
            | Action::Flip(_)
            | Action::Wipe
            | Action::Edit
            | Action::Pause
            | Action::Move
            | Action::Stall
            | Action::Delete(_)
            | Action::Allow(_)
            | Action::AtLeast(_)
            | Action::AtMost(_) => {}
        }
    }

    async fn look(&self, model: &Cluster) -> World {
        let mut world = self.operator.look(model, self.address()).await;
        let predicted = model.world();
        world.done.insert(SOFT, predicted.done[SOFT]);
        world.residue = predicted.residue;
        (world.subject.is_leaving, world.subject.is_idle) = (predicted.subject.is_leaving, predicted.subject.is_idle);
        world
    }
}
