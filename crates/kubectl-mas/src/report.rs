//! Condenses an autoscaler's status for `why` and `list`, with the worst problem first. All explanations of scaling
//! come from the operator.

use autoscaler_api::conditions::{ConditionType, needs_attention, reason};
use autoscaler_api::status::{ChangeLog, LoggedChange, QUERY_LOOKS_WRONG, Summary};
use autoscaler_api::{MetricStatus, Status};
use autoscaler_core::queue;
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::ResourceExt;
use kube::core::DynamicObject;
use serde::Serialize;
use serde_json::Value;

use crate::text::{columns, one_line};

/// The conditions that can report a problem, the most severe first.
const CONDITIONS: [ConditionType; 5] = [
    ConditionType::Ready,
    ConditionType::AbleToScale,
    ConditionType::MembershipHealthy,
    ConditionType::MembershipStable,
    ConditionType::ScalingLimited,
];

/// The `ScalingLimited` reasons that need the user's attention at once.
const LIMITS: [&str; 4] = [
    reason::SHRINK_HELD,
    reason::TOO_MANY_REPLICAS,
    reason::SCALE_DOWN_BLOCKED_BY_METRIC,
    reason::ZERO_REPLICAS_APPLIED,
];

/// The `ScalingLimited` reasons that usually resolve on their own. They count as a problem only once they have lasted
/// for the duration `LASTING`.
const SLOW_LIMITS: [&str; 2] = [reason::SCALE_DOWN_LIMITED_BY_METRIC, reason::LAST_REPLICA_STAYS];
const LASTING: SignedDuration = SignedDuration::from_mins(15);

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Report {
    namespace: String,
    name: String,
    replicas: Option<i32>,
    summary: Option<String>,
    /// The problems, the most severe first.
    problems: Vec<Problem>,
    last_change: Option<String>,
    /// The changes in `status.changeLog`, the oldest first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    changes: Vec<LoggedChange>,
    /// The jobs and slots of `spec.queue`.
    #[serde(skip_serializing_if = "Option::is_none")]
    queue: Option<String>,
    /// The time and the cause of an aborted leave in the last hour.
    #[serde(skip)]
    recent_abort: Option<String>,
    /// The scale target, the mode and the replica bounds, for `-o wide`.
    #[serde(skip)]
    settings: [String; 4],
    /// The value of `status.operatorLease`.
    #[serde(skip)]
    pub(crate) lease: Option<String>,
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
        let mut status = autoscaler_api::Spec::parse(object).status.unwrap_or_default();
        // The summary has a length limit, and the condition `Ready` then keeps the whole text.
        if let Some(start) = status.summary.as_ref().and_then(|summary| summary.strip_suffix('…'))
            && let Some(whole) = status.conditions.iter().find(|it| it.message.starts_with(start))
        {
            status.summary = Some(whole.message.clone());
        }
        let mut problems = problems(&status, now);
        if status.evaluated_generation() != object.metadata.generation {
            let message = "no operator has evaluated the current spec".to_owned();
            problems.insert(
                0,
                Problem {
                    rank: 0,
                    reason: "NotEvaluated".to_owned(),
                    message,
                },
            );
        }
        let spec = &object.data["spec"];
        let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        let target = ["kind", "name"]
            .map(|field| text(&spec["scaleTargetRef"][field]))
            .join("/");
        let is_queue = |metric: &&MetricStatus| spec["queue"].is_object() && metric.name == queue::NAME;
        let queue = status.current_metrics.iter().find(is_queue);
        Self {
            queue: queue.and_then(|metric| metric.reason.clone()),
            lease: object.data["status"]["operatorLease"].as_str().map(str::to_owned),
            settings: [
                target,
                text(object.data["status"].get("effectiveMode").unwrap_or(&spec["mode"])),
                text(&spec["minReplicas"]),
                text(&spec["maxReplicas"]),
            ],
            namespace: object.namespace().unwrap_or_default(),
            name: object.name_any(),
            replicas: status.current_replicas,
            changes: status.change_log.as_ref().map_or_default(ChangeLog::changes),
            last_change: status.decisions.pop(),
            recent_abort: recent_abort(&status, now),
            summary: status.summary,
            problems,
        }
    }

    /// Adds the problem that the operator is not running. It comes first, because the rest of the status is outdated.
    pub(crate) fn note_no_leader(&mut self, message: String) {
        let reason = "NoLeader".to_owned();
        self.problems.insert(
            0,
            Problem {
                rank: 0,
                reason,
                message,
            },
        );
    }

    pub(crate) fn has_problems(&self) -> bool {
        !self.problems.is_empty()
    }

    /// Returns the sort key: a lower rank means a more severe problem.
    pub(crate) fn rank(&self) -> usize {
        self.problems.first().map_or(usize::MAX, |problem| problem.rank)
    }

    /// Explains the autoscaler's state. Prints each text whole, or not at all if an earlier line contains it.
    pub(crate) fn why(&self) -> String {
        let summary = Summary::parse(self.summary.as_deref().unwrap_or_default());
        let repeats_a_problem = summary.is_blocked && self.problems.iter().any(|it| it.message == summary.outcome);
        let explanation = (!repeats_a_problem).then(|| summary.explanation());
        let mut lines: Vec<String> = Vec::new();
        let is_printed =
            |lines: &[String], text: &str| lines.iter().any(|line| line.contains(text.trim_end_matches('…')));
        for Problem { reason, message, .. } in &self.problems {
            // The summary can be the same message, with the replica count before it.
            let whole = explanation
                .as_ref()
                .filter(|it| it.contains(message))
                .unwrap_or(message);
            let text = if is_printed(&lines, message) {
                "see above"
            } else {
                whole
            };
            lines.push(format!("{reason}: {text}"));
        }
        for text in [&explanation, &summary.members, &self.queue].into_iter().flatten() {
            if !text.is_empty() && !is_printed(&lines, text) {
                lines.push(text.clone());
            }
        }
        if let Some(abort) = &self.recent_abort
            && !is_printed(&lines, abort)
        {
            lines.push(format!("last abort: {abort}"));
        }
        lines.extend(self.last_change.as_ref().map(|change| format!("last change: {change}")));
        lines.iter().map(|line| one_line(line) + "\n").collect()
    }

    /// Formats the recorded changes as a table, for `-o wide`.
    pub(crate) fn changes(&self) -> String {
        if self.changes.is_empty() {
            return "\nno changes are recorded; the operator records them since version 0.10.0\n".to_owned();
        }
        let row = |it: &LoggedChange| {
            vec![
                it.time.to_string(),
                it.from.to_string(),
                it.to.to_string(),
                one_line(&it.cause),
            ]
        };
        let head = ["TIME", "FROM", "TO", "DECIDED BY"].map(str::to_owned).to_vec();
        let rows: Vec<_> = [head].into_iter().chain(self.changes.iter().map(row)).collect();
        format!("\n{}", columns(&rows))
    }

    fn row(&self) -> [String; 9] {
        let (reason, message) = match self.problems.first() {
            Some(problem) => (problem.reason.as_str(), problem.message.as_str()),
            None => ("<none>", self.summary.as_deref().unwrap_or_default()),
        };
        let replicas = self
            .replicas
            .map_or("<unknown>".to_owned(), |replicas| replicas.to_string());
        let [target, mode, min, max] = &self.settings;
        [
            self.namespace.as_str(),
            &self.name,
            target,
            mode,
            min,
            max,
            &replicas,
            reason,
            message,
        ]
        .map(one_line)
    }
}

