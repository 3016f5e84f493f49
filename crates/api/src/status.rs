//! The status of a `MetricAutoscaler`, laid out for `kubectl describe`.
//!
//! `kubectl describe` sorts keys alphabetically, and prints lists of objects without a separator. So a field's name
//! determines its position: `name` sorts first in an entry of `currentMetrics`, which is why the forecast is called
//! `prediction` there. `summary` and `targets` come last, right above the events.
//! Human-readable lists are lists of one-line strings.
//!
//! Times are absolute, so that the status does not change as time passes (R24), and have whole seconds, as usual in
//! Kubernetes. The times that decisions depend on are stored in `history`, with milliseconds (R17). The operator always
//! applies the whole status, because server-side apply deletes omitted fields (R21).

mod change_log;
mod summary;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};
use kube::KubeSchema;
use schemars::{Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};

pub use self::change_log::{ChangeLog, LoggedChange};
pub use self::summary::Summary;
use crate::limits::{MAX_FORGOTTEN, MAX_METRIC_NAME, MAX_METRICS, MAX_SCHEDULES, MAX_TEMPLATE};
use crate::mode::Mode;

/// The maximum length of `summary` in characters.
pub const MAX_SUMMARY: usize = 1024;
/// The start of a summary that gives an obstacle instead of a decision.
pub const NOT_SCALING: &str = "not scaling: ";
/// The message of the condition Ready for a query that is probably mistaken (R45).
pub const QUERY_LOOKS_WRONG: &str = "the metrics can be read, but a query looks wrong; see the summary";
/// The text in `summary` that separates the decision from what the members of the cluster are doing.
pub const MEMBERS_SEPARATOR: &str = "; members: ";
/// The text in `summary` that precedes the cause of replicas that are not Ready.
pub const CAUSE_SEPARATOR: &str = "; cause: ";
/// The maximum length of `targets` in characters.
pub const MAX_TARGETS: usize = 512;
/// The maximum number of lines in `decisions`.
pub const MAX_DECISIONS: usize = 5;
/// The maximum length of a line of `decisions` in characters.
pub const MAX_DECISION: usize = 1024;
/// The maximum length of `history` in characters. The largest history that the core can write must fit, or the API
/// server would reject the status forever.
///
/// That history has about 9,800 characters. It consists of two windows of 64 entries (46 characters each), 64 changes
/// (39 each), two timestamps with a name (80 each) for each of 8 metrics, and a few words. With replica counts of up to
/// four digits, it stays below 8,192.
pub const MAX_HISTORY: usize = 12_288;
/// The maximum length of `status.readiness` in characters. The field holds a revision name, and eight replica counts
/// with their times.
pub const MAX_READINESS: usize = 512;
/// The maximum length of `nextSchedule`, and of an entry of `activeSchedules`, in characters.
pub const MAX_SCHEDULE_LINE: usize = 256;
/// The maximum length of an entry of `sources` in characters.
pub const MAX_SOURCE: usize = 128;
/// The maximum length of a metric's `reason` in characters.
pub const MAX_METRIC_REASON: usize = 512;
/// The maximum length of `operation.record` in characters: about 800 pods with 36-character UIDs. The operator does not
/// start an operation with a longer record.
pub const MAX_RECORD: usize = 32_768;
/// The maximum length of `operation.profile` in characters. The operator does not start an operation with a longer
/// profile.
pub const MAX_STORED_PROFILE: usize = 32_768;
/// The maximum length of `operation.doing` and `membership.lastResult` in characters.
pub const MAX_DOING: usize = 1024;
/// The maximum length of `loweringException.value` in characters. The guard accepts no longer value.
pub const MAX_EXCEPTION: usize = 63;
/// The maximum length of a condition's `message` in characters, as in every Kubernetes condition.
pub const MAX_CONDITION_MESSAGE: usize = 32_768;

/// The latest readings and decisions, what limits scaling, and when the replica count may change next. Only the
/// operator writes the status.
#[serde_with::apply(Option => #[serde(default, skip_serializing_if = "Option::is_none")])]
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Default)]
#[serde(rename_all = "camelCase")]
pub struct Status {
    /// The minimums and maximums that schedules set now, one line each.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 2 * MAX_SCHEDULES), inner(length(max = MAX_SCHEDULE_LINE)))]
    pub active_schedules: Vec<String>,

