//! The HTTP transport to one source: its URL, its credentials, and the sending of queries.
//!
//! Credentials go only to the configured URL: redirects are not followed, and the operator ignores proxy variables.
//! Credentials never appear in `Debug` output or errors. Files are read again when they change, so a rotated token, CA
//! or client certificate needs no restart.

use std::error::Error;
use std::fmt;
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use autoscaler_core::{Failure, FailureClass};
use futures::future::BoxFuture;
use jiff::Timestamp;
use jiff::fmt::rfc2822;
use prometheus_http_query::InstantQueryBuilder;
use reqwest::Response;
use reqwest::header::{ACCEPT_ENCODING, DATE, HeaderMap, HeaderName, HeaderValue, RETRY_AFTER};
use tokio::sync::Semaphore;

mod config;
mod connection;
mod files;
mod unreachable;

use config::Settings;
use connection::{Connection, Connections};
use unreachable::not_sent;

use crate::budget::{Body, Budget};
use crate::slots::Slots;

/// The longest URL that is sent with GET. Longer queries use POST, because proxies reject request lines above 8 KiB
/// (nginx's `large_client_header_buffers`). GET is preferred, because some gateways need a further permission for POST.
const LONGEST_URL: usize = 7 << 10;

/// The maximum number of concurrent range queries. Each reads up to a day of samples.
const MAX_RANGE_QUERIES: usize = 2;

/// The placeholder for the autoscaler's namespace in a header or parameter value. A multi-tenant source uses it to
/// select the tenant.
pub const NAMESPACE: &str = "{namespace}";

/// The URL, credentials and limits of a source. None of them comes from a user's `MetricAutoscaler`.
#[derive(Clone, PartialEq, Eq)]
pub struct SourceConfig {
    /// The base URL. Its path is kept as the prefix of the API.
    pub url: String,
    /// The setting that holds the URL, as messages name it.
    pub url_setting: &'static str,
    /// The file with the token that is sent as `Authorization: Bearer …`.
    pub bearer_token_file: Option<PathBuf>,
    /// The file with the only CAs to trust. Without it, the system's CAs are trusted, or the built-in public CAs if the
    /// system has none.
    pub certificate_authority_file: Option<PathBuf>,
    /// The client certificate for mutual TLS.
    pub client_certificate: Option<ClientCertificate>,
    /// The headers to send with every request, such as `X-Scope-OrgID`.
    pub headers: Vec<(String, String)>,
    /// The headers whose secret values are read from files, such as `Authorization`.
    pub header_files: Vec<(String, PathBuf)>,
    /// The query parameters to send with every request, such as `nocache` or `namespace`.
    pub query_parameters: Vec<(String, String)>,
    /// The range of the limit on concurrent requests. Prometheus' own `--query.max-concurrency` is 20.
    pub concurrency: RangeInclusive<u32>,
    /// The maximum size of a response body, after decompression.
    pub max_answer_bytes: usize,
    /// The timeout for establishing a connection.
    pub connect_timeout: Duration,
    /// The `timeout` parameter that is sent with each query. The callers' deadlines are usually shorter.
    pub query_timeout: Duration,
    /// Whether `HTTP_PROXY`, `HTTPS_PROXY` and `NO_PROXY` apply. They never apply to a loopback address.
    pub uses_proxy_variables: bool,
}

/// A certificate and its key, both PEM.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClientCertificate {
    /// The certificate, followed by its intermediates.
    pub certificate_file: PathBuf,
    /// The certificate's private key.
    pub key_file: PathBuf,
}

impl SourceConfig {
    /// Returns the configuration of a source without credentials and with the default limits.
    pub fn new(url: impl Into<String>) -> Self {
        Self {
            url: url.into(),
            url_setting: "the source's URL",
            bearer_token_file: None,
            certificate_authority_file: None,
            client_certificate: None,
            headers: Vec::new(),
            header_files: Vec::new(),
            query_parameters: Vec::new(),
            concurrency: 20..=512,
            max_answer_bytes: 4 << 20,
            connect_timeout: Duration::from_secs(3),
            query_timeout: Duration::from_secs(30),
            uses_proxy_variables: false,
        }
    }
}

