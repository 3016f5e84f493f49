//! Tests `kubectl mas replay` against a real Prometheus. The tests backfill the series of cAdvisor and
//! kube-state-metrics. `tests/cluster/metrics.rs` covers the real exporters.

use std::time::Duration;

use autoscaler_testkit::prometheus::{Prometheus, PrometheusOptions};
use autoscaler_testkit::wait::eventually;
use serde_json::{Value, json};

use super::{autoscaler, replayed, replica_counts, viewer};
use crate::test_env::{DEADLINE, TestEnv, assert_contains};

const STEP: Duration = Duration::from_secs(15);
const HOUR: Duration = Duration::from_hours(1);

#[tokio::test]
async fn read_only_user_can_replay_recorded_scaling_without_changing_the_cluster() {
    let env = TestEnv::with_prometheus("replay", PrometheusOptions::default()).await;
    env.set_load(100.0).await;
    env.workload("Deployment", "web", 1).await;
    env.autoscale("web", "Deployment", "web", "").await;
    let operator = env.operator().await;
    env.prometheus.add_target("operator", operator.address, &[]).unwrap();
    for replicas in [1, 4, 7, 2] {
        env.set_load(100.0 * f64::from(replicas)).await;
        let lasting = format!(
            "min_over_time(metric_autoscaler_current_replicas[3s]) == max_over_time(metric_autoscaler_current_replicas[3s]) == {replicas}"
        );
        env.prometheus.wait_for(&lasting, |_| true).await;
    }
    let viewer = viewer(&env).await;
    let command = format!(
        "replay web --since 10m --set maxReplicas=5 -o json --prometheus {}",
        env.prometheus.url()
    );
    eventually("the replay has every recorded change", DEADLINE, || async {
        let (_, output, errors) = viewer(&command).await;
        let outcome: Value = serde_json::from_str(&output).map_err(|_| errors)?;
        let all = ["recorded", "present", "changed"].map(|run| replica_counts(&outcome[run]));
        (all == [[1, 4, 7, 2], [1, 4, 7, 2], [1, 4, 5, 2]])
            .then_some(())
            .ok_or(output)
    })
    .await;
    assert_eq!(env.replicas("Deployment", "web").await, 2);
}

