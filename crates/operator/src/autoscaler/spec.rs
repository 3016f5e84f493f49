//! What a spec comes down to: a policy for the core, queries for Prometheus, and what the installation allows. Pure.

use std::time::Duration;

use autoscaler_api::v1beta1::{Metric, PrometheusMetric, Spec};
use autoscaler_api::{Mode, SpecError};
use autoscaler_core::{Policy, Seconds};
use autoscaler_promql::{Pick, PlanError, PlannedQuery, PodLabels, ProbeContext};
use jiff::SignedDuration;

use crate::args::MaxMode;
use crate::metrics_api::ApiMetric;
use crate::sources::DEFAULT;

/// How old the answer may be that a series is picked from: ten thousand evaluations of one instant take some seconds (R30).
const LONGEST_SHARED: Duration = Duration::from_secs(5);

/// What may be done, after the operator's own `--max-mode`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum EffectiveMode {
    /// Decide and scale.
    Active,
    /// Decide and report.
    DryRun,
    /// Neither.
    Paused,
}

impl EffectiveMode {
    /// The more cautious of what the object and the installation allow.
    pub(crate) fn of(mode: Mode, most: MaxMode) -> Self {
        match (mode, most) {
            (Mode::Paused, _) | (_, MaxMode::Paused) => Self::Paused,
            (Mode::DryRun, _) | (_, MaxMode::DryRun) => Self::DryRun,
            (Mode::Active, MaxMode::Active) => Self::Active,
        }
    }
}

/// What a spec comes down to, compiled once per generation.
#[derive(Debug, Clone)]
pub(crate) struct CompiledSpec {
    /// For the core.
    pub policy: Policy,
    /// For Prometheus, in the order of the spec.
    pub metrics: Vec<CompiledMetric>,
    /// How often it is evaluated, after the operator's own minimum.
    pub interval: Duration,
    /// What makes a metric useless, in the words that begin the summary.
    pub flaws: Vec<String>,
    /// Where something else than the spec says is followed, in the words that end it.
    pub notes: Vec<String>,
}

/// One metric of the spec, by the kind of its source.
#[derive(Debug, Clone)]
pub(crate) enum CompiledMetric {
    /// A PromQL query.
    Query(QueryMetric),
    /// A metric from one of the Kubernetes metrics APIs.
    Api {
        name: String,
        api: ApiMetric,
        /// The maximum age of a usable sample.
        max_sample_age: SignedDuration,
    },
    /// A metric of a kind that this version of the operator does not know (R23).
    Unknown { name: String },
}

/// A metric that the operator reads with a PromQL query.
#[derive(Debug, Clone)]
pub(crate) struct QueryMetric {
    /// The name of the metric.
    pub name: String,
    /// The parsed query.
    pub query: PlannedQuery,
    /// The name of the source that receives the query.
    pub source: String,
    /// The settings of its data checks. Each evaluation adds the target.
    pub checks: ProbeContext,
}

impl CompiledSpec {
    /// Compiles a spec.
    pub(crate) fn of(spec: &Spec, min_interval: Duration) -> Result<Self, SpecError> {
        // Less than half an interval, so that no evaluation is given the answer of the one before.
        let shared_for = LONGEST_SHARED.min(Duration::from_secs(spec.interval_seconds.unsigned_abs().into()) / 3);
        let compile = |metric| CompiledMetric::new(metric, spec.membership.is_some(), shared_for);
        let metrics: Vec<CompiledMetric> = spec.named_metrics().iter().map(compile).collect();
        let queries = || metrics.iter().filter_map(CompiledMetric::as_query);
        let look_back = |name: &str| {
            let metric = queries().find(|metric| metric.name == name);
            metric.map_or(Seconds::ZERO, |metric| metric.query.look_back_seconds())
        };
        let mut policy = spec.policy(look_back)?;
        let wanted = Duration::from_secs(u64::from(policy.interval.get()));
        let interval = wanted.max(min_interval);
        policy.interval = Seconds::new(u32::try_from(interval.as_secs().max(1)).unwrap_or(u32::MAX));
        let clamped = (interval > wanted).then(|| {
            let seconds = interval.as_secs_f32();
            format!("intervalSeconds is below the operator's minimum: evaluated every {seconds} s")
        });
        Ok(Self {
            flaws: queries().filter_map(only_grows).collect(),
            policy,
            metrics,
            interval,
            notes: clamped.into_iter().collect(),
        })
    }

