//! Removing `replicas` from an applied manifest without a scale-down: the steps of `docs/guide/gitops.md`, and what
//! happens without them.

use acceptance::docs::marked;

use crate::test_env::TestEnv;

/// Makes `kubectl apply edit-last-applied` delete the line `replicas`, as the guide tells the user to.
pub(crate) const EDITOR: &str = "export KUBE_EDITOR=\"sed -i '/^  replicas:/d'\"";

/// Returns a Deployment manifest whose `replicas` line is replaced with `replicas`, which may be empty.
fn manifest(env: &TestEnv, name: &str, replicas: &str) -> String {
    let manifest = env.workload_manifest("Deployment", name, 3);
    let without = manifest.replacen("  replicas: 3\n", replicas, 1);
    assert_ne!(manifest, without);
    without
}

async fn kubectl(env: &TestEnv, arguments: &[&str], input: &str) {
    let output = env.plane.kubectl_with_input(arguments, input).await.unwrap();
    assert!(output.success, "{}", output.stderr);
}

const SERVER_SIDE: [&str; 5] = ["apply", "--server-side", "--field-manager=flux", "--filename", "-"];
const CLIENT_SIDE: [&str; 3] = ["apply", "--filename", "-"];

/// A manual scale to a different count takes the ownership of `spec.replicas` from the tool that applies the manifest.
/// That tool can then omit the field without resetting it.
#[tokio::test]
async fn omitting_replicas_in_a_server_side_apply_keeps_the_count_after_a_manual_scale() {
    let env = TestEnv::new("handover-server").await;
    let (before, after) = (manifest(&env, "web", "  replicas: 5\n"), manifest(&env, "web", ""));
    env.set_load(600.0).await;
    kubectl(&env, &SERVER_SIDE, &before).await;
    env.scale_by_hand("Deployment", "web", 6).await;
    kubectl(&env, &SERVER_SIDE, &after).await;
    assert_eq!(env.replicas("Deployment", "web").await, 6);
    let _operator = env.operator().await;
    env.autoscale("web", "Deployment", "web", "").await;
    env.wait_condition("web", "Ready", "True", "ValidMetricFound").await;
    assert_eq!(env.replicas("Deployment", "web").await, 6);
}

/// `edit-last-applied` removes `replicas` from the annotation first, so the next apply does not delete the field.
#[tokio::test]
async fn omitting_replicas_in_a_client_side_apply_keeps_the_count_after_edit_last_applied() {
    let env = TestEnv::new("handover-client").await;
    let (before, after) = (manifest(&env, "web", "  replicas: 5\n"), manifest(&env, "web", ""));
    kubectl(&env, &CLIENT_SIDE, &before).await;
    env.shell(&format!("{EDITOR}\n{}", marked("end-client-side-ownership")[0]))
        .await;
    kubectl(&env, &CLIENT_SIDE, &after).await;
    assert_eq!(env.replicas("Deployment", "web").await, 5);
}

/// Kubernetes resets a field to its default when the only owner omits it.
#[tokio::test]
async fn omitting_replicas_from_an_applied_manifest_normally_resets_the_count_to_one() {
    let env = TestEnv::new("handover-none").await;
    for (name, apply) in [("server", &SERVER_SIDE[..]), ("client", &CLIENT_SIDE[..])] {
        kubectl(&env, apply, &manifest(&env, name, "  replicas: 5\n")).await;
        kubectl(&env, apply, &manifest(&env, name, "")).await;
        assert_eq!(env.replicas("Deployment", name).await, 1, "{name}");
    }
}
