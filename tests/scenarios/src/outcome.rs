//! The result of one evaluation, and its comparison with an `at` statement.

use autoscaler_core::{Decision, Replicas, explain};

use crate::scenario::{At, Check, Next};
use crate::{reasons, text, time};

/// The result of one evaluation.
#[derive(Debug)]
pub struct Outcome {
    pub(crate) from: Replicas,
    pub(crate) to: Replicas,
    wants: Option<Replicas>,
    pub(crate) because: Vec<String>,
    next: Next,
    /// The summary, and in a status scenario every field, condition and event. Each has a key and a text.
    pub(crate) facts: Vec<(String, String)>,
}

impl Outcome {
    pub(crate) fn from_decision(decision: &Decision) -> Self {
        let unprobed = decision.needs_probe && decision.metrics().any(|step| step.reading.is_unprobed());
        assert!(!unprobed, "every reading is probed before a change is decided");
        Self {
            from: decision.current,
            to: decision.desired,
            wants: decision
                .merged()
                .map(|(_, wanted)| wanted)
                .filter(|wanted| *wanted != decision.desired),
            because: reasons::for_decision(decision),
            next: decision
                .next_change
                .map_or(Next::Never, |at| Next::At(time::since_zero(at))),
            facts: vec![("summary".to_owned(), explain::summary(decision))],
        }
    }

    /// Returns the outcome of an evaluation that made no decision.
    pub(crate) fn blocked(replicas: Replicas, reason: &str) -> Self {
        Self {
            because: vec![reason.to_owned()],
            ..Self::new(replicas, replicas)
        }
    }

    /// Returns an outcome without the decision's reasons.
    pub fn new(from: Replicas, to: Replicas) -> Self {
        Self {
            from,
            to,
            wants: None,
            because: Vec::new(),
            next: Next::Never,
            facts: Vec::new(),
        }
    }

    /// Returns whether the outcome is the expected one. `next` is optional, and so is every fact but a Warning.
    pub(crate) fn meets(&self, at: &At) -> bool {
        let is_met = |check: &Check| {
            let fits = |(key, text): &(String, String)| *key == check.key && text::contains_parts(text, &check.pattern);
            self.facts.iter().any(fits) != check.is_negated
        };
        let expected = at.checks.iter().filter(|check| !check.is_negated);
        (at.from, at.to, at.wants) == (self.from, self.to, self.wants)
            && at.because == self.because
            && at.next.is_none_or(|next| next == self.next)
            && at.checks.iter().all(is_met)
            && warnings(expected.map(|check| &check.key)) == warnings(self.facts.iter().map(|(key, _)| key))
    }

    /// Formats the outcome as an `at` statement, with the summary, the Warnings and the facts that `at` is about.
    pub(crate) fn statement(&self, at: &At) -> String {
        let mut words = vec![format!("at {} {}", time::text(at.time), self.from)];
        words.extend((self.to != self.from).then(|| format!("-> {}", self.to)));
        words.extend(self.wants.map(|wants| format!("wants {wants}")));
        if !self.because.is_empty() {
            words.push(format!("because {}", self.because.join(" ")));
        }
        if let Next::At(next) = self.next {
            words.push(format!("next {}", time::text(next)));
        }
        let mut statement = words.join(" ");
        let keys = at
            .checks
            .iter()
            .map(|check| check.key.as_str())
            .chain(["summary", "Warning"]);
        let subjects: Vec<_> = keys.map(|key| key.split(' ').next()).collect();
        for (key, text) in self
            .facts
            .iter()
            .filter(|(key, _)| subjects.contains(&key.split(' ').next()))
        {
            statement.extend(["\n    ", key, " \"", text, "\""]);
        }
        statement
    }
}

fn warnings<'a>(keys: impl Iterator<Item = &'a String>) -> Vec<&'a String> {
    keys.filter(|key| key.starts_with("Warning ")).collect()
}
