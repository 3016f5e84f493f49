//! One metric of a `MetricAutoscaler` in `v1beta1`: those of `autoscaling/v2` as they stand there, and a PromQL query.

#![expect(
    unreachable_pub,
    reason = "KubeSchema copies each public struct into the body of a function"
)]
#![expect(
    clippy::doc_markdown,
    reason = "kubectl explain shows this text as it stands, without Markdown"
)]

use std::collections::BTreeMap;

use kube::KubeSchema;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};

use super::{ContainerResourceMetric, ExternalMetric, HpaSource, HpaTarget, ObjectMetric, PodsMetric, ResourceMetric};
use crate::limits::{MAX_DAY_SECONDS, MAX_LABEL_VALUE, MAX_METRIC_NAME, MAX_SELECTOR_ENTRIES, MAX_SOURCE_NAME};
use crate::quantity::{NOT_NEGATIVE_MESSAGE, NOT_NEGATIVE_RULE};
use crate::{IntOrQuantity, MetricTarget, PrometheusQuery, WhenMissing, WhenNan};

/// The fields of a metric that are sources. A metric without any of them is of a kind that this version does not know.
pub(crate) const SOURCES: [&str; 6] = [
    "prometheus",
    "resource",
    "containerResource",
    "pods",
    "object",
    "external",
];

/// One metric: a source, and a target to keep it at.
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
    .message("with perPod, set target.averageValue: what each pod should carry"))]
#[x_kube(validation = Rule::new("!has(self.prometheus) || !has(self.maxSampleAgeSeconds)")
    .message("for a query, put maxSampleAgeSeconds inside prometheus")
    .field_path(".maxSampleAgeSeconds"))]
#[x_kube(validation = Rule::new("!has(self.activationValue) || has(self.external) || has(self.object) || (has(self.prometheus) && !has(self.prometheus.perPod))")
    .message("a metric of pods cannot wake a target: activationValue is for external, object and queries without perPod")
    .field_path(".activationValue"))]
#[x_kube(validation = Rule::new("!has(self.dataChecks) || has(self.prometheus)")
    .message("dataChecks is only for a PromQL query")
    .field_path(".dataChecks"))]
pub struct Metric {
    /// Name of the metric, unique in the list. The status, the events and the operator's own metrics use it. A DNS
    /// label of at most 63 characters, such as publish-rate. Default: made from what is measured, such as cpu.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String", length(max = MAX_METRIC_NAME))]
    #[x_kube(validation = Rule::new("self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')")
        .message("name must be a DNS label: lower case letters, digits and '-', with a letter or digit first and last"))]
    pub name: Option<String>,

    /// Optional, as a HorizontalPodAutoscaler has it. It must agree with the field that is set, such as resource.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "MetricType")]
    pub r#type: Option<MetricType>,

    /// A PromQL query. Set target next to prometheus, not inside it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "PrometheusMetric")]
    pub prometheus: Option<PrometheusMetric>,

    /// CPU or memory of the pods, from metrics-server. averageUtilization compares their use with what they request.
    /// averageValue compares their average use with an amount.
    ///
    /// Example: `{name: cpu, target: {averageUtilization: 60}}`
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "ResourceMetric")]
    pub resource: Option<ResourceMetric>,

    /// CPU or memory of one container in each pod, from metrics-server.
    ///
    /// Example: `{name: cpu, container: app, target: {averageUtilization: 60}}`
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "ContainerResourceMetric")]
    pub container_resource: Option<ContainerResourceMetric>,

    /// A metric of each pod, from an adapter of the custom metrics API, such as prometheus-adapter.
    ///
    /// Example: `{metric: {name: requests-per-second}, target: {averageValue: 100}}`
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "PodsMetric")]
    pub pods: Option<PodsMetric>,

    /// A metric of one other object, such as an Ingress, from an adapter of the custom metrics API.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "ObjectMetric")]
    pub object: Option<ObjectMetric>,

    /// A metric of something outside the cluster, such as a queue, from an adapter of the external metrics API.
    ///
    /// Example: `{metric: {name: queue-length, selector: {matchLabels: {queue: orders}}}, target: {averageValue: 30}}`
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "ExternalMetric")]
    pub external: Option<ExternalMetric>,

    /// What the answer of the PromQL query is compared with. Set exactly one of value and averageValue. Other types of
    /// metric have their own, nested target field.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "MetricTarget")]
    pub target: Option<MetricTarget>,

    /// Only with minReplicas 0: the target sleeps while this metric is at or below this amount, and wakes when it is
    /// above. It is compared with the whole answer, not with an average. A quantity of 0 or above. Default 0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[x_kube(validation = Rule::new(NOT_NEGATIVE_RULE).message(NOT_NEGATIVE_MESSAGE))]
    pub activation_value: Option<IntOrQuantity>,

    /// The highest allowed age of a sample from metrics-server or an adapter, in seconds: 1 to 86400. An older sample does not
    /// count. Default: 180 for CPU and memory, 600 for the others. A query has this field inside prometheus.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "i32", range(min = 1, max = MAX_DAY_SECONDS))]
    pub max_sample_age_seconds: Option<i32>,

    /// What it means when there is no result at all: no series, or no sample. Default Hold. If the field is not set, the
    /// 0 of `... or vector(0)` counts as Zero, and an adapter's 0 is no work.
    ///
    /// Hold: the load is unknown, so the target does not scale down. If you set Hold explicitly, an adapter's 0 keeps the
    /// last replica too.
    ///
    /// Zero: there is no load. For a query, this applies once Prometheus has been scraping for a whole look-back (see
    /// lookBackSeconds). The operator checks the up series for that. Zero does not apply while a scrape target that had
    /// the series is down, or a pod that supplies them is not scraped. Do not use Zero if several scrapers write into one
    /// store (Mimir, Thanos): a scraper that stops looks like no load.
    ///
    /// Ignore: the decision is made without this metric.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "WhenMissing")]
    pub when_missing: Option<WhenMissing>,

    /// What it means when the query returns NaN, such as 0/0 for a ratio without load, or -Inf. Default Hold. +Inf is
    /// always work: it blocks scaling down, and keeps the last replica.
    ///
    /// Hold: the load is unknown, so the target does not scale down.
    ///
    /// Zero: there is no load. This applies under the same conditions as for whenMissing. Instead of up series, fresh
    /// series behind every selector are enough.
    #[serde(default, rename = "whenNaN", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "WhenNan")]
    pub when_nan: Option<WhenNan>,

    /// Whether the operator probes the series behind a PromQL query before it scales. Default Enabled.
    ///
    /// Enabled: stale or lost data does not scale the target down, and load that is counted twice does not scale it up.
    ///
    /// Disabled: the operator sends no probes, and scales on the query's result. whenMissing and whenNaN apply at once,
    /// and the metric is trusted to wake the target. A failed query or a warning still blocks scaling down.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "DataChecks")]
    pub data_checks: Option<DataChecks>,
}

