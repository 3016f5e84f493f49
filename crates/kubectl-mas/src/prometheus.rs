//! Access to the user's Prometheus: the connection flags, query helpers and error messages.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Error, Result, anyhow};
use autoscaler_core::FailureClass;
use autoscaler_promql::archive::{Archive, Matrix, Points, Refusal};
use autoscaler_promql::{ClientCertificate, SourceConfig, When, label, user_input};
use jiff::{SignedDuration, Timestamp};
use serde_json::json;

/// The Prometheus connection flags. They have the same names as the operator's.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Prometheus")]
pub(crate) struct Flags {
    /// The URL of Prometheus, or of a server with a compatible API
    #[arg(
        long,
        alias = "prometheus-url",
        env = "PROMETHEUS_URL",
        hide_env_values = true,
        value_name = "URL"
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

impl Flags {
    /// Creates the client without sending a request. Returns `None` if no URL is given.
    pub(crate) fn open(self) -> Result<Option<Archive>> {
        let Some(url) = self.prometheus.filter(|url| !url.trim().is_empty()) else {
            return Ok(None);
        };
        let pairs = |texts: &[String]| {
            texts
                .iter()
                .flat_map(|text| user_input::pairs(text))
                .collect::<Vec<_>>()
        };
        let certificate = self
            .prometheus_client_certificate_file
            .zip(self.prometheus_client_key_file);
        let files = pairs(&self.prometheus_header_file).into_iter();
        Ok(Some(Archive::new(SourceConfig {
            bearer_token_file: self.prometheus_bearer_token_file,
            certificate_authority_file: self.prometheus_ca_file,
            client_certificate: certificate.map(|(certificate_file, key_file)| ClientCertificate {
                certificate_file,
                key_file,
            }),
            headers: pairs(&self.prometheus_header),
            header_files: files.map(|(name, file)| (name, file.into())).collect(),
            query_parameters: pairs(&self.prometheus_query_parameter),
            max_answer_bytes: 32 << 20,
            connect_timeout: Duration::from_secs(10),
            query_timeout: Duration::from_mins(1),
            ..SourceConfig::new(url)
        })?))
    }
}

/// Returns whether the query itself caused the failure, rather than the connection to Prometheus.
pub(crate) fn is_query_error(rejection: &Refusal) -> bool {
    use FailureClass::{AnswerTooLarge, BadQuery, Execution, WrongResultType};
    [AnswerTooLarge, BadQuery, Execution, WrongResultType].contains(&rejection.failure.class)
}

/// Converts a failed request to an error that advises the user.
pub(crate) fn to_error(Refusal { failure, words }: Refusal) -> Error {
    let status = failure
        .status
        .map(|status| format!(" (HTTP {status})"))
        .unwrap_or_default();
    match (failure.class, words) {
        (FailureClass::Unreachable, _) if failure.detail.is_some() => {
            anyhow!(
                "the certificate of Prometheus was rejected: check its host name, its expiry date and --prometheus-ca-file"
            )
        }
        (FailureClass::Unreachable, _) => {
            anyhow!(
                "Prometheus cannot be reached: check --prometheus; a Prometheus inside a cluster needs kubectl port-forward"
            )
        }
        (FailureClass::Unauthorized, _) => {
            anyhow!("Prometheus denied access{status}: see --prometheus-bearer-token-file and --prometheus-header")
        }
        (_, Some(words)) => anyhow!("Prometheus returned: {}", words.chars().take(400).collect::<String>()),
        (FailureClass::HttpStatus | FailureClass::MalformedAnswer, None) => {
            anyhow!(
                "the response{status} is not from a Prometheus API: check the scheme, port and path of --prometheus"
            )
        }
        (class, None) => anyhow!("{}{status}", class.describe()),
    }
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
        let (text, when) = (format!("{selector}[{range}]"), When::At(at));
        let Matrix { series, .. } = archive.ask(&text, namespace, when).await?;
        if let Some(interval) = series.iter().filter_map(median).max() {
            return Ok(Some(interval));
        }
    }
    Ok(None)
}

/// Wraps a query in parentheses. If the query may end in a comment, puts the closing parenthesis on a new line.
pub(crate) fn bracketed(query: &str) -> String {
    format!("({}{})", query.trim(), if query.contains('#') { "\n" } else { "" })
}

/// Restricts a query to the series with these labels (R30), so that Prometheus does not send all the others.
pub(crate) fn picked(query: &str, labels: Option<&BTreeMap<String, String>>) -> String {
    let Some(labels) = labels else { return query.to_owned() };
    let with = |series, (name, value): (&String, &String)| {
        format!(
            r#"label_replace({series}, {}, {}, "", "")"#,
            json!(name),
            json!(value.replace('$', "$$"))
        )
    };
    let names = labels.keys().map(|name| label(name)).collect::<Vec<_>>().join(", ");
    let one = labels.iter().fold("vector(1)".to_owned(), with);
    format!("{} and on ({names}) {one}", bracketed(query))
}