    /// Returns the metrics that are PromQL queries.
    pub(crate) fn queries(&self) -> impl Iterator<Item = &QueryMetric> {
        self.metrics.iter().filter_map(CompiledMetric::as_query)
    }

    /// Returns the metric with this name, if it is a PromQL query.
    pub(crate) fn query(&self, name: &str) -> Option<&QueryMetric> {
        self.queries().find(|metric| metric.name == name)
    }

    /// The name of the source of each query.
    pub(crate) fn sources(&self) -> impl Iterator<Item = &str> {
        self.queries().map(|metric| metric.source.as_str())
    }

    /// Whether the pods of the target have to be known.
    pub(crate) fn needs_pods(&self) -> bool {
        // The wake check must recognize the series of the target's own pods.
        let checks_waking = self.policy.bounds.sleeps_after().is_some() && !self.is_trusted_to_wake();
        let has_query = self.queries().next().is_some();
        checks_waking && has_query || self.metrics.iter().any(CompiledMetric::is_of_pods)
    }

    /// Returns whether an adapter's metric, or a query with `dataChecks: Disabled`, makes the wake check unnecessary (R25).
    pub(crate) fn is_trusted_to_wake(&self) -> bool {
        let mut totals = self.metrics.iter().filter(|metric| !metric.is_of_pods());
        totals.any(|metric| match metric {
            CompiledMetric::Query(metric) => !metric.checks.is_checked,
            CompiledMetric::Api { .. } => true,
            CompiledMetric::Unknown { .. } => false,
        })
    }

    /// Whether a query could not be planned for a reason that passes, such as a limit on threads: it is to be compiled
    /// again, for how far it looks back is not known either.
    pub(crate) fn is_unfinished(&self) -> bool {
        self.queries()
            .any(|metric| metric.query.plan().is_err_and(PlanError::is_passing))
    }
}

/// That a metric can never ask for fewer replicas.
fn only_grows(metric: &QueryMetric) -> Option<String> {
    let counter = metric.query.plan().ok()?.counter.as_ref()?;
    let name = &metric.name;
    Some(format!(
        "the query of metric {name} reads a counter, {counter}, which only grows: read rate({counter}[5m]) instead"
    ))
}

impl CompiledMetric {
    fn new((name, metric): &(String, Metric), has_membership: bool, shared_for: Duration) -> Self {
        let name = name.clone();
        if let Some(prometheus) = &metric.prometheus {
            let mut query = QueryMetric::new(name, metric, prometheus, shared_for);
            let is_average = metric
                .target
                .as_ref()
                .is_some_and(|target| target.average_value.is_some());
            query.checks.can_estimate = is_average && !has_membership;
            return Self::Query(query);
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
    pub(crate) fn name(&self) -> &str {
        match self {
            Self::Query(QueryMetric { name, .. }) | Self::Api { name, .. } | Self::Unknown { name } => name,
        }
    }

    /// Returns the query variant, if the metric is a PromQL query.
    pub(crate) fn as_query(&self) -> Option<&QueryMetric> {
        match self {
            Self::Query(metric) => Some(metric),
            Self::Api { .. } | Self::Unknown { .. } => None,
        }
    }

    /// Returns whether the metric has one value for each pod.
    pub(crate) fn is_of_pods(&self) -> bool {
        match self {
            Self::Query(metric) => metric.checks.per_pod.is_some(),
            Self::Api { api, .. } => api.is_of_pods(),
            Self::Unknown { .. } => false,
        }
    }
}

impl QueryMetric {
    fn new(name: String, metric: &Metric, prometheus: &PrometheusMetric, shared_for: Duration) -> Self {
        let PrometheusMetric {
            query: prometheus,
            source,
            series,
        } = prometheus;
        let planned = PlannedQuery::new(&prometheus.query, prometheus.look_back());
        let query = match series {
            Some(labels) => planned.with_pick(Pick(labels.clone()), shared_for),
            None => planned,
        };
        let checks = ProbeContext {
            is_checked: metric.is_checked(),
            when_missing: metric.when_missing.map(Into::into),
            when_nan: metric.when_nan.unwrap_or_default().into(),
            per_pod: prometheus.per_pod.as_ref().map(|labels| PodLabels {
                pod: labels.pod_label().to_owned(),
                namespace: labels.namespace_label().to_owned(),
            }),
            ..ProbeContext::new(prometheus.max_sample_age(query.look_back_seconds()).duration())
        };
        Self {
            name,
            query,
            source: source.as_deref().unwrap_or(DEFAULT).to_owned(),
            checks,
        }
    }
}
