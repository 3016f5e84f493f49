//! What one autoscaler knows of the members of its target, and the operation that it has under way.

pub(crate) mod intent;
pub(crate) mod leftovers;
pub(crate) mod newcomers;
pub(crate) mod past;

use std::fmt::Display;
use std::sync::Arc;
use std::time::Duration;

use autoscaler_api::conditions::{Status, clip, reason};
use autoscaler_api::status::MAX_DOING;
use autoscaler_api::{MembershipStatus, MetricAutoscalerStatus, OperationStatus, ScaleTargetRef};
use autoscaler_core::explain::whole_seconds;
use autoscaler_core::membership::{Join, Leave, Member, Operation, Work};
use autoscaler_core::{Replicas, Seconds};
use autoscaler_member_client::Acted;
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use tokio_util::task::AbortOnDropHandle;

use self::intent::Intent;
use self::leftovers::{Leftovers, Settled};
use self::newcomers::Newcomers;
use self::past::PastOperations;
use super::status::Finding;
use crate::api_server::events::EventNote;
use crate::clock::BootTime;
use crate::profiles::{CheckedProfile, ProfileError};

/// What is held of an operation: at least as new as what is stored.
#[derive(Debug)]
pub(crate) enum CurrentOperation {
    /// None is under way.
    Nothing,
    /// This one is.
    Operation(Box<Operation>),
    /// One that this version cannot read: it is kept as it is, and nothing is done (M9).
    Unreadable {
        /// As it is stored.
        status: Box<OperationStatus>,
        /// What made no sense.
        why: String,
    },
}

/// What was found the last time, as far as it says when to look again.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct LastCheck {
    pub at: BootTime,
    pub replicas: Replicas,
    pub is_well: bool,
}

/// What one autoscaler knows of the members of its target.
#[derive(Debug)]
pub(crate) struct MembershipState {
    pub current: CurrentOperation,
    pub past: PastOperations,
    /// The profile of the operation under way, as it was when it began.
    pub profile: Option<Arc<CheckedProfile>>,
    /// The same as the last term has stored it, whether or not anybody has read it yet.
    pub stored_profile: Option<String>,
    /// What the last decision asks for.
    pub intent: Option<Intent>,
    /// It has not been seen by any look yet.
    pub is_new: bool,
    /// One that the last look found nothing to do for: the cluster may not rest at every size.
    pub satisfied: Option<Intent>,
    /// The target, for as long as the spec cannot be read.
    pub reference: Option<ScaleTargetRef>,
    /// When to look next, apart from evaluations.
    pub due: Option<BootTime>,
    pub looked: Option<LastCheck>,
    pub leftovers: Leftovers,
    pub settled: Settled,
    /// An act that was sent, and has not been answered.
    pub flight: Option<AbortOnDropHandle<Acted>>,
    /// The HTTP error with which a member responded to the operation's last act.
    pub act_error: Option<String>,
    pub newcomers: Newcomers,
    pub report: Option<MembershipReport>,
    pub has_finalizer: bool,
    /// The last look found it stuck.
    pub is_stuck: bool,
    /// How many times in a row the API server has refused a size. Once it may be that something has just changed.
    pub refusals: u32,
    pub takeover: Takeover,
    /// When there was found to be no status although there should be one.
    pub lost: Option<BootTime>,
}

impl MembershipState {
    /// What a status remembers.
    pub(crate) fn found(status: &MetricAutoscalerStatus) -> Self {
        Self {
            current: CurrentOperation::of(status.operation.as_ref()),
            past: PastOperations::of(status.membership.as_ref()),
            profile: None,
            stored_profile: status
                .operation
                .as_ref()
                .and_then(|operation| operation.profile.clone()),
            intent: None,
            is_new: false,
            satisfied: None,
            reference: None,
            due: None,
            looked: None,
            leftovers: Leftovers::default(),
            settled: Settled::of(status.last_replicas.map(Replicas::from)),
            flight: None,
            act_error: None,
            newcomers: Newcomers::default(),
            report: None,
            has_finalizer: false,
            is_stuck: false,
            refusals: 0,
            takeover: Takeover::default(),
            lost: None,
        }
    }

    /// A term begins. What it finds is of one that has ended, whatever its number says: a lease that was made anew counts from one again,
    /// and whoever is not the newest leader any more can write nothing.
    pub(crate) fn inherit(&mut self, epoch: u64) {
        if let CurrentOperation::Operation(operation) = &mut self.current {
            operation.epoch = operation.epoch.min(epoch.saturating_sub(1));
        }
    }

