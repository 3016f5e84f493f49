//! Replicas that are not Ready (R2).

use super::*;

#[tokio::test]
async fn r2_unready_pods_get_the_lock_whether_or_not_a_join_excludes_them() {
    let ready = |pod| format!(r#"kube_pod_status_ready{{pod="{pod}",condition="true"}}"#);
    let store = two_pods()
        .gauge(&ready("web-0"), (LONG_AGO, NOW), 1.0)
        .gauge(&ready("web-1"), (LONG_AGO, NOW), 0.0);
    let source = store
        .gauge(r#"serving{pod="web-0"}"#, (LONG_AGO, NOW), 1.0)
        .start()
        .await;
    let mut context = context("web", 2);
    context.workload.ready = Replicas::new(1);
    let joined = [
        "sum(load and on (pod) kube_pod_status_ready == 1)",
        "sum(load * on (pod) group_left () kube_pod_status_ready)",
        "sum(load unless on (pod) kube_pod_status_ready == 0)",
        "sum(load and on (pod) serving)",
    ];
    for query in joined {
        assert_eq!(outcome(&source.check(query, &context).await), "Fresh", "{query}");
    }
    context.readiness_loss = History::default().resume_readiness_loss(Some("2 1"), None, Timestamp::now());
    for query in joined {
        assert_eq!(
            outcome(&source.check(query, &context).await),
            "Fresh UnreadyReplicas",
            "{query}"
        );
    }
    source.both_are("Fresh UnreadyReplicas", &context).await;
    let foreign = ProbeContext {
        pod_names: Some(PodNames::for_stateful_set("worker")),
        ..context.clone()
    };
    source.both_are("Fresh", &foreign).await;
    context.has_lock = false;
    source.both_are("Fresh", &context).await;
}

/// Returns the context of ten replicas, of which `unready` are not Ready.
fn with_unready(name: &str, unready: u32) -> ProbeContext {
    let stored = format!("10 {unready}");
    let mut context = context(name, 10);
    context.workload.ready = Replicas::new(10 - unready);
    context.readiness_loss = History::default().resume_readiness_loss(Some(&stored), None, Timestamp::now());
    context
}

#[tokio::test]
async fn r2_unready_replicas_lock_unless_the_series_name_other_pods() {
    let cases = [
        ("otlp", r#"{k8s_pod_name="web-0"}"#, true),
        ("older", r#"{kubernetes_pod_name="web-0"}"#, true),
        ("collected", r#"{pod="collector-0",k8s_pod_name="web-0"}"#, true),
        ("relayed", r#"{pod="exporter-0",exported_pod="web-0"}"#, true),
        ("foreign_relayed", r#"{pod="exporter-0",exported_pod="db-0"}"#, false),
        ("unnamed", r#"{job="rules"}"#, true),
        ("foreign", r#"{pod="ingress-0"}"#, false),
        ("foreign_otlp", r#"{k8s_pod_name="ingress-0"}"#, false),
    ];
    let mut store = Store::default();
    for (name, labels, _) in cases {
        store = store.gauge(&format!("{name}{labels}"), (LONG_AGO, NOW), 1.0);
    }
    for pod in 0..10 {
        let honored = format!(r#"honored{{job="web",instance="id-{pod}",pod="collector-0"}}"#);
        store = store.gauge(&honored, (LONG_AGO, NOW), 1.0);
    }
    let source = store.start().await;
    let context = with_unready("web", 8);
    for (name, _, locks) in cases {
        let checked = source.check(&format!("sum({name})"), &context).await;
        assert_eq!(outcome(&checked) == "Fresh MostlyUnready", locks, "{name}: {checked:?}");
    }
    for (query, expected) in [
        (r#"sum({__name__=~"foreign|otlp"})"#, "Fresh MostlyUnready"),
        ("sum(honored)", "Fresh MostlyUnready"),
        ("vector(1)", "Fresh"),
    ] {
        assert_eq!(outcome(&source.check(query, &context).await), expected, "{query}");
    }
}
