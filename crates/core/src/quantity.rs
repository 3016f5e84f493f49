//! Kubernetes quantities, represented exactly as whole nano-units.
//!
//! Grammar and rounding follow `k8s.io/apimachinery/pkg/api/resource/quantity.go`. A decimal number may have an SI
//! suffix (`n u m k M G T P E`), a binary suffix (`Ki` to `Ei`) or a decimal exponent. Digits below a nano-unit round
//! away from zero.
//!
//! Kubernetes caps some numbers at 2^63-1 (`9Ei`, but not `12E`). Here all numbers are exact up to a cap of 100E, which
//! leaves room to multiply by any replica count. Floats enter only through Prometheus results ([`Quantity::from_f64`]).

use std::fmt;
use std::str::FromStr;

use crate::Replicas;

/// Nano-units in one unit.
const NANOS: i128 = 1_000_000_000;

/// A Kubernetes quantity, stored exactly in nano-units.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct Quantity(i128);

/// The error for a text that is not a valid quantity.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0:?} is not a quantity: write a number such as 100, 0.5, 60m, 1e3 or 2Gi")]
pub struct ParseQuantityError(String);

impl Quantity {
    /// The quantity 0.
    pub const ZERO: Self = Self(0);
    /// The largest amount: 100E.
    pub const MAX: Self = Self(100_000_000_000_000_000_000 * NANOS);
    /// The smallest amount: -100E.
    pub const MIN: Self = Self(-Self::MAX.0);

    /// Creates a quantity from whole units.
    pub const fn from_units(units: i64) -> Self {
        Self::capped(units as i128 * NANOS)
    }

    /// Creates a quantity from thousandths of a unit.
    pub const fn from_millis(millis: i64) -> Self {
        Self(millis as i128 * (NANOS / 1_000))
    }

    /// Creates a quantity from nano-units, capped at [`Quantity::MAX`].
    pub const fn from_nanos(nanos: i128) -> Self {
        Self::capped(nanos)
    }

    /// Returns the amount in nano-units.
    pub const fn nanos(self) -> i128 {
        self.0
    }

    /// Converts a sample's value. Returns `None` for NaN and the infinities.
    ///
    /// The value is rounded to twelve significant digits, because a float has only fifteen and summing series loses
    /// some. Otherwise `0.1 + 0.2` with a target value of `0.1` would recommend four replicas instead of three.
    pub fn from_f64(value: f64) -> Option<Self> {
        if !value.is_finite() {
            return None;
        }
        let (negative, magnitude) = (value.is_sign_negative(), value.abs());
        let rounded = format!("{magnitude:.11e}");
        let amount = parse_unsigned(&rounded).unwrap_or(Self::MAX.0);
        Some(Self::capped(if negative { -amount } else { amount }))
    }

    /// Returns the nearest float. Use it only for gauges and charts.
    #[expect(
        clippy::cast_precision_loss,
        reason = "the float is only displayed, and no decision uses it"
    )]
    pub fn as_f64(self) -> f64 {
        self.0 as f64 / NANOS as f64
    }

    /// Returns the amount, or zero if it is negative (R6).
    #[must_use]
    pub fn or_zero_if_negative(self) -> Self {
        self.max(Self::ZERO)
    }

    /// Divides the amount by the replicas, rounding up to a nano-unit. Zero replicas count as one.
    #[must_use]
    pub fn shared_by(self, replicas: Replicas) -> Self {
        let count = replicas.as_i128().max(1);
        Self::from_nanos((self.0 + count - 1).div_euclid(count))
    }

    const fn capped(nanos: i128) -> Self {
        if nanos > Self::MAX.0 {
            Self::MAX
        } else if nanos < Self::MIN.0 {
            Self::MIN
        } else {
            Self(nanos)
        }
    }
}

impl FromStr for Quantity {
    type Err = ParseQuantityError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let (negative, unsigned) = match text.as_bytes().first() {
            Some(b'-') => (true, &text[1..]),
            Some(b'+') => (false, &text[1..]),
            _ => (false, text),
        };
        let amount = parse_unsigned(unsigned).ok_or_else(|| ParseQuantityError(text.to_owned()))?;
        Ok(Self::capped(if negative { -amount } else { amount }))
    }
}

/// Parses an unsigned quantity into nano-units, rounded up and capped.
fn parse_unsigned(text: &str) -> Option<i128> {
    let suffix_at = text
        .find(|c: char| !c.is_ascii_digit() && c != '.')
        .unwrap_or(text.len());
    let (number, suffix) = text.split_at(suffix_at);
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    if (whole.is_empty() && fraction.is_empty()) || fraction.contains('.') {
        return None;
    }
    let scale = Scale::parse(suffix)?;
    Some(scale.apply(whole, fraction))
}

/// The factor that a suffix stands for.
enum Scale {
    /// A power of ten.
    Decimal(i32),
    /// A power of two.
    Binary(u32),
}

