//! One HTTP request to one pod: no redirects, no proxies, no connection kept, a bounded body, a bounded time.
//!
//! It goes to the IP of a pod and nowhere else, over TLS if the profile says so, and carries the secret in a header that nothing
//! shows. What went wrong is told by its class and code: never a body, a URL or a secret.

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
use crate::expression::values::of_json;
use crate::request_context::{Rendered, RequestContext, of_a_pod};
use crate::template::Template;
use crate::tls::{HandshakeFailure, is_server_name, use_ring};

/// Longest answer in bytes.
pub(crate) const MAX_BODY: usize = 256 << 10;
/// A pod is on the same network.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);

/// Sends requests.
#[derive(Debug, Clone)]
pub(crate) struct Client(reqwest::Client);

/// An answer as far as expressions read it.
#[derive(Debug, Clone)]
pub(crate) struct Answer {
    pub(crate) status: u16,
    /// None if the body is no JSON, or too large.
    pub(crate) json: Option<Value>,
}

impl Answer {
    /// What an expression may read of it.
    pub(crate) fn variables(&self) -> impl Iterator<Item = (&'static str, Value)> {
        let status = ("status", Value::Int(i64::from(self.status)));
        iter::once(status).chain(self.json.clone().map(|json| ("json", json)))
    }
}

/// Whether an HTTP status says that all is well.
pub(crate) fn is_success(status: u16) -> bool {
    (200..300).contains(&status)
}

/// Returns whether an HTTP status means that the request lacked a valid credential.
pub(crate) fn is_denied(status: u16) -> bool {
    matches!(status, 401 | 403)
}

/// Describes a response of a pod whose HTTP status is an error.
pub(crate) fn describe_error(cluster: &Cluster, pod: &Pod, status: u16) -> String {
    let name = &pod.name;
    match (is_denied(status), &cluster.credential) {
        (false, _) => format!("{name} answers with HTTP {status}"),
        (true, None) => {
            format!("{name} requires a credential (HTTP {status}), and the operator has none for this namespace")
        }
        (true, Some(_)) if pod.is_credential_withheld => {
            format!(
                "{name} is new: the operator sends it the credential once it has been a Ready member for gossipSeconds"
            )
        }
        (true, Some(_)) => format!("{name} refuses the credential (HTTP {status})"),
    }
}

/// Why there is no answer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum NoAnswer {
    /// The pod has no IP yet.
    NoAddress,
    /// The pod is on the network of its node.
    HostNetwork,
    /// The profile wants a secret, or certificates, and the namespace has none.
    CredentialMissing,
    /// Nobody listens there.
    Refused,
    /// It and we do not agree on who is who.
    Tls(HandshakeFailure),
    /// Nobody could be reached, or the connection broke.
    Unreachable,
    /// It took too long.
    Timeout,
    /// The body is longer than [`MAX_BODY`].
    TooLarge,
}

impl fmt::Display for NoAnswer {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::Tls(failure) => return failure.fmt(formatter),
            Self::NoAddress => "has no IP",
            Self::HostNetwork => "is on the network of its node, so it is not asked",
            Self::CredentialMissing => "is not asked, for the credential is missing",
            Self::Refused => "refuses connections",
            Self::Unreachable => "cannot be reached",
            Self::Timeout => "does not answer in time",
            Self::TooLarge => "answers with too much",
        })
    }
}

