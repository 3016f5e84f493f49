//! Released items that nothing in the product uses any more: the `v1beta1` spec of release 0.1.0, which cannot gain
//! fields, and the functions for it and for `v1alpha1`. They stay so that other programs still compile.

#![expect(deprecated, reason = "the retired items refer to each other")]

use autoscaler_core::{Policy, Seconds};
use kube::CustomResource;
use kube::core::DynamicObject;
use serde::{Deserialize, Serialize};

use crate::autoscaler::{fifteen, one};
use crate::convert::{check_count, in_range};
use crate::limits::MAX_METRICS;
use crate::parse::{Parsed, parse_as};
use crate::v1beta1::{Metric, Spec, named_metrics, parse_spec};
use crate::{Behavior, Cooldown, Fallback, Membership, MetricAutoscalerStatus, Mode, ScaleTargetRef, SpecError};

/// The `v1beta1` spec as of release 0.1.0. Newer fields are only in [`Spec`].
#[deprecated(since = "0.3.0", note = "it lacks the newer spec fields: use `Spec`")]
#[derive(CustomResource, Serialize, Deserialize, Clone, Debug, PartialEq)]
#[kube(
    group = "metricautoscaler.dev",
    version = "v1beta1",
    kind = "MetricAutoscaler",
    plural = "metricautoscalers",
    singular = "metricautoscaler",
    shortname = "mas",
    namespaced,
    status = "MetricAutoscalerStatus",
    derive = "PartialEq",
    schema = "disabled",
    doc = "An autoscaler with only the spec fields of release 0.1.0.",
    attr = "deprecated(since = \"0.3.0\", note = \"a get and replace deletes the newer spec fields: use `Autoscaler`\")"
)]
#[serde(rename_all = "camelCase")]
pub struct MetricAutoscalerSpec {
    /// The workload to scale.
    pub scale_target_ref: ScaleTargetRef,
    /// The minimum number of replicas. With 0, the target is scaled to zero while there is no work.
    #[serde(default = "one")]
    pub min_replicas: i32,
    /// The maximum number of replicas.
    pub max_replicas: i32,
    /// Seconds from one evaluation to the next.
    #[serde(default = "fifteen")]
    pub interval_seconds: i32,
    /// What the operator does with its decisions.
    #[serde(default)]
    pub mode: Mode,
    /// The metrics to scale on. If empty, the autoscaler aims at 80 percent CPU utilization, like a
    /// `HorizontalPodAutoscaler`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[serde(deserialize_with = "crate::omit::empty_if_null")]
    pub metrics: Vec<Metric>,
    /// Limits on how fast the replica count may change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub behavior: Option<Behavior>,
    /// How long to wait after each change of the replica count.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cooldown: Option<Cooldown>,
    /// A minimum replica count that applies when no metric has been readable for some time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fallback: Option<Fallback>,
    /// Settings for scaling a clustered application by one member at a time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub membership: Option<Membership>,
}

impl MetricAutoscalerSpec {
    /// Returns each metric with its name. A metric without a name gets one derived from its source.
    pub fn named_metrics(&self) -> Vec<(String, Metric)> {
        named_metrics(&self.metrics)
    }
}

impl From<crate::MetricAutoscalerSpec> for MetricAutoscalerSpec {
    fn from(older: crate::MetricAutoscalerSpec) -> Self {
        Self {
            scale_target_ref: older.scale_target_ref,
            min_replicas: older.min_replicas,
            max_replicas: older.max_replicas,
            interval_seconds: older.interval_seconds,
            mode: older.mode,
            metrics: older.metrics.into_iter().map(Metric::from).collect(),
            behavior: older.behavior,
            cooldown: older.cooldown,
            fallback: older.fallback,
            membership: older.membership,
        }
    }
}

