//! Reads a target together with its scale subresource, and writes the scale as a compare-and-swap (R20).

use std::sync::Arc;

use autoscaler_core::Replicas;
use k8s_openapi::api::autoscaling::v1::Scale;
use kube::Api;
use kube::api::Patch;
use kube::core::{ApiResource, DynamicObject};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::view::{Shape, TargetView};
use super::writers::ignore_unrelated_replicas;
use super::{Kind, KindError, TargetError};
use crate::api_server::as_field_manager;
use crate::api_server::guard::{ApiGuard, CallError};
use crate::clock::BootTime;

/// The result of a write to the scale subresource.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum ScaleOutcome {
    /// The write was applied.
    Written {
        /// The stored replica count. Admission control may have changed it from the requested one.
        replicas: Replicas,
        /// The object's `resourceVersion` after the write.
        resource_version: String,
    },
    /// The target has changed since the decision. The caller must read it and decide again.
    Superseded,
}

/// A handle for reading and scaling one target through the API server.
pub(crate) struct TargetApi<'a> {
    pub(super) api: Api<DynamicObject>,
    pub(super) guard: &'a ApiGuard,
    pub(super) kind: Arc<Kind>,
    pub(super) namespace: &'a str,
    pub(super) name: &'a str,
}

impl TargetApi<'_> {
    /// Reads the target from the API server, and updates the cache.
    pub(super) async fn read(&self) -> Result<TargetView, TargetError> {
        let view = read_live(self).await?.ok_or_else(|| TargetError::NotFound {
            kind: self.kind.resource.kind.clone(),
            name: self.name.to_owned(),
            similar: None,
        })?;
        self.kind.update_cache(self.namespace, self.name, &view);
        Ok(view)
    }

    /// Returns the target's current state, or `None` if it no longer matches `seen`, the state on which the decision
    /// was based. Sends a request only if the watch is failing or shows a difference.
    pub(crate) async fn unchanged(&self, seen: &TargetView) -> Result<Option<TargetView>, TargetError> {
        let is_same = |view: &TargetView| {
            (&view.uid, view.replicas) == (&seen.uid, seen.replicas)
                && (&view.owner, &view.applied_by) == (&seen.owner, &seen.applied_by)
                && !view.terminating
        };
        let views = &self.kind.views;
        match views.get(self.namespace, self.name).filter(is_same) {
            Some(watched) if views.failure().is_none() => Ok(Some(watched)),
            Some(_) | None => Ok(Some(self.read().await?).filter(is_same)),
        }
    }

    /// Sets the replicas to `to`, unless the target has changed since `decided_on` was read.
    pub(crate) async fn scale(&self, decided_on: &TargetView, to: Replicas) -> Result<ScaleOutcome, TargetError> {
        let outcome = write_scale(self, decided_on, to).await?;
        if let ScaleOutcome::Written {
            replicas,
            resource_version,
        } = &outcome
        {
            let mut view = TargetView {
                replicas: Some(*replicas),
                resource_version: resource_version.clone(),
                ..decided_on.clone()
            };
            // A changed field belongs to its last writer.
            if view.replicas != decided_on.replicas {
                view.applied_by = None;
                view.is_set_through_scale = true;
            }
            self.kind.update_cache(self.namespace, self.name, &view);
        }
        Ok(outcome)
    }
}

/// Reads the target from the API server. A built-in kind needs one request. For a custom resource the scale is read
/// too, and both reads are retried until their `resourceVersion`s match.
async fn read_live(target: &TargetApi<'_>) -> Result<Option<TargetView>, TargetError> {
    const TRIES: usize = 3;
    let TargetApi {
        api, guard, kind, name, ..
    } = target;
    let mut has_scale = true;
    for _ in 0..TRIES {
        let mut object = match guard.read("read the target", api.get_opt(name)).await {
            Ok(Some(object)) => object,
            Ok(None) => return Ok(None),
            Err(error) => return Err(to_target_error(error, "get", kind, "")),
        };
        if kind.shape != Shape::Custom {
            return Ok(TargetView::from_object(&object, kind.shape));
        }
        let scale = match guard.read("read the scale of the target", api.get_scale(name)).await {
            Ok(scale) => scale,
            // The object was just deleted, or its CRD no longer has the scale subresource.
            Err(error) if error.is_not_found() => {
                has_scale = false;
                continue;
            }
            Err(error) => return Err(to_target_error(error, "get", kind, "/scale")),
        };
        has_scale = true;
        if scale.metadata.resource_version == object.metadata.resource_version {
            let replicas = replicas_of(&scale);
            ignore_unrelated_replicas(&mut object, replicas);
            return Ok(TargetView::from_object(&object, kind.shape).map(|view| TargetView {
                replicas: Some(replicas),
                selector: scale
                    .status
                    .and_then(|status| status.selector)
                    .filter(|text| !text.is_empty()),
                ..view
            }));
        }
    }
    let ApiResource { api_version, kind, .. } = kind.resource.clone();
    Err(if has_scale {
        TargetError::Unsettled { kind }
    } else {
        KindError::NoScale { api_version, kind }.into()
    })
}

