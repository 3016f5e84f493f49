//! Lost data must not cause a scale-down, and scaling must resume when the data is back (R1, R2, R3).

use std::time::Duration;

use autoscaler_testkit::exporter::Exporter;
use serde_json::{Value, json};

use super::pods::Share;
use super::store::Backend;
use super::workload::{QUEUE, QUEUE_LENGTH, RANGE, REQUEST_RATE, REQUESTS, Setup, Workload, metric, serve};

const LIMITED: &str = "ScaleDownLimitedByMetric";
const BLOCKED: &str = "ScaleDownBlockedByMetric";

/// A load that needs 6 replicas, even if the rate reads 15% too low.
const HIGH: f64 = 310.0;
/// A threshold below [`HIGH`]. A late rate of all series exceeds it, but the rate of half of the series does not.
const MOST: f64 = 220.0;
/// A load that needs 2 replicas.
const LOW: f64 = 90.0;
/// A delay that makes every backend use a sender, whose connection can be cut.
const PUSHED: Duration = Duration::from_secs(1);

/// Starts a workload whose stabilization window is much shorter than the query range, so that the window cannot hide a
/// wrong scale-down.
async fn start(backend: Backend, setup: Setup) -> Workload {
    Workload::start(backend, Setup { window: 6, ..setup }).await
}

/// Creates the autoscaler, and waits until it has a reading of all series.
async fn autoscale(web: &Workload, query: &str) {
    web.wait_result(query, |load| load > Some(MOST)).await;
    web.autoscale(1, metric(query)).await;
    web.wait_reading("Fresh").await;
}

fn is_below(limit: f64) -> impl Fn(Option<f64>) -> bool {
    move |result| result.is_some_and(|result| result < limit)
}

/// Each pod that is not scraped, or has stopped pushing, counts as one fully loaded replica.
pub(super) async fn own_pods_are_not_scraped(backend: Backend) {
    let web = start(backend, Setup::serving(290.0)).await;
    autoscale(&web, REQUEST_RATE).await;
    let lost = &web.pods()[..2];
    for pod in lost {
        web.keep_pod(&pod.name).await;
        pod.instance.fail(true);
    }
    web.wait_result(REQUEST_RATE, is_below(200.0)).await;
    web.holds().await;

    // The measured load needs 1 replica, and the two unscraped pods add 2.
    web.set_load(60.0);
    web.scales_to(3).await;
    web.wait_reason(LIMITED, "stops at 3").await;
    web.holds().await;
    for pod in lost {
        pod.instance.fail(false);
    }
    web.set_load(LOW);
    web.scales_to(2).await;
}

/// PHP-FPM needs a free worker to report its status. Without one, its exporter is scraped but has only `phpfpm_up 0`.
pub(crate) async fn saturated_pods_report_only_a_lost_backend(backend: Backend) {
    const ACTIVE: &str = "phpfpm_active_processes";
    let export = |pod: &Exporter, share: Share| {
        pod.set(ACTIVE, share.even());
        pod.set("phpfpm_up", 1.0);
    };
    let setup = Setup {
        export,
        ..Setup::serving(288.0)
    };
    let web = start(backend, setup).await;
    let query = r#"sum(phpfpm_active_processes{namespace="shop"})"#;
    autoscale(&web, query).await;
    for pod in &web.pods()[..4] {
        pod.instance.set("phpfpm_up", 0.0);
        pod.instance.remove(ACTIVE);
    }
    web.wait_result(query, is_below(100.0)).await;
    web.wait_reason(LIMITED, "phpfpm_up").await;
    web.holds().await;
    web.set_load(LOW);
    web.scales_to(2).await;
}

/// The first pod exports the series. The second never had it, because only its sidecar can be scraped. The third is
/// idle, and has an additional scrape target on a closed port.
pub(super) async fn only_the_sidecar_of_a_pod_is_scraped(backend: Backend) {
    let mut setup = Setup::serving(290.0);
    setup.export = |pod, share| {
        if share.rank == 0 {
            pod.set_rate(REQUESTS, share.load);
        }
    };
    let web = start(backend, setup).await;
    let pods = web.pods();
    for (pod, host, port_of) in [(1, 2, 0), (2, 3, 2)] {
        let closed = ([127, 0, 0, host], pods[port_of].instance.address().port());
        web.feed.add_at(&pods[pod].instance, closed.into());
    }
    for pod in &pods[..3] {
        web.keep_pod(&pod.name).await;
    }
    autoscale(&web, REQUEST_RATE).await;
    web.set_load(LOW);
    web.scales_to(3).await;
    web.wait_reason(LIMITED, "stops at 3").await;
    web.holds().await;
    web.delete_pod(&pods[1].name).await;
    web.scales_to(2).await;
}