    /// The status was lost: somebody may have been made to leave, and nobody remembers it (M13).
    pub(crate) fn lose(&mut self, now: BootTime) {
        (self.lost, self.settled) = (Some(now), Settled::NOBODY);
    }

    /// Whether what was sent before the status was lost may still arrive.
    pub(crate) fn is_record_lost(&self, in_flight: Seconds, now: BootTime) -> bool {
        let in_flight = Duration::from_secs(in_flight.get().into());
        self.lost.is_some_and(|lost| now.since(lost) < in_flight)
    }

    /// Nothing is under way any more.
    pub(crate) fn rest(&mut self) {
        (self.current, self.flight, self.looked) = (CurrentOperation::Nothing, None, None);
        (self.profile, self.stored_profile, self.act_error) = (None, None, None);
        self.refusals = 0;
        self.takeover = Takeover::default();
    }

    /// The operation under way.
    pub(crate) fn operation(&self) -> Option<&Operation> {
        match &self.current {
            CurrentOperation::Operation(operation) => Some(operation),
            CurrentOperation::Nothing | CurrentOperation::Unreadable { .. } => None,
        }
    }

    /// Returns the member that is leaving, once its leave has passed the gates.
    pub(crate) fn leaving(&self) -> Option<&Member> {
        let has_begun = |operation: &&Operation| matches!(operation.work, Work::Leave(at) if at != Leave::Gating);
        self.operation().filter(has_begun).map(|operation| &operation.member)
    }

    /// Whether an operation is under way, readable or not: nobody else may write the size.
    pub(crate) fn is_busy(&self) -> bool {
        !matches!(self.current, CurrentOperation::Nothing)
    }

    /// The size that operations are on the way to: its pace was allowed when the first of them began (M20).
    pub(crate) fn goal(&self) -> Option<Replicas> {
        self.operation().map(|operation| operation.goal).or(self.past.goal)
    }

    /// When to look, apart from evaluations.
    pub(crate) fn due(&self) -> Option<BootTime> {
        self.due
    }

    /// What is to be told of the members; none without `spec.membership`.
    pub(crate) fn report(&self) -> Option<&MembershipReport> {
        self.report.as_ref()
    }

    /// What has happened to members since it was last asked for.
    pub(crate) fn take_events(&mut self) -> Vec<EventNote> {
        let report = self.report.as_mut();
        report
            .map(|report| std::mem::take(&mut report.events))
            .unwrap_or_default()
    }

    /// A change of size by the operation that was stored last, whose fate is not known: found, it is ours (R14).
    pub(crate) fn unfinished_change(&self) -> Option<(Replicas, Replicas)> {
        let operation = self.operation()?;
        let Operation { from, to, .. } = *operation;
        match operation.work {
            Work::Leave(Leave::Patched) | Work::Join(Join::Patched) => Some((from, to)),
            Work::Join(Join::Withdrawing) => Some((to, from)),
            Work::Leave(_) | Work::Join(_) | Work::Forget => None,
        }
    }

    /// Somebody else wrote the status. What is held is newer, unless another term has gone on with it (M15).
    pub(crate) fn compare(&mut self, present: &MetricAutoscalerStatus) {
        let other = CurrentOperation::of(present.operation.as_ref());
        let is_newer = match (&self.current, &other) {
            (CurrentOperation::Operation(ours), CurrentOperation::Operation(theirs)) => theirs.epoch > ours.epoch,
            (
                CurrentOperation::Nothing | CurrentOperation::Unreadable { .. },
                CurrentOperation::Operation(_) | CurrentOperation::Unreadable { .. },
            ) => true,
            (_, CurrentOperation::Nothing) | (CurrentOperation::Operation(_), CurrentOperation::Unreadable { .. }) => {
                false
            }
        };
        if is_newer {
            *self = Self::found(present);
        }
        // A status that was lost tells nothing of what may have been going on before it (M13).
        (self.looked, self.leftovers) = (None, Leftovers::default());
    }

    /// For `status.operation`.
    pub(crate) fn operation_status(&self) -> Option<OperationStatus> {
        match &self.current {
            CurrentOperation::Nothing => None,
            CurrentOperation::Unreadable { status, .. } => Some(OperationStatus::clone(status)),
            CurrentOperation::Operation(operation) => {
                let doing = self.report().and_then(|report| report.doing.clone());
                Some(self.status_of(operation, doing))
            }
        }
    }

