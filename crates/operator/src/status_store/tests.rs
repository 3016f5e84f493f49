use autoscaler_api::{MetricAutoscalerStatus, VERSION};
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
#[case::it_is_there(Ok("u-1"), false)]
#[case::another_has_its_name(Ok("u-2"), true)]
#[case::it_is_not_there(Err(404), true)]
#[case::nobody_knows(Err(500), false)]
#[tokio::test]
async fn an_autoscaler_is_gone_only_if_it_is_not_found_itself(#[case] found: Result<&str, u16>, #[case] gone: bool) {
    let server = ScriptedServer::default();
    let path = "/apis/metricautoscaler.dev/v1alpha1/namespaces/default/metricautoscalers/web";
    match found {
        Ok(uid) => server.serve(path, json!(object(uid))),
        Err(code) => server.refuse(path, code),
    }
    let (client, (_, guard)) = (server.client(), ScriptedServer::clock_and_guard());
    let known = Snapshot::of(&object("u-1")).unwrap();
    assert_eq!(is_gone(&client, &guard, &known).await, gone);
    assert_eq!(server.asked(&format!("get {path}")), 1);
}

fn status(history: &str, desired: i32) -> MetricAutoscalerStatus {
    MetricAutoscalerStatus {
        history: Some(history.to_owned()),
        desired_replicas: Some(desired),
        current_replicas: Some(3),
        ..MetricAutoscalerStatus::default()
    }
}

#[tokio::test(start_paused = true)]
async fn r21_a_status_is_applied_whole_with_the_version_it_belongs_to() {
    let server = ScriptedServer::default();
    let context = server.context();
    let (mut autoscaler, _newest) = server.create("web", &context.clock);
    for (desired, version) in [(4, "1"), (5, "2"), (5, "3")] {
        let next = status("1 acting", desired);
        assert!(send(&context, &mut autoscaler, &next).await);
        let sent = server.statuses().pop().unwrap();
        assert_eq!(sent["status"], json!(next), "what stays the same is not left out");
        assert_eq!(sent["metadata"]["resourceVersion"], version);
        assert_eq!(server.object("web")["status"], json!(next));
    }
}

#[tokio::test(start_paused = true)]
async fn r21_a_status_that_somebody_else_wrote_is_not_overwritten_unseen() {
    let server = ScriptedServer::default();
    let context = server.context();
    let (mut autoscaler, _newest) = server.create("web", &context.clock);
    assert!(send(&context, &mut autoscaler, &status("1 acting", 4)).await);
    let theirs = "1 acting u9@1795348000000+";
    server.edit("web", |object| object["status"]["history"] = json!(theirs));

    assert!(!send(&context, &mut autoscaler, &status("1 acting", 5)).await);
    assert_eq!(server.object("web")["status"]["history"], theirs);
    assert!(!autoscaler.status.is_flushed());
    // Only what is decided with the knowledge that memory may not be whole is written over it.
    assert!(autoscaler.memory.history.uncertain_since.is_some());
    let next = status(&autoscaler.memory.history.encode(), 5);
    assert!(send(&context, &mut autoscaler, &next).await);
    assert_eq!(server.object("web")["status"], json!(next));
}

#[tokio::test(start_paused = true)]
async fn r21_where_only_the_version_is_old_the_same_status_is_applied_with_the_present_one() {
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
    assert_eq!(server.object("web")["status"], json!(next));
    assert_eq!(autoscaler.memory.history.uncertain_since, None);
}
