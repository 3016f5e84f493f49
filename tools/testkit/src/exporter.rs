//! The load generator: a real exporter that serves Prometheus' text format.
//!
//! Each value is a function of the time since it was set, and is computed at scrape time. A counter with a rate of 30
//! therefore grows by exactly 30 per second between any two scrapes. Exporters are cheap to start.
//!
//! ```no_run
//! # use std::time::Duration;
//! use autoscaler_testkit::exporter::{Exporter, Shape};
//!
//! let exporter = Exporter::start();
//! exporter.set_rate(r#"mqtt_publish_received{node="VerneMQ@10.0.0.1",mqtt_version="4"}"#, 120.0);
//! exporter.set(r#"huaweicloud_sys_elb_m7_in_Bps{lbaas_listener_id="a1b2"}"#, 3500.0);
//! let minute = Duration::from_secs(60);
//! exporter.set_shape("fake_load", Shape::Sinusoid { middle: 30.0, amplitude: 25.0, period: minute });
//! ```

mod shape;

use std::collections::BTreeMap;
use std::fmt::Write;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use futures::future::BoxFuture;
use hyper::StatusCode;

use crate::http_server::{Reply, respond, serve_on};
use crate::listener::Listener;
use crate::ports::free_address;

pub use shape::Shape;

const CONTENT_TYPE: &str = "text/plain; version=0.0.4; charset=utf-8";

/// The definition of a series' value over time.
#[derive(Debug, Clone)]
enum Load {
    Gauge { shape: Shape, since: Instant },
    Counter { total: f64, rate: Shape, since: Instant },
}

impl Load {
    fn value(&self, now: Instant) -> f64 {
        match self {
            Self::Gauge { shape, since } => shape.at(now - *since),
            Self::Counter { total, rate, since } => total + rate.integral(now - *since),
        }
    }

    const fn kind(&self) -> &'static str {
        match self {
            Self::Gauge { .. } => "gauge",
            Self::Counter { .. } => "counter",
        }
    }
}

/// The value of one series at one time.
#[derive(Debug, Clone)]
pub struct Sample {
    /// The metric name.
    pub name: String,
    /// The labels, without the name.
    pub labels: BTreeMap<String, String>,
    /// The value.
    pub value: f64,
    /// Whether the series is a counter rather than a gauge.
    pub is_counter: bool,
}

#[derive(Debug, Default)]
struct State {
    /// The series by metric name, then by labels, because the text format groups the series of one metric.
    families: BTreeMap<String, BTreeMap<String, Load>>,
    failing: bool,
    has_timestamps: bool,
    scrapes: u64,
}

/// An exporter on a loopback port, at `/metrics` (and at any other path).
#[derive(Debug)]
pub struct Exporter {
    listener: Listener,
    state: Arc<Mutex<State>>,
}

impl Default for Exporter {
    fn default() -> Self {
        Self::start()
    }
}

impl Exporter {
    /// Starts an exporter without series.
    pub fn start() -> Self {
        Self::start_at(Ipv4Addr::LOCALHOST)
    }

