//! Non-negative types for replica counts and whole seconds.

use std::fmt;

use jiff::SignedDuration;

/// A number of replicas, 0 to 2147483647 (the API type is an `int32`).
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct Replicas(u32);

impl Replicas {
    /// Zero replicas. A target has them when it is paused or scaled to zero.
    pub const ZERO: Self = Self(0);
    /// The largest count that fits the API type.
    pub const MAX: Self = Self(i32::MAX.unsigned_abs());

    /// Creates a count, saturating at [`Replicas::MAX`].
    pub const fn new(count: u32) -> Self {
        if count > Self::MAX.0 { Self::MAX } else { Self(count) }
    }

    /// Creates a count from any integer. A negative one becomes 0, and a too large one becomes [`Replicas::MAX`].
    pub fn saturating(count: i128) -> Self {
        u32::try_from(count.clamp(0, i128::from(Self::MAX.0))).map_or(Self::MAX, Self)
    }

    /// Returns the count as the API's `int32`.
    pub fn as_i32(self) -> i32 {
        i32::try_from(self.0).unwrap_or(i32::MAX)
    }

    /// Returns the count as a wide integer, for arithmetic that must not overflow.
    pub fn as_i128(self) -> i128 {
        i128::from(self.0)
    }

    /// Returns the count.
    pub const fn get(self) -> u32 {
        self.0
    }

    /// Subtracts `other`, but not below 0.
    #[must_use]
    pub const fn saturating_sub(self, other: Self) -> Self {
        Self::new(self.0.saturating_sub(other.0))
    }
}

impl From<i32> for Replicas {
    /// Converts a count from the API. A negative count, which the API server rejects, becomes 0.
    fn from(count: i32) -> Self {
        Self::saturating(i128::from(count))
    }
}

impl fmt::Display for Replicas {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&self.0, formatter)
    }
}

/// A duration in whole seconds, the unit of all durations in the API.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct Seconds(u32);

impl Seconds {
    /// Zero seconds.
    pub const ZERO: Self = Self(0);

    /// Creates a duration of `seconds` seconds.
    pub const fn new(seconds: u32) -> Self {
        Self(seconds)
    }

    /// Returns the number of seconds.
    pub const fn get(self) -> u32 {
        self.0
    }

    /// Converts to a [`SignedDuration`].
    pub fn duration(self) -> SignedDuration {
        SignedDuration::from_secs(i64::from(self.0))
    }

    /// Returns whether the duration is zero.
    pub const fn is_zero(self) -> bool {
        self.0 == 0
    }
}

impl fmt::Display for Seconds {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{} s", self.0)
    }
}

/// The direction of a replica change.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Direction {
    /// More replicas.
    Up,
    /// Fewer replicas.
    Down,
}

impl Direction {
    /// Returns the direction from one count to another, or `None` if they are equal.
    pub fn between(from: Replicas, to: Replicas) -> Option<Self> {
        match to.cmp(&from) {
            std::cmp::Ordering::Greater => Some(Self::Up),
            std::cmp::Ordering::Less => Some(Self::Down),
            std::cmp::Ordering::Equal => None,
        }
    }

    /// Returns the stable name used in metric labels.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Up => "up",
            Self::Down => "down",
        }
    }

    /// Returns the count that lies farther in this direction: the larger for `Up`, the smaller for `Down`.
    pub fn farther(self, one: Replicas, other: Replicas) -> Replicas {
        match self {
            Self::Up => one.max(other),
            Self::Down => one.min(other),
        }
    }

    /// Returns the count that lies less far in this direction: the smaller for `Up`, the larger for `Down`.
    pub fn nearer(self, one: Replicas, other: Replicas) -> Replicas {
        match self {
            Self::Up => one.min(other),
            Self::Down => one.max(other),
        }
    }
}

/// A change from one replica count to another.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Rescale {
    /// The replica count before the change.
    pub from: Replicas,
    /// The replica count after the change.
    pub to: Replicas,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replica_counts_saturate_instead_of_overflowing() {
        assert_eq!(Replicas::saturating(-1), Replicas::ZERO);
        assert_eq!(Replicas::saturating(i128::MAX), Replicas::MAX);
        assert_eq!(Replicas::new(u32::MAX), Replicas::MAX);
        assert_eq!(Replicas::from(i32::MIN), Replicas::ZERO);
        assert_eq!(Replicas::MAX.as_i32(), i32::MAX);
    }

    #[test]
    fn seconds_keep_their_value_in_text_and_as_a_duration() {
        let seconds = Seconds::new(300);
        assert_eq!((seconds.get(), seconds.to_string().as_str()), (300, "300 s"));
        assert_eq!(seconds.duration(), SignedDuration::from_mins(5));
    }
}
