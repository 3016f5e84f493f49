//! The scale-to-zero state (R25). It is stored apart from the history text, because older operators reject unknown
//! words in that text.

use jiff::Timestamp;

/// The scale-to-zero state of a target. "Asleep" means that the target was scaled to zero because it had no work.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Sleep {
    /// The time when the target was scaled to zero. If this is `None`, 0 replicas means that the user paused it.
    pub since: Option<Timestamp>,
    /// The time since which the target has had replicas but no work.
    pub idle_since: Option<Timestamp>,
    /// Whether the last decision kept or removed the last replica of an idle target, and why. It is not stored.
    pub last_replica: Option<LastReplica>,
}

/// Whether the last replica of an idle target is removed, and if not, why.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LastReplica {
    /// The replica is removed as soon as no rate policy, cooldown or other limit blocks that.
    Goes,
    /// The replica stays until the idle timer ends at this time.
    StaysUntil(Timestamp),
    /// The replica stays, because no metric could wake the target.
    NothingWakes,
    /// The replica stays, because the named metric is missing or 0 and that does not prove idleness.
    MayBeAbsent(String),
}

impl Sleep {
    /// Creates the state of a target that was scaled to zero at `since`.
    pub fn beginning(since: Timestamp) -> Self {
        Self {
            since: Some(since),
            ..Self::default()
        }
    }

    /// Returns whether the target is scaled to zero, as opposed to running or paused.
    pub const fn is_asleep(&self) -> bool {
        self.since.is_some()
    }
}
