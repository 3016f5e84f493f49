//! Data that is late, sparse or changing, but complete: the replicas follow the load down and up (R2).

use std::time::Duration;

use autoscaler_testkit::exporter::Exporter;
use serde_json::{Value, json};
use tokio::time::{Instant, interval_at};

use super::feed::Instance;
use super::pods::Share;
use super::store::{Backend, RECORDED};
use super::workload::{QUEUE, QUEUE_LENGTH, REQUEST_RATE, REQUESTS, Setup, Workload, metric, serve};

/// A load that needs 2 replicas.
const LOW: f64 = 90.0;
/// A load that needs 3 replicas, even if late samples make the rate 20% too low.
const HIGHER: f64 = 148.0;

/// Asserts that the Deployment scales from 6 to 2 replicas at the load [`LOW`], stays there, and scales to 3 when
/// `set_load` raises the load.
async fn follows(web: &Workload, set_load: impl Fn(f64)) {
    web.scales_to(2).await;
    web.holds().await;
    set_load(HIGHER);
    web.scales_to(3).await;
}

/// Runs `test`, and meanwhile calls `action` with a counter: after `first` seconds, and then every `period` seconds.
async fn with_repeated(first: u64, period: u64, action: impl AsyncFn(u32), test: impl Future<Output = ()>) {
    let repeat = async {
        let mut ticks = interval_at(Instant::now() + Duration::from_secs(first), Duration::from_secs(period));
        for count in 0..=u32::MAX {
            ticks.tick().await;
            action(count).await;
        }
    };
    tokio::select! { () = repeat => {}, () = test => {} }
}

fn per_pod(query: &str, labels: Value) -> Value {
    let mut metric = metric(query);
    metric["prometheus"]["perPod"] = labels;
    metric
}

