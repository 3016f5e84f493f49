//! Extracts the fields of a scale target that the operator caches.

use std::collections::BTreeMap;
use std::sync::Arc;

use autoscaler_api::profile::Workload;
use autoscaler_core::{Replicas, Rollout, Startup};
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::LabelSelector;
use kube::core::{DynamicObject, Selector};
use serde_json::Value;

use super::rollout::rolls;
use super::writers::{Owner, applied_by, is_set_through_scale, last_set_by, writes_workload};

/// The upper limit for `progressDeadlineSeconds`. The value 2147483647 means no deadline, but a stuck rollout must not
/// block scaling forever (R18).
const LONGEST_DEADLINE: SignedDuration = SignedDuration::from_hours(1);

/// The cached fields of a scale target.
#[derive(Debug, Clone, PartialEq, Eq)]
#[expect(
    clippy::struct_excessive_bools,
    reason = "they are independent facts about the target"
)]
pub(crate) struct TargetView {
    /// The category of the target's kind, which determines the fields that are available.
    pub shape: Shape,
    /// The UID, which distinguishes the target from a recreated object with the same name.
    pub uid: String,
    /// The `resourceVersion` that this view was taken from.
    pub resource_version: String,
    /// The scale's `spec.replicas`. `None` for a custom resource whose scale has not been read yet.
    pub replicas: Option<Replicas>,
    /// The pod selector in string form. `None` for a custom resource whose scale has no selector.
    pub selector: Option<String>,
    /// The number of Ready replicas, if the kind reports it.
    pub ready: Option<Replicas>,
    /// An identifier of the pod template's revision, if the kind has one.
    pub template: Option<String>,
    /// The rollout in progress, if any.
    pub rollout: Option<Rollout>,
    /// The time that new pods may take to become Ready.
    pub progress_deadline: SignedDuration,
    /// Whether a Deployment has pods of an older template, even if its rollout is paused or stuck.
    pub has_old_replica_set: bool,
    /// The first ordinal of a StatefulSet, and 0 for other kinds.
    pub first_ordinal: u32,
    /// The images, hooks and claims of a StatefulSet.
    pub workload: Option<Arc<Workload>>,
    /// The controller that owns the target and sets its replicas.
    pub owner: Option<Owner>,
    /// Whether the target has an owner reference to a controller, even to one that does not set its replicas.
    pub has_controller: bool,
    /// The field manager that sets `spec.replicas` with server-side apply, if it is the field's only owner. This is
    /// typically a GitOps tool, which would revert any scaling.
    pub applied_by: Option<String>,
    /// The last field manager other than the operator that set `spec.replicas`.
    pub last_set_by: Option<String>,
    /// Whether that field manager also writes the pod template, as a deployment tool does.
    pub is_set_with_workload: bool,
    /// Whether the replica count was written to the scale subresource, as `kubectl scale` does.
    pub is_set_through_scale: bool,
    /// The message of the `ReplicaFailure` condition, which explains why pods cannot be created.
    pub failure: Option<String>,
    /// The message of the `Progressing` condition if a rollout has exceeded its deadline.
    pub timed_out: Option<String>,
    /// Whether the target is being deleted.
    pub terminating: bool,
}

/// The category of a target's kind, which determines the fields that are available besides its scale.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Shape {
    /// A Deployment.
    Deployment,
    /// A StatefulSet.
    StatefulSet,
    /// A `ReplicaSet` or a `ReplicationController`.
    ReplicaSet,
    /// Any other kind. Only its scale is known, and it is never considered to be in a rollout (R18).
    Custom,
}

impl Shape {
    /// Returns the shape of the given API group and kind.
    pub(crate) fn from_kind(group: &str, kind: &str) -> Self {
        match (group, kind) {
            ("apps", "Deployment") => Self::Deployment,
            ("apps", "StatefulSet") => Self::StatefulSet,
            ("apps", "ReplicaSet") | ("", "ReplicationController") => Self::ReplicaSet,
            _ => Self::Custom,
        }
    }
}

impl TargetView {
    /// Returns whether this view should replace the cached view `known`. It should if it is newer. It also should if
    /// both have the same version and `known` lacks the replica count.
    ///
    /// `resourceVersion`s are compared as numbers (KEP-5504). If they are not numeric, the latest read wins.
    pub(crate) fn supersedes(&self, known: &Self) -> bool {
        let number = |view: &Self| view.resource_version.parse::<u128>().ok();
        match (number(self), number(known)) {
            (Some(new), Some(old)) => new > old || (new == old && known.replicas.is_none()),
            (None, _) | (_, None) => true,
        }
    }

