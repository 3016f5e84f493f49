//! GitOps tools that own `spec.replicas` by server-side apply.

use std::fs;

use acceptance::docs::{marked, spec_of};
use serde_json::{Value, json};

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

#[tokio::test]
async fn operator_does_not_scale_while_a_gitops_tool_applies_the_replica_count() {
    let env = TestEnv::new("applied").await;
    env.set_load(500.0).await;
    apply_as_argocd(&env, &manifest(&env, "  replicas: 2\n")).await;
    let mark = env.mark();
    let operator = env.operator().await;
    env.autoscale("web", "Deployment", "web", "").await;
    let summary = env.wait_summary("web", "Ready", "False", "Contended").await;
    assert_mentions(&summary, &["argocd", "spec.replicas", "Deployment web"]);
    operator.wait_evaluations(3).await;
    assert_eq!(env.replicas("Deployment", "web").await, 2);
    assert_eq!(env.scale_writes_since(mark).await, []);

    apply_as_argocd(&env, &manifest(&env, "")).await;
    env.wait_wanted("Deployment", "web", 5).await;
    env.wait_condition("web", "Ready", "True", "ValidMetricFound").await;
    // Applying the manifest again without `replicas` does not change the count.
    apply_as_argocd(&env, &manifest(&env, "")).await;
    env.wait_evaluations(2).await;
    assert_eq!(env.replicas("Deployment", "web").await, 5);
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
    env.set_load(300.0).await;
    apply_as_argocd(&env, &manifest(&env, "  replicas: 2\n")).await;
    let _operator = env.operator().await;
    env.autoscale("web", "Deployment", "web", "").await;
    let message = env.wait_summary("web", "Ready", "False", "Contended").await;
    assert_mentions(&message, &["argocd", "ignore", "one replica"]);
    env.scale_by_hand("Deployment", "web", 3).await;
    env.wait_condition("web", "Ready", "True", "ValidMetricFound").await;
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
async fn r22_owned_target_is_scaled_with_the_opt_out_until_its_owner_fights_back() {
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
    // The operator waits a minute before it restores the minimum. After that, the message still names the owner.
    env.wait_wanted("Deployment", "web", 3).await;
    operator.wait_evaluations(2).await;
    assert_mentions(
        &env.wait_summary("web", "Ready", "False", "Contended").await,
        &["owner", "gitops.md"],
    );

    let fields = json!({"ownerCheck": "Disabled", "membership": {"profileName": "etcd"}});
    let rejected = env.typed("create -f -", &env.beta("StatefulSet", "etcd", fields)).await;
    assert_mentions(&rejected.unwrap_err(), &["spec.ownerCheck", "membership"]);
}
