//! One metric of a `MetricAutoscaler`: a PromQL query, or any metric type of `autoscaling/v2`.

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{ContainerResourceMetric, ExternalMetric, HpaSource, HpaTarget, ObjectMetric, PodsMetric, ResourceMetric};
use crate::limits::{MAX_DAY_SECONDS, MAX_METRIC_NAME};
use crate::quantity::{NOT_NEGATIVE_MESSAGE, NOT_NEGATIVE_RULE};
use crate::{IntOrQuantity, MetricTarget, PrometheusQuery, WhenMissing, WhenNan};

/// The source fields of a metric. A metric with none of them is of a kind that this version does not know.
pub(crate) const SOURCES: [&str; 6] = [
    "prometheus",
    "resource",
    "containerResource",
    "pods",
    "object",
    "external",
];

/// A metric to scale on: its source and its target value.
#[serde_with::apply(Option => #[serde(default, skip_serializing_if = "Option::is_none")])]
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Default)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = Rule::new("[has(self.prometheus), has(self.resource), has(self.containerResource), has(self.pods), has(self.object), has(self.external)].filter(is, is).size() == 1")
    .message("a metric needs exactly one of prometheus, resource, containerResource, pods, object or external"))]
#[x_kube(validation = Rule::new("!has(self.type) || (self.type == 'Prometheus' ? has(self.prometheus) : self.type == 'Resource' ? has(self.resource) : self.type == 'ContainerResource' ? has(self.containerResource) : self.type == 'Pods' ? has(self.pods) : self.type == 'Object' ? has(self.object) : has(self.external))")
    .message("type does not match the field that is set: leave type out, or make the two agree")
    .field_path(".type"))]
#[x_kube(validation = Rule::new("has(self.prometheus) == has(self.target)")
    .message("put target beside prometheus; for other types of metric put it inside, as in resource.target"))]
#[x_kube(validation = Rule::new("!has(self.prometheus) || !has(self.prometheus.perPod) || !has(self.target) || has(self.target.averageValue)")
    .message("with perPod, set target.averageValue: the target value for each pod"))]
#[x_kube(validation = Rule::new("!has(self.prometheus) || !has(self.maxSampleAgeSeconds)")
    .message("for a query, put maxSampleAgeSeconds inside prometheus")
    .field_path(".maxSampleAgeSeconds"))]
#[x_kube(validation = Rule::new("!has(self.activationValue) || has(self.external) || has(self.object) || (has(self.prometheus) && !has(self.prometheus.perPod))")
    .message("a per-pod metric cannot wake a target: activationValue is for external, object and queries without perPod")
    .field_path(".activationValue"))]
#[x_kube(validation = Rule::new("!has(self.dataChecks) || has(self.prometheus)")
    .message("dataChecks is only for a PromQL query")
    .field_path(".dataChecks"))]
pub struct Metric {
    /// Name of the metric, unique in the list. The status, the events and the operator's own metrics use it. A DNS
    /// label of at most 63 characters, such as publish-rate. Default: derived from the source, such as cpu.
    #[schemars(with = "String", length(max = MAX_METRIC_NAME))]
    #[x_kube(validation = Rule::new("self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')")
        .message("name must be a DNS label: lower case letters, digits and '-', with a letter or digit first and last"))]
    pub name: Option<String>,

    /// The type of the source, as in a HorizontalPodAutoscaler. Optional. It must match the field that is set, such as
    /// resource.
    #[schemars(with = "MetricType")]
    pub r#type: Option<MetricType>,

    /// A PromQL query. Set target next to prometheus, not inside it.
    #[schemars(with = "PrometheusQuery")]
    pub prometheus: Option<PrometheusQuery>,

    /// CPU or memory of the pods, from metrics-server. averageUtilization compares their usage with their requests.
    /// averageValue compares their average usage with a quantity.
    ///
    /// Example: `{name: cpu, target: {averageUtilization: 60}}`
    #[schemars(with = "ResourceMetric")]
    pub resource: Option<ResourceMetric>,

    /// CPU or memory of one container in each pod, from metrics-server.
    ///
    /// Example: `{name: cpu, container: app, target: {averageUtilization: 60}}`
    #[schemars(with = "ContainerResourceMetric")]
    pub container_resource: Option<ContainerResourceMetric>,

    /// A metric of each pod, from an adapter of the custom metrics API, such as prometheus-adapter.
    ///
    /// Example: `{metric: {name: requests-per-second}, target: {averageValue: 100}}`
    #[schemars(with = "PodsMetric")]
    pub pods: Option<PodsMetric>,

    /// A metric of one other object, such as an Ingress, from an adapter of the custom metrics API.
    #[schemars(with = "ObjectMetric")]
    pub object: Option<ObjectMetric>,

    /// A metric of something outside the cluster, such as a queue, from an adapter of the external metrics API.
    ///
    /// Example: `{metric: {name: queue-length, selector: {matchLabels: {queue: orders}}}, target: {averageValue: 30}}`
    #[schemars(with = "ExternalMetric")]
    pub external: Option<ExternalMetric>,

    /// The target value for the result of the PromQL query. Set exactly one of value and averageValue. Other types of
    /// metric have their own, nested target field.
    #[schemars(with = "MetricTarget")]
    pub target: Option<MetricTarget>,

    /// The threshold for scaling from zero. It applies only if minReplicas is 0. The target stays at zero while this
    /// metric is at or below the threshold, and scales up when the metric is above it. The threshold is compared with
    /// the whole result, not with an average. A quantity of 0 or above. Default 0.
    #[x_kube(validation = Rule::new(NOT_NEGATIVE_RULE).message(NOT_NEGATIVE_MESSAGE))]
    pub activation_value: Option<IntOrQuantity>,

    /// The maximum age of a sample from metrics-server or an adapter, in seconds: 1 to 86400. An older sample is
    /// ignored. Default: 180 for CPU and memory, 600 for the others. For a query, set this field inside prometheus.
    #[schemars(with = "i32", range(min = 1, max = MAX_DAY_SECONDS))]
    pub max_sample_age_seconds: Option<i32>,

    /// How to treat an empty result: no series, or no sample. Default Hold. If the field is not set, the 0 of `... or
    /// vector(0)` counts as Zero once a metric has had series, and a 0 from an adapter means that there is no work.
    ///
    /// Hold: the load is unknown, so the target does not scale down, and a sleeping one gets one replica after five
    /// minutes. If you set Hold explicitly, a 0 from an adapter also keeps the last replica.
    ///
    /// Zero: there is no load. For a query, this applies once Prometheus has been scraping for the query's whole
    /// lookback (see lookBackSeconds). The operator checks the up series for that. Zero does not apply while a scrape
    /// target that supplied the query's series is down, or while a pod that supplies them is not scraped. Do not use
    /// Zero if several scrapers write into one store (Mimir, Thanos): a scraper that stops looks like no load.
    ///
    /// Ignore: the decision is made without this metric.
    #[schemars(with = "WhenMissing")]
    pub when_missing: Option<WhenMissing>,

    /// How to treat a result of NaN (such as 0/0 for a ratio without load) or -Inf. Default Hold. +Inf always counts as
    /// load: it blocks scaling down, and keeps the last replica.
    ///
    /// Hold: the load is unknown, so the target does not scale down.
    ///
    /// Zero: there is no load. This has the same conditions as whenMissing: Zero, with one exception. If every selector
    /// of the query has fresh series, no up series is needed.
    #[serde(rename = "whenNaN")]
    #[schemars(with = "WhenNan")]
    pub when_nan: Option<WhenNan>,

    /// Whether the operator probes the series behind a PromQL query before it scales. Default: spec.dataChecks, or
    /// else Enabled.
    ///
    /// Enabled: stale or lost data does not scale the target down, and series that have ended do not scale it up.
    ///
    /// Disabled: the operator sends no probes, and scales on the query's result. whenMissing and whenNaN apply at once.
    /// The operator assumes that the metric can scale the target up from zero. A failed query, or a response with a
    /// warning, still blocks scaling down.
    #[schemars(with = "DataChecks")]
    pub data_checks: Option<DataChecks>,
}

