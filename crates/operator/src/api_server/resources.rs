//! Builds untyped API handles for a resource kind, in one namespace or in all namespaces.

use autoscaler_api::Autoscaler;
use kube::core::{ApiResource, DynamicObject};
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

/// Returns the API for autoscalers. Objects are untyped, so that the watch also delivers an autoscaler that cannot be
/// parsed (R23).
pub(crate) fn autoscalers(client: &Client, namespace: Option<&str>) -> Api<DynamicObject> {
    dynamic(client, &ApiResource::erase::<Autoscaler>(&()), namespace)
}
