//! Tests the test kubelet with pods that run simulated VerneMQ nodes.

use std::fs;

use autoscaler_testkit::kubelet::sets::SetOptions;
use autoscaler_testkit::process::Signal;
use autoscaler_testkit::recorder::Heard;
use autoscaler_testkit::wait::{DEADLINE, eventually};
use k8s_openapi::api::apps::v1::StatefulSet;
use kube::ResourceExt;
use kube::api::{Api, DeleteParams};

use crate::test_node::TestNode;

#[tokio::test]
#[ignore = "slow: make test-tools"]
async fn stateful_set_starts_in_order_and_forms_a_cluster() {
    let node = TestNode::new("order").await;
    node.brokers(&node.options(3)).await;
    node.wait_members("broker-2", 3).await;
    let mut last = None;
    for ordinal in 0..3 {
        let pod = node.pods().get(&format!("broker-{ordinal}")).await.unwrap();
        let status = pod.status.clone().unwrap();
        let address = status.pod_ip.unwrap();
        assert!(address.starts_with("127."), "{address}");
        let ready = status
            .conditions
            .unwrap()
            .into_iter()
            .find(|condition| condition.type_ == "Ready")
            .unwrap();
        let created = pod.metadata.creation_timestamp.clone().unwrap();
        assert!(
            last.is_none_or(|last| created.0.as_second() >= last),
            "broker-{ordinal} was created before its predecessor was Ready"
        );
        last = Some(ready.last_transition_time.unwrap().0.as_second());
    }
    // The test's own requests were recorded, but the readiness probes were not.
    let calls = node.kubelet.log().calls();
    assert!(
        calls
            .iter()
            .any(|call| call.callee.pod == "broker-2" && call.heard == Heard::Status(200))
    );
    assert!(
        calls.iter().all(|call| call.path == "/api/v1/cluster/show"),
        "{calls:?}"
    );
}

#[tokio::test]
#[ignore = "slow: make test-tools"]
async fn exited_process_restarts_in_the_same_pod_with_the_same_data() {
    let node = TestNode::new("restart").await;
    node.brokers(&node.options(2)).await;
    node.wait_members("broker-0", 2).await;
    let uid = node.pods().get("broker-1").await.unwrap().uid();
    let before = node.container("broker-1").await;
    assert_eq!(before.restart_count, 0);

    let member = format!("VerneMQ@{}", node.options(2).host(1));
    node.broker("broker-1").connect("client").await.unwrap();
    assert_eq!(
        node.broker("broker-1").leave(&member).await.unwrap().json["text"],
        "Done"
    );
    let after = eventually("a second container", DEADLINE, || async {
        let container = node.container("broker-1").await;
        (container.restart_count == 1 && container.ready).then_some(container)
    })
    .await;
    assert_eq!(node.pods().get("broker-1").await.unwrap().uid(), uid);
    assert_ne!(after.container_id, before.container_id);
    assert_eq!(after.last_state.unwrap().terminated.unwrap().exit_code, 0);
    // The restarted node is Ready but alone, because its old data prevents it from rejoining.
    node.wait_members("broker-0", 1).await;
    node.wait_members("broker-1", 1).await;

    node.kubelet.signal(&node.namespace, "broker-1", Signal::KILL).unwrap();
    let killed = eventually("a third container", DEADLINE, || async {
        let container = node.container("broker-1").await;
        (container.restart_count == 2).then_some(container)
    });
    assert_eq!(killed.await.last_state.unwrap().terminated.unwrap().exit_code, 137);
}

