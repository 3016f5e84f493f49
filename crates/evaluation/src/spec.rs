//! Compiles a spec into a policy for the core and queries for Prometheus.

mod api_metric;
mod metric;
mod mistakes;

use std::sync::Arc;
use std::time::Duration;

use autoscaler_api::convert::Calendar;
use autoscaler_api::{OwnerCheck, Queue, ReadyPolicy, Spec, SpecError};
use autoscaler_core::queue::{self, QueuePart};
use autoscaler_core::schedule::{Scheduled, Schedules};
use autoscaler_core::{Policy, Seconds, WhenMissing};
use autoscaler_promql::checks::Mean;
use autoscaler_promql::{PlanError, PodLabels};
use jiff::{SignedDuration, Timestamp};

pub use api_metric::{ApiMetric, Identifier, Resource};
pub use metric::{CompiledMetric, DEFAULT_SOURCE, QueryMetric};

/// The maximum age of a query response that several autoscalers share. It must cover the few seconds that ten thousand
/// simultaneous evaluations take (R30).
const MAX_SHARED_AGE: Duration = Duration::from_secs(5);

/// A spec in the form that evaluations use. It is compiled after each edit.
#[derive(Debug, Clone)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent settings")]
pub struct CompiledSpec {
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
    /// The metrics whose query looks like a mean although their target is `averageValue`, by name (R45).
    pub means: Vec<(String, Mean)>,
    /// Whether the annotation for a pause is not a time (R38).
    pub has_invalid_pause: bool,
    /// Notes about settings that the operator overrides. They appear at the end of the summary.
    pub notes: Vec<String>,
    /// The valid schedules, if the spec has a time zone, schedules or a forecast.
    pub schedules: Option<Arc<Schedules>>,
    /// The forecast's settings and the schedules' errors, if the spec has any of these.
    pub planning: Option<Arc<Planning>>,
    /// The compiled `spec.busyPods`.
    pub busy_pods: Option<Arc<BusyPodsSpec>>,
    /// The query of `spec.maxReplicasFrom`.
    pub cap: Option<Arc<QueryMetric>>,
    /// Whether `spec.ownerCheck` is `Disabled`.
    pub ignores_owner: bool,
    /// Whether `spec.readyPolicy` is `IgnoreMetrics`, which is the default.
    pub is_ready_without_metrics: bool,
    /// Whether the operator may skip the wake check (R25).
    pub is_trusted_to_wake: bool,
}

/// The compiled `spec.busyPods`.
#[derive(Debug)]
pub struct BusyPodsSpec {
    /// The query, which has one series for each pod.
    pub query: QueryMetric,
    /// `maxWaitSeconds`.
    pub max_wait: Seconds,
}

/// The schedules and the forecast's settings of a spec.
#[derive(Debug)]
pub struct Planning {
    /// The parts of the spec that depend on the time of day.
    pub calendar: Calendar,
    /// Whether the spec has a time zone or schedules.
    pub has_times: bool,
    /// Whether the spec has a forecast.
    pub has_forecast: bool,
    /// With `spec.forecast`, each metric that cannot have a forecast, and the reason.
    obstacles: Vec<(String, &'static str)>,
}

impl Planning {
    fn new(spec: &Spec) -> Option<Self> {
        let has_times = spec.time_zone.is_some() || !spec.schedules.is_empty();
        let has_forecast = spec.forecast.is_some();
        if !has_times && !has_forecast {
            return None;
        }
        let mut obstacles = Vec::new();
        if has_forecast {
            for (name, metric) in spec.named_metrics() {
                obstacles.extend(metric.forecast_obstacle().map(|why| (name, why)));
            }
            if spec.queue.is_some() {
                obstacles.push((queue::NAME.to_owned(), Queue::FORECAST_OBSTACLE));
            }
        }
        Some(Self {
            calendar: Calendar::new(spec),
            has_times,
            has_forecast,
            obstacles,
        })
    }

    /// Returns why the named metric cannot have the forecast that the spec asks for.
    pub fn obstacle(&self, metric: &str) -> Option<&'static str> {
        let found = self.obstacles.iter().find(|(name, _)| name == metric);
        found.map(|(_, why)| *why)
    }
}

