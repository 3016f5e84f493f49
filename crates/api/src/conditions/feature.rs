//! The conditions that exist only while the spec uses a certain feature, or a certain problem lasts. They have their
//! own type, because the released [`ConditionType`](super::ConditionType) cannot gain variants.

use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;

use super::{ConditionStatus, put_condition};

/// The type of a condition that reports on one optional feature. Its healthy status is True. If it is False, the
/// autoscaler goes on scaling, and the reason says what becomes of the feature.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FeatureCondition {
    /// The time zone and all schedules are valid.
    SchedulesValid,
    /// Every metric that can have a forecast has one.
    ForecastAvailable,
    /// The operator knows which pods are busy, and can make idle pods go first.
    AbleToSelectPods,
    /// The query of `maxReplicasFrom` works.
    ReplicaCapAvailable,
    /// The operator can spread clients over the members.
    AbleToRebalance,
    /// No other writer keeps resetting the replica count. Present only while it is False.
    ReplicasKept,
}

/// A reason of a [`FeatureCondition`], with its documentation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FeatureReason {
    /// The value of the condition's `reason` field.
    pub reason: &'static str,
    /// The condition that has this reason.
    pub condition: FeatureCondition,
    /// The status that goes with this reason.
    pub status: ConditionStatus,
    /// The description of the reason.
    pub meaning: &'static str,
    /// The action that the user should take. Empty if none is needed.
    pub action: &'static str,
}

impl FeatureCondition {
    /// All feature conditions, in the order in which the status lists them.
    pub const ALL: &[Self] = &[
        Self::SchedulesValid,
        Self::ForecastAvailable,
        Self::AbleToSelectPods,
        Self::ReplicaCapAvailable,
        Self::AbleToRebalance,
        Self::ReplicasKept,
    ];

    /// Returns the value of the condition's `type` field.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::SchedulesValid => "SchedulesValid",
            Self::ForecastAvailable => "ForecastAvailable",
            Self::AbleToSelectPods => "AbleToSelectPods",
            Self::ReplicaCapAvailable => "ReplicaCapAvailable",
            Self::AbleToRebalance => "AbleToRebalance",
            Self::ReplicasKept => "ReplicasKept",
        }
    }

    /// Returns the description of the condition for the reference documentation.
    pub const fn meaning(self) -> &'static str {
        match self {
            Self::SchedulesValid => {
                "With `spec.schedules` or `spec.timeZone`: the time zone and all schedules are valid."
            }
            Self::ForecastAvailable => "With `spec.forecast`: every metric that can have a forecast has one.",
            Self::AbleToSelectPods => {
                "With `spec.busyPods`: the operator knows which pods are busy, and can mark pods."
            }
            Self::ReplicaCapAvailable => "With `spec.maxReplicasFrom`: its query works.",
            Self::AbleToRebalance => "With `spec.rebalance`: the operator can spread clients over the members.",
            Self::ReplicasKept => "No other writer keeps resetting the replica count. Present only while it is False.",
        }
    }

    /// Sets the condition to this reason and message. `None` removes the condition.
    pub fn set(
        self,
        conditions: &mut Vec<Condition>,
        verdict: Option<(FeatureReason, String)>,
        observed_generation: Option<i64>,
        now: Timestamp,
    ) {
        match verdict {
            Some((reason, message)) => {
                debug_assert_eq!(reason.condition, self);
                let verdict = (reason.status, reason.reason, message);
                put_condition(conditions, self.as_str(), verdict, observed_generation, now);
            }
            None => conditions.retain(|condition| condition.type_ != self.as_str()),
        }
    }
}

macro_rules! reasons {
    ($($name:ident = $reason:literal, $condition:ident, $status:ident, $meaning:literal, $action:literal;)+) => {
        $(#[doc = $meaning] pub const $name: FeatureReason = FeatureReason {
            reason: $reason,
            condition: FeatureCondition::$condition,
            status: ConditionStatus::$status,
            meaning: $meaning,
            action: $action,
        };)+

        /// All reasons of the feature conditions, in the order of the documentation.
        pub const TABLE: &[FeatureReason] = &[$($name),+];
    };
}

