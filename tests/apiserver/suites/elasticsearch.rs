//! `make test-elasticsearch`: the built-in profile on real Elasticsearch and OpenSearch, whose pods stay Ready while
//! they leave.

mod search;

use autoscaler_api::conditions::reason;
use autoscaler_core::membership::Wait;
use autoscaler_testkit::elasticsearch::Server::{self, Elasticsearch, OpenSearch};
use autoscaler_testkit::recorder::Side;
use reqwest::Method;
use rstest::rstest;
use serde_json::{Value, json};

use crate::membership::member_cluster::TIMEOUT;
use crate::operator::Operator;
use crate::test_env::assert_contains;
use search::{EXCLUDE, Search};

impl Search {
    /// Starts an operator, and creates an autoscaler whose metric recommends three nodes.
    async fn autoscale(&self) -> Operator {
        let operator = self.cluster.env.operator().await;
        let profile = format!("{:?}", self.server).to_lowercase();
        self.cluster.autoscale_by(&profile, 300.0).await;
        self.scales_to(3).await;
        operator
    }

    async fn assert_nothing_went_wrong(&self, scenario: &str) {
        assert_eq!(self.lost(scenario).await, 0);
        for warning in [reason::UNDRAINED_REMOVAL, reason::OPERATION_ABORTED] {
            let events = self.cluster.env.events("broker", warning).await;
            assert!(events.is_empty(), "{events:#?}");
        }
    }
}

/// The cluster starts with one node, as the example does, and is yellow until it has a second one.
#[rstest]
#[tokio::test]
#[ignore = "needs Elasticsearch and OpenSearch: make test-elasticsearch"]
async fn m21_cluster_that_starts_yellow_scales_up_and_down_without_losing_documents(
    #[values(Elasticsearch, OpenSearch)] server: Server,
) {
    let search = Search::start(server, 1).await;
    search.create("single", 6, 0).await;
    search.create("copied", 3, 1).await;
    search.wait_health(1, "yellow").await;
    let operator = search.autoscale().await;

    search.set(EXCLUDE, json!(["retired", " broker-22"])).await;
    let transient =
        |value: Value| search.send(Method::PUT, "_cluster/settings", json!({"transient": {EXCLUDE: value}}));
    transient(json!("")).await;
    search.cluster.env.set_load(200.0).await;
    let gate = Wait::Gate("no-transient-exclude-name".to_owned());
    search
        .cluster
        .wait_describe(&search.cluster.wait_text(3, 2, &gate))
        .await;
    transient(Value::Null).await;

    let cycle = async {
        search.scales_to(2).await;
        search.scales_to(3).await;
    };
    search.under_writes(&["single", "copied"], cycle).await;
    search.assert_nothing_went_wrong("3 to 2 to 3").await;
    assert_eq!(search.excluded().await, "retired,broker-22");
    assert!(search.shards_on("broker-2").await > 0);

    // A manual scale-down takes the only copy of some shards away. A low load does not bring the node back.
    let (cluster, env) = (&search.cluster, &search.cluster.env);
    let claims = cluster.claim_uids().await;
    env.edit("broker", json!({"spec": {"mode": "Paused"}})).await;
    env.wait_condition("broker", "Ready", "True", reason::PAUSED).await;
    env.set_load(200.0).await;
    env.scale_by_hand("StatefulSet", "broker", 2).await;
    search.wait_health(2, "red").await;
    assert!(search.lost("kubectl scale from 3 to 2").await > 0);
    env.edit("broker", json!({"spec": {"mode": "Active"}})).await;
    cluster.wait_healthy("False", reason::MEMBERS_DISAGREE).await;
    operator.wait_evaluations(3).await;
    assert_eq!(cluster.claim_uids().await, claims);

    // After the advised scale-up, the node leaves properly.
    cluster.restore_as_advised().await;
    cluster.wait_result("broker-2 has left").await;
    search.scales_to(2).await;
    assert_eq!(search.lost("kubectl scale from 2 to 3, and a leave").await, 0);
    assert_eq!(cluster.claim_uids().await.len(), 2);
}

