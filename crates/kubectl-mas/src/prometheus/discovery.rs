//! Finds Prometheus among the cluster's Services: by their names, labels and ports, and then with a query.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result, bail};
use autoscaler_promql::SourceConfig;
use kube::ResourceExt;
use kube::core::DynamicObject;
use serde_json::Value;

use super::Server;
use super::service::{ProxyForbidden, Service};
use crate::cluster::{Cluster, Kind};

const SERVICE: Kind = ("", "v1", "Service");
const ENDPOINT_SLICE: Kind = ("discovery.k8s.io", "v1", "EndpointSlice");

/// The servers that are recognized: a word in the Service's name or app label, the server's port, and its API's path.
const SERVERS: [(&str, u16, &str); 8] = [
    ("prometheus", 9090, ""),
    ("thanos-query", 9090, ""),
    ("thanos-query", 10902, ""),
    ("vmsingle", 8428, ""),
    ("vmsingle", 8429, ""),
    ("victoria", 8428, ""),
    ("vmselect", 8481, "/select/0/prometheus"),
    ("victoria", 8481, "/select/0/prometheus"),
];

const ADVICE: &str = "pass --prometheus NAMESPACE/SERVICE:PORT, or a URL";

/// Connects to the only Prometheus in the cluster. Fails with advice if there is none, or if there are several.
pub(super) async fn discover(cluster: &Cluster, config: &SourceConfig) -> Result<Server> {
    let services = cluster.pages(SERVICE, true, None, candidate).await;
    let services = services.with_context(|| format!("failed to look for Prometheus; {ADVICE}"))?;
    let mut by_pods = BTreeMap::<String, Vec<Service>>::new();
    for (service, selector) in services.into_iter().flatten().flatten() {
        let pods = pods(cluster, &service).await.unwrap_or(selector);
        by_pods
            .entry(format!("{}/{pods}", service.namespace))
            .or_default()
            .push(service);
    }
    let (mut found, mut failures) = (Vec::new(), Vec::new());
    for services in by_pods.into_values() {
        match open(cluster, config, &services).await {
            Err(error) if !error.is::<ProxyForbidden>() => failures.push(format!("; {error}")),
            server => found.push((format!("--prometheus {}", services[0]), server)),
        }
    }
    match found.len() {
        0 => bail!(
            "found no Prometheus among the cluster's Services: {ADVICE}{}",
            failures.concat()
        ),
        1 => found.remove(0).1,
        _ => {
            let flags: BTreeSet<_> = found.into_iter().map(|(flag, _)| flag).collect();
            bail!(
                "the cluster has several Prometheus servers, so pass one of: {}",
                Vec::from_iter(flags).join(", ")
            )
        }
    }
}

/// Opens the first of several Services with the same pods that works. RBAC may allow only one of them.
async fn open(cluster: &Cluster, config: &SourceConfig, services: &[Service]) -> Result<Server> {
    let mut errors = Vec::new();
    for service in services {
        match service.open(config.clone(), cluster).await {
            Ok(archive) => {
                return Ok(Server {
                    archive,
                    address: service.to_string(),
                    is_discovered: true,
                    services: services.to_vec(),
                });
            }
            Err(error) => errors.push(error),
        }
    }
    Err(errors.remove(0))
}

/// Returns the port of a Service that looks like a Prometheus, and a text that identifies the Service's pod selector.
fn candidate(service: &DynamicObject) -> Option<(Service, String)> {
    let (name, spec) = (service.name_any(), &service.data["spec"]);
    let apps = ["app.kubernetes.io/name", "app"].map(|label| service.labels().get(label));
    let is_named = |word: &str| {
        apps.into_iter()
            .flatten()
            .chain([&name])
            .any(|text| text.contains(word))
    };
    let ports = spec["ports"].as_array().filter(|_| spec["type"] != "ExternalName")?;
    let known = SERVERS
        .into_iter()
        .filter(|(word, ..)| is_named(word))
        .find_map(|(_, number, path)| {
            let port = ports
                .iter()
                .find(|port| port["port"] == number || port["targetPort"] == number)?;
            Some((port, path))
        });
    // Some charts serve Prometheus on port 80, and refer to the pod's port by its name.
    let is_server = name.trim_end_matches("-server").ends_with("prometheus");
    let (port, path) = known.or_else(|| Some((ports.iter().find(|port| is_server && port["port"] == 80)?, "")))?;
    let selector = spec.get("selector").map_or_else(|| name.clone(), Value::to_string);
    let (namespace, port, path) = (service.namespace()?, port["port"].to_string(), path.to_owned());
    Some((
        Service {
            namespace,
            name,
            port,
            path,
        },
        selector,
    ))
}

/// Returns a text that identifies the addresses behind a Service, or `None` if they are unknown.
async fn pods(cluster: &Cluster, service: &Service) -> Option<String> {
    let addresses = |slice: &DynamicObject| {
        let is_own = slice.namespace().as_ref() == Some(&service.namespace);
        let endpoints = slice.data["endpoints"]
            .as_array()
            .filter(|_| is_own)
            .into_iter()
            .flatten();
        // Prefer the pod's name, because a dual-stack pod has two addresses.
        let name = |endpoint: &Value| {
            endpoint
                .pointer("/targetRef/name")
                .unwrap_or(&endpoint["addresses"])
                .to_string()
        };
        endpoints.map(name).collect::<Vec<_>>()
    };
    let label = format!("kubernetes.io/service-name={}", service.name);
    let slices = cluster
        .pages(ENDPOINT_SLICE, true, Some(&label), addresses)
        .await
        .ok()??;
    let pods: BTreeSet<String> = slices.into_iter().flatten().collect();
    (!pods.is_empty()).then(|| pods.into_iter().collect())
}

#[cfg(test)]
mod tests {
    use rstest::rstest;
    use serde_json::json;

    use super::*;

    #[rstest]
    #[case("kps-kube-prometheus-stack-prometheus", 9090, json!(9090), Some(":9090"))]
    #[case("prometheus-operated", 9090, json!("web"), Some(":9090"))]
    #[case("prometheus-server", 80, json!(9090), Some(":80"))]
    #[case("prometheus-server", 80, json!("http"), Some(":80"))]
    #[case("vmselect-main", 8481, json!(8481), Some(":8481/select/0/prometheus"))]
    #[case("kube-prometheus-stack-grafana", 80, json!(3000), None)]
    #[case("prometheus-node-exporter", 9100, json!(9100), None)]
    #[case("shop", 9090, json!(9090), None)]
    fn service_is_a_candidate_only_with_the_name_and_the_port_of_a_known_server(
        #[case] name: &str,
        #[case] port: u16,
        #[case] target: Value,
        #[case] expected: Option<&str>,
    ) {
        let spec = json!({"ports": [{"port": port, "targetPort": target}]});
        let service = json!({"metadata": {"namespace": "monitoring", "name": name}, "spec": spec});
        let found = candidate(&serde_json::from_value(service).unwrap()).map(|(service, _)| service.to_string());
        assert_eq!(found, expected.map(|rest| format!("monitoring/{name}{rest}")));
    }
}
