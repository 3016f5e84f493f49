//! The parts of the operator around the state machine that scenarios need. It runs a membership check every second, and
//! another at once if a check only advanced the operation (`crates/operator/src/membership/steps/driver.rs`). It
//! backs off after an aborted scale-down (`PastOperations`). A new leader sends nothing to members until the old
//! leader's requests have arrived (`takeover.rs`).

use autoscaler_core::explain::membership as explain;
use autoscaler_core::membership::{Aborts, Effect, Ended, Idle, Leave, Operation, Wait, Work};
use jiff::Timestamp;
use scenario::Form;

use super::words;
use crate::{Cluster, step};

/// The maximum number of membership checks in one second.
const MAX_CHECKS: usize = 10;

#[derive(Debug)]
pub(super) struct Operator {
    form: Form,
    aborts: Aborts,
    /// The last operation that ended, and how.
    pub(super) last: Option<(Operation, Ended)>,
    /// The operations that have ended since the last `at`.
    pub(super) ended: Vec<(Operation, Ended)>,
    /// The outcome of the last membership check.
    pub(super) seen: Seen,
    /// The time until which the previous leader's requests may arrive.
    arrives: Option<Timestamp>,
    /// The operation as advanced by checks during that wait. It replaces the stored one when the wait ends.
    ahead: Option<Operation>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Seen {
    /// No operator is running.
    Down,
    Idle(Idle),
    /// The operator is backing off after an aborted scale-down.
    BacksOff(Timestamp),
    Waits(Wait),
    Sends(Effect),
    /// The check advanced the operation, so the next one follows at once.
    Advanced,
}

impl Operator {
    pub(super) fn new(form: Form) -> Self {
        Self {
            form,
            aborts: Aborts::default(),
            last: None,
            ended: Vec::new(),
            seen: Seen::Down,
            arrives: None,
            ahead: None,
        }
    }

    /// Runs all membership checks of one second. Only the first sees a new decision.
    pub(super) fn looks(&mut self, cluster: &mut Cluster, now: Timestamp) {
        cluster.env.is_new = true;
        for _ in 0..MAX_CHECKS {
            self.seen = self.look(cluster, now);
            cluster.env.is_new = false;
            if self.seen != Seen::Advanced {
                break;
            }
        }
    }

    fn look(&mut self, cluster: &mut Cluster, now: Timestamp) -> Seen {
        let last = self.last.as_ref().map(|(operation, _)| &operation.id);
        cluster.env.is_called_off = last.is_some() && cluster.env.abort.as_ref() == last;
        if self.must_wait(cluster, now) {
            return self.look_ahead(cluster);
        }
        let (sent, was_busy) = (cluster.flights.len(), cluster.stored.is_some());
        if let Some((operation, ended)) = cluster.look(step) {
            self.ends(operation, ended, now);
        }
        if self.form == Form::ThroughText {
            cluster.stored = cluster.stored.as_ref().map(through_text);
        }
        if let Some(begun) = cluster.stored.as_ref().filter(|_| !was_busy) {
            if begun.work == Work::Leave(Leave::Gating)
                && let Some(retry) = self.aborts.retry(autoscaler_core::Seconds::ZERO, now)
            {
                cluster.stored = None;
                return Seen::BacksOff(retry);
            }
            cluster.env.number += 1;
        }
        if cluster.flights.len() > sent {
            return Seen::Sends(cluster.flights[sent].effect);
        }
        match (&cluster.waits, &cluster.idle) {
            (Some(wait), _) => Seen::Waits(wait.clone()),
            (None, Some(idle)) => Seen::Idle(idle.clone()),
            (None, None) => Seen::Advanced,
        }
    }

    fn must_wait(&mut self, cluster: &mut Cluster, now: Timestamp) -> bool {
        let of_others = cluster.stored.as_ref().filter(|stored| stored.epoch < cluster.epoch);
        if let Some(sent) = of_others.and_then(|stored| stored.sent) {
            let in_flight = cluster.profile().times.in_flight.duration();
            self.arrives = Some(now - (crate::now() - sent) + in_flight);
        }
        let must_wait = self.arrives.is_some_and(|arrives| now < arrives);
        if !must_wait {
            self.arrives = None;
            cluster.stored = self.ahead.take().or(cluster.stored.take());
        }
        must_wait
    }

