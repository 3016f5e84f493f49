//! Builds untyped API handles for a resource kind, in one namespace or in all namespaces.

use autoscaler_api::{GROUP, KIND, VERSION};
use kube::core::{ApiResource, DynamicObject, GroupVersionKind};
use kube::{Api, Client};

/// Returns the untyped API of a kind in one namespace, or in all namespaces if `namespace` is `None`.
pub(crate) fn dynamic(client: &Client, resource: &ApiResource, namespace: Option<&str>) -> Api<DynamicObject> {
    match namespace {
        Some(namespace) => Api::namespaced_with(client.clone(), namespace, resource),
        None => Api::all_with(client.clone(), resource),
    }
}

/// Returns whether client-go, and so an HPA or KEDA, resolves `written` to `kind`: exactly, or all in lower case.
pub(crate) fn resolves_to(written: &str, kind: &str) -> bool {
    written == kind || written == kind.to_ascii_lowercase()
}

/// Returns the API for reading autoscalers. It uses the storage version, because every release of the CRD serves that
/// version and it has all fields. Objects are untyped, so that the watch also delivers an autoscaler that cannot be
/// parsed (R23).
pub(crate) fn autoscalers(client: &Client, namespace: Option<&str>) -> Api<DynamicObject> {
    in_version(client, VERSION, namespace)
}

/// Returns the API for autoscalers in the given version. Used for writes.
pub(crate) fn in_version(client: &Client, version: &str, namespace: Option<&str>) -> Api<DynamicObject> {
    let resource = ApiResource::from_gvk(&GroupVersionKind::gvk(GROUP, version, KIND));
    dynamic(client, &resource, namespace)
}
