//! Tests the VerneMQ profile's rebalance requests (M23).

use autoscaler_member_client::{Compiled, Members, RebalanceMember, built_in};
use serde_json::{Value, json};

use crate::cluster::TestCluster;

fn spec() -> Value {
    let mut object: Value = serde_saphyr::from_str(include_str!("../../../../config/profiles/vernemq.yaml")).unwrap();
    object["spec"].take()
}

async fn broker() -> TestCluster {
    let mut fixture = TestCluster::new("vernemq", 1).await;
    let mut spec = spec();
    spec["member"]["port"] = json!(fixture.port);
    fixture.profile = Compiled::compile(&serde_json::from_value(spec).unwrap()).unwrap();
    fixture
}

fn to(fixture: &TestCluster) -> RebalanceMember<'_> {
    RebalanceMember {
        profile: &fixture.profile,
        cluster: &fixture.cluster,
        pod: &fixture.cluster.pods[0],
    }
}

#[tokio::test(start_paused = true)]
async fn m23_connections_are_those_of_all_mqtt_listeners() {
    let fixture = broker().await;
    let members = Members::new().unwrap();
    assert!(
        members
            .connections(to(&fixture))
            .await
            .unwrap_err()
            .contains("HTTP 404")
    );
    fixture.all_respond("GET /api/v1/listener/show", &json!({}));
    assert!(
        members
            .connections(to(&fixture))
            .await
            .unwrap_err()
            .contains("spec.rebalance.connections")
    );
    let rows = [("mqtt", 7), ("mqttwss", 5), ("http", 1), ("vmq", 2)]
        .map(|(kind, count)| json!({"type": kind, "all_conns": count}));
    fixture.all_respond("GET /api/v1/listener/show", &json!({"table": rows}));
    assert_eq!(members.connections(to(&fixture)).await, Ok(12));
}

#[tokio::test(start_paused = true)]
async fn m23_only_an_id_that_can_select_no_other_session_is_sent() {
    let fixture = broker().await;
    let long = "a".repeat(257);
    let skipped = [
        "a\"b", "a\\", "a&b", "a%22", "a b", "a,b", "*", "gerät", "a\n", "$(item)", "", "..", "a/", &long,
    ];
    let plain = ["sensor_1.a", "00:1B:44", "site/7@eu", "--cleanup", "anon-a+b/c=="];
    let mut rows: Vec<_> = skipped
        .iter()
        .chain(&plain)
        .map(|id| json!({"client_id": id, "mountpoint": ""}))
        .collect();
    rows.push(json!({"client_id": "other", "mountpoint": "tenant"}));
    fixture.all_respond("GET /api/v1/session/show", &json!({"table": rows}));
    fixture.all_respond("GET /api/v1/session/disconnect", &json!({}));

    let members = Members::new().unwrap();
    for id in members.clients(to(&fixture)).await.unwrap() {
        members.disconnect(to(&fixture), &id).await.unwrap();
    }

    let expected = plain.map(|id| {
        format!(
            "GET /api/v1/session/disconnect?client-id={}",
            id.replace('/', "%2F").replace('+', "%2B").replace('=', "%3D")
        )
    });
    assert_eq!(fixture.members[0].received_matching("disconnect"), expected);
}

#[test]
fn m9_rebalance_requests_are_validated_but_do_not_change_the_digest() {
    let mut spec = spec();
    let compile = |spec: &Value| Compiled::compile(&serde_json::from_value(spec.clone()).unwrap());
    spec["rebalance"]["clients"]["expr"] = json!("leaving.name");
    assert_eq!(compile(&spec).unwrap_err()[0].path, "spec.rebalance.clients.expr");
    spec["rebalance"].take();
    assert_eq!(compile(&spec).unwrap_err()[0].path, "spec.moveClients");
    spec["moveClients"].take();
    assert_eq!(compile(&spec).unwrap().digest(), built_in("vernemq").unwrap().digest());
}

#[tokio::test(start_paused = true)]
async fn m23_empty_list_is_requested_again_without_the_patterns() {
    let fixture = broker().await;
    fixture.all_respond("GET /api/v1/session/show", &json!({"table": []}));
    assert_eq!(Members::new().unwrap().clients(to(&fixture)).await, Ok(Vec::new()));
    let requests = fixture.members[0].received_matching("session/show");
    let has_pattern: Vec<bool> = requests.iter().map(|it| it.contains("--client_id=")).collect();
    assert_eq!(has_pattern, [true, false]);
}

#[test]
fn m24_invalid_move_step_is_rejected_with_its_field() {
    for (pointer, value, field) in [
        ("/moveClients/before", json!("herd"), "before"),
        ("/moveClients/before", json!("soft"), "before"),
        ("/moveClients/clientsPerSecond", json!(33), "clientsPerSecond"),
        ("/moveClients/waitSeconds", json!(0), "waitSeconds"),
        (
            "/moveClients/backlog/millisecondsPerSession",
            json!(0),
            "backlog.millisecondsPerSession",
        ),
    ] {
        let mut spec = spec();
        *spec.pointer_mut(pointer).unwrap() = value;
        let errors = Compiled::compile(&serde_json::from_value(spec).unwrap()).unwrap_err();
        assert_eq!(errors[0].path, format!("spec.moveClients.{field}"));
    }
}
