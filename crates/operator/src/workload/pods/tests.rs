//! Tests of pod ownership and of the lifetime of pod watches, against the scripted API server.

use std::collections::BTreeSet;

use rstest::rstest;
use serde_json::{Value, json};

use super::*;
use crate::api_server::scripted::{ScriptedServer, Watch};

const PODS: &str = "/api/v1/namespaces/default/pods";

fn pods(server: &ScriptedServer) -> Pods {
    let (clock, guard) = ScriptedServer::clock_and_guard();
    Pods::new(server.client(), guard, clock, CancellationToken::new())
}

/// Returns a running pod with the given `app` label and optional controller `(kind, uid)`.
fn pod(name: &str, app: &str, controller: Option<(&str, &str)>) -> Value {
    let owners: Vec<Value> = controller.map(reference).into_iter().collect();
    json!({
        "metadata": {
            "name": name, "namespace": "default", "labels": {"app": app}, "resourceVersion": "7", "ownerReferences": owners,
        },
        "status": {"phase": "Running"},
    })
}

/// Returns a controller reference to an object whose name equals its UID.
fn reference((kind, uid): (&str, &str)) -> Value {
    json!({"apiVersion": api_version(kind), "kind": kind, "name": uid, "uid": uid, "controller": true})
}

fn api_version(kind: &str) -> &str {
    match kind {
        "ConfigMap" | "ReplicationController" => "v1",
        "Job" => "batch/v1",
        "Broker" | "PodSet" => "example.com/v1",
        _ => "apps/v1",
    }
}

/// Returns a `scaleTargetRef` for a target of this kind.
fn kind(kind: &str) -> ScaleTargetRef {
    serde_json::from_value(json!({"apiVersion": api_version(kind), "kind": kind, "name": "target"})).unwrap()
}

fn path(kind: &str, name: &str) -> String {
    format!("/apis/apps/v1/namespaces/default/{}s/{name}", kind.to_lowercase())
}

/// Serves the metadata of an owner object, with its optional controller.
fn serve(server: &ScriptedServer, (kind, uid): (&str, &str), controller: Option<(&str, &str)>) {
    let owners: Vec<Value> = controller.map(reference).into_iter().collect();
    let object = json!({
        "apiVersion": "meta.k8s.io/v1", "kind": "PartialObjectMetadata",
        "metadata": {"name": uid, "namespace": "default", "uid": uid, "ownerReferences": owners},
    });
    server.serve(&path(kind, uid), object);
}

async fn owned(pods: &Pods, target: &mut TargetPods, replicas: u32) -> Result<BTreeSet<String>, PodsError> {
    let owned = pods.for_metrics(target, Replicas::new(replicas)).await?;
    Ok(owned.into_iter().map(|own| own.pod.name).collect())
}

fn names(names: &[&str]) -> BTreeSet<String> {
    names.iter().map(ToString::to_string).collect()
}

/// Returns the error's message with a placeholder instead of the watch failure, whose duration varies with jitter. Also
/// checks that the failure quotes the API server.
fn without_watch_failure(error: &PodsError, failure: &WatchFailure) -> String {
    let failure = failure.to_string();
    assert!(failure.ends_with(": HTTP 500: etcd is away"), "{failure}");
    error.to_string().replace(&failure, "<watch failure>")
}

async fn pass(seconds: u64) {
    tokio::time::sleep(Duration::from_secs(seconds)).await;
}

