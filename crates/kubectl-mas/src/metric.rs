//! One metric of an autoscaler, with heuristics that classify it by its query and its series names.

use autoscaler_api::HpaSource;
use autoscaler_core::policy::Source;
use autoscaler_core::queue::QueuePart;
use autoscaler_core::{MetricPolicy, Target, TargetKind};
use autoscaler_evaluation::spec::{CompiledMetric, QueryMetric};
use autoscaler_promql::metric_names::{has_word, is_duration, is_queue};
use autoscaler_promql::mistakes::{QueryMistake, QueryUse, SeriesShape};
use autoscaler_promql::plan::Pitfall;
use autoscaler_promql::{Leaf, PlanError, PlannedQuery};
use serde_json::Value;

use crate::promql::narrowed;

#[derive(Debug, Clone)]
pub(crate) struct Metric {
    /// The index in `spec.metrics`.
    pub(crate) index: usize,
    pub(crate) spec: autoscaler_api::Metric,
    pub(crate) policy: MetricPolicy,
    /// The metric as the operator compiles it.
    pub(crate) compiled: CompiledMetric,
    /// The query of `compiled`, if it has one.
    pub(crate) query: Option<PlannedQuery>,
    /// Whether `spec.forecast` applies to this metric, if it is set.
    pub(crate) supports_forecast: bool,
}

impl Metric {
    /// Creates a metric with the index 0, and without a forecast.
    pub(crate) fn new(spec: autoscaler_api::Metric, compiled: &CompiledMetric, policy: MetricPolicy) -> Self {
        Self {
            index: 0,
            spec,
            policy,
            compiled: compiled.clone(),
            query: compiled.as_query().map(|it| it.query.clone()),
            supports_forecast: false,
        }
    }

    pub(crate) fn name(&self) -> &str {
        &self.policy.name
    }

    /// Returns whether this is a query of `spec.queue` that can be empty in normal operation.
    pub(crate) fn may_be_empty(&self) -> bool {
        use QueuePart::{Completed, JobSecondsFrom, Running};
        matches!(
            QueuePart::from_name(self.name()),
            Some(Running | Completed | JobSecondsFrom)
        )
    }

    /// Returns the resource name of a CPU or memory metric, and the container if the metric names one.
    pub(crate) fn resource(&self) -> Option<(&str, Option<&str>)> {
        match self.spec.hpa_sources().next()? {
            HpaSource::Resource(of) => Some((&of.name, None)),
            HpaSource::ContainerResource(of) => Some((&of.name, Some(&of.container))),
            HpaSource::Pods(_) | HpaSource::Object(_) | HpaSource::External(_) => None,
        }
    }

    /// Returns whether the metric is the CPU usage, from the metrics API or from cAdvisor's series.
    pub(crate) fn is_cpu(&self) -> bool {
        matches!(self.resource(), Some(("cpu", _)))
            || self
                .series_names()
                .iter()
                .any(|name| name.contains("container_cpu_usage_seconds"))
    }

    pub(crate) fn is_memory(&self) -> bool {
        self.resource().is_some_and(|(name, _)| name == "memory")
    }

    /// Returns the JSON pointer of the metric's target value, and that value as written in the spec.
    pub(crate) fn written_target(&self) -> Option<(String, Value)> {
        let amount = match self.policy.target?.kind() {
            TargetKind::Value => "value",
            TargetKind::AverageValue => "averageValue",
            TargetKind::Utilization => "averageUtilization",
        };
        let written = serde_json::to_value(&self.spec).ok()?;
        let sources = ["", "/resource", "/containerResource", "/pods", "/object", "/external"];
        let mut pointers = sources.iter().map(|source| format!("{source}/target/{amount}"));
        pointers.find_map(|pointer| written.pointer(&pointer).cloned().map(|amount| (pointer, amount)))
    }

    /// Returns the index of the trigger of a `ScaledObject` that this metric was converted from.
    pub(crate) fn trigger_in(&self, scaled_object: &Value) -> Option<usize> {
        let is_source = |trigger: &Value| match (&self.query, self.resource()) {
            (Some(query), _) => trigger["metadata"]["query"].as_str().map(str::trim) == Some(query.text()),
            (None, Some((name, container))) => {
                let written = trigger["metadata"]["containerName"].as_str();
                trigger["type"] == name && written.filter(|name| !name.is_empty()) == container
            }
            (None, None) => false,
        };
        scaled_object["spec"]["triggers"].as_array()?.iter().position(is_source)
    }

