//! One metric of a `MetricAutoscaler`: where its number comes from and what it is compared with.

#![expect(
    unreachable_pub,
    reason = "KubeSchema copies each public struct into the body of a function"
)]

use autoscaler_core::Seconds;
use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::IntOrQuantity;
use crate::limits::{MAX_DAY_SECONDS, MAX_LABEL_NAME, MAX_METRIC_NAME, MAX_QUERY};
use crate::quantity::{POSITIVE_MESSAGE, POSITIVE_RULE};

/// One metric: a source, and a target to keep it at.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = Rule::new("has(self.prometheus)").message("a metric needs a source: set prometheus.query"))]
#[x_kube(validation = Rule::new("!has(self.prometheus) || !has(self.prometheus.perPod) || has(self.target.averageValue)")
    .message("with perPod, set target.averageValue: what each pod should carry"))]
pub struct Metric {
    /// Name of the metric, unique in the list. The status, the events and the operator's own metrics use it. A DNS
    /// label of at most 63 characters, such as publish-rate.
    #[schemars(length(max = MAX_METRIC_NAME))]
    #[x_kube(validation = Rule::new("self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')")
        .message("name must be a DNS label: lower case letters, digits and '-', with a letter or digit first and last"))]
    pub name: String,

    /// The PromQL query that gives the number. A metric without it is refused.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub prometheus: Option<PrometheusQuery>,

    /// What the number is compared with. Set exactly one of value and averageValue.
    pub target: MetricTarget,

    /// What it means when the query answers with no series at all. Default Hold.
    ///
    /// Hold: the load is unknown, so the target does not scale down.
    ///
    /// Zero: there is no load. The operator believes this only if Prometheus has answered and scraped targets (it has
    /// an up series) for one look-back of the query: see lookBackSeconds. It does not believe it while a scrape target that had the
    /// series is down. Do not use Zero if several scrapers write into one store (Mimir, Thanos): a scraper that stops
    /// looks like no load.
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
}

/// A PromQL query that answers with one number, or with one for each pod.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct PrometheusQuery {
    /// The query, 1 to 4096 characters and at most 4096 bytes. The answer
    /// must be one number: a scalar or one series. If there are several series, aggregate them with sum, max or avg, or
    /// set perPod. A counter needs a rate. Its range must hold at least four scrapes: `[5m]` if Prometheus scrapes once
    /// a minute.
    ///
    /// Example: `sum(rate(http_requests_total{namespace="shop",service="cart"}[5m]))`
    #[schemars(length(min = 1, max = MAX_QUERY))]
    pub query: String,

    /// The highest allowed age of the newest sample behind the query, in seconds: 1 to 86400. The operator checks it
    /// before it scales the target. If the sample is older, the reading is Stale and the target does not scale down. A
    /// few scrape intervals are a good choice. Default: the look-back of the query (see lookBackSeconds).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = MAX_DAY_SECONDS))]
    pub max_sample_age_seconds: Option<i32>,

    /// How far the query looks back, in seconds: 1 to 86400. Set it only if the query uses a recording rule, because a
    /// recording rule hides its range. Default: the longest range in the query, plus the range of a subquery around it.
    /// A selector without a range counts as 300. Offsets do not count.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = MAX_DAY_SECONDS))]
    pub look_back_seconds: Option<i32>,

    /// Set this if the query answers with one series for each pod. Two labels of the series name the pod. Without
    /// perPod, the answer must be one number.
    ///
    /// Pods of other workloads do not count. For a pod that has not started or has no series, the operator assumes the
    /// value that makes the change smaller. Before a scale down, a pod that is younger than the range of the
    /// query counts as exactly at averageValue.
    ///
    /// Example of a query: `sum by (namespace, pod) (rate(http_requests_total[5m]))`
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "PerPod")]
    pub per_pod: Option<PerPod>,
}

