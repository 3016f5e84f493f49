//! The policy `what-the-operator-deletes`, as it is installed.

use autoscaler_testkit::wait::eventually;
use rstest::rstest;
use serde_json::json;

use super::Installer;
use crate::test_env::{DEADLINE, assert_contains};

#[rstest]
#[case::manifests(Installer::Manifests)]
#[ignore = "needs Helm: make test-integrations"]
#[case::chart(Installer::Chart)]
#[tokio::test]
async fn m26_operator_may_delete_only_the_claim_of_a_higher_ordinal_by_its_uid(#[case] installer: Installer) {
    let env = installer.env("claims").await;
    let spec = json!({"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}});
    for name in [
        "data-broker-0",
        "data-broker-2",
        "data-broker-10",
        "uploads",
        "backup-2",
    ] {
        let claim =
            json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": name}, "spec": spec});
        env.typed("create -f -", &claim.to_string()).await.unwrap();
    }
    let delete = async |name: &str, has_uid: bool| {
        let uid = env
            .typed(&format!("get pvc {name} -o jsonpath={{.metadata.uid}}"), "")
            .await;
        let preconditions = has_uid.then(|| json!({"uid": uid.unwrap()}));
        let options =
            json!({"apiVersion": "v1", "kind": "DeleteOptions", "dryRun": ["All"], "preconditions": preconditions});
        let path = format!("/api/v1/namespaces/{}/persistentvolumeclaims/{name}", env.namespace);
        let command = format!("delete --raw {path} -f - --as={}", env.user());
        env.typed(&command, &options.to_string()).await
    };
    assert_contains(&delete("data-broker-2", true).await.unwrap_err(), "cannot delete");

    env.give_rights_to_members().await;
    for (name, has_uid) in [
        ("data-broker-2", false),
        ("data-broker-0", true),
        ("uploads", true),
        ("backup-2", true),
    ] {
        eventually(&format!("{name} is protected"), DEADLINE, || async {
            let outcome = delete(name, has_uid).await;
            outcome.is_err_and(|error| error.contains("what-the-operator-deletes"))
        })
        .await;
    }
    for name in ["data-broker-2", "data-broker-10"] {
        delete(name, true).await.unwrap();
    }
    // The policy does not apply to users.
    env.typed("delete pvc --all", "").await.unwrap();
}
