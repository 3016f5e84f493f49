//! Another autoscaler has the same target.

use autoscaler_testkit::plane::ControlPlane;
use autoscaler_testkit::wait::{DEADLINE, eventually};
use kube::api::DeleteParams;
use rstest::rstest;
use serde_json::json;

use crate::test_env::{TestEnv, assert_mentions};

const SCALED_OBJECTS: &str = include_str!("../../../cluster/manifests/scaled-objects.yaml");

/// Installs the `ScaledObject` CRD. Call this before starting an operator, which checks for the CRD only every few
/// minutes.
pub(crate) async fn install_keda(plane: &ControlPlane) {
    plane.apply(SCALED_OBJECTS).await.unwrap();
    eventually("scaled objects are served", DEADLINE, || async {
        let listed = plane.kubectl(&["get", "scaledobjects.keda.sh"]).await.unwrap();
        listed.success.then_some(()).ok_or(listed.stderr)
    })
    .await;
}

/// Returns the YAML of a conflicting HPA or `ScaledObject` named `theirs`, which targets the Deployment `web`.
pub(crate) fn rival(env: &TestEnv, kind: &str) -> String {
    let (api_version, more) = match kind {
        "HorizontalPodAutoscaler" => ("autoscaling/v2", "maxReplicas: 10"),
        _ => ("keda.sh/v1alpha1", "triggers: []"),
    };
    format!(
        "apiVersion: {api_version}\nkind: {kind}\nmetadata: {{name: theirs, namespace: {}}}\nspec:\n  {more}\n  \
         scaleTargetRef: {{apiVersion: apps/v1, kind: Deployment, name: web}}\n",
        env.namespace
    )
}

#[rstest]
#[case("HorizontalPodAutoscaler")]
#[case("ScaledObject")]
#[tokio::test]
async fn hpa_or_scaled_object_blocks_scaling_while_it_exists(#[case] kind: &str) {
    let env = TestEnv::new("theirs").await;
    env.set_load(300.0).await;
    env.workload("Deployment", "web", 2).await;
    let rival = rival(&env, kind);
    env.plane.apply(&rival).await.unwrap();
    let mark = env.mark();
    let operator = env.operator().await;
    env.autoscale("web", "Deployment", "web", "").await;

    let summary = env.wait_summary("web", "Ready", "False", "TargetConflict").await;
    assert_mentions(&summary, &["Deployment web", &format!("{kind} theirs")]);
    for condition in ["ScalingActive", "AbleToScale"] {
        env.wait_condition("web", condition, "False", "TargetConflict").await;
    }
    operator.wait_evaluations(3).await;
    assert_eq!(env.scale_writes_since(mark).await, []);

    let delete = ["delete", kind, "theirs", "-n", &env.namespace];
    assert!(env.plane.kubectl(&delete).await.unwrap().success);
    env.wait_wanted("Deployment", "web", 3).await;

    // A conflicting autoscaler that is created later takes precedence too.
    env.plane.apply(&rival).await.unwrap();
    env.wait_condition("web", "Ready", "False", "TargetConflict").await;
    env.set_load(500.0).await;
    operator.wait_evaluations(3).await;
    assert_eq!(env.replicas("Deployment", "web").await, 3);
    assert!(env.plane.kubectl(&delete).await.unwrap().success);
    env.wait_wanted("Deployment", "web", 5).await;
}

/// KEDA before 2.18.2 ignores an annotation, and so goes on scaling.
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r22_scaled_object_that_is_paused_in_both_directions_conflicts_until_its_hpa_is_disabled() {
    let env = TestEnv::new("half-paused").await;
    env.set_load(0.0).await;
    env.workload("Deployment", "web", 2).await;
    for kind in ["ScaledObject", "HorizontalPodAutoscaler"] {
        env.create(&rival(&env, kind)).await;
    }
    env.shell("kubectl annotate scaledobject theirs autoscaling.keda.sh/paused-scale-{in,out}=true")
        .await;
    let metrics = json!([{"prometheus": {"query": env.load()}, "target": {"averageValue": 100}}]);
    let fields = json!({"minReplicas": 0, "cooldown": {"scaleToZeroSeconds": 1}, "metrics": metrics});
    env.create(&env.beta("Deployment", "web", fields)).await;
    let _operator = env.operator().await;
    assert_mentions(
        &env.wait_summary("web", "Ready", "False", "TargetConflict").await,
        &["theirs", "2.18.2"],
    );
    let disabled = json!({"selectPolicy": "Disabled"});
    let patch = json!({"spec": {"behavior": {"scaleUp": disabled, "scaleDown": disabled}}});
    env.shell(&format!("kubectl patch hpa theirs -p '{patch}'")).await;
    env.wait_wanted("Deployment", "web", 0).await;
}

/// Another finalizer delays the deletion of the autoscaler, as `--cascade=foreground` does. The operator must stop
/// scaling at once, because another autoscaler may already have taken over the target.
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn terminating_autoscaler_stops_scaling() {
    let env = TestEnv::new("going").await;
    env.set_load(300.0).await;
    env.workload("Deployment", "web", 1).await;
    let operator = env.operator().await;
    env.autoscale("web", "Deployment", "web", "").await;
    env.wait_wanted("Deployment", "web", 3).await;
    let held_by = |finalizers: &[&str]| json!({"metadata": {"finalizers": finalizers}});
    env.edit("web", held_by(&["example.com/theirs"])).await;
    let now = DeleteParams::default();
    env.autoscalers().delete("web", &now).await.unwrap();
    let mark = env.mark();
    env.set_load(500.0).await;
    operator.wait_evaluations(3).await;
    assert_eq!(env.scale_writes_since(mark).await, []);
    env.edit("web", held_by(&[])).await;
}

