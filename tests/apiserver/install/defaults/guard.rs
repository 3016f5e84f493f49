//! The policy `who-may-lower`, as it is installed: which StatefulSets it covers, and which writes.

mod exception;
mod label;

use acceptance::docs::marked;
use autoscaler_api::KIND;
use autoscaler_testkit::wait::eventually;
use rstest::rstest;
use serde_json::{Value, json};

use super::{Installer, User, assert_refused, cpu};
use crate::install::manifests::guard::wait_lowerable;
use crate::test_env::{DEADLINE, TestEnv, assert_contains};

const POLICY: &str = "who-may-lower";

/// Returns a `StatefulSet` whose claims a scale-down deletes. Its pods stay Pending, so they start in parallel.
fn stateful_set(env: &TestEnv, name: &str, replicas: u32) -> Value {
    let mut set: Value = serde_saphyr::from_str(&env.workload_manifest("StatefulSet", name, replicas)).unwrap();
    let claim = json!({"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}});
    let more = json!({
        "podManagementPolicy": "Parallel", "persistentVolumeClaimRetentionPolicy": {"whenScaled": "Delete"},
        "volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": claim}],
    });
    json_patch::merge(&mut set["spec"], &more);
    set
}

/// Creates a `StatefulSet` of three, and an autoscaler with members. `more` overrides fields of its spec.
pub(super) async fn create_members(env: &TestEnv, name: &str, more: Value) {
    env.typed("apply -f -", &stateful_set(env, name, 3).to_string())
        .await
        .unwrap();
    create_autoscaler(env, name, more).await;
}

async fn create_autoscaler(env: &TestEnv, name: &str, more: Value) {
    let mut spec = cpu();
    spec["membership"] = json!({"profileName": "vernemq"});
    spec.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    env.create(&env.beta("StatefulSet", name, spec)).await;
}

async fn wait_effective_mode(env: &TestEnv, name: &str, mode: &str) {
    eventually(&format!("{name} runs in the mode {mode}"), DEADLINE, || async {
        env.api(KIND).get(name).await.unwrap().data["status"]["effectiveMode"] == mode
    })
    .await;
}

#[rstest]
#[case::manifests(Installer::Manifests)]
#[ignore = "needs Helm: make test-integrations"]
#[case::chart(Installer::Chart)]
#[tokio::test]
async fn m12_no_write_of_a_user_removes_members_until_the_autoscaler_allows_it(#[case] installer: Installer) {
    let env = installer.env("writes").await;
    User::with_role(&env, "ann", "edit").await;
    create_members(&env, "vernemq", json!({})).await;
    let wait_claims = async |count: usize| {
        eventually(&format!("there are {count} claims"), DEADLINE, || async {
            let claims = env.typed("get pvc -o name", "").await.unwrap();
            (claims.lines().count() == count).then_some(()).ok_or(claims)
        })
        .await;
    };
    wait_claims(3).await;
    wait_lowerable(&env, "vernemq", 1, false).await;

    let one = stateful_set(&env, "vernemq", 1);
    let mut without_replicas = one.clone();
    without_replicas["spec"].as_object_mut().unwrap().remove("replicas");
    let mut shifted = stateful_set(&env, "vernemq", 3);
    shifted["spec"]["ordinals"] = json!({"start": 2});
    for (command, input) in [
        ("apply -f -", &one),
        ("apply -f -", &without_replicas),
        ("apply -f -", &shifted),
        ("apply --server-side --force-conflicts -f -", &one),
        ("replace -f -", &one),
        ("scale statefulset vernemq --replicas=0", &Value::Null),
        (
            "scale statefulset vernemq --current-replicas=3 --replicas=2",
            &Value::Null,
        ),
    ] {
        let outcome = env.typed(&format!("{command} --as=ann"), &input.to_string()).await;
        assert_refused(&outcome.map(drop), POLICY, &json!([command, input]));
    }
    assert_eq!(env.replicas("StatefulSet", "vernemq").await, 3);
    for allowed in [
        "rollout restart statefulset vernemq --as=ann".to_owned(),
        "scale statefulset vernemq --replicas=4 --dry-run=server --as=ann".to_owned(),
        format!(
            "scale statefulset vernemq --replicas=2 --dry-run=server --as={}",
            env.user()
        ),
    ] {
        env.typed(&allowed, "").await.unwrap();
    }
    wait_claims(3).await;

    let by_hand = marked("lower-by-hand").remove(0).replace(" -n messaging", " --as=ann");
    let (annotate, rest) = by_hand.split_once('\n').unwrap();
    env.shell(annotate).await;
    wait_lowerable(&env, "vernemq", 2, true).await;
    env.shell(rest).await;
    wait_claims(2).await;

    // The guard does not delay the deletion of the namespace.
    env.typed(&format!("delete namespace {} --timeout=4m", env.namespace), "")
        .await
        .unwrap();
}

