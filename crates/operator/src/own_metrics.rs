//! The operator's own Prometheus metrics. They never contain a user's queries. Only gauges have autoscaler names as
//! labels, and those series are removed with the autoscaler.

mod labels;
mod objects;
mod process;
pub(crate) mod reference;
mod values;

use std::hash::Hash;
use std::sync::Arc;
use std::time::Duration;

use autoscaler_core::Decision;
use autoscaler_core::membership::{Ended, Operation};
use autoscaler_promql::{Observer, Outcome, RequestKind};
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::Histogram;
use prometheus_client::metrics::info::Info;
use prometheus_client::registry::{Registry, Unit};
use strum::VariantNames;

use self::labels::{ByDecision, ByKind, ByOperation, ByOutcome, ByQuery, ByRequest, ByVerb};
pub(crate) use self::labels::{EvaluationOutcome, EventOutcome, ScaleWriteOutcome};
pub(crate) use self::objects::{ConditionGauge, Gauges, ObjectName, OperationGauge, ReadingGauges};
use self::objects::{Live, Objects};
use self::process::Process;
pub(crate) use self::values::ValueExport;
use self::values::Values;
use crate::clock::Clock;

/// The prefix of all metric names except the standard `process_*` metrics.
const PREFIX: &str = "metric_autoscaler";

/// The histogram buckets in seconds, from a fast response of a nearby server to the longest timeout.
const DURATION_BUCKETS: [f64; 12] = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0, 30.0];

type Histograms<Labels> = Family<Labels, Histogram, fn() -> Histogram>;

/// The handle for recording the operator's metrics. Clones share the same values.
#[derive(Debug, Clone)]
pub(crate) struct Metrics {
    evaluations: Family<ByOutcome, Counter>,
    evaluation_lateness: Histogram,
    evaluation_duration: Histogram,
    queries: Family<ByQuery, Counter>,
    query_duration: Histograms<ByKind>,
    queries_shared: Family<ByKind, Counter>,
    sources_outdated: Gauge,
    decisions: Family<ByDecision, Counter>,
    scale_writes: Family<ByOutcome, Counter>,
    unexpected_pod_removals: Counter,
    status_writes: Family<ByOutcome, Counter>,
    events: Family<ByOutcome, Counter>,
    operations: Family<ByOperation, Counter>,
    operation_stalls: Counter,
    claims_deleted: Counter,
    proof_to_patch: Histogram,
    leader: Gauge,
    api_requests: Family<ByRequest, Counter>,
    api_request_duration: Histograms<ByVerb>,
    api_queue_requests: Family<[(&'static str, &'static str); 1], Gauge>,
    api_queue_wait: Gauge,
    objects: Arc<Objects>,
}

impl Metrics {
    /// Creates the metrics and the registry that exposes them. The clock skew is read from `clock` at each scrape.
    pub(crate) fn new(clock: &Clock) -> (Self, Registry) {
        let metrics = Self {
            evaluations: by_outcome(EvaluationOutcome::VARIANTS),
            evaluation_lateness: histogram(),
            evaluation_duration: histogram(),
            queries: Family::default(),
            query_duration: Family::new_with_constructor(histogram),
            queries_shared: Family::default(),
            sources_outdated: Gauge::default(),
            decisions: from_zero(ByDecision::unlimited()),
            scale_writes: by_outcome(ScaleWriteOutcome::VARIANTS),
            unexpected_pod_removals: Counter::default(),
            status_writes: Family::default(),
            events: by_outcome(EventOutcome::VARIANTS),
            operations: from_zero([ByOperation::done()]),
            operation_stalls: Counter::default(),
            claims_deleted: Counter::default(),
            proof_to_patch: histogram(),
            leader: Gauge::default(),
            api_requests: Family::default(),
            api_request_duration: Family::new_with_constructor(histogram),
            api_queue_requests: Family::default(),
            api_queue_wait: Gauge::default(),
            objects: Arc::default(),
        };
        let registry = metrics.registry(clock);
        (metrics, registry)
    }

    /// Adds the gauges that show the results of queries to the registry. They have series only while `export` is on.
    pub(crate) fn register_values(&self, registry: &mut Registry, export: ValueExport) {
        let objects = self.objects.clone();
        registry
            .sub_registry_with_prefix(PREFIX)
            .register_collector(Box::new(Values { objects, export }));
    }

    /// Records a finished evaluation. `lateness` is how long after its scheduled time it started.
    pub(crate) fn evaluated(&self, outcome: EvaluationOutcome, lateness: Duration, took: Duration) {
        count(&self.evaluations, outcome.into());
        self.evaluation_lateness.observe(lateness.as_secs_f64());
        self.evaluation_duration.observe(took.as_secs_f64());
    }

    /// Returns an observer that records the requests to the named source.
    pub(crate) fn source_observer(&self, name: &str) -> SourceObserver {
        SourceObserver {
            name: name.to_owned(),
            metrics: self.clone(),
        }
    }

