//! Detects other writers of a target's replicas from its owner references and `managedFields` (R22).

use autoscaler_core::Replicas;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{ManagedFieldsEntry, ObjectMeta};
use kube::core::DynamicObject;
use serde_json::Value;

use crate::api_server::FIELD_MANAGER;

/// The suffix of the annotation `serving.kserve.io/autoscalerClass`, which `KServe` copies to its Deployments. Only the
/// suffix is matched, because projects derived from `KServe` use their own prefix.
const AUTOSCALER_CLASS: &str = "/autoscalerClass";

/// The remedy for a tool that applies `spec.replicas`. The steps that keep the pods depend on how the tool applies it.
pub(crate) const OWNERSHIP_REMEDY: &str =
    "do not just remove the field from the manifest, which can leave one replica, but follow docs/guide/gitops.md";

/// A controller that owns a target and sets its replicas.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Owner {
    pub kind: String,
    pub name: String,
}

impl Owner {
    /// Returns the target's controller, unless an annotation or `managedFields` show that the controller leaves the
    /// replicas to an external autoscaler.
    pub(super) fn from_metadata(metadata: &ObjectMeta) -> Option<Self> {
        let mut annotations = metadata.annotations.iter().flatten();
        let is_external = annotations.any(|(name, class)| name.ends_with(AUTOSCALER_CLASS) && class == "external");
        if is_external || is_left_to_others(metadata.managed_fields.as_deref().unwrap_or_default()) {
            return None;
        }
        let mut owners = metadata.owner_references.iter().flatten();
        let owner = owners.find(|owner| owner.controller == Some(true))?;
        Some(Self {
            kind: owner.kind.clone(),
            name: owner.name.clone(),
        })
    }
}

/// Removes the owners of `spec.replicas` from a custom resource whose scale subresource has another path, such as
/// `spec.shards`. Only the CRD names that path, and the operator may not read CRDs. But the path shows if the scale has
/// another count than the field, or if a write to the scale has changed another field.
pub(super) fn ignore_unrelated_replicas(object: &mut DynamicObject, scale: Replicas) {
    let Some(managers) = &mut object.metadata.managed_fields else {
        return;
    };
    let has_same_count = object.data["spec"]["replicas"].as_u64().unwrap_or(0) == u64::from(scale.get());
    let scales_other_field = managers.iter().any(|entry| is_scale(entry) && !owns_replicas(entry));
    if has_same_count && !scales_other_field {
        return;
    }
    for fields in managers.iter_mut().filter_map(|entry| entry.fields_v1.as_mut()) {
        if let Some(Value::Object(spec)) = fields.0.get_mut("f:spec") {
            spec.remove("f:replicas");
        }
    }
}

/// Returns whether `managedFields` show that the target's controller does not manage `spec.replicas`. There are two
/// such cases:
///
/// - All managers of the field set it through the scale subresource, as users and autoscalers do. A controller that
///   resets the replicas by writing the whole object would have become a manager of the field.
/// - The workload is applied without `spec.replicas`. The field then has no manager, and scaling does not add one.
fn is_left_to_others(managers: &[ManagedFieldsEntry]) -> bool {
    let mut owners = managers.iter().filter(|entry| owns_replicas(entry)).peekable();
    let applies_pods =
        |entry: &ManagedFieldsEntry| entry.operation.as_deref() == Some("Apply") && writes_workload(entry);
    let is_known = owners.peek().is_some() || managers.iter().any(applies_pods);
    is_known && owners.all(is_scale)
}

/// Returns the field manager that sets `spec.replicas` with server-side apply, if it is the field's only owner. Shared
/// ownership is not a conflict: a tool that ignores the field, like Flux with `spec.ignore`, applies the current value
/// and so becomes a co-owner.
pub(super) fn applied_by(managers: &[ManagedFieldsEntry]) -> Option<String> {
    let mut owners = managers.iter().filter(|entry| owns_replicas(entry));
    let only = owners.next().filter(|_| owners.next().is_none())?;
    let applies = only.operation.as_deref() == Some("Apply");
    only.manager
        .clone()
        .filter(|manager| applies && manager != FIELD_MANAGER)
}

/// Returns the last manager other than the operator that set `spec.replicas`.
pub(super) fn last_set_by(managers: &[ManagedFieldsEntry]) -> Option<&ManagedFieldsEntry> {
    managers
        .iter()
        .filter(|entry| owns_replicas(entry))
        .filter(|entry| entry.manager.as_deref() != Some(FIELD_MANAGER))
        .max_by_key(|entry| entry.time.as_ref().map(|time| time.0))
}

/// Returns whether the value of `spec.replicas` was written to the scale subresource.
pub(super) fn is_set_through_scale(managers: &[ManagedFieldsEntry]) -> bool {
    managers.iter().any(|entry| is_scale(entry) && owns_replicas(entry))
}

/// Returns whether a manager wrote the pod template too. A user or an autoscaler that only scales does not.
pub(super) fn writes_workload(entry: &ManagedFieldsEntry) -> bool {
    owns(entry, "/f:spec/f:template")
}

fn is_scale(entry: &ManagedFieldsEntry) -> bool {
    entry.subresource.as_deref() == Some("scale")
}

