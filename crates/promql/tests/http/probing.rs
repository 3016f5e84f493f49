//! Tests of the probes that are sent before the replica count changes, and before a missing result counts as zero.

use std::collections::BTreeSet;

use autoscaler_core::{Cause, Evidence, Failure, FailureClass, Measured, Quantity, Reading, Seconds, WhenMissing};
use autoscaler_promql::{PlannedQuery, ProbeContext, Prometheus, SourceConfig};
use jiff::SignedDuration;

use crate::fake::{Fake, number, respond, rows, vector};
use crate::{client, long_deadline, query};

fn context() -> ProbeContext {
    ProbeContext::new(SignedDuration::from_mins(1))
}

/// Starts a server that responds to queries with 42, and to probes with `probe`.
async fn probed(probe: String) -> Fake {
    Fake::start(move |seen| {
        let is_probe = seen.parameters["query"].contains("\"probe\"");
        let body = if is_probe { probe.clone() } else { number("42") };
        async move { respond(200, body) }
    })
    .await
}

async fn checked(server: &Fake, text: &str, context: &ProbeContext) -> Measured {
    let prometheus = client(SourceConfig::new(server.url()));
    let measured = prometheus
        .measure(&query(text), &BTreeSet::new(), context, long_deadline())
        .await;
    prometheus.probe(&query(text), measured, context, long_deadline()).await
}

async fn read_and_probe(server: &Fake, text: &str) -> Reading {
    checked(server, text, &context()).await.reading
}

const HEALTHY: [(&str, f64); 3] = [("newest", 12.0), ("series", 3.0), ("suppliers_before", 3.0)];

#[tokio::test]
async fn r1_reading_is_marked_as_probed_if_every_selector_passes_the_checks() {
    let server = probed(rows(&HEALTHY)).await;
    let reading = read_and_probe(&server, "sum(a) / sum(b)").await;
    assert_eq!(
        reading,
        Reading::Fresh {
            value: Quantity::from_units(42),
            evidence: Evidence::Probed
        }
    );
    // The query, and for each selector two probes of its jobs, one of its series, and one of its range.
    assert_eq!(server.seen().len(), 9);
}

#[tokio::test]
async fn r1_without_data_checks_only_the_query_is_sent() {
    let server = probed("<html>".to_owned()).await;
    let context = ProbeContext {
        is_checked: false,
        ..context()
    };
    let (value, evidence) = (Quantity::from_units(42), Evidence::Probed);
    assert_eq!(
        checked(&server, "sum(a)", &context).await,
        Reading::Fresh { value, evidence }.into()
    );
    assert_eq!(server.texts(), ["sum(a)"]);
}

#[tokio::test]
async fn r3_a_probe_with_a_warning_makes_a_reading_partial() {
    let server = probed(rows(&HEALTHY).replace("{\"status\"", "{\"warnings\":[\"store down\"],\"status\"")).await;
    let value = Quantity::from_units(42);
    assert_eq!(
        read_and_probe(&server, "sum(a)").await,
        Reading::Partial {
            value,
            warning: Some(Evidence::Probed)
        }
    );
}

#[tokio::test]
async fn r1_failed_probe_keeps_the_value_but_allows_only_scale_up() {
    let server = probed("<html>".to_owned()).await;
    let Measured { reading, causes, .. } = checked(&server, "sum(a)", &context()).await;
    assert!(
        matches!(reading, Reading::Partial { value, .. } if value == Quantity::from_units(42)),
        "{reading:?}"
    );
    let failure = Failure::of(FailureClass::MalformedAnswer).with_status(200);
    assert_eq!(causes, [Cause::ProbeFailed(failure)]);
}

/// The probe of the sample counts reads whole ranges, so it is the first to exceed a query limit of Prometheus. The
/// target can then scale up, but not down.
#[tokio::test]
async fn r2_failed_range_probe_makes_the_reading_partial() {
    let server = Fake::start(|seen| async move {
        match &seen.parameters["query"] {
            fill if fill.contains("count_over_time") => respond(
                422,
                r#"{"status":"error","errorType":"execution","error":"too many samples"}"#,
            ),
            probe if probe.contains("\"probe\"") => respond(200, rows(&HEALTHY)),
            _ => respond(200, number("42")),
        }
    })
    .await;
    assert_eq!(
        read_and_probe(&server, "sum(rate(a[1m]))").await,
        Reading::Partial {
            value: Quantity::from_units(42),
            warning: None
        }
    );
    assert_eq!(server.seen().len(), 5);
}

#[tokio::test]
async fn query_without_selectors_is_not_probed() {
    let server = probed("<html>".to_owned()).await;
    let reading = read_and_probe(&server, "vector(1)").await;
    assert_eq!(
        reading,
        Reading::Fresh {
            value: Quantity::from_units(42),
            evidence: Evidence::Unprobeable
        }
    );
    assert_eq!(server.texts(), ["vector(1)"]);
}

#[tokio::test]
async fn probe_responses_are_not_cached() {
    let server = probed(rows(&HEALTHY)).await;
    let prometheus = client(SourceConfig::new(server.url()));
    for _ in 0..3 {
        let reading = prometheus.read(&query("a"), long_deadline()).await;
        prometheus
            .probe(&query("a"), reading.into(), &context(), long_deadline())
            .await;
    }
    let probes = server.texts().iter().filter(|text| text.contains("\"probe\"")).count();
    // Only the two probes of the jobs are reused.
    assert_eq!(probes, 2 + 3 * 2);
}

