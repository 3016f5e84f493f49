//! The label sets and label values of the operator's metrics. The values are stable, because dashboards and alerts
//! depend on them.

use autoscaler_core::membership::{Ended, Operation};
use autoscaler_core::{Decision, Direction};
use autoscaler_promql::{Outcome, RequestKind};
use prometheus_client::encoding::EncodeLabelSet;
use strum::{IntoStaticStr, VariantNames};

/// The outcome of one evaluation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, IntoStaticStr, VariantNames)]
#[strum(serialize_all = "lowercase")]
pub(crate) enum EvaluationOutcome {
    /// The replica count was changed.
    Changed,
    /// The replica count was left unchanged.
    Unchanged,
    /// The autoscaler is not allowed to scale: it is paused or invalid, or another autoscaler controls its target.
    Inert,
    /// The replica count should have changed, but the change failed.
    Failed,
    /// The scale write was still waiting in the API queue when the next evaluation was due.
    Queued,
    /// The evaluation was cancelled, because the leadership term or the process ended.
    Abandoned,
    /// The evaluation panicked.
    Panicked,
}

/// The outcome of an attempt to change a target's replicas.
#[derive(Debug, Clone, Copy, PartialEq, Eq, IntoStaticStr, VariantNames)]
#[strum(serialize_all = "lowercase")]
pub(crate) enum ScaleWriteOutcome {
    /// The target has the new replica count.
    Written,
    /// The write was not applied, because the target changed after the decision.
    Superseded,
    /// The write failed, or its result is unknown.
    Failed,
}

/// The outcome of an attempt to send a Kubernetes event.
#[derive(Debug, Clone, Copy, PartialEq, Eq, IntoStaticStr, VariantNames)]
#[strum(serialize_all = "lowercase")]
pub(crate) enum EventOutcome {
    /// The event was created.
    Sent,
    /// The event was dropped by the per-object rate limit.
    Dropped,
    /// The request to create the event failed.
    Failed,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
pub(super) struct ByOutcome {
    pub(super) outcome: &'static str,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
pub(super) struct ByKind {
    source: String,
    kind: &'static str,
}

impl ByKind {
    pub(super) fn new(source: &str, kind: RequestKind) -> Self {
        let (source, kind) = (source.to_owned(), kind.as_str());
        Self { source, kind }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
pub(super) struct ByQuery {
    source: String,
    kind: &'static str,
    outcome: &'static str,
}

impl ByQuery {
    pub(super) fn new(source: &str, kind: RequestKind, outcome: Outcome) -> Self {
        Self {
            source: source.to_owned(),
            kind: kind.as_str(),
            outcome: outcome.as_str(),
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
pub(super) struct ByVerb {
    pub(super) verb: &'static str,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
pub(super) struct ByRequest {
    pub(super) verb: &'static str,
    pub(super) resource: String,
    pub(super) code: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
pub(super) struct ByOperation {
    operation: &'static str,
    outcome: &'static str,
    cause: &'static str,
}

impl ByOperation {
    pub(super) fn new(operation: &Operation, ended: Ended) -> Self {
        let cause = match ended {
            Ended::Aborted(cause) => cause.as_str(),
            Ended::Done | Ended::Withdrawn | Ended::Overtaken => "none",
        };
        Self {
            operation: operation.work.kind(),
            outcome: ended.into(),
            cause,
        }
    }

    /// Returns the labels of a completed leave. A series with these labels always exists, so that the metric appears in
    /// the generated reference documentation.
    pub(super) fn done() -> Self {
        Self {
            operation: "Leave",
            outcome: Ended::Done.into(),
            cause: "none",
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
pub(super) struct ByDecision {
    direction: &'static str,
    limit: &'static str,
}

impl ByDecision {
    /// Returns the label sets for decisions that no limit affected, one set for each direction.
    pub(super) fn unlimited() -> [Self; 3] {
        ["none", Direction::Up.as_str(), Direction::Down.as_str()].map(|direction| Self {
            direction,
            limit: "none",
        })
    }

    pub(super) fn new(decision: &Decision) -> Self {
        Self {
            direction: Direction::between(decision.current, decision.desired).map_or("none", Direction::as_str),
            limit: decision.limit().map_or("none", |limit| (&limit.cause).into()),
        }
    }
}
