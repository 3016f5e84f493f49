//! Runs a scenario second by second, and compares the cluster's state with each `at`.

use autoscaler_core::membership::{Effect, Stop};
use jiff::SignedDuration;
use scenario::{Form, Mismatch, text, time};

use super::operator::{Operator, Seen, aim};
use super::{At, Entry, Event, Fate, Held, Natural, Scenario, ScriptEvent, Setting};
use crate::liveness::settle;
use crate::{Action, Budget, Cluster, ORDINALS, step};

/// Runs a scenario, and returns its mismatches. An empty list means that it passed.
pub fn run(scenario: &Scenario, form: Form) -> Vec<Mismatch> {
    let mut run = Run {
        cluster: start(scenario),
        operator: Operator::new(form),
        form,
        now: 0,
        has_checked: false,
        held: Vec::new(),
        fate: None,
        starts: None,
    };
    let mut mismatches = Vec::new();
    for entry in &scenario.timeline {
        mismatches.extend(match entry {
            Entry::Event(event) => run.happen(event),
            Entry::At(at) => run.check(at),
        });
    }
    mismatches
}

/// Returns a healthy cluster with the member count of the first event.
fn start(scenario: &Scenario) -> Cluster {
    let replicas = match scenario.timeline.first() {
        Some(Entry::Event(Event {
            happening: ScriptEvent::Replicas(replicas),
            ..
        })) => *replicas,
        _ => 0,
    };
    let mut cluster = Cluster::new(replicas, replicas, Budget::ANY);
    cluster.most = u8::try_from(ORDINALS).unwrap_or(u8::MAX);
    for setting in &scenario.settings {
        set(&mut cluster, setting);
    }
    let (first, storage) = (cluster.env.first, cluster.storage);
    cluster.from_ordinal(first).on(storage)
}

struct Run {
    cluster: Cluster,
    operator: Operator,
    form: Form,
    /// The seconds since the scenario began.
    now: u32,
    /// Whether the membership checks of this second have run.
    has_checked: bool,
    held: Vec<Held>,
    /// The fate of the next request.
    fate: Option<Fate>,
    /// The time until which the operator is down.
    starts: Option<u32>,
}

impl Run {
    fn happen(&mut self, event: &Event) -> Option<Mismatch> {
        self.run_until(event.time.get());
        if let ScriptEvent::Disturbance(action) = &event.happening {
            if !self.cluster.actions().contains(action) {
                return Some(Mismatch {
                    line: event.line,
                    form: self.form,
                    expected: event.text.clone(),
                    found: format!("it cannot happen now: {}", self.sentence()),
                });
            }
            self.cluster.act(*action, step);
            return None;
        }
        self.apply(&event.happening);
        None
    }

    fn apply(&mut self, happening: &ScriptEvent) {
        let env = &mut self.cluster.env;
        match happening {
            ScriptEvent::Replicas(replicas) => self.cluster.set_replicas(*replicas),
            ScriptEvent::Wish { desired, is_fresh } => {
                (env.is_fresh, self.cluster.desired) = (*is_fresh, *desired);
            }
            ScriptEvent::Disturbance(action) => self.cluster.act(*action, step),
            ScriptEvent::Autoscaler(stop) => {
                let before = std::mem::replace(&mut self.cluster.stop, *stop);
                // Contention is not an edit of the spec, so it does not end the back-off.
                if ![before, *stop].contains(&Some(Stop::Contended)) {
                    self.operator.let_retry(None);
                }
            }
            ScriptEvent::Policy(setting) => {
                set(&mut self.cluster, setting);
                self.operator.let_retry(None);
            }
            ScriptEvent::Gate(gate) => env.gate = *gate,
            ScriptEvent::Progress(progress) => env.progress = Some(*progress),
            ScriptEvent::Rollout { is_over } => env.is_settled = *is_over,
            ScriptEvent::TargetRecreated => {
                env.target += 1;
                // A patch carries the target's UID, so it cannot apply to the new target.
                let is_patch = |effect| matches!(effect, Effect::Lower { .. } | Effect::Raise { .. });
                self.cluster.flights.retain(|flight| !is_patch(flight.effect));
            }
            ScriptEvent::TargetDeleted => env.is_going = true,
            ScriptEvent::Node { is_cut_off } => env.is_node_cut_off = *is_cut_off,
            ScriptEvent::ShutOut(at) => self.cluster.shut_out(*at, true),
            ScriptEvent::Hold(held) => self.held.push(*held),
            ScriptEvent::Release(held) => self.held.retain(|other| other != held),
            ScriptEvent::Act(fate) => self.fate = Some(*fate),
            ScriptEvent::Abort(id) => env.abort = Some(id.clone()),
            ScriptEvent::Retry(id) => self.operator.let_retry(Some(id)),
            ScriptEvent::Restart(down) => self.starts = Some(self.now.saturating_add(down.get())),
        }
    }

