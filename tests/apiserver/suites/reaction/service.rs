//! A Deployment whose running pods share a request rate. Each pod has an exporter, and is its own scrape target.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use acceptance::docs::marked;
use autoscaler_testkit::exporter::Exporter;
use autoscaler_testkit::wait::eventually;
use kube::ResourceExt;
use kube::api::{Api, DynamicObject, Patch, PatchParams};
use serde_json::{Value, json};
use tokio::sync::Semaphore;
use tokio::time::{Instant, sleep, sleep_until};

use super::monitored::MonitoredNamespace;
use crate::suites::backends::watch::watch;
use crate::test_env::{DEADLINE, TestEnv};

pub(super) const REQUESTS: &str = "http_requests_total";
/// The requests per second that one replica gets at the start. The README's target value is 50.
const LOAD_OF_A_REPLICA: f64 = 145.0 / 3.0;
/// The time from the creation of a pod until it is Ready and serves requests.
const POD_START: Duration = Duration::from_secs(20);

#[derive(Default)]
struct State {
    load: f64,
    running: BTreeMap<String, Arc<Exporter>>,
    /// Each value of `spec.replicas`, and when it was first seen.
    counts: Vec<(Instant, u32)>,
}

impl State {
    fn share_load(&self) {
        let pods = u32::try_from(self.running.len()).unwrap();
        for exporter in self.running.values() {
            exporter.set_rate(REQUESTS, self.load / f64::from(pods));
        }
    }
}

pub(super) struct Service<'a> {
    pub(super) name: String,
    env: &'a TestEnv,
    scrape: Duration,
    began: Instant,
    state: Arc<Mutex<State>>,
}

impl<'a> Service<'a> {
    /// Starts pods that are just below the README's target value, and have the scrape interval `scrape`.
    pub(super) async fn start(monitored: &'a MonitoredNamespace, replicas: u32, scrape: Duration) -> Self {
        // Hundreds of new pods at once would delay the operator's requests for its Lease.
        static STARTS: Semaphore = Semaphore::const_new(2);
        static NUMBER: AtomicU32 = AtomicU32::new(0);
        let _permit = STARTS.acquire().await.unwrap();
        let service = Self {
            name: format!("web{}", NUMBER.fetch_add(1, Ordering::Relaxed)),
            env: &monitored.env,
            scrape,
            began: Instant::now(),
            state: Arc::default(),
        };
        service.set_load_of(replicas);
        let manifest = service.env.workload_manifest("Deployment", &service.name, replicas);
        let mut manifest: Value = serde_saphyr::from_str(&manifest).unwrap();
        manifest["metadata"]["labels"] = json!({"app": service.name});
        manifest["spec"]["template"]["spec"]["schedulingGates"] = json!([{"name": "starting"}]);
        service.env.create(&manifest.to_string()).await;
        let initial = usize::try_from(replicas).unwrap();
        service.record_counts();
        service.run_pods(monitored, initial);
        eventually("the pods run", DEADLINE, || async { service.pods().len() == initial }).await;
        service
    }

    fn record_counts(&self) {
        let state = Arc::clone(&self.state);
        watch(self.env.api("Deployment"), &self.selector(), move |deployment, _| {
            let count = deployment.data["spec"]["replicas"].as_u64().unwrap();
            let counts = &mut state.lock().unwrap().counts;
            counts.push((Instant::now(), u32::try_from(count).unwrap()));
            counts.dedup_by_key(|(_, count)| *count);
        });
    }

