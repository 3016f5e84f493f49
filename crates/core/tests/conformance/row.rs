//! A builder for the inputs of one row, and the comparison of its result with the HPA's.

use autoscaler_core::per_pod::WarmUp;
use autoscaler_core::{
    Bounds, Change, ChangeCause, Cooldown, Decision, Direction, Evidence, Failure, FailureClass, History, LimitCause,
    Measured, MetricPolicy, Observation, Policy, Quantity, RatePolicy, Reading, Replicas, ScalingRules, Seconds,
    Target, TargetKind, WhenMissing, WhenNan, decide, policy::GROWTH_SETTLE,
};
use jiff::{SignedDuration, Timestamp};

use super::differences;
use super::pods::{CPU, Pods};

/// Returns the time `seconds` after the instant at which rows are decided.
pub(super) fn at(seconds: i64) -> Timestamp {
    const NOW: i64 = 1_795_348_000;
    Timestamp::from_second(NOW + seconds).expect("the timestamp is in range")
}

/// Asserts that this crate's result equals the HPA's, or the result that `differences` lists for the row.
#[track_caller]
pub(super) fn judge(id: &str, ours: u32, hpa: u32) {
    match differences::find(id) {
        None => assert_eq!(ours, hpa, "{id}: this crate decides {ours}, but the HPA decides {hpa}"),
        Some(difference) => {
            assert_eq!(
                hpa, difference.hpa,
                "{id}: the row and its entry in `differences` state different results for the HPA"
            );
            assert_eq!(
                ours, difference.ours,
                "{id}: this crate decides {ours}, but `differences` lists {}",
                difference.ours
            );
        }
    }
}

/// The reasons of the HPA's `ScalingLimited` condition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Limited {
    DesiredWithinRange,
    TooFewReplicas,
    TooManyReplicas,
    ScaleUpLimit,
    ScaleDownLimit,
    /// Not an HPA reason. The HPA reports `ScalingActive=False` instead, with the first failed metric's error.
    ScaleDownBlockedByMetric,
}

impl Limited {
    /// Returns the reason that matches a decision's last limit. Windows are ignored, because the HPA reports them in
    /// `AbleToScale`.
    pub(super) fn from_decision(decision: &Decision) -> Self {
        let causes = decision.limits().map(|limit| &limit.cause);
        causes
            .filter_map(|cause| match cause {
                LimitCause::Min => Some(Self::TooFewReplicas),
                LimitCause::Max => Some(Self::TooManyReplicas),
                LimitCause::Rate { direction } | LimitCause::Disabled { direction } => Some(match direction {
                    Direction::Up => Self::ScaleUpLimit,
                    Direction::Down => Self::ScaleDownLimit,
                }),
                LimitCause::MetricNotFresh { .. } => Some(Self::ScaleDownBlockedByMetric),
                LimitCause::Window { .. } => None,
                other => panic!("the limit {other:?} has no matching reason in the HPA"),
            })
            .next_back()
            .unwrap_or(Self::DesiredWithinRange)
    }
}

/// The kind and target value of a per-pod metric.
#[derive(Debug, Clone, Copy)]
pub(super) enum Metric {
    /// A CPU utilization in percent, of whole pods or of one container.
    Cpu(i64),
    /// An average value per pod, in milli-units.
    Pods(i64),
}

/// Returns the rules without a window and without a rate limit.
pub(super) fn free(mut rules: ScalingRules) -> ScalingRules {
    rules.window = Seconds::ZERO;
    rules.policies = vec![RatePolicy::pods(u32::MAX, 15)];
    rules
}

/// The inputs of one decision. The history starts empty, with the autoscaler active at the current count.
#[derive(Debug, Clone)]
pub(super) struct Row {
    pub(super) policy: Policy,
    pub(super) observation: Observation,
    pub(super) history: History,
}

impl Row {
    /// Creates a row with `replicas` Ready replicas, a minimum of 1, no effective maximum and no metric.
    pub(super) fn at(replicas: u32) -> Self {
        let replicas = Replicas::new(replicas);
        let mut history = History::default();
        history.last_replicas = Some(replicas);
        history.acting = true;
        Self {
            policy: Policy {
                bounds: Bounds::new(Replicas::new(1), Replicas::MAX).expect("1 is not above the maximum"),
                metrics: Vec::new(),
                scale_up: free(ScalingRules::default_scale_up()),
                scale_down: free(ScalingRules::default_scale_down()),
                cooldown: Cooldown::default(),
                fallback: None,
                interval: Seconds::new(15),
                growth_settle: GROWTH_SETTLE,
                queue: None,
            },
            observation: Observation {
                replicas,
                ready: Some(replicas),
                ..Observation::default()
            },
            history,
        }
    }

    pub(super) fn bounds(mut self, min: u32, max: u32) -> Self {
        self.policy.bounds =
            Bounds::new(Replicas::new(min), Replicas::new(max)).expect("the bounds of the row are valid");
        self
    }

    /// Sets the minimum to 0, and lets each metric added so far wake the target.
    pub(super) fn sleeping(mut self) -> Self {
        self.policy.bounds =
            Bounds::from_zero(self.policy.bounds.max(), Seconds::new(300)).expect("the maximum is at least 1");
        for metric in &mut self.policy.metrics {
            metric.target = metric.target.map(|target| target.with_activation(Quantity::ZERO));
        }
        self
    }

