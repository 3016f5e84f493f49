//! Missing and NaN results, and the wake check (R4, R25).

use super::*;

#[tokio::test]
async fn r4_missing_counts_as_zero_with_a_warning_if_the_job_has_no_up_series() {
    let store = two_pods().gauge(r#"honored{job="aws_sqs"}"#, (LONG_AGO, 8), 5.0);
    let source = store
        .gauge(&of_pod("scraped", "web-0"), (LONG_AGO, 8), 5.0)
        .start()
        .await;
    for (query, expected) in [("sum(honored)", "Missing UnknownSender"), ("sum(scraped)", "Missing")] {
        let absent = source.absent(query, &zero(context("web", 2))).await;
        assert_eq!(
            (outcome(&absent).as_str(), absent.reading),
            (expected, Reading::Missing { source_proven: true })
        );
    }
}

#[tokio::test]
async fn r4_missing_counts_as_zero_only_if_every_pod_is_scraped() {
    let proven = Reading::Missing { source_proven: true };
    let store = Store::default().up("web-0", (LONG_AGO, NOW), true);
    let source = store.pushing("web-0", (LONG_AGO, 10)).start().await;
    assert_eq!(
        source.absent("sum(load)", &zero(context("web", 1))).await.reading,
        proven
    );
    let unscraped = source.absent("sum(load)", &zero(context("web", 2))).await;
    assert_eq!(outcome(&unscraped), "Missing UnscrapedPods 1");
    assert_ne!(unscraped.reading, proven);

    let constant = "sum(load) or vector(0)";
    assert_eq!(
        outcome(&source.absent(constant, &context("web", 1)).await),
        "Fresh DefaultResult"
    );
    assert_eq!(
        outcome(&source.absent(constant, &context("web", 2)).await),
        "Missing UnscrapedPods 1"
    );
    let hold = ProbeContext {
        when_missing: Some(WhenMissing::Hold),
        ..context("web", 1)
    };
    assert_eq!(outcome(&source.absent(constant, &hold).await), "Missing DefaultResult");
    assert_eq!(
        outcome(&source.absent("sum(load) or vector(7)", &hold).await),
        "Partial DefaultResult"
    );
}

#[tokio::test]
async fn r4_nan_can_count_as_zero_without_up_series_but_missing_or_infinite_results_cannot() {
    let source = Store::default().gauge("idle", (LONG_AGO, NOW), 0.0).start().await;
    let context = zero(context("web", 1));
    assert_eq!(
        outcome(&source.absent("sum(none)", &context).await),
        "Missing NoScrapeTargets"
    );
    let nan = source.absent("sum(idle) / sum(idle)", &context).await;
    assert_eq!(nan.reading, Reading::NotANumber { source_proven: true });

    let unchecked = ProbeContext {
        is_checked: false,
        ..context.clone()
    };
    assert_eq!(
        source.absent("sum(none)", &unchecked).await.reading,
        Reading::Missing { source_proven: true }
    );
    for context in [context, unchecked] {
        let (query, pods) = (PlannedQuery::new("1 / sum(idle)", Some(Seconds::ZERO)), [].into());
        let measured = source.client.measure(&query, &pods, &context, deadline()).await;
        assert!(measured.is_infinite);
        assert_eq!(measured.reading, Reading::NotANumber { source_proven: false });
    }
}

#[tokio::test]
async fn r25_wake_check_rejects_only_queries_that_evidently_cannot_wake_the_target() {
    let store = two_pods()
        // The exporter was replaced while its queue was empty.
        .gauge(&of_pod("queue", "redis-0"), (LONG_AGO, 20), 5.0)
        .up("redis-0", (LONG_AGO, 15), true)
        .up("redis-1", (15, NOW), true)
        .gauge(&of_pod("orphan", "gone-0"), (LONG_AGO, 20), 5.0)
        .up("gone-0", (LONG_AGO, 20), true)
        .gauge("pushed", (LONG_AGO, NOW), 0.0)
        .gauge("queue:length:sum", (LONG_AGO, NOW), 0.0)
        .gauge("pubsub_googleapis_com:subscription_backlog", (LONG_AGO, NOW), 0.0)
        .gauge(&of_pod("vllm:waiting", "redis-1"), (LONG_AGO, NOW), 0.0)
        .gauge(&of_pod("of_ended_pod", "web-5"), (LONG_AGO, 20), 1.0)
        // An earlier pod of the target, in a job that adds no pod label.
        .gauge(r#"by_address{job="web",instance="10.0.0.9:80"}"#, (LONG_AGO, 20), 1.0);
    let source = store.start().await;
    let (addresses, names) = (
        ["web-0".to_owned(), "web-1".to_owned()],
        PodNames::for_stateful_set("web"),
    );
    for (query, expected) in [
        ("sum(queue)", "Ok(None)"),
        ("sum(pushed)", "Ok(None)"),
        ("sum(vllm:waiting)", "Ok(None)"),
        (r#"sum({"__name__"="pushed"})"#, "Ok(None)"),
        ("sum(pubsub_googleapis_com:subscription_backlog)", "Ok(None)"),
        (r#"sum({"__name__"="queue:length:sum"})"#, "recording rule"),
        ("sum(queue) + (sum(load) or vector(0))", "Ok(None)"),
        ("sum(mistyped)", "Ok(Some(NeverSeen"),
        ("sum(load)", "own pods"),
        ("sum(of_ended_pod)", "own pods"),
        ("sum(by_address)", "own pods"),
        ("sum(queue:length:sum)", "recording rule"),
        ("sum(orphan)", "no scrape target is up"),
        ("sum(pushed) / sum(kube_deployment_status_replicas)", "divides"),
    ] {
        let planned = PlannedQuery::new(query, None);
        let found = source
            .client
            .would_wake(&planned, &addresses, Some(&names), deadline())
            .await;
        assert!(format!("{found:?}").contains(expected), "{query}: {found:?}");
    }
}
