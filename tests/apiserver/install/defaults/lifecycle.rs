//! The admission policies through restarts of the API server, the loss of the CRDs, and an uninstall. Each case has its
//! own control plane.

use acceptance::docs::marked;
use autoscaler_testkit::wait::eventually;
use rstest::rstest;
use serde_json::json;

use super::guard::create_members;
use super::{Installer, User, autoscaler, metric, run};
use crate::install::manifests::guard::wait_lowerable;
use crate::test_env::{DEADLINE, TestEnv};

/// Counts the admission policies and their bindings. Kubernetes 1.30 shows an empty list as one item `<unknown>`.
async fn count_policies(plane: &autoscaler_testkit::plane::ControlPlane) -> usize {
    let command = "kubectl get validatingadmissionpolicies,validatingadmissionpolicybindings -o name";
    let names = run(plane, command).await;
    names.lines().filter(|name| !name.ends_with("<unknown>")).count()
}

#[rstest]
#[ignore = "slow: make test-oldest"]
#[case::manifests(Installer::Manifests)]
#[ignore = "needs Helm: make test-integrations"]
#[case::chart(Installer::Chart)]
#[tokio::test]
async fn m12_guard_blocks_nothing_without_the_crds_and_a_namespaced_installation_has_no_policy(
    #[case] installer: Installer,
) {
    let plane = &installer.start().await;
    let env = installer.env_on(plane, "lifecycle").await;
    env.create_workload("StatefulSet", "other", 5).await;
    create_members(&env, "broker", json!({})).await;
    wait_lowerable(&env, "broker", 1, false).await;
    plane.api_server.restart().await.unwrap();
    env.typed("scale statefulset other --replicas=4", "").await.unwrap();
    wait_lowerable(&env, "broker", 1, false).await;

    run(plane, "kubectl delete -f crds").await;
    env.typed("scale statefulset other --replicas=3", "").await.unwrap();
    plane.api_server.restart().await.unwrap();
    env.typed("scale statefulset other --replicas=2", "").await.unwrap();
    env.typed("rollout restart statefulset other", "").await.unwrap();

    run(plane, "kubectl apply --server-side -f crds").await;
    let established = ["wait", "--for=condition=Established", "crd", "--all"];
    eventually("the CRDs are served", DEADLINE, || plane.run(&established)).await;
    // The client's connections have ended with the restarts.
    let env = env.for_another_test();
    create_members(&env, "again", json!({})).await;
    wait_lowerable(&env, "again", 1, false).await;

    uninstall(&env, installer).await;
    install_in_one_namespace(&env, installer).await;
}

async fn uninstall(env: &TestEnv, installer: Installer) {
    let plane = &env.plane;
    if installer == Installer::Manifests {
        // The guides of 0.9.0 apply these after config/default.
        let additions = "kubectl apply -k config/guard
            kubectl apply -f config/strict/who_may_autoscale.yaml
            kubectl apply -k config/strict";
        run(plane, additions).await;
        run(plane, &marked("uninstall-kubectl")[0]).await;
        // Users can still write autoscalers, so the policies stay.
        assert_eq!(count_policies(plane).await, 12);
        run(plane, &marked("uninstall-all")[0]).await;
    } else {
        run(plane, &marked("uninstall-helm")[0]).await;
        run(plane, &marked("uninstall-crds")[0]).await;
    }
    assert_eq!(count_policies(plane).await, 0);
}

/// Installs and upgrades an operator as the admin of the namespace `default`, whose users then need no grant.
async fn install_in_one_namespace(env: &TestEnv, installer: Installer) {
    let plane = &env.plane;
    let admin = "kubectl create rolebinding admin --clusterrole=admin --group=default-admins";
    let prepare = marked("namespaced-admin")[0].replace("shop", "default");
    run(
        plane,
        &format!("{admin}\n{prepare}\nkubectl apply --server-side -k config/crd"),
    )
    .await;
    let established = ["wait", "--for=condition=Established", "crd", "--all"];
    eventually("the CRDs are served", DEADLINE, || plane.run(&established)).await;
    let ann = User::with_role(env, "ann", "edit").await;
    let can_i = ["auth", "can-i", "list", "mas", "--as=team", "--as-group=default-admins"];
    eventually("the team is an admin", DEADLINE, || plane.run(&can_i)).await;

    let script = match installer {
        Installer::Manifests => "kubectl apply -k config/namespaced --as=team --as-group=default-admins\n".repeat(2),
        Installer::Chart => format!(
            "export HELM_KUBEASUSER=team HELM_KUBEASGROUPS=default-admins\n{}\n\
             helm upgrade metric-autoscaler config/chart --reuse-values --set members.guard=false",
            marked("namespaced-team")[0]
                .replace("shop", "default")
                .replace(" --wait", "")
        ),
    };
    run(plane, &script).await;
    assert_eq!(count_policies(plane).await, 0);
    let object = autoscaler(env, "web", json!({"metrics": [metric("load", "up")]}));
    eventually("the query is admitted", DEADLINE, || ann.create(&object)).await;
}
