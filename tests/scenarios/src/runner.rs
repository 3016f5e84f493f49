//! Runs a scenario, and compares each outcome with its `at` statement.

use std::fmt;

use autoscaler_core::Continuity;
use jiff::SignedDuration;

use crate::outcome::Outcome;
use crate::scenario::{At, Entry, Event, Scenario, TimelineEvent};
use crate::time;
use crate::world::World;

/// The way in which a scenario is run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Form {
    /// The operator keeps its state in memory.
    Uninterrupted,
    /// The operator's state is encoded and decoded after every evaluation or membership check. This shows that
    /// decisions depend only on stored state (R13, M9).
    ThroughText,
}

/// An expectation that was not met.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Mismatch {
    /// The line of the `at`.
    pub line: usize,
    /// The form in which the scenario ran.
    pub form: Form,
    /// The expectation, as written in the file.
    pub expected: String,
    /// The actual result, in the same syntax.
    pub found: String,
}

/// Starts with the line number, so that the caller can prefix the file name.
impl fmt::Display for Mismatch {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let form = match self.form {
            Form::Uninterrupted => "",
            Form::ThroughText => " (with the state encoded and decoded after each step)",
        };
        write!(
            formatter,
            "{}{form}\n  expected: {}\n     found: {}",
            self.line, self.expected, self.found
        )
    }
}

/// The part of the operator that a scenario tests.
pub trait Subject {
    /// Starts a process, which restores its state from the stored status.
    fn start(&mut self, world: &World, continuity: Continuity, now: SignedDuration);
    /// Ends the process, and returns whether its status is stored.
    fn stop(&mut self, is_graceful: bool) -> bool;
    /// Runs one evaluation, which may scale the target, and writes the status.
    fn evaluate(&mut self, world: &mut World, now: SignedDuration) -> Outcome;
    /// Returns the stored status, and the events since the last call, each as a key and a text.
    fn facts(&mut self) -> Vec<(String, String)> {
        Vec::new()
    }
}

/// Runs a scenario, and returns its mismatches. An empty list means that it passed.
pub fn run_on(scenario: &Scenario, operator: impl Subject, form: Form) -> Vec<Mismatch> {
    let mut run = Run {
        world: World::new(scenario),
        operator,
        form,
        interval: scenario.spec.compiled.policy.interval.duration(),
        due: SignedDuration::ZERO,
        starts: Some(Continuity::Unbroken),
    };
    let mut mismatches = Vec::new();
    for entry in &scenario.timeline {
        match entry {
            Entry::Event(event) => run.happen(event),
            Entry::At(at) => mismatches.extend(run.check(at)),
        }
    }
    mismatches
}

struct Run<S> {
    world: World,
    operator: S,
    form: Form,
    interval: SignedDuration,
    /// The time of the next evaluation.
    due: SignedDuration,
    /// The continuity with which the operator starts at the next evaluation, if it is down.
    starts: Option<Continuity>,
}

impl<S: Subject> Run<S> {
    fn happen(&mut self, event: &Event) {
        self.evaluate_until(event.time);
        self.world.happen(event);
        match event.happening {
            TimelineEvent::Restart { graceful, down } => {
                let unbroken = self.operator.stop(graceful) && graceful && down <= self.interval;
                self.due = event.time + down;
                self.starts = Some(if unbroken {
                    Continuity::Unbroken
                } else {
                    Continuity::Broken
                });
            }
            // An edit of the spec triggers an evaluation at once.
            TimelineEvent::Policy(_) if self.starts.is_none() => self.due = event.time,
            TimelineEvent::Policy(_)
            | TimelineEvent::Replicas(_)
            | TimelineEvent::Recreated(_)
            | TimelineEvent::Ready(_)
            | TimelineEvent::Rollout(_)
            | TimelineEvent::Pods { .. }
            | TimelineEvent::Source { .. }
            | TimelineEvent::Skew(_)
            | TimelineEvent::Clock(_)
            | TimelineEvent::Status { .. } => {}
        }
    }

    fn check(&mut self, at: &At) -> Option<Mismatch> {
        self.evaluate_until(at.time);
        let found = if self.due == at.time {
            let mut outcome = self.evaluate();
            outcome.facts.extend(self.operator.facts());
            if outcome.meets(at) {
                return None;
            }
            outcome.statement(at)
        } else {
            format!(
                "no evaluation at {}; the next is at {}",
                time::text(at.time),
                time::text(self.due)
            )
        };
        Some(Mismatch {
            line: at.line,
            form: self.form,
            expected: at.text.clone(),
            found,
        })
    }

