//! GitOps tools that own the field.

use crate::test_env::{TestEnv, assert_contains};

/// What a GitOps tool has of the Deployment `web`, with or without its replicas.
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
async fn a_tool_that_applies_the_replicas_is_named_and_nothing_is_written() {
    let env = TestEnv::new("applied").await;
    env.set_load(500.0).await;
    apply_as_argocd(&env, &manifest(&env, "  replicas: 2\n")).await;
    let mark = env.mark();
    let operator = env.operator().await;
    env.autoscale("web", "Deployment", "web", "").await;
    let message = env.wait_condition("web", "Ready", "False", "Contended").await;
    assert_contains(&message, "argocd applies spec.replicas of Deployment web");
    assert_contains(&message, "leave replicas out of what it applies");
    operator.wait_evaluations(3).await;
    assert_eq!(env.replicas("Deployment", "web").await, 2);
    assert_eq!(env.scale_writes_since(mark).await, []);

    apply_as_argocd(&env, &manifest(&env, "")).await;
    env.wait_wanted("Deployment", "web", 5).await;
    env.wait_condition("web", "Ready", "True", "ValidMetricFound").await;
    // Applied again as it now is, it does not touch the size.
    apply_as_argocd(&env, &manifest(&env, "")).await;
    env.wait_evaluations(2).await;
    assert_eq!(env.replicas("Deployment", "web").await, 5);
}

/// As Flux does with `spec.ignore`: it applies the number that it finds.
#[tokio::test]
async fn r22_a_tool_that_applies_the_replicas_that_it_finds_is_no_rival() {
    let env = TestEnv::new("ignored").await;
    env.set_load(300.0).await;
    apply_as_argocd(&env, &manifest(&env, "  replicas: 2\n")).await;
    let _operator = env.operator().await;
    env.autoscale("web", "Deployment", "web", "").await;
    let message = env.wait_condition("web", "Ready", "False", "Contended").await;
    assert_contains(
        &message,
        "or, if it is told to ignore the field, add one replica by hand",
    );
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
