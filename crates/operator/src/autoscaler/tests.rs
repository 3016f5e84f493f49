use autoscaler_promql::{PlanError, PlannedQuery};
use serde_json::{Value, json};

use super::*;
use crate::api_server::scripted::ScriptedServer;

const HOUR: SignedDuration = SignedDuration::from_hours(1);

/// An autoscaler with this status. The channel is closed, as if it were gone, which nothing here asks about.
fn autoscaler(status: &Value, continuity: Continuity, clock: &Clock) -> Autoscaler {
    let server = ScriptedServer::default();
    server.put("web", "Deployment", &json!({}));
    server.edit("web", |object| object["status"] = status.clone());
    server.take_up_after(continuity, "web", 1, clock).0
}

fn stored(newest: Timestamp) -> Value {
    json!({"history": format!("1 acting c2>3@{}o", newest.as_millisecond()), "lastReplicas": 3})
}

/// What a clock that is `ahead` of the API server's says, and the time there.
fn clock_ahead(ahead: SignedDuration) -> (Clock, Timestamp) {
    let clock = Clock::simulated(0);
    let server = clock.now() - ahead;
    clock.note_server_date(server);
    (clock, server)
}

#[tokio::test(start_paused = true)]
async fn r17_what_a_skewed_leader_stores_is_in_the_time_of_the_api_server() {
    for ahead in [HOUR, -HOUR] {
        let (clock, server) = clock_ahead(ahead);
        assert_eq!(
            autoscaler(&Value::Null, Continuity::Unbroken, &clock).now(&clock),
            server
        );
    }
    let (clock, _) = clock_ahead(SignedDuration::from_secs(15));
    let mut allowed = autoscaler(&Value::Null, Continuity::Unbroken, &clock);
    assert_eq!(allowed.now(&clock), clock.now());
}

#[tokio::test(start_paused = true)]
async fn r17_time_never_goes_backwards_by_what_is_allowed_and_does_not_stand_still_for_more() {
    let (clock, server) = clock_ahead(SignedDuration::ZERO);
    let mut autoscaler = autoscaler(&stored(server), Continuity::Unbroken, &clock);
    assert_eq!((autoscaler.now(&clock), autoscaler.status.is_flushed()), (server, true));
    // The API server's clock is set back, by more than our clocks may be apart but less than has passed since.
    tokio::time::advance(Duration::from_secs(30)).await;
    let before = autoscaler.now(&clock);
    tokio::time::advance(Duration::from_secs(10)).await;
    clock.note_server_date(before - SignedDuration::from_secs(7));
    assert_eq!(autoscaler.now(&clock), before);
    assert_eq!(autoscaler.memory.history.uncertain_since, None);
    // By an hour: what is remembered is of the future, and nobody knows how far.
    let earlier = before - HOUR;
    clock.note_server_date(earlier);
    assert_eq!(autoscaler.now(&clock), earlier);
    assert_eq!(autoscaler.memory.history.uncertain_since, Some(earlier));
    assert_eq!(autoscaler.memory.history.not_before(earlier), earlier);
    assert!(!autoscaler.status.is_flushed());
}

#[tokio::test(start_paused = true)]
async fn r16_what_an_interruption_left_open_is_owed_from_the_start() {
    let (clock, server) = clock_ahead(SignedDuration::ZERO);
    let flushed = |status: &Value, continuity| autoscaler(status, continuity, &clock).status.is_flushed();
    assert!(!flushed(&stored(server), Continuity::Broken));
    assert!(flushed(&stored(server), Continuity::Unbroken));
    assert!(flushed(&Value::Null, Continuity::Broken));
    let of_the_future = stored(server + HOUR);
    assert!(!flushed(&of_the_future, Continuity::Unbroken));
}

#[tokio::test(start_paused = true)]
async fn r1_a_query_that_could_not_be_planned_for_want_of_a_thread_is_planned_again() {
    let (clock, _) = clock_ahead(SignedDuration::ZERO);
    let mut autoscaler = autoscaler(&Value::Null, Continuity::Unbroken, &clock);
    let unfinished = PlannedQuery::with_plan("sum(load)", Err(PlanError::NotPlanned), None);
    let spec::CompiledMetric::Query(metric) = &mut autoscaler.spec.as_mut().unwrap().metrics[0] else {
        panic!("the metric is not a query");
    };
    metric.query = unfinished;
    assert!(!autoscaler.catch_up(), "nothing was edited");
    let spec = autoscaler.spec.as_ref().unwrap();
    assert!(spec.queries().next().unwrap().query.plan().is_ok());
}
