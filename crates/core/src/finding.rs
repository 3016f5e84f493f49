//! The limits and causes that were added after version 0.1.0, whose enums cannot gain variants.
//!
//! A caller passes findings in [`Details`](crate::Details). The decision applies them, and reports them in its
//! [`Trail`](crate::Trail).

use jiff::{SignedDuration, Timestamp};

use crate::replicas::Rescale;
use crate::{Failure, Quantity, Replicas};

/// A cause, with the metric that it concerns and its effect on the decision.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Finding {
    /// The name of the metric, unless the cause concerns the whole autoscaler.
    pub metric: Option<String>,
    /// What was found.
    pub cause: Cause,
    /// Since when the cause has applied, if the decision keeps that time.
    pub since: Option<Timestamp>,
    /// The replica count without and with this cause, if the cause limits the count.
    pub limit: Option<Rescale>,
}

impl Finding {
    /// Creates a finding about one metric.
    pub fn new(metric: impl Into<String>, cause: Cause) -> Self {
        Self {
            metric: Some(metric.into()),
            cause,
            since: None,
            limit: None,
        }
    }

    /// Returns whether the finding concerns the named metric.
    pub fn is_about(&self, metric: &str) -> bool {
        self.metric.as_deref() == Some(metric)
    }
}

/// The reason why a replica count is held, limited or corrected. A `selector` is one of the query's, as PromQL.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Cause {
    /// A probe failed (R1).
    ProbeFailed(Failure),
    /// The newest sample of a selector is older than `maxSampleAgeSeconds` (R1).
    StaleSamples {
        /// The selector.
        selector: String,
    },
    /// The samples arrive late, so the query was evaluated at the time of the newest sample (R2).
    LateSamples {
        /// The selector.
        selector: String,
        /// The age of its newest sample.
        age: SignedDuration,
        /// The query's own result, if it has one.
        result: Option<Quantity>,
    },
    /// Scrape targets other than the target's pods had series of a selector, and are down (R2).
    TargetDown {
        /// The selector.
        selector: String,
        /// The labels of one of the scrape targets.
        target: String,
        /// The number of scrape targets.
        count: usize,
        /// The latest end of the hold, if known.
        until: Option<Timestamp>,
    },
    /// Pods of the target supply a selector, and are not scraped (R2).
    UnscrapedPods {
        /// The selector.
        selector: String,
        /// The number of pods.
        count: Replicas,
    },
    /// Pods of the target have stopped pushing the series of a selector (R2).
    SilentPods {
        /// The selector.
        selector: String,
        /// The number of pods.
        count: Replicas,
    },
    /// Ready pods have turned unready, and the query leaves them out (R2).
    UnreadyPods {
        /// The selector.
        selector: String,
        /// The number of pods.
        count: Replicas,
        /// The latest end of the hold.
        until: Timestamp,
    },
    /// The samples of a selector do not fill its range (R2).
    RangeNotFull {
        /// The selector.
        selector: String,
        /// The range.
        range: SignedDuration,
    },
    /// No selector has a current series, so the result comes from older samples (R2).
    SamplesStopped {
        /// One of the selectors.
        selector: String,
    },
    /// The result includes series that have ended or only just begun (R2a).
    CountedTwice {
        /// The selector.
        selector: String,
        /// The query's own result.
        result: Quantity,
        /// The result that counts for a scale-up.
        corrected: Quantity,
    },
    /// The result is a constant of the query, such as `vector(0)`, with no series behind it (R4).
    DefaultResult,
    /// The source has not responded for a whole look-back yet, so an absence does not count as no load (R4).
    SourceUnproven {
        /// The look-back.
        look_back: SignedDuration,
    },
    /// The source lacks `up` series now or one look-back ago, so an absence does not count as no load (R4).
    NoScrapeTargets {
        /// The look-back.
        look_back: SignedDuration,
    },
    /// An absence counts as 0, but no `up` series shows whether the sender of the series has failed (R4).
    UnknownSender {
        /// The selector.
        selector: String,
    },
    /// The result is `+Inf`, which is work (R4).
    Infinite,
    /// The query has had no series for six hours, so nothing shows that it could wake the target (R25).
    NeverSeen {
        /// The query's first selector.
        selector: String,
    },
    /// The query could not wake the target (R25).
    CannotWake {
        /// The reason, as a clause that names the selector.
        reason: String,
    },
}

impl Cause {
    /// Returns the number of pods whose load is missing from the query's result, if that is the cause.
    pub const fn missing_pods(&self) -> Option<Replicas> {
        match self {
            Self::UnscrapedPods { count, .. } | Self::SilentPods { count, .. } => Some(*count),
            _ => None,
        }
    }
}
