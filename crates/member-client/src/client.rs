//! The HTTP client for member pods. It limits body size and time, and uses no redirects, proxies or connection pool.
//!
//! Requests go only to a pod's IP, over TLS if the profile requires it. The credential is sent in a header that is
//! marked as sensitive. Errors carry only a category and an HTTP status, never a body, a URL or a secret.

use std::error::Error;
use std::fmt;
use std::io;
use std::iter;
use std::net::SocketAddr;
use std::time::Duration;

use autoscaler_api::profile::HttpMethod;
use cel::Value;
use reqwest::header::{CONTENT_TYPE, HeaderName, HeaderValue};
use reqwest::{ClientBuilder, Method, redirect, retry};

use crate::cluster::{Cluster, Pod};
use crate::expression::values::from_json;
use crate::request_context::{Rendered, RequestContext, render_for_pod};
use crate::template::Template;
use crate::tls::{HandshakeFailure, is_server_name, use_ring};

/// The maximum size of a response body, in bytes.
pub(crate) const MAX_BODY: usize = 256 << 10;
/// The connection timeout. It is short because the pods are on the cluster network.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);

/// The HTTP client for all member pods.
#[derive(Debug, Clone)]
pub(crate) struct Client(reqwest::Client);

/// The parts of an HTTP response that a profile's expressions can read.
#[derive(Debug, Clone)]
pub(crate) struct Response {
    pub(crate) status: u16,
    /// The parsed body. `None` if the body is not JSON or exceeds the limits for expressions.
    pub(crate) json: Option<Value>,
}

impl Response {
    /// Returns the CEL variables `status` and `json`.
    pub(crate) fn variables(&self) -> impl Iterator<Item = (&'static str, Value)> {
        let status = ("status", Value::Int(i64::from(self.status)));
        iter::once(status).chain(self.json.clone().map(|json| ("json", json)))
    }
}

/// Returns whether an HTTP status is 2xx.
pub(crate) fn is_success(status: u16) -> bool {
    (200..300).contains(&status)
}

/// Returns whether an HTTP status means that the request lacked a valid credential.
pub(crate) fn is_denied(status: u16) -> bool {
    matches!(status, 401 | 403)
}

/// Returns the message for a pod's response with an HTTP error status.
pub(crate) fn describe_error(cluster: &Cluster, pod: &Pod, status: u16) -> String {
    let name = &pod.name;
    match (is_denied(status), &cluster.credential) {
        (false, _) => format!("{name} responds with HTTP {status}"),
        (true, None) => {
            format!("{name} requires a credential (HTTP {status}), and the operator has none for this namespace")
        }
        (true, Some(_)) if pod.is_credential_withheld => {
            format!(
                "{name} is new: the operator sends it the credential once it has been a Ready member for gossipSeconds"
            )
        }
        (true, Some(_)) => format!("{name} rejects the credential (HTTP {status})"),
    }
}

/// The reason why a request to a member produced no response.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum RequestFailure {
    /// The pod has no IP yet.
    NoAddress,
    /// The pod uses `hostNetwork`, so no request was sent.
    HostNetwork,
    /// The profile requires a credential or certificates, and the operator has none for the namespace.
    CredentialMissing,
    /// The connection was refused.
    Refused,
    /// The TLS handshake failed.
    Tls(HandshakeFailure),
    /// The pod was unreachable, or the connection broke.
    Unreachable,
    /// The request timed out.
    Timeout,
    /// The body is longer than [`MAX_BODY`].
    TooLarge,
}

impl fmt::Display for RequestFailure {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::Tls(failure) => return failure.fmt(formatter),
            Self::NoAddress => "has no IP",
            Self::HostNetwork => "uses hostNetwork, so the operator sends it no requests",
            Self::CredentialMissing => "is not queried, because the operator's credential is missing",
            Self::Refused => "refuses connections",
            Self::Unreachable => "cannot be reached",
            Self::Timeout => "does not respond in time",
            Self::TooLarge => "returns a response that is too large",
        })
    }
}