/// Prints the names of headers and parameters, but not their values, which may be secrets. Omits the URL too, because
/// an invalid one may contain a password.
impl fmt::Debug for SourceConfig {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names = |pairs: &[(String, String)]| pairs.iter().map(|(name, _)| name.clone()).collect::<Vec<_>>();
        formatter
            .debug_struct("SourceConfig")
            .field("headers", &names(&self.headers))
            .field("query_parameters", &names(&self.query_parameters))
            .field("concurrency", &self.concurrency)
            .field("max_answer_bytes", &self.max_answer_bytes)
            .finish_non_exhaustive()
    }
}

/// An error in the configuration of a source. It never contains the value of a header, a parameter or a file.
#[derive(Debug, thiserror::Error)]
pub enum SourceError {
    /// The URL is not an absolute http or https URL, or has parts that are not allowed.
    #[error("failed to use the URL of the source: {reason}")]
    Url {
        /// The description of the problem.
        reason: &'static str,
    },
    /// A header or parameter is not a name-value pair. The input is not shown, because it may contain a secret.
    #[error("failed to use a {what} for the source: write NAME=VALUE or NAME: VALUE, each on a line of its own")]
    NotAPair {
        /// The kind of setting: "header" or "query parameter".
        what: &'static str,
    },
    /// A header has an invalid value, or conflicts with the bearer token.
    #[error("failed to use the header {name:?}: {reason}")]
    Header {
        /// The header's name.
        name: String,
        /// The description of the problem.
        reason: &'static str,
    },
    /// A query parameter is reserved: the client sets it itself, or deliberately omits it.
    #[error("failed to use the query parameter {name:?}: it is reserved and cannot be configured")]
    QueryParameter {
        /// The parameter's name.
        name: String,
    },
    /// A header or parameter contains a misspelling of [`NAMESPACE`].
    #[error("the namespace placeholder in {name} is misspelled: write it as {NAMESPACE}")]
    Placeholder {
        /// The name of the header or parameter.
        name: String,
    },
    /// A file cannot be read.
    #[error("failed to read {}", path.display())]
    Read {
        /// The file.
        path: PathBuf,
        /// The I/O error.
        source: std::io::Error,
    },
    /// A file has invalid content.
    #[error("failed to use {}: {reason}", path.display())]
    Content {
        /// The file.
        path: PathBuf,
        /// The description of the problem.
        reason: &'static str,
    },
    /// The HTTP client cannot be built.
    #[error("failed to build the HTTP client")]
    Client(#[source] reqwest::Error),
}

/// The expected size of a response, which determines whether compression is requested.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Size {
    /// A few series. Compressing them would cost the source more than the query does.
    Small,
    /// One series for each pod, or for each autoscaler.
    Large,
}

/// The time or time range at which a query is evaluated.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum When {
    /// An instant query at this time.
    At(Timestamp),
    /// A range query. Prometheus allows at most 11,000 steps.
    Range {
        /// The first evaluation time.
        start: Timestamp,
        /// The last evaluation time.
        end: Timestamp,
        /// The seconds between two evaluations.
        step: u32,
    },
}

/// An unparsed HTTP response.
#[derive(Debug)]
pub(crate) struct Raw {
    pub(crate) status: u16,
    /// The delay from the `Retry-After` header.
    pub(crate) retry_after: Option<Duration>,
    pub(crate) body: Body,
}

/// Sends the requests of a source in place of its own HTTP client, for example through the API server's service proxy.
pub trait Transport: fmt::Debug + Send + Sync {
    /// Sends a GET request, and returns the status and the body of the response.
    fn get(&self, path_and_query: String, headers: HeaderMap) -> BoxFuture<'_, Result<(u16, Vec<u8>), Failure>>;
}

/// The validated settings and the HTTP client of one source.
#[derive(Debug)]
pub(crate) struct Source {
    settings: Settings,
    connections: Connections,
    pub(crate) transport: Option<Arc<dyn Transport>>,
    pub(crate) budget: Arc<Budget>,
    pub(crate) slots: Slots,
    /// A separate limit for range queries, so that they never delay an evaluation.
    pub(crate) range_slots: Semaphore,
}