    /// Runs a check during the takeover wait. Only a patch that lowers the replicas is sent; all other acts wait.
    fn look_ahead(&mut self, cluster: &mut Cluster) -> Seen {
        let mut next = cluster.clone();
        next.stored = self.ahead.take().or(next.stored);
        let before = next.stored.clone();
        let has_ended = next.look(step).is_some();
        let sent = next.flights.get(cluster.flights.len()).map(|flight| flight.effect);
        if let Some(effect @ Effect::Lower { .. }) = sent {
            *cluster = next;
            return Seen::Sends(effect);
        }
        let has_advanced = !has_ended && sent.is_none() && next.waits.is_none();
        self.ahead = if has_ended || sent.is_some() {
            before
        } else {
            next.stored
        };
        if has_advanced {
            Seen::Advanced
        } else {
            Seen::Waits(Wait::UnderWay)
        }
    }

    /// Advances time by one second.
    pub(super) fn tick(&mut self) {
        self.ahead = self.ahead.as_ref().map(crate::older);
    }

    fn ends(&mut self, operation: Operation, ended: Ended, now: Timestamp) {
        self.aborts = self.aborts.after(&operation, ended, now);
        self.ended.push((operation.clone(), ended));
        self.last = Some((operation, ended));
    }

    /// Ends the back-off after an edit of the spec (`None`), or a `retry` annotation with the last operation's ID.
    pub(super) fn let_retry(&mut self, id: Option<&str>) {
        let last = self.last.as_ref().map(|(operation, _)| operation.id.as_str());
        if id.is_none() || id == last {
            self.aborts = Aborts::default();
        }
    }

    /// Returns the status text about the current operation, or about why there is none.
    pub(super) fn summary(&self, cluster: &Cluster) -> String {
        let Some(operation) = &cluster.stored else {
            return match &self.seen {
                Seen::Idle(idle) => explain::idle(idle),
                Seen::BacksOff(retry) => {
                    let id = self.last.as_ref().map_or("", |(operation, _)| &operation.id);
                    explain::back_off(self.aborts, *retry, id)
                }
                Seen::Down | Seen::Waits(_) | Seen::Sends(_) | Seen::Advanced => String::new(),
            };
        };
        let doing = explain::operation(operation);
        match &self.seen {
            Seen::Waits(wait) => format!("{doing}; {}", explain::wait(operation, wait)),
            Seen::Down | Seen::Idle(_) | Seen::BacksOff(_) | Seen::Sends(_) | Seen::Advanced => doing,
        }
    }

    /// Returns the status text about the last operation's result.
    pub(super) fn result(&self) -> Option<String> {
        self.last
            .as_ref()
            .map(|(operation, ended)| explain::ended(operation, *ended))
    }

    /// Returns the last part of an `at`: the current operation, or why there is none.
    pub(super) fn words(&self, cluster: &Cluster) -> String {
        match &self.seen {
            Seen::Down => "down".to_owned(),
            Seen::Idle(idle) => format!("idle {}", words::idle_keyword(idle)),
            Seen::BacksOff(_) => format!("idle {}", words::BACKING_OFF),
            Seen::Waits(wait) => format!("{} waits {}", in_progress(cluster), words::wait_keyword(wait)),
            Seen::Sends(effect) => format!("{} sends {}", in_progress(cluster), sent(*effect)),
            Seen::Advanced => format!("{} waits soon", in_progress(cluster)),
        }
    }
}

fn through_text(operation: &Operation) -> Operation {
    Operation::decode(&operation.encode()).expect("an encoded operation decodes")
}

/// Returns the kind and ordinal of an operation, such as `leave 2`.
pub(super) fn aim(operation: &Operation) -> String {
    format!("{} {}", operation.work.kind().to_lowercase(), operation.member.ordinal)
}

fn in_progress(cluster: &Cluster) -> String {
    let Some(operation) = &cluster.stored else {
        return String::new();
    };
    let step = |at: usize| operation.plan.steps.get(at).map_or("", |step| step.name.as_str());
    let more = match operation.work {
        Work::Leave(Leave::Draining { step: at, .. }) => format!(" {}", step(at)),
        Work::Leave(Leave::Aborting { cause, .. }) => format!(" {}", cause.as_str()),
        Work::Leave(_) | Work::Join(_) | Work::Forget => String::new(),
    };
    format!("{} {}{more}", aim(operation), operation.work.phase())
}

fn sent(effect: Effect) -> &'static str {
    match effect {
        Effect::Drain(crate::SOFT) => "soft",
        Effect::Drain(_) => "hard",
        Effect::Undo(_) => "undo",
        Effect::Lower { .. } => "lower",
        Effect::Raise { .. } => "raise",
        Effect::Forget => "forget",
        Effect::DeleteClaims => "delete-claims",
    }
}