    /// When the operator scaled the target to zero, because there was no work or because of a schedule. Absent while
    /// the target has replicas, and if a user has scaled it to 0, which pauses the autoscaler.
    #[schemars(schema_with = "time")]
    pub asleep_since: Option<Time>,

    /// The replica changes of the last three days, or about the last 700 if there were more. To read them, run
    /// kubectl mas why NAME -o wide.
    #[serde_with(skip_apply)]
    #[serde(default, skip_serializing_if = "crate::omit::is_empty")]
    pub change_log: Option<ChangeLog>,

    /// Ready, ScalingActive, AbleToScale and ScalingLimited, each with a reason and a message. With spec.membership
    /// also MembershipHealthy and MembershipStable, and one more for each of schedules, forecast, busyPods, rebalance and
    /// maxReplicasFrom. docs/guide/operate.md explains the reasons. You can wait for a condition:
    /// kubectl wait --for=condition=Ready.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(schema_with = "conditions")]
    pub conditions: Vec<Condition>,

    /// The last reading of each metric, in the order of the spec.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    // The entries of an exported HPA have no name, so the list cannot be a map.
    #[schemars(length(max = MAX_METRICS), extend("x-kubernetes-list-type" = "atomic"))]
    pub current_metrics: Vec<MetricStatus>,

    /// The replica count in the spec of the target when the operator last read it. Absent while the mode is Paused.
    pub current_replicas: Option<i32>,

    /// The last five decisions that changed something, one line each. The newest is the last.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = MAX_DECISIONS), inner(length(max = MAX_DECISION)))]
    pub decisions: Vec<String>,

    /// The replica count that the operator decided on. It differs from currentReplicas while a change is in progress,
    /// if a change is rejected, or if mode is DryRun.
    pub desired_replicas: Option<i32>,

    /// The mode in which the operator runs this autoscaler: spec.mode, unless the annotation
    /// metricautoscaler.dev/paused-until or the operator's flag --max-mode restricts it.
    #[schemars(with = "Mode")]
    pub effective_mode: Option<Mode>,

    /// Past recommendations and changes, in a compact format. The operator restores them after a restart.
    #[schemars(length(max = MAX_HISTORY))]
    pub history: Option<String>,

    /// The time since which the target has had replicas but no work. Set only if minReplicas is 0.
    #[schemars(schema_with = "time")]
    pub idle_since: Option<Time>,

    /// Replicas of the target when this status was written. After a restart, the operator compares them with the target
    /// to detect a change that another writer made in the meantime.
    pub last_replicas: Option<i32>,

    /// When the operator last scaled the target.
    #[schemars(schema_with = "time")]
    pub last_scale_time: Option<Time>,

    /// Whether the annotation metricautoscaler.dev/allow-lowering-to still allows a scale-down without a drain. Absent
    /// without that annotation.
    #[serde_with(skip_apply)]
    #[serde(default, skip_serializing_if = "crate::omit::is_empty")]
    pub lowering_exception: Option<LoweringException>,

    /// The state that the operator keeps between membership operations. In an operation, one member leaves or joins, or
    /// the other members forget a member whose pod is gone. Absent without spec.membership.
    #[serde_with(skip_apply)]
    #[serde(default, skip_serializing_if = "crate::omit::is_empty")]
    pub membership: Option<MembershipStatus>,

    /// The earliest time at which a delayed change can be made. Absent if no change is delayed, or if the end of the
    /// delay is unknown.
    #[schemars(schema_with = "time")]
    pub next_change_time: Option<Time>,

    /// The schedule that starts next, with its replica count and its period.
    #[schemars(length(max = MAX_SCHEDULE_LINE))]
    pub next_schedule: Option<String>,

    /// The time since which too few replicas have been Ready, without their number rising. status.summary gives the
    /// cause. This field is absent for the first two minutes.
    #[schemars(schema_with = "time")]
    pub not_ready_since: Option<Time>,