    /// For `status.operation`, of an operation that is about to be stored.
    pub(crate) fn status_of(&self, operation: &Operation, doing: Option<String>) -> OperationStatus {
        let time = |at| Some(Time(whole_seconds(at)));
        OperationStatus {
            began: time(operation.started),
            doing: doing.map(|doing| clip(doing, MAX_DOING)),
            id: operation.id.clone(),
            kind: operation.work.kind().to_owned(),
            member: operation.member.name.clone(),
            phase: operation.work.phase().to_owned(),
            profile: match &self.profile {
                Some(known) => Some(known.text.clone()),
                None => self.stored_profile.clone(),
            },
            record: operation.encode(),
            since: time(operation.since),
        }
    }

    /// For `status.membership`.
    pub(crate) fn memory_status(&self) -> Option<MembershipStatus> {
        self.past.status()
    }

    /// The profile that the operation under way began with.
    pub(crate) fn own_profile(&mut self) -> Result<Arc<CheckedProfile>, ProfileError> {
        if let Some(known) = &self.profile {
            return Ok(known.clone());
        }
        let known = Arc::new(CheckedProfile::stored(
            self.stored_profile.as_deref().unwrap_or_default(),
        )?);
        self.profile = Some(known.clone());
        Ok(known)
    }

    /// No time is still to come: a clock was set back, and nothing waits for what it had told (`docs/decisions.md`, Wrong
    /// clocks).
    pub(crate) fn no_later_than(&mut self, now: Timestamp) {
        if let CurrentOperation::Operation(operation) = &mut self.current {
            operation.timestamps_mut().for_each(|at| *at = now.min(*at));
        }
        let last = &mut self.past.aborts.last;
        *last = last.map(|at| at.min(now));
    }

    /// Nothing is known of any members any more.
    pub(crate) fn forget(&mut self) {
        *self = Self {
            has_finalizer: self.has_finalizer,
            ..Self::found(&MetricAutoscalerStatus::default())
        };
    }
}

impl CurrentOperation {
    fn of(stored: Option<&OperationStatus>) -> Self {
        let Some(stored) = stored else {
            return Self::Nothing;
        };
        match Operation::decode(&stored.record) {
            Ok(operation) => Self::Operation(Box::new(operation)),
            Err(error) => Self::Unreadable {
                status: Box::new(stored.clone()),
                why: error.to_string(),
            },
        }
    }
}

/// What a look has to say: two conditions, one sentence, and events.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct MembershipReport {
    /// `MembershipHealthy`.
    pub healthy: Finding,
    /// `MembershipStable`.
    pub stable: Finding,
    /// What is being done, and what is waited for.
    pub doing: Option<String>,
    /// What happened since it was told last.
    pub events: Vec<EventNote>,
    /// A change of size, for the list of decisions.
    pub line: Option<String>,
    /// Why the API server keeps refusing the size.
    pub refused: Option<String>,
}

impl MembershipReport {
    /// Both conditions, and nothing that happened.
    pub(crate) fn new(healthy: Finding, stable: Finding) -> Self {
        Self {
            healthy,
            stable,
            doing: None,
            events: Vec::new(),
            line: None,
            refused: None,
        }
    }

    /// Nobody could be asked.
    pub(crate) fn unknown(why: &str) -> Self {
        let finding = (Status::Unknown, reason::NOT_PROBED, why.to_owned());
        Self::new(finding.clone(), finding)
    }

    /// Makes `MembershipHealthy` name a rejected credential, whatever else it reports.
    pub(crate) fn name_rejection(&mut self, rejection: &str) {
        match &mut self.healthy {
            (Status::False, _, message) if message.contains(rejection) => {}
            (Status::False, _, message) => *message = format!("{message}; {rejection}"),
            other => *other = (Status::False, reason::MEMBER_SILENT, rejection.to_owned()),
        }
    }

    /// Says more of what is waited for.
    pub(crate) fn add(&mut self, why: impl Display) {
        self.stable.2 = format!("{}; {why}", self.stable.2);
    }
}

/// What is known of an operation that another term has begun.
#[derive(Debug, Default)]
pub(crate) struct Takeover {
    /// Until then what that term has sent may arrive.
    pub arrives: Option<Timestamp>,
    /// How far the looks of this term have led: it counts from when the wait is over.
    pub ahead: Option<Operation>,
}
