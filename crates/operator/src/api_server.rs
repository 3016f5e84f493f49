//! Access to the Kubernetes API server: clients, watches, caches, the request queue and events. No scaling logic is
//! here.

pub(crate) mod budget;
pub(crate) mod cache;
pub(crate) mod client;
pub(crate) mod events;
pub(crate) mod guard;
pub(crate) mod overload;
pub(crate) mod queue;
pub(crate) mod rbac;
pub(crate) mod resources;
#[cfg(test)]
pub(crate) mod scripted;
pub(crate) mod snapshot;
pub(crate) mod stalls;
pub(crate) mod watcher;

use kube::api::PatchParams;

/// The operator's field manager name, as it appears in `managedFields`.
pub(crate) const FIELD_MANAGER: &str = "metric-autoscaler";

/// Returns patch parameters with the operator as the field manager.
pub(crate) fn as_field_manager() -> PatchParams {
    PatchParams {
        field_manager: Some(FIELD_MANAGER.to_owned()),
        ..PatchParams::default()
    }
}