    /// Returns the query and how its result is used, if the metric has one.
    pub(crate) fn query_use(&self) -> Option<QueryUse<'_>> {
        Some(
            self.compiled
                .as_query()?
                .query_use(self.policy.target.map(Target::kind)),
        )
    }

    /// Returns the selectors of the query. With `series`, they leave out the series of other services.
    pub(crate) fn leaves(&self) -> Vec<Leaf> {
        let Some(query) = &self.query else { return Vec::new() };
        let own = query
            .pick()
            .map(|pick| PlannedQuery::new(&narrowed(query.text(), &pick.0), None));
        let plan = own.iter().chain([query]).find_map(|query| query.plan().ok());
        plan.map_or_default(|plan| plan.leaves.clone())
    }

    /// Returns whether the query computes an average or a ratio.
    pub(crate) fn is_mean(&self) -> bool {
        self.query
            .as_ref()
            .is_some_and(|query| query.plan().is_ok_and(|plan| plan.is_mean))
    }

    /// Returns whether the query is a schedule, which reads no series and depends only on the time.
    pub(crate) fn is_a_schedule(&self) -> bool {
        self.query
            .as_ref()
            .is_some_and(|query| query.plan() == Err(&PlanError::NoSeries))
    }

    /// Returns whether the query has a result without any series, as `... or vector(0)` does.
    pub(crate) fn has_default(&self) -> bool {
        self.compiled.as_query().is_some_and(QueryMetric::has_constant)
    }

    /// Returns whether the query returns a quantile of a histogram.
    pub(crate) fn is_a_quantile(&self) -> bool {
        self.query
            .as_ref()
            .is_some_and(|query| query.pitfalls().contains(&Pitfall::Quantile))
    }

    /// Returns whether the names of the series that the metric reads suggest a queue length. The waiting requests of a
    /// server, together with its running ones, are its load.
    pub(crate) fn is_a_queue(&self) -> bool {
        let names = self.series_names();
        let is_in_progress = |name: &String| has_word(name, &["requests", "reqs"]) && has_word(name, &["running"]);
        names.iter().any(|name| is_queue(name)) && !names.iter().any(is_in_progress)
    }

    /// Finds a value that does not suit the type of the metric's target (R45).
    pub(crate) fn wrong_target(&self, shape: SeriesShape) -> Option<QueryMistake> {
        match self.query_use() {
            Some(used) => QueryUse { shape, ..used }.wrong_target(),
            None => QueryMistake::value_for_queue(self.series_names().first()?, self.policy.target?.kind()),
        }
    }

    /// Returns whether the load is a total that does not depend on the replicas, so that a query of it could have a
    /// forecast. A shared query has none.
    pub(crate) fn is_total_load(&self) -> bool {
        let is_total = |target: Target| target.kind() != TargetKind::Value && target.source() != Source::Memory;
        let is_shared = self.query.as_ref().and_then(PlannedQuery::pick).is_some();
        self.policy.target.is_some_and(is_total) && !is_shared && !self.is_a_queue() && !self.is_a_schedule()
    }

    /// Returns whether the value depends on the replicas in a way that a replay cannot compute, as a latency does. A
    /// plain average over the pods does not, because it falls in proportion to them.
    pub(crate) fn depends_on_replicas(&self) -> bool {
        let names = self.series_names();
        if self.is_a_queue() || self.is_a_quantile() || names.iter().any(|name| is_duration(name)) {
            return true;
        }
        let is_per_pod = self
            .spec
            .prometheus
            .as_ref()
            .is_some_and(|query| query.per_pod.is_some());
        match self.policy.target.map(Target::kind) {
            Some(TargetKind::Value) => !(self.is_mean() && names.len() == 1),
            _ => self.is_mean() && !is_per_pod,
        }
    }

    /// Returns whether the metric measures the load. Memory does not, because it may never fall.
    pub(crate) fn shows_load(&self) -> bool {
        !self.depends_on_replicas() && !self.is_memory() && !self.is_a_schedule()
    }

    /// Returns the names of the series that the metric reads. CPU and memory have none.
    pub(crate) fn series_names(&self) -> Vec<String> {
        self.compiled.series_names().into_iter().map(str::to_owned).collect()
    }
}
