//! Tests of which pods are cached, and of how many list requests that takes, against the scripted API server.

use std::collections::BTreeSet;

use futures::future::join_all;
use serde_json::{Value, json};

use super::*;
use crate::api_server::scripted::ScriptedServer;
use autoscaler_api::selector::parse;

const PODS: &str = "/api/v1/namespaces/default/pods";

fn namespace(server: &ScriptedServer) -> Arc<WatchGroup> {
    Arc::new(WatchGroup::new("default", server.client(), CancellationToken::new()))
}

fn subscribe(namespace: &Arc<WatchGroup>, selector: &str) -> Subscriber {
    namespace
        .clone()
        .subscribe(PodSelector::new(selector, parse(selector).unwrap()))
}

fn pod(name: &str, app: &str) -> Value {
    json!({
        "apiVersion": "v1", "kind": "Pod",
        "metadata": {"name": name, "namespace": "default", "labels": {"app": app}, "resourceVersion": "8"},
    })
}

async fn found(subscriber: &Subscriber) -> BTreeSet<String> {
    let found = subscriber.find().await.unwrap();
    found.into_iter().map(|kept| kept.own.pod.name).collect()
}

fn names(names: &[&str]) -> BTreeSet<String> {
    names.iter().map(ToString::to_string).collect()
}

fn lists(server: &ScriptedServer) -> usize {
    server.request_count(&format!("get {PODS}"))
}

/// Returns the number of pods in the current watch's cache.
fn cached(namespace: &WatchGroup) -> usize {
    namespace.edit(|state| state.current.as_ref().unwrap().size())
}

async fn pass(seconds: u64) {
    tokio::time::sleep(Duration::from_secs(seconds)).await;
}

#[tokio::test(start_paused = true)]
async fn r10_only_pods_that_match_a_selector_are_cached() {
    let server = ScriptedServer::default();
    let others = (0..500).map(|number| pod(&format!("job-{number}"), "job"));
    let pods: Vec<Value> = others
        .chain(["web-0", "web-1", "web-2"].map(|name| pod(name, "web")))
        .collect();
    server.serve_list(PODS, &pods);
    let namespace = namespace(&server);
    let web = subscribe(&namespace, "app=web");
    assert_eq!(found(&web).await, names(&["web-0", "web-1", "web-2"]));
    assert_eq!(cached(&namespace), 3);
}

#[tokio::test(start_paused = true)]
async fn r10_label_change_adds_a_pod_to_the_cache_or_removes_it() {
    let server = ScriptedServer::default();
    server.serve_list(PODS, &[pod("a", "web"), pod("b", "job")]);
    let namespace = namespace(&server);
    let web = subscribe(&namespace, "app=web");
    assert_eq!(found(&web).await, names(&["a"]));
    pass(1).await;
    server.tell(PODS, "MODIFIED", &pod("b", "web"));
    server.tell(PODS, "MODIFIED", &pod("a", "job"));
    server.tell(PODS, "ADDED", &pod("c", "job"));
    pass(1).await;
    assert_eq!((found(&web).await, cached(&namespace)), (names(&["b"]), 1));
    server.tell(PODS, "DELETED", &pod("b", "web"));
    pass(1).await;
    assert_eq!((found(&web).await, cached(&namespace)), (names(&[]), 0));
    assert_eq!(lists(&server), 1);
}

#[tokio::test(start_paused = true)]
async fn r24_thousand_targets_in_a_namespace_need_at_most_three_pod_lists() {
    let server = ScriptedServer::default();
    let pods: Vec<Value> = (0..5)
        .map(|number| pod(&format!("pod-{number}"), &format!("app-{number}")))
        .collect();
    server.serve_list(PODS, &pods);
    let namespace = namespace(&server);
    // All first evaluations happen within the first second of a term.
    let begin = |number: u64| {
        let namespace = namespace.clone();
        async move {
            tokio::time::sleep(Duration::from_millis(number * 7 % 1_000)).await;
            let subscriber = subscribe(&namespace, &format!("app=app-{number}"));
            let found = found(&subscriber).await.len();
            assert_eq!(found, usize::from(number < 5), "pods of {number}");
            subscriber
        }
    };
    let subscribers = join_all((0..1_000).map(begin)).await;
    for _ in 0..20 {
        pass(15).await;
        for (number, subscriber) in subscribers.iter().enumerate() {
            assert_eq!(found(subscriber).await.len(), usize::from(number < 5));
        }
    }
    assert!((2..=3).contains(&lists(&server)), "{} lists", lists(&server));
    assert_eq!((server.open_watches(), cached(&namespace)), (1, 5));
    drop((subscribers, namespace));
    pass(1).await;
    assert_eq!(server.open_watches(), 0);
}

#[tokio::test(start_paused = true)]
async fn r24_targets_with_the_same_selector_share_one_pod_list_request() {
    let server = ScriptedServer::default();
    server.serve_list(PODS, &[pod("a", "web")]);
    let namespace = namespace(&server);
    let mut subscribers = Vec::new();
    for _ in 0..3 {
        let subscriber = subscribe(&namespace, "app=web");
        assert_eq!(found(&subscriber).await, names(&["a"]));
        subscribers.push(subscriber);
    }
    assert_eq!((lists(&server), server.open_watches()), (1, 1));
}