#[tokio::test(start_paused = true)]
async fn r24_targets_in_a_namespace_share_one_pod_watch_that_stops_with_the_last_target() {
    let server = ScriptedServer::default();
    server.serve_list(
        PODS,
        &[
            pod("a-0", "a", Some(("StatefulSet", "a"))),
            pod("b-0", "b", Some(("StatefulSet", "b"))),
        ],
    );
    server.serve_list("/api/v1/namespaces/other/pods", &[]);
    let pods = pods(&server);
    let mut one = pods.track_target("default", &kind("Deployment"), "a", "app=a").unwrap();
    let mut other = pods.track_target("default", &kind("Deployment"), "b", "app=b").unwrap();
    assert_eq!(owned(&pods, &mut one, 1).await.unwrap(), names(&["a-0"]));
    assert_eq!(owned(&pods, &mut other, 1).await.unwrap(), names(&["b-0"]));
    let mut elsewhere = pods.track_target("other", &kind("Deployment"), "c", "app=c").unwrap();
    assert_eq!(owned(&pods, &mut elsewhere, 1).await.unwrap(), names(&[]));
    pass(1).await;
    let lists = || server.request_count(&format!("get {PODS}"));
    let watches = || server.request_count(&format!("watch {PODS}"));
    assert_eq!((lists(), watches(), server.open_watches()), (1, 1, 2));

    drop(one);
    pass(1).await;
    assert_eq!(server.open_watches(), 2);
    assert_eq!(owned(&pods, &mut other, 1).await.unwrap(), names(&["b-0"]));
    drop(other);
    pass(1).await;
    assert_eq!((lists(), watches(), server.open_watches()), (1, 1, 1));

    let mut again = pods.track_target("default", &kind("Deployment"), "a", "app=a").unwrap();
    assert_eq!(owned(&pods, &mut again, 1).await.unwrap(), names(&["a-0"]));
    assert_eq!(lists(), 2);
}

#[tokio::test(start_paused = true)]
async fn r10_targets_with_many_different_labels_share_a_limited_number_of_watches() {
    let server = ScriptedServer::default();
    server.serve_list(PODS, &[pod("a-0", "a", Some(("StatefulSet", "a")))]);
    let pods = pods(&server);
    let selectors = (0..30)
        .map(|number| format!("label-{number}=a"))
        .chain(["app=a".to_owned()]);
    let track = |selector: String| {
        pods.track_target("default", &kind("Deployment"), "a", &selector)
            .unwrap()
    };
    let (mut targets, mut found) = (selectors.map(track).collect::<Vec<_>>(), Vec::new());
    for target in &mut targets {
        found.extend(owned(&pods, target, 1).await.unwrap());
    }
    pass(1).await;
    assert_eq!(
        (found, server.open_watches()),
        (vec!["a-0".to_owned()], MAX_WATCHES + 1)
    );
}

#[tokio::test(start_paused = true)]
async fn pod_watches_stop_when_the_leadership_term_ends() {
    let server = ScriptedServer::default();
    server.serve_list(PODS, &[]);
    let (clock, guard) = ScriptedServer::clock_and_guard();
    let end = CancellationToken::new();
    let pods = Pods::new(server.client(), guard, clock, end.clone());
    let mut target = pods.track_target("default", &kind("Deployment"), "a", "app=a").unwrap();
    owned(&pods, &mut target, 1).await.unwrap();
    pass(1).await;
    assert_eq!(server.open_watches(), 1);
    end.cancel();
    pass(1).await;
    assert_eq!(server.open_watches(), 0);
}

#[tokio::test(start_paused = true)]
async fn r10_pod_is_used_for_metrics_if_the_target_controls_it_directly_or_indirectly() {
    let server = ScriptedServer::default();
    server.serve_list(
        PODS,
        &[
            pod("direct", "web", Some(("Broker", "target"))),
            pod("of-its-set", "web", Some(("StatefulSet", "set"))),
            pod("of-its-deployment", "web", Some(("ReplicaSet", "rs"))),
            pod("of-anothers-deployment", "web", Some(("ReplicaSet", "other-rs"))),
            pod("of-something-else", "web", Some(("ConfigMap", "map"))),
            pod("without-owner", "web", None),
            pod("of-a-deleted-owner", "web", Some(("ReplicaSet", "gone"))),
            pod("with-other-labels", "db", Some(("StatefulSet", "set"))),
        ],
    );
    serve(&server, ("StatefulSet", "set"), Some(("Broker", "target")));
    serve(&server, ("ReplicaSet", "rs"), Some(("Deployment", "deployment")));
    serve(&server, ("Deployment", "deployment"), Some(("Broker", "target")));
    serve(&server, ("ReplicaSet", "other-rs"), Some(("Deployment", "other")));
    serve(&server, ("Deployment", "other"), None);
    let pods = pods(&server);
    let mut target = pods
        .track_target("default", &kind("Broker"), "target", "app=web")
        .unwrap();
    assert_eq!(
        owned(&pods, &mut target, 3).await.unwrap(),
        names(&["direct", "of-its-set", "of-its-deployment"])
    );
}

