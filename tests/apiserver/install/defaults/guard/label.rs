//! The label by which the guard skips an autoscaler never hides members.

use autoscaler_api::KIND;
use autoscaler_api::annotations::NO_MEMBERS;
use autoscaler_testkit::wait::eventually;
use kube::ResourceExt;
use serde_json::json;

use super::create_members;
use crate::install::defaults::{Installer, User, assert_refused, autoscaler, cpu};
use crate::install::manifests::guard::wait_lowerable;
use crate::test_env::{DEADLINE, TestEnv};

const POLICY: &str = "members-stay-guarded";

async fn is_labeled(env: &TestEnv, name: &str) -> bool {
    env.api(KIND).get(name).await.unwrap().labels().contains_key(NO_MEMBERS)
}

#[tokio::test]
#[ignore = "slow: make test-oldest"]
async fn m12_operator_labels_only_autoscalers_that_can_never_have_members() {
    let plane = &Installer::Manifests.start().await;
    let mut env = Installer::Manifests.env_on(plane, "labels").await;
    env.has_the_cluster = true;
    env.give_rights_to_members().await;
    create_members(&env, "later", json!({"membership": null})).await;
    create_members(&env, "broker", json!({})).await;
    // These have no RoleBinding for members.
    let shop = Installer::Manifests.env_on(plane, "shop").await;
    let names = ["api", "web", "worker"];
    for name in names {
        shop.create(&autoscaler(&shop, name, cpu()).to_string()).await;
    }
    wait_lowerable(&env, "broker", 1, false).await;

    let operator = env.operator().await;
    for name in names {
        eventually("the autoscaler is labeled", DEADLINE, || is_labeled(&shop, name)).await;
    }

    let manifest = autoscaler(&shop, "api", cpu()).to_string();
    shop.typed("replace -f -", &manifest).await.unwrap();
    eventually("the label is back", DEADLINE, || is_labeled(&shop, "api")).await;
    assert!(!is_labeled(&env, "later").await && !is_labeled(&env, "broker").await);

    // No operator is needed to guard members that are added later, so a rollback changes nothing either.
    operator.process.kill();
    wait_lowerable(&env, "later", 1, true).await;
    let members = json!({"spec": {"membership": {"profileName": "vernemq"}}});
    env.edit("later", members).await;
    wait_lowerable(&env, "later", 1, false).await;
}

#[tokio::test]
async fn m12_label_is_rejected_beside_members() {
    let env = Installer::Manifests.env("labeled").await;
    let ann = User::with_role(&env, "ann", "edit").await;
    create_members(&env, "broker", json!({})).await;
    create_members(&env, "plain", json!({"membership": null})).await;
    let label = json!({"metadata": {"labels": {NO_MEMBERS: "true"}}});
    env.edit("plain", label.clone()).await;

    let members = json!({"spec": {"membership": {"profileName": "vernemq"}}});
    let mut copy = serde_json::from_str(&env.beta("StatefulSet", "copy", cpu())).unwrap();
    json_patch::merge(&mut copy, &label);
    json_patch::merge(&mut copy, &members);
    ann.wait_refused(&copy, POLICY).await;
    for version in ["v1alpha1", "v1beta1"] {
        assert_refused(&ann.patch("broker", version, &label).await, POLICY, &label);
        assert_refused(&ann.patch("plain", version, &members).await, POLICY, &members);
    }

    let mut remedy = members;
    remedy["metadata"] = json!({"labels": {NO_MEMBERS: null}});
    env.edit("plain", remedy).await;
    wait_lowerable(&env, "plain", 1, false).await;
}
