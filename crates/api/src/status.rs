//! What a user reads: the status, laid out for `kubectl describe`.
//!
//! `kubectl describe` sorts keys alphabetically and prints lists of objects without a separator. So each field's name
//! decides its place, an entry of `currentMetrics` begins with its name (no other key of it sorts before), and texts for
//! people are lists of one-line strings. `summary` and `targets` come last, right above the events.
//!
//! Times are absolute, so that nothing moves by itself (R24), and in whole seconds, as Kubernetes writes them; the times
//! that decisions rest on live inside `history`, with milliseconds (R17). The operator applies the status whole, from the one
//! struct below: a field left out of a server-side apply is deleted (R21).

#![expect(
    unreachable_pub,
    reason = "KubeSchema copies each public struct into the body of a function"
)]
#![expect(
    clippy::doc_markdown,
    reason = "kubectl explain shows this text as it stands, without Markdown"
)]

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};
use kube::KubeSchema;
use schemars::{Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};

use crate::limits::{MAX_FORGOTTEN, MAX_METRIC_NAME, MAX_METRICS, MAX_TEMPLATE};

/// Longest `summary` in characters.
pub const MAX_SUMMARY: usize = 1024;
/// Longest `targets` in characters.
pub const MAX_TARGETS: usize = 512;
/// Most lines of `decisions`.
pub const MAX_DECISIONS: usize = 5;
/// Longest line of `decisions` in characters.
pub const MAX_DECISION: usize = 1024;
/// Longest `history` in characters. The largest that the core can write, else a status would be refused for ever: two
/// windows of 64 runs of 46 characters, 64 changes of 39, two marks of 80 for each of 8 metrics, and a few words, 9,800
/// in all. With counts of up to four digits it stays below 8,192.
pub const MAX_HISTORY: usize = 12_288;
/// Longest `readiness` in characters: the name of a revision, and eight counts with their times.
pub const MAX_READINESS: usize = 512;
/// Longest entry of `sources` in characters.
pub const MAX_SOURCE: usize = 128;
/// Longest `reason` of a metric in characters.
pub const MAX_METRIC_REASON: usize = 512;
/// Longest `operation.record` in characters: with UIDs of 36, about 800 pods. What is longer is not begun.
pub const MAX_RECORD: usize = 32_768;
/// Longest `operation.profile` in characters. An operation with a longer one is not begun.
pub const MAX_STORED_PROFILE: usize = 32_768;
/// Longest sentence about an operation in characters.
pub const MAX_DOING: usize = 1024;
/// Longest `message` of a condition in characters, as in every Kubernetes condition.
pub const MAX_CONDITION_MESSAGE: usize = 32_768;

/// What the operator measured and decided, what limits it, and when the replicas may change next. Only the operator
/// writes the status.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Default)]
#[serde(rename_all = "camelCase")]
pub struct MetricAutoscalerStatus {
    /// Since when the target has no replicas because there is no work. Absent while it has replicas, and while a
    /// person has scaled it to 0: that is a pause.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "time")]
    pub asleep_since: Option<Time>,

    /// Ready, ScalingActive, AbleToScale and ScalingLimited, each with a reason and a message. With spec.membership
    /// also MembershipHealthy and MembershipStable. docs/reference/reasons.md explains the reasons. You can wait for a
    /// condition: kubectl wait --for=condition=Ready.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(schema_with = "conditions")]
    pub conditions: Vec<Condition>,

    /// The last reading of each metric, in the order of the spec.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = MAX_METRICS))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["name".into()]))]
    pub current_metrics: Vec<MetricStatus>,

    /// Replicas in the spec of the target when the operator last read it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub current_replicas: Option<i32>,

    /// The last five decisions that changed something, one line each. The newest is the last.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = MAX_DECISIONS), inner(length(max = MAX_DECISION)))]
    pub decisions: Vec<String>,

    /// Replicas that the operator decided on. They differ from currentReplicas while a change is being made, if a
    /// change is refused, or if mode is DryRun.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub desired_replicas: Option<i32>,

    /// What the operator must remember after a restart: past recommendations and changes, in a compact format.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = MAX_HISTORY))]
    pub history: Option<String>,

    /// Since when the target has replicas and no work. Only with minReplicas 0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "time")]
    pub idle_since: Option<Time>,

    /// Replicas of the target when this status was written. After a restart, the operator compares them with the target
    /// to notice a change that others made meanwhile.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_replicas: Option<i32>,

    /// When the operator last scaled the target.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "time")]
    pub last_scale_time: Option<Time>,

    /// What the operator remembers of operations that have ended. In an operation, one member leaves or joins, or
    /// the others forget one whose pod is gone. Absent without spec.membership.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub membership: Option<MembershipStatus>,

