//! The operator's RBAC permissions: it needs all that it has, and it reports a missing one.

use std::time::Instant;

use autoscaler_api::{GROUP, Status};
use autoscaler_testkit::audit::Mark;
use autoscaler_testkit::tcp_proxy::TcpProxy;
use autoscaler_testkit::wait::eventually;
use kube::api::{DeleteParams, Patch, PatchParams};
use serde_json::json;

use crate::access::rights_in_file;
use crate::membership::profiles;
use crate::operator::Operator;
use crate::scaling::per_pod;
use crate::shared::rbac_file;
use crate::test_env::{DEADLINE, TestEnv, assert_mentions};
use autoscaler_testkit::rights::Right;

const KINDS: [&str; 3] = ["Deployment", "ReplicaSet", "StatefulSet"];

#[tokio::test]
async fn operator_uses_every_granted_permission_and_needs_no_other() {
    let env = TestEnv::with_profiles("rights").await;
    let rights = installed_permissions();
    // Roles take effect shortly after they are applied, and a denial before that would be meaningless.
    env.wait_for_rights(&rights).await;

    let mark = env.mark();
    let operator = env.operator().await;
    scale_every_kind(&env).await;
    scale_every_kind_by_hand(&env).await;
    follow_pods(&env).await;
    profiles::answered(&env).await;
    write_over_a_stale_version(&env).await;
    lose_the_lease(&env, &operator).await;

    let requests = env.all_requests_since(mark).await;
    let denied: Vec<_> = requests.iter().filter(|request| request.code == 403).collect();
    assert!(denied.is_empty(), "{denied:#?}");
    // The operator lists events only after a StatefulSet has lacked pods for two minutes. `describe::shortage` tests
    // that.
    let is_used_elsewhere = |right: &Right| (right.verb.as_str(), right.resource.as_str()) == ("list", "events");
    let is_used = |right: &Right| is_used_elsewhere(right) || requests.iter().any(|request| right.allows(request));
    let unused: Vec<_> = rights.iter().filter(|right| !is_used(right)).collect();
    assert!(unused.is_empty(), "{unused:#?}");
}

/// Returns the permissions of a cluster-wide installation.
fn installed_permissions() -> Vec<Right> {
    ["operator_role.yaml", "profile_role.yaml", "leader_role.yaml"]
        .map(rights_in_file)
        .concat()
}

async fn scale_every_kind(env: &TestEnv) {
    env.set_load(300.0).await;
    for kind in KINDS {
        let name = kind.to_lowercase();
        env.create_workload(kind, &name, 1).await;
        env.autoscale(&name, kind, &name, "").await;
    }
    for kind in KINDS {
        let name = kind.to_lowercase();
        env.wait_wanted(kind, &name, 3).await;
        env.wait_condition(&name, "Ready", "True", "ValidMetricFound").await;
    }
}

/// Scales each kind manually, which makes the operator read the target from the API server.
async fn scale_every_kind_by_hand(env: &TestEnv) {
    for kind in KINDS {
        env.scale_by_hand(kind, &kind.to_lowercase(), 2).await;
        env.wait_wanted(kind, &kind.to_lowercase(), 3).await;
    }
}

async fn follow_pods(env: &TestEnv) {
    env.workload("StatefulSet", "web", 1).await;
    per_pod::set(env, "web-0", 200.0).await;
    per_pod::autoscale(env, "StatefulSet", "web", "").await;
    env.wait_wanted("StatefulSet", "web", 2).await;
}

/// Annotates an autoscaler, so that the operator's next status write has a stale `resourceVersion`.
async fn write_over_a_stale_version(env: &TestEnv) {
    let annotation = Patch::Merge(json!({"metadata": {"annotations": {"somebody": "else"}}}));
    let parameters = PatchParams::default();
    env.autoscalers()
        .patch("deployment", &parameters, &annotation)
        .await
        .unwrap();
    env.set_load(200.0).await;
    env.wait_status("deployment", "the scale-down is reported", |status| {
        (status.last_replicas == Some(2)).then_some(())
    })
    .await;
}

/// Deletes the Lease, so that the leader has to create it again.
async fn lose_the_lease(env: &TestEnv, operator: &Operator) {
    let leases = env.leases();
    leases
        .delete("metric-autoscaler", &DeleteParams::default())
        .await
        .unwrap();
    eventually("the lease is held again", DEADLINE, || async {
        let lease = leases.get_opt("metric-autoscaler").await.unwrap()?;
        lease.spec?.holder_identity.filter(|holder| !holder.is_empty())
    })
    .await;
    operator.wait_ready().await;
    operator.wait_evaluations(3).await;
}

#[tokio::test]
async fn operator_gets_no_forbidden_response_if_keda_is_not_installed() {
    let env = TestEnv::on_second_plane("no-keda").await;
    let rights = installed_permissions();
    env.wait_for_rights(&rights).await;
    let mark = env.mark();
    let _operator = env.operator().await;
    scale_every_kind(&env).await;
    assert_eq!(
        keda_and_denied_requests(&env, mark).await,
        [("/apis/keda.sh/v1alpha1".to_owned(), 404)]
    );
}

