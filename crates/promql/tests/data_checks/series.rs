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

/// Each restart costs one scrape, and resets the counter.
#[tokio::test]
async fn r2_restarted_suppliers_limit_a_scale_down_by_their_share() {
    let cases = [
        ("both", 2, 2, Some(15)),
        ("one", 20, 1, None),
        ("relayed", 20, 1, None),
        ("none", 2, 0, None),
    ];
    let mut store = Store::default();
    for (job, pods, restarted, _) in cases {
        for pod in 0..pods {
            let series = match job {
                "relayed" => format!(r#"requests{{job="relayed",instance="otel",exported_instance="{pod}"}}"#),
                _ => of_pod("requests", &format!("{job}-{pod}")),
            };
            store = store.up(&format!("{job}-{pod}"), (LONG_AGO, NOW), true);
            if pod >= restarted {
                store = store.counter(&series, (LONG_AGO, NOW));
                continue;
            }
            for (from, to) in [(1800, 60), (30, 0)] {
                let lived = (Duration::from_secs(from), Duration::from_secs(to));
                store.0 = store
                    .0
                    .with_history_until(&series, lived, STEP, |age| 100.0 * age.as_secs_f64());
            }
        }
    }
    let source = store.start().await;
    for (job, _, _, percent) in cases {
        let query = format!(r#"sum(rate(requests{{job="{job}"}}[5m]))"#);
        let mut checked = source.check(&query, &context("worker", 6)).await;
        checked.causes.retain(|it| !matches!(it, Cause::CountedTwice { .. }));
        let expected = Vec::from_iter(percent.map(|percent| Cause::NewPods { percent }));
        assert_eq!(checked.causes, expected, "{job}");
    }
}

/// After a scale-up to six replicas, two suppliers have become four. In each case, `#` stands for a supplier's number.
#[tokio::test]
async fn r2a_series_of_new_replicas_are_no_copies_whichever_label_names_the_pod() {
    let cases = [
        ("named", r#"kube_pod="web-#""#, "Fresh"),
        ("unnamed", r#"zone="a""#, "Fresh"),
        ("foreign", r#"pod="exporter-#""#, "Fresh CountedTwice"),
        (
            "relayed",
            r#"pod="exporter-#",exported_pod="web-0""#,
            "Fresh CountedTwice",
        ),
    ];
    let mut options = PrometheusOptions::default();
    for (name, label, _) in cases {
        // The relay is one exporter and its successor.
        let suppliers = if name == "relayed" { 2 } else { 4 };
        for (number, age) in [LONG_AGO, NOW, LONG_AGO, NOW].into_iter().take(suppliers).enumerate() {
            let labels = format!(r#"job="{name}",instance="10.0.0.#:80",{label}"#).replace('#', &number.to_string());
            for metric in ["up", name] {
                let (ago, step) = (Duration::from_mins(age), Duration::from_mins(1));
                options = options.with_history(format!("{metric}{{{labels}}}"), ago, step, |_| 1.0);
            }
        }
    }
    let source = Store(options).start().await;
    let mut context = context("web", 6);
    context.workload.ready = Replicas::new(4);
    context.workload.has_scaled_up = true;
    for (name, _, expected) in cases {
        let checked = source.check(&format!("sum({name})"), &context).await;
        assert_eq!(outcome(&checked), expected, "{name}: {checked:?}");
    }
}
