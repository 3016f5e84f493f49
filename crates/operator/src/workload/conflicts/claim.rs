//! Extracts from an HPA or a KEDA `ScaledObject` which target it scales, and how.

use autoscaler_core::{Bounds, Replicas, Seconds};
use kube::core::DynamicObject;
use serde_json::Value;

use super::TargetKey;

/// The target of an HPA or `ScaledObject`, and the ways in which that autoscaler changes its replicas.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Claim {
    pub target: TargetKey,
    /// The replica bounds of an autoscaler that has scaling disabled in both directions. It changes the replica count
    /// only if that is outside these bounds.
    pub keeps_within: Option<Bounds>,
    /// Whether the autoscaler scales an idle target to zero.
    pub scales_to_zero: bool,
}

impl Claim {
    /// Returns which target an HPA scales, and how.
    pub(super) fn from_hpa(hpa: &DynamicObject) -> Option<Self> {
        let is_disabled = |direction: &str| {
            let policy = hpa.data.pointer(&format!("/spec/behavior/{direction}/selectPolicy"));
            policy.and_then(Value::as_str) == Some("Disabled")
        };
        // The HPA controller leaves a target at 0 alone. A minimum above 1 still shows that the user wants replicas.
        let min = count(hpa, "minReplicas").filter(|min| *min > 1).unwrap_or(0);
        let bounds = || bounds(min, count(hpa, "maxReplicas")?);
        Some(Self {
            target: target(hpa, "", None)?,
            keeps_within: bounds().filter(|_| is_disabled("scaleUp") && is_disabled("scaleDown")),
            scales_to_zero: count(hpa, "minReplicas") == Some(0),
        })
    }

    /// Returns which target a `ScaledObject` scales, and how. Returns `None` if it is paused at its current replica
    /// count, because KEDA then deletes its HPA. A `ScaledObject` with the `paused-replicas` annotation still controls
    /// its target, because KEDA enforces that count (`NeedToBePausedByAnnotation` in
    /// `apis/keda/v1alpha1/scaledobject_types.go`).
    pub(super) fn from_scaled_object(scaled_object: &DynamicObject) -> Option<Self> {
        let annotations = scaled_object.metadata.annotations.as_ref();
        let annotation = |name: &str| annotations?.get(&format!("autoscaling.keda.sh/{name}"));
        let lowest = count(scaled_object, "idleReplicaCount").or(count(scaled_object, "minReplicaCount"));
        // KEDA treats any value that is not false as paused.
        let is_set = |name: &str| annotation(name).is_some_and(|value| !is_false(value));
        let is_pinned = annotation("paused-replicas").is_some();
        if is_set("paused") && !is_pinned {
            return None;
        }
        let only_serves_metrics = is_set("paused-scale-in") && is_set("paused-scale-out") && !is_pinned;
        let min = count(scaled_object, "minReplicaCount").unwrap_or(0);
        let max = count(scaled_object, "maxReplicaCount").unwrap_or(100);
        Some(Self {
            target: target(scaled_object, "apps/v1", Some("Deployment"))?,
            keeps_within: bounds(min, max).filter(|_| only_serves_metrics),
            scales_to_zero: lowest.unwrap_or(0) == 0,
        })
    }
}

/// Returns the bounds from `min` to `max`, unless they are crossed.
fn bounds(min: i64, max: i64) -> Option<Bounds> {
    let [min, max] = [min, max].map(|count| Replicas::saturating(count.into()));
    if min == Replicas::ZERO {
        return Bounds::from_zero(max, Seconds::ZERO).ok();
    }
    Bounds::new(min, max).ok()
}

/// Returns a replica count field of the object's spec.
fn count(object: &DynamicObject, field: &str) -> Option<i64> {
    object.data["spec"][field].as_i64()
}

/// Returns whether Go's `strconv.ParseBool` parses the text as false.
fn is_false(text: &str) -> bool {
    ["0", "f", "F", "false", "FALSE", "False"].contains(&text)
}

/// Returns the target from `spec.scaleTargetRef`. `api_version` and `kind` are the defaults for omitted fields.
fn target(object: &DynamicObject, api_version: &str, kind: Option<&str>) -> Option<TargetKey> {
    let reference = object.data.pointer("/spec/scaleTargetRef")?;
    let text = |field: &str| {
        reference
            .get(field)
            .and_then(Value::as_str)
            .filter(|text| !text.is_empty())
    };
    let api_version = text("apiVersion").unwrap_or(api_version);
    Some(TargetKey::new(api_version, text("kind").or(kind)?, text("name")?))
}

#[cfg(test)]
mod tests {
    use kube::core::{ApiResource, GroupVersionKind};
    use rstest::rstest;
    use serde_json::json;

    use super::*;

