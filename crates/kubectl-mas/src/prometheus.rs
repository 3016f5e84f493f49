//! Access to the user's Prometheus: the connection flags and error messages.

mod discovery;
mod service;

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Error, Result, anyhow, ensure};
use autoscaler_core::FailureClass;
use autoscaler_promql::archive::{Archive, Matrix, Points, Refusal};
use autoscaler_promql::{ClientCertificate, SourceConfig, When, user_input};
use jiff::{SignedDuration, Timestamp};

use self::service::Service;
use crate::cluster::Cluster;
use crate::text::split_url;

/// The size limit of a response.
const MAX_RESPONSE_BYTES: usize = 32 << 20;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
const QUERY_TIMEOUT: Duration = Duration::from_mins(1);

/// The Prometheus connection flags. They have the same names as the operator's.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Prometheus")]
pub(crate) struct Flags {
    /// The URL of Prometheus or of a compatible server, or its Service as NAMESPACE/SERVICE:PORT. Without this flag,
    /// replay looks for the Service
    #[arg(
        long,
        alias = "prometheus-url",
        env = "PROMETHEUS_URL",
        hide_env_values = true,
        value_name = "URL|SERVICE"
    )]
    prometheus: Option<String>,
    /// A file with a bearer token
    #[arg(long, value_name = "FILE")]
    prometheus_bearer_token_file: Option<PathBuf>,
    /// A file with the CA certificates to trust (PEM)
    #[arg(long, value_name = "FILE")]
    prometheus_ca_file: Option<PathBuf>,
    /// A file with a client certificate (PEM)
    #[arg(long, value_name = "FILE", requires = "prometheus_client_key_file")]
    prometheus_client_certificate_file: Option<PathBuf>,
    /// A file with the private key of the client certificate (PEM)
    #[arg(long, value_name = "FILE", requires = "prometheus_client_certificate_file")]
    prometheus_client_key_file: Option<PathBuf>,
    /// A header for every request, such as X-Scope-OrgID=tenant
    #[arg(long, value_name = "NAME=VALUE")]
    prometheus_header: Vec<String>,
    /// A header whose secret value is in a file
    #[arg(long, value_name = "NAME=FILE")]
    prometheus_header_file: Vec<String>,
    /// A parameter for every request, such as dedup=true
    #[arg(long, value_name = "NAME=VALUE")]
    prometheus_query_parameter: Vec<String>,
}

/// A Prometheus that the plugin can query.
#[derive(Debug)]
pub(crate) struct Server {
    pub(crate) archive: Archive,
    /// The value of `--prometheus` that names this server.
    pub(crate) address: String,
    pub(crate) is_discovered: bool,
    /// The Services that lead to it. Empty if the user gave a URL.
    services: Vec<Service>,
}

impl Server {
    /// Returns whether a URL in a manifest of this namespace leads to this server. It compares only the text, and
    /// never contacts that URL. So it cannot recognize a server that is reached through `kubectl port-forward`.
    pub(crate) fn has_url(&self, url: &str, namespace: &str) -> bool {
        let Some((host, path)) = &split_url(url) else {
            return false;
        };
        let is_given = split_url(url) == split_url(&self.address) && self.services.is_empty();
        is_given
            || self
                .services
                .iter()
                .any(|service| service.has_host(host, namespace) && service.path.trim_matches('/') == path)
    }
}

impl Flags {
    /// Connects to the server in `--prometheus`. Returns `None` without that flag.
    pub(crate) async fn open(&self, cluster: &Cluster) -> Result<Option<Server>> {
        let Some(address) = self.prometheus.as_deref().map(str::trim).filter(|it| !it.is_empty()) else {
            return Ok(None);
        };
        let config = self.config(address);
        let service = Service::parse(address)?;
        let archive = match &service {
            Some(service) => service.open(config, cluster).await?,
            None => Archive::new(config)?,
        };
        Ok(Some(Server {
            archive,
            address: address.to_owned(),
            is_discovered: false,
            services: service.into_iter().collect(),
        }))
    }

    /// Connects to the server in `--prometheus`, or else to the only Prometheus among the cluster's Services.
    pub(crate) async fn open_or_discover(&self, cluster: &Cluster) -> Result<Server> {
        if let Some(server) = self.open(cluster).await? {
            return Ok(server);
        }
        let config = self.config("");
        ensure!(
            config == base_config(""),
            "the --prometheus-… flags need --prometheus, because credentials are never sent to a discovered Service"
        );
        discovery::discover(cluster, &config).await
    }

