//! Tests the VerneMQ profile against each pitfall listed at the top of `config/profiles/vernemq.yaml`.

use autoscaler_core::membership::{Effect, Fact, GateTime, Reply};
use rstest::rstest;
use serde_json::{Value, json};

use crate::cluster::TestCluster;
use crate::member::MockResponse;

pub(crate) const SHOW: &str = "GET /api/v1/cluster/show";
pub(crate) const LISTENERS: &str = "GET /api/v1/listener/show";
const STATUS: &str = "GET /status.json";
pub(crate) const LEAVE: &str = "GET /api/v1/cluster/leave";
pub(crate) const RESTART: &str = "GET /api/v1/listener/restart";

pub(crate) const SOFT: Effect = Effect::Drain(0);
pub(crate) const HARD: Effect = Effect::Drain(1);

pub(crate) fn show(nodes: &[String]) -> Value {
    let rows: Vec<Value> = nodes
        .iter()
        .map(|node| json!({"Node": node, "Running": true}))
        .collect();
    json!({"type": "table", "table": rows})
}

/// Returns a `listener show` table in which each listener has one client.
fn listeners(rows: &[(&str, &str, &str)]) -> Value {
    let row = |(kind, port, status): &(&str, &str, &str)| json!({"type": kind, "status": status, "address": "10.0.0.7", "port": port, "all_conns": 1});
    json!({"type": "table", "table": rows.iter().map(row).collect::<Vec<_>>()})
}

fn running() -> Value {
    listeners(&[
        ("http", "8888", "running"),
        ("mqtt", "1883", "running"),
        ("mqttws", "8080", "running"),
        ("vmq", "44053", "running"),
    ])
}

pub(crate) fn suspended() -> Value {
    listeners(&[
        ("http", "8888", "running"),
        ("mqtt", "1883", "suspended"),
        ("mqttws", "8080", "suspended"),
    ])
}

/// Returns the listeners that remain after a leave with teardown.
fn deleted() -> Value {
    listeners(&[("http", "8888", "running"), ("vmq", "44053", "running")])
}

pub(crate) fn text(text: &str) -> Value {
    json!({"type": "text", "text": text})
}

/// Starts three healthy members that list each other and serve clients.
pub(crate) async fn three() -> TestCluster {
    let fixture = TestCluster::new("vernemq", 3).await;
    fixture.all_respond(SHOW, &show(&fixture.names(0..3)));
    fixture.all_respond(LISTENERS, &running());
    let status = |name: &str| (name.to_owned(), json!({"num_online": 7, "num_offline": 40}));
    let of_all: serde_json::Map<String, Value> = fixture.names(0..3).iter().map(|name| status(name)).collect();
    fixture.all_respond(STATUS, &json!([of_all]));
    fixture
}

#[tokio::test(start_paused = true)]
async fn healthy_cluster_reports_three_healthy_members() {
    let fixture = three().await;
    let found = fixture.look().await;
    assert_eq!(found.trouble, Vec::<String>::new());
    for view in &found.views {
        assert_eq!(view.lists.as_deref(), Some(fixture.names(0..3).as_slice()));
        assert_eq!(view.is_healthy, Fact::Yes);
    }
    assert_eq!(
        (
            found.subject.is_stopped,
            found.subject.is_leaving,
            found.subject.is_idle
        ),
        (Fact::No, Fact::No, Fact::No)
    );
    assert_eq!(
        (found.done, found.residue),
        (vec![Fact::No, Fact::No], vec![Fact::No, Fact::No])
    );
    assert_eq!((found.drained, found.progress), (Fact::No, Some(40)));
    let gates: Vec<_> = found
        .gates
        .iter()
        .map(|gate| (gate.name.as_str(), gate.time, gate.is_open))
        .collect();
    assert_eq!(
        gates,
        [
            ("netsplit", GateTime::Always, Fact::Yes),
            ("vernemq-1-13-or-newer", GateTime::Start, Fact::Yes)
        ]
    );
}

/// Before 1.13, the listener table has no `address` (`vmq_listener_cli.erl` at 1.12.6.2). The undo needs that field to
/// restart the listeners.
#[tokio::test(start_paused = true)]
async fn m6_gate_blocks_a_leave_on_vernemq_versions_that_cannot_undo_it() {
    let fixture = three().await;
    let row = |port: &str| json!({"type": "mqtt", "status": "running", "ip": "10.0.0.7", "port": port, "mountpoint": "", "max_conns": 10000});
    fixture.all_respond(
        LISTENERS,
        &json!({"type": "table", "table": [row("1883"), row("1884")]}),
    );
    let found = fixture.look().await;
    assert_eq!(found.gates[1].is_open, Fact::No);
    assert_eq!(found.subject.is_idle, Fact::Unknown);
}

#[tokio::test(start_paused = true)]
async fn request_shared_by_several_questions_is_sent_once() {
    let fixture = three().await;
    fixture.look().await;
    assert_eq!(fixture.leaver().received_matching("cluster/show").len(), 1);
    assert_eq!(fixture.leaver().received_matching("listener/show").len(), 1);
}

