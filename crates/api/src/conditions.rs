//! The status conditions of a `MetricAutoscaler`, and the function that sets them.
//!
//! [`reason`] has the table of all reasons. Where the HPA has a condition type or a reason with the same meaning, its
//! name is reused (`pkg/controller/podautoscaler/horizontal.go`).

pub mod feature;
pub mod reason;

use autoscaler_core::explain::whole_seconds;
use autoscaler_core::{Failure, FailureClass, Reading};
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};

use self::feature::FeatureCondition;
use crate::status::{MAX_CONDITION_MESSAGE, Status};

/// The type of a status condition. The variants are in the order in which the status lists them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ConditionType {
    /// The spec is valid, the target exists, and no other autoscaler scales it. With `readyPolicy: RequireMetrics`, at
    /// least one metric must also be usable. Normally True. `kubectl wait`, Helm 4, Argo CD and Flux check this
    /// condition.
    Ready,
    /// The operator computes the replica count from the metrics. Normally True.
    ScalingActive,
    /// The operator can read and write the target's replicas. Normally True.
    AbleToScale,
    /// The replica count differs from what the metrics recommend, for example because of a bound, a policy or a data
    /// check. Normally False, but True is often not a fault.
    ScalingLimited,
    /// Every cluster member responds, and all report the same member list. Normally True. Set only with
    /// `spec.membership`.
    MembershipHealthy,
    /// No member is joining or leaving. Normally True, and False during scaling. Set only with `spec.membership`.
    MembershipStable,
}

impl ConditionType {
    /// All condition types, in the order in which the status lists them.
    pub const ALL: [Self; 6] = [
        Self::Ready,
        Self::ScalingActive,
        Self::AbleToScale,
        Self::ScalingLimited,
        Self::MembershipHealthy,
        Self::MembershipStable,
    ];

    /// The condition types that every autoscaler has, with or without `spec.membership`.
    pub const OF_ALL: [Self; 4] = [
        Self::Ready,
        Self::ScalingActive,
        Self::AbleToScale,
        Self::ScalingLimited,
    ];

    /// Returns the value of the condition's `type` field.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Ready => "Ready",
            Self::ScalingActive => "ScalingActive",
            Self::AbleToScale => "AbleToScale",
            Self::ScalingLimited => "ScalingLimited",
            Self::MembershipHealthy => "MembershipHealthy",
            Self::MembershipStable => "MembershipStable",
        }
    }

    /// Returns the description of the condition for the reference documentation.
    pub const fn meaning(self) -> &'static str {
        match self {
            Self::Ready => {
                "The spec is valid, the target exists, and nothing else scales it. With readyPolicy: RequireMetrics, at least one metric must also be usable, except during a pause. Only then does Ready have the reason of an unusable metric."
            }
            Self::ScalingActive => "The operator computes the number of replicas from the metrics.",
            Self::AbleToScale => "The operator can read and write the replicas of the target.",
            Self::ScalingLimited => {
                "The replica count differs from what the metrics recommend, and a normal stabilization window is not the cause. This is often not a fault."
            }
            Self::MembershipHealthy => {
                "With `spec.membership`: every member responds, and lists exactly the members that have pods."
            }
            Self::MembershipStable => {
                "With `spec.membership`: no member is leaving or joining. It is False during every scale-up and scale-down."
            }
        }
    }

    /// Returns the status that the condition has on a healthy autoscaler.
    pub const fn good(self) -> ConditionStatus {
        match self {
            Self::Ready
            | Self::ScalingActive
            | Self::AbleToScale
            | Self::MembershipHealthy
            | Self::MembershipStable => ConditionStatus::True,
            Self::ScalingLimited => ConditionStatus::False,
        }
    }
}

/// The status of a condition.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ConditionStatus {
    /// The condition holds.
    True,
    /// The condition does not hold.
    False,
    /// The operator does not know whether the condition holds.
    Unknown,
}

impl ConditionStatus {
    /// Returns the value of the condition's `status` field.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::True => "True",
            Self::False => "False",
            Self::Unknown => "Unknown",
        }
    }
}

/// A newly evaluated condition. [`set_condition`] adds its `lastTransitionTime`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Verdict {
    /// The type of the condition.
    pub condition: ConditionType,
    /// The status of the condition.
    pub status: ConditionStatus,
    /// One of the constants in [`reason`].
    pub reason: &'static str,
    /// The human-readable explanation.
    pub message: String,
    /// The generation of the spec that was evaluated.
    pub observed_generation: Option<i64>,
}

/// Adds or replaces a condition, and keeps the list in the order of [`ConditionType`].
///
/// `lastTransitionTime` changes only when the status changes, not when only the reason does. The time is cut to whole
/// seconds, so that the operator's copy equals the one that the API server returns.
pub fn set_condition(conditions: &mut Vec<Condition>, verdict: Verdict, now: Timestamp) {
    debug_assert!(
        reason::is_documented(verdict.condition, verdict.status, verdict.reason),
        "not in the table of reasons: {verdict:?}"
    );
    let Verdict {
        condition,
        status,
        reason,
        message,
        observed_generation,
    } = verdict;
    put_condition(
        conditions,
        condition.as_str(),
        (status, reason, message),
        observed_generation,
        now,
    );
}

