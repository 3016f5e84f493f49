//! What is asked before a change of size, and before an absence counts as zero.

use std::collections::BTreeSet;

use autoscaler_core::{Cause, Evidence, Failure, FailureClass, PartialCause, Quantity, Reading, Seconds, WhenMissing};
use autoscaler_promql::{Checked, PlannedQuery, ProbeContext, Prometheus, SourceConfig};
use jiff::SignedDuration;

use crate::fake::{Fake, answer, number, rows, vector};
use crate::{client, patient, query};

fn context() -> ProbeContext {
    ProbeContext::new(SignedDuration::from_mins(1))
}

/// Answers queries with 42, and probes with what is given.
async fn probed(probe: String) -> Fake {
    Fake::start(move |seen| {
        let is_probe = seen.parameters["query"].contains("\"probe\"");
        let body = if is_probe { probe.clone() } else { number("42") };
        async move { answer(200, body) }
    })
    .await
}

async fn checked(server: &Fake, text: &str, context: &ProbeContext) -> Checked {
    let prometheus = client(SourceConfig::new(server.url()));
    let measured = prometheus
        .measure(&query(text), &BTreeSet::new(), context, patient())
        .await;
    prometheus
        .probe(&query(text), measured.checked.into_result(), context, patient())
        .await
}

async fn read_and_probe(server: &Fake, text: &str) -> Reading {
    checked(server, text, &context()).await.reading
}

const WELL: [(&str, f64); 3] = [("newest", 12.0), ("series", 3.0), ("suppliers_before", 3.0)];

#[tokio::test]
async fn r1_a_good_probe_of_each_selector_makes_a_reading_probed() {
    let server = probed(rows(&WELL)).await;
    let reading = read_and_probe(&server, "sum(a) / sum(b)").await;
    assert_eq!(
        reading,
        Reading::Fresh {
            value: Quantity::from_units(42),
            evidence: Evidence::Probed
        }
    );
    assert_eq!(server.seen().len(), 5);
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
    let server = probed(rows(&WELL).replace("{\"status\"", "{\"warnings\":[\"store down\"],\"status\"")).await;
    let value = Quantity::from_units(42);
    assert_eq!(
        read_and_probe(&server, "sum(a)").await,
        Reading::Partial {
            value,
            cause: PartialCause::Warning {
                evidence: Evidence::Probed
            }
        }
    );
}

#[tokio::test]
async fn r1_a_failed_probe_leaves_a_number_that_can_only_scale_up() {
    let server = probed("<html>".to_owned()).await;
    let Checked { reading, causes, .. } = checked(&server, "sum(a)", &context()).await;
    assert!(
        matches!(reading, Reading::Partial { value, .. } if value == Quantity::from_units(42)),
        "{reading:?}"
    );
    let failure = Failure::of(FailureClass::MalformedAnswer).with_status(200);
    assert_eq!(causes, [Cause::ProbeFailed(failure)]);
}

/// The question about the fill reads whole ranges, so it is the first to fail. Then growth goes on, and shrinking does not.
#[tokio::test]
async fn r2_a_fill_that_cannot_be_asked_for_leaves_a_part() {
    let server = Fake::start(|seen| async move {
        match &seen.parameters["query"] {
            fill if fill.contains("count_over_time") => answer(
                422,
                r#"{"status":"error","errorType":"execution","error":"too many samples"}"#,
            ),
            probe if probe.contains("\"probe\"") => answer(200, rows(&WELL)),
            _ => answer(200, number("42")),
        }
    })
    .await;
    let class = FailureClass::Execution;
    assert_eq!(
        read_and_probe(&server, "sum(rate(a[1m]))").await,
        Reading::Partial {
            value: Quantity::from_units(42),
            cause: PartialCause::UnknownFill { class }
        }
    );
    assert_eq!(server.seen().len(), 3);
}