#[tokio::test(start_paused = true)]
async fn isolated_member_is_detected_because_it_lists_only_itself() {
    let fixture = three().await;
    fixture.leaver().respond_json(SHOW, show(&fixture.names(2..3)));
    let found = fixture.look().await;
    assert_eq!(found.views[2].lists.as_deref(), Some(fixture.names(2..3).as_slice()));
    assert_eq!(found.views[0].lists.as_deref(), Some(fixture.names(0..3).as_slice()));
    // The isolated member still counts as healthy, because it lists itself as running. The chart's probe, /health/ping,
    // would pass too.
    assert_eq!(found.views[2].is_healthy, Fact::Yes);
}

#[rstest]
#[case::an_empty_table(MockResponse::Json(200, json!({"type": "table", "table": []})))]
#[case::an_alert_with_status_200(MockResponse::Json(200, json!({"type": "alert", "alert": [{"type": "text", "text": "down"}]})))]
#[case::a_text_with_status_200(MockResponse::Json(200, json!({"type": "text", "text": "error"})))]
#[case::an_empty_list(MockResponse::Json(200, json!([])))]
#[case::a_wrong_key(MockResponse::Json(401, json!({"type": "table", "table": [{"Node": "x", "Running": true}]})))]
#[case::an_unknown_command(MockResponse::Json(400, json!({})))]
#[case::a_crash(MockResponse::Text(500, "crash".to_owned()))]
#[case::no_json(MockResponse::Text(200, "<html>".to_owned()))]
#[case::a_redirect(MockResponse::Redirect("/api/v1/cluster/show".to_owned()))]
#[tokio::test(start_paused = true)]
async fn unusable_response_from_a_remaining_member_makes_the_proof_unknown(#[case] response: MockResponse) {
    let fixture = three().await;
    fixture.members[0].respond_json(SHOW, show(&fixture.names(0..2)));
    fixture.members[1].respond(SHOW, response);
    let found = fixture.look().await;
    assert_eq!(found.views[1].lists, None);
    assert!(!found.views[1].is_healthy.is_yes());
    assert_eq!((found.drained, found.done[1]), (Fact::Unknown, Fact::Unknown));
    assert_eq!(found.trouble.len(), 1, "{:?}", found.trouble);
    assert!(found.trouble[0].starts_with("broker-1"), "{:?}", found.trouble);
}

#[tokio::test(start_paused = true)]
async fn member_counts_as_drained_only_if_all_other_members_confirm_it() {
    let fixture = three().await;
    let without = show(&fixture.names(0..2));
    fixture.members[0].respond_json(SHOW, without.clone());
    assert_eq!(
        fixture.look().await.drained,
        Fact::No,
        "one survivor still lists the member"
    );
    fixture.members[1].respond_json(SHOW, without);
    let found = fixture.look().await;
    assert_eq!((found.drained, found.done[1]), (Fact::Yes, Fact::Yes));
}

#[tokio::test(start_paused = true)]
async fn member_that_sees_a_peer_down_is_unhealthy() {
    let fixture = three().await;
    let mut table = show(&fixture.names(0..3));
    table["table"][1]["Running"] = json!(false);
    fixture.members[0].respond_json(SHOW, table);
    assert_eq!(fixture.look().await.views[0].is_healthy, Fact::No);
}

#[rstest]
#[case::running(running(), Fact::No, Fact::No)]
#[case::suspended(suspended(), Fact::Yes, Fact::Yes)]
#[case::one_of_them(listeners(&[("mqtt", "1883", "suspended"), ("mqttws", "8080", "running")]), Fact::No, Fact::Yes)]
#[case::deleted(deleted(), Fact::Yes, Fact::No)]
#[case::nothing(json!({"type": "table", "table": []}), Fact::No, Fact::No)]
#[case::an_alert(json!({"type": "alert", "alert": []}), Fact::Unknown, Fact::Unknown)]
#[tokio::test(start_paused = true)]
async fn first_drain_step_is_done_when_no_mqtt_listener_runs(
    #[case] response: Value,
    #[case] done: Fact,
    #[case] residue: Fact,
) {
    let fixture = three().await;
    fixture.leaver().respond_json(LISTENERS, response);
    let found = fixture.look().await;
    assert_eq!((found.done[0], found.residue[0]), (done, residue));
    assert_eq!(found.residue[1], Fact::No, "the commit step has no undo");
}

#[rstest]
#[case::running(running(), true, Fact::No)]
#[case::suspended_by_a_soft_leave(suspended(), true, Fact::No)]
#[case::deleted_by_a_hard_one(deleted(), true, Fact::Yes)]
#[case::suspended_while_a_peer_is_down(suspended(), false, Fact::Yes)]
#[tokio::test(start_paused = true)]
async fn member_counts_as_leaving_if_its_listeners_are_deleted_or_a_peer_is_down(
    #[case] listeners: Value,
    #[case] all_run: bool,
    #[case] leaving: Fact,
) {
    let fixture = three().await;
    fixture.leaver().respond_json(LISTENERS, listeners);
    let mut table = show(&fixture.names(0..3));
    table["table"][0]["Running"] = json!(all_run);
    fixture.leaver().respond_json(SHOW, table);
    assert_eq!(fixture.look().await.subject.is_leaving, leaving);
}

