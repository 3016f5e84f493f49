//! The hook through which the operator records metrics about requests. It is called once per request, and never
//! receives query text.

use std::fmt::Debug;
use std::time::Duration;

use autoscaler_core::FailureClass;
use strum::IntoStaticStr;

/// A recorder of request metrics. It is called on the request path, so it must not block.
pub trait Observer: Send + Sync + Debug {
    /// Records that an HTTP request has ended.
    fn finished(&self, kind: RequestKind, outcome: Outcome, took: Duration);

    /// Records that a caller reused the request or response of an identical query.
    fn shared(&self, kind: RequestKind);
}

/// The purpose of a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, IntoStaticStr)]
#[strum(serialize_all = "lowercase")]
pub enum RequestKind {
    /// A user's query.
    Query,
    /// A probe of the sample age, coverage or scrape targets of one selector (R1, R2, R4).
    Probe,
    /// A probe of the last hours, whose response is reused (R1).
    #[strum(serialize = "probe")]
    PastProbe,
    /// A request that checks whether the source has `up` series. A missing result counts as no load only if it does
    /// (R4).
    Proof,
    /// A range query for the history of a forecast (R33).
    History,
    /// A request for the times at which a query's samples are scraped (R37).
    Timing,
}

impl RequestKind {
    /// Returns the label value that the operator's own metrics use for this kind. The values must stay stable.
    pub fn as_str(self) -> &'static str {
        self.into()
    }
}

/// The outcome of a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Outcome {
    /// The source returned a well-formed result.
    Answered,
    /// The request failed, or its response was unusable.
    Failed(FailureClass),
    /// All callers stopped waiting before the response, because of a deadline or a shutdown.
    Abandoned,
}

impl Outcome {
    /// Returns the label value that the operator's own metrics use for this outcome. The values must stay stable.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Answered => "answered",
            Self::Failed(class) => class.as_str(),
            Self::Abandoned => "abandoned",
        }
    }
}

/// An observer that records nothing.
#[derive(Debug)]
pub(crate) struct NoObserver;

impl Observer for NoObserver {
    fn finished(&self, _: RequestKind, _: Outcome, _: Duration) {}

    fn shared(&self, _: RequestKind) {}
}