/// A failure to build the HTTP client.
#[derive(Debug, thiserror::Error)]
#[error("failed to build the HTTP client for members")]
pub struct MembersError(#[source] reqwest::Error);

impl Client {
    pub(crate) fn new() -> Result<Self, MembersError> {
        use_ring();
        // This client only speaks plain HTTP, so it loads no CA certificates. The image may not have any.
        let client = builder().tls_certs_only([]);
        client.build().map(Self).map_err(MembersError)
    }

    /// Sends a request to a pod, with the credential that the profile requires.
    pub(crate) async fn send(
        &self,
        context: &RequestContext<'_>,
        pod: &Pod,
        request: &Rendered,
        timeout: Duration,
    ) -> Result<Response, RequestFailure> {
        let credential = credential(context)?.filter(|_| !pod.is_credential_withheld);
        let to = address(pod, context.profile.port)?;
        let (client, origin) = match &context.profile.server_name {
            Some(name) => tls_client(context, pod, name, to)?,
            None => (self.0.clone(), format!("http://{to}")),
        };
        let url = format!("{origin}{}", request.path_and_query);
        let mut builder = client.request(method(request.method), url).timeout(timeout);
        if let Some((name, value)) = credential {
            builder = builder.header(name, value);
        }
        if let Some(body) = &request.body {
            builder = builder.header(CONTENT_TYPE, "application/json").body(body.clone());
        }
        let response = builder.send().await.map_err(|error| classify_error(&error))?;
        let status = response.status().as_u16();
        let body = read_body(response).await?;
        let json = serde_json::from_slice(&body).ok().and_then(|json| from_json(&json));
        Ok(Response { status, json })
    }
}

fn builder() -> ClientBuilder {
    reqwest::Client::builder()
        .http1_only()
        .redirect(redirect::Policy::none())
        .retry(retry::never())
        .no_proxy()
        .no_gzip()
        // A pooled connection could lead to a process that has since exited.
        .pool_max_idle_per_host(0)
        .connect_timeout(CONNECT_TIMEOUT)
}

/// Returns the pod's socket address. Fails if the pod has no IP or uses `hostNetwork`.
fn address(pod: &Pod, port: u16) -> Result<SocketAddr, RequestFailure> {
    if pod.host_network {
        return Err(RequestFailure::HostNetwork);
    }
    pod.ip
        .map(|ip| SocketAddr::new(ip, port))
        .ok_or(RequestFailure::NoAddress)
}

/// Returns the credential header to send, if any. Fails if a required credential is missing.
fn credential(context: &RequestContext<'_>) -> Result<Option<(HeaderName, HeaderValue)>, RequestFailure> {
    let Some(rule) = &context.profile.spec.member.credential else {
        return Ok(None);
    };
    let Some(credential) = &context.cluster.credential else {
        let is_optional = rule.optional.unwrap_or(false);
        return if is_optional {
            Ok(None)
        } else {
            Err(RequestFailure::CredentialMissing)
        };
    };
    let name = HeaderName::from_bytes(rule.header.as_bytes());
    let name = name.map_err(|_| RequestFailure::CredentialMissing)?;
    Ok(Some((name, credential.value())))
}

/// Returns a TLS client and the URL origin for a pod. The client resolves the server name to the pod's IP, without a
/// DNS lookup.
fn tls_client(
    context: &RequestContext<'_>,
    pod: &Pod,
    name: &Template,
    to: SocketAddr,
) -> Result<(reqwest::Client, String), RequestFailure> {
    let tls = context.cluster.tls.as_ref().ok_or(RequestFailure::CredentialMissing)?;
    let name = render_for_pod(name, context.cluster, pod.ordinal);
    if !is_server_name(&name) {
        return Err(RequestFailure::Tls(HandshakeFailure::InvalidServerName));
    }
    let client = builder().tls_backend_preconfigured(tls.config()).resolve(&name, to);
    let client = client.build().map_err(|error| classify_error(&error))?;
    Ok((client, format!("https://{name}:{}", to.port())))
}

async fn read_body(mut response: reqwest::Response) -> Result<Vec<u8>, RequestFailure> {
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await.map_err(|error| classify_error(&error))? {
        if body.len() + chunk.len() > MAX_BODY {
            return Err(RequestFailure::TooLarge);
        }
        body.extend_from_slice(&chunk);
    }
    Ok(body)
}

fn classify_error(error: &reqwest::Error) -> RequestFailure {
    let is = |kind| {
        let mut errors = causes(error).filter_map(|cause| cause.downcast_ref::<io::Error>());
        error.is_connect() && errors.any(|error| error.kind() == kind)
    };
    if error.is_timeout() {
        RequestFailure::Timeout
    } else if let Some(error) = causes(error).find_map(|cause| cause.downcast_ref::<rustls::Error>()) {
        RequestFailure::Tls(error.into())
    } else if is(io::ErrorKind::ConnectionRefused) {
        RequestFailure::Refused
    } else if is(io::ErrorKind::UnexpectedEof) {
        // The server accepted the connection and closed it during the TLS handshake.
        RequestFailure::Tls(HandshakeFailure::NoTls)
    } else {
        RequestFailure::Unreachable
    }
}

/// Returns an error and its chain of causes, including an error wrapped in an [`io::Error`], which `source()` skips.
fn causes(error: &reqwest::Error) -> impl Iterator<Item = &(dyn Error + 'static)> {
    iter::successors(Some(error as &(dyn Error + 'static)), |&error| {
        let inner = error.downcast_ref::<io::Error>().and_then(io::Error::get_ref);
        inner
            .map(|inner| inner as &(dyn Error + 'static))
            .or_else(|| error.source())
    })
}

fn method(method: HttpMethod) -> Method {
    match method {
        HttpMethod::Get => Method::GET,
        HttpMethod::Post => Method::POST,
        HttpMethod::Put => Method::PUT,
        HttpMethod::Delete => Method::DELETE,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_request_failure_has_its_own_message() {
        let handshakes = [
            HandshakeFailure::InvalidServerName,
            HandshakeFailure::UntrustedCa,
            HandshakeFailure::NameMismatch,
            HandshakeFailure::Expired,
            HandshakeFailure::NotYetValid,
            HandshakeFailure::InvalidCertificate,
            HandshakeFailure::ClientRejected,
            HandshakeFailure::NoTls,
        ];
        let others = [
            RequestFailure::NoAddress,
            RequestFailure::HostNetwork,
            RequestFailure::CredentialMissing,
            RequestFailure::Refused,
            RequestFailure::Unreachable,
            RequestFailure::Timeout,
            RequestFailure::TooLarge,
        ];

        let failures = others.into_iter().chain(handshakes.map(RequestFailure::Tls));
        let messages: Vec<String> = failures
            .map(|failure| format!("{failure:?}: broker-0 {failure}"))
            .collect();

        insta::assert_snapshot!(messages.join("\n"));
    }
}
