use autoscaler_core::Replicas;
use autoscaler_promql::{PlanError, PlannedQuery};
use serde_json::{Value, json};

use super::*;
use crate::api_server::scripted::ScriptedServer;

const HOUR: SignedDuration = SignedDuration::from_hours(1);

/// Returns an autoscaler with this status. Its watch channel is closed, so it looks deleted. That does not affect these
/// tests.
fn autoscaler(status: &Value, continuity: Continuity, clock: &Clock) -> Autoscaler {
    let server = ScriptedServer::default();
    server.put("web", "Deployment", &json!({}));
    server.edit("web", |object| object["status"] = status.clone());
    server.resume_after(continuity, "web", 1, clock).0
}

fn stored(newest: Timestamp) -> Value {
    json!({"history": format!("1 acting c2>3@{}o", newest.as_millisecond()), "lastReplicas": 3})
}

/// Returns a clock that is `ahead` of the API server's, and the API server's time.
fn clock_ahead(ahead: SignedDuration) -> (Clock, Timestamp) {
    let clock = Clock::simulated(0);
    let server = clock.now() - ahead;
    clock.note_server_date(server);
    (clock, server)
}

#[tokio::test(start_paused = true)]
async fn r17_leader_with_a_skewed_clock_uses_the_time_of_the_api_server() {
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
async fn r17_history_is_reloaded_only_if_the_clock_jumps_far_back() {
    let (clock, server) = clock_ahead(SignedDuration::ZERO);
    let mut autoscaler = autoscaler(&stored(server), Continuity::Unbroken, &clock);
    assert_eq!((autoscaler.now(&clock), autoscaler.status.is_flushed()), (server, true));
    // The API server's clock is set back by more than the allowed skew. But its new time is only 7 s before the time
    // that `now` last returned.
    tokio::time::advance(Duration::from_secs(30)).await;
    let before = autoscaler.now(&clock);
    tokio::time::advance(Duration::from_secs(10)).await;
    clock.note_server_date(before - SignedDuration::from_secs(7));
    assert_eq!(autoscaler.now(&clock), before);
    assert_eq!(autoscaler.memory.history.uncertain_since, None);
    // The clock is set back by an hour. The history's timestamps now lie in the future, by an unknown amount.
    let earlier = before - HOUR;
    clock.note_server_date(earlier);
    assert_eq!(autoscaler.now(&clock), earlier);
    assert_eq!(autoscaler.memory.history.uncertain_since, Some(earlier));
    assert_eq!(autoscaler.memory.history.not_before(earlier), earlier);
    assert!(!autoscaler.status.is_flushed());
}

#[tokio::test(start_paused = true)]
async fn r16_gap_in_the_history_must_be_written_to_the_status() {
    let (clock, server) = clock_ahead(SignedDuration::ZERO);
    let flushed = |status: &Value, continuity| autoscaler(status, continuity, &clock).status.is_flushed();
    assert!(!flushed(&stored(server), Continuity::Broken));
    assert!(flushed(&stored(server), Continuity::Unbroken));
    assert!(flushed(&Value::Null, Continuity::Broken));
    let of_the_future = stored(server + HOUR);
    assert!(!flushed(&of_the_future, Continuity::Unbroken));
}

#[tokio::test(start_paused = true)]
async fn r1_query_is_planned_again_after_a_transient_planning_failure() {
    let (clock, _) = clock_ahead(SignedDuration::ZERO);
    let mut autoscaler = autoscaler(&Value::Null, Continuity::Unbroken, &clock);
    let unfinished = PlannedQuery::with_plan("sum(load)", Err(PlanError::NotPlanned), None);
    let autoscaler_evaluation::spec::CompiledMetric::Query(metric) =
        &mut Arc::make_mut(&mut autoscaler.spec.as_mut().unwrap().metrics)[0]
    else {
        panic!("the metric is not a query");
    };
    metric.query = unfinished;
    assert!(!autoscaler.catch_up(), "nothing was edited");
    let spec = autoscaler.spec.as_ref().unwrap();
    assert!(spec.queries().next().unwrap().query.plan().is_ok());
}

#[test]
fn warning_about_a_query_does_not_become_the_reason_of_an_inherited_change() {
    let reason = |decision: &str| {
        let summary = format!("in metric load, the query returns an average: use sum; {decision}; members: b drains");
        let summary = Summary::parse(&summary);
        summary
            .reason_of_change(Replicas::new(3), Replicas::new(2))
            .map(str::to_owned)
    };
    let recommends = "metric load: recommends 1";
    assert_eq!(
        reason(&format!("scaling down from 3 to 1: {recommends}")).unwrap(),
        recommends
    );
    assert_eq!(reason(&format!("holding at 3: {recommends}")), None);
}