/// Starts a server that responds to the check for `up` series with `up`, and to other queries with no series.
async fn empty_beside_up(up: String) -> Fake {
    Fake::start(move |seen| {
        let body = if seen.parameters["query"].contains("count(up") {
            up.clone()
        } else {
            vector("")
        };
        async move { respond(200, body) }
    })
    .await
}

/// Reads a query with `whenMissing: Zero`. With a lookback of 0, a missing result can count as 0 after the first
/// response.
async fn proving(prometheus: &Prometheus, text: &str, look_back: u32) -> Reading {
    let query = PlannedQuery::new(text, Some(Seconds::new(look_back)));
    let context = ProbeContext {
        when_missing: Some(WhenMissing::Zero),
        ..context()
    };
    prometheus
        .measure(&query, &BTreeSet::new(), &context, long_deadline())
        .await
        .reading
}

#[tokio::test]
async fn r4_missing_result_counts_as_zero_if_the_source_responds_and_has_up_series() {
    let server = empty_beside_up(number("3")).await;
    let prometheus = client(SourceConfig::new(server.url()));
    let reading = proving(&prometheus, "m", 0).await;
    assert_eq!(reading, Reading::Missing { source_proven: true });
}

#[tokio::test]
async fn r4_missing_result_does_not_count_as_zero_without_up_series() {
    let server = empty_beside_up(vector("")).await;
    let reading = proving(&client(SourceConfig::new(server.url())), "m", 0).await;
    assert_eq!(reading, Reading::Missing { source_proven: false });
}

#[tokio::test]
async fn r4_missing_result_does_not_count_as_zero_until_a_lookback_has_passed() {
    let server = empty_beside_up(number("3")).await;
    let reading = proving(&client(SourceConfig::new(server.url())), "m", 3600).await;
    assert_eq!(reading, Reading::Missing { source_proven: false });
    assert_eq!(server.texts(), ["m"]);
}

/// A failing scrape looks the same as no load.
#[tokio::test]
async fn r4_missing_result_does_not_count_as_zero_while_its_scrape_target_is_down() {
    let table = [
        (200, rows(&[("down", 0.0)]), false),
        (503, String::new(), false),
        (
            200,
            vector("").replace("{\"status\"", "{\"warnings\":[\"store down\"],\"status\""),
            false,
        ),
        (200, vector(""), true),
    ];
    for (status, down, source_proven) in table {
        let probe_body = down.clone();
        let server = Fake::start(move |seen| {
            let (status, body) = match &seen.parameters["query"] {
                text if text.contains("\"down\"") => (status, down.clone()),
                text if text.contains("\"had\"") => (200, rows(&[("had", 1.0)])),
                text if text.contains("count(up") => (200, number("3")),
                _ => (200, vector("")),
            };
            async move { respond(status, body) }
        })
        .await;
        let prometheus = client(SourceConfig::new(server.url()));
        let reading = proving(&prometheus, "sum(a) + sum(b)", 0).await;
        assert_eq!(reading, Reading::Missing { source_proven }, "{status} {probe_body}");
    }
}

#[tokio::test]
async fn r4_missing_result_does_not_count_as_zero_if_a_selector_has_no_metric_name() {
    let server = empty_beside_up(number("3")).await;
    let prometheus = client(SourceConfig::new(server.url()));
    let reading = proving(&prometheus, "sum({job=\"a\"})", 0).await;
    assert_eq!(reading, Reading::Missing { source_proven: false });
    assert_eq!(server.texts(), ["sum({job=\"a\"})"]);
}

#[tokio::test]
async fn r4_missing_result_does_not_count_as_zero_if_the_response_has_a_warning() {
    let warned = vector("").replace("{\"status\"", "{\"warnings\":[\"store down\"],\"status\"");
    let server = Fake::start(move |seen| {
        let body = if seen.parameters["query"].contains("count(up") {
            number("3")
        } else {
            warned.clone()
        };
        async move { respond(200, body) }
    })
    .await;
    let prometheus = client(SourceConfig::new(server.url()));
    let reading = proving(&prometheus, "m", 0).await;
    assert_eq!(reading, Reading::Missing { source_proven: false });
    let measured = prometheus
        .measure(&query("m"), &BTreeSet::new(), &context(), long_deadline())
        .await;
    assert_eq!(measured.causes, [Cause::EmptyWithWarning]);
}

#[tokio::test]
async fn r4_check_for_up_series_is_sent_only_when_needed_and_then_cached() {
    let server = empty_beside_up(number("3")).await;
    let prometheus = client(SourceConfig::new(server.url()));
    prometheus.read(&query("a"), long_deadline()).await;
    assert_eq!(server.texts(), ["a"]);
    for text in ["b", "c"] {
        proving(&prometheus, text, 0).await;
    }
    let texts = server.texts();
    let kinds = texts
        .iter()
        .map(|text| if text.contains("\"probe\"") { "probe" } else { text });
    let kinds: Vec<_> = kinds.filter(|kind| *kind != "probe").collect();
    assert_eq!(kinds, ["a", "b", "count(up) and count(up)", "c"]);
}
