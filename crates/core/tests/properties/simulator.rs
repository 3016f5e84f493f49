//! Simulates an operator that can crash, an API server that stores its status, and an uninterrupted reference.
//!
//! The operator evaluates, writes the replica count, and then writes the status. It can crash before or after each
//! step, and its last write can arrive after the next leader has started. A status write can be rejected, and a leader
//! can hand over cleanly. The reference operator observes the same target without gaps, so each decision can be checked
//! against it.

use autoscaler_core::history::{Gap, Stored};
use autoscaler_core::observation::allowed_skew;
use autoscaler_core::{Cause, Change, ChangeCause, Continuity, Decision, History, Policy, Replicas, decide};
use jiff::{SignedDuration, Timestamp};

use super::generators::{Inputs, at};
use super::reference::{Expected, Reference};

/// Milliseconds from one evaluation to the next.
pub(super) const INTERVAL: i64 = 15_000;

/// The point in an evaluation at which the leader crashes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Crash {
    /// Before the evaluation.
    BeforeEvaluation,
    /// After the decision, before the replicas are written.
    BeforeScale,
    /// During the replica write, which arrives just before the next leader starts.
    ScaleInFlight,
    /// After the replicas are written, before the status is.
    BeforeStatus,
    /// During the status write, which arrives after the next leader has loaded the previous status.
    StatusInFlight,
    /// After both writes.
    AfterStatus,
}

pub(super) const CRASH_POINTS: [Crash; 6] = [
    Crash::BeforeEvaluation,
    Crash::BeforeScale,
    Crash::ScaleInFlight,
    Crash::BeforeStatus,
    Crash::StatusInFlight,
    Crash::AfterStatus,
];

/// The events that the operator missed and cannot reconstruct from the current state.
///
/// The later a variant is listed, the fewer guarantees remain. If several events were missed, the last such variant
/// applies.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Missed {
    Nothing,
    /// The operator missed that the fallback was active, which would have recommended a scale-up.
    Fallback,
    /// The operator missed two or more replica changes, and knows only their sum.
    Changes,
    /// The operator missed the end of a fallback, which would have restarted the window and the cooldown.
    Recovery,
}

/// The events of one interval.
#[derive(Debug, Clone)]
pub(super) struct Tick {
    pub(super) inputs: Inputs,
    /// The replica count that another writer sets before the evaluation.
    pub(super) foreign: Option<u32>,
    /// Whether the API server accepts a status write.
    pub(super) accepts: bool,
    /// The point at which the leader crashes, and the number of intervals until the next leader starts.
    pub(super) crash: Option<(Crash, usize)>,
    /// Whether the leader hands over cleanly after this evaluation.
    pub(super) hands_over: bool,
}

/// The status that the API server stores for the autoscaler.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Status {
    text: String,
    last_replicas: Option<Replicas>,
}

impl Status {
    fn from_history(history: &History) -> Self {
        Self {
            text: history.encode(),
            last_replicas: history.last_replicas,
        }
    }
}

/// The state of one autoscaler, its operator, the API server and the reference.
#[derive(Debug, Clone)]
pub(super) struct Simulator {
    policy: Policy,
    /// What the operator's data checks find in the first metric. The reference does not get them.
    pub(super) causes: Vec<Cause>,
    now: Timestamp,
    replicas: Replicas,
    accepted: Option<Status>,
    operator: Option<History>,
    /// The number of intervals until the next leader starts. The writes in flight arrive then.
    down: usize,
    in_flight: Option<Change>,
    late: Option<Late>,
    reference: Reference,
    /// The number of replica changes since the last accepted status.
    unwritten: usize,
    missed: Missed,
    /// The start time of the last leader that followed a crash.
    recovered: Option<Timestamp>,
    /// The start time of the last leader, after a crash or a handover.
    began: Option<Timestamp>,
    /// The start time of the last leader that found an unrecorded replica change.
    dated: Option<Timestamp>,
    /// The last evaluation of a metric failure that was seen while the history was uncertain.
    uncertain_failure: Option<Timestamp>,
    /// Whether any leader started with a known data gap in its history.
    knew_a_gap: bool,
    /// Whether the last accepted status arrived late. `late_loads` counts the leaders that loaded such a status.
    is_late: bool,
    pub(super) late_loads: usize,
}

