//! Late and sparse samples, and ranges that are not full (R1, R2, R2a).

use super::*;

#[tokio::test]
async fn r2_rate_waits_for_a_full_range_after_an_outage_beside_a_healthy_namesake() {
    let series = |metric, node, path| format!(r#"{metric}{{job="kubelet",instance="{node}",metrics_path="{path}"}}"#);
    let (all_along, before, after) = ((60, NOW), (60, 25), (2, NOW));
    let (cpu, up) = (series("cpu", "two", "/cadvisor"), series("up", "two", "/cadvisor"));
    let store = Store::default()
        .counter(&series("cpu", "one", "/cadvisor"), all_along)
        .gauge(&series("up", "one", "/cadvisor"), all_along, 1.0)
        .gauge(&series("up", "two", "/metrics"), all_along, 1.0)
        .counter(&cpu, before)
        .gauge(&up, before, 1.0)
        .gauge(&up, (24, 3), 0.0)
        .counter(&cpu, after)
        .gauge(&up, after, 1.0)
        .gauge(&series("up", "three", "/cadvisor"), all_along, 1.0)
        .gauge(&series("up", "three", "/metrics"), all_along, 0.0)
        .counter(&series("rare", "one", "/cadvisor"), all_along)
        .counter(&series("rare", "three", "/cadvisor"), before)
        .counter(&series("rare", "three", "/cadvisor"), after);
    let source = store.start().await;
    let checked = source.check("sum(rate(cpu[15m]))", &context("worker", 2)).await;
    assert_eq!(outcome(&checked), "Partial RangeNotFull", "{checked:?}");
    // The scrape target of these series stayed up, and its namesake is down for good. So they only count as new.
    let checked = source.check("sum(rate(rare[15m]))", &context("worker", 2)).await;
    assert_eq!(outcome(&checked), "Fresh NewPods", "{checked:?}");
}

#[tokio::test]
async fn r2_rate_waits_for_a_full_range_if_scrapes_failed_soon_after_a_deploy() {
    // No probe of one instant finds the first life of web-2, because it was short.
    let store = Store::default().pod("web-0", (60, NOW)).pod("web-1", (60, NOW));
    let store = store.pod("web-2", (28, 26)).up("web-2", (25, 3), false);
    let source = store.pod("web-2", (2, NOW)).start().await;
    let checked = source.check("sum(rate(requests[19m]))", &context("web", 3)).await;
    assert_eq!(outcome(&checked), "Partial RangeNotFull", "{checked:?}");
}

#[tokio::test]
async fn r2_query_is_evaluated_at_the_newest_sample_if_samples_are_late() {
    let source = Store::default()
        .pod("web-0", (LONG_AGO, 2))
        .pod("web-1", (LONG_AGO, 2))
        .start()
        .await;
    assert_eq!(outcome(&source.check("sum(load)", &context("web", 2)).await), "Fresh");
    let rate = source.check("sum(rate(requests[5m]))", &context("web", 2)).await;
    assert_eq!(outcome(&rate), "Fresh LateSamples");
    let [
        Cause::LateSamples {
            result: Some(result), ..
        },
    ] = rate.causes.as_slice()
    else {
        panic!("{rate:?}");
    };
    assert!(is_about(&rate, 200.0) && result.as_f64() < 130.0, "{rate:?}");

    let per_pod = ProbeContext {
        per_pod: Some(PodLabels::default()),
        ..context("web", 2)
    };
    let pods = source.check("rate(requests[5m])", &per_pod).await;
    assert!(
        pods.samples
            .as_ref()
            .is_some_and(|all| all.len() == 2 && all.values().all(|it| it.value.as_f64() > 95.0)),
        "{pods:?}"
    );

    // The range is empty only because the samples are late. That must not count as no load.
    let constant = source
        .check("sum(rate(requests[1m])) or vector(0)", &context("web", 2))
        .await;
    assert!(is_about(&constant, 200.0), "{constant:?}");
    let absent = source.absent("sum(rate(requests[1m]))", &zero(context("web", 2))).await;
    assert_eq!(absent.reading, Reading::Missing { source_proven: false });
    assert_eq!(outcome(&absent), "Missing LateSamples");
}

/// The earlier ranges have gaps too, so the number of samples does not show that this one is incomplete.
#[tokio::test]
async fn r2_result_from_before_the_first_scrape_after_a_gap_is_replaced() {
    let source = Store::default().pod("web-0", (9, 2)).pod("web-0", (1, NOW));
    let (source, context) = (source.start().await, context("web", 1));
    let text = "sum(rate(requests[5m]))";
    let current = source.check(text, &context).await;
    assert_eq!(outcome(&current), "Fresh", "{current:?}");

    let (value, evidence) = ("50".parse().unwrap(), Evidence::Unprobed);
    let (query, early) = (PlannedQuery::new(text, None), Reading::Fresh { value, evidence });
    let checked = source.client.probe(&query, early.into(), &context, deadline()).await;
    let expected = current.reading.value().unwrap().as_f64();
    assert!(expected > 70.0 && is_about(&checked, expected), "{checked:?}");
}

#[tokio::test]
async fn r2a_lagging_series_count_as_ended_only_after_a_scale_down() {
    let source = Store::default()
        .pod("a-0", (LONG_AGO, NOW))
        .pod("b-0", (LONG_AGO, 2))
        .start()
        .await;
    let mut context = context("web", 2);
    let checked = source.check("sum(load)", &context).await;
    assert_eq!(outcome(&checked), "Fresh");
    // After a scale-down, the lagging series more likely belong to the removed pods.
    context.workload.has_scaled_down = true;
    let Reading::Fresh {
        evidence: Evidence::Lingering { living },
        ..
    } = source.check("sum(load)", &context).await.reading
    else {
        panic!("the reading must exclude the lagging series");
    };
    assert_eq!(living.to_string(), "100");
}

#[tokio::test]
async fn r2_sparse_or_intermittent_series_do_not_block_scale_down() {
    let hourly = (Duration::from_hours(3), Duration::from_mins(6));
    let options = PrometheusOptions::default().with_history_until("rare", hourly, Duration::from_mins(10), |_| 5.0);
    let store = Store(options).up("redis-0", (LONG_AGO, NOW), true);
    let source = store.gauge(&of_pod("list", "redis-0"), (2, 1), 3.0).start().await;
    let context = ProbeContext {
        max_sample_age: jiff::SignedDuration::from_mins(30),
        ..context("web", 2)
    };
    for query in [
        "sum(avg_over_time(rare[30m]))",
        "sum(max_over_time(list[5m]))",
        "max_over_time(sum(list)[10m:15s])",
    ] {
        let checked = source.check(query, &context).await;
        assert_eq!(outcome(&checked), "Fresh", "{query}: {checked:?}");
    }
}

#[tokio::test]
async fn r1_sum_of_a_fresh_rate_and_a_stale_rate_still_allows_scale_up() {
    let store = two_pods()
        .counter("pushed", (LONG_AGO, 3))
        .up("app-0", (LONG_AGO, NOW), true);
    let source = store.counter(&of_pod("expired", "app-0"), (LONG_AGO, 8)).start().await;
    let context = ProbeContext {
        max_sample_age: jiff::SignedDuration::from_mins(2),
        ..context("web", 2)
    };
    for (other, expected) in [
        ("rate(pushed[2m])", "Partial StaleSamples"),
        ("rate(expired[15m])", "Fresh"),
        ("pushed", "Stale StaleSamples"),
    ] {
        let query = format!("sum(rate(requests[2m])) + (sum({other}) or vector(0))");
        assert_eq!(outcome(&source.check(&query, &context).await), expected, "{other}");
    }
    let ratio = source.check("sum(load) / sum(rate(pushed[5m]))", &context).await;
    assert_eq!(outcome(&ratio), "Stale StaleSamples");
}

#[tokio::test]
async fn r2_long_range_accepts_samples_older_than_five_minutes_up_to_the_max_age() {
    let source = Store::default().gauge("cloud", (120, 10), 5.0).start().await;
    for (minutes, expected) in [(15, "Fresh"), (8, "Stale StaleSamples")] {
        let context = ProbeContext {
            max_sample_age: jiff::SignedDuration::from_mins(minutes),
            ..context("web", 2)
        };
        assert_eq!(
            outcome(&source.check("sum(last_over_time(cloud[15m]))", &context).await),
            expected
        );
    }
}

#[tokio::test]
async fn r2_old_and_new_pods_fill_a_range_together_unless_there_is_a_gap() {
    let rolled = |name: &str, begun| {
        let (old, new) = (format!("{name}-0"), format!("{name}-1"));
        move |store: Store| store.pod(&old, (60, 7)).pod(&new, (begun, NOW))
    };
    let source = rolled("gap", 3)(rolled("web", 8)(Store::default())).start().await;
    for (name, expected) in [("web", "Fresh"), ("gap", "Partial RangeNotFull")] {
        let query = format!(r#"sum(rate(requests{{job="{name}"}}[15m]))"#);
        assert_eq!(outcome(&source.check(&query, &context(name, 1)).await), expected);
    }
}

/// An instant selector bridges the last gap, and the earlier ranges have too few samples to show what a full one has.
#[tokio::test]
async fn r2_pushed_rate_waits_for_a_full_range_after_a_second_gap() {
    let store = Store::default().pushing("twice-0", (60, 18)).pushing("twice-0", (9, 7));
    let store = store.pushing("twice-0", (2, NOW)).pushing("once-0", (60, 18));
    let source = store.pushing("once-0", (7, NOW)).start().await;
    for (name, expected) in [("twice", "Partial RangeNotFull"), ("once", "Fresh")] {
        let query = format!(r#"sum(rate(requests{{job="{name}"}}[5m]))"#);
        assert_eq!(outcome(&source.check(&query, &context(name, 1)).await), expected);
    }
}

/// Without staleness markers, each series leaves an instant selector five minutes after its own last scrape.
#[tokio::test]
async fn r2_gauge_whose_series_expire_one_by_one_blocks_a_scale_down() {
    // The series age during the test, so each 15 seconds of it have their own metric.
    let stopped = (0..17).map(|step| (format!("stopped_{step}"), [340 - 15 * step, 285 - 15 * step]));
    let mut store = Store::default();
    for (metric, last_ages) in stopped.clone().chain([("shrunk".to_owned(), [310, 5])]) {
        for (instance, last_age) in last_ages.into_iter().enumerate() {
            let lived = (Duration::from_secs(last_age + 1200), Duration::from_secs(last_age));
            let series = format!(r#"{metric}{{job="exporter",instance="{instance}"}}"#);
            store.0 = store
                .0
                .with_history_until(&series, lived, Duration::from_mins(1), |_| 1.0);
        }
    }
    let (source, context) = (store.start().await, context("worker", 2));
    assert_eq!(outcome(&source.check("sum(shrunk)", &context).await), "Fresh");
    for (metric, _) in stopped {
        let checked = source.check(&format!("sum({metric})"), &context).await;
        if checked.reading.value().is_some() {
            assert_eq!(outcome(&checked), "Partial SamplesStopped", "{metric}: {checked:?}");
            return;
        }
    }
    panic!("all series have expired");
}

#[tokio::test]
async fn r2_gauge_whose_series_return_one_by_one_waits_for_a_second_sample() {
    let mut store = Store::default();
    for (metric, first_age) in [("returning", 5), ("returned", 65)] {
        let series = |instance| format!(r#"{metric}{{job="exporter",instance="{instance}"}}"#);
        store = store
            .gauge(&series(0), (LONG_AGO, 12), 1.0)
            .gauge(&series(1), (LONG_AGO, 12), 1.0);
        let lived = (Duration::from_secs(first_age), Duration::from_secs(5));
        store.0 = store
            .0
            .with_history_until(series(0), lived, Duration::from_mins(1), |_| 1.0);
    }
    let (source, mut context) = (store.start().await, context("worker", 2));
    context.workload.loss_for = Some(jiff::SignedDuration::from_mins(7));
    for (query, expected) in [("sum(returning)", "Partial TooFewSamples"), ("sum(returned)", "Fresh")] {
        assert_eq!(outcome(&source.check(query, &context).await), expected);
    }
}
