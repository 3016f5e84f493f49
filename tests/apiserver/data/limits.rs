//! The limits on the requests to a source and on the memory of its responses, with default settings.

use autoscaler_testkit::fault_proxy::Fault;
use autoscaler_testkit::wait::eventually;
use serde_json::{Value, json};

use crate::test_env::{DEADLINE, TestEnv};

/// Creates dry runs with eight queries each, whose metric names begin with `prefix`.
async fn create_dry_runs(env: &TestEnv, prefix: &str, count: u32) {
    for number in 0..count {
        let metric = |index| {
            let query = json!({"query": format!("{prefix}_{number}_{index}"), "series": {"service": "s1"}});
            json!({"name": format!("m{index}"), "prometheus": query, "target": {"averageValue": 10}})
        };
        let name = format!("{prefix}-{number}");
        env.create_workload("Deployment", &name, 1).await;
        let fields = json!({"metrics": (0..8).map(metric).collect::<Value>(), "mode": "DryRun", "intervalSeconds": 10});
        env.create(&env.beta("Deployment", &name, fields)).await;
    }
}

#[tokio::test]
#[ignore = "waits for a timeout: make test-extended"]
async fn r27_status_says_that_a_query_had_to_wait_until_the_source_responds_again() {
    let env = TestEnv::new("waiting").await;
    env.proxy.inject(Fault::Hang);
    create_dry_runs(&env, "slow", 3).await;
    let _operator = env.operator().await;
    let waiting = async || {
        let list = env.autoscalers().list(&kube::api::ListParams::default()).await.unwrap();
        serde_json::to_string(&list.items).unwrap().contains("had to wait")
    };
    eventually("a status reports the wait", DEADLINE, waiting).await;
    env.proxy.clear();
    eventually("no status reports a wait", DEADLINE, async || !waiting().await).await;
}

#[tokio::test]
#[ignore = "parses 300 MiB: make test-extended"]
async fn r46_operator_stays_within_its_memory_limit_beside_large_responses_and_a_neighbor_scales() {
    let env = TestEnv::new("large-responses").await;
    let series = |number| format!(r#"{{"metric":{{"service":"s{number}"}},"value":[1,"30"]}}"#);
    let series = (0..85_000).map(series).collect::<Vec<_>>().join(",");
    let body = format!(r#"{{"status":"success","data":{{"resultType":"vector","result":[{series}]}}}}"#);
    assert!((4_000_000..4 << 20).contains(&body.len()), "{}", body.len());
    let (status, content_type) = (200, "application/json".to_owned());
    env.proxy.inject_for(
        "greedy",
        Fault::Respond {
            status,
            content_type,
            body,
        },
    );
    create_dry_runs(&env, "greedy", 10).await;
    env.set_load(100.0).await;
    env.workload("Deployment", "web", 1).await;
    let metric = json!({"prometheus": {"query": env.load()}, "target": {"averageValue": 100}});
    env.create(&env.beta("Deployment", "web", json!({"metrics": [metric]})))
        .await;
    let operator = env.operator().await;
    let large = || env.proxy.queries().iter().filter(|it| it.contains("greedy")).count();
    eventually("each large response is sent", DEADLINE, async || large() >= 80).await;
    env.set_load(300.0).await;
    env.wait_wanted("Deployment", "web", 3).await;

    let status = std::fs::read_to_string(format!("/proc/{}/status", operator.process.pid())).unwrap();
    let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).unwrap();
    let mebibytes = peak.trim().trim_end_matches(" kB").parse::<u64>().unwrap() / 1024;
    println!("the operator peaked at {mebibytes} MiB");
    assert!(mebibytes < 384, "{mebibytes} MiB");
}
