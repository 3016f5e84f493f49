//! One source: where it is, how to prove who we are, and how a text gets there and a body back.
//!
//! Credentials go to the configured URL and nowhere else: no redirect is followed and no proxy variable honoured. They
//! show in no `Debug` and no error. Files are read again when they change, so a rotated token, authority or client
//! certificate needs no restart.

use std::error::Error;
use std::path::PathBuf;
use std::time::Duration;
use std::{fmt, io};

use autoscaler_core::{Failure, FailureClass};
use jiff::Timestamp;
use jiff::fmt::rfc2822;
use prometheus_http_query::InstantQueryBuilder;
use reqwest::Response;
use reqwest::header::{ACCEPT_ENCODING, DATE, HeaderMap, HeaderName, HeaderValue, RETRY_AFTER};
use rustls::CertificateError;

mod config;
mod connection;
mod files;

use config::Settings;
use connection::{Connection, Connections};

/// A query whose URL would be longer goes as a POST: proxies refuse request lines beyond 8 KiB (nginx'
/// `large_client_header_buffers`). Below it a GET passes more gateways, some of which look for the tenant in the URL only.
const LONGEST_URL: usize = 7 << 10;

/// In the value of a header or a parameter: the namespace of whoever asks. By it a source keeps its tenants apart.
pub const NAMESPACE: &str = "{namespace}";

/// Where a source is and how it is asked. Nothing of it comes from a user's object.
#[derive(Clone, PartialEq, Eq)]
pub struct SourceConfig {
    /// Base URL; a path is kept as the prefix of the API.
    pub url: String,
    /// Sent as `Authorization: Bearer …`.
    pub bearer_token_file: Option<PathBuf>,
    /// The only authorities trusted; without it those of the system, or the public ones where it has none.
    pub certificate_authority_file: Option<PathBuf>,
    /// Our own certificate.
    pub client_certificate: Option<ClientCertificate>,
    /// Sent with every request (`X-Scope-OrgID`).
    pub headers: Vec<(String, String)>,
    /// Headers whose values are secret, each in a file (`Authorization`).
    pub header_files: Vec<(String, PathBuf)>,
    /// Sent with every request (`partial_response`, `namespace`).
    pub query_parameters: Vec<(String, String)>,
    /// Requests under way at once; Prometheus' own `--query.max-concurrency` is 20.
    pub max_concurrent: usize,
    /// The longest answer read, after decompression.
    pub max_answer_bytes: usize,
    /// For the connection alone.
    pub connect_timeout: Duration,
    /// What the source is told to spend on a query at most; callers' deadlines are usually shorter.
    pub query_timeout: Duration,
}

/// A certificate and its key, both PEM.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClientCertificate {
    /// The certificate, followed by its intermediates.
    pub certificate_file: PathBuf,
    /// Its private key.
    pub key_file: PathBuf,
}

impl SourceConfig {
    /// A source without credentials and with the default limits.
    pub fn new(url: impl Into<String>) -> Self {
        Self {
            url: url.into(),
            bearer_token_file: None,
            certificate_authority_file: None,
            client_certificate: None,
            headers: Vec::new(),
            header_files: Vec::new(),
            query_parameters: Vec::new(),
            max_concurrent: 20,
            max_answer_bytes: 4 << 20,
            connect_timeout: Duration::from_secs(3),
            query_timeout: Duration::from_secs(30),
        }
    }
}

/// Names only: header and parameter values may be secrets, and a URL may hold one that was refused.
impl fmt::Debug for SourceConfig {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names = |pairs: &[(String, String)]| pairs.iter().map(|(name, _)| name.clone()).collect::<Vec<_>>();
        formatter
            .debug_struct("SourceConfig")
            .field("headers", &names(&self.headers))
            .field("query_parameters", &names(&self.query_parameters))
            .field("max_concurrent", &self.max_concurrent)
            .field("max_answer_bytes", &self.max_answer_bytes)
            .finish_non_exhaustive()
    }
}

