//! The conditions that exist only while the spec uses a certain feature. They have their own type, because the released
//! [`ConditionType`](super::ConditionType) cannot gain variants.

use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;

use super::{Status, put_condition};

/// The type of a condition that reports on one optional feature. Its healthy status is True. If it is False, the
/// autoscaler scales without that feature.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum FeatureCondition {
    /// The time zone and all schedules are valid.
    SchedulesValid,
    /// Every metric that can have a forecast has one.
    ForecastAvailable,
}

/// A reason of a [`FeatureCondition`], with its documentation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct FeatureReason {
    /// The value of the condition's `reason` field.
    pub reason: &'static str,
    /// The condition that has this reason.
    pub condition: FeatureCondition,
    /// The status that goes with this reason.
    pub status: Status,
    /// The description of the reason.
    pub meaning: &'static str,
    /// The action that the user should take. Empty if none is needed.
    pub action: &'static str,
}

impl FeatureCondition {
    /// All feature conditions, in the order in which the status lists them.
    pub const ALL: &[Self] = &[Self::SchedulesValid, Self::ForecastAvailable];

    /// Returns the value of the condition's `type` field.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::SchedulesValid => "SchedulesValid",
            Self::ForecastAvailable => "ForecastAvailable",
        }
    }

    /// Returns the description of the condition for the reference documentation.
    pub const fn meaning(self) -> &'static str {
        match self {
            Self::SchedulesValid => "With `spec.schedules` or `spec.timeZone`: the time zone and all times are valid.",
            Self::ForecastAvailable => "With `spec.forecast`: every metric that can have a forecast has one.",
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
            status: Status::$status,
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
        "The time zone is unknown, or a schedule has a malformed time, day or date. The metrics and the valid schedules go on scaling.",
        "Correct the field that the message names.";
    FORECAST_COMPUTED = "ForecastComputed", ForecastAvailable, True,
        "The forecast is in use. The summary explains it.", "";
    LOADING_HISTORY = "LoadingHistory", ForecastAvailable, Unknown,
        "The operator is fetching the last seven days of a query, after its start or an edit.",
        "Wait. The operator sends at most two such queries at a time to each source.";
    HISTORY_QUERY_FAILED = "HistoryQueryFailed", ForecastAvailable, False,
        "The range query for the history failed. The operator retries it, at most 15 minutes apart.",
        "Run the query over seven days in steps of one minute. If it takes more than 60 seconds or loads too many samples, use a recording rule.";
    NOT_ENOUGH_HISTORY = "NotEnoughHistory", ForecastAvailable, False,
        "Fewer than two of the last seven days have data for this time of day, or the metric has no current value.",
        "Wait for two days of data. Check the retention of the source.";
    NO_FORECASTABLE_METRIC = "NoForecastableMetric", ForecastAvailable, False,
        "No metric can have a forecast. The message says why for each.",
        "Add a query of the total load with `averageValue`, as docs/guide/forecast.md shows.";
}
