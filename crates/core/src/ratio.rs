//! The HPA's formula, and the ratio of a load to its target value, in exact arithmetic.
//!
//! The HPA uses floats, in which 14 % of 50 replicas is 7.000000000000001 and rounds up to 8. Here a ratio stays a pair
//! of integers until it is finally rounded up to whole replicas.

use std::cmp::Ordering;
use std::fmt;

use crate::{Quantity, Replicas};

/// Returns `ceil(load / target)`: the replicas that a total load needs, if each takes `target`.
///
/// This is the HPA's formula, `ceil(replicas * load per replica / target)`, in which the current replicas cancel out.
///
/// ```
/// use autoscaler_core::ratio::desired_replicas;
/// use autoscaler_core::{Quantity, Replicas};
///
/// // 145 requests a second, at 50 for each replica.
/// let replicas = desired_replicas(Quantity::from_units(145), Quantity::from_units(50));
/// assert_eq!(replicas, Replicas::new(3));
/// ```
pub fn desired_replicas(load: Quantity, target: Quantity) -> Replicas {
    Ratio::new(load, target).ceil()
}

/// The exact fraction `load / goal`, where the goal (the target value) is positive.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Ratio {
    load: u128,
    goal: u128,
}

impl Ratio {
    /// Creates the ratio `load / goal`. A negative load counts as zero (R6). A goal that is not positive counts as one
    /// nano-unit, but no validated policy has such a goal.
    pub fn new(load: Quantity, goal: Quantity) -> Self {
        Self {
            load: load.or_zero_if_negative().nanos().unsigned_abs(),
            goal: goal.nanos().max(1).unsigned_abs(),
        }
    }

    /// Returns the ratio divided by `count`. A count of zero is treated as one.
    #[must_use]
    pub fn per(self, count: Replicas) -> Self {
        Self {
            load: self.load,
            goal: self.goal.saturating_mul(u128::from(count.get().max(1))),
        }
    }

    /// Returns the ratio multiplied by `count`.
    #[must_use]
    pub(crate) fn times(self, count: Replicas) -> Self {
        Self {
            load: self.load.saturating_mul(u128::from(count.get())),
            goal: self.goal,
        }
    }

    /// Compares the ratio with 1.
    pub fn cmp_one(self) -> Ordering {
        self.load.cmp(&self.goal)
    }

    /// Returns whether the ratio is in the closed range `[1 - down, 1 + up]`, like the HPA's `Tolerances.isWithin` in
    /// `pkg/controller/podautoscaler/replica_calculator.go`.
    pub fn is_within(self, down: Quantity, up: Quantity) -> bool {
        let one = Quantity::from_units(1).nanos();
        let low = (one - down.nanos()).max(0).unsigned_abs();
        let high = (one + up.nanos()).max(0).unsigned_abs();
        let one = one.unsigned_abs();
        cmp_products((self.load, one), (self.goal, low)).is_ge()
            && cmp_products((self.load, one), (self.goal, high)).is_le()
    }

    pub(crate) fn ceil(self) -> Replicas {
        self.times_ceil(Replicas::new(1))
    }

    /// Returns `ceil(ratio * count)`, saturating at the largest replica count.
    pub fn times_ceil(self, count: Replicas) -> Replicas {
        // load <= 10^29 < 2^97 and count < 2^31: the product fits.
        let product = self.load.saturating_mul(u128::from(count.get()));
        let replicas = product.div_ceil(self.goal.max(1));
        Replicas::saturating(i128::try_from(replicas).unwrap_or(i128::MAX))
    }

    /// Returns the nearest float. Use it only for display.
    #[expect(
        clippy::cast_precision_loss,
        reason = "the float is only displayed, and no decision uses it"
    )]
    pub fn as_f64(self) -> f64 {
        self.load as f64 / self.goal as f64
    }
}

impl fmt::Display for Ratio {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{:.2}", self.as_f64())
    }
}

/// Compares `a.0 * a.1` with `b.0 * b.1` without overflow.
fn cmp_products(a: (u128, u128), b: (u128, u128)) -> Ordering {
    let product = |(left, right): (u128, u128)| {
        let (low, high) = left.carrying_mul(right, 0);
        (high, low)
    };
    product(a).cmp(&product(b))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ratio(load: i64, goal: i64) -> Ratio {
        Ratio::new(Quantity::from_millis(load), Quantity::from_millis(goal))
    }

    #[test]
    fn ratio_exactly_at_either_end_of_the_tolerance_is_within_it() {
        let tenth = Quantity::from_millis(100);
        assert!(ratio(900, 1_000).is_within(tenth, tenth));
        assert!(ratio(1_100, 1_000).is_within(tenth, tenth));
        assert!(!ratio(899, 1_000).is_within(tenth, tenth));
        assert!(!ratio(1_101, 1_000).is_within(tenth, tenth));
    }

    #[test]
    fn tolerance_of_one_or_more_never_allows_a_scale_down() {
        assert!(ratio(0, 1_000).is_within(Quantity::from_units(1), Quantity::ZERO));
        assert!(ratio(0, 1_000).is_within(Quantity::from_units(7), Quantity::ZERO));
    }

    #[test]
    fn ratio_times_replicas_is_not_rounded_up_if_the_product_is_whole() {
        // This is case K5 of the conformance table. Floats would give 8.
        assert_eq!(ratio(7, 50).times_ceil(Replicas::new(50)), Replicas::new(7));
        assert_eq!(ratio(44, 80).times_ceil(Replicas::new(100)), Replicas::new(55));
    }

    #[test]
    fn r6_negative_load_counts_as_zero_and_overflow_saturates() {
        assert_eq!(ratio(-5, 1).times_ceil(Replicas::new(5)), Replicas::ZERO);
        let huge = Ratio::new(Quantity::MAX, Quantity::from_nanos(1));
        assert_eq!(huge.times_ceil(Replicas::MAX), Replicas::MAX);
        assert!(!huge.is_within(Quantity::MAX, Quantity::from_units(1)));
    }

    #[test]
    fn a_ratio_is_shown_with_two_decimals() {
        assert_eq!(ratio(1_730, 1_000).to_string(), "1.73");
        assert_eq!(ratio(1, 3).to_string(), "0.33");
        assert!((ratio(7, 2).as_f64() - 3.5).abs() < 1e-12);
    }

    #[test]
    fn products_beyond_128_bits_are_compared_exactly() {
        assert_eq!(cmp_products((1 << 127, 4), (u128::MAX, 2)), Ordering::Greater);
        assert_eq!(cmp_products((1 << 127, 6), (3 << 126, 4)), Ordering::Equal);
    }
}
