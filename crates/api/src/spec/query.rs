//! The PromQL query of a metric, its target value, and the treatment of an unusable result.

use std::collections::BTreeMap;

use autoscaler_core::Seconds;
use kube::KubeSchema;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};

use crate::IntOrQuantity;
use crate::limits::{
    MAX_DAY_SECONDS, MAX_LABEL_NAME, MAX_LABEL_VALUE, MAX_QUERY, MAX_SELECTOR_ENTRIES, MAX_SOURCE_NAME,
};
use crate::quantity::{POSITIVE_MESSAGE, POSITIVE_RULE};

pub(super) const SOURCE_RULE: &str = "self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')";
pub(super) const SOURCE_MESSAGE: &str =
    "must be the name that the administrator has given a source, such as team-a, and not a URL";

pub(crate) const SERIES_OR_PER_POD: &str =
    "set series or perPod, not both: perPod picks the series of the target's pods by itself";

/// A PromQL query that returns one number, or one number for each pod.
#[serde_with::apply(Option => #[serde(default, skip_serializing_if = "Option::is_none")])]
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq, Default)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = Rule::new("!has(self.series) || size(self.series) == 0 || !has(self.perPod)").message(SERIES_OR_PER_POD))]
pub struct PrometheusQuery {
    /// The query: 1 to 4096 characters, and at most 4096 bytes. The result must be one number: a scalar or one series.
    /// If there are several series, aggregate them with sum, max or avg, or set perPod. A counter needs a rate, whose
    /// range must cover two scrapes, and should cover four. `[2m]` works if Prometheus scrapes at least once a minute.
    ///
    /// Example: `sum(rate(http_requests_total{namespace="shop",service="cart"}[2m]))`
    #[schemars(length(min = 1, max = MAX_QUERY))]
    pub query: String,

    /// The maximum age of the newest sample that the query reads, in seconds: 1 to 86400. The operator checks it before
    /// it scales the target. If the sample is older, the reading is Stale and scales neither up nor down. A few
    /// scrape intervals are a good choice. Default: the longest range in the query, where a selector without a range
    /// counts as 300, or lookBackSeconds if that is more.
    #[schemars(range(min = 1, max = MAX_DAY_SECONDS))]
    pub max_sample_age_seconds: Option<i32>,

    /// How far the query looks back, in seconds: 1 to 86400. Set it only if the query uses a recording rule, because a
    /// recording rule hides its range. Default: the longest range in the query, plus the range of a subquery around it.
    /// A selector without a range counts as 300. Offsets do not count.
    #[schemars(range(min = 1, max = MAX_DAY_SECONDS))]
    pub look_back_seconds: Option<i32>,

    /// Set this if the query returns one series for each pod. Two labels of each series identify the pod. Without
    /// perPod, the result must be one number.
    ///
    /// Pods of other workloads are ignored. For a pod that has not started or has no series, the operator assumes the
    /// value that makes the change of the replica count smaller. For a scale-down, a pod that is younger than the range
    /// of the query counts as if its value were exactly averageValue.
    ///
    /// The range of a rate needs four scrapes if the series are pushed or come from cAdvisor.
    ///
    /// Example of a query: `sum by (namespace, pod) (rate(http_requests_total{namespace="shop"}[2m]))`
    #[schemars(with = "PerPod")]
    pub per_pod: Option<PerPod>,

    /// Name of the source to query, such as team-a. The administrator defines the sources, and which namespaces may use
    /// each. Without this field, the operator queries the source named default: the Prometheus that it was installed
    /// with.
    #[schemars(with = "String", length(max = MAX_SOURCE_NAME))]
    #[x_kube(validation = Rule::new(SOURCE_RULE).message(SOURCE_MESSAGE))]
    pub source: Option<String>,

    /// Labels that select one series from a result that has many. All autoscalers with the same query then share one
    /// request. They also share the checks of the data's age and coverage. Without this field, the query must return
    /// one series.
    ///
    /// Example, for `sum by (namespace, service) (rate(http_requests_total[2m]))`: `{namespace: shop, service: cart}`
    #[serde(deserialize_with = "crate::omit::none_if_empty")]
    #[schemars(schema_with = "labels")]
    pub series: Option<BTreeMap<String, String>>,
}