impl Scale {
    fn parse(suffix: &str) -> Option<Self> {
        Some(match suffix {
            "n" => Self::Decimal(-9),
            "u" => Self::Decimal(-6),
            "m" => Self::Decimal(-3),
            "" => Self::Decimal(0),
            "k" => Self::Decimal(3),
            "M" => Self::Decimal(6),
            "G" => Self::Decimal(9),
            "T" => Self::Decimal(12),
            "P" => Self::Decimal(15),
            "E" => Self::Decimal(18),
            "Ki" => Self::Binary(10),
            "Mi" => Self::Binary(20),
            "Gi" => Self::Binary(30),
            "Ti" => Self::Binary(40),
            "Pi" => Self::Binary(50),
            "Ei" => Self::Binary(60),
            _ => Self::Decimal(exponent(suffix)?),
        })
    }

    fn apply(&self, whole: &str, fraction: &str) -> i128 {
        match *self {
            Self::Decimal(power) => decimal_nanos(whole, fraction, power),
            Self::Binary(bits) => binary_nanos(whole, fraction, bits),
        }
        .min(Quantity::MAX.0)
    }
}

/// Parses a decimal exponent such as `e3`, `E-2` or `e+5`.
fn exponent(suffix: &str) -> Option<i32> {
    let text = suffix.strip_prefix(['e', 'E'])?;
    let unsigned = text.strip_prefix(['+', '-']).unwrap_or(text);
    if unsigned.is_empty() || !unsigned.bytes().all(|b| b.is_ascii_digit()) {
        return None;
    }
    // Kubernetes rejects an exponent that does not fit an int32.
    let magnitude = unsigned.parse::<i32>().ok()?;
    Some(if text.starts_with('-') { -magnitude } else { magnitude })
}

fn all_zero(digits: &str) -> bool {
    digits.bytes().all(|b| b == b'0')
}

/// Returns `whole.fraction * 10^power` in nano-units, rounded up.
fn decimal_nanos(whole: &str, fraction: &str, power: i32) -> i128 {
    if all_zero(whole) && all_zero(fraction) {
        return 0;
    }
    let all = [whole, fraction].concat();
    let significant = all.trim_start_matches('0');
    let trimmed = significant.trim_end_matches('0');
    let dropped = i64::try_from(significant.len() - trimmed.len()).unwrap_or(i64::MAX);
    let decimals = i64::try_from(fraction.len()).unwrap_or(i64::MAX);
    // The value is `trimmed * 10^shift` nano-units.
    let shift = i64::from(power) + 9 - decimals + dropped;
    let length = i64::try_from(trimmed.len()).unwrap_or(i64::MAX);
    // The largest quantity, `Quantity::MAX`, has 30 digits in nano-units.
    if length + shift > 30 {
        return Quantity::MAX.0;
    }
    if length + shift < 1 {
        return 1;
    }
    if let Ok(zeros) = usize::try_from(shift) {
        // At most 30 digits, so the number fits.
        let digits = format!("{trimmed}{}", "0".repeat(zeros));
        return digits.parse().unwrap_or(Quantity::MAX.0);
    }
    // Digits below a nano-unit remain: cut them and round up.
    let keep = usize::try_from(length + shift).unwrap_or(0);
    trimmed[..keep].parse::<i128>().unwrap_or(Quantity::MAX.0) + 1
}

/// Returns `whole.fraction * 2^bits` in nano-units, rounded up.
fn binary_nanos(whole: &str, fraction: &str, bits: u32) -> i128 {
    let scale = NANOS << bits;
    let units = match whole.trim_start_matches('0') {
        "" => 0,
        digits => digits.parse::<i128>().unwrap_or(i128::MAX),
    };
    // Multiply the fraction digit by digit from the right, so that a fraction of any length cannot overflow.
    let (carry, rest) = fraction.bytes().rev().fold((0, false), |(carry, rest), digit| {
        let product = i128::from(digit - b'0') * scale + carry;
        (product / 10, rest || product % 10 != 0)
    });
    units.saturating_mul(scale).saturating_add(carry + i128::from(rest))
}

/// The suffixes used for display, largest first, each with its value in nano-units.
const SHOWN: [(&str, u128); 9] = [
    ("E", 10_u128.pow(27)),
    ("P", 10_u128.pow(24)),
    ("T", 10_u128.pow(21)),
    ("G", 10_u128.pow(18)),
    ("M", 10_u128.pow(15)),
    ("", 10_u128.pow(9)),
    ("m", 1_000_000),
    ("u", 1_000),
    ("n", 1),
];

impl std::iter::Sum for Quantity {
    fn sum<Amounts: Iterator<Item = Self>>(amounts: Amounts) -> Self {
        Self::from_nanos(amounts.map(Self::nanos).fold(0, i128::saturating_add))
    }
}

impl fmt::Display for Quantity {
    /// Formats with at most three decimals. Uses `M`, `G` and so on from a million, and `m`, `u` and `n` below one.
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let magnitude = self.0.unsigned_abs();
        let Some((suffix, unit)) = SHOWN.iter().find(|(_, unit)| *unit <= magnitude) else {
            return formatter.write_str("0");
        };
        let thousandths = (magnitude * 1_000 + unit / 2) / unit;
        let (whole, fraction) = (thousandths / 1_000, thousandths % 1_000);
        let sign = if self.0 < 0 { "-" } else { "" };
        if fraction == 0 {
            return write!(formatter, "{sign}{whole}{suffix}");
        }
        let fraction = format!("{fraction:03}");
        write!(formatter, "{sign}{whole}.{}{suffix}", fraction.trim_end_matches('0'))
    }
}

#[cfg(test)]
mod tests;
