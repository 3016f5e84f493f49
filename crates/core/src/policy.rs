//! The autoscaler's settings, parsed into validated types.
//!
//! The defaults of `behavior` are those of `autoscaling/v2` (`pkg/apis/autoscaling/v2/defaults.go`). The default
//! tolerance and scale-down window match the flags of kube-controller-manager.

use jiff::{SignedDuration, Timestamp};

use crate::queue::QueuePolicy;
use crate::replicas::Rescale;
use crate::{Direction, Quantity, Reading, Replicas, Seconds};

/// A validated policy.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Policy {
    /// The minimum and maximum replica counts.
    pub bounds: Bounds,
    /// The metrics, in the order of the spec.
    pub metrics: Vec<MetricPolicy>,
    /// The settings of `spec.queue`, whose metric is the last one.
    pub queue: Option<QueuePolicy>,
    /// The rules of `behavior.scaleUp`.
    pub scale_up: ScalingRules,
    /// The rules of `behavior.scaleDown`.
    pub scale_down: ScalingRules,
    /// The cooldowns after a replica change.
    pub cooldown: Cooldown,
    /// The minimum to apply when no metric can be read.
    pub fallback: Option<Fallback>,
    /// The time between evaluations. The length of a gap in the data is measured in multiples of it (R2).
    pub interval: Seconds,
    /// The time, in addition to a query's lookback, that new replicas take to affect its result (R8).
    pub growth_settle: Seconds,
}

/// The longest gap in the data, in intervals, that counts as brief (R2).
const BRIEF_GAP: i32 = 2;

impl Policy {
    /// Returns whether any metric has a target of type `value`.
    pub(crate) fn has_value_target(&self) -> bool {
        let mut targets = self.metrics.iter().filter_map(|metric| metric.target);
        targets.any(|target| target.kind() == TargetKind::Value)
    }

    /// Returns the times for which a change limits further changes in `direction`: the periods of the scaling policies,
    /// and the cooldown.
    pub fn periods(&self, direction: Direction) -> impl Iterator<Item = Seconds> {
        let (rules, cooldown) = match direction {
            Direction::Up => (&self.scale_up, self.cooldown.up),
            Direction::Down => (&self.scale_down, self.cooldown.down),
        };
        rules.policies.iter().map(|policy| policy.period).chain([cooldown])
    }

    /// Returns the cutoff time for a brief gap: a gap that began at or before this time is not brief.
    pub(crate) fn brief_gap_cutoff(&self, now: Timestamp) -> Timestamp {
        let longer_than_brief = self.interval.duration() * BRIEF_GAP + SignedDuration::from_millis(1);
        now.checked_sub(longer_than_brief).unwrap_or(Timestamp::MIN)
    }

    /// Returns this policy without rate limits, cooldowns and tolerance. `selectPolicy: Disabled` still applies.
    ///
    /// These limits apply once, to the choice of the final member count. The cluster then moves to that count one
    /// member at a time, without further delay (M20).
    #[must_use]
    pub fn at_any_pace(&self) -> Self {
        let free = |rules: &ScalingRules| ScalingRules {
            policies: vec![RatePolicy::pods(Replicas::MAX.get(), 1)],
            tolerance: Quantity::ZERO,
            ..rules.clone()
        };
        Self {
            scale_up: free(&self.scale_up),
            scale_down: free(&self.scale_down),
            cooldown: Cooldown {
                up: Seconds::ZERO,
                down: Seconds::ZERO,
            },
            ..self.clone()
        }
    }
}

/// Default of [`Policy::growth_settle`].
pub const GROWTH_SETTLE: Seconds = Seconds::new(60);