/// Clients keep their connections to the four oldest pods. The others have served only health checks.
pub(crate) async fn idle_pods_have_no_series(backend: Backend) {
    let export = |pod: &Exporter, share: Share| {
        pod.set_rate(r#"http_server_requests_seconds_count{uri="/actuator/health"}"#, 0.1);
        if share.rank < 4 {
            pod.set_rate(REQUESTS, share.load / f64::from(share.pods.min(4)));
        }
    };
    let web = Workload::start(
        backend,
        Setup {
            export,
            ..Setup::serving(LOW)
        },
    )
    .await;
    web.autoscale(1, metric(REQUEST_RATE)).await;
    follows(&web, |load| web.set_load(load)).await;
}

/// One Redis list holds 80 jobs. Another holds 3 jobs for a quarter of the time, and has no series in between.
pub(crate) async fn lists_vanish_when_empty(backend: Backend) {
    let (default, mail) = (
        r#"redis_key_size{key="lists:default"}"#,
        r#"redis_key_size{key="lists:mail"}"#,
    );
    let web = Workload::start(
        backend,
        Setup {
            interval: 1,
            ..Setup::workers(6)
        },
    )
    .await;
    let redis = web.exporter("redis", &[(default, 80.0), (mail, 3.0)]).await;
    let mut metric = metric(r#"sum(redis_key_size{namespace="shop",key=~"lists:.*"})"#);
    metric["whenMissing"] = json!("Zero");
    web.autoscale(1, metric).await;
    let fill = async |count| match count % 4 {
        3 => redis.set(mail, 3.0),
        _ => redis.remove(mail),
    };
    with_repeated(4, 4, fill, follows(&web, |load| redis.set(default, load - 3.0))).await;
}

/// Each of three exporters has a gauge named `..._up` at 0, but none has lost the query's series because of it.
pub(super) async fn other_up_gauges_are_zero(backend: Backend) {
    let web = Workload::start(backend, Setup::workers(6)).await;
    let with_series = web.exporter("broker-a", &[(QUEUE, LOW), ("queue_up", 0.0)]).await;
    let _never_had_it = web.exporter("broker-b", &[("queue_up", 0.0)]).await;
    let others = [
        (QUEUE, 0.0),
        ("queue_up", 1.0),
        ("queue_mirror_up", 0.0),
        ("mysql_up", 0.0),
    ];
    let emptied = web.exporter("broker-c", &others).await;
    emptied.remove(QUEUE);
    web.autoscale(1, metric(QUEUE_LENGTH)).await;
    follows(&web, |load| with_series.set(QUEUE, load)).await;
}

/// Adds `count` more series for rare status codes to a pod. Their rate is 0.
fn add_rare_series(pod: &Exporter, count: usize) {
    let all = ["404", "400", "401", "409", "500", "503"].map(|status| REQUESTS.replace("200", status));
    for series in all.iter().filter(|series| pod.value(series).is_none()).take(count) {
        pod.set_rate(series, 0.0);
    }
}

/// The oldest pod, which has the most series, is replaced again and again. In between, each pod gains a series.
pub(crate) async fn replaced_pods_take_rare_series_along(backend: Backend) {
    let export = |pod: &Exporter, share: Share| {
        if pod.value(REQUESTS).is_none() {
            add_rare_series(pod, (share.rank..6).len());
        }
        for uri in ["/orders", "/cart", "/search"] {
            pod.set_rate(&REQUESTS.replace("/orders", uri), share.even() / 3.0);
        }
    };
    // VictoriaMetrics counts a replaced pod's full rate for one range. The load leaves room for that, because a
    // scale-down uses the uncorrected result (R2a).
    let web = Workload::start(
        backend,
        Setup {
            export,
            ..Setup::serving(70.0)
        },
    )
    .await;
    web.autoscale(1, metric(REQUEST_RATE)).await;
    let age = async |count| match count % 2 {
        0 => web.delete_pod(&web.pods()[0].name).await,
        _ => web.pods().iter().for_each(|pod| add_rare_series(&pod.instance, 1)),
    };
    with_repeated(8, 16, age, web.scales_to(2)).await;
    web.set_load(HIGHER);
    web.scales_to(3).await;
}

/// Two pods of an ingress controller count the requests, and one of them is replaced.
pub(super) async fn foreign_pod_is_replaced(backend: Backend) {
    let web = Workload::start(backend, Setup::workers(6)).await;
    let [stays, old, new] = ["ingress-a", "ingress-b", "ingress-c"].map(|pod| web.instance("ingress", pod));
    for pod in [&stays, &old] {
        pod.set_rate(REQUESTS, LOW / 2.0);
        web.monitor(pod).await;
    }
    web.autoscale(1, metric(REQUEST_RATE)).await;
    web.wait_reading("Fresh").await;
    new.set_rate(REQUESTS, LOW / 2.0);
    web.feed.add(&new);
    web.feed.remove(&old);
    follows(&web, |load| stays.set_rate(REQUESTS, load - LOW / 2.0)).await;
}

/// A pod fails and is replaced, and remains a scrape target that is down.
pub(crate) async fn failed_pod_stays_a_target(backend: Backend) {
    with_a_failed_pod(backend, metric(REQUEST_RATE)).await;
}

pub(super) async fn failed_pod_stays_a_target_per_pod(backend: Backend) {
    let query = REQUEST_RATE.replace("sum", "sum by (namespace, pod) ");
    with_a_failed_pod(backend, per_pod(&query, json!({}))).await;
}

async fn with_a_failed_pod(backend: Backend, metric: Value) {
    let web = Workload::start(backend, Setup::serving(LOW)).await;
    web.autoscale(1, metric).await;
    web.wait_reading("Fresh").await;
    web.set_pod_status(&web.pods()[0].name, "Failed", false).await;
    follows(&web, |load| web.set_load(load)).await;
}

/// Every sample of a queue arrives at least three scrape intervals late.
pub(crate) async fn gauge_is_late(backend: Backend) {
    let delay = Duration::from_secs(3);
    let web = Workload::start(
        backend,
        Setup {
            delay,
            ..Setup::workers(2)
        },
    )
    .await;
    let queue = web.exporter("broker", &[(QUEUE, 100.0)]).await;
    web.autoscale(1, metric(QUEUE_LENGTH)).await;
    web.wait_reading("Fresh").await;
    queue.set(QUEUE, 300.0);
    web.scales_to(6).await;
    queue.set(QUEUE, 100.0);
    web.scales_to(2).await;
}

/// All samples are at least a quarter of the range late, so a load for 6 replicas reads like a load for 5 or fewer.
pub(super) async fn rate_is_late(backend: Backend) {
    let delay = Duration::from_secs(5);
    let web = Workload::start(
        backend,
        Setup {
            delay,
            ..Setup::serving(290.0)
        },
    )
    .await;
    web.autoscale(1, metric(REQUEST_RATE)).await;
    web.wait_reading("Fresh").await;
    web.holds().await;
    web.set_load(LOW);
    web.scales_to(2).await;
    web.set_load(290.0);
    web.scales_to(6).await;
}

/// The mean request duration is NaN when there are no requests. With pushed data, only fresh series prove that this NaN
/// means no load.
pub(super) async fn nan_counts_as_zero(backend: Backend) {
    let export = |pod: &Exporter, share: Share| {
        serve(pod, share);
        // A whole ratio would give another replica count if the query result were slightly too high.
        pod.set_rate("http_server_requests_seconds_sum", share.even() * 1.5);
    };
    let web = Workload::start(
        backend,
        Setup {
            export,
            ..Setup::serving(0.0)
        },
    )
    .await;
    let mut metric = metric(&format!(
        r#"sum(rate(http_server_requests_seconds_sum{{namespace="shop"}}[20s])) / {REQUEST_RATE}"#
    ));
    metric["whenNaN"] = json!("Zero");
    metric["target"] = json!({"value": 1});
    web.autoscale(1, metric).await;
    web.scales_to(1).await;
    web.set_load(LOW);
    web.scales_to(2).await;
}

pub(super) async fn recording_rule(backend: Backend) {
    let rule = Some("sum(queue_messages_ready)");
    let web = Workload::start(
        backend,
        Setup {
            rule,
            ..Setup::workers(6)
        },
    )
    .await;
    let queue = web.exporter("broker", &[(QUEUE, LOW)]).await;
    web.autoscale(1, metric(RECORDED)).await;
    follows(&web, |load| queue.set(QUEUE, load)).await;
}

pub(super) async fn subquery(backend: Backend) {
    let web = Workload::start(backend, Setup::workers(6)).await;
    let queue = web.exporter("broker", &[(QUEUE, LOW)]).await;
    web.autoscale(1, metric(&format!("max_over_time({QUEUE_LENGTH}[20s:1s])")))
        .await;
    follows(&web, |load| queue.set(QUEUE, load)).await;
}

/// The metric and the labels keep their OpenTelemetry names.
pub(crate) async fn utf8_names_per_pod(backend: Backend) {
    let setup = Setup {
        export: |pod, share| pod.set_rate("http.server.request.duration_count", share.even()),
        labels: ["k8s.namespace.name", "k8s.pod.name"],
        ..Setup::serving(LOW)
    };
    let web = Workload::start(backend, setup).await;
    let query = r#"sum by ("k8s.namespace.name", "k8s.pod.name") (rate({"http.server.request.duration_count"}[20s]))"#;
    let labels = json!({"podLabel": "k8s.pod.name", "namespaceLabel": "k8s.namespace.name"});
    web.autoscale(1, per_pod(query, labels)).await;
    web.scales_to(2).await;
    web.set_load(HIGHER);
    web.scales_to(3).await;
}

/// The unready pods do not supply the series, which name another pod in a label of OTLP.
pub(super) async fn unready_pods_do_not_supply_the_series(backend: Backend) {
    let web = Workload::start(backend, Setup::workers(6)).await;
    let broker = Instance::new(
        "broker",
        &[("namespace", &web.env.namespace), ("k8s_pod_name", "broker-0")],
    );
    broker.set(QUEUE, 290.0);
    web.monitor(&broker).await;
    web.autoscale(1, metric(QUEUE_LENGTH)).await;
    web.wait_reading("Fresh").await;
    for pod in web.pods() {
        web.set_pod_status(&pod.name, "Running", false).await;
    }
    web.wait_ready_replicas(0).await;
    broker.set(QUEUE, LOW);
    web.scales_to(2).await;
}

/// With this feature, a series has the label `__type__`, but a function's result for it does not.
pub(crate) async fn series_have_a_type_label(backend: Backend) {
    let setup = Setup {
        store_flag: Some("--enable-feature=type-and-unit-labels"),
        has_history: false,
        ..Setup::serving(LOW)
    };
    let web = Workload::start(backend, setup).await;
    let typed = r#"count(http_server_requests_seconds_count{__type__="counter"})"#;
    web.wait_result(typed, |series| series >= Some(6.0)).await;
    web.autoscale(1, metric(REQUEST_RATE)).await;
    follows(&web, |load| web.set_load(load)).await;
}
