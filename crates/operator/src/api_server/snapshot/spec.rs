//! A spec as it is kept between two edits. Parsed, a single metric takes a kilobyte, and only compiling reads it.

use autoscaler_api::v1beta1::Spec;
use autoscaler_api::{Membership, Mode, ScaleTargetRef, SpecError};
use kube::core::{DynamicObject, ObjectMeta};
use serde_json::{Value, json};

/// The fields that every evaluation reads, and the whole as text.
#[derive(Debug)]
pub(crate) struct KeptSpec {
    pub scale_target_ref: ScaleTargetRef,
    pub mode: Mode,
    pub interval_seconds: i32,
    pub membership: Option<Membership>,
    text: Box<str>,
}

impl KeptSpec {
    /// `written` is what `parsed` was read from.
    pub(super) fn of(parsed: Spec, written: &Value) -> Self {
        Self {
            scale_target_ref: parsed.scale_target_ref,
            mode: parsed.mode,
            interval_seconds: parsed.interval_seconds,
            membership: parsed.membership,
            text: written.to_string().as_str().into(),
        }
    }

    /// All of it, parsed again.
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
