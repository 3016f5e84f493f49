//! Manages the autoscaler's finalizer, which is set only while a member leaves or is forgotten.
//!
//! The finalizer lets the operator undo or finish the operation before the autoscaler is deleted (M13). It needs the
//! RBAC permission to patch `metricautoscalers`.

use autoscaler_api::annotations::FINALIZER;
use kube::ResourceExt;
use kube::api::Patch;
use serde_json::json;

use super::live_target::ApiError;
use super::member_check::reader;
use crate::api_server::snapshot::Snapshot;
use crate::api_server::{as_field_manager, resources};
use crate::context::Context;
use crate::membership::state::parts::MembershipParts;

/// Adds or removes the finalizer. Returns `false` if the autoscaler was recreated or has just been changed, or
/// another writer has changed its status.
pub(super) async fn set(context: &Context, parts: &mut MembershipParts<'_>, wanted: bool) -> Result<bool, ApiError> {
    let (namespace, name) = (parts.snapshot.namespace.clone(), parts.snapshot.name.clone());
    let api = resources::autoscalers(&context.client, Some(&namespace));
    let object = context.guard.read("read the autoscaler", api.get(&name)).await?;
    let Some(present) = Snapshot::from_object(&object).filter(|present| present.uid == parts.snapshot.uid) else {
        return Ok(false);
    };
    if !parts.status.is_ours(present.status()) {
        let overwritten = parts.status.overwritten_by(present.status());
        return Ok(parts.note_write(overwritten));
    }
    if present.has_finalizer == wanted {
        parts.status.resource_version.clone_from(&present.resource_version);
    } else {
        let mut finalizers = object.finalizers().to_vec();
        finalizers.retain(|finalizer| finalizer != FINALIZER);
        if wanted {
            finalizers.push(FINALIZER.to_owned());
        }
        let version = &present.resource_version;
        let patch = Patch::Merge(json!({"metadata": {"resourceVersion": version, "finalizers": finalizers}}));
        let parameters = as_field_manager();
        let patched = api.patch(&name, &parameters, &patch);
        match context.guard.write("write the finalizer", patched).await {
            Ok(patched) => parts.status.resource_version = patched.metadata.resource_version.unwrap_or_default(),
            // The object is gone, because it was being deleted and this was its last finalizer.
            Err(error) if error.is_not_found() && !wanted => {}
            Err(error) if error.is_conflict() => return Ok(false),
            Err(error) => {
                return Err(reader(context, &namespace, &name).to_api_error(error, "patch", "patch metricautoscalers"));
            }
        }
    }
    parts.membership.has_finalizer = wanted;
    Ok(true)
}

/// Removes the finalizer. A failure is logged, and the next run of `reconcile_members` retries.
pub(super) async fn release(context: &Context, parts: &mut MembershipParts<'_>) {
    let Err(error) = set(context, parts, false).await else {
        return;
    };
    let Snapshot { namespace, name, .. } = parts.snapshot;
    let error = match error {
        ApiError::Forbidden(_) if parts.snapshot.is_terminating() => parts.snapshot.finalizer_advice(),
        error => error.to_string(),
    };
    tracing::warn!(%namespace, %name, %error, "failed to remove the finalizer from the autoscaler");
}
