//! The complete spec of `v1beta1`, which later releases extend with new fields, and its typed resource.
//!
//! A field's doc comment and attributes become its schema in the CRD. A field that `v1alpha1` has too keeps that
//! version's schema, unless `crd::CHANGED` lists it.

use kube::CustomResource;
use kube::core::DynamicObject;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{
    BusyPods, DataChecks, Forecast, MaxReplicasFrom, Metric, Queue, Rebalance, Schedule, Status, named_metrics,
    parse_spec,
};
use crate::autoscaler::{fifteen, one};
use crate::limits::{MAX_METRICS, MAX_SCHEDULES, MAX_TIME};
use crate::{Behavior, Cooldown, Fallback, Membership, Mode, Parsed, ScaleTargetRef};

/// The spec of a `MetricAutoscaler`, with every field that this release supports.
///
/// To create a `Spec`, parse or deserialize it.
#[derive(CustomResource, JsonSchema, Serialize, Deserialize, Clone, Debug, PartialEq)]
#[kube(
    group = "metricautoscaler.dev",
    version = "v1beta1",
    kind = "MetricAutoscaler",
    root = "Autoscaler",
    plural = "metricautoscalers",
    singular = "metricautoscaler",
    shortname = "mas",
    namespaced,
    status = "Status",
    derive = "PartialEq",
    schema = "disabled",
    doc = "A `MetricAutoscaler` with every field that this release supports, for use with kube's `Api`."
)]
#[serde(rename_all = "camelCase")]
pub struct Spec {
    /// The workload to scale.
    pub scale_target_ref: ScaleTargetRef,
    /// The minimum number of replicas. Default 1.
    ///
    /// 0: the target is scaled to zero while there is no work, and scales up when a metric is above its
    /// activationValue. This needs a queue, or a metric that has a value without pods: external, object, or a PromQL
    /// query about something other than the target's own pods. Nothing buffers requests meanwhile, so use it for queue
    /// consumers and the like.
    ///
    /// Without such a metric, a schedule must have a minReplicas. The target is then at 0 while no scheduled minimum
    /// applies.
    ///
    /// If a user scales the target to 0, the autoscaler pauses and leaves the target at 0.
    #[serde(default = "one")]
    #[schemars(range(min = 0, max = i32::MAX))]
    pub min_replicas: i32,
    /// The maximum number of replicas.
    pub max_replicas: i32,
    /// Seconds from one evaluation to the next.
    #[serde(default = "fifteen")]
    pub interval_seconds: i32,
    /// What the operator does with its decisions.
    #[serde(default)]
    pub mode: Mode,
    /// The metrics to scale on: at most 8. Each metric recommends a number of replicas, and the largest recommendation
    /// wins. While a metric cannot be read, the target can scale up but not down. whenMissing and whenNaN can change
    /// this. Default, unless queue is set or minReplicas is 0: the CPU of the pods, at 80 percent of what they request.
    ///
    /// The metrics of a HorizontalPodAutoscaler (autoscaling/v2) can be pasted. Example, 60 percent of the CPU that the
    /// pods request: `{resource: {name: cpu, target: {averageUtilization: 60}}}`
    ///
    /// Example, 100 messages per second for each replica: `{name: publish-rate, prometheus: {query:
    /// 'sum(rate(vernemq_mqtt_publish_received{namespace="messaging"}[4m]))'}, target: {averageValue: 100}}`
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[serde(deserialize_with = "crate::omit::empty_if_null")]
    #[schemars(length(max = MAX_METRICS), extend("x-kubernetes-list-type" = "atomic"))]
    #[schemars(extend("x-kubernetes-validations" = [{
        "rule": "self.all(a, !has(a.name) || self.exists_one(b, has(b.name) && b.name == a.name))",
        "message": "each name must be unique in the list",
    }]))]
    pub metrics: Vec<Metric>,
    /// Limits on how fast the replica count may change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub behavior: Option<Behavior>,
    /// How long to wait after each change of the replica count.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cooldown: Option<Cooldown>,
    /// A minimum replica count that applies when no metric has been readable for some time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fallback: Option<Fallback>,
    /// Settings for scaling a clustered application by one member at a time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub membership: Option<Membership>,
    /// The IANA time zone, such as Europe/Berlin. Schedules require it. The forecast uses it to compare the same time
    /// of day across daylight saving changes, and defaults to UTC.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = MAX_TIME))]
    pub time_zone: Option<String>,
    /// Minimums and maximums that apply during certain periods: at most 32. They need no metric. Where periods overlap,
    /// the largest minimum and the smallest maximum apply.
    ///
    /// Example: `{name: office, minReplicas: 10, days: [Mon-Fri], from: "08:00", until: "18:00"}`
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[serde(deserialize_with = "crate::omit::empty_if_null")]
    #[schemars(length(max = MAX_SCHEDULES))]
    #[schemars(extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["name"]))]
    pub schedules: Vec<Schedule>,
    /// Adds replicas before a load that repeats daily, so that they are Ready when it arrives. The forecast uses the
    /// last seven days of each query that has target.averageValue, and neither perPod nor series. It never lowers the
    /// replica count. Use kubectl mas replay --suggest to find out whether it suits your load.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub forecast: Option<Forecast>,
    /// Removes idle pods first. A scale-down does not choose a pod that was busy at its last scrape, until the longest
    /// wait is over. For a Deployment, the operator needs the RBAC permission to patch pods: see
    /// docs/guide/busy-pods.md. Cannot be combined with membership.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub busy_pods: Option<BusyPods>,
    /// Caps what the metrics and the forecast recommend, for example at the number of Kafka partitions. The cap applies
    /// before the stabilization window, and never goes below minReplicas or a scheduled minimum.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_replicas_from: Option<MaxReplicasFrom>,
    /// Sizes a pool of queue workers from its work: the jobs in progress, plus enough slots to clear the backlog in
    /// drainSeconds. Set waiting, and either running, or arrivals and jobSeconds. Each query must return one number,
    /// and has 1 to 4096 characters. The result is a metric named queue. See docs/guide/queue-workers.md.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub queue: Option<Queue>,
    /// Whether the operator probes the series behind each PromQL query before it scales: those of the metrics, the
    /// queue, busyPods and maxReplicasFrom. The dataChecks field of a metric overrides it, and explains both values.
    /// Set Disabled if the source rejects the queries of the data checks. Default Enabled.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub data_checks: Option<DataChecks>,
    /// Whether the operator leaves the target alone if another controller owns it and has set its replica count. Set
    /// Disabled if that owner sets only the initial count, as Flagger does with an autoscalerRef. If the owner keeps
    /// reverting the operator's changes, the operator reports Contended, and only scales up. Default Enabled.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub owner_check: Option<OwnerCheck>,
    /// Spreads connected clients over the members, once after a scale-up, a restart or an aborted leave, and when the
    /// field is added. The operator disconnects clients of the fullest member until every member has 0.5 to 1.2 times
    /// the mean number of connections. The clients must reconnect by themselves, and in MQTT each disconnect publishes
    /// the client's last will. Requires membership, with a profile that has rebalance requests, such as vernemq. See
    /// docs/guide/vernemq.md. Default: only the clients of a leaving member are moved.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rebalance: Option<Rebalance>,
    /// Whether the Ready condition requires a usable metric. Helm 4 and Flux wait for that condition. So with
    /// RequireMetrics, a Prometheus outage or a new service without series fails the application's release. Scaling is
    /// the same with both values. Default IgnoreMetrics.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ready_policy: Option<ReadyPolicy>,
}

