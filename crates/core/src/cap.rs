//! Derives the replica cap from the readings of the `maxReplicasFrom` query (R35). The operator and the replay share this
//! code.

use jiff::{SignedDuration, Timestamp};

use crate::{Bounds, Quantity, Reading, Replicas};

/// The time for which the last cap stays after its query has begun to fail.
const KEPT_FOR: SignedDuration = SignedDuration::from_mins(5);

/// An upper limit for the recommendation of the metrics and the forecast.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Cap {
    /// The query's result, rounded down.
    pub replicas: Replicas,
    /// Whether the result has passed the data checks. Only then can the cap cause a scale-down.
    pub is_fresh: bool,
    /// The time at which the cap ends. Set only while the query fails.
    pub expires: Option<Timestamp>,
}

/// The effect of a cap that lowered a recommendation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CapStep {
    /// The cap.
    pub cap: Cap,
    /// The uncapped recommendation.
    pub wanted: Replicas,
    /// The capped recommendation.
    pub allowed: Replicas,
}

impl Cap {
    /// Creates a cap that an earlier evaluation has stored.
    pub const fn from_stored(replicas: Replicas, expires: Option<Timestamp>) -> Self {
        Self {
            replicas,
            is_fresh: false,
            expires,
        }
    }

    /// Returns whether a result needs the data checks. It does if it could cause a scale-down from `current`, or if it
    /// would raise the `last` cap.
    pub fn needs_probe(last: Option<Self>, result: Quantity, current: Replicas, bounds: Bounds) -> bool {
        let replicas = whole(result);
        let may_scale_down = replicas < current && current > bounds.min();
        may_scale_down || last.is_some_and(|last| replicas > last.replicas)
    }

    /// Returns the cap after a new reading. An empty result means that there is no cap. A partial result
    /// limits scale-ups for as long as it lasts, whereas after a failure the last cap stays only for `KEPT_FOR`.
    pub fn after(last: Option<Self>, reading: &Reading, now: Timestamp) -> Option<Self> {
        match reading {
            Reading::Missing { .. } => None,
            Reading::Fresh { value, .. } | Reading::Partial { value, .. } => {
                // If a probe has corrected the result, the smaller value limits a scale-up but causes no scale-down.
                let smaller = reading.value_for_scale_up().unwrap_or(*value);
                Some(Self {
                    replicas: whole(smaller),
                    is_fresh: matches!(reading, Reading::Fresh { .. }) && !reading.is_unprobed() && smaller == *value,
                    expires: None,
                })
            }
            Reading::Stale { .. } | Reading::NotANumber { .. } | Reading::TooMany { .. } | Reading::Failed(_) => {
                let last = last?;
                let expires = last.expires.unwrap_or(now.checked_add(KEPT_FOR).ok()?);
                (now < expires).then_some(Self::from_stored(last.replicas, Some(expires)))
            }
        }
    }
}

fn whole(result: Quantity) -> Replicas {
    Replicas::saturating(result.nanos() / Quantity::from_units(1).nanos())
}
