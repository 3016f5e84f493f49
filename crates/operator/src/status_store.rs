//! The status on its way to the API server: applied whole, with the version that it belongs to (R21).
//!
//! One that arrives late, when the next term has taken up the one before it, is refused for its version or overwritten by that
//! term. A third term that begins before that goes on from it, as after any interruption.

use autoscaler_api::{GROUP, KIND, MetricAutoscalerStatus};
use kube::Client;
use kube::api::{Patch, PatchParams};
use serde_json::json;

use crate::api_server::guard::{ApiGuard, CallError};
use crate::api_server::snapshot::Snapshot;
use crate::api_server::{FIELD_MANAGER, resources};
use crate::autoscaler::Autoscaler;
use crate::autoscaler::outdated_crd::OutdatedCrd;
use crate::autoscaler::status::{Setback, StoredStatus};
use crate::context::Context;

/// Stores what is intended before it is done to a member, or to the last replica. Returns whether it is stored: if it is
/// not, or nobody knows, nothing may be done (M15).
pub(crate) async fn store(context: &Context, autoscaler: &mut Autoscaler, next: &MetricAutoscalerStatus) -> bool {
    may_store(context, &autoscaler.status) && send(context, autoscaler, next).await
}

/// The same, unless somebody has asked for something else meanwhile, which a watch may not have told yet: a person whose abort or pause
/// was accepted is not overridden (M9, M14a).
pub(crate) async fn store_as_asked(
    context: &Context,
    autoscaler: &mut Autoscaler,
    next: &MetricAutoscalerStatus,
) -> bool {
    if !may_store(context, &autoscaler.status) {
        return false;
    }
    let present = take_version(context, autoscaler).await;
    if !present.is_some_and(|present| present.asks_as(&autoscaler.snapshot)) {
        return false;
    }
    let result = apply(context, &autoscaler.snapshot, &autoscaler.status, next).await;
    conclude(context, autoscaler, next, result).await
}

fn may_store(context: &Context, stored: &StoredStatus) -> bool {
    stored.outdated_crd.is_none() && stored.may_be_tried(context.clock.boot())
}

/// Sends a status. On a conflict the object is read once more: if nobody else has written its status, only the version
/// was old. Returns whether it was accepted.
pub(crate) async fn send(context: &Context, autoscaler: &mut Autoscaler, next: &MetricAutoscalerStatus) -> bool {
    let mut result = apply(context, &autoscaler.snapshot, &autoscaler.status, next).await;
    if let Err(error) = &result
        && error.code() == Some(409)
        && take_version(context, autoscaler).await.is_some()
    {
        result = apply(context, &autoscaler.snapshot, &autoscaler.status, next).await;
    }
    conclude(context, autoscaler, next, result).await
}

/// What follows from the answer. Returns whether the status was accepted.
async fn conclude(
    context: &Context,
    autoscaler: &mut Autoscaler,
    next: &MetricAutoscalerStatus,
    result: Result<String, CallError>,
) -> bool {
    context
        .metrics
        .status_written(result.as_ref().err().map(CallError::category));
    match result {
        Ok(version) => {
            autoscaler.status.accept(next.clone(), version);
            true
        }
        Err(error) => {
            if error.is_not_found() && is_gone(&context.client, &context.guard, &autoscaler.snapshot).await {
                // Nothing is owed to what does not exist.
                autoscaler.status.is_gone = true;
                autoscaler.pods = None;
            } else {
                fail(context, autoscaler, next, &error);
            }
            false
        }
    }
}

fn fail(context: &Context, autoscaler: &mut Autoscaler, next: &MetricAutoscalerStatus, error: &CallError) {
    let (namespace, name) = (&autoscaler.snapshot.namespace, &autoscaler.snapshot.name);
    tracing::warn!(%namespace, %name, category = error.category(), "failed to write status");
    autoscaler.status.outdated_crd = OutdatedCrd::of(next, error);
    let setback = match error.code() {
        _ if autoscaler.status.outdated_crd.is_some() => Setback::Refused,
        _ if error.is_unknown() => Setback::Unanswered,
        // An API server that is too busy takes the next one.
        Some(409 | 429) | None => Setback::Missed,
        Some(_) => Setback::Refused,
    };
    let (interval, now) = (autoscaler.interval(), context.clock.boot());
    autoscaler.status.set_back(setback, next, interval, now);
}

/// Whether the object is gone. That its status is not found may have other causes: a definition that has lost its
/// subresource for a while, or something before the API server. A watch would not tell that it is back. Where we may not
/// even ask, the answer to the status is believed.
async fn is_gone(client: &Client, guard: &ApiGuard, known: &Snapshot) -> bool {
    let api = resources::autoscalers(client, Some(&known.namespace));
    match guard.read("read the autoscaler", api.get(&known.name)).await {
        Ok(object) => object.metadata.uid.as_ref() != Some(&known.uid),
        Err(error) => error.is_not_found() || error.lacks_right("get"),
    }
}

async fn apply(
    context: &Context,
    snapshot: &Snapshot,
    stored: &StoredStatus,
    next: &MetricAutoscalerStatus,
) -> Result<String, CallError> {
    let Snapshot {
        namespace,
        name,
        uid,
        version,
        ..
    } = snapshot;
    let body = json!({
        "apiVersion": format!("{GROUP}/{version}"),
        "kind": KIND,
        "metadata": {"name": name, "uid": uid, "resourceVersion": stored.resource_version},
        "status": next,
    });
    let api = resources::in_version(&context.client, version, Some(namespace));
    let (parameters, patch) = (PatchParams::apply(FIELD_MANAGER).force(), Patch::Apply(&body));
    let written = api.patch_status(name, &parameters, &patch);
    let written = context.guard.write("write status", written).await?;
    Ok(written.metadata.resource_version.unwrap_or_default())
}

/// Takes the present version over, and returns it if its status is still one that we wrote: if it is not, the next evaluation decides,
/// and writes, with a memory that may not be whole.
async fn take_version(context: &Context, autoscaler: &mut Autoscaler) -> Option<Snapshot> {
    let (namespace, name) = (&autoscaler.snapshot.namespace, &autoscaler.snapshot.name);
    let api = resources::autoscalers(&context.client, Some(namespace));
    let object = context.guard.read("read the autoscaler", api.get(name)).await.ok()?;
    let present = Snapshot::of(&object).filter(|present| present.uid == autoscaler.snapshot.uid)?;
    let is_ours = autoscaler.status.is_ours(present.status());
    if !is_ours {
        tracing::warn!(%namespace, %name, "status was written by somebody else");
        autoscaler.distrust_memory(&present);
    }
    autoscaler.status.resource_version.clone_from(&present.resource_version);
    is_ours.then_some(present)
}

#[cfg(test)]
mod tests;