reasons! {
    VALID_SCHEDULES = "ValidSchedules", SchedulesValid, True, "The time zone and all schedules are valid.", "";
    INVALID_SCHEDULE = "InvalidSchedule", SchedulesValid, False,
        "The time zone is unknown, a schedule has a malformed time, day or date, or a scheduled bound can have no effect. The metrics and the valid schedules go on scaling.",
        "Correct the field that the message names.";
    FORECAST_COMPUTED = "ForecastComputed", ForecastAvailable, True,
        "The forecast is in use. The summary explains it.", "";
    LOADING_HISTORY = "LoadingHistory", ForecastAvailable, Unknown,
        "The operator is fetching the last seven days of a query, after its start or an edit.",
        "Wait. The operator fetches one day at a time, and sends at most one range query at a time for each namespace and source.";
    HISTORY_QUERY_FAILED = "HistoryQueryFailed", ForecastAvailable, False,
        "A range query for the history failed. The operator retries it with a delay that grows to 15 minutes, or to 12 hours if the query is too large or too slow for the source.",
        "Run the query over one day in steps of one minute. If it takes more than 60 seconds or loads too many samples, use a recording rule.";
    NOT_ENOUGH_HISTORY = "NotEnoughHistory", ForecastAvailable, False,
        "Fewer than two of the last seven days have data for this time of day, or the metric has no current value.",
        "Wait for two days of data. Check the retention of the source.";
    NO_FORECASTABLE_METRIC = "NoForecastableMetric", ForecastAvailable, False,
        "No metric can have a forecast. The message says why for each.",
        "Add a query of the total load with `averageValue`, as docs/guide/forecast.md shows.";
    IDLE_PODS_FIRST = "IdlePodsFirst", AbleToSelectPods, True,
        "The last query for busy pods worked, and so did the last attempt to mark a pod.", "";
    BUSY_PODS_UNKNOWN = "BusyPodsUnknown", AbleToSelectPods, False,
        "The query for busy pods has no usable result, or the pods cannot be listed. All pods count as busy.",
        "Run the query. It must return one series for each pod, with the labels `namespace` and `pod`.";
    CANNOT_MARK_PODS = "CannotMarkPods", AbleToSelectPods, False,
        "The operator cannot set the deletion cost of a pod. A scale-down then waits until all pods are idle, or until the longest wait is over.",
        "Grant the RBAC permission that the message names, or read the API server's message.";
    DELETION_COST_OVERWRITTEN = "DeletionCostOverwritten", AbleToSelectPods, False,
        "Another writer has replaced the deletion cost that the operator had set.",
        "Exclude the workload from the other tool that sets deletion costs.";
    CAP_COMPUTED = "CapComputed", ReplicaCapAvailable, True, "The query returns a cap.", "";
    NO_CAP = "NoCap", ReplicaCapAvailable, True, "The query's result is empty or +Inf, so no cap applies.",
        "If you expect a cap, check the query's names and labels.";
    CAP_QUERY_FAILED = "CapQueryFailed", ReplicaCapAvailable, False,
        "The query failed, or its data is stale or incomplete. The cap causes no scale-down. Without a new result, it ends after five minutes.",
        "Run the query. It must return one number.";
    WAITING_FOR_SCALE_UP = "WaitingForScaleUp", AbleToRebalance, True,
        "The operator moves clients once a scale-up has ended, if the load still needs a new member.", "";
    REBALANCE_PENDING = "RebalancePending", AbleToRebalance, True,
        "The clients may be spread unevenly. A rebalance starts once the cluster has been steady for three minutes. Restarts of members cause at most one an hour.", "";
    REBALANCING = "Rebalancing", AbleToRebalance, True,
        "The operator is disconnecting clients of the fullest member, or waiting for them to reconnect.", "";
    CLIENTS_BALANCED = "ClientsBalanced", AbleToRebalance, True,
        "At the end of the last rebalance, every member had 0.5 to 1.2 times the mean number of connections.", "";
    REBALANCE_STOPPED = "RebalanceStopped", AbleToRebalance, False,
        "The last rebalance ended before the connections were balanced. It is not repeated, and this reason stays until a member leaves, joins or restarts.",
        "Fix the cause that the message names. To start another rebalance, remove `spec.rebalance` and add it again.";
    REBALANCE_NOT_SUPPORTED = "RebalanceNotSupported", AbleToRebalance, False,
        "The profile has no requests that move clients. Members still leave and join.",
        "Add `spec.rebalance` to the MembershipProfile, or remove it from the autoscaler.";
    REPEATED_RESETS = "RepeatedResets", ReplicasKept, False,
        "A deployment tool has reset the replicas to the same count twice within a day, or another writer has undone two changes within ten minutes. The operator corrects each reset. The condition ends once the next reset is 15 minutes overdue.",
        "Remove `replicas` from the tool that the message names, as docs/guide/gitops.md shows. To end the condition at once, then pause the autoscaler briefly.";
}