#[tokio::test]
#[ignore = "needs Elasticsearch and OpenSearch: make test-elasticsearch"]
async fn m16_scale_up_advises_restoring_a_node_that_was_removed_by_hand() {
    let search = Search::start(Elasticsearch, 3).await;
    let (cluster, env) = (&search.cluster, &search.cluster.env);
    search.create("copied", 3, 1).await;
    search.wait_health(3, "green").await;
    env.scale_by_hand("StatefulSet", "broker", 2).await;
    cluster.wait_pods(2).await;
    let _operator = env.operator().await;
    cluster.autoscale_by("elasticsearch", 300.0).await;
    let message = cluster.wait_stable("False", reason::STALE_CLAIM).await;
    assert_contains(&message, "scale the StatefulSet up by hand");
    assert!(!message.contains("delet"), "{message}");
    cluster.restore_as_advised().await;
    search.scales_to(3).await;
}

/// A shard starts moving to the leaving node after the gates have passed, but before the operator excludes that node
/// from allocation. So the node reports 0 shards although one is on its way.
#[rstest]
#[tokio::test]
#[ignore = "needs Elasticsearch and OpenSearch: make test-elasticsearch"]
async fn m2_pod_stays_while_a_shard_moves_onto_its_node(#[values(Elasticsearch, OpenSearch)] server: Server) {
    let search = Search::start(server, 3).await;
    let (cluster, env) = (&search.cluster, &search.cluster.env);
    search.set("cluster.routing.rebalance.enable", json!("none")).await;
    search.set(EXCLUDE, json!("broker-1,broker-2")).await;
    search.create("single", 1, 0).await;
    search.set(EXCLUDE, Value::Null).await;
    search.throttle(json!("5kb")).await;
    let operator = search.autoscale().await;

    let scenario = async {
        let mut exclusion = cluster.kubelet.log().hold(Side::Before, |call| call.method == "PUT");
        env.set_load(200.0).await;
        exclusion.reached(TIMEOUT).await.unwrap();
        let command = json!({"move": {"index": "single", "shard": 0, "from_node": "broker-0", "to_node": "broker-2"}});
        search
            .send(Method::POST, "_cluster/reroute", json!({"commands": [command]}))
            .await;
        exclusion.release();
        cluster.wait_stable("False", reason::NOT_PROVEN).await;
        // Wait several times `confirmSeconds`.
        operator.wait_evaluations(20).await;
        assert_eq!(env.replicas("StatefulSet", "broker").await, 3, "the pod was removed");
        assert_eq!(search.shards_on("broker-2").await, 0);
        assert_eq!(search.get("_cluster/health").await["relocating_shards"], 1);
        let doing = env.status("broker").await.operation.unwrap().doing.unwrap();
        assert_contains(&doing, "json.relocating_shards == 0");

        search.throttle(Value::Null).await;
        search.scales_to(2).await;
        search.scales_to(3).await;
    };
    search.under_writes(&["single"], scenario).await;
    search
        .assert_nothing_went_wrong("a shard moved onto the leaving node")
        .await;
}

#[rstest]
#[tokio::test]
#[ignore = "needs Elasticsearch and OpenSearch: make test-elasticsearch"]
async fn m15_new_leader_finishes_a_drain_after_the_old_leader_is_killed(
    #[values(Elasticsearch, OpenSearch)] server: Server,
) {
    let search = Search::start(server, 3).await;
    search.create("single", 6, 0).await;
    let operator = search.autoscale().await;
    search.throttle(json!("5kb")).await;

    let scenario = async {
        search.cluster.env.set_load(200.0).await;
        search.cluster.wait_describe("progress: 2 ").await;
        search.cluster.env.crash(operator).await;
        let _next = search.cluster.env.operator_with("next", &[]).await;
        search.throttle(Value::Null).await;
        search.scales_to(2).await;
        search.scales_to(3).await;
    };
    search.under_writes(&["single"], scenario).await;
    search
        .assert_nothing_went_wrong("the operator was killed during the drain")
        .await;
    assert_eq!(search.excluded().await, "");
}
