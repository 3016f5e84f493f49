//! Tests the test kubelet with pods that run real etcd.

use autoscaler_testkit::binaries::{Program, Versions};
use autoscaler_testkit::http::client_without_timeout;
use autoscaler_testkit::kubelet::sets::{SetOptions, etcd};
use autoscaler_testkit::wait::{DEADLINE, eventually};
use serde_json::{Value, json};

use crate::test_node::TestNode;

#[tokio::test]
#[ignore = "slow: make test-tools"]
async fn three_etcd_pods_form_a_cluster_and_keep_written_keys() {
    let node = TestNode::new("etcd").await;
    let program = Versions::default().locate(Program::Etcd).unwrap();
    let options = SetOptions {
        when_scaled: "Delete",
        ..node.options(1)
    };
    let files = node.kubelet.directory().join("etcd");
    node.create(etcd(&options, &files, &program, None).unwrap()).await;
    for count in 1..=3 {
        node.scale(count).await;
        node.wait_ready(count).await;
    }
    let ask = async |pod: &str, what: &str, body: Value| -> Result<Value, String> {
        let address = node.kubelet.address(&node.namespace, pod).ok_or("no address")?;
        let request = client_without_timeout()
            .post(format!("http://{address}:2379/v3/{what}"))
            .json(&body);
        let answer = request.send().await.map_err(|error| error.to_string())?;
        answer
            .error_for_status()
            .map_err(|error| error.to_string())?
            .json()
            .await
            .map_err(|error| error.to_string())
    };
    let members = ask("broker-0", "cluster/member/list", json!({})).await.unwrap();
    let ids: Vec<_> = members["members"]
        .as_array()
        .unwrap()
        .iter()
        .map(|row| row["ID"].clone())
        .collect();
    assert_eq!(ids.len(), 3);
    // "key" and "value", in base64.
    let (key, value) = ("a2V5", "dmFsdWU=");
    ask("broker-1", "kv/put", json!({"key": key, "value": value}))
        .await
        .unwrap();

    // A removed member exits, and exits again each time it restarts on its old data.
    let last = members["members"]
        .as_array()
        .unwrap()
        .iter()
        .find(|row| row["name"] == "broker-2")
        .unwrap();
    // etcd returns 503 ("unhealthy cluster") for the first seconds after a membership change.
    let remove = || ask("broker-0", "cluster/member/remove", json!({"ID": last["ID"]}));
    eventually("the removal", DEADLINE, remove).await;
    eventually("a crash loop", DEADLINE, || async {
        node.container("broker-2").await.restart_count >= 2
    })
    .await;
    node.scale(2).await;
    node.gone("broker-2").await;
    let claims = node.claims();
    eventually("its claim gone", DEADLINE, || async {
        claims.get_opt("data-broker-2").await.unwrap().is_none()
    })
    .await;
    // With a new claim the member rejoins, and has the key that was written.
    node.scale(3).await;
    node.wait_ready(3).await;
    let read = eventually("the value", DEADLINE, || {
        ask("broker-2", "kv/range", json!({"key": key}))
    })
    .await;
    assert_eq!(read["kvs"][0]["value"], value);
}
