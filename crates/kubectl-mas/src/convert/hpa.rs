//! Converts the spec of a `HorizontalPodAutoscaler`. Accepts the field names of all versions, because manifests often
//! do not match their `apiVersion`.

use anyhow::{Context, Result};
use serde_json::{Map, Value, json};

use super::draft::Draft;
use crate::datadog::DatadogMetric;

const CPU_OF_V1: &str = "targetCPUUtilizationPercentage";

/// The fields of a metric in `autoscaling/v2beta1`, each with its new path in `autoscaling/v2`.
const RENAMED: [(&str, [&str; 2]); 7] = [
    ("metricName", ["metric", "name"]),
    ("metricSelector", ["metric", "selector"]),
    ("selector", ["metric", "selector"]),
    ("targetAverageUtilization", ["target", "averageUtilization"]),
    ("targetAverageValue", ["target", "averageValue"]),
    ("averageValue", ["target", "averageValue"]),
    ("targetValue", ["target", "value"]),
];

pub(super) fn fill(draft: &mut Draft, hpa: &Value) -> Result<()> {
    let spec = &hpa["spec"];
    let of_v1 = annotation(hpa, "metrics")?;
    let mut metrics = Vec::new();
    for (field, list) in [("spec.metrics", &spec["metrics"]), ("the metrics annotation", &of_v1)] {
        let list: Option<Vec<Map<String, Value>>> = serde_json::from_value(list.clone())
            .ok()
            .with_context(|| format!("{field} is not a list of metrics"))?;
        metrics.extend(list.into_iter().flatten().map(in_v2));
    }
    if let Some(percent) = spec.get(CPU_OF_V1) {
        let target = json!({"type": "Utilization", "averageUtilization": percent});
        metrics.push(json!({"type": "Resource", "resource": {"name": "cpu", "target": target}}));
    }
    for field in ["minReplicas", "maxReplicas"] {
        draft.spec()[field] = spec[field].clone();
    }
    for (index, metric) in metrics.iter().enumerate() {
        if let Some(datadog) = metric["external"]["metric"]["name"]
            .as_str()
            .and_then(DatadogMetric::named_by)
        {
            draft.note(format!("/spec/metrics/{index}"), datadog.warning());
        }
    }
    draft.spec()["metrics"] = metrics.into();
    draft.spec()["behavior"] = match spec.get("behavior") {
        Some(behavior) => behavior.clone(),
        None => uncapitalized(annotation(hpa, "behavior")?),
    };
    // An HPA removes its last replica when the window ends, whereas the operator waits at least 300 s by default.
    let window = draft.spec()["behavior"]["scaleDown"]["stabilizationWindowSeconds"].as_u64();
    if spec["minReplicas"] == 0
        && let Some(seconds @ 0..300) = window
    {
        draft.spec()["cooldown"] = json!({"scaleToZeroSeconds": seconds});
    }
    if let Some(seconds) = spec.get("syncPeriodSeconds") {
        draft.spec()["intervalSeconds"] = seconds.clone();
    }
    let known = [
        "syncPeriodSeconds",
        "scaleTargetRef",
        "minReplicas",
        "maxReplicas",
        "metrics",
        "behavior",
        CPU_OF_V1,
    ];
    draft.note_others("/spec", "spec.", spec, &known);
    Ok(())
}

fn in_v2(mut metric: Map<String, Value>) -> Value {
    for (kind, source) in &mut metric {
        let Value::Object(source) = source else { continue };
        if kind == "object" && !source.contains_key("describedObject") {
            let described = source.shift_remove("target");
            source.insert("describedObject".to_owned(), described.into());
        }
        // In `v2beta1`, an object metric has a `targetValue` even if it uses `averageValue`. Drop the unused one.
        if source.contains_key("averageValue") {
            source.shift_remove("targetValue");
        }
        for (old, [parent, name]) in RENAMED {
            if let Some(value) = source.shift_remove(old)
                && let Value::Object(parent) = source.entry(parent).or_insert_with(|| json!({}))
            {
                parent.insert(name.to_owned(), value);
            }
        }
    }
    metric.into()
}

/// Parses one of the JSON annotations in which `autoscaling/v1` stores the fields of later versions.
fn annotation(hpa: &Value, name: &str) -> Result<Value> {
    let name = format!("autoscaling.alpha.kubernetes.io/{name}");
    let text = hpa["metadata"]["annotations"][&name].as_str().unwrap_or("null");
    serde_json::from_str(text).with_context(|| format!("the annotation {name} is not JSON"))
}

/// Lowercases the first letter of each key, because the `behavior` annotation uses Go's field names.
fn uncapitalized(value: Value) -> Value {
    let field = |(mut name, value): (String, Value)| {
        if let Some(first) = name.get_mut(..1) {
            first.make_ascii_lowercase();
        }
        (name, uncapitalized(value))
    };
    match value {
        Value::Object(fields) => fields.into_iter().map(field).collect(),
        Value::Array(items) => items.into_iter().map(uncapitalized).collect(),
        other => other,
    }
}