/// With a `value` target, the share of a pod is unknown, so one lost pod holds the replicas.
pub(super) async fn own_pod_is_not_scraped_with_a_value_target(backend: Backend) {
    let web = start(backend, Setup::serving(HIGH)).await;
    let mut metric = metric(REQUEST_RATE);
    metric["target"] = json!({"value": 300});
    web.wait_result(REQUEST_RATE, |load| load > Some(MOST)).await;
    web.autoscale(1, metric).await;
    web.wait_reading("Fresh").await;
    let lost = &web.pods()[0].instance;
    lost.fail(true);
    web.set_load(30.0);
    web.wait_reason(BLOCKED, "blocks scaling down").await;
    web.wait_result(REQUEST_RATE, is_below(30.0)).await;
    web.holds().await;
    lost.fail(false);
    web.scales_to(1).await;
}

/// Two pods are neither Ready nor scraped, and their requests are lost.
pub(super) async fn own_pod_is_in_a_crash_loop(backend: Backend) {
    let web = start(backend, Setup::serving(290.0)).await;
    autoscale(&web, REQUEST_RATE).await;
    let crashing = &web.pods()[..2];
    for pod in crashing {
        pod.instance.fail(true);
        web.set_pod_status(&pod.name, "Running", false).await;
    }
    web.wait_result(REQUEST_RATE, is_below(200.0)).await;
    web.holds().await;
    web.set_load(LOW);
    for pod in crashing {
        web.delete_pod(&pod.name).await;
    }
    web.scales_to(2).await;
}

/// An exporter fails seconds after it starts. The condition that blocks the scale-down names the exporter, and clears
/// when the exporter is no longer a scrape target.
pub(super) async fn foreign_target_is_down(backend: Backend) {
    let web = start(backend, Setup::workers(6)).await;
    let _old = web.exporter("broker-a", &[(QUEUE, 150.0)]).await;
    let new = web.instance("exporter", "broker-b");
    new.set(QUEUE, 150.0);
    web.feed.add(&new);
    autoscale(&web, QUEUE_LENGTH).await;
    new.fail(true);
    web.wait_reason(BLOCKED, &new.address().to_string()).await;
    web.wait_reading("Partial").await;
    // Two holds together last longer than the lookback.
    web.holds().await;
    web.holds().await;
    web.feed.remove(&new);
    web.scales_to(3).await;
}

/// One of two exporters was down for a whole range. After that, the rate reads low until the range is full again.
pub(super) async fn scrapes_resume(backend: Backend) {
    let web = start(backend, Setup::workers(6)).await;
    let pods = ["ingress-a", "ingress-b"].map(|pod| web.instance("ingress", pod));
    for pod in &pods {
        pod.set_rate(REQUESTS, HIGH / 2.0);
        web.monitor(pod).await;
    }
    autoscale(&web, REQUEST_RATE).await;
    pods[1].fail(true);
    web.wait_result(&format!("count({})", REQUEST_RATE.replace("sum", "")), is_below(2.0))
        .await;
    web.holds().await;
    pods[1].fail(false);
    web.wait_result(REQUEST_RATE, |load| load > Some(MOST)).await;
    web.holds().await;
    for pod in &pods {
        pod.set_rate(REQUESTS, LOW / 2.0);
    }
    web.scales_to(2).await;
}

/// Half of the pods turn unready under load, and the query leaves them out. The lock keeps them until the load falls
/// to that of `needed` replicas.
async fn leave_a_join(backend: Backend, target: Value, needed: u32) {
    let export = |pod: &Exporter, share: Share| {
        serve(pod, share);
        pod.set("ready", 1.0);
    };
    let web = start(
        backend,
        Setup {
            export,
            ..Setup::serving(290.0)
        },
    )
    .await;
    let query = r#"sum(rate(http_server_requests_seconds_count{namespace="shop"}[20s]) and on (pod) (ready{namespace="shop"} == 1))"#;
    let mut metric = metric(query);
    metric["target"] = target;
    web.wait_result(query, |load| load > Some(MOST)).await;
    web.autoscale(1, metric).await;
    web.wait_reading("Fresh").await;
    for pod in &web.pods()[..3] {
        web.set_pod_status(&pod.name, "Running", false).await;
    }
    // On a busy machine, the Deployment's status can follow later than this test's short window.
    web.wait_ready_replicas(3).await;
    for pod in &web.pods()[..3] {
        pod.instance.set("ready", 0.0);
    }
    web.wait_reason("AwaitingSamples", "3 of the target's pods were not Ready")
        .await;
    web.holds().await;
    web.set_load(LOW);
    web.scales_to(needed).await;
}

pub(super) async fn unready_pods_leave_a_join(backend: Backend) {
    leave_a_join(backend, json!({"averageValue": 50}), 2).await;
}

