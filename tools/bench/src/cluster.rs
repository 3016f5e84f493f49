//! The environment for every contender: a control plane without controllers, Deployments without pods, and their load.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use autoscaler_testkit::exporter::{Exporter, Shape};
use autoscaler_testkit::http::{answer, pooled_client};
use autoscaler_testkit::plane::{ControlPlane, PlaneOptions};
use autoscaler_testkit::prometheus::{Prometheus, PrometheusOptions};
use autoscaler_testkit::wait::eventually;
use futures::{StreamExt, TryStreamExt, stream};
use http::Method;
use serde_json::{Value, json};

use crate::contender::Contender;

/// The target load per replica.
pub(crate) const PER_REPLICA: u32 = 100;

const PER_NAMESPACE: u32 = 100;
const SCRAPE_INTERVAL: Duration = Duration::from_secs(5);

/// The name of the operator's namespace and service account. The other contenders use them too.
pub(crate) const OPERATOR: &str = "metric-autoscaler";

/// One Deployment that the benchmark scales.
#[derive(Debug)]
pub(crate) struct Service {
    pub(crate) namespace: String,
    pub(crate) name: String,
}

impl Service {
    pub(crate) fn series(namespace: &str, name: &str) -> String {
        format!(r#"load{{namespace="{namespace}",service="{name}"}}"#)
    }

    fn deployments(&self) -> String {
        format!("/apis/apps/v1/namespaces/{}/deployments", self.namespace)
    }

    pub(crate) fn path(&self, subresource: &str) -> String {
        format!("{}/{}/{subresource}", self.deployments(), self.name)
    }
}

#[derive(Debug)]
pub(crate) struct Cluster {
    pub(crate) plane: ControlPlane,
    pub(crate) prometheus: Prometheus,
    pub(crate) exporter: Arc<Exporter>,
    pub(crate) services: Vec<Service>,
    /// The contender's service account token.
    pub(crate) token: String,
    pub(crate) contender: Contender,
}

impl Cluster {
    /// Starts a cluster with `size` services, each with one replica and the load for one replica.
    pub(crate) async fn start(contender: Contender, size: u32) -> Result<Self> {
        let policy = Path::new(env!("CARGO_MANIFEST_DIR")).join("audit-policy.yaml");
        let options = PlaneOptions::default()
            .with_api_server_arg(format!("--audit-policy-file={}", policy.display()))
            // The API server requires an advertise address although it publishes none, and cannot detect one on a
            // loopback-only network.
            .with_api_server_arg("--advertise-address=192.0.2.1")
            .with_controller_manager_arg("--controllers=clusterrole-aggregation");
        let plane = Box::pin(ControlPlane::start(options)).await?;
        let token = install(&plane, contender).await?;
        plane.controller_manager.kill();
        let service = |number| Service {
            namespace: format!("team-{}", number / PER_NAMESPACE),
            name: format!("service-{number}"),
        };
        let cluster = Self {
            prometheus: Prometheus::start(PrometheusOptions::default().with_scrape_interval(SCRAPE_INTERVAL)).await?,
            exporter: Arc::default(),
            services: (0..size).map(service).collect(),
            plane,
            token,
            contender,
        };
        cluster.create_deployments().await?;
        if contender.queries_prometheus() {
            cluster.prometheus.add_target("load", cluster.exporter.address(), &[])?;
        }
        cluster.step_to(1).await;
        fs::create_dir_all(cluster.file(""))?;
        cluster.plane.write_kubeconfig(&cluster.kubeconfig(), &cluster.token)?;
        Ok(cluster)
    }

    pub(crate) fn file(&self, name: &str) -> PathBuf {
        self.plane.directory().join("contender").join(name)
    }

    pub(crate) fn kubeconfig(&self) -> PathBuf {
        self.file("kubeconfig")
    }

