//! The control plane of the experiment, with one target and one `HorizontalPodAutoscaler` per case.
//!
//! The targets are custom resources, so they have a real scale subresource and only the test writes their status.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Mutex, PoisonError};

use autoscaler_testkit::metrics_api::{Answer, Measured, MetricRequest, MetricsApi};
use autoscaler_testkit::plane::{ControlPlane, PlaneOptions};
use autoscaler_testkit::wait::{DEADLINE, eventually};
use futures::stream::{self, StreamExt};
use k8s_openapi::api::autoscaling::v2::HorizontalPodAutoscaler;
use k8s_openapi::api::core::v1::{Pod, ServiceAccount};
use kube::api::{Api, Patch, PatchParams, PostParams};
use kube::core::{ApiResource, DynamicObject, GroupVersionKind};
use reqwest::StatusCode;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use crate::suites::side_by_side::case::{Case, DOWNSCALE_STABILIZATION, Kind};
use crate::suites::side_by_side::pods::PodLoad;
use crate::suites::side_by_side::series::Sample;

const GROUP: &str = "side-by-side.example.com";

/// An audit policy that logs only the HPA's reads of a scale subresource, with the response.
const AUDIT_POLICY: &str = r#"{"apiVersion": "audit.k8s.io/v1", "kind": "Policy", "omitStages": ["RequestReceived"], "rules": [
{"level": "RequestResponse", "verbs": ["get"], "users": ["system:serviceaccount:kube-system:horizontal-pod-autoscaler"],
"resources": [{"group": "side-by-side.example.com", "resources": ["workloads/scale"]}]}, {"level": "None"}]}"#;

const WORKLOADS: &str = "
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: workloads.side-by-side.example.com}
spec:
  group: side-by-side.example.com
  scope: Namespaced
  names: {kind: Workload, plural: workloads, singular: workload}
  versions:
  - name: v1
    served: true
    storage: true
    schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
    subresources:
      status: {}
      scale: {specReplicasPath: .spec.replicas, statusReplicasPath: .status.replicas, labelSelectorPath: .status.selector}
";

/// The number of cases that are created concurrently.
const CONCURRENCY: usize = 16;

/// The control plane and the metrics API that serve the cases.
pub(crate) struct HpaCluster {
    pub(crate) plane: ControlPlane,
    pub(crate) namespace: String,
    pub(crate) metrics: MetricsApi,
}

impl HpaCluster {
    /// Starts a control plane whose HPA controller reconciles every second and logs its decisions, and creates the
    /// cases.
    pub(crate) async fn start(cases: &[Case]) -> Self {
        let plane = ControlPlane::start(options()).await.unwrap();
        plane.apply(WORKLOADS).await.unwrap();
        let namespace = plane.namespace("twins").await.unwrap();
        let metrics = MetricsApi::start(&plane, source(cases)).await.unwrap();
        let cluster = Self {
            plane,
            namespace,
            metrics,
        };
        cluster.wait_until_pods_may_be_made().await;
        let build = cases.iter().map(|case| cluster.build(case));
        stream::iter(build).buffer_unordered(CONCURRENCY).collect::<()>().await;
        cluster
    }

    /// Counts the HPA's evaluations so far, except those that did not read the first metric.
    pub(crate) fn evaluations(&self) -> usize {
        self.metrics.count(|served| served.asked.metric.ends_with("-metric-0"))
    }

    async fn wait_until_pods_may_be_made(&self) {
        let accounts: Api<ServiceAccount> = self.api();
        eventually("a default service account", DEADLINE, || accounts.get("default")).await;
    }

    /// Returns an API for the experiment's namespace, with a new client.
    pub(crate) fn api<K>(&self) -> Api<K>
    where
        K: kube::Resource<Scope = k8s_openapi::NamespaceResourceScope>,
        K::DynamicType: Default,
    {
        Api::namespaced(self.plane.client_as_admin(), &self.namespace)
    }

    /// Returns the API of the targets.
    pub(crate) fn workloads(&self) -> Api<DynamicObject> {
        let resource = ApiResource::from_gvk(&GroupVersionKind::gvk(GROUP, "v1", "Workload"));
        Api::namespaced_with(self.plane.client_as_admin(), &self.namespace, &resource)
    }

    /// Creates the objects of one case. The HPA comes last, because it starts to act at once.
    async fn build(&self, case: &Case) {
        let workloads = self.workloads();
        let workload = json!({
            "apiVersion": format!("{GROUP}/v1"), "kind": "Workload", "metadata": {"name": case.name},
            "spec": {"replicas": case.start},
        });
        workloads
            .create(&PostParams::default(), &parse(workload))
            .await
            .unwrap();
        let status = json!({"status": {"replicas": case.start, "selector": format!("case={}", case.name)}});
        patch_status(&workloads, &case.name, status).await;
        let pods: Api<Pod> = self.api();
        for index in 0..case.max {
            let name = pod_name(&case.name, index);
            match case.kind {
                Kind::AverageValue => {}
                Kind::Value => {
                    create_pod(&pods, case, &name).await;
                    set_ready(&pods, &name, index < case.start).await;
                }
                Kind::Pods => {
                    create_pod(&pods, case, &name).await;
                    let phase = case.first_state(index).phase();
                    patch_status(&pods, &name, json!({"status": {"phase": phase}})).await;
                }
            }
        }
        let autoscalers: Api<HorizontalPodAutoscaler> = self.api();
        let target = json!({"apiVersion": format!("{GROUP}/v1"), "kind": "Workload", "name": case.name});
        let autoscaler = json!({"metadata": {"name": case.name}, "spec": case.hpa(&target)});
        autoscalers
            .create(&PostParams::default(), &parse(autoscaler))
            .await
            .unwrap();
    }
}

