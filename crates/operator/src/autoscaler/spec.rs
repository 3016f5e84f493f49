//! Compiles a spec into a policy for the core and queries for Prometheus, within the operator's own limits.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use autoscaler_api::convert::Calendar;
use autoscaler_api::v1beta1::{Metric, OwnerCheck, PrometheusMetric, Queue, ReadyPolicy, Spec};
use autoscaler_api::{Mode, SpecError};
use autoscaler_core::queue::{self, QueuePart, QueuePolicy};
use autoscaler_core::schedule::{Scheduled, Schedules};
use autoscaler_core::{Policy, Seconds, SelectPolicy, Target, WhenMissing, WhenNan};
use autoscaler_promql::mistakes::{
    LINT_IGNORE, MistakeKind, QueryMistake, QueryUse, Remedy, SeriesShape, advised_range, ignored_rules,
};
use autoscaler_promql::{Pick, PlanError, PlannedQuery, PodLabels, ProbeContext};
use jiff::{SignedDuration, Timestamp};

use crate::api_server::snapshot::Snapshot;
use crate::args::MaxMode;
use crate::metrics_api::ApiMetric;
use crate::sources::DEFAULT;

/// The maximum age of a query response that several autoscalers share. It must cover the few seconds that ten thousand
/// simultaneous evaluations take (R30).
const MAX_SHARED_AGE: Duration = Duration::from_secs(5);

/// Returns the more restrictive of `spec.mode` and `--max-mode`.
pub(crate) fn limited_mode(mode: Mode, most: MaxMode) -> Mode {
    match (mode, most) {
        (Mode::Paused, _) | (_, MaxMode::Paused) => Mode::Paused,
        (Mode::DryRun, _) | (_, MaxMode::DryRun) => Mode::DryRun,
        (Mode::Active, MaxMode::Active) => Mode::Active,
    }
}

/// Returns the mode in which the autoscaler runs at `now`, or `None` if its spec cannot be parsed.
pub(crate) fn effective_mode(snapshot: &Snapshot, most: MaxMode, now: Timestamp) -> Option<Mode> {
    if snapshot.requests.pause_end(now).is_some() {
        return Some(Mode::Paused);
    }
    Some(limited_mode(snapshot.spec()?.mode, most))
}

/// A spec in the form that evaluations use. It is compiled after each edit.
#[derive(Debug, Clone)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent settings")]
pub(crate) struct CompiledSpec {
    /// The input for the core's decision.
    pub policy: Policy,
    /// The metrics in the order of the spec, followed by the queries of the queue. Shared, because every evaluation
    /// clones the spec.
    pub metrics: Arc<[CompiledMetric]>,
    /// The evaluation interval, raised to the operator's minimum if necessary.
    pub interval: Duration,
    /// Warnings about metrics that cannot work. They appear at the start of the summary.
    pub flaws: Vec<String>,
    /// Whether the first of `flaws` describes mistakes that are likely enough for a Warning event (R45).
    pub has_likely_mistake: bool,
    /// Notes about settings that the operator overrides. They appear at the end of the summary.
    pub notes: Vec<String>,
    /// The schedules and the forecast's settings, if the spec has any.
    pub planning: Option<Arc<Planning>>,
    /// The compiled `spec.busyPods`.
    pub busy_pods: Option<Arc<BusyPodsSpec>>,
    /// The query of `spec.maxReplicasFrom`.
    pub cap: Option<Arc<QueryMetric>>,
    /// The settings of `spec.queue`.
    pub queue: Option<Arc<QueuePolicy>>,
    /// Whether `spec.ownerCheck` is `Disabled`.
    pub ignores_owner: bool,
    /// Whether `spec.readyPolicy` is `IgnoreMetrics`.
    pub is_ready_without_metrics: bool,
    /// Whether the operator may skip the wake check (R25).
    pub is_trusted_to_wake: bool,
}