    /// Runs all evaluations before `end`.
    fn evaluate_until(&mut self, end: SignedDuration) {
        while self.due < end {
            self.evaluate();
        }
    }

    /// Runs the evaluation that is due, and schedules the next at the next multiple of the interval.
    fn evaluate(&mut self) -> Outcome {
        let now = self.due;
        if let Some(continuity) = self.starts.take() {
            self.operator.start(&self.world, continuity, now);
        }
        let ticks = now.as_secs() / self.interval.as_secs() + 1;
        self.due = SignedDuration::from_secs(ticks * self.interval.as_secs());
        self.operator.evaluate(&mut self.world, now)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{parse, run};

    /// Returns the mismatches of `ats` for three replicas with a load of 300 that rises to 500 at the third sample.
    fn mismatches(ats: &str) -> Vec<String> {
        let text = format!(
            "scenario x\npolicy\n bounds 1 10\n metric load averageValue 100 of sum(load)\nload 15s\n load 300x1 500x9\n\
             event 0s replicas 3\n{ats}\n"
        );
        let scenarios = parse(&text).unwrap();
        let mismatches = run(&scenarios[0], Form::Uninterrupted);
        mismatches.iter().map(ToString::to_string).collect()
    }

    #[test]
    fn runner_reports_no_mismatch_if_all_expectations_are_met() {
        assert_eq!(
            mismatches("at 15s 3 because within-tolerance\nat 30s 3 -> 5 because above-target"),
            [""; 0]
        );
    }

    #[test]
    fn runner_reports_a_mismatch_if_any_part_of_an_expectation_is_wrong() {
        // The wording of the summary is not under test here.
        let mismatches = |ats: &str| -> Vec<String> {
            let cut = |text: &String| text.rsplit_once("\n    summary ").unwrap().0.to_owned();
            mismatches(ats).iter().map(cut).collect()
        };
        let found = "\n     found: at 30s 3 -> 5 because above-target";
        for wrong in [
            "3 because above-target",
            "3 -> 4 because above-target",
            "2 -> 5 because above-target",
            "3 -> 5 wants 6 because above-target",
            "3 -> 5 because below-target",
            "3 -> 5 because above-target scale-up-policies",
        ] {
            let expected = format!("8\n  expected: at 30s {wrong}{found}");
            assert_eq!(mismatches(&format!("at 30s {wrong}")), [expected], "{wrong}");
        }
        let next = format!("8\n  expected: at 30s 3 -> 5 because above-target next 1m{found}");
        assert_eq!(mismatches("at 30s 3 -> 5 because above-target next 1m"), [next]);
        let summary = format!("8\n  expected: at 30s 3 -> 5 because above-target\n    summary \"other metric\"{found}");
        assert_eq!(
            mismatches("at 30s 3 -> 5 because above-target\n summary \"other metric\""),
            [summary]
        );
    }

    #[test]
    fn expected_summary_fragments_must_appear_in_order_unless_negated() {
        let is_met =
            |check: &str| mismatches(&format!("at 30s 3 -> 5 because above-target\n summary {check}")).is_empty();
        assert!(is_met("\"166.667 ... 100\""));
        assert!(!is_met("\"166.667 ... 166.667\""));
        assert!(is_met("not \"other metric\""));
        assert!(!is_met("not \"166.667\""));
    }

    #[test]
    fn expectation_at_a_time_without_an_evaluation_is_reported_as_a_mismatch() {
        let report = "8\n  expected: at 20s 3 because within-tolerance\n     found: no evaluation at 20s; the next \
                    is at 30s";
        assert_eq!(mismatches("at 20s 3 because within-tolerance"), [report]);
    }

    #[test]
    fn no_evaluation_runs_while_the_operator_is_down() {
        let report = "9\n  expected: at 15s 3 because within-tolerance\n     found: no evaluation at 15s; the next \
                    is at 42s";
        let ats =
            "event 12s restart crash for 30s\nat 15s 3 because within-tolerance\nat 42s 3 -> 5 because above-target";
        assert_eq!(mismatches(ats), [report]);
    }
}