/// A status write in flight, and the number of replica changes since it was sent.
#[derive(Debug, Clone)]
struct Late {
    status: Status,
    unwritten: usize,
}

/// One evaluation by the operator, with the reference's result.
#[derive(Debug)]
pub(super) struct Evaluation {
    pub(super) decision: Decision,
    pub(super) expected: Expected,
    /// The events that the operator missed.
    pub(super) missed: Missed,
    /// The time since the last recovery from a crash, if there was one.
    pub(super) recovered: Option<SignedDuration>,
    /// The time since the current leader started, unless it is the first.
    pub(super) began: Option<SignedDuration>,
    /// The time since a leader found an unrecorded replica change, which it dated to its own start.
    pub(super) dated: Option<SignedDuration>,
    /// The time since the end of a metric failure that was seen while the history was uncertain.
    pub(super) uncertain_failure: Option<SignedDuration>,
    /// Whether any leader started with a known data gap, which may have ended during the downtime.
    pub(super) knew_a_gap: bool,
}

impl Simulator {
    pub(super) fn new(policy: Policy, replicas: u32) -> Self {
        Self {
            policy,
            causes: Vec::new(),
            now: at(0),
            replicas: Replicas::new(replicas),
            accepted: None,
            operator: Some(History::default()),
            down: 0,
            in_flight: None,
            late: None,
            reference: Reference::default(),
            unwritten: 0,
            missed: Missed::Nothing,
            recovered: None,
            began: None,
            dated: None,
            uncertain_failure: None,
            knew_a_gap: false,
            is_late: false,
            late_loads: 0,
        }
    }

    /// Simulates one interval. Returns `None` if no leader evaluates in it.
    pub(super) fn tick(&mut self, tick: &Tick) -> Option<Evaluation> {
        self.now += SignedDuration::from_millis(INTERVAL);
        if let Some(foreign) = tick.foreign {
            self.set(Replicas::new(foreign));
        }
        self.begin_term();
        let mut seen = tick.inputs.observe(&self.policy, self.replicas, self.now);
        let expected = self.reference.evaluate(&self.policy, &seen, self.now);
        if has_just_begun(&expected.decision) {
            // A fallback has ended. That leaves no trace in the replica count, so count it as two changes that cancel
            // out.
            self.note_unwritten(2);
        }
        let crash = tick.crash.map(|(crash, _)| crash);
        let mut history = self.operator.take()?;
        if let Some((_, down)) = tick.crash {
            self.down = down;
        }
        if crash == Some(Crash::BeforeEvaluation) {
            return None;
        }
        seen.metrics[0].causes.clone_from(&self.causes);
        let decision = decide(&self.policy, &seen, &history, self.now);
        if falls_back(&expected.decision) && !falls_back(&decision) {
            self.missed = self.missed.max(Missed::Fallback);
        }
        if has_just_begun(&expected.decision) && !has_just_begun(&decision) {
            self.missed = Missed::Recovery;
        }
        history = decision.history.clone();
        let has_failed = !history.not_fresh_since.is_empty();
        let continues = self.uncertain_failure == Some(self.now - SignedDuration::from_millis(INTERVAL));
        if has_failed && (continues || history.uncertain_since.is_some()) {
            self.uncertain_failure = Some(self.now);
        }
        self.write(&mut history, &decision, tick, crash);
        if crash.is_none() {
            self.operator = Some(history);
        }
        if tick.hands_over && crash.is_none() {
            self.hand_over();
        }
        let ago = |at: Option<Timestamp>| at.map(|at| self.now.duration_since(at));
        Some(Evaluation {
            decision,
            expected,
            missed: self.missed,
            recovered: ago(self.recovered),
            began: ago(self.began),
            dated: ago(self.dated),
            uncertain_failure: ago(self.uncertain_failure),
            knew_a_gap: self.knew_a_gap,
        })
    }

