//! Another autoscaler on the same target.

use std::time::Duration;

use autoscaler_testkit::plane::ControlPlane;
use autoscaler_testkit::wait::eventually;
use kube::api::DeleteParams;
use rstest::rstest;
use serde_json::json;

use crate::test_env::{TestEnv, assert_contains};

const SCALED_OBJECTS: &str = include_str!("../../cluster/manifests/scaled-objects.yaml");

/// As much of KEDA as concerns us. It must be there before an operator starts: that looks for it every few minutes only.
pub(crate) async fn install_keda(plane: &ControlPlane) {
    plane.apply(SCALED_OBJECTS).await.unwrap();
    eventually("scaled objects are served", Duration::from_secs(30), || async {
        let listed = plane.kubectl(&["get", "scaledobjects.keda.sh"]).await.unwrap();
        listed.success.then_some(()).ok_or(listed.stderr)
    })
    .await;
}

/// An autoscaler of theirs on the Deployment `web`.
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
#[case("HorizontalPodAutoscaler", "HorizontalPodAutoscaler theirs")]
#[case("ScaledObject", "KEDA ScaledObject theirs")]
#[tokio::test]
async fn an_autoscaler_of_theirs_wins_as_long_as_it_is_there(#[case] kind: &str, #[case] named: &str) {
    let env = TestEnv::new("theirs").await;
    install_keda(env.plane).await;
    env.set_load(300.0).await;
    env.workload("Deployment", "web", 2).await;
    let rival = rival(&env, kind);
    env.plane.apply(&rival).await.unwrap();
    let mark = env.mark();
    let operator = env.operator().await;
    env.autoscale("web", "Deployment", "web", "").await;

    let message = env.wait_condition("web", "Ready", "False", "TargetConflict").await;
    assert_eq!(
        message,
        format!(
            "Deployment web is scaled by {named}: this MetricAutoscaler writes nothing until one of the two autoscalers is deleted"
        )
    );
    for condition in ["ScalingActive", "AbleToScale"] {
        env.wait_condition("web", condition, "False", "TargetConflict").await;
    }
    operator.wait_evaluations(3).await;
    assert_eq!(env.scale_writes_since(mark).await, []);

    let delete = ["delete", kind, "theirs", "-n", &env.namespace];
    assert!(env.plane.kubectl(&delete).await.unwrap().success);
    env.wait_wanted("Deployment", "web", 3).await;

    // One that comes later wins as well.
    env.plane.apply(&rival).await.unwrap();
    env.wait_condition("web", "Ready", "False", "TargetConflict").await;
    env.set_load(500.0).await;
    operator.wait_evaluations(3).await;
    assert_eq!(env.replicas("Deployment", "web").await, 3);
    assert!(env.plane.kubectl(&delete).await.unwrap().success);
    env.wait_wanted("Deployment", "web", 5).await;
}

/// A finalizer of somebody else holds it, as `--cascade=foreground` does. Whoever shares its target has taken over.
#[tokio::test]
async fn one_that_is_being_deleted_writes_nothing_more() {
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
async fn of_two_of_ours_the_older_one_acts_and_the_other_takes_over() {
    let env = TestEnv::new("two").await;
    env.set_load(300.0).await;
    env.workload("Deployment", "web", 1).await;
    // Both are there before an operator is: whichever it lists first must wait for the other.
    env.autoscale("one", "Deployment", "web", "").await;
    env.autoscale("two", "Deployment", "web", "").await;
    let mut names = ["one", "two"];
    let mut ages = Vec::new();
    for name in names {
        let metadata = env.autoscalers().get(name).await.unwrap().metadata;
        ages.push((metadata.creation_timestamp.unwrap().0, metadata.uid.unwrap(), name));
    }
    // Both may have been created within one second: then the UID decides.
    ages.sort_unstable();
    for (place, (_, _, name)) in names.iter_mut().zip(ages) {
        *place = name;
    }
    let [older, newer] = names;

    let _operator = env.operator().await;
    let message = env.wait_condition(newer, "Ready", "False", "TargetConflict").await;
    assert_eq!(
        message,
        format!(
            "Deployment web is scaled by MetricAutoscaler {older}, which is older: this MetricAutoscaler writes nothing until one of the two autoscalers is deleted"
        )
    );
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
async fn a_dry_run_conflicts_with_nobody() {
    let env = TestEnv::new("dry").await;
    env.set_load(300.0).await;
    env.workload("Deployment", "web", 1).await;
    let _operator = env.operator().await;
    let dry = "  mode: DryRun\n";
    env.autoscale("dry", "Deployment", "web", dry).await;
    env.wait_condition("dry", "Ready", "True", "DryRun").await;

    // It is older, and does not stand in the way of one that acts.
    env.autoscale("acts", "Deployment", "web", "").await;
    env.wait_wanted("Deployment", "web", 3).await;
    env.wait_condition("acts", "Ready", "True", "ValidMetricFound").await;

    // An HPA stands in the way of that one alone.
    let rival = rival(&env, "HorizontalPodAutoscaler");
    env.plane.apply(&rival).await.unwrap();
    env.wait_condition("acts", "Ready", "False", "TargetConflict").await;
    env.set_load(500.0).await;
    env.wait_status("dry", "it still decides", |status| {
        (status.desired_replicas == Some(5)).then_some(())
    })
    .await;
    env.wait_condition("dry", "Ready", "True", "DryRun").await;

    // Once it is to act, it conflicts like any other.
    env.edit("dry", json!({"spec": {"mode": "Active"}})).await;
    let message = env.wait_condition("dry", "Ready", "False", "TargetConflict").await;
    assert_contains(&message, "HorizontalPodAutoscaler theirs");
    assert_eq!(env.replicas("Deployment", "web").await, 3);
}

#[tokio::test]
async fn r22_an_hpa_that_may_scale_in_neither_direction_only_sets_bounds() {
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
    let keeps = "HorizontalPodAutoscaler theirs keeps the replicas between 1 and 4";
    env.wait_status("web", "it names whose bounds they are", |status| {
        status.summary.as_ref()?.contains(keeps).then_some(())
    })
    .await;
}

#[tokio::test]
async fn r22_a_scaled_object_that_is_paused_where_it_is_does_not_conflict() {
    let env = TestEnv::new("paused").await;
    install_keda(env.plane).await;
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
