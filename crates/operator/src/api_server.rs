//! Talks to the API server. Knows nothing of decisions.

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
pub(crate) mod watcher;

use kube::api::PatchParams;

/// Our name among the managers of a field.
pub(crate) const FIELD_MANAGER: &str = "metric-autoscaler";

/// For a patch under that name.
pub(crate) fn as_field_manager() -> PatchParams {
    PatchParams {
        field_manager: Some(FIELD_MANAGER.to_owned()),
        ..PatchParams::default()
    }
}
