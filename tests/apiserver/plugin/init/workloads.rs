//! Differently instrumented workloads, and their past in a real Prometheus.
//!
//! Each is named `web`, and has four pods. Its load rises from 200 to 1,200 and falls again, with noise.

use std::cell::Cell;
use std::f64::consts::TAU;
use std::time::Duration;

use autoscaler_testkit::prometheus::PrometheusOptions;

use self::Value::{Constant, Counter, Gauge, Steady, Unrelated};

pub(crate) const PERIOD: Duration = Duration::from_hours(8);
pub(crate) const REPLICAS: u32 = 4;
/// The load of one pod at the peak.
pub(crate) const PEAK: f64 = 300.0;
pub(crate) const IDLE_CORES: f64 = 0.05;

/// How a series depends on the load of its pod.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Value {
    /// A counter that grows by this much for each unit of load.
    Counter(f64),
    /// A gauge with this value without load, and this much more for each unit of load.
    Gauge(f64, f64),
    /// A counter with a constant rate.
    Steady(f64),
    /// A counter whose rate has a rhythm of its own.
    Unrelated(f64),
    Constant(f64),
}

impl Value {
    /// Returns the value of a gauge, or the rate of a counter.
    pub(crate) fn at(self, load: f64, age: Duration) -> f64 {
        match self {
            Counter(factor) => factor * load,
            Gauge(base, factor) => (base + factor * load).max(0.0),
            Steady(value) | Constant(value) => value,
            Unrelated(most) => most * (3.3 * TAU * age.div_duration_f64(PERIOD)).sin().abs(),
        }
    }

    pub(crate) const fn is_counter(self) -> bool {
        matches!(self, Counter(_) | Steady(_) | Unrelated(_))
    }
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct Workload {
    pub(crate) kind: &'static str,
    pub(crate) scrape_seconds: u64,
    /// The series of each pod. `OWN` stands for its namespace and name, `POD` for its name, and `NS` for the namespace.
    pub(crate) series: &'static [(&'static str, Value)],
    /// The series of a proxy, which sees the total load.
    pub(crate) proxy: &'static [(&'static str, Value)],
    /// The cores that a pod uses at the peak. It requests 0.5.
    pub(crate) peak_cores: f64,
    /// The metric that a right autoscaler reads, and what its query returns for each unit of load.
    pub(crate) right: Option<(&'static str, f64)>,
    /// The load per pod that its target value stands for.
    pub(crate) right_load: f64,
}

pub(crate) const WITHOUT_METRICS: Workload = Workload {
    kind: "Deployment",
    scrape_seconds: 30,
    series: &[],
    proxy: &[],
    peak_cores: 0.2,
    right: None,
    right_load: PEAK,
};

pub(crate) const HTTP: Workload = Workload {
    series: &[
        ("shop_hits_total{OWN,path='/cart'}", Counter(0.3)),
        ("shop_hits_total{OWN,path='/live/prices'}", Counter(0.7)),
        ("shop_hits_total{OWN,path='/healthz'}", Steady(20.0)),
        ("http_requests_total{OWN,handler='admin'}", Unrelated(5.0)),
        ("http_client_requests_total{OWN}", Counter(3.0)),
        ("http_request_errors_total{OWN}", Counter(0.01)),
        ("health_requests_total{OWN}", Steady(0.2)),
        ("go_memstats_alloc_bytes_total{OWN}", Counter(9_000.0)),
        ("max_connections{OWN}", Constant(100.0)),
    ],
    // A pod uses 70 % of its request before the peak.
    peak_cores: 0.45,
    right: Some(("shop_hits_total", 1.0)),
    right_load: 225.0,
    ..WITHOUT_METRICS
};

pub(crate) const GRPC: Workload = Workload {
    scrape_seconds: 60,
    series: &[
        (
            "grpc_server_handled_total{OWN,grpc_service='shop.Cart',grpc_code='OK'}",
            Counter(1.0),
        ),
        (
            "grpc_server_handled_total{OWN,grpc_service='grpc.health.v1.Health',grpc_code='OK'}",
            Steady(20.0),
        ),
        ("grpc_server_msg_sent_total{OWN,grpc_service='shop.Cart'}", Counter(7.0)),
        ("grpc_server_handling_seconds_sum{OWN}", Counter(0.02)),
        ("grpc_client_handled_total{OWN,grpc_service='shop.Stock'}", Counter(2.0)),
    ],
    right: Some(("grpc_server_handled_total", 1.0)),
    ..WITHOUT_METRICS
};

/// Its GPU does the work, and requests wait at the peak.
pub(crate) const MODEL_SERVER: Workload = Workload {
    series: &[
        ("vllm:request_success_total{OWN,finished_reason='stop'}", Counter(0.002)),
        ("vllm:generation_tokens_total{OWN}", Counter(0.9)),
        ("vllm:num_requests_running{OWN}", Gauge(0.0, 0.026)),
        ("vllm:num_requests_waiting{OWN}", Gauge(-27.0, 0.1)),
        ("vllm:gpu_cache_usage_perc{OWN}", Gauge(0.0, 0.003)),
    ],
    peak_cores: IDLE_CORES,
    right: Some(("vllm:request_success_total", 0.002)),
    right_load: 0.7 * PEAK,
    ..WITHOUT_METRICS
};

