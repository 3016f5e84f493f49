//! Real brokers leave while messages arrive for their offline sessions (M25). Prints the figures of `docs/benchmarks.md`.

use std::collections::BTreeSet;
use std::time::Duration;

use autoscaler_testkit::mqtt::Client;
use autoscaler_testkit::vernemq::clients;
use rstest::rstest;
use tokio::time::{Instant, interval};

use super::{Brokers, Pods};

const SESSIONS: u32 = 300;
const PER_SECOND: u32 = 20;

/// Offline sessions on all brokers, and a publisher that sends to each in turn.
struct Offline {
    publisher: Client,
    /// The number of acknowledged messages. Each has its own number as its content.
    sent: u32,
}

impl Offline {
    async fn new(brokers: &Brokers, count: u32) -> Self {
        for session in 0..SESSIONS {
            let connection = clients::subscribe(brokers.address(session % count), &format!("away-{session}")).await;
            connection.unwrap().disconnect().await.unwrap();
        }
        for ordinal in 0..count {
            brokers.wait_subscriptions(ordinal, SESSIONS).await;
        }
        let publisher = Client::connect(brokers.address(0), "to-away", true).await.unwrap();
        Self { publisher, sent: 0 }
    }

    async fn publish(&mut self) {
        let topic = format!("away-{}", self.sent % SESSIONS);
        self.publisher.publish(&topic, &self.sent.to_string()).await.unwrap();
        self.sent += 1;
    }

    /// Publishes until `end` is ready.
    async fn publish_until(&mut self, end: impl Future<Output = ()>) {
        let (mut end, mut ticks) = (Box::pin(end), interval(Duration::from_secs(1) / PER_SECOND));
        loop {
            tokio::select! {
                () = &mut end => return,
                _ = ticks.tick() => self.publish().await,
            }
        }
    }

    /// Connects every session, and returns the numbers of the messages that none has got.
    async fn lost(&self, brokers: &Brokers) -> BTreeSet<u32> {
        let mut lost: BTreeSet<u32> = (0..self.sent).collect();
        for session in 0..SESSIONS {
            for message in clients::fetch(brokers.address(0), &format!("away-{session}"))
                .await
                .unwrap()
            {
                lost.remove(&message.parse().unwrap());
            }
        }
        lost
    }
}

#[rstest]
#[case::messages_stop(false)]
#[case::gate_is_ignored(true)]
#[tokio::test]
#[ignore = "needs VerneMQ: make test-vernemq"]
async fn m25_broker_stays_while_its_offline_sessions_get_messages(#[case] is_ignored: bool) {
    let brokers = Brokers::start_with(2, "noauth", Pods::WithExampleProbes).await;
    let cluster = &brokers.cluster;
    let mut offline = Offline::new(&brokers, 2).await;
    let _operator = cluster.env.operator().await;
    offline
        .publish_until(async {
            cluster.autoscale(100.0).await;
            cluster
                .wait_held(2, "backlog", "wait until those clients connect")
                .await;
            if is_ignored {
                cluster.ignore_gates("backlog").await;
                cluster.wait_left(2).await;
            }
        })
        .await;
    cluster.wait_left(2).await;
    let lost = offline.lost(&brokers).await.len();
    println!(
        "backlog, ignored: {is_ignored}: {lost} of {} acknowledged messages lost",
        offline.sent
    );
    assert!(is_ignored || lost == 0);
}

/// Each case has five leaves. `periods` are the seconds with and without messages, which repeat.
#[rstest]
#[case::long_pauses(&[(40, 95), (15, 130), (60, 80)])]
#[case::short_pauses(&[(10, 20), (25, 50), (5, 75), (30, 65)])]
#[tokio::test]
#[ignore = "needs VerneMQ: make test-vernemq"]
async fn m25_leaves_commit_only_in_the_pauses_of_messages_for_offline_sessions(#[case] periods: &[(u64, u64)]) {
    let brokers = Brokers::start_with(6, "noauth", Pods::WithExampleProbes).await;
    let cluster = &brokers.cluster;
    let mut offline = Offline::new(&brokers, 6).await;
    let _operator = cluster.env.operator().await;
    cluster.autoscale(100.0).await;
    let commits = || cluster.calls("--kill_sessions");
    // The messages that began to arrive just before a commit or during it, which no gate can foresee.
    let mut exposed = BTreeSet::new();
    let traffic = async {
        for &(busy, quiet) in periods.iter().cycle() {
            let (began, first) = (Instant::now(), offline.sent);
            let is_committed = async || {
                let operation = cluster.env.status("broker").await.operation;
                operation.is_some_and(|it| it.doing.is_some_and(|doing| doing.contains("can no longer be undone")))
            };
            let before = commits();
            let mut is_exposed = is_committed().await;
            offline
                .publish_until(tokio::time::sleep_until(began + Duration::from_secs(3)))
                .await;
            let early = commits();
            is_exposed |= early > before;
            offline
                .publish_until(tokio::time::sleep_until(began + Duration::from_secs(busy)))
                .await;
            assert_eq!(
                commits(),
                early,
                "a broker has committed while its sessions got messages"
            );
            if is_exposed {
                exposed.extend(first..offline.sent);
            }
            tokio::time::sleep(Duration::from_secs(quiet)).await;
        }
    };
    let leaves = async {
        for count in (1..6).rev() {
            cluster.wait_pods(count).await;
        }
    };
    tokio::select! {
        () = brokers.follow_pods(|_| ()) => {}
        () = traffic => {}
        () = leaves => {}
    }
    let lost = offline.lost(&brokers).await;
    println!(
        "five leaves: {} of {} acknowledged messages lost; {} were published during a commit",
        lost.len(),
        offline.sent,
        exposed.len()
    );
    assert!(lost.is_subset(&exposed), "{lost:?}");
}
