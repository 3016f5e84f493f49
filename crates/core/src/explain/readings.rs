//! Describes a reading, and why it is unusable.

use jiff::Timestamp;

use super::{span, time};
use crate::{Failure, Reading};

/// Describes a reading, without comparing it with the metric's target value.
pub fn reading(reading: &Reading) -> String {
    match reading {
        Reading::Fresh { value, .. } => value.to_string(),
        Reading::Stale { age, limit } => {
            let (age, limit) = (span(*age), span(*limit));
            format!("stale, its newest sample is {age} old, more than the {limit} allowed")
        }
        Reading::Missing { .. } => "no series".to_owned(),
        Reading::NotANumber { .. } => "not a number".to_owned(),
        Reading::TooMany { series, pod: None } => format!("{series} series instead of one"),
        Reading::TooMany { series, pod: Some(pod) } => format!("{series} series for pod {pod} instead of one"),
        Reading::Partial { value, .. } => format!("{value}, but {}", partial(reading)),
        Reading::Failed(failure) => format!("cannot be read: {}", why_failed(failure)),
    }
}

/// Returns why a request failed, with its HTTP status.
pub fn why_failed(failure: &Failure) -> String {
    let why = failure.detail.as_deref().unwrap_or_else(|| failure.class.describe());
    match failure.status {
        Some(status) => format!("{why} (HTTP {status})"),
        None => why.to_owned(),
    }
}

/// Describes what a Partial reading lacks, as far as the reading itself shows it.
pub(super) const fn partial(reading: &Reading) -> &'static str {
    if reading.is_warned() {
        "the source warns that the result is incomplete"
    } else {
        "covers only part of the load"
    }
}

/// Describes a metric that blocks scaling down, without its recommendation.
pub(super) fn blocker(metric: &str, reading: &Reading, since: Timestamp) -> String {
    format!("metric {metric}: {}{}", self::reading(reading), blocks(since))
}

pub(super) fn blocks(since: Timestamp) -> String {
    format!(", blocks scaling down since {}", time(since))
}
