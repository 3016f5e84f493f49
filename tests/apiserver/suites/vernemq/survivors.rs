//! A leave of a real broker is judged by the broker that remains (M5).

use std::fs;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use autoscaler_api::conditions::reason;
use autoscaler_testkit::metrics_api::{Answer, MetricsApi, PodUsage};
use autoscaler_testkit::wait::eventually_slowly;
use rstest::rstest;
use serde_json::json;

use super::devices::Devices;
use super::{Brokers, Pods, TIMEOUT};
use crate::shared::own_plane;
use crate::test_env::TestEnv;

const CLIENTS: u32 = 1000;
const PER_SECOND: u32 = 200;
/// The time between two samples of metrics-server.
const RESOLUTION: Duration = Duration::from_secs(15);

/// Waits until the first leave has committed or is being aborted, and returns whether it has committed.
async fn commits(brokers: &Brokers) -> bool {
    let cluster = &brokers.cluster;
    eventually_slowly("the leave commits or is aborted", TIMEOUT, || async {
        let is_aborted = !cluster
            .env
            .events("broker", reason::OPERATION_ABORTING)
            .await
            .is_empty();
        let has_committed = cluster.calls("--kill_sessions") > 0;
        (is_aborted || has_committed).then_some(!is_aborted)
    })
    .await
}

#[tokio::test]
#[ignore = "needs VerneMQ: make test-vernemq"]
async fn m5_load_within_the_tolerance_of_one_broker_does_not_abort_the_leave() {
    let brokers = Brokers::start_with(2, "noauth", Pods::WithExampleProbes).await;
    let (cluster, env) = (&brokers.cluster, &brokers.cluster.env);
    let devices = Devices::new("device");
    devices.traffic().endpoints = vec![brokers.address(0)];
    let _clients = devices
        .start(brokers.address(1), (0..300).map(|it| format!("device-{it}")))
        .await;
    let _operator = env.operator().await;
    cluster.autoscale(90.0).await;
    cluster.wait_unready(1).await;
    env.set_load(104.0).await;
    assert!(commits(&brokers).await, "{}", cluster.describe().await);
    cluster.wait_left(2).await;
    assert_eq!(env.replicas("StatefulSet", "broker").await, 1);
    assert_eq!(devices.traffic().outages.len(), 300);
}

/// Returns the milliseconds of CPU time and the resident bytes of a broker's process.
fn usage(member: &str) -> Option<[u64; 2]> {
    fs::read_dir("/proc").ok()?.flatten().find_map(|process| {
        let command = fs::read_to_string(process.path().join("cmdline")).ok()?;
        if !command.split('\0').next()?.ends_with("beam.smp") || !command.contains(member) {
            return None;
        }
        let stat = fs::read_to_string(process.path().join("stat")).ok()?;
        let field = |number: usize| stat.split(' ').nth(number - 1)?.parse::<u64>().ok();
        Some([10 * (field(14)? + field(15)?), 4096 * field(24)?])
    })
}

/// Measures the millicores and the bytes of both brokers, as metrics-server does. Never returns.
async fn measure(brokers: &Brokers, samples: &Mutex<Vec<Vec<[u64; 2]>>>) {
    let read = || (0..2).map_while(|ordinal| usage(&brokers.cluster.member_name(ordinal)));
    loop {
        let before: Vec<_> = read().collect();
        tokio::time::sleep(RESOLUTION).await;
        let rate = |([before, _], [now, bytes]): ([u64; 2], [u64; 2])| {
            [now.saturating_sub(before) / RESOLUTION.as_secs(), bytes]
        };
        samples
            .lock()
            .unwrap()
            .push(before.into_iter().zip(read()).map(rate).collect());
    }
}

/// Both brokers together are at 85 % of the target value before the leave. Twice the messages would cost them only a
/// third more CPU, which is at the edge of the tolerance.
#[rstest]
#[case::cpu("cpu", false)]
#[case::memory("memory", false)]
#[case::tripled_load("cpu", true)]
#[tokio::test]
#[ignore = "needs VerneMQ: make test-vernemq"]
async fn m5_only_more_load_aborts_a_leave_on_cpu_or_memory(#[case] resource: &str, #[case] triples: bool) {
    let plane = &own_plane().await;
    let samples = Arc::new(Mutex::new(Vec::<Vec<[u64; 2]>>::new()));
    let served = samples.clone();
    let pod = |(ordinal, [cpu, memory]): (usize, [u64; 2])| PodUsage {
        name: format!("broker-{ordinal}"),
        containers: vec![["vernemq".to_owned(), format!("{cpu}m"), memory.to_string()]],
        age: Duration::ZERO,
    };
    let latest = move || served.lock().unwrap().last().cloned().unwrap_or_default();
    let answer = move |_: &_| Answer::Usage(latest().into_iter().enumerate().map(pod).collect());
    let _metrics = MetricsApi::start(plane, answer).await.unwrap();

    let brokers = Brokers::start_in(TestEnv::on(plane, "usage").await, 2, "noauth", Pods::WithExampleProbes).await;
    let (cluster, env) = (&brokers.cluster, &brokers.cluster.env);
    let devices = Devices::new("device");
    devices.traffic().endpoints = vec![brokers.address(0)];
    let _clients = devices
        .start(brokers.address(1), (0..CLIENTS).map(|it| format!("device-{it}")))
        .await;
    brokers.wait_subscriptions(0, CLIENTS).await;
    let _publisher = devices.start_publisher(brokers.address(1), CLIENTS, PER_SECOND).await;
    let leave = async {
        // The first sample includes the connects, and each varies by a quarter beside other work.
        let steady = eventually_slowly("four samples of the steady load", TIMEOUT, || async {
            samples.lock().unwrap().get(1..5).map(<[_]>::concat)
        })
        .await;
        let (index, unit) = if resource == "cpu" { (0, "m") } else { (1, "") };
        let mean = steady.iter().map(|broker| broker[index]).sum::<u64>() / 4;
        let target = format!("{}{unit}", mean * 100 / 85);
        let metric = json!({"resource": {"name": resource, "target": {"averageValue": target}}});
        let spec = json!({
            "intervalSeconds": 15, "maxReplicas": 2, "metrics": [metric], "membership": {"profileName": "vernemq"},
        });
        let _operator = env.operator().await;
        env.create(&env.beta("StatefulSet", "broker", spec)).await;
        cluster.wait_unready(1).await;
        if triples {
            devices.traffic().per_second = 3 * PER_SECOND;
        }
        let has_committed = commits(&brokers).await;
        println!(
            "{resource}, target {target}, tripled: {triples}: {:?}",
            samples.lock().unwrap()
        );
        assert_eq!(has_committed, !triples, "{}", cluster.describe().await);
        if has_committed {
            cluster.wait_left(2).await;
        }
    };
    tokio::select! {
        () = measure(&brokers, &samples) => {}
        () = Box::pin(leave) => {}
    }
}