/// Why a source cannot be set up. No value of a header, parameter or file is in any of them.
#[derive(Debug, thiserror::Error)]
pub enum SourceError {
    /// Not an absolute http or https URL, or one with parts that do not belong there.
    #[error("failed to use the URL of the source: {reason}")]
    Url {
        /// What is wrong with it.
        reason: &'static str,
    },
    /// Not a name and a value. What it is instead is not shown: it may hold a secret.
    #[error("failed to use a {what} for the source: write NAME=VALUE or NAME: VALUE, each on a line of its own")]
    NotAPair {
        /// A header or a query parameter.
        what: &'static str,
    },
    /// A header whose value HTTP does not allow, or that we set ourselves.
    #[error("failed to use the header {name:?}: {reason}")]
    Header {
        /// Its name.
        name: String,
        /// What is wrong with it.
        reason: &'static str,
    },
    /// A query parameter that we set, or on purpose never set, ourselves.
    #[error("failed to use the query parameter {name:?}: it is not for a configuration to set")]
    QueryParameter {
        /// Its name.
        name: String,
    },
    /// A header or parameter with something that is meant as [`NAMESPACE`].
    #[error("write the namespace in {name} as {NAMESPACE}")]
    Placeholder {
        /// Its name.
        name: String,
    },
    /// A file that cannot be read.
    #[error("failed to read {}", path.display())]
    Read {
        /// The file.
        path: PathBuf,
        /// Why.
        source: std::io::Error,
    },
    /// A file that does not hold what it should.
    #[error("failed to use {}: {reason}", path.display())]
    Content {
        /// The file.
        path: PathBuf,
        /// What is wrong with it.
        reason: &'static str,
    },
    /// The HTTP client cannot be built.
    #[error("failed to build the HTTP client")]
    Client(#[source] reqwest::Error),
}

/// How large an answer is expected to be.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Size {
    /// A few series: to compress them would cost the source more than the query.
    Small,
    /// One for each pod, or for each autoscaler.
    Large,
}

/// Which time a query is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum When {
    /// One instant.
    At(Timestamp),
    /// Every step from the start on. Prometheus answers for at most 11,000 of them.
    Range {
        /// The first instant.
        start: Timestamp,
        /// The last one.
        end: Timestamp,
        /// Seconds between two.
        step: u32,
    },
}

/// An answer as it came.
#[derive(Debug)]
pub(crate) struct Raw {
    pub(crate) status: u16,
    /// For how long the source asks not to be asked.
    pub(crate) retry_after: Option<Duration>,
    pub(crate) body: Vec<u8>,
}

/// A source that can be asked.
#[derive(Debug)]
pub(crate) struct Source {
    settings: Settings,
    connections: Connections,
}

impl Source {
    pub(crate) fn new(config: SourceConfig) -> Result<Self, SourceError> {
        let settings = Settings::of(config)?;
        let connections = Connections::open(&settings)?;
        Ok(Self { settings, connections })
    }

    /// How many requests may be under way at once.
    pub(crate) fn max_concurrent(&self) -> usize {
        self.settings.max_concurrent
    }

    /// Whether what is sent depends on the namespace of whoever asks.
    pub(crate) fn has_tenants(&self) -> bool {
        self.settings.has_tenants
    }

    /// Sends one instant query for a namespace. It has no deadline of its own: whoever waits for it drops it.
    pub(crate) async fn send(&self, text: &str, namespace: &str, size: Size) -> Result<Raw, Failure> {
        let connection = self.connections.current(&self.settings);
        let mut request = self.request(&connection, text, namespace);
        if size == Size::Small {
            request = request.header(ACCEPT_ENCODING, HeaderValue::from_static("identity"));
        }
        let sent = if self.fits_a_url(text) {
            request.get_raw().await
        } else {
            request.post_raw().await
        };
        let response = sent.map_err(|error| not_sent(error.source().and_then(|source| source.downcast_ref())))?;
        self.body(response).await
    }

    /// The request, without a `time`: the server's own now is the right one (R5). Nor with a `limit`: a truncated
    /// answer comes with a warning and a wrong count of series, and the body is capped anyway. The `timeout` lets a
    /// server behind a proxy stop working for nobody.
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

