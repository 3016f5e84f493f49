//! Builds the `kubectl patch` command that applies a suggestion to the user's own object.

use autoscaler_api::KIND;
use json_patch::Patch;
use serde_json::{Value, json};

use crate::autoscaler::Autoscaler;
use crate::convert::{HPA, SCALED_OBJECT};
use crate::metric::Metric;
use crate::setting::Setting;
use crate::text::quoted;

/// Returns the command, and whether it patches the original object. If that object has no field for one of the
/// settings, the command applies `patch` to the `MetricAutoscaler` that `convert` creates.
pub(super) fn command(named: &Autoscaler, settings: &[Setting], patch: &Patch) -> (String, bool) {
    let own = match named.kind.as_str() {
        // Name the version, because kubectl would otherwise use the one that the server prefers.
        HPA => of_hpa(named, settings).map(|patch| ("hpa.v2.autoscaling", patch)),
        SCALED_OBJECT => of_scaled_object(named, settings).map(|patch| ("scaledobject", patch)),
        _ => None,
    };
    let patches_original = own.is_some() || named.kind == KIND;
    let (resource, patch) = own.unwrap_or(("mas", patch.clone()));
    let [namespace, name, patch] = [&named.namespace, &named.name, &json!(patch).to_string()].map(|word| quoted(word));
    let command = format!("kubectl patch {resource} {name} -n {namespace} --type=json -p {patch}");
    (command, patches_original)
}

fn of_hpa(named: &Autoscaler, settings: &[Setting]) -> Option<Patch> {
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
    Some(json_patch::diff(&stored, &patched))
}

fn of_scaled_object(named: &Autoscaler, settings: &[Setting]) -> Option<Patch> {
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
    Some(json_patch::diff(&named.original, &patched))
}
