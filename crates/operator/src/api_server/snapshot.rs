//! One version of an autoscaler, as the API server has it: parsed, and nothing done about it.

mod spec;

use autoscaler_api::{MetricAutoscalerStatus, ScaleTargetRef, SpecError, VERSION, annotations, v1beta1};
use jiff::Timestamp;
use kube::ResourceExt;
use kube::core::DynamicObject;

use crate::api_server::FIELD_MANAGER;
pub(crate) use spec::KeptSpec;

/// One version of an autoscaler, as the watch delivered it.
#[derive(Debug)]
pub(crate) struct Snapshot {
    /// Namespace.
    pub namespace: String,
    /// Name.
    pub name: String,
    /// Identity.
    pub uid: String,
    /// Generation of the spec.
    pub generation: i64,
    /// Version of the object.
    pub resource_version: String,
    /// When it was created.
    pub created: Timestamp,
    /// It is being deleted.
    pub terminating: bool,
    /// Since when it is being deleted.
    pub deleted: Option<Timestamp>,
    /// It carries our finalizer.
    pub has_finalizer: bool,
    /// What people ask for by annotation.
    pub requests: Requests,
    /// The version of the API in which it is written to.
    pub version: &'static str,
    /// What is wanted, or what is wrong with it.
    pub parsed: Result<KeptSpec, SpecError>,
    /// What is to be scaled, even where the rest of the spec cannot be read.
    pub reference: Option<ScaleTargetRef>,
    /// Something of the status cannot be read.
    pub is_status_lost: bool,
    status: Option<Box<MetricAutoscalerStatus>>,
}

/// What people ask for by annotation (M6, M10, M14a).
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct Requests {
    /// The operation to take back, by its id.
    pub abort: Option<String>,
    /// The operation after whose abort the next one is to begin at once, by its id.
    pub retry: Option<String>,
    /// Members that may be forgotten without a drain.
    pub forget: Vec<String>,
}

impl Requests {
    fn of(object: &DynamicObject) -> Self {
        let written = |name: &str| object.annotations().get(name).map(|value| value.trim().to_owned());
        let names = |text: String| text.split(',').map(|name| name.trim().to_owned()).collect::<Vec<_>>();
        Self {
            abort: written(annotations::ABORT),
            retry: written(annotations::RETRY),
            forget: written(annotations::FORGET).map(names).unwrap_or_default(),
        }
    }
}

/// Namespace and name.
pub(crate) type Key = (String, String);

impl Snapshot {
    /// By which it is known among the present ones.
    pub(crate) fn key(&self) -> Key {
        (self.namespace.clone(), self.name.clone())
    }

    /// Parses an object leniently. None for an object without identity, which no API server sends.
    pub(crate) fn of(object: &DynamicObject) -> Option<Self> {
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
            requests: Requests::of(object),
            version: version(object),
            parsed: parsed.spec.map(|spec| KeptSpec::of(spec, &object.data["spec"])),
            reference: parsed.reference,
            is_status_lost: parsed.status_error.is_some(),
            status: parsed.status.map(Box::new),
        })
    }

    /// The same for a worker that runs, which knows the status better than the watch does.
    pub(crate) fn without_status(mut object: DynamicObject) -> Option<Self> {
        object.data.as_object_mut()?.swap_remove("status");
        Self::of(&object)
    }

    /// What is wanted, if it could be read.
    pub(crate) fn spec(&self) -> Option<&KeptSpec> {
        self.parsed.as_ref().ok()
    }

    /// Whether people ask for the same in both versions.
    pub(crate) fn asks_as(&self, other: &Self) -> bool {
        self.generation == other.generation
            && self.terminating == other.terminating
            && self.requests == other.requests
            && self.spec().is_some() == other.spec().is_some()
    }

    /// What the status says.
    pub(crate) fn status(&self) -> Option<&MetricAutoscalerStatus> {
        self.status.as_deref()
    }
}

/// The version that people use. A server-side apply converts an object to the version of each of its managers, ours included. So it
/// fails for ever if we wrote `v1beta1` and an older definition comes back; and if we wrote `v1alpha1` and a metric loses its name.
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
