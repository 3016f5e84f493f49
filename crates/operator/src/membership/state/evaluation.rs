//! What membership checks know of the last evaluation.

use autoscaler_api::ScaleTargetRef;

use super::intent::Intent;
use crate::api_server::snapshot::Snapshot;

/// The cause in the change log for an operation whose decision is unknown, as after a change of leader.
pub(super) const UNKNOWN_CAUSE: &str = "membership operation";

/// The reason for a decision that operations follow.
#[derive(Debug, Clone)]
pub(crate) struct Explanation {
    pub text: String,
    /// The cause for the change log.
    pub cause: String,
}

/// The input that membership checks get from the last evaluation.
#[derive(Debug, Default)]
pub(crate) struct LastEvaluation {
    pub intent: Option<Intent>,
    /// The explanation of the decision, with the metric's value. It is not part of `intent`, because a new value alone
    /// needs no check.
    pub explanation: Option<Box<Explanation>>,
    /// Whether no membership check has seen `intent` yet. Checks run more often than evaluations, and each decision
    /// must be counted only once.
    pub is_new: bool,
    /// The last decision for which a membership check found nothing to do, for example because the profile does not
    /// allow the desired member count.
    pub satisfied: Option<Box<Intent>>,
    /// The target from the last readable spec.
    pub reference: Option<Box<ScaleTargetRef>>,
}

impl LastEvaluation {
    /// Sets the result that checks use, without counting it as a new decision. Also updates the target, if the spec
    /// names one.
    pub(crate) fn set(&mut self, snapshot: &Snapshot, intent: Intent) {
        self.intent = Some(intent);
        if let Some(reference) = snapshot.reference() {
            self.reference = Some(Box::new(reference.clone()));
        }
    }
}
