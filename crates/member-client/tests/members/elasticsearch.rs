//! Tests how the Elasticsearch profile interprets responses. `make test-elasticsearch` runs the profile on real
//! servers.

use autoscaler_core::membership::{Effect, Fact, Reply};
use rstest::rstest;
use serde_json::{Value, json};

use crate::cluster::TestCluster;
use crate::member::MockResponse;

const EXCLUDE: &str = "cluster.routing.allocation.exclude._name";
const PUT: &str = "PUT /_cluster/settings";

/// Starts three mock Elasticsearch nodes. The last one has no shards.
async fn three(status: &str, relocating: u32, excluded: &Value) -> TestCluster {
    let fixture = TestCluster::new("elasticsearch", 3).await;
    let nodes = fixture.names(0..3).into_iter().map(|name| json!({"name": name}));
    fixture.all_respond("GET /_cat/nodes", &nodes.collect());
    let health = json!({"status": status, "relocating_shards": relocating, "initializing_shards": 0});
    fixture.all_respond("GET /_cluster/health", &health);
    let allocation = json!([{"node": "UNASSIGNED", "shards": "7"}, {"node": "broker-2", "shards": "0"}]);
    fixture.all_respond("GET /_cat/allocation/broker-2", &allocation);
    let persistent = if excluded.is_null() {
        json!({})
    } else {
        json!({EXCLUDE: excluded})
    };
    fixture.all_respond("GET /_cluster/settings", &json!({"persistent": persistent}));
    fixture.all_respond(PUT, &json!({"acknowledged": true}));
    fixture
}

#[rstest]
#[case::green("green", 0, [true, true, true])]
#[case::a_shard_is_moving("green", 1, [true, false, false])]
#[case::yellow("yellow", 0, [true, false, true])]
#[case::red("red", 0, [false, false, true])]
#[tokio::test(start_paused = true)]
async fn m2_health_gate_and_idle_results_follow_the_elasticsearch_cluster_status(
    #[case] status: &str,
    #[case] relocating: u32,
    #[case] healthy_open_idle: [bool; 3],
) {
    let found = three(status, relocating, &Value::Null).await.look().await;
    let facts = [found.views[0].is_healthy, found.gates[0].is_open, found.subject.is_idle];
    assert_eq!(facts, healthy_open_idle.map(Fact::from));
    assert_eq!((found.drained, found.progress), (Fact::Yes, Some(0)));
}

#[rstest]
#[case::no_list(Value::Null, Effect::Drain(0), ",broker-2")]
#[case::a_similar_name(json!("broker-22"), Effect::Drain(0), "broker-22,broker-2")]
#[case::an_array(json!(["a", "b"]), Effect::Drain(0), "a,b,broker-2")]
#[case::the_only_name(json!(",broker-2"), Effect::Undo(0), "")]
#[case::blanks(json!("a, broker-2 ,b"), Effect::Undo(0), "a,b")]
#[case::in_an_array(json!(["broker-2", "a, b"]), Effect::Undo(0), "a,b")]
#[tokio::test(start_paused = true)]
async fn m21_exclusion_list_update_changes_only_the_name_of_the_leaving_member(
    #[case] before: Value,
    #[case] effect: Effect,
    #[case] after: &str,
) {
    let fixture = three("green", 0, &before).await;
    let (found, is_listed) = (fixture.look().await, effect == Effect::Undo(0));
    assert_eq!(
        (found.done[0].is_yes(), found.residue[0]),
        (is_listed, is_listed.into())
    );
    assert_eq!(fixture.act(effect).await, Reply::Expected);
    let sent: Value = serde_json::from_str(&fixture.members[0].received().pop().unwrap().body).unwrap();
    assert_eq!(sent, json!({"persistent": {EXCLUDE: after}}));
}

#[tokio::test(start_paused = true)]
async fn read_only_credential_is_reported_when_an_act_is_denied() {
    let fixture = three("green", 0, &Value::Null).await.with_credential("ApiKey monitor");
    fixture.members[0].respond(PUT, MockResponse::Json(403, json!({})));
    let acted = fixture.acted(Effect::Drain(0), |_| true).await;
    insta::assert_snapshot!(acted.error.unwrap());
}