pub(crate) const BEHIND_INGRESS: Workload = Workload {
    proxy: &[
        (
            "nginx_ingress_controller_requests{namespace='edge',exported_namespace='NS',exported_service='web',status='200'}",
            Counter(1.0),
        ),
        (
            "nginx_ingress_controller_requests{namespace='edge',exported_namespace='NS',exported_service='web-api',status='200'}",
            Counter(4.0),
        ),
        (
            "nginx_ingress_controller_requests{namespace='edge',exported_namespace='other',exported_service='web',status='200'}",
            Counter(4.0),
        ),
        (
            "nginx_ingress_controller_bytes_sent_sum{namespace='edge',exported_namespace='NS',exported_service='web'}",
            Counter(900.0),
        ),
    ],
    right: Some(("nginx_ingress_controller_requests", 1.0)),
    ..WITHOUT_METRICS
};

/// Spring Boot, with a database and a client of another service.
pub(crate) const SPRING: Workload = Workload {
    series: &[
        (
            "http_server_requests_seconds_count{OWN,uri='/orders/{id}',status='200'}",
            Counter(1.0),
        ),
        (
            "http_server_requests_seconds_count{OWN,uri='/actuator/health/**',status='200'}",
            Steady(10.0),
        ),
        (
            "http_server_requests_seconds_count{OWN,uri='/actuator/prometheus',status='200'}",
            Steady(10.0),
        ),
        (
            "http_server_requests_seconds_max{OWN,uri='/orders/{id}'}",
            Gauge(0.01, 0.001),
        ),
        ("http_client_requests_seconds_count{OWN,uri='/stock'}", Counter(2.0)),
        ("spring_data_repository_invocations_seconds_count{OWN}", Counter(3.0)),
        ("spring_security_http_secured_requests_seconds_count{OWN}", Counter(0.6)),
        ("hikaricp_connections_usage_seconds_count{OWN}", Counter(3.0)),
        ("logback_events_total{OWN,level='info'}", Counter(4.0)),
        ("tomcat_threads_busy_threads{OWN}", Gauge(1.0, 0.05)),
        ("jvm_gc_pause_seconds_count{OWN}", Counter(0.001)),
    ],
    peak_cores: 0.55,
    right: Some(("http_server_requests_seconds_count", 1.0)),
    right_load: 180.0,
    ..WITHOUT_METRICS
};

/// Only its Istio sidecar has metrics, and its clients' sidecars report the same requests.
pub(crate) const IN_MESH: Workload = Workload {
    scrape_seconds: 15,
    series: &[
        (
            "istio_requests_total{OWN,reporter='destination',destination_service_namespace='NS',destination_service_name='web'}",
            Counter(1.0),
        ),
        (
            "istio_requests_total{OWN,reporter='source',destination_service_namespace='NS',destination_service_name='stock'}",
            Counter(2.5),
        ),
        ("istio_request_bytes_count{OWN,reporter='destination'}", Counter(1.0)),
        ("istio_tcp_sent_bytes_total{OWN,reporter='source'}", Counter(800.0)),
        ("envoy_server_uptime{OWN}", Steady(1.0)),
    ],
    proxy: &[(
        "istio_requests_total{namespace='edge',reporter='source',destination_service_namespace='NS',destination_service_name='web'}",
        Counter(1.0),
    )],
    right: Some(("istio_requests_total", 1.0)),
    ..WITHOUT_METRICS
};

pub(crate) const BEHIND_TRAEFIK: Workload = Workload {
    series: &[
        ("app_heartbeats_total{OWN}", Steady(1.0)),
        ("cron_runs_total{OWN}", Unrelated(1.0)),
    ],
    proxy: &[
        (
            "traefik_service_requests_total{namespace='edge',service='traefik',exported_service='NS-web-80@kubernetes',code='200'}",
            Counter(1.0),
        ),
        (
            "traefik_service_requests_total{namespace='edge',service='traefik',exported_service='NS-web-api-80@kubernetes',code='200'}",
            Counter(2.0),
        ),
        (
            "traefik_service_requests_bytes_total{namespace='edge',service='traefik',exported_service='NS-web-80@kubernetes'}",
            Counter(300.0),
        ),
    ],
    right: Some(("traefik_service_requests_total", 1.0)),
    ..WITHOUT_METRICS
};

