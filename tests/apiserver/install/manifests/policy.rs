//! The admission policy of `config/strict`: a user may autoscale only a target that they are allowed to scale.

use autoscaler_testkit::wait::eventually;
use serde_json::{Value, json};

use super::rendered::Rendered;
use crate::test_env::{DEADLINE, TestEnv, assert_contains, assert_mentions};

/// Allows the user `ann` to write autoscalers, and to scale replication controllers, proxies and only the StatefulSet
/// `broker`.
async fn let_ann_scale_broker(env: &TestEnv) {
    let metadata = json!({"name": "ann", "namespace": env.namespace});
    let rules = json!([
        {"apiGroups": ["metricautoscaler.dev"], "resources": ["metricautoscalers"], "verbs": ["get", "create", "patch"]},
        {"apiGroups": ["apps"], "resources": ["statefulsets/scale"], "resourceNames": ["broker"], "verbs": ["patch"]},
        {"apiGroups": [""], "resources": ["replicationcontrollers/scale"], "verbs": ["patch"]},
        {"apiGroups": ["example.com"], "resources": ["proxies/scale"], "verbs": ["patch"]},
    ]);
    let api = "rbac.authorization.k8s.io";
    let role = json!({"apiVersion": format!("{api}/v1"), "kind": "Role", "metadata": metadata, "rules": rules});
    let binding = json!({
        "apiVersion": format!("{api}/v1"), "kind": "RoleBinding", "metadata": metadata,
        "roleRef": {"apiGroup": api, "kind": "Role", "name": "ann"},
        "subjects": [{"apiGroup": api, "kind": "User", "name": "ann"}],
    });
    for object in [role, binding] {
        env.plane.apply(&object.to_string()).await.unwrap();
    }
}

/// Creates an autoscaler as `ann` in a dry run. Returns the error, or `None` if the request is allowed.
async fn denial(env: &TestEnv, api_version: &str, kind: &str, target: &str) -> Option<String> {
    let spec = env.default_spec("");
    let manifest = env.autoscaler_manifest(
        &format!("{}-{target}", kind.to_lowercase()),
        "Deployment",
        target,
        &spec,
    );
    let mut object: Value = serde_saphyr::from_str(&manifest).unwrap();
    object["spec"]["scaleTargetRef"] = json!({"apiVersion": api_version, "kind": kind, "name": target});
    let arguments = ["create", "--as=ann", "--dry-run=server", "--filename=-"];
    let output = env
        .plane
        .kubectl_with_input(&arguments, &object.to_string())
        .await
        .unwrap();
    (!output.success).then_some(output.stderr)
}

#[tokio::test]
async fn user_needs_permission_to_scale_a_target_to_create_its_autoscaler() {
    let env = TestEnv::new("policy").await;
    let_ann_scale_broker(&env).await;
    Rendered::new("strict").await.enforce("who-may-autoscale", &env).await;
    eventually("the policy is in force", DEADLINE, || async {
        let denied = denial(&env, "apps/v1", "Deployment", "web").await;
        denied.filter(|error| error.contains("denied request"))
    })
    .await;
    let error = denial(&env, "apps/v1", "Deployment", "web").await.unwrap();
    assert_mentions(&error, &["Deployment web", "patch deployments/scale", r#""apps""#]);
    assert!(denial(&env, "apps/v1", "StatefulSet", "store").await.is_some());
    assert_eq!(denial(&env, "apps/v1", "StatefulSet", "broker").await, None);
    // The core API group has an empty name.
    assert_eq!(denial(&env, "v1", "ReplicationController", "any").await, None);
    // The policy derives the plural resource name from the kind.
    assert_eq!(denial(&env, "example.com/v2", "Proxy", "any").await, None);
    let error = denial(&env, "example.com/v1", "Bus", "any").await.unwrap();
    assert_mentions(&error, &["patch buses/scale", r#""example.com""#]);
}

/// Other controllers write labels and finalizers, and need no permission to scale the target. A user needs that
/// permission to change the spec, or an annotation that acts on members.
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn update_needs_scale_permission_only_if_it_changes_the_spec_or_a_membership_annotation() {
    let env = TestEnv::new("policy-updates").await;
    env.autoscale("web", "Deployment", "web", "").await;
    let_ann_scale_broker(&env).await;
    Rendered::new("strict").await.enforce("who-may-autoscale", &env).await;
    let patch = |patch: &'static str| {
        let (patch, env) = (format!("--patch={patch}"), &env);
        async move {
            let namespace = format!("--namespace={}", env.namespace);
            // Use a dry run, because once 9 is stored, the same patch no longer changes the spec.
            let dry = "--dry-run=server";
            let arguments = [
                "patch",
                "mas",
                "web",
                "--as=ann",
                "--type=merge",
                dry,
                &namespace,
                &patch,
            ];
            env.plane.kubectl(&arguments).await.unwrap()
        }
    };
    eventually("the policy is in force", DEADLINE, || async {
        let output = patch(r#"{"spec": {"maxReplicas": 9}}"#).await;
        output
            .stderr
            .contains("denied request")
            .then_some(())
            .ok_or(output.stdout)
    })
    .await;
    for harmless in [
        r#"{"metadata": {"labels": {"team": "one"}}}"#,
        r#"{"metadata": {"annotations": {"example.com/team": "one"}}}"#,
    ] {
        let output = patch(harmless).await;
        assert!(output.success, "{}", output.stderr);
    }
    // These annotations act on members.
    for acts in [
        r#"{"metadata": {"annotations": {"metricautoscaler.dev/abort": "at-3-x"}}}"#,
        r#"{"metadata": {"annotations": {"metricautoscaler.dev/retry": "at-3-x"}}}"#,
        r#"{"metadata": {"annotations": {"metricautoscaler.dev/forget": "web-3"}}}"#,
        r#"{"metadata": {"annotations": {"metricautoscaler.dev/allow-lowering-to": "0"}}}"#,
    ] {
        assert_contains(&patch(acts).await.stderr, "denied request");
    }
}