    async fn create_deployments(&self) -> Result<()> {
        let first_of_each = self.services.iter().step_by(PER_NAMESPACE as usize);
        let namespace = |service: &Service| json!({"metadata": {"name": service.namespace}});
        let namespaces = first_of_each.map(|service| ("/api/v1/namespaces".to_owned(), namespace(service)));
        self.send(Method::POST, namespaces).await?;
        let deployment = |service: &Service| {
            let (labels, containers) = (json!({"app": service.name}), json!([{"name": "main", "image": "none"}]));
            let template = json!({"metadata": {"labels": labels}, "spec": {"containers": containers}});
            let spec = json!({"replicas": 1, "selector": {"matchLabels": labels}, "template": template});
            (
                service.deployments(),
                json!({"metadata": {"name": service.name}, "spec": spec}),
            )
        };
        self.send(Method::POST, self.services.iter().map(deployment)).await?;
        // No Deployment controller runs, so write a status that shows all replicas as Ready at any replica count.
        let status = json!({"status": {"observedGeneration": 1_000, "replicas": 10, "readyReplicas": 10, "updatedReplicas": 10}});
        let statuses = self
            .services
            .iter()
            .map(|service| (service.path("status"), status.clone()));
        self.send(Method::PATCH, statuses).await
    }

    pub(crate) async fn create_autoscalers(&self) -> Result<()> {
        let url = self.prometheus.url();
        let autoscalers = self
            .services
            .iter()
            .map(|service| self.contender.autoscaler(service, &url));
        self.send(Method::POST, autoscalers).await
    }

    async fn send(&self, method: Method, objects: impl Iterator<Item = (String, Value)>) -> Result<()> {
        let client = self.plane.client_as_admin();
        let kind = if method == Method::PATCH {
            "application/merge-patch+json"
        } else {
            "application/json"
        };
        let send = async |(path, object): (String, Value)| {
            let request = http::Request::builder()
                .method(&method)
                .uri(path)
                .header("content-type", kind);
            client
                .request_text(request.body(object.to_string().into_bytes())?)
                .await?;
            Ok(())
        };
        stream::iter(objects).map(send).buffer_unordered(16).try_collect().await
    }

    pub(crate) fn set_load(&self, shape: &Shape) {
        for Service { namespace, name } in &self.services {
            self.exporter
                .set_shape(&Service::series(namespace, name), shape.clone());
        }
    }

    /// Sets each service's load to what `replicas` replicas carry. Returns once the contender can read the new load.
    pub(crate) async fn step_to(&self, replicas: u32) {
        let load = f64::from(replicas * PER_REPLICA);
        self.set_load(&Shape::Constant(load));
        if let Some(Service { namespace, name }) = self.services.first().filter(|_| self.contender.queries_prometheus())
        {
            let query = format!("{} == {load}", Service::series(namespace, name));
            self.prometheus.wait_for(&query, |_| true).await;
        }
    }

    /// Returns the number of instant queries that Prometheus has served.
    pub(crate) async fn queries(&self) -> Result<f64> {
        let request = pooled_client().get(format!("{}/metrics", self.prometheus.url()));
        let text = answer(request).await.map_err(anyhow::Error::msg)?;
        let series = r#"prometheus_http_requests_total{code="200",handler="/api/v1/query"} "#;
        let (_, rest) = text
            .split_once(series)
            .context("Prometheus exposes no counter of its queries")?;
        Ok(rest.lines().next().unwrap_or_default().parse()?)
    }
}

/// Installs the CRD and RBAC from `config/`, plus cluster-admin for the HPA and KEDA. Returns the contender's token.
async fn install(plane: &ControlPlane, contender: Contender) -> Result<String> {
    plane.run(&["create", "namespace", OPERATOR]).await?;
    for part in ["config/crd", "config/rbac", "config/priority"] {
        plane.run(&["apply", "-k", part]).await?;
    }
    if !contender.is_this_operator() {
        let account = format!("--serviceaccount={OPERATOR}:{OPERATOR}");
        plane
            .run(&[
                "create",
                "clusterrolebinding",
                "contender",
                "--clusterrole=cluster-admin",
                &account,
            ])
            .await?;
    }
    let user = format!("--as=system:serviceaccount:{OPERATOR}:{OPERATOR}");
    for command in [
        &["get", "mas", "-A"][..],
        &["auth", "can-i", "list", "deployments", &user],
    ] {
        let attempt = async || plane.run(command).await.map_err(|error| error.to_string());
        eventually("the operator is installed", Duration::from_mins(1), attempt).await;
    }
    Ok(plane
        .service_account_token(OPERATOR, OPERATOR, Duration::from_hours(2))
        .await?)
}