pub(super) async fn unready_pods_leave_a_join_with_a_value(backend: Backend) {
    leave_a_join(backend, json!({"value": 300}), 1).await;
}

/// The pods' database is away, so all are unready and count no requests. That begins while no operator runs, and the
/// next one crashes too, more than a lookback later.
pub(crate) async fn all_pods_are_unready(backend: Backend) {
    let web = start(backend, Setup::serving(HIGH)).await;
    autoscale(&web, REQUEST_RATE).await;
    let set_ready = async |web: &Workload, is_ready| {
        for pod in web.pods() {
            web.set_pod_status(&pod.name, "Running", is_ready).await;
        }
        web.set_load(if is_ready { HIGH } else { 0.0 });
    };
    let web = web.restart_operator(async |web| set_ready(web, false).await).await;
    web.wait_result(REQUEST_RATE, is_below(1.0)).await;
    web.wait_reason(LIMITED, "an outage").await;
    web.wait_summary("only 0 of 6 replicas are Ready").await;
    web.wait_warning(LIMITED).await;
    web.holds().await;
    let web = web.restart_operator(async |_| {}).await;
    web.holds().await;
    set_ready(&web, true).await;
    // Only the stored recovery tells this operator that the rate is still too low.
    web.wait_result(REQUEST_RATE, |load| load > Some(30.0)).await;
    let web = web.restart_operator(async |_| {}).await;
    web.wait_result(REQUEST_RATE, |load| load > Some(MOST)).await;
    web.holds().await;
    web.set_load(LOW);
    web.scales_to(2).await;
}

const CONNECTIONS: &str = r#"sum(open_connections{namespace="shop"})"#;

/// Eight of ten pods turn unready and lose their connections. The series name the pod in `label`.
async fn eight_turn_unready(backend: Backend, label: &'static str, query: &str) {
    let setup = Setup {
        replicas: 10,
        export: |pod, share| pod.set("open_connections", share.even()),
        labels: ["namespace", label],
        ..Setup::serving(480.0)
    };
    let web = start(backend, setup).await;
    web.wait_result(query, |load| load > Some(470.0)).await;
    web.autoscale(2, metric(query)).await;
    web.wait_reading("Fresh").await;
    let unready = &web.pods()[..8];
    for pod in unready {
        web.set_pod_status(&pod.name, "Running", false).await;
    }
    web.wait_ready_replicas(2).await;
    for pod in unready {
        pod.instance.set("open_connections", 0.0);
    }
    web.wait_result(query, is_below(100.0)).await;
    web.wait_reason(LIMITED, "an outage").await;
    web.holds().await;
    web.set_load(LOW);
    for pod in unready {
        web.set_pod_status(&pod.name, "Running", true).await;
    }
    web.scales_to(2).await;
}

pub(super) async fn unready_pods_have_the_label_of_otlp(backend: Backend) {
    eight_turn_unready(backend, "k8s_pod_name", CONNECTIONS).await;
}

pub(super) async fn unready_pods_have_an_older_label(backend: Backend) {
    eight_turn_unready(backend, "kubernetes_pod_name", CONNECTIONS).await;
}

pub(super) async fn unready_pods_supply_an_unprobed_query(backend: Backend) {
    let query = match backend {
        Backend::VictoriaMetrics => format!("{CONNECTIONS} default 0"),
        _ => r#"sum({__name__=~"open_connections|open_streams",namespace="shop"})"#.to_owned(),
    };
    eight_turn_unready(backend, "pod", &query).await;
}

/// Returns the request rate as a `perPod` metric. `offset` follows the range.
fn rate_per_pod(offset: &str) -> Value {
    let query = REQUEST_RATE.replace("sum", "sum by (namespace, pod) ");
    let mut metric = metric(&query.replace("[20s]", &format!("[20s]{offset}")));
    metric["prometheus"]["perPod"] = json!({});
    metric
}

/// The rates of unscraped pods fall for one range before they vanish.
pub(super) async fn rates_fade_per_pod(backend: Backend) {
    let web = start(backend, Setup::serving(290.0)).await;
    web.wait_result(REQUEST_RATE, |load| load > Some(MOST)).await;
    web.autoscale(1, rate_per_pod("")).await;
    web.wait_reading("Fresh").await;
    let lost = &web.pods()[..3];
    for pod in lost {
        web.keep_pod(&pod.name).await;
        pod.instance.fail(true);
    }
    web.wait_result(REQUEST_RATE, is_below(160.0)).await;
    web.holds().await;
    web.set_load(60.0);
    web.scales_to(4).await;
}

