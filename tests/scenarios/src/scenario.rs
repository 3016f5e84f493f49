//! The parsed and validated form of a scenario.

use std::collections::BTreeMap;

use autoscaler_core::schedule::{Schedule, Schedules};
use autoscaler_core::{
    Bounds, Cooldown, FailureClass, Fallback, MetricPolicy, Policy, Quantity, Replicas, ScalingRules, Seconds, Target,
    TargetKind, policy,
};
use autoscaler_evaluation::spec::{CompiledMetric, CompiledSpec, DEFAULT_SOURCE, QueryMetric};
use autoscaler_promql::{PlannedQuery, PodLabels, PodNames, ProbeContext, Workload};
use jiff::SignedDuration;
use jiff::tz::TimeZone;

use crate::forecast::Forecast;
use crate::probe::{NAMESPACE, STATEFUL_SET};
use crate::query::Query;
use crate::queue::Queue;
use crate::series::Series;

/// One scenario.
#[derive(Debug, Clone, PartialEq)]
pub struct Scenario {
    /// The title, which is also the test's name.
    pub title: String,
    /// The line of the title, counted from 1.
    pub line: usize,
    /// The spec of the autoscaler.
    pub spec: Spec,
    /// The series in Prometheus.
    pub series: Vec<Series>,
    /// The events and expectations, ordered by time.
    pub timeline: Vec<Entry>,
}

/// The spec of the autoscaler.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Spec {
    /// `minReplicas` and `maxReplicas`.
    pub bounds: Bounds,
    /// Time between evaluations.
    pub interval: Seconds,
    /// The metrics, in the user's order.
    pub metrics: Vec<Metric>,
    /// `behavior.scaleUp`.
    pub scale_up: ScalingRules,
    /// `behavior.scaleDown`.
    pub scale_down: ScalingRules,
    /// The cooldowns after a change.
    pub cooldown: Cooldown,
    /// The minimum replicas during a metric outage.
    pub fallback: Option<Fallback>,
    /// The schedules, by name.
    pub schedules: BTreeMap<String, Schedule>,
    /// The forecasts of the metrics that have one.
    pub forecasts: Vec<Forecast>,
    /// The query of `maxReplicasFrom`, as a metric named `cap`.
    pub cap: Option<Metric>,
    /// `spec.queue`.
    pub queue: Option<Queue>,
}

/// One metric.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Metric {
    /// The metric as the core receives it.
    pub policy: MetricPolicy,
    /// The query, for the scenario's own evaluation.
    pub query: Query,
    /// The same query as the operator plans it.
    pub planned: PlannedQuery,
    /// The `lookBack` setting, if given.
    pub look_back: Option<SignedDuration>,
    /// The maximum age of a sample.
    pub max_sample_age: SignedDuration,
    /// Whether the query has one series for each pod.
    pub per_pod: bool,
    /// Whether the data checks run: false with `dataChecks Disabled`.
    pub is_checked: bool,
}

/// One setting of a policy.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Setting {
    /// `bounds`.
    Bounds(Bounds),
    /// `interval`.
    Interval(Seconds),
    /// `metric`, which replaces the metric of the same name or adds a new one.
    Metric(Box<Metric>),
    /// `scaleUp`.
    ScaleUp(ScalingRules),
    /// `scaleDown`.
    ScaleDown(ScalingRules),
    /// `cooldown`.
    Cooldown(Cooldown),
    /// `fallback`.
    Fallback(Fallback),
    /// `schedule`, which replaces the schedule of the same name or adds a new one.
    Schedule(String, Schedule),
    /// `forecast`.
    Forecast(Forecast),
    /// `cap`.
    Cap(Box<Metric>),
    /// `queue`.
    Queue(Queue),
}

/// One statement of the timeline.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Entry {
    /// `event`.
    Event(Event),
    /// `at`.
    At(At),
}

/// An `event` statement.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Event {
    /// The line number, counted from 1.
    pub line: usize,
    /// The time of the event.
    pub time: SignedDuration,
    /// The kind and arguments of the event.
    pub happening: TimelineEvent,
}

