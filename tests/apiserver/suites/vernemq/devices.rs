//! MQTT clients that stay connected, and a publisher that sends to each in turn.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher, RandomState};
use std::io;
use std::net::Ipv4Addr;
use std::ops::Range;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use autoscaler_testkit::mqtt::Client;
use autoscaler_testkit::wait::eventually_slowly;
use futures::{StreamExt, stream};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until};

use super::TIMEOUT;

const RECONNECT_AFTER: Duration = Duration::from_secs(1);

#[derive(Default)]
pub(super) struct Traffic {
    /// The addresses of the Ready pods. Each connection chooses one at random, as through a Service.
    pub(super) endpoints: Vec<Ipv4Addr>,
    pub(super) per_second: u32,
    /// Messages are numbered, and this is the number of the last.
    pub(super) sent: u32,
    /// The number of clients that the publisher sends to.
    receivers: u32,
    acknowledged: BTreeSet<u32>,
    pub(super) received: BTreeSet<u32>,
    pub(super) duplicates: u32,
    pub(super) lost_sessions: u32,
    /// The time since which each disconnected client has been offline, by the client's number.
    pub(super) offline: BTreeMap<usize, Instant>,
    pub(super) most_offline: usize,
    /// The outages that have ended, each with the client's number.
    pub(super) outages: Vec<(usize, Range<Instant>)>,
}

impl Traffic {
    /// Returns how many of these messages were acknowledged but not received, and how many were acknowledged.
    pub(super) fn losses(&self, numbers: Range<u32>) -> (usize, usize) {
        let acknowledged = self.acknowledged.range(numbers);
        let lost = acknowledged.clone().filter(|it| !self.received.contains(it));
        (lost.count(), acknowledged.count())
    }

    /// Returns whether each receiver has got a message with this number or a later one.
    pub(super) fn has_reached_all_since(&self, number: u32) -> bool {
        let reached: BTreeSet<_> = self.received.range(number..).map(|it| it % self.receivers).collect();
        reached.len() == self.receivers as usize
    }
}

/// A group of numbered clients. Each subscribes to the topic `NAME-NUMBER`, except that a client with an empty ID has a
/// clean session and no subscription.
#[derive(Clone)]
pub(super) struct Devices {
    pub(super) name: &'static str,
    traffic: Arc<Mutex<Traffic>>,
}

impl Devices {
    pub(super) fn new(name: &'static str) -> Self {
        let traffic = Arc::default();
        Self { name, traffic }
    }

    pub(super) fn traffic(&self) -> MutexGuard<'_, Traffic> {
        self.traffic.lock().unwrap()
    }

    /// Connects all clients to one broker. They run until the result is dropped.
    pub(super) async fn start(&self, broker: Ipv4Addr, ids: impl Iterator<Item = String>) -> JoinSet<()> {
        let connect = |(number, id): (usize, String)| async move {
            let mut connection = eventually_slowly(&id, TIMEOUT, || Client::connect(broker, &id, id.is_empty())).await;
            if !id.is_empty() {
                connection.subscribe(&format!("{}-{number}", self.name)).await.unwrap();
            }
            (number, id, connection)
        };
        let mut connected = stream::iter(ids.enumerate()).map(connect).buffer_unordered(16);
        let mut tasks = JoinSet::new();
        while let Some((number, id, connection)) = connected.next().await {
            tasks.spawn(self.clone().receive(number, id, connection));
        }
        tasks
    }

    /// Publishes to the first `receivers` clients until the result is dropped.
    pub(super) async fn start_publisher(&self, broker: Ipv4Addr, receivers: u32, per_second: u32) -> JoinSet<()> {
        self.traffic().receivers = receivers;
        self.traffic().per_second = per_second;
        let id = format!("to-{}", self.name);
        let connection = Client::connect(broker, &id, false).await.unwrap();
        JoinSet::from_iter([self.clone().publish(id, connection)])
    }

    async fn receive(self, number: usize, id: String, mut connection: Client) {
        loop {
            while connection.idle().await.is_ok()
                && let Ok(message) = connection.receive().await
            {
                let is_new = self.traffic().received.insert(message.parse().unwrap());
                self.traffic().duplicates += u32::from(!is_new);
            }
            drop(connection);
            let since = Instant::now();
            {
                let mut traffic = self.traffic();
                traffic.offline.insert(number, since);
                traffic.most_offline = traffic.most_offline.max(traffic.offline.len());
            }
            connection = self.reconnect(&id).await;
            let mut traffic = self.traffic();
            traffic.offline.remove(&number);
            traffic.outages.push((number, since..Instant::now()));
            traffic.lost_sessions += u32::from(!connection.had_session);
        }
    }

    async fn publish(self, id: String, mut connection: Client) {
        loop {
            let next = Instant::now() + Duration::from_secs(1) / self.traffic().per_second;
            self.traffic().sent += 1;
            let number = self.traffic().sent;
            let topic = format!("{}-{}", self.name, number % self.traffic().receivers);
            if connection.publish(&topic, &number.to_string()).await.is_ok() {
                self.traffic().acknowledged.insert(number);
            } else {
                connection = self.reconnect(&id).await;
            }
            sleep_until(next).await;
        }
    }

    async fn reconnect(&self, id: &str) -> Client {
        loop {
            sleep(RECONNECT_AFTER).await;
            if let Ok(connection) = self.connect(id).await {
                return connection;
            }
        }
    }

    /// Chooses a Ready pod at random.
    pub(super) fn endpoint(&self) -> io::Result<Ipv4Addr> {
        let random = RandomState::new();
        let endpoint = self
            .traffic()
            .endpoints
            .iter()
            .copied()
            .min_by_key(|it| random.hash_one(it));
        Ok(endpoint.ok_or(io::ErrorKind::NotFound)?)
    }

    async fn connect(&self, id: &str) -> io::Result<Client> {
        Client::connect(self.endpoint()?, id, id.is_empty()).await
    }
}
