//! Renders `status.summary` from its parts, and parses the messages of a stored status.
//!
//! This is the only code that depends on the wording of a stored message. Check it before you reword one, because it
//! must also read what the previous release has stored.

use autoscaler_core::{Direction, Replicas};

use super::{CAUSE_SEPARATOR, MAX_SUMMARY, MEMBERS_SEPARATOR, MembershipStatus, NOT_SCALING};
use crate::conditions::clip;

/// The parts of `status.summary`, in their order.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Summary {
    /// The warnings about the spec.
    pub warnings: Vec<String>,
    /// Whether `outcome` is an obstacle instead of a decision.
    pub is_blocked: bool,
    /// The explanation of the decision, or the obstacle.
    pub outcome: String,
    /// The notes about the target and the sources.
    pub notes: Vec<String>,
    /// What the members of the cluster are doing.
    pub members: Option<String>,
}

impl Summary {
    /// Creates the summary of a decision.
    pub fn new(warnings: Vec<String>, outcome: String, notes: Vec<String>) -> Self {
        Self {
            warnings,
            outcome,
            notes,
            ..Self::default()
        }
    }

    /// Creates the summary of an autoscaler that cannot scale.
    pub fn from_obstacle(obstacle: &str) -> Self {
        Self {
            is_blocked: true,
            outcome: obstacle.to_owned(),
            ..Self::default()
        }
    }

    /// Joins all parts except `members`, without a limit on the length.
    pub fn explanation(&self) -> String {
        let heading = if self.is_blocked { NOT_SCALING } else { "" };
        let outcome = format!("{heading}{}", self.outcome);
        let parts = self.warnings.iter().chain([&outcome]).chain(&self.notes);
        parts.map(String::as_str).collect::<Vec<_>>().join("; ")
    }

    /// Returns the value of `status.summary`. It omits what `members` repeats.
    pub fn render(&self) -> String {
        let mut text = self.explanation();
        if let Some(members) = &self.members {
            // Both texts may begin with words such as "scaling down from 3 to 2: ".
            let heading = text.split_inclusive(": ").next().unwrap_or_default();
            let mut members = members.strip_prefix(heading).unwrap_or(members).to_owned();
            // A blocked operation gives the same cause.
            if self.is_blocked {
                members = members.replace(&format!("; {}", self.outcome), "");
            }
            text = format!("{text}{MEMBERS_SEPARATOR}{members}");
        }
        clip(text, MAX_SUMMARY)
    }

    /// Parses a stored summary. Its warnings and notes have no marker, so they stay in `outcome`.
    pub fn parse(text: &str) -> Self {
        let explanation = text.split(MEMBERS_SEPARATOR).next().unwrap_or_default();
        let obstacle = explanation.strip_prefix(NOT_SCALING);
        Self {
            is_blocked: obstacle.is_some(),
            outcome: obstacle.unwrap_or(explanation).to_owned(),
            members: text.split_once(MEMBERS_SEPARATOR).map(|(_, rest)| rest.to_owned()),
            ..Self::default()
        }
    }

    /// Returns the reason that a parsed summary gives for a change. It follows a heading such as "scaling down from 3
    /// to 2: ", and a warning about a query can precede that.
    pub fn reason_of_change(&self, from: Replicas, to: Replicas) -> Option<&str> {
        let heading = format!("scaling {} from {from} to ", Direction::between(from, to)?.as_str());
        let (_, decision) = self.outcome.split_once(&heading)?;
        Some(decision.split_once(": ")?.1)
    }

    /// Returns the cause that a parsed summary gives for replicas that are not Ready.
    pub fn cause_of_shortage(&self) -> Option<&str> {
        Some(self.outcome.split_once(CAUSE_SEPARATOR)?.1)
    }
}

impl MembershipStatus {
    /// Returns the part of `lastResult` that describes the abort at `abortedAt`. It begins with that time.
    pub fn last_abort(&self) -> Option<&str> {
        let result = self.last_result.as_deref()?;
        let start = result.find(&format!("{}: ", self.aborted_at.as_ref()?.0))?;
        Some(&result[start..])
    }
}
