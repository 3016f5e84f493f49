//! A real broker with thousands of connected clients leaves, and the operator is killed while it moves them. Prints the
//! outages and the lost messages.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::net::Ipv4Addr;
use std::time::Duration;

use autoscaler_testkit::hosts::new_address;
use autoscaler_testkit::vernemq::Broker;
use autoscaler_testkit::wait::{eventually, eventually_slowly, within};
use serde_json::json;
use tokio::time::{Instant, sleep, timeout};

use super::devices::Devices;
use super::{Brokers, SESSIONS, TIMEOUT};

const CLIENTS: u32 = 3000;
/// The size of each group of clients that the operator cannot move.
const UNMOVABLE: u32 = 3;

#[tokio::test]
#[ignore = "needs VerneMQ: make test-vernemq"]
async fn leave_moves_thousands_of_clients_a_few_at_a_time_although_the_operator_is_killed() {
    let brokers = Brokers::start(3, "noauth").await;
    let tenant_listeners = add_mountpoint(&brokers).await;
    brokers.queue_messages().await;
    let (staying, leaving) = (brokers.address(0), brokers.address(2));
    let groups = ["movable", "unicode", "other-mountpoint"].map(Devices::new);
    let [movable, unicode, tenant] = &groups;
    let id = |number| match number % 10 {
        0 => format!("base64+{number}=="),
        _ => format!("device-{number}"),
    };
    let unicode_id = |number| format!("gerät-{number}");
    let _clients = [
        movable.start(leaving, (0..CLIENTS).map(id)).await,
        unicode.start(leaving, (0..UNMOVABLE).map(unicode_id)).await,
        tenant.start(tenant_listeners[&leaving], (0..UNMOVABLE).map(id)).await,
    ];
    let subscriptions = 3 * SESSIONS + CLIENTS + 2 * UNMOVABLE;
    for ordinal in 0..3 {
        brokers.wait_subscriptions(ordinal, subscriptions).await;
    }
    let _publishers = [
        movable.start_publisher(staying, 100, 10).await,
        unicode.start_publisher(staying, UNMOVABLE, 1).await,
        tenant.start_publisher(tenant_listeners[&staying], UNMOVABLE, 1).await,
    ];

    let env = &brokers.cluster.env;
    // Until the samples fill the metric's range, the operator would raise a Warning that the leave has not caused.
    let namespace = &env.namespace;
    let scraped = format!(r#"count(vernemq_mqtt_publish_received{{namespace="{namespace}"}} offset 30s)"#);
    env.prometheus.wait_for(&scraped, |brokers| brokers >= 3.0).await;
    let spec = json!({
        "minReplicas": 2, "maxReplicas": 3, "intervalSeconds": 5, "metrics": [brokers.publish_rate(100)],
        "behavior": {"scaleDown": {"stabilizationWindowSeconds": 0}}, "membership": {"profileName": "vernemq"},
    });
    env.create(&env.beta("StatefulSet", "broker", spec)).await;
    // Otherwise the clients that cannot be moved would abort the leave.
    brokers.cluster.ignore_gates("clients").await;
    let set_endpoints = |ready: Vec<Ipv4Addr>| {
        tenant.traffic().endpoints = ready.iter().map(|pod| tenant_listeners[pod]).collect();
        unicode.traffic().endpoints.clone_from(&ready);
        movable.traffic().endpoints = ready;
    };
    tokio::select! {
        () = brokers.follow_pods(set_endpoints) => {}
        () = print_status(&brokers, movable) => {}
        () = Box::pin(scale_down(&brokers, &groups)) => {}
    }
}

async fn scale_down(brokers: &Brokers, groups: &[Devices; 3]) {
    let (cluster, env) = (&brokers.cluster, &brokers.cluster.env);
    let movable = &groups[0];
    let operator = env.operator().await;
    eventually_slowly("the drain begins", TIMEOUT, || async {
        cluster.calls("/cluster/leave") > 0
    })
    .await;
    let began = Instant::now();
    println!("the drain begins, at a load average of {}", load_average());
    eventually("a third of the clients were disconnected", TIMEOUT, || async {
        let traffic = movable.traffic();
        traffic.outages.len() + traffic.offline.len() >= CLIENTS as usize / 3
    })
    .await;
    env.crash(operator).await;
    println!("the operator was killed after {:.0?}", began.elapsed());
    let _operator = env.operator().await;

    // These waits do not panic, so that a failed run prints its figures too.
    let drained = timeout(Duration::from_mins(10), cluster.wait_pods(2)).await;
    println!(
        "drain: {:.0?}, at a load average of {}",
        began.elapsed(),
        load_average()
    );
    let ends = groups.each_ref().map(|group| (group, group.traffic().sent));
    let recovered = within(Duration::from_mins(2), || async {
        ends.iter().all(|(group, end)| {
            let traffic = group.traffic();
            traffic.offline.is_empty() && traffic.has_reached_all_since(*end)
        })
    })
    .await;
    for (group, end) in ends {
        print_figures(group, end);
    }
    if drained.is_ok() {
        cluster.wait_left(3).await;
    }
    let warnings = cluster.warnings().await;
    println!("Warning events: {warnings:?}");
    assert!(drained.is_ok(), "the drain has not ended");
    let queued = brokers.fetch_messages(2).await;
    println!(
        "all offline sessions kept, with {queued} of {} queued messages",
        30 * SESSIONS
    );

    assert_eq!(queued, 30 * SESSIONS as usize);
    assert!(recovered.is_ok(), "some clients are offline, or get no messages");
    assert_eq!(groups.each_ref().map(|group| group.traffic().lost_sessions), [0; 3]);
    let traffic = movable.traffic();
    assert!(traffic.most_offline <= 300, "too many clients were offline together");
    let (lost, _) = traffic.losses(0..ends[0].1);
    assert_eq!(lost, 0, "moved clients lost acknowledged messages");
    assert_eq!(warnings, [""; 0]);
}

/// Gives each broker a listener for a second mountpoint. Returns the listeners' addresses by those of the pods.
async fn add_mountpoint(brokers: &Brokers) -> BTreeMap<Ipv4Addr, Ipv4Addr> {
    let listeners: BTreeMap<_, _> = (0..3).map(|it| (brokers.address(it), new_address())).collect();
    for (&pod, listener) in &listeners {
        let start = format!("/api/v1/listener/start?address={listener}&port=1883&--mountpoint=tenant");
        let answer = Broker::at(pod.into()).get(&start).await.unwrap();
        assert_eq!(answer.json["text"], "Done", "{answer:?}");
    }
    listeners
}

/// Prints the outages of a group, and its losses among the messages before `end`.
fn print_figures(group: &Devices, end: u32) {
    let traffic = group.traffic();
    let now = Instant::now();
    let ongoing = traffic.offline.iter().map(|(client, since)| (*client, *since..now));
    let mut clients: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for (client, outage) in traffic.outages.iter().cloned().chain(ongoing) {
        clients.entry(client).or_default().push(outage);
    }
    // A client counts as back only after its last disconnect.
    let until_back = clients.values().map(|it| it[it.len() - 1].end - it[0].start);
    let mut until_back: Vec<_> = until_back.collect();
    until_back.sort_unstable();
    let median = until_back.get(clients.len() / 2).copied().unwrap_or_default();
    let longest = clients.values().flatten().map(|it| it.end - it.start).max();
    let disconnects = clients.values().map(Vec::len).max().unwrap_or_default();
    let (lost, acknowledged) = traffic.losses(0..end);
    println!("{} {} clients were disconnected", clients.len(), group.name);
    println!("  most offline together: {}", traffic.most_offline);
    println!("  still offline: {}", traffic.offline.len());
    println!("  half were back within: {median:.1?}");
    println!("  longest outage: {:.1?}", longest.unwrap_or_default());
    println!("  most disconnects of one client: {disconnects}");
    println!("  acknowledged messages lost: {lost} of {acknowledged}");
    println!("  sessions lost: {}", traffic.lost_sessions);
}

/// Prints each distinct summary and condition when it first appears. Never returns.
async fn print_status(brokers: &Brokers, devices: &Devices) {
    let began = Instant::now();
    let mut seen = BTreeSet::new();
    loop {
        let status = brokers.cluster.env.status("broker").await;
        let conditions = status.conditions.iter();
        let conditions = conditions.map(|it| format!("{}={}/{}: {}", it.type_, it.status, it.reason, it.message));
        for line in conditions.chain(status.summary) {
            if seen.insert(line.clone()) {
                let offline = devices.traffic().offline.len();
                println!("[{} s, {offline} offline] {line}", began.elapsed().as_secs());
            }
        }
        sleep(Duration::from_secs(1)).await;
    }
}

fn load_average() -> String {
    let averages = fs::read_to_string("/proc/loadavg").unwrap();
    averages.split(' ').next().unwrap().to_owned()
}
