//! Describes a changed setting as "old → new".

use serde_json::Value;

use crate::autoscaler::Autoscaler;
use crate::manifest::SCALED_OBJECT;
use crate::setting::Setting;
use crate::text::figure;

/// Returns a text such as "minReplicas 6 → 2".
pub(crate) fn describe(autoscaler: &Autoscaler, setting: &Setting) -> String {
    let policy = &autoscaler.policy;
    let written = setting.read(&autoscaler.object);
    let rules = |direction: &str| {
        if direction == "scaleUp" {
            &policy.scale_up
        } else {
            &policy.scale_down
        }
    };
    let bound = if autoscaler.kind == SCALED_OBJECT {
        "ReplicaCount"
    } else {
        "Replicas"
    };
    let new = setting.value();
    let steps: Vec<&str> = setting.steps().collect();
    match steps[..] {
        ["minReplicas"] => format!("min{bound} {} → {new}", policy.bounds.lowest()),
        ["maxReplicas"] => format!("max{bound} {} → {new}", policy.bounds.max()),
        ["behavior", direction, "stabilizationWindowSeconds"] => {
            format!("{direction} window {}s → {new}s", rules(direction).window.get())
        }
        ["behavior", direction, "tolerance"] => {
            format!(
                "{direction} tolerance {} → {new}",
                figure(rules(direction).tolerance.as_f64())
            )
        }
        ["behavior", direction, "policies"] if let Ok(new) = serde_json::from_str::<Value>(new) => {
            let old = written.map_or("default".to_owned(), policies);
            format!("{direction} policies {old} → {}", policies(&new))
        }
        ["metrics", index, .., "target", kind]
            if let Some(metric) = autoscaler.metrics.iter().find(|it| index.parse() == Ok(it.index))
                && let Some((_, old)) = metric.written_target() =>
        {
            let unit = if kind == "averageUtilization" { "%" } else { "" };
            format!("{} target {}{unit} → {new}{unit}", metric.name(), plain(&old))
        }
        ["forecast"] if new == "null" => "forecast on → off".to_owned(),
        ["forecast", _] if autoscaler.spec.forecast.is_none() => "forecast off → on".to_owned(),
        _ => format!(
            "{} {} → {new}",
            steps.join("."),
            written.map_or("default".to_owned(), plain)
        ),
    }
}

fn policies(list: &Value) -> String {
    let describe = |policy: &Value| {
        let unit = if policy["type"] == "Percent" { "%" } else { " pods" };
        format!("{}{unit} in {}s", policy["value"], policy["periodSeconds"])
    };
    let all: Vec<String> = list.as_array().into_iter().flatten().map(describe).collect();
    all.join(" or ")
}

fn plain(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}
