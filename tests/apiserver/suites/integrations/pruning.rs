//! Real Argo CD prunes or deletes the operator's installation. The autoscalers and the user's Secrets stay.

use std::fs;

use autoscaler_testkit::argo_cd::NAMESPACE;
use autoscaler_testkit::wait::eventually;
use rstest::rstest;
use serde_json::json;

use super::application::{Application, Source, start_argo_cd};
use super::helm::before_installation;
use crate::test_env::{DEADLINE, TestEnv};

/// A manifest that stays in git, because Argo CD does not prune an Application down to nothing.
const OTHER: &str = "{apiVersion: v1, kind: ConfigMap, metadata: {name: other}}";

#[rstest]
#[tokio::test]
#[ignore = "needs its own network: make test-integrations"]
async fn autoscalers_and_secrets_outlast_the_pruning_and_the_deletion_of_the_installation(
    #[values(Source::Manifests, Source::Chart)] source: Source,
) {
    let env = before_installation(&format!("pruning-{source:?}").to_lowercase()).await;
    let _argo_cd = start_argo_cd(&env.plane).await;
    let everything = r#"{"spec": {"clusterResourceWhitelist": [{"group": "*", "kind": "*"}]}}"#;
    env.shell(&format!(
        "kubectl -n {NAMESPACE} patch appproject default --type=merge -p '{everything}'"
    ))
    .await;
    let spec = json!({
        "destination": {"namespace": "metric-autoscaler"},
        "syncPolicy": {"automated": {"prune": true, "selfHeal": false}, "syncOptions": ["CreateNamespace=true"]},
    });
    let application = Application::from_manifest(env, source, OTHER, &spec).await;
    let env = &application.env;
    // The chart is a subchart, so that git can lose it.
    let (add, remove) = match source {
        Source::Manifests => (
            "kubectl kustomize ../../config/default >install.yaml",
            "rm install.yaml",
        ),
        Source::Chart => (
            "mkdir ../charts; cp -RL ../../config/chart ../charts/",
            "rm -r ../charts",
        ),
    };
    application.push(add).await;
    wait_installed(env, true).await;
    let established = ["wait", "--for=condition=Established", "crd", "--all"];
    eventually("the CRDs are served", DEADLINE, || env.plane.run(&established)).await;
    env.autoscale("web", "Deployment", "web", "").await;
    env.shell("kubectl -n metric-autoscaler create secret generic login --from-literal=token=secret")
        .await;

    let revision = application.push(remove).await;
    application
        .wait("the commit is synced", |object| {
            let operation = &object["status"]["operationState"];
            operation["syncResult"]["revision"] == revision.as_str() && operation["phase"] == "Succeeded"
        })
        .await;
    wait_installed(env, false).await;
    assert_kept(env).await;

    application.push(add).await;
    wait_installed(env, true).await;
    let cascade = json!({"metadata": {"finalizers": ["resources-finalizer.argocd.argoproj.io"]}});
    fs::write(env.directory.join("cascade.json"), cascade.to_string()).unwrap();
    env.shell(&format!(
        "kubectl -n {NAMESPACE} patch application $NS --type=merge --patch-file cascade.json
        kubectl -n {NAMESPACE} delete application $NS --timeout=4m"
    ))
    .await;
    wait_installed(env, false).await;
    assert_kept(env).await;
}

async fn wait_installed(env: &TestEnv, wanted: bool) {
    let get = "kubectl -n metric-autoscaler get deployment metric-autoscaler --ignore-not-found -o name";
    eventually(&format!("the operator is installed: {wanted}"), DEADLINE, || async {
        env.shell(get).await.is_empty() != wanted
    })
    .await;
}

/// Asserts that the objects exist, and that their deletion has not begun.
async fn assert_kept(env: &TestEnv) {
    let script = "get() { kubectl get \"$@\" -o jsonpath='{..deletionTimestamp}'; }
        get mas/web namespace/metric-autoscaler crd/{metricautoscalers,membershipprofiles}.metricautoscaler.dev
        get -n metric-autoscaler secret/login";
    assert_eq!(env.shell(script).await, "");
}
