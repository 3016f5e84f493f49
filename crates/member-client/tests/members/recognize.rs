//! The StatefulSets that need a built-in profile (M25).

use autoscaler_api::profile::Workload;
use autoscaler_member_client::built_in_for;
use rstest::rstest;
use serde_json::{Value, json};

fn needed(containers: &Value, has_claims: bool) -> Option<&'static str> {
    let claims = Vec::from_iter(has_claims.then(|| json!({"metadata": {"name": "data"}})));
    let annotations = json!({"kubectl.kubernetes.io/default-container": "main"});
    let template = json!({"metadata": {"annotations": annotations}, "spec": {"containers": containers}});
    built_in_for(&Workload::from_spec(
        &json!({"template": template, "volumeClaimTemplates": claims}),
    ))
}

#[rstest]
#[case("vernemq/vernemq:2.2.0-alpine", Some("vernemq"), Some("vernemq"))]
#[case("erlio/docker-vernemq", Some("vernemq"), Some("vernemq"))]
#[case("mirror.example:5000/vernemq@sha256:00", Some("vernemq"), Some("vernemq"))]
#[case("gcr.io/etcd-development/etcd:v3.6.8", Some("etcd"), None)]
#[case("rabbitmq:3.10-management", Some("rabbitmq"), None)]
#[case(
    "docker.elastic.co/elasticsearch/elasticsearch-oss:7.10.2",
    Some("elasticsearch"),
    None
)]
#[case("opensearchproject/opensearch:3", Some("opensearch"), None)]
#[case("vernemq/exporter:vernemq", None, None)]
#[case("shop/rabbitmq-consumer", None, None)]
fn m25_image_decides_and_only_vernemq_loses_data_without_claims(
    #[case] image: &str,
    #[case] with_claims: Option<&str>,
    #[case] without: Option<&str>,
) {
    let containers = json!([{"name": "any", "image": image}]);
    assert_eq!([true, false].map(|it| needed(&containers, it)), [with_claims, without]);
}

#[rstest]
#[case::sidecar(json!({"name": "broker"}), false)]
#[case::default_container(json!({"name": "main"}), true)]
#[case::holds_the_data(json!({"name": "broker", "volumeMounts": [{"name": "data"}]}), true)]
fn m25_second_container_counts_unless_it_is_a_sidecar(#[case] mut second: Value, #[case] counts: bool) {
    second["image"] = json!("vernemq/vernemq");
    let containers = json!([{"name": "first", "image": "other"}, second]);
    assert_eq!(needed(&containers, true).is_some(), counts);
}

#[rstest]
#[case("vernemq", json!({"exec": {"command": ["/bin/bash", "-c", "vmq-admin cluster leave node=$NODE -k"]}}), true)]
#[case("vernemq", json!({"exec": {"command": ["/vernemq/bin/vmq-admin", "cluster", "leave"]}}), false)]
#[case("vernemq", json!({"exec": {"command": ["vmq-admin", "cluster", "leave", "--kill_sessions"]}}), true)]
#[case("vernemq", json!({"httpGet": {"path": "/api/v1/cluster/leave?node=a&--kill_sessions", "port": 8888}}), true)]
#[case("vernemq", json!({"exec": {"command": ["sh", "-c", "vmq-admin cluster show; sleep 5"]}}), false)]
#[case("vernemq", json!({"sleep": {"seconds": 5}}), false)]
#[case("etcd", json!({"exec": {"command": ["sh", "-c", "etcdctl member  remove $ID"]}}), true)]
fn m25_hook_that_leaves_the_cluster_needs_no_profile(#[case] image: &str, #[case] hook: Value, #[case] leaves: bool) {
    let containers = json!([{"name": "broker", "image": image, "lifecycle": {"preStop": hook}}]);
    assert_eq!(needed(&containers, true).is_none(), leaves);
}
