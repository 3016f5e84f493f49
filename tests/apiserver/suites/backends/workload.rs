//! A Deployment `web` that one backend monitors, its autoscaler, and the assertions that all situations use.

use std::collections::BTreeSet;
use std::fmt::Write;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use autoscaler_api::Status;
use autoscaler_testkit::exporter::Exporter;
use autoscaler_testkit::fault_proxy::FaultProxy;
use autoscaler_testkit::plane::ControlPlane;
use autoscaler_testkit::prometheus::number;
use autoscaler_testkit::wait::{DEADLINE, eventually_slowly, within};
use k8s_openapi::api::apps::v1::Deployment;
use k8s_openapi::api::core::v1::Pod;
use kube::api::{Api, DeleteParams, Patch, PatchParams};
use serde_json::{Value, json};
use tokio::sync::Semaphore;

use super::feed::{Feed, Instance};
use super::pods::{Export, MonitoredPod, Pods, Share};
use super::store::{Backend, Store};
use super::watch::watch;
use crate::data::suppliers::failing_status;
use crate::shared::plane;
use crate::test_env::{Operator, TestEnv};

/// The scaled-down equivalent of 5 minutes, in seconds. It is used for ranges, lookbacks, the idle time and the default
/// stabilization window.
pub(super) const RANGE: u32 = 20;

pub(super) const REQUESTS: &str = r#"http_server_requests_seconds_count{uri="/orders",status="200"}"#;
/// A query for the request rate. In all queries, `shop` is replaced with the namespace of the run.
pub(super) const REQUEST_RATE: &str =
    r#"sum(rate(http_server_requests_seconds_count{namespace="shop",uri!~"/actuator.*"}[20s]))"#;
pub(super) const QUEUE: &str = "queue_messages_ready";
pub(super) const QUEUE_LENGTH: &str = r#"sum(queue_messages_ready{namespace="shop"})"#;

/// The state in which a situation begins.
pub(super) struct Setup {
    pub(super) replicas: u32,
    /// The load that the pods share.
    pub(super) load: f64,
    pub(super) export: Export,
    /// The names of the labels for the namespace and the pod.
    pub(super) labels: [&'static str; 2],
    /// Whether the store is backfilled with earlier samples of the pods' series.
    pub(super) has_history: bool,
    /// The minimum delay of all samples.
    pub(super) delay: Duration,
    /// A further flag of Prometheus.
    pub(super) store_flag: Option<&'static str>,
    /// The expression of a recording rule.
    pub(super) rule: Option<&'static str>,
    /// The stabilization window for scaling down, in seconds.
    pub(super) window: u32,
    /// The seconds between evaluations. The default is 2 rather than the scaled-down 1, to give queries more time.
    pub(super) interval: u32,
    /// A dedicated control plane. `None` selects the shared one.
    pub(super) plane: Option<Arc<ControlPlane>>,
}

impl Setup {
    /// Returns a setup whose pods are monitored but export no series.
    pub(super) fn workers(replicas: u32) -> Self {
        Self {
            replicas,
            load: 0.0,
            export: |_, _| {},
            labels: ["namespace", "pod"],
            has_history: true,
            delay: Duration::ZERO,
            store_flag: None,
            rule: None,
            window: RANGE,
            interval: 2,
            plane: None,
        }
    }