    /// When the operator observed the state in this status. It writes the status when something changes, not at every
    /// evaluation.
    #[schemars(schema_with = "time")]
    pub observed_at: Option<Time>,

    /// Generation of the spec that this status is about.
    pub observed_generation: Option<i64>,

    /// The membership operation in progress: one member is leaving, joining or being forgotten. Absent if there is
    /// none.
    pub operation: Option<OperationStatus>,

    /// The Lease of the operator that wrote this status, as NAMESPACE/NAME. If that Lease has no holder or has expired,
    /// the operator is not running, and this status is outdated.
    // A namespace has at most 63 characters, and the name of a Lease 253.
    #[schemars(length(max = 317))]
    pub operator_lease: Option<String>,

    /// The digests of the queries that have had series, if a query can return a default value such as vector(0). That
    /// value causes no scale-down until a metric has had series.
    // Eight metrics and five queries of a queue, each with eight digits and a space.
    #[schemars(length(max = 128))]
    pub queries_with_series: Option<String>,

    /// The peak number of Ready replicas, and since when there have been fewer, in a compact format. The operator uses
    /// it to distinguish broken replicas from new ones, even after a restart. Set only if a metric uses target.value.
    #[schemars(length(max = MAX_READINESS))]
    pub readiness: Option<String>,

    /// The replicas that turned unready, and their recent recoveries, in a compact format. They can block a
    /// scale-down, even after a restart of the operator.
    // Two replica counts, and eight more with their times.
    #[schemars(length(max = 256))]
    pub readiness_loss: Option<String>,

    /// With spec.rebalance: the times of past rebalances.
    #[serde_with(skip_apply)]
    #[serde(default, skip_serializing_if = "crate::omit::is_empty")]
    pub rebalance: Option<RebalanceStatus>,

    /// The last result of spec.maxReplicasFrom, rounded down. Absent if no cap applies.
    #[schemars(range(min = 0, max = i32::MAX))]
    pub replica_cap: Option<i32>,

    /// The time at which replicaCap ends. Set only while the query of spec.maxReplicasFrom fails.
    #[schemars(schema_with = "time")]
    pub replica_cap_until: Option<Time>,

    /// The last time that another writer reset the replica count.
    #[serde_with(skip_apply)]
    #[serde(default, skip_serializing_if = "crate::omit::is_empty")]
    pub replicas_reset: Option<ReplicasReset>,

    /// The time since which spec.busyPods has delayed a scale-down. The longest wait counts from this time.
    #[schemars(schema_with = "time")]
    pub scale_down_waiting_since: Option<Time>,

    /// The sources that the queries go to, each with a checksum of its settings. When they change, the stabilization
    /// windows start again. Absent if all queries go to the source named default.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = MAX_METRICS), inner(length(max = MAX_SOURCE)))]
    pub sources: Vec<String>,

    /// The state of the autoscaler in one sentence.
    #[schemars(length(max = MAX_SUMMARY))]
    pub summary: Option<String>,

    /// UID of the target that the history belongs to. If the target is deleted and recreated, a new history begins.
    #[serde(rename = "targetUID")]
    #[schemars(length(max = 128))]
    pub target_uid: Option<String>,

    /// The current value and the target value of each metric, such as 173/100 (avg). kubectl get shows this field as a
    /// column.
    #[schemars(length(max = MAX_TARGETS))]
    pub targets: Option<String>,
}

/// The times of past rebalances, from which the operator tells whether another one is due.
#[serde_with::apply(Option => #[serde(default, skip_serializing_if = "Option::is_none")])]
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq, Default)]
#[serde(rename_all = "camelCase")]
pub struct RebalanceStatus {
    /// When the last rebalance began, if it has ended and no leave was aborted since. Another one is due if this field
    /// is missing, or if a member has started since.
    #[schemars(schema_with = "time")]
    pub last_time: Option<Time>,
    /// When the last rebalance began that a member's restart had caused. Restarts cause at most one an hour.
    #[schemars(schema_with = "time")]
    pub last_time_after_restart: Option<Time>,
}

