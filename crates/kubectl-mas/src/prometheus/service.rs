//! Reaches a Prometheus inside the cluster through the API server's service proxy.

use std::fmt;
use std::sync::Arc;

use anyhow::{Context, Result, anyhow, ensure};
use autoscaler_core::{Failure, FailureClass};
use autoscaler_promql::archive::Archive;
use autoscaler_promql::{SourceConfig, Transport, When};
use futures::future::BoxFuture;
use http::{HeaderMap, Request};
use http_body_util::{BodyExt, LengthLimitError, Limited};
use jiff::Timestamp;
use kube::Client;
use kube::client::Body;
use regex_lite::Regex;

use super::{MAX_RESPONSE_BYTES, to_error};
use crate::cluster::{Cluster, Forbidden};

/// One port of a Service, and the path under which it serves the Prometheus API.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Service {
    pub(super) namespace: String,
    /// The name. It has the prefix `https:` if the port needs TLS.
    pub(super) name: String,
    pub(super) port: String,
    pub(super) path: String,
}

/// The error for a user who may not use the service proxy.
#[derive(Debug, thiserror::Error)]
#[error(
    "you have no RBAC permission to reach {0} through the API server. An administrator can grant it with \
     \"kubectl create role prometheus-proxy -n {namespace} --verb=get --resource=services/proxy --resource-name={name}:{port}\" \
     and a RoleBinding. Or pass a URL with --prometheus, for example of a kubectl port-forward",
    namespace = .0.namespace, name = .0.name, port = .0.port
)]
pub(super) struct ProxyForbidden(Service);

impl Service {
    /// Parses `NAMESPACE/SERVICE:PORT[/PATH]`. Returns `None` for a text that is meant as a URL.
    pub(super) fn parse(text: &str) -> Result<Option<Self>> {
        if text.split_once('/').is_none_or(|(first, _)| first.contains([':', '.'])) {
            return Ok(None);
        }
        let pattern =
            Regex::new(r"^([-a-z0-9]+)/(?:(?:svc|service)/)?((?:https:)?[-a-z0-9]+):([-a-z0-9]+)((?:/[-\w:]+)*)/?$")?;
        let expected = "--prometheus needs a URL, or NAMESPACE/SERVICE:PORT such as monitoring/prometheus:9090";
        let (_, parts) = pattern.captures(text).context(expected)?.extract();
        let [namespace, name, port, path] = parts.map(str::to_owned);
        Ok(Some(Self {
            namespace,
            name,
            port,
            path,
        }))
    }

    /// Returns whether a pod in `namespace` reaches this Service under a host name, which may include a port.
    pub(super) fn has_host(&self, host: &str, namespace: &str) -> bool {
        let mut labels = host.split(':').next().unwrap_or_default().split('.');
        labels.next() == Some(self.name.trim_start_matches("https:"))
            && labels.next().unwrap_or(namespace) == self.namespace
            && labels.next().is_none_or(|label| label == "svc")
    }

    /// Creates a client, and checks that the Service answers a query.
    pub(super) async fn open(&self, mut config: SourceConfig, cluster: &Cluster) -> Result<Archive> {
        let names = config.headers.iter().map(|(name, _)| name);
        let mut names = names.chain(config.header_files.iter().map(|(name, _)| name));
        let has_tls_files = config.certificate_authority_file.is_some() || config.client_certificate.is_some();
        ensure!(
            config.bearer_token_file.is_none()
                && !has_tls_files
                && !names.any(|name| name.eq_ignore_ascii_case("authorization")),
            "the API server passes no token, Authorization header or certificate on to a Service: give --prometheus a \
             URL, for example of a kubectl port-forward"
        );
        let Self {
            namespace,
            name,
            port,
            path,
        } = self;
        let base = format!("/api/v1/namespaces/{namespace}/services/{name}:{port}/proxy{path}");
        // Only the path of this URL is used.
        config.url = format!("http://localhost{base}");
        let client = cluster.client().await?;
        let archive = Archive::through(config, Some(Arc::new(Proxy(client.clone()))))?;
        let Err(rejection) = archive.ask("1", "default", When::At(Timestamp::now())).await else {
            return Ok(archive);
        };
        // Repeat the request with kube, which can tell an error of the API server from one of the Service.
        let request = Request::get(format!("{base}/api/v1/query?query=1")).body(Vec::new())?;
        let cause = match cluster.send(client.request_text(request)).await {
            Err(error) if error.is::<Forbidden>() && error.to_string().contains("services/proxy") => {
                return Err(ProxyForbidden(self.clone()).into());
            }
            Err(error) if rejection.failure.class != FailureClass::Unauthorized => error,
            _ => to_error(rejection),
        };
        let cause: String = cause.to_string().chars().take(200).collect();
        Err(anyhow!("the Service {self} does not answer queries: {cause}"))
    }
}

impl fmt::Display for Service {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}/{}:{}{}", self.namespace, self.name, self.port, self.path)
    }
}

/// Sends only GET requests, so that the RBAC verb `get` is enough. It does not allow the admin API of Prometheus.
struct Proxy(Client);

impl fmt::Debug for Proxy {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("Proxy")
    }
}

impl Transport for Proxy {
    fn get(&self, path_and_query: String, headers: HeaderMap) -> BoxFuture<'_, Result<(u16, Vec<u8>), Failure>> {
        Box::pin(async move {
            let request = Request::get(path_and_query).body(Body::empty());
            let mut request = request.map_err(|_| Failure::of(FailureClass::BadQuery))?;
            *request.headers_mut() = headers;
            let response = self
                .0
                .send(request)
                .await
                .map_err(|_| Failure::of(FailureClass::Unreachable))?;
            let status = response.status().as_u16();
            match Limited::new(response.into_body(), MAX_RESPONSE_BYTES).collect().await {
                Ok(body) => Ok((status, body.to_bytes().into())),
                Err(error) if error.is::<LengthLimitError>() => Err(Failure::of(FailureClass::AnswerTooLarge)),
                Err(_) => Err(Failure::of(FailureClass::MalformedAnswer)),
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn service_is_distinguished_from_a_url() {
        for text in ["monitoring/prometheus:9090", "vm/https:select:web/select/0/prometheus"] {
            assert_eq!(Service::parse(text).unwrap().unwrap().to_string(), text);
        }
        for url in [
            "http://prometheus:9090/a",
            "localhost:9090/a",
            "example.com/a",
            "prometheus",
        ] {
            assert_eq!(Service::parse(url).unwrap(), None, "{url}");
        }
        for incomplete in ["monitoring/prometheus", "monitoring/prometheus:9090/../../secrets"] {
            assert!(Service::parse(incomplete).is_err(), "{incomplete}");
        }
    }

    #[test]
    fn service_has_its_host_names_in_the_cluster() {
        let service = Service::parse("monitoring/prometheus:9090").unwrap().unwrap();
        for (host, namespace, expected) in [
            ("prometheus.monitoring.svc.cluster.local:9090", "shop", true),
            ("prometheus.monitoring", "shop", true),
            ("prometheus:9090", "monitoring", true),
            ("prometheus:9090", "shop", false),
            ("prometheus.monitoring.example.com", "shop", false),
        ] {
            assert_eq!(service.has_host(host, namespace), expected, "{host}");
        }
    }
}
