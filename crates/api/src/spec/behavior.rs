//! The `spec.behavior` types, with the fields and bounds of `autoscaling/v2`
//! (`pkg/apis/autoscaling/validation/validation.go`, `pkg/apis/autoscaling/v2/defaults.go`).
//!
//! Unlike in an HPA, an unquoted fraction (`tolerance: 0.05`) is rejected, because a CRD schema cannot allow it.

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::IntOrQuantity;
use crate::limits::{MAX_PERIOD_SECONDS, MAX_POLICIES, MAX_WINDOW_SECONDS};
use crate::quantity::{NOT_NEGATIVE_MESSAGE, NOT_NEGATIVE_RULE};

/// Limits on how fast the replica count may change, for each direction.
#[serde_with::apply(Option => #[serde(default, skip_serializing_if = "Option::is_none")])]
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq, Default)]
#[serde(rename_all = "camelCase")]
pub struct Behavior {
    /// Rules for scaling up. Default: no stabilization window, and at most 4 pods or 100 percent in 15 seconds,
    /// whichever is more.
    pub scale_up: Option<ScalingRules>,

    /// Rules for scaling down. Default: a stabilization window of 300 seconds, and at most 100 percent in 15 seconds.
    pub scale_down: Option<ScalingRules>,
}

/// The scaling rules for one direction.
#[serde_with::apply(Option => #[serde(default, skip_serializing_if = "Option::is_none")])]
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq, Default)]
#[serde(rename_all = "camelCase")]
pub struct ScalingRules {
    /// Seconds for which past recommendations are considered: 0 to 3600. A recommendation is the number of replicas
    /// that one evaluation computed from the metrics. The target scales up only to the lowest recommendation in this
    /// window, and down only to the highest. Default: 0 for scaleUp, 300 for scaleDown.
    #[schemars(range(min = 0, max = MAX_WINDOW_SECONDS))]
    pub stabilization_window_seconds: Option<i32>,

    /// Which policy applies if there are several. Default Max.
    ///
    /// Max: the policy that allows the largest change.
    ///
    /// Min: the policy that allows the smallest change.
    ///
    /// Disabled: the target never scales in this direction.
    #[schemars(with = "SelectPolicy")]
    pub select_policy: Option<SelectPolicy>,

    /// Limits on how much the replica count may change within a period: 1 to 16 policies. If this field is omitted, the
    /// default policies for this direction apply.
    ///
    /// Example, at most one pod per minute: `[{type: Pods, value: 1, periodSeconds: 60}]`
    #[schemars(length(max = MAX_POLICIES))]
    #[x_kube(validation = Rule::new("size(self) > 0")
        .message("policies must hold at least one policy: leave the field out for the default, or set selectPolicy: Disabled for no change in this direction"))]
    pub policies: Option<Vec<ScalingPolicy>>,

    /// How far a metric may deviate from its target value before the workload scales in this direction, as a fraction
    /// of that value. A quantity of 0 or above: 0.1 is 10 percent. Quote fractions: "0.05", or write 50m. Default 0.1.
    #[x_kube(validation = Rule::new(NOT_NEGATIVE_RULE).message(NOT_NEGATIVE_MESSAGE))]
    pub tolerance: Option<IntOrQuantity>,
}

/// A limit on the change within a period, in pods or in percent.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct ScalingPolicy {
    /// The unit of the value field. Pods means a number of pods. Percent means a percentage of the replicas at the
    /// start of the period.
    pub r#type: PolicyType,

    /// The largest change within the period, in pods or percent: at least 1.
    #[schemars(range(min = 1, max = i32::MAX))]
    pub value: i32,

    /// Length of the period in seconds: 1 to 1800.
    #[schemars(range(min = 1, max = MAX_PERIOD_SECONDS))]
    pub period_seconds: i32,
}

/// The unit of a scaling policy's value.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Copy, Debug, PartialEq, Eq)]
pub enum PolicyType {
    /// A number of replicas.
    Pods,
    /// A percentage of the replicas at the start of the period.
    Percent,
}

/// The choice between several scaling policies.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Copy, Debug, PartialEq, Eq, Default)]
pub enum SelectPolicy {
    /// The policy that allows the largest change.
    #[default]
    Max,
    /// The policy that allows the smallest change.
    Min,
    /// No scaling in this direction.
    Disabled,
}