/// The kinds of event.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TimelineEvent {
    /// The user or another controller sets `spec.replicas`.
    Replicas(Replicas),
    /// The target is deleted and recreated with this replica count.
    Recreated(Replicas),
    /// The way in which replicas become Ready changes.
    Ready(Readiness),
    /// A rollout begins or advances, or ends (`None`).
    Rollout(Option<RolloutSeen>),
    /// Some pods change their state.
    Pods {
        /// The new state.
        state: PodState,
        /// The ordinals of the pods.
        ordinals: Vec<u32>,
    },
    /// The source changes how it responds, for one metric or all.
    Source {
        /// The new kind of response.
        answers: Answers,
        /// The affected metric, or `None` for all.
        metric: Option<String>,
    },
    /// The clocks of the operator and the API server differ by this much.
    Skew(SignedDuration),
    /// The clock of the next operator to start is ahead by this much.
    Clock(SignedDuration),
    /// The mode is edited.
    Mode(Mode),
    /// A setting of the policy is edited.
    Policy(Setting),
    /// The API server starts or stops accepting status writes.
    Status {
        /// Whether status writes succeed.
        accepted: bool,
    },
    /// The operator stops and starts again.
    Restart {
        /// Whether the operator writes its status and releases the Lease before it stops.
        graceful: bool,
        /// The time for which no operator runs.
        down: SignedDuration,
    },
}

/// The way in which replicas become Ready.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Readiness {
    /// New replicas become Ready after this delay.
    After(SignedDuration),
    /// This many replicas are Ready, regardless of `spec.replicas`.
    Fixed(Replicas),
    /// The target's kind does not report readiness.
    Unknown,
}

/// The observed state of a rollout.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RolloutSeen {
    /// The target's controller has not seen its newest generation.
    Unobserved,
    /// Some replicas are updated.
    Updating {
        /// The number of updated replicas.
        updated: Replicas,
        /// The total number of replicas.
        replicas: Replicas,
        /// The time at which the rollout counts as stuck.
        until: Option<SignedDuration>,
    },
}

/// The observed state of a pod.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PodState {
    /// The pod has not started.
    Pending,
    /// The pod starts at the time of the event.
    Running,
    /// The pod is being deleted.
    Terminating,
    /// The pod has the phase `Failed`.
    Failed,
    /// The pod has the phase `Succeeded`.
    Succeeded,
    /// The pod no longer exists.
    Gone,
}

/// The way in which the source responds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Answers {
    /// The source returns the result from the series.
    Well,
    /// The source returns the result from the series, with a warning.
    WithWarning,
    /// The query fails with this class of error.
    Fails(FailureClass),
}

/// The mode of the autoscaler.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mode {
    /// The autoscaler decides and scales.
    Active,
    /// The autoscaler decides and reports, but does not scale.
    DryRun,
    /// The autoscaler neither decides nor scales.
    Paused,
}

/// An `at` statement: the expected outcome of one evaluation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct At {
    /// The line number, counted from 1.
    pub line: usize,
    /// The time of the evaluation.
    pub time: SignedDuration,
    /// The replica count before the evaluation.
    pub from: Replicas,
    /// The replica count that is decided.
    pub to: Replicas,
    /// The proposal before any limit, if it differs from `to`.
    pub wants: Option<Replicas>,
    /// The reasons, from [`crate::reasons`].
    pub because: Vec<String>,
    /// The expected time of a change that is held back, if the statement gives one.
    pub next: Option<Next>,
    /// The check of the summary, if the statement has one.
    pub summary: Option<SummaryCheck>,
}

/// A `summary` line below an `at`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SummaryCheck {
    /// The pattern for [`crate::text::contains_parts`].
    pub pattern: String,
    /// Whether the summary must not contain the pattern.
    pub is_negated: bool,
}

/// The earliest time of a change that is held back.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Next {
    /// The change is allowed at this time.
    At(SignedDuration),
    /// No change is held back, or its time is unknown.
    Never,
}

impl Metric {
    /// Returns the `lookBack` setting, or else the query's own lookback.
    pub fn look_back(&self) -> SignedDuration {
        self.look_back.unwrap_or_else(|| self.query.look_back())
    }

