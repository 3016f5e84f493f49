//! Derives the replica cap from the readings of the `maxReplicasFrom` query (R35). The operator and the replay share this
//! code.

use jiff::{SignedDuration, Timestamp};

use crate::{Quantity, Reading, Replicas};

/// The time for which the last cap stays after its query has begun to fail.
const KEPT_FOR: SignedDuration = SignedDuration::from_mins(5);

/// An upper limit for the recommendation of the metrics and the forecast.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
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
#[non_exhaustive]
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

    /// Returns the cap after a new reading. An empty result means that there is no cap.
    pub fn after(last: Option<Self>, reading: &Reading, now: Timestamp) -> Option<Self> {
        match reading {
            Reading::Missing { .. } => None,
            Reading::Fresh { value, .. } | Reading::Partial { value, .. } => Some(Self {
                replicas: Replicas::saturating(value.nanos() / Quantity::from_units(1).nanos()),
                is_fresh: matches!(reading, Reading::Fresh { .. }) && !reading.is_unprobed(),
                expires: None,
            }),
            Reading::Stale { .. } | Reading::NotANumber { .. } | Reading::TooMany { .. } | Reading::Failed(_) => {
                let last = last?;
                let expires = last.expires.unwrap_or(now.checked_add(KEPT_FOR).ok()?);
                (now < expires).then_some(Self::from_stored(last.replicas, Some(expires)))
            }
        }
    }
}
