//! An autoscaler's most serious problem, and the change that solves it. `obstacles` finds why it does not scale,
//! `risks` and `maximum` what is wrong with its settings, and `remedies` the change.

mod maximum;
pub(crate) mod obstacles;
mod remedies;
mod risks;

use anyhow::Result;
use serde::Serialize;
use strum::{IntoStaticStr, VariantArray};

use super::first_run::FirstRun;
use super::holdout::Search;
use super::trial::{Data, Suggestion};
use crate::replay::timeline::Timeline;
use crate::setting::Setting;

/// The least overload, in minutes, that can be a risk.
const FEW_MINUTES: f64 = 5.0;
/// The fractions of the period from which overload is a warning, and critical.
const OVERLOAD: [f64; 2] = [0.02, 0.1];
/// The same for pods that the load needed, and that never came.
const MISSING_PODS: [f64; 2] = [0.002, 0.01];

/// How urgent a diagnosis is, the most urgent first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, IntoStaticStr, VariantArray)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub(crate) enum Severity {
    Critical,
    Warning,
    Saving,
    Ok,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub(crate) enum Problem {
    SuspiciousQuery,
    NotScaling,
    Stopped,
    FixedSize,
    Mismatch,
    UntestedTarget,
    AlwaysAboveTarget,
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
pub(crate) struct Diagnosis {
    pub(crate) severity: Severity,
    pub(crate) problem: Problem,
    /// What the replay found, as a sentence.
    pub(crate) finding: String,
    /// What to change, as "old → new" or as advice.
    #[serde(rename = "whatToChange")]
    pub(crate) changes: Vec<String>,
    /// The changes as settings, if they can be written as such.
    pub(crate) suggestion: Option<Suggestion>,
    /// The settings that solve the problem, if the finding already shows them.
    #[serde(skip)]
    solution: Vec<Setting>,
}

/// Returns the diagnosis, and the search if one ran. `data` has the replay of the autoscaler that scales now, and `own`
/// that of the named one.
pub(crate) fn diagnose(
    data: Data<'_>,
    own: Data<'_>,
    first_run: Option<&FirstRun>,
    is_mismatch: bool,
    suggests: bool,
    missing: &mut Vec<String>,
) -> Result<(Diagnosis, Option<Search>)> {
    if let Some(mistake) = obstacles::suspicious_query(data) {
        return Ok((mistake, None));
    }
    let choice = data.choice;
    let load_needs = risks::load_needs(own);
    let load = load_needs.as_deref().map(|needs| Data { needs, ..own });
    let mut risk = match (obstacles::find(data, is_mismatch), risks::find(own, load, is_mismatch)) {
        // The record shows that the autoscaler works, so a minor obstacle must not hide a critical risk.
        (Some(obstacle), Some(mut risk))
            if obstacle.problem == Problem::NotScaling && risk.severity < obstacle.severity && !is_mismatch =>
        {
            risk.finding = format!("{} {}", risk.finding, obstacle.finding);
            Some(risk)
        }
        (obstacle, risk) => obstacle.or(risk),
    };
    if is_mismatch && risk.as_ref().is_none_or(|risk| risk.severity > Severity::Warning) {
        risk = Some(obstacles::mismatch());
    }
    // Every risk and saving is measured against the target value, so a doubt about that value comes before them.
    if data.record.is_none()
        && risk.as_ref().is_none_or(|risk| !risk.problem.prevents_search())
        && let Some(warning) = first_run.and_then(FirstRun::warning)
    {
        let untested = Diagnosis::new(
            Severity::Warning,
            Problem::UntestedTarget,
            format!("Warning: {warning}."),
        );
        risk = Some(untested.with_advice("lower the target value, or check in a load test that a pod can serve it"));
    }
    let problem = risk.as_ref().map(|risk| risk.problem);
    // For one autoscaler, a search despite a mismatch lets the user tune a manifest that differs from the one that ran.
    let is_useful = choice.why_no_saving().is_none()
        && !problem.is_some_and(Problem::prevents_search)
        && !(is_mismatch && choice.is_one_of_many);
    let mut search = None;
    if suggests && is_useful {
        match Search::new(data, problem.is_some_and(Problem::is_lateness)) {
            Ok(found) => search = Some(found),
            // One of many autoscalers may be too new for a search. Its replay is still worth showing.
            Err(error) if choice.is_one_of_many => missing.push(format!("{error:#}.")),
            Err(error) => return Err(error),
        }
    }
    let diagnosis = match risk {
        Some(risk) => remedies::for_risk(risk, load.unwrap_or(own), search.as_ref())?,
        None => remedies::without_risk(own, search.as_ref())?,
    };
    Ok((diagnosis, search))
}

impl Severity {
    /// Returns the severity of a problem that lasted `minutes`. The thresholds are fractions of the period.
    fn from_minutes(timeline: &Timeline, minutes: f64, [warning, critical]: [f64; 2]) -> Option<Self> {
        let share = minutes / timeline.minutes();
        if minutes < FEW_MINUTES || share < warning {
            return None;
        }
        Some(if share < critical {
            Self::Warning
        } else {
            Self::Critical
        })
    }

    pub(crate) fn name(self) -> &'static str {
        self.into()
    }
}

impl Problem {
    pub(crate) const fn title(self) -> &'static str {
        match self {
            Self::SuspiciousQuery => "suspicious query",
            Self::NotScaling => "not scaling",
            Self::Stopped => "stopped or paused",
            Self::FixedSize => "fixed size",
            Self::Mismatch => "replay does not match",
            Self::UntestedTarget => "untested target value",
            Self::AlwaysAboveTarget => "always above its target",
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

    /// Returns whether a replay of other settings would say nothing, or go against what the owner intends.
    pub(crate) const fn prevents_search(self) -> bool {
        matches!(
            self,
            Self::SuspiciousQuery | Self::NotScaling | Self::Stopped | Self::FixedSize | Self::AlwaysAboveTarget
        )
    }

    /// Returns whether the autoscaler scales up too late.
    pub(crate) const fn is_lateness(self) -> bool {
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