/// Starts a Prometheus with `length` of history for two pods of `web` and one of `web-admin`. Each pod requests one
/// core, half of it for a sidecar. CPU usage triples after half an hour.
async fn prometheus_with_history(length: Duration) -> Prometheus {
    let constant = |options: PrometheusOptions, series: String, value: f64| {
        options.with_history(
            series.replace('{', "{namespace=\"shop\",").replace('\'', "\""),
            length,
            STEP,
            move |_| value,
        )
    };
    let mut options = PrometheusOptions::default();
    for (owner, pod) in [("web", "web-1-a"), ("web", "web-1-b"), ("web-admin", "web-admin-1-a")] {
        for (series, value) in [
            (
                format!("kube_pod_owner{{pod='{pod}',owner_kind='ReplicaSet',owner_name='{owner}-1'}}"),
                1.0,
            ),
            (
                format!("kube_replicaset_owner{{replicaset='{owner}-1',owner_kind='Deployment',owner_name='{owner}'}}"),
                1.0,
            ),
            (
                format!("kube_pod_container_resource_requests{{pod='{pod}',container='app',resource='cpu'}}"),
                0.5,
            ),
            (
                format!("kube_pod_init_container_resource_requests{{pod='{pod}',container='proxy',resource='cpu'}}"),
                0.5,
            ),
            (
                format!("kube_pod_init_container_resource_requests{{pod='{pod}',container='setup',resource='cpu'}}"),
                9.0,
            ),
            (
                format!("kube_pod_init_container_info{{pod='{pod}',container='proxy',restart_policy='Always'}}"),
                1.0,
            ),
            (format!("sessions{{instance='{pod}'}}"), 30.0),
        ] {
            options = constant(options, series, value);
        }
        for container in ["app", ""] {
            let series =
                format!(r#"container_cpu_usage_seconds_total{{namespace="shop",pod="{pod}",container="{container}"}}"#);
            let used = |age: Duration| 0.48 * age.as_secs_f64() + 0.96 * age.saturating_sub(HOUR / 2).as_secs_f64();
            options = options.with_history(series, length, STEP, used);
        }
    }
    Prometheus::start(options).await.unwrap()
}

#[tokio::test]
async fn replay_reads_each_kind_of_metric_only_from_the_targets_own_pods() {
    let prometheus = prometheus_with_history(HOUR).await;
    let replay = async |manifest: Value, flags: &[&str]| {
        replica_counts(&replayed(&prometheus, &manifest, flags).await.unwrap()["present"])
    };
    let target = json!({"kind": "Deployment", "name": "web"});
    let spec = json!({"scaleTargetRef": target, "maxReplicas": 9, "targetCPUUtilizationPercentage": 50});
    let hpa = json!({"apiVersion": "autoscaling/v1", "kind": "HorizontalPodAutoscaler", "metadata": {"name": "web"}, "spec": spec});
    // The backfilled samples are evenly spaced, so the replay smooths the step.
    let ends = |counts: Vec<u64>| [counts[0], counts[counts.len() - 1]];
    assert_eq!(ends(replay(hpa, &["--since=50m"]).await), [2, 6]);
    let trigger =
        json!({"type": "cpu", "metricType": "Utilization", "metadata": {"value": "100", "containerName": "app"}});
    let keda = json!({"kind": "ScaledObject", "metadata": {"name": "web"}, "spec": {"scaleTargetRef": target, "triggers": [trigger]}});
    assert_eq!(ends(replay(keda, &["--since=50m"]).await), [2, 6]);
    for (prometheus, expected) in [
        (
            json!({"query": "sessions # a comment", "perPod": {"podLabel": "instance"}}),
            6,
        ),
        (
            json!({"query": "sessions", "series": {"instance": "web-1-a", "absent": ""}}),
            3,
        ),
    ] {
        let metrics = json!([{"prometheus": prometheus, "target": {"averageValue": 10}}]);
        assert_eq!(replay(autoscaler(&metrics), &["--since=50m"]).await, [expected]);
    }
    let of_adapter =
        json!([{"name": "open", "pods": {"metric": {"name": "sessions"}, "target": {"averageValue": 10}}}]);
    assert_eq!(
        replay(
            autoscaler(&of_adapter),
            &["--since=50m", "--query", "open=sum(sessions)"]
        )
        .await,
        [9]
    );
}

#[tokio::test]
async fn r35_replay_applies_the_recorded_cap_and_says_that_it_ignores_busy_pods() {
    let options = PrometheusOptions::default()
        .with_history("load", HOUR, STEP, |_| 90.0)
        .with_history("partitions", HOUR, STEP, |age| if age < HOUR / 2 { 6.0 } else { 3.5 });
    let prometheus = Prometheus::start(options).await.unwrap();
    let mut manifest = autoscaler(&json!([{"prometheus": {"query": "load"}, "target": {"averageValue": 10}}]));
    manifest["spec"]["maxReplicasFrom"] = json!({"query": "partitions"});
    manifest["spec"]["busyPods"] = json!({"query": "jobs", "maxWaitSeconds": 60});
    let flags = ["--since=45m", "--set=maxReplicasFrom.query=partitions > 100"];
    let outcome = replayed(&prometheus, &manifest, &flags).await.unwrap();
    assert!(replica_counts(&outcome["present"]).ends_with(&[6, 3]));
    assert_eq!(replica_counts(&outcome["changed"]), [9]);
    assert_contains(&outcome.to_string(), "busy pods");
}

#[tokio::test]
async fn r39_replay_sizes_a_queue_from_the_recorded_backlog_and_says_so() {
    let options = PrometheusOptions::default()
        .with_history("waiting", HOUR, STEP, |age| if age < HOUR / 2 { 0.0 } else { 600.0 })
        .with_history("running", HOUR, STEP, |_| 2.0);
    let prometheus = Prometheus::start(options).await.unwrap();
    let mut manifest = autoscaler(&json!([]));
    manifest["spec"]["queue"] =
        json!({"waiting": "waiting", "running": "running", "completed": "none", "jobSeconds": 0.4});
    let flags = ["--since=45m", "--set=queue.jobSeconds=0.8"];
    let outcome = replayed(&prometheus, &manifest, &flags).await.unwrap();
    assert_eq!(replica_counts(&outcome["present"]), [2, 6]);
    assert_eq!(replica_counts(&outcome["changed"]).last(), Some(&10));
    assert_contains(&outcome.to_string(), "backlog does not react to other settings");

    manifest["spec"]["queue"]["waiting"] = json!("mistyped");
    assert_contains(
        &replayed(&prometheus, &manifest, &flags).await.unwrap_err(),
        "queue.waiting",
    );
}

#[tokio::test]
async fn suggested_command_patches_an_hpa_whose_manifest_has_no_metrics() {
    let (env, prometheus) = (
        TestEnv::new("replay-patch").await,
        prometheus_with_history(3 * HOUR).await,
    );
    let target = json!({"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"});
    let spec = json!({"scaleTargetRef": target, "minReplicas": 8, "maxReplicas": 9});
    let hpa = json!({"apiVersion": "autoscaling/v2", "kind": "HorizontalPodAutoscaler", "metadata": {"name": "web"}, "spec": spec});
    env.typed("create -f -", &hpa.to_string()).await.unwrap();
    let target = "--set=metrics[0].resource.target.averageUtilization=90";
    let outcome = replayed(&prometheus, &hpa, &["--since=2h", "--suggest", target]).await;
    let suggestion = outcome.unwrap()["search"]["suggestions"][0].take();
    let command = suggestion["command"].as_str().unwrap().replace('\'', "");
    let command = command.replace("kubectl ", "").replace(" -n shop", "");
    let patched = env.typed(&format!("{command} -o json"), "").await.unwrap();
    let spec = &serde_json::from_str::<Value>(&patched).unwrap()["spec"];
    assert!(spec["minReplicas"].as_u64().unwrap() < 8, "{spec}");
    assert_eq!(spec["metrics"][0]["resource"]["target"]["averageUtilization"], 90);

    // Without `--force`, a status write of the HPA controller can cause a conflict.
    env.typed("replace --force -f -", &hpa.to_string()).await.unwrap();
    let yaml = suggestion["yaml"].as_str().unwrap();
    let merged = env
        .typed("patch hpa web --type=merge --patch-file=/dev/stdin -o json", yaml)
        .await;
    assert_eq!(serde_json::from_str::<Value>(&merged.unwrap()).unwrap()["spec"], *spec);
}

#[tokio::test]
async fn series_of_a_crashed_container_soon_gives_way_to_that_of_its_replacement() {
    let series = |id: &str| {
        format!(
            r#"container_memory_working_set_bytes{{namespace="shop",pod="web-5d8f7-bcdfg",container="app",id="{id}"}}"#
        )
    };
    let options = PrometheusOptions::default()
        .with_history_until(series("old"), (HOUR, 12 * STEP), STEP, |_| 50.0)
        .with_history(series("new"), 12 * STEP, STEP, |_| 20.0);
    let prometheus = Prometheus::start(options).await.unwrap();
    let until = format!("--until={}", jiff::Timestamp::now());
    let mut manifest = autoscaler(&json!([{"resource": {"name": "memory", "target": {"averageValue": 10}}}]));
    manifest["spec"]["behavior"] = json!({"scaleDown": {"stabilizationWindowSeconds": 0}});
    let outcome = replayed(&prometheus, &manifest, &["--since=30m", &until])
        .await
        .unwrap();
    assert_eq!(replica_counts(&outcome["present"]), [5, 2]);
}

#[tokio::test]
async fn replay_error_for_missing_series_names_the_exporter_that_provides_them() {
    let prometheus = prometheus_with_history(HOUR).await;
    let memory = json!({"resource": {"name": "memory", "target": {"averageValue": "1Gi"}}});
    let query = |query: &str, target: &str| json!({"prometheus": {"query": query}, "target": {target: 1}});
    for (metric, flag, expected) in [
        (
            memory.clone(),
            "--suggest",
            "container_memory_working_set_bytes of the target's pods. cAdvisor",
        ),
        (
            memory,
            "--label=cluster=other",
            "neither from kube-state-metrics nor from cAdvisor",
        ),
        (
            query("avg(sessions)", "value"),
            "--suggest",
            "kube_deployment_spec_replicas{namespace=\"shop\", deployment=\"web\"} from kube-state-metrics",
        ),
        (query("sessions", "averageValue"), "--suggest", "several series"),
        (query("sum(sesions)", "averageValue"), "--suggest", "no value"),
        (
            query("sum(sessions", "averageValue"),
            "--suggest",
            "unclosed left parenthesis",
        ),
        (
            json!({"external": {"metric": {"name": "jobs"}, "target": {"value": 1}}}),
            "--suggest",
            "--query 'jobs=sum(...)'",
        ),
    ] {
        let errors = replayed(&prometheus, &autoscaler(&json!([metric])), &["--since=50m", flag])
            .await
            .unwrap_err();
        assert_contains(&errors, expected);
    }
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn replay_queries_a_long_period_in_chunks_and_counts_the_minutes_without_data() {
    let (day, load) = (Duration::from_hours(24), |_| 30.0);
    let options = PrometheusOptions::default()
        .with_arg("--query.max-samples=5000")
        .with_history_until("load{life=\"first\"}", (14 * day, 7 * day), 4 * STEP, load)
        .with_history("load{life=\"second\"}", 6 * day, 4 * STEP, load);
    let prometheus = Prometheus::start(options).await.unwrap();
    let metrics = json!([{"prometheus": {"query": "load"}, "target": {"averageValue": 10}}]);
    let outcome = replayed(&prometheus, &autoscaler(&metrics), &["--since=3w"])
        .await
        .unwrap();
    let figure = |name: &str| outcome["present"][name].as_f64().unwrap();
    // Prometheus returns the last sample for five more minutes.
    assert!(
        (figure("minutesWithoutData") - (24.0 * 60.0 - 5.0)).abs() < 1.0,
        "{outcome}"
    );
    assert!((figure("podHours") - 3.0 * 14.0 * 24.0).abs() < 1.0, "{outcome}");
    assert_contains(&outcome["missing"].to_string(), "no load before");
}
