//! Fuzzes PromQL durations. The planner must either reject a duration or agree with an independent implementation of
//! Prometheus's parser.

use autoscaler_promql::QueryPlan;
use autoscaler_promql::plan::MAX_LOOK_BACK;
use jiff::SignedDuration;
use num_bigint::BigInt;

/// The units in their required order, with their length in milliseconds (`model.ParseDuration` in prometheus/common).
const UNITS: [(&str, i64); 7] = [
    ("y", 365 * DAY),
    ("w", 7 * DAY),
    ("d", DAY),
    ("h", 3_600_000),
    ("m", 60_000),
    ("s", 1_000),
    ("ms", 1),
];
const DAY: i64 = 86_400_000;

/// Checks one input as a range and as an offset.
pub fn run(input: &[u8]) {
    let Ok(text) = std::str::from_utf8(input) else { return };
    // Other characters would become part of the surrounding query.
    if !text
        .bytes()
        .all(|byte| byte.is_ascii_digit() || byte.is_ascii_lowercase())
    {
        return;
    }
    let expected = millis(text);
    // Go reads a bare number with a leading 0 as octal (`strconv.ParseInt` with base 0).
    if text.starts_with('0') && text.bytes().all(|byte| byte.is_ascii_digit()) {
        return;
    }
    // Prometheus rejects a zero range.
    if expected == Some(BigInt::ZERO) {
        return;
    }
    if let Some(range) = planned(&format!("rate(m[{text}])"), |range, _| range) {
        assert_eq!(Some(&range), expected.as_ref(), "as a range, {text:?}");
    } else if let Some(expected) = &expected {
        let longest = BigInt::from(MAX_LOOK_BACK.as_millis());
        let may_be_rejected = *expected > longest || has_a_long_number(text);
        assert!(may_be_rejected, "{text:?} is not planned");
    }
    if let Some(offset) = planned(&format!("m offset {text}"), |_, offset| Some(offset)) {
        assert_eq!(Some(offset), expected, "as an offset, {text:?}");
    }
}

/// Plans a query, and returns the range or offset of its only selector in milliseconds.
fn planned(
    query: &str,
    part: impl FnOnce(Option<SignedDuration>, SignedDuration) -> Option<SignedDuration>,
) -> Option<BigInt> {
    let plan = QueryPlan::new(query).ok()?;
    let [leaf] = plan.leaves.as_slice() else {
        panic!("{query:?} has {} selectors", plan.leaves.len());
    };
    part(leaf.range, leaf.offset).map(|duration| BigInt::from(duration.as_millis()))
}

/// Returns the duration in milliseconds. A bare number means seconds.
fn millis(text: &str) -> Option<BigInt> {
    if let Ok(seconds) = text.parse::<BigInt>() {
        return Some(seconds * 1_000);
    }
    let (mut rest, mut total, mut units) = (text, BigInt::ZERO, UNITS.iter());
    while !rest.is_empty() {
        let (digits, behind) = rest.split_at(rest.find(|c: char| !c.is_ascii_digit())?);
        let (name, after) = behind.split_at(behind.find(|c: char| c.is_ascii_digit()).unwrap_or(behind.len()));
        let (_, length) = units.find(|(unit, _)| *unit == name)?;
        total += digits.parse::<BigInt>().ok()? * length;
        rest = after;
    }
    (!text.is_empty()).then_some(total)
}

/// Returns whether a number exceeds 32 bits, in which case the planner may reject it.
fn has_a_long_number(text: &str) -> bool {
    let mut numbers = text.split(|c: char| !c.is_ascii_digit());
    numbers.any(|digits| !digits.is_empty() && digits.parse::<u32>().is_err())
}
