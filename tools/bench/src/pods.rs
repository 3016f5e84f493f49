//! The pods of those runs that have any, and their CPU usage.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use anyhow::{Result, bail};
use autoscaler_testkit::exporter::Exporter;
use autoscaler_testkit::metrics_api::{Answer, PodUsage};
use http::Method;
use serde_json::{Value, json};
use tokio::time::sleep;

use crate::cluster::{Cluster, PER_REPLICA, Service};

/// The names of the running pods, by namespace and then by service.
#[derive(Debug, Default)]
pub(crate) struct PodNames(Mutex<BTreeMap<String, BTreeMap<String, Vec<String>>>>);

impl PodNames {
    /// Returns the response of metrics-server. The pods of a service share its load, in millicores.
    pub(crate) fn usage(&self, exporter: &Exporter, namespace: &str, selector: &str) -> Answer {
        let names = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let services = names.get(namespace).into_iter().flatten();
        let selected = services.filter(|(service, _)| selector.strip_prefix("app=").is_none_or(|app| app == *service));
        let usage = selected.flat_map(|(service, pods)| {
            let load = exporter.value(&Service::series(namespace, service)).unwrap_or_default();
            let each = load / f64::from(u32::try_from(pods.len()).unwrap_or(u32::MAX));
            pods.iter().map(move |name| PodUsage {
                name: name.clone(),
                containers: vec![["main".to_owned(), format!("{:.0}m", each.floor()), "0".to_owned()]],
                age: Duration::ZERO,
            })
        });
        Answer::Usage(usage.collect())
    }
}

pub(crate) fn containers() -> Value {
    json!([{"name": "main", "image": "none", "resources": {"requests": {"cpu": format!("{PER_REPLICA}m")}}}])
}

/// Waits until each service has `replicas` running pods, and records their names.
pub(crate) async fn wait_until_ready(cluster: &Cluster, replicas: u32) -> Result<()> {
    let command = [
        "get",
        "pods",
        "-A",
        "--field-selector=status.phase=Running",
        "--no-headers",
    ];
    for _ in 0..120 {
        sleep(Duration::from_secs(3)).await;
        let table = cluster.plane.run(&command).await?;
        if table.lines().count() < (cluster.run.size * replicas) as usize {
            continue;
        }
        let mut names = cluster.pod_names.0.lock().unwrap_or_else(PoisonError::into_inner);
        names.clear();
        for mut columns in table.lines().map(str::split_whitespace) {
            let [namespace, pod] = [columns.next(), columns.next()].map(Option::unwrap_or_default);
            // A Deployment's pod is named SERVICE-HASH-SUFFIX.
            let service = pod.rsplitn(3, '-').last().unwrap_or_default();
            let services = names.entry(namespace.to_owned()).or_default();
            services.entry(service.to_owned()).or_default().push(pod.to_owned());
        }
        return Ok(());
    }
    bail!("not all Deployments have {replicas} running pods")
}

/// Creates one pod for each service, with the status that the scheduler writes if no node has room.
pub(crate) async fn create_unschedulable(cluster: &Cluster) -> Result<()> {
    let pods = |service: &Service| format!("/api/v1/namespaces/{}/pods", service.namespace);
    let pod = |service: &Service| {
        let name = &service.name;
        let owner = json!({"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": format!("{name}-a"), "uid": name});
        let metadata = json!({"name": name, "labels": {"app": name}, "ownerReferences": [owner]});
        (
            pods(service),
            json!({"metadata": metadata, "spec": {"containers": containers()}}),
        )
    };
    cluster.send(Method::POST, cluster.services.iter().map(pod)).await?;
    let conditions = json!([{"type": "PodScheduled", "status": "False", "reason": "Unschedulable"}]);
    let status = |service: &Service| {
        (
            format!("{}/{}/status", pods(service), service.name),
            json!({"status": {"conditions": conditions}}),
        )
    };
    cluster.send(Method::PATCH, cluster.services.iter().map(status)).await
}
