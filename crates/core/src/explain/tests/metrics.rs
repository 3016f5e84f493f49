//! Tests the messages about a single metric.

use super::*;

#[test]
fn metric_message_says_whether_the_metric_is_used_ignored_or_blocking() {
    let zero = Some((0, 0, Basis::BelowTarget));
    let steps = [
        step(fresh(600), Part::Counts, Some((200, 6, Basis::AboveTarget))),
        step(Reading::Missing { source_proven: true }, Part::AssumedZero, zero),
        step(Reading::NotANumber { source_proven: true }, Part::AssumedZero, zero),
        step(Reading::Missing { source_proven: false }, Part::Ignored, None),
        step(Reading::TooMany { series: 3, pod: None }, BLOCKS, None),
    ];
    assert_snapshot!(lines(steps.iter().map(metric)));
}

#[test]
fn each_reading_has_a_message() {
    let seconds = SignedDuration::from_secs;
    let readings = [
        fresh(5),
        Reading::Stale {
            age: seconds(95),
            limit: seconds(60),
        },
        Reading::Missing { source_proven: false },
        Reading::NotANumber { source_proven: false },
        Reading::TooMany { series: 2, pod: None },
        Reading::TooMany {
            series: 2,
            pod: Some("web-0".into()),
        },
        partial(5, Some(Evidence::Probed)),
        partial(5, None),
    ];
    assert_snapshot!(lines(readings.iter().map(reading)));
}

#[test]
fn each_kind_of_query_or_probe_failure_has_a_message() {
    let classes = [
        FailureClass::SourceNotConfigured,
        FailureClass::Unreachable,
        FailureClass::Timeout,
        FailureClass::Unauthorized,
        FailureClass::BadQuery,
        FailureClass::Execution,
        FailureClass::Unavailable,
        FailureClass::HttpStatus,
        FailureClass::MalformedAnswer,
        FailureClass::AnswerTooLarge,
        FailureClass::WrongResultType,
        FailureClass::UnknownMetricKind,
        FailureClass::PodsUnknown,
        FailureClass::Internal,
    ];
    let failures = classes.map(Failure::of).into_iter();
    let failures = failures.flat_map(|failure| [failure.clone(), failure.with_status(500)]);
    assert_snapshot!(lines(failures.map(|failure| reading(&Reading::Failed(failure)))));
}

#[test]
fn specific_cause_of_a_failure_replaces_the_generic_message() {
    let detail = "the query nests 120 brackets";
    let text = reading(&Reading::Failed(Failure::of(FailureClass::BadQuery).because(detail)));
    assert!(text.ends_with(detail), "{text}");
    assert!(!text.contains(FailureClass::BadQuery.describe()), "{text}");
}

#[test]
fn per_pod_metric_reports_how_many_pods_were_measured() {
    let message = |counts: PodCounts| {
        let mut step = step(fresh(173), Part::Counts, Some((173, 6, Basis::AboveTarget)));
        step.pods = Some(counts);
        metric(&step)
    };
    let all = PodCounts {
        measured: 3,
        ..PodCounts::default()
    };
    let some = PodCounts {
        measured: 3,
        young: 1,
        unready: 2,
        missing: 1,
    };
    let mut absent = step(Reading::Missing { source_proven: false }, BLOCKS, None);
    absent.pods = Some(PodCounts {
        missing: 3,
        ..PodCounts::default()
    });
    let without_series = metric(&absent);
    absent.pods = Some(PodCounts::default());
    assert_snapshot!(lines([message(all), message(some), without_series, metric(&absent)]));
}

#[test]
fn message_about_blocking_metrics_omits_the_other_metrics() {
    let blocks = step(Reading::Missing { source_proven: false }, BLOCKS, None);
    let (down_text, blocks_text) = (metric(&down()), metric(&blocks));
    let of = |metrics: Vec<MetricStep>| {
        let trail = trail_with(down(), vec![]);
        decision(6, 6, Trail { metrics, ..trail })
    };
    let both = of(vec![down(), blocks]);
    assert_eq!(crate::explain::metrics(&both), format!("{down_text}; {blocks_text}"));
    assert_eq!(crate::explain::blocking(&both), Some(blocks_text));
    assert_eq!(crate::explain::blocking(&of(vec![down()])), None);
}
