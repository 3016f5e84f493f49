//! Counts the requests of many autoscalers to one slow source, in virtual time.

use std::sync::Arc;

use futures::future::BoxFuture;
use reqwest::header::HeaderMap;
use rstest::rstest;
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tokio::time::sleep_until;

use super::*;
use crate::budget::Budget;
use crate::observer::{NoObserver, RequestKind};
use crate::source::Source;
use crate::{Prometheus, SourceConfig, Transport};

const INTERVAL: Duration = Duration::from_secs(15);
const RESPONSE: &[u8] = br#"{"status":"success","data":{"resultType":"scalar","result":[1,"1"]}}"#;

/// A source whose queries take `milliseconds(seconds since its start, number of the query)`, once they have a worker.
#[derive(Debug)]
struct Server {
    milliseconds: fn(u64, u32) -> u64,
    workers: Semaphore,
    /// Whether a request that finds no free worker gets HTTP 429 instead of waiting.
    rejects: bool,
    /// The number of requests of which one gets HTTP 502.
    fails_one_in: u32,
    started: Instant,
    counts: Mutex<Counts>,
}

#[derive(Debug, Clone, Copy, Default)]
struct Counts {
    received: u32,
    answered: u32,
    rejected: u32,
}

impl Counts {
    /// Returns the requests that the client cancelled.
    const fn timed_out(self) -> u32 {
        self.received - self.answered - self.rejected
    }
}

impl Transport for Server {
    fn get(&self, target: String, _: HeaderMap) -> BoxFuture<'_, Result<(u16, Vec<u8>), Failure>> {
        let number = target.split(['=', '&']).nth(1).unwrap().parse().unwrap();
        Box::pin(async move {
            self.counts.lock().unwrap().received += 1;
            if self.counts.lock().unwrap().received.is_multiple_of(self.fails_one_in) {
                return Ok((502, Vec::new()));
            }
            if self.rejects && self.workers.available_permits() == 0 {
                self.counts.lock().unwrap().rejected += 1;
                return Ok((429, Vec::new()));
            }
            let _worker = self.workers.acquire().await;
            let milliseconds = (self.milliseconds)(self.started.elapsed().as_secs(), number);
            sleep(Duration::from_millis(milliseconds)).await;
            self.counts.lock().unwrap().answered += 1;
            Ok((200, RESPONSE.to_vec()))
        })
    }
}

/// The way in which the autoscalers send their queries.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Client {
    /// With the default settings.
    Ours,
    /// In order of arrival, 20 at a time.
    Fixed,
}

impl Server {
    fn new(workers: usize, milliseconds: fn(u64, u32) -> u64) -> Self {
        Self {
            milliseconds,
            workers: Semaphore::new(workers),
            rejects: false,
            fails_one_in: u32::MAX,
            started: Instant::now(),
            counts: Mutex::default(),
        }
    }

    /// Sends the query of each autoscaler in each interval, at a fixed phase. Returns the failures of each autoscaler,
    /// by interval.
    async fn run(self, sender: Client, autoscalers: u32, intervals: u32) -> (Vec<Failures>, Counts) {
        let mut config = SourceConfig::new("http://127.0.0.1:9");
        config.query_timeout = LONG;
        let (server, mut source) = (Arc::new(self), Source::new(config, Budget::unlimited()).unwrap());
        source.transport = Some(server.clone());
        let client = Prometheus::of_source(Arc::new(source), Arc::new(NoObserver));
        let (mut tasks, fixed) = (JoinSet::new(), Arc::new(Semaphore::new(20)));
        for number in 0..autoscalers {
            let client = client.for_namespace(if number % 7 == 0 { "small" } else { "large" });
            let first = server.started + INTERVAL * number / autoscalers;
            let (server, fixed) = (server.clone(), fixed.clone());
            tasks.spawn(async move {
                let (text, mut failures) = (number.to_string().into(), Vec::new());
                for interval in 0..intervals {
                    sleep_until(first + INTERVAL * interval).await;
                    if sender == Client::Ours {
                        let response = client.fetch(RequestKind::Query, &text, Instant::now() + LONG);
                        failures.push(response.await.err());
                        continue;
                    }
                    let request = async {
                        let _permit = fixed.acquire().await;
                        server.get(format!("?query={text}"), HeaderMap::new()).await
                    };
                    drop(timeout(LONG, request).await);
                }
                failures
            });
        }
        let failures = tasks.join_all().await;
        (failures, *server.counts.lock().unwrap())
    }
}

type Failures = Vec<Option<Failure>>;

fn count(failures: &[Failures]) -> usize {
    failures.iter().flatten().flatten().count()
}

/// Returns between a quarter and four times of 400 ms.
fn varied(_: u64, number: u32) -> u64 {
    100 << (number.wrapping_mul(2_654_435_761).rotate_left(9) % 5)
}

