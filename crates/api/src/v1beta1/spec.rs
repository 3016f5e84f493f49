//! The complete spec of `v1beta1`, which later releases extend with new fields, and its typed resource.

use autoscaler_core::queue::QueuePolicy;
use autoscaler_core::{Policy, Seconds};
use kube::CustomResource;
use kube::core::DynamicObject;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{
    BusyPods, DataChecks, Forecast, MaxReplicasFrom, Metric, MetricAutoscalerSpec, Queue, Schedule, Status,
    named_metrics, parse_spec,
};
use crate::autoscaler::{fifteen, one};
use crate::{Behavior, Cooldown, Fallback, Membership, Mode, Parsed, ScaleTargetRef, SpecError, convert};

/// The spec of a `MetricAutoscaler`, with every field that this release supports.
///
/// It replaces [`MetricAutoscalerSpec`], which cannot gain fields without breaking struct literals in other crates. To
/// create a `Spec`, parse or deserialize it, or convert a [`MetricAutoscalerSpec`].
#[derive(CustomResource, Serialize, Deserialize, Clone, Debug, PartialEq)]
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
    doc = "A `MetricAutoscaler` with every field that this release supports, for use with kube's `Api`.",
    attr = "non_exhaustive"
)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct Spec {
    /// The workload to scale.
    pub scale_target_ref: ScaleTargetRef,
    /// The minimum number of replicas. With 0, the target is scaled to zero while there is no work.
    #[serde(default = "one")]
    pub min_replicas: i32,
    /// The maximum number of replicas.
    pub max_replicas: i32,
    /// Seconds from one evaluation to the next.
    #[serde(default = "fifteen")]
    pub interval_seconds: i32,
    /// What the operator does with its decisions.
    #[serde(default)]
    pub mode: Mode,
    /// The metrics to scale on. Without any, and without a queue, the autoscaler aims at 80 percent CPU utilization,
    /// like a `HorizontalPodAutoscaler`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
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
    /// The IANA time zone of the schedules and of the forecast's time of day.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub time_zone: Option<String>,
    /// Minimums and maximums that apply during certain periods.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub schedules: Vec<Schedule>,
    /// Settings for adding replicas before a load that repeats daily.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub forecast: Option<Forecast>,
    /// Settings for removing idle pods first.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub busy_pods: Option<BusyPods>,
    /// A query whose result caps the recommendation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_replicas_from: Option<MaxReplicasFrom>,
    /// Whether the data checks run for each query that has no such setting of its own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub data_checks: Option<DataChecks>,
    /// The queries and settings that size a pool of queue workers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub queue: Option<Queue>,
    /// Whether the operator leaves a target alone whose owner has set its replica count.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub owner_check: Option<OwnerCheck>,
}

/// Whether the operator leaves the target alone if another controller owns it and has set its replica count. Set
/// Disabled if that owner sets only the initial count, as Flagger does with an autoscalerRef. The operator still backs
/// off if the owner reverts its changes. Default Enabled.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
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

    /// Validates the queue, if there is one, and converts it to the settings of the core.
    pub fn queue_policy(&self) -> Result<Option<QueuePolicy>, SpecError> {
        let settings = |queue| convert::queue::settings(queue, self.min_replicas == 0);
        self.queue.as_ref().map(settings).transpose()
    }

    /// Returns whether the data checks run for the [queries that are not metrics](Self::limiting_queries).
    pub fn checks_limiting_queries(&self) -> bool {
        self.data_checks != Some(DataChecks::Disabled)
    }

    /// Returns the queries that are not metrics, each with the name of its field.
    pub fn limiting_queries(&self) -> impl Iterator<Item = (&'static str, &str)> {
        let busy = self.busy_pods.iter().map(|busy| ("busyPods", busy.query.as_str()));
        let cap = self.max_replicas_from.iter();
        busy.chain(cap.map(|cap| ("maxReplicasFrom", cap.query.as_str())))
    }

    /// Validates the spec and converts it to the policy of the core. `look_back` returns the range of the query of the
    /// named metric or part of the queue, because this crate does not parse PromQL.
    pub fn policy(&self, look_back: impl Fn(&str) -> Seconds) -> Result<Policy, SpecError> {
        convert::policy_of(self, look_back)
    }
}

impl From<MetricAutoscalerSpec> for Spec {
    fn from(older: MetricAutoscalerSpec) -> Self {
        let MetricAutoscalerSpec {
            scale_target_ref,
            min_replicas,
            max_replicas,
            interval_seconds,
            mode,
            metrics,
            behavior,
            cooldown,
            fallback,
            membership,
        } = older;
        Self {
            scale_target_ref,
            min_replicas,
            max_replicas,
            interval_seconds,
            mode,
            metrics,
            behavior,
            cooldown,
            fallback,
            membership,
            time_zone: None,
            schedules: Vec::new(),
            forecast: None,
            busy_pods: None,
            max_replicas_from: None,
            data_checks: None,
            queue: None,
            owner_check: None,
        }
    }
}