    /// The earliest time at which a change that now waits can be made. Absent if no change waits, or if the end of the
    /// wait is unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "time")]
    pub next_change_time: Option<Time>,

    /// Since when the count of Ready replicas has been too low and not rising. The summary says why. Absent
    /// for the first two minutes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "time")]
    pub not_ready_since: Option<Time>,

    /// When the operator observed what this status says. It writes the status when something changes, not at every
    /// evaluation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "time")]
    pub observed_at: Option<Time>,

    /// Generation of the spec that this status is about.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,

    /// The operation that is under way: one member leaves, joins or is forgotten. Absent if there is none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub operation: Option<OperationStatus>,

    /// The peak number of Ready replicas, and since when there have been fewer. With it the operator
    /// tells broken replicas from new ones, also after a restart. In a compact format, and only with a value target.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = MAX_READINESS))]
    pub readiness: Option<String>,

    /// The sources that the queries go to, each with a checksum of its settings. When they change, the stabilization
    /// windows start again. Absent if all queries go to the source named default.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = MAX_METRICS), inner(length(max = MAX_SOURCE)))]
    pub sources: Vec<String>,

    /// The state in one sentence.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = MAX_SUMMARY))]
    pub summary: Option<String>,

    /// UID of the target that the history belongs to. If the target is deleted and created again, a new history begins.
    #[serde(default, rename = "targetUID", skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 128))]
    pub target_uid: Option<String>,

    /// Each metric as value/target, such as 173/100 (avg). kubectl get shows it as a column.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = MAX_TARGETS))]
    pub targets: Option<String>,
}

/// The last reading of one metric.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Default)]
#[serde(rename_all = "camelCase")]
pub struct MetricStatus {
    /// Name of the metric in the spec.
    #[schemars(length(min = 1, max = MAX_METRIC_NAME))]
    pub name: String,

    /// Replicas that this metric alone asks for. Absent if the metric could not be read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub proposal: Option<i32>,

    /// Fresh, or why the number cannot be trusted: Stale, Missing, NotANumber, TooMany, Partial or Failed.
    #[schemars(length(min = 1, max = 63))]
    pub reading: String,

    /// What is wrong with the reading or with the query. Examples: there was no answer in time, or the operator cannot
    /// check the age and coverage of the series.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = MAX_METRIC_REASON))]
    pub reason: Option<String>,

    /// Since when the reading has been in this state. Of a Fresh reading: since when it has lacked the load of some pods.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "time")]
    pub since: Option<Time>,

    /// The target of the metric, as a quantity. Absent if this version of the operator does not know this kind of
    /// metric.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64))]
    pub target: Option<String>,

    /// Value: the answer of the query itself is compared with the target.
    ///
    /// AverageValue: the answer divided by the replicas is compared with the target. With perPod, it is the average of
    /// the measured pods. Utilization: what the pods use, in percent of what they request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 63))]
    pub target_type: Option<String>,

    /// The value that is compared with the target, as a quantity. With AverageValue it is already divided by the
    /// replicas. With perPod it is the average of the measured pods. Absent if there is no value.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64))]
    pub value: Option<String>,
}

/// The operation under way. `record` is what the operator goes by; the rest is for people.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq, Default)]
#[serde(rename_all = "camelCase")]
pub struct OperationStatus {
    /// When the operation began.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "time")]
    pub began: Option<Time>,

    /// What the operator does and what it waits for, in one sentence.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = MAX_DOING))]
    pub doing: Option<String>,

    /// The ID of this operation, for the annotation metricautoscaler.dev/abort.
    #[schemars(length(max = 128))]
    pub id: String,

    /// Leave, Join or Forget.
    #[schemars(length(max = 63))]
    pub kind: String,

    /// The member, by its name in the cluster.
    #[schemars(length(max = 1024))]
    pub member: String,

    /// The current phase: Gating, Draining, Drained, Patched, Gone, Verifying, Settling, Withdrawing, Forgetting or
    /// Aborting. docs/guide/stateful.md explains the main ones.
    #[schemars(length(max = 63))]
    pub phase: String,

    /// The profile with which the operation began. The operation keeps it, even if the profile is edited or the
    /// operator is upgraded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = MAX_STORED_PROFILE))]
    pub profile: Option<String>,

    /// What the operator needs to continue after a crash, in a compact format. The operator stores it before each
    /// request and each change of the replicas.
    #[schemars(length(max = MAX_RECORD))]
    pub record: String,

    /// When this phase began.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "time")]
    pub since: Option<Time>,
}

