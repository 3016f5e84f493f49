//! Our finalizer: held only while a member is being made to leave or to be forgotten, so that what was begun is taken back or
//! brought to its end before the autoscaler is gone (M13). It needs the one right to patch our own kind itself.

use autoscaler_api::annotations::FINALIZER;
use kube::ResourceExt;
use kube::api::Patch;
use serde_json::json;

use super::live_target::ApiError;
use crate::api_server::guard::CallError;
use crate::api_server::rbac::MissingBinding;
use crate::api_server::snapshot::Snapshot;
use crate::api_server::{as_field_manager, resources};
use crate::autoscaler::membership_parts::MembershipParts;
use crate::context::Context;

/// Puts it on, or takes it off. Returns whether it is as wanted now: not if somebody else has written the status meanwhile.
pub(super) async fn set(context: &Context, parts: &mut MembershipParts<'_>, wanted: bool) -> Result<bool, ApiError> {
    let (namespace, name) = (parts.snapshot.namespace.clone(), parts.snapshot.name.clone());
    let api = resources::in_version(&context.client, parts.snapshot.version, Some(&namespace));
    let is_namespaced = context.settings.namespace.is_some();
    let refused = |error: CallError| match MissingBinding::of(
        &error,
        ("patch", "patch metricautoscalers"),
        &namespace,
        is_namespaced,
    ) {
        Some(right) => ApiError::Forbidden(right),
        None => ApiError::Call(error),
    };
    let object = context.guard.read("read the autoscaler", api.get(&name)).await?;
    let Some(present) = Snapshot::of(&object).filter(|present| present.uid == parts.snapshot.uid) else {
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
            // It was the last finalizer of an object that is being deleted.
            Err(error) if error.is_not_found() && !wanted => {}
            Err(error) => return Err(refused(error)),
        }
    }
    parts.membership.has_finalizer = wanted;
    Ok(true)
}

/// Takes it off; a failure is tried again at the next turn.
pub(super) async fn release(context: &Context, parts: &mut MembershipParts<'_>) {
    if let Err(error) = set(context, parts, false).await {
        tracing::warn!(name = parts.snapshot.name, %error, "failed to release the autoscaler");
    }
}