fn put_condition(
    conditions: &mut Vec<Condition>,
    type_: &str,
    (status, reason, message): (ConditionStatus, &str, String),
    observed_generation: Option<i64>,
    now: Timestamp,
) {
    let last = conditions
        .iter()
        .position(|present| present.type_ == type_)
        .map(|at| conditions.remove(at));
    let last_transition_time = match last {
        Some(last) if last.status == status.as_str() => last.last_transition_time,
        Some(_) | None => Time(whole_seconds(now)),
    };
    let rank = |type_: &str| {
        let features = FeatureCondition::ALL.iter().map(|of| of.as_str());
        let mut all = ConditionType::ALL
            .map(ConditionType::as_str)
            .into_iter()
            .chain(features);
        all.position(|of| of == type_).unwrap_or(usize::MAX)
    };
    let place = conditions
        .iter()
        .position(|present| rank(&present.type_) > rank(type_))
        .unwrap_or(conditions.len());
    let condition = Condition {
        last_transition_time,
        message: clip(message, MAX_CONDITION_MESSAGE),
        observed_generation,
        reason: reason.to_owned(),
        status: status.as_str().to_owned(),
        type_: type_.to_owned(),
    };
    conditions.insert(place, condition);
}

/// Returns the condition reason for a reading, or `None` if the reading is fresh.
pub const fn reason_of_reading(reading: &Reading) -> Option<&'static str> {
    match reading {
        Reading::Fresh { .. } => None,
        Reading::Stale { .. } => Some(reason::METRIC_STALE),
        Reading::Missing { .. } => Some(reason::METRIC_MISSING),
        Reading::NotANumber { .. } => Some(reason::METRIC_NOT_A_NUMBER),
        Reading::TooMany { .. } => Some(reason::METRIC_TOO_MANY_SERIES),
        Reading::Partial { .. } => Some(reason::METRIC_PARTIAL),
        Reading::Failed(Failure { class, .. }) => Some(reason_of_failure(*class)),
    }
}

/// Returns the condition reason for a failed query.
pub const fn reason_of_failure(class: FailureClass) -> &'static str {
    match class {
        FailureClass::SourceNotConfigured => reason::SOURCE_NOT_CONFIGURED,
        FailureClass::Unreachable => reason::SOURCE_UNREACHABLE,
        FailureClass::Timeout => reason::SOURCE_TIMEOUT,
        FailureClass::Unauthorized => reason::SOURCE_UNAUTHORIZED,
        FailureClass::BadQuery => reason::QUERY_REFUSED,
        FailureClass::Execution => reason::QUERY_FAILED,
        FailureClass::Unavailable => reason::SOURCE_UNAVAILABLE,
        FailureClass::HttpStatus => reason::SOURCE_HTTP_ERROR,
        FailureClass::MalformedAnswer => reason::ANSWER_MALFORMED,
        FailureClass::AnswerTooLarge => reason::ANSWER_TOO_LARGE,
        FailureClass::WrongResultType => reason::WRONG_RESULT_TYPE,
        FailureClass::UnknownMetricKind => reason::UNKNOWN_METRIC_KIND,
        FailureClass::PodsUnknown => reason::PODS_UNKNOWN,
        FailureClass::Internal => reason::INTERNAL_ERROR,
    }
}

/// Truncates `text` to at most `limit` characters. A truncated text ends with an ellipsis.
pub fn clip(text: String, limit: usize) -> String {
    if text.chars().count() <= limit {
        return text;
    }
    let mut clipped: String = text.chars().take(limit.saturating_sub(1)).collect();
    clipped.push('…');
    clipped
}

/// Returns whether a `MembershipStable` reason means that an operation is blocked and usually needs the user's help.
pub fn needs_attention(reason: &str) -> bool {
    [
        reason::SHRINK_HELD,
        reason::QUORUM_AT_RISK,
        reason::STALE_CLAIM,
        reason::STEP_STALLED,
        reason::NOBODY_AFFIRMS,
        reason::LEAVER_SERVES_ALONE,
        reason::LEAVER_LINGERS,
        reason::LEFT_AND_STAYS,
        reason::NODE_NOT_LOST,
        reason::JOIN_STALLED,
        reason::TARGET_REPLACED,
        reason::OPERATION_UNREADABLE,
    ]
    .contains(&reason)
}

impl Status {
    /// Returns the generation of the spec that the operator has last evaluated. `Ready` has it while
    /// `observedGeneration` is still delayed (R21).
    pub fn evaluated_generation(&self) -> Option<i64> {
        let mut conditions = self.conditions.iter();
        let ready = conditions.find(|it| it.type_ == ConditionType::Ready.as_str());
        ready.and_then(|it| it.observed_generation).or(self.observed_generation)
    }
}

#[cfg(test)]
mod tests;
