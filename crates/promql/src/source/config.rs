//! Validates and normalizes the configuration of a source.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;
use std::{fmt, iter};

use reqwest::Url;
use reqwest::header::{AUTHORIZATION, HeaderName, HeaderValue};

use super::{ClientCertificate, NAMESPACE, SourceConfig, SourceError};
use crate::user_input;

/// The API parameters that a configuration must not set. The client sets `query` and `timeout` itself. The others would
/// change a query's meaning or truncate its result.
const OWN_PARAMETERS: [&str; 5] = ["query", "time", "timeout", "limit", "lookback_delta"];

/// The path suffixes of URLs copied from a browser or an example. They are stripped, because no real API prefix ends
/// with one.
const ENDINGS: [&str; 5] = ["/api/v1/query", "/api/v1/query_range", "/api/v1", "/graph", "/vmui"];

/// A validated [`SourceConfig`].
pub(super) struct Settings {
    pub(super) url: Url,
    pub(super) url_setting: &'static str,
    pub(super) bearer_token_file: Option<PathBuf>,
    pub(super) certificate_authority_file: Option<PathBuf>,
    pub(super) client_certificate: Option<ClientCertificate>,
    headers: Vec<(HeaderName, String)>,
    pub(super) header_files: Vec<(HeaderName, PathBuf)>,
    pub(super) query_parameters: Vec<(&'static str, String)>,
    pub(super) has_tenants: bool,
    pub(super) concurrency: RangeInclusive<u32>,
    pub(super) max_answer_bytes: usize,
    pub(super) connect_timeout: Duration,
    pub(super) query_timeout: Duration,
    pub(super) uses_proxy_variables: bool,
}

impl fmt::Debug for Settings {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("Settings")
            .field("url", &self.url.as_str())
            .finish_non_exhaustive()
    }
}

impl Settings {
    pub(super) fn new(config: SourceConfig) -> Result<Self, SourceError> {
        let SourceConfig {
            url,
            url_setting,
            bearer_token_file,
            certificate_authority_file,
            client_certificate,
            headers,
            header_files,
            query_parameters,
            concurrency,
            max_answer_bytes,
            connect_timeout,
            query_timeout,
            uses_proxy_variables,
        } = config;
        if let Some((name, _)) = headers
            .iter()
            .chain(&query_parameters)
            .find(|(_, value)| is_misspelled(value))
        {
            return Err(SourceError::Placeholder { name: name.clone() });
        }
        let url = base_url(&url)?;
        Ok(Self {
            uses_proxy_variables: uses_proxy_variables && !is_loopback(&url),
            url,
            url_setting,
            has_tenants: headers
                .iter()
                .chain(&query_parameters)
                .any(|(_, value)| value.contains(NAMESPACE)),
            header_files: header_files
                .into_iter()
                .map(|(name, path)| Ok((header(&name, "", bearer_token_file.is_some())?, path)))
                .collect::<Result<_, SourceError>>()?,
            headers: headers
                .into_iter()
                .map(|(name, value)| Ok((header(&name, &value, bearer_token_file.is_some())?, value)))
                .collect::<Result<_, SourceError>>()?,
            query_parameters: query_parameters
                .into_iter()
                .map(query_parameter)
                .collect::<Result<_, _>>()?,
            bearer_token_file,
            certificate_authority_file,
            client_certificate,
            concurrency,
            max_answer_bytes,
            connect_timeout,
            query_timeout,
        })
    }

    /// Returns the configured headers, with the namespace placeholder replaced.
    pub(super) fn headers(&self, namespace: &str) -> impl Iterator<Item = (HeaderName, HeaderValue)> {
        self.headers.iter().map(move |(name, value)| {
            let value = HeaderValue::try_from(value.replace(NAMESPACE, namespace));
            let mut value = value.expect("the value was checked, and a namespace is a DNS label");
            value.set_sensitive(true);
            (name.clone(), value)
        })
    }

    /// Returns the credential files. A change to any of them requires a new connection.
    pub(super) fn files(&self) -> impl Iterator<Item = &PathBuf> {
        let certificate = self.client_certificate.iter();
        iter::empty()
            .chain(&self.bearer_token_file)
            .chain(self.header_files.iter().map(|(_, path)| path))
            .chain(&self.certificate_authority_file)
            .chain(certificate.flat_map(
                |ClientCertificate {
                     certificate_file,
                     key_file,
                 }| [certificate_file, key_file],
            ))
    }

    /// Returns whether the source uses HTTPS.
    pub(super) fn is_encrypted(&self) -> bool {
        self.url.scheme() == "https"
    }

    /// Returns the GET URL of a query, for measuring its length. It omits the API path and the timeout, which are
    /// constant.
    pub(super) fn url_of(&self, query: &str) -> Url {
        let mut url = self.url.clone();
        let parameters = self
            .query_parameters
            .iter()
            .map(|(name, value)| (*name, value.as_str()));
        url.query_pairs_mut()
            .append_pair("query", query)
            .extend_pairs(parameters);
        url
    }
}

