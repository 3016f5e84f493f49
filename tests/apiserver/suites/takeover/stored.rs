//! Objects that the previous release has stored open whole in this version, and again after a rollback.

use std::fs;
use std::path::{Path, PathBuf};

use autoscaler_api::Autoscaler;
use autoscaler_testkit::wait::eventually;
use rstest::rstest;
use serde_json::{Value, json};

use crate::data::suppliers::turn_unready;
use crate::membership::crash_case::CrashCase;
use crate::membership::member_cluster::{MemberCluster, TIMEOUT};
use crate::membership::point::HARD;
use crate::shared::{definition_file, own_plane};
use crate::test_env::{DEADLINE, Operator, TestEnv};

/// Applies a CRD, and waits until the API server enforces it. Only this version's schema has `withdrawn`.
async fn switch_crd(env: &TestEnv, file: &Path) {
    env.plane.apply_file(file).await.unwrap();
    let is_current = fs::read_to_string(file).unwrap().contains(" withdrawn:");
    eventually("the CRD is in force", DEADLINE, || async {
        env.typed("explain mas.status.membership.withdrawn", "").await.is_ok() == is_current
    })
    .await;
}

/// Applies the autoscalers of every example in `source`, without their targets. Returns how many there are.
async fn apply_examples(env: &TestEnv, source: &Path, version: &str) -> usize {
    let files = fs::read_dir(source.join("examples")).unwrap();
    let texts = files.filter_map(|it| fs::read_to_string(it.unwrap().path().join("autoscaler.yaml")).ok());
    let objects: Vec<Value> = texts.flat_map(|it| serde_saphyr::from_multiple(&it).unwrap()).collect();
    for (number, mut object) in objects.iter().cloned().enumerate() {
        object["apiVersion"] = json!(format!("metricautoscaler.dev/{version}"));
        object["metadata"] = json!({"name": format!("example-{number}")});
        object["spec"]["scaleTargetRef"]["name"] = json!(format!("example-{number}"));
        // The previous `v1alpha1` requires names.
        let metrics = object["spec"].get_mut("metrics").and_then(Value::as_array_mut);
        for (number, metric) in metrics.into_iter().flatten().enumerate() {
            metric["name"] = json!(format!("metric-{number}"));
        }
        // It also lacks scaling to zero, and the HPA's metrics.
        let is_newer = object["spec"]["minReplicas"] == 0 || !object["spec"]["metrics"][0]["prometheus"].is_object();
        if is_newer {
            object["apiVersion"] = json!("metricautoscaler.dev/v1beta1");
        }
        env.typed("apply --server-side -f -", &object.to_string())
            .await
            .unwrap();
    }
    objects.len()
}

/// Lets a cooldown keep `cooling` at 4 replicas, and unready pods keep `web` at 4, while the load needs 1.
async fn hold_two_targets(env: &TestEnv, version: &str) {
    let query = format!("sum(jobs{{namespace=\"{}\"}})", env.namespace);
    let set_jobs_of_each_pod = |jobs| {
        for pod in 0..4 {
            env.exporter.set(&format!("jobs{{exported_pod=\"web-{pod}\"}}"), jobs);
        }
    };
    set_jobs_of_each_pod(100.0);
    for (name, cooldown) in [("cooling", 3_600), ("web", 0)] {
        let metric = json!({"name": "jobs", "prometheus": {"query": query}, "target": {"averageValue": 100}});
        let fields = json!({"metrics": [metric], "cooldown": {"scaleDownSeconds": cooldown}});
        env.workload("StatefulSet", name, 1).await;
        let manifest = env.beta("StatefulSet", name, fields).replace("v1beta1", version);
        env.typed("apply -f -", &manifest).await.unwrap();
        env.wait_replicas("StatefulSet", name, 4).await;
    }
    env.wait_status("web", "all pods are Ready", |it| {
        (it.current_replicas == Some(4) && it.not_ready_since.is_none()).then_some(())
    })
    .await;
    turn_unready(env, 3).await;
    env.wait_summary_mentions("web", &["1 of 4"]).await;
    set_jobs_of_each_pod(25.0);
    env.wait_condition("cooling", "ScalingLimited", "True", "CoolingDown")
        .await;
    env.wait_summary_mentions("web", &["4 replicas stay"]).await;
}

