//! Each test makes a mistake, follows the advice to the letter, and checks the outcome.

mod closed_loop;
mod inflated;
mod low_results;
mod queries;
mod remedies;
mod setup;

use acceptance::docs::marked;
use serde_json::json;

use crate::plugin::mas;
use crate::targets::writers::rival;
use crate::test_env::{TestEnv, assert_mentions};

/// Returns the text between the first `start` and the next `end`, or the end of the message.
#[track_caller]
fn between<'a>(message: &'a str, start: &str, end: char) -> &'a str {
    let (_, rest) = message.split_once(start).expect(message);
    rest.split(end).next().unwrap()
}

#[tokio::test]
async fn r44_autoscaler_with_a_wrong_target_scales_once_it_is_deleted_and_applied_again() {
    let env = TestEnv::new("wrong-target").await;
    env.set_load(300.0).await;
    env.workload("Deployment", "shop", 1).await;
    let _operator = env.operator().await;
    let manifest = env.autoscaler_manifest("web", "Deployment", "shpo", &env.default_spec(""));
    let mut manifest = manifest.replace("Deployment", "deployment");
    for (reason, wrong, right) in [
        ("TargetHasNoScale", "deployment", "Deployment"),
        ("TargetNotFound", "shpo", "shop"),
    ] {
        env.typed("apply -f -", &manifest).await.unwrap();
        let message = env.wait_condition("web", "Ready", "False", reason).await;
        assert_mentions(&message, &[wrong, "Deployment", "delete", "apply"]);
        manifest = manifest.replace(wrong, right);
        env.typed("delete mas web", "").await.unwrap();
    }
    env.typed("apply -f -", &manifest).await.unwrap();
    env.wait_wanted("Deployment", "shop", 3).await;
}

#[tokio::test]
async fn r22_kind_in_lower_case_is_a_conflict_in_an_hpa_but_not_in_a_metric_autoscaler() {
    let env = TestEnv::new("lower-case").await;
    env.set_load(300.0).await;
    env.workload("Deployment", "web", 1).await;
    let hpa = rival(&env, "HorizontalPodAutoscaler").replace("Deployment", "deployment");
    assert_mentions(
        &mas(&["convert", "-f", "-"], hpa.as_bytes()).await.1,
        &["kind: Deployment"],
    );
    env.create(&hpa).await;
    let older = env.autoscaler_manifest("older", "Deployment", "web", &env.default_spec(""));
    env.create(&older.replace("Deployment", "deployment")).await;
    let operator = env.operator().await;
    operator.wait_evaluations(2).await;
    env.autoscale("web", "Deployment", "web", "").await;
    env.wait_condition("web", "Ready", "False", "TargetConflict").await;
    assert_eq!(env.replicas("Deployment", "web").await, 1);
    env.typed("delete hpa theirs", "").await.unwrap();
    env.wait_wanted("Deployment", "web", 3).await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn migrated_autoscaler_still_scales_after_its_file_is_applied_again() {
    let env = TestEnv::new("switch-over").await;
    env.set_load(100.0).await;
    env.workload("Deployment", "web", 1).await;
    let metadata = json!({"serverAddress": env.prometheus.url(), "query": env.load(), "threshold": "100"});
    let spec = json!({"scaleTargetRef": {"name": "web"}, "pollingInterval": 1, "triggers": [{"type": "prometheus", "metadata": metadata}]});
    let old =
        json!({"apiVersion": "keda.sh/v1alpha1", "kind": "ScaledObject", "metadata": {"name": "web"}, "spec": spec});
    env.typed("create -f -", &old.to_string()).await.unwrap();
    let _operator = env.operator().await;
    let [convert, activate] = marked("switch-over").try_into().unwrap();
    env.shell(&convert.replace("hpa/", "scaledobject/")).await;
    env.wait_condition("web", "Ready", "True", "DryRun").await;
    env.shell(&activate).await;
    env.wait_condition("web", "Ready", "False", "TargetConflict").await;
    env.shell("kubectl delete scaledobject/web; kubectl apply -f new.yaml")
        .await;
    env.set_load(300.0).await;
    env.wait_wanted("Deployment", "web", 3).await;
}
