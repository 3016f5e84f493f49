use proptest::prelude::*;

use super::*;

fn response(body: &str) -> Answer {
    parse(200, body.as_bytes()).unwrap()
}

fn reading(body: &str) -> Reading {
    response(body).reading(Evidence::Unprobed)
}

fn vector(series: &str) -> String {
    format!(r#"{{"status":"success","data":{{"resultType":"vector","result":[{series}]}}}}"#)
}

fn fresh(units: i64) -> Reading {
    Reading::Fresh {
        value: Quantity::from_units(units),
        evidence: Evidence::Unprobed,
    }
}

const SEVEN: &str = r#"{"metric":{"job":"a"},"value":[1795348773.5,"7"]}"#;

#[test]
fn r4_empty_vector_gives_a_missing_reading() {
    assert_eq!(reading(&vector("")), Reading::Missing { source_proven: false });
}

#[test]
fn r4_nan_or_infinity_gives_a_not_a_number_reading() {
    for text in ["NaN", "+Inf", "-Inf"] {
        let one = format!(r#"{{"metric":{{}},"value":[1,"{text}"]}}"#);
        assert_eq!(
            reading(&vector(&one)),
            Reading::NotANumber { source_proven: false },
            "{text}"
        );
    }
}

#[test]
fn r4_several_series_give_a_too_many_reading() {
    assert_eq!(
        reading(&vector(&format!("{SEVEN},{SEVEN},{SEVEN}"))),
        Reading::TooMany { series: 3, pod: None }
    );
}

#[test]
fn r4_single_series_gives_a_fresh_reading() {
    assert_eq!(reading(&vector(SEVEN)), fresh(7));
}

#[test]
fn r4_scalar_gives_a_fresh_reading() {
    let body = r#"{"status":"success","data":{"resultType":"scalar","result":[1795348773,"7"]}}"#;
    assert_eq!(reading(body), fresh(7));
}

#[test]
fn string_range_or_histogram_result_fails_as_wrong_result_type() {
    let string = r#"{"status":"success","data":{"resultType":"string","result":[1,"7"]}}"#;
    let matrix = r#"{"status":"success","data":{"resultType":"matrix","result":[{"metric":{},"values":[[1,"7"]]}]}}"#;
    let histogram = vector(r#"{"metric":{},"histogram":[1,{"count":"2","sum":"3","buckets":[]}]}"#);
    for body in [string, matrix, &histogram] {
        assert_eq!(
            reading(body),
            Reading::Failed(Failure::of(FailureClass::WrongResultType)),
            "{body}"
        );
    }
}

#[test]
fn r3_a_warning_makes_the_reading_partial() {
    let body = vector(SEVEN).replace(
        r#""status""#,
        r#""warnings":["results truncated due to limit"],"status""#,
    );
    let value = Quantity::from_units(7);
    assert_eq!(
        reading(&body),
        Reading::Partial {
            value,
            warning: Some(Evidence::Unprobed)
        }
    );
}

#[test]
fn r3_info_annotations_do_not_make_a_reading_partial() {
    let text = r#"["PromQL info: metric might not be a counter, name does not end in _total: \"m\" (1:6)"]"#;
    for key in ["infos", "warnings"] {
        let body = vector(SEVEN).replace(r#""status""#, &format!(r#""{key}":{text},"status""#));
        assert_eq!(reading(&body), fresh(7), "{key}");
    }
}

#[test]
fn r3_note_about_sort_and_advice_that_thanos_has_prefixed_are_no_warnings() {
    let counter = r#"PromQL info: metric might not be a counter, name does not end in _total/_sum/_count/_bucket: "m""#;
    let sort = "PromQL warning: sort is ineffective for range queries since results are always ordered by labels (1:1)";
    let lost = "fetch series for {replica=\"a\"}: rpc error: code = Unavailable";
    let remote = |notes: &[&str]| format!("remote query warning (eu:10901): {}", notes.join(", "));
    for advice in [sort.to_owned(), remote(&[counter]), remote(&[counter, sort, counter])] {
        assert!(is_info(&advice), "{advice}");
    }
    for warning in [
        remote(&[lost]),
        remote(&[counter, lost]),
        remote(&[sort, lost]),
        remote(&[lost, counter]),
    ] {
        assert!(!is_info(&warning), "{warning}");
    }
}

#[test]
fn r3_warning_is_detected_even_if_the_response_also_has_an_info_annotation() {
    let texts = r#"["PromQL info: x","PromQL warning: bucket label \"le\" is missing"]"#;
    let body = vector(SEVEN).replace(r#""status""#, &format!(r#""warnings":{texts},"status""#));
    assert!(response(&body).warned);
}

/// A VictoriaMetrics cluster sets `isPartial` while some of its storage nodes are down.
#[test]
fn r3_is_partial_flag_makes_the_reading_partial() {
    let partial = |is: &str| vector(SEVEN).replace(r#""status""#, &format!(r#""isPartial":{is},"status""#));
    let warning = Some(Evidence::Unprobed);
    let value = Quantity::from_units(7);
    assert_eq!(reading(&partial("true")), Reading::Partial { value, warning });
    assert_eq!(reading(&partial("false")), fresh(7));
    assert_eq!(reading(&partial("null")), fresh(7));
}

#[test]
fn parser_ignores_unknown_and_null_fields_of_a_response() {
    let body = r#"{"status":"success","warnings":null,"infos":null,"data":{"resultType":"vector","stats":{},
        "result":[{"metric":{},"value":[1,"7"],"group":1}]}}"#;
    assert_eq!(reading(body), fresh(7));
}

#[test]
fn response_body_that_is_not_prometheus_json_fails_as_malformed() {
    let whole = vector(SEVEN);
    let bodies = [
        "",
        "<html><body>Sign in</body></html>",
        "OK",
        "[]",
        "{}",
        &whole[..whole.len() - 3],
        r#"{"status":"success"}"#,
        r#"{"status":"fine","data":{"resultType":"vector","result":[]}}"#,
        r#"{"status":"success","data":{"resultType":"tensor","result":[]}}"#,
        r#"{"status":"success","data":{"resultType":"vector","result":[{"metric":{}}]}}"#,
        r#"{"status":"success","data":{"resultType":"vector","result":[{"metric":{},"value":[1,"seven"]}]}}"#,
        r#"{"status":"success","data":{"resultType":"vector","result":[{"metric":{},"value":[1,7]}]}}"#,
        r#"{"status":"success","data":{"resultType":"scalar","result":"7"}}"#,
    ];
    for body in bodies {
        let failure = Failure::of(FailureClass::MalformedAnswer).with_status(200);
        assert_eq!(parse(200, body.as_bytes()), Err(failure), "{body}");
    }
}

#[test]
fn prometheus_errors_are_classified_by_error_type() {
    let table = [
        (400, "bad_data", FailureClass::BadQuery),
        (422, "execution", FailureClass::Execution),
        (503, "timeout", FailureClass::Timeout),
        (503, "canceled", FailureClass::Unavailable),
        (499, "canceled", FailureClass::Unavailable),
        (503, "unavailable", FailureClass::Unavailable),
        (429, "too_many_requests", FailureClass::Unavailable),
        (500, "internal", FailureClass::HttpStatus),
        (404, "not_found", FailureClass::HttpStatus),
        (406, "not_acceptable", FailureClass::HttpStatus),
        (400, "400", FailureClass::BadQuery),
        (422, "422", FailureClass::Execution),
        (401, "", FailureClass::Unauthorized),
        (200, "bad_data", FailureClass::BadQuery),
        (200, "internal", FailureClass::HttpStatus),
    ];
    for (status, error_type, class) in table {
        let body = format!(r#"{{"status":"error","errorType":"{error_type}","error":"secret detail"}}"#);
        let failure = Failure::of(class).with_status(status);
        assert_eq!(parse(status, body.as_bytes()), Err(failure), "{status} {error_type}");
    }
}

#[test]
fn errors_without_a_prometheus_error_body_are_classified_by_http_status() {
    let table = [
        (301, FailureClass::HttpStatus),
        (302, FailureClass::HttpStatus),
        (400, FailureClass::HttpStatus),
        (401, FailureClass::Unauthorized),
        (403, FailureClass::Unauthorized),
        (404, FailureClass::HttpStatus),
        (422, FailureClass::HttpStatus),
        (429, FailureClass::Unavailable),
        (500, FailureClass::HttpStatus),
        (502, FailureClass::Unavailable),
        (503, FailureClass::Unavailable),
        (504, FailureClass::Unavailable),
    ];
    for (status, class) in table {
        for body in ["<html>nginx</html>", "", &vector(SEVEN)] {
            let failure = parse(status, body.as_bytes()).unwrap_err();
            assert_eq!(
                (failure.class, failure.status),
                (class, Some(status)),
                "{status} {body}"
            );
        }
    }
}

#[test]
fn error_for_status_302_400_or_404_suggests_checking_the_url() {
    for status in [302, 400, 404] {
        let failure = parse(status, b"404 page not found").unwrap_err();
        assert!(failure.detail.is_some_and(|detail| detail.contains("URL")), "{status}");
    }
}

proptest! {
    #[test]
    fn parsing_arbitrary_bytes_never_panics(status in 100_u16..600, body in proptest::collection::vec(any::<u8>(), 0..512)) {
        let _ = parse(status, &body);
    }

    /// A nearly valid body gets deeper into the parser than random bytes do.
    #[test]
    fn parsing_a_corrupted_response_never_panics(at in any::<proptest::sample::Index>(), byte in any::<u8>()) {
        let mut body = vector(&format!("{SEVEN},{{\"metric\":{{}},\"histogram\":[1,{{}}]}}")).into_bytes();
        let at = at.index(body.len());
        body[at] = byte;
        if let Ok(response) = parse(200, &body) {
            let _ = response.reading(Evidence::Unprobed);
        }
    }

    #[test]
    fn every_finite_number_is_a_fresh_reading(sample in proptest::num::f64::NORMAL | proptest::num::f64::ZERO) {
        let response = Answer { value: Value::Scalar(sample), warned: false };
        let is_fresh = matches!(response.reading(Evidence::Unprobed), Reading::Fresh { .. });
        prop_assert!(is_fresh);
    }
}

#[test]
fn deeply_nested_json_is_malformed_and_does_not_overflow_the_stack() {
    let body = "[".repeat(1 << 20);
    let failure = Failure::of(FailureClass::MalformedAnswer).with_status(200);
    assert_eq!(parse(200, body.as_bytes()), Err(failure));
}