/// Writes the replica count if the UID and replicas still match `decided_on`, so that a concurrent `kubectl scale` is
/// not overwritten.
///
/// Built-in kinds use a JSON patch with `test` operations, because their `resourceVersion` changes whenever a pod
/// becomes Ready. Custom resources use the `resourceVersion`, because the API server does not enforce the UID in a
/// patch of their scale.
async fn write_scale(
    target: &TargetApi<'_>,
    decided_on: &TargetView,
    to: Replicas,
) -> Result<ScaleOutcome, TargetError> {
    let TargetApi {
        api, guard, kind, name, ..
    } = target;
    let patch = match kind.shape {
        Shape::Deployment | Shape::StatefulSet | Shape::ReplicaSet => {
            compare_and_swap(&decided_on.uid, decided_on.replicas.unwrap_or(Replicas::ZERO), to)
        }
        Shape::Custom => only_at_version(&decided_on.resource_version, to),
    };
    match patch_scale(guard, api, name, &patch, None).await {
        Ok(scale) => Ok(ScaleOutcome::Written {
            replicas: replicas_of(&scale),
            resource_version: scale.metadata.resource_version.unwrap_or_default(),
        }),
        // The target was deleted (404), or its `resourceVersion` has changed (409).
        Err(error) if matches!(error.code(), Some(404 | 409)) => Ok(ScaleOutcome::Superseded),
        // A 422 means that a `test` operation failed, or that an admission policy denied the write. Read the target to
        // find out which.
        Err(error) if error.code() == Some(422) => {
            let live = read_live(target).await?;
            let same = |live: &TargetView| live.uid == decided_on.uid && live.replicas == decided_on.replicas;
            if live.as_ref().is_some_and(same) {
                return Err(TargetError::Rejected(error.to_string()));
            }
            Ok(ScaleOutcome::Superseded)
        }
        Err(error) if error.is_unknown() => Err(TargetError::OutcomeUnknown(error)),
        // Admission control can also reject a write with these codes.
        Err(error) if matches!(error.code(), Some(400 | 403)) && !error.lacks_permission("patch") => {
            Err(TargetError::Rejected(error.to_string()))
        }
        Err(error) => Err(to_target_error(error, "patch", kind, "/scale")),
    }
}

/// Patches the scale subresource, which is the operator's only write to a workload. The patch is not sent after the
/// deadline `last`.
pub(crate) async fn patch_scale<K: Clone + DeserializeOwned>(
    guard: &ApiGuard,
    api: &Api<K>,
    name: &str,
    patch: &Patch<Value>,
    last: Option<BootTime>,
) -> Result<Scale, CallError> {
    let (what, parameters) = ("write the scale of the target", as_field_manager());
    let patched = api.patch_scale(name, &parameters, patch);
    match last {
        Some(last) => guard.write_until(what, last, patched).await,
        None => guard.write(what, patched).await,
    }
}

/// Returns a patch that sets the replicas to `to` only if the UID matches and the replicas equal `from`.
pub(crate) fn compare_and_swap(uid: &str, from: Replicas, to: Replicas) -> Patch<Value> {
    // A Scale object omits `spec.replicas` when it is 0, so the patch checks for an empty spec in that case.
    let (path, value) = match from {
        Replicas::ZERO => ("/spec", json!({})),
        _ => ("/spec/replicas", json!(from.get())),
    };
    let operations = json!([
        {"op": "test", "path": "/metadata/uid", "value": uid},
        {"op": "test", "path": path, "value": value},
        {"op": "add", "path": "/spec/replicas", "value": to.get()},
    ]);
    Patch::Json(serde_json::from_value(operations).expect("the three operations above are a JSON patch"))
}

/// Returns a patch that sets the replicas to `to` only if the object still has this `resourceVersion`.
pub(crate) fn only_at_version(version: &str, to: Replicas) -> Patch<Value> {
    Patch::Merge(json!({"metadata": {"resourceVersion": version}, "spec": {"replicas": to.get()}}))
}

/// Returns a scale's `spec.replicas`, which the API server omits when it is 0.
pub(crate) fn replicas_of(scale: &Scale) -> Replicas {
    Replicas::from(scale.spec.as_ref().and_then(|spec| spec.replicas).unwrap_or(0))
}

fn to_target_error(error: CallError, verb: &'static str, kind: &Kind, subresource: &'static str) -> TargetError {
    if error.lacks_permission(verb) {
        let permission = kind.missing_permission(verb, subresource);
        return TargetError::Forbidden(permission.with_service_account(error.service_account()));
    }
    TargetError::Call(error)
}
