//! An autoscaler's most serious problem, and the change that solves it. `risks` finds the problem, and `remedies` the
//! change.

pub(super) mod remedies;
pub(super) mod risks;

use serde::Serialize;

use super::trial::Suggestion;
use crate::setting::Setting;

/// How urgent a diagnosis is, the most urgent first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Severity {
    Critical,
    Warning,
    Saving,
    Ok,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub(super) enum Problem {
    LimitedByMaximum,
    LateForRise,
    Overloaded,
    OscillatingQueue,
    Flapping,
    HeldByMemory,
    MinimumTooHigh,
    CheaperSettings,
    Healthy,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Diagnosis {
    pub(super) severity: Severity,
    pub(super) problem: Problem,
    /// What the replay found, as a sentence.
    pub(super) finding: String,
    /// What to change, as "old → new" or as advice.
    #[serde(rename = "whatToChange")]
    pub(super) changes: Vec<String>,
    /// The changes as settings, if they can be written as such.
    pub(super) suggestion: Option<Suggestion>,
    /// The settings that solve the problem, if the finding already shows them.
    #[serde(skip)]
    solution: Vec<Setting>,
}

impl Severity {
    pub(super) const ALL: [Self; 4] = [Self::Critical, Self::Warning, Self::Saving, Self::Ok];

    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Critical => "critical",
            Self::Warning => "warning",
            Self::Saving => "saving",
            Self::Ok => "ok",
        }
    }
}

impl Problem {
    pub(super) const fn title(self) -> &'static str {
        match self {
            Self::LimitedByMaximum => "limited by maxReplicas",
            Self::LateForRise => "late for a daily rise",
            Self::Overloaded => "often overloaded",
            Self::OscillatingQueue => "oscillates on a queue",
            Self::Flapping => "flapping",
            Self::HeldByMemory => "memory prevents scale-down",
            Self::MinimumTooHigh => "minimum too high",
            Self::CheaperSettings => "could cost less",
            Self::Healthy => "healthy",
        }
    }

    /// Returns whether the autoscaler scales up too late.
    pub(super) const fn is_lateness(self) -> bool {
        matches!(self, Self::LateForRise | Self::Overloaded)
    }
}

impl Diagnosis {
    const fn new(severity: Severity, problem: Problem, finding: String) -> Self {
        Self {
            severity,
            problem,
            finding,
            changes: Vec::new(),
            suggestion: None,
            solution: Vec::new(),
        }
    }

    /// Sets the advice that is shown unless a suggestion is found.
    fn with_advice(mut self, advice: &str) -> Self {
        self.changes = vec![advice.to_owned()];
        self
    }

    fn with_suggestion(mut self, suggestion: Option<Suggestion>) -> Self {
        if let Some(suggestion) = &suggestion {
            self.changes.clone_from(&suggestion.changes);
        }
        Self { suggestion, ..self }
    }
}
