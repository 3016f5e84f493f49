//! The servers that store the samples of one run and serve its queries.

use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use autoscaler_testkit::http::{answer, pooled_client};
use autoscaler_testkit::plane::Component;
use autoscaler_testkit::prometheus::{Prometheus, PrometheusOptions};
use autoscaler_testkit::scrape_targets::ScrapeTargets;
use autoscaler_testkit::thanos::Thanos;
use autoscaler_testkit::victoria_metrics::VictoriaMetrics;
use serde_json::{Value, json};

/// The name of the series that a recording rule writes.
pub(super) const RECORDED: &str = "job:load:sum";

/// A monitoring backend, and the way in which samples reach it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Backend {
    /// Prometheus scrapes.
    Scrape,
    /// A second Prometheus scrapes, and its samples arrive late by remote write.
    RemoteWrite,
    /// The exporters push to the OTLP receiver of Prometheus.
    Otlp,
    /// VictoriaMetrics scrapes.
    VictoriaMetrics,
    /// Prometheus scrapes, and the operator queries Thanos.
    Thanos,
}

impl Backend {
    pub(super) const ALL: [Self; 5] = [
        Self::Scrape,
        Self::RemoteWrite,
        Self::Otlp,
        Self::VictoriaMetrics,
        Self::Thanos,
    ];

    /// Returns the minimum delay of samples on this backend. A situation can set a longer one.
    pub(super) const fn delay(self) -> Duration {
        match self {
            Self::RemoteWrite => Duration::from_secs(3),
            Self::Scrape | Self::Otlp | Self::VictoriaMetrics | Self::Thanos => Duration::ZERO,
        }
    }

    /// Returns the query parameter that `docs/guide/install.md` recommends.
    pub(super) const fn parameter(self) -> Option<(&'static str, &'static str)> {
        match self {
            Self::VictoriaMetrics => Some(("nocache", "1")),
            Self::Scrape | Self::RemoteWrite | Self::Otlp | Self::Thanos => None,
        }
    }
}

enum Servers {
    Prometheus(Prometheus, Option<Box<Thanos>>),
    VictoriaMetrics(VictoriaMetrics),
}

/// The running servers of a backend.
pub(super) struct Store {
    pub(super) backend: Backend,
    servers: Servers,
    client: reqwest::Client,
}

impl Store {
    /// Starts the servers. Prometheus records the expression `rule` as [`RECORDED`], and gets `flag`.
    pub(super) async fn start(backend: Backend, rule: Option<&str>, flag: Option<&str>, directory: &Path) -> Self {
        let servers = match backend {
            Backend::VictoriaMetrics => Servers::VictoriaMetrics(VictoriaMetrics::start().await.unwrap()),
            Backend::Scrape | Backend::RemoteWrite | Backend::Otlp => {
                Servers::Prometheus(prometheus(rule, flag, directory).await, None)
            }
            Backend::Thanos => {
                let prometheus = prometheus(rule, flag, directory).await;
                let thanos = Thanos::start(&[&prometheus], directory).await.unwrap();
                Servers::Prometheus(prometheus, Some(Box::new(thanos)))
            }
        };
        Self {
            backend,
            servers,
            client: pooled_client(),
        }
    }

    /// Returns the process that holds the samples.
    pub(super) const fn server(&self) -> &Component {
        match &self.servers {
            Servers::Prometheus(prometheus, _) => &prometheus.server,
            Servers::VictoriaMetrics(victoria) => &victoria.server,
        }
    }

    pub(super) const fn targets(&self) -> &ScrapeTargets {
        match &self.servers {
            Servers::Prometheus(prometheus, _) => &prometheus.targets,
            Servers::VictoriaMetrics(victoria) => &victoria.targets,
        }
    }

    pub(super) fn write_address(&self) -> SocketAddr {
        match &self.servers {
            Servers::Prometheus(prometheus, _) => prometheus.address(),
            Servers::VictoriaMetrics(victoria) => victoria.address,
        }
    }

    pub(super) fn query_address(&self) -> SocketAddr {
        match &self.servers {
            Servers::Prometheus(_, Some(thanos)) => thanos.address,
            Servers::Prometheus(_, None) | Servers::VictoriaMetrics(_) => self.write_address(),
        }
    }

    /// Sends an instant query as the operator does, and returns the response.
    pub(super) async fn query(&self, promql: &str) -> Result<Value, String> {
        let request = self.client.get(format!("http://{}/api/v1/query", self.query_address()));
        let request = request
            .query(&[("query", promql)])
            .query(self.backend.parameter().as_slice());
        serde_json::from_str(&answer(request).await?).map_err(|error| error.to_string())
    }
}

async fn prometheus(rule: Option<&str>, flag: Option<&str>, directory: &Path) -> Prometheus {
    let otlp = json!({
        "translation_strategy": "NoTranslation",
        "promote_resource_attributes": ["namespace", "pod", "k8s.namespace.name", "k8s.pod.name", "k8s_pod_name", "kubernetes_pod_name"],
    });
    let mut options = PrometheusOptions::default()
        .with_arg("--web.enable-remote-write-receiver")
        .with_arg("--web.enable-otlp-receiver")
        .with_section("otlp", otlp)
        .with_section("global", json!({"external_labels": {"prometheus": "main"}}));
    if let Some(flag) = flag {
        options = options.with_arg(flag);
    }
    if let Some(expression) = rule {
        let file = directory.join("rules.yaml");
        let groups = json!({"groups": [{"name": "load", "rules": [{"record": RECORDED, "expr": expression}]}]});
        std::fs::write(&file, groups.to_string()).unwrap();
        options = options.with_section("rule_files", json!([file]));
    }
    Prometheus::start(options).await.unwrap()
}
