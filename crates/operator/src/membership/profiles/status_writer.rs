//! Writes the result of validation to the status of each `MembershipProfile`, unless the status is already up to date.

use std::time::Duration;

use autoscaler_api::profile::accepted;
use autoscaler_api::{MembershipProfile, MembershipProfileStatus, SpecError};
use jiff::Timestamp;
use kube::api::{Patch, PatchParams};
use kube::core::DynamicObject;
use kube::{Api, Resource};
use serde_json::json;
use tokio::sync::mpsc::UnboundedReceiver;

use crate::api_server::FIELD_MANAGER;
use crate::api_server::guard::{ApiGuard, CallError};

/// The delay before a failed status write is retried.
const RETRY_DELAY: Duration = Duration::from_secs(10);

/// A pending status write for one profile.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct StatusUpdate {
    name: String,
    resource_version: Option<String>,
    status: MembershipProfileStatus,
    /// The error of the last attempt, which is not logged again.
    last_error: String,
}

impl StatusUpdate {
    /// Returns the update for an object with these validation errors, or `None` if its status is up to date.
    pub(super) fn new(object: &DynamicObject, faults: &[SpecError], now: Timestamp) -> Option<Self> {
        let before = object.data.get("status").cloned();
        let before: Option<MembershipProfileStatus> = before.and_then(|status| serde_json::from_value(status).ok());
        let status = accepted(before.as_ref(), object.metadata.generation, faults, now);
        (before.as_ref() != Some(&status)).then(|| Self {
            name: object.metadata.name.clone().unwrap_or_default(),
            resource_version: object.metadata.resource_version.clone(),
            status,
            last_error: String::new(),
        })
    }
}

/// The task that writes status updates, one at a time.
pub(super) struct StatusWriter {
    api: Api<DynamicObject>,
    guard: ApiGuard,
    updates: UnboundedReceiver<StatusUpdate>,
}

impl StatusWriter {
    pub(super) fn new(api: Api<DynamicObject>, guard: ApiGuard, updates: UnboundedReceiver<StatusUpdate>) -> Self {
        Self { api, guard, updates }
    }

    /// Writes updates until the channel closes. Logs and retries a failed write, unless the profile was deleted or
    /// changed. A changed profile needs neither, because it produces a new update.
    pub(super) async fn send(mut self) {
        let mut pending: Vec<StatusUpdate> = Vec::new();
        loop {
            let update = tokio::select! {
                update = self.updates.recv() => update,
                () = tokio::time::sleep(RETRY_DELAY), if !pending.is_empty() => None,
            };
            match update {
                Some(update) => {
                    pending.retain(|older| older.name != update.name);
                    pending.push(update);
                }
                None if pending.is_empty() => return,
                None => {}
            }
            let mut left = Vec::new();
            for mut update in pending {
                let Err(error) = self.write(&update).await else {
                    continue;
                };
                if error.is_conflict() || error.is_not_found() {
                    continue;
                }
                if update.last_error != error.to_string() {
                    update.last_error = error.to_string();
                    tracing::warn!(
                        name = update.name,
                        category = error.category(),
                        %error,
                        "failed to write the status of a MembershipProfile"
                    );
                }
                left.push(update);
            }
            pending = left;
        }
    }

    async fn write(&self, update: &StatusUpdate) -> Result<(), CallError> {
        let body = json!({
            "apiVersion": <MembershipProfile as kube::Resource>::api_version(&()),
            "kind": MembershipProfile::kind(&()),
            "metadata": {"name": update.name, "resourceVersion": update.resource_version},
            "status": update.status,
        });
        let (parameters, patch) = (PatchParams::apply(FIELD_MANAGER).force(), Patch::Apply(&body));
        let written = self.api.patch_status(&update.name, &parameters, &patch);
        self.guard.write("write the status of a profile", written).await?;
        Ok(())
    }
}

#[cfg(test)]
impl StatusUpdate {
    /// Returns the status as JSON.
    pub(super) fn status(&self) -> serde_json::Value {
        json!(self.status)
    }
}
