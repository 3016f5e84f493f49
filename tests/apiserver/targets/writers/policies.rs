//! Admission policies that deny or mutate the operator's writes of the replica count.

use std::time::Instant;

use autoscaler_testkit::wait::eventually;
use kube::api::{Patch, PatchParams};
use serde_json::json;

use crate::test_env::{DEADLINE, TestEnv, assert_contains, assert_mentions};

pub(crate) const REASON: &str = "other sizes are allowed again after the sale";

/// Applies a policy that allows only replica counts that satisfy `sizes`, such as `<= 4`, for one kind in the
/// namespace. Waits until the API server denies the count `refused`.
pub(crate) async fn allow_only(env: &TestEnv, (kind, name): (&str, &str), sizes: &str, refused: u32) {
    let (namespace, resource) = (&env.namespace, format!("{}s", kind.to_lowercase()));
    let yaml = format!(
        "apiVersion: admissionregistration.k8s.io/v1\nkind: ValidatingAdmissionPolicy\nmetadata: {{name: {namespace}}}\n\
         spec:\n  failurePolicy: Fail\n  matchConstraints:\n    resourceRules:\n    - {{apiGroups: [apps], apiVersions: \
         [v1], operations: [UPDATE], resources: [{resource}/scale]}}\n  validations:\n  - expression: \
         object.spec.replicas {sizes}\n    message: {REASON}\n---\napiVersion: admissionregistration.k8s.io/v1\nkind: \
         ValidatingAdmissionPolicyBinding\nmetadata: {{name: {namespace}}}\nspec:\n  policyName: {namespace}\n  \
         validationActions: [Deny]\n  matchResources:\n    namespaceSelector: {{matchLabels: \
         {{kubernetes.io/metadata.name: {namespace}}}}}\n"
    );
    env.plane.apply(&yaml).await.unwrap();
    let patch = Patch::Merge(json!({"spec": {"replicas": refused}}));
    let dry_run = PatchParams {
        dry_run: true,
        ..PatchParams::default()
    };
    eventually("the policy is in force", DEADLINE, || async {
        match env.api(kind).patch_scale(name, &dry_run, &patch).await {
            Ok(_) => Err(format!("{refused} replicas are still allowed")),
            Err(_) => Ok(()),
        }
    })
    .await;
}

/// Applies a mutating policy that caps Deployments in the namespace at four replicas, and waits until it takes effect.
async fn cap_at_four(env: &TestEnv) {
    let namespace = &env.namespace;
    let yaml = format!(
        "apiVersion: admissionregistration.k8s.io/v1\nkind: MutatingAdmissionPolicy\nmetadata: {{name: \
         {namespace}}}\nspec:\n  failurePolicy: Fail\n  reinvocationPolicy: Never\n  matchConstraints:\n    \
         resourceRules:\n    - {{apiGroups: [apps], apiVersions: [v1], operations: [UPDATE], resources: \
         [deployments/scale]}}\n  matchConditions: [{{name: many, expression: object.spec.replicas > 4}}]\n  \
         mutations:\n  - patchType: JSONPatch\n    jsonPatch:\n      expression: '[JSONPatch{{op: \"replace\", path: \
         \"/spec/replicas\", value: 4}}]'\n---\napiVersion: admissionregistration.k8s.io/v1\nkind: \
         MutatingAdmissionPolicyBinding\nmetadata: {{name: {namespace}}}\nspec:\n  policyName: {namespace}\n  \
         matchResources:\n    namespaceSelector: {{matchLabels: {{kubernetes.io/metadata.name: {namespace}}}}}\n"
    );
    env.plane.apply(&yaml).await.unwrap();
    let nine = Patch::Merge(json!({"spec": {"replicas": 9}}));
    let dry_run = PatchParams {
        dry_run: true,
        ..PatchParams::default()
    };
    eventually("the policy is in force", DEADLINE, || async {
        let scale = env.api("Deployment").patch_scale("web", &dry_run, &nine).await.unwrap();
        let stored = scale.spec.and_then(|spec| spec.replicas);
        (stored == Some(4)).then_some(()).ok_or(format!("{stored:?}"))
    })
    .await;
}

