//! The cycles of the example on real brokers, which scale on their own publish rate while clients are connected.

use autoscaler_testkit::wait::eventually_slowly;
use rstest::rstest;
use serde_json::json;

use super::devices::Devices;
use super::{Brokers, Pods, TIMEOUT};
use crate::membership::cycles::{Cycles, example};
use crate::membership::profiles::shipped;

const DEVICES: u32 = 100;

#[rstest]
#[case::total(false)]
#[case::per_pod(true)]
#[tokio::test]
#[ignore = "needs VerneMQ: make test-vernemq"]
async fn example_keeps_scaling_and_its_clients_keep_their_sessions(#[case] is_per_pod: bool) {
    let brokers = Brokers::start_with(1, "noauth", Pods::LikeTheGuide).await;
    let cluster = &brokers.cluster;
    let name = format!("name: {}\n", cluster.env.namespace);
    cluster
        .env
        .create(&shipped().replacen("name: vernemq\n", &name, 1))
        .await;
    let mut autoscaler = example(cluster);
    if is_per_pod {
        let source = &mut autoscaler["spec"]["metrics"][0]["prometheus"];
        let query = source["query"]
            .as_str()
            .unwrap()
            .replace("sum(", "sum by (namespace, pod) (");
        *source = json!({"query": query, "perPod": {}});
    }
    let devices = Devices::new("device");
    let ids = (0..DEVICES).map(|number| format!("device-{number}"));
    let _clients = devices.start(brokers.address(0), ids).await;
    let _publisher = devices.start_publisher(brokers.address(0), DEVICES, 1).await;
    let cycles = Cycles {
        cluster,
        set_rate: &|rate| devices.traffic().per_second = rate,
        move_wait: 30,
    };
    tokio::select! {
        () = brokers.follow_pods(|ready| devices.traffic().endpoints = ready) => {}
        () = cycles.run(&autoscaler) => {}
    }

    brokers.wait_members(3).await;
    let end = devices.traffic().sent;
    eventually_slowly("every client still has its subscription", TIMEOUT, || async {
        devices.traffic().has_reached_all_since(end)
    })
    .await;
    println!("{:#?}", cluster.env.status("broker").await.decisions);
    let traffic = devices.traffic();
    let (lost, acknowledged) = traffic.losses(0..end);
    let reconnects = traffic.outages.len();
    println!("perPod: {is_per_pod}: {lost} of {acknowledged} acknowledged messages lost; {reconnects} reconnects");
    assert_eq!(traffic.lost_sessions, 0);
}