/// Whether the data checks run for a query.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Copy, Debug, PartialEq, Eq, Default)]
#[non_exhaustive]
pub enum DataChecks {
    /// The operator probes the query's series before it scales.
    #[default]
    Enabled,
    /// The operator scales on the query's result.
    Disabled,
}

pub(crate) const SERIES_OR_PER_POD: &str =
    "set series or perPod, not both: perPod picks the series of the target's pods by itself";

/// A PromQL query, which source is asked, and which series of the answer is read.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[x_kube(validation = Rule::new("!has(self.series) || !has(self.perPod)").message(SERIES_OR_PER_POD))]
pub struct PrometheusMetric {
    /// The fields that `v1alpha1` has too.
    #[serde(flatten)]
    pub query: PrometheusQuery,

    /// Name of the source to ask, such as team-a. The administrator lists the sources, and says which namespaces may use
    /// each. Without this field, the operator asks the source named default: the Prometheus that it was installed with.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String", length(max = MAX_SOURCE_NAME))]
    #[x_kube(validation = Rule::new("self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')")
        .message("must be the name that the administrator has given a source, such as team-a, and not a URL"))]
    pub source: Option<String>,

    /// Labels that pick one series of an answer that has many. All autoscalers with the same query then share one
    /// request. They also share the checks of the data's age and coverage. Without this field, the query must answer
    /// with one series.
    ///
    /// Example, for `sum by (namespace, service) (rate(http_requests_total[5m]))`: `{namespace: shop, service: cart}`
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "labels")]
    pub series: Option<BTreeMap<String, String>>,
}

fn labels(_: &mut SchemaGenerator) -> Schema {
    json_schema!({
        "type": "object",
        "minProperties": 1,
        "maxProperties": MAX_SELECTOR_ENTRIES,
        "additionalProperties": {"type": "string", "maxLength": MAX_LABEL_VALUE},
    })
}

impl Metric {
    /// Its PromQL query, if it has one.
    pub fn query(&self) -> Option<&PrometheusQuery> {
        self.prometheus.as_ref().map(|prometheus| &prometheus.query)
    }

    /// Returns false if the user has disabled the data checks.
    pub fn is_checked(&self) -> bool {
        self.data_checks != Some(DataChecks::Disabled)
    }

    /// Its sources but `prometheus`: one at most, if it is valid.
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

    /// What a `HorizontalPodAutoscaler` without metrics measures.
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

impl From<crate::Metric> for Metric {
    fn from(older: crate::Metric) -> Self {
        let crate::Metric {
            name,
            prometheus,
            target,
            when_missing,
            when_nan,
        } = older;
        Self {
            name: Some(name),
            target: prometheus.is_some().then_some(target),
            prometheus: prometheus.map(|query| PrometheusMetric {
                query,
                source: None,
                series: None,
            }),
            when_missing,
            when_nan,
            ..Self::default()
        }
    }
}

/// The sources, by the names that a HorizontalPodAutoscaler gives them.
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
