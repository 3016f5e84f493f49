//! Checks that membership operations need every rule in `config/rbac/membership_role.yaml`, and nothing more. The roles
//! are shipped unbound, so these tests bind them as `docs/guide/stateful.md` describes. The admission policies of
//! `config/default` are enforced, to show that they deny nothing that the operator needs.

use std::time::Duration;

use autoscaler_testkit::recorder::{Call, Side};
use autoscaler_testkit::rights::Right;
use autoscaler_testkit::wait::eventually;
use kube::api::DeleteParams;

use super::member_cluster::MemberCluster;
use crate::access::rights_in_file;
use crate::install::manifests::guard;
use crate::plugin::as_admin;
use crate::test_env::TestEnv;

const TIMEOUT: Duration = Duration::from_mins(8);

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn membership_roles_have_no_unused_or_missing_permission() {
    let cluster = MemberCluster::new("member-rights", 2).await;
    cluster.grant_cluster_permissions().await;
    let rights = rights_in_file("membership_role.yaml");
    let env = &cluster.env;
    env.wait_for_rights(&rights).await;
    guard::enforce(env).await;

    let mark = env.mark();
    let _operator = env.operator().await;
    cluster.autoscale(300.0).await;
    guard::wait_lowerable(env, "broker", 1, false).await;
    cluster.wait_members(3).await;
    cluster.wait_steady().await;
    delete_during_leave(&cluster, async || ()).await;
    cluster.wait_members(2).await;
    // With the autoscaler deleted, remove a member and its claim without a drain, so that the survivor must forget it.
    guard::wait_lowerable(env, "broker", 1, true).await;
    env.scale_by_hand("StatefulSet", "broker", 1).await;
    cluster.wait_pods(1).await;
    env.typed("delete pvc data-broker-1", "").await.unwrap();
    cluster.autoscale(100.0).await;
    let nodes = Right::new("", "nodes", "list");
    eventually("the operator lists the nodes", TIMEOUT, || async {
        let requests = env.all_requests_since(mark).await;
        let has_listed = requests.iter().any(|request| nodes.allows(request));
        has_listed
            .then_some(())
            .ok_or(format!("{:?}", env.status("broker").await.conditions))
    })
    .await;

    let requests = env.all_requests_since(mark).await;
    let denied: Vec<_> = requests.iter().filter(|request| request.code == 403).collect();
    assert!(denied.is_empty(), "{denied:#?}");
    let is_used = |right: &Right| requests.iter().any(|request| right.allows(request));
    let unused: Vec<_> = rights.iter().filter(|right| !is_used(right)).collect();
    assert!(unused.is_empty(), "{unused:#?}");
}

/// When a namespace is deleted, its objects are deleted in any order. If the autoscaler kept its finalizer, the
/// deletion would never finish.
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn m13_finalizer_is_released_when_the_role_binding_is_deleted_first() {
    let cluster = MemberCluster::new("member-namespace", 3).await;
    cluster.grant_cluster_permissions().await;
    let env = &cluster.env;
    env.rights_are_missing();
    let _operator = env.operator().await;
    cluster.autoscale(300.0).await;
    cluster.wait_steady().await;
    let delete_others = async || {
        for object in ["rolebinding/metric-autoscaler-membership", "statefulset/broker"] {
            let deleted = env.plane.kubectl(&["delete", object, "-n", &env.namespace]).await;
            assert!(deleted.unwrap().success, "{object}");
        }
    };
    delete_during_leave(&cluster, delete_others).await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn m13_status_gives_the_command_that_ends_the_deletion_of_a_namespace() {
    let cluster = MemberCluster::new("member-stuck", 3).await;
    let env = &cluster.env;
    env.rights_are_missing();
    // The operator's account and its Lease are in another namespace, as in an installation.
    let mut home = TestEnv::on(&env.plane, "member-stuck-home").await;
    home.watches_profiles = true;
    home.source.clone_from(&env.source);
    home.rights_are_missing();
    let account = format!("--serviceaccount={}:metric-autoscaler", home.namespace);
    env.shell(&format!(
        "kubectl create rolebinding home --clusterrole=metric-autoscaler-membership {account}"
    ))
    .await;
    let _operator = home.operator_with("operator", &["--namespace", &env.namespace]).await;
    cluster.autoscale(300.0).await;
    cluster.wait_steady().await;
    let mut leave = cluster
        .kubelet
        .log()
        .hold(Side::Before, |call: &Call| call.path.contains("--kill_sessions"));
    env.set_load(200.0).await;
    leave.reached(TIMEOUT).await.unwrap();
    env.shell("kubectl delete rolebinding home; kubectl delete namespace $NS --wait=false")
        .await;
    leave.release();
    env.wait_summary_mentions("broker", &["finalizer", "metric-autoscaler-metadata"])
        .await;
    let (_, why, _) = as_admin(env, "why broker").await;
    let command = why.lines().find_map(|line| line.split_once(" or run ")).unwrap().1;
    env.shell(&format!(
        "{command}; kubectl wait --for=delete mas/broker --timeout=60s"
    ))
    .await;
}

/// Deletes the autoscaler during the hard leave, and waits until it is gone. The operator keeps its finalizer until the
/// leave ends, and meanwhile checks whether the namespace is being deleted.
async fn delete_during_leave(cluster: &MemberCluster, before_deletion: impl AsyncFnOnce()) {
    let env = &cluster.env;
    let is_leave = |call: &Call| call.path.contains("--kill_sessions");
    let mut leave = cluster.kubelet.log().hold(Side::Before, is_leave);
    env.set_load(200.0).await;
    leave.reached(TIMEOUT).await.unwrap();
    before_deletion().await;
    let autoscalers = env.autoscalers();
    autoscalers.delete("broker", &DeleteParams::default()).await.unwrap();
    leave.release();
    eventually("the autoscaler is gone", TIMEOUT, || async {
        let found = autoscalers.get_opt("broker").await.unwrap();
        found.map_or(Ok(()), |found| Err(format!("{:?}", found.metadata.finalizers)))
    })
    .await;
}
