//! Who has precedence, and what is known of it while a watch breaks.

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

/// A server with no HPA, and a `ScaledObject` for the target.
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
async fn r22_a_watch_of_rivals_that_keeps_failing_is_told_with_its_cause() {
    let (server, stop) = (server(), CancellationToken::new());
    server.let_watch(HPAS, Watch::Refused(500));
    server.serve_list(SCALED_OBJECTS, &[]);
    let conflicts = watch(&server, &stop);
    assert!(matches!(conflicts.of("default", &me()).await, Conflict::None));
    pass(120).await;
    match conflicts.of("default", &me()).await {
        Conflict::Stale(kind, trouble) => {
            assert_eq!(kind, "HorizontalPodAutoscaler");
            let trouble = trouble.to_string();
            assert!(trouble.ends_with(": HTTP 500: etcd is away"), "{trouble}");
        }
        other => panic!("{other:?}"),
    }
    server.let_watch(HPAS, Watch::Silent);
    // The longest back-off, and the time that the watch must stay open.
    pass(33).await;
    assert!(matches!(conflicts.of("default", &me()).await, Conflict::None));
    stop.cancel();
}

#[tokio::test(start_paused = true)]
async fn r22_a_watch_without_events_that_recovers_between_single_failures_is_trusted() {
    let (server, stop) = (server(), CancellationToken::new());
    server.serve_list(SCALED_OBJECTS, &[]);
    let conflicts = watch(&server, &stop);
    let starts = || server.asked(&format!("watch {HPAS}"));
    for _ in 0..4 {
        // The API server restarts: it ends the watch, and rejects the next start while its cache fills.
        let before = starts();
        server.let_watch(HPAS, Watch::Refused(429));
        server.end_watches();
        tokio::time::sleep(Duration::from_millis(100)).await;
        assert_eq!(starts(), before + 1);
        server.let_watch(HPAS, Watch::Silent);
        for _ in 0..68 {
            assert!(matches!(conflicts.of("default", &me()).await, Conflict::None));
            pass(1).await;
        }
    }
    stop.cancel();
}

#[tokio::test(start_paused = true)]
async fn r22_what_keeps_us_from_learning_of_keda_is_told() {
    let (server, stop) = (server(), CancellationToken::new());
    server.refuse(KEDA, 500);
    let conflicts = watch(&server, &stop);
    match conflicts.of("default", &me()).await {
        Conflict::Pending(kind, Some(trouble)) => {
            assert_eq!(kind, "ScaledObject");
            let trouble = trouble.to_string();
            assert!(
                trouble.ends_with("failed to look for KEDA: HTTP 500: etcd is away"),
                "{trouble}"
            );
        }
        other => panic!("{other:?}"),
    }
    stop.cancel();
}

#[tokio::test(start_paused = true)]
async fn r22_keda_that_is_removed_has_precedence_no_more_and_may_come_back() {
    let (server, stop) = (server(), CancellationToken::new());
    server.let_watch(SCALED_OBJECTS, Watch::Cut(Duration::from_secs(20)));
    let conflicts = watch(&server, &stop);
    let is_theirs = async || match conflicts.of("default", &me()).await {
        Conflict::Writer(rival) => {
            assert_eq!(rival, Writer::ScaledObject("theirs".to_owned()));
            true
        }
        Conflict::None => false,
        other => panic!("{other:?}"),
    };
    assert!(is_theirs().await);
    // What was known holds until it is known better.
    server.let_watch(SCALED_OBJECTS, Watch::Refused(404));
    server.refuse(KEDA, 500);
    pass(40).await;
    assert!(is_theirs().await);
    server.refuse(KEDA, 404);
    pass(10).await;
    assert!(!is_theirs().await);
    pass(200).await;
    assert!(!is_theirs().await);

    server.let_watch(SCALED_OBJECTS, Watch::Silent);
    server.serve_kinds("keda.sh/v1alpha1", &[("scaledobjects", "ScaledObject")]);
    pass(300).await;
    assert!(is_theirs().await);
    stop.cancel();
}

#[tokio::test(start_paused = true)]
async fn r22_nobody_acts_before_all_rivals_are_known() {
    let conflicts = Conflicts {
        began: Instant::now(),
        horizontal_pod_autoscalers: Cache::new(Claim::of_hpa),
        scaled_objects: Cache::new(Claim::of_scaled_object),
        ours: Cache::new(|_| None),
    };
    let me = me();
    let completions: [&dyn Fn(); 3] = [
        &|| conflicts.complete(),
        &|| conflicts.horizontal_pod_autoscalers.complete(),
        &|| conflicts.scaled_objects.complete(),
    ];
    for complete in completions {
        assert!(matches!(conflicts.of("ns", &me).await, Conflict::Pending(_, None)));
        complete();
    }
    assert!(matches!(conflicts.of("ns", &me).await, Conflict::None));
}

/// E78 of the HPA's own tests: another HPA, of another workload.
#[tokio::test(start_paused = true)]
async fn r22_e78_a_writer_of_another_target_is_no_rival() {
    let conflicts = Conflicts {
        began: Instant::now(),
        horizontal_pod_autoscalers: Cache::new(Claim::of_hpa),
        scaled_objects: Cache::new(Claim::of_scaled_object),
        ours: Cache::new(|_| None),
    };
    let target = |name| Claim {
        target: TargetKey::new("apps/v1", "Deployment", name),
        keeps_within: None,
        sleeps: false,
    };
    let hpas = &conflicts.horizontal_pod_autoscalers;
    hpas.put("ns", "theirs", target("api"));
    hpas.complete();
    conflicts.scaled_objects.complete();
    conflicts.complete();
    assert!(matches!(conflicts.of("ns", &me()).await, Conflict::None));
    hpas.put("ns", "theirs", target("web"));
    assert!(matches!(conflicts.of("ns", &me()).await, Conflict::Writer(_)));
    assert!(matches!(conflicts.of("other", &me()).await, Conflict::None));
}

#[test]
fn r22_the_older_one_wins_and_then_the_smaller_uid() {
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
async fn r31_a_list_of_ours_that_never_ends_is_waited_for_once() {
    let (server, (_, guard)) = (server(), ScriptedServer::clock_and_guard());
    let conflicts = Conflicts::watch(&server.client(), &guard, None, &CancellationToken::new());
    for _ in 0..2 {
        conflicts.completed().await;
        assert_eq!(conflicts.began.elapsed().as_secs(), FIRST_LIST.as_secs());
    }
}