#[rstest]
#[case::manifests(Installer::Manifests)]
#[ignore = "needs Helm: make test-integrations"]
#[case::chart(Installer::Chart)]
#[tokio::test]
async fn m12_guard_covers_only_members_that_are_active_or_paused(#[case] installer: Installer) {
    let env = installer.env("modes").await;
    env.give_rights_to_members().await;
    env.create_workload("StatefulSet", "alone", 3).await;
    for (name, more) in [
        ("dry-run", json!({"mode": "DryRun"})),
        ("no-members", json!({"membership": null})),
        ("paused", json!({"mode": "Paused"})),
        ("default", json!({})),
    ] {
        create_members(&env, name, more).await;
    }
    // The API server sees the autoscalers in order, so it knows all of them once it guards the last.
    wait_lowerable(&env, "default", 1, false).await;
    for (name, is_guarded) in [
        ("alone", false),
        ("dry-run", false),
        ("no-members", false),
        ("paused", true),
    ] {
        let scale = format!("scale statefulset {name} --replicas=1 --dry-run=server");
        assert_eq!(env.typed(&scale, "").await.is_err(), is_guarded, "{name}");
    }

    let operator = env.operator_with("operator", &["--max-mode=dryrun"]).await;
    wait_lowerable(&env, "default", 1, true).await;
    let pause = json!({"metricautoscaler.dev/paused-until": "2100-01-01T00:00:00Z"});
    for name in ["dry-run", "default"] {
        env.edit(name, json!({"metadata": {"annotations": pause}})).await;
        wait_effective_mode(&env, name, "Paused").await;
    }
    wait_lowerable(&env, "default", 1, false).await;
    wait_lowerable(&env, "dry-run", 1, true).await;

    // A status that says DryRun does not lift the guard from a newer spec.
    env.edit("dry-run", json!({"metadata": {"annotations": null}})).await;
    wait_effective_mode(&env, "dry-run", "DryRun").await;
    operator.process.kill();
    env.edit("dry-run", json!({"spec": {"mode": "Active"}})).await;
    wait_lowerable(&env, "dry-run", 1, false).await;
}

#[rstest]
#[case::stale_count(false, false)]
#[case::lost_field(true, false)]
#[case::stale_count_on_the_server_side(false, true)]
#[case::lost_field_on_the_server_side(true, true)]
#[tokio::test]
async fn m12_refused_deploy_keeps_its_members_with_the_count_that_the_refusal_names_first(
    #[case] has_lost_the_field: bool,
    #[case] is_server_side: bool,
) {
    let name = format!("deploy-{has_lost_the_field}-{is_server_side}");
    let env = Installer::Manifests.env(&name).await;
    let apply = format!("apply --server-side={is_server_side} -f -");
    let mut manifest = stateful_set(&env, "broker", 4);
    env.typed(&apply, &manifest.to_string()).await.unwrap();
    create_autoscaler(&env, "broker", json!({})).await;
    wait_lowerable(&env, "broker", 1, false).await;

    manifest["spec"]["template"]["spec"]["containers"][0]["image"] = json!("newer");
    let replicas = if has_lost_the_field { json!(null) } else { json!(2) };
    json_patch::merge(&mut manifest, &json!({"spec": {"replicas": replicas}}));
    let refusal = env.typed(&apply, &manifest.to_string()).await.unwrap_err();
    let (_, message) = refusal.split_once("denied request: ").unwrap();
    let (cause, remedy) = message.split_once("apply replicas: ").unwrap();
    assert!(!cause.contains("Replicas") && !cause.contains("allow-lowering-to"));
    manifest["spec"]["replicas"] = remedy.split(' ').next().unwrap().parse().unwrap();
    env.typed(&apply, &manifest.to_string()).await.unwrap();
    let show = "get statefulset broker -o jsonpath={.spec.replicas},{.spec.template.spec.containers[0].image}";
    assert_eq!(env.typed(show, "").await.unwrap(), "4,newer");

    manifest["spec"]["ordinals"] = json!({"start": 1});
    let refusal = env.typed(&apply, &manifest.to_string()).await.unwrap_err();
    assert_contains(&refusal, "apply replicas: 4 and ordinals.start: 0");
    manifest["spec"]["ordinals"] = json!({"start": 0});
    env.typed(&apply, &manifest.to_string()).await.unwrap();
}

#[tokio::test]
async fn m12_owner_may_scale_down_only_while_the_autoscaler_reports_target_managed() {
    let env = Installer::Manifests.env("owned").await;
    env.give_rights_to_members().await;
    let create = "create configmap owner -o jsonpath={.metadata.uid}";
    let uid = env.typed(create, "").await.unwrap();
    let owner = json!({"apiVersion": "v1", "kind": "ConfigMap", "name": "owner", "uid": uid, "controller": true});
    let write = async |replicas: u32| {
        let mut set = stateful_set(&env, "broker", replicas);
        set["metadata"]["ownerReferences"] = json!([owner]);
        env.typed("apply -f -", &set.to_string()).await
    };
    write(3).await.unwrap();
    create_autoscaler(&env, "broker", json!({})).await;
    wait_lowerable(&env, "broker", 1, false).await;
    let operator = env.operator().await;
    let message = env.wait_summary("broker", "Ready", "False", "TargetManaged").await;
    assert!(
        !message.contains("ownerCheck"),
        "the CRD rejects that remedy: {message}"
    );
    wait_lowerable(&env, "broker", 1, true).await;
    write(2).await.unwrap();

    let pause = json!({"metricautoscaler.dev/paused-until": "2100-01-01T00:00:00Z"});
    for (edit, undo) in [
        (json!({"spec": {"mode": "Paused"}}), json!({"spec": {"mode": "Active"}})),
        (
            json!({"metadata": {"annotations": pause}}),
            json!({"metadata": {"annotations": null}}),
        ),
    ] {
        env.edit("broker", edit.clone()).await;
        wait_effective_mode(&env, "broker", "Paused").await;
        wait_lowerable(&env, "broker", 1, false).await;
        assert_refused(&write(1).await.map(drop), POLICY, &edit);
        env.edit("broker", undo).await;
        wait_lowerable(&env, "broker", 1, true).await;
    }

    // The status of an older spec does not lift the guard.
    operator.process.kill();
    env.edit("broker", json!({"spec": {"mode": "Paused"}})).await;
    wait_lowerable(&env, "broker", 1, false).await;
}