    /// Extracts the view from an object. Returns `None` only if the UID or `resourceVersion` is missing, which does not
    /// happen with a real API server.
    pub(crate) fn from_object(object: &DynamicObject, shape: Shape) -> Option<Self> {
        let metadata = &object.metadata;
        let managers = metadata.managed_fields.as_deref().unwrap_or_default();
        Some(Self {
            shape,
            uid: metadata.uid.clone()?,
            resource_version: metadata.resource_version.clone()?,
            replicas: match shape {
                // For built-in kinds, the API server defaults a missing `spec.replicas` to 1.
                Shape::Deployment | Shape::StatefulSet | Shape::ReplicaSet => {
                    Some(count(&object.data, "/spec/replicas").unwrap_or(Replicas::new(1)))
                }
                Shape::Custom => None,
            },
            selector: selector(&object.data, shape),
            ready: ready(&object.data, shape),
            template: template(object, shape),
            rollout: rollout(object, shape),
            progress_deadline: progress_deadline(&object.data),
            has_old_replica_set: shape == Shape::Deployment && has_outdated_pods(&object.data),
            first_ordinal: count(&object.data, "/spec/ordinals/start").unwrap_or_default().get(),
            workload: (shape == Shape::StatefulSet).then(|| Arc::new(Workload::from_spec(&object.data["spec"]))),
            owner: Owner::from_metadata(metadata),
            has_controller: metadata
                .owner_references
                .iter()
                .flatten()
                .any(|it| it.controller == Some(true)),
            applied_by: applied_by(managers),
            last_set_by: last_set_by(managers).and_then(|entry| entry.manager.clone()),
            is_set_with_workload: last_set_by(managers).is_some_and(writes_workload),
            is_set_through_scale: is_set_through_scale(managers),
            failure: message(condition(&object.data, "ReplicaFailure", "True")),
            timed_out: message(condition(&object.data, "Progressing", "False")),
            terminating: metadata.deletion_timestamp.is_some(),
        })
    }
}

fn count(data: &Value, pointer: &str) -> Option<Replicas> {
    let count = data.pointer(pointer)?.as_i64()?;
    Some(Replicas::saturating(i128::from(count)))
}

fn text<'a>(data: &'a Value, pointer: &str) -> Option<&'a str> {
    data.pointer(pointer)?.as_str()
}

fn selector(data: &Value, shape: Shape) -> Option<String> {
    let selector = data.pointer("/spec/selector")?;
    match shape {
        Shape::Deployment | Shape::StatefulSet | Shape::ReplicaSet => {
            let labels = serde_json::from_value::<BTreeMap<String, String>>(selector.clone());
            let selector = match labels {
                // A ReplicationController's selector is a plain map of labels.
                Ok(labels) => labels.into_iter().collect(),
                Err(_) => Selector::try_from(serde_json::from_value::<LabelSelector>(selector.clone()).ok()?).ok()?,
            };
            Some(selector.to_string())
        }
        Shape::Custom => None,
    }
}

/// Returns the number of Ready replicas. Built-in kinds omit `status.readyReplicas` when it is 0. For a custom
/// resource, a missing field means that the number is unknown.
fn ready(data: &Value, shape: Shape) -> Option<Replicas> {
    let ready = count(data, "/status/readyReplicas");
    match shape {
        Shape::Deployment | Shape::StatefulSet | Shape::ReplicaSet => Some(ready.unwrap_or(Replicas::ZERO)),
        Shape::Custom => ready,
    }
}

fn template(object: &DynamicObject, shape: Shape) -> Option<String> {
    match shape {
        Shape::Deployment => {
            let annotations = object.metadata.annotations.as_ref()?;
            annotations.get("deployment.kubernetes.io/revision").cloned()
        }
        Shape::StatefulSet => text(&object.data, "/status/updateRevision").map(str::to_owned),
        // Editing a ReplicaSet's template does not replace its pods, so its revision is a constant.
        Shape::ReplicaSet => Some("its".to_owned()),
        Shape::Custom => None,
    }
}