#[tokio::test(start_paused = true)]
async fn leaving_state_is_unknown_if_the_request_for_listeners_fails() {
    let fixture = three().await;
    fixture
        .leaver()
        .respond(LISTENERS, MockResponse::Text(500, String::new()));
    assert_eq!(fixture.look().await.subject.is_leaving, Fact::Unknown);
}

#[tokio::test(start_paused = true)]
async fn node_that_restarts_after_leaving_is_idle_only_while_it_has_no_clients() {
    let mut fixture = three().await;
    let without = show(&fixture.names(0..2));
    fixture.members[..2]
        .iter()
        .for_each(|survivor| survivor.respond_json(SHOW, without.clone()));
    // The pod keeps its UID. Its restarted process serves clients outside the cluster, and lists only itself.
    fixture.cluster.pods[2].is_ready = false;
    fixture.leaver().respond_json(SHOW, show(&fixture.names(2..3)));
    let serving = |clients: Value| {
        let mut listeners = running();
        listeners["table"][1]["all_conns"] = json!(0);
        listeners["table"][2]["all_conns"] = clients;
        listeners
    };
    fixture.leaver().respond_json(LISTENERS, serving(json!(0)));
    let found = fixture.look().await;
    assert_eq!(found.drained, Fact::Yes);
    assert_eq!((found.subject.is_stopped, found.subject.is_idle), (Fact::No, Fact::Yes));
    // WebSocket clients count too. Before 1.13, VerneMQ does not report the number of connections.
    for (clients, is_idle) in [(json!(3), Fact::No), (Value::Null, Fact::Unknown)] {
        fixture.leaver().respond_json(LISTENERS, serving(clients));
        assert_eq!(fixture.look().await.subject.is_idle, is_idle);
    }
}

#[tokio::test(start_paused = true)]
async fn drain_progress_is_unknown_if_the_status_response_is_invalid() {
    let fixture = three().await;
    for response in [
        MockResponse::Text(500, String::new()),
        MockResponse::Json(200, json!([{fixture.name(0): {"num_offline": 0}}])),
        MockResponse::Json(200, json!([])),
        MockResponse::Json(200, json!([{fixture.name(2): {"num_offline": "many"}}])),
    ] {
        fixture.leaver().respond(STATUS, response);
        assert_eq!(fixture.look().await.progress, None);
    }
}

#[rstest]
#[case::offline_sessions(json!(40), Some(40))]
#[case::only_a_probe_is_connected(json!(-1), Some(0))]
#[case::unreadable(Value::Null, None)]
#[tokio::test(start_paused = true)]
async fn m25_backlog_is_known_only_with_its_sessions(#[case] offline: Value, #[case] expected: Option<u32>) {
    let fixture = three().await;
    let status =
        json!({"queue_in": 100, "queue_out": 60, "queue_drop": 7, "queue_unhandled": 3, "num_offline": offline});
    fixture.all_respond(STATUS, &json!([{fixture.name(2): status}]));
    let found = fixture.look().await.backlog;
    let found = found.map(|it| (it.added, it.waiting, it.sessions));
    assert_eq!(found, expected.map(|sessions| (100, 30, Some(sessions))));
}

#[rstest]
#[case::calm(Some(0.0), Fact::Yes)]
#[case::a_split(Some(1.0), Fact::No)]
#[case::part_of_one(Some(0.3), Fact::No)]
#[case::no_sample(None, Fact::Unknown)]
#[case::not_a_number(Some(f64::NAN), Fact::Unknown)]
#[case::infinite(Some(f64::INFINITY), Fact::Unknown)]
#[tokio::test(start_paused = true)]
async fn netsplit_gate_opens_only_if_the_query_returns_zero(#[case] value: Option<f64>, #[case] open: Fact) {
    let fixture = three().await;
    let found = fixture.look_with(value).await;
    assert_eq!(found.gates[0].is_open, open);
    assert_eq!(found.trouble.is_empty(), open != Fact::Unknown, "{:?}", found.trouble);
}

#[tokio::test(start_paused = true)]
async fn drain_step_that_was_removed_from_the_profile_is_unknown_and_is_not_undone() {
    let mut fixture = three().await;
    fixture.operation.plan.steps[0].name = "older".to_owned();
    let found = fixture.look().await;
    assert_eq!(
        (found.done, found.residue),
        (vec![Fact::Unknown, Fact::No], vec![Fact::Unknown, Fact::No])
    );
    assert_eq!(fixture.act(Effect::Undo(0)).await, Reply::Unclear);
}

#[tokio::test(start_paused = true)]
async fn requests_use_the_member_name_stored_in_the_operation() {
    let mut fixture = three().await;
    fixture.operation.member.name = "VerneMQ@older".to_owned();
    fixture.leaver().respond_json(LEAVE, text("Done"));
    fixture.act(HARD).await;
    assert!(fixture.leaver().received_matching("leave")[0].contains("?node=VerneMQ@older&"));
}