#[tokio::test]
async fn what_cannot_be_probed_is_not_probed() {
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
async fn a_probe_is_asked_anew_each_time() {
    let server = probed(rows(&WELL)).await;
    let prometheus = client(SourceConfig::new(server.url()));
    for _ in 0..3 {
        let reading = prometheus.read(&query("a"), patient()).await;
        prometheus
            .probe(&query("a"), reading.into(), &context(), patient())
            .await;
    }
    let probes = server.texts().iter().filter(|text| text.contains("\"probe\"")).count();
    assert_eq!(probes, 6);
}

/// Answers `up` as given, and everything else with nothing.
async fn empty_beside_up(up: String) -> Fake {
    Fake::start(move |seen| {
        let body = if seen.parameters["query"].contains("count(up") {
            up.clone()
        } else {
            vector("")
        };
        async move { answer(200, body) }
    })
    .await
}

/// A look-back of no time has passed as soon as the source has answered once.
async fn proving(prometheus: &Prometheus, text: &str, look_back: u32) -> Reading {
    let query = PlannedQuery::new(text, Some(Seconds::new(look_back)));
    let context = ProbeContext {
        when_missing: Some(WhenMissing::Zero),
        ..context()
    };
    prometheus
        .measure(&query, &BTreeSet::new(), &context, patient())
        .await
        .checked
        .reading
}

#[tokio::test]
async fn r4_an_absence_is_proven_once_the_source_has_answered_and_knows_up() {
    let server = empty_beside_up(number("3")).await;
    let prometheus = client(SourceConfig::new(server.url()));
    let reading = proving(&prometheus, "m", 0).await;
    assert_eq!(reading, Reading::Missing { source_proven: true });
}

#[tokio::test]
async fn r4_an_absence_is_not_proven_where_up_is_unknown() {
    let server = empty_beside_up(vector("")).await;
    let reading = proving(&client(SourceConfig::new(server.url())), "m", 0).await;
    assert_eq!(reading, Reading::Missing { source_proven: false });
}

#[tokio::test]
async fn r4_an_absence_is_not_proven_before_a_look_back_has_passed() {
    let server = empty_beside_up(number("3")).await;
    let reading = proving(&client(SourceConfig::new(server.url())), "m", 3600).await;
    assert_eq!(reading, Reading::Missing { source_proven: false });
    assert_eq!(server.texts(), ["m"]);
}

/// A scrape that fails looks like a load that is gone.
#[tokio::test]
async fn r4_an_absence_is_not_proven_while_a_target_that_had_the_series_is_down() {
    let table = [
        (200, rows(&[("down", 1.0)]), false),
        (503, String::new(), false),
        (
            200,
            vector("").replace("{\"status\"", "{\"warnings\":[\"store down\"],\"status\""),
            false,
        ),
        (200, vector(""), true),
    ];
    for (status, down, source_proven) in table {
        let said = down.clone();
        let server = Fake::start(move |seen| {
            let (status, body) = match &seen.parameters["query"] {
                text if text.contains("up == 0") => (status, down.clone()),
                text if text.contains("count(up") => (200, number("3")),
                _ => (200, vector("")),
            };
            async move { answer(status, body) }
        })
        .await;
        let prometheus = client(SourceConfig::new(server.url()));
        let reading = proving(&prometheus, "sum(a) + sum(b)", 0).await;
        assert_eq!(reading, Reading::Missing { source_proven }, "{status} {said}");
    }
}

#[tokio::test]
async fn r4_an_absence_is_not_proven_where_nobody_can_say_whose_series_are_absent() {
    let server = empty_beside_up(number("3")).await;
    let prometheus = client(SourceConfig::new(server.url()));
    let reading = proving(&prometheus, "sum({job=\"a\"})", 0).await;
    assert_eq!(reading, Reading::Missing { source_proven: false });
    assert_eq!(server.texts(), ["sum({job=\"a\"})"]);
}

#[tokio::test]
async fn r4_an_answer_with_a_warning_proves_no_absence() {
    let warned = vector("").replace("{\"status\"", "{\"warnings\":[\"store down\"],\"status\"");
    let server = Fake::start(move |seen| {
        let body = if seen.parameters["query"].contains("count(up") {
            number("3")
        } else {
            warned.clone()
        };
        async move { answer(200, body) }
    })
    .await;
    let reading = proving(&client(SourceConfig::new(server.url())), "m", 0).await;
    assert_eq!(reading, Reading::Missing { source_proven: false });
}

#[tokio::test]
async fn r4_the_proof_is_asked_for_only_where_it_is_wanted_and_kept_for_a_while() {
    let server = empty_beside_up(number("3")).await;
    let prometheus = client(SourceConfig::new(server.url()));
    prometheus.read(&query("a"), patient()).await;
    assert_eq!(server.texts(), ["a"]);
    for text in ["b", "c"] {
        proving(&prometheus, text, 0).await;
    }
    let texts = server.texts();
    let kinds = texts
        .iter()
        .map(|text| if text.contains("\"probe\"") { "probe" } else { text });
    assert_eq!(
        kinds.collect::<Vec<_>>(),
        ["a", "b", "probe", "count(up) and count(up)", "c", "probe"]
    );
}