    fn object(annotations: &Value, spec: &Value) -> DynamicObject {
        let resource = ApiResource::from_gvk(&GroupVersionKind::gvk("x", "v1", "X"));
        let mut object = DynamicObject::new("x", &resource).data(json!({"spec": spec}));
        object.metadata.annotations = serde_json::from_value(annotations.clone()).unwrap();
        object
    }

    #[rstest]
    #[case::in_another_version(json!({"apiVersion": "apps/v1beta2", "kind": "Deployment", "name": "web"}), "Deployment")]
    #[case::without_a_kind(json!({"name": "web"}), "Deployment")]
    #[case::without_a_version(json!({"kind": "StatefulSet", "name": "web"}), "StatefulSet")]
    fn r22_target_of_a_scaled_object_defaults_to_a_deployment_and_ignores_the_api_version(
        #[case] reference: Value,
        #[case] kind: &str,
    ) {
        let claim = Claim::from_scaled_object(&object(&json!({}), &json!({"scaleTargetRef": reference})));
        assert_eq!(
            claim.map(|claim| claim.target),
            Some(TargetKey::new("apps/v1", kind, "web"))
        );
    }

    #[rstest]
    #[case::not_paused(json!({}), true)]
    #[case::paused(json!({"autoscaling.keda.sh/paused": "true"}), false)]
    #[case::non_boolean_value(json!({"autoscaling.keda.sh/paused": "yes"}), false)]
    #[case::paused_is_false(json!({"autoscaling.keda.sh/paused": "false"}), true)]
    #[case::paused_replicas(json!({"autoscaling.keda.sh/paused": "true", "autoscaling.keda.sh/paused-replicas": "2"}), true)]
    #[case::in_one_direction(json!({"autoscaling.keda.sh/paused-scale-in": "true"}), true)]
    fn r22_scaled_object_that_is_paused_at_its_current_replicas_is_not_a_conflict(
        #[case] annotations: Value,
        #[case] writes: bool,
    ) {
        let scaled_object = object(&annotations, &json!({"scaleTargetRef": {"name": "web"}}));
        assert_eq!(Claim::from_scaled_object(&scaled_object).is_some(), writes);
    }

    #[rstest]
    #[case::neither(json!({"scaleUp": {"selectPolicy": "Disabled"}, "scaleDown": {"selectPolicy": "Disabled"}}), Some((0, 5)))]
    #[case::one(json!({"scaleDown": {"selectPolicy": "Disabled"}}), None)]
    #[case::both(json!({}), None)]
    fn r22_hpa_with_both_directions_disabled_only_enforces_its_bounds(
        #[case] behavior: Value,
        #[case] expected: Option<(u32, u32)>,
    ) {
        let reference = json!({"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"});
        let spec = json!({"scaleTargetRef": reference, "maxReplicas": 5, "behavior": behavior});
        let claim = Claim::from_hpa(&object(&json!({}), &spec)).unwrap();
        assert_eq!(
            claim.keeps_within.map(|it| (it.lowest().get(), it.max().get())),
            expected
        );
    }

    #[rstest]
    #[case::both(&["paused-scale-in", "paused-scale-out"], json!({}), Some((0, 100)))]
    #[case::with_a_minimum(&["paused-scale-in", "paused-scale-out"], json!({"minReplicaCount": 1}), Some((1, 100)))]
    #[case::one(&["paused-scale-in"], json!({}), None)]
    #[case::pinned(&["paused-scale-in", "paused-scale-out", "paused-replicas"], json!({}), None)]
    fn r22_scaled_object_with_both_directions_paused_only_enforces_its_bounds(
        #[case] names: &[&str],
        #[case] mut spec: Value,
        #[case] expected: Option<(u32, u32)>,
    ) {
        let annotations = names.iter().map(|name| (format!("autoscaling.keda.sh/{name}"), "1"));
        spec["scaleTargetRef"] = json!({"name": "web"});
        let claim = Claim::from_scaled_object(&object(&annotations.collect(), &spec)).unwrap();
        assert_eq!(
            claim.keeps_within.map(|it| (it.lowest().get(), it.max().get())),
            expected
        );
    }

    #[rstest]
    #[case::by_default(json!({}), [false, true])]
    #[case::from_zero(json!({"minReplicas": 0, "minReplicaCount": 0}), [true, true])]
    #[case::from_two(json!({"minReplicas": 2, "minReplicaCount": 2}), [false, false])]
    #[case::idle(json!({"minReplicaCount": 2, "idleReplicaCount": 0}), [false, true])]
    fn r25_hpa_or_scaled_object_can_scale_to_zero_only_if_its_minimum_is_zero(
        #[case] mut spec: Value,
        #[case] expected: [bool; 2],
    ) {
        spec["scaleTargetRef"] = json!({"kind": "Deployment", "name": "web"});
        let autoscaler = object(&json!({}), &spec);
        let claims = [Claim::from_hpa(&autoscaler), Claim::from_scaled_object(&autoscaler)];
        assert_eq!(claims.map(|claim| claim.unwrap().scales_to_zero), expected);
    }
}