/// After a scale-down, the offset delays the rise of the remaining pods' rates.
pub(super) async fn offset_follows_a_scale_down_per_pod(backend: Backend) {
    let web = start(backend, Setup::serving(LOW)).await;
    web.autoscale(1, rate_per_pod(" offset 20s")).await;
    web.scales_to(2).await;
    for _ in 0..3 {
        web.holds().await;
    }
    web.set_load(30.0);
    web.scales_to(1).await;
}

/// Queries fail while the store is down. After the restart, its data has a gap.
pub(super) async fn store_restarts(backend: Backend) {
    let web = start(backend, Setup::serving(HIGH)).await;
    autoscale(&web, REQUEST_RATE).await;
    web.store.server().stop().await;
    // Thanos responds with no series and a warning.
    let reading = if backend == Backend::Thanos {
        "Missing"
    } else {
        "Failed"
    };
    web.wait_reading(reading).await;
    web.holds().await;
    web.store.server().start().await.unwrap();
    web.wait_result(REQUEST_RATE, |load| load > Some(MOST)).await;
    web.holds().await;
    web.set_load(LOW);
    web.scales_to(2).await;
}

/// The store has no earlier samples, so the rate starts near 0.
pub(super) async fn range_is_not_full(backend: Backend) {
    let web = start(
        backend,
        Setup {
            has_history: false,
            ..Setup::serving(HIGH)
        },
    )
    .await;
    web.autoscale(1, metric(REQUEST_RATE)).await;
    web.wait_result(REQUEST_RATE, |load| load > Some(MOST)).await;
    web.holds().await;
    web.set_load(LOW);
    web.scales_to(2).await;
}

/// The range holds one scrape. Only VictoriaMetrics computes a rate from that, with the sample before the range.
pub(super) async fn range_is_too_short(backend: Backend) {
    let web = start(backend, Setup::serving(290.0)).await;
    let query = format!("{} or vector(0)", REQUEST_RATE.replace("[20s]", "[1s]"));
    if backend == Backend::VictoriaMetrics {
        // Its samples take a few seconds to become readable, which is longer than this range.
        let query = query.replace("[1s]", "[1s] offset 10s");
        web.set_load(LOW);
        web.wait_result(&query, |load| load < Some(100.0)).await;
        web.autoscale(2, metric(&query)).await;
    } else {
        web.autoscale(1, metric(&query)).await;
        web.wait_summary("write [1m]").await;
        web.holds().await;
        web.set_metric(metric(REQUEST_RATE)).await;
        web.set_load(LOW);
    }
    web.scales_to(2).await;
}

/// The sender loses its connection. The rate fades until the query has no result.
pub(super) async fn all_samples_stop(backend: Backend) {
    let web = start(
        backend,
        Setup {
            delay: PUSHED,
            ..Setup::serving(HIGH)
        },
    )
    .await;
    autoscale(&web, REQUEST_RATE).await;
    web.feed.disconnect();
    web.wait_reading("Missing").await;
    web.holds().await;
    web.set_load(LOW);
    web.feed.reconnect();
    web.scales_to(2).await;
}

/// The query still returns a low value, but the sample is older than the lookback.
pub(super) async fn samples_are_stale(backend: Backend) {
    let web = start(
        backend,
        Setup {
            delay: PUSHED,
            ..Setup::workers(6)
        },
    )
    .await;
    web.feed.disconnect();
    let _queue = web.exporter("broker", &[(QUEUE, LOW)]).await;
    let age = format!("time() - max(timestamp({QUEUE}))");
    web.wait_result(&age, |age| age > Some(RANGE.into())).await;
    web.autoscale(1, metric(QUEUE_LENGTH)).await;
    web.wait_reading("Stale").await;
    web.holds().await;
    web.feed.reconnect();
    web.scales_to(2).await;
}

pub(super) async fn query_returns_nothing(backend: Backend) {
    let web = start(backend, Setup::workers(6)).await;
    let queue = web.exporter("broker", &[(QUEUE, 300.0)]).await;
    autoscale(&web, QUEUE_LENGTH).await;
    queue.remove(QUEUE);
    web.wait_reason("MetricMissing", "").await;
    web.holds().await;
    queue.set(QUEUE, LOW);
    web.scales_to(2).await;
}

/// `histogram_quantile` over a series without an `le` label adds no result, but makes Prometheus return a warning.
pub(super) async fn response_has_a_warning(backend: Backend) {
    let web = start(backend, Setup::workers(6)).await;
    let _queue = web.exporter("broker", &[(QUEUE, LOW)]).await;
    web.wait_result(QUEUE_LENGTH, |length| length.is_some()).await;
    let query = format!("{QUEUE_LENGTH} or histogram_quantile(0.9, {QUEUE})");
    web.autoscale(1, metric(&query)).await;
    web.wait_reading("Partial").await;
    web.holds().await;
    web.set_metric(metric(QUEUE_LENGTH)).await;
    web.scales_to(2).await;
}
