//! A workload named `web` whose pods each report a number of running jobs.

use std::collections::BTreeMap;

use acceptance::docs::{marked, spec_of};
use autoscaler_testkit::wait::eventually;
use k8s_openapi::api::core::v1::Event;
use kube::ResourceExt;
use kube::api::{ListParams, Patch, PatchParams};
use serde_json::json;

use crate::test_env::{DEADLINE, TestEnv};

/// The metric that the guide's query reads.
pub(crate) const JOBS: &str = "worker_jobs_running";
const COST: &str = "controller.kubernetes.io/pod-deletion-cost";
pub(crate) const MARK: &str = "-1000000";

pub(crate) struct Workers {
    pub(crate) env: TestEnv,
    kind: &'static str,
    /// The names of the first pods, sorted. Tests refer to a pod by its index.
    pub(crate) pods: Vec<String>,
}

impl Workers {
    /// Creates a Deployment with one pod for each number of jobs, and lets the operator mark pods.
    pub(crate) async fn deployment(name: &str, jobs: &[u32]) -> Self {
        let env = TestEnv::new(name).await;
        env.create_workload("Deployment", "web", jobs.len().try_into().unwrap())
            .await;
        env.give_rights_to_pods().await;
        Self::from_workload(env, "Deployment", jobs).await
    }

    /// Waits for the pods of an existing workload, and exports their jobs.
    pub(crate) async fn from_workload(env: TestEnv, kind: &'static str, jobs: &[u32]) -> Self {
        env.wait_replicas(kind, "web", jobs.len().try_into().unwrap()).await;
        let pods = Vec::new();
        let mut workers = Self { env, kind, pods };
        workers.pods = workers.costs().await.into_keys().collect();
        workers.set_jobs(jobs).await;
        workers
    }

    /// Sets the jobs of the first pods, and waits until Prometheus has scraped them.
    pub(crate) async fn set_jobs(&self, jobs: &[u32]) {
        for (pod, jobs) in self.pods.iter().zip(jobs) {
            self.env
                .exporter
                .set(&format!("{JOBS}{{pod=\"{pod}\"}}"), (*jobs).into());
        }
        for (pod, jobs) in self.pods.iter().zip(jobs) {
            let query = format!("{JOBS}{{namespace=\"{}\",pod=\"{pod}\"}} == {jobs}", self.env.namespace);
            self.env.prometheus.wait_for(&query, |_| true).await;
        }
    }

    /// Creates an autoscaler with the guide's query, and a load of which each replica serves 100.
    pub(crate) async fn autoscale(&self, load: f64, max_wait: u32) {
        let env = &self.env;
        env.set_load(load).await;
        let mut spec = spec_of(&marked("busy-pods"), &env.namespace);
        spec["busyPods"]["maxWaitSeconds"] = json!(max_wait);
        spec["metrics"] = json!([{"prometheus": {"query": env.load()}, "target": {"averageValue": 100}}]);
        env.create(&env.beta(self.kind, "web", spec)).await;
    }

    /// Returns the deletion cost of each pod that is not terminating.
    pub(crate) async fn costs(&self) -> BTreeMap<String, Option<String>> {
        let pods = self.env.api("Pod").list(&ListParams::default()).await.unwrap();
        let active = pods.iter().filter(|pod| pod.metadata.deletion_timestamp.is_none());
        active
            .map(|pod| (pod.name_any(), pod.annotations().get(COST).cloned()))
            .collect()
    }

    /// Sets a pod's deletion cost, as another tool would.
    pub(crate) async fn set_cost(&self, pod: usize, cost: &str) {
        let patch = Patch::Merge(json!({"metadata": {"annotations": {COST: cost}}}));
        let (api, parameters) = (self.env.api("Pod"), PatchParams::default());
        api.patch(&self.pods[pod], &parameters, &patch).await.unwrap();
    }

    /// Waits until exactly these pods have a deletion cost.
    pub(crate) async fn wait_costs(&self, expected: &[(usize, &str)]) {
        let expected: Vec<_> = expected.iter().map(|(pod, cost)| (&self.pods[*pod], *cost)).collect();
        eventually(&format!("the costs are {expected:?}"), DEADLINE, || async {
            let costs = self.costs().await;
            let found = costs.iter().filter_map(|(pod, cost)| Some((pod, cost.as_deref()?)));
            found
                .eq(expected.iter().copied())
                .then_some(())
                .ok_or(format!("{costs:?}"))
        })
        .await;
    }

    /// Waits until exactly these of the first pods are left. Fails at once if one of them is removed.
    pub(crate) async fn wait_left(&self, expected: &[usize]) {
        eventually(&format!("the pods {expected:?} are left"), DEADLINE, || async {
            let costs = self.costs().await;
            let left: Vec<_> = (0..self.pods.len())
                .filter(|pod| costs.contains_key(&self.pods[*pod]))
                .collect();
            let summary = self.env.status("web").await.summary;
            assert!(expected.iter().all(|pod| left.contains(pod)), "{left:?}: {summary:?}");
            (left == expected).then_some(()).ok_or(format!("{left:?}: {summary:?}"))
        })
        .await;
    }

    /// Waits until busy pods hold the current replicas, and returns the message.
    pub(crate) async fn wait_held(&self) -> String {
        let held = self.env.wait_status("web", "busy pods hold the replicas", |status| {
            let limit = status.conditions.iter().find(|it| it.reason == "WaitingForBusyPods")?;
            (status.desired_replicas == status.current_replicas).then(|| limit.message.clone())
        });
        held.await
    }

    pub(crate) async fn wait_event(&self, reason: &str) -> Event {
        eventually(reason, DEADLINE, || async {
            self.env.events("web", reason).await.pop()
        })
        .await
    }
}