/// What the operator remembers between operations.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq, Default)]
#[serde(rename_all = "camelCase")]
pub struct MembershipStatus {
    /// When the last scale down was taken back.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "time")]
    pub aborted_at: Option<Time>,

    /// Generation of the spec when the last scale down was taken back. After an edit of the spec, the next scale down can
    /// begin.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub aborted_generation: Option<i64>,

    /// How many scale downs in a row were taken back. After three, no other begins until a person edits the spec or
    /// sets the annotation metricautoscaler.dev/retry.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = i32::MAX))]
    pub aborts: Option<i32>,

    /// How many members the cluster had when they last listed each other. A member that is being removed does not count. If the
    /// target has fewer replicas than this, members were removed without a drain.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub agreed: Option<i32>,

    /// Names in the annotation metricautoscaler.dev/forget that have had their effect. Each name works once. To repeat
    /// it, remove the name and add it again.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = MAX_FORGOTTEN), inner(length(max = MAX_TEMPLATE)))]
    pub forgotten: Vec<String>,

    /// The number of replicas that the operator moves to, one member after the other.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub goal: Option<i32>,

    /// The ID of the last operation, for the annotation metricautoscaler.dev/retry.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 128))]
    pub last_id: Option<String>,

    /// When and how the last operation ended, in one sentence.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = MAX_DOING))]
    pub last_result: Option<String>,

    /// Ordinals of members that were forgotten while other members were down. The cluster may still assign data to
    /// them. So the operator makes the others forget them again when no member is down.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = MAX_FORGOTTEN))]
    pub unrepaired: Vec<i32>,
}

fn time(_: &mut SchemaGenerator) -> Schema {
    json_schema!({ "type": "string", "format": "date-time" })
}

/// A list of `metav1.Condition`, in the bounds that `k8s.io/apimachinery/pkg/apis/meta/v1/types.go` names.
pub(crate) fn conditions(_: &mut SchemaGenerator) -> Schema {
    json_schema!({
        "type": "array",
        "maxItems": 16,
        "x-kubernetes-list-type": "map",
        "x-kubernetes-list-map-keys": ["type"],
        "items": {
            "type": "object",
            "required": ["lastTransitionTime", "message", "reason", "status", "type"],
            "properties": {
                "lastTransitionTime": {
                    "description": "When the status last changed, for example from True to False.",
                    "type": "string",
                    "format": "date-time",
                },
                "message": {
                    "description": "Details of the reason, with its numbers.",
                    "type": "string",
                    "maxLength": MAX_CONDITION_MESSAGE,
                },
                "observedGeneration": {
                    "description": "Generation of the spec that this condition is about.",
                    "type": "integer",
                    "format": "int64",
                    "minimum": 0,
                },
                "reason": {
                    "description": "Why the condition has this status, in one word.",
                    "type": "string",
                    "minLength": 1,
                    "maxLength": 1024,
                },
                "status": {
                    "description": "Whether the condition is true.",
                    "type": "string",
                    "enum": ["True", "False", "Unknown"],
                },
                "type": {
                    "description": "Name of the condition. The description of `conditions` lists the names.",
                    "type": "string",
                    "minLength": 1,
                    "maxLength": 316,
                },
            },
        },
    })
}

#[cfg(test)]
mod tests {
    use autoscaler_core::History;

    use super::*;

    /// The largest history that the core keeps, in the core's own text form.
    fn largest_history() -> String {
        let (count, time) = (i32::MAX, 9_999_999_999_999_i64);
        let run = |mark: char, at: i64| format!(" {mark}{}-{count}@{at}+3600000", count - 1);
        let runs = |mark| -> Vec<String> { (0..64).map(|age| run(mark, time - (64 - age) * 3_700_000)).collect() };
        let change = |age: i64| format!(" c{count}>{}@{}o", count - 1, time - 64 + age);
        let changes: Vec<String> = (0..64).map(change).collect();
        let mark = |metric: u8| {
            let name = format!("{metric}{}", "x".repeat(MAX_METRIC_NAME - 1));
            format!(" b@{time}={name} l@{time}={name}")
        };
        let marks: Vec<String> = (0..8).map(mark).collect();
        let since = format!(" x@{time} n@{time} h@{time}");
        [
            "1 acting",
            &runs('d').concat(),
            &runs('u').concat(),
            &changes.concat(),
            &since,
            &marks.concat(),
        ]
        .concat()
    }

    #[test]
    fn the_largest_history_fits() {
        let text = largest_history();
        let encoded = History::decode(&text).unwrap().encode();
        assert!(encoded.len() > 9_000, "not the largest: {encoded}");
        assert!(encoded.len() <= MAX_HISTORY, "{}", encoded.len());
    }
}
