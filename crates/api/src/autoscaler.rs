//! The `v1alpha1` `MetricAutoscaler` resource, with the bounds and validation rules that the API server enforces.
//!
//! The doc comments of the fields become the CRD descriptions that `kubectl explain` shows, so they are written for
//! users. Only top-level scalar fields have defaults in the schema. If a nested field had one, the API server would add
//! it to objects that a GitOps tool applied, and the tool would report drift forever.

#![expect(clippy::struct_field_names, reason = "the field names are part of the API")]
#![expect(clippy::duplicated_attributes, reason = "each printcolumn has its own type and path")]

use kube::{CustomResource, KubeSchema};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::limits::{MAX_API_VERSION, MAX_DAY_SECONDS, MAX_INTERVAL_SECONDS, MAX_KIND, MAX_METRICS, MAX_OBJECT_NAME};
use crate::{Behavior, Metric, MetricAutoscalerStatus};

/// The workload to scale, its replica limits, and the metrics to scale on.
#[derive(CustomResource, KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq)]
#[kube(
    group = "metricautoscaler.dev",
    version = "v1alpha1",
    kind = "MetricAutoscaler",
    plural = "metricautoscalers",
    singular = "metricautoscaler",
    shortname = "mas",
    category = "all",
    namespaced,
    status = "MetricAutoscalerStatus",
    derive = "PartialEq",
    doc = "Scales one workload based on the results of PromQL queries.",
    printcolumn(
        name = "Kind",
        type_ = "string",
        json_path = ".spec.scaleTargetRef.kind",
        description = "Kind of the target."
    ),
    printcolumn(
        name = "Target",
        type_ = "string",
        json_path = ".spec.scaleTargetRef.name",
        description = "Name of the target."
    ),
    printcolumn(
        name = "Targets",
        type_ = "string",
        json_path = ".status.targets",
        description = "The current value and the target value of each metric. (avg) means per replica or per pod. A metric that could not be read shows its state, such as <Missing>."
    ),
    printcolumn(
        name = "Min",
        type_ = "integer",
        json_path = ".spec.minReplicas",
        description = "Minimum number of replicas."
    ),
    printcolumn(
        name = "Max",
        type_ = "integer",
        json_path = ".spec.maxReplicas",
        description = "Maximum number of replicas."
    ),
    printcolumn(
        name = "Replicas",
        type_ = "integer",
        json_path = ".status.currentReplicas",
        description = "The replica count in the spec of the target when the operator last read it."
    ),
    printcolumn(
        name = "Desired",
        type_ = "integer",
        json_path = ".status.desiredReplicas",
        description = "The replica count that the operator decided on."
    ),
    printcolumn(
        name = "Mode",
        type_ = "string",
        json_path = ".spec.mode",
        description = "Active, DryRun or Paused."
    ),
    printcolumn(
        name = "Ready",
        type_ = "string",
        json_path = ".status.conditions[?(@.type=='Ready')].status",
        description = "Whether the autoscaler is working."
    ),
    printcolumn(
        name = "Age",
        type_ = "date",
        json_path = ".metadata.creationTimestamp",
        description = "Time since the autoscaler was created."
    ),
    printcolumn(
        name = "Reason",
        type_ = "string",
        priority = 1,
        json_path = ".status.conditions[?(@.type=='Ready')].reason",
        description = "Reason of the Ready condition."
    ),
    printcolumn(
        name = "Limit",
        type_ = "string",
        priority = 1,
        json_path = ".status.conditions[?(@.type=='ScalingLimited')].reason",
        description = "Reason of the ScalingLimited condition: why the replica count differs from what the metrics recommend."
    ),
    printcolumn(
        name = "Summary",
        type_ = "string",
        priority = 1,
        json_path = ".status.summary",
        description = "The latest decision, and its reasons."
    )
)]
#[serde(rename_all = "camelCase")]
#[x_kube(
    validation = Rule::new("self.minReplicas <= self.maxReplicas")
        .message(Message::Expression("'minReplicas (%d) must not be larger than maxReplicas (%d)'.format([self.minReplicas, self.maxReplicas])".into()))
        .field_path(".minReplicas"),
    validation = Rule::new("!has(self.fallback) || self.fallback.minReplicas <= self.maxReplicas")
        .message(Message::Expression("'fallback.minReplicas (%d) must not be larger than maxReplicas (%d)'.format([self.fallback.minReplicas, self.maxReplicas])".into()))
        .field_path(".fallback.minReplicas"),
    validation = Rule::new("!has(self.membership) || (self.scaleTargetRef.kind == 'StatefulSet' && self.scaleTargetRef.apiVersion.startsWith('apps/'))")
        .message("membership is only for a StatefulSet: its pods have an order, and the highest one is the member that leaves")
        .field_path(".membership"),
)]
pub struct MetricAutoscalerSpec {
    /// The workload to scale, in the same namespace. It can be any object with a scale subresource, such as a
    /// Deployment, a StatefulSet or a custom resource. Only the version in apiVersion can be changed. For another
    /// group, kind or name, create a new MetricAutoscaler.
    ///
    /// Example: `{apiVersion: apps/v1, kind: StatefulSet, name: vernemq}`
    #[x_kube(validation = Rule::new("self.kind == oldSelf.kind && self.name == oldSelf.name && self.apiVersion.substring(0, self.apiVersion.indexOf('/') + 1) == oldSelf.apiVersion.substring(0, oldSelf.apiVersion.indexOf('/') + 1)")
        .message("scaleTargetRef is immutable, except for the version in apiVersion: create a new MetricAutoscaler instead"))]
    pub scale_target_ref: ScaleTargetRef,

    /// The minimum number of replicas: at least 1, default 1. If a user scales the target to 0, the autoscaler pauses
    /// and leaves the target at 0.
    #[serde(default = "one")]
    #[schemars(range(min = 1, max = i32::MAX))]
    pub min_replicas: i32,

    /// The maximum number of replicas. Must be at least minReplicas.
    #[schemars(range(min = 1, max = i32::MAX))]
    pub max_replicas: i32,

    /// Seconds between evaluations: 1 to 3600, default 15. The operator raises a shorter interval to its own minimum
    /// (--min-interval, 5 seconds by default), and reports that in the status. An interval shorter than the scrape
    /// interval of the metrics has no advantage.
    #[serde(default = "fifteen")]
    #[schemars(range(min = 1, max = MAX_INTERVAL_SECONDS))]
    pub interval_seconds: i32,

    /// What the operator does with its decisions. Default Active.
    ///
    /// Active: the operator scales the target.
    ///
    /// DryRun: the operator computes the desired replicas from the target's actual replicas, and reports them in the
    /// status. It never writes to the target. Use this mode to compare with another autoscaler that is active.
    ///
    /// Paused: the operator reads no metrics and makes no decisions. The target keeps its replicas.
    #[serde(default)]
    pub mode: Mode,

    /// The metrics to scale on: 1 to 8. Each metric recommends a number of replicas, and the largest recommendation
    /// wins. While a metric cannot be read, the target can scale up but not down. The metric's fields whenMissing and
    /// whenNaN can change this.
    ///
    /// Example, 100 messages per second for each replica: `{name: publish-rate, prometheus: {query:
    /// 'sum(rate(vernemq_mqtt_publish_received[4m]))'}, target: {averageValue: 100}}`
    #[schemars(length(min = 1, max = MAX_METRICS))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["name".into()]))]
    pub metrics: Vec<Metric>,

    /// Limits on how fast the replica count may change. The fields, bounds and defaults are those of a
    /// HorizontalPodAutoscaler (autoscaling/v2), so you can copy this section from one. Unlike there, a fraction must
    /// be written in quotes, such as "0.05".
    ///
    /// Default for scaling up: at most 4 pods or 100 percent in 15 seconds, whichever is more. Default for scaling
    /// down: only after the metrics have recommended fewer replicas for 300 seconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub behavior: Option<Behavior>,

    /// How long to wait after each change of the replica count. Default: no cooldown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cooldown: Option<Cooldown>,

    /// A minimum number of replicas that applies when no metric has been readable for some time. Default: none, so the
    /// target keeps its current replicas.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fallback: Option<Fallback>,

    /// Scales a StatefulSet whose pods are members of a cluster, such as brokers, by one member at a time. A member
    /// leaves the cluster before its pod is removed. A new member joins the cluster before the next pod is added.
    /// Default: none, so the replica count is changed in one step.
    ///
    /// Editing this field aborts a leave or join that is in progress, if that is still possible.
    ///
    /// Example: `{profileName: vernemq}`
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub membership: Option<Membership>,
}