#[tokio::test]
#[ignore = "needs Kubernetes 1.36: make test-extended"]
async fn status_reports_the_stored_replica_count_if_an_admission_policy_changes_the_write() {
    let env = TestEnv::new("altered").await;
    env.set_load(200.0).await;
    env.workload("Deployment", "web", 2).await;
    cap_at_four(&env).await;
    let operator = env.operator().await;
    env.autoscale("web", "Deployment", "web", "").await;
    env.wait_condition("web", "Ready", "True", "ValidMetricFound").await;

    env.set_load(600.0).await;
    env.wait_replicas("Deployment", "web", 4).await;
    // Each report has the count that was written and the count that was stored.
    let altered = ["6", "4", "admission"];
    let message = env
        .wait_condition("web", "AbleToScale", "False", "FailedUpdateScale")
        .await;
    assert_mentions(&message, &altered);
    operator.wait_evaluations(1).await;
    let events = env.events("web", "SuccessfulRescale").await;
    let notes: Vec<&str> = events.iter().filter_map(|event| event.message.as_deref()).collect();
    assert_eq!(notes.len(), 1, "{notes:?}");
    assert!(notes[0].starts_with("New size: 4, was 2;"), "{notes:?}");
    assert_mentions(notes[0], &altered);
    let status = env.status("web").await;
    assert_eq!(status.last_replicas, Some(4));
    let changes: Vec<&String> = status.decisions.iter().filter(|line| line.contains(" -> ")).collect();
    assert_eq!(changes.len(), 1, "{changes:?}");
    assert_mentions(changes[0], &["2 -> 4"]);
    assert_mentions(changes[0], &altered);
}

/// A denial by an admission policy has the same status code as a failed `test` operation of a JSON patch. The target
/// has not changed, so the operator must not mistake the denial for a concurrent change.
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn e84_status_shows_the_message_of_an_admission_policy_that_denies_the_scale_write() {
    let env = TestEnv::new("denied").await;
    env.set_load(200.0).await;
    env.workload("Deployment", "web", 2).await;
    allow_only(&env, ("Deployment", "web"), "<= 4", 9).await;
    let _operator = env.operator().await;
    env.autoscale("web", "Deployment", "web", "").await;
    env.wait_condition("web", "Ready", "True", "ValidMetricFound").await;

    env.set_load(600.0).await;
    let message = env
        .wait_condition("web", "AbleToScale", "False", "FailedUpdateScale")
        .await;
    assert_contains(&message, REASON);
    assert_eq!(env.replicas("Deployment", "web").await, 2);

    env.set_load(400.0).await;
    env.wait_replicas("Deployment", "web", 4).await;
    env.wait_condition("web", "AbleToScale", "True", "SucceededRescale")
        .await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r36_writes_that_a_policy_denies_share_one_retry_a_second_and_an_allowed_count_is_written() {
    const AUTOSCALERS: u32 = 10;
    let env = TestEnv::new("retries").await;
    let names: Vec<String> = (0..AUTOSCALERS).map(|number| format!("web-{number}")).collect();
    env.set_load(600.0).await;
    for name in &names {
        env.workload("Deployment", name, 2).await;
    }
    allow_only(&env, ("Deployment", &names[0]), "<= 4", 9).await;
    let operator = env.operator().await;
    for name in &names {
        env.autoscale(name, "Deployment", name, "").await;
    }
    for name in &names {
        env.wait_condition(name, "AbleToScale", "False", "FailedUpdateScale")
            .await;
    }

    let denied = || operator.metric("metric_autoscaler_scale_writes_total", r#"outcome="failed""#);
    let (began, before) = (Instant::now(), denied().await);
    operator.wait_evaluations(8 * AUTOSCALERS).await;
    let retries = denied().await - before;
    // The margin covers the writes that were in flight at the start.
    let budget = began.elapsed().as_secs_f64() + f64::from(AUTOSCALERS);
    assert!((1.0..=budget).contains(&retries), "{retries} retries, budget {budget}");
    for name in &names {
        let message = env
            .wait_condition(name, "AbleToScale", "False", "FailedUpdateScale")
            .await;
        assert_contains(&message, REASON);
    }

    env.set_load(400.0).await;
    for name in &names {
        env.wait_replicas("Deployment", name, 4).await;
    }
}
