//! Variations of a broker installation: retained claims, a start ordinal other than 0, a management API that needs a
//! key, and a preStop hook.

use std::fs;

use autoscaler_api::conditions::reason;
use autoscaler_core::membership::Wait;
use autoscaler_testkit::kubelet::sets::SetOptions;
use kube::api::DeleteParams;
use serde_json::json;

use crate::membership::crash_case::CrashCase;
use crate::membership::point::{HARD, SOFT, effect};
use crate::test_env::assert_contains;

const KEY: &str = "a-key-of-a-test";

#[tokio::test]
#[ignore = "slow: make test-membership"]
async fn m16_scale_up_waits_until_the_user_deletes_the_pvcs_that_they_chose_to_keep() {
    let mut case = CrashCase::new("kept", 5, 15).await;
    case.keeps_claims = true;
    let _operator = case.operator("operator").await;
    case.autoscale().await;
    case.recommend(3).await;
    case.wait_steady_with(3).await;
    assert_eq!(case.cluster.claim_uids().await.len(), 5);
    let env = &case.cluster.env;
    env.set_load(500.0).await;
    let claims = case.cluster.claims();
    for (ordinal, members) in [(3, 4), (4, 5)] {
        let message = case.cluster.wait_stable("False", reason::STALE_CLAIM).await;
        assert_contains(&message, &case.cluster.wait_text(ordinal, members, &Wait::StaleClaim));
        // No pod was started on the stale claim.
        assert_eq!(env.replicas("StatefulSet", "broker").await, ordinal);
        let name = format!("data-broker-{ordinal}");
        claims.delete(&name, &DeleteParams::default()).await.unwrap();
        case.cluster.wait_members(members).await;
    }
    let end = case.end(5).await;
    assert_eq!((end.messages, end.residue), (case.published.clone(), Vec::new()));
    assert_eq!(case.violations(), Vec::<String>::new());
}

#[tokio::test]
#[ignore = "slow: make test-membership"]
async fn highest_member_leaves_and_rejoins_when_ordinals_start_at_ten() {
    let case = CrashCase::with_options("ten", 3, 15, |options| options.start = 10).await;
    let _operator = case.operator("operator").await;
    case.autoscale().await;
    case.recommend(2).await;
    case.wait_steady_with(2).await;
    assert_contains(&case.cluster.describe().await, &case.cluster.left_text(3));
    for act in [SOFT, HARD] {
        let calls = case.cluster.operators_calls().into_iter();
        let recipients: Vec<_> = calls
            .filter(|call| effect(call).as_deref() == Some(act))
            .map(|call| call.callee.pod)
            .collect();
        assert_eq!(recipients, ["broker-12"], "{act}");
    }
    case.recommend(3).await;
    let end = case.end(3).await;
    assert_eq!((end.messages, end.residue), (case.published.clone(), Vec::new()));
    assert_eq!(case.violations(), Vec::<String>::new());
}

#[tokio::test]
#[ignore = "slow: make test-membership"]
async fn missing_or_wrong_api_key_is_reported_and_blocks_the_leave() {
    let customize = |options: &mut SetOptions<'_>| options.flags.push("--auth-mode=apikey".to_owned());
    let case = CrashCase::with_options("key", 3, 15, customize).await;
    let env = &case.cluster.env;
    // Add the key after all brokers have joined, because a broker that already holds data cannot join.
    let add = ["api-key", "add", &format!("key={KEY}")].map(str::to_owned);
    case.broker(0).unwrap().vmq_admin(&add).await.unwrap();
    let needed = json!({"member": {"credential": {"optional": false}}});
    case.edit_profile(needed).await;
    let directory = env.directory.join("credentials");
    fs::create_dir_all(&directory).unwrap();
    let file = directory.join(format!("{}.vernemq-api-key", env.namespace));
    let flags = ["--credentials-dir", &directory.display().to_string()];
    let operator = env.operator_with("operator", &flags).await;

    case.autoscale().await;
    case.recommend(2).await;
    let message = case.cluster.wait_healthy("False", reason::CREDENTIAL_MISSING).await;
    assert_contains(&message, &file.display().to_string());
    fs::write(&file, "another-key").unwrap();
    let message = case.cluster.wait_healthy("False", reason::MEMBER_SILENT).await;
    assert_contains(&message, "401");
    operator.wait_evaluations(3).await;
    assert_eq!(case.cluster.calls("/api/v1/cluster/leave"), 0);
    assert_eq!(env.replicas("StatefulSet", "broker").await, 3);

    fs::write(&file, KEY).unwrap();
    case.wait_steady_with(2).await;
    let output = case.cluster.describe().await + &fs::read_to_string(env.directory.join("operator.log")).unwrap();
    assert!(
        !output.contains(KEY) && !output.contains("another-key"),
        "a key was leaked"
    );
}

#[tokio::test]
#[ignore = "slow: make test-membership"]
async fn pre_stop_hook_that_also_leaves_the_cluster_loses_no_messages() {
    let case = CrashCase::with_options("hook", 3, 15, |options| options.leaves_in_pre_stop = true).await;
    let _operator = case.operator("operator").await;
    case.autoscale().await;
    case.recommend(2).await;
    let end = case.end(2).await;
    assert_eq!((end.messages, end.residue), (case.published.clone(), Vec::new()));
    case.recommend(3).await;
    let end = case.end(3).await;
    assert_eq!((end.messages, end.residue), (case.published.clone(), Vec::new()));
    assert_eq!(case.cluster.calls("--kill_sessions"), 1);
    assert_eq!(case.violations(), Vec::<String>::new());
}
