//! What the operator says of an autoscaler, shorter and the worst first. No sentence about scaling is made here. Pure.

use autoscaler_api::MetricAutoscalerStatus;
use autoscaler_api::conditions::{ConditionType, needs_attention, reason};
use kube::ResourceExt;
use kube::core::DynamicObject;
use serde::Serialize;

use crate::text::{columns, one_line};

/// Conditions that can tell of a problem, the worst first.
const CONDITIONS: [ConditionType; 5] = [
    ConditionType::Ready,
    ConditionType::AbleToScale,
    ConditionType::MembershipHealthy,
    ConditionType::MembershipStable,
    ConditionType::ScalingLimited,
];

/// The limits that do not pass by themselves.
const LIMITS: [&str; 2] = [reason::TOO_MANY_REPLICAS, reason::SCALE_DOWN_BLOCKED_BY_METRIC];

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Report {
    namespace: String,
    name: String,
    replicas: Option<i32>,
    summary: Option<String>,
    /// The worst first.
    problems: Vec<Problem>,
    last_change: Option<String>,
}

#[derive(Debug, Serialize)]
struct Problem {
    #[serde(skip)]
    rank: usize,
    reason: String,
    message: String,
}

impl Report {
    pub(crate) fn of(object: &DynamicObject) -> Self {
        let mut status = autoscaler_api::v1beta1::Spec::parse(object).status.unwrap_or_default();
        let mut problems = problems(&status);
        if status.observed_generation != object.metadata.generation {
            let message = "no operator has evaluated the present spec".to_owned();
            problems.insert(
                0,
                Problem {
                    rank: 0,
                    reason: "NotEvaluated".to_owned(),
                    message,
                },
            );
        }
        Self {
            namespace: object.namespace().unwrap_or_default(),
            name: object.name_any(),
            replicas: status.current_replicas,
            last_change: status.decisions.pop(),
            summary: status.summary,
            problems,
        }
    }

    pub(crate) fn has_problems(&self) -> bool {
        !self.problems.is_empty()
    }

    /// The lower, the worse.
    pub(crate) fn rank(&self) -> usize {
        self.problems.first().map_or(usize::MAX, |problem| problem.rank)
    }

    pub(crate) fn why(&self) -> String {
        let problems = self
            .problems
            .iter()
            .map(|problem| format!("{}: {}", problem.reason, problem.message));
        let is_new = |summary: &String| self.problems.iter().all(|problem| problem.message != *summary);
        let summary = self.summary.clone().filter(is_new);
        let change = self.last_change.as_ref().map(|change| format!("last change: {change}"));
        problems
            .chain(summary)
            .chain(change)
            .map(|line| one_line(&line) + "\n")
            .collect()
    }

    fn row(&self) -> [String; 5] {
        let (reason, message) = match self.problems.first() {
            Some(problem) => (problem.reason.as_str(), problem.message.as_str()),
            None => ("<none>", self.summary.as_deref().unwrap_or_default()),
        };
        let replicas = self
            .replicas
            .map_or("<unknown>".to_owned(), |replicas| replicas.to_string());
        [self.namespace.as_str(), &self.name, &replicas, reason, message].map(one_line)
    }
}

fn problems(status: &MetricAutoscalerStatus) -> Vec<Problem> {
    let mut problems: Vec<Problem> = Vec::new();
    let mut add = |rank, reason: &str, message: &str| {
        if problems.iter().all(|known| known.message != message) {
            problems.push(Problem {
                rank,
                reason: reason.to_owned(),
                message: message.to_owned(),
            });
        }
    };
    for (rank, of) in CONDITIONS.into_iter().enumerate() {
        let found = status
            .conditions
            .iter()
            .find(|condition| condition.type_ == of.as_str());
        if let Some(condition) = found.filter(|found| is_a_problem(of, &found.status, &found.reason)) {
            add(rank, &condition.reason, &condition.message);
        }
    }
    // The summary ends with why.
    if let Some(summary) = status.not_ready_since.as_ref().and(status.summary.as_ref()) {
        add(CONDITIONS.len(), "ReplicasNotReady", summary);
    }
    problems
}

fn is_a_problem(of: ConditionType, status: &str, reason: &str) -> bool {
    match of {
        ConditionType::MembershipStable => needs_attention(reason),
        ConditionType::ScalingLimited => LIMITS.contains(&reason),
        // Ready has said why.
        _ => status != of.good().as_str() && (of == ConditionType::Ready || reason != reason::NOT_EVALUATED),
    }
}

/// As kubectl prints one; nothing if there are no rows.
pub(crate) fn table(reports: &[Report], with_namespaces: bool) -> String {
    let head = ["NAMESPACE", "NAME", "REPLICAS", "PROBLEM", "MESSAGE"].map(str::to_owned);
    let head = (!reports.is_empty()).then_some(head);
    let rows = head.into_iter().chain(reports.iter().map(Report::row));
    let shown = |row: [String; 5]| row[usize::from(!with_namespaces)..].to_vec();
    columns(&rows.map(shown).collect::<Vec<_>>())
}
