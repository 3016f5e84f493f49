//! The status on its way to the API server: applied whole, with the version that it belongs to (R21).
//!
//! One that arrives late, when the next term has taken up the one before it, is refused for its version or overwritten by that
//! term. A third term that begins before that goes on from it, as after any interruption.

use std::time::Duration;

use autoscaler_api::{GROUP, KIND, MetricAutoscalerStatus as Status};
use kube::Client;
use kube::api::{Patch, PatchParams};
use serde_json::json;

use crate::api_server::guard::{ApiGuard, CallError};
use crate::api_server::snapshot::Snapshot;
use crate::api_server::{FIELD_MANAGER, resources};
use crate::autoscaler::outdated_crd::OutdatedCrd;
use crate::autoscaler::status::{Setback, StatusWrite, StoredStatus};
use crate::context::Context;

/// Stores what is intended before it is done to a member, or to the last replica. Unless it is accepted, nothing may be done (M15).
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

/// The same, unless somebody has asked for something else meanwhile, which a watch may not have told yet: a person whose abort or pause
/// was accepted is not overridden (M9, M14a).
pub(crate) async fn store_as_asked(
    context: &Context,
    snapshot: &Snapshot,
    stored: &mut StoredStatus,
    next: &Status,
) -> StatusWrite {
    if !stored.may_store(context.clock.boot()) {
        return StatusWrite::NotAccepted;
    }
    match take_version(context, snapshot, stored).await {
        Ok(present) if present.asks_as(snapshot) => {
            let answer = apply(context, snapshot, stored, next).await;
            conclude(context, snapshot, stored, next, answer).await
        }
        Ok(_) => StatusWrite::NotAccepted,
        Err(outcome) => outcome,
    }
}

/// Sends a status. On a conflict the object is read once more: if nobody else has written its status, only the version was old.
pub(crate) async fn send(
    context: &Context,
    snapshot: &Snapshot,
    stored: &mut StoredStatus,
    next: &Status,
) -> StatusWrite {
    let mut answer = apply(context, snapshot, stored, next).await;
    if answer.as_ref().is_err_and(|error| error.code() == Some(409)) {
        if let Err(outcome) = take_version(context, snapshot, stored).await {
            let _ = conclude(context, snapshot, stored, next, answer).await;
            return outcome;
        }
        answer = apply(context, snapshot, stored, next).await;
    }
    conclude(context, snapshot, stored, next, answer).await
}

/// What follows from the answer.
async fn conclude(
    context: &Context,
    snapshot: &Snapshot,
    stored: &mut StoredStatus,
    next: &Status,
    answer: Result<String, CallError>,
) -> StatusWrite {
    let category = answer.as_ref().err().map(CallError::category);
    context.metrics.status_written(category);
    let error = match answer {
        Ok(version) => {
            stored.accept(next.clone(), version);
            return StatusWrite::Accepted;
        }
        Err(error) => error,
    };
    if error.is_not_found() && is_gone(&context.client, &context.guard, snapshot).await {
        stored.give_up();
        return StatusWrite::NotAccepted;
    }
    tracing::warn!(namespace = %snapshot.namespace, name = %snapshot.name, category, "failed to write status");
    stored.outdated_crd = OutdatedCrd::of(next, &error).map(Box::new);
    let setback = match error.code() {
        _ if stored.outdated_crd.is_some() => Setback::Refused,
        _ if error.is_unknown() => Setback::Unanswered,
        // An API server that is too busy takes the next one.
        Some(409 | 429) | None => Setback::Missed,
        Some(_) => Setback::Refused,
    };
    let interval = interval(snapshot, context.settings.min_interval);
    stored.set_back(setback, next, interval, context.clock.boot());
    StatusWrite::NotAccepted
}

/// What the pauses after refusals begin with.
fn interval(snapshot: &Snapshot, least: Duration) -> Duration {
    let seconds = snapshot.spec().map_or(60, |spec| spec.interval_seconds);
    Duration::from_secs(seconds.unsigned_abs().into()).max(least)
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
    next: &Status,
) -> Result<String, CallError> {
    let (namespace, name, uid, version) = (&snapshot.namespace, &snapshot.name, &snapshot.uid, snapshot.version);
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
async fn take_version(context: &Context, known: &Snapshot, stored: &mut StoredStatus) -> Result<Snapshot, StatusWrite> {
    let Snapshot { namespace, name, .. } = known;
    let api = resources::autoscalers(&context.client, Some(namespace));
    let object = context.guard.read("read the autoscaler", api.get(name)).await.ok();
    let present = object.as_ref().and_then(Snapshot::of).filter(|it| it.uid == known.uid);
    let present = present.ok_or(StatusWrite::NotAccepted)?;
    stored.resource_version.clone_from(&present.resource_version);
    if stored.is_ours(present.status()) {
        return Ok(present);
    }
    tracing::warn!(%namespace, %name, "status was written by somebody else");
    Err(stored.overwritten_by(present.status()))
}

#[cfg(test)]
mod tests;
