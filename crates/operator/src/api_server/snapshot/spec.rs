//! The compact form in which a spec is cached. Metrics are kept as JSON text, because a parsed metric takes about a
//! kilobyte and is needed only to compile the spec.

use autoscaler_api::v1beta1::{Rebalance, Spec};
use autoscaler_api::{Membership, Mode, ScaleTargetRef, SpecError};
use kube::core::{DynamicObject, ObjectMeta};
use serde_json::{Value, json};

/// A cached spec: the fields that every evaluation reads, and the full spec as JSON text.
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
    pub(super) fn new(parsed: Spec, written: &Value) -> Self {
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
