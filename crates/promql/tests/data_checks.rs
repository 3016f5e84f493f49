//! Tests the data checks against a real Prometheus: healthy data allows scaling, and lost data blocks it (R1, R2, R2a,
//! R4, R25).
#![expect(clippy::unwrap_used, reason = "the whole file is a test")]

mod common;

use std::time::Duration;

use autoscaler_core::{Cause, Evidence, History, Reading, Replicas, Seconds, WhenMissing, WhenNan};
use autoscaler_promql::{Checked, PlannedQuery, PodLabels, PodNames, ProbeContext, Prometheus, SourceConfig};
use autoscaler_testkit::exporter::Exporter;
use autoscaler_testkit::prometheus::{Prometheus as Server, PrometheusOptions};
use jiff::Timestamp;

use common::{checked, context, deadline, outcome};

const STEP: Duration = Duration::from_secs(15);
const NOW: u64 = 0;
const LONG_AGO: u64 = 30;

/// A builder for the series that Prometheus is backfilled with. Times are in minutes ago.
#[derive(Default)]
struct Store(PrometheusOptions);

impl Store {
    fn gauge(self, series: &str, (from, to): (u64, u64), value: f64) -> Self {
        let lived = (Duration::from_mins(from), Duration::from_mins(to));
        Self(self.0.with_history_until(series, lived, STEP, move |_| value))
    }

    /// Adds a counter that increases by 100 a second.
    fn counter(self, series: &str, (from, to): (u64, u64)) -> Self {
        let lived = (Duration::from_mins(from), Duration::from_mins(to));
        Self(
            self.0
                .with_history_until(series, lived, STEP, |age| 100.0 * age.as_secs_f64()),
        )
    }

    /// Adds a scraped pod with the counter `requests` and the gauge `load`.
    fn pod(self, name: &str, lived: (u64, u64)) -> Self {
        self.pushing(name, lived).up(name, lived, true)
    }

    fn pushing(self, name: &str, lived: (u64, u64)) -> Self {
        let store = self.counter(&of_pod("requests", name), lived);
        store.gauge(&of_pod("load", name), lived, 100.0)
    }

    fn up(self, name: &str, lived: (u64, u64), is_up: bool) -> Self {
        self.gauge(&of_pod("up", name), lived, f64::from(is_up))
    }

    /// Adds a pod that was scraped from `from` to `to`, and whose scrapes have failed since.
    fn failed(self, name: &str, (from, to): (u64, u64)) -> Self {
        let (lived, up) = (Duration::from_mins(from - to), of_pod("up", name));
        let options = self.pushing(name, (from, to)).0;
        Self(options.with_history(up, Duration::from_mins(from), STEP, move |age| f64::from(age <= lived)))
    }

    async fn start(self) -> Source {
        let server = Server::start(self.0).await.unwrap();
        let client = Prometheus::new(SourceConfig::new(server.url())).unwrap();
        Source {
            client,
            _server: server,
        }
    }
}