/// Settings for scaling a clustered application by one member at a time.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct Membership {
    /// Name of the MembershipProfile, which describes how members of this kind of cluster leave and join. The profiles
    /// vernemq, etcd, rabbitmq, elasticsearch and opensearch are built in. A MembershipProfile object with the same
    /// name replaces a built-in profile.
    #[schemars(length(min = 1, max = MAX_OBJECT_NAME))]
    #[x_kube(validation = Rule::new("self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')")
        .message("profileName must be the name of a MembershipProfile: lower case letters, digits, '-' and '.', with a letter or digit first and last"))]
    pub profile_name: String,
}

/// A reference to the workload to scale.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
#[x_kube(
    validation = Rule::new("self.apiVersion.contains('/') || self.kind == 'ReplicationController'")
        .message("apiVersion must name the API group as well, such as apps/v1 for a Deployment or a StatefulSet")
        .field_path(".apiVersion"),
    validation = Rule::new("!self.apiVersion.startsWith('metricautoscaler.dev/')")
        .message("a MetricAutoscaler cannot scale an object of metricautoscaler.dev: name the workload itself")
        .field_path(".apiVersion"),
)]
pub struct ScaleTargetRef {
    /// API group and version of the target, such as apps/v1. If the API server does not serve this version, the
    /// operator uses another version of the group.
    #[schemars(length(max = MAX_API_VERSION))]
    #[x_kube(validation = Rule::new("self.matches('^([a-z0-9]([-a-z0-9.]*[a-z0-9])?/)?[a-z]([-a-z0-9]*[a-z0-9])?$')")
        .message("apiVersion must be an API group and a version, such as apps/v1"))]
    pub api_version: String,

    /// Kind of the target, such as Deployment or StatefulSet. It must have a scale subresource.
    #[schemars(length(max = MAX_KIND))]
    #[x_kube(validation = Rule::new("self.matches('^[A-Za-z]([-A-Za-z0-9]*[A-Za-z0-9])?$')")
        .message("kind must be the name of a kind, such as Deployment or StatefulSet"))]
    pub kind: String,

    /// Name of the target, in the namespace of the MetricAutoscaler.
    #[schemars(length(max = MAX_OBJECT_NAME))]
    #[x_kube(validation = Rule::new("self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')")
        .message("name must be the name of an object: lower case letters, digits, '-' and '.', with a letter or digit first and last"))]
    pub name: String,
}

