//! The target and the smaller settings of an autoscaler.

#![expect(clippy::struct_field_names, reason = "the field names are part of the API")]

use kube::KubeSchema;
use serde::{Deserialize, Serialize};

use crate::limits::{MAX_API_VERSION, MAX_DAY_SECONDS, MAX_KIND, MAX_OBJECT_NAME};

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

/// How long to wait after each change of the replica count. The limits in spec.behavior apply as well.
#[serde_with::apply(Option => #[serde(default, skip_serializing_if = "Option::is_none")])]
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq, Default)]
#[serde(rename_all = "camelCase")]
pub struct Cooldown {
    /// After a scale-up, the target does not scale up again for this many seconds: 0 to 86400, default 0. Manual
    /// scaling also starts the cooldown.
    #[schemars(range(min = 0, max = MAX_DAY_SECONDS))]
    pub scale_up_seconds: Option<i32>,

    /// After any change of the replica count, the target does not scale down for this many seconds: 0 to 86400, default
    /// 0. Manual scaling also starts the cooldown.
    #[schemars(range(min = 0, max = MAX_DAY_SECONDS))]
    pub scale_down_seconds: Option<i32>,

    /// Seconds without work before the target is scaled to zero: 0 to 86400. Applies only with minReplicas 0. Default:
    /// 300, or the scale-down stabilization window if that is longer.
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
