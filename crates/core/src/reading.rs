//! The result of reading one metric. Only a [`Reading::Fresh`] can cause a scale-down.
//!
//! Other autoscalers have scaled production down by treating an empty result as 0, or NaN as a number. Here each
//! unusual result has its own state and reason, and none of them counts as a number by default (R1 to R6).

use std::sync::Arc;

use jiff::SignedDuration;
use strum::{IntoStaticStr, VariantArray};

use crate::Quantity;

/// The outcome of reading one metric once.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Reading {
    /// A valid value. `evidence` determines whether it may cause a replica change.
    Fresh {
        /// The query's result.
        value: Quantity,
        /// The probe's result for the series behind the value.
        evidence: Evidence,
    },
    /// The newest sample behind the result is older than `limit` (`maxSampleAgeSeconds`).
    Stale {
        /// The age of the newest sample.
        age: SignedDuration,
        /// The maximum allowed age.
        limit: SignedDuration,
    },
    /// The query returned no series.
    Missing {
        /// Whether the source is known to work, so that the empty result can be trusted. That requires that it has
        /// responded for one lookback and has an `up` series (R4).
        source_proven: bool,
    },
    /// The query returned NaN or an infinity.
    NotANumber {
        /// Whether the source is known to work, as for [`Reading::Missing`].
        source_proven: bool,
    },
    /// The query returned several series where one is expected.
    TooMany {
        /// The number of series returned.
        series: usize,
        /// The pod that has several series, for a per-pod metric.
        pod: Option<Arc<str>>,
    },
    /// A value that covers only part of the load. It can cause a scale-up, but not a scale-down (R2, R3).
    Partial {
        /// The value of the covered part.
        value: Quantity,
        /// The probe's result, if the response had a warning. Such a value still needs a probe, because it may also be
        /// stale. Otherwise a [`Cause`](crate::Cause) says why the value is incomplete.
        warning: Option<Evidence>,
    },
    /// The query failed, or its response was unusable.
    Failed(Failure),
}

/// The result of probing the series behind a value (R1, R2).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Evidence {
    /// No probe was sent. Such a value can keep the replica count, but cannot change it.
    Unprobed,
    /// The probe found the samples recent and complete.
    Probed,
    /// The probe passed, but the value may be too high. It may include series that have ended (R2a), or compare
    /// samples of different times (R2).
    Lingering {
        /// The value without that error.
        living: Quantity,
    },
    /// The query cannot be probed, because it cannot be parsed or has no selector. Instead, a gap in its data blocks
    /// scaling down for one lookback.
    Unprobeable,
}

/// A query or probe that returned no usable response.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Failure {
    /// The class of the failure, which is stable enough for a metric label.
    pub class: FailureClass,
    /// The HTTP status, if the source responded.
    pub status: Option<u16>,
    /// Additional detail for the user. It is written by the operator, and never contains a response body.
    pub detail: Option<Arc<str>>,
}

impl Failure {
    /// Creates a failure without an HTTP status.
    pub const fn of(class: FailureClass) -> Self {
        Self {
            class,
            status: None,
            detail: None,
        }
    }

    /// Returns this failure with an HTTP status.
    #[must_use]
    pub fn with_status(self, status: u16) -> Self {
        Self {
            status: Some(status),
            ..self
        }
    }

    /// Returns this failure with a detail message.
    #[must_use]
    pub fn because(self, detail: impl Into<Arc<str>>) -> Self {
        Self {
            detail: Some(detail.into()),
            ..self
        }
    }
}

/// The class of a failure. Messages for users show the class and the HTTP status, but never a response body, because a
/// body may contain sensitive data.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, IntoStaticStr, VariantArray)]
#[strum(serialize_all = "snake_case")]
pub enum FailureClass {
    /// No source is configured (`--prometheus-url` is unset).
    SourceNotConfigured,
    /// The connection to the source failed.
    Unreachable,
    /// The source did not respond within the timeout.
    Timeout,
    /// The source rejected the operator's credentials (401 or 403).
    Unauthorized,
    /// The source rejected the query as invalid (400, `bad_data`), or the operator rejected it before sending.
    BadQuery,
    /// The query failed during execution (422, `execution`).
    Execution,
    /// The source is overloaded or shutting down (429, 502, 503, 504).
    Unavailable,
    /// The source returned another HTTP error.
    HttpStatus,
    /// The response is not valid Prometheus JSON, such as HTML from a proxy, a truncated body or an unknown result
    /// type.
    MalformedAnswer,
    /// The response exceeds the size limit.
    AnswerTooLarge,
    /// The result is a histogram, a string or a range instead of a number.
    WrongResultType,
    /// The target's pods are unknown, so a per-pod metric cannot be evaluated.
    PodsUnknown,
    /// This version of the operator does not know the kind of metric.
    UnknownMetricKind,
    /// An internal error occurred in the operator, which will retry.
    Internal,
}