    fn check(&mut self, at: &At) -> Option<Mismatch> {
        self.run_until(at.time.get());
        self.look();
        let sentence = self.sentence();
        let summary = at.summary.as_ref().map(|_| self.operator.summary(&self.cluster));
        let result = at.result.as_ref().and_then(|_| self.operator.result());
        self.operator.ended.clear();
        let contains = |found: &Option<String>, part: &Option<String>| {
            part.as_ref()
                .is_none_or(|part| found.as_ref().is_some_and(|found| text::contains_parts(found, part)))
        };
        let is_met = sentence == at.sentence && contains(&summary, &at.summary) && contains(&result, &at.result);
        let with_texts = |sentence: &str, summary: &Option<String>, result: &Option<String>| {
            let text = |verb: &str, text: &Option<String>| text.as_ref().map(|text| format!("\n    {verb} {text:?}"));
            let texts = [text("summary", summary), text("result", result)];
            format!("{sentence}{}", texts.into_iter().flatten().collect::<String>())
        };
        (!is_met).then(|| Mismatch {
            line: at.line,
            form: self.form,
            expected: with_texts(&at.sentence, &at.summary, &at.result),
            found: with_texts(&sentence, &summary, &result),
        })
    }

    /// Runs every second before `end`.
    fn run_until(&mut self, end: u32) {
        while self.now < end {
            self.look();
            self.end_second();
            self.now += 1;
            self.has_checked = false;
        }
    }

    /// Runs the membership checks of the current second, unless they have already run.
    fn look(&mut self) {
        if std::mem::replace(&mut self.has_checked, true) {
            return;
        }
        match self.starts {
            Some(starts) if self.now < starts => self.operator.seen = Seen::Down,
            starts => {
                if starts.is_some() {
                    self.starts = None;
                    self.cluster.act(Action::Takeover, step);
                }
                let now = time::timestamp(SignedDuration::from_secs(i64::from(self.now)));
                self.operator.looks(&mut self.cluster, now);
            }
        }
    }

    /// Delivers the operator's requests, lets the cluster progress, and ends the second.
    fn end_second(&mut self) {
        if let Seen::Sends(_) = self.operator.seen
            && let Some(fate) = self.fate.take()
        {
            let last = self.cluster.flights.len() - 1;
            match fate {
                Fate::Lost => self.cluster.act(Action::Lose(last), step),
                Fate::Late => self.cluster.act(Action::Late(last), step),
                Fate::Unanswered => {
                    self.cluster.act(Action::Late(last), step);
                    self.cluster.act(Action::Deliver(last), step);
                }
                Fate::Refused => self.cluster.reject_last_request(step),
            }
        }
        let held = &self.held;
        settle(&mut self.cluster, step, |cluster, action| {
            let is_held = held.iter().any(|held| held.holds(cluster, action));
            !is_held && !is_too_early(cluster, action)
        });
        self.cluster.tick();
        self.operator.tick();
    }

    /// Describes the cluster in the syntax of an `at`.
    fn sentence(&self) -> String {
        let cluster = &self.cluster;
        let members = (0..ORDINALS).filter(|at| cluster.members & (1 << at) != 0);
        let unready: Vec<usize> = cluster
            .ordinals()
            .filter(|at| !cluster.pods[*at].is_some_and(|pod| pod.is_ready))
            .collect();
        let mut words = vec![format!("{} members", cluster.replicas)];
        words.extend(members.map(|at| at.to_string()));
        if !unready.is_empty() {
            words.push("unready".to_owned());
            words.extend(unready.iter().map(ToString::to_string));
        }
        let mut shut_out = (0..ORDINALS).filter(|at| cluster.shut_out & (1 << at) != 0).peekable();
        words.extend(shut_out.peek().map(|_| "shut-out".to_owned()));
        words.extend(shut_out.map(|at| at.to_string()));
        for (operation, ended) in &self.operator.ended {
            words.push(format!(
                "ended {} {}",
                aim(operation),
                super::words::end_keyword(*ended)
            ));
        }
        words.push(self.operator.words(cluster));
        words.extend(cluster.wrong.map(|wrong| format!("safety violation: {wrong}")));
        words.join(" ")
    }
}

/// Returns whether the action would deliver a late request before the next check.
fn is_too_early(cluster: &Cluster, action: Action) -> bool {
    match action {
        Action::Deliver(index) => cluster
            .flights
            .get(index)
            .is_some_and(|flight| flight.is_late && flight.age == 0),
        _ => false,
    }
}

impl Held {
    fn holds(&self, cluster: &Cluster, action: Action) -> bool {
        let (what, ordinal) = match action {
            Action::Control => (Natural::Controller, cluster.control().map(|(at, _)| at)),
            Action::Vanish(at) => (Natural::Deletion, Some(at)),
            Action::Start(at) => (Natural::Start, Some(at)),
            Action::Ready(at) => (Natural::Readiness, Some(at)),
            Action::Join(at) => (Natural::Join, Some(at)),
            Action::Gossip(at) => (Natural::News, Some(at)),
            Action::Leave(at) => (Natural::Leave, Some(at)),
            _ => return false,
        };
        self.what == what && (self.ordinal.is_none() || self.ordinal == ordinal)
    }
}

fn set(cluster: &mut Cluster, setting: &Setting) {
    match setting {
        Setting::Bounds { floor, ceiling } => (cluster.env.floor, cluster.most) = (*floor, *ceiling),
        Setting::Ordinals(first) => cluster.env.first = *first,
        Setting::Members(system) => cluster.system = *system,
        Setting::Claims(storage) => cluster.storage = *storage,
        Setting::Pods { is_parallel } => cluster.is_parallel = *is_parallel,
        Setting::Sizes(sizes) => cluster.env.sizes = sizes.clone(),
        Setting::Quorum(quorum) => cluster.env.quorum = *quorum,
    }
    let room = u8::try_from(ORDINALS)
        .unwrap_or(u8::MAX)
        .saturating_sub(cluster.env.first);
    cluster.most = cluster.most.min(room);
}
