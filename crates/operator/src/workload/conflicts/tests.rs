//! Tests of precedence between autoscalers, and of conflict detection while a watch fails.

use serde_json::json;

use super::*;
use crate::api_server::scripted::{ScriptedServer, Watch};

const HPAS: &str = "/apis/autoscaling/v2/horizontalpodautoscalers";
const KEDA: &str = "/apis/keda.sh/v1alpha1";
const SCALED_OBJECTS: &str = "/apis/keda.sh/v1alpha1/scaledobjects";

fn me() -> Contender {
    Contender {
        target: TargetKey::new("apps/v1", "Deployment", "web"),
        created: Timestamp::UNIX_EPOCH,
        uid: "u-1".to_owned(),
    }
}

/// Returns a server with no HPA, and a `ScaledObject` for the target.
fn server() -> ScriptedServer {
    let server = ScriptedServer::default();
    server.serve_list(HPAS, &[]);
    server.serve_kinds("keda.sh/v1alpha1", &[("scaledobjects", "ScaledObject")]);
    let scaled_object = json!({
        "metadata": {"name": "theirs", "namespace": "default", "resourceVersion": "7"},
        "spec": {"scaleTargetRef": {"name": "web"}},
    });
    server.serve_list(SCALED_OBJECTS, &[scaled_object]);
    server
}

fn watch(server: &ScriptedServer, stop: &CancellationToken) -> Arc<Conflicts> {
    let (_, guard) = ScriptedServer::clock_and_guard();
    let conflicts = Conflicts::watch(&server.client(), &guard, None, stop);
    conflicts.complete();
    conflicts
}

async fn pass(seconds: u64) {
    tokio::time::sleep(Duration::from_secs(seconds)).await;
}

#[tokio::test(start_paused = true)]
async fn r22_conflict_check_reports_stale_data_while_the_hpa_watch_keeps_failing() {
    let (server, stop) = (server(), CancellationToken::new());
    server.set_watch(HPAS, Watch::Refused(500));
    server.serve_list(SCALED_OBJECTS, &[]);
    let conflicts = watch(&server, &stop);
    assert!(matches!(conflicts.check("default", &me()).await, Conflict::None));
    pass(120).await;
    match conflicts.check("default", &me()).await {
        Conflict::Stale(kind, failure) => {
            assert_eq!(kind, "HorizontalPodAutoscaler");
            let failure = failure.to_string();
            assert!(failure.ends_with(": HTTP 500: etcd is away"), "{failure}");
        }
        other => panic!("{other:?}"),
    }
    server.set_watch(HPAS, Watch::Silent);
    // Wait for the longest back-off, plus the time that the watch must stay open to count as recovered.
    pass(33).await;
    assert!(matches!(conflicts.check("default", &me()).await, Conflict::None));
    stop.cancel();
}

#[tokio::test(start_paused = true)]
async fn r22_brief_watch_failures_do_not_make_the_hpa_cache_stale() {
    let (server, stop) = (server(), CancellationToken::new());
    server.serve_list(SCALED_OBJECTS, &[]);
    let conflicts = watch(&server, &stop);
    let starts = || server.request_count(&format!("watch {HPAS}"));
    for _ in 0..4 {
        // The API server restarts: it ends the watch, and rejects the next start while its cache fills.
        let before = starts();
        server.set_watch(HPAS, Watch::Refused(429));
        server.end_watches();
        tokio::time::sleep(Duration::from_millis(100)).await;
        assert_eq!(starts(), before + 1);
        server.set_watch(HPAS, Watch::Silent);
        for _ in 0..68 {
            assert!(matches!(conflicts.check("default", &me()).await, Conflict::None));
            pass(1).await;
        }
    }
    stop.cancel();
}

#[tokio::test(start_paused = true)]
async fn r22_failed_keda_discovery_is_reported_with_its_cause() {
    let (server, stop) = (server(), CancellationToken::new());
    server.refuse(KEDA, 500);
    let conflicts = watch(&server, &stop);
    match conflicts.check("default", &me()).await {
        Conflict::Pending(kind, Some(failure)) => {
            assert_eq!(kind, "ScaledObject");
            insta::assert_snapshot!(failure);
        }
        other => panic!("{other:?}"),
    }
    stop.cancel();
}

