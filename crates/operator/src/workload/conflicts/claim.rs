//! What an HPA or a KEDA `ScaledObject` does with its target. Pure.

use autoscaler_core::{Bounds, Replicas};
use kube::core::DynamicObject;
use serde_json::Value;

use super::TargetKey;

/// What one of them claims.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Claim {
    /// What it points at.
    pub target: TargetKey,
    /// It may scale in neither direction, and only corrects a count outside these.
    pub keeps_within: Option<Bounds>,
    /// It takes the last replica while there is no work.
    pub sleeps: bool,
}

impl Claim {
    /// Of an HPA.
    pub(super) fn of_hpa(hpa: &DynamicObject) -> Option<Self> {
        let is_disabled = |direction: &str| {
            let policy = hpa.data.pointer(&format!("/spec/behavior/{direction}/selectPolicy"));
            policy.and_then(Value::as_str) == Some("Disabled")
        };
        let bounds = || {
            let [min, max] = [count(hpa, "minReplicas").unwrap_or(1), count(hpa, "maxReplicas")?];
            let [min, max] = [min, max].map(|count| Replicas::saturating(count.into()));
            Bounds::new(min, max).ok()
        };
        Some(Self {
            target: target(hpa, "", None)?,
            keeps_within: bounds().filter(|_| is_disabled("scaleUp") && is_disabled("scaleDown")),
            sleeps: count(hpa, "minReplicas") == Some(0),
        })
    }

    /// Of a `ScaledObject`. One that is paused where it is writes nothing, and KEDA deletes its HPA; one that is paused at a number of its
    /// own puts that back (`NeedToBePausedByAnnotation` in `apis/keda/v1alpha1/scaledobject_types.go`).
    pub(super) fn of_scaled_object(scaled_object: &DynamicObject) -> Option<Self> {
        let annotations = scaled_object.metadata.annotations.as_ref();
        let annotation = |name: &str| annotations?.get(&format!("autoscaling.keda.sh/{name}"));
        let lowest = count(scaled_object, "idleReplicaCount").or(count(scaled_object, "minReplicaCount"));
        // Every other text pauses too.
        let is_paused = annotation("paused").is_some_and(|paused| !is_false(paused));
        if is_paused && annotation("paused-replicas").is_none() {
            return None;
        }
        Some(Self {
            target: target(scaled_object, "apps/v1", Some("Deployment"))?,
            keeps_within: None,
            sleeps: lowest.unwrap_or(0) == 0,
        })
    }
}

/// A number of replicas in the spec.
fn count(object: &DynamicObject, field: &str) -> Option<i64> {
    object.data["spec"][field].as_i64()
}

/// What `strconv.ParseBool` of Go takes for false.
fn is_false(text: &str) -> bool {
    ["0", "f", "F", "false", "FALSE", "False"].contains(&text)
}

/// `spec.scaleTargetRef`, with what is meant where it is silent.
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
    fn r22_the_target_of_a_scaled_object_is_known_in_every_spelling(#[case] reference: Value, #[case] kind: &str) {
        let claim = Claim::of_scaled_object(&object(&json!({}), &json!({"scaleTargetRef": reference})));
        assert_eq!(
            claim.map(|claim| claim.target),
            Some(TargetKey::new("apps/v1", kind, "web"))
        );
    }

    #[rstest]
    #[case::not_paused(json!({}), true)]
    #[case::where_it_is(json!({"autoscaling.keda.sh/paused": "true"}), false)]
    #[case::in_other_words(json!({"autoscaling.keda.sh/paused": "yes"}), false)]
    #[case::not_any_more(json!({"autoscaling.keda.sh/paused": "false"}), true)]
    #[case::at_a_number(json!({"autoscaling.keda.sh/paused": "true", "autoscaling.keda.sh/paused-replicas": "2"}), true)]
    #[case::in_one_direction(json!({"autoscaling.keda.sh/paused-scale-in": "true"}), true)]
    fn r22_a_scaled_object_that_is_paused_where_it_is_writes_nothing(#[case] annotations: Value, #[case] writes: bool) {
        let scaled_object = object(&annotations, &json!({"scaleTargetRef": {"name": "web"}}));
        assert_eq!(Claim::of_scaled_object(&scaled_object).is_some(), writes);
    }

    #[rstest]
    #[case::neither(json!({"scaleUp": {"selectPolicy": "Disabled"}, "scaleDown": {"selectPolicy": "Disabled"}}), Some((1, 5)))]
    #[case::one(json!({"scaleDown": {"selectPolicy": "Disabled"}}), None)]
    #[case::both(json!({}), None)]
    fn r22_an_hpa_that_may_scale_in_neither_direction_only_keeps_its_bounds(
        #[case] behavior: Value,
        #[case] expected: Option<(u32, u32)>,
    ) {
        let reference = json!({"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"});
        let spec = json!({"scaleTargetRef": reference, "maxReplicas": 5, "behavior": behavior});
        let claim = Claim::of_hpa(&object(&json!({}), &spec)).unwrap();
        let expected = expected.map(|(min, max)| Bounds::new(Replicas::new(min), Replicas::new(max)).unwrap());
        assert_eq!(claim.keeps_within, expected);
    }

    #[rstest]
    #[case::by_default(json!({}), [false, true])]
    #[case::from_zero(json!({"minReplicas": 0, "minReplicaCount": 0}), [true, true])]
    #[case::from_two(json!({"minReplicas": 2, "minReplicaCount": 2}), [false, false])]
    #[case::idle(json!({"minReplicaCount": 2, "idleReplicaCount": 0}), [false, true])]
    fn r25_only_some_rivals_write_a_zero(#[case] mut spec: Value, #[case] expected: [bool; 2]) {
        spec["scaleTargetRef"] = json!({"kind": "Deployment", "name": "web"});
        let rival = object(&json!({}), &spec);
        let claims = [Claim::of_hpa(&rival), Claim::of_scaled_object(&rival)];
        assert_eq!(claims.map(|claim| claim.unwrap().sleeps), expected);
    }
}