/// `config/namespaced` has the rules of the `ClusterRole` as a Role.
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn namespaced_role_is_enough_for_one_namespace() {
    let env = TestEnv::new("one-namespace").await;
    env.use_namespaced_role().await;
    let mark = env.mark();
    let _operator = env.operator_with("operator", &["--built-in-profiles-only"]).await;
    scale_every_kind(&env).await;
    follow_pods(&env).await;
    let requests = env.all_requests_since(mark).await;
    let denied: Vec<_> = requests.iter().filter(|request| request.code == 403).collect();
    assert!(denied.is_empty(), "{denied:#?}");
}

/// Returns the URI and status code of each request that was about KEDA or was denied.
async fn keda_and_denied_requests(env: &TestEnv, mark: Mark) -> Vec<(String, u16)> {
    let requests = env.all_requests_since(mark).await;
    let relevant = requests
        .into_iter()
        .filter(|request| request.uri.contains("keda.sh") || request.code == 403);
    relevant.map(|request| (request.uri, request.code)).collect()
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn missing_permission_to_scale_one_kind_does_not_affect_other_kinds() {
    let env = TestEnv::new("one-kind").await;
    let _operator = env.operator().await;
    scale_every_kind(&env).await;
    let deployments = [Right::new("apps", "deployments/scale", "patch")];
    env.revoke_permissions(&deployments).await;
    env.set_load(500.0).await;
    env.wait_wanted("StatefulSet", "statefulset", 5).await;
    env.wait_wanted("ReplicaSet", "replicaset", 5).await;
    let message = env
        .wait_condition("deployment", "AbleToScale", "False", "Forbidden")
        .await;
    let rule = r#"{"apiGroups":["apps"],"resources":["deployments/scale"],"verbs":["get","patch"]}"#;
    assert_mentions(
        &message,
        &[r#"patch resource "deployments/scale" in API group "apps""#, rule],
    );
    assert_eq!(env.replicas("Deployment", "deployment").await, 3);

    env.restore_permissions(&deployments).await;
    env.wait_wanted("Deployment", "deployment", 5).await;
}

#[tokio::test]
async fn reapplying_the_operator_role_changes_nothing() {
    let env = TestEnv::new("again").await;
    let output = env.plane.apply(&rbac_file("operator_role.yaml")).await.unwrap();
    for line in output.lines() {
        assert!(
            line.ends_with(" unchanged"),
            "reapplying would briefly revoke the permissions: {output}"
        );
    }
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn denied_status_writes_back_off_and_do_not_repeat_events() {
    let env = TestEnv::new("mute").await;
    env.revoke_permissions(&[Right::new(GROUP, "metricautoscalers/status", "patch")])
        .await;
    let operator = env.operator().await;
    env.set_load(300.0).await;
    env.workload("Deployment", "web", 1).await;
    let began = Instant::now();
    env.autoscale("web", "Deployment", "web", "").await;
    env.wait_wanted("Deployment", "web", 3).await;
    operator.wait_evaluations(4).await;
    for reason in ["ValidMetricFound", "SuccessfulRescale"] {
        let events = env.events("web", reason).await;
        assert_eq!(events.len(), 1, "{events:#?}");
    }
    let unseen = Status {
        observed_generation: Some(-1),
        ..Status::default()
    };
    assert_eq!(env.status("web").await, unseen);
    // Denied writes back off: one at the start, and then after 1, 2, 4, 8 and more seconds.
    operator.wait_evaluations(8).await;
    let denied = operator
        .metric("metric_autoscaler_status_writes_total", "forbidden")
        .await;
    let allowed = f64::from(began.elapsed().as_secs_f32()).log2().ceil() + 2.0;
    assert!((1.0..=allowed).contains(&denied), "{denied} of {allowed}");
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn autoscaler_deleted_while_the_watch_is_down_stops_scaling() {
    let env = TestEnv::new("unseen").await;
    env.set_load(200.0).await;
    let network = TcpProxy::start(env.plane.api_server_address());
    let operator = env.start_operator_via(network.address(), "operator", &[]).await;
    operator.wait_ready().await;
    for name in ["web", "other"] {
        env.workload("Deployment", name, 2).await;
        env.autoscale(name, "Deployment", name, "").await;
        env.wait_condition(name, "Ready", "True", "ValidMetricFound").await;
    }
    // Break the watch of autoscalers, and prevent it from restarting.
    env.revoke_permissions(&[Right::new(GROUP, "metricautoscalers", "watch")])
        .await;
    network.sever();
    env.autoscalers().delete("web", &DeleteParams::default()).await.unwrap();
    env.set_load(300.0).await;
    eventually("a status write reveals the deletion", DEADLINE, || async {
        let not_found = operator.metric("metric_autoscaler_status_writes_total", "not_found");
        not_found.await > 0.0
    })
    .await;

    let mark = env.mark();
    env.set_load(500.0).await;
    env.wait_wanted("Deployment", "other", 5).await;
    operator.wait_evaluations(3).await;
    let scaled = env.scale_writes_since(mark).await;
    assert!(scaled.iter().all(|request| request.name == "other"), "{scaled:?}");
}