    /// Sets the scale-down and scale-up tolerances.
    pub(super) fn tolerance(mut self, down: &str, up: &str) -> Self {
        self.policy.scale_down.tolerance = quantity(down);
        self.policy.scale_up.tolerance = quantity(up);
        self
    }

    /// Sets the `behavior` rules of both directions.
    pub(super) fn rules(mut self, up: ScalingRules, down: ScalingRules) -> Self {
        (self.policy.scale_up, self.policy.scale_down) = (up, down);
        self
    }

    /// Sets the API defaults of both directions, as for `behavior: {}`.
    pub(super) fn default_rules(self) -> Self {
        self.rules(ScalingRules::default_scale_up(), ScalingRules::default_scale_down())
    }

    pub(super) fn ready(mut self, ready: u32) -> Self {
        self.observation.ready = Some(Replicas::new(ready));
        self
    }

    /// Adds a metric with a target value and a current value, both in milli-units.
    pub(super) fn metric(self, kind: TargetKind, target: i64, value: i64) -> Self {
        let reading = Reading::Fresh {
            value: Quantity::from_millis(value),
            evidence: Evidence::Probed,
        };
        self.reading(kind, Quantity::from_millis(target), reading)
    }

    /// Adds a `value` metric.
    pub(super) fn value(self, target: i64, value: i64) -> Self {
        self.metric(TargetKind::Value, target, value)
    }

    /// Adds an `averageValue` metric with the given total.
    pub(super) fn average(self, target: i64, total: i64) -> Self {
        self.metric(TargetKind::AverageValue, target, total)
    }

    /// Adds a metric that cannot be read.
    pub(super) fn failing(self, class: FailureClass) -> Self {
        self.reading(
            TargetKind::Value,
            Quantity::from_units(1),
            Reading::Failed(Failure::of(class)),
        )
    }

    /// Adds a metric that recommends exactly `replicas`.
    pub(super) fn wants(self, replicas: u32) -> Self {
        self.tolerance("0", "0").average(1_000, i64::from(replicas) * 1_000)
    }

    fn reading(mut self, kind: TargetKind, target: Quantity, reading: Reading) -> Self {
        self.add(kind, target, WarmUp::Sample);
        self.observation.metrics.push(Measured::new(reading));
        self
    }

    /// Adds a per-pod metric, and sets the target's pods.
    pub(super) fn per_pod(mut self, metric: Metric, pods: Pods) -> Self {
        match metric {
            Metric::Cpu(percent) => self.add(TargetKind::Utilization, Quantity::from_units(percent), CPU),
            Metric::Pods(millis) => {
                let target = Quantity::from_millis(millis);
                self.add(TargetKind::AverageValue, target, WarmUp::Sample);
            }
        }
        let total = pods.samples.values().map(|sample| sample.value.nanos()).sum();
        self.observation.metrics.push(Measured {
            samples: Some(pods.samples),
            ..Measured::new(Reading::Fresh {
                value: Quantity::from_nanos(total),
                evidence: Evidence::Probed,
            })
        });
        self.observation.pods = Some(pods.pods);
        self
    }

    /// Adds a metric to the policy.
    fn add(&mut self, kind: TargetKind, target: Quantity, warm_up: WarmUp) {
        let name = format!("metric-{}", self.policy.metrics.len());
        self.policy.metrics.push(MetricPolicy {
            target: Some(Target::new(&name, kind, target).expect("the targets of the table are above zero")),
            name,
            when_missing: WhenMissing::Hold,
            when_nan: WhenNan::Hold,
            look_back: Seconds::new(60),
            warm_up,
        });
    }

    /// Records the operator's earlier changes, oldest first. Each is a replica difference and an age in milliseconds.
    pub(super) fn changes(mut self, changes: impl IntoIterator<Item = (i64, i64)>) -> Self {
        for (difference, age) in changes {
            let count = i64::from(self.observation.replicas.get());
            let change = Change {
                from: Replicas::saturating(i128::from(count - difference)),
                to: self.observation.replicas,
                at: at(0) - SignedDuration::from_millis(age),
                cause: ChangeCause::Ours,
            };
            self.history.record_change(change, &self.policy);
        }
        self
    }

    /// Records earlier recommendations, oldest first. Each is a replica count and an age in seconds.
    pub(super) fn recommended(mut self, recommendations: &[(u32, i64)]) -> Self {
        for (count, age) in recommendations {
            let (count, then) = (Replicas::new(*count), at(-age));
            self.history.shrink.record(count, then, self.policy.scale_down.window);
            self.history.growth.record(count, then, self.policy.scale_up.window);
        }
        self
    }

    /// Clears the history, as for a newly created autoscaler.
    pub(super) fn new_object(mut self) -> Self {
        self.history = History::default();
        self
    }

    pub(super) fn decide(&self) -> Decision {
        decide(&self.policy, &self.observation, &self.history, at(0))
    }

    pub(super) fn desired(&self) -> u32 {
        self.decide().desired.get()
    }
}

pub(super) fn quantity(text: &str) -> Quantity {
    text.parse().expect("the quantities of the table are valid")
}
