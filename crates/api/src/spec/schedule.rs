//! The fields `spec.schedules` and `spec.forecast`.

use kube::KubeSchema;
use serde::{Deserialize, Serialize};

use crate::limits::{MAX_EXCEPTIONS, MAX_METRIC_NAME, MAX_READY_AFTER_SECONDS, MAX_TIME};

/// A minimum or a maximum number of replicas that applies during a period.
#[serde_with::apply(Option => #[serde(default, skip_serializing_if = "Option::is_none")])]
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq, Default)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = Rule::new("has(self.minReplicas) || has(self.maxReplicas)")
    .message("a schedule needs minReplicas, maxReplicas or both"))]
#[x_kube(validation = Rule::new("!has(self.minReplicas) || !has(self.maxReplicas) || self.minReplicas <= self.maxReplicas")
    .message("minReplicas must not be larger than maxReplicas")
    .field_path(".minReplicas"))]
pub struct Schedule {
    /// Name of the schedule, unique in the list. The status and the events use it. At most 63 characters.
    #[schemars(length(min = 1, max = MAX_METRIC_NAME))]
    pub name: String,

    /// The minimum number of replicas during the period: from 1 to spec.maxReplicas. It applies at once, wakes a target
    /// that is scaled to zero, and overrides the maximum of another schedule. It cannot lower spec.minReplicas.
    #[schemars(range(min = 1, max = i32::MAX))]
    pub min_replicas: Option<i32>,

    /// The maximum number of replicas during the period. It overrides spec.minReplicas, but cannot raise
    /// spec.maxReplicas. With 0, the target is off until the period ends.
    #[schemars(range(min = 0, max = i32::MAX))]
    pub max_replicas: Option<i32>,

    /// The days on which a period starts, such as `[Mon, Wed]`, `[Mon-Fri]` or `[1st, 15th, 28th-Last]`. A month
    /// without a 31st has no period for that day. At most 32 entries. Default: every day.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[serde(deserialize_with = "crate::omit::empty_if_null")]
    #[schemars(length(max = 32), inner(length(max = MAX_TIME)))]
    pub days: Vec<String>,

    /// The start of the period in spec.timeZone: a time of day such as "08:00", or for a single event a date and a time
    /// such as "2027-03-01T09:00".
    #[schemars(length(max = MAX_TIME))]
    pub from: String,

    /// The end of the period, in the same form as from. A time of day that is not after from is on the next day.
    #[schemars(length(max = MAX_TIME))]
    pub until: String,

    /// The dates on which no period starts, such as "2027-01-01". At most 64.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[serde(deserialize_with = "crate::omit::empty_if_null")]
    #[schemars(length(max = MAX_EXCEPTIONS), inner(length(max = MAX_TIME)))]
    pub except: Vec<String>,
}

/// Settings for adding replicas before a load that repeats daily.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq, Default)]
#[serde(rename_all = "camelCase")]
pub struct Forecast {
    /// Seconds from a scale-up until the new pod is Ready, including a new node if one is usually needed. From 0 to
    /// 3600. The minimum of each schedule also starts this much earlier.
    #[schemars(range(min = 0, max = MAX_READY_AFTER_SECONDS))]
    pub ready_after_seconds: i32,
}