    /// Sends one query about a time that the caller names, without a deadline. The client crate knows only whole seconds.
    pub(crate) async fn send_about(&self, text: &str, namespace: &str, when: When) -> Result<Raw, Failure> {
        let seconds = |time: Timestamp| format!("{:.3}", time.as_duration().as_secs_f64());
        let (path, mut parameters) = match when {
            When::At(time) => ("query", vec![("time", seconds(time))]),
            When::Range { start, end, step } => (
                "query_range",
                vec![
                    ("start", seconds(start)),
                    ("end", seconds(end)),
                    ("step", step.to_string()),
                ],
            ),
        };
        parameters.extend([
            ("query", text.to_owned()),
            ("timeout", format!("{}ms", self.settings.query_timeout.as_millis())),
        ]);
        parameters.extend(self.parameters(namespace));
        let url = format!("{}/api/v1/{path}", self.settings.url.as_str().trim_end_matches('/'));
        let connection = self.connections.current(&self.settings);
        let request = if self.fits_a_url(text) {
            connection.client.inner().get(url).query(&parameters)
        } else {
            connection.client.inner().post(url).form(&parameters)
        };
        let headers = self.headers(&connection, namespace);
        let sent = request.headers(headers.collect()).send().await;
        self.body(sent.map_err(|error| not_sent(Some(&error)))?).await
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

    /// Reads a body under the cap, counted as it arrives and after decompression.
    async fn body(&self, mut response: Response) -> Result<Raw, Failure> {
        let status = response.status().as_u16();
        let retry_after = retry_after(response.headers());
        let failure = |class| Failure::of(class).with_status(status);
        let mut body = Vec::new();
        loop {
            match response.chunk().await {
                Ok(Some(chunk)) if body.len() + chunk.len() > self.settings.max_answer_bytes => {
                    return Err(failure(FailureClass::AnswerTooLarge));
                }
                Ok(Some(chunk)) => body.extend_from_slice(&chunk),
                Ok(None) => {
                    return Ok(Raw {
                        status,
                        retry_after,
                        body,
                    });
                }
                Err(_) => return Err(failure(FailureClass::MalformedAnswer)),
            }
        }
    }
}

/// `Retry-After` in either of its forms (RFC 9110, section 10.2.3); a date is compared with the source's own clock.
fn retry_after(headers: &HeaderMap) -> Option<Duration> {
    let text = |name: HeaderName| headers.get(name)?.to_str().ok();
    let wanted = text(RETRY_AFTER)?.trim();
    if let Ok(seconds) = wanted.parse() {
        return Some(Duration::from_secs(seconds));
    }
    let at = |text: &str| rfc2822::parse(text).ok().map(|at| at.timestamp());
    at(wanted)?.duration_since(at(text(DATE)?)?).try_into().ok()
}

/// The class of a request that got no response. A connection that was made and then cut is as good as none.
fn not_sent(cause: Option<&reqwest::Error>) -> Failure {
    if let Some(flaw) = cause.and_then(|cause| certificate_flaw(cause)) {
        return Failure::of(FailureClass::Unreachable).because(format!("the certificate of the source {flaw}"));
    }
    let timed_out = cause.is_some_and(|error| error.is_timeout() && !error.is_connect());
    Failure::of(if timed_out {
        FailureClass::Timeout
    } else {
        FailureClass::Unreachable
    })
}

/// What is wrong with the certificate of the source, if that is among the causes of an error.
fn certificate_flaw(error: &(dyn Error + 'static)) -> Option<&'static str> {
    if let Some(rustls::Error::InvalidCertificate(flaw)) = error.downcast_ref() {
        return Some(match flaw {
            CertificateError::Expired | CertificateError::ExpiredContext { .. } => "has expired",
            CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. } => {
                "is not for the host in its URL"
            }
            _ => "is not trusted: give the operator the CA file of its authority",
        });
    }
    // `source` passes over what an error of I/O wraps.
    match error.downcast_ref().and_then(io::Error::get_ref) {
        Some(wrapped) => certificate_flaw(wrapped),
        None => certificate_flaw(error.source()?),
    }
}
