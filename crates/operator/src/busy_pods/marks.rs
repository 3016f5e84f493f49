//! Writes and removes the deletion costs that make idle pods go first (R34). This is the only code that patches pods.

use std::collections::HashMap;
use std::time::Duration;

use autoscaler_api::Mode;
use autoscaler_core::removal::{MARK, RemovalOrder};
use jiff::Timestamp;
use json_patch::jsonptr::PointerBuf;
use kube::api::{Patch, PatchParams};
use kube::core::{ApiResource, GroupVersionKind};
use serde_json::{Value, json};

use crate::act::{Acted, Effect};
use crate::api_server::FIELD_MANAGER;
use crate::api_server::guard::CallError;
use crate::api_server::queue::Priority;
use crate::api_server::resources::dynamic;
use crate::autoscaler::Autoscaler;
use crate::busy_pods::state::{LastPatch, MarkChange};
use crate::context::Context;
use crate::evaluate::decided::Decided;
use crate::queueing;
use crate::workload::pods::DELETION_COST;
use crate::workload::scale_target::TargetError;

/// The longest time that one evaluation spends on patches, so that hundreds of them do not delay the next evaluation.
const LONGEST_MARKING: Duration = Duration::from_secs(5);

/// Brings the marks in line with an evaluation. It runs after the scale write, so that it never delays one.
pub(crate) async fn update_marks(context: &Context, autoscaler: &mut Autoscaler, acted: &Acted) {
    match acted {
        Acted::Decided { decided, effect } if decided.seen.spec.busy_pods.is_some() => {
            after_decision(context, autoscaler, decided, effect).await;
        }
        Acted::Blocked(blocked) if blocked.is_transient() => {}
        Acted::Decided { .. } | Acted::Blocked(_) => remove_marks(context, autoscaler).await,
    }
}

/// Forgets the state of `spec.busyPods`, and removes the marks unless a step is in progress. There is one attempt, because
/// a forgotten mark only makes its pod go first.
pub(crate) async fn remove_marks(context: &Context, autoscaler: &mut Autoscaler) {
    let Some(busy_pods) = autoscaler.busy_pods.take() else {
        return;
    };
    for change in busy_pods.changes(&[], &HashMap::new(), context.clock.now()) {
        let namespace = &autoscaler.snapshot.namespace;
        if let Err(error) = patch(context, namespace, &change, false).await {
            tracing::warn!(%namespace, name = %autoscaler.snapshot.name, %error, "failed to remove a deletion cost");
            return;
        }
    }
}

async fn after_decision(context: &Context, autoscaler: &mut Autoscaler, decided: &Decided, effect: &Effect) {
    let Decided { decision, seen, .. } = decided;
    let (Some(busy_pods), Some(input)) = (&mut autoscaler.busy_pods, &decided.observation.busy_pods) else {
        return;
    };
    busy_pods.update_wait(decision, &seen.spec.policy);
    let removal = decision.trail.removal.as_ref();
    match (effect, removal) {
        (Effect::Scaled { .. } | Effect::Failed(TargetError::OutcomeUnknown(_)), Some(removal)) => {
            return busy_pods.begin_step(removal, input.pods.as_deref().unwrap_or_default(), seen.now);
        }
        (Effect::Queued | Effect::Superseded, _) => return,
        (Effect::Held | Effect::Scaled { .. } | Effect::Failed(_), _) => {}
    }
    let may_mark = seen.mode == Mode::Active && !autoscaler.snapshot.is_terminating();
    if input.pods.is_none() {
        return;
    }
    let wanted: &[String] = match removal {
        Some(removal) if may_mark => {
            let Some(marks) = &removal.marks else { return };
            marks
        }
        Some(_) | None => &[],
    };
    busy_pods.note_marking(!wanted.is_empty(), seen.now);
    let changes = busy_pods.changes(wanted, &decided.owned_pods, seen.now);
    if !changes.is_empty() {
        apply(context, autoscaler, changes).await;
    } else if may_mark && input.order == RemovalOrder::DeletionCost && busy_pods.needs_permission_check(seen.now) {
        check_permission(context, autoscaler, decided).await;
    }
}

/// Sends a patch as a dry run, so that the status reports a missing permission before a scale-down needs it.
async fn check_permission(context: &Context, autoscaler: &mut Autoscaler, decided: &Decided) {
    if let Some((name, pod)) = decided.owned_pods.iter().next()
        && let Some(placed) = queueing::wait(context, autoscaler, Priority::Status).await
    {
        let change = MarkChange::Set(name.clone(), pod.clone());
        let error = patch(&placed, &decided.seen.namespace, &change, true).await.err();
        note_patch(context, autoscaler, error.as_ref());
    }
}

