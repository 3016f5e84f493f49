//! A parsed, immutable snapshot of a MetricAutoscaler object.

mod requests;

use autoscaler_api::{Membership, Mode, Rebalance, ScaleTargetRef, Spec, SpecError, Status, annotations};
use jiff::Timestamp;
use kube::ResourceExt;
use kube::core::{DynamicObject, ObjectMeta};
use serde_json::{Value, json};

pub(crate) use requests::Requests;

/// One revision of an autoscaler, as the watch delivered it.
#[derive(Debug)]
pub(crate) struct Snapshot {
    pub namespace: String,
    pub name: String,
    pub uid: String,
    /// The `metadata.generation`, which increases when the spec changes.
    pub generation: i64,
    pub resource_version: String,
    /// The `metadata.creationTimestamp`.
    pub created: Timestamp,
    /// The `metadata.deletionTimestamp`.
    pub deleted: Option<Timestamp>,
    /// Whether the autoscaler has the operator's finalizer.
    pub has_finalizer: bool,
    /// Whether the autoscaler has the label by which the guard skips it.
    pub has_no_members_label: bool,
    /// The user's requests from annotations.
    pub requests: Requests,
    /// The parsed spec, or the reason why it is invalid.
    pub parsed: Result<CachedSpec, SpecError>,
    /// The scale target of an invalid spec, if that part can be read.
    lone_reference: Option<Box<ScaleTargetRef>>,
    /// Whether part of the stored status could not be parsed.
    pub is_status_lost: bool,
    status: Option<Box<Status>>,
}

/// The namespace and name of an autoscaler.
pub(crate) type Key = (String, String);

impl Snapshot {
    /// Returns the namespace and name, which are unique among existing autoscalers.
    pub(crate) fn key(&self) -> Key {
        (self.namespace.clone(), self.name.clone())
    }

    /// Parses an object leniently. Returns `None` only if the namespace, name, UID or `resourceVersion` is missing,
    /// which does not happen with a real API server.
    pub(crate) fn from_object(object: &DynamicObject) -> Option<Self> {
        let (metadata, parsed) = (&object.metadata, Spec::parse(object));
        Some(Self {
            namespace: metadata.namespace.clone()?,
            name: metadata.name.clone()?,
            uid: metadata.uid.clone()?,
            generation: metadata.generation.unwrap_or_default(),
            resource_version: metadata.resource_version.clone()?,
            created: object.creation_timestamp().map_or(Timestamp::MAX, |time| time.0),
            deleted: metadata.deletion_timestamp.as_ref().map(|time| time.0),
            has_finalizer: object.finalizers().iter().any(|name| name == annotations::FINALIZER),
            has_no_members_label: object.labels().contains_key(annotations::NO_MEMBERS),
            requests: Requests::from_annotations(object),
            lone_reference: if parsed.spec.is_ok() {
                None
            } else {
                parsed.reference.map(Box::new)
            },
            parsed: parsed.spec.map(|spec| CachedSpec::new(spec, &object.data["spec"])),
            is_status_lost: parsed.status_error.is_some(),
            status: parsed.status.map(Box::new),
        })
    }

    /// Parses an autoscaler without its status. Used if a worker task already runs the autoscaler, because that task
    /// has a more recent status in memory.
    pub(crate) fn without_status(mut object: DynamicObject) -> Option<Self> {
        object.data.as_object_mut()?.swap_remove("status");
        Self::from_object(&object)
    }

    /// Returns the spec, if it could be parsed.
    pub(crate) fn spec(&self) -> Option<&CachedSpec> {
        self.parsed.as_ref().ok()
    }

    /// Returns the scale target. It may be available even if the rest of the spec is invalid.
    pub(crate) fn reference(&self) -> Option<&ScaleTargetRef> {
        let parsed = self.spec().map(|spec| &spec.scale_target_ref);
        parsed.or(self.lone_reference.as_deref())
    }

    /// Returns whether the user asks for the same thing in both revisions. Compares the generation, the deletion state,
    /// the requests in annotations, and whether the spec is valid.
    pub(crate) fn has_same_requests(&self, other: &Self) -> bool {
        self.generation == other.generation
            && self.is_terminating() == other.is_terminating()
            && self.requests == other.requests
            && self.spec().is_some() == other.spec().is_some()
    }

    /// Returns whether the autoscaler is being deleted.
    pub(crate) fn is_terminating(&self) -> bool {
        self.deleted.is_some()
    }

    /// Explains how to end a deletion that the operator's finalizer blocks. The advice names a cluster-wide role, because
    /// no `RoleBinding` can be created in a namespace that is being deleted (M13).
    pub(crate) fn finalizer_advice(&self) -> String {
        let Self { namespace, name, .. } = self;
        format!(
            "the operator is not allowed to remove this MetricAutoscaler's finalizer, because the namespace's \
             RoleBinding is gone: bind the ClusterRole metric-autoscaler-metadata of config/guard to it, or run \
             kubectl patch mas {name} -n {namespace} --type=merge -p '{{\"metadata\": {{\"finalizers\": null}}}}'"
        )
    }

    /// Returns the stored status.
    pub(crate) fn status(&self) -> Option<&Status> {
        self.status.as_deref()
    }

    /// Removes and returns the stored status. A worker keeps its own copy, so its snapshot needs none.
    pub(crate) fn take_status(&mut self) -> Status {
        *self.status.take().unwrap_or_default()
    }
}

/// A cached spec: the fields that every evaluation reads, and the full spec as JSON text. A parsed metric takes
/// about a kilobyte, and is needed only to compile the spec.
#[derive(Debug)]
pub(crate) struct CachedSpec {
    pub scale_target_ref: ScaleTargetRef,
    pub mode: Mode,
    pub interval_seconds: i32,
    pub membership: Option<Membership>,
    pub rebalance: Option<Rebalance>,
    text: Box<str>,
}

impl CachedSpec {
    /// Creates the cached form. `written` is the JSON that `parsed` was parsed from.
    fn new(parsed: Spec, written: &Value) -> Self {
        Self {
            scale_target_ref: parsed.scale_target_ref,
            mode: parsed.mode,
            interval_seconds: parsed.interval_seconds,
            membership: parsed.membership,
            rebalance: parsed.rebalance,
            text: written.to_string().as_str().into(),
        }
    }

    /// Parses and returns the full spec.
    pub(crate) fn whole(&self) -> Result<Spec, SpecError> {
        let written: Value =
            serde_json::from_str(&self.text).map_err(|error| SpecError::new("spec", error.to_string()))?;
        let object = DynamicObject {
            types: None,
            metadata: ObjectMeta::default(),
            data: json!({"spec": written}),
        };
        Spec::parse(&object).spec
    }
}