    /// Sets the gauge that reports whether an older version of the sources file is in use because the current one is
    /// invalid.
    pub(crate) fn set_sources_outdated(&self, is_outdated: bool) {
        self.sources_outdated.set(is_outdated.into());
    }

    /// Counts a decision, whether or not it leads to a write.
    pub(crate) fn decided(&self, decision: &Decision) {
        self.decisions.get_or_create(&ByDecision::new(decision)).inc();
    }

    /// Counts an attempt to change a target's replicas.
    pub(crate) fn scale_write(&self, outcome: ScaleWriteOutcome) {
        count(&self.scale_writes, outcome.into());
    }

    /// Counts the pods that a scale-down has removed although the operator had predicted other pods.
    pub(crate) fn pods_removed_unexpectedly(&self, pods: usize) {
        self.unexpected_pod_removals.inc_by(pods as u64);
    }

    /// Counts an attempt to write a status. `failure` is the error category if the attempt failed.
    pub(crate) fn status_written(&self, failure: Option<&'static str>) {
        count(&self.status_writes, failure.unwrap_or("written"));
    }

    /// Counts a Kubernetes event by outcome.
    pub(crate) fn event(&self, outcome: EventOutcome) {
        count(&self.events, outcome.into());
    }

    /// Counts a finished membership operation.
    pub(crate) fn operation_ended(&self, operation: &Operation, ended: Ended) {
        self.operations.get_or_create(&ByOperation::new(operation, ended)).inc();
    }

    /// Counts a membership operation that has just become stalled.
    pub(crate) fn operation_stalled(&self) {
        self.operation_stalls.inc();
    }

    /// Counts a deleted PersistentVolumeClaim.
    pub(crate) fn claim_deleted(&self) {
        self.claims_deleted.inc();
    }

    /// Records the time from the start of the check that showed that a member has left until the replica count was
    /// lowered.
    pub(crate) fn proof_to_patch(&self, took: Duration) {
        self.proof_to_patch.observe(took.as_secs_f64());
    }

    /// Sets the gauges of one autoscaler after an evaluation, including those of its current membership operation.
    pub(crate) fn show(
        &self,
        object: ObjectName,
        uid: &str,
        gauges: Gauges,
        conditions: Vec<ConditionGauge>,
        operation: Option<OperationGauge>,
    ) {
        self.objects.show(object, uid, gauges, conditions, operation);
    }

    /// Updates an autoscaler's condition and operation gauges after a membership check between two evaluations.
    pub(crate) fn show_membership_check(
        &self,
        object: &ObjectName,
        conditions: Vec<ConditionGauge>,
        operation: Option<OperationGauge>,
    ) {
        self.objects.show_membership_check(object, conditions, operation);
    }

    /// Removes all series of a deleted autoscaler, unless a new autoscaler with another UID has the same name.
    pub(crate) fn forget(&self, object: &ObjectName, uid: &str) {
        self.objects.forget(object, uid);
    }

    /// Records whether this replica is the leader. A replica that stops leading drops all per-autoscaler series.
    pub(crate) fn set_leader(&self, is_leader: bool) {
        self.leader.set(is_leader.into());
        if !is_leader {
            self.objects.clear();
        }
    }

    /// Records a request to the API server. `code` is `None` if there was no response.
    pub(crate) fn api_request(&self, verb: &'static str, resource: &str, code: Option<u16>, took: Duration) {
        let code = code.map_or_else(|| "none".into(), |code| code.to_string());
        let resource = resource.to_owned();
        self.api_requests
            .get_or_create(&ByRequest { verb, resource, code })
            .inc();
        self.api_request_duration
            .get_or_create(&ByVerb { verb })
            .observe(took.as_secs_f64());
    }