/// The compiled `spec.busyPods`.
#[derive(Debug)]
pub(crate) struct BusyPodsSpec {
    pub query: QueryMetric,
    pub max_wait: Seconds,
}

/// The schedules and the forecast's settings of a spec.
#[derive(Debug)]
pub(crate) struct Planning {
    pub calendar: Calendar,
    /// Whether the spec has a time zone or schedules.
    pub has_times: bool,
    pub has_forecast: bool,
    /// With `spec.forecast`, each metric that cannot have a forecast, and the reason. A boxed slice, because a `Vec`
    /// would keep the 1 KB buffer that it is collected from.
    obstacles: Box<[(String, &'static str)]>,
}

impl Planning {
    fn new(spec: &Spec) -> Option<Self> {
        let has_times = spec.time_zone.is_some() || !spec.schedules.is_empty();
        let has_forecast = spec.forecast.is_some();
        let obstacle =
            |(name, metric): (String, Metric)| Some((name, metric.forecast_obstacle().filter(|_| has_forecast)?));
        let of_queue =
            (has_forecast && spec.queue.is_some()).then(|| (queue::NAME.to_owned(), Queue::FORECAST_OBSTACLE));
        (has_times || has_forecast).then(|| Self {
            calendar: Calendar::new(spec),
            has_times,
            has_forecast,
            obstacles: spec
                .named_metrics()
                .into_iter()
                .filter_map(obstacle)
                .chain(of_queue)
                .collect(),
        })
    }

    /// Returns why the named metric cannot have the forecast that the spec asks for.
    pub(crate) fn obstacle(&self, metric: &str) -> Option<&'static str> {
        let found = self.obstacles.iter().find(|(name, _)| name == metric);
        found.map(|(_, why)| *why)
    }
}

/// One metric of the spec, by the kind of its source.
#[derive(Debug, Clone)]
pub(crate) enum CompiledMetric {
    /// A PromQL query.
    Query(Box<QueryMetric>),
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
    /// The settings of the metric's data checks. Each evaluation adds the data about the target.
    pub checks: ProbeContext,
}

impl CompiledSpec {
    /// Compiles a spec, and raises its interval to at least `min_interval`. `lint_ignore` lists the silenced rules.
    pub(crate) fn new(spec: &Spec, lint_ignore: &str, min_interval: Duration) -> Result<Self, SpecError> {
        // Share a response for less than half an interval, so that no evaluation gets the response of the previous one.
        let shared_for = MAX_SHARED_AGE.min(Duration::from_secs(spec.interval_seconds.unsigned_abs().into()) / 3);
        let compile = |metric| CompiledMetric::new(metric, spec, shared_for);
        let written = [spec.named_metrics(), spec.queue_parts()];
        let metrics: Arc<[CompiledMetric]> = written.iter().flatten().map(compile).collect();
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
            format!("intervalSeconds is below the operator's minimum, so evaluations run every {seconds} s")
        });
        let waiting = queries().find(|query| query.name == QueuePart::Waiting.name());
        let source = waiting.or(queries().next()).map_or(DEFAULT, |first| &first.source);
        let busy_pods = spec.busy_pods.as_ref().map(|busy| BusyPodsSpec {
            query: QueryMetric::limiting(spec, "busyPods", &busy.query, source, Some(PodLabels::default())),
            max_wait: Seconds::new(busy.max_wait_seconds.unsigned_abs()),
        });
        let cap = spec.max_replicas_from.as_ref();
        let cap = cap.map(|cap| QueryMetric::limiting(spec, "maxReplicasFrom", &cap.query, source, None));
        let (mut likely, mut flaws) = (Vec::new(), Vec::new());
        let mut rules = BTreeSet::new();
        for metric in metrics.iter() {
            let Some(found) = mistake(metric, spec, &policy, lint_ignore) else {
                continue;
            };
            let message = format!("in metric {}, {}: {}", metric.name(), found.message, found.advice());
            if found.is_likely {
                rules.insert(found.kind.rule());
                likely.push(message);
            } else {
                flaws.push(message);
            }
        }
        if !likely.is_empty() {
            let rules = Vec::from_iter(rules).join(",");
            // After the first mistake, because a long message is clipped.
            likely.insert(
                1,
                format!("to silence a false warning, annotate with {LINT_IGNORE}={rules}"),
            );
            flaws.insert(0, likely.join("; "));
        }
        Ok(Self {
            busy_pods: busy_pods.map(Arc::new),
            cap: cap.map(Arc::new),
            queue: spec.queue_policy()?.map(Arc::new),
            ignores_owner: spec.owner_check == Some(OwnerCheck::Disabled),
            is_ready_without_metrics: spec.ready_policy == Some(ReadyPolicy::IgnoreMetrics),
            is_trusted_to_wake: spec.is_trusted_to_wake(),
            flaws,
            has_likely_mistake: !likely.is_empty(),
            policy,
            metrics,
            interval,
            notes: clamped.into_iter().collect(),
            planning: Planning::new(spec).map(Arc::new),
        })
    }

    /// Returns the schedules, if the spec has a time zone, schedules or a forecast.
    pub(crate) fn schedules(&self) -> Option<&Schedules> {
        Some(&self.planning.as_ref()?.calendar.schedules)
    }

    /// Returns the state of the schedules at `now`.
    pub(crate) fn scheduled(&self, now: Timestamp) -> Scheduled {
        self.schedules().map(|schedules| schedules.at(now)).unwrap_or_default()
    }

    /// Returns the metrics that are PromQL queries.
    pub(crate) fn queries(&self) -> impl Iterator<Item = &QueryMetric> {
        self.metrics.iter().filter_map(CompiledMetric::as_query)
    }

    /// Returns the metric with this name, if it is a PromQL query.
    pub(crate) fn query(&self, name: &str) -> Option<&QueryMetric> {
        self.queries().find(|metric| metric.name == name)
    }

    /// Returns the queries of `busyPods` and `maxReplicasFrom`.
    pub(crate) fn limiting_queries(&self) -> impl Iterator<Item = &QueryMetric> {
        let busy = self.busy_pods.iter().map(|busy| &busy.query);
        busy.chain(self.cap.as_deref())
    }

    /// Returns the source name of each metric's query. The limiting queries use the queue's or the first one.
    pub(crate) fn sources(&self) -> impl Iterator<Item = &str> {
        let own = self
            .limiting_queries()
            .next()
            .filter(|_| self.queries().next().is_none());
        self.queries().chain(own).map(|metric| metric.source.as_str())
    }

    /// Returns whether evaluations need to watch the target's pods.
    pub(crate) fn needs_pods(&self) -> bool {
        // Before scaling to zero, the operator checks that a metric can wake the target. That check must recognize the
        // series of the target's own pods.
        let checks_waking = self.policy.bounds.sleeps_after().is_some() && !self.is_trusted_to_wake;
        let has_query = self.queries().next().is_some();
        checks_waking && has_query || self.busy_pods.is_some() || self.metrics.iter().any(CompiledMetric::is_per_pod)
    }

    /// Returns whether planning a query failed for a transient reason, such as a thread limit. The spec must then be
    /// compiled again, because the query's lookback is unknown too.
    pub(crate) fn is_unfinished(&self) -> bool {
        self.queries()
            .chain(self.limiting_queries())
            .any(|metric| metric.query.plan().is_err_and(PlanError::is_passing))
    }
}

