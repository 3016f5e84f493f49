//! Who else writes the size of a target, by what its metadata tells (R22). Pure.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{ManagedFieldsEntry, ObjectMeta};

use crate::api_server::FIELD_MANAGER;

/// `serving.kserve.io/autoscalerClass` of `KServe`, which copies it to its Deployments, and the same of others that come from it.
const AUTOSCALER_CLASS: &str = "/autoscalerClass";

/// A controller that owns a target and sets its size.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Owner {
    /// Its kind.
    pub kind: String,
    /// Its name.
    pub name: String,
}

impl Owner {
    /// The owner with `controller: true`, unless the target says that its size is left to others, or shows it.
    pub(super) fn of(metadata: &ObjectMeta) -> Option<Self> {
        let mut annotations = metadata.annotations.iter().flatten();
        let is_told = annotations.any(|(name, class)| name.ends_with(AUTOSCALER_CLASS) && class == "external");
        if is_told || is_left_to_others(metadata.managed_fields.as_deref().unwrap_or_default()) {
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

/// Whether the count was last set through the scale subresource, as people and autoscalers do. Whoever puts a number of its own back
/// with the whole object takes the field away from them. A workload that is applied without a count has no owner of it, and
/// gets none by being scaled.
fn is_left_to_others(managers: &[ManagedFieldsEntry]) -> bool {
    let mut owners = managers.iter().filter(|entry| owns_replicas(entry)).peekable();
    let applies_pods =
        |entry: &ManagedFieldsEntry| entry.operation.as_deref() == Some("Apply") && owns(entry, "/f:spec/f:template");
    let is_known = owners.peek().is_some() || managers.iter().any(applies_pods);
    is_known && owners.all(|entry| entry.subresource.as_deref() == Some("scale"))
}

/// Who applies the count, if it is nobody else's. A tool that leaves the field to others applies the number that it finds, as Flux does
/// with `spec.ignore`: then it belongs to both.
pub(super) fn applied_by(managers: &[ManagedFieldsEntry]) -> Option<String> {
    let mut owners = managers.iter().filter(|entry| owns_replicas(entry));
    let only = owners.next().filter(|_| owners.next().is_none())?;
    let applies = only.operation.as_deref() == Some("Apply");
    only.manager
        .clone()
        .filter(|manager| applies && manager != FIELD_MANAGER)
}

/// Who else set the count last.
pub(super) fn last_set_by(managers: &[ManagedFieldsEntry]) -> Option<String> {
    managers
        .iter()
        .filter(|entry| owns_replicas(entry))
        .filter(|entry| entry.manager.as_deref() != Some(FIELD_MANAGER))
        .max_by_key(|entry| entry.time.as_ref().map(|time| time.0))
        .and_then(|entry| entry.manager.clone())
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
    use serde_json::{Value, json};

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
    #[case::a_tool_that_puts_its_number_back(&[manager("argocd", "Apply", "f:replicas", 0)], Some("argocd"))]
    #[case::a_tool_that_applies_the_number_it_finds(
        &[manager("kustomize-controller", "Apply", "f:replicas", 1), manager(FIELD_MANAGER, "Update", "f:replicas", 0)],
        None
    )]
    #[case::other_fields(&[manager("argocd", "Apply", "f:template", 0)], None)]
    #[case::no_apply(&[manager("kubectl-edit", "Update", "f:replicas", 0)], None)]
    #[case::ourselves(&[manager(FIELD_MANAGER, "Apply", "f:replicas", 0)], None)]
    fn r22_whoever_applies_the_count_is_a_rival_while_it_is_nobody_elses(
        #[case] found: &[Value],
        #[case] expected: Option<&str>,
    ) {
        assert_eq!(applied_by(&managers(found)).as_deref(), expected);
    }

    #[test]
    fn r22_the_last_other_manager_of_the_count_is_known() {
        let found = [
            manager("kubectl-create", "Update", "f:replicas", 0),
            manager("kubectl", "Update", "f:replicas", 5),
            manager(FIELD_MANAGER, "Update", "f:replicas", 6),
        ];
        assert_eq!(last_set_by(&managers(&found)).as_deref(), Some("kubectl"));
    }

    #[rstest]
    #[case::a_controller(true, json!({}), true)]
    #[case::a_mere_owner(false, json!({}), false)]
    #[case::kserve_with_its_own_autoscaler(true, json!({"serving.kserve.io/autoscalerClass": "hpa"}), true)]
    #[case::kserve_without_one(true, json!({"serving.kserve.io/autoscalerClass": "external"}), false)]
    fn r22_a_controller_that_owns_the_target_sets_its_size_unless_it_says_otherwise(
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
        assert_eq!(Owner::of(&metadata), expected.then_some(found));
    }

    #[test]
    fn r22_a_controller_that_applies_the_workload_without_a_count_does_not_set_it() {
        let applied = |field| manager("app", "Apply", field, 0);
        assert!(is_left_to_others(&managers(&[applied("f:template")])));
        assert!(!is_left_to_others(&managers(&[
            applied("f:template"),
            applied("f:replicas")
        ])));
        assert!(!is_left_to_others(&managers(&[applied("f:size")])));
    }

    /// As that of AWX does with `web_manage_replicas: false`.
    #[rstest]
    #[case::never_scaled(&[("awx-operator", None)], true)]
    #[case::scaled_by_hand(&[("kubectl", Some("scale"))], false)]
    #[case::put_back_by_the_owner(&[("awx-operator", None), ("kubectl", Some("scale"))], true)]
    #[case::unknown(&[], true)]
    fn r22_a_controller_that_leaves_the_count_as_others_have_scaled_it_does_not_set_it(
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
        assert_eq!(Owner::of(&metadata).is_some(), expected);
    }
}
