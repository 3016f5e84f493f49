//! A load that falls again while the new broker starts (M8).

use std::path::Path;

use autoscaler_testkit::kubelet::sets::{SetOptions, vernemq};
use autoscaler_testkit::vernemq::Broker;
use autoscaler_testkit::wait::eventually;

use crate::membership::crash_case::install_profile;
use crate::membership::member_cluster::{MemberCluster, TIMEOUT};
use crate::shared::operator_binary;

#[tokio::test]
#[ignore = "slow: make test-membership"]
async fn m8_broker_that_is_no_longer_needed_joins_before_it_leaves() {
    // Without --discover, a broker responds but joins only when the test tells it to.
    let set = |options: &SetOptions<'_>, _: &Path| {
        let mut options = options.clone();
        options.ready_after = 300;
        let mut set = vernemq(&options, &operator_binary().with_file_name("vernemq-double"));
        let command = set["spec"]["template"]["spec"]["containers"][0]["command"].as_array_mut();
        command.unwrap().retain(|word| word != "--discover");
        set
    };
    let cluster = Box::pin(MemberCluster::start_with_set("pulse", 1, "Delete", set)).await;
    let env = &cluster.env;
    cluster.grant_permissions().await;
    cluster.set_netsplits(0.0).await;
    install_profile(&cluster, 15).await;
    let _operator = env.operator().await;
    cluster.autoscale_by(&env.namespace, 200.0).await;
    cluster.wait_pods(2).await;

    env.set_load(100.0).await;
    let before = cluster.calls("cluster/show");
    eventually("ten more checks of both brokers", TIMEOUT, || async {
        assert_eq!(env.replicas("StatefulSet", "broker").await, 2);
        cluster.calls("cluster/show") >= before + 20
    })
    .await;
    cluster.wait_summary(&["no longer needs it"]).await;

    let broker = Broker::at(cluster.kubelet.address(&env.namespace, "broker-1").unwrap().into());
    let join = format!("/api/v1/cluster/join?discovery-node={}", cluster.member_name(0));
    assert_eq!(broker.get(&join).await.unwrap().status, 200);
    cluster.wait_left(2).await;
    cluster.wait_members(1).await;
}