/// Returns the mistake in a metric that `lint_ignore` does not silence, if it has one (R45).
fn mistake(metric: &CompiledMetric, spec: &Spec, policy: &Policy, lint_ignore: &str) -> Option<QueryMistake> {
    /// The longest corrected query that fits into an event, and leaves room for the decision in the summary.
    const LONGEST_QUERY: usize = 500;
    let own = policy.metrics.iter().find(|it| it.name == metric.name());
    let target = own.and_then(|it| it.target).map(Target::kind);
    let mut candidates = match metric {
        CompiledMetric::Query(metric) => {
            let used = QueryUse {
                query: &metric.query,
                target,
                is_per_pod: metric.checks.per_pod.is_some(),
                picks_series: metric.query.pick().is_some(),
                shape: SeriesShape::Unknown,
            };
            let range = advised_range(None, metric.checks.interval);
            vec![used.raw_counter(None, range), used.wrong_target()]
        }
        CompiledMetric::Api { api, .. } => match (api.adapter_name(), target) {
            (Some(name), Some(target)) => vec![QueryMistake::value_for_queue(name, target)],
            _ => Vec::new(),
        },
        CompiledMetric::Unknown { .. } => return None,
    };
    if let Some(membership) = &spec.membership
        && policy.scale_down.select != SelectPolicy::Disabled
    {
        let mut names = metric.series_names().into_iter();
        // First, because its remedy replaces the metric.
        candidates.insert(
            0,
            names.find_map(|name| QueryMistake::aborts_leave(&membership.profile_name, name)),
        );
    }
    let is_silenced = |kind: MistakeKind| ignored_rules(lint_ignore).any(|it| it.eq_ignore_ascii_case(kind.rule()));
    // A likely mistake comes before a hint.
    let mut found = candidates
        .into_iter()
        .flatten()
        .filter(|found| !is_silenced(found.kind))
        .min_by_key(|found| !found.is_likely)?;
    if let Remedy::Query { query, .. } = &mut found.remedy
        && query.len() > LONGEST_QUERY
    {
        "what kubectl mas lint suggests".clone_into(query);
    }
    Some(found)
}