/// The state of the annotation metricautoscaler.dev/allow-lowering-to, for the admission policy who-may-lower.
#[serde_with::apply(Option => #[serde(default, skip_serializing_if = "Option::is_none")])]
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq, Default)]
#[serde(rename_all = "camelCase")]
pub struct LoweringException {
    /// Whether the exception has expired. A new one needs another value, or the annotation must be removed first.
    // An absent field cannot say this, because an apply does not remove a field that has a second owner.
    #[serde(default)]
    pub expired: bool,
    /// The generation of the StatefulSet when the annotation was set. The exception expires when it changes.
    #[schemars(range(min = 0))]
    pub target_generation: Option<i64>,
    /// When the exception expires at the latest.
    #[schemars(schema_with = "time")]
    pub until: Option<Time>,
    /// The value of the annotation.
    #[schemars(length(max = MAX_EXCEPTION))]
    pub value: Option<String>,
}

/// The last reset of the replica count by another writer.
#[serde_with::apply(Option => #[serde(default, skip_serializing_if = "Option::is_none")])]
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq, Default)]
#[serde(rename_all = "camelCase")]
pub struct ReplicasReset {
    /// When the operator found the reset.
    #[schemars(schema_with = "time")]
    pub last_time: Option<Time>,
    /// The replica count that the other writer set.
    #[schemars(range(min = 0, max = i32::MAX))]
    pub replicas: Option<i32>,
    /// If the reset followed another one: when the condition ReplicasKept ends, unless the count is reset again.
    #[schemars(schema_with = "time")]
    pub repeated_until: Option<Time>,
}

/// The last reading of one metric.
#[serde_with::apply(Option => #[serde(default, skip_serializing_if = "Option::is_none")])]
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Default)]
#[serde(rename_all = "camelCase")]
pub struct MetricStatus {
    /// Name of the metric in the spec.
    #[schemars(length(min = 1, max = MAX_METRIC_NAME))]
    pub name: String,

    /// The forecast of the query's result, as a quantity: the highest total that is expected until a new pod would be
    /// Ready, including the margin. Absent if the metric has no forecast.
    #[schemars(length(max = 64))]
    pub prediction: Option<String>,

    /// The median error of the forecasts of the last two hours, as a quantity. The forecast adds it as a margin.
    #[schemars(length(max = 64))]
    pub prediction_error: Option<String>,

    /// Replicas that this metric alone recommends, without its forecast. Absent if the metric could not be read.
    pub proposal: Option<i32>,

    /// The quality of the reading. Fresh means that the value can be trusted. Otherwise: Stale, Missing, NotANumber,
    /// TooMany, Partial or Failed.
    #[schemars(length(min = 1, max = 63))]
    pub reading: String,

    /// What is wrong with the reading or with the query. Examples: the query timed out, or the operator cannot check
    /// the age and coverage of the series.
    #[schemars(length(max = MAX_METRIC_REASON))]
    pub reason: Option<String>,

    /// Since when the reading has been in this state. For a Fresh reading: since when the data of some pods has been
    /// missing.
    #[schemars(schema_with = "time")]
    pub since: Option<Time>,

    /// The target value of the metric, as a quantity. Absent if this version of the operator does not know this kind of
    /// metric.
    #[schemars(length(max = 64))]
    pub target: Option<String>,

    /// What is compared with the metric's target value.
    ///
    /// Value: the query's result itself.
    ///
    /// AverageValue: the result divided by the replicas. With perPod, the average of the measured pods.
    ///
    /// Utilization: the pods' usage, in percent of their requests.
    #[schemars(length(max = 63))]
    pub target_type: Option<String>,

    /// The metric's current value, as a quantity. With AverageValue it is already divided by the replicas. With perPod
    /// it is the average of the measured pods. Absent if there is no value.
    #[schemars(length(max = 64))]
    pub value: Option<String>,
}

/// The membership operation in progress. The operator continues it from the `record` field. The other fields are for
/// users.
#[serde_with::apply(Option => #[serde(default, skip_serializing_if = "Option::is_none")])]
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq, Default)]
#[serde(rename_all = "camelCase")]
pub struct OperationStatus {
    /// When the operation began.
    #[schemars(schema_with = "time")]
    pub began: Option<Time>,