/// Which labels tell whose series it is.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq, Default)]
#[serde(rename_all = "camelCase")]
pub struct PerPod {
    /// Label with the name of the pod. Default: pod. A name such as k8s.pod.name needs Prometheus 3.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String", length(max = MAX_LABEL_NAME))]
    #[x_kube(validation = Rule::new(LABEL_RULE).message(LABEL_MESSAGE))]
    pub pod_label: Option<String>,

    /// Label with the namespace of the pod. It is needed because the pods of a StatefulSet have the same names in every
    /// namespace. Default: namespace.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String", length(max = MAX_LABEL_NAME))]
    #[x_kube(validation = Rule::new(LABEL_RULE).message(LABEL_MESSAGE))]
    pub namespace_label: Option<String>,
}

/// What the API server demands of the name of a label.
const LABEL_RULE: &str = r"self.matches('^[^\\x00-\\x20\\x7f]+$')";
/// What it says otherwise.
const LABEL_MESSAGE: &str =
    "must be the name of a Prometheus label, such as pod or k8s.pod.name: not empty, and without spaces";

impl PerPod {
    /// The label with the pod's name.
    pub fn pod_label(&self) -> &str {
        self.pod_label.as_deref().unwrap_or("pod")
    }

    /// The label with its namespace.
    pub fn namespace_label(&self) -> &str {
        self.namespace_label.as_deref().unwrap_or("namespace")
    }
}

impl PrometheusQuery {
    /// The oldest age at which the newest sample may back a change of size: as given, else as far as the query looks back.
    pub fn max_sample_age(&self, look_back: Seconds) -> Seconds {
        self.max_sample_age_seconds
            .and_then(|given| u32::try_from(given).ok())
            .map_or(look_back, Seconds::new)
    }

    /// The look-back that the user gives, in place of the one read from the query.
    pub fn look_back(&self) -> Option<Seconds> {
        self.look_back_seconds
            .and_then(|given| u32::try_from(given).ok())
            .map(Seconds::new)
    }
}

/// What a metric is compared with: exactly one of value and averageValue.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq, Default)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = Rule::new("has(self.value) != has(self.averageValue)")
    .message("set exactly one of value (the query's answer itself) and averageValue (the answer divided by the replicas)"))]
pub struct MetricTarget {
    /// Keeps the answer of the query itself at this amount: the replicas change with the ratio of the answer to this
    /// amount. Use it for answers that fall when there are more replicas, such as a latency or a utilization. A total,
    /// such as the length of a queue, needs averageValue. With value, the replicas would multiply up to maxReplicas.
    ///
    /// A quantity above 0: 20, 1e3, 60m (0.06), 2Gi. Quote fractions: "0.5".
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[x_kube(validation = Rule::new(POSITIVE_RULE).message(POSITIVE_MESSAGE))]
    pub value: Option<IntOrQuantity>,

    /// Keeps the answer divided by the number of replicas at this amount: replicas = answer / averageValue, rounded up.
    /// Use it for totals, such as the requests per second of the whole workload or the length of a queue. With prometheus.perPod, the operator
    /// keeps the average of the pods at this amount.
    ///
    /// A quantity above 0: 100, 1e3, 60m (0.06), 2Gi. Quote fractions: "0.5".
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[x_kube(validation = Rule::new(POSITIVE_RULE).message(POSITIVE_MESSAGE))]
    pub average_value: Option<IntOrQuantity>,
}

/// What an empty answer means.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Copy, Debug, PartialEq, Eq, Default)]
pub enum WhenMissing {
    /// Nothing is known: do not scale down.
    #[default]
    Hold,
    /// No load.
    Zero,
    /// The metric does not take part.
    Ignore,
}

/// What NaN or -Inf means.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Copy, Debug, PartialEq, Eq, Default)]
pub enum WhenNan {
    /// Nothing is known: do not scale down.
    #[default]
    Hold,
    /// No load.
    Zero,
}
