//! Scrape targets and exporters that are down, and pods that are not scraped (R1, R2).

use super::*;

#[tokio::test]
async fn r2_down_scrape_target_of_another_workload_blocks_scale_down() {
    let source = two_pods()
        .failed("web-2", (100, 99))
        .pod("web-3", (LONG_AGO, 7))
        .start()
        .await;
    source.both_are("Partial TargetDown", &context("worker", 2)).await;
    let checked = source.check("sum(load)", &context("worker", 2)).await;
    let [
        Cause::TargetDown {
            target, count, until, ..
        },
    ] = checked.causes.as_slice()
    else {
        panic!("{checked:?}");
    };
    assert_eq!((target.as_str(), *count), (r#"{job="web", instance="web-2:80"}"#, 1));
    let left = until.unwrap().duration_since(Timestamp::now()).as_mins();
    assert!((250..=261).contains(&left), "{left} minutes");
    // The scrape target that is down has never had series of this selector, so it does not block scaling.
    let others = source.check(r#"sum(load{pod!="web-2"})"#, &context("worker", 2)).await;
    assert_eq!(outcome(&others), "Fresh");
}

#[tokio::test]
async fn r2_scrape_target_is_not_data_loss_if_scraped_elsewhere_or_down_for_hours() {
    let replica = of_pod("up", "web-0").replace('}', r#",replica="b"}"#);
    let store = two_pods().gauge(&replica, (LONG_AGO, NOW), 0.0);
    let source = store.failed("web-2", (400, 370)).start().await;
    source.both_are("Fresh", &context("worker", 2)).await;
}

/// The label that tells the scrape targets apart is `metrics_path` in kube-prometheus, and `namespace` on GKE.
#[tokio::test]
async fn r2_scrape_target_is_not_mistaken_for_another_with_the_same_job_and_instance() {
    let (all_along, until_recently) = ((LONG_AGO, NOW), (LONG_AGO, 10));
    // Each case has the `up` values of the scrape targets a and b, and those that had the series.
    let cases = [
        ("failed", [false, true], "a", "Partial TargetDown"),
        ("other_failed", [true, false], "a", "Fresh"),
        ("pair", [true, false], "ab", "Fresh"),
        ("pair_failed", [false, false], "ab", "Partial TargetDown"),
    ];
    let mut store = Store::default();
    for (job, are_up, had, _) in cases {
        let series = |metric, node, which| format!(r#"{metric}{{job="{job}",instance="{node}",which="{which}"}}"#);
        for (which, is_up) in ['a', 'b'].into_iter().zip(are_up) {
            store = store.gauge(&series("up", "one", which), all_along, 1.0);
            store = store.gauge(&series("up", "two", which), all_along, f64::from(is_up));
        }
        for which in had.chars() {
            store = store.gauge(&series("load", "one", which), all_along, 1.0);
            store = store.gauge(&series("load", "two", which), until_recently, 1.0);
        }
    }
    let source = store.start().await;
    for (job, _, _, expected) in cases {
        let query = format!(r#"sum(load{{job="{job}"}})"#);
        let checked = source.check(&query, &context("worker", 2)).await;
        assert_eq!(outcome(&checked), expected, "{job}: {checked:?}");
    }
}

#[tokio::test]
async fn r2_data_checks_count_the_target_pods_that_are_not_scraped() {
    let source = two_pods().failed("web-2", (LONG_AGO, 10)).start().await;
    // One pod is down, and one Ready pod has never been scraped.
    source.both_are("Fresh UnscrapedPods 2", &context("web", 4)).await;
    let mut crash_loop = context("web", 4);
    crash_loop.workload.ready = Replicas::new(2);
    source.both_are("Fresh UnscrapedPods 1", &crash_loop).await;
    crash_loop.can_estimate = false;
    source.both_are("Partial UnscrapedPods 1", &crash_loop).await;
    // The pod that is down may be a Ready one, beside an unready one that is scraped.
    crash_loop.can_estimate = true;
    crash_loop.readiness_loss = History::default().resume_readiness_loss(Some("3 1"), None, Timestamp::now());
    source
        .both_are("Fresh UnscrapedPods 1 UnreadyReplicas", &crash_loop)
        .await;
}

#[tokio::test]
async fn r2_exporter_counts_as_down_only_if_its_own_gauge_is_zero_and_it_has_lost_the_series() {
    let (all_along, until_recently) = ((LONG_AGO, NOW), (LONG_AGO, 10));
    let mut store = Store::default();
    for (pod, lived, gauge) in [
        ("lost-0", Some(until_recently), "redis_up"),
        ("other-0", Some(until_recently), "redis_master_link_up"),
        ("kept-0", Some(all_along), "redis_up"),
        ("never-0", None, "redis_up"),
    ] {
        store = store
            .up(pod, all_along, true)
            .gauge(&of_pod(gauge, pod), all_along, 0.0);
        if let Some(lived) = lived {
            store = store.gauge(&of_pod("redis_key_size", pod), lived, 5.0);
        }
    }
    let source = store.start().await;
    for (query, expected) in [
        ("sum(redis_key_size)", "Partial BackendDown"),
        (r#"sum({__name__="redis_key_size"})"#, "Partial BackendDown"),
        (r#"sum(redis_key_size{job!="lost"})"#, "Fresh"),
    ] {
        assert_eq!(
            outcome(&source.check(query, &context("web", 2)).await),
            expected,
            "{query}"
        );
    }
    for (job, is_zero) in [("lost", false), ("other", true), ("never", true)] {
        let query = format!(r#"sum(redis_key_size{{job="{job}"}})"#);
        let absent = source.absent(&query, &zero(context("web", 2))).await;
        assert_eq!(absent.reading, Reading::Missing { source_proven: is_zero }, "{job}");
    }
}

#[tokio::test]
async fn r2_scrape_target_that_had_series_is_found_among_hundreds_that_are_down() {
    let mut store = two_pods().failed("web-2", (100, 99));
    for number in 0..250 {
        store = store.up(&format!("other-{number}"), (1, NOW), false);
    }
    let source = store.start().await;
    // The second query reuses the responses about the last hours.
    for _ in 0..2 {
        source.both_are("Partial TargetDown", &context("worker", 2)).await;
    }
    let others = source.check(r#"sum(load{pod!="web-2"})"#, &context("worker", 2)).await;
    assert_eq!(outcome(&others), "Fresh");
}

#[tokio::test]
async fn r2_pod_counts_as_unscraped_if_one_of_its_two_scrape_targets_is_down() {
    let second = |metric| of_pod(metric, "web-1").replace(":80", ":81");
    let store = two_pods().gauge(&second("load"), (LONG_AGO, 8), 100.0);
    let source = store.gauge(&second("up"), (8, NOW), 0.0).start().await;
    assert_eq!(
        outcome(&source.check("sum(load)", &context("web", 2)).await),
        "Fresh UnscrapedPods 1"
    );
}

#[tokio::test]
async fn r2_scrape_target_that_is_down_is_found_in_a_large_job_and_in_a_job_without_current_series() {
    let mut large = two_pods().failed("web-2", (LONG_AGO, 8));
    for other in 10..300 {
        large = large.up(&format!("web-{other}"), (2, NOW), true);
    }
    for store in [large, two_pods().failed("other-0", (100, 90))] {
        let source = store.start().await;
        source.both_are("Partial TargetDown", &context("worker", 2)).await;
    }
}

/// The list of a selector's jobs is reused for minutes, so it lacks this one.
#[tokio::test]
async fn r1_scrape_target_that_is_down_is_found_in_a_job_that_has_just_begun() {
    let server = Server::start(PrometheusOptions::default()).await.unwrap();
    let client = Prometheus::new(SourceConfig::new(server.url())).unwrap();
    let scrape = |job| {
        let exporter = Exporter::start();
        exporter.set("load", 1.0);
        server.add_target(job, exporter.address(), &[]).unwrap();
        exporter
    };
    let (query, context) = (PlannedQuery::new("sum(load)", None), context("web", 1));
    let _first = scrape("first");
    server.wait_for("count(load)", |series| series > 0.0).await;
    assert_eq!(outcome(&checked(&client, &query, &context).await), "Fresh");

    let second = scrape("second");
    server.wait_for("count(load)", |series| series > 1.0).await;
    second.fail(true);
    server.wait_for("count(load)", |series| series < 2.0).await;
    assert_eq!(outcome(&checked(&client, &query, &context).await), "Partial TargetDown");
}

/// A scraper that dies writes no staleness markers, so its `up` series stay 1.
#[tokio::test]
async fn r2_pods_whose_up_series_get_no_samples_count_as_not_scraped() {
    let store = two_pods().pod("web-2", (LONG_AGO, 1)).pod("web-3", (LONG_AGO, 1));
    let store = store.pod("idle-0", (LONG_AGO, NOW)).pushing("idle-1", (LONG_AGO, 1));
    let source = store.up("idle-1", (LONG_AGO, NOW), true).start().await;
    for (name, replicas, missing) in [("web", 4, Some(2)), ("web", 2, None), ("idle", 2, None)] {
        let query = format!(r#"sum(rate(requests{{job="{name}"}}[5m]))"#);
        let checked = source.check(&query, &context(name, replicas)).await;
        let found = checked.causes.iter().find_map(Cause::missing_pods);
        assert_eq!(found, missing.map(Replicas::new), "{replicas} of {name}: {checked:?}");
    }
}

/// Thanos can take `up` from the server of a pair that fails to scrape, and the series from the other.
#[tokio::test]
async fn r2_scrape_target_whose_series_get_samples_is_not_down() {
    let mut store = two_pods().up("web-2", (LONG_AGO, NOW), false);
    store = store.pushing("web-2", (LONG_AGO, NOW));
    store = store.gauge(&of_pod("ended", "web-2"), (LONG_AGO, 2), 1.0);
    store = store.gauge(&of_pod("instance:requests:rps", "web-2"), (LONG_AGO, NOW), 1.0);
    let source = store.start().await;
    source.both_are("Fresh", &context("web", 3)).await;
    source.both_are("Fresh", &context("worker", 3)).await;
    for query in ["sum(ended)", "sum(instance:requests:rps)"] {
        let checked = source.check(query, &context("worker", 3)).await;
        assert_eq!(outcome(&checked), "Partial TargetDown", "{query}");
    }
}