/// Why no client could be made.
#[derive(Debug, thiserror::Error)]
#[error("failed to build the HTTP client for members")]
pub struct MembersError(#[source] reqwest::Error);

impl Client {
    pub(crate) fn new() -> Result<Self, MembersError> {
        use_ring();
        // Only http, so no authorities are needed, which an image may not have.
        let client = builder().tls_certs_only([]);
        client.build().map(Self).map_err(MembersError)
    }

    /// Sends a request to a pod, if it can be asked at all, with the secret that the profile wants.
    pub(crate) async fn send(
        &self,
        context: &RequestContext<'_>,
        pod: &Pod,
        request: &Rendered,
        timeout: Duration,
    ) -> Result<Answer, NoAnswer> {
        let credential = credential(context)?.filter(|_| !pod.is_credential_withheld);
        let to = address(pod, context.profile.port)?;
        let (client, origin) = match &context.profile.server_name {
            Some(name) => encrypted(context, pod, name, to)?,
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
        let response = builder.send().await.map_err(|error| no_answer(&error))?;
        let status = response.status().as_u16();
        let body = bounded(response).await?;
        let json = serde_json::from_slice(&body).ok().and_then(|json| of_json(&json));
        Ok(Answer { status, json })
    }
}

fn builder() -> ClientBuilder {
    reqwest::Client::builder()
        .http1_only()
        .redirect(redirect::Policy::none())
        .retry(retry::never())
        .no_proxy()
        .no_gzip()
        // A connection that was kept may lead to a process that is not there any more.
        .pool_max_idle_per_host(0)
        .connect_timeout(CONNECT_TIMEOUT)
}

/// Whether a pod can be asked at all; where, if so.
fn address(pod: &Pod, port: u16) -> Result<SocketAddr, NoAnswer> {
    if pod.host_network {
        return Err(NoAnswer::HostNetwork);
    }
    pod.ip.map(|ip| SocketAddr::new(ip, port)).ok_or(NoAnswer::NoAddress)
}

/// The secret for a cluster, in the header that the profile names.
fn credential(context: &RequestContext<'_>) -> Result<Option<(HeaderName, HeaderValue)>, NoAnswer> {
    let Some(rule) = &context.profile.spec.member.credential else {
        return Ok(None);
    };
    let Some(credential) = &context.cluster.credential else {
        let is_optional = rule.optional.unwrap_or(false);
        return if is_optional {
            Ok(None)
        } else {
            Err(NoAnswer::CredentialMissing)
        };
    };
    let name = HeaderName::from_bytes(rule.header.as_bytes());
    let name = name.map_err(|_| NoAnswer::CredentialMissing)?;
    Ok(Some((name, credential.value())))
}

/// A client for which the name that the certificate must be for is at the address of the pod, so that nobody looks it up.
fn encrypted(
    context: &RequestContext<'_>,
    pod: &Pod,
    name: &Template,
    to: SocketAddr,
) -> Result<(reqwest::Client, String), NoAnswer> {
    let tls = context.cluster.tls.as_ref().ok_or(NoAnswer::CredentialMissing)?;
    let name = of_a_pod(name, context.cluster, pod.ordinal);
    if !is_server_name(&name) {
        return Err(NoAnswer::Tls(HandshakeFailure::Nameless));
    }
    let client = builder().tls_backend_preconfigured(tls.config()).resolve(&name, to);
    let client = client.build().map_err(|error| no_answer(&error))?;
    Ok((client, format!("https://{name}:{}", to.port())))
}

async fn bounded(mut response: reqwest::Response) -> Result<Vec<u8>, NoAnswer> {
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await.map_err(|error| no_answer(&error))? {
        if body.len() + chunk.len() > MAX_BODY {
            return Err(NoAnswer::TooLarge);
        }
        body.extend_from_slice(&chunk);
    }
    Ok(body)
}

fn no_answer(error: &reqwest::Error) -> NoAnswer {
    let is = |kind| {
        let mut errors = causes(error).filter_map(|cause| cause.downcast_ref::<io::Error>());
        error.is_connect() && errors.any(|error| error.kind() == kind)
    };
    if error.is_timeout() {
        NoAnswer::Timeout
    } else if let Some(error) = causes(error).find_map(|cause| cause.downcast_ref::<rustls::Error>()) {
        NoAnswer::Tls(error.into())
    } else if is(io::ErrorKind::ConnectionRefused) {
        NoAnswer::Refused
    } else if is(io::ErrorKind::UnexpectedEof) {
        // It was reached, and hung up on a handshake.
        NoAnswer::Tls(HandshakeFailure::NoTls)
    } else {
        NoAnswer::Unreachable
    }
}

/// An error and all that are behind it: of one in an [`io::Error`] that is no source tells.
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
