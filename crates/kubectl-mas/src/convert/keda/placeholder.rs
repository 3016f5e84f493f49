//! Stands in for the triggers that no known query replaces, so that the rest of a `ScaledObject` converts to a draft.

use autoscaler_core::Quantity;
use serde_json::{Value, json};

use super::{exact_cron, triggers};
use crate::keda_fields::optional;

/// Returns a copy of a `ScaledObject` in which a placeholder replaces each trigger that cannot be converted. Returns
/// `None` if there is no such trigger, or if one has a mistake that a query would not repair.
pub(in crate::convert) fn with_placeholders(object: &Value) -> Option<Value> {
    let mut copy = object.clone();
    for trigger in copy.pointer_mut("/spec/triggers")?.as_array_mut()? {
        if exact_cron(trigger).is_some() || triggers::convert(trigger).is_ok() {
            continue;
        }
        let kind = optional(trigger, "type")?;
        if ["prometheus", "cpu", "memory", "cron"].contains(&kind.as_str()) {
            return None;
        }
        let metadata = &trigger["metadata"];
        let default = kind.ends_with("kafka").then(|| "10".to_owned());
        *trigger = json!({
            "type": triggers::PLACEHOLDER, "name": optional(trigger, "name").unwrap_or(kind), "metricType": trigger["metricType"],
            "metadata": {"threshold": threshold(metadata, false).or(default), "activationThreshold": threshold(metadata, true)},
        });
    }
    (copy != *object).then_some(copy)
}

/// Guesses a trigger's threshold or its activation threshold. Each scaler has its own name for them, such as
/// `targetValue` or `activationMessageCount`.
fn threshold(metadata: &Value, is_activation: bool) -> Option<String> {
    for word in ["target", "threshold", "value", "length", "count", "size"] {
        for field in metadata.as_object()?.keys() {
            let name = field.to_ascii_lowercase();
            let is_other = ["min", "max", "dimension", "page"]
                .iter()
                .any(|it| name.starts_with(it));
            if name.contains(word)
                && name.starts_with("activation") == is_activation
                && !is_other
                && let Some(value) = optional(metadata, field)
                && value.parse().is_ok_and(|amount: Quantity| amount > Quantity::ZERO)
            {
                return Some(value);
            }
        }
    }
    None
}
