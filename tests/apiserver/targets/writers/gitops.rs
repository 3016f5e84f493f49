//! GitOps tools that own `spec.replicas` by server-side apply.

use std::fs;

use acceptance::docs::{marked, spec_of};
use rstest::rstest;
use serde_json::{Value, json};

use crate::plugin::as_admin;
use crate::process::history::restart::later;
use crate::test_env::{TestEnv, assert_mentions};

/// Returns the manifest of the Deployment `web`. `replicas` is its `replicas` line, which may be empty.
fn manifest(env: &TestEnv, replicas: &str) -> String {
    format!(
        "apiVersion: apps/v1\nkind: Deployment\nmetadata: {{name: web, namespace: {}}}\nspec:\n{replicas}  selector: \
         {{matchLabels: {{app: web}}}}\n  template:\n    metadata: {{labels: {{app: web}}}}\n    spec: {{containers: \
         [{{name: main, image: none}}]}}\n",
        env.namespace
    )
}

async fn apply_as_argocd(env: &TestEnv, manifest: &str) {
    let arguments = ["apply", "--server-side", "--field-manager=argocd", "-f", "-"];
    let applied = env.plane.kubectl_with_input(&arguments, manifest).await.unwrap();
    assert!(applied.success, "{applied:?}");
}

const REMEDY: [&str; 4] = ["argocd", "do not just remove", "one replica", "gitops.md"];

#[tokio::test]
async fn r22_applied_count_is_scaled_down_after_the_summary_has_named_the_tool() {
    let env = TestEnv::new("applied").await;
    env.set_load(400.0).await;
    apply_as_argocd(&env, &manifest(&env, "  replicas: 4\n")).await;
    let operator = env.operator().await;
    env.autoscale("web", "Deployment", "web", "  mode: DryRun\n").await;
    assert_mentions(&env.wait_summary("web", "Ready", "True", "DryRun").await, &REMEDY);
    env.edit("web", json!({"spec": {"mode": "Active"}})).await;
    let summary = env.wait_summary("web", "Ready", "True", "ValidMetricFound").await;
    assert_mentions(&summary, &REMEDY);
    assert_mentions(&summary, &["holding at 4", "spec.replicas", "Deployment web"]);

    env.set_load(200.0).await;
    env.wait_wanted("Deployment", "web", 2).await;
    operator.wait_evaluations(2).await;
    let summary = env.wait_summary("web", "Ready", "True", "ValidMetricFound").await;
    assert!(!summary.contains("argocd"), "{summary}");
    assert_eq!(env.events("web", "ReplicasTakenOver").await.len(), 1);
    assert_eq!(env.events("web", "Contended").await.len(), 0);
    // Applying the manifest without `replicas` does not change the count.
    apply_as_argocd(&env, &manifest(&env, "")).await;
    assert_eq!(env.replicas("Deployment", "web").await, 2);
}

