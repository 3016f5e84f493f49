//! A namespace admin can install `config/namespaced`, but only after a cluster administrator has created the one
//! binding that the guide describes.

use autoscaler_testkit::plane::Output;
use autoscaler_testkit::wait::eventually;
use serde_json::Value;

use super::rendered::{Rendered, directory};
use crate::access::object_in;
use crate::shared::plane;
use crate::test_env::{DEADLINE, assert_contains};

async fn applies(namespace: &str, object: &Value) -> Output {
    let arguments = ["apply", "--as=adam", "--filename=-"];
    let object = object_in(namespace, object);
    plane().await.kubectl_with_input(&arguments, &object).await.unwrap()
}

async fn bind(namespace: &str, role: &str) {
    let (in_namespace, to_role) = (format!("--namespace={namespace}"), format!("--clusterrole={role}"));
    let create = ["create", "rolebinding", role, &in_namespace, &to_role, "--user=adam"];
    assert!(plane().await.kubectl(&create).await.unwrap().success);
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn namespace_admin_can_install_only_with_the_installer_binding() {
    let plane = plane().await;
    let roles = directory("crd").join("user_roles.yaml");
    // Retry, because other tests may be applying the same roles.
    eventually("the roles are applied", DEADLINE, || async {
        plane.apply_file(&roles).await.map_err(|error| error.to_string())
    })
    .await;
    let namespace = plane.namespace("team").await.unwrap();
    bind(&namespace, "admin").await;
    let namespaced = Rendered::new("namespaced").await;

    // Role aggregation adds the autoscaler permissions to `admin` after a short delay. Until then, more permissions are
    // missing than the installer binding grants.
    let operator = namespaced
        .of_kind("Role")
        .find(|role| role["metadata"]["name"] == "metric-autoscaler-operator")
        .unwrap();
    eventually("only the installer's permissions are missing", DEADLINE, || async {
        let printed = applies(&namespace, operator).await.stderr;
        let lacking: Vec<&str> = printed.lines().filter(|line| line.starts_with('{')).collect();
        let expected = [
            r#"{APIGroups:["keda.sh"], Resources:["scaledobjects"], Verbs:["list" "watch"]}"#,
            r#"{APIGroups:["metricautoscaler.dev"], Resources:["metricautoscalers/status"], Verbs:["patch"]}"#,
        ];
        (lacking == expected).then_some(()).ok_or(printed)
    })
    .await;
    let printed = applies(&namespace, operator).await.stderr;
    assert_contains(&printed, "is attempting to grant RBAC permissions not currently held");

    bind(&namespace, "metric-autoscaler-installer").await;
    eventually("the installer binding takes effect", DEADLINE, || async {
        let output = applies(&namespace, operator).await;
        output.success.then_some(()).ok_or(output.stderr)
    })
    .await;
    for object in namespaced.all() {
        let output = applies(&namespace, object).await;
        assert!(output.success, "{}: {}", object["kind"], output.stderr);
    }
}
