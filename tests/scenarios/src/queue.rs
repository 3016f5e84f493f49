//! The `spec.queue` of a scenario, which the operator's own code validates and compiles.

use std::time::Duration;

use autoscaler_api::SpecError;
use autoscaler_core::ScalingRules;
use autoscaler_evaluation::spec::CompiledSpec;
use serde_json::{Map, Value, json};

use crate::probe::STATEFUL_SET;
use crate::scenario::Metric;

/// A queue.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Queue {
    /// The fields as a manifest has them.
    pub fields: Map<String, Value>,
    /// The queries among them, as metrics with names such as `queue.waiting`.
    pub queries: Vec<Metric>,
}

impl Queue {
    /// Compiles a spec that has only this queue. A tolerance counts as the user's own if it is not the default.
    pub(crate) fn compile(&self, may_sleep: bool, scale_up: &ScalingRules) -> Result<CompiledSpec, SpecError> {
        let mut spec = json!({
            "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "StatefulSet", "name": STATEFUL_SET},
            "minReplicas": u8::from(!may_sleep), "maxReplicas": 1, "queue": self.fields,
        });
        if scale_up.tolerance != ScalingRules::default_scale_up().tolerance {
            spec["behavior"] = json!({"scaleUp": {"tolerance": scale_up.tolerance.to_string()}});
        }
        let spec = serde_json::from_value(spec).map_err(|error| SpecError::new("spec.queue", error.to_string()))?;
        CompiledSpec::new(&spec, Duration::ZERO)
    }
}
