//! The state that an autoscaler keeps between evaluations.

use autoscaler_api::{MetricStatus, Status};
use autoscaler_core::cap::Cap;
use autoscaler_core::history::{Readiness, ReadinessLoss, Stored};
use autoscaler_core::reading::ReadingClass;
use autoscaler_core::{Change, Continuity, History, Replicas};
use jiff::{SignedDuration, Timestamp};

use super::scale_attempt::ScaleAttempt;
use crate::sources::ResolvedSources;
use crate::workload::denial::Denial;
use crate::workload::scale_target::{KindHandle, TargetView};
use crate::workload::shortage::Shortage;

/// The history of decisions, and the facts about the target that one evaluation passes to the next.
#[derive(Debug)]
pub(crate) struct Memory {
    /// The past recommendations and changes of the replica count.
    pub history: History,
    /// The recent Ready counts, if a rule needs them (R2, R8, R25).
    pub readiness_loss: ReadinessLoss,
    /// Where the number of Ready replicas has come from.
    pub ready_source: ReadySource,
    /// The UID of the target that the history belongs to.
    pub target_uid: Option<String>,
    /// The handle that keeps the target's kind watched. `None` while the autoscaler is paused or invalid.
    pub target_kind: Option<KindHandle>,
    /// The sources that the history is based on. Holding them keeps a tenant's client and its caches alive between
    /// evaluations.
    pub sources: ResolvedSources,
    /// A scale write that got no response, and may or may not have been applied.
    pub unconfirmed: Option<Box<ScaleAttempt>>,
    /// An earlier scale write without a response that, as the current evaluation found, was applied.
    pub confirmed: Option<Box<ScaleAttempt>>,
    /// The writer that reverts the operator's changes, during a conflict (R22).
    pub reverter: Option<String>,
    /// The time when the target's rollout last made progress, and the number of updated replicas at that time.
    pub rollout_progress: Option<(Timestamp, Replicas)>,
    /// The time since which each observation has found a rollout (R18).
    pub rollouts_since: Option<Timestamp>,
    /// Tracks since when the target has had fewer Ready replicas than desired. `None` while enough are Ready.
    pub shortage: Option<Shortage>,
    /// The cap of `maxReplicasFrom`, and the state of the data checks.
    pub evaluation: autoscaler_evaluation::Memory,
    /// The last read of the target, if it was denied.
    pub denied_read: Denial<()>,
    /// The last write of a replica count, if it was denied.
    pub denied_write: Denial<Replicas>,
}

/// The source of a target's number of Ready replicas.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ReadySource {
    Unknown,
    /// The operator counts the pods.
    Pods,
    /// The target has had `status.readyReplicas`. Many kinds omit that field when it is 0.
    Status,
}

impl Memory {
    /// Restores the state from a status. `is_lost` means that a status exists but cannot be parsed.
    pub(super) fn resume(status: &Status, is_lost: bool, when: Resumption) -> Self {
        let stored = match &status.history {
            _ if is_lost => Stored::Lost,
            Some(text) => Stored::Memory {
                text,
                last_replicas: status.last_replicas.map(Replicas::from),
            },
            None => Stored::Nothing,
        };
        let readiness = status.readiness.as_deref().map_or_default(Readiness::decode);
        let mut history = when.history(stored, readiness);
        history.sleep.since = status.asleep_since.as_ref().map(|since| since.0);
        // Restore the start of the idle period only if the history has no gap, because the load during a gap is
        // unknown.
        if history.uncertain_since != Some(when.now) {
            history.sleep.idle_since = status.idle_since.as_ref().map(|since| since.0);
        }
        let is_fresh = |metric: &&MetricStatus| metric.reading == ReadingClass::Fresh.as_str();
        let estimated = status.current_metrics.iter().filter(is_fresh);
        let estimated = estimated.filter_map(|metric| Some((metric.name.clone(), metric.since.as_ref()?.0)));
        history.estimated_since = estimated.collect();
        let not_ready_since = status.not_ready_since.as_ref().map(|since| since.0);
        let cap_until = status.replica_cap_until.as_ref().map(|until| until.0);
        let mut evaluation = autoscaler_evaluation::Memory::default();
        evaluation.cap = status.replica_cap.map(|cap| Cap::from_stored(cap.into(), cap_until));
        let digests = status.queries_with_series.as_deref().unwrap_or_default();
        evaluation.queries_with_series = digests.split_whitespace().map(str::to_owned).collect();
        Self {
            readiness_loss: history.resume_readiness_loss(status.readiness_loss.as_deref(), not_ready_since, when.now),
            history,
            evaluation,
            target_uid: status.target_uid.clone(),
            sources: ResolvedSources::remembered(status.sources.clone()),
            ready_source: ReadySource::Unknown,
            target_kind: None,
            unconfirmed: None,
            confirmed: None,
            reverter: None,
            rollout_progress: None,
            rollouts_since: None,
            denied_read: Denial::default(),
            denied_write: Denial::default(),
            shortage: Shortage::from_status(status),
        }
    }

    /// Reloads the history as if another leader had stored it.
    pub(super) fn resume_again(&mut self, when: Resumption) {
        let text = &self.history.encode();
        let (last_replicas, asleep_since) = (self.history.last_replicas, self.history.sleep.since);
        let estimated_since = std::mem::take(&mut self.history.estimated_since);
        let had_outage = self.history.had_outage;
        self.history = when.history(Stored::Memory { text, last_replicas }, self.history.readiness.clone());
        self.history.estimated_since = estimated_since;
        self.history.had_outage = had_outage;
        self.history.sleep.since = asleep_since;
        self.evaluation.forget_history();
    }

    /// Returns whether the API server may still apply a scale write that got no response. It cannot once the target
    /// has that replica count, because the write requires the previous count (R20).
    pub(crate) fn has_write_in_flight(&self, now: Timestamp) -> bool {
        let attempt = self.unconfirmed.as_ref();
        attempt.is_some_and(|attempt| !attempt.is_over(now) && self.history.last_replicas != Some(attempt.to))
    }

    /// Records and returns the writer that reverts the operator's changes. Only a deployment tool replaces the first
    /// name, because the target's last writer may by now be a user who has scaled it by hand.
    pub(crate) fn note_reverter(&mut self, target: &TargetView) -> Option<&str> {
        if self.reverter.is_none() || (target.is_set_with_workload && target.last_set_by.is_some()) {
            self.reverter.clone_from(&target.last_set_by);
        }
        self.reverter.as_deref()
    }

    /// Sets the target's UID. Resets the history if the target was recreated under the same name.
    pub(crate) fn belongs_to(&mut self, uid: &str) {
        if self.target_uid.as_deref() != Some(uid) {
            if self.target_uid.is_some() {
                self.history = History::default();
                self.ready_source = ReadySource::Unknown;
                self.readiness_loss = ReadinessLoss::default();
                self.shortage = None;
                self.evaluation.forget_history();
            }
            self.target_uid = Some(uid.to_owned());
        }
    }

    /// Returns the change if the target's replicas show that the unconfirmed scale write was applied.
    pub(crate) fn confirm(&mut self, uid: &str, found: Replicas, now: Timestamp) -> Option<Change> {
        let (attempt, known) = (self.unconfirmed.take()?, self.history.last_replicas);
        let change = attempt.applied_change(uid, known, now, found);
        if change.is_some() {
            self.confirmed = Some(attempt);
        } else if known == Some(found) && !attempt.is_over(now) {
            // The API server may still apply the write.
            self.unconfirmed = Some(attempt);
        }
        change
    }
}

/// The circumstances in which a stored history is loaded.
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