fn of_pod(metric: &str, pod: &str) -> String {
    let job = pod.split('-').next().unwrap();
    format!(r#"{metric}{{job="{job}",instance="{pod}:80",namespace="shop",pod="{pod}"}}"#)
}

struct Source {
    client: Prometheus,
    _server: Server,
}

impl Source {
    async fn check(&self, query: &str, context: &ProbeContext) -> Checked {
        checked(&self.client, &PlannedQuery::new(query, None), context).await
    }

    /// Asserts that both a gauge query and a rate query have the expected outcome.
    async fn both_are(&self, expected: &str, context: &ProbeContext) {
        for query in ["sum(load)", "sum(rate(requests[5m]))"] {
            let checked = self.check(query, context).await;
            assert_eq!(outcome(&checked), expected, "{query}: {checked:?}");
        }
    }

    /// Reads a query with a lookback of zero. A missing result can then count as 0 after the first response, without
    /// waiting.
    async fn absent(&self, query: &str, context: &ProbeContext) -> Checked {
        checked(&self.client, &PlannedQuery::new(query, Some(Seconds::ZERO)), context).await
    }
}

fn two_pods() -> Store {
    Store::default()
        .pod("web-0", (LONG_AGO, NOW))
        .pod("web-1", (LONG_AGO, NOW))
}

fn is_about(checked: &Checked, expected: f64) -> bool {
    let value = checked.reading.value().unwrap().as_f64();
    (value / expected - 1.0).abs() < 0.05
}

fn zero(context: ProbeContext) -> ProbeContext {
    ProbeContext {
        when_missing: Some(WhenMissing::Zero),
        when_nan: WhenNan::Zero,
        ..context
    }
}

#[tokio::test]
async fn r2_idle_or_replaced_pods_and_ended_series_do_not_count_as_data_loss() {
    let rare = |metric| of_pod(metric, "web-0").replace('}', r#",status="404"}"#);
    let store = two_pods()
        .up("web-2", (LONG_AGO, NOW), true)
        .pod("web-7", (LONG_AGO, 12));
    let store = store
        .gauge(&rare("load"), (LONG_AGO, 6), 0.0)
        .gauge(&rare("requests"), (LONG_AGO, 6), 1.0);
    let source = store.failed("web-8", (LONG_AGO, 8)).start().await;
    source.both_are("Fresh", &context("web", 3)).await;
    let per_pod = ProbeContext {
        per_pod: Some(PodLabels::default()),
        ..context("web", 3)
    };
    let checked = source.check("sum by (namespace, pod) (load)", &per_pod).await;
    assert_eq!(outcome(&checked), "Fresh");
}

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
    // The scrape target of these series stayed up, and its namesake is down for good.
    let checked = source.check("sum(rate(rare[15m]))", &context("worker", 2)).await;
    assert_eq!(outcome(&checked), "Fresh", "{checked:?}");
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
async fn r1_reused_probe_of_the_last_hours_does_not_hide_a_series_that_has_come_and_gone_since() {
    let server = Server::start(two_pods().0.with_scrapes_after_history()).await.unwrap();
    let exporter = Exporter::start();
    exporter.fail(true);
    server.add_target("late", exporter.address(), &[]).unwrap();
    let client = Prometheus::new(SourceConfig::new(server.url())).unwrap();
    let query = PlannedQuery::new("sum(load)", None);
    let outcome_when_up_is = async |up: f64| {
        server
            .wait_for(r#"up{job="late"}"#, |found| (found - up).abs() < 0.5)
            .await;
        outcome(&checked(&client, &query, &context("web", 2)).await)
    };
    assert_eq!(outcome_when_up_is(0.0).await, "Fresh");
    exporter.set("load", 0.0);
    exporter.fail(false);
    assert_eq!(outcome_when_up_is(1.0).await, "Fresh");
    exporter.fail(true);
    assert_eq!(outcome_when_up_is(0.0).await, "Partial TargetDown");
}

#[tokio::test]
async fn r2_pod_that_stops_pushing_counts_as_missing_unless_it_was_replaced() {
    let store = Store::default()
        .pushing("web-0", (LONG_AGO, NOW))
        .pushing("web-1", (LONG_AGO, NOW));
    let recorded = |pod| format!(r#"pod:load:sum{{namespace="shop",pod="{pod}"}}"#);
    let store = store
        .gauge(&recorded("web-0"), (LONG_AGO, NOW), 1.0)
        .gauge(&recorded("web-2"), (LONG_AGO, 9), 1.0);
    let source = store.pushing("web-2", (LONG_AGO, 9)).start().await;
    source.both_are("Fresh", &context("web", 2)).await;
    // The fourth pod has never pushed, so it may be idle.
    source.both_are("Fresh SilentPods 1", &context("web", 4)).await;
    assert_eq!(
        outcome(&source.check("sum(pod:load:sum)", &context("web", 4)).await),
        "Fresh"
    );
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
        pods.amounts.len() == 2 && pods.amounts.values().all(|it| it.as_f64() > 95.0),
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
async fn r2_unready_pods_get_the_lock_whether_or_not_a_join_excludes_them() {
    let ready = |pod| format!(r#"kube_pod_status_ready{{pod="{pod}",condition="true"}}"#);
    let store = two_pods()
        .gauge(&ready("web-0"), (LONG_AGO, NOW), 1.0)
        .gauge(&ready("web-1"), (LONG_AGO, NOW), 0.0);
    let source = store
        .gauge(r#"serving{pod="web-0"}"#, (LONG_AGO, NOW), 1.0)
        .start()
        .await;
    let mut context = context("web", 2);
    context.workload.ready = Replicas::new(1);
    let joined = [
        "sum(load and on (pod) kube_pod_status_ready == 1)",
        "sum(load * on (pod) group_left () kube_pod_status_ready)",
        "sum(load unless on (pod) kube_pod_status_ready == 0)",
        "sum(load and on (pod) serving)",
    ];
    for query in joined {
        assert_eq!(outcome(&source.check(query, &context).await), "Fresh", "{query}");
    }
    context.readiness_loss = History::default().resume_readiness_loss(Some("2 1"), None, Timestamp::now());
    for query in joined {
        assert_eq!(
            outcome(&source.check(query, &context).await),
            "Fresh UnreadyReplicas",
            "{query}"
        );
    }
    source.both_are("Fresh UnreadyReplicas", &context).await;
    let foreign = ProbeContext {
        pod_names: Some(PodNames::for_stateful_set("worker")),
        ..context.clone()
    };
    source.both_are("Fresh", &foreign).await;
    context.has_lock = false;
    source.both_are("Fresh", &context).await;
}

#[tokio::test]
#[ignore = "needs Prometheus 3: make test-extended"]
async fn r2_probes_quote_metric_and_label_names_that_contain_dots() {
    let series = |pod| format!(r#"{{"http.requests","k8s.namespace.name"="shop","k8s.pod.name"="{pod}"}}"#);
    let source = Store::default().counter(&series("web-0"), (LONG_AGO, 1)).start().await;
    let labels = PodLabels {
        pod: "k8s.pod.name".to_owned(),
        namespace: "k8s.namespace.name".to_owned(),
    };
    let per_pod = ProbeContext {
        per_pod: Some(labels),
        ..context("web", 1)
    };
    let by_pod = r#"sum by ("k8s.namespace.name", "k8s.pod.name") (rate({"http.requests"}[5m]))"#;
    let total = r#"sum(rate({"http.requests", "k8s.namespace.name"="shop"}[5m]))"#;
    for (query, context) in [(by_pod, per_pod), (total, context("web", 1))] {
        let checked = source.check(query, &context).await;
        assert!(
            outcome(&checked) == "Fresh LateSamples" && is_about(&checked, 100.0),
            "{query}: {checked:?}"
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
        assert_eq!(measured.checked.reading, Reading::NotANumber { source_proven: false });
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

/// Returns the context of ten replicas, of which `unready` are not Ready.
fn with_unready(name: &str, unready: u32) -> ProbeContext {
    let stored = format!("10 {unready}");
    let mut context = context(name, 10);
    context.workload.ready = Replicas::new(10 - unready);
    context.readiness_loss = History::default().resume_readiness_loss(Some(&stored), None, Timestamp::now());
    context
}

#[tokio::test]
async fn r2_unready_replicas_lock_unless_the_series_name_other_pods() {
    let cases = [
        ("otlp", r#"{k8s_pod_name="web-0"}"#, true),
        ("older", r#"{kubernetes_pod_name="web-0"}"#, true),
        ("collected", r#"{pod="collector-0",k8s_pod_name="web-0"}"#, true),
        ("relayed", r#"{pod="exporter-0",exported_pod="web-0"}"#, true),
        ("foreign_relayed", r#"{pod="exporter-0",exported_pod="db-0"}"#, false),
        ("unnamed", r#"{job="rules"}"#, true),
        ("foreign", r#"{pod="ingress-0"}"#, false),
        ("foreign_otlp", r#"{k8s_pod_name="ingress-0"}"#, false),
    ];
    let mut store = Store::default();
    for (name, labels, _) in cases {
        store = store.gauge(&format!("{name}{labels}"), (LONG_AGO, NOW), 1.0);
    }
    let source = store.start().await;
    let context = with_unready("web", 8);
    for (name, _, locks) in cases {
        let checked = source.check(&format!("sum({name})"), &context).await;
        assert_eq!(outcome(&checked) == "Fresh MostlyUnready", locks, "{name}: {checked:?}");
    }
    for (query, expected) in [
        (r#"sum({__name__=~"foreign|otlp"})"#, "Fresh MostlyUnready"),
        ("vector(1)", "Fresh"),
    ] {
        assert_eq!(outcome(&source.check(query, &context).await), expected, "{query}");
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