/// An error in a policy. The CRD's schema cannot rule these errors out in every case.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PolicyError {
    /// `minReplicas` is larger than `maxReplicas`.
    #[error("minReplicas ({min}) must not be larger than maxReplicas ({max})")]
    BoundsCrossed {
        /// The configured minimum.
        min: Replicas,
        /// The configured maximum.
        max: Replicas,
    },
    /// `minReplicas` or `maxReplicas` is 0. Use [`Bounds::from_zero`] to allow scaling to zero.
    #[error("minReplicas and maxReplicas must be at least 1")]
    BoundsZero,
    /// A metric's target value is not above zero.
    #[error("the target of metric {metric:?} must be above zero, not {target}")]
    TargetNotPositive {
        /// The metric's name.
        metric: String,
        /// The configured target value.
        target: Quantity,
    },
}

/// The minimum and maximum replica counts, both at least 1, and whether an idle target scales to zero.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Bounds {
    min: Replicas,
    max: Replicas,
    sleeps_after: Option<Seconds>,
}

impl Bounds {
    /// Creates bounds. Fails if a count is 0 or `min` exceeds `max`.
    pub fn new(min: Replicas, max: Replicas) -> Result<Self, PolicyError> {
        if min == Replicas::ZERO || max == Replicas::ZERO {
            return Err(PolicyError::BoundsZero);
        }
        if min > max {
            return Err(PolicyError::BoundsCrossed { min, max });
        }
        Ok(Self {
            min,
            max,
            sleeps_after: None,
        })
    }

    /// Creates bounds for a target that scales to zero after being idle for `sleeps_after` (R25).
    pub fn from_zero(max: Replicas, sleeps_after: Seconds) -> Result<Self, PolicyError> {
        Ok(Self {
            sleeps_after: Some(sleeps_after),
            ..Self::new(Replicas::new(1), max)?
        })
    }

    /// Returns the part of these bounds that lies within `other`, or `None` if they do not overlap. The target still
    /// scales to zero if both allow that.
    pub fn within(self, other: Self) -> Option<Self> {
        Some(Self {
            sleeps_after: other.sleeps_after.and(self.sleeps_after),
            ..Self::new(self.min.max(other.min), self.max.min(other.max)).ok()?
        })
    }

    /// Returns the idle time after which the target scales to zero, or `None` if it never does.
    pub const fn sleeps_after(self) -> Option<Seconds> {
        self.sleeps_after
    }

    /// Returns `minReplicas`, which is 0 if the target may scale to zero.
    pub const fn lowest(self) -> Replicas {
        if self.sleeps_after.is_some() {
            Replicas::ZERO
        } else {
            self.min
        }
    }

    /// Returns the minimum replica count while the target has work.
    pub const fn min(self) -> Replicas {
        self.min
    }

    /// Returns the maximum replica count.
    pub const fn max(self) -> Replicas {
        self.max
    }

    /// Returns the scale-up to the minimum, if `replicas` is below it. Returns `None` for 0 replicas, because that is a
    /// pause (R12).
    pub fn shortfall(self, replicas: Replicas) -> Option<Rescale> {
        let is_below = Replicas::ZERO < replicas && replicas < self.min;
        is_below.then_some(Rescale {
            from: replicas,
            to: self.min,
        })
    }

    /// Returns the nearest replica count within the bounds.
    pub fn clamp(self, replicas: Replicas) -> Replicas {
        replicas.clamp(self.min, self.max)
    }
}

/// One metric and its target value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MetricPolicy {
    /// The metric's name, unique within the policy.
    pub name: String,
    /// The target value. It is `None` if this version does not know the kind of metric, in which case the metric is
    /// never read.
    pub target: Option<Target>,
    /// The treatment of an empty result.
    pub when_missing: WhenMissing,
    /// The treatment of a NaN result.
    pub when_nan: WhenNan,
    /// The query's lookback, such as 5 minutes for the range `[5m]`.
    pub look_back: Seconds,
    /// The rule that decides when a new pod's samples count in full. Only per-pod metrics use it.
    pub warm_up: WarmUp,
}

