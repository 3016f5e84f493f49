//! Replays scenarios on simulated VerneMQ nodes, with the built-in profile.

use std::net::IpAddr;

use autoscaler_core::membership::{Effect, World};
use autoscaler_testkit::vernemq::Nodes;
use autoscaler_testkit::wait::eventually;
use model::{Action, Cluster, HARD};
use tokio::task::JoinSet;

use super::DEADLINE;
use super::real::{Operator, Real};
use crate::program::program;

/// The simulator's flags. The client sessions listed as `stuck` block a leave until the test disconnects them.
const FLAGS: [&str; 2] = [
    r#"--knobs={"reply_cut_seconds": 3600, "stuck": ["client-0", "client-1", "client-2"]}"#,
    // A leave times out after 300 simulated seconds. Slow the clock, so that no leave times out during a scenario.
    "--time-scale=0.2",
];

/// A cluster of simulated VerneMQ nodes.
pub(crate) struct Brokers {
    nodes: Nodes,
    operator: Operator,
    /// The requests that are still running. Their responses arrive only when the leave has finished.
    acts: JoinSet<()>,
}

impl Brokers {
    /// Starts as many nodes as the model has replicas.
    pub(crate) async fn open(start: &Cluster) -> Self {
        let mut brokers = Self {
            nodes: Nodes::new(&program()).unwrap().with_flags(&FLAGS),
            operator: Operator::new("vernemq", "vernemq"),
            acts: JoinSet::new(),
        };
        for at in 0..usize::from(start.replicas) {
            brokers.nodes.start(&at.to_string()).await.unwrap();
            brokers.nodes.agree().await.unwrap();
            brokers.serve(at).await;
        }
        brokers
    }

    /// Connects a client to a node, as happens when its pod becomes Ready.
    async fn serve(&self, at: usize) {
        let broker = self.nodes.broker(&at.to_string());
        let client = format!("client-{at}");
        eventually("a client is served", DEADLINE, || broker.connect(&client)).await;
    }

    fn address(&self) -> impl Fn(usize) -> Option<IpAddr> {
        move |at| self.nodes.address(&at.to_string()).map(IpAddr::from)
    }
}

impl Real for Brokers {
    fn does_by_itself(action: Action) -> bool {
        matches!(action, Action::Gossip(_) | Action::Join(_))
    }

    async fn carry_out(&mut self, before: &Cluster, action: Action) {
        match action {
            Action::Deliver(index) => {
                let flight = before.flights[index];
                let act = self.operator.act(before, flight, flight.effect, self.address());
                match flight.effect {
                    Effect::Drain(HARD) => drop(self.acts.spawn(act)),
                    Effect::Drain(_) | Effect::Undo(_) | Effect::Forget => act.await,
                    Effect::Lower { .. } | Effect::Raise { .. } | Effect::DeleteClaims => {}
                }
            }
            Action::Control => {
                if let Some((at, true)) = before.control() {
                    self.nodes.start(&at.to_string()).await.unwrap();
                }
            }
            Action::Vanish(at) => {
                self.nodes.terminate(&at.to_string()).await;
                self.nodes.wipe(&at.to_string()).unwrap();
            }
            Action::Leave(at) => {
                let name = at.to_string();
                let broker = self.nodes.broker(&name);
                broker.disconnect(&format!("client-{at}")).await.unwrap();
                assert_eq!(self.nodes.exited(&name).await, Some(0));
            }
            Action::Start(at) => self.nodes.start(&at.to_string()).await.unwrap(),
            Action::Ready(at) => self.serve(at).await,
            Action::Crash(at) => self.nodes.kill(&at.to_string()),
            Action::Rejoin(_) => panic!("the simulated VerneMQ version does not let a node rejoin"),
            // The nodes gossip and join on their own. The other actions concern time, the operator, the user or
            // Kubernetes.
            Action::Gossip(_)
            | Action::Join(_)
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
        self.operator.look(model, self.address()).await
    }
}