    /// Returns a setup of six pods that share `load` requests per second.
    pub(super) fn serving(load: f64) -> Self {
        Self {
            load,
            export: serve,
            ..Self::workers(6)
        }
    }
}

pub(super) fn serve(pod: &Exporter, share: Share) {
    pod.set_rate(REQUESTS, share.even());
}

/// Returns a metric with a target of 50 per replica.
pub(super) fn metric(query: &str) -> Value {
    // Without `lookBackSeconds`, a selector without a range would look back the full 5 minutes.
    let prometheus = json!({"query": query, "lookBackSeconds": RANGE, "maxSampleAgeSeconds": RANGE});
    json!({"name": "load", "prometheus": prometheus, "target": {"averageValue": 50}})
}

/// The state that the watches have observed.
#[derive(Default)]
struct Observed {
    /// Every replica count that the Deployment has had.
    replicas: Vec<u32>,
    /// The index of the last count that an assertion has accepted.
    accepted: usize,
    status: Status,
}

pub(super) struct Workload {
    pub(super) env: TestEnv,
    pub(super) store: Store,
    pub(super) feed: Arc<Feed>,
    operator: Operator,
    /// The operator's flag for this backend.
    flag: Option<String>,
    window: u32,
    interval: u32,
    pods: Arc<Mutex<Pods>>,
    observed: Arc<Mutex<Observed>>,
}

impl Workload {
    /// Starts the backend, the Deployment and the operator, but creates no autoscaler yet.
    pub(super) async fn start(backend: Backend, setup: Setup) -> Self {
        // Starting is the expensive part of a run, and must not starve the runs that are measuring.
        static STARTS: Semaphore = Semaphore::const_new(4);
        let permit = STARTS.acquire().await.unwrap();
        let plane = match &setup.plane {
            Some(own) => own,
            None => Box::pin(plane()).await,
        };
        let mut env = Box::pin(TestEnv::on(plane, "backend")).await;
        env.create_workload("Deployment", "web", setup.replicas).await;
        let store = Box::pin(Store::start(backend, setup.rule, setup.store_flag, &env.directory)).await;
        env.proxy = Arc::new(FaultProxy::start(store.query_address()));
        env.source = Some(env.proxy.url());
        let flag = backend.parameter();
        let flag = flag.map(|(name, value)| format!("--prometheus-query-parameter={name}={value}"));
        let pods = Pods {
            all: Vec::new(),
            feed: None,
            load: setup.load,
            export: setup.export,
            labels: setup.labels,
        };
        let workload = Self {
            operator: env.operator_with("operator", flag.as_deref().as_slice()).await,
            feed: Arc::new(Feed::start(&store, setup.delay.max(backend.delay())).await),
            window: setup.window,
            interval: setup.interval,
            pods: Arc::new(Mutex::new(pods)),
            observed: Arc::default(),
            flag,
            env,
            store,
        };
        drop(permit);
        workload.start_watches();
        workload.monitor_pods(&setup).await;
        workload
    }

    /// Kills the operator, and starts another one after `meanwhile`.
    pub(super) async fn restart_operator(mut self, meanwhile: impl AsyncFnOnce(&Self)) -> Self {
        self.operator.process.kill();
        meanwhile(&self).await;
        self.env.crash(self.operator).await;
        self.operator = self
            .env
            .operator_with("operator", self.flag.as_deref().as_slice())
            .await;
        self
    }

    fn start_watches(&self) {
        let pods = Arc::clone(&self.pods);
        watch(self.api::<Pod>(), "app=web", move |pod, exists| {
            pods.lock().unwrap().observe(&pod, exists);
        });
        let observed = Arc::clone(&self.observed);
        watch(self.api::<Deployment>(), "", move |deployment, _| {
            let counts = &mut observed.lock().unwrap().replicas;
            counts.push(deployment.spec.unwrap().replicas.unwrap().unsigned_abs());
            counts.dedup();
        });
        let observed = Arc::clone(&self.observed);
        watch(self.env.api(autoscaler_api::KIND), "", move |mut autoscaler, _| {
            let status = serde_json::from_value::<Option<_>>(autoscaler.data["status"].take());
            observed.lock().unwrap().status = status.unwrap().unwrap_or_default();
        });
    }

    async fn monitor_pods(&self, setup: &Setup) {
        let count = usize::try_from(setup.replicas).unwrap();
        self.wait("the pods to run", |observed| {
            !observed.replicas.is_empty() && self.pods().len() == count
        })
        .await;
        for pod in self.pods() {
            if setup.has_history {
                pod.instance.write_history(&self.store).await;
            }
            self.feed.add(&pod.instance);
        }
        self.pods.lock().unwrap().feed = Some(Arc::clone(&self.feed));
        for pod in self.pods() {
            self.feed.wait_scraped(&pod.instance).await;
        }
    }

    fn api<K>(&self) -> Api<K>
    where
        K: kube::Resource<DynamicType = (), Scope = kube::core::NamespaceResourceScope>,
    {
        Api::namespaced(self.env.client.clone(), &self.env.namespace)
    }

    /// Returns the pods, the oldest first.
    pub(super) fn pods(&self) -> Vec<MonitoredPod> {
        self.pods.lock().unwrap().all.clone()
    }

    /// Sets the load that the pods share.
    pub(super) fn set_load(&self, load: f64) {
        let mut pods = self.pods.lock().unwrap();
        pods.load = load;
        pods.share_load();
    }

    pub(super) async fn delete_pod(&self, name: &str) {
        self.api::<Pod>().delete(name, &DeleteParams::default()).await.unwrap();
    }