/// Describes an aborted leave of the last hour.
fn recent_abort(status: &Status, now: Timestamp) -> Option<String> {
    let membership = status.membership.as_ref()?;
    if now.duration_since(membership.aborted_at.as_ref()?.0) > SignedDuration::from_hours(1) {
        return None;
    }
    membership.last_abort().map(str::to_owned)
}

fn problems(status: &Status, now: Timestamp) -> Vec<Problem> {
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
    let find = |of: ConditionType| {
        status
            .conditions
            .iter()
            .find(|condition| condition.type_ == of.as_str())
    };
    let is_joining = find(ConditionType::MembershipStable).is_some_and(|it| it.reason == reason::MEMBER_JOINING);
    // By default, `Ready` is True without a usable metric.
    if find(ConditionType::Ready).is_some_and(|ready| ready.reason == reason::NO_USABLE_METRIC)
        && let Some(active) = find(ConditionType::ScalingActive)
    {
        add(0, &active.reason, &active.message);
    }
    for (rank, of) in CONDITIONS.into_iter().enumerate() {
        // Skip `AbleToScale` if it has the same reason as `Ready`, because it then only states a consequence of the
        // same problem.
        let follows_ready = |found: &Condition| {
            of == ConditionType::AbleToScale
                && find(ConditionType::Ready).is_some_and(|ready| ready.reason == found.reason)
        };
        let found = find(of).filter(|found| !follows_ready(found));
        let is_listed = |found: &&Condition| is_a_problem(of, found, is_joining) || has_lasted(found, status, now);
        if let Some(condition) = found.filter(is_listed) {
            add(rank, &condition.reason, &condition.message);
        }
    }
    let is_feature = |type_: &str| {
        type_
            .parse()
            .is_ok_and(|of| of != ConditionType::ScalingActive && !CONDITIONS.contains(&of))
    };
    for condition in &status.conditions {
        if is_feature(&condition.type_) && condition.status == "False" {
            add(CONDITIONS.len(), &condition.reason, &condition.message);
        }
    }
    if find(ConditionType::Ready).is_some_and(|ready| ready.message == QUERY_LOOKS_WRONG)
        && let Some(summary) = &status.summary
    {
        add(0, reason::SUSPICIOUS_QUERY, summary);
    }
    // Use the summary as the message, because no condition explains why replicas are not Ready.
    if let Some(summary) = status.not_ready_since.as_ref().and(status.summary.as_ref()) {
        add(CONDITIONS.len(), "ReplicasNotReady", summary);
    }
    problems.sort_by_key(|problem| problem.rank);
    problems
}

