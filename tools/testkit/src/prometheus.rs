//! A real Prometheus server that scrapes the targets that a test registers.
//!
//! Targets are added and removed at run time through file-based discovery. Past samples can be backfilled at the start,
//! so that tests need not wait for a `rate(…[5m])` window to fill.

mod history;

use std::fs;
use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use serde_json::{Map, Value, json};

use crate::binaries::{BinaryError, Program, Versions};
use crate::component::{Component, Probe};
use crate::http::client;
use crate::ports::free_address;
use crate::process::{ProcessError, ProcessSpec};
use crate::scrape_targets::ScrapeTargets;
use crate::scratch::Scratch;
use crate::wait::{DEADLINE, eventually};
use history::History;

/// How far the samples of a live series reach into the future.
const AHEAD: Duration = Duration::from_mins(20);

/// The reason why Prometheus could not be started.
#[derive(Debug, thiserror::Error)]
pub enum PrometheusError {
    /// A program is missing.
    #[error(transparent)]
    Binary(#[from] BinaryError),
    /// The server did not start. The quoted log lines show any configuration error.
    #[error(transparent)]
    Process(#[from] ProcessError),
    /// A file could not be written, or promtool could not be run.
    #[error("failed to set up Prometheus")]
    File(#[from] io::Error),
    /// promtool rejected the past samples.
    #[error("failed to write past samples: {0}")]
    History(String),
}

/// The options for starting Prometheus, including its backfilled samples.
#[derive(Debug, Clone)]
pub struct PrometheusOptions {
    versions: Versions,
    scrape_interval: Duration,
    configuration: Option<String>,
    sections: Map<String, Value>,
    arguments: Vec<String>,
    history: Vec<History>,
    scrapes_after_history: bool,
}

impl Default for PrometheusOptions {
    fn default() -> Self {
        let (versions, configuration, sections, arguments, history) = Default::default();
        Self {
            versions,
            scrape_interval: Duration::from_secs(1),
            configuration,
            sections,
            arguments,
            history,
            scrapes_after_history: false,
        }
    }
}

impl PrometheusOptions {
    /// Sets the acceptable Prometheus versions.
    #[must_use]
    pub fn with_versions(mut self, versions: Versions) -> Self {
        self.versions = versions;
        self
    }

    /// Sets the scrape interval, in whole milliseconds. The default is one second.
    #[must_use]
    pub fn with_scrape_interval(mut self, interval: Duration) -> Self {
        self.scrape_interval = interval;
        self
    }

    /// Replaces the generated configuration file. [`Prometheus::add_target`] then has no effect.
    #[must_use]
    pub fn with_configuration(mut self, text: impl Into<String>) -> Self {
        self.configuration = Some(text.into());
        self
    }

    /// Adds a top-level section, such as `remote_write`, to the generated configuration file.
    #[must_use]
    pub fn with_section(mut self, name: &str, content: Value) -> Self {
        self.sections.insert(name.to_owned(), content);
        self
    }

    /// Adds a command-line argument, such as `--query.lookback-delta=10s`.
    #[must_use]
    pub fn with_arg(mut self, argument: impl Into<String>) -> Self {
        self.arguments.push(argument.into());
        self
    }

    /// Backfills a live series that began `ago` before the server's start, with a sample every `step`. `value` receives
    /// the time since the first sample. The samples reach into the future, so that they do not age during a slow test.
    #[must_use]
    pub fn with_history(
        self,
        series: impl Into<String>,
        ago: Duration,
        step: Duration,
        value: impl Fn(Duration) -> f64,
    ) -> Self {
        self.with_history_until(series, (ago, Duration::ZERO), step, value)
    }

    /// Backfills a series that ended `until` ago without a staleness marker, as after an outage of Prometheus itself.
    /// If `until` is zero, the series is live.
    #[must_use]
    pub fn with_history_until(
        mut self,
        series: impl Into<String>,
        (ago, until): (Duration, Duration),
        step: Duration,
        value: impl Fn(Duration) -> f64,
    ) -> Self {
        let length = if until.is_zero() {
            ago + AHEAD
        } else {
            ago.saturating_sub(until)
        };
        self.history
            .push(History::sampled(series.into(), (ago, length), step, value));
        self
    }

    /// Ends all backfilled series at the server's start. A test that also scrapes needs this, because Prometheus
    /// rejects a sample that is older than the last backfilled one.
    #[must_use]
    pub fn with_scrapes_after_history(mut self) -> Self {
        self.scrapes_after_history = true;
        self
    }
}

/// A running Prometheus. It stops and its data is removed when it is dropped or this process exits.
#[derive(Debug)]
pub struct Prometheus {
    /// The server process. It keeps its port and data when a test stops, pauses, kills or restarts it.
    pub server: Component,
    /// The scrape targets.
    pub targets: ScrapeTargets,
    address: SocketAddr,
    _scratch: Scratch,
}

impl Prometheus {
    /// Starts a server and waits until it serves requests.
    pub async fn start(options: PrometheusOptions) -> Result<Self, PrometheusError> {
        let prometheus = options.versions.locate(Program::Prometheus)?;
        let scratch = Scratch::new("testkit-prometheus-")?;
        let directory = scratch.path();
        let data = directory.join("data");
        let targets = ScrapeTargets::create(directory.join("targets"))?;
        history::write(&options, directory, &data).await?;
        let configuration = options
            .configuration
            .clone()
            .unwrap_or_else(|| configuration(&options, &targets));
        fs::write(directory.join("prometheus.yml"), configuration)?;

        let address = free_address();
        let spec = ProcessSpec::new("prometheus", prometheus, directory.join("prometheus.log")).args([
            format!("--config.file={}", directory.join("prometheus.yml").display()),
            format!("--storage.tsdb.path={}", data.display()),
            format!("--web.listen-address={address}"),
            // This hidden flag (cmd/prometheus/main.go) limits how long a new target waits. The default is 5 s.
            "--scrape.discovery-reload-interval=100ms".to_owned(),
        ]);
        // The flags contain this server's data directory, which proves that the response is not from another process.
        let request = client(None).get(format!("http://{address}/api/v1/status/flags"));
        let probe = Probe {
            request,
            contains: data.display().to_string(),
        };
        let server = Component::spawn(spec.args(&options.arguments), probe)?;
        server.wait_ready().await?;
        Ok(Self {
            server,
            targets,
            address,
            _scratch: scratch,
        })
    }

    /// Returns the listening address.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Returns the URL to pass to the operator as `--prometheus-url`.
    pub fn url(&self) -> String {
        format!("http://{}", self.address)
    }

    /// Adds a scrape target: see [`ScrapeTargets::add`].
    pub fn add_target(&self, job: &str, target: SocketAddr, labels: &[(&str, &str)]) -> io::Result<()> {
        self.targets.add(job, target, labels)
    }

    /// Removes a scrape target. Its series become stale.
    pub fn remove_target(&self, job: &str, target: SocketAddr) -> io::Result<()> {
        self.targets.remove(job, target)
    }

    /// Returns the full response to an instant query, even an error response. Fails only if no JSON response arrives.
    pub async fn try_query(&self, promql: &str) -> Result<Value, String> {
        let request = client(None)
            .get(format!("{}/api/v1/query", self.url()))
            .query(&[("query", promql)]);
        let response = request.send().await.map_err(|error| error.to_string())?;
        response.json().await.map_err(|error| error.to_string())
    }

    /// Returns the full response to an instant query.
    ///
    /// # Panics
    ///
    /// Panics if the server does not respond with JSON.
    pub async fn query(&self, promql: &str) -> Value {
        self.try_query(promql)
            .await
            .expect("a running Prometheus answers in JSON")
    }

    /// Returns the query's result if it is exactly one number.
    pub async fn value(&self, promql: &str) -> Option<f64> {
        number(&self.try_query(promql).await.ok()?)
    }

    /// Waits until `promql` gives exactly one number, and that number satisfies `predicate`; returns it.
    ///
    /// # Panics
    ///
    /// Panics after [`DEADLINE`].
    pub async fn wait_for(&self, promql: &str, predicate: impl Fn(f64) -> bool) -> f64 {
        let attempt = async || {
            let response = self.try_query(promql).await?;
            number(&response)
                .filter(|value| predicate(*value))
                .ok_or_else(|| response.to_string())
        };
        eventually(promql, DEADLINE, attempt).await
    }
}

fn configuration(options: &PrometheusOptions, targets: &ScrapeTargets) -> String {
    let interval = format!("{}ms", options.scrape_interval.as_millis());
    let mut configuration = Value::Object(options.sections.clone());
    configuration["global"]["scrape_interval"] = json!(interval);
    configuration["global"]["evaluation_interval"] = json!(interval);
    configuration["scrape_configs"] = targets.scrape_configs();
    // JSON is YAML.
    configuration.to_string()
}

/// Returns the value of a query response that is a scalar, or a vector with one element.
pub fn number(response: &Value) -> Option<f64> {
    let data = &response["data"];
    let sample = match data["resultType"].as_str()? {
        "scalar" => &data["result"],
        _ => match data["result"].as_array()?.as_slice() {
            [only] => &only["value"],
            _ => return None,
        },
    };
    sample[1].as_str()?.parse().ok()
}