impl MetricPolicy {
    /// Returns the load that a reading stands for. A reading without a value counts as 0 if `whenMissing` or `whenNaN`
    /// is `Zero`, and the source is known to work (R4).
    pub fn load(&self, reading: &Reading) -> Option<Quantity> {
        let is_zero = match reading {
            Reading::Missing { source_proven: true } => self.when_missing == WhenMissing::Zero,
            Reading::NotANumber { source_proven: true } => self.when_nan == WhenNan::Zero,
            _ => false,
        };
        reading.value().or(is_zero.then_some(Quantity::ZERO))
    }
}

/// A metric's target value: a kind of comparison and a positive amount.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Target {
    kind: TargetKind,
    amount: Quantity,
    source: Source,
    activation: Option<Quantity>,
    distrusts_zero: bool,
}

/// The source of a metric's values.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Source {
    /// A PromQL query.
    Query,
    /// The resource metrics API, for any resource but memory (usually CPU).
    Resource,
    /// The resource metrics API, for memory in bytes.
    Memory,
    /// An adapter of the custom or external metrics API.
    Adapter,
}

impl Target {
    /// Returns whether the metric is CPU, memory or another resource of the pods.
    pub const fn is_of_resource(self) -> bool {
        matches!(self.source, Source::Resource | Source::Memory)
    }

    /// Creates a target value for the named metric. Fails if `amount` is not positive.
    pub fn new(metric: &str, kind: TargetKind, amount: Quantity) -> Result<Self, PolicyError> {
        if amount <= Quantity::ZERO {
            return Err(PolicyError::TargetNotPositive {
                metric: metric.to_owned(),
                target: amount,
            });
        }
        Ok(Self {
            kind,
            amount,
            source: Source::Query,
            activation: None,
            distrusts_zero: false,
        })
    }

    /// Returns this target value with the given source. The default source is a query.
    #[must_use]
    pub const fn with_source(self, source: Source) -> Self {
        Self { source, ..self }
    }

    /// Returns this target value with an activation value. A total load above the activation value wakes a workload
    /// that is scaled to zero (R25).
    #[must_use]
    pub const fn with_activation(self, above: Quantity) -> Self {
        Self {
            activation: Some(above),
            ..self
        }
    }

    /// Returns this target value for a metric whose 0 may mean that it has no data. Such a 0 does not remove the last
    /// replica (R25).
    #[must_use]
    pub const fn distrusting_zero(self) -> Self {
        Self {
            distrusts_zero: true,
            ..self
        }
    }

    pub(crate) const fn distrusts_zero(self) -> bool {
        self.distrusts_zero
    }

    /// Returns the source of the metric's values.
    pub const fn source(self) -> Source {
        self.source
    }

    /// Returns the activation value. Returns `None` for a metric that cannot be read without pods, and so cannot wake
    /// the workload.
    pub const fn activation(self) -> Option<Quantity> {
        self.activation
    }

    /// Returns the kind of comparison.
    pub const fn kind(self) -> TargetKind {
        self.kind
    }

    /// Returns the target amount, which is always positive.
    pub const fn amount(self) -> Quantity {
        self.amount
    }
}

/// The rule that decides how long a new pod's samples are unreliable.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WarmUp {
    /// A pod warms up until it has run for the whole range that its sample covers (R10).
    Sample,
    /// Like `Sample`, but the pod must also have been Ready for a while, because it receives its load only gradually.
    Ready {
        /// The time for which the pod must have been Ready.
        lasting: Seconds,
    },
    /// The HPA's rule for CPU. A pod warms up while it is not Ready. During its initialization period, it also warms up
    /// if its sample began before it was Ready.
    Cpu {
        /// `--horizontal-pod-autoscaler-cpu-initialization-period`.
        initialization: Seconds,
        /// `--horizontal-pod-autoscaler-initial-readiness-delay`.
        readiness_delay: Seconds,
    },
}

