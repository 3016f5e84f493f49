//! Test data that must survive a RabbitMQ scale-down: persistent MQTT sessions with queued messages, and a quorum
//! queue.

use std::collections::BTreeSet;
use std::time::Duration;

use autoscaler_testkit::http::{answer, client_without_timeout};
use autoscaler_testkit::mqtt::Client;
use autoscaler_testkit::wait::{eventually, within};
use futures::future::join_all;
use serde_json::{Value, json};

use crate::membership::member_cluster::{MemberCluster, TIMEOUT};

const SESSIONS: u32 = 10;
const MESSAGES: u32 = 10;
const ORDERS: u32 = 50;

/// A client that writes and verifies the test data.
pub(super) struct Contents<'a> {
    cluster: &'a MemberCluster,
    client: reqwest::Client,
}

impl<'a> Contents<'a> {
    pub(super) fn new(cluster: &'a MemberCluster) -> Self {
        let client = client_without_timeout();
        Self { cluster, client }
    }

    /// Creates the sessions, spread over `nodes` nodes, and publishes the messages. A majority acknowledges each
    /// message.
    pub(super) async fn fill(&self, nodes: u32) {
        for session in 0..SESSIONS {
            let mut client = self
                .connect(session % nodes, &format!("session-{session}"), false)
                .await;
            assert!(!client.had_session);
            client.subscribe(&format!("session/{session}")).await.unwrap();
            client.disconnect().await.unwrap();
        }
        let queue = json!({"durable": true, "arguments": {"x-queue-type": "quorum"}});
        self.manage(reqwest::Method::PUT, "queues/%2f/orders", queue).await;
        let binding = json!({"routing_key": "orders"});
        self.manage(reqwest::Method::POST, "bindings/%2f/e/amq.topic/q/orders", binding)
            .await;
        let mut publisher = self.connect(0, "publisher", true).await;
        for session in 0..SESSIONS {
            for message in messages(session) {
                publisher
                    .publish(&format!("session/{session}"), &message)
                    .await
                    .unwrap();
            }
        }
        for order in orders() {
            publisher.publish("orders", &order).await.unwrap();
        }
        publisher.disconnect().await.unwrap();
    }

    /// Asserts that each client finds its session and all its messages on another node, and that the queue is complete.
    pub(super) async fn assert_all_there(&self, nodes: u32) {
        for session in 0..SESSIONS {
            let mut client = self
                .connect((session + 1) % nodes, &format!("session-{session}"), false)
                .await;
            assert!(client.had_session, "session {session} is lost");
            let mut received = BTreeSet::new();
            while received.len() < messages(session).count() {
                let message = client.receive().await;
                received.insert(message.unwrap_or_else(|error| panic!("session {session} has {received:?}: {error}")));
            }
            assert_eq!(received, messages(session).collect());
            client.disconnect().await.unwrap();
        }
        let all = json!({"count": 2 * ORDERS, "ackmode": "ack_requeue_false", "encoding": "auto"});
        let answer = self.manage(reqwest::Method::POST, "queues/%2f/orders/get", all).await;
        let rows: Value = serde_json::from_str(&answer).unwrap();
        let rows = rows.as_array().unwrap().iter();
        let read: Vec<&str> = rows.map(|row| row["payload"].as_str().unwrap()).collect();
        assert_eq!(read, orders().collect::<Vec<_>>());
    }

    /// Declares a quorum queue with this many replicas, the first on `node`, and publishes ten messages to it.
    pub(super) async fn declare(&self, node: u32, name: &str, replicas: u32) {
        let arguments = json!({"x-queue-type": "quorum", "x-quorum-initial-group-size": replicas});
        let queue = json!({"durable": true, "node": self.name(node), "arguments": arguments});
        self.manage(reqwest::Method::PUT, &format!("queues/%2f/{name}"), queue)
            .await;
        let binding = format!("bindings/%2f/e/amq.topic/q/{name}");
        self.manage(reqwest::Method::POST, &binding, json!({"routing_key": name}))
            .await;
        let mut publisher = self.connect(0, name, true).await;
        for message in messages(0) {
            publisher.publish(name, &message).await.unwrap();
        }
        publisher.disconnect().await.unwrap();
    }

    /// Declares twenty queues with three replicas each, evenly over the nodes, and returns their names.
    pub(super) async fn spread(&self, prefix: &str, nodes: u32) -> Vec<String> {
        let mut names = Vec::new();
        for number in 0..20 {
            let name = format!("{prefix}-{number}");
            self.declare(number % nodes, &name, 3).await;
            names.push(name);
        }
        names
    }

    /// Counts the messages that these queues deliver within two minutes, which is time enough to elect a new leader.
    pub(super) async fn readable(&self, queues: &[String]) -> usize {
        let read = async |queue: &String| {
            let url = format!("http://{}:15672/api/queues/%2f/{queue}/get", self.address(0)?);
            let all = json!({"count": 100, "ackmode": "ack_requeue_false", "encoding": "auto"});
            let request = self.client.post(url).basic_auth("guest", Some("guest")).json(&all);
            let body = answer(request.timeout(Duration::from_mins(1))).await?;
            serde_json::from_str::<Vec<Value>>(&body).map_err(|error| error.to_string())
        };
        let reads = queues
            .iter()
            .map(|queue| within(Duration::from_mins(2), || read(queue)));
        let mut count = 0;
        for (queue, read) in queues.iter().zip(join_all(reads).await) {
            match read {
                Ok(messages) => count += messages.len(),
                Err(error) => println!("{queue} cannot be read: {error:.200}"),
            }
        }
        count
    }

    /// Waits until the cluster reports a resource alarm.
    pub(super) async fn wait_alarm(&self) {
        let url = format!("http://{}:15672/api/health/checks/alarms", self.address(0).unwrap());
        eventually("an alarm", TIMEOUT, || async {
            let response = self.client.get(&url).basic_auth("guest", Some("guest")).send().await;
            response.is_ok_and(|response| response.status() == 503)
        })
        .await;
    }

    fn name(&self, node: u32) -> String {
        format!(
            "rabbit@broker-{node}.broker.{}.svc.cluster.local",
            self.cluster.env.namespace
        )
    }

    /// Connects with retries, because the broker may reject a client ID right after that client has disconnected.
    async fn connect(&self, node: u32, identifier: &str, clean: bool) -> Client {
        eventually(&format!("{identifier} at node {node}"), TIMEOUT, || async {
            Client::connect(self.address(node)?, identifier, clean)
                .await
                .map_err(|error| error.to_string())
        })
        .await
    }

    /// Sends a request to the management API of the first node.
    async fn manage(&self, method: reqwest::Method, path: &str, body: Value) -> String {
        let url = format!("http://{}:15672/api/{path}", self.address(0).unwrap());
        let request = self
            .client
            .request(method, url)
            .basic_auth("guest", Some("guest"))
            .json(&body);
        let answer = request.send().await.unwrap().error_for_status().unwrap();
        answer.text().await.unwrap()
    }

    fn address(&self, node: u32) -> Result<std::net::Ipv4Addr, String> {
        let pod = format!("broker-{node}");
        let address = self.cluster.kubelet.address(&self.cluster.env.namespace, &pod);
        address.ok_or_else(|| format!("{pod} does not run"))
    }
}

fn messages(session: u32) -> impl Iterator<Item = String> {
    (0..MESSAGES).map(move |message| format!("{session}-{message}"))
}

fn orders() -> impl Iterator<Item = String> {
    (0..ORDERS).map(|order| format!("order-{order}"))
}