/// Whether the `Ready` condition requires a usable metric.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReadyPolicy {
    /// `Ready` is False while no metric is usable.
    RequireMetrics,
    /// `Ready` stays True while no metric is usable, and `ScalingActive` has the cause.
    IgnoreMetrics,
}

/// Whether the operator leaves a target alone whose owner has set its replica count.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Copy, Debug, PartialEq, Eq)]
pub enum OwnerCheck {
    /// The operator does not scale such a target.
    Enabled,
    /// The operator ignores the target's owner.
    Disabled,
}

impl Spec {
    /// Parses the spec and the status of a `MetricAutoscaler` of either API version.
    pub fn parse(object: &DynamicObject) -> Parsed<Self> {
        parse_spec(object)
    }

    /// Returns the metrics with their names. A metric without a name is named after its source, and a query without
    /// `dataChecks` gets that of the spec. The queue is not among them.
    pub fn named_metrics(&self) -> Vec<(String, Metric)> {
        if self.metrics.is_empty() && (self.queue.is_some() || self.is_woken_only_by_schedules()) {
            return Vec::new();
        }
        let mut metrics = named_metrics(&self.metrics);
        for (_, metric) in &mut metrics {
            if metric.prometheus.is_some() {
                metric.data_checks = metric.data_checks.or(self.data_checks);
            }
        }
        metrics
    }

    /// Returns whether a queue or a metric has a value while the target has no pods (R25).
    pub fn has_waking_metric(&self) -> bool {
        self.queue.is_some() || self.metrics.iter().any(Metric::has_value_without_pods)
    }

    /// Returns whether the target is at zero while no scheduled minimum applies (R32).
    pub fn is_woken_only_by_schedules(&self) -> bool {
        let has_minimum = self.schedules.iter().any(|schedule| schedule.min_replicas.is_some());
        self.min_replicas == 0 && has_minimum && !self.has_waking_metric()
    }

    /// Returns each query of the queue in the form of a metric, so that it can be read and checked like one. Its name
    /// is that of its [part](autoscaler_core::queue::QueuePart::name).
    pub fn queue_parts(&self) -> Vec<(String, Metric)> {
        let Some(queue) = &self.queue else { return Vec::new() };
        let parts = queue.queries().map(|(part, query)| {
            let mut metric = queue.metric(part, query);
            metric.data_checks = metric.data_checks.or(self.data_checks);
            (part.name().to_owned(), metric)
        });
        parts.collect()
    }

    /// Returns whether the data checks run for the [queries that are not metrics](Self::limiting_queries).
    pub fn checks_limiting_queries(&self) -> bool {
        self.data_checks != Some(DataChecks::Disabled)
    }

    /// Returns whether a metric is trusted to wake the target without a check: one of a metrics adapter, or a query
    /// with `dataChecks: Disabled`. A metric with a value for each pod cannot wake it.
    pub fn is_trusted_to_wake(&self) -> bool {
        let metrics = [self.named_metrics(), self.queue_parts()];
        metrics.iter().flatten().any(|(_, metric)| match &metric.prometheus {
            Some(prometheus) => prometheus.query.per_pod.is_none() && !metric.is_checked(),
            None => metric.external.is_some() || metric.object.is_some(),
        })
    }

    /// Returns the queries that are not metrics, each with the name of its field.
    pub fn limiting_queries(&self) -> impl Iterator<Item = (&'static str, &str)> {
        let busy = self.busy_pods.iter().map(|busy| ("busyPods", busy.query.as_str()));
        let cap = self.max_replicas_from.iter();
        busy.chain(cap.map(|cap| ("maxReplicasFrom", cap.query.as_str())))
    }
}
