//! Describes a reading, and why it is unusable.

use jiff::Timestamp;

use super::{span, time};
use crate::{Failure, PartialCause, Reading};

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
        Reading::Partial { value, cause } => format!("{value}, but {}", partial(cause)),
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

pub(super) fn partial(cause: &PartialCause) -> String {
    match cause {
        PartialCause::Warning { .. } => "the source warns that the result is incomplete".to_owned(),
        PartialCause::FewerSeries { now: 0, .. } => "a selector of the query has no recent sample".to_owned(),
        PartialCause::FewerSeries { now, before } => {
            format!("covers only part of the load ({now} series now, {before} one lookback ago)")
        }
        PartialCause::TargetsDown { down } => {
            format!("covers only part of the load (scrape targets down that had its series: {down})")
        }
        PartialCause::YoungSeries { look_back } => {
            let look_back = span(*look_back);
            format!("reads low until Prometheus has {look_back} of its series (the query's range)")
        }
        PartialCause::UnknownFill { class } => {
            let why = class.describe();
            format!("may read low, because the check that its series fill the query's range failed ({why})")
        }
        PartialCause::FewerPods { covered, ready } => {
            format!("covers only part of the load ({covered} of {ready} Ready pods have a series)")
        }
    }
}

/// Describes a metric that blocks scaling down, without its recommendation.
pub(super) fn blocker(metric: &str, reading: &Reading, since: Timestamp) -> String {
    format!("metric {metric}: {}{}", self::reading(reading), blocks(since))
}

pub(super) fn blocks(since: Timestamp) -> String {
    format!(", blocks scaling down since {}", time(since))
}
