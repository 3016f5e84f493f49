//! Tests the checks of a query's ranges against a real Prometheus (R41, R42).
#![expect(clippy::unwrap_used, reason = "the whole file is a test")]

mod common;

use std::time::Duration;

use autoscaler_core::{Cause, Reading, Seconds, WhenMissing, explain};
use autoscaler_promql::{PlannedQuery, ProbeContext, Prometheus, SourceConfig};
use autoscaler_testkit::prometheus::{Prometheus as Server, PrometheusOptions};

use common::{checked, context, deadline, outcome};

/// Starts a Prometheus with three scrape targets in each of the jobs `fast` and `slow`. Their counters are named after
/// the job, and their scrapes are spread evenly over 15 and 60 seconds.
async fn start() -> (Server, Prometheus) {
    let minutes = Duration::from_mins;
    let count = |age: Duration| age.as_secs_f64();
    let mut options = PrometheusOptions::default();
    for (job, seconds) in [("fast", 15), ("slow", 60)] {
        let step = Duration::from_secs(seconds);
        for instance in 0..3 {
            let series = |name: &str| format!(r#"{name}{{job="{job}",instance="{instance}"}}"#);
            let span = minutes(60) + step * instance / 3;
            options = options
                .with_history(series(job), span, step, count)
                .with_history(series(&format!("{job}_sum")), span, step, count)
                .with_history(series(&format!("{job}_count")), span, step, count)
                .with_history_until(series(&format!("{job}_late")), (span, minutes(2)), step, count)
                .with_history_until(series(&format!("{job}_ended")), (span, minutes(20)), step, count)
                .with_history(series("mixed"), span, step, count)
                .with_history(series("some_rare"), span, step, count)
                .with_history(
                    series("some_rare").replace('}', r#",code="500"}"#),
                    span,
                    minutes(4),
                    count,
                )
                .with_history(series("up"), span, step, |_| 1.0);
        }
    }
    // A series with only one sample.
    let options = options.with_history(r#"begun{job="slow",instance="0"}"#, Duration::ZERO, minutes(60), count);
    // One of two series, which are scraped every two minutes, has missed its last but one scrape. Its two parts have
    // their labels in different orders, or the second would replace the first.
    let options = options
        .with_history(r#"missed{instance="0"}"#, minutes(60), minutes(2), count)
        .with_history_until(
            r#"missed{instance="1",job="a"}"#,
            (minutes(60), minutes(4)),
            minutes(2),
            count,
        )
        .with_history(r#"missed{job="a",instance="1"}"#, Duration::ZERO, minutes(2), |_| {
            3600.0
        });
    let server = Server::start(options).await.unwrap();
    let client = Prometheus::new(SourceConfig::new(server.url())).unwrap();
    (server, client)
}

#[tokio::test]
async fn r41_range_is_blamed_only_if_it_is_too_short_for_its_function() {
    let (_server, client) = start().await;
    for (query, expected) in [
        ("sum(rate(slow[1m])) or vector(0)", "Missing ShortRange"),
        ("sum(irate(slow[30s])) or vector(0)", "Missing ShortRange"),
        ("sum(increase(slow[10s] offset 1m)) or vector(0)", "Missing ShortRange"),
        ("sum(changes(slow[1m]))", "Missing ShortRange"),
        ("sum(rate(slow_late[1m])) or vector(0)", "Missing ShortRange"),
        (
            "sum(rate(slow[1m]) and on (job, instance) up) or vector(0)",
            "Missing ShortRange",
        ),
        ("sum(rate(slow[1m])) or vector(1)", "Partial ShortRange"),
        ("sum(rate(fast[1m]) or rate(slow[1m]))", "Partial ShortRange"),
        // One or two of the three series have a rate.
        ("sum(rate(slow[90s]))", "Partial ShortRange"),
        (r#"sum(rate(slow[90s])) / count(up{job="slow"})"#, "Partial ShortRange"),
        ("sum(rate(mixed[1m]))", "Partial ShortRange"),
        ("sum(rate(some_rare[4m]))", "Fresh"),
        ("sum(rate(mixed[2m]))", "Fresh"),
        ("sum(rate(missed[4m]))", "Partial TooFewSamples"),
        (
            r#"sum(rate(missed{instance="1"}[4m])) or vector(0)"#,
            "Partial TooFewSamples",
        ),
        ("avg(rate(slow[90s]))", "Fresh"),
        ("sum(rate(slow[2m]))", "Fresh"),
        ("sum(max_over_time(slow[1m]))", "Fresh"),
        ("sum(rate(fast[1m]) or rate(slow_ended[1m]))", "Fresh"),
        ("sum(rate(begun[5m])) or vector(0)", "Partial RangeNotFull"),
    ] {
        let found = checked(&client, &PlannedQuery::new(query, None), &context("web", 2)).await;
        assert_eq!(outcome(&found), expected, "{query}: {found:?}");
        if let [Cause::ShortRange { advice, .. }] = found.causes.as_slice() {
            assert_eq!((advice.scrape_interval.as_secs(), advice.advised.as_mins()), (60, 4));
        }
    }
}

#[tokio::test]
async fn r41_empty_result_counts_as_zero_only_with_enough_samples() {
    let (_server, client) = start().await;
    let context = ProbeContext {
        when_missing: Some(WhenMissing::Zero),
        ..context("web", 2)
    };
    for (query, expected) in [
        ("sum(rate(slow[1m]))", "Missing ShortRange"),
        ("sum(rate(begun[5m]))", "Missing TooFewSamples"),
        ("sum(rate(slow_late[2m]))", "Missing LateSamples"),
        ("sum(max_over_time(slow_late[1m]))", "Missing LateSamples"),
        ("sum(rate(slow[90s]) > 5)", "Missing ShortRange"),
        ("sum(rate(slow[2m]) > 5)", "Missing"),
        ("sum(max_over_time(slow[1m]) < 0)", "Missing"),
        ("sum(rate(slow_ended[1m]))", "Missing"),
    ] {
        // Without a lookback, the source need not have responded before.
        let found = checked(&client, &PlannedQuery::new(query, Some(Seconds::ZERO)), &context).await;
        assert_eq!(outcome(&found), expected, "{query}");
        let source_proven = expected == "Missing";
        assert_eq!(found.reading, Reading::Missing { source_proven }, "{query}");
    }
}

#[tokio::test]
async fn r41_short_range_fails_the_wake_check_even_while_it_has_no_series() {
    let (_server, client) = start().await;
    for (query, wakes) in [
        ("sum(rate(slow[1m]))", false),
        ("sum(rate(slow_ended[1m]))", false),
        ("sum(rate(slow_ended[2m]))", true),
        ("sum(rate(fast_ended[1m]))", true),
        ("sum(max_over_time(slow[1m]))", true),
    ] {
        match client
            .would_wake(&PlannedQuery::new(query, None), &[], None, deadline())
            .await
        {
            Ok(_) => assert!(wakes, "{query}"),
            Err(cause) => assert!(!wakes && explain::cause(&cause).contains("[4m]"), "{query}: {cause:?}"),
        }
    }
}

#[tokio::test]
async fn r42_advised_range_is_four_scrapes_of_the_slowest_selector() {
    let (_server, client) = start().await;
    let context = ProbeContext {
        reports_long_range: true,
        ..context("web", 2)
    };
    for (query, expected) in [
        ("sum(rate(fast[5m]))", Some(1)),
        ("sum(rate(fast[2m]))", None),
        ("sum(rate(slow[5m]))", None),
        ("sum(rate(mixed[5m]))", None),
        ("sum(rate(fast[10m])) + sum(rate(slow[10m]))", Some(4)),
        ("sum(rate(fast[1m])) / sum(rate(fast[10m]))", None),
        ("sum(rate(fast_late[10m]))", None),
        ("sum(increase(fast[5m]))", None),
        ("sum(irate(fast[5m]))", None),
        ("sum(max_over_time(fast[5m]))", None),
        ("sum(rate(fast_sum[5m])) / sum(rate(fast_count[5m]))", None),
        ("sum(rate(begun[30m])) or vector(0)", None),
    ] {
        let planned = PlannedQuery::new(query, None);
        let before_change = checked(&client, &planned, &context).await.causes;
        for causes in [before_change, client.inspect(&planned, &context, deadline()).await] {
            let advised = causes.iter().find_map(|cause| match cause {
                Cause::LongRange(advice) => Some(advice.advised.as_mins()),
                _ => None,
            });
            assert_eq!(advised, expected, "{query}: {causes:?}");
        }
    }
}

#[tokio::test]
async fn r37_lookup_finds_rates_with_late_or_too_few_samples() {
    let (_server, client) = start().await;
    for (query, expected) in [
        ("sum(rate(fast_late[5m]))", true),
        ("sum(fast) + sum(rate(slow[1m]))", true),
        ("sum(rate(fast_late[2m] offset 5m))", false),
        ("sum(fast_late)", false),
        (r#"rate(slow{instance="0"}[2m])"#, false),
        ("sum(rate(begun[5m]))", false),
        ("sum(rate(slow_ended[20m]))", false),
    ] {
        let planned = PlannedQuery::new(query, None);
        let times = client.sample_times(&planned, Duration::from_secs(15), deadline()).await;
        assert_eq!(times.unwrap().may_read_low, expected, "{query}");
    }
}
