//! Performs the contract steps that need MQTT clients or `vmq-admin` on real brokers.

use std::collections::BTreeSet;
use std::net::Ipv4Addr;
use std::sync::Mutex;

use autoscaler_testkit::mqtt::Client;
use autoscaler_testkit::vernemq::Nodes;
use autoscaler_testkit::vernemq::{clients, release::Release};
use autoscaler_testkit::wait::within;

use super::{SOON, Step, same};

/// The clients of one row.
#[derive(Debug)]
pub(super) struct Clients<'a> {
    release: &'a Release,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    subscribed: BTreeSet<String>,
    online: Vec<Client>,
    received: BTreeSet<String>,
}

impl<'a> Clients<'a> {
    pub(super) fn new(release: &'a Release) -> Self {
        let state = Mutex::default();
        Self { release, state }
    }

    /// Attempts a step. Returns `None` if the step needs no special handling for real brokers.
    pub(super) async fn attempt(&self, step: &Step, nodes: &Nodes) -> Option<Result<(), String>> {
        let address = |node: &str| nodes.address(node).expect("a row uses only brokers that run");
        let outcome = match step {
            Step::Session { at, client } | Step::Online { at, client } => {
                self.state().subscribed.insert(client.clone());
                match clients::subscribe(address(at), client).await {
                    Ok(connection) if matches!(step, Step::Session { .. }) => connection.disconnect().await,
                    outcome => outcome.map(|connection| self.state().online.push(connection)),
                }
            }
            Step::Publish { at, .. } if !self.knows_every_subscription(at, nodes).await => {
                return Some(Err(format!("{at} does not know every subscription yet")));
            }
            Step::Publish { at, client, messages } => return Some(enqueue(nodes, address(at), client, messages).await),
            Step::PublishRefused { at, client } => {
                let published = clients::publish(address(at), client, &["refused".to_owned()]).await;
                return Some(same(&published.is_ok(), &false));
            }
            Step::Messages(expected) => {
                return Some(self.messages(nodes).await.and_then(|found| same(&found, expected)));
            }
            Step::Admin { of, words } => return Some(self.release.admin(&Nodes::node(of), nodes.hosts(), words).await),
            _ => return None,
        };
        Some(outcome.map_err(|error| error.to_string()))
    }

    /// Returns whether all subscriptions have reached a broker. Until then it acknowledges messages and drops them.
    async fn knows_every_subscription(&self, node: &str, nodes: &Nodes) -> bool {
        let count = self.state().subscribed.len();
        metric(nodes, node, "vernemq_router_subscriptions").await == count
    }

    /// Lets every client fetch its messages, and returns all that the clients have received so far.
    async fn messages(&self, nodes: &Nodes) -> Result<Vec<String>, String> {
        let broker = nodes
            .names()
            .first()
            .and_then(|name| nodes.address(name))
            .ok_or("no broker runs")?;
        let subscribed = self.state().subscribed.clone();
        for client in subscribed {
            let fetched = clients::fetch(broker, &client)
                .await
                .map_err(|error| error.to_string())?;
            self.state().received.extend(fetched);
        }
        Ok(self.state().received.iter().cloned().collect())
    }

    fn state(&self) -> std::sync::MutexGuard<'_, State> {
        self.state.lock().expect("no step panics while it holds the lock")
    }
}

/// Publishes messages, and waits until they are in their queue: a broker acknowledges them before that.
async fn enqueue(nodes: &Nodes, broker: Ipv4Addr, client: &str, messages: &[String]) -> Result<(), String> {
    let queued = || async {
        let mut sum = 0;
        for node in nodes.names() {
            sum += metric(nodes, &node, "vernemq_queue_message_in").await;
        }
        sum
    };
    let expected = queued().await + messages.len();
    let published = clients::publish(broker, client, messages).await;
    published.map_err(|error| error.to_string())?;
    within(SOON, || async { same(&queued().await, &expected) }).await
}

/// Returns a counter or a gauge of a broker, or 0 if it cannot be read.
async fn metric(nodes: &Nodes, node: &str, name: &str) -> usize {
    let metrics = nodes.broker(node).get("/metrics").await.map(|answer| answer.text);
    let (metrics, series) = (metrics.unwrap_or_default(), format!("{name}{{"));
    let sample = metrics.lines().find(|line| line.starts_with(&series));
    sample
        .and_then(|line| line.rsplit(' ').next()?.parse().ok())
        .unwrap_or(0)
}
