//! Series that begin or end, and the names of series (R1, R2).

use super::*;

#[tokio::test]
async fn r2_idle_or_replaced_pods_and_ended_series_do_not_count_as_data_loss() {
    let rare = |metric| of_pod(metric, "web-0").replace('}', r#",status="404"}"#);
    let store = two_pods()
        .up("web-2", (LONG_AGO, NOW), true)
        .pod("web-7", (LONG_AGO, 12));
    let store = store
        .gauge(&rare("load"), (LONG_AGO, 6), 0.0)
        .gauge(&rare("requests"), (LONG_AGO, 6), 1.0);
    let source = store.failed("web-8", (LONG_AGO, 8)).start().await;
    source.both_are("Fresh", &context("web", 3)).await;
    let per_pod = ProbeContext {
        per_pod: Some(PodLabels::default()),
        ..context("web", 3)
    };
    let checked = source.check("sum by (namespace, pod) (load)", &per_pod).await;
    assert_eq!(outcome(&checked), "Fresh");
}

#[tokio::test]
async fn r1_reused_probe_of_the_last_hours_does_not_hide_a_series_that_has_come_and_gone_since() {
    let server = Server::start(two_pods().0.with_scrapes_after_history()).await.unwrap();
    let exporter = Exporter::start();
    exporter.fail(true);
    server.add_target("late", exporter.address(), &[]).unwrap();
    let client = Prometheus::new(SourceConfig::new(server.url())).unwrap();
    let query = PlannedQuery::new("sum(load)", None);
    let outcome_when_up_is = async |up: f64| {
        server
            .wait_for(r#"up{job="late"}"#, |found| (found - up).abs() < 0.5)
            .await;
        outcome(&checked(&client, &query, &context("web", 2)).await)
    };
    assert_eq!(outcome_when_up_is(0.0).await, "Fresh");
    exporter.set("load", 0.0);
    exporter.fail(false);
    assert_eq!(outcome_when_up_is(1.0).await, "Fresh");
    exporter.fail(true);
    assert_eq!(outcome_when_up_is(0.0).await, "Partial TargetDown");
}

#[tokio::test]
async fn r2_pod_that_stops_pushing_counts_as_missing_unless_it_was_replaced() {
    let store = Store::default()
        .pushing("web-0", (LONG_AGO, NOW))
        .pushing("web-1", (LONG_AGO, NOW));
    let recorded = |pod| format!(r#"pod:load:sum{{namespace="shop",pod="{pod}"}}"#);
    let store = store
        .gauge(&recorded("web-0"), (LONG_AGO, NOW), 1.0)
        .gauge(&recorded("web-2"), (LONG_AGO, 9), 1.0);
    let source = store.pushing("web-2", (LONG_AGO, 9)).start().await;
    source.both_are("Fresh", &context("web", 2)).await;
    // The fourth pod has never pushed, so it may be idle.
    source.both_are("Fresh SilentPods 1", &context("web", 4)).await;
    assert_eq!(
        outcome(&source.check("sum(pod:load:sum)", &context("web", 4)).await),
        "Fresh"
    );
}

#[tokio::test]
#[ignore = "needs Prometheus 3: make test-extended"]
async fn r2_probes_quote_metric_and_label_names_that_contain_dots() {
    let series = |pod| format!(r#"{{"http.requests","k8s.namespace.name"="shop","k8s.pod.name"="{pod}"}}"#);
    let source = Store::default().counter(&series("web-0"), (LONG_AGO, 1)).start().await;
    let labels = PodLabels {
        pod: "k8s.pod.name".to_owned(),
        namespace: "k8s.namespace.name".to_owned(),
    };
    let per_pod = ProbeContext {
        per_pod: Some(labels),
        ..context("web", 1)
    };
    let by_pod = r#"sum by ("k8s.namespace.name", "k8s.pod.name") (rate({"http.requests"}[5m]))"#;
    let total = r#"sum(rate({"http.requests", "k8s.namespace.name"="shop"}[5m]))"#;
    for (query, context) in [(by_pod, per_pod), (total, context("web", 1))] {
        let checked = source.check(query, &context).await;
        assert!(
            outcome(&checked) == "Fresh LateSamples" && is_about(&checked, 100.0),
            "{query}: {checked:?}"
        );
    }
}
