//! Writes an autoscaler's status with server-side apply. Each write contains the whole status, with the
//! `resourceVersion` that it is based on as a precondition (R21).
//!
//! A delayed status write from an earlier leader can arrive after the next leader has loaded the status. The API server
//! then rejects it because of its `resourceVersion`, or the new leader overwrites it. If a third leader starts before
//! the overwrite, that leader resumes from the delayed status, as it would after any other interruption.

use std::time::Duration;

use autoscaler_api::{GROUP, KIND, Status, VERSION};
use kube::Client;
use kube::api::{Patch, PatchParams};
use serde_json::{Value, json};

use crate::api_server::guard::{ApiGuard, CallError};
use crate::api_server::snapshot::Snapshot;
use crate::api_server::{FIELD_MANAGER, resources};
use crate::autoscaler::outdated_crd::{OutdatedCrd, remove_rejected};
use crate::autoscaler::status::{StatusWrite, StoredStatus, WriteFailure};
use crate::context::Context;

const CRD_IS_OUTDATED: &str =
    "the CRD of MetricAutoscaler is outdated, so some status fields are not stored: apply the CRDs of this version";

/// Stores a status that records an action that the caller is about to take: a request to a member, or a scale-down to
/// zero. The caller must not act unless the write is accepted (M15).
pub(crate) async fn store(
    context: &Context,
    snapshot: &Snapshot,
    stored: &mut StoredStatus,
    next: &Status,
) -> StatusWrite {
    if !stored.may_store(context.clock.boot()) {
        return StatusWrite::NotAccepted;
    }
    send(context, snapshot, stored, next).await
}

/// Stores the status like [`store`], unless the user has changed the autoscaler's spec or annotations. It reads the
/// autoscaler from the API server first, because the watch can lag behind. This ensures that the operator does not
/// override an abort or pause that the API server has already accepted (M9, M14a).
pub(crate) async fn store_unless_edited(
    context: &Context,
    snapshot: &Snapshot,
    stored: &mut StoredStatus,
    next: &Status,
) -> StatusWrite {
    if !stored.may_store(context.clock.boot()) {
        return StatusWrite::NotAccepted;
    }
    match refresh_version(context, snapshot, stored).await {
        Ok(present) if present.has_same_requests(snapshot) => {
            let result = apply(context, snapshot, stored, next).await;
            record_result(context, snapshot, stored, next, result).await
        }
        Ok(_) => StatusWrite::NotAccepted,
        Err(outcome) => outcome,
    }
}

/// Writes a status. After an HTTP 409, reads the autoscaler again and retries once, unless another client has changed
/// the status.
pub(crate) async fn send(
    context: &Context,
    snapshot: &Snapshot,
    stored: &mut StoredStatus,
    next: &Status,
) -> StatusWrite {
    let mut result = apply(context, snapshot, stored, next).await;
    if result.as_ref().is_err_and(CallError::is_conflict) {
        if let Err(outcome) = refresh_version(context, snapshot, stored).await {
            let _ = record_result(context, snapshot, stored, next, result).await;
            return outcome;
        }
        result = apply(context, snapshot, stored, next).await;
    }
    record_result(context, snapshot, stored, next, result).await
}

/// Updates the metrics and `stored` with the result of a status write, and schedules a retry if the write failed.
async fn record_result(
    context: &Context,
    snapshot: &Snapshot,
    stored: &mut StoredStatus,
    next: &Status,
    result: Result<String, CallError>,
) -> StatusWrite {
    let category = result.as_ref().err().map(CallError::category);
    context.metrics.status_written(category);
    let error = match result {
        Ok(version) => {
            stored.accept(next, version);
            return StatusWrite::Accepted;
        }
        Err(error) => error,
    };
    if error.is_not_found() && is_gone(&context.client, &context.guard, snapshot).await {
        stored.mark_gone();
        return StatusWrite::NotAccepted;
    }
    if !error.is_conflict() && stored.record_error_if_new(&error.to_string()) {
        let Snapshot { namespace, name, .. } = snapshot;
        tracing::warn!(%namespace, %name, category, %error, "failed to write status");
    }
    stored.outdated_crd = OutdatedCrd::from_error(next, &error).map(Box::new);
    let setback = match error.code() {
        _ if stored.outdated_crd.is_some() => WriteFailure::Refused,
        _ if error.is_unknown() => WriteFailure::OutcomeUnknown,
        // A conflict or throttling is temporary, so the next write may succeed.
        Some(409 | 429) | None => WriteFailure::Missed,
        Some(_) => WriteFailure::Refused,
    };
    let interval = interval(snapshot, context.settings.min_interval);
    stored.record_failure(setback, next, interval, context.clock.boot());
    StatusWrite::NotAccepted
}

