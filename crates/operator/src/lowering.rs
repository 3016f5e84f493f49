//! Keeps up to date what the admission policy `who-may-lower` reads from an autoscaler (M12): whether its exception has
//! expired, and whether the policy can skip the autoscaler.

use std::time::Duration;

use autoscaler_api::annotations::NO_MEMBERS;
use autoscaler_api::status::LoweringException;
use autoscaler_core::explain::whole_seconds;
use jiff::SignedDuration;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use kube::api::Patch;
use kube::{Api, Client};
use serde_json::json;
use tokio_util::task::AbortOnDropHandle;

use crate::api_server::guard::ApiGuard;
use crate::api_server::snapshot::Snapshot;
use crate::api_server::{as_field_manager, resources};
use crate::autoscaler::Autoscaler;
use crate::context::Context;

/// How long an unused exception lasts. That leaves a GitOps tool the time for a second commit.
const EXCEPTION_LIFETIME: SignedDuration = SignedDuration::from_hours(1);

/// How long no autoscaler is labeled after a failure. Without the guard, the operator lacks the permission, and more
/// frequent denials would fire the alert `MetricAutoscalerForbidden`.
const LABEL_RETRY: Duration = Duration::from_hours(1);

/// Records a new exception, and lets it expire once the StatefulSet's spec has changed or its time is over.
pub(crate) async fn follow_exception(context: &Context, autoscaler: &mut Autoscaler) {
    let Some(value) = autoscaler.snapshot.requests.allow_lowering_to.clone() else {
        autoscaler.exception = None;
        return;
    };
    let now = autoscaler.now(&context.clock);
    if autoscaler.is_exception_edited() {
        autoscaler.exception = Some(Box::new(LoweringException {
            expired: false,
            target_generation: None,
            until: Some(Time(whole_seconds(now + EXCEPTION_LIFETIME))),
            value: Some(value),
        }));
    }
    let Some(exception) = autoscaler.exception.as_mut().filter(|exception| !exception.expired) else {
        return;
    };
    if let Some(generation) = Box::pin(target_generation(context, &autoscaler.snapshot)).await {
        exception.expired = *exception.target_generation.get_or_insert(generation) != generation;
    }
    exception.expired |= exception.until.as_ref().is_none_or(|until| until.0 <= now);
    if exception.expired {
        let Snapshot { namespace, name, .. } = &*autoscaler.snapshot;
        tracing::info!(%namespace, %name, "the exception allow-lowering-to has expired");
    }
}

/// Reads the generation of the StatefulSet from the API server, because a paused autoscaler does not watch its target.
async fn target_generation(context: &Context, snapshot: &Snapshot) -> Option<i64> {
    let sets: Api<StatefulSet> = Api::namespaced(context.client.clone(), &snapshot.namespace);
    let reference = snapshot.reference().filter(|target| target.kind == "StatefulSet")?;
    let read = context
        .guard
        .read("read the target", sets.get_metadata(&reference.name));
    read.await.ok()?.metadata.generation
}

/// Labels an autoscaler in the background if its target is not a StatefulSet. The target is immutable, so the label can
/// never become wrong, not even while no operator of this version runs.
pub(crate) fn label_without_members(context: &Context, autoscaler: &mut Autoscaler) {
    autoscaler.labeling.take_if(|task| task.is_finished());
    let snapshot = &autoscaler.snapshot;
    if let Some(turn) = &context.label_turn
        && autoscaler.labeling.is_none()
        && !snapshot.has_no_members_label
        && snapshot.reference().is_some_and(|target| target.kind != "StatefulSet")
    {
        // The write bypasses the request queue, in which it would take the place of a more urgent one.
        let (client, guard) = (context.client.clone(), context.guard.with_own_slots(1));
        let (turn, snapshot) = (turn.clone(), snapshot.clone());
        let task = tokio::spawn(async move {
            let _turn = turn.lock().await;
            Box::pin(write_label(&client, &guard, &snapshot)).await;
        });
        autoscaler.labeling = Some(AbortOnDropHandle::new(task));
    }
}

/// Sets the label. After a failure it returns late, so that the other autoscalers wait too.
async fn write_label(client: &Client, guard: &ApiGuard, snapshot: &Snapshot) {
    let Snapshot {
        namespace, name, uid, ..
    } = snapshot;
    let api = resources::autoscalers(client, Some(namespace));
    let patch = Patch::Merge(json!({"metadata": {"uid": uid, "labels": {NO_MEMBERS: "true"}}}));
    let parameters = as_field_manager();
    if let Err(error) = guard.write("set a label", api.patch(name, &parameters, &patch)).await
        && !error.is_not_found()
    {
        if error.lacks_permission("patch") {
            tracing::info!("the operator may not set the label {NO_MEMBERS}, which only the scale-down guard needs");
        } else {
            tracing::warn!(%namespace, %name, %error, "failed to set the label {NO_MEMBERS}");
        }
        tokio::time::sleep(LABEL_RETRY).await;
    }
}