fn options() -> PlaneOptions {
    let policy = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join("side-by-side-audit-policy.json");
    std::fs::write(&policy, AUDIT_POLICY).unwrap();
    PlaneOptions::default()
        .with_api_server_arg(format!("--audit-policy-file={}", policy.display()))
        .with_controller_manager_arg("--horizontal-pod-autoscaler-sync-period=1s")
        .with_controller_manager_arg(format!(
            "--horizontal-pod-autoscaler-downscale-stabilization={DOWNSCALE_STABILIZATION}s"
        ))
        .with_controller_manager_arg("--concurrent-horizontal-pod-autoscaler-syncs=20")
        // The pod garbage collector deletes unscheduled terminating pods again, by name only
        // (`gcUnscheduledTerminating` in `pkg/controller/podgc`), so it sometimes deletes the next pod of that name.
        .with_controller_manager_arg("--controllers=*,-pod-garbage-collector-controller")
        // The HPA logs its proposals and decisions with timestamps at level 4. `record` reads them.
        .with_controller_manager_arg("--v=4")
        .with_controller_manager_arg("--logging-format=json")
}

/// Returns a handler that serves the n-th sample of a series for the n-th request for its metric.
fn source(cases: &[Case]) -> impl Fn(&MetricRequest) -> Answer + Send + Sync + 'static {
    let series = cases.iter().flat_map(|case| {
        let metrics = 0..case.metrics.len();
        metrics.map(|index| (case.metric(index), (case.clone(), index)))
    });
    let series: BTreeMap<String, (Case, usize)> = series.collect();
    let counts = Mutex::new(BTreeMap::<String, usize>::new());
    move |request| {
        let Some((case, index)) = series.get(&request.metric) else {
            return Answer::Failure(StatusCode::NOT_FOUND);
        };
        let mut counts = counts.lock().unwrap_or_else(PoisonError::into_inner);
        let count = counts.entry(request.metric.clone()).or_default();
        let samples = &case.metrics[*index];
        let sample = samples[(*count).min(samples.len() - 1)];
        let loads = case.loads(*count);
        *count += 1;
        match case.kind {
            Kind::Pods => answer(sample, |_| Answer::Values(measured(case, loads))),
            Kind::Value | Kind::AverageValue => answer(sample, |load| Answer::value(quantity(load))),
        }
    }
}

fn answer(sample: Sample, values: impl FnOnce(i64) -> Answer) -> Answer {
    match sample.number() {
        Some(load) => values(load),
        None if sample == Sample::Empty => Answer::Values(Vec::new()),
        None => Answer::Failure(StatusCode::INTERNAL_SERVER_ERROR),
    }
}

fn measured(case: &Case, loads: &[PodLoad]) -> Vec<Measured> {
    let measured = loads.iter().map(|load| Measured {
        name: pod_name(&case.name, load.pod),
        quantity: quantity(load.load),
    });
    measured.collect()
}

fn quantity(load: i64) -> String {
    format!("{}m", Case::quantity(load))
}

/// Creates a pod that never runs, so the test controls its status. In a `Pods` case, a finalizer keeps it visible while
/// it terminates.
pub(crate) async fn create_pod(pods: &Api<Pod>, case: &Case, name: &str) {
    let finalizers = match case.kind {
        Kind::Pods => json!([format!("{GROUP}/held")]),
        Kind::Value | Kind::AverageValue => json!([]),
    };
    let pod = json!({
        "metadata": {"name": name, "labels": {"case": case.name}, "finalizers": finalizers},
        "spec": {"containers": [{"name": "main", "image": "none"}]},
    });
    pods.create(&PostParams::default(), &parse(pod)).await.unwrap();
}

pub(crate) fn pod_name(case: &str, index: u32) -> String {
    format!("{case}-{index}")
}

pub(crate) async fn set_ready(pods: &Api<Pod>, name: &str, ready: bool) {
    let ready = if ready { "True" } else { "False" };
    let status = json!({"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": ready}]}});
    patch_status(pods, name, status).await;
}

pub(crate) async fn patch_status<K>(api: &Api<K>, name: &str, status: Value)
where
    K: Clone + DeserializeOwned + std::fmt::Debug,
{
    api.patch_status(name, &PatchParams::default(), &Patch::Merge(status))
        .await
        .unwrap();
}

fn parse<K: DeserializeOwned>(object: Value) -> K {
    serde_json::from_value(object).expect("the test's JSON is valid")
}
