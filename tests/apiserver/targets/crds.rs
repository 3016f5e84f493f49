//! The installed CRD differs from the operator's (R23): it validates nothing, or lacks a field.

use autoscaler_api::{KIND, Status};
use autoscaler_testkit::plane::ControlPlane;
use autoscaler_testkit::wait::eventually;
use kube::api::{Patch, PatchParams};
use serde_json::{Value, json};

use crate::second_plane::SecondPlane;
use crate::shared::{definition_file, install};
use crate::test_env::{DEADLINE, TestEnv, assert_mentions};

/// Applies the released CRD, with `change` applied to the schema of each version.
async fn install_variant(plane: &ControlPlane, change: impl Fn(&mut Value)) {
    let text = std::fs::read_to_string(definition_file()).unwrap();
    let mut definition: Value = serde_saphyr::from_str(&text).unwrap();
    for version in definition["spec"]["versions"].as_array_mut().unwrap() {
        change(&mut version["schema"]["openAPIV3Schema"]["properties"]);
    }
    plane.apply(&definition.to_string()).await.unwrap();
}

/// Returns whether the API server rejects a status with this field in a dry run.
async fn rejects_status(env: &TestEnv, name: &str, field: &str) -> bool {
    let status = json!({"apiVersion": "metricautoscaler.dev/v1beta1", "kind": KIND, "status": {field: "x"}});
    let parameters = PatchParams::apply("somebody").force().dry_run();
    let (api, patch) = (env.autoscalers(), Patch::Apply(status));
    api.patch_status(name, &parameters, &patch).await.is_err()
}