    /// Returns the context of the data checks for this metric of the scenarios' StatefulSet.
    pub fn context(&self, workload: Workload) -> ProbeContext {
        let policy = &self.policy;
        ProbeContext {
            is_checked: self.is_checked,
            when_missing: Some(policy.when_missing),
            when_nan: policy.when_nan,
            per_pod: self.per_pod.then(PodLabels::default),
            can_estimate: policy.target.map(Target::kind) == Some(TargetKind::AverageValue),
            has_lock: self.is_checked && policy.target.is_some(),
            namespace: NAMESPACE.to_owned(),
            pod_names: Some(PodNames::for_stateful_set(STATEFUL_SET)),
            workload,
            ..ProbeContext::new(self.max_sample_age)
        }
    }

    fn compiled(&self) -> QueryMetric {
        QueryMetric {
            name: self.policy.name.clone(),
            query: self.planned.clone(),
            source: DEFAULT_SOURCE.to_owned(),
            checks: self.context(Workload::default()),
        }
    }
}

impl Spec {
    /// Replaces one setting.
    pub fn set(&mut self, setting: Setting) {
        match setting {
            Setting::Bounds(bounds) => self.bounds = bounds,
            Setting::Interval(interval) => self.interval = interval,
            Setting::Metric(metric) => {
                let same = self
                    .metrics
                    .iter_mut()
                    .find(|old| old.policy.name == metric.policy.name);
                match same {
                    Some(old) => *old = *metric,
                    None => self.metrics.push(*metric),
                }
            }
            Setting::ScaleUp(rules) => self.scale_up = rules,
            Setting::ScaleDown(rules) => self.scale_down = rules,
            Setting::Cooldown(cooldown) => self.cooldown = cooldown,
            Setting::Fallback(fallback) => self.fallback = Some(fallback),
            Setting::Schedule(name, schedule) => drop(self.schedules.insert(name, schedule)),
            Setting::Forecast(forecast) => self.forecasts.push(forecast),
            Setting::Cap(query) => self.cap = Some(*query),
            Setting::Queue(queue) => self.queue = Some(queue),
        }
    }

    /// Returns the metric, the cap or the query of the queue that has this name.
    pub(crate) fn query(&self, name: &str) -> Option<&Metric> {
        let of_queue = self.queue.iter().flat_map(|queue| &queue.queries);
        let mut all = self.metrics.iter().chain(&self.cap).chain(of_queue);
        all.find(|it| it.policy.name == name)
    }

    /// Returns the spec as an evaluation takes it.
    pub(crate) fn compiled(&self) -> CompiledSpec {
        let compile = |it: &Metric| CompiledMetric::Query(Box::new(it.compiled()));
        let (mut policy, mut metrics): (_, Vec<_>) = (self.policy(), self.metrics.iter().map(compile).collect());
        if let Some(queue) = &self.queue {
            let compiled = queue.compile(self.bounds.sleeps_after().is_some(), &self.scale_up);
            let compiled = compiled.expect("the parser has validated the queue");
            metrics.extend(compiled.metrics.iter().cloned());
            policy.metrics.extend(compiled.policy.metrics);
            policy.queue = compiled.policy.queue;
        }
        // With a forecast, the schedules' minimums start early.
        let lead = self.forecasts.iter().map(|forecast| forecast.ready_after).max();
        let list = self.schedules.values().cloned().collect();
        CompiledSpec {
            schedules: Some(Schedules::new(TimeZone::UTC, list, lead.unwrap_or_default()).into()),
            cap: self.cap.as_ref().map(|cap| cap.compiled().into()),
            is_trusted_to_wake: self.metrics.iter().any(|it| !it.per_pod && !it.is_checked),
            ..CompiledSpec::from_policy(policy, metrics.into())
        }
    }

    /// Returns the policy for the core.
    fn policy(&self) -> Policy {
        let with_activation = |metric: &Metric| {
            let mut policy = metric.policy.clone();
            if self.bounds.sleeps_after().is_some() && !metric.per_pod {
                policy.target = policy.target.map(|target| target.with_activation(Quantity::ZERO));
            }
            policy
        };
        Policy {
            bounds: self.bounds,
            metrics: self.metrics.iter().map(with_activation).collect(),
            scale_up: self.scale_up.clone(),
            scale_down: self.scale_down.clone(),
            cooldown: self.cooldown,
            fallback: self.fallback,
            interval: self.interval,
            growth_settle: policy::GROWTH_SETTLE,
            queue: None,
        }
    }
}