#[tokio::test(start_paused = true)]
async fn r22_scaled_object_conflicts_only_while_keda_is_installed() {
    let (server, stop) = (server(), CancellationToken::new());
    server.set_watch(SCALED_OBJECTS, Watch::Cut(Duration::from_secs(20)));
    let conflicts = watch(&server, &stop);
    let keda_has_precedence = async || match conflicts.check("default", &me()).await {
        Conflict::Writer(writer) => {
            assert_eq!(writer, Writer::ScaledObject("theirs".to_owned()));
            true
        }
        Conflict::None => false,
        other => panic!("{other:?}"),
    };
    assert!(keda_has_precedence().await);
    // While discovery fails, the last known `ScaledObject` still counts.
    server.set_watch(SCALED_OBJECTS, Watch::Refused(404));
    server.refuse(KEDA, 500);
    pass(40).await;
    assert!(keda_has_precedence().await);
    server.refuse(KEDA, 404);
    pass(10).await;
    assert!(!keda_has_precedence().await);
    pass(200).await;
    assert!(!keda_has_precedence().await);

    server.set_watch(SCALED_OBJECTS, Watch::Silent);
    server.serve_kinds("keda.sh/v1alpha1", &[("scaledobjects", "ScaledObject")]);
    pass(300).await;
    assert!(keda_has_precedence().await);
    stop.cancel();
}

#[tokio::test(start_paused = true)]
async fn r22_conflict_check_is_pending_until_all_kinds_of_autoscalers_are_listed() {
    let conflicts = Conflicts::new();
    let me = me();
    let completions: [&dyn Fn(); 3] = [
        &|| conflicts.complete(),
        &|| conflicts.horizontal_pod_autoscalers.complete(),
        &|| conflicts.scaled_objects.complete(),
    ];
    for complete in completions {
        assert!(matches!(conflicts.check("ns", &me).await, Conflict::Pending(_, None)));
        complete();
    }
    assert!(matches!(conflicts.check("ns", &me).await, Conflict::None));
}

/// Covers case E78 from the HPA's tests: another HPA that scales a different workload.
#[tokio::test(start_paused = true)]
async fn r22_e78_hpa_of_another_target_is_not_a_conflict() {
    let conflicts = Conflicts::new();
    let target = |name| Claim {
        target: TargetKey::new("apps/v1", "Deployment", name),
        keeps_within: None,
        scales_to_zero: false,
    };
    let hpas = &conflicts.horizontal_pod_autoscalers;
    hpas.put("ns", "theirs", target("api"));
    hpas.complete();
    conflicts.scaled_objects.complete();
    conflicts.complete();
    assert!(matches!(conflicts.check("ns", &me()).await, Conflict::None));
    hpas.put("ns", "theirs", target("web"));
    assert!(matches!(conflicts.check("ns", &me()).await, Conflict::Writer(_)));
    assert!(matches!(conflicts.check("other", &me()).await, Conflict::None));
}

#[test]
fn r22_older_autoscaler_wins_and_the_smaller_uid_breaks_ties() {
    let contender = |second, uid: &str| Contender {
        target: TargetKey::new("apps/v1", "Deployment", "web"),
        created: Timestamp::from_second(second).unwrap(),
        uid: uid.to_owned(),
    };
    assert!(contender(1, "b").beats(&contender(2, "a")));
    assert!(contender(1, "a").beats(&contender(1, "b")));
    assert!(!contender(1, "a").beats(&contender(1, "a")));
}

#[tokio::test(start_paused = true)]
async fn r31_only_the_first_evaluation_waits_for_an_autoscaler_list_that_never_arrives() {
    let (server, (_, guard)) = (server(), ScriptedServer::clock_and_guard());
    let conflicts = Conflicts::watch(&server.client(), &guard, None, &CancellationToken::new());
    for _ in 0..2 {
        conflicts.completed().await;
        assert_eq!(conflicts.began.elapsed().as_secs(), INITIAL_LIST_TIMEOUT.as_secs());
    }
}
