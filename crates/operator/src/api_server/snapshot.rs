//! A parsed, immutable snapshot of a MetricAutoscaler object.

mod requests;

use autoscaler_api::v1beta1::Rebalance;
use autoscaler_api::{
    Membership, MetricAutoscalerStatus, Mode, ScaleTargetRef, SpecError, VERSION, annotations, v1beta1,
};
use jiff::Timestamp;
use kube::ResourceExt;
use kube::core::{DynamicObject, ObjectMeta};
use serde_json::{Value, json};

use crate::api_server::FIELD_MANAGER;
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
    /// Whether the autoscaler is being deleted.
    pub terminating: bool,
    /// The `metadata.deletionTimestamp`.
    pub deleted: Option<Timestamp>,
    /// Whether the autoscaler has the operator's finalizer.
    pub has_finalizer: bool,
    /// The user's requests from annotations.
    pub requests: Requests,
    /// The API version that the operator uses to write to this object.
    pub version: &'static str,
    /// The parsed spec, or the reason why it is invalid.
    pub parsed: Result<CachedSpec, SpecError>,
    /// The scale target. It may be available even if the rest of the spec is invalid.
    pub reference: Option<ScaleTargetRef>,
    /// Whether part of the stored status could not be parsed.
    pub is_status_lost: bool,
    status: Option<Box<v1beta1::Status>>,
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
        let (metadata, parsed) = (&object.metadata, v1beta1::Spec::parse(object));
        Some(Self {
            namespace: metadata.namespace.clone()?,
            name: metadata.name.clone()?,
            uid: metadata.uid.clone()?,
            generation: metadata.generation.unwrap_or_default(),
            resource_version: metadata.resource_version.clone()?,
            created: object.creation_timestamp().map_or(Timestamp::MAX, |time| time.0),
            terminating: metadata.deletion_timestamp.is_some(),
            deleted: metadata.deletion_timestamp.as_ref().map(|time| time.0),
            has_finalizer: object.finalizers().iter().any(|name| name == annotations::FINALIZER),
            requests: Requests::from_annotations(object),
            version: version(object),
            parsed: parsed.spec.map(|spec| CachedSpec::new(spec, &object.data["spec"])),
            reference: parsed.reference,
            is_status_lost: parsed.status_error.is_some(),
            status: parsed
                .status
                .map(|base| Box::new(whole_status(base, &object.data["status"]))),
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

    /// Returns whether the user asks for the same thing in both revisions. Compares the generation, the deletion state,
    /// the requests in annotations, and whether the spec is valid.
    pub(crate) fn has_same_requests(&self, other: &Self) -> bool {
        self.generation == other.generation
            && self.terminating == other.terminating
            && self.requests == other.requests
            && self.spec().is_some() == other.spec().is_some()
    }

    /// Explains how to end a deletion that the operator's finalizer blocks. The advice is not to bind a role, because
    /// no `RoleBinding` can be created in a namespace that is being deleted (M13).
    pub(crate) fn finalizer_advice(&self) -> String {
        let Self { namespace, name, .. } = self;
        format!(
            "the operator is not allowed to remove this MetricAutoscaler's finalizer, because the namespace's \
             RoleBinding is gone: set the chart value members.clusterRights=true, or run kubectl patch mas \
             {name} -n {namespace} --type=merge -p '{{\"metadata\": {{\"finalizers\": null}}}}'"
        )
    }

    /// Returns the stored status.
    pub(crate) fn status(&self) -> Option<&MetricAutoscalerStatus> {
        self.status.as_ref().map(|status| &status.base)
    }

    /// Removes and returns the stored status. A worker keeps its own copy, so its snapshot needs none.
    pub(crate) fn take_status(&mut self) -> v1beta1::Status {
        *self.status.take().unwrap_or_default()
    }
}

/// Adds the fields that the lenient parser does not return. Each is parsed alone, so that a malformed one costs no other.
fn whole_status(base: MetricAutoscalerStatus, stored: &Value) -> v1beta1::Status {
    let mut status = v1beta1::Status::from(base);
    status.effective_mode = serde_json::from_value(stored["effectiveMode"].clone()).ok();
    status.operator_lease = stored["operatorLease"].as_str().map(str::to_owned);
    status.queries_with_series = stored["queriesWithSeries"].as_str().map(str::to_owned);
    status.readiness_loss = stored["readinessLoss"].as_str().map(str::to_owned);
    status.rebalance = serde_json::from_value(stored["rebalance"].clone()).ok();
    status.replicas_reset = serde_json::from_value(stored["replicasReset"].clone()).ok();
    status
}

/// Returns the API version in which the operator writes to this autoscaler. It matches the version that the user
/// writes.
///
/// Server-side apply converts an object to the version of each field manager, including the operator. If the operator
/// has written `v1beta1` and the CRD is rolled back to an older release, every later apply fails. If it has written
/// `v1alpha1`, applies fail as soon as a metric has no name.
fn version(object: &DynamicObject) -> &'static str {
    let others = object
        .managed_fields()
        .iter()
        .filter(|entry| entry.manager.as_deref() != Some(FIELD_MANAGER));
    let mut versions = others.filter_map(|entry| entry.api_version.as_deref());
    let metrics = object.data["spec"]["metrics"].as_array();
    let lacks_a_name = metrics.into_iter().flatten().any(|metric| metric["name"].is_null());
    if lacks_a_name || versions.any(|version| version.ends_with(v1beta1::VERSION)) {
        v1beta1::VERSION
    } else {
        VERSION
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
    fn new(parsed: v1beta1::Spec, written: &Value) -> Self {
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
    pub(crate) fn whole(&self) -> Result<v1beta1::Spec, SpecError> {
        let written: Value =
            serde_json::from_str(&self.text).map_err(|error| SpecError::new("spec", error.to_string()))?;
        let object = DynamicObject {
            types: None,
            metadata: ObjectMeta::default(),
            data: json!({"spec": written}),
        };
        v1beta1::Spec::parse(&object).spec
    }
}