    /// Changes the status of a pod, as its kubelet would.
    pub(super) async fn set_pod_status(&self, name: &str, phase: &str, is_ready: bool) {
        let mut patch = failing_status();
        if is_ready {
            patch = json!({"status": {"conditions": [{"type": "Ready", "status": "True"}]}});
        }
        patch["status"]["phase"] = json!(phase);
        let patch = Patch::Strategic(patch);
        let pods = self.api::<Pod>();
        pods.patch_status(name, &PatchParams::default(), &patch).await.unwrap();
    }

    /// Waits until the Deployment reports this many Ready replicas.
    pub(super) async fn wait_ready_replicas(&self, ready: i32) {
        eventually_slowly("the Ready replicas", DEADLINE, || async {
            let deployment = self.api::<Deployment>().get("web").await.unwrap();
            deployment.status.unwrap().ready_replicas.unwrap_or_default() == ready
        })
        .await;
    }

    /// Makes a scale-down remove other pods before this one.
    pub(super) async fn keep_pod(&self, name: &str) {
        let annotations = json!({"controller.kubernetes.io/pod-deletion-cost": "1"});
        let patch = Patch::Merge(json!({"metadata": {"annotations": annotations}}));
        self.api::<Pod>()
            .patch(name, &PatchParams::default(), &patch)
            .await
            .unwrap();
    }

    /// Replaces all pods, without extra pods in between, and returns when the old ones are gone.
    pub(super) async fn roll_out(&self) {
        let old = self.pods().into_iter().map(|pod| pod.name).collect::<BTreeSet<_>>();
        let patch = Patch::Merge(json!({"spec": {
            "strategy": {"rollingUpdate": {"maxSurge": 0, "maxUnavailable": "50%"}},
            "template": {"metadata": {"annotations": {"version": "next"}}},
        }}));
        let deployments = self.api::<Deployment>();
        deployments.patch("web", &PatchParams::default(), &patch).await.unwrap();
        let is_done = || self.pods().iter().filter(|pod| !old.contains(&pod.name)).count() == old.len();
        self.wait("the rollout", |_| is_done()).await;
    }

    /// Returns an exporter outside the Deployment, which is not monitored yet.
    pub(super) fn instance(&self, job: &'static str, pod: &str) -> Instance {
        Instance::new(job, &[("namespace", &self.env.namespace), ("pod", pod)])
    }

    /// Backfills the history of an exporter's current series, and starts to monitor it.
    pub(super) async fn monitor(&self, instance: &Instance) {
        instance.write_history(&self.store).await;
        self.feed.add(instance);
        self.feed.wait_scraped(instance).await;
    }

    /// Starts and monitors an exporter outside the Deployment, with these gauges and their backfilled history.
    pub(super) async fn exporter(&self, pod: &str, gauges: &[(&str, f64)]) -> Instance {
        let instance = self.instance("exporter", pod);
        for (series, value) in gauges {
            instance.set(series, *value);
        }
        self.monitor(&instance).await;
        instance
    }

    fn in_namespace(&self, text: &str) -> String {
        text.replace("shop", &self.env.namespace)
    }

    /// Creates the autoscaler, for `min` to 10 replicas.
    pub(super) async fn autoscale(&self, min: u32, metric: Value) {
        let mut spec = json!({
            "minReplicas": min, "intervalSeconds": self.interval, "metrics": [metric],
            "behavior": {"scaleDown": {"stabilizationWindowSeconds": self.window}},
        });
        if min == 0 {
            spec["cooldown"] = json!({"scaleToZeroSeconds": RANGE});
        }
        let manifest = self.env.beta("Deployment", "web", spec);
        self.env.create(&self.in_namespace(&manifest)).await;
    }

    /// Replaces the metric of the autoscaler.
    pub(super) async fn set_metric(&self, metric: Value) {
        let metric: Value = serde_json::from_str(&self.in_namespace(&metric.to_string())).unwrap();
        self.env.edit("web", json!({"spec": {"metrics": [metric]}})).await;
    }

    /// Waits until the backend's result for a query satisfies `fits`. `None` is a result without a number.
    pub(super) async fn wait_result(&self, query: &str, fits: impl Fn(Option<f64>) -> bool) {
        let query = self.in_namespace(query);
        eventually_slowly(&query, DEADLINE, || async {
            let response = self.store.query(&query).await?;
            fits(number(&response)).then_some(()).ok_or(response.to_string())
        })
        .await;
    }

    /// Waits until the metric has this reading.
    pub(super) async fn wait_reading(&self, reading: &str) {
        let fits = |status: &Status| status.current_metrics.iter().any(|it| it.reading == reading);
        self.wait_status(&format!("the reading {reading}"), fits).await;
    }