#[tokio::test]
#[ignore = "slow: make test-tools"]
async fn statefulset_removes_a_pod_only_once_the_pods_with_lower_ordinals_are_ready() {
    let node = TestNode::new("shrink").await;
    let options = SetOptions {
        leaves_in_pre_stop: true,
        ..node.options(3)
    };
    node.brokers(&options).await;
    node.wait_members("broker-0", 3).await;
    node.kubelet.signal(&node.namespace, "broker-0", Signal::STOP).unwrap();
    eventually("broker-0 not ready", DEADLINE, || async {
        !node.container("broker-0").await.ready
    })
    .await;
    node.scale(2).await;
    // The controller has seen the new replica count, but does not delete the pod yet.
    let sets: Api<StatefulSet> = Api::namespaced(node.client.clone(), &node.namespace);
    eventually("the count seen", DEADLINE, || async {
        let set = sets.get("broker").await.unwrap();
        set.status.unwrap().observed_generation == set.metadata.generation
    })
    .await;
    assert!(
        node.pods()
            .get("broker-2")
            .await
            .unwrap()
            .metadata
            .deletion_timestamp
            .is_none()
    );
    node.kubelet.signal(&node.namespace, "broker-0", Signal::CONT).unwrap();
    node.gone("broker-2").await;
    // The preStop hook left the cluster before the process exited, so no dead member remains.
    node.wait_members("broker-0", 2).await;
    node.wait_members("broker-1", 2).await;
}

#[tokio::test]
#[ignore = "slow: make test-tools"]
async fn departed_broker_can_rejoin_only_if_its_pvc_was_deleted() {
    for (policy, grown) in [("Retain", 1), ("Delete", 2)] {
        let node = TestNode::new("claims").await;
        let options = SetOptions {
            when_scaled: policy,
            ..node.options(2)
        };
        node.brokers(&options).await;
        node.wait_members("broker-0", 2).await;
        let claim = node.claims().get("data-broker-1").await.unwrap().uid().unwrap();
        assert!(fs::read_dir(node.kubelet.claim_directory(&claim)).unwrap().count() > 0);

        let member = format!("VerneMQ@{}", options.host(1));
        node.broker("broker-1").connect("client").await.unwrap();
        node.broker("broker-1").leave(&member).await.unwrap();
        node.scale(1).await;
        node.gone("broker-1").await;
        if policy == "Delete" {
            let claims = node.claims();
            eventually("the claim gone", DEADLINE, || async {
                claims.get_opt("data-broker-1").await.unwrap().is_none()
            })
            .await;
        }
        node.scale(2).await;
        node.wait_ready(2).await;
        let again = node.claims().get("data-broker-1").await.unwrap().uid().unwrap();
        assert_eq!(again == claim, policy == "Retain");
        node.wait_members("broker-1", grown).await;
    }
}

#[tokio::test]
#[ignore = "slow: make test-tools"]
async fn force_deleted_pod_keeps_running_on_a_partitioned_node() {
    let node = TestNode::new("force").await;
    node.brokers(&node.options(1)).await;
    let uid = node.pods().get("broker-0").await.unwrap().uid();
    let broker = node.broker("broker-0");
    node.kubelet.partition().await.unwrap();
    node.pods()
        .delete("broker-0", &DeleteParams::default().grace_period(0))
        .await
        .unwrap();
    eventually("a new pod", DEADLINE, || async {
        node.pods()
            .get_opt("broker-0")
            .await
            .unwrap()
            .is_some_and(|pod| pod.uid() != uid)
    })
    .await;
    assert!(broker.get("/health/ping").await.is_ok());
    node.kubelet.heal().await.unwrap();
    eventually("the old process gone", DEADLINE, || async {
        broker.get("/health/ping").await.is_err()
    })
    .await;
    node.wait_ready(1).await;
}

#[tokio::test]
#[ignore = "slow: make test-tools"]
async fn node_loss_kills_the_process_but_keeps_the_pod() {
    let node = TestNode::new("lost").await;
    node.brokers(&node.options(1)).await;
    let broker = node.broker("broker-0");
    node.kubelet.lose().await.unwrap();
    assert!(broker.get("/health/ping").await.is_err());
    let pod = node.pods().get("broker-0").await.unwrap();
    node.kubelet.heal().await.unwrap();
    eventually("its process again", DEADLINE, || async {
        let container = node.container("broker-0").await;
        container.ready && container.restart_count == 1
    })
    .await;
    assert_eq!(node.pods().get("broker-0").await.unwrap().uid(), pod.uid());
}