impl Source {
    pub(crate) fn new(config: SourceConfig, budget: Arc<Budget>) -> Result<Self, SourceError> {
        let settings = Settings::new(config)?;
        let connections = Connections::open(&settings)?;
        Ok(Self {
            slots: Slots::new(&settings.concurrency, settings.query_timeout),
            range_slots: Semaphore::new(MAX_RANGE_QUERIES),
            settings,
            connections,
            transport: None,
            budget,
        })
    }

    /// Adds the setting that holds the URL to a failure that a wrong URL explains.
    pub(crate) fn with_url_hint(&self, failure: Failure) -> Failure {
        let (FailureClass::Unreachable | FailureClass::HttpStatus, Some(cause)) = (failure.class, &failure.detail)
        else {
            return failure;
        };
        let detail = format!("{cause}; check {}", self.settings.url_setting);
        failure.because(detail)
    }

    /// Returns whether a header or parameter depends on the autoscaler's namespace.
    pub(crate) fn has_tenants(&self) -> bool {
        self.settings.has_tenants
    }

    /// Sends an instant query at the server's current time. There is no timeout: the caller drops the future at its
    /// deadline.
    pub(crate) async fn send(&self, text: &str, namespace: &str, size: Size) -> Result<Raw, Failure> {
        if self.transport.is_some() || !self.fits_a_url(text) {
            return self.call("query", self.instant_parameters(text), namespace).await;
        }
        let connection = self.connections.current(&self.settings);
        let mut request = self.request(&connection, text, namespace);
        if size == Size::Small {
            request = request.header(ACCEPT_ENCODING, HeaderValue::from_static("identity"));
        }
        let sent = request.get_raw().await;
        let response = sent.map_err(|error| not_sent(error.source().and_then(|source| source.downcast_ref())))?;
        self.body(&connection, response, namespace).await
    }

    /// Sends a query for the given time or range, without a timeout.
    pub(crate) async fn send_at(&self, text: &str, namespace: &str, when: When) -> Result<Raw, Failure> {
        match when {
            When::At(time) => {
                let mut parameters = self.instant_parameters(text);
                parameters.push(("time", seconds(time)));
                self.call("query", parameters, namespace).await
            }
            When::Range { start, end, step } => {
                let timeout = self.settings.query_timeout;
                self.send_range(text, namespace, (start, end, step), timeout).await
            }
        }
    }

    /// Builds an instant query.
    ///
    /// It has no `time` parameter, so that the server uses its own clock (R5). It has no `limit` parameter, because a
    /// truncated result would have a warning and a wrong series count, and the body size is limited anyway. The
    /// `timeout` parameter makes a server behind a proxy stop a query whose client has disconnected.
    fn request(&self, connection: &Connection, text: &str, namespace: &str) -> InstantQueryBuilder {
        let timeout = i64::try_from(self.settings.query_timeout.as_millis()).unwrap_or(i64::MAX);
        let mut request = connection.client.query(text).timeout(timeout);
        for (name, value) in self.parameters(namespace) {
            request = request.query(name, value);
        }
        for (name, value) in self.headers(connection, namespace) {
            request = request.header(name, value);
        }
        request
    }

    /// Returns the parameters of [`Self::request`], for a request that `prometheus-http-query` cannot send. It supports
    /// neither a transport nor a POST with parameters in its URL.
    fn instant_parameters(&self, text: &str) -> Vec<(&'static str, String)> {
        let timeout = self.settings.query_timeout.as_millis();
        vec![("query", text.to_owned()), ("timeout", format!("{timeout}ms"))]
    }

    /// Sends a range query. `timeout` is only passed to the server.
    ///
    /// `prometheus-http-query` does not build this request. Its `query_range` accepts only whole
    /// seconds for `start` and `end`, and cannot replace them later. A replay needs milliseconds, to evaluate at the
    /// same times as the operator did.
    pub(crate) async fn send_range(
        &self,
        text: &str,
        namespace: &str,
        (start, end, step): (Timestamp, Timestamp, u32),
        timeout: Duration,
    ) -> Result<Raw, Failure> {
        let parameters = vec![
            ("start", seconds(start)),
            ("end", seconds(end)),
            ("step", step.to_string()),
            ("query", text.to_owned()),
            ("timeout", format!("{}ms", timeout.as_millis())),
        ];
        self.call("query_range", parameters, namespace).await
    }