/// Returns the spec and the status of every autoscaler, which must be the same in both API versions.
async fn stored(env: &TestEnv) -> Vec<Value> {
    let list = async |version: &str| -> Vec<Value> {
        let command = format!("get metricautoscalers.{version}.metricautoscaler.dev -o json");
        let list: Value = serde_json::from_str(&env.typed(&command, "").await.unwrap()).unwrap();
        let whole = |it: &Value| json!({"metadata": {"name": it["metadata"]["name"]}, "spec": it["spec"], "status": it["status"]});
        list["items"].as_array().unwrap().iter().map(whole).collect()
    };
    let objects = list("v1beta1").await;
    assert_eq!(list("v1alpha1").await, objects);
    objects
}

/// Starts an operator, asserts that it continues the cooldown, the lock and the leave, and stops it.
async fn assert_continues(case: &CrashCase, name: &str, before: &[Value]) -> Vec<Value> {
    let env = &case.cluster.env;
    let operator = case.operator_that_leads(name).await;
    operator.wait_evaluations(40).await;
    env.wait_condition("cooling", "ScalingLimited", "True", "CoolingDown")
        .await;
    env.wait_summary_mentions("web", &["4 replicas stay"]).await;
    stop(operator).await;
    let after = stored(env).await;
    for (before, after) in before.iter().zip(&after) {
        assert_eq!(after["spec"], before["spec"]);
        for field in [
            "/lastReplicas",
            "/lastScaleTime",
            "/decisions",
            "/targetUID",
            "/operation/id",
            "/conditions/0/reason",
        ] {
            let [before, after] = [before, after].map(|it| it["status"].pointer(field));
            assert_eq!(after, before, "{field} under {name}");
        }
    }
    for held in ["cooling", "web"] {
        assert_eq!(env.replicas("StatefulSet", held).await, 4, "{held} under {name}");
    }
    after
}

async fn stop(operator: Operator) {
    operator.process.terminate(TIMEOUT).await.unwrap();
}

#[rstest]
#[tokio::test]
#[ignore = "needs the previous release: make test-takeover"]
async fn examples_cooldown_lock_and_leave_survive_an_upgrade_and_a_rollback(
    #[values("v1alpha1", "v1beta1")] version: &str,
) {
    let previous = PathBuf::from(std::env::var_os("PREVIOUS_OPERATOR").expect("run make test-takeover"));
    let source = previous.ancestors().find(|it| it.join("crds").exists()).unwrap();
    let previous_crd = source.join("crds/metricautoscaler.dev_metricautoscalers.yaml");
    let mut env = TestEnv::on(&own_plane().await, &format!("stored-{version}")).await;
    env.watches_profiles = true;
    switch_crd(&env, &previous_crd).await;
    let current = std::mem::replace(&mut env.program, previous.clone());
    let cluster = MemberCluster::brokers(async { env }, 3, |options| options.when_scaled = "Delete").await;
    cluster.grant_permissions().await;
    let mut case = CrashCase::from_cluster(cluster, 3, 15).await;

    let examples = apply_examples(&case.cluster.env, source, version).await;
    let operator = case.start_committed_leave(2).await;
    hold_two_targets(&case.cluster.env, version).await;
    stop(operator).await;
    let original = stored(&case.cluster.env).await;
    assert!(examples > 10 && original.len() == examples + 3);
    for field in ["operation", "history", "readinessLoss"] {
        assert!(original.iter().any(|it| it["status"].get(field).is_some()), "{field}");
    }
    for object in &original {
        let typed: Autoscaler = serde_json::from_value(object.clone()).unwrap();
        assert_eq!(json!(typed.status), object["status"]);
    }

    // Helm does not upgrade CRDs.
    case.cluster.env.program = current;
    let under_previous_crd = assert_continues(&case, "before-the-crd", &original).await;
    switch_crd(&case.cluster.env, &definition_file()).await;
    assert_eq!(stored(&case.cluster.env).await, under_previous_crd);
    let upgraded = assert_continues(&case, "upgraded", &original).await;

    case.cluster.env.program = previous;
    let rolled_back = assert_continues(&case, "rolled-back", &upgraded).await;
    switch_crd(&case.cluster.env, &previous_crd).await;
    assert_eq!(stored(&case.cluster.env).await, rolled_back);
    assert_continues(&case, "with-its-own-crd", &original).await;

    let _operator = case.operator_that_leads("last").await;
    case.unblock_leave(2).await;
    case.cluster.wait_left(3).await;
    case.assert_ends_intact(2).await;
    assert_eq!(case.times(HARD), 1, "{:#?}", case.trace());
}
