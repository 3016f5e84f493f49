use std::time::Duration;

use autoscaler_member_client::built_in;
use serde_json::{Value, json};

use super::*;
use crate::api_server::scripted::ScriptedServer;

const PATH: &str = "/apis/metricautoscaler.dev/v1alpha1/membershipprofiles";

/// Returns a profile object with the built-in VerneMQ spec, overridden by the fields in `more`.
fn profile(name: &str, version: &str, more: &Value) -> Value {
    let mut spec = serde_json::to_value(built_in("vernemq").unwrap().spec()).unwrap();
    for (field, value) in more.as_object().unwrap() {
        spec[field] = value.clone();
    }
    json!({
        "apiVersion": "metricautoscaler.dev/v1alpha1", "kind": "MembershipProfile",
        "metadata": {"name": name, "uid": name, "resourceVersion": version, "generation": 1}, "spec": spec,
    })
}

fn wrong() -> Value {
    json!({"member": {"name": "$(pot)", "port": 8888}})
}

fn watch(server: &ScriptedServer) -> (Profiles, tokio_util::sync::DropGuard) {
    let stop = CancellationToken::new();
    let (clock, guard) = ScriptedServer::clock_and_guard();
    let profiles = Profiles::watch(&server.client(), &guard, &clock, &stop);
    (profiles, stop.drop_guard())
}

#[tokio::test(start_paused = true)]
async fn object_overrides_the_built_in_profile() {
    let server = ScriptedServer::default();
    let shorter = json!({"drain": [], "moveClients": null});
    server.serve_list(PATH, &[profile("etcd", "1", &shorter)]);
    let (profiles, _guard) = watch(&server);
    let known = profiles.get("etcd").await.unwrap();
    assert_ne!(
        known.compiled.machine().digest,
        built_in("etcd").unwrap().machine().digest
    );
    let known = profiles.get("vernemq").await.unwrap();
    assert_eq!(
        known.compiled.machine().digest,
        built_in("vernemq").unwrap().machine().digest
    );
    let unknown = profiles.get("mine").await.unwrap_err();
    insta::assert_snapshot!(unknown.to_string());
}

#[tokio::test(start_paused = true)]
async fn invalid_profile_object_is_an_error_even_if_a_built_in_profile_has_its_name() {
    let server = ScriptedServer::default();
    server.serve_list(PATH, &[profile("vernemq", "1", &wrong())]);
    let (profiles, _guard) = watch(&server);
    let error = profiles.get("vernemq").await.unwrap_err();
    assert!(matches!(error, ProfileError::NotAccepted { .. }));
    assert!(error.to_string().contains("spec.member.name"), "{error}");
    server.tell(PATH, "MODIFIED", &profile("vernemq", "2", &json!({})));
    tokio::time::sleep(Duration::from_secs(1)).await;
    assert!(profiles.get("vernemq").await.is_ok());
}

#[tokio::test(start_paused = true)]
async fn built_in_profiles_work_without_the_crd_or_rbac_permission() {
    for (status, hint) in [(404, false), (403, true)] {
        let server = ScriptedServer::default();
        server.refuse(PATH, status);
        let (profiles, _guard) = watch(&server);
        tokio::time::sleep(Duration::from_secs(15)).await;
        assert!(profiles.get("vernemq").await.is_ok(), "{status}");
        let unknown = profiles.get("mine").await.unwrap_err();
        assert_eq!(
            unknown.to_string().contains("\"membershipprofiles\""),
            hint,
            "{unknown}"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn built_in_profile_is_not_used_until_the_profile_objects_are_listed() {
    let server = ScriptedServer::default();
    server.refuse(PATH, 500);
    let (profiles, _guard) = watch(&server);
    let error = profiles.get("vernemq").await.unwrap_err();
    assert!(matches!(error, ProfileError::Unknown(Some(_))), "{error}");
    assert!(error.to_string().contains("HTTP 500"), "{error}");
}

#[tokio::test(start_paused = true)]
async fn m9_profile_object_is_used_even_if_listing_is_briefly_denied_at_startup() {
    let server = ScriptedServer::default();
    server.refuse(PATH, 403);
    let (profiles, _guard) = watch(&server);
    let start_up = async {
        tokio::time::sleep(Duration::from_secs(3)).await;
        server.serve_list(PATH, &[profile("etcd", "1", &json!({}))]);
    };
    let (found, ()) = tokio::join!(profiles.get("etcd"), start_up);
    assert_ne!(
        found.unwrap().compiled.machine().digest,
        built_in("etcd").unwrap().machine().digest
    );
}

#[tokio::test(start_paused = true)]
async fn m9_profile_counts_as_changed_only_while_profile_objects_can_be_listed() {
    let server = ScriptedServer::default();
    server.refuse(PATH, 403);
    let (profiles, _guard) = watch(&server);
    let digest = built_in("vernemq").unwrap().machine().digest.clone();
    let changed = async || {
        tokio::time::sleep(Duration::from_mins(1)).await;
        let names = ["vernemq", "etcd", "deleted"];
        futures::future::join_all(names.map(|name| profiles.has_changed(name, &digest))).await
    };
    assert_eq!(changed().await, [false, false, false]);
    server.serve_list(PATH, &[]);
    assert_eq!(changed().await, [false, true, true]);
}

#[test]
fn profile_status_is_written_only_if_it_changes() {
    let clock = Clock::simulated(0);
    let (sender, mut updates) = tokio::sync::mpsc::unbounded_channel();
    let mut update_for = |object: &Value| {
        let object: DynamicObject = serde_json::from_value(object.clone()).unwrap();
        let _ = validate(&object, &clock, &sender);
        updates.try_recv().ok()
    };
    let mut object = profile("mine", "1", &wrong());
    let update = update_for(&object).unwrap();
    object["status"] = update.status();
    assert_eq!(object["status"]["conditions"][0]["status"], "False");
    assert_eq!(object["status"]["observedGeneration"], 1);
    assert_eq!(update_for(&object), None);
    object["spec"] = profile("mine", "2", &json!({}))["spec"].clone();
    assert_eq!(update_for(&object).unwrap().status()["conditions"][0]["status"], "True");
}