    /// Sends a request to an endpoint of the API: with GET, or with POST if its query is too long for a URL. The
    /// configured parameters are always in the URL, because some gateways look for the tenant only there.
    pub(crate) async fn call(
        &self,
        endpoint: &str,
        parameters: Vec<(&'static str, String)>,
        namespace: &str,
    ) -> Result<Raw, Failure> {
        let connection = &self.connections.current(&self.settings);
        let is_short = parameters
            .iter()
            .all(|(name, text)| *name != "query" || self.fits_a_url(text));
        let configured: Vec<_> = self.parameters(namespace).collect();
        let mut url = self.settings.url.clone();
        url.set_path(&format!("{}/api/v1/{endpoint}", url.path().trim_end_matches('/')));
        let headers = self.headers(connection, namespace).collect();
        if let Some(transport) = &self.transport {
            url.query_pairs_mut().extend_pairs(parameters).extend_pairs(configured);
            let target = format!("{}?{}", url.path(), url.query().unwrap_or_default());
            let (status, bytes) = transport.get(target, headers).await?;
            let charge = self.budget.charge(&namespace.into());
            let body = Body { bytes, charge };
            return Ok(Raw {
                status,
                retry_after: None,
                body,
            });
        }
        let request = if is_short {
            connection.client.inner().get(url).query(&parameters)
        } else {
            connection.client.inner().post(url).form(&parameters)
        };
        let sent = request.query(&configured).headers(headers).send().await;
        self.body(connection, sent.map_err(|error| not_sent(Some(&error)))?, namespace)
            .await
    }

    fn fits_a_url(&self, text: &str) -> bool {
        self.settings.url_of(text).as_str().len() <= LONGEST_URL
    }

    fn parameters(&self, namespace: &str) -> impl Iterator<Item = (&'static str, String)> {
        let given = self.settings.query_parameters.iter();
        given.map(move |(name, value)| (*name, value.replace(NAMESPACE, namespace)))
    }

    fn headers(&self, connection: &Connection, namespace: &str) -> impl Iterator<Item = (HeaderName, HeaderValue)> {
        let credentials = connection.credentials.iter().cloned();
        self.settings.headers(namespace).chain(credentials)
    }

    /// Reads the body, and fails as soon as its decompressed size exceeds the limit or the budget.
    async fn body(&self, connection: &Connection, mut response: Response, namespace: &str) -> Result<Raw, Failure> {
        let status = response.status().as_u16();
        let retry_after = retry_after(response.headers());
        let mut body = Body::new(self.budget.charge(&namespace.into()));
        let malformed = |_| Failure::of(FailureClass::MalformedAnswer).with_status(status);
        while let Some(chunk) = response.chunk().await.map_err(malformed)? {
            let pushed = body.push(&chunk, self.settings.max_answer_bytes);
            pushed.map_err(|failure| failure.with_status(status))?;
        }
        connection.has_read(body.bytes.len());
        Ok(Raw {
            status,
            retry_after,
            body,
        })
    }
}

/// Formats a time as Unix seconds with milliseconds, which is Prometheus' resolution.
fn seconds(time: Timestamp) -> String {
    format!("{:.3}", time.as_duration().as_secs_f64())
}

/// Parses `Retry-After` as seconds or as a date (RFC 9110, section 10.2.3). A date is compared with the response's
/// `Date` header, not with the local clock.
fn retry_after(headers: &HeaderMap) -> Option<Duration> {
    let text = |name: HeaderName| headers.get(name)?.to_str().ok();
    let value = text(RETRY_AFTER)?.trim();
    if let Ok(seconds) = value.parse() {
        return Some(Duration::from_secs(seconds));
    }
    let at = |text: &str| rfc2822::parse(text).ok().map(|at| at.timestamp());
    at(value)?.duration_since(at(text(DATE)?)?).try_into().ok()
}