/// Counts the lines of the operator's log that contain `part`.
fn logged(env: &TestEnv, part: &str) -> usize {
    let log = std::fs::read_to_string(env.directory.join("operator.log")).unwrap();
    log.lines().filter(|line| line.contains(part)).count()
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r21_message_of_a_rejected_status_is_logged_once_each_time_that_its_cause_appears() {
    let (plane, _alone) = SecondPlane::exclusive().await;
    let mut env = TestEnv::on(plane, "invalid").await;
    env.expects_invalid_status = true;
    env.set_load(100.0).await;
    env.workload("Deployment", "web", 1).await;
    env.autoscale("web", "Deployment", "web", "").await;
    install_variant(plane, |schema| {
        schema["status"]["properties"]["effectiveMode"]["enum"] = json!(["Active"]);
        schema["status"]["properties"]["targetUID"]["minLength"] = json!(2);
    })
    .await;
    let refused = || rejects_status(&env, "web", "targetUID");
    eventually("the stricter CRD is in force", DEADLINE, refused).await;

    let _operator = env.operator().await;
    for (times, generation) in [(1, 3), (2, 5)] {
        let before = env.invalid_statuses().len();
        env.edit("web", json!({"spec": {"mode": "DryRun"}})).await;
        eventually("three writes are rejected", DEADLINE, || async {
            env.invalid_statuses().len() >= before + 3
        })
        .await;
        env.edit("web", json!({"spec": {"mode": "Active"}})).await;
        env.wait_status("web", "a status is accepted again", |status| {
            (status.observed_generation == Some(generation)).then_some(())
        })
        .await;
        assert_eq!(logged(&env, "effectiveMode: Unsupported value"), times);
    }
    assert_mentions(&env.invalid_statuses()[0], &["effectiveMode"]);
    install(plane).await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r23_autoscaler_with_an_invalid_stored_spec_does_not_affect_other_autoscalers() {
    let (plane, _alone) = SecondPlane::exclusive().await;
    let env = TestEnv::on(plane, "lax").await;
    let anything = json!({"type": "object", "x-kubernetes-preserve-unknown-fields": true});
    install_variant(plane, |schema| schema["spec"] = anything.clone()).await;
    env.set_load(300.0).await;
    env.workload("Deployment", "web", 1).await;
    let good = env.default_spec("");
    let bad = [
        ("crossed", good.replace("minReplicas: 1", "minReplicas: 20")),
        ("worded", good.replace("maxReplicas: 10", "maxReplicas: ten")),
        ("nothing", good.replace("averageValue: 100", "averageValue: 0")),
    ];
    for (name, spec) in &bad {
        let manifest = env.autoscaler_manifest(name, "Deployment", name, &format!("{spec}  mode: Active\n"));
        // Retry, because the API server enforces a new schema only after a short delay.
        eventually(&format!("{name} is accepted"), DEADLINE, || plane.apply(&manifest)).await;
    }
    let unknown_kind = good.replace("prometheus: {query:", "kafka: {topic:");
    for (name, spec) in [("later", &unknown_kind), ("web", &good)] {
        let spec = format!("{spec}  mode: Active\n");
        env.apply_autoscaler(name, "Deployment", name, &spec).await;
    }
    env.workload("Deployment", "later", 1).await;

    let _operator = env.operator().await;
    env.wait_wanted("Deployment", "web", 3).await;
    for (name, field) in [
        ("crossed", "spec.minReplicas: "),
        ("worded", "spec.maxReplicas: "),
        ("nothing", "spec.metrics[0].target.averageValue: "),
    ] {
        let message = env.wait_condition(name, "Ready", "False", "InvalidSpec").await;
        assert!(message.starts_with(field), "{message}");
    }
    let summary = env
        .wait_summary("later", "ScalingActive", "False", "UnknownMetricKind")
        .await;
    assert_mentions(&summary, &["load"]);
    // Fixing the spec is enough for the autoscaler to be evaluated.
    env.edit("crossed", json!({"spec": {"minReplicas": 1}})).await;
    env.wait_condition("crossed", "Ready", "False", "TargetNotFound").await;
    install(plane).await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r21_outdated_crd_loses_only_the_status_fields_that_it_lacks() {
    let (plane, _alone) = SecondPlane::exclusive().await;
    let env = TestEnv::on(plane, "fewer-fields").await;
    env.set_load(300.0).await;
    env.workload("Deployment", "web", 1).await;
    let query = format!("{} or vector(0)", env.load());
    let metric = json!({"prometheus": {"query": query}, "target": {"averageValue": 100}});
    env.create(&env.beta("Deployment", "web", json!({"metrics": [metric]})))
        .await;
    install_variant(plane, |schema| {
        let fields = schema["status"]["properties"].as_object_mut().unwrap();
        fields.remove("queriesWithSeries").unwrap();
        fields.remove("operatorLease").unwrap();
        let of_metric = fields["currentMetrics"]["items"]["properties"].as_object_mut().unwrap();
        of_metric.remove("proposal").unwrap();
    })
    .await;
    let refused = || rejects_status(&env, "web", "queriesWithSeries");
    eventually("the older CRD is in force", DEADLINE, refused).await;
    let _operator = env.operator().await;
    let stored_at = async |replicas: i32| {
        env.set_load(100.0 * f64::from(replicas)).await;
        let has_scaled = |status: &Status| (status.last_replicas == Some(replicas)).then(|| status.clone());
        env.wait_status("web", "the replicas follow the load", has_scaled).await
    };
    for replicas in [3, 2] {
        let status = stored_at(replicas).await;
        assert_eq!(
            (status.queries_with_series, status.current_metrics[0].proposal),
            (None, None)
        );
        assert!(status.effective_mode.is_some() && status.current_metrics[0].value.is_some());
    }
    assert_eq!(logged(&env, "is outdated"), 1);

    install(plane).await;
    eventually("the current CRD is in force", DEADLINE, || async { !refused().await }).await;
    assert!(stored_at(4).await.queries_with_series.is_some());
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn operator_does_not_scale_while_an_outdated_crd_lacks_an_essential_status_field() {
    let (plane, _alone) = SecondPlane::exclusive().await;
    let env = TestEnv::on(plane, "older").await;
    env.set_load(300.0).await;
    env.workload("Deployment", "web", 3).await;
    env.autoscale("web", "Deployment", "web", "").await;
    install_variant(plane, |schema| {
        let fields = schema["status"]["properties"].as_object_mut().unwrap();
        fields.remove("targetUID").unwrap();
    })
    .await;
    let refused = || rejects_status(&env, "web", "targetUID");
    eventually("the older CRD is in force", DEADLINE, refused).await;

    let operator = env.operator().await;
    let message = env.wait_condition("web", "Ready", "False", "OutdatedDefinition").await;
    assert_mentions(&message, &["status.targetUID", "apply"]);
    env.wait_condition("web", "ScalingActive", "False", "OutdatedDefinition")
        .await;
    env.set_load(500.0).await;
    operator.wait_evaluations(3).await;
    assert_eq!(env.replicas("Deployment", "web").await, 3);

    install(plane).await;
    env.wait_condition("web", "Ready", "True", "ValidMetricFound").await;
    env.wait_wanted("Deployment", "web", 5).await;
}
