//! Real RabbitMQ as in `examples/rabbitmq`, with MQTT sessions and a quorum queue, scaled down and up by its profile.
//!
//! These tests need Debian's packages and take several minutes, so `make test-rabbitmq` runs them and `make
//! test-apiserver` does not.

mod contents;
mod sidecar;
mod traps;

use std::collections::BTreeSet;
use std::path::Path;

use autoscaler_testkit::http::client_without_timeout;
use autoscaler_testkit::kubelet::sets::{Secrets, SetOptions, rabbitmq};
use autoscaler_testkit::rabbitmq::Rabbitmq;
use autoscaler_testkit::recorder::Call;
use autoscaler_testkit::revisions::{Reading, Revisions, broken_rules};
use autoscaler_testkit::wait::eventually;
use jiff::SignedDuration;
use serde_json::Value;

use crate::membership::member_cluster::{MemberCluster, TIMEOUT};
use contents::Contents;

const COOKIE: &str = "of-a-test";
const CREDENTIAL: &str = "Bearer of-a-test";
/// The port of the sidecar itself, where requests are not recorded.
const SIDECAR: u16 = 25_680;

impl MemberCluster {
    /// Starts a real RabbitMQ cluster.
    async fn rabbitmq(name: &str, members: u32) -> Self {
        let found = tokio::task::spawn_blocking(Rabbitmq::locate).await.unwrap();
        let found = found.unwrap_or_else(|error| panic!("{error}"));
        let set = |options: &SetOptions<'_>, files: &Path| {
            let secrets = Secrets {
                cookie: COOKIE,
                credential: CREDENTIAL,
            };
            rabbitmq(options, files, &found, secrets).unwrap()
        };
        let cluster = Box::pin(Self::start_with_set(name, members, "Retain", set)).await;
        cluster.grant_permissions().await;
        cluster
    }

    /// Waits until every node lists exactly the first `count` nodes, all of them running.
    async fn wait_nodes(&self, count: u32) {
        self.wait_pods(count).await;
        let client = client_without_timeout();
        let pods: BTreeSet<String> = (0..count).map(|ordinal| format!("broker-{ordinal}")).collect();
        for pod in &pods {
            eventually(&format!("{pod} lists the pods"), TIMEOUT, || async {
                let address = self
                    .kubelet
                    .address(&self.env.namespace, pod)
                    .ok_or("the pod is not running")?;
                let request = client
                    .get(format!("http://{address}:{SIDECAR}/members"))
                    .header("authorization", CREDENTIAL);
                let response = request.send().await.and_then(reqwest::Response::error_for_status);
                let response = response.map_err(|error| error.to_string())?;
                let body: Value = response.json().await.map_err(|error| error.to_string())?;
                let names = |field: &str| -> BTreeSet<String> {
                    let names = body[field].as_array().into_iter().flatten();
                    names.map(|name| pod_of(name.as_str().unwrap_or_default())).collect()
                };
                (names("members") == pods && names("running") == pods)
                    .then_some(())
                    .ok_or(body.to_string())
            })
            .await;
        }
    }
}

#[tokio::test]
#[ignore = "needs RabbitMQ: make test-rabbitmq"]
async fn real_rabbitmq_scales_down_and_up_without_losing_sessions_or_messages() {
    let cluster = MemberCluster::rabbitmq("rabbitmq", 5).await;
    cluster.wait_nodes(5).await;
    let contents = Contents::new(&cluster);
    contents.fill(5).await;
    let queues = contents.spread("drained", 5).await;
    let _operator = cluster.operator_with_credential("rabbitmq-sidecar", CREDENTIAL).await;
    let revisions = Revisions::watch(&cluster.env.plane, &cluster.env.namespace, "broker")
        .await
        .unwrap();
    cluster.autoscale_by("rabbitmq", 300.0).await;
    cluster.wait_nodes(3).await;
    cluster.wait_steady().await;
    cluster.env.set_load(500.0).await;
    cluster.wait_nodes(5).await;
    cluster.wait_steady().await;

    contents.assert_all_there(5).await;
    let revisions = revisions.seen().unwrap();
    let reading = Reading {
        removes: |call| call.path.strip_prefix("/shrink?node=").map(pod_of),
        serves: |_| false,
        lists: held,
        proof: SignedDuration::from_secs(5),
        // Repeating the request is harmless.
        times: usize::MAX,
    };
    let violations = broken_rules("broker", 0, &revisions, &cluster.kubelet.log().calls(), &reading);
    assert_eq!(violations, Vec::<String>::new());
    assert!(
        revisions
            .windows(2)
            .all(|pair| pair[0].replicas.abs_diff(pair[1].replicas) <= 1),
        "{revisions:?}"
    );
    assert_eq!(cluster.finalizers().await, Vec::<String>::new());
    assert_eq!(contents.readable(&queues).await, 200);
}

#[tokio::test]
#[ignore = "needs RabbitMQ: make test-rabbitmq"]
async fn manual_scale_down_without_a_drain_makes_some_queues_unreadable() {
    let cluster = MemberCluster::rabbitmq("rabbitmq-plain", 5).await;
    cluster.wait_nodes(5).await;
    let contents = Contents::new(&cluster);
    let queues = contents.spread("undrained", 5).await;
    cluster.env.scale_by_hand("StatefulSet", "broker", 3).await;
    cluster.wait_pods(3).await;
    let readable = contents.readable(&queues).await;
    println!("RabbitMQ, kubectl scale from 5 to 3: {readable} of 200 messages can be read");
    assert!((1..200).contains(&readable));
}

/// Parses a `/queues` call. Returns the queried node's pod if the node still has queues, and an empty set otherwise.
fn held(call: &Call) -> Option<BTreeSet<String>> {
    let node = call.path.strip_prefix("/queues?node=")?;
    let body: Value = serde_json::from_str(&call.said).ok()?;
    let is_empty = body["quorum"] == 0 && body["classic"] == 0;
    Some(if is_empty {
        BTreeSet::new()
    } else {
        BTreeSet::from([pod_of(node)])
    })
}

/// Returns the pod in a node name of the form `rabbit@<pod>.<service>...`, which may be URL-encoded.
fn pod_of(node: &str) -> String {
    let node = node.replace("%40", "@");
    let host = node.split_once('@').map_or("", |(_, host)| host);
    host.split('.').next().unwrap_or_default().to_owned()
}