/// Returns whether a limit that should resolve on its own has lasted too long. Waiting for the cooldown before a scale
/// to zero never counts.
fn has_lasted(condition: &Condition, status: &Status, now: Timestamp) -> bool {
    let counts_down = condition.reason == reason::LAST_REPLICA_STAYS && status.next_change_time.is_some();
    let is_old = now.duration_since(condition.last_transition_time.0) >= LASTING;
    SLOW_LIMITS.contains(&condition.reason.as_str()) && is_old && !counts_down
}

fn is_a_problem(of: ConditionType, Condition { status, reason, .. }: &Condition, is_joining: bool) -> bool {
    match of {
        ConditionType::MembershipStable => needs_attention(reason),
        ConditionType::ScalingLimited => LIMITS.contains(&reason.as_str()),
        ConditionType::MembershipHealthy if is_joining => status == "False",
        // A condition with the reason `NotEvaluated` is not listed, because `Ready` has the cause.
        _ => status != of.good().as_str() && (of == ConditionType::Ready || reason != reason::NOT_EVALUATED),
    }
}

/// Formats the reports as a table in the style of kubectl. Returns an empty string if there are none.
pub(crate) fn table(reports: &[Report], with_namespaces: bool, is_wide: bool) -> String {
    let head = [
        "NAMESPACE",
        "NAME",
        "TARGET",
        "MODE",
        "MIN",
        "MAX",
        "REPLICAS",
        "PROBLEM",
        "MESSAGE",
    ]
    .map(str::to_owned);
    let head = (!reports.is_empty()).then_some(head);
    let rows = head.into_iter().chain(reports.iter().map(Report::row));
    let shown = |row: [String; 9]| {
        [
            &row[usize::from(!with_namespaces)..2],
            &row[if is_wide { 2 } else { 6 }..],
        ]
        .concat()
    };
    columns(&rows.map(shown).collect::<Vec<_>>())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn why_command_prints_the_cause_of_a_blocked_autoscaler_only_once() {
        let now = Timestamp::UNIX_EPOCH;
        let condition = |type_, message| json!({"type": type_, "status": "False", "reason": "TargetNotFound", "message": message, "lastTransitionTime": now});
        let conditions = [
            condition("Ready", "the cause"),
            condition("AbleToScale", "a consequence"),
        ];
        let status = json!({"conditions": conditions, "summary": "not scaling: the cause"});
        let object = serde_json::from_value(json!({"metadata": {"name": "web"}, "status": status})).unwrap();
        assert_eq!(Report::new(&object, now).why(), "TargetNotFound: the cause\n");
    }

    #[test]
    fn why_command_prints_once_what_a_member_is_doing() {
        let now = Timestamp::UNIX_EPOCH;
        let why = |reason: &str| {
            let stable = json!({"type": "MembershipStable", "status": "False", "reason": reason, "message": "down: b drains", "lastTransitionTime": now});
            let status = json!({"conditions": [stable], "summary": "down: low load; members: b drains"});
            let object = serde_json::from_value(json!({"metadata": {"name": "web"}, "status": status})).unwrap();
            Report::new(&object, now).why()
        };
        assert_eq!(why(reason::MEMBER_LEAVING), "down: low load\nb drains\n");
        assert_eq!(
            why(reason::STEP_STALLED),
            "StepStalled: down: b drains\ndown: low load\n"
        );
    }

    #[test]
    fn why_command_prints_each_remedy_once() {
        let now = Timestamp::UNIX_EPOCH;
        let limited = json!({"type": "ScalingLimited", "status": "True", "reason": "ScaleDownBlockedByMetric", "message": "metric load: no data; use a longer range", "lastTransitionTime": now});
        let summary = "holding at 3: metric load: no data; use a longer range; metric cpu: recommends 1";
        let status = json!({"conditions": [limited], "summary": summary});
        let object = serde_json::from_value(json!({"metadata": {"name": "web"}, "status": status})).unwrap();
        assert_eq!(
            Report::new(&object, now).why(),
            format!("ScaleDownBlockedByMetric: {summary}\n")
        );
    }

    #[test]
    fn why_command_prints_whole_sentences_in_place_of_a_clipped_summary() {
        let (now, whole) = (
            Timestamp::UNIX_EPOCH,
            "holding at 3: aggregate them; for copies, use max",
        );
        let ready = json!({"type": "Ready", "status": "True", "reason": "ValidMetricFound", "message": whole, "lastTransitionTime": now});
        let status = json!({"conditions": [ready], "summary": "holding at 3: aggregate them; for cop…"});
        let object = serde_json::from_value(json!({"metadata": {"name": "web"}, "status": status})).unwrap();
        assert_eq!(Report::new(&object, now).why(), format!("{whole}\n"));
    }

    #[test]
    fn why_command_prints_an_abort_for_an_hour() {
        let at: Timestamp = "2026-01-01T00:00:00Z".parse().unwrap();
        let why = |result: &str, minutes| {
            let status = json!({"membership": {"abortedAt": at, "lastResult": result}});
            let object = serde_json::from_value(json!({"metadata": {"name": "web"}, "status": status})).unwrap();
            Report::new(&object, at + SignedDuration::from_mins(minutes)).why()
        };
        let aborted = "2026-01-01T00:00:00Z: removing b was aborted";
        assert_eq!(why(aborted, 60), format!("last abort: {aborted}\n"));
        assert_eq!(why(aborted, 61), "");
        let joined = format!("2026-01-01T00:00:06Z: c has joined; before that, {aborted}");
        assert_eq!(why(&joined, 1), format!("last abort: {aborted}\n"));
    }

    #[test]
    fn normally_temporary_limit_is_listed_as_a_problem_after_15_minutes() {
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