fn rollout(object: &DynamicObject, shape: Shape) -> Option<Rollout> {
    let data = &object.data;
    let lags = || {
        let seen = data
            .pointer("/status/observedGeneration")
            .and_then(Value::as_i64)
            .unwrap_or(0);
        object.metadata.generation.is_some_and(|generation| seen < generation)
    };
    match shape {
        Shape::Deployment | Shape::StatefulSet if lags() => Some(Rollout::GenerationLags),
        Shape::Deployment if replaces_pods(data) => Some(updating(data, stuck_from(data))),
        Shape::StatefulSet if rolls(data) => Some(updating(data, None)),
        Shape::Deployment | Shape::StatefulSet | Shape::ReplicaSet | Shape::Custom => None,
    }
}

/// Returns whether a Deployment is replacing outdated pods. Pods that do not exist, for example because a quota blocks
/// them, are not outdated. A paused Deployment replaces none.
fn replaces_pods(data: &Value) -> bool {
    let is_rolling = text(data, "/spec/strategy/type") != Some("Recreate") && data["spec"]["paused"] != true;
    has_outdated_pods(data) && is_rolling && !is_stuck(data)
}

fn has_outdated_pods(data: &Value) -> bool {
    count(data, "/status/updatedReplicas").unwrap_or_default() < count(data, "/status/replicas").unwrap_or_default()
}

fn updating(data: &Value, until: Option<Timestamp>) -> Rollout {
    Rollout::Updating {
        updated: count(data, "/status/updatedReplicas").unwrap_or(Replicas::ZERO),
        replicas: count(data, "/spec/replicas").unwrap_or(Replicas::new(1)),
        until,
    }
}

/// Returns whether the Deployment controller reports that the progress deadline has passed
/// (`pkg/controller/deployment/progress.go`). A stuck rollout no longer counts as a rollout.
fn is_stuck(data: &Value) -> bool {
    progressing(data).is_some_and(|condition| text(condition, "/reason") == Some("ProgressDeadlineExceeded"))
}

/// Returns the time at which a rollout counts as stuck, measured from the last update of the `Progressing` condition.
/// Scaling a Deployment also updates that condition, so its deadline then starts again (R18).
fn stuck_from(data: &Value) -> Option<Timestamp> {
    let last: Timestamp = text(progressing(data)?, "/lastUpdateTime")?.parse().ok()?;
    last.checked_add(progress_deadline(data)).ok()
}

fn progress_deadline(data: &Value) -> SignedDuration {
    let seconds = data.pointer("/spec/progressDeadlineSeconds").and_then(Value::as_i64);
    seconds
        .map_or(Startup::PROGRESS_DEADLINE, SignedDuration::from_secs)
        .min(LONGEST_DEADLINE)
}

fn progressing(data: &Value) -> Option<&Value> {
    conditions(data).find(|condition| text(condition, "/type") == Some("Progressing"))
}

fn condition<'a>(data: &'a Value, condition_type: &str, status: &str) -> Option<&'a Value> {
    let is_it = |condition: &&Value| {
        text(condition, "/type") == Some(condition_type) && text(condition, "/status") == Some(status)
    };
    conditions(data).find(is_it)
}

fn conditions(data: &Value) -> impl Iterator<Item = &Value> {
    let conditions = data.pointer("/status/conditions").and_then(Value::as_array);
    conditions.into_iter().flatten()
}

fn message(condition: Option<&Value>) -> Option<String> {
    text(condition?, "/message").map(str::to_owned)
}

/// Returns the time at which the operator last saw the rollout make progress, and the number of updated replicas at
/// that time. `known` is the result of the previous call.
pub(crate) fn last_progress(
    rollout: Rollout,
    known: Option<(Timestamp, Replicas)>,
    now: Timestamp,
) -> (Timestamp, Replicas) {
    let updated = match rollout {
        Rollout::Updating { updated, .. } => updated,
        Rollout::GenerationLags => Replicas::ZERO,
    };
    known.filter(|(_, known)| *known == updated).unwrap_or((now, updated))
}

/// Adds the default progress deadline to a rollout that has none. The deadline is measured from the rollout's last
/// progress.
pub(crate) fn with_default_deadline(rollout: Rollout, last_progress_at: Timestamp) -> Rollout {
    match rollout {
        Rollout::Updating {
            updated,
            replicas,
            until: None,
        } => Rollout::Updating {
            updated,
            replicas,
            until: last_progress_at.checked_add(Startup::PROGRESS_DEADLINE).ok(),
        },
        Rollout::Updating { .. } | Rollout::GenerationLags => rollout,
    }
}

#[cfg(test)]
mod tests;