fn owns_replicas(entry: &ManagedFieldsEntry) -> bool {
    owns(entry, "/f:spec/f:replicas")
}

fn owns(entry: &ManagedFieldsEntry, field: &str) -> bool {
    entry
        .fields_v1
        .as_ref()
        .is_some_and(|fields| fields.0.pointer(field).is_some())
}

#[cfg(test)]
mod tests {
    use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
    use rstest::rstest;
    use serde_json::json;

    use super::*;

    fn manager(name: &str, operation: &str, field: &str, minute: u32) -> Value {
        json!({
            "manager": name, "operation": operation, "apiVersion": "apps/v1", "fieldsType": "FieldsV1",
            "fieldsV1": {"f:spec": {field: {}}}, "time": format!("2026-11-22T12:{minute:02}:00Z"),
        })
    }

    fn managers(managers: &[Value]) -> Vec<ManagedFieldsEntry> {
        serde_json::from_value(json!(managers)).unwrap()
    }

    #[rstest]
    #[case::sole_owner(&[manager("argocd", "Apply", "f:replicas", 0)], Some("argocd"))]
    #[case::shared_ownership(
        &[manager("kustomize-controller", "Apply", "f:replicas", 1), manager(FIELD_MANAGER, "Update", "f:replicas", 0)],
        None
    )]
    #[case::other_fields(&[manager("argocd", "Apply", "f:template", 0)], None)]
    #[case::no_apply(&[manager("kubectl-edit", "Update", "f:replicas", 0)], None)]
    #[case::the_operator(&[manager(FIELD_MANAGER, "Apply", "f:replicas", 0)], None)]
    fn r22_server_side_apply_of_replicas_conflicts_only_if_no_other_manager_owns_the_field(
        #[case] found: &[Value],
        #[case] expected: Option<&str>,
    ) {
        assert_eq!(applied_by(&managers(found)).as_deref(), expected);
    }

    #[test]
    fn r22_operator_is_never_reported_as_the_last_writer_of_replicas() {
        let found = [
            manager("kubectl-create", "Update", "f:replicas", 0),
            manager("kubectl", "Update", "f:replicas", 5),
            manager(FIELD_MANAGER, "Update", "f:replicas", 6),
        ];
        assert_eq!(
            last_set_by(&managers(&found)).unwrap().manager.as_deref(),
            Some("kubectl")
        );
    }

    #[rstest]
    #[case::a_controller(true, json!({}), true)]
    #[case::owner_but_not_controller(false, json!({}), false)]
    #[case::kserve_with_its_own_autoscaler(true, json!({"serving.kserve.io/autoscalerClass": "hpa"}), true)]
    #[case::kserve_with_an_external_autoscaler(true, json!({"serving.kserve.io/autoscalerClass": "external"}), false)]
    fn r22_controller_of_the_target_conflicts_unless_an_annotation_allows_external_scaling(
        #[case] controls: bool,
        #[case] annotations: Value,
        #[case] expected: bool,
    ) {
        let owner = json!({
            "apiVersion": "serving.kserve.io/v1beta1", "kind": "InferenceService", "name": "web", "uid": "u-2", "controller": controls,
        });
        let metadata: ObjectMeta =
            serde_json::from_value(json!({"annotations": annotations, "ownerReferences": [owner]})).unwrap();
        let found = Owner {
            kind: "InferenceService".to_owned(),
            name: "web".to_owned(),
        };
        assert_eq!(Owner::from_metadata(&metadata), expected.then_some(found));
    }

    #[test]
    fn r22_controller_that_applies_the_workload_without_replicas_does_not_conflict() {
        let applied = |field| manager("app", "Apply", field, 0);
        assert!(is_left_to_others(&managers(&[applied("f:template")])));
        assert!(!is_left_to_others(&managers(&[
            applied("f:template"),
            applied("f:replicas")
        ])));
        assert!(!is_left_to_others(&managers(&[applied("f:size")])));
    }

    /// The AWX operator, with `web_manage_replicas: false`, is an example of a controller that tolerates external
    /// scaling.
    #[rstest]
    #[case::never_scaled(&[("awx-operator", None)], true)]
    #[case::scaled_by_hand(&[("kubectl", Some("scale"))], false)]
    #[case::reset_by_the_owner(&[("awx-operator", None), ("kubectl", Some("scale"))], true)]
    #[case::unknown(&[], true)]
    fn r22_controller_that_tolerates_external_scaling_does_not_conflict(
        #[case] found: &[(&str, Option<&str>)],
        #[case] expected: bool,
    ) {
        let owner = json!({"apiVersion": "awx.ansible.com/v1beta1", "kind": "AWX", "name": "web", "uid": "u-2", "controller": true});
        let entries = found.iter().map(|(name, subresource)| {
            let mut entry = manager(name, "Update", "f:replicas", 0);
            entry["subresource"] = json!(subresource);
            entry
        });
        let entries: Vec<Value> = entries.collect();
        let metadata: ObjectMeta =
            serde_json::from_value(json!({"managedFields": entries, "ownerReferences": [owner]})).unwrap();
        assert_eq!(Owner::from_metadata(&metadata).is_some(), expected);
    }
}