impl ScaleTargetRef {
    /// Returns the API group (empty for the core group) and the version.
    pub fn group_version(&self) -> (&str, &str) {
        split_api_version(&self.api_version)
    }
}

/// Splits an `apiVersion` into the API group (empty for the core group) and the version.
pub fn split_api_version(api_version: &str) -> (&str, &str) {
    api_version.split_once('/').unwrap_or(("", api_version))
}

/// What the operator does with its decisions.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Copy, Debug, PartialEq, Eq, Default)]
pub enum Mode {
    /// The operator scales the target.
    #[default]
    Active,
    /// The operator reports the desired replicas, but never writes to the target.
    DryRun,
    /// The operator reads no metrics and makes no decisions.
    Paused,
}

/// How long to wait after each change of the replica count. The limits in spec.behavior apply as well.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq, Default)]
#[serde(rename_all = "camelCase")]
pub struct Cooldown {
    /// After a scale-up, the target does not scale up again for this many seconds: 0 to 86400, default 0. Manual
    /// scaling also starts the cooldown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = MAX_DAY_SECONDS))]
    pub scale_up_seconds: Option<i32>,

    /// After any change of the replica count, the target does not scale down for this many seconds: 0 to 86400, default
    /// 0. Manual scaling also starts the cooldown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = MAX_DAY_SECONDS))]
    pub scale_down_seconds: Option<i32>,

    /// Seconds without work before the target is scaled to zero: 0 to 86400. Applies only with minReplicas 0. Default:
    /// 300, or the scale-down stabilization window if that is longer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = MAX_DAY_SECONDS))]
    pub scale_to_zero_seconds: Option<i32>,
}

/// A minimum number of replicas that applies while no metric can be read. It can only scale the target up.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct Fallback {
    /// Seconds without any readable metric after which the fallback applies: 1 to 86400.
    #[schemars(range(min = 1, max = MAX_DAY_SECONDS))]
    pub after_seconds: i32,

    /// The minimum number of replicas while the fallback applies: 1 to maxReplicas. A target with more replicas keeps
    /// them.
    #[schemars(range(min = 1, max = i32::MAX))]
    pub min_replicas: i32,
}

pub(crate) const fn one() -> i32 {
    1
}

pub(crate) const fn fifteen() -> i32 {
    15
}