/// The `owner` closure below derives each pod's owner from the pod's name.
#[rstest]
#[case::an_unreadable_owner("Broker", 2, "pod-set", "pod-set")]
#[case::a_replication_controller("Broker", 2, "rc", "rc")]
#[case::an_unreadable_owner_above_a_readable_one("Broker", 2, "nested", "nested")]
#[case::an_owner_reference_without_controller("Broker", 2, "loose", "loose")]
#[case::a_mix("Broker", 2, "own pod-set", "own pod-set")]
#[case::all_replicas_are_owned("Broker", 1, "own pod-set", "own")]
#[case::other_workloads("Broker", 9, "pod-set other-broker other-set bare job daemon", "pod-set")]
#[case::only_jobs("Broker", 2, "job other-set", "job")]
#[case::a_built_in_target("Deployment", 9, "own pod-set rc nested job", "own")]
#[tokio::test(start_paused = true)]
async fn r10_custom_resource_uses_the_pods_of_its_selector_unless_another_workload_owns_them(
    #[case] target: &str,
    #[case] replicas: u32,
    #[case] selected: &str,
    #[case] counted: &str,
) {
    let owner = |name| match name {
        "own" => Some((target, "target")),
        "pod-set" => Some(("PodSet", name)),
        "rc" => Some(("ReplicationController", name)),
        "other-broker" => Some(("Broker", name)),
        "job" => Some(("Job", name)),
        "daemon" => Some(("DaemonSet", name)),
        "bare" => None,
        _ => Some(("StatefulSet", name)),
    };
    let server = ScriptedServer::default();
    let selected: Vec<_> = selected.split(' ').map(|name| pod(name, "web", owner(name))).collect();
    server.serve_list(PODS, &selected);
    serve(&server, ("StatefulSet", "nested"), Some(("PodSet", "above")));
    serve(&server, ("StatefulSet", "other-set"), None);
    serve(&server, ("StatefulSet", "loose"), Some((target, "target")));
    let mut loose = server.found(&path("StatefulSet", "loose")).unwrap();
    loose["metadata"]["ownerReferences"][0]["controller"] = json!(false);
    server.serve(&path("StatefulSet", "loose"), loose);
    let pods = pods(&server);
    let mut target = pods
        .track_target("default", &kind(target), "target", "app=web")
        .unwrap();
    let counted: Vec<_> = counted.split(' ').collect();
    assert_eq!(owned(&pods, &mut target, replicas).await.unwrap(), names(&counted));
}

#[tokio::test(start_paused = true)]
async fn r10_pods_of_a_replica_set_are_used_a_minute_after_the_target_adopts_it() {
    let server = ScriptedServer::default();
    server.serve_list(PODS, &[pod("web-x", "web", Some(("ReplicaSet", "rs")))]);
    serve(&server, ("ReplicaSet", "rs"), None);
    let pods = pods(&server);
    let mut target = pods
        .track_target("default", &kind("Deployment"), "target", "app=web")
        .unwrap();
    assert!(owned(&pods, &mut target, 1).await.is_err());
    serve(&server, ("ReplicaSet", "rs"), Some(("Deployment", "target")));
    pass(61).await;
    assert_eq!(owned(&pods, &mut target, 1).await.unwrap(), names(&["web-x"]));
}

#[tokio::test(start_paused = true)]
async fn r24_owner_of_another_workloads_pod_is_read_again_only_while_the_target_lacks_pods() {
    let server = ScriptedServer::default();
    server.serve_list(
        PODS,
        &[
            pod("own", "web", Some(("StatefulSet", "target"))),
            pod("foreign", "web", Some(("ReplicaSet", "rs"))),
        ],
    );
    serve(&server, ("ReplicaSet", "rs"), None);
    let pods = pods(&server);
    let mut target = pods
        .track_target("default", &kind("Deployment"), "target", "app=web")
        .unwrap();
    let lookups = || server.request_count(&format!("get {}", path("ReplicaSet", "rs")));
    for _ in 0..4 {
        assert_eq!(owned(&pods, &mut target, 1).await.unwrap(), names(&["own"]));
        assert_eq!(lookups(), 1);
        pass(61).await;
    }
    owned(&pods, &mut target, 2).await.unwrap();
    assert_eq!(lookups(), 2);
    pass(30).await;
    owned(&pods, &mut target, 2).await.unwrap();
    assert_eq!(lookups(), 2);
}