impl CompiledSpec {
    /// Compiles a spec, and raises its interval to at least `min_interval`.
    pub fn new(spec: &Spec, min_interval: Duration) -> Result<Self, SpecError> {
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
        let source = waiting
            .or(queries().next())
            .map_or(DEFAULT_SOURCE, |first| &first.source);
        let busy_pods = spec.busy_pods.as_ref().map(|busy| BusyPodsSpec {
            query: QueryMetric::limiting(spec, "busyPods", &busy.query, source, Some(PodLabels::default())),
            max_wait: Seconds::new(busy.max_wait_seconds.unsigned_abs()),
        });
        let cap = spec.max_replicas_from.as_ref();
        let cap = cap.map(|cap| QueryMetric::limiting(spec, "maxReplicasFrom", &cap.query, source, None));
        let planning = Planning::new(spec);
        Ok(Self {
            busy_pods: busy_pods.map(Arc::new),
            cap: cap.map(Arc::new),
            ignores_owner: spec.owner_check == Some(OwnerCheck::Disabled),
            is_ready_without_metrics: spec.ready_policy != Some(ReadyPolicy::RequireMetrics),
            is_trusted_to_wake: spec.is_trusted_to_wake(),
            interval,
            notes: clamped.into_iter().collect(),
            schedules: planning.as_ref().map(|it| Arc::new(it.calendar.schedules.clone())),
            planning: planning.map(Arc::new),
            policy,
            metrics,
            flaws: Vec::new(),
            has_likely_mistake: false,
            means: Vec::new(),
            has_invalid_pause: false,
        })
    }

    /// Returns the state of the schedules at `now`.
    pub fn scheduled(&self, now: Timestamp) -> Scheduled {
        self.schedules.as_ref().map_or_default(|schedules| schedules.at(now))
    }

    /// Returns the metrics that are PromQL queries.
    pub fn queries(&self) -> impl Iterator<Item = &QueryMetric> {
        self.metrics.iter().filter_map(CompiledMetric::as_query)
    }

    /// Returns the metric with this name, if it is a PromQL query.
    pub fn query(&self, name: &str) -> Option<&QueryMetric> {
        self.queries().find(|metric| metric.name == name)
    }

    /// Returns how a metric, or a query of the queue, treats an empty result.
    pub(crate) fn when_missing(&self, metric: &CompiledMetric) -> WhenMissing {
        match self.policy.metrics.iter().find(|it| it.name == metric.name()) {
            Some(policy) => policy.when_missing,
            None => metric
                .as_query()
                .and_then(|it| it.checks.when_missing)
                .unwrap_or_default(),
        }
    }

    /// Returns the queries of `busyPods` and `maxReplicasFrom`.
    pub fn limiting_queries(&self) -> impl Iterator<Item = &QueryMetric> {
        let busy = self.busy_pods.iter().map(|busy| &busy.query);
        busy.chain(self.cap.as_deref())
    }

    /// Returns the source name of each metric's query. The limiting queries use the queue's or the first one.
    pub fn sources(&self) -> impl Iterator<Item = &str> {
        let own = match self.queries().next() {
            Some(_) => None,
            None => self.limiting_queries().next(),
        };
        self.queries().chain(own).map(|metric| metric.source.as_str())
    }

    /// Returns whether evaluations need to watch the target's pods.
    pub fn needs_pods(&self) -> bool {
        // Before scaling to zero, the operator checks that a metric can wake the target. That check and the check of a
        // mean must recognize the series of the target's own pods.
        let checks_waking = self.policy.bounds.sleeps_after().is_some() && !self.is_trusted_to_wake;
        let has_query = self.queries().next().is_some();
        let recognizes_series = checks_waking && has_query || !self.means.is_empty();
        recognizes_series || self.busy_pods.is_some() || self.metrics.iter().any(CompiledMetric::is_per_pod)
    }

    /// Returns the longest lookback of the queries whose scale-downs unready pods can block, if there are any (R2).
    pub fn lock_look_back(&self) -> Option<SignedDuration> {
        let locking = self.queries().filter(|it| it.checks.has_lock);
        locking.map(|it| it.query.look_back()).max()
    }

    /// Returns whether planning a query failed for a transient reason, such as a thread limit. The spec must then be
    /// compiled again, because the query's lookback is unknown too.
    pub fn is_unfinished(&self) -> bool {
        self.queries()
            .chain(self.limiting_queries())
            .any(|metric| metric.query.plan().is_err_and(PlanError::is_transient))
    }
}
