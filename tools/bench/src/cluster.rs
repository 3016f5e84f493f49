//! The environment for every contender: a control plane, Deployments, and their load.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use autoscaler_testkit::exporter::{Exporter, Shape};
use autoscaler_testkit::fault_proxy::{Fault, FaultProxy};
use autoscaler_testkit::http::{answer, pooled_client};
use autoscaler_testkit::plane::{ControlPlane, PlaneOptions};
use autoscaler_testkit::prometheus::{Prometheus, PrometheusOptions};
use autoscaler_testkit::wait::eventually;
use futures::{StreamExt, TryStreamExt, stream};
use http::Method;
use serde_json::{Value, json};

use crate::contender::Contender;
use crate::pods::{self, PodNames};
use crate::run::{LATENCY, Run, Workload};

/// The target load per replica.
pub(crate) const PER_REPLICA: u32 = 100;

const PER_NAMESPACE: u32 = 100;

/// The scrape interval, and the evaluation interval of all contenders.
pub(crate) const INTERVAL: Duration = Duration::from_secs(15);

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

    pub(crate) fn query(&self) -> String {
        format!("sum({})", Self::series(&self.namespace, &self.name))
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
    /// The proxy that delays the queries of a remote run.
    remote: Option<FaultProxy>,
    pub(crate) exporter: Arc<Exporter>,
    pub(crate) services: Vec<Service>,
    /// The contender's service account token.
    pub(crate) token: String,
    pub(crate) run: Run,
    pub(crate) pod_names: Arc<PodNames>,
}

impl Cluster {
    /// Starts a cluster whose services have one replica and its load, or none of either if they are asleep.
    pub(crate) async fn start(run: Run) -> Result<Self> {
        let policy = Path::new(env!("CARGO_MANIFEST_DIR")).join("audit-policy.yaml");
        let options = PlaneOptions::default().with_api_server_arg(format!("--audit-policy-file={}", policy.display()));
        let has_pods = run.workload == Workload::Cpu;
        let options = if has_pods {
            let controllers = "--controllers=clusterrole-aggregation,deployment,replicaset,nodelifecycle";
            options.with_ready_pods().with_controller_manager_arg(controllers)
        } else {
            options.with_controller_manager_arg("--controllers=clusterrole-aggregation")
        };
        let plane = Box::pin(ControlPlane::start(options)).await?;
        let token = install(&plane, run.contender).await?;
        if !has_pods {
            plane.controller_manager.kill();
        }
        let per_namespace = if run.workload == Workload::Unready {
            run.size
        } else {
            PER_NAMESPACE
        };
        let service = |number| Service {
            namespace: format!("team-{}", number / per_namespace),
            name: format!("service-{number}"),
        };
        let services: Vec<Service> = (0..run.size).map(service).collect();
        let prometheus = Prometheus::start(prometheus_options(run, &services)).await?;
        let remote = (run.workload == Workload::Remote).then(|| FaultProxy::start(prometheus.address()));
        let cluster = Self {
            remote: remote.inspect(|proxy| proxy.inject(Fault::Slow(LATENCY))),
            prometheus,
            exporter: Arc::default(),
            pod_names: Arc::default(),
            services,
            plane,
            token,
            run,
        };
        let replicas = u32::from(run.workload != Workload::Asleep);
        cluster.set_load(&cluster.services, &Shape::Constant((replicas * PER_REPLICA).into()));
        if run.queries_prometheus() {
            cluster.prometheus.add_target("load", cluster.exporter.address(), &[])?;
        }
        cluster.create_deployments(replicas).await?;
        cluster.step_to(&cluster.services, replicas).await;
        if run.queries_prometheus() {
            // The time of the scrapes can be learned only from two samples (R37).
            let samples = r#"count_over_time(load{service="service-0"}[1m])"#;
            cluster.prometheus.wait_for(samples, |count| count >= 2.0).await;
        }
        fs::create_dir_all(cluster.file(""))?;
        cluster.plane.write_kubeconfig(&cluster.kubeconfig(), &cluster.token)?;
        Ok(cluster)
    }

    /// Returns the URL at which the contender queries Prometheus.
    pub(crate) fn source_url(&self) -> String {
        self.remote
            .as_ref()
            .map_or_else(|| self.prometheus.url(), FaultProxy::url)
    }

    pub(crate) fn file(&self, name: &str) -> PathBuf {
        self.plane.directory().join("contender").join(name)
    }

    pub(crate) fn kubeconfig(&self) -> PathBuf {
        self.file("kubeconfig")
    }