fn labels(_: &mut SchemaGenerator) -> Schema {
    json_schema!({
        "type": "object",
        "maxProperties": MAX_SELECTOR_ENTRIES,
        "additionalProperties": {"type": "string", "maxLength": MAX_LABEL_VALUE},
    })
}

/// The labels that identify the pod of a series.
#[serde_with::apply(Option => #[serde(default, skip_serializing_if = "Option::is_none")])]
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq, Default)]
#[serde(rename_all = "camelCase")]
pub struct PerPod {
    /// Label with the name of the pod. Default: pod. A name such as k8s.pod.name needs Prometheus 3.
    #[schemars(with = "String", length(max = MAX_LABEL_NAME))]
    #[x_kube(validation = Rule::new(LABEL_RULE).message(LABEL_MESSAGE))]
    pub pod_label: Option<String>,

    /// Label with the namespace of the pod. It is needed because StatefulSets in different namespaces can have pods
    /// with the same name. Default: namespace.
    #[schemars(with = "String", length(max = MAX_LABEL_NAME))]
    #[x_kube(validation = Rule::new(LABEL_RULE).message(LABEL_MESSAGE))]
    pub namespace_label: Option<String>,
}

/// The CEL rule that validates a label name.
const LABEL_RULE: &str = r"self.matches('^[^\\x00-\\x20\\x7f]+$')";
/// The API server's message when `LABEL_RULE` fails.
const LABEL_MESSAGE: &str =
    "must be the name of a Prometheus label, such as pod or k8s.pod.name: not empty, and without spaces";

impl PerPod {
    /// Returns the label that holds the pod's name.
    pub fn pod_label(&self) -> &str {
        self.pod_label.as_deref().unwrap_or("pod")
    }

    /// Returns the label that holds the pod's namespace.
    pub fn namespace_label(&self) -> &str {
        self.namespace_label.as_deref().unwrap_or("namespace")
    }
}

impl PrometheusQuery {
    /// Returns `lookBackSeconds`, which overrides the lookback derived from the query.
    pub fn look_back(&self) -> Option<Seconds> {
        self.look_back_seconds
            .and_then(|given| u32::try_from(given).ok())
            .map(Seconds::new)
    }
}

/// The target value of a metric. Set exactly one of value and averageValue.
#[serde_with::apply(Option => #[serde(default, skip_serializing_if = "Option::is_none")])]
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq, Default)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = Rule::new("has(self.value) != has(self.averageValue)")
    .message("set exactly one of value (the query's result itself) and averageValue (the result divided by the replicas)"))]
pub struct MetricTarget {
    /// The target value for the query's result itself: the replica count is multiplied by result / value. Use it for
    /// results that fall when there are more replicas, such as a latency or a utilization. Use averageValue for a
    /// total, such as the length of a queue. Otherwise the replica count would keep growing until it reaches
    /// maxReplicas.
    ///
    /// A quantity above 0: 20, 1e3, 60m (0.06), 2Gi. Quote fractions: "0.5".
    #[x_kube(validation = Rule::new(POSITIVE_RULE).message(POSITIVE_MESSAGE))]
    pub value: Option<IntOrQuantity>,

    /// The target value for the query's result divided by the number of replicas: replicas = result / averageValue,
    /// rounded up. Use it for totals, such as the requests per second of the whole workload or the length of a queue.
    /// With prometheus.perPod, it is the target value for the average of the pods.
    ///
    /// A quantity above 0: 100, 1e3, 60m (0.06), 2Gi. Quote fractions: "0.5".
    #[x_kube(validation = Rule::new(POSITIVE_RULE).message(POSITIVE_MESSAGE))]
    pub average_value: Option<IntOrQuantity>,
}

/// How to treat an empty query result.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Copy, Debug, PartialEq, Eq, Default)]
pub enum WhenMissing {
    /// The load is unknown, so the target does not scale down.
    #[default]
    Hold,
    /// There is no load.
    Zero,
    /// The decision is made without this metric.
    Ignore,
}

/// How to treat a result of NaN or -Inf.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Copy, Debug, PartialEq, Eq, Default)]
pub enum WhenNan {
    /// The load is unknown, so the target does not scale down.
    #[default]
    Hold,
    /// There is no load.
    Zero,
}
