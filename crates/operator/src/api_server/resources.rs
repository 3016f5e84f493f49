//! How kinds are asked for: always by name and version, always as untyped objects, in one namespace or in all.

use autoscaler_api::{GROUP, KIND, VERSION};
use kube::core::{ApiResource, DynamicObject, GroupVersionKind};
use kube::{Api, Client};

/// The API of one kind, in one namespace or all.
pub(crate) fn dynamic(client: &Client, resource: &ApiResource, namespace: Option<&str>) -> Api<DynamicObject> {
    match namespace {
        Some(namespace) => Api::namespaced_with(client.clone(), namespace, resource),
        None => Api::all_with(client.clone(), resource),
    }
}

/// Our own API, to read from: in the version that is stored, which every definition has and which leaves nothing out. Untyped, so
/// that an object that this operator cannot read is still an object (R23).
pub(crate) fn autoscalers(client: &Client, namespace: Option<&str>) -> Api<DynamicObject> {
    in_version(client, VERSION, namespace)
}

/// The same in another version, to write to.
pub(crate) fn in_version(client: &Client, version: &str, namespace: Option<&str>) -> Api<DynamicObject> {
    let resource = ApiResource::from_gvk(&GroupVersionKind::gvk(GROUP, version, KIND));
    dynamic(client, &resource, namespace)
}
