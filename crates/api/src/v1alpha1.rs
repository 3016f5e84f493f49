//! The `v1alpha1` `MetricAutoscaler` resource, with the bounds and validation rules that the API server enforces.
//!
//! The doc comments of the fields become the CRD descriptions that `kubectl explain` shows, so they are written for
//! users. Only top-level scalar fields have defaults in the schema. If a nested field had one, the API server would add
//! it to objects that a GitOps tool applied, and the tool would report drift forever.

#![expect(clippy::duplicated_attributes, reason = "each printcolumn has its own type and path")]

use kube::{CustomResource, KubeSchema};
use serde::{Deserialize, Serialize};

use crate::autoscaler::{fifteen, one};
use crate::limits::{MAX_INTERVAL_SECONDS, MAX_METRICS};
use crate::{Behavior, Cooldown, Fallback, Membership, Metric, MetricAutoscalerStatus, Mode, ScaleTargetRef};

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
    #[x_kube(validation = Rule::new("self != 0")
        .message("maxReplicas must be at least 1: to stop the workload, run kubectl scale --replicas=0 on it, which pauses the autoscaler"))]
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
    /// 'sum(rate(vernemq_mqtt_publish_received{namespace="messaging"}[4m]))'}, target: {averageValue: 100}}`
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