/// Sends the patches until one fails, or [`LONGEST_MARKING`] has passed.
async fn apply(context: &Context, autoscaler: &mut Autoscaler, changes: Vec<MarkChange>) {
    let Some(placed) = queueing::wait(context, autoscaler, Priority::ScaleDown).await else {
        return;
    };
    let deadline = context.clock.boot().plus(LONGEST_MARKING);
    for change in changes {
        let error = patch(&placed, &autoscaler.snapshot.namespace, &change, false)
            .await
            .err();
        let now = note_patch(context, autoscaler, error.as_ref());
        // After a timeout, assume that the pod has a mark.
        let may_have_mark = |error: &CallError| error.is_unknown() && matches!(change, MarkChange::Set(..));
        if error.as_ref().is_none_or(may_have_mark) {
            autoscaler.busy_pods.get_or_insert_default().record(change, now);
        }
        if error.is_some() || context.clock.boot() >= deadline {
            return;
        }
    }
}

/// Records the result of a patch for the status, and returns the time.
fn note_patch(context: &Context, autoscaler: &mut Autoscaler, error: Option<&CallError>) -> Timestamp {
    let now = autoscaler.now(&context.clock);
    let error = error.map(|error| describe(error, &autoscaler.snapshot.namespace));
    autoscaler.busy_pods.get_or_insert_default().last_patch = Some(LastPatch { at: now, error });
    now
}

fn describe(error: &CallError, namespace: &str) -> String {
    let (home, account) = match error.service_account() {
        Some(account) if error.lacks_permission("patch") => account,
        Some(_) | None => return error.to_string(),
    };
    format!(
        "the operator lacks the RBAC permission to patch pods in the namespace {namespace}: add the namespace to the \
         chart's value busyPods.namespaces, or apply config/guard/busy_pods.yaml and run kubectl create rolebinding \
         metric-autoscaler-busy-pods -n {namespace} --clusterrole=metric-autoscaler-busy-pods \
         --serviceaccount={home}:{account}"
    )
}

/// Sends one patch. It is no error if the pod is gone or was recreated, or if another writer has replaced the mark.
async fn patch(context: &Context, namespace: &str, change: &MarkChange, dry_run: bool) -> Result<(), CallError> {
    let resource = ApiResource::from_gvk(&GroupVersionKind::gvk("", "v1", "Pod"));
    let api = dynamic(&context.client, &resource, Some(namespace));
    let (name, patch) = request(change);
    let parameters = PatchParams {
        dry_run,
        field_manager: Some(FIELD_MANAGER.to_owned()),
        ..PatchParams::default()
    };
    let call = api.patch_metadata(name, &parameters, &patch);
    match context.guard.write("set the deletion cost of a pod", call).await {
        Err(error) if !error.is_not_found() && !is_outdated(&error, change) => Err(error),
        Ok(_) | Err(_) => Ok(()),
    }
}

/// Returns whether a precondition of the patch failed. An admission policy can also respond with HTTP 422.
fn is_outdated(error: &CallError, change: &MarkChange) -> bool {
    let is_restore = matches!(change, MarkChange::Restore(..));
    error.code() == Some(422) && (is_restore || error.to_string().contains("metadata.uid"))
}

fn request(change: &MarkChange) -> (&str, Patch<Value>) {
    let mark = MARK.to_string();
    match change {
        MarkChange::Set(name, pod) => {
            let metadata = json!({"uid": pod.uid, "annotations": {DELETION_COST: mark}});
            (name, Patch::Merge(json!({"metadata": metadata})))
        }
        MarkChange::Restore(name, pod) => {
            let path = PointerBuf::from_tokens(["metadata", "annotations", DELETION_COST]);
            let restore = match &pod.cost {
                Some(cost) => json!({"op": "replace", "path": path, "value": cost}),
                None => json!({"op": "remove", "path": path}),
            };
            let operations = json!([
                {"op": "test", "path": "/metadata/uid", "value": pod.uid},
                {"op": "test", "path": path, "value": mark},
                restore,
            ]);
            let operations = serde_json::from_value(operations).expect("these are valid operations");
            (name, Patch::Json(operations))
        }
    }
}
