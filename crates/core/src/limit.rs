//! The limits that keep the replica count from following a recommendation.

use jiff::{SignedDuration, Timestamp};
use strum::IntoStaticStr;

use crate::replicas::Direction;
use crate::{Reading, Replicas, Rollout, Seconds};

/// A limit that changed the recommended replica count.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Limit {
    /// The replica count before this limit.
    pub wanted: Replicas,
    /// The replica count after this limit.
    pub allowed: Replicas,
    /// The kind of limit.
    pub cause: LimitCause,
    /// The time when the limit ends, if known.
    pub until: Option<Timestamp>,
}

/// The kind of a [`Limit`].
#[derive(Debug, Clone, PartialEq, Eq, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum LimitCause {
    /// A metric that is not Fresh blocks scaling down (R11).
    MetricNotFresh {
        /// The name of the first such metric.
        metric: String,
        /// The metric's reading.
        reading: Reading,
        /// The time since which the metric has not been Fresh.
        since: Timestamp,
    },
    /// The stabilization window holds an earlier recommendation.
    Window {
        /// The direction that is limited.
        direction: Direction,
        /// The length of the window.
        window: Seconds,
        /// Whether the window limits the count because part of the history was lost, and not because of a known
        /// recommendation (R16).
        uncertain: bool,
    },
    /// The rate policies of `behavior`.
    Rate {
        /// The direction that is limited.
        direction: Direction,
    },
    /// `selectPolicy: Disabled` turns off scaling in this direction.
    Disabled {
        /// The direction that is disabled.
        direction: Direction,
    },
    /// The cooldown after a change.
    Cooldown {
        /// The direction that is limited.
        direction: Direction,
        /// The length of the cooldown.
        length: Seconds,
    },
    /// A rollout is in progress (R18).
    Rollout(Rollout),
    /// The clocks of the operator and the API server differ (R17).
    ClockSkew {
        /// The difference between the clocks.
        skew: SignedDuration,
    },
    /// The user has asked for a pause, but its end is not a time (R38).
    InvalidPause,
    /// Removing a pod would lose data, because the spec has no `membership` (M25).
    MissingMembership {
        /// The name of the profile for the target's application.
        profile: String,
    },
    /// A gap in the data of a metric that cannot be probed (R2).
    DataGap {
        /// The metric's name.
        metric: String,
        /// Whether the gap is only suspected, because the operator could not observe the metric (R16).
        uncertain: bool,
    },
    /// The samples of a per-pod metric predate the last scale-down, so they lack the removed pods' load (R10).
    AwaitsSamples {
        /// The metric's name.
        metric: String,
    },
    /// The recommendation is below `minReplicas`.
    Min,
    /// The recommendation is above `maxReplicas`.
    Max,
}

impl LimitCause {
    /// Returns whether the limit is `minReplicas` or `maxReplicas`.
    pub fn is_bound(&self) -> bool {
        matches!(self, Self::Min | Self::Max)
    }

    /// Returns whether the limit is a stabilization window that holds a known recommendation, as opposed to lost
    /// history.
    pub fn is_stabilization(&self) -> bool {
        matches!(self, Self::Window { uncertain: false, .. })
    }
}