    /// What the operator is doing and what it is waiting for, in one sentence.
    #[schemars(length(max = MAX_DOING))]
    pub doing: Option<String>,

    /// The ID of this operation, for the annotation metricautoscaler.dev/abort.
    #[schemars(length(max = 128))]
    pub id: String,

    /// Leave, Join or Forget.
    #[schemars(length(max = 63))]
    pub kind: String,

    /// The member's name in the cluster.
    #[schemars(length(max = 1024))]
    pub member: String,

    /// The current phase: Gating, Draining, Drained, Patched, Gone, Verifying, Settling, Withdrawing, Forgetting or
    /// Aborting. docs/guide/stateful.md explains the main ones.
    #[schemars(length(max = 63))]
    pub phase: String,

    /// The profile with which the operation began. The operation keeps it, even if the profile is edited or the
    /// operator is upgraded.
    #[schemars(length(max = MAX_STORED_PROFILE))]
    pub profile: Option<String>,

    /// What the operator needs to continue after a crash, in a compact format. The operator stores it before each
    /// request and each change of the replicas.
    #[schemars(length(max = MAX_RECORD))]
    pub record: String,

    /// When this phase began or, in the step `move`, when its progress was last recorded.
    #[schemars(schema_with = "time")]
    pub since: Option<Time>,
}

/// The state that the operator keeps between membership operations.
#[serde_with::apply(Option => #[serde(default, skip_serializing_if = "Option::is_none")])]
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq, Default)]
#[serde(rename_all = "camelCase")]
pub struct MembershipStatus {
    /// When the last scale-down was aborted.
    #[schemars(schema_with = "time")]
    pub aborted_at: Option<Time>,

    /// Generation of the spec when the last scale-down was aborted. After an edit of the spec, the next scale-down can
    /// begin.
    pub aborted_generation: Option<i64>,

    /// How many scale-downs in a row were aborted. After three, the operator starts no more until a user edits the spec
    /// or sets the annotation metricautoscaler.dev/retry.
    #[schemars(range(min = 0, max = i32::MAX))]
    pub aborts: Option<i32>,

    /// The member count when all members last agreed on the member list. A member that is being removed does not count.
    /// If the target has fewer replicas than this, members were removed without a drain.
    pub agreed: Option<i32>,

    /// The member names in the annotation metricautoscaler.dev/forget that the operator has already processed. It
    /// processes each name only once. To have a member forgotten again, remove its name from the annotation and add it
    /// again.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = MAX_FORGOTTEN), inner(length(max = MAX_TEMPLATE)))]
    pub forgotten: Vec<String>,

    /// The replica count that the operator is scaling to, one member at a time.
    pub goal: Option<i32>,

    /// The ID of the last operation, for the annotation metricautoscaler.dev/retry.
    #[schemars(length(max = 128))]
    pub last_id: Option<String>,

    /// When and how the last operation ended. An aborted leave stays in it for as long as abortedAt is set.
    #[schemars(length(max = MAX_DOING))]
    pub last_result: Option<String>,

    /// Ordinals of members that were forgotten while other members were down. The cluster may still assign data to
    /// them, so the operator repeats the forget request once no member is down.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = MAX_FORGOTTEN))]
    pub unrepaired: Vec<i32>,

    /// The ordinal of a pod that the operator added and removed again, because it never joined. The next pod with this
    /// ordinal may start on its PersistentVolumeClaims.
    #[schemars(range(min = 0, max = i32::MAX))]
    pub withdrawn: Option<i32>,
}

fn time(_: &mut SchemaGenerator) -> Schema {
    json_schema!({ "type": "string", "format": "date-time" })
}

/// Returns the schema of a list of `metav1.Condition`, with the bounds from
/// `k8s.io/apimachinery/pkg/apis/meta/v1/types.go`.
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
                    "description": "A human-readable explanation of the reason.",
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

    /// Returns the largest history that the core can store, in its encoded form.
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
    fn largest_history_fits_into_the_status() {
        let text = largest_history();
        let encoded = History::decode(&text).unwrap().encode();
        assert!(encoded.len() > 9_000, "the test history is too short: {encoded}");
        assert!(encoded.len() <= MAX_HISTORY, "{}", encoded.len());
    }
}
