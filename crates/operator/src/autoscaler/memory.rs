//! What the evaluations of one autoscaler remember of its target and of their decisions. Pure.

use autoscaler_api::{MetricAutoscalerStatus, MetricStatus};
use autoscaler_core::history::{Readiness, Stored};
use autoscaler_core::reading::ReadingClass;
use autoscaler_core::{Change, Continuity, History, Replicas};
use jiff::{SignedDuration, Timestamp};

use super::scale_attempt::ScaleAttempt;
use crate::sources::Chosen;
use crate::workload::shortage::Shortage;

/// See the module.
#[derive(Debug)]
pub(crate) struct Memory {
    /// Recommendations and changes of size.
    pub history: History,
    /// Whether the next leader needs the readiness in the history.
    pub stores_readiness: bool,
    /// The target that it belongs to.
    pub target_uid: Option<String>,
    /// The sources whose numbers it is made of. Held here, a tenant's client keeps what it knows between evaluations.
    pub sources: Chosen,
    /// A write of the size that may have been carried out, for all we were told.
    pub unconfirmed: Option<ScaleAttempt>,
    /// The same, found by the present evaluation to be carried out.
    pub confirmed: Option<ScaleAttempt>,
    /// When the present rollout of the target last went on, and how many replicas were updated then.
    pub rollout_since: Option<(Timestamp, Replicas)>,
    /// Fewer replicas of the target are Ready than it should have.
    pub shortage: Option<Shortage>,
}

impl Memory {
    /// What a status remembers. `is_lost`: there is one, and it cannot be read.
    pub(super) fn resume(status: &MetricAutoscalerStatus, is_lost: bool, when: Resumption) -> Self {
        let stored = match &status.history {
            _ if is_lost => Stored::Lost,
            Some(text) => Stored::Memory {
                text,
                last_replicas: status.last_replicas.map(Replicas::from),
            },
            None => Stored::Nothing,
        };
        let readiness = status.readiness.as_deref().map(Readiness::decode).unwrap_or_default();
        let mut history = when.history(stored, readiness);
        history.sleep.since = status.asleep_since.as_ref().map(|since| since.0);
        // Nobody knows what work there was during an interruption.
        if history.uncertain_since != Some(when.now) {
            history.sleep.idle_since = status.idle_since.as_ref().map(|since| since.0);
        }
        let is_fresh = |metric: &&MetricStatus| metric.reading == ReadingClass::Fresh.as_str();
        let estimated = status.current_metrics.iter().filter(is_fresh);
        let estimated = estimated.filter_map(|metric| Some((metric.name.clone(), metric.since.as_ref()?.0)));
        history.estimated_since = estimated.collect();
        Self {
            history,
            stores_readiness: status.readiness.is_some(),
            target_uid: status.target_uid.clone(),
            sources: Chosen::remembered(status.sources.clone()),
            unconfirmed: None,
            confirmed: None,
            rollout_since: None,
            shortage: status.not_ready_since.as_ref().map(|since| Shortage::since(since.0)),
        }
    }

    /// Takes the history up as if it came from somebody else.
    pub(super) fn resume_again(&mut self, when: Resumption) {
        let text = &self.history.encode();
        let (last_replicas, asleep_since) = (self.history.last_replicas, self.history.sleep.since);
        let estimated_since = std::mem::take(&mut self.history.estimated_since);
        self.history = when.history(Stored::Memory { text, last_replicas }, self.history.readiness.clone());
        self.history.estimated_since = estimated_since;
        self.history.sleep.since = asleep_since;
    }

    /// Memory belongs to one target: another UID under the same name starts afresh.
    pub(crate) fn belongs_to(&mut self, uid: &str) {
        if self.target_uid.as_deref() != Some(uid) {
            if self.target_uid.is_some() {
                self.history = History::default();
                self.shortage = None;
            }
            self.target_uid = Some(uid.to_owned());
        }
    }

    /// A change that we tried to make, and whose answer was lost, is ours if that is what is found now. Returns it then.
    pub(crate) fn confirm(&mut self, uid: &str, found: Replicas, now: Timestamp) -> Option<Change> {
        let (attempt, known) = (self.unconfirmed.take()?, self.history.last_replicas);
        let change = attempt.carried_out(uid, known, now, found);
        if change.is_some() {
            self.confirmed = Some(attempt);
        } else if known == Some(found) && !attempt.is_over(now) {
            // It may still happen.
            self.unconfirmed = Some(attempt);
        }
        change
    }
}

/// When a history is taken up, and after what.
#[derive(Clone, Copy)]
pub(super) struct Resumption {
    pub continuity: Continuity,
    pub now: Timestamp,
    pub allowed_skew: SignedDuration,
}

impl Resumption {
    fn history(self, stored: Stored<'_>, mut readiness: Readiness) -> History {
        if self.continuity == Continuity::Broken {
            readiness.interrupted(self.now);
        }
        let mut history = History::resume(stored, self.continuity, self.now, self.allowed_skew);
        history.readiness = readiness;
        history
    }
}