    /// Starts each pod, and makes it a scrape target while it runs. The `initial` pods start at once.
    fn run_pods(&self, monitored: &MonitoredNamespace, initial: usize) {
        let state = Arc::clone(&self.state);
        let targets = monitored.targets();
        let api = self.env.api("Pod");
        let interval = format!("{}s", self.scrape.as_secs());
        let mut seen = BTreeSet::new();
        watch(api.clone(), &self.selector(), move |pod, exists| {
            let name = pod.name_any();
            let app = &pod.labels()["app"];
            if seen.insert(name.clone()) {
                let delay = if seen.len() > initial {
                    POD_START
                } else {
                    Duration::ZERO
                };
                tokio::spawn(start_pod(api.clone(), name.clone(), delay));
            }
            let mut state = state.lock().unwrap();
            if exists && pod.data["status"]["phase"] == "Running" {
                state.running.entry(name.clone()).or_insert_with(|| {
                    let exporter = Exporter::start();
                    let labels = [
                        ("namespace", pod.metadata.namespace.as_deref().unwrap()),
                        ("app", app),
                        ("pod", &name),
                        ("__scrape_interval__", &interval),
                    ];
                    targets.add(app, exporter.address(), &labels).unwrap();
                    Arc::new(exporter)
                });
            } else if let Some(exporter) = state.running.remove(&name) {
                targets.remove(app, exporter.address()).unwrap();
            }
            state.share_load();
        });
    }

    /// Returns the README's autoscaler, with only the name and the namespace replaced.
    pub(super) fn readme_autoscaler(&self) -> Value {
        let text = marked("readme-autoscaler")[0]
            .replace("web", &self.name)
            .replace("default", &self.env.namespace);
        let mut manifest: Value = serde_saphyr::from_str(&text).unwrap();
        manifest["metadata"]["namespace"] = json!(self.env.namespace);
        manifest
    }

    /// Keeps serving the load until the service is this old.
    pub(super) async fn serve_until(&self, age: Duration) {
        sleep_until(self.began + age).await;
    }

    /// Sets the request rate for which this many replicas are right.
    pub(super) fn set_load_of(&self, replicas: u32) {
        let mut state = self.state();
        state.load = LOAD_OF_A_REPLICA * f64::from(replicas);
        state.share_load();
    }

    /// Replaces all pods with the default strategy, and waits until the old ones are gone.
    pub(super) async fn roll_out(&self, version: &str) {
        let old: BTreeSet<_> = self.state().running.keys().cloned().collect();
        let patch = json!({"spec": {"template": {"metadata": {"annotations": {"version": version}}}}});
        let api = self.env.api("Deployment");
        api.patch(&self.name, &PatchParams::default(), &Patch::Merge(patch))
            .await
            .unwrap();
        eventually("the old pods are gone", 10 * POD_START + DEADLINE, || async {
            !self.state().running.keys().any(|name| old.contains(name))
        })
        .await;
    }

    /// Makes a pod's exporter fail for one scrape interval, while the pod still serves requests.
    pub(super) async fn fail_one_scrape(&self, pod: &Exporter) {
        pod.fail(true);
        sleep(self.scrape).await;
        pod.fail(false);
    }

    /// Returns the exporters of the running pods.
    pub(super) fn pods(&self) -> Vec<Arc<Exporter>> {
        self.state().running.values().cloned().collect()
    }

    /// Returns every replica count that the Deployment has had.
    pub(super) fn counts(&self) -> Vec<u32> {
        self.state().counts.iter().map(|(_, count)| *count).collect()
    }

    /// Returns when the replica count was first at least `replicas`.
    pub(super) fn reached(&self, replicas: u32) -> Option<Instant> {
        let state = self.state();
        let (time, _) = state.counts.iter().find(|(_, count)| *count >= replicas)?;
        Some(*time)
    }

    fn selector(&self) -> String {
        format!("app={}", self.name)
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }
}

/// Removes a pod's scheduling gate after `delay`. The pod then becomes Ready, unless it was deleted meanwhile.
async fn start_pod(pods: Api<DynamicObject>, name: String, delay: Duration) {
    sleep(delay).await;
    let patch = Patch::Merge(json!({"spec": {"schedulingGates": null}}));
    if let Err(error) = pods.patch(&name, &PatchParams::default(), &patch).await {
        assert!(
            matches!(&error, kube::Error::Api(status) if status.code == 404),
            "{error}"
        );
    }
}
