//! The admission policies of `config/guard`. Only the operator may scale down a StatefulSet that has members (M12), and
//! the operator may change nothing on an autoscaler except its own finalizer, its own label and the status, and
//! nothing on a pod except its deletion cost (R34).

use std::fs;
use std::time::Duration;

use autoscaler_testkit::plane::Output;
use autoscaler_testkit::rights::Right;
use autoscaler_testkit::wait::eventually;
use k8s_openapi::api::core::v1::Pod;
use kube::api::{Api, Patch, PatchParams};
use rstest::rstest;
use serde_json::{Value, json};

use super::rendered::Rendered;
use crate::test_env::{DEADLINE, TestEnv, assert_mentions};

/// Runs kubectl as a cluster administrator in a server-side dry run, so that only admission can deny the request.
async fn dry_run(env: &TestEnv, arguments: &[&str]) -> Output {
    let namespace = format!("--namespace={}", env.namespace);
    let arguments = [arguments, &["--dry-run=server", &namespace]].concat();
    env.plane.kubectl(&arguments).await.unwrap()
}

async fn try_patch(env: &TestEnv, name: &str, replicas: u32) -> Output {
    let patch = format!(r#"--patch={{"spec": {{"replicas": {replicas}}}}}"#);
    dry_run(env, &["patch", "statefulset", name, "--type=merge", &patch]).await
}

async fn try_scale(env: &TestEnv, name: &str, replicas: u32, more: &[&str]) -> Output {
    let replicas = format!("--replicas={replicas}");
    dry_run(env, &[&["scale", "statefulset", name, &replicas], more].concat()).await
}

/// Enables the admission policies of the default installation for the environment's namespace.
pub(crate) async fn enforce(env: &TestEnv) {
    let default = Rendered::new("default").await;
    for policy in [
        "who-may-autoscale",
        "who-may-query",
        "what-the-operator-deletes",
        "what-the-operator-writes",
        "who-may-lower",
        "members-stay-guarded",
    ] {
        default.enforce(policy, env).await;
    }
}

/// Waits until a user's attempt to scale the `StatefulSet` down to `replicas` is allowed or denied, as `wanted` says.
pub(crate) async fn wait_lowerable(env: &TestEnv, name: &str, replicas: u32, wanted: bool) {
    eventually(
        &format!("{name} may be lowered by hand: {wanted}"),
        DEADLINE,
        || async {
            let output = try_scale(env, name, replicas, &[]).await;
            let is_allowed = output.success;
            (is_allowed == wanted)
                .then_some(())
                .ok_or(output.stdout + &output.stderr)
        },
    )
    .await;
}

fn as_the_operator(env: &TestEnv) -> String {
    format!("--as={}", env.user())
}

#[tokio::test]
async fn m12_only_the_operator_may_scale_down_a_statefulset_with_members() {
    let env = TestEnv::new("guard").await;
    for name in ["broker", "other"] {
        env.create_workload("StatefulSet", name, 5).await;
    }
    let spec = env.default_spec("  membership: {profileName: vernemq}\n");
    env.apply_autoscaler("brokers", "StatefulSet", "broker", &spec).await;
    env.autoscale("others", "StatefulSet", "other", "").await;
    Rendered::new("guard").await.enforce("who-may-lower", &env).await;
    eventually("the policy is in force", DEADLINE, || async {
        let output = try_scale(&env, "broker", 4, &[]).await;
        let denied = output.stderr.contains("denied request");
        denied.then_some(()).ok_or(output.stdout)
    })
    .await;

    for output in [
        try_scale(&env, "broker", 2, &[]).await,
        try_patch(&env, "broker", 2).await,
        try_scale(&env, "broker", 2, &["--as=ann", "--as-group=system:masters"]).await,
    ] {
        assert!(!output.success);
        let advice = "metricautoscaler.dev/allow-lowering-to=2";
        assert_mentions(
            &output.stderr,
            &["StatefulSet broker", "MetricAutoscaler brokers", "maxReplicas", advice],
        );
    }
    for output in [
        try_scale(&env, "broker", 4, &[&as_the_operator(&env)]).await,
        try_scale(&env, "broker", 6, &[]).await,
        try_patch(&env, "broker", 6).await,
        try_scale(&env, "other", 0, &[]).await,
        try_patch(&env, "other", 0).await,
    ] {
        assert!(output.success, "{}", output.stderr);
    }
}

#[tokio::test]
async fn m12_annotation_lets_a_user_scale_down_only_to_the_annotated_count() {
    let env = TestEnv::new("guard-open").await;
    env.create_workload("StatefulSet", "broker", 5).await;
    let spec = env.default_spec("  membership: {profileName: vernemq}\n");
    env.apply_autoscaler("broker", "StatefulSet", "broker", &spec).await;
    Rendered::new("guard").await.enforce("who-may-lower", &env).await;
    eventually("the policy is in force", DEADLINE, || async {
        let denied = !try_scale(&env, "broker", 0, &[]).await.success;
        denied.then_some(()).ok_or("the request is still allowed")
    })
    .await;
    let annotations = json!({"metricautoscaler.dev/allow-lowering-to": "0"});
    env.edit("broker", json!({"metadata": {"annotations": annotations}}))
        .await;
    // Zero is a special case, because a Scale object omits `spec.replicas` when it is 0.
    eventually("the policy sees the annotation", DEADLINE, || async {
        let output = try_scale(&env, "broker", 0, &[]).await;
        output.success.then_some(()).ok_or(output.stderr)
    })
    .await;
    assert!(try_patch(&env, "broker", 0).await.success);
    assert!(
        !try_scale(&env, "broker", 1, &[]).await.success,
        "only the annotated count is allowed"
    );
    let terms = ["StatefulSet broker", "to 0", "MetricAutoscaler broker"];
    let key = format!("who-may-lower-{}/lowered-undrained", env.namespace);
    eventually("the audit log has the annotation", DEADLINE, || async {
        let log = fs::read_to_string(env.plane.audit_log_path()).map_err(|error| error.to_string())?;
        let mut lines = log.lines().filter(|line| line.contains(&key));
        lines
            .any(|line| terms.iter().all(|term| line.contains(term)))
            .then_some(())
            .ok_or_else(|| "not yet".to_owned())
    })
    .await;
}

#[tokio::test]
async fn m12_admission_policy_lets_a_namespaced_operator_scale_down() {
    let env = TestEnv::new("guard-namespaced").await;
    env.use_namespaced_role().await;
    env.create_workload("StatefulSet", "broker", 5).await;
    let spec = env.default_spec("  membership: {profileName: vernemq}\n");
    env.apply_autoscaler("broker", "StatefulSet", "broker", &spec).await;
    Rendered::new("guard").await.enforce("who-may-lower", &env).await;
    eventually("the policy is in force", DEADLINE, || async {
        let denied = !try_scale(&env, "broker", 4, &[]).await.success;
        denied.then_some(()).ok_or("the request is still allowed")
    })
    .await;
    let output = try_scale(&env, "broker", 4, &[&as_the_operator(&env)]).await;
    assert!(output.success, "{}", output.stderr);
}

/// A namespace admin can create a service account with the operator's name and let it scale. So the admission policy
/// must check more than the name.
#[tokio::test]
async fn m12_service_account_that_merely_shares_the_operators_name_cannot_scale_down() {
    let env = TestEnv::new("guard-namesake").await;
    env.unbind_cluster_role().await;
    let account = format!("--serviceaccount={}:metric-autoscaler", env.namespace);
    let namespace = format!("--namespace={}", env.namespace);
    let bind = [
        "create",
        "rolebinding",
        "namesake",
        "--clusterrole=admin",
        &account,
        &namespace,
    ];
    assert!(env.plane.kubectl(&bind).await.unwrap().success);
    env.create_workload("StatefulSet", "broker", 5).await;
    let spec = env.default_spec("  membership: {profileName: vernemq}\n");
    env.apply_autoscaler("broker", "StatefulSet", "broker", &spec).await;
    Rendered::new("guard").await.enforce("who-may-lower", &env).await;
    eventually("the policy is in force", DEADLINE, || async {
        let output = try_scale(&env, "broker", 4, &[&as_the_operator(&env)]).await;
        let denied = output.stderr.contains("denied request");
        denied.then_some(()).ok_or(output.stdout + &output.stderr)
    })
    .await;
    let output = try_scale(&env, "broker", 6, &[&as_the_operator(&env)]).await;
    assert!(output.success, "{}", output.stderr);
}

#[rstest]
#[case::with_all_its_permissions(true)]
#[case::without_the_permission_to_write_a_status(false)]
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn operator_may_patch_only_its_own_finalizer_and_label_on_an_autoscaler(#[case] may_write_status: bool) {
    let env = TestEnv::new("guard-writes").await;
    env.give_rights_to_members().await;
    if !may_write_status {
        env.revoke_permissions(&[Right::new("metricautoscaler.dev", "metricautoscalers/status", "patch")])
            .await;
    }
    env.autoscale("web", "Deployment", "web", "").await;
    env.autoscale("set", "StatefulSet", "set", "").await;
    let theirs = json!({"metadata": {"finalizers": ["example.com/theirs"], "labels": {"app": "web"}}});
    env.edit("web", theirs).await;
    Rendered::new("guard")
        .await
        .enforce("what-the-operator-writes", &env)
        .await;
    let patch = |who: String, patch: &'static str| {
        let (patch, env) = (format!("--patch={patch}"), &env);
        async move { dry_run(env, &["patch", "mas", "web", "--type=merge", &patch, &who]).await }
    };
    let spec = r#"{"spec": {"maxReplicas": 9}}"#;
    eventually("the policy is in force", DEADLINE, || async {
        let output = patch(as_the_operator(&env), spec).await;
        let denied = output.stderr.contains("denied request");
        denied.then_some(()).ok_or(output.stdout + &output.stderr)
    })
    .await;
    for denied in [
        spec,
        r#"{"metadata": {"annotations": {"metricautoscaler.dev/allow-lowering-to": "0"}}}"#,
        r#"{"metadata": {"labels": {"team": "one"}}}"#,
        r#"{"metadata": {"labels": {"app": "other"}}}"#,
        r#"{"metadata": {"labels": {"app": null, "metricautoscaler.dev/no-members": "true"}}}"#,
        r#"{"metadata": {"ownerReferences": [{"apiVersion": "v1", "kind": "ConfigMap", "name": "x", "uid": "x"}]}}"#,
        r#"{"metadata": {"finalizers": null}}"#,
        r#"{"metadata": {"finalizers": ["example.com/theirs", "metricautoscaler.dev/other"]}}"#,
    ] {
        let output = patch(as_the_operator(&env), denied).await;
        assert_mentions(&output.stderr, &["what-the-operator-writes", "denied request"]);
    }
    let held = r#"{"metadata": {"finalizers": ["example.com/theirs", "metricautoscaler.dev/operation"]}}"#;
    let label = r#"{"metadata": {"labels": {"metricautoscaler.dev/no-members": "true"}}}"#;
    for allowed in [held, label] {
        let output = patch(as_the_operator(&env), allowed).await;
        assert!(output.success, "{}", output.stderr);
    }
    // The autoscaler of a StatefulSet can get members later.
    let who = as_the_operator(&env);
    let output = dry_run(&env, &["patch", "mas", "set", "--type=merge", "--patch", label, &who]).await;
    assert_mentions(&output.stderr, &["what-the-operator-writes", "denied request"]);
    // The policy does not apply to users, such as the administrator who runs the tests.
    let patched = dry_run(
        &env,
        &["patch", "mas", "web", "--type=merge", &format!("--patch={spec}")],
    )
    .await;
    assert!(patched.success, "{}", patched.stderr);
}

