//! Tests that all responses together stay within the budget.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use autoscaler_core::{FailureClass, Reading};
use autoscaler_promql::budget::Budget;
use autoscaler_promql::{Pick, Prometheus, SourceConfig};
use axum::body::{Body, Bytes};
use futures::future::join_all;
use futures::{StreamExt, stream};
use tokio::sync::watch;

use crate::fake::{Fake, number, respond, vector};
use crate::{Recorder, fresh, long_deadline, query, until};

const BUDGET: usize = 3 << 20;

/// The body has about 150 KB.
fn many_series() -> Bytes {
    let series = |number| format!(r#"{{"metric":{{"service":"s{number}"}},"value":[1,"42"]}}"#);
    vector(&(0..3_400).map(series).collect::<Vec<_>>().join(",")).into()
}

async fn read_one_series(client: &Prometheus, metric: usize) -> Reading {
    let pick = Pick([("service".to_owned(), "s1".to_owned())].into());
    let query = query(&format!("large_{metric}")).with_pick(pick, Duration::from_mins(5));
    client.read(&query, long_deadline()).await
}

fn client(server: &Fake, budget: &Arc<Budget>) -> Prometheus {
    let observer = Arc::new(Recorder::default());
    Prometheus::observed(SourceConfig::new(server.url()), observer, budget.clone()).unwrap()
}

#[tokio::test]
async fn r46_large_responses_of_one_namespace_take_at_most_half_of_the_budget_and_others_are_read() {
    let (body, (release, released)) = (many_series(), watch::channel(false));
    let server = Fake::start(move |seen| {
        let (body, mut released) = (body.clone(), released.clone());
        let response = if seen.parameters["query"] == "small" {
            respond(200, number("42"))
        } else {
            // The end of the body arrives only after the release.
            let end = async move { released.wait_for(|it| *it).await.map(|_| Bytes::new()) };
            respond(
                200,
                Body::from_stream(stream::iter([Ok(body)]).chain(stream::once(end))),
            )
        };
        std::future::ready(response)
    })
    .await;
    let budget = Budget::new(BUDGET);
    let (source, refused) = (client(&server, &budget), AtomicUsize::new(0));
    let greedy = source.for_namespace("greedy");
    let reads = join_all((0..19).map(async |metric| {
        let reading = read_one_series(&greedy, metric).await;
        let is_refused = matches!(&reading, Reading::Failed(failure) if failure.class == FailureClass::AnswerTooLarge);
        assert!(is_refused || reading == fresh(42), "{reading:?}");
        refused.fetch_add(is_refused.into(), Ordering::Relaxed);
    }));
    let others = async {
        let is_full = || refused.load(Ordering::Relaxed) >= 19 - BUDGET / 2 / many_series().len();
        until("the responses beyond the namespace's share are refused", is_full).await;
        assert!(budget.used() <= BUDGET / 2, "{}", budget.used());
        for client in [&greedy, &source.for_namespace("other")] {
            assert_eq!(client.read(&query("small"), long_deadline()).await, fresh(42));
        }
        release.send_replace(true);
    };
    tokio::join!(reads, others);
    assert!(refused.into_inner() < 19, "some large responses are read");
}

#[tokio::test]
async fn r46_large_responses_are_cached_only_up_to_a_quarter_of_the_budget() {
    let (server, budget) = (Fake::responding(200, many_series()).await, Budget::new(BUDGET));
    let source = client(&server, &budget);
    let client = source.for_namespace("greedy");
    for metric in 0..12 {
        assert_eq!(read_one_series(&client, metric).await, fresh(42));
        assert!(budget.used() <= BUDGET / 4, "{}", budget.used());
    }
    drop((client, source));
    assert_eq!(budget.used(), 0);
}