#[tokio::test]
async fn r22_applied_count_rises_to_the_minimum_without_a_metric_and_a_warning_names_the_tool() {
    let env = TestEnv::new("taken-over").await;
    apply_as_argocd(&env, &manifest(&env, "  replicas: 1\n")).await;
    let operator = env.operator().await;
    env.autoscale("web", "Deployment", "web", "").await;
    env.wait_summary_mentions("web", &["argocd"]).await;
    for minimum in [2, 3] {
        env.edit("web", json!({"spec": {"minReplicas": minimum}})).await;
        env.wait_wanted("Deployment", "web", minimum).await;
    }
    operator.wait_evaluations(2).await;
    let events = env.events("web", "ReplicasTakenOver").await;
    assert_eq!(events.len(), 1);
    assert_eq!(events[0].type_.as_deref(), Some("Warning"));
    assert_mentions(events[0].message.as_ref().unwrap(), &REMEDY);
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r22_late_sync_is_corrected_and_constant_syncs_are_a_conflict() {
    let env = TestEnv::new("forced").await;
    env.set_load(400.0).await;
    let sync = async || {
        let command = "apply --server-side --force-conflicts --field-manager=argocd -f -";
        env.typed(command, &manifest(&env, "  replicas: 2\n")).await.unwrap();
    };
    sync().await;
    let operator = env.operator().await;
    env.autoscale("web", "Deployment", "web", "").await;
    env.wait_wanted("Deployment", "web", 4).await;
    let operator = env
        .restart_with_status(operator, "web", |status| {
            status.history = status.history.as_deref().map(|history| later(history, -60_000));
        })
        .await;
    operator.wait_evaluations(2).await;
    // The first reset is late, so only the second and the third count as a fight.
    for _ in 0..3 {
        env.wait_wanted("Deployment", "web", 4).await;
        sync().await;
    }
    let summary = env.wait_summary("web", "Ready", "False", "Contended").await;
    assert_mentions(&summary, &["argocd", "reverted", "one replica"]);
    env.wait_wanted("Deployment", "web", 4).await;
    operator.wait_evaluations(2).await;
    let resets = env.events("web", "ReplicasReset").await;
    assert_eq!(resets.len(), 2);
    assert_mentions(resets[0].message.as_ref().unwrap(), &REMEDY);
}

#[rstest]
#[case::members(false, json!({}), json!({"membership": {"profileName": "etcd"}}))]
#[case::owner_check_disabled(true, json!({}), json!({"ownerCheck": "Disabled"}))]
#[case::external_class(true, json!({"serving.kserve.io/autoscalerClass": "external"}), json!({}))]
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r22_applied_count_does_not_rise_with_members_or_a_controller(
    #[case] has_controller: bool,
    #[case] annotations: Value,
    #[case] mut fields: Value,
) {
    let env = TestEnv::new("refused").await;
    env.set_load(500.0).await;
    let uid = env
        .shell("kubectl create configmap owner -o jsonpath={.metadata.uid}")
        .await;
    let mut web: Value = serde_saphyr::from_str(&env.workload_manifest("StatefulSet", "web", 2)).unwrap();
    web["metadata"]["annotations"] = annotations;
    web["metadata"]["ownerReferences"] =
        json!([{"apiVersion": "v1", "kind": "ConfigMap", "name": "owner", "uid": uid, "controller": has_controller}]);
    apply_as_argocd(&env, &web.to_string()).await;
    let operator = env.operator().await;
    fields["minReplicas"] = json!(3);
    fields["metrics"] = json!([{"prometheus": {"query": env.load()}, "target": {"averageValue": 100}}]);
    env.create(&env.beta("StatefulSet", "web", fields)).await;
    assert_mentions(
        &env.wait_summary("web", "AbleToScale", "False", "Contended").await,
        &REMEDY,
    );
    operator.wait_evaluations(3).await;
    assert_eq!(env.replicas("StatefulSet", "web").await, 2);
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r22_applied_count_is_scaled_to_zero_and_wakes() {
    let env = TestEnv::new("applied-idle").await;
    env.set_load(0.0).await;
    apply_as_argocd(&env, &manifest(&env, "  replicas: 2\n")).await;
    let operator = env.operator().await;
    env.autoscale("web", "Deployment", "web", "").await;
    let idle = json!({"spec": {"minReplicas": 0, "cooldown": {"scaleToZeroSeconds": 0}}});
    env.edit("web", idle).await;
    env.wait_condition("web", "Ready", "True", "Asleep").await;
    env.set_load(300.0).await;
    env.wait_wanted("Deployment", "web", 3).await;
    operator.wait_evaluations(2).await;
    assert_eq!(env.events("web", "ZeroReplicasApplied").await.len(), 0);
}

#[rstest]
#[case::client_side("apply -f -", "kubectl-client-side-apply")]
#[case::server_side("apply --server-side --force-conflicts --field-manager=flux -f -", "flux")]
#[tokio::test]
async fn r25_zero_from_a_manifest_is_a_pause_with_a_warning_and_from_kubectl_scale_without(
    #[case] apply: &str,
    #[case] writer: &str,
) {
    let env = TestEnv::new("applied-zero").await;
    env.set_load(600.0).await;
    let zero = manifest(&env, "  replicas: 0\n");
    env.typed(apply, &zero).await.unwrap();
    let operator = env.operator().await;
    let metric = json!({"prometheus": {"query": env.load()}, "target": {"averageValue": 100}});
    env.create(&env.beta("Deployment", "web", json!({"minReplicas": 0, "metrics": [metric]})))
        .await;
    env.wait_wanted("Deployment", "web", 6).await;
    let problems = async || as_admin(&env, "list --problems").await.1;

    env.typed(apply, &zero).await.unwrap();
    let summary = env
        .wait_summary("web", "ScalingLimited", "True", "ZeroReplicasApplied")
        .await;
    assert_mentions(&summary, &[writer, "remove replicas"]);
    env.wait_condition("web", "Ready", "True", "ScalingDisabled").await;
    operator.wait_evaluations(3).await;
    assert_eq!(env.replicas("Deployment", "web").await, 0);
    assert_mentions(&problems().await, &["ZeroReplicasApplied", writer]);

    env.typed(apply, &manifest(&env, "")).await.unwrap();
    env.wait_wanted("Deployment", "web", 6).await;
    env.typed("scale deployment web --replicas=0", "").await.unwrap();
    env.wait_condition("web", "Ready", "True", "ScalingDisabled").await;
    operator.wait_evaluations(3).await;
    assert_eq!(problems().await, "");
    let events = env.events("web", "ZeroReplicasApplied").await;
    assert_eq!(events.len(), 1);
    assert_eq!(events[0].type_.as_deref(), Some("Warning"));
    assert_mentions(events[0].message.as_ref().unwrap(), &[writer, "remove replicas"]);
}

/// kubectl stands in for Flux, which passes `spec.patches` to Kustomize, and applies the result on the server.
#[tokio::test]
async fn deployment_that_is_created_with_the_guides_flux_patch_scales_without_a_manual_step() {
    let env = TestEnv::new("flux").await;
    let mut kustomization = spec_of(&marked("flux-patch"), &env.namespace);
    kustomization["resources"] = json!(["web.yaml"]);
    fs::write(env.directory.join("kustomization.yaml"), kustomization.to_string()).unwrap();
    fs::write(env.directory.join("web.yaml"), manifest(&env, "  replicas: 2\n")).unwrap();
    let apply = "kubectl apply --server-side --force-conflicts --field-manager=kustomize-controller -k . \
        -o jsonpath={.spec.replicas}";
    env.shell(apply).await;
    env.set_load(500.0).await;
    let _operator = env.operator().await;
    env.autoscale("web", "Deployment", "web", "").await;
    env.wait_wanted("Deployment", "web", 5).await;
    assert_eq!(env.shell(apply).await, "5");
}

/// With `spec.ignore`, Flux applies the replica count that it finds in the cluster.
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r22_gitops_tool_that_reapplies_the_current_replica_count_is_not_a_conflict() {
    let env = TestEnv::new("ignored").await;
    env.set_load(100.0).await;
    apply_as_argocd(&env, &manifest(&env, "  replicas: 2\n")).await;
    let _operator = env.operator().await;
    env.autoscale("web", "Deployment", "web", "").await;
    env.wait_wanted("Deployment", "web", 1).await;
    for (load, replicas) in [(500.0, 5), (400.0, 4)] {
        env.set_load(load).await;
        env.wait_wanted("Deployment", "web", replicas).await;
        apply_as_argocd(&env, &manifest(&env, &format!("  replicas: {replicas}\n"))).await;
        env.wait_evaluations(2).await;
        env.wait_condition("web", "Ready", "True", "ValidMetricFound").await;
    }
}

/// Flux calls an object healthy unless its status has another `observedGeneration`, or a condition says otherwise.
#[tokio::test]
async fn status_differs_in_its_generation_until_the_operator_has_seen_a_new_autoscaler() {
    let env = TestEnv::new("unseen").await;
    env.set_load(100.0).await;
    env.workload("Deployment", "web", 1).await;
    env.autoscale("web", "Deployment", "web", "").await;
    assert_eq!(env.status("web").await.observed_generation, Some(-1));
    let _operator = env.operator().await;
    env.wait_condition("web", "Ready", "True", "ValidMetricFound").await;
    assert_eq!(env.status("web").await.observed_generation, Some(1));
    assert_eq!(env.history("web").await.uncertain_since, None);
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r22_owned_target_is_scaled_with_the_opt_out_and_a_fight_names_its_owner() {
    let env = TestEnv::new("owner-check").await;
    env.set_load(500.0).await;
    env.shell("kubectl create configmap owner").await;
    let uid = env
        .shell("kubectl get configmap owner -o jsonpath={.metadata.uid}")
        .await;
    let mut web: Value = serde_saphyr::from_str(&manifest(&env, "  replicas: 2\n")).unwrap();
    web["metadata"]["ownerReferences"] =
        json!([{"apiVersion": "v1", "kind": "ConfigMap", "name": "owner", "uid": uid, "controller": true}]);
    env.create(&web.to_string()).await;
    let operator = env.operator().await;
    env.autoscale("web", "Deployment", "web", "").await;
    assert_mentions(
        &env.wait_summary("web", "Ready", "False", "TargetManaged").await,
        &["spec.ownerCheck"],
    );
    env.edit("web", json!({"spec": {"ownerCheck": "Disabled", "minReplicas": 3}}))
        .await;
    for _ in 0..2 {
        env.wait_wanted("Deployment", "web", 5).await;
        env.shell(r#"kubectl patch deployment web --field-manager=owner -p '{"spec": {"replicas": 2}}'"#)
            .await;
    }
    // The message still names the owner after the operator's next write.
    env.wait_wanted("Deployment", "web", 5).await;
    operator.wait_evaluations(2).await;
    assert_mentions(
        &env.wait_summary("web", "Ready", "False", "Contended").await,
        &["owner", "gitops.md"],
    );

    let fields = json!({"ownerCheck": "Disabled", "membership": {"profileName": "etcd"}});
    let rejected = env.typed("create -f -", &env.beta("StatefulSet", "etcd", fields)).await;
    assert_mentions(&rejected.unwrap_err(), &["spec.ownerCheck", "membership"]);
}