    /// Records the number of queued API requests per priority, and the wait time of the oldest.
    pub(crate) fn backlog(&self, waiting: impl IntoIterator<Item = (&'static str, usize)>, longest: Duration) {
        for (priority, count) in waiting {
            let gauge = self.api_queue_requests.get_or_create(&[("priority", priority)]);
            gauge.set(count.try_into().unwrap_or(i64::MAX));
        }
        self.api_queue_wait.set(longest.as_secs().cast_signed());
    }

    fn registry(&self, clock: &Clock) -> Registry {
        let mut all = Registry::default();
        all.register_collector(Box::new(Process::new(clock.clone())));
        let registry = all.sub_registry_with_prefix(PREFIX);
        registry.register(
            "evaluations",
            "Evaluations of autoscalers, by outcome",
            self.evaluations.clone(),
        );
        registry.register_with_unit(
            "evaluation_lateness",
            "Delay between the scheduled and the actual start of evaluations",
            Unit::Seconds,
            self.evaluation_lateness.clone(),
        );
        registry.register_with_unit(
            "evaluation_duration",
            "Duration of evaluations",
            Unit::Seconds,
            self.evaluation_duration.clone(),
        );
        registry.register(
            "decisions",
            "Decisions, by the direction of the change and the last limit that applied",
            self.decisions.clone(),
        );
        registry.register(
            "queries",
            "Finished requests to Prometheus, by kind and outcome",
            self.queries.clone(),
        );
        registry.register_with_unit(
            "query_duration",
            "Duration of requests to Prometheus",
            Unit::Seconds,
            self.query_duration.clone(),
        );
        registry.register(
            "queries_shared",
            "Queries that were not sent, because another autoscaler had sent the same one",
            self.queries_shared.clone(),
        );
        registry.register(
            "sources_outdated",
            "1 if the sources file is invalid and its last good version is in use, otherwise 0",
            self.sources_outdated.clone(),
        );
        registry.register(
            "scale_writes",
            "Attempts to change the replicas of a target, by outcome",
            self.scale_writes.clone(),
        );
        registry.register(
            "unexpected_pod_removals",
            "Pods that disappeared during a scale-down with busyPods, although the operator had predicted other pods",
            self.unexpected_pod_removals.clone(),
        );
        registry.register(
            "status_writes",
            "Attempts to write the status of an autoscaler, by outcome",
            self.status_writes.clone(),
        );
        registry.register(
            "events",
            "Kubernetes events of autoscalers, by outcome",
            self.events.clone(),
        );
        registry.register(
            "api_requests",
            "Requests to the API server, by verb, resource and HTTP status",
            self.api_requests.clone(),
        );
        registry.register_with_unit(
            "api_request_duration",
            "Time from sending a request to the API server until the response headers arrived",
            Unit::Seconds,
            self.api_request_duration.clone(),
        );
        registry.register(
            "api_queue_requests",
            "API server requests waiting in the operator's queue, by priority",
            self.api_queue_requests.clone(),
        );
        registry.register_with_unit(
            "api_queue_wait",
            "Wait time of the oldest API server request in the operator's queue",
            Unit::Seconds,
            self.api_queue_wait.clone(),
        );
        registry.register(
            "operations",
            "Finished membership operations, by operation, outcome and cause",
            self.operations.clone(),
        );
        registry.register(
            "operation_stalls",
            "Number of times that a membership operation stalled in a phase that cannot be aborted",
            self.operation_stalls.clone(),
        );
        registry.register(
            "claims_deleted",
            "PersistentVolumeClaims that the operator deleted after their members had left",
            self.claims_deleted.clone(),
        );
        registry.register_with_unit(
            "operation_proof_to_patch",
            "Time from the start of the membership check that proved a leave until the replicas were lowered",
            Unit::Seconds,
            self.proof_to_patch.clone(),
        );
        registry.register(
            "leader",
            "1 if this replica is the leader, otherwise 0",
            self.leader.clone(),
        );
        registry.register(
            "build",
            "Version and commit of the operator",
            Info::new([
                ("version", env!("CARGO_PKG_VERSION")),
                ("commit", option_env!("METRIC_AUTOSCALER_COMMIT").unwrap_or("unknown")),
            ]),
        );
        registry.register_collector(Box::new(Live::new(self.objects.clone(), clock.clone())));
        all
    }
}

/// An observer that records the requests to one Prometheus source.
#[derive(Debug)]
pub(crate) struct SourceObserver {
    name: String,
    metrics: Metrics,
}

impl Observer for SourceObserver {
    fn finished(&self, kind: RequestKind, outcome: Outcome, took: Duration) {
        let Self { name, metrics } = self;
        metrics.queries.get_or_create(&ByQuery::new(name, kind, outcome)).inc();
        metrics
            .query_duration
            .get_or_create(&ByKind::new(name, kind))
            .observe(took.as_secs_f64());
    }

    fn shared(&self, kind: RequestKind) {
        let Self { name, metrics } = self;
        metrics.queries_shared.get_or_create(&ByKind::new(name, kind)).inc();
    }
}

fn histogram() -> Histogram {
    Histogram::new(DURATION_BUCKETS)
}

/// Creates a counter family whose given series start at zero, so that `rate()` sees their first increment.
fn from_zero<Labels>(all: impl IntoIterator<Item = Labels>) -> Family<Labels, Counter>
where
    Labels: Clone + Hash + Eq,
{
    let family = Family::default();
    for labels in all {
        let _zero = family.get_or_create(&labels);
    }
    family
}

fn by_outcome(outcomes: &[&'static str]) -> Family<ByOutcome, Counter> {
    from_zero(outcomes.iter().map(|outcome| ByOutcome { outcome }))
}

fn count(family: &Family<ByOutcome, Counter>, outcome: &'static str) {
    family.get_or_create(&ByOutcome { outcome }).inc();
}

#[cfg(test)]
mod tests;
