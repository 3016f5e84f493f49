//! A leave under the example's readiness probe, which the leaving broker fails, for each kind of metric (M5).

use std::time::Duration;

use autoscaler_testkit::metrics_api::{Answer, Measured, PodUsage, Subject};
use autoscaler_testkit::rights::Right;
use autoscaler_testkit::vernemq::Broker;
use rstest::rstest;
use serde_json::{Value, json};

use crate::membership::crash_case::install_profile;
use crate::membership::member_cluster::MemberCluster;
use crate::membership::probes;
use crate::plugin::as_admin;
use crate::test_env::{TestEnv, assert_contains};

/// Sets the load of the brokers, in Prometheus and in the metrics APIs. With one load, the leaver has no sample.
async fn set_loads(env: &TestEnv, loads: &[u32]) {
    let pods: Vec<_> = ["broker-0", "broker-1"].into_iter().zip(loads.to_vec()).collect();
    if loads.len() == 1 {
        env.exporter.remove("load{pod=\"broker-1\"}");
    }
    for (pod, load) in &pods {
        env.exporter.set(&format!("load{{pod=\"{pod}\"}}"), (*load).into());
    }
    env.serve(move |asked| {
        let usage = pods.iter().map(|(pod, load)| PodUsage {
            name: (*pod).to_owned(),
            containers: vec![["vernemq".to_owned(), load.to_string(), load.to_string()]],
            age: Duration::ZERO,
        });
        let values = pods.iter().map(|(pod, load)| Measured {
            name: (*pod).to_owned(),
            quantity: load.to_string(),
        });
        if matches!(asked.subject, Subject::Usage { .. }) {
            Answer::Usage(usage.collect())
        } else {
            Answer::Values(values.collect())
        }
    });
    let total = f64::from(loads.iter().sum::<u32>());
    env.prometheus
        .wait_for(&env.load(), |seen| (seen - total).abs() < 0.5)
        .await;
}

fn query(aggregation: &str, target: &str) -> Value {
    let query = format!("{aggregation}(load{{namespace='$NS'}})");
    json!({"name": "load", "prometheus": {"query": query}, "target": {target: 100}})
}

fn per_pod() -> Value {
    let mut metric = query("sum by (namespace, pod) ", "averageValue");
    metric["prometheus"]["perPod"] = json!({});
    metric
}

fn resource(name: &str) -> Value {
    json!({"resource": {"name": name, "target": {"averageValue": 100}}})
}

/// The load first moves to the other broker, which then has too much for any load to be assumed for the leaver. If the
/// leaver is scraped, the load returns on it, which shows that its sample counts. Its CPU and memory do not. The pods are younger than the five
/// minutes in which the HPA's rules ignore the CPU usage of an unready pod.
#[rstest]
#[case::total(query("sum", "averageValue"), &[85, 0], &[40, 90])]
#[case::value(query("avg", "value"), &[85, 0], &[40, 90])]
#[case::per_pod(per_pod(), &[85, 0], &[40, 90])]
#[case::pods(json!({"pods": {"metric": {"name": "load"}, "target": {"averageValue": 100}}}), &[85, 0], &[40, 90])]
#[case::cpu(resource("cpu"), &[85, 90], &[130, 90])]
#[case::memory(resource("memory"), &[85, 90], &[130, 90])]
#[case::per_pod_without_the_leaver(per_pod(), &[85], &[130])]
#[case::total_without_the_leaver(query("sum", "averageValue"), &[85], &[130])]
#[tokio::test]
#[ignore = "slow: make test-membership"]
async fn m5_unready_leaver_is_kept_only_for_a_load_that_returns(
    #[case] metric: Value,
    #[case] moved: &[u32],
    #[case] returning: &[u32],
) {
    let env = if metric["prometheus"].is_object() {
        TestEnv::with_profiles("unready").await
    } else {
        let mut env = TestEnv::on_second_plane("unready-api").await;
        env.watches_profiles = true;
        env
    };
    env.wait_for_rights(&[Right::new("metrics.k8s.io", "pods", "list")])
        .await;
    let cluster = MemberCluster::brokers(async { env }, 2, |options| options.probes = probes::example()).await;
    let env = &cluster.env;
    cluster.grant_permissions().await;
    install_profile(&cluster, 15).await;
    cluster.edit_profile(json!({"times": {"gossipSeconds": 30}})).await;
    cluster.set_move_wait(240).await;
    let leaver = Broker::at(cluster.kubelet.address(&env.namespace, "broker-1").unwrap().into());
    leaver.connect("device").await.unwrap();
    set_loads(env, &[20, 20]).await;
    let operator = env.operator().await;
    let spec = json!({"metrics": [metric], "membership": {"profileName": env.namespace}});
    env.create(&env.beta("StatefulSet", "broker", spec).replace("$NS", &env.namespace))
        .await;

    cluster.wait_unready(1).await;
    set_loads(env, moved).await;
    operator.wait_evaluations(5).await;
    assert_contains(&env.status("broker").await.summary.unwrap(), "step move");

    set_loads(env, returning).await;
    cluster
        .wait_result("fully undone: the metrics no longer call for it (metric ")
        .await;
    cluster.wait_members(2).await;
    let aborting = env
        .events("broker", "OperationAborting")
        .await
        .remove(0)
        .message
        .unwrap();
    assert_contains(&aborting, "recommends 2");
    let result = env.status("broker").await.membership.unwrap().last_result.unwrap();
    assert_contains(&result, "recommends 2");
    assert_contains(&as_admin(env, "why broker").await.1, &result);

    leaver.connect("device").await.unwrap();
    cluster.set_move_wait(15).await;
    set_loads(env, &[20, 20]).await;
    // An edit ends the backoff after the abort (M6).
    env.edit("broker", json!({"spec": {"maxReplicas": 9}})).await;
    cluster.wait_left(2).await;
    cluster.wait_members(1).await;
}

#[tokio::test]
#[ignore = "slow: make test-membership"]
async fn m5_summary_does_not_name_a_window_that_restarts_during_a_leave() {
    let env = TestEnv::with_profiles("leaving");
    let cluster = MemberCluster::brokers(env, 2, |options| options.probes = probes::example()).await;
    let env = &cluster.env;
    cluster.grant_permissions().await;
    install_profile(&cluster, 15).await;
    cluster.set_move_wait(240).await;
    let leaver = Broker::at(cluster.kubelet.address(&env.namespace, "broker-1").unwrap().into());
    leaver.connect("device").await.unwrap();
    env.set_load(40.0).await;
    let operator = env.operator().await;
    let spec = json!({"metrics": [query("sum", "averageValue")], "membership": {"profileName": env.namespace}});
    env.create(&env.beta("StatefulSet", "broker", spec).replace("$NS", &env.namespace))
        .await;
    cluster.wait_unready(1).await;

    let window = json!({"spec": {"behavior": {"scaleDown": {"stabilizationWindowSeconds": 600}}}});
    env.crash(operator).await;
    env.edit("broker", window).await;
    let _operator = env.operator().await;
    let summary = env
        .wait_summary("broker", "ScalingLimited", "True", "HistoryUncertain")
        .await;
    assert!(summary.starts_with("a member is leaving: metric load"), "{summary}");
    assert_contains(&summary, "step move");
}