    /// Waits until a condition has this reason, and its message contains the identifier `part`, which may be empty.
    pub(super) async fn wait_reason(&self, reason: &str, part: &str) {
        let fits = |status: &Status| {
            let mut conditions = status.conditions.iter();
            conditions.any(|condition| condition.reason == reason && condition.message.contains(part))
        };
        self.wait_status(&format!("the reason {reason} with {part:?}"), fits)
            .await;
    }

    /// Waits until the autoscaler has a Warning event with this reason.
    pub(super) async fn wait_warning(&self, reason: &str) {
        eventually_slowly(reason, DEADLINE, || async {
            let events = self.env.events("web", reason).await;
            events.iter().any(|event| event.type_.as_deref() == Some("Warning"))
        })
        .await;
    }

    /// Waits until the summary contains `part`.
    pub(super) async fn wait_summary(&self, part: &str) {
        let fits = |status: &Status| status.summary.as_ref().is_some_and(|it| it.contains(part));
        self.wait_status(&format!("a summary with {part:?}"), fits).await;
    }

    /// Waits for a status. The replicas must not change meanwhile.
    async fn wait_status(&self, what: &str, fits: impl Fn(&Status) -> bool) {
        self.wait(what, |observed| fits(&observed.status) || observed.changes().len() > 1)
            .await;
        self.assert_unchanged(what).await;
    }

    /// Asserts that the replica count reaches `goal`, without overshooting or moving away from it.
    pub(super) async fn scales_to(&self, goal: u32) {
        let leads_there = |step: &[u32]| (step[0].min(goal)..=step[0].max(goal)).contains(&step[1]);
        let what = format!("{goal} replicas");
        self.wait(&what, |observed| {
            observed.changes().contains(&goal) || !observed.changes().windows(2).all(leads_there)
        })
        .await;
        let changes = self.observed.lock().unwrap().changes().to_vec();
        match changes.iter().position(|count| *count == goal) {
            Some(steps) if steps > 0 && changes[..=steps].windows(2).all(leads_there) => {
                self.observed.lock().unwrap().accepted += steps;
            }
            _ => self.fail(&format!("a direct way to {what}")).await,
        }
    }

    /// Asserts that the replica count has not changed since the last assertion, and does not change for one
    /// stabilization window plus four evaluations.
    pub(super) async fn holds(&self) {
        let evaluations = || self.operator.metric("metric_autoscaler_evaluations_total", "");
        let enough = evaluations().await + f64::from(self.window / self.interval + 4);
        eventually_slowly("further evaluations", DEADLINE, || async {
            self.assert_unchanged("a hold").await;
            evaluations().await >= enough
        })
        .await;
        self.assert_unchanged("a hold").await;
    }

    async fn assert_unchanged(&self, what: &str) {
        let has_changed = self.observed.lock().unwrap().changes().len() > 1;
        if has_changed {
            self.fail(&format!("{what}, and no change of the replicas")).await;
        }
    }

    async fn wait(&self, what: &str, fits: impl Fn(&Observed) -> bool) {
        let attempt = || async { fits(&self.observed.lock().unwrap()) };
        if within(DEADLINE, attempt).await.is_err() {
            self.fail(what).await;
        }
    }

    /// Panics with the autoscaler's state, after saving the latest queries and the backend's current responses.
    async fn fail(&self, expected: &str) {
        let (replicas, status) = {
            let observed = self.observed.lock().unwrap();
            (observed.replicas.clone(), observed.status.clone())
        };
        let mut text = String::new();
        for query in self
            .env
            .proxy
            .queries()
            .into_iter()
            .rev()
            .take(40)
            .collect::<BTreeSet<_>>()
        {
            let response = self.store.query(&query).await.map(|response| response.to_string());
            writeln!(text, "{query}\n{}\n", response.unwrap_or_else(|error| error)).unwrap();
        }
        let file = format!("{}/{}.queries", env!("CARGO_TARGET_TMPDIR"), self.env.namespace);
        std::fs::write(&file, text).unwrap();
        let (summary, decisions) = (status.summary.unwrap_or_default(), status.decisions);
        panic!(
            "expected {expected}\nreplicas: {replicas:?}\nsummary: {summary}\ndecisions: {decisions:#?}\nqueries: {file}"
        );
    }
}

impl Observed {
    /// Returns the last accepted replica count, and all later ones.
    fn changes(&self) -> &[u32] {
        &self.replicas[self.accepted..]
    }
}
