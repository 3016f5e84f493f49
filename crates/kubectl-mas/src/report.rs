//! What the operator says of an autoscaler, shorter and the worst first. No sentence about scaling is made here. Pure.

use autoscaler_api::MetricAutoscalerStatus;
use autoscaler_api::conditions::{ConditionType, needs_attention, reason};
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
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

/// The limits that usually pass by themselves, and are a problem only if they last.
const SLOW_LIMITS: [&str; 2] = [reason::SCALE_DOWN_LIMITED_BY_METRIC, reason::LAST_REPLICA_STAYS];
const LASTING: SignedDuration = SignedDuration::from_mins(15);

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
    pub(crate) fn new(object: &DynamicObject, now: Timestamp) -> Self {
        let mut status = autoscaler_api::v1beta1::Spec::parse(object).status.unwrap_or_default();
        let mut problems = problems(&status, now);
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

fn problems(status: &MetricAutoscalerStatus, now: Timestamp) -> Vec<Problem> {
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
        let is_listed =
            |found: &&Condition| is_a_problem(of, &found.status, &found.reason) || has_lasted(found, status, now);
        if let Some(condition) = found.filter(is_listed) {
            add(rank, &condition.reason, &condition.message);
        }
    }
    // The summary ends with why.
    if let Some(summary) = status.not_ready_since.as_ref().and(status.summary.as_ref()) {
        add(CONDITIONS.len(), "ReplicasNotReady", summary);
    }
    problems
}

/// Returns whether a limit has lasted too long. A countdown to sleep is no problem, however long it is.
fn has_lasted(condition: &Condition, status: &MetricAutoscalerStatus, now: Timestamp) -> bool {
    let counts_down = condition.reason == reason::LAST_REPLICA_STAYS && status.next_change_time.is_some();
    let is_old = now.duration_since(condition.last_transition_time.0) >= LASTING;
    SLOW_LIMITS.contains(&condition.reason.as_str()) && is_old && !counts_down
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

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn an_estimate_or_a_failed_wake_check_is_a_problem_after_15_minutes() {
        let since: Timestamp = "2026-01-01T00:00:00Z".parse().unwrap();
        let is_listed = |reason: &str, next_change: Option<Timestamp>, minutes| {
            let condition = json!({"type": "ScalingLimited", "status": "True", "reason": reason, "message": "", "lastTransitionTime": since});
            let status = serde_json::from_value(json!({"conditions": [condition], "nextChangeTime": next_change}));
            !problems(&status.unwrap(), since + SignedDuration::from_mins(minutes)).is_empty()
        };
        for reason in SLOW_LIMITS {
            assert_eq!([14, 15].map(|minutes| is_listed(reason, None, minutes)), [false, true]);
        }
        assert!(!is_listed(reason::LAST_REPLICA_STAYS, Some(since), 60));
    }
}