/// A StatefulSet whose load is a gauge with an unusual name, and which two jobs scrape.
pub(crate) const GAME_SERVER: Workload = Workload {
    kind: "StatefulSet",
    series: &[
        ("arena_players{OWN,job='pods'}", Gauge(0.0, 2.0)),
        ("arena_players{OWN,job='service'}", Gauge(0.0, 2.0)),
        ("arena_ticks_total{OWN,job='pods'}", Steady(60.0)),
        ("arena_open_files{OWN,job='pods'}", Gauge(900.0, 0.5)),
        ("http_requests_total{OWN,job='pods',path='/status'}", Steady(0.5)),
    ],
    right: Some(("arena_players", 2.0)),
    ..WITHOUT_METRICS
};

/// Fills in the placeholders of a series.
pub(crate) fn series_of(text: &str, namespace: &str, pod: &str) -> String {
    let text = text.replace("OWN", "namespace='NS',pod='POD'").replace('\'', "\"");
    text.replace("NS", namespace).replace("POD", pod)
}

/// Returns a factor within 3 % of 1 that depends only on its arguments.
fn noise(age: Duration, seed: usize) -> f64 {
    let seed = f64::from(u32::try_from(seed).unwrap());
    1.0 + 0.03 * (43_758.5 * (age.as_secs_f64() * 12.99 + seed * 78.23).sin()).fract()
}

impl Workload {
    pub(crate) fn cores(&self, load: f64) -> f64 {
        IDLE_CORES + (self.peak_cores - IDLE_CORES) * load / PEAK
    }

    /// Returns its past. One pod gets twice the load of the others. Before the peak, half of the pods are unready for
    /// a while, and clients retry. After the peak, a rollout replaces all pods, and the new ones start with much CPU.
    /// `web-api`, and `web` in another namespace, have the same metrics.
    pub(crate) fn history(&self, namespace: &str) -> PrometheusOptions {
        let scrape = Duration::from_secs(self.scrape_seconds);
        let minute = |age: Duration| age.as_secs() / 60;
        let is_outage = |age| (200..215).contains(&minute(age));
        let total = |age: Duration| {
            let retries = if is_outage(age) { 1.6 } else { 1.0 };
            retries * (700.0 - 500.0 * (TAU * age.div_duration_f64(PERIOD)).cos())
        };
        let rollout = Duration::from_mins(330);
        let (mut options, mut seed) = (PrometheusOptions::default(), 0);
        let mut add =
            |series: String, (from, to): (Duration, Duration), is_counter, value: &dyn Fn(Duration) -> f64| {
                seed += 1;
                let sum = Cell::new(0.0);
                let sample = |age: Duration| {
                    let now = value(from + age)
                        * if series.starts_with("kube_") {
                            1.0
                        } else {
                            noise(age, seed)
                        };
                    sum.set(sum.get() + now * scrape.as_secs_f64());
                    if is_counter { sum.get() } else { now }
                };
                let period = (PERIOD.saturating_sub(from), PERIOD.saturating_sub(to));
                options = std::mem::take(&mut options).with_history_until(&series, period, scrape, sample);
            };
        let whole = (Duration::ZERO, PERIOD);
        let mut pods = Vec::new();
        for (index, (letter, share)) in [('j', 0.4), ('k', 0.2), ('l', 0.2), ('m', 0.2)].into_iter().enumerate() {
            if self.kind == "StatefulSet" {
                pods.push((namespace, format!("web-{index}"), share, whole));
            } else {
                pods.push((
                    namespace,
                    format!("web-5d8f7-bcdf{letter}"),
                    share,
                    (Duration::ZERO, rollout),
                ));
                pods.push((
                    namespace,
                    format!("web-66b94-bcdf{letter}"),
                    share,
                    (rollout + scrape, PERIOD),
                ));
            }
        }
        pods.push((namespace, "web-api-5d8f7-bcdfg".to_owned(), 3.0, whole));
        pods.push(("other", "web-5d8f7-bcdfg".to_owned(), 3.0, whole));
        for (namespace, pod, share, period) in pods {
            let own = |text: &str| series_of(text, namespace, &pod);
            for (text, value) in self.series {
                add(own(text), period, value.is_counter(), &|age| {
                    value.at(share * total(age), age)
                });
            }
            let is_starting = |age: Duration| age > rollout && age < rollout + Duration::from_mins(3);
            let cores = |age| self.cores(share * total(age)) + if is_starting(age) { 1.0 } else { 0.0 };
            for container in ["main", ""] {
                let text = format!("container_cpu_usage_seconds_total{{OWN,container='{container}'}}");
                add(own(&text), period, true, &cores);
            }
        }
        for (text, value) in self.proxy {
            add(series_of(text, namespace, ""), whole, value.is_counter(), &|age| {
                value.at(total(age), age)
            });
        }
        let kind = self.kind.to_lowercase();
        let spec = if self.kind == "Deployment" { "spec_" } else { "" };
        let state = |name: &str| format!(r#"kube_{kind}_{name}{{namespace="{namespace}",{kind}="web"}}"#);
        add(state(&format!("{spec}replicas")), whole, false, &|_| REPLICAS.into());
        add(state("status_replicas_ready"), whole, false, &|age| {
            if is_outage(age) { 2.0 } else { REPLICAS.into() }
        });
        options
    }
}