/// The way in which a metric is compared with its target value.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum TargetKind {
    /// The query's result should equal the target value. The replica count is multiplied by the ratio of the two.
    Value,
    /// The result divided by the replicas should equal the target value. A per-pod metric uses the average of its pods.
    AverageValue,
    /// The pods' usage, in percent of their requests, should equal the target value. Only for per-pod metrics.
    Utilization,
}

/// The treatment of an empty result.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub enum WhenMissing {
    /// Block scaling down, because the load is unknown. This is the default.
    #[default]
    Hold,
    /// Count the result as 0, once the source is known to work.
    Zero,
    /// Leave the metric out of the decision.
    Ignore,
}

/// The treatment of a result of NaN or -Inf.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub enum WhenNan {
    /// Block scaling down, because the load is unknown. This is the default.
    #[default]
    Hold,
    /// Count the result as 0, as for a ratio that is 0/0 without traffic.
    Zero,
}

/// The `behavior` rules for one direction, as in `autoscaling/v2`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ScalingRules {
    /// Stabilization window, 0 to 3600 s.
    pub window: Seconds,
    /// The choice among the rate policies (`selectPolicy`).
    pub select: SelectPolicy,
    /// Rate policies; at least one.
    pub policies: Vec<RatePolicy>,
    /// The relative deviation from the target value that causes no scaling in this direction.
    pub tolerance: Quantity,
}

impl ScalingRules {
    /// Returns the default scale-up rules: 4 pods or 100 % per 15 s, whichever is more, and no window.
    pub fn default_scale_up() -> Self {
        Self {
            window: Seconds::ZERO,
            select: SelectPolicy::Max,
            policies: vec![RatePolicy::pods(4, 15), RatePolicy::percent(100, 15)],
            tolerance: DEFAULT_TOLERANCE,
        }
    }

    /// Returns the default scale-down rules: 100 % per 15 s, and a window of 300 s.
    pub fn default_scale_down() -> Self {
        Self {
            window: Seconds::new(300),
            select: SelectPolicy::Max,
            policies: vec![RatePolicy::percent(100, 15)],
            tolerance: DEFAULT_TOLERANCE,
        }
    }
}

/// 0.1, the default of `--horizontal-pod-autoscaler-tolerance`.
pub const DEFAULT_TOLERANCE: Quantity = Quantity::from_millis(100);

/// The choice among several rate policies, as `selectPolicy` in `autoscaling/v2`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub enum SelectPolicy {
    /// Use the policy that allows the largest change.
    #[default]
    Max,
    /// Use the policy that allows the smallest change.
    Min,
    /// Allow no change in this direction.
    Disabled,
}

/// A limit on the replica change within a period.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RatePolicy {
    /// The unit of `value`.
    pub unit: RateUnit,
    /// The allowed change, at least 1.
    pub value: u32,
    /// The length of the period, 1 to 1800 s.
    pub period: Seconds,
}

impl RatePolicy {
    /// Creates a policy that allows `value` pods per `period` seconds.
    pub const fn pods(value: u32, period: u32) -> Self {
        Self {
            unit: RateUnit::Pods,
            value,
            period: Seconds::new(period),
        }
    }

    /// Creates a policy that allows `value` percent per `period` seconds.
    pub const fn percent(value: u32, period: u32) -> Self {
        Self {
            unit: RateUnit::Percent,
            value,
            period: Seconds::new(period),
        }
    }
}

/// The unit of a rate policy.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum RateUnit {
    /// A number of replicas.
    Pods,
    /// Percent of the count at the start of the period.
    Percent,
}

/// The minimum delays after a replica change.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Cooldown {
    /// The delay between a scale-up and the next scale-up.
    pub up: Seconds,
    /// The delay between a change in either direction and the next scale-down.
    pub down: Seconds,
}

/// A minimum replica count that applies when no metric has been readable for a while.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Fallback {
    /// The length of the outage after which the minimum applies.
    pub after: Seconds,
    /// The minimum replica count. It never causes a scale-down.
    pub min_replicas: Replicas,
}