#[tokio::test(start_paused = true)]
async fn r10_pods_of_a_released_replica_set_are_ignored_once_a_new_replica_set_appears() {
    let server = ScriptedServer::default();
    server.serve_list(PODS, &[pod("old-x", "web", Some(("ReplicaSet", "old")))]);
    serve(&server, ("ReplicaSet", "old"), Some(("Deployment", "target")));
    let pods = pods(&server);
    let mut target = pods
        .track_target("default", &kind("Deployment"), "target", "app=web")
        .unwrap();
    let lookups = || server.request_count(&format!("get {}", path("ReplicaSet", "old")));
    for _ in 0..4 {
        assert_eq!(owned(&pods, &mut target, 1).await.unwrap(), names(&["old-x"]));
        assert_eq!(lookups(), 1);
        pass(61).await;
    }
    serve(&server, ("ReplicaSet", "old"), None);
    serve(&server, ("ReplicaSet", "new"), Some(("Deployment", "target")));
    server.tell(PODS, "ADDED", &pod("new-x", "web", Some(("ReplicaSet", "new"))));
    pass(1).await;
    assert_eq!(owned(&pods, &mut target, 1).await.unwrap(), names(&["new-x"]));
    assert_eq!(lookups(), 2);
}

#[tokio::test(start_paused = true)]
async fn only_foreign_pods_cause_an_error_that_names_one_of_them() {
    let server = ScriptedServer::default();
    server.serve_list(
        PODS,
        &[
            pod("web-b", "web", Some(("ConfigMap", "web"))),
            pod("web-a", "web", None),
        ],
    );
    let pods = pods(&server);
    let mut target = pods
        .track_target("default", &kind("Deployment"), "target", "app=web")
        .unwrap();
    let error = owned(&pods, &mut target, 2).await.unwrap_err();
    assert!(matches!(error, PodsError::NoneOwned { found: 2, .. }), "{error}");
    insta::assert_snapshot!(error);
    let mut none = pods
        .track_target("default", &kind("Deployment"), "target", "app=absent")
        .unwrap();
    assert_eq!(owned(&pods, &mut none, 2).await.unwrap(), names(&[]));
}

#[tokio::test(start_paused = true)]
async fn failing_pod_watch_is_reported_with_its_cause() {
    let server = ScriptedServer::default();
    server.refuse(PODS, 500);
    let pods = pods(&server);
    let mut target = pods
        .track_target("default", &kind("Deployment"), "target", "app=web")
        .unwrap();
    let not_listed = owned(&pods, &mut target, 1).await.unwrap_err();
    let PodsError::NotListed(Some(failure)) = &not_listed else {
        panic!("{not_listed}")
    };
    let not_listed = without_watch_failure(&not_listed, failure);

    server.set_watch(PODS, Watch::Refused(500));
    server.serve_list(PODS, &[pod("web-0", "web", Some(("StatefulSet", "target")))]);
    pass(40).await;
    assert_eq!(owned(&pods, &mut target, 1).await.unwrap(), names(&["web-0"]));
    pass(120).await;
    let stale = owned(&pods, &mut target, 1).await.unwrap_err();
    let PodsError::Stale(failure) = &stale else {
        panic!("{stale}")
    };
    insta::assert_snapshot!([not_listed, without_watch_failure(&stale, failure)].join("\n"));

    server.set_watch(PODS, Watch::Silent);
    pass(130).await;
    assert_eq!(owned(&pods, &mut target, 1).await.unwrap(), names(&["web-0"]));
}

#[tokio::test]
async fn invalid_selector_is_reported_with_its_cause() {
    let error = pods(&ScriptedServer::default())
        .track_target("default", &kind("Deployment"), "target", "app in (web")
        .unwrap_err();
    assert!(
        matches!(
            error,
            PodsError::BadSelector {
                error: SelectorError::Parentheses,
                ..
            }
        ),
        "{error}"
    );
    insta::assert_snapshot!(error);
}

#[tokio::test]
async fn very_long_selector_is_truncated_in_the_error() {
    let pods = pods(&ScriptedServer::default());
    let long = "x".repeat(40_000);
    for selector in [
        format!("app in ({long}"),
        format!("app={long}!"),
        format!("{long} {long}"),
    ] {
        let error = pods
            .track_target("default", &kind("Deployment"), "target", &selector)
            .unwrap_err()
            .to_string();
        assert!(error.len() < 1_000, "{error}");
    }
}