#[tokio::test]
async fn r34_operators_token_may_change_only_the_deletion_cost_of_a_pod() {
    let env = TestEnv::new("guard-pods").await;
    env.workload("StatefulSet", "web", 1).await;
    env.give_rights_to_pods().await;
    // The policy must also apply where this is the operator's only permission.
    env.unbind_cluster_role().await;
    let token = env
        .plane
        .service_account_token(&env.namespace, "metric-autoscaler", Duration::from_hours(1));
    let pods: Api<Pod> = Api::namespaced(env.plane.client_for_token(&token.await.unwrap()), &env.namespace);
    let patch = async |patch: &Value| {
        let parameters = PatchParams::default().dry_run();
        pods.patch("web-0", &parameters, &Patch::Strategic(patch)).await.err()
    };
    let image = json!({"spec": {"containers": [{"name": "main", "image": "other"}]}});
    eventually("the policy is in force", DEADLINE, || patch(&image)).await;
    let cost = "controller.kubernetes.io/pod-deletion-cost";
    for denied in [
        image,
        json!({"metadata": {"labels": {"app": "other"}}}),
        json!({"metadata": {"annotations": {cost: "-1", "example.com/other": "x"}}}),
        json!({"metadata": {"finalizers": ["example.com/other"]}}),
        json!({"metadata": {"ownerReferences": null}}),
        json!({"spec": {"activeDeadlineSeconds": 1}}),
    ] {
        let error = patch(&denied).await.unwrap().to_string();
        assert_mentions(&error, &["what-the-operator-writes-on-pods", "denied request"]);
    }
    assert!(
        patch(&json!({"metadata": {"annotations": {cost: "-1"}}}))
            .await
            .is_none()
    );
}
