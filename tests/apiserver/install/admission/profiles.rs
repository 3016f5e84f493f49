//! Validation of `MembershipProfile` objects.

use autoscaler_api::MembershipProfile;
use rstest::rstest;
use serde_json::{Value, json};

use super::{assert_one_error, submit};
use crate::shared::repository;

fn shipped(name: &str) -> Value {
    let file = repository().join("config/profiles").join(format!("{name}.yaml"));
    let text = std::fs::read_to_string(file).unwrap();
    serde_saphyr::from_str(&text).unwrap()
}

#[rstest]
#[case("vernemq")]
#[case("etcd")]
#[case("rabbitmq")]
#[case("elasticsearch")]
#[tokio::test]
async fn shipped_profile_is_stored_unchanged(#[case] name: &str) {
    let written = shipped(name);
    let stored = submit(&written).await.unwrap();
    // Nothing is defaulted or pruned, and lists keep their order.
    assert_eq!(stored["spec"], written["spec"]);
    serde_json::from_value::<MembershipProfile>(stored).unwrap();
}

#[rstest]
#[case::both_ways("/gates/0/ask/http", json!({"path": "/"}), "spec.gates[0].ask: Invalid value: ... http promql")]
#[case::undo_of_a_commit("/drain/0/commits", json!(true), "spec.drain[0]: Invalid value: ... undo commits")]
#[ignore = "needs Kubernetes 1.36: make test-extended"]
#[case::name("/drain/0/name", json!("So ft"), "spec.drain[0].name: Invalid value: \"So ft\": ... DNS")]
#[ignore = "needs Kubernetes 1.36: make test-extended"]
#[case::credential("/member/credential/name", json!("../key"), "spec.member.credential.name: Invalid value: \"../key\": ... name")]
#[case::sizes("/sizes", json!({"allowed": "Any", "list": [3]}), "spec.sizes: Invalid value: ... allowed List")]
#[tokio::test]
async fn error_for_an_invalid_profile_names_the_invalid_field(
    #[case] field: &str,
    #[case] value: Value,
    #[case] reason: &str,
) {
    let mut profile = shipped("vernemq");
    let (parent, name) = field.rsplit_once('/').unwrap();
    profile["spec"].pointer_mut(parent).unwrap()[name] = value;
    assert_one_error(&submit(&profile).await.unwrap_err(), reason);
}