#[rstest]
#[case::half_a_second(5_000, |_, _| 500)]
#[case::cheap_and_expensive_queries(2_000, varied)]
#[case::most_queries_are_fast(5_000, |_, number| if number % 5 == 0 { 1_000 } else { 2 })]
#[case::latency_triples(2_000, |second, _| if second < 20 { 200 } else { 600 })]
#[tokio::test(start_paused = true)]
async fn r27_latency_of_a_source_does_not_limit_the_number_of_autoscalers(
    #[case] autoscalers: u32,
    #[case] milliseconds: fn(u64, u32) -> u64,
) {
    let (failures, counts) = Server::new(10_000, milliseconds)
        .run(Client::Ours, autoscalers, 3)
        .await;
    assert_eq!((count(&failures), counts.answered), (0, 3 * autoscalers));
}

/// The limit doubles in about two latencies, so here it needs more than the first interval.
#[tokio::test(start_paused = true)]
async fn r27_source_that_takes_two_seconds_serves_all_autoscalers_from_the_third_interval() {
    let (failures, _) = Server::new(10_000, |_, _| 2_000).run(Client::Ours, 500, 5).await;
    assert_eq!(failures.iter().flat_map(|own| &own[2..]).flatten().count(), 0);
}

#[tokio::test(start_paused = true)]
async fn r27_hanging_queries_do_not_keep_the_limit_down() {
    let server = Server::new(10_000, |_, number| if number % 100 == 0 { 60_000 } else { 500 });
    let (failures, _) = server.run(Client::Ours, 2_000, 4).await;
    assert_eq!(count(&failures), 4 * 20);
}

#[tokio::test(start_paused = true)]
async fn r27_rare_errors_of_a_gateway_do_not_keep_the_limit_down() {
    let server = Server {
        fails_one_in: 199,
        ..Server::new(10_000, |_, _| 500)
    };
    let (failures, _) = server.run(Client::Ours, 2_000, 4).await;
    assert_eq!(count(&failures), 4 * 2_000 / 199);
}

/// Like Prometheus, the source runs 20 queries at once. Those that hang would occupy all of them.
#[tokio::test(start_paused = true)]
async fn r27_hanging_queries_leave_the_workers_of_the_source_to_the_others() {
    let server = Server::new(20, |_, number| if number % 10 == 0 { 60_000 } else { 10 });
    let (failures, _) = server.run(Client::Ours, 400, 10).await;
    let healthy = failures.iter().filter(|own| own.contains(&None));
    assert_eq!(healthy.filter(|own| own[3..].iter().all(Option::is_none)).count(), 360);
}

/// The source responds to 300 queries in an interval. The small namespace gets all of its 129, so the 771 of the large
/// one share 171, and each has a turn in every 4.5 intervals.
#[tokio::test(start_paused = true)]
async fn r27_autoscalers_take_turns_on_a_saturated_source_and_report_the_wait() {
    let (failures, counts) = Server::new(2, |_, _| 100).run(Client::Ours, 900, 12).await;
    let longest_wait = |own: &Failures| own.split(Option::is_none).map(<[_]>::len).max();
    assert!(failures.iter().map(longest_wait).max() <= Some(Some(5)));
    assert!(counts.answered >= 12 * 300, "{counts:?}");
    let mut messages: Vec<_> = failures
        .iter()
        .flatten()
        .flatten()
        .map(|it| it.detail.clone())
        .collect();
    messages.dedup();
    assert_eq!(messages.len(), 1);
    insta::assert_snapshot!(messages[0].as_deref().unwrap());
}

#[rstest]
#[case::short_of_cpu(2, |_, _| 100)]
#[case::varied_queries(8, varied)]
#[case::latency_near_the_timeout(2, |_, _| 600)]
#[tokio::test(start_paused = true)]
async fn r27_saturated_source_gets_no_more_timeouts_than_with_a_fixed_limit(
    #[case] workers: usize,
    #[case] milliseconds: fn(u64, u32) -> u64,
) {
    let (_, fixed) = Server::new(workers, milliseconds).run(Client::Fixed, 600, 8).await;
    let (_, found) = Server::new(workers, milliseconds).run(Client::Ours, 600, 8).await;
    assert!(found.timed_out() <= fixed.timed_out(), "{found:?} {fixed:?}");
    let capacity = 8 * 15_000 * 600 * workers as u64 / (0..600).map(|number| milliseconds(0, number)).sum::<u64>();
    assert!(
        10 * u64::from(found.answered) >= 9 * capacity,
        "{found:?} of {capacity}"
    );
}

/// Only a rejection can show a quota above the lowest limit. Each pause follows one.
#[rstest]
#[case::below_the_lowest_limit(10, 0)]
#[case::at_the_lowest_limit(20, 1)]
#[case::above_the_lowest_limit(35, 1)]
#[tokio::test(start_paused = true)]
async fn r27_source_with_a_quota_rejects_at_most_one_more_request_than_with_a_fixed_limit(
    #[case] quota: usize,
    #[case] more: u32,
) {
    let server = || Server {
        rejects: true,
        ..Server::new(quota, |_, _| 500)
    };
    let (_, fixed) = server().run(Client::Fixed, 1_200, 6).await;
    let (_, found) = server().run(Client::Ours, 1_200, 6).await;
    assert!(found.rejected <= fixed.rejected + more, "{found:?} {fixed:?}");
    assert!(10 * found.answered >= 9 * fixed.answered, "{found:?} {fixed:?}");
}