    fn config(&self, url: &str) -> SourceConfig {
        let pairs = |texts: &[String]| {
            texts
                .iter()
                .flat_map(|text| user_input::pairs(text))
                .collect::<Vec<_>>()
        };
        let certificate = self
            .prometheus_client_certificate_file
            .clone()
            .zip(self.prometheus_client_key_file.clone());
        let files = pairs(&self.prometheus_header_file).into_iter();
        SourceConfig {
            bearer_token_file: self.prometheus_bearer_token_file.clone(),
            certificate_authority_file: self.prometheus_ca_file.clone(),
            client_certificate: certificate.map(|(certificate_file, key_file)| ClientCertificate {
                certificate_file,
                key_file,
            }),
            headers: pairs(&self.prometheus_header),
            header_files: files.map(|(name, file)| (name, file.into())).collect(),
            query_parameters: pairs(&self.prometheus_query_parameter),
            ..base_config(url)
        }
    }
}

fn base_config(url: &str) -> SourceConfig {
    SourceConfig {
        max_answer_bytes: MAX_RESPONSE_BYTES,
        connect_timeout: CONNECT_TIMEOUT,
        query_timeout: QUERY_TIMEOUT,
        // reqwest alone would ignore entries of `NO_PROXY` such as `*.example.com` and `example.com:9090`.
        uses_proxy_variables: !url
            .parse()
            .is_ok_and(|url| autoscaler_kubeconfig::proxy::is_exempt(&url)),
        ..SourceConfig::new(url)
    }
}

/// Returns whether the query itself caused the failure, rather than the connection to Prometheus.
pub(crate) fn is_query_error(rejection: &Refusal) -> bool {
    use FailureClass::{AnswerTooLarge, BadQuery, Execution, WrongResultType};
    [AnswerTooLarge, BadQuery, Execution, WrongResultType].contains(&rejection.failure.class)
}

/// Converts a failed request to an error that advises the user.
pub(crate) fn to_error(Refusal { failure, words, .. }: Refusal) -> Error {
    let status = failure.status.map_or_default(|status| format!(" (HTTP {status})"));
    match (failure.class, words) {
        (FailureClass::Unreachable, _) => {
            let why = failure.detail.map_or_default(|why| format!(" ({why})"));
            anyhow!(
                "Prometheus cannot be reached{why}: check --prometheus, --prometheus-ca-file and any proxy variables; \
                 name a Prometheus inside the cluster as NAMESPACE/SERVICE:PORT"
            )
        }
        (FailureClass::Unauthorized, _) => {
            anyhow!("Prometheus denied access{status}: see --prometheus-bearer-token-file and --prometheus-header")
        }
        (_, Some(words)) => anyhow!("Prometheus returned: {}", words.chars().take(400).collect::<String>()),
        (FailureClass::Timeout, None) if failure.status.is_none() => anyhow!(
            "Prometheus did not complete a response within the limit of {} s: check its load, and any proxy in front \
             of it",
            (CONNECT_TIMEOUT + QUERY_TIMEOUT).as_secs()
        ),
        (FailureClass::AnswerTooLarge, None) => anyhow!(
            "the response exceeds the size limit of {} MiB: select or return fewer series",
            MAX_RESPONSE_BYTES >> 20
        ),
        (FailureClass::HttpStatus | FailureClass::MalformedAnswer, None) => {
            anyhow!(
                "the response{status} is not from a Prometheus API: check the scheme, port and path of --prometheus"
            )
        }
        (class, None) => anyhow!("{}{status}", class.describe()),
    }
}

/// Returns the result of an instant query.
pub(crate) async fn series_at(archive: &Archive, query: &str, namespace: &str, at: Timestamp) -> Result<Vec<Points>> {
    Ok(archive
        .ask(query, namespace, When::At(at))
        .await
        .map_err(to_error)?
        .series)
}

/// Measures a selector's scrape interval. Takes the median gap between the samples of each series, and returns the
/// largest. Returns `None` if no series has two samples.
pub(crate) async fn scrape_interval(
    archive: &Archive,
    selector: &str,
    namespace: &str,
    at: Timestamp,
) -> Result<Option<SignedDuration>, Refusal> {
    let median = |Points { points, .. }: &Points| {
        let mut gaps: Vec<_> = points
            .windows(2)
            .map(|pair| pair[1].0.duration_since(pair[0].0))
            .collect();
        gaps.sort();
        // Round to whole seconds, because scrapes jitter by some milliseconds.
        let median = gaps.get(gaps.len().checked_sub(1)? / 2)?.round(jiff::Unit::Second);
        median.ok()
    };
    for range in ["3m", "1h"] {
        let text = format!("{selector}[{range}]");
        let when = When::At(at);
        let Matrix { series, .. } = archive.ask(&text, namespace, when).await?;
        if let Some(interval) = series.iter().filter_map(median).max() {
            return Ok(Some(interval));
        }
    }
    Ok(None)
}
