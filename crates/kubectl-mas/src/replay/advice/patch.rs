//! Writes a suggestion as a `kubectl patch` command and as YAML, for the user's own object.

use autoscaler_api::KIND;
use serde_json::{Map, Value, json};

use crate::autoscaler::Autoscaler;
use crate::manifest::{HPA, SCALED_OBJECT};
use crate::metric::Metric;
use crate::setting::Setting;
use crate::text::{quoted, yaml};

const TRIGGERS_COMMENT: &str = "# Change only these fields of the triggers, and keep the others.\n";

pub(crate) struct Edit {
    pub(crate) command: String,
    pub(crate) yaml: String,
    /// Whether the user's object has a field for each setting. If not, the command patches the `MetricAutoscaler` that
    /// `convert` creates, and the YAML is that whole object.
    pub(crate) patches_original: bool,
}

/// Returns the edit that applies `settings`. `result` is the autoscaler with these settings, as a `MetricAutoscaler`.
pub(crate) fn edit(named: &Autoscaler, settings: &[Setting], result: &Value) -> Edit {
    let own = match named.kind.as_str() {
        // Name the version, because kubectl would otherwise use the one that the server prefers.
        HPA => of_hpa(named, settings).map(|objects| ("hpa.v2.autoscaling", objects)),
        SCALED_OBJECT => of_scaled_object(named, settings).map(|objects| ("scaledobject", objects)),
        _ => None,
    };
    let patches_original = own.is_some() || named.kind == KIND;
    let (resource, [old, new]) = own.unwrap_or_else(|| ("mas", [named.object.clone(), result.clone()]));
    let patch = json!(json_patch::diff(&old, &new)).to_string();
    let [namespace, name, patch] = [&named.namespace, &named.name, &patch].map(|word| quoted(word));
    Edit {
        command: format!("kubectl patch {resource} {name} -n {namespace} --type=json -p {patch}"),
        yaml: if patches_original {
            fragment(named, &old, &new)
        } else {
            yaml(result)
        },
        patches_original,
    }
}

/// Returns the changed fields as a merge patch, which kustomize also accepts. Triggers are the exception, because their
/// other fields may hold credentials.
fn fragment(named: &Autoscaler, old: &Value, new: &Value) -> String {
    let mut spec = difference(&old["spec"], &new["spec"]);
    let mut version = named.original["apiVersion"].clone();
    let mut comment = "";
    if named.kind == HPA && (spec["metrics"].is_array() || spec["behavior"].is_object()) {
        version = "autoscaling/v2".into();
        spec.get_mut("metrics")
            .and_then(Value::as_array_mut)
            .into_iter()
            .flatten()
            .for_each(add_types);
    }
    if let Some(Value::Array(triggers)) = spec.get_mut("triggers") {
        comment = TRIGGERS_COMMENT;
        for (index, trigger) in triggers.iter_mut().enumerate() {
            let changed = difference(&old["spec"]["triggers"][index], trigger);
            *trigger = json!({"type": trigger["type"]});
            json_patch::merge(trigger, &changed);
        }
    }
    // The namespace is left out, because a kustomization often sets it only after its patches.
    let metadata = json!({"name": named.name});
    comment.to_owned() + &yaml(&json!({"apiVersion": version, "kind": named.kind, "metadata": metadata, "spec": spec}))
}

/// Returns the JSON merge patch from `old` to `new`.
fn difference(old: &Value, new: &Value) -> Value {
    let (Value::Object(old), Value::Object(new)) = (old, new) else {
        return new.clone();
    };
    let mut changed = Map::new();
    for name in new.keys().chain(old.keys()) {
        let [before, after] = [old, new].map(|fields| fields.get(name).unwrap_or(&Value::Null));
        if before != after {
            changed.insert(name.clone(), difference(before, after));
        }
    }
    changed.into()
}

/// Adds the fields `type`, which an HPA's metric requires and ours may omit.
fn add_types(metric: &mut Value) {
    for kind in ["Resource", "ContainerResource", "Pods", "Object", "External"] {
        let source = kind[..1].to_ascii_lowercase() + &kind[1..];
        let Some(target) = metric.get_mut(&source).map(|source| &mut source["target"]) else {
            continue;
        };
        let kinds = [
            ("averageUtilization", "Utilization"),
            ("averageValue", "AverageValue"),
            ("value", "Value"),
        ];
        if let Some((_, kind)) = kinds.into_iter().find(|(field, _)| !target[field].is_null()) {
            target["type"] = kind.into();
        }
        metric["type"] = kind.into();
    }
}

/// Returns the HPA before and after the settings.
fn of_hpa(named: &Autoscaler, settings: &[Setting]) -> Option<[Value; 2]> {
    let mut stored = named.object.clone();
    if named.spec.metrics.is_empty() {
        // The API server has filled in the default metric.
        stored["spec"]["metrics"] = json!([named.metrics[0].spec]);
    }
    let mut patched = stored.clone();
    for setting in settings {
        match setting.steps().collect::<Vec<_>>()[..] {
            ["minReplicas" | "maxReplicas"] | ["behavior", ..] | ["metrics", _, _, "target", _] => {
                setting.apply(&mut patched).ok()?;
            }
            _ => return None,
        }
    }
    Some([stored, patched])
}

/// Returns the `ScaledObject` before and after the settings.
fn of_scaled_object(named: &Autoscaler, settings: &[Setting]) -> Option<[Value; 2]> {
    let mut patched = Value::clone(&named.original);
    for setting in settings {
        let steps: Vec<&str> = setting.steps().collect();
        let moved = match steps[..] {
            ["minReplicas"] => setting.moved_to("minReplicaCount"),
            ["maxReplicas"] => setting.moved_to("maxReplicaCount"),
            ["behavior", ..] => {
                setting.moved_to(&format!("advanced.horizontalPodAutoscalerConfig.{}", steps.join(".")))
            }
            ["metrics", index, .., "target", _] => {
                let metric = named.metrics.iter().find(|metric| index.parse() == Ok(metric.index))?;
                let field = if metric.query.is_some() { "threshold" } else { "value" };
                let trigger = metric.trigger_in(&named.original)?;
                let is_same = |other: &&Metric| other.trigger_in(&named.original) == Some(trigger);
                if named.metrics.iter().filter(is_same).count() > 1 {
                    return None;
                }
                // KEDA accepts only strings in a trigger's metadata.
                setting
                    .moved_to(&format!("triggers[{trigger}].metadata.{field}"))
                    .as_string()
            }
            _ => return None,
        };
        moved.apply(&mut patched).ok()?;
    }
    Some([Value::clone(&named.original), patched])
}