impl CompiledMetric {
    fn new((name, metric): &(String, Metric), spec: &Spec, shared_for: Duration) -> Self {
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
    pub(crate) fn name(&self) -> &str {
        match self {
            Self::Query(metric) => &metric.name,
            Self::Api { name, .. } | Self::Unknown { name } => name,
        }
    }

    /// Returns the names of the series or of the resource that the metric reads.
    fn series_names(&self) -> Vec<&str> {
        match self {
            Self::Query(metric) => {
                let leaves = metric.query.plan().into_iter().flat_map(|plan| &plan.leaves);
                leaves.map(|leaf| leaf.selector.name()).collect()
            }
            Self::Api {
                api: ApiMetric::Resource(resource),
                ..
            } => vec![&resource.name],
            Self::Api { api, .. } => Vec::from_iter(api.adapter_name()),
            Self::Unknown { .. } => Vec::new(),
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
    pub(crate) fn is_per_pod(&self) -> bool {
        match self {
            Self::Query(metric) => metric.checks.per_pod.is_some(),
            Self::Api { api, .. } => api.is_per_pod(),
            Self::Unknown { .. } => false,
        }
    }
}

impl QueryMetric {
    /// Returns whether the query is meant to show work while the target has no pods (R25, R39).
    pub(crate) fn may_wake(&self) -> bool {
        self.checks.per_pod.is_none() && queue::may_wake(&self.name)
    }

    /// Returns whether the data checks need the target's state even if the replica count does not change. They need it
    /// to find the series of its pods, to verify that a missing result means no load, or because no probe will follow.
    pub(crate) fn needs_target_in_steady_state(&self) -> bool {
        let checks = &self.checks;
        let may_count_as_zero = checks.when_missing == Some(WhenMissing::Zero) || checks.when_nan == WhenNan::Zero;
        checks.per_pod.is_some() || may_count_as_zero || self.query.has_unknown_series()
    }

    /// Compiles the query of `busyPods` or `maxReplicasFrom`.
    fn limiting(spec: &Spec, field: &str, text: &str, source: &str, per_pod: Option<PodLabels>) -> Self {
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