impl FailureClass {
    /// Returns whether the source was down, so that it may also have missed scrapes.
    pub const fn is_absence(self) -> bool {
        matches!(self, Self::Unreachable | Self::Unavailable)
    }

    /// Returns the stable name used in metric labels.
    pub fn as_str(self) -> &'static str {
        self.into()
    }

    /// Returns a description for users, worded to follow a colon.
    pub const fn describe(self) -> &'static str {
        match self {
            Self::SourceNotConfigured => "no source is configured",
            Self::Unreachable => "the source cannot be reached",
            Self::Timeout => "the request timed out",
            Self::Unauthorized => "the source rejected the operator's credentials",
            Self::BadQuery => "the source rejected the query",
            Self::Execution => "the query failed during execution",
            Self::Unavailable => "the source is overloaded or shutting down",
            Self::HttpStatus => "the source returned an error",
            Self::MalformedAnswer => "the response is not valid Prometheus JSON",
            Self::AnswerTooLarge => "the response exceeds the size limit",
            Self::WrongResultType => "the query returned a histogram, a string or a range instead of a number",
            Self::PodsUnknown => "the pods of the target are not known",
            Self::UnknownMetricKind => "this version of the operator does not support this kind of metric",
            Self::Internal => "the operator had an internal error and will retry",
        }
    }
}

/// The quality of a reading, without its data. Its name is stable enough for a metric label.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, IntoStaticStr)]
pub enum ReadingClass {
    /// See [`Reading::Fresh`].
    Fresh,
    /// See [`Reading::Stale`].
    Stale,
    /// See [`Reading::Missing`].
    Missing,
    /// See [`Reading::NotANumber`].
    NotANumber,
    /// See [`Reading::TooMany`].
    TooMany,
    /// See [`Reading::Partial`].
    Partial,
    /// See [`Reading::Failed`].
    Failed,
}

impl ReadingClass {
    /// Returns the stable name used in metric labels and in the status.
    pub fn as_str(self) -> &'static str {
        self.into()
    }
}

impl Reading {
    /// Returns whether the reading has a value that needs a probe before it may cause a change (R1).
    pub const fn is_unprobed(&self) -> bool {
        matches!(
            self,
            Self::Fresh {
                evidence: Evidence::Unprobed,
                ..
            } | Self::Partial {
                warning: Some(Evidence::Unprobed),
                ..
            }
        )
    }

    /// Marks the reading as coming from a response with a warning, which makes a Fresh value Partial (R3).
    #[must_use]
    pub fn warned(self) -> Self {
        match self {
            Self::Fresh { value, evidence } => Self::Partial {
                value,
                warning: Some(evidence),
            },
            other => other,
        }
    }

    /// Returns the reading as Partial, if it has a value.
    pub(crate) fn partial(&self) -> Self {
        match self.value_for_scale_up() {
            Some(value) => Self::Partial { value, warning: None },
            None => self.clone(),
        }
    }

    /// Returns whether the reading comes from a response with a warning (R3).
    pub const fn is_warned(&self) -> bool {
        matches!(self, Self::Partial { warning: Some(_), .. })
    }

    /// Returns the reading's quality, without its data.
    pub const fn class(&self) -> ReadingClass {
        match self {
            Self::Fresh { .. } => ReadingClass::Fresh,
            Self::Stale { .. } => ReadingClass::Stale,
            Self::Missing { .. } => ReadingClass::Missing,
            Self::NotANumber { .. } => ReadingClass::NotANumber,
            Self::TooMany { .. } => ReadingClass::TooMany,
            Self::Partial { .. } => ReadingClass::Partial,
            Self::Failed(_) => ReadingClass::Failed,
        }
    }

    /// Returns the value that counts for a scale-up: the smaller of the result and its correction (R2, R2a).
    pub fn value_for_scale_up(&self) -> Option<Quantity> {
        match self {
            Self::Fresh {
                value,
                evidence: Evidence::Lingering { living },
            } => Some(*value.min(living)),
            other => other.value(),
        }
    }

    /// Returns the value of a Fresh or Partial reading.
    pub const fn value(&self) -> Option<Quantity> {
        match self {
            Self::Fresh { value, .. } | Self::Partial { value, .. } => Some(*value),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failure_descriptions_match_the_snapshot() {
        let lines = FailureClass::VARIANTS
            .iter()
            .map(|class| format!("{}: {}", class.as_str(), class.describe()));
        insta::assert_snapshot!(lines.collect::<Vec<_>>().join("\n"));
    }
}
