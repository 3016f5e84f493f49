//! What operations on members need beyond the base role: the roles of `config/rbac/membership_role.yaml`, each rule of them,
//! and nothing else. They are shipped unbound, so the installed operator does not use them: here they are bound as
//! `docs/guide/stateful.md` says. The policies of `config/guard` are in force: they take nothing from it that it needs.

use std::time::Duration;

use autoscaler_testkit::recorder::{Call, Side};
use autoscaler_testkit::rights::Right;
use autoscaler_testkit::wait::eventually;
use kube::api::DeleteParams;

use super::member_cluster::MemberCluster;
use crate::access::rights_in_file;
use crate::manifests::guard;

const PATIENCE: Duration = Duration::from_mins(8);

#[tokio::test]
async fn every_right_to_work_on_members_is_used_and_none_is_missing() {
    let cluster = MemberCluster::new("member-rights", 2).await;
    cluster.give_rights_to_the_cluster().await;
    let rights = rights_in_file("membership_role.yaml");
    let env = &cluster.env;
    env.wait_for_rights(&rights).await;
    guard::enforce(env).await;

    let mark = env.mark();
    let _operator = env.operator().await;
    cluster.autoscale(300.0).await;
    guard::wait_lowerable(env, "broker", 1, false).await;
    cluster.wait_members(3).await;
    cluster.wait_rest().await;
    delete_in_the_middle_of_a_leave(&cluster, async || ()).await;
    cluster.wait_members(2).await;
    // Its autoscaler is deleted. Nobody drains it, and its claim goes with it: the other one is made to forget it.
    guard::wait_lowerable(env, "broker", 1, true).await;
    env.scale_by_hand("StatefulSet", "broker", 1).await;
    cluster.wait_pods(1).await;
    cluster.autoscale(100.0).await;
    let nodes = Right::new("", "nodes", "list");
    eventually("the nodes are asked for", PATIENCE, || async {
        let requests = env.all_requests_since(mark).await;
        let asked = requests.iter().any(|request| nodes.allows(request));
        asked
            .then_some(())
            .ok_or(format!("{:?}", env.status("broker").await.conditions))
    })
    .await;

    let requests = env.all_requests_since(mark).await;
    let refused: Vec<_> = requests.iter().filter(|request| request.code == 403).collect();
    assert!(refused.is_empty(), "{refused:#?}");
    let is_used = |right: &Right| requests.iter().any(|request| right.allows(request));
    let unused: Vec<_> = rights.iter().filter(|right| !is_used(right)).collect();
    assert!(unused.is_empty(), "{unused:#?}");
}

/// The namespace controller deletes them in any order, and a finalizer would hold the namespace for ever.
#[tokio::test]
async fn m13_an_autoscaler_in_a_namespace_that_is_deleted_is_let_go_although_its_role_binding_went_first() {
    let cluster = MemberCluster::new("member-namespace", 3).await;
    cluster.give_rights_to_the_cluster().await;
    let env = &cluster.env;
    env.rights_are_missing();
    let _operator = env.operator().await;
    cluster.autoscale(300.0).await;
    cluster.wait_rest().await;
    let go = async || {
        for object in ["rolebinding/metric-autoscaler-membership", "statefulset/broker"] {
            let deleted = env.plane.kubectl(&["delete", object, "-n", &env.namespace]).await;
            assert!(deleted.unwrap().success, "{object}");
        }
    };
    delete_in_the_middle_of_a_leave(&cluster, go).await;
}

/// At the step that cannot be taken back: what holds the autoscaler is looked after until the leave has ended, and whether its
/// namespace is going, too.
async fn delete_in_the_middle_of_a_leave(cluster: &MemberCluster, and_before_it: impl AsyncFnOnce()) {
    let env = &cluster.env;
    let is_leave = |call: &Call| call.path.contains("--kill_sessions");
    let mut leave = cluster.kubelet.log().hold(Side::Before, is_leave);
    env.set_load(200.0).await;
    leave.reached(PATIENCE).await.unwrap();
    and_before_it().await;
    let autoscalers = env.autoscalers();
    autoscalers.delete("broker", &DeleteParams::default()).await.unwrap();
    leave.release();
    eventually("the autoscaler is let go", PATIENCE, || async {
        let found = autoscalers.get_opt("broker").await.unwrap();
        found.map_or(Ok(()), |found| Err(format!("{:?}", found.metadata.finalizers)))
    })
    .await;
}
