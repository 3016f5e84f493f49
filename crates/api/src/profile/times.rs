//! The allowed member counts, the quorum rule and the timeouts of a profile.

#![expect(
    clippy::struct_field_names,
    reason = "duration fields end with their unit, as in the Kubernetes API"
)]

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::limits::{MAX_ALLOWED_SIZES, MAX_DAY_SECONDS};

/// The allowed member counts of a cluster.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = Rule::new("(self.allowed == 'List') == (has(self.list) && size(self.list) > 0)").message("set list if and only if allowed is List"))]
pub struct SizeRule {
    /// Which member counts are allowed: Any, Odd, or List. List allows only the counts in the `list` field.
    pub allowed: AllowedSizes,

    /// The allowed member counts, in ascending order. Set this field only if `allowed` is List.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[serde(deserialize_with = "crate::omit::none_if_empty")]
    #[schemars(with = "Vec<Size>", length(max = MAX_ALLOWED_SIZES))]
    pub list: Option<Vec<i32>>,
}

/// One member count. This type only supplies the schema of the list's items.
#[derive(JsonSchema)]
#[schemars(transparent)]
struct Size(
    #[schemars(range(min = 1, max = i32::MAX))]
    #[expect(dead_code, reason = "only its schema is used")]
    i32,
);

/// The kinds of restriction on the member count.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Copy, Debug, PartialEq, Eq)]
pub enum AllowedSizes {
    /// Any member count.
    Any,
    /// Only odd member counts.
    Odd,
    /// Only the member counts in `list`.
    List,
}

/// How many members must remain.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Copy, Debug, PartialEq, Eq, Default)]
pub enum QuorumRule {
    /// One member is enough.
    One,
    /// More than half of the members must remain.
    #[default]
    Majority,
    /// More than half of the members must remain, except that a cluster of two may shrink to one.
    MajorityOrOne,
}

/// The timeouts and delays of membership operations.
#[serde_with::apply(Option => #[serde(default, skip_serializing_if = "Option::is_none")])]
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq, Default)]
#[serde(rename_all = "camelCase")]
pub struct ProfileTimes {
    /// Seconds until a change is known to every member: 1 to 86400, default 30.
    #[schemars(range(min = 1, max = MAX_DAY_SECONDS))]
    pub gossip_seconds: Option<i32>,

    /// Seconds without progress after which a step counts as stuck: 1 to 86400, default 300.
    #[schemars(range(min = 1, max = MAX_DAY_SECONDS))]
    pub stall_seconds: Option<i32>,

    /// Seconds after which an operation is aborted, if that is still possible: 1 to 86400, default 3600.
    #[schemars(range(min = 1, max = MAX_DAY_SECONDS))]
    pub total_seconds: Option<i32>,

    /// Seconds between two attempts to send the same request: 1 to 86400, default 30.
    #[schemars(range(min = 1, max = MAX_DAY_SECONDS))]
    pub retry_seconds: Option<i32>,

    /// How many seconds the proof that a member has left must hold without interruption: 0 to 86400, default 0. Keep 0
    /// if a member restarts by itself soon after leaving.
    #[schemars(range(min = 0, max = MAX_DAY_SECONDS))]
    pub confirm_seconds: Option<i32>,

    /// Seconds during which a request can still take effect, even if its sender has crashed or the response was lost: 1
    /// to 86400, default 90. It must be at least 5 more than the longest timeoutSeconds. Before this time is over, the
    /// operator never concludes that a request had no effect.
    #[schemars(range(min = 1, max = MAX_DAY_SECONDS))]
    pub in_flight_seconds: Option<i32>,

    /// Seconds for which all members must agree and be healthy before an operation ends: 0 to 86400, default 30.
    #[schemars(range(min = 0, max = MAX_DAY_SECONDS))]
    pub settle_seconds: Option<i32>,
}