    async fn create_deployments(&self, replicas: u32) -> Result<()> {
        let namespaces: BTreeSet<&str> = self.services.iter().map(|service| &*service.namespace).collect();
        let named = |path: String, name: &str| (path, json!({"metadata": {"name": name}}));
        self.send(
            Method::POST,
            namespaces
                .iter()
                .map(|name| named("/api/v1/namespaces".to_owned(), name)),
        )
        .await?;
        let account = |namespace| named(format!("/api/v1/namespaces/{namespace}/serviceaccounts"), "default");
        self.send(Method::POST, namespaces.iter().map(account)).await?;
        let deployment = |service: &Service| {
            let (labels, containers) = (json!({"app": service.name}), pods::containers());
            let template = json!({"metadata": {"labels": labels}, "spec": {"containers": containers}});
            let spec = json!({"replicas": replicas, "selector": {"matchLabels": labels}, "template": template});
            (
                service.deployments(),
                json!({"metadata": {"name": service.name}, "spec": spec}),
            )
        };
        self.send(Method::POST, self.services.iter().map(deployment)).await?;
        let (pods, ready) = match self.run.workload {
            Workload::Cpu => return pods::wait_until_ready(self, 1).await,
            Workload::Ready | Workload::Remote | Workload::Forecast => (10, 10),
            Workload::Asleep => (0, 0),
            Workload::Unready => {
                pods::create_unschedulable(self).await?;
                (10, 0)
            }
        };
        // No Deployment controller runs, so write a status that is valid at any replica count.
        let status = json!({"status": {"observedGeneration": 1_000, "replicas": pods, "readyReplicas": ready, "updatedReplicas": pods}});
        let statuses = self
            .services
            .iter()
            .map(|service| (service.path("status"), status.clone()));
        self.send(Method::PATCH, statuses).await
    }

    pub(crate) async fn create_autoscalers(&self) -> Result<()> {
        let url = self.source_url();
        let autoscalers = self.services.iter().map(|service| self.run.autoscaler(service, &url));
        self.send(Method::POST, autoscalers).await
    }

    pub(crate) async fn send(&self, method: Method, objects: impl Iterator<Item = (String, Value)>) -> Result<()> {
        send(&self.plane, method, objects).await
    }

    pub(crate) fn set_load(&self, services: &[Service], shape: &Shape) {
        for Service { namespace, name } in services {
            self.exporter
                .set_shape(&Service::series(namespace, name), shape.clone());
        }
    }

    /// Sets the services' load to what `replicas` replicas carry. Returns once the contender can read the new load.
    pub(crate) async fn step_to(&self, services: &[Service], replicas: u32) {
        let load = f64::from(replicas * PER_REPLICA);
        self.set_load(services, &Shape::Constant(load));
        if let Some(last) = services.last().filter(|_| self.run.queries_prometheus()) {
            // Poll at a fixed, short period, because all times of a step count from this moment.
            let query = last.query();
            for _ in 0..6_000 {
                if self.prometheus.value(&query).await == Some(load) {
                    return;
                }
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
            panic!("Prometheus did not scrape the new load");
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

/// Returns the options of Prometheus. For forecasts, each service gets a constant history: around this time on three
/// earlier days, and earlier today. A forecast keeps the same amount of data, however dense the history is.
///
/// The forecast's margin is the median error of the last two hours (R33). Today's history adds enough errors of zero to
/// outnumber those of the load steps.
fn prometheus_options(run: Run, services: &[Service]) -> PrometheusOptions {
    let mut options = PrometheusOptions::default().with_scrape_interval(INTERVAL);
    for Service { namespace, name } in services.iter().filter(|_| run.workload == Workload::Forecast) {
        for day in 0..=3 {
            let series = format!(r#"load{{namespace="{namespace}",service="{name}",day="{day}"}}"#);
            let (ago, minutes) = (Duration::from_hours(24 * day), Duration::from_mins);
            // Today's series must have ended, because the query would otherwise add it to the scraped one.
            let until = if day == 0 {
                minutes(20)
            } else {
                ago.saturating_sub(minutes(40))
            };
            options =
                options.with_history_until(series, (ago + minutes(60), until), minutes(4), |_| PER_REPLICA.into());
        }
    }
    options
}

/// Installs the CRD and RBAC from `config/`, plus cluster-admin for the HPA and KEDA. Returns the contender's token.
pub(crate) async fn install(plane: &ControlPlane, contender: Contender) -> Result<String> {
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

/// Sends each object to its path, as the administrator.
pub(crate) async fn send(
    plane: &ControlPlane,
    method: Method,
    objects: impl Iterator<Item = (String, Value)>,
) -> Result<()> {
    let client = plane.client_as_admin();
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
