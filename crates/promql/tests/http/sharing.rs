//! Tests of concurrency: request sharing and the request limit within one source, and isolation between sources.

use std::sync::Arc;

use autoscaler_core::{FailureClass, Reading};
use autoscaler_promql::budget::Budget;
use autoscaler_promql::{Outcome, Prometheus, RequestKind, SourceConfig};
use autoscaler_testkit::wait::DEADLINE;
use futures::future::join_all;
use tokio::sync::Semaphore;
use tokio::task::JoinHandle;
use tokio::time::Instant;

use crate::fake::{Fake, number, respond};
use crate::{Recorder, client, failed, fresh, long_deadline, query, read, short_deadline, until};

/// Moves the clock past the deadlines of the requests in flight. A short deadline could end one before it is sent.
async fn expire_long_deadlines() {
    tokio::time::pause();
    tokio::time::advance(DEADLINE).await;
    tokio::time::resume();
}

/// Starts a server whose responses each wait for a permit from `gate`.
async fn gated(gate: &Arc<Semaphore>) -> Fake {
    let gate = Arc::clone(gate);
    Fake::start(move |_| {
        let gate = Arc::clone(&gate);
        async move {
            gate.acquire().await.unwrap().forget();
            respond(200, number("42"))
        }
    })
    .await
}

/// A source that allows one request at a time, and is busy with a first query. Later callers stay queued, so they have
/// unlimited time to share one request.
struct Queue {
    gate: Arc<Semaphore>,
    recorder: Arc<Recorder>,
    server: Fake,
    prometheus: Arc<Prometheus>,
    first: JoinHandle<Reading>,
}

impl Queue {
    async fn new() -> Self {
        let (gate, recorder) = (Arc::new(Semaphore::new(0)), Arc::new(Recorder::default()));
        let server = gated(&gate).await;
        let config = SourceConfig {
            concurrency: 1..=1,
            ..SourceConfig::new(server.url())
        };
        let prometheus =
            Arc::new(Prometheus::observed(config, Arc::clone(&recorder) as _, Budget::unlimited()).unwrap());
        let first = read_as_a_task(&prometheus, "first");
        until("the first request has arrived", || server.seen().len() == 1).await;
        Self {
            gate,
            recorder,
            server,
            prometheus,
            first,
        }
    }

    /// Starts several readers of one query, and waits until all of them share the first reader's request.
    async fn joined(&self, readers: usize) -> Vec<JoinHandle<Reading>> {
        let readers: Vec<_> = (0..readers).map(|_| read_as_a_task(&self.prometheus, "m")).collect();
        until("the readers share one request", || {
            self.recorder.shared() == readers.len() - 1
        })
        .await;
        readers
    }

    async fn let_the_first_go(&mut self) {
        self.gate.add_permits(1);
        assert_eq!((&mut self.first).await.unwrap(), fresh(42));
        until("the shared query is sent", || self.server.seen().len() == 2).await;
    }
}

fn read_as_a_task(prometheus: &Arc<Prometheus>, text: &'static str) -> JoinHandle<Reading> {
    let prometheus = Arc::clone(prometheus);
    tokio::spawn(async move { prometheus.read(&query(text), long_deadline()).await })
}

#[tokio::test]
async fn fifty_concurrent_identical_queries_are_sent_once() {
    let mut queue = Queue::new().await;
    let readers = queue.joined(50).await;
    queue.let_the_first_go().await;
    queue.gate.add_permits(50);
    for reading in join_all(readers).await {
        assert_eq!(reading.unwrap(), fresh(42));
    }
    assert_eq!(queue.server.texts(), ["first", "m"]);
    assert_eq!(queue.recorder.finished(), [(RequestKind::Query, Outcome::Answered); 2]);
}

#[tokio::test]
async fn other_readers_get_the_result_after_the_first_is_cancelled() {
    let mut queue = Queue::new().await;
    let mut readers = queue.joined(3).await;
    queue.let_the_first_go().await;
    let leader = readers.remove(0);
    leader.abort();
    assert!(leader.await.unwrap_err().is_cancelled());
    queue.gate.add_permits(1);
    for reading in join_all(readers).await {
        assert_eq!(reading.unwrap(), fresh(42));
    }
    assert_eq!(queue.server.texts(), ["first", "m"]);
}