    /// Starts an exporter on another local address, so that a Prometheus in a pod can reach it.
    pub fn start_at(address: Ipv4Addr) -> Self {
        let state = Arc::new(Mutex::new(State::default()));
        let scraped = Arc::clone(&state);
        let listen = |_| {
            let scraped = Arc::clone(&scraped);
            let handler = move |_| -> BoxFuture<'static, Reply> {
                let reply = scrape(&mut lock(&scraped));
                Box::pin(async move { reply })
            };
            serve_on((address, free_address().port()).into(), handler).ok()
        };
        let listener = (0..16)
            .find_map(listen)
            .expect("one of sixteen free ports can be listened on");
        Self { listener, state }
    }

    /// Returns the address to scrape, such as `127.0.0.1:12345`.
    pub fn address(&self) -> SocketAddr {
        self.listener.address()
    }

    /// Sets a gauge to a constant value. `series` is written as in PromQL: `name` or `name{label="value"}`.
    pub fn set(&self, series: &str, value: f64) {
        self.set_shape(series, Shape::Constant(value));
    }

    /// Makes a gauge follow `shape`, starting now.
    pub fn set_shape(&self, series: &str, shape: Shape) {
        self.put(series, |_| Load::Gauge {
            shape,
            since: Instant::now(),
        });
    }

    /// Makes a counter grow by `per_second`, starting now. The counter keeps its current total.
    pub fn set_rate(&self, series: &str, per_second: f64) {
        self.set_rate_shape(series, Shape::Constant(per_second));
    }

    /// Makes a counter's rate follow the shape `rate`, starting now.
    pub fn set_rate_shape(&self, series: &str, rate: Shape) {
        self.put(series, |before| {
            let since = Instant::now();
            let total = before.map_or(0.0, |load| load.value(since));
            Load::Counter { total, rate, since }
        });
    }

    /// Resets a counter to zero, as a process restart would. Sets a gauge to zero.
    pub fn reset(&self, series: &str) {
        self.put(series, |before| match before {
            Some(Load::Counter { rate, .. }) => Load::Counter {
                total: 0.0,
                rate: rate.clone(),
                since: Instant::now(),
            },
            Some(Load::Gauge { .. }) | None => Load::Gauge {
                shape: Shape::Constant(0.0),
                since: Instant::now(),
            },
        });
    }

    /// Stops exposing a series. Prometheus marks it stale at the next scrape.
    pub fn remove(&self, series: &str) {
        let (name, labels) = split(series);
        if let Some(family) = lock(&self.state).families.get_mut(name) {
            family.remove(labels);
        }
    }

    /// Removes all series.
    pub fn clear(&self) {
        lock(&self.state).families.clear();
    }

    /// Returns the current value of a series.
    pub fn value(&self, series: &str) -> Option<f64> {
        let (name, labels) = split(series);
        let state = lock(&self.state);
        state
            .families
            .get(name)?
            .get(labels)
            .map(|load| load.value(Instant::now()))
    }

    /// Returns the samples that a scrape at `time` gets: none while the exporter fails. Label values must not contain
    /// commas or quotes.
    pub fn samples(&self, time: Instant) -> Vec<Sample> {
        let state = lock(&self.state);
        let mut samples = Vec::new();
        for (name, family) in state.families.iter().filter(|_| !state.failing) {
            for (labels, load) in family {
                let pairs = labels.split(['{', ',', '}']).filter_map(|pair| pair.split_once('='));
                let pairs = pairs.map(|(name, value)| (name.to_owned(), value.trim_matches('"').to_owned()));
                samples.push(Sample {
                    name: name.clone(),
                    labels: pairs.collect(),
                    value: load.value(time),
                    is_counter: matches!(load, Load::Counter { .. }),
                });
            }
        }
        samples
    }

    /// Moves the start of every series `age` into the past, so that counters have already counted for that long.
    pub fn backdate(&self, age: Duration) {
        for load in lock(&self.state).families.values_mut().flat_map(BTreeMap::values_mut) {
            let (Load::Gauge { since, .. } | Load::Counter { since, .. }) = load;
            *since -= age;
        }
    }

    /// Adds a timestamp to every sample from now on, as cAdvisor does. Prometheus writes no staleness marker for such
    /// series.
    pub fn add_timestamps(&self) {
        lock(&self.state).has_timestamps = true;
    }

    /// Sets whether scrapes get status 500, which makes `up` 0 and the series stale.
    pub fn fail(&self, failing: bool) {
        lock(&self.state).failing = failing;
    }

    /// Sets whether the port is closed, so that scrapes get "connection refused".
    pub fn refuse(&self, refusing: bool) {
        if refusing {
            self.listener.close();
        } else {
            self.listener.open();
        }
    }

    /// Returns the number of scrapes served, including failed ones.
    pub fn scrapes(&self) -> u64 {
        lock(&self.state).scrapes
    }

    fn put(&self, series: &str, make: impl FnOnce(Option<&Load>) -> Load) {
        let (name, labels) = split(series);
        let mut state = lock(&self.state);
        let family = state.families.entry(name.to_owned()).or_default();
        let load = make(family.get(labels));
        family.insert(labels.to_owned(), load);
    }
}

fn lock(state: &Mutex<State>) -> MutexGuard<'_, State> {
    state.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Splits `name{labels}` into `name` and `{labels}`.
fn split(series: &str) -> (&str, &str) {
    series.split_at(series.find('{').unwrap_or(series.len()))
}

fn scrape(state: &mut State) -> Reply {
    state.scrapes += 1;
    if state.failing {
        return respond(StatusCode::INTERNAL_SERVER_ERROR, CONTENT_TYPE, "injected failure\n");
    }
    respond(StatusCode::OK, CONTENT_TYPE, render(state, Instant::now()))
}

fn render(state: &State, now: Instant) -> String {
    let mut text = String::new();
    let time = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    let timestamp = state.has_timestamps.then(|| format!(" {}", time.as_millis()));
    let timestamp = timestamp.unwrap_or_default();
    for (name, family) in &state.families {
        // The text format requires a name with dots to be quoted and placed inside the braces.
        let quoted = name.contains('.').then(|| format!("\"{name}\""));
        if let Some(first) = family.values().next() {
            let _ = writeln!(text, "# TYPE {} {}", quoted.as_ref().unwrap_or(name), first.kind());
        }
        for (labels, load) in family {
            let series = match &quoted {
                Some(name) => format!("{{{name},{}}}", labels.trim_matches(['{', '}'])),
                None => format!("{name}{labels}"),
            };
            let _ = writeln!(text, "{series} {}{timestamp}", load.value(now));
        }
    }
    text
}

#[cfg(test)]
mod tests;
