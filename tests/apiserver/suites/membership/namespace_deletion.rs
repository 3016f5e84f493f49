//! The deletion of a namespace ends a leave, in an installation with no option set (M13).

use autoscaler_testkit::plane::PlaneOptions;
use autoscaler_testkit::recorder::{Call, Side};
use rstest::rstest;

use crate::install::defaults::{Installer, run};
use crate::membership::member_cluster::{MemberCluster, TIMEOUT};

#[rstest]
#[ignore = "slow: make test-membership"]
#[case::manifests(Installer::Manifests)]
#[ignore = "needs Helm: make test-membership"]
#[case::chart(Installer::Chart)]
#[tokio::test]
async fn m13_namespace_is_deleted_during_a_leave_with_no_option_set(#[case] installer: Installer) {
    let plane = &installer.start_with(PlaneOptions::default().with_ready_pods()).await;
    if installer == Installer::Chart {
        let upgrade = "helm upgrade metric-autoscaler config/chart -n metric-autoscaler --reuse-values";
        run(plane, upgrade).await;
    }
    let cluster = MemberCluster::brokers(installer.env_on(plane, "doomed"), 3, |_| ()).await;
    let env = &cluster.env;
    // The operator's account is in another namespace, and has the binding of the installed one.
    let mut home = installer.env_on(plane, "home").await;
    home.has_the_cluster = true;
    home.source.clone_from(&env.source);
    home.rights_are_missing();
    let account = format!("--serviceaccount={}:metric-autoscaler", home.namespace);
    let bind = format!("create rolebinding home --clusterrole=metric-autoscaler-membership {account}");
    env.typed(&bind, "").await.unwrap();
    let _operator = home.operator().await;
    cluster.autoscale(300.0).await;
    cluster.wait_steady().await;

    let is_leave = |call: &Call| call.path.contains("--kill_sessions");
    let mut leave = cluster.kubelet.log().hold(Side::Before, is_leave);
    env.set_load(200.0).await;
    leave.reached(TIMEOUT).await.unwrap();
    assert_eq!(cluster.finalizers().await.len(), 1);
    // A namespace's objects are deleted in any order, and this is the worst.
    env.shell("kubectl delete rolebinding home; kubectl delete namespace $NS --wait=false")
        .await;
    leave.release();
    env.shell("kubectl wait --for=delete namespace/$NS --timeout=5m").await;
}
