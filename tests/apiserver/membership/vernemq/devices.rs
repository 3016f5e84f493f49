//! MQTT clients with persistent sessions that stay connected, and a publisher that sends to each in turn.

use std::collections::BTreeSet;
use std::hash::{BuildHasher, RandomState};
use std::io;
use std::net::Ipv4Addr;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use autoscaler_testkit::mqtt::Client;
use autoscaler_testkit::vernemq::clients;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until};

pub(super) const DEVICES: u32 = 300;
const RECONNECT_AFTER: Duration = Duration::from_secs(1);

#[derive(Default)]
pub(super) struct Traffic {
    /// The addresses of the Ready pods. Each connection chooses one at random, as through a Service.
    pub(super) endpoints: Vec<Ipv4Addr>,
    pub(super) per_second: u32,
    /// Messages are numbered, and this is the number of the last.
    pub(super) sent: u32,
    pub(super) acknowledged: BTreeSet<u32>,
    pub(super) received: BTreeSet<u32>,
    pub(super) duplicates: u32,
    pub(super) reconnects: u32,
    pub(super) lost_sessions: u32,
}

#[derive(Clone, Default)]
pub(super) struct Devices(Arc<Mutex<Traffic>>);

impl Devices {
    pub(super) fn traffic(&self) -> MutexGuard<'_, Traffic> {
        self.0.lock().unwrap()
    }

    /// Connects all clients to one broker. They run until the result is dropped.
    pub(super) async fn start(&self, broker: Ipv4Addr) -> JoinSet<()> {
        let mut tasks = JoinSet::new();
        for number in 0..DEVICES {
            let id = format!("device-{number}");
            let connection = clients::subscribe(broker, &id).await.unwrap();
            tasks.spawn(self.clone().receive(id, connection));
        }
        tasks.spawn(self.clone().publish());
        tasks
    }

    async fn receive(self, id: String, mut connection: Client) {
        loop {
            if let Ok(message) = connection.receive().await {
                let is_new = self.traffic().received.insert(message.parse().unwrap());
                self.traffic().duplicates += u32::from(!is_new);
            } else {
                connection = self.reconnect(&id).await;
                self.traffic().reconnects += 1;
                self.traffic().lost_sessions += u32::from(!connection.had_session);
            }
        }
    }

    async fn publish(self) {
        let mut connection = self.reconnect("publisher").await;
        loop {
            let next = Instant::now() + Duration::from_secs(1) / self.traffic().per_second;
            self.traffic().sent += 1;
            let number = self.traffic().sent;
            let topic = format!("device-{}", number % DEVICES);
            if connection.publish(&topic, &number.to_string()).await.is_ok() {
                self.traffic().acknowledged.insert(number);
            } else {
                connection = self.reconnect("publisher").await;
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

    async fn connect(&self, id: &str) -> io::Result<Client> {
        let random = RandomState::new();
        let endpoint = self
            .traffic()
            .endpoints
            .iter()
            .copied()
            .min_by_key(|it| random.hash_one(it));
        Client::connect(endpoint.ok_or(io::ErrorKind::NotFound)?, id, false).await
    }
}
