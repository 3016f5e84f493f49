//! The operator around the machine, as far as it counts here: it looks every second, and again at once where a look has only led on
//! (`crates/operator/src/membership/driver.rs`); after a shrink that was taken back it rests (`PastOperations`); and a new leader
//! sends nothing to members before what the last one sent has arrived (`takeover.rs`).

use autoscaler_core::explain::membership as explain;
use autoscaler_core::membership::{Aborts, Effect, Ended, Idle, Leave, Operation, Retry, Wait, Work};
use jiff::Timestamp;
use scenario::Form;

use super::words;
use crate::{Cluster, step};

/// So many looks fit into a second.
const LOOKS: usize = 10;

#[derive(Debug)]
pub(super) struct Operator {
    form: Form,
    aborts: Aborts,
    /// The last operation that ended, and how.
    pub(super) last: Option<(Operation, Ended)>,
    /// What has ended since that was told.
    pub(super) ended: Vec<(Operation, Ended)>,
    /// What came of its last look.
    pub(super) seen: Seen,
    /// Until then what another leader has sent may arrive.
    arrives: Option<Timestamp>,
    /// How far the looks since then have led: it counts from when the wait is over.
    ahead: Option<Operation>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Seen {
    /// Nobody looks.
    Down,
    Idle(Idle),
    /// After a shrink that was taken back.
    Rests(Retry),
    Waits(Wait),
    Sends(Effect),
    /// It looks again at once.
    LedOn,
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

    /// All looks of one second. There is one decision in it.
    pub(super) fn looks(&mut self, cluster: &mut Cluster, now: Timestamp) {
        cluster.env.is_new = true;
        for _ in 0..LOOKS {
            self.seen = self.look(cluster, now);
            cluster.env.is_new = false;
            if self.seen != Seen::LedOn {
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
            let retry = self.aborts.retry(now);
            if begun.work == Work::Leave(Leave::Gating) && retry != Retry::Now {
                cluster.stored = None;
                return Seen::Rests(retry);
            }
            cluster.env.number += 1;
        }
        if cluster.flights.len() > sent {
            return Seen::Sends(cluster.flights[sent].effect);
        }
        match (&cluster.waits, &cluster.idle) {
            (Some(wait), _) => Seen::Waits(wait.clone()),
            (None, Some(idle)) => Seen::Idle(idle.clone()),
            (None, None) => Seen::LedOn,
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

    /// Looks where the operation would be by now, and lowers the replicas if it would; everything else waits.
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
        let has_led_on = !has_ended && sent.is_none() && next.waits.is_none();
        self.ahead = if has_ended || sent.is_some() {
            before
        } else {
            next.stored
        };
        if has_led_on {
            Seen::LedOn
        } else {
            Seen::Waits(Wait::UnderWay)
        }
    }

    /// A second is over.
    pub(super) fn tick(&mut self) {
        self.ahead = self.ahead.as_ref().map(crate::older);
    }

    fn ends(&mut self, operation: Operation, ended: Ended, now: Timestamp) {
        self.aborts = self.aborts.after(&operation, ended, now);
        self.ended.push((operation.clone(), ended));
        self.last = Some((operation, ended));
    }

    /// An edit of the spec, or the annotation with the id of the last operation, lets the next shrink begin.
    pub(super) fn let_retry(&mut self, id: Option<&str>) {
        let last = self.last.as_ref().map(|(operation, _)| operation.id.as_str());
        if id.is_none() || id == last {
            self.aborts = Aborts::default();
        }
    }

    /// What a user reads of what is under way, or why nothing is.
    pub(super) fn summary(&self, cluster: &Cluster) -> String {
        let Some(operation) = &cluster.stored else {
            return match &self.seen {
                Seen::Idle(idle) => explain::idle(idle),
                Seen::Rests(retry) => {
                    let id = self.last.as_ref().map_or("", |(operation, _)| &operation.id);
                    explain::back_off(self.aborts, *retry, id).unwrap_or_default()
                }
                Seen::Down | Seen::Waits(_) | Seen::Sends(_) | Seen::LedOn => String::new(),
            };
        };
        let doing = explain::operation(operation);
        match &self.seen {
            Seen::Waits(wait) => format!("{doing}; {}", explain::wait(operation, wait)),
            Seen::Down | Seen::Idle(_) | Seen::Rests(_) | Seen::Sends(_) | Seen::LedOn => doing,
        }
    }

    /// What a user reads of the operation that ended last.
    pub(super) fn result(&self) -> Option<String> {
        self.last
            .as_ref()
            .map(|(operation, ended)| explain::ended(operation, *ended))
    }

    /// The end of a sentence: what is under way, or why nothing is.
    pub(super) fn words(&self, cluster: &Cluster) -> String {
        match &self.seen {
            Seen::Down => "down".to_owned(),
            Seen::Idle(idle) => format!("idle {}", words::of_idle(idle)),
            Seen::Rests(Retry::Held) => format!("idle {}", words::HELD),
            Seen::Rests(Retry::Now | Retry::After(_)) => format!("idle {}", words::BACKING_OFF),
            Seen::Waits(wait) => format!("{} waits {}", under_way(cluster), words::of_wait(wait)),
            Seen::Sends(effect) => format!("{} sends {}", under_way(cluster), sent(*effect)),
            Seen::LedOn => format!("{} waits soon", under_way(cluster)),
        }
    }
}

fn through_text(operation: &Operation) -> Operation {
    Operation::decode(&operation.encode()).expect("what is written can be read")
}

/// `leave 2`: what an operation does, and to whom.
pub(super) fn aim(operation: &Operation) -> String {
    format!("{} {}", operation.work.kind().to_lowercase(), operation.member.ordinal)
}

fn under_way(cluster: &Cluster) -> String {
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
    }
}
