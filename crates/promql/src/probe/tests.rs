//! The texts of the probes run against a real Prometheus in `tests/data_checks.rs` and `tests/real_prometheus.rs`.

use autoscaler_core::FailureClass;

use super::*;
use crate::answer::{Value, parse};
use crate::checks::ProbeContext;
use crate::plan::QueryPlan;

fn with_probe<T>(query: &str, read: impl FnOnce(Probe<'_>) -> T) -> T {
    let plan = QueryPlan::of(query).unwrap();
    let context = ProbeContext {
        namespace: "shop".to_owned(),
        pod_names: Some(PodNames::of_stateful_set("my.db")),
        ..ProbeContext::new(LOOKBACK_DELTA)
    };
    read(Probe {
        leaf: &plan.leaves[0],
        look_back: plan.look_back,
        own_pods: OwnPods::new(&context).as_ref(),
        group: None,
    })
}

fn answer(rows: &[(&str, &str)]) -> Answer {
    let row = |(name, value): &(&str, &str)| format!(r#"{{"metric":{{"probe":"{name}"}},"value":[1,"{value}"]}}"#);
    let rows = rows.iter().map(row).collect::<Vec<_>>().join(",");
    let body = format!(r#"{{"status":"success","data":{{"resultType":"vector","result":[{rows}]}}}}"#);
    parse(200, body.as_bytes()).unwrap()
}

#[test]
fn r2_a_probe_selects_the_targets_pods_by_name_and_namespace() {
    let own = r#"{namespace=~"(shop|)",pod=~"my\\.db-[0-9]+"}"#;
    with_probe("sum(m)", |probe| {
        assert!(probe.current_text(false).contains(&format!("timestamp(m{own})")));
        assert!(probe.scrapes_text().unwrap().contains(&format!("up{own} == 1")));
    });
}

#[test]
fn r2_the_earlier_ranges_are_read_only_up_to_an_hour() {
    let reads_earlier = |query| with_probe(query, |probe| probe.range_text().contains("just_before"));
    assert_eq!(
        (reads_earlier("rate(m[1h])"), reads_earlier("rate(m[2h])")),
        (true, false)
    );
}

#[test]
fn a_selector_and_its_join_of_600_bytes_fit_into_the_16_kib_of_victoria_metrics() {
    let query = format!(
        r#"sum(rate(m{{a="{0}"}}[5m]) and on (pod) n{{a="{0}"}})"#,
        "x".repeat(290)
    );
    with_probe(&query, |probe| {
        for text in [probe.current_text(true), probe.range_text(), probe.steady_text()] {
            assert!(text.len() < 16 << 10, "{} bytes", text.len());
        }
    });
}

#[test]
fn only_a_label_name_that_needs_quotes_gets_them() {
    let names = ["pod", "_a1", "k8s.pod.name", "1a", r#"a"}"#];
    assert_eq!(
        names.map(label),
        ["pod", "_a1", r#""k8s.pod.name""#, r#""1a""#, r#""a\"}""#]
    );
}

#[test]
fn a_probe_without_rows_found_no_series() {
    assert_eq!(
        with_probe("m", |probe| probe.current(&answer(&[]))),
        Ok(Current::default())
    );
    assert_eq!(Probe::range(&answer(&[])), Ok(Range::default()));
}

#[test]
fn a_probe_with_an_impossible_result_has_failed() {
    let failed = Failure::of(FailureClass::MalformedAnswer);
    let scalar = Answer {
        value: Value::Scalar(1.0),
        warned: false,
    };
    let odd = [("series", "NaN"), ("series", "-1"), ("newest", "+Inf"), ("series", "1")];
    for answer in odd.map(|row| answer(&[row])).into_iter().chain([scalar]) {
        assert_eq!(
            with_probe("m", |probe| probe.current(&answer)),
            Err(failed.clone()),
            "{answer:?}"
        );
    }
    assert_eq!(Probe::range(&answer(&[("in_range", "3")])), Err(failed));
}

#[test]
fn pods_are_told_by_the_names_their_kind_gives_them() {
    let random = "[bcdfghjklmnpqrstvwxz2456789]{5}";
    for (names, expected) in [
        (
            PodNames::of_deployment("web"),
            format!("web-[bcdf4-9]{{1,10}}-{random}"),
        ),
        (PodNames::of_replica_set("web-5d9"), format!("web-5d9-{random}")),
        (PodNames::of_stateful_set("my.db"), r"my\.db-[0-9]+".to_owned()),
        (PodNames::of_pods(["web-0", "my.db-1"]), r"web-0|my\.db-1".to_owned()),
    ] {
        assert_eq!(names, PodNames(expected));
    }
}

/// A pod name has 63 characters at most: the last five are random, and what is before them is cut.
#[test]
fn the_pods_of_a_deployment_with_a_long_name_are_told_by_what_is_left_of_it() {
    const RANDOM: &str = "[bcdfghjklmnpqrstvwxz2456789]{5}";
    let name = |length| "a".repeat(length);
    let whole = |length| format!("{}-[bcdf4-9]{{1,10}}-{RANDOM}", name(length));
    let cut = |length, left| format!("{}|{}-[bcdf4-9]{{{left}}}{RANDOM}", whole(length), name(length));
    let of_nothing_else = format!("{}{RANDOM}", name(58));
    for (length, expected, may_be_shared) in [
        (46, whole(46), false),
        (47, cut(47, 10), false),
        (57, cut(57, 0), false),
        (58, of_nothing_else.clone(), true),
        (70, of_nothing_else, true),
    ] {
        assert_eq!(PodNames::of_deployment(&name(length)), PodNames(expected), "{length}");
        assert_eq!(PodNames::may_be_shared(&name(length)), may_be_shared, "{length}");
    }
}