#[tokio::test]
async fn request_over_the_concurrency_limit_waits_and_times_out_at_its_deadline() {
    let gate = Arc::new(Semaphore::new(0));
    let server = gated(&gate).await;
    let prometheus = Arc::new(client(SourceConfig {
        concurrency: 2..=2,
        ..SourceConfig::new(server.url())
    }));
    let readers: Vec<_> = (0..2)
        .map(|n| {
            let prometheus = Arc::clone(&prometheus);
            tokio::spawn(async move { prometheus.read(&query(&format!("m{n}")), long_deadline()).await })
        })
        .collect();
    until("two requests have arrived", || server.seen().len() == 2).await;
    let third = prometheus.read(&query("third"), short_deadline()).await;
    assert!(
        matches!(&third, Reading::Failed(failure) if failure.class == FailureClass::Timeout && failure.detail.is_some()),
        "{third:?}"
    );
    assert_eq!(server.seen().len(), 2);
    gate.add_permits(3);
    for reading in join_all(readers).await {
        assert_eq!(reading.unwrap(), fresh(42));
    }
    assert_eq!(prometheus.read(&query("fourth"), long_deadline()).await, fresh(42));
}

/// One user has enough hanging queries to use up all concurrency permits.
#[tokio::test]
async fn hanging_queries_get_only_half_of_the_concurrency_permits_after_a_timeout() {
    let server = Fake::start(|seen| async move {
        if seen.parameters["query"].starts_with("hanging") {
            std::future::pending::<()>().await;
        }
        respond(200, number("42"))
    })
    .await;
    let prometheus = Arc::new(client(SourceConfig {
        concurrency: 4..=4,
        ..SourceConfig::new(server.url())
    }));
    let hang = |deadline: Instant| {
        let all = (0..4).map(|n| {
            let prometheus = Arc::clone(&prometheus);
            tokio::spawn(async move { prometheus.read(&query(&format!("hanging{n}")), deadline).await })
        });
        all.collect::<Vec<_>>()
    };
    let expiring = hang(long_deadline());
    until("four hanging queries are in flight", || server.seen().len() == 4).await;
    expire_long_deadlines().await;
    for reading in join_all(expiring).await {
        assert_eq!(reading.unwrap(), failed(FailureClass::Timeout, None));
    }
    assert_eq!(server.seen().len(), 4);
    let waiting = hang(long_deadline());
    until("two hanging queries are in flight", || server.seen().len() == 6).await;
    for text in ["a", "b", "c", "d", "e"] {
        assert_eq!(
            prometheus.read(&query(text), long_deadline()).await,
            fresh(42),
            "{text}"
        );
    }
    assert_eq!(server.seen().len(), 11);
    waiting.iter().for_each(JoinHandle::abort);
}

#[tokio::test]
async fn hanging_source_does_not_delay_other_sources() {
    let hanging = Fake::start(|_| std::future::pending()).await;
    let healthy = Fake::responding(200, number("42")).await;
    let stuck = Arc::new(client(SourceConfig {
        concurrency: 2..=2,
        ..SourceConfig::new(hanging.url())
    }));
    let waiting: Vec<_> = (0..10)
        .map(|n| {
            let stuck = Arc::clone(&stuck);
            tokio::spawn(async move { stuck.read(&query(&format!("m{n}")), long_deadline()).await })
        })
        .collect();
    until("the request limit is reached", || hanging.seen().len() == 2).await;
    assert_eq!(read(&healthy, "m").await, fresh(42));
    waiting.iter().for_each(JoinHandle::abort);
    join_all(waiting).await;
    let next = tokio::spawn(async move { stuck.read(&query("next"), long_deadline()).await });
    until("the next query is sent", || {
        hanging.texts().contains(&"next".to_owned())
    })
    .await;
    expire_long_deadlines().await;
    assert_eq!(next.await.unwrap(), failed(FailureClass::Timeout, None));
}
