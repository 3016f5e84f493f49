//! Unit tests of the probes. `tests/data_checks` and `tests/real_prometheus.rs` run them against a real Prometheus.

use autoscaler_core::FailureClass;

use super::*;
use crate::checks::jobs::{current_jobs_text, other_jobs_text};
use crate::checks::{HISTORY, ProbeContext, timing};
use crate::plan::{Adjustment, Correction, QueryPlan};
use crate::pod_names::PodNames;
use crate::response::{PodLabels, Value, parse};

fn jobs(name: &str) -> Jobs {
    Jobs {
        names: [name.to_owned()].into(),
        scraped: [name.to_owned()].into(),
        matcher: short_list_matcher("job", "=~", [name].into_iter()),
        ..Jobs::default()
    }
}

fn with_probe<T>(query: &str, read: impl FnOnce(Probe<'_>) -> T) -> T {
    let plan = QueryPlan::new(query).unwrap();
    let context = ProbeContext {
        namespace: "shop".to_owned(),
        pod_names: Some(PodNames::for_stateful_set("my.db")),
        ..ProbeContext::new(LOOKBACK_DELTA)
    };
    read(Probe {
        leaf: &plan.leaves[0],
        look_back: plan.look_back,
        own_pods: OwnPods::new(&context).as_ref(),
        jobs: &jobs(&"j".repeat(MAX_SHORT_LIST_BYTES - 10)),
        group: None,
    })
}

fn response(rows: &[(&str, &str)]) -> Answer {
    let row = |(name, value): &(&str, &str)| format!(r#"{{"metric":{{"probe":"{name}"}},"value":[1,"{value}"]}}"#);
    let rows = rows.iter().map(row).collect::<Vec<_>>().join(",");
    let body = format!(r#"{{"status":"success","data":{{"resultType":"vector","result":[{rows}]}}}}"#);
    parse(200, body.as_bytes()).unwrap()
}

#[test]
fn probes_of_the_readmes_query() {
    let query = r#"sum(rate(http_requests_total{namespace="default", app="web"}[2m]))"#;
    assert!(include_str!("../../../../../README.md").contains(query));
    let query = PlannedQuery::new(query, None);
    let plan = query.plan().unwrap();
    let context = ProbeContext {
        namespace: "default".to_owned(),
        pod_names: Some(PodNames::for_deployment("web")),
        ..ProbeContext::new(LOOKBACK_DELTA)
    };
    let (leaf, own_pods) = (&plan.leaves[0], OwnPods::new(&context));
    let probe = Probe {
        leaf,
        look_back: plan.look_back,
        own_pods: own_pods.as_ref(),
        jobs: &jobs("web"),
        group: None,
    };
    let down = ScrapeTarget {
        job: "web".to_owned(),
        instance: "10.0.0.1:8080".to_owned(),
    };
    let of_down = Probe::matchers_for(&[down.clone()].into());
    let late = Correction {
        selectors: vec![Adjustment {
            leaf,
            delay: SignedDuration::from_secs(30),
            living_within: None,
        }],
        ago: NOW,
        fades_rates: false,
    };
    let probes = [
        ("jobs", current_jobs_text(leaf)),
        (
            "other jobs, 6 h",
            other_jobs_text(leaf, &probe.jobs.names, HISTORY).unwrap(),
        ),
        ("current", probe.current_text()),
        ("range", probe.range_text()),
        ("current, if a scrape target is down", probe.has_series_text(&of_down)),
        (
            "the same, 6 h",
            probe.had_series_text(&of_down, &BTreeSet::new(), HISTORY),
        ),
        ("current, if the jobs are large", probe.down_text()),
        ("past_pods, 6 h", probe.past_pods_text(HISTORY).unwrap()),
        ("scrapes", probe.scrapes_text().unwrap()),
        ("scrapes, 6 h", probe.known_scrapes_text(HISTORY).unwrap()),
        ("relayed_pods, 6 h", probe.relayed_text(&of_down, HISTORY).unwrap()),
        (
            "the same, if they are all own",
            probe.shared_pods_text(&of_down).unwrap(),
        ),
        ("last_sample, 6 h", probe.last_sample_text(&down, HISTORY)),
        ("resumed", probe.resumed_text().unwrap()),
        (
            "before resumed and is_steady, if the jobs are large",
            probe.targets_text(),
        ),
        ("is_replaced, in two parts", probe.replaced_text(2).unwrap()),
        ("supplier, 6 h", probe.suppliers_text(HISTORY).unwrap()),
        ("new_suppliers", probe.new_suppliers_text(SignedDuration::from_mins(2))),
        ("is_steady", probe.steady_text()),
        ("series_with_rate", probe.with_rate_text().unwrap()),
        ("without_rate", probe.without_rate_text(None).unwrap()),
        (
            "corrected, for samples that are 30 s late",
            query.corrected(&late).unwrap(),
        ),
        ("timing", timing::text(&query, SignedDuration::from_secs(15))),
    ];
    let sections = probes.map(|(name, text)| format!("# {name}\n{}", text.replace(" or label_", "\nor label_")));
    insta::assert_snapshot!(sections.join("\n\n"));
}

#[test]
fn r2_probe_selects_the_target_pods_by_name_and_namespace() {
    let own = r#"{namespace=~"(shop|)",pod=~"my\\.db-[0-9]+"}"#;
    with_probe("sum(m)", |probe| {
        assert!(probe.current_text().contains(&format!("timestamp(m{own})")));
        assert!(probe.scrapes_text().unwrap().contains(&format!("(up{own})")));
    });
}

#[test]
fn r2_probe_compares_with_earlier_samples_only_if_the_range_is_at_most_one_hour() {
    let reads_earlier = |query| with_probe(query, |probe| probe.range_text().contains("just_before"));
    assert_eq!(
        (reads_earlier("rate(m[1h])"), reads_earlier("rate(m[2h])")),
        (true, false)
    );
}

#[test]
fn probe_of_a_600_byte_query_fits_the_16_kib_limit_of_victoria_metrics() {
    let query = format!(
        r#"sum(rate(m{{a="{0}"}}[5m]) and on (pod) n{{a="{0}"}})"#,
        "x".repeat(290)
    );
    with_probe(&query, |probe| {
        let list = ["x".repeat(MAX_LIST_BYTES)];
        for text in [
            probe.current_text() + &other_jobs_text(probe.leaf, &probe.jobs.names, HISTORY).unwrap(),
            probe.replaced_text(10).unwrap(),
            probe.range_text(),
            probe.steady_text(),
            probe.resumed_text().unwrap(),
            probe.has_series_text(&list) + &probe.had_series_text(&list, &BTreeSet::new(), HISTORY),
        ] {
            assert!(text.len() < 16 << 10, "{} bytes", text.len());
        }
    });
}

#[test]
fn probes_fit_the_16_kib_limit_of_victoria_metrics_for_any_number_of_pods() {
    let plan = QueryPlan::new(&format!(r#"rate(m{{a="{}"}}[5m])"#, "x".repeat(300))).unwrap();
    for count in [1, 9, 10, 200, 5000] {
        let names: Vec<_> = (0..count)
            .map(|pod| format!("collector-7d9f8b6c5{}-{pod:05}", pod % 2))
            .collect();
        let names: Vec<_> = names.iter().map(String::as_str).collect();
        let context = ProbeContext {
            pod_names: PodNames::for_pods(&names),
            per_pod: Some(PodLabels::default()),
            ..ProbeContext::new(LOOKBACK_DELTA)
        };
        let own = OwnPods::new(&context).unwrap();
        assert!(names.iter().all(|pod| own.contains("", pod)));
        assert!(!own.contains("", "collector-canary-7d9f8b6c50-00000"));
        let probe = Probe {
            leaf: &plan.leaves[0].within(&per_pod_matchers(&context)[0]),
            look_back: plan.look_back,
            own_pods: Some(&own),
            jobs: &jobs("web"),
            group: None,
        };
        for text in [
            probe.current_text(),
            probe.resumed_text().unwrap(),
            probe.replaced_text(20).unwrap(),
            probe.shared_pods_text(&[]).unwrap(),
            probe.suppliers_text(HISTORY).unwrap(),
            probe.scrapes_text().unwrap() + &probe.known_scrapes_text(HISTORY).unwrap(),
        ] {
            assert!(text.len() < 16 << 10, "{count} pods: {} bytes", text.len());
        }
    }
}

#[test]
fn r2_probe_lists_the_instances_that_are_down_or_else_their_jobs_or_else_nothing() {
    let matchers = |instances: usize, jobs: usize| {
        let target = |number| ScrapeTarget {
            job: format!("job{}", number % jobs),
            instance: format!("host{number}"),
        };
        Probe::matchers_for(&(0..instances).map(target).collect())
    };
    assert_eq!(matchers(2, 1), [r#"instance=~"host0|host1""#]);
    assert_eq!(matchers(2000, 2), [r#"job=~"job0|job1""#]);
    assert_eq!(matchers(2000, 2000), [""; 0]);
}

#[test]
fn label_name_is_quoted_only_if_necessary() {
    let names = ["pod", "_a1", "k8s.pod.name", "1a", r#"a"}"#];
    assert_eq!(
        names.map(label),
        ["pod", "_a1", r#""k8s.pod.name""#, r#""1a""#, r#""a\"}""#]
    );
}

#[test]
fn empty_probe_result_means_no_series() {
    assert_eq!(
        with_probe("m", |probe| probe.current(&Rows::new(&response(&[]))?)),
        Ok(Current::default())
    );
    assert_eq!(Probe::range(&response(&[])), Ok(Range::default()));
}

#[test]
fn probe_response_with_impossible_values_is_rejected_as_malformed() {
    let failed = Failure::of(FailureClass::MalformedAnswer);
    let scalar = Answer {
        value: Value::Scalar(1.0),
        warned: false,
    };
    let odd = [("series", "NaN"), ("series", "-1"), ("newest", "+Inf"), ("series", "1")];
    for response in odd.map(|row| response(&[row])).into_iter().chain([scalar]) {
        assert_eq!(
            with_probe("m", |probe| probe.current(&Rows::new(&response)?)),
            Err(failed.clone()),
            "{response:?}"
        );
    }
    assert_eq!(Probe::range(&response(&[("in_range", "3")])), Err(failed));
}

#[test]
fn pod_name_pattern_depends_on_the_workload_kind() {
    let random = "[bcdfghjklmnpqrstvwxz2456789]{5}";
    for (names, expected) in [
        (
            PodNames::for_deployment("web"),
            format!("web-[bcdf4-9]{{1,10}}-{random}"),
        ),
        (PodNames::for_replica_set("web-5d9"), format!("web-5d9-{random}")),
        (PodNames::for_stateful_set("my.db"), r"my\.db-[0-9]+".to_owned()),
        (
            PodNames::for_pods(&["web-0", "my.db-1"]).unwrap(),
            r"web-0|my\.db-1".to_owned(),
        ),
    ] {
        assert_eq!(names, PodNames(expected));
    }
}

/// A generated pod name has at most 63 characters: a prefix that is truncated to 58, and five random ones.
#[test]
fn pod_name_pattern_of_a_long_deployment_name_allows_for_truncation() {
    const RANDOM: &str = "[bcdfghjklmnpqrstvwxz2456789]{5}";
    let name = |length| "a".repeat(length);
    let whole = |length| format!("{}-[bcdf4-9]{{1,10}}-{RANDOM}", name(length));
    let cut = |length, left| format!("{}|{}-[bcdf4-9]{{{left}}}{RANDOM}", whole(length), name(length));
    let truncated = format!("{}{RANDOM}", name(58));
    for (length, expected, may_be_shared) in [
        (46, whole(46), false),
        (47, cut(47, 10), false),
        (57, cut(57, 0), false),
        (58, truncated.clone(), true),
        (70, truncated, true),
    ] {
        assert_eq!(PodNames::for_deployment(&name(length)), PodNames(expected), "{length}");
        assert_eq!(PodNames::may_be_shared(&name(length)), may_be_shared, "{length}");
    }
}