impl From<MetricAutoscalerSpec> for Spec {
    fn from(older: MetricAutoscalerSpec) -> Self {
        Self {
            scale_target_ref: older.scale_target_ref,
            min_replicas: older.min_replicas,
            max_replicas: older.max_replicas,
            interval_seconds: older.interval_seconds,
            mode: older.mode,
            metrics: older.metrics,
            behavior: older.behavior,
            cooldown: older.cooldown,
            fallback: older.fallback,
            membership: older.membership,
            time_zone: None,
            schedules: Vec::new(),
            forecast: None,
            busy_pods: None,
            max_replicas_from: None,
            rebalance: None,
            data_checks: None,
            queue: None,
            owner_check: None,
            ready_policy: None,
        }
    }
}

/// Parses one object of either version. [`Spec::parse`] also reads the fields that are newer than release 0.1.0.
#[deprecated(since = "0.3.0", note = "it ignores newer fields: use `Spec::parse`")]
pub fn parse(object: &DynamicObject) -> Parsed<MetricAutoscalerSpec> {
    parse_spec(object)
}

/// Converts a spec to a policy. `look_back` returns the lookback of the named metric's query; the caller supplies it
/// because this crate has no PromQL parser.
#[deprecated(since = "0.3.0", note = "it ignores newer fields: use `Spec::policy`")]
pub fn policy(spec: &MetricAutoscalerSpec, look_back: impl Fn(&str) -> Seconds) -> Result<Policy, SpecError> {
    Spec::from(spec.clone()).policy(look_back)
}

/// Parses one object of `v1alpha1`.
#[deprecated(since = "0.3.0", note = "it ignores newer fields: use `Spec::parse`")]
pub fn v1alpha1_parse(object: &DynamicObject) -> Parsed {
    parse_as(object, &["prometheus"])
}

/// Converts a `v1alpha1` spec to a policy. `look_back` returns the lookback of a metric's query; the caller supplies it
/// because this crate has no PromQL parser.
#[deprecated(since = "0.3.0", note = "it ignores newer fields: use `Spec::policy`")]
pub fn v1alpha1_policy(
    spec: &crate::MetricAutoscalerSpec,
    look_back: impl Fn(&crate::Metric) -> Seconds,
) -> Result<Policy, SpecError> {
    in_range("spec.minReplicas", spec.min_replicas, 1, i32::MAX)?;
    check_count("spec.metrics", spec.metrics.len(), MAX_METRICS, "metrics")?;
    let look_back_of = |name: &str| {
        let metric = spec.metrics.iter().find(|metric| metric.name == name);
        metric.map_or(Seconds::ZERO, &look_back)
    };
    policy(&spec.clone().into(), look_back_of)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::v1beta1;

    #[test]
    fn released_functions_give_the_same_policy_as_the_current_spec() {
        let metric = json!({"name": "load", "prometheus": {"query": "load"}, "target": {"averageValue": 10}});
        let target = json!({"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"});
        let spec = json!({"scaleTargetRef": target, "minReplicas": 2, "maxReplicas": 9, "metrics": [metric]});
        let object = serde_json::from_value(json!({"metadata": {}, "spec": spec})).unwrap();
        let expected = Spec::parse(&object).spec.unwrap().policy(|_| Seconds::ZERO).unwrap();
        let of_alpha = crate::policy(&crate::parse(&object).spec.unwrap(), |_| Seconds::ZERO);
        let of_beta = v1beta1::policy(&v1beta1::parse(&object).spec.unwrap(), |_| Seconds::ZERO);
        assert_eq!([of_alpha.unwrap(), of_beta.unwrap()], [expected.clone(), expected]);

        // Only `v1beta1` allows a minimum of 0, and an empty list of metrics.
        let valid = crate::parse(&object).spec.unwrap();
        let mut at_zero = valid.clone();
        at_zero.min_replicas = 0;
        let mut empty = valid;
        empty.metrics.clear();
        let error = |spec| crate::policy(&spec, |_| Seconds::ZERO).unwrap_err().to_string();
        assert_eq!(error(at_zero), "spec.minReplicas: must be at least 1, not 0");
        assert_eq!(error(empty), "spec.metrics: must have 1 to 8 metrics, not 0");
    }
}
