//! The fixture of the fault tests: a Deployment whose load needs exactly its three replicas, and a source into which
//! faults can be injected.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};

use autoscaler_api::{Autoscaler, Status};
use autoscaler_testkit::fault_proxy::Fault;
use autoscaler_testkit::wait::eventually;
use k8s_openapi::api::core::v1::Event;
use kube::api::PostParams;
use serde_json::{Value, json};
use tokio::sync::Mutex;

use crate::test_env::{DEADLINE, LOAD, Operator, TestEnv, assert_mentions};

/// The initial replica count.
pub(super) const REPLICAS: u32 = 3;

/// A load that needs [`REPLICAS`] replicas.
pub(super) const STEADY_LOAD: f64 = 300.0;

/// A load that needs one replica. An operator that trusts this reading scales down at once.
pub(super) const LOW_LOAD: f64 = 100.0;

/// A load that needs five replicas.
pub(super) const HIGH_LOAD: f64 = 500.0;

/// The shared operator's `--query-timeout` in seconds. It is longer than any test, so that a query can hang throughout.
const QUERY_TIMEOUT: &str = "600";

/// The number of further queries during which a held replica count must not change.
const HELD_QUERIES: usize = 4;

/// A Deployment with its own autoscaler and its own load series.
pub(super) struct SteadyWorkload {
    pub(super) env: TestEnv,
    /// The name of the Deployment and of the autoscaler, and the value of the series' `case` label.
    pub(super) name: &'static str,
    /// The autoscaler's query.
    pub(super) query: String,
    /// Keeps the [`shared`] operator running.
    _shared: Option<Arc<(TestEnv, Operator)>>,
}

/// An injected fault, which can be lifted.
pub(super) struct InjectedFault(Arc<AtomicBool>);

/// Returns the environment and operator that are shared by all tests whose faults affect only their own queries.
///
/// The operator stops when no test uses it, because its autoscalers would slow down the rest of the suite.
pub(super) async fn shared() -> Arc<(TestEnv, Operator)> {
    static SHARED: Mutex<Weak<(TestEnv, Operator)>> = Mutex::const_new(Weak::new());
    let mut shared = SHARED.lock().await;
    if let Some(running) = shared.upgrade() {
        return running;
    }
    let env = TestEnv::new("faults").await;
    let operator = env.operator_with("operator", &["--query-timeout", QUERY_TIMEOUT]).await;
    let started = Arc::new((env, operator));
    *shared = Arc::downgrade(&started);
    started
}

impl SteadyWorkload {
    /// Returns a workload in the shared test environment.
    pub(super) async fn shared(name: &'static str) -> Self {
        let shared = shared().await;
        let env = shared.0.for_another_test();
        Self {
            _shared: Some(shared),
            ..Self::in_env(env, name)
        }
    }

    /// Returns a workload in `env`, for tests whose faults affect the whole source.
    pub(super) fn in_env(env: TestEnv, name: &'static str) -> Self {
        let query = format!("sum({})", selector(&env, name));
        Self {
            env,
            name,
            query,
            _shared: None,
        }
    }

    /// Replaces the query. `query` builds the new one from the selector of the load series.
    pub(super) fn with_query(mut self, query: impl Fn(&str) -> String) -> Self {
        self.query = query(&selector(&self.env, self.name));
        self
    }

    /// Returns the exporter's name for the load series, with `labels` appended.
    pub(super) fn series(&self, labels: &str) -> String {
        format!("{LOAD}{{case=\"{}\"{labels}}}", self.name)
    }

    /// Sets the load, and waits until Prometheus returns it.
    pub(super) async fn set_load(&self, value: f64) {
        self.env.exporter.set(&self.series(""), value);
        let sum = format!("sum({})", selector(&self.env, self.name));
        let seen = |seen: f64| (seen - value).abs() < 1e-9 || seen.total_cmp(&value).is_eq();
        self.env.prometheus.wait_for(&sum, seen).await;
    }