#[tokio::test(start_paused = true)]
async fn r24_targets_added_during_a_pod_list_request_share_the_next_request() {
    let server = ScriptedServer::default();
    server.refuse(PODS, 500);
    let namespace = namespace(&server);
    let first = subscribe(&namespace, "app=first");
    assert!(matches!(first.find().await, Err(PodsError::NotListed(Some(_)))));
    let (late, later) = (subscribe(&namespace, "app=late"), subscribe(&namespace, "app=later"));
    assert!(matches!(late.find().await, Err(PodsError::NotListed(Some(_)))));

    server.serve_list(PODS, &[pod("a", "late"), pod("b", "later"), pod("c", "first")]);
    let before = lists(&server);
    pass(40).await;
    let (one, other) = tokio::join!(found(&late), found(&later));
    assert_eq!((one, other), (names(&["a"]), names(&["b"])));
    assert_eq!(found(&first).await, names(&["c"]));
    assert_eq!(lists(&server) - before, 2);
}

#[tokio::test(start_paused = true)]
async fn existing_target_still_finds_its_pods_while_listing_pods_for_a_new_target_fails() {
    let server = ScriptedServer::default();
    server.serve_list(PODS, &[pod("a", "web"), pod("b", "db")]);
    let namespace = namespace(&server);
    let web = subscribe(&namespace, "app=web");
    assert_eq!(found(&web).await, names(&["a"]));
    pass(10).await;
    server.refuse(PODS, 500);
    let db = subscribe(&namespace, "app=db");
    for _ in 0..8 {
        assert!(matches!(db.find().await, Err(PodsError::NotListed(_))));
        assert_eq!(found(&web).await, names(&["a"]));
        pass(15).await;
    }
    server.serve_list(PODS, &[pod("a", "web"), pod("b", "db"), pod("c", "web")]);
    pass(40).await;
    assert_eq!(found(&db).await, names(&["b"]));
    assert_eq!(found(&web).await, names(&["a", "c"]));
    pass(1).await;
    assert_eq!(server.open_watches(), 1);
}

#[tokio::test(start_paused = true)]
async fn target_that_is_removed_before_its_pods_are_listed_leaves_no_watch_behind() {
    let server = ScriptedServer::default();
    server.serve_list(PODS, &[pod("a", "web"), pod("b", "db")]);
    let namespace = namespace(&server);
    let web = subscribe(&namespace, "app=web");
    assert_eq!(found(&web).await, names(&["a"]));
    pass(10).await;
    server.refuse(PODS, 500);
    let db = subscribe(&namespace, "app=db");
    drop(db.find().await.unwrap_err());
    drop(db);
    assert_eq!(found(&web).await, names(&["a"]));
    server.serve_list(PODS, &[pod("a", "web"), pod("b", "db")]);
    for _ in 0..20 {
        pass(15).await;
        assert_eq!(found(&web).await, names(&["a"]));
    }
    assert_eq!((cached(&namespace), server.open_watches()), (1, 1));
}

#[tokio::test(start_paused = true)]
async fn r10_pods_of_a_removed_target_leave_the_cache_after_a_delay() {
    let server = ScriptedServer::default();
    server.serve_list(PODS, &[pod("a", "web"), pod("b", "db")]);
    let namespace = namespace(&server);
    let (web, db) = (subscribe(&namespace, "app=web"), subscribe(&namespace, "app=db"));
    assert_eq!(found(&web).await, names(&["a"]));
    assert_eq!(found(&db).await, names(&["b"]));
    assert_eq!((lists(&server), cached(&namespace)), (1, 2));
    drop(db);
    for _ in 0..3 {
        pass(15).await;
        assert_eq!((found(&web).await, cached(&namespace)), (names(&["a"]), 2));
    }
    for _ in 0..20 {
        pass(15).await;
        assert_eq!(found(&web).await, names(&["a"]));
    }
    assert_eq!((lists(&server), cached(&namespace), server.open_watches()), (2, 1, 1));
}

#[tokio::test(start_paused = true)]
async fn pod_watch_denied_by_rbac_is_not_restarted_for_every_new_target() {
    let server = ScriptedServer::default();
    server.refuse(PODS, 403);
    let namespace = namespace(&server);
    let mut subscribers = vec![subscribe(&namespace, "app=0")];
    // A starting API server also denies requests, so the first denials are not reported as a missing permission.
    let _ = subscribers[0].find().await;
    pass(10).await;
    for number in 1..20 {
        let subscriber = subscribe(&namespace, &format!("app={number}"));
        assert!(matches!(subscriber.find().await, Err(PodsError::Forbidden(_))));
        subscribers.push(subscriber);
        pass(1).await;
    }
    assert!(lists(&server) <= 8, "{} lists", lists(&server));
    server.serve_list(PODS, &[pod("a", "19")]);
    pass(40).await;
    assert_eq!(found(&subscribers[19]).await, names(&["a"]));
}