/// Returns the base URL of the API. It also accepts a URL that was copied from a browser or an example.
fn base_url(text: &str) -> Result<Url, SourceError> {
    let reject = |reason| Err(SourceError::Url { reason });
    let text = user_input::bare(text);
    if text.contains(NAMESPACE) {
        return reject("it contains {namespace}, which is allowed only in headers and query parameters");
    }
    let (address, shown) = text.split_once(['?', '#']).unwrap_or((text, ""));
    if !address.contains("://") {
        return reject("it does not begin with http:// or https://");
    }
    let Ok(mut url) = Url::parse(address) else {
        return reject("it is not an absolute URL");
    };
    if !matches!(url.scheme(), "http" | "https") || !url.has_host() {
        return reject("it is not an http or https URL");
    }
    if !url.username().is_empty() || url.password().is_some() {
        return reject("it holds credentials; use a token file or a header");
    }
    // The VictoriaMetrics UI puts its parameters after `?#/?`.
    let shown = shown.trim_start_matches(['?', '#', '/']);
    if !shown.is_empty() && !shown.split('&').all(is_ui_parameter) {
        return reject("it has a query string or a fragment; configure query parameters separately");
    }
    let path = url.path().trim_end_matches('/');
    let path = match path.strip_suffix("/vmui") {
        // In a VictoriaMetrics cluster, the API is at `/select/<tenant>/prometheus`, next to the UI.
        Some(tenant) if tenant.contains("/select/") => format!("{tenant}/prometheus"),
        _ => path.to_owned(),
    };
    // Strip `/query` only if the URL has parameters of the web UI. Without them, `/query` may be a real API prefix.
    let page = if shown.is_empty() { "" } else { "/query" };
    let prefix = ENDINGS
        .into_iter()
        .chain([page])
        .find_map(|ending| path.strip_suffix(ending));
    url.set_path(prefix.unwrap_or(&path));
    Ok(url)
}

fn is_loopback(url: &Url) -> bool {
    let host = url.host_str().unwrap_or_default().trim_matches(['[', ']']);
    host == "localhost" || host.parse().is_ok_and(|address: IpAddr| address.is_loopback())
}

/// Returns whether a URL parameter comes from a web UI (`g0.expr`) or an example request, and can be dropped.
fn is_ui_parameter(parameter: &str) -> bool {
    let name = parameter.split('=').next().unwrap_or_default();
    let graph = name.strip_prefix('g').and_then(|name| name.split_once('.'));
    graph.is_some_and(|(number, _)| number.parse::<u8>().is_ok()) || OWN_PARAMETERS.contains(&name)
}

/// Returns whether a value has the namespace placeholder in another tool's syntax, such as `${namespace}`. It would be
/// sent literally, and select a tenant that has no series.
fn is_misspelled(value: &str) -> bool {
    let plain = value.to_lowercase().replace([' ', '.'], "");
    let of_others = ["${namespace}", "{{namespace}}", "$namespace", "$(namespace)"];
    of_others.iter().any(|other| plain.contains(other))
        || plain.matches(NAMESPACE).count() > value.matches(NAMESPACE).count()
}

/// Validates a header and returns its parsed name.
fn header(name: &str, value: &str, has_token: bool) -> Result<HeaderName, SourceError> {
    let reject = |reason| SourceError::Header {
        name: name.to_owned(),
        reason,
    };
    let parsed = HeaderName::try_from(name).map_err(|_| SourceError::NotAPair { what: "header" })?;
    if parsed == AUTHORIZATION && has_token {
        return Err(reject(
            "it conflicts with the bearer token file; configure only one of them",
        ));
    }
    if let Some(flaw) = user_input::flaw(name, value) {
        return Err(reject(flaw));
    }
    HeaderValue::try_from(value).map_err(|_| reject("its value has characters that HTTP does not allow"))?;
    Ok(parsed)
}

fn query_parameter((name, value): (String, String)) -> Result<(&'static str, String), SourceError> {
    if name.is_empty() {
        return Err(SourceError::NotAPair {
            what: "query parameter",
        });
    }
    if OWN_PARAMETERS.contains(&name.as_str()) {
        return Err(SourceError::QueryParameter { name });
    }
    Ok((interned(name), value))
}

/// Returns the name as a `&'static str`, which `prometheus-http-query` requires. Each distinct name is leaked only
/// once, however often sources are created.
fn interned(name: String) -> &'static str {
    static NAMES: Mutex<BTreeSet<&str>> = Mutex::new(BTreeSet::new());
    let mut names = NAMES.lock().unwrap_or_else(PoisonError::into_inner);
    let name = names.get(name.as_str()).copied().unwrap_or_else(|| name.leak());
    names.insert(name);
    name
}
