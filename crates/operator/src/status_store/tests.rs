use kube::core::{ApiResource, DynamicObject, GroupVersionKind};
use rstest::rstest;
use serde_json::Value;

use super::*;
use crate::api_server::scripted::ScriptedServer;
use crate::report::delivery::send;

fn object(uid: &str) -> DynamicObject {
    let resource = ApiResource::from_gvk(&GroupVersionKind::gvk(GROUP, VERSION, KIND));
    let mut object = DynamicObject::new("web", &resource)
        .within("default")
        .data(json!({"spec": {}}));
    object.metadata.uid = Some(uid.to_owned());
    object.metadata.resource_version = Some("1".to_owned());
    object
}

#[rstest]
#[case::exists(Ok("u-1"), false)]
#[case::recreated_with_another_uid(Ok("u-2"), true)]
#[case::not_found(Err(404), true)]
#[case::server_error(Err(500), false)]
#[tokio::test]
async fn autoscaler_counts_as_deleted_only_if_not_found_or_recreated(
    #[case] found: Result<&str, u16>,
    #[case] gone: bool,
) {
    let server = ScriptedServer::default();
    let path = "/apis/metricautoscaler.dev/v1beta1/namespaces/default/metricautoscalers/web";
    match found {
        Ok(uid) => server.serve(path, json!(object(uid))),
        Err(code) => server.refuse(path, code),
    }
    let (client, (_, guard)) = (server.client(), ScriptedServer::clock_and_guard());
    let known = Snapshot::from_object(&object("u-1")).unwrap();
    assert_eq!(is_gone(&client, &guard, &known).await, gone);
    assert_eq!(server.request_count(&format!("get {path}")), 1);
}

fn status(history: &str, desired: i32) -> Status {
    Status {
        history: Some(history.to_owned()),
        desired_replicas: Some(desired),
        current_replicas: Some(3),
        ..Status::default()
    }
}

/// Returns the status as the operator writes it before its first evaluation.
fn written(status: &Status) -> Value {
    let mut written = json!(status);
    written["operatorLease"] = json!("metric-autoscaler/metric-autoscaler");
    written
}

#[tokio::test(start_paused = true)]
async fn r21_status_write_contains_the_whole_status_and_its_resource_version() {
    let server = ScriptedServer::default();
    let context = server.context();
    let (mut autoscaler, _newest) = server.create("web", &context.clock);
    for (desired, version) in [(4, "1"), (5, "2"), (5, "3")] {
        let next = status("1 acting", desired);
        assert!(send(&context, &mut autoscaler, &next).await);
        let sent = server.statuses().pop().unwrap();
        assert_eq!(sent["status"], written(&next), "unchanged fields must be sent too");
        assert_eq!(sent["metadata"]["resourceVersion"], version);
        assert_eq!(server.object("web")["status"], written(&next));
    }
}

#[tokio::test(start_paused = true)]
async fn r21_status_from_another_client_is_overwritten_only_after_a_new_evaluation() {
    let server = ScriptedServer::default();
    let context = server.context();
    let (mut autoscaler, _newest) = server.create("web", &context.clock);
    assert!(send(&context, &mut autoscaler, &status("1 acting", 4)).await);
    let theirs = "1 acting u9@1795348000000+";
    server.edit("web", |object| object["status"]["history"] = json!(theirs));

    assert!(!send(&context, &mut autoscaler, &status("1 acting", 5)).await);
    assert_eq!(server.object("web")["status"]["history"], theirs);
    assert!(!autoscaler.status.is_flushed());
    // The history is now marked as possibly incomplete. Only a status that contains this mark may overwrite the other
    // client's status.
    assert!(autoscaler.memory.history.uncertain_since.is_some());
    let next = status(&autoscaler.memory.history.encode(), 5);
    assert!(send(&context, &mut autoscaler, &next).await);
    assert_eq!(server.object("web")["status"], written(&next));
}

#[tokio::test(start_paused = true)]
async fn r21_status_write_is_retried_if_an_unrelated_edit_changed_the_resource_version() {
    let server = ScriptedServer::default();
    let context = server.context();
    let (mut autoscaler, _newest) = server.create("web", &context.clock);
    assert!(send(&context, &mut autoscaler, &status("1 acting", 4)).await);
    server.edit("web", |object| object["metadata"]["labels"] = json!({"team": "shop"}));

    let next = status("1 acting", 5);
    assert!(send(&context, &mut autoscaler, &next).await);
    let versions: Vec<Value> = (server.statuses().iter())
        .map(|sent| sent["metadata"]["resourceVersion"].clone())
        .collect();
    assert_eq!(versions, ["1", "2", "3"]);
    assert_eq!(server.object("web")["status"], written(&next));
    assert_eq!(autoscaler.memory.history.uncertain_since, None);
}
