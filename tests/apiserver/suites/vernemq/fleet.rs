//! Sessions whose clients are offline, and a publisher that sends to them at random times.

use std::collections::BTreeSet;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::net::Ipv4Addr;
use std::time::Duration;

use autoscaler_testkit::mqtt::Client;
use autoscaler_testkit::vernemq::clients;
use autoscaler_testkit::wait::eventually_slowly;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until};

use super::{Brokers, TIMEOUT};

/// The mean time after which a client that wakes fetches a message.
const SLEEP: Duration = Duration::from_secs(30);

/// The sessions `away-NUMBER` on the second of two brokers. Each in turn gets a message through the first.
pub(super) struct Fleet {
    sessions: u32,
    survivor: Ipv4Addr,
    leaver: Ipv4Addr,
    publisher: Client,
    /// The number of acknowledged messages. Each has its own number as its content.
    pub(super) sent: u32,
    /// The first number of the random sequence.
    pub(super) seed: u32,
    /// Whether each client connects to the second broker some time after its message, and fetches it.
    pub(super) wakes: bool,
    waking: JoinSet<BTreeSet<String>>,
    pub(super) received: BTreeSet<String>,
}

impl Fleet {
    /// Creates the sessions.
    pub(super) async fn new(brokers: &Brokers, sessions: u32) -> Self {
        for client in (0..sessions).map(Self::client) {
            let connection = eventually_slowly(&client, TIMEOUT, || clients::subscribe(brokers.address(1), &client));
            connection.await.disconnect().await.unwrap();
        }
        Self::from_sessions(brokers, sessions).await
    }

    /// Waits for sessions that other clients create.
    pub(super) async fn from_sessions(brokers: &Brokers, sessions: u32) -> Self {
        brokers.wait_subscriptions(0, sessions).await;
        let survivor = brokers.address(0);
        Self {
            sessions,
            survivor,
            leaver: brokers.address(1),
            publisher: eventually_slowly("the publisher", TIMEOUT, || Client::connect(survivor, "to-away", true)).await,
            sent: 0,
            seed: 0,
            wakes: false,
            waking: JoinSet::new(),
            received: BTreeSet::new(),
        }
    }

    pub(super) fn client(number: u32) -> String {
        format!("away-{number}")
    }

    /// Publishes this many messages a second on average, until `end` is ready.
    pub(super) async fn publish_until<T>(&mut self, per_second: f64, end: impl Future<Output = T>) -> T {
        let (mut end, mut next) = (Box::pin(end), Instant::now());
        loop {
            next += self.random("gap", Duration::from_secs(1).div_f64(per_second));
            tokio::select! {
                biased;
                result = &mut end => return result,
                () = sleep_until(next) => self.publish().await,
            }
        }
    }

    /// Publishes `count` messages, and this many a second on average.
    pub(super) async fn publish_some(&mut self, per_second: f64, count: u32) {
        for _ in 0..count {
            sleep(self.random("gap", Duration::from_secs(1).div_f64(per_second))).await;
            self.publish().await;
        }
    }

    async fn publish(&mut self) {
        let client = Self::client(self.sent % self.sessions);
        self.publisher.publish(&client, &self.sent.to_string()).await.unwrap();
        if self.wakes {
            let (delay, leaver) = (self.random("sleep", SLEEP), self.leaver);
            self.waking.spawn(async move {
                sleep(delay).await;
                clients::fetch(leaver, &client).await.unwrap()
            });
        }
        self.sent += 1;
    }

    /// Returns an exponentially distributed time, which is the same in each run.
    fn random(&self, purpose: &str, mean: Duration) -> Duration {
        let hash = BuildHasherDefault::<DefaultHasher>::new().hash_one((self.seed, purpose, self.sent));
        let uniform = (f64::from(u32::try_from(hash >> 32).unwrap()) + 0.5) / 2_f64.powi(32);
        mean.mul_f64(-uniform.ln())
    }

    /// Keeps the clients offline from now on. Returns a future that is ready when the last has fetched its message.
    pub(super) fn stop_waking(&mut self) -> impl Future<Output = BTreeSet<String>> + use<> {
        self.wakes = false;
        let waking = std::mem::take(&mut self.waking);
        async { waking.join_all().await.into_iter().flatten().collect() }
    }

    /// Connects every client, and returns the number of messages that none has got.
    pub(super) async fn lost(&mut self) -> u32 {
        for client in (0..self.sessions).map(Self::client) {
            let fetched = clients::fetch(self.survivor, &client).await;
            self.received.extend(fetched.unwrap());
        }
        let lost = (0..self.sent).filter(|it| !self.received.contains(&it.to_string()));
        lost.count().try_into().unwrap()
    }
}
