//! The target changes while the operator's write is in flight (R20). A gate holds the write in the API server.

use autoscaler_testkit::audit::Mark;
use kube::api::{DeleteParams, Patch, PatchParams};
use rstest::rstest;
use serde_json::json;

use crate::brokers;
use crate::gated::GatedEnv;
use crate::operator::Operator;
use crate::test_env::assert_mentions;

/// Starts a target of 2 replicas whose load needs 5, and returns once the operator's write is held at the gate.
async fn hold_first_write(kind: &str) -> (GatedEnv, Operator, Mark) {
    let gated = GatedEnv::closed("race").await;
    let env = &gated.env;
    env.set_load(500.0).await;
    if kind == "Broker" {
        brokers::install(&env.plane).await;
        let rules = [
            "{apiGroups: [example.com], resources: [brokers], verbs: [get, list, watch]}",
            "{apiGroups: [example.com], resources: [brokers/scale], verbs: [get]}",
        ];
        brokers::grant(env, &rules).await;
        brokers::create(env, "web", 2).await;
    } else {
        env.workload(kind, "web", 2).await;
    }
    let mark = env.mark();
    let operator = env.operator().await;
    // Allow only one scheduled evaluation, so that anything further is a reaction to the write's response.
    let spec = env
        .default_spec("")
        .replace("intervalSeconds: 1\n", "intervalSeconds: 3600\n")
        .replace("stabilizationWindowSeconds: 0", "stabilizationWindowSeconds: 300");
    env.apply_autoscaler("web", kind, "web", &spec).await;
    gated.wait_for_a_write().await;
    (gated, operator, mark)
}

/// Returns the status codes of the operator's scale writes since `mark`.
async fn status_codes(gated: &GatedEnv, mark: Mark) -> Vec<u16> {
    let writes = gated.env.scale_writes_since(mark).await;
    writes.iter().map(|write| write.code).collect()
}

#[rstest]
#[case("Deployment", 422)]
#[case("StatefulSet", 422)]
#[case("Broker", 409)]
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r20_manual_scale_during_a_write_is_not_overwritten(#[case] kind: &str, #[case] refused: u16) {
    let (gated, _operator, mark) = hold_first_write(kind).await;
    let env = &gated.env;
    env.scale_by_hand(kind, "web", 8).await;
    gated.open();
    let status = env
        .wait_status("web", "the manual change is observed", |status| {
            (status.current_replicas == Some(8)).then(|| status.clone())
        })
        .await;
    assert_mentions(&status.decisions.join("\n"), &["2 -> 8"]);
    assert_eq!(
        status.last_scale_time, None,
        "the change was reported as the operator's own"
    );
    assert_eq!(status.desired_replicas, Some(8));
    assert_eq!(env.replicas(kind, "web").await, 8);
    assert_eq!(status_codes(&gated, mark).await, [refused]);
}

#[rstest]
#[case("Deployment", 422)]
#[case("Broker", 409)]
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r20_target_recreated_during_a_write_is_evaluated_again(#[case] kind: &str, #[case] refused: u16) {
    let (gated, _operator, mark) = hold_first_write(kind).await;
    let env = &gated.env;
    let before = env.api(kind).get("web").await.unwrap().metadata.uid;
    env.api(kind).delete("web", &DeleteParams::default()).await.unwrap();
    // Recreate the target with the same name and replica count.
    if kind == "Broker" {
        brokers::create(env, "web", 2).await;
    } else {
        env.create_workload(kind, "web", 2).await;
    }
    gated.open();
    env.wait_wanted(kind, "web", 5).await;
    let after = env.api(kind).get("web").await.unwrap().metadata.uid;
    assert_ne!(before, after);
    assert_eq!(status_codes(&gated, mark).await, [refused, 200]);
    env.wait_status("web", "the status has the new target's UID", |status| {
        (status.target_uid == after).then_some(())
    })
    .await;
}

#[rstest]
#[case("Deployment", &[200])]
#[case("StatefulSet", &[200])]
#[case::custom_resource_without_uid_check("Broker", &[409, 200])]
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r20_e96_concurrent_changes_to_other_fields_do_not_prevent_a_scale_write(
    #[case] kind: &str,
    #[case] expected: &[u16],
) {
    let (gated, _operator, mark) = hold_first_write(kind).await;
    let env = &gated.env;
    for number in 0..3 {
        let annotation = json!({"metadata": {"annotations": {"number": number.to_string()}}});
        let parameters = PatchParams::default();
        let patch = Patch::Merge(annotation);
        env.api(kind).patch("web", &parameters, &patch).await.unwrap();
    }
    gated.open();
    env.wait_wanted(kind, "web", 5).await;
    assert_eq!(status_codes(&gated, mark).await, expected);
}
