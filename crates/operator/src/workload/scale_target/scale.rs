//! The scale subresource: read with the object it belongs to, and written as a compare-and-swap (R20).

use std::sync::Arc;

use autoscaler_core::Replicas;
use k8s_openapi::api::autoscaling::v1::Scale;
use kube::Api;
use kube::api::Patch;
use kube::core::{ApiResource, DynamicObject};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::view::{Shape, TargetView};
use super::{Kind, KindError, TargetError};
use crate::api_server::as_field_manager;
use crate::api_server::guard::{ApiGuard, CallError};
use crate::clock::BootTime;

/// What became of a write.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum ScaleOutcome {
    /// A count was stored: that asked for, or what admission control made of it.
    Written {
        /// The count that was stored.
        replicas: Replicas,
        /// The version of the object after it.
        resource_version: String,
    },
    /// The object is no longer what was decided on: read again, decide again.
    Superseded,
}

/// One target on the API server.
pub(crate) struct TargetApi<'a> {
    pub(super) api: Api<DynamicObject>,
    pub(super) guard: &'a ApiGuard,
    pub(super) kind: Arc<Kind>,
    pub(super) namespace: &'a str,
    pub(super) name: &'a str,
}

impl TargetApi<'_> {
    /// The object as it is now.
    pub(super) async fn read(&self) -> Result<TargetView, TargetError> {
        let view = read_live(self).await?.ok_or_else(|| TargetError::NotFound {
            kind: self.kind.resource.kind.clone(),
            name: self.name.to_owned(),
            similar: None,
        })?;
        self.kind.keep(self.namespace, self.name, &view);
        Ok(view)
    }

    /// The object, if it is still what was decided on. That takes no request, unless the watch is in trouble or says otherwise.
    pub(crate) async fn unchanged(&self, seen: &TargetView) -> Result<Option<TargetView>, TargetError> {
        let is_same = |view: &TargetView| {
            (&view.uid, view.replicas) == (&seen.uid, seen.replicas)
                && (&view.owner, &view.applied_by) == (&seen.owner, &seen.applied_by)
                && !view.terminating
        };
        let views = &self.kind.views;
        match views.get(self.namespace, self.name).filter(is_same) {
            Some(watched) if views.trouble().is_none() => Ok(Some(watched)),
            Some(_) | None => Ok(Some(self.read().await?).filter(is_same)),
        }
    }

    /// Writes the count, if the object is still the one decided on.
    pub(crate) async fn scale(&self, decided_on: &TargetView, to: Replicas) -> Result<ScaleOutcome, TargetError> {
        let outcome = write_scale(self, decided_on, to).await?;
        if let ScaleOutcome::Written {
            replicas,
            resource_version,
        } = &outcome
        {
            let view = TargetView {
                replicas: Some(*replicas),
                resource_version: resource_version.clone(),
                ..decided_on.clone()
            };
            self.kind.keep(self.namespace, self.name, &view);
        }
        Ok(outcome)
    }
}

/// The object as it is now. Built-in kinds answer everything at once; a custom resource is asked for its scale too, until
/// both answers are of the same version.
async fn read_live(target: &TargetApi<'_>) -> Result<Option<TargetView>, TargetError> {
    const TRIES: usize = 3;
    let TargetApi {
        api, guard, kind, name, ..
    } = target;
    let mut has_scale = true;
    for _ in 0..TRIES {
        let object = match guard.read("read the target", api.get_opt(name)).await {
            Ok(Some(object)) => object,
            Ok(None) => return Ok(None),
            Err(error) => return Err(refused(error, "get", kind, "")),
        };
        let Some(view) = TargetView::of(&object, kind.shape) else {
            return Ok(None);
        };
        if kind.shape != Shape::Custom {
            return Ok(Some(view));
        }
        let scale = match guard.read("read the scale of the target", api.get_scale(name)).await {
            Ok(scale) => scale,
            // Deleted meanwhile, or its definition has lost the scale.
            Err(error) if error.is_not_found() => {
                has_scale = false;
                continue;
            }
            Err(error) => return Err(refused(error, "get", kind, "/scale")),
        };
        has_scale = true;
        if scale.metadata.resource_version.as_deref() == Some(view.resource_version.as_str()) {
            return Ok(Some(TargetView {
                replicas: Some(replicas_of(&scale)),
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

/// Writes the count if UID and count are still those decided on. A `kubectl scale` in between survives.
///
/// Built-in kinds: JSON patch with tests, no resourceVersion, which every pod that turns Ready bumps. Custom resources:
/// the UID is not enforced in a patch of the scale, so the resourceVersion guards it.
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
        // 409: the version has moved on.
        Err(error) if matches!(error.code(), Some(404 | 409)) => Ok(ScaleOutcome::Superseded),
        // 422: a test of the JSON patch failed, or an admission policy denies the write. Only the target can tell.
        Err(error) if error.code() == Some(422) => {
            let live = read_live(target).await?;
            let same = |live: &TargetView| live.uid == decided_on.uid && live.replicas == decided_on.replicas;
            if live.as_ref().is_some_and(same) {
                return Err(TargetError::Call(error));
            }
            Ok(ScaleOutcome::Superseded)
        }
        Err(error) if error.is_unknown() => Err(TargetError::Unanswered(error)),
        Err(error) => Err(refused(error, "patch", kind, "/scale")),
    }
}

/// The only write on a workload. It is not sent after `last`.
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

/// Another size, if the object is the same and has had this one until now.
pub(crate) fn compare_and_swap(uid: &str, from: Replicas, to: Replicas) -> Patch<Value> {
    // A scale leaves a count of 0 out.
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

/// Another size, if nothing of the object has changed.
pub(crate) fn only_at_version(version: &str, to: Replicas) -> Patch<Value> {
    Patch::Merge(json!({"metadata": {"resourceVersion": version}, "spec": {"replicas": to.get()}}))
}

/// `spec.replicas` of a scale is left out when it is 0.
pub(crate) fn replicas_of(scale: &Scale) -> Replicas {
    Replicas::from(scale.spec.as_ref().and_then(|spec| spec.replicas).unwrap_or(0))
}

fn refused(error: CallError, verb: &'static str, kind: &Kind, subresource: &'static str) -> TargetError {
    if error.lacks_right(verb) {
        let right = kind.missing_right(verb, subresource);
        return TargetError::Forbidden(right.of(error.service_account()));
    }
    TargetError::Call(error)
}