    /// Returns a spec with this workload's query, 1 to 10 replicas, a one-second interval and no stabilization windows.
    pub(super) fn spec(&self) -> Value {
        let at_once = json!([{"type": "Pods", "value": 100, "periodSeconds": 1}]);
        json!({
            "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": self.name},
            "minReplicas": 1,
            "maxReplicas": 10,
            "intervalSeconds": 1,
            "behavior": {
                "scaleUp": {"policies": at_once},
                "scaleDown": {"policies": at_once, "stabilizationWindowSeconds": 0},
            },
            "metrics": [metric(LOAD, &self.query)],
        })
    }

    /// Creates the Deployment and its autoscaler.
    pub(super) async fn create(&self, spec: Value) {
        self.env.workload("Deployment", self.name, REPLICAS).await;
        self.autoscale(self.name, &spec).await;
    }

    /// Creates an autoscaler with this name and spec.
    pub(super) async fn autoscale(&self, name: &str, spec: &Value) {
        let metadata = json!({"name": name, "namespace": self.env.namespace});
        let group = format!("{}/{}", autoscaler_api::GROUP, autoscaler_api::VERSION);
        let object = json!({"apiVersion": group, "kind": autoscaler_api::KIND, "metadata": metadata, "spec": spec});
        let object: Autoscaler = serde_json::from_value(object).unwrap();
        self.env
            .autoscalers()
            .create(&PostParams::default(), &object)
            .await
            .unwrap();
    }

    /// Creates the Deployment and its autoscaler under a matching load, and waits until the autoscaler is Ready.
    pub(super) async fn begin(&self, spec: Value) {
        self.set_load(STEADY_LOAD).await;
        self.create(spec).await;
        self.wait_ready().await;
    }

    /// Waits until `ScalingActive` and `Ready` are both true.
    pub(super) async fn wait_ready(&self) {
        let reason = "ValidMetricFound";
        self.env
            .wait_condition(self.name, "ScalingActive", "True", reason)
            .await;
        self.env.wait_condition(self.name, "Ready", "True", reason).await;
    }

    /// Injects a fault into all queries about this workload.
    pub(super) fn inject(&self, fault: Fault) -> InjectedFault {
        let case = self.case();
        self.inject_where(move |query| query.contains(&case), fault)
    }

    /// Injects a fault into only the probes that the operator sends before it scales this workload.
    pub(super) fn inject_into_probes(&self, fault: Fault) -> InjectedFault {
        let case = self.case();
        self.inject_where(
            move |query| query.contains(&case) && query.contains("timestamp("),
            fault,
        )
    }

    /// Injects a fault into the queries that `affects` selects.
    pub(super) fn inject_where(
        &self,
        affects: impl Fn(&str) -> bool + Send + Sync + 'static,
        fault: Fault,
    ) -> InjectedFault {
        let on = Arc::new(AtomicBool::new(true));
        let injected = InjectedFault(on.clone());
        let affects = move |query: &str| on.load(Ordering::Relaxed) && affects(query);
        self.env
            .proxy
            .inject_where(move |request| request.query().is_some_and(&affects), fault);
        injected
    }

    /// Returns the label matcher that every query about this workload contains.
    fn case(&self) -> String {
        format!("case=\"{}\"", self.name)
    }

    /// Returns how often this workload's query has been sent.
    pub(super) fn queries_sent(&self) -> usize {
        self.env
            .proxy
            .queries()
            .iter()
            .filter(|query| **query == self.query)
            .count()
    }

    /// Waits until this workload's query has been sent `count` more times.
    pub(super) async fn wait_queries(&self, count: usize) {
        let before = self.queries_sent();
        eventually(&format!("{}: {count} further queries", self.name), DEADLINE, || async {
            let since = self.queries_sent() - before;
            if since >= count {
                Ok(())
            } else {
                Err(format!("{since} so far"))
            }
        })
        .await;
    }

    /// Waits until the Deployment has this many Ready replicas.
    pub(super) async fn wait_replicas(&self, replicas: u32) {
        self.env.wait_replicas("Deployment", self.name, replicas).await;
    }

    /// Asserts that the Deployment has this replica count, and is not written during several further queries.
    pub(super) async fn assert_held(&self, replicas: u32) {
        self.assert_held_during(self.wait_queries(HELD_QUERIES), replicas).await;
    }

    /// Asserts that the Deployment has this replica count, and is not written while `several_evaluations` runs. Any
    /// write of the replica count would raise the generation.
    pub(super) async fn assert_held_during(&self, several_evaluations: impl Future<Output = ()>, replicas: u32) {
        let scale = async || {
            let deployment = self.env.api("Deployment").get(self.name).await.unwrap();
            (
                deployment.data["spec"]["replicas"].as_u64(),
                deployment.metadata.generation,
            )
        };
        let before = scale().await;
        assert_eq!(before.0, Some(u64::from(replicas)), "the replicas of {}", self.name);
        several_evaluations.await;
        assert_eq!(
            scale().await,
            before,
            "the replicas of {} and its generation",
            self.name
        );
    }

    /// Waits until the conditions and one event report that no metric is usable, with this reason. Asserts that the
    /// metric has the reading `class`, and that its message and the event mention `terms`.
    pub(super) async fn wait_unusable(&self, reason: &str, class: &str, terms: &[&str]) {
        for (condition, status, reason) in [
            ("Ready", "True", "NoUsableMetric"),
            ("ScalingActive", "False", reason),
            ("ScalingLimited", "True", "NoUsableMetric"),
        ] {
            self.env.wait_condition(self.name, condition, status, reason).await;
        }
        let status = self.status().await;
        let metric = &status.current_metrics[0];
        assert_eq!(metric.reading, class);
        assert_eq!(metric.value, None);
        assert!(metric.since.is_some(), "{status:#?}");
        assert_mentions(metric.reason.as_deref().unwrap(), terms);
        self.wait_warning(reason, terms).await;
    }

    /// Waits for exactly one event with this reason, and asserts that it is a warning that mentions `terms`.
    pub(super) async fn wait_warning(&self, reason: &str, terms: &[&str]) {
        let what = format!("{}: one event {reason}", self.name);
        let one = || async {
            let events = self.env.events(self.name, reason).await;
            <[Event; 1]>::try_from(events).map_err(|events| format!("{events:#?}"))
        };
        let [event] = eventually(&what, DEADLINE, one).await;
        assert_eq!(event.type_.as_deref(), Some("Warning"));
        assert_mentions(&event.message.unwrap_or_default(), terms);
    }

    /// Returns the autoscaler's current status.
    pub(super) async fn status(&self) -> Status {
        self.env.status(self.name).await
    }
}

impl InjectedFault {
    /// Stops injecting the fault.
    pub(super) fn lift(&self) {
        self.0.store(false, Ordering::Relaxed);
    }
}

/// Returns a metric with a target of 100 per replica.
pub(super) fn metric(name: &str, query: &str) -> Value {
    json!({"name": name, "prometheus": {"query": query}, "target": {"averageValue": 100}})
}

fn selector(env: &TestEnv, name: &str) -> String {
    format!("{LOAD}{{namespace=\"{}\",case=\"{name}\"}}", env.namespace)
}
