//! Compiles one metric of a spec.

use std::time::Duration;

use autoscaler_api::{Metric, PrometheusQuery, Spec, digest};
use autoscaler_core::queue::{self, QueuePart};
use autoscaler_core::{WhenMissing, WhenNan};
use autoscaler_promql::{Pick, PlannedQuery, PodLabels, ProbeContext};
use jiff::SignedDuration;

use super::api_metric::ApiMetric;

/// The name of the source that receives a query without `source`.
pub const DEFAULT_SOURCE: &str = "default";

/// One metric of the spec, by the kind of its source.
#[derive(Debug, Clone)]
pub enum CompiledMetric {
    /// A PromQL query.
    Query(Box<QueryMetric>),
    /// A metric from one of the Kubernetes metrics APIs.
    Api {
        /// The name of the metric.
        name: String,
        /// The metric in its API.
        api: ApiMetric,
        /// The maximum age of a usable sample.
        max_sample_age: SignedDuration,
    },
    /// A metric of a kind that this version of the operator does not know (R23).
    Unknown {
        /// The name of the metric.
        name: String,
    },
}

/// A metric that the operator reads with a PromQL query.
#[derive(Debug, Clone)]
pub struct QueryMetric {
    /// The name of the metric.
    pub name: String,
    /// The parsed query.
    pub query: PlannedQuery,
    /// The name of the source that receives the query.
    pub source: String,
    /// The settings of the metric's data checks. Each evaluation adds the data about the target.
    pub checks: ProbeContext,
}

impl CompiledMetric {
    pub(super) fn new((name, metric): &(String, Metric), spec: &Spec, shared_for: Duration) -> Self {
        let name = name.clone();
        if let Some(prometheus) = &metric.prometheus {
            let mut query = QueryMetric::new(name, metric, prometheus, shared_for);
            let is_average = metric
                .target
                .as_ref()
                .is_some_and(|target| target.average_value.is_some());
            query.checks.can_estimate = is_average && spec.membership.is_none();
            query.checks.has_lock = query.checks.is_checked && metric.target.is_some() && spec.membership.is_none();
            query.checks.interval = SignedDuration::from_secs(spec.interval_seconds.into());
            query.checks.reports_long_range = spec.membership.is_none() && QueuePart::from_name(&query.name).is_none();
            return Self::Query(Box::new(query));
        }
        let Some(api) = metric.hpa_sources().next().map(ApiMetric::from) else {
            return Self::Unknown { name };
        };
        let given = metric.max_sample_age_seconds;
        Self::Api {
            name,
            max_sample_age: given.map_or(api.max_sample_age(), |age| SignedDuration::from_secs(age.into())),
            api,
        }
    }

    /// Returns the name of the metric.
    pub fn name(&self) -> &str {
        match self {
            Self::Query(metric) => &metric.name,
            Self::Api { name, .. } | Self::Unknown { name } => name,
        }
    }

    /// Returns the names of the series that the metric reads.
    pub fn series_names(&self) -> Vec<&str> {
        match self {
            Self::Query(metric) => {
                let leaves = metric.query.plan().into_iter().flat_map(|plan| &plan.leaves);
                leaves.map(|leaf| leaf.selector.name()).collect()
            }
            Self::Api { api, .. } => Vec::from_iter(api.adapter_name()),
            Self::Unknown { .. } => Vec::new(),
        }
    }

    /// Returns the query variant, if the metric is a PromQL query.
    pub fn as_query(&self) -> Option<&QueryMetric> {
        match self {
            Self::Query(metric) => Some(metric),
            Self::Api { .. } | Self::Unknown { .. } => None,
        }
    }

    /// Returns whether the metric has one value for each pod.
    pub fn is_per_pod(&self) -> bool {
        match self {
            Self::Query(metric) => metric.checks.per_pod.is_some(),
            Self::Api { api, .. } => api.is_per_pod(),
            Self::Unknown { .. } => false,
        }
    }
}

impl QueryMetric {
    /// Returns whether the query is meant to show work while the target has no pods (R25, R39).
    pub fn may_wake(&self) -> bool {
        self.checks.per_pod.is_none() && queue::may_wake(&self.name)
    }

    /// Returns whether the query has a result without any series, as `... or vector(0)` does.
    pub fn has_constant(&self) -> bool {
        self.query.plan().is_ok_and(|plan| plan.has_constant)
    }

    /// Returns whether a result without series may count as a number. A query that cannot be probed may have a constant.
    pub(crate) fn may_have_default(&self) -> bool {
        self.has_constant() || self.query.has_unknown_series() || self.checks.when_missing == Some(WhenMissing::Zero)
    }

    /// Returns a digest of all that determines the query's series. The status stores it, so it must never change.
    pub(crate) fn digest(&self) -> String {
        let mut parts = vec![self.source.as_str(), self.query.text()];
        for (name, value) in self.query.pick().into_iter().flat_map(|Pick(labels)| labels) {
            parts.extend([name.as_str(), value]);
        }
        digest(&parts.join("\n"))
    }

    /// Returns whether the data checks need the target's state even if the replica count does not change. They need it
    /// to find the series of its pods, to verify that a missing result means no load, or because no probe will follow.
    pub(crate) fn needs_target_in_steady_state(&self) -> bool {
        let checks = &self.checks;
        let may_count_as_zero = checks.when_missing == Some(WhenMissing::Zero) || checks.when_nan == WhenNan::Zero;
        checks.per_pod.is_some() || may_count_as_zero || self.query.has_unknown_series()
    }

    /// Compiles the query of `busyPods` or `maxReplicasFrom`.
    pub(super) fn limiting(spec: &Spec, field: &str, text: &str, source: &str, per_pod: Option<PodLabels>) -> Self {
        let query = PlannedQuery::new(text, None);
        Self {
            name: field.to_owned(),
            source: source.to_owned(),
            checks: ProbeContext {
                is_checked: spec.checks_limiting_queries(),
                interval: SignedDuration::from_secs(spec.interval_seconds.into()),
                per_pod,
                ..ProbeContext::new(query.look_back())
            },
            query,
        }
    }

    fn new(name: String, metric: &Metric, prometheus: &PrometheusQuery, shared_for: Duration) -> Self {
        let planned = PlannedQuery::new(&prometheus.query, prometheus.look_back());
        let query = match &prometheus.series {
            Some(labels) => planned.with_pick(Pick(labels.clone()), shared_for),
            None => planned,
        };
        let max_sample_age = prometheus.max_sample_age_seconds;
        let checks = ProbeContext {
            is_checked: metric.is_checked(),
            when_missing: metric.when_missing.map(Into::into),
            when_nan: metric.when_nan.unwrap_or_default().into(),
            per_pod: prometheus.per_pod.as_ref().map(|labels| PodLabels {
                pod: labels.pod_label().to_owned(),
                namespace: labels.namespace_label().to_owned(),
            }),
            ..ProbeContext::new(
                max_sample_age.map_or(query.default_sample_age(), |age| SignedDuration::from_secs(age.into())),
            )
        };
        Self {
            name,
            query,
            source: prometheus.source.as_deref().unwrap_or(DEFAULT_SOURCE).to_owned(),
            checks,
        }
    }
}
