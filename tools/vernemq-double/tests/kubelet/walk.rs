//! Tests the tools that crash tests rely on: one log of calls to members and to the API server, breakpoints before and
//! after a call, and the check of that log against the StatefulSet's revisions.

use autoscaler_testkit::recorder::{Call, Held, RecordedApi, Side};
use autoscaler_testkit::revisions::{Revisions, Wrong, broken_rules};
use autoscaler_testkit::vernemq::reading;
use autoscaler_testkit::wait::{DEADLINE, eventually};
use k8s_openapi::api::apps::v1::StatefulSet;
use kube::Client;
use kube::api::{Api, Patch, PatchParams};
use serde_json::json;

use crate::test_node::{TestNode, plane};

/// A stand-in for the operator, which scales a cluster down step by step.
struct ManualScaler<'a> {
    node: &'a TestNode,
    client: Client,
    _api: RecordedApi,
}

impl<'a> ManualScaler<'a> {
    async fn new(node: &'a TestNode) -> Self {
        let plane = plane().await;
        let api = RecordedApi::start(plane, node.kubelet.log().clone());
        let mut config = plane.config_for_token(plane.admin_token());
        config.cluster_url = format!("https://{}", api.address()).parse().unwrap();
        let client = Client::try_from(config).unwrap();
        Self {
            node,
            client,
            _api: api,
        }
    }

    fn sets(&self) -> Api<StatefulSet> {
        Api::namespaced(self.client.clone(), &self.node.namespace)
    }

    async fn replicas(&self) -> Option<i32> {
        self.sets().get("broker").await.unwrap().spec.unwrap().replicas
    }

    async fn leave(&self, ordinal: u32) {
        let member = format!("VerneMQ@{}", self.node.options(0).host(ordinal));
        let response = self
            .node
            .broker(&format!("broker-{ordinal}"))
            .leave(&member)
            .await
            .unwrap();
        assert_eq!(response.json["text"], "Done");
    }

    /// Waits until all survivors list `to` members, and then lowers the replica count.
    async fn lower(&self, to: u32) -> Result<(), kube::Error> {
        for survivor in 0..to {
            self.node
                .wait_members(&format!("broker-{survivor}"), usize::try_from(to).unwrap())
                .await;
        }
        let patch = Patch::Merge(json!({"spec": {"replicas": to}}));
        self.sets()
            .patch_scale("broker", &PatchParams::default(), &patch)
            .await
            .map(|_| ())
    }

    fn hold_patch(&self, side: Side) -> Held {
        self.node
            .kubelet
            .log()
            .hold(side, |call| call.method == "PATCH" && call.path.contains("/scale"))
    }

    /// Waits for the revision with `size` replicas, and returns all rule violations.
    async fn broken(&self, revisions: &Revisions, size: u32) -> Vec<String> {
        let last = || async { revisions.seen().unwrap().last().map(|last| last.replicas) == Some(size) };
        eventually("the last revision", DEADLINE, last).await;
        let calls = self.node.kubelet.log().calls();
        broken_rules("broker", 0, &revisions.seen().unwrap(), &calls, &reading())
    }
}

#[tokio::test]
#[ignore = "slow: make test-tools"]
async fn checker_accepts_a_scale_down_with_a_proof_and_flags_one_without() {
    let node = TestNode::new("walk").await;
    node.brokers(&node.options(3)).await;
    node.wait_members("broker-0", 3).await;
    let scaler = ManualScaler::new(&node).await;
    let revisions = Revisions::watch(plane().await, &node.namespace, "broker")
        .await
        .unwrap();
    scaler.leave(2).await;
    scaler.lower(2).await.unwrap();
    node.wait_ready(2).await;
    assert_eq!(scaler.broken(&revisions, 2).await, Vec::<String>::new());
    // The calls to the API server are in the same log.
    let is_patch = |call: &Call| call.callee.pod == "kube-apiserver" && call.sent.contains(r#""replicas":2"#);
    assert!(node.kubelet.log().calls().iter().any(is_patch));

    node.scale(1).await;
    let broken = scaler.broken(&revisions, 1).await;
    assert!(
        broken
            .iter()
            .any(|rule| rule.contains("broker-1") && rule.contains(&Wrong::OtherPod.to_string())),
        "{broken:?}"
    );
    assert!(
        broken.iter().any(|rule| rule.contains("broker-0 still listed it")),
        "{broken:?}"
    );
}

#[tokio::test]
#[ignore = "slow: make test-tools"]
async fn write_of_a_killed_client_takes_effect_only_if_the_proxy_had_forwarded_it() {
    let node = TestNode::new("sides").await;
    node.brokers(&node.options(3)).await;
    node.wait_members("broker-0", 3).await;
    let scaler = ManualScaler::new(&node).await;
    scaler.leave(2).await;
    for (side, replicas) in [(Side::Before, 3), (Side::After, 2)] {
        let mut held = scaler.hold_patch(side);
        {
            let lowering = scaler.lower(2);
            tokio::pin!(lowering);
            tokio::select! {
                outcome = &mut lowering => panic!("not held: {outcome:?}"),
                call = held.reached(DEADLINE) => assert_eq!(call.unwrap().method, "PATCH"),
            }
            // The request is dropped here, as a killed process would drop its connection.
        }
        assert_eq!(scaler.replicas().await, Some(replicas));
    }
}
