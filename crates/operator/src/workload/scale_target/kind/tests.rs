//! Tests of reading a target while the watch of its kind fails and other requests still work.

use autoscaler_api::ScaleTargetRef;
use autoscaler_core::Replicas;
use serde_json::json;

use super::*;
use crate::api_server::scripted::{ScriptedServer, Watch};
use crate::workload::scale_target::{KindHandle, TargetView, Targets};

const DEPLOYMENTS: &str = "/apis/apps/v1/deployments";
const WEB: &str = "/apis/apps/v1/namespaces/default/deployments/web";

/// Returns a server with one Deployment, whose Deployment watch behaves as `watch` specifies.
fn server(watch: Watch) -> ScriptedServer {
    let server = ScriptedServer::default();
    server.serve_kinds("apps/v1", &[("deployments", "Deployment")]);
    server.set_watch(DEPLOYMENTS, watch);
    scale(&server, 2);
    server
}

fn scale(server: &ScriptedServer, replicas: u32) {
    let deployment = json!({
        "apiVersion": "apps/v1", "kind": "Deployment",
        "metadata": {"name": "web", "namespace": "default", "uid": "u-1", "resourceVersion": "7"},
        "spec": {"replicas": replicas},
    });
    server.serve_list(DEPLOYMENTS, std::slice::from_ref(&deployment));
    server.serve(WEB, deployment);
}

fn targets(server: &ScriptedServer) -> (Targets, KindHandle) {
    let (clock, guard) = ScriptedServer::clock_and_guard();
    let targets = Targets::new(server.client(), guard, clock, None, CancellationToken::new());
    let handle = targets.subscribe(&reference());
    (targets, handle)
}

fn reference() -> ScaleTargetRef {
    serde_json::from_value(json!({"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"})).unwrap()
}

/// Returns the number of direct reads of the Deployment.
fn reads(server: &ScriptedServer) -> usize {
    server.request_count(&format!("get {WEB}"))
}

async fn seen(targets: &Targets) -> Result<TargetView, TargetError> {
    targets.watched(&targets.guard, &reference(), "default").await
}

async fn replicas(targets: &Targets) -> Option<Replicas> {
    seen(targets).await.unwrap().replicas
}

async fn pass(seconds: u64) {
    tokio::time::sleep(Duration::from_secs(seconds)).await;
}

#[tokio::test(start_paused = true)]
async fn target_is_read_from_the_api_server_while_its_watch_keeps_failing() {
    let server = server(Watch::Refused(500));
    let (targets, _handle) = targets(&server);
    assert_eq!(replicas(&targets).await, Some(Replicas::new(2)));
    // Another client scales the target, and the failing watch misses the change.
    scale(&server, 5);
    pass(8).await;
    assert_eq!(replicas(&targets).await, Some(Replicas::new(2)));
    assert_eq!(reads(&server), 0);
    pass(112).await;
    assert_eq!(replicas(&targets).await, Some(Replicas::new(5)));
    // After the watch recovers, direct reads stop, even though it delivers no event.
    server.set_watch(DEPLOYMENTS, Watch::Silent);
    pass(130).await;
    let before = reads(&server);
    seen(&targets).await.unwrap();
    assert_eq!(reads(&server), before);
}

#[tokio::test(start_paused = true)]
async fn failing_initial_list_is_reported_with_its_cause() {
    let server = server(Watch::Silent);
    server.refuse(DEPLOYMENTS, 500);
    let (targets, _handle) = targets(&server);
    pass(1).await;
    let error = seen(&targets).await.unwrap_err();
    let TargetError::NotSynced {
        failure: Some(failure), ..
    } = &error
    else {
        panic!("{error}")
    };
    let failure = failure.to_string();
    assert!(failure.ends_with(": HTTP 500: etcd is away"), "{failure}");
    // The failure's duration depends on jitter, so it is left out of the snapshot.
    insta::assert_snapshot!(error.to_string().replace(&failure, "<watch failure>"));
    scale(&server, 2);
    pass(40).await;
    assert_eq!(replicas(&targets).await, Some(Replicas::new(2)));
}

#[tokio::test(start_paused = true)]
async fn forbidden_watch_recovers_when_the_permission_is_granted() {
    let server = server(Watch::Refused(403));
    let (targets, _handle) = targets(&server);
    let _ = seen(&targets).await;
    pass(40).await;
    let error = seen(&targets).await.unwrap_err();
    assert!(matches!(error, TargetError::Forbidden(_)), "{error}");
    server.set_watch(DEPLOYMENTS, Watch::Silent);
    pass(130).await;
    assert_eq!(replicas(&targets).await, Some(Replicas::new(2)));
}

#[tokio::test(start_paused = true)]
async fn brief_403_from_a_starting_api_server_is_not_reported_as_a_missing_permission() {
    let server = server(Watch::Refused(403));
    let (targets, _handle) = targets(&server);
    let _ = seen(&targets).await;
    pass(3).await;
    assert_eq!(server.request_count(&format!("watch {DEPLOYMENTS}")), 3);
    server.set_watch(DEPLOYMENTS, Watch::Silent);
    for _ in 0..15 {
        assert_eq!(replicas(&targets).await, Some(Replicas::new(2)));
        pass(1).await;
    }
}

#[tokio::test(start_paused = true)]
async fn target_is_read_from_the_cache_if_its_watch_reconnects_after_each_disconnect() {
    let server = server(Watch::Cut(Duration::from_secs(35)));
    let (targets, _handle) = targets(&server);
    for _ in 0..10 {
        assert_eq!(replicas(&targets).await, Some(Replicas::new(2)));
        pass(60).await;
    }
    assert_eq!(reads(&server), 0);
    let watches = server.request_count(&format!("watch {DEPLOYMENTS}"));
    assert!(watches > 5, "only {watches} watches were started");
}

#[tokio::test(start_paused = true)]
async fn r44_forbidden_kind_is_listed_only_until_its_last_handle_is_dropped() {
    let server = server(Watch::Silent);
    server.refuse(DEPLOYMENTS, 403);
    let (targets, first) = targets(&server);
    let second = targets.subscribe(&reference());
    seen(&targets).await.unwrap_err();
    let lists = || server.request_count(&format!("get {DEPLOYMENTS}"));
    for (handle, continues) in [(first, true), (second, false)] {
        drop(handle);
        let before = lists();
        pass(600).await;
        assert_eq!(lists() > before, continues);
    }
}

#[tokio::test(start_paused = true)]
async fn r44_kind_that_was_removed_for_an_hour_is_found_within_30_seconds_of_its_return() {
    let server = server(Watch::Refused(404));
    let (targets, _handle) = targets(&server);
    seen(&targets).await.unwrap();
    server.unserve("/apis/apps/v1");
    for _ in 0..240 {
        pass(15).await;
        let error = seen(&targets).await.unwrap_err();
        assert!(matches!(error, TargetError::Kind(KindError::Unknown { .. })), "{error}");
    }
    server.serve_kinds("apps/v1", &[("deployments", "Deployment")]);
    server.set_watch(DEPLOYMENTS, Watch::Silent);
    pass(30).await;
    assert_eq!(replicas(&targets).await, Some(Replicas::new(2)));
}

#[tokio::test(start_paused = true)]
async fn r44_outdated_discovery_is_not_repeated_by_every_evaluation() {
    let server = server(Watch::Refused(404));
    let (targets, _handle) = targets(&server);
    for _ in 0..60 {
        seen(&targets).await.unwrap();
        pass(1).await;
    }
    let discoveries = server.request_count("get /apis/apps/v1");
    assert!((2..=12).contains(&discoveries), "{discoveries}");
}