/// Returns the initial back-off after a rejected status write, which is the autoscaler's interval.
fn interval(snapshot: &Snapshot, min_interval: Duration) -> Duration {
    let seconds = snapshot.spec().map_or(60, |spec| spec.interval_seconds);
    Duration::from_secs(seconds.unsigned_abs().into()).max(min_interval)
}

/// Reads the autoscaler itself, and returns whether it has been deleted.
///
/// An HTTP 404 for a status write does not show a deletion: the CRD might have lost its status subresource for a while,
/// or a proxy might have sent the response. The watch would not report when either problem ends. If RBAC denies the
/// read, the autoscaler is assumed to be deleted.
async fn is_gone(client: &Client, guard: &ApiGuard, known: &Snapshot) -> bool {
    let api = resources::autoscalers(client, Some(&known.namespace));
    match guard.read("read the autoscaler", api.get(&known.name)).await {
        Ok(object) => object.metadata.uid.as_ref() != Some(&known.uid),
        Err(error) => error.is_not_found() || error.lacks_permission("get"),
    }
}

/// Writes the status. Retries without each field that an outdated CRD rejects, because Helm does not upgrade CRDs.
async fn apply(
    context: &Context,
    snapshot: &Snapshot,
    stored: &mut StoredStatus,
    next: &Status,
) -> Result<String, CallError> {
    let mut status = json!(next);
    status["operatorLease"] = json!(context.settings.lease);
    let mut is_whole = stored.outdated_crd.is_none();
    loop {
        let result = patch(context, snapshot, stored, &status).await;
        match &result {
            Err(error) if remove_rejected(&mut status, error) => {
                is_whole = false;
                if stored.record_error_if_new(CRD_IS_OUTDATED) {
                    tracing::warn!(namespace = %snapshot.namespace, name = %snapshot.name, %error, "{CRD_IS_OUTDATED}");
                }
                continue;
            }
            Ok(_) if is_whole => stored.clear_logged_errors(),
            Ok(_) | Err(_) => {}
        }
        return result;
    }
}

async fn patch(
    context: &Context,
    snapshot: &Snapshot,
    stored: &StoredStatus,
    next: &Value,
) -> Result<String, CallError> {
    let Snapshot {
        namespace, name, uid, ..
    } = snapshot;
    let body = json!({
        "apiVersion": format!("{GROUP}/{VERSION}"),
        "kind": KIND,
        "metadata": {"name": name, "uid": uid, "resourceVersion": stored.resource_version},
        "status": next,
    });
    let api = resources::autoscalers(&context.client, Some(namespace));
    let parameters = PatchParams::apply(FIELD_MANAGER).force();
    let patch = Patch::Apply(&body);
    let written = api.patch_status(name, &parameters, &patch);
    let written = context.guard.write("write status", written).await?;
    Ok(written.metadata.resource_version.unwrap_or_default())
}

/// Reads the autoscaler and adopts its current `resourceVersion`. Returns the object if this leader wrote its status.
/// Otherwise returns an error, and the next evaluation treats the history as possibly incomplete.
async fn refresh_version(
    context: &Context,
    known: &Snapshot,
    stored: &mut StoredStatus,
) -> Result<Snapshot, StatusWrite> {
    let Snapshot { namespace, name, .. } = known;
    let api = resources::autoscalers(&context.client, Some(namespace));
    let object = context.guard.read("read the autoscaler", api.get(name)).await.ok();
    let present = object
        .as_ref()
        .and_then(Snapshot::from_object)
        .filter(|it| it.uid == known.uid);
    let present = present.ok_or(StatusWrite::NotAccepted)?;
    stored.resource_version.clone_from(&present.resource_version);
    if stored.is_ours(present.status()) {
        return Ok(present);
    }
    tracing::warn!(%namespace, %name, "another client has written the status");
    Err(stored.overwritten_by(present.status()))
}

#[cfg(test)]
mod tests;
