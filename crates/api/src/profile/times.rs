//! Sizes, quorum and times of a profile.

#![expect(
    clippy::struct_field_names,
    reason = "a duration of the API names its unit, as those of Kubernetes do"
)]
#![expect(
    unreachable_pub,
    reason = "KubeSchema copies each public struct into the body of a function"
)]

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::limits::{MAX_ALLOWED_SIZES, MAX_DAY_SECONDS};

/// The allowed sizes of a cluster.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = Rule::new("(self.allowed == 'List') == has(self.list)").message("set list if and only if allowed is List"))]
pub struct SizeRule {
    /// Which sizes are allowed: any, odd ones, or those in `list`.
    pub allowed: AllowedSizes,

    /// The allowed sizes, in ascending order. Only with allowed: List.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Vec<Size>", length(min = 1, max = MAX_ALLOWED_SIZES))]
    pub list: Option<Vec<i32>>,
}

/// One size; only its schema is used.
#[derive(JsonSchema)]
#[schemars(transparent)]
struct Size(
    #[schemars(range(min = 1, max = i32::MAX))]
    #[expect(dead_code, reason = "only its schema is used")]
    i32,
);

/// Which sizes are allowed.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Copy, Debug, PartialEq, Eq)]
pub enum AllowedSizes {
    /// Every size.
    Any,
    /// Odd ones.
    Odd,
    /// Those of the list.
    List,
}

/// How many members must be left.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Copy, Debug, PartialEq, Eq, Default)]
pub enum QuorumRule {
    /// One is enough.
    One,
    /// More than half.
    #[default]
    Majority,
    /// More than half, or one of two.
    MajorityOrOne,
}

/// How long things take, and how long the operator waits.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq, Default)]
#[serde(rename_all = "camelCase")]
pub struct ProfileTimes {
    /// Seconds until a change is known to every member: 1 to 86400, default 30.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = MAX_DAY_SECONDS))]
    pub gossip_seconds: Option<i32>,

    /// Seconds without progress after which a step counts as stuck: 1 to 86400, default 300.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = MAX_DAY_SECONDS))]
    pub stall_seconds: Option<i32>,

    /// Seconds after which an operation is taken back, if that is still possible: 1 to 86400, default 3600.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = MAX_DAY_SECONDS))]
    pub total_seconds: Option<i32>,

    /// Seconds between two attempts to send the same request: 1 to 86400, default 30.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = MAX_DAY_SECONDS))]
    pub retry_seconds: Option<i32>,

    /// How many seconds the proof must hold, in every check: 0 to 86400, default 0. Keep 0 if a member restarts
    /// by itself soon after leaving.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = MAX_DAY_SECONDS))]
    pub confirm_seconds: Option<i32>,

    /// Seconds in which a request can still have an effect, even if its sender has crashed or the reply was lost: 1 to
    /// 86400, default 90. It must be at least 5 more than the longest timeoutSeconds. Before this time is over, the
    /// operator never concludes that a request had no effect.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = MAX_DAY_SECONDS))]
    pub in_flight_seconds: Option<i32>,

    /// Seconds for which all members must agree and be healthy before an operation ends: 0 to 86400, default 30.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = MAX_DAY_SECONDS))]
    pub settle_seconds: Option<i32>,
}