#[tokio::test]
async fn only_the_older_of_two_autoscalers_scales_their_common_target() {
    let env = TestEnv::new("two").await;
    env.set_load(300.0).await;
    env.workload("Deployment", "web", 1).await;
    // Create both before the operator starts, so that the result must not depend on which one it lists first.
    env.autoscale("one", "Deployment", "web", "").await;
    env.autoscale("two", "Deployment", "web", "").await;
    let mut names = ["one", "two"];
    let mut ages = Vec::new();
    for name in names {
        let metadata = env.autoscalers().get(name).await.unwrap().metadata;
        ages.push((metadata.creation_timestamp.unwrap().0, metadata.uid.unwrap(), name));
    }
    // If both were created within the same second, the UID breaks the tie.
    ages.sort_unstable();
    for (place, (_, _, name)) in names.iter_mut().zip(ages) {
        *place = name;
    }
    let [older, newer] = names;

    let _operator = env.operator().await;
    let summary = env.wait_summary(newer, "Ready", "False", "TargetConflict").await;
    assert_mentions(&summary, &["Deployment web", &format!("MetricAutoscaler {older}")]);
    env.wait_condition(older, "Ready", "True", "ValidMetricFound").await;
    env.wait_wanted("Deployment", "web", 3).await;
    let by_newer = env.status(newer).await;
    assert_eq!((by_newer.last_scale_time, by_newer.decisions), (None, Vec::new()));

    env.autoscalers().delete(older, &DeleteParams::default()).await.unwrap();
    env.wait_condition(newer, "Ready", "True", "ValidMetricFound").await;
    env.set_load(500.0).await;
    env.wait_wanted("Deployment", "web", 5).await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn dry_run_autoscaler_never_conflicts() {
    let env = TestEnv::new("dry").await;
    env.set_load(300.0).await;
    env.workload("Deployment", "web", 1).await;
    let _operator = env.operator().await;
    let dry = "  mode: DryRun\n";
    env.autoscale("dry", "Deployment", "web", dry).await;
    env.wait_condition("dry", "Ready", "True", "DryRun").await;

    // The dry run is older, but does not block an active autoscaler.
    env.autoscale("acts", "Deployment", "web", "").await;
    env.wait_wanted("Deployment", "web", 3).await;
    env.wait_condition("acts", "Ready", "True", "ValidMetricFound").await;

    // An HPA blocks only the active autoscaler.
    let rival = rival(&env, "HorizontalPodAutoscaler");
    env.plane.apply(&rival).await.unwrap();
    env.wait_condition("acts", "Ready", "False", "TargetConflict").await;
    env.set_load(500.0).await;
    env.wait_status("dry", "the dry run still recommends", |status| {
        (status.desired_replicas == Some(5)).then_some(())
    })
    .await;
    env.wait_condition("dry", "Ready", "True", "DryRun").await;

    // Once the dry run becomes active, it conflicts too.
    env.edit("dry", json!({"spec": {"mode": "Active"}})).await;
    let message = env.wait_summary("dry", "Ready", "False", "TargetConflict").await;
    assert_mentions(&message, &["HorizontalPodAutoscaler theirs"]);
    assert_eq!(env.replicas("Deployment", "web").await, 3);
}

#[tokio::test]
async fn r22_hpa_with_scaling_disabled_only_imposes_its_min_and_max_replicas() {
    let env = TestEnv::new("idle").await;
    env.set_load(300.0).await;
    env.workload("Deployment", "web", 1).await;
    let disabled = "  behavior: {scaleUp: {selectPolicy: Disabled}, scaleDown: {selectPolicy: Disabled}}\n";
    let hpa =
        rival(&env, "HorizontalPodAutoscaler").replace("maxReplicas: 10\n", &format!("maxReplicas: 4\n{disabled}"));
    env.plane.apply(&hpa).await.unwrap();
    let _operator = env.operator().await;
    env.autoscale("web", "Deployment", "web", "").await;
    env.wait_wanted("Deployment", "web", 3).await;
    env.set_load(500.0).await;
    env.wait_wanted("Deployment", "web", 4).await;
    env.wait_summary_mentions("web", &["HorizontalPodAutoscaler theirs", "1", "4"])
        .await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r22_paused_scaled_object_does_not_conflict() {
    let env = TestEnv::new("paused").await;
    env.set_load(300.0).await;
    env.workload("Deployment", "web", 1).await;
    let paused = rival(&env, "ScaledObject").replace(
        "metadata: {name: theirs,",
        "metadata: {name: theirs, annotations: {autoscaling.keda.sh/paused: 'true'},",
    );
    env.plane.apply(&paused).await.unwrap();
    let _operator = env.operator().await;
    env.autoscale("web", "Deployment", "web", "").await;
    env.wait_wanted("Deployment", "web", 3).await;
    env.plane.apply(&rival(&env, "ScaledObject")).await.unwrap();
    env.wait_condition("web", "Ready", "False", "TargetConflict").await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r22_hpa_that_cannot_resolve_its_kind_is_not_a_conflict() {
    let env = TestEnv::new("mixed-case").await;
    env.set_load(300.0).await;
    env.workload("StatefulSet", "web", 1).await;
    env.create(&rival(&env, "HorizontalPodAutoscaler").replace("Deployment", "Statefulset"))
        .await;
    let _operator = env.operator().await;
    env.autoscale("web", "StatefulSet", "web", "").await;
    env.wait_wanted("StatefulSet", "web", 3).await;
}