    fn set(&mut self, replicas: Replicas) {
        self.note_unwritten(usize::from(replicas != self.replicas));
        self.replicas = replicas;
    }

    fn note_unwritten(&mut self, changes: usize) {
        self.unwritten += changes;
        if let Some(late) = &mut self.late {
            late.unwritten += changes;
        }
    }

    /// Writes the replicas and then the status, stopping at the crash point.
    fn write(&mut self, history: &mut History, decision: &Decision, tick: &Tick, crash: Option<Crash>) {
        if crash == Some(Crash::BeforeScale) {
            return;
        }
        if let Some((from, to)) = decision.change() {
            let (at, cause) = (self.now, ChangeCause::Ours);
            let change = Change { from, to, at, cause };
            if crash == Some(Crash::ScaleInFlight) {
                self.in_flight = Some(change);
                return;
            }
            self.set(to);
            history.record_change(change, &self.policy);
            self.reference.record(change, &self.policy);
        }
        if matches!(crash, Some(Crash::ScaleInFlight | Crash::BeforeStatus)) || !tick.accepts {
            return;
        }
        let status = Status::from_history(history);
        if crash == Some(Crash::StatusInFlight) {
            self.late = Some(Late { status, unwritten: 0 });
            return;
        }
        (self.accepted, self.is_late) = (Some(status), false);
        self.unwritten = 0;
    }

    /// Hands over to a new leader. If the latest history is not stored, this counts as a crash.
    fn hand_over(&mut self) {
        let Some(history) = &self.operator else { return };
        let flushed = self.accepted == Some(Status::from_history(history));
        let soon = self.now + SignedDuration::from_millis(INTERVAL / 3);
        if flushed {
            self.began = Some(soon);
            self.operator = Some(self.resumed(Continuity::Unbroken, soon));
        } else {
            self.operator = None;
        }
    }

    fn begin_term(&mut self) {
        if self.operator.is_some() {
            return;
        }
        if self.down > 0 {
            self.down -= 1;
            return;
        }
        if let Some(change) = self.in_flight.take().filter(|change| change.from == self.replicas) {
            self.set(change.to);
            self.reference.record(Change { at: self.now, ..change }, &self.policy);
        }
        (self.recovered, self.began) = (Some(self.now), Some(self.now));
        if self.unwritten >= 1 {
            self.dated = Some(self.now);
        }
        if self.unwritten >= 2 {
            self.missed = self.missed.max(Missed::Changes);
        }
        self.late_loads += usize::from(self.is_late);
        let history = self.resumed(Continuity::Broken, self.now);
        self.knew_a_gap |= history.gaps.values().any(|gap| matches!(gap, Gap::Since(_)));
        self.operator = Some(history);
        if let Some(Late { status, unwritten }) = self.late.take() {
            (self.accepted, self.is_late, self.unwritten) = (Some(status), true, unwritten);
        }
    }

    fn resumed(&self, continuity: Continuity, now: Timestamp) -> History {
        let stored = match &self.accepted {
            Some(Status { text, last_replicas }) => Stored::Memory {
                text,
                last_replicas: *last_replicas,
            },
            None => Stored::Nothing,
        };
        History::resume(stored, continuity, now, allowed_skew(self.policy.interval))
    }
}

/// Returns whether the decision applies a fallback.
fn falls_back(decision: &Decision) -> bool {
    decision.floor().is_some()
}

/// Returns whether the decision recorded an activation, which restarts the window and the cooldown (R14).
fn has_just_begun(decision: &Decision) -> bool {
    let last = decision.history.changes.as_slice().last();
    last.is_some_and(|change| change.at == decision.at && change.cause == ChangeCause::Activation)
}