/// Whether the data checks run for a query.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Copy, Debug, PartialEq, Eq, Default)]
pub enum DataChecks {
    /// The operator probes the query's series before it scales.
    #[default]
    Enabled,
    /// The operator scales on the query's result.
    Disabled,
}

impl Metric {
    /// Returns whether the metric is a single number, which can exist while the target has no pods.
    pub(crate) fn has_value_without_pods(&self) -> bool {
        self.prometheus.as_ref().is_some_and(|query| query.per_pod.is_none())
            || self.external.is_some()
            || self.object.is_some()
    }

    /// Returns why this metric cannot have a forecast, or `None` if it can. Only a total that does not depend on the
    /// replica count can be forecast (R33).
    pub fn forecast_obstacle(&self) -> Option<&'static str> {
        let Some(prometheus) = &self.prometheus else {
            return Some("it is not a PromQL query, and the metrics APIs keep no history");
        };
        if self.target.as_ref().is_none_or(|target| target.average_value.is_none()) {
            Some("its target is a value, which depends on the replica count")
        } else if prometheus.per_pod.is_some() {
            Some("it has perPod, and the load of one pod depends on the replica count")
        } else if prometheus.series.is_some() {
            Some("it has series, and the history of all of its query's series would be too large")
        } else {
            None
        }
    }

    /// Returns false if the user has disabled the data checks.
    pub fn is_checked(&self) -> bool {
        self.data_checks != Some(DataChecks::Disabled)
    }

    /// Returns the metric's sources other than `prometheus`. A valid metric has at most one.
    pub fn hpa_sources(&self) -> impl Iterator<Item = HpaSource<'_>> {
        let sources = [
            self.resource.as_ref().map(HpaSource::Resource),
            self.container_resource.as_ref().map(HpaSource::ContainerResource),
            self.pods.as_ref().map(HpaSource::Pods),
            self.object.as_ref().map(HpaSource::Object),
            self.external.as_ref().map(HpaSource::External),
        ];
        sources.into_iter().flatten()
    }

    /// Returns the default metric of a `HorizontalPodAutoscaler`: 80 percent CPU utilization.
    pub(super) fn default_cpu() -> Self {
        let target = HpaTarget {
            average_utilization: Some(80),
            ..HpaTarget::default()
        };
        let name = "cpu".to_owned();
        Self {
            resource: Some(ResourceMetric { name, target }),
            ..Self::default()
        }
    }
}

/// The type of a metric's source, named as in a HorizontalPodAutoscaler.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Copy, Debug, PartialEq, Eq)]
pub enum MetricType {
    /// See [`Metric::prometheus`].
    Prometheus,
    /// See [`Metric::resource`].
    Resource,
    /// See [`Metric::container_resource`].
    ContainerResource,
    /// See [`Metric::pods`].
    Pods,
    /// See [`Metric::object`].
    Object,
    /// See [`Metric::external`].
    External,
}
