//! Whether the chart and `config/` install the same, as the real helm and kubectl render them.
//!
//! The chart's templates read the manifests of `config/` through symbolic links, and change only what the values say.

use std::collections::BTreeMap;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use similar::TextDiff;

/// Folders of `config/`, and the flags with which the chart is the same.
const SAME: [(&[&str], &str); 3] = [
    (&["default"], "--namespace=metric-autoscaler --include-crds"),
    (&["namespaced"], "--namespace=default --set=namespaced=true"),
    (
        &["strict", "guard", "monitoring"],
        "--namespace=metric-autoscaler --include-crds --set=strict.enabled=true,members.guard=true,monitoring.enabled=true",
    ),
];

/// `config/` has an address from the start, the chart has none.
const TEMPLATE: &str = "helm template any-name config/chart --set=prometheus.url=http://prometheus.monitoring.svc:9090";

/// A unified diff for each way to install in which they differ.
pub(crate) fn differences(root: &Path) -> Result<Vec<String>> {
    let mut diffs = Vec::new();
    for (folders, flags) in SAME {
        let mut of_config = Vec::new();
        for folder in folders {
            of_config.extend(render(root, &format!("kubectl kustomize config/{folder}"))?);
        }
        let of_chart = render(root, &format!("{TEMPLATE} {flags}"))?;
        let (of_config, of_chart) = (comparable(of_config), comparable(of_chart));
        if of_config != of_chart {
            let (config, chart) = (
                format!("config/{}", folders.join(" + ")),
                format!("the chart with {flags}"),
            );
            diffs.push(
                TextDiff::from_lines(&of_config, &of_chart)
                    .unified_diff()
                    .header(&config, &chart)
                    .to_string(),
            );
        }
    }
    Ok(diffs)
}

fn render(root: &Path, command: &str) -> Result<Vec<Value>> {
    let words: Vec<&str> = command.split(' ').collect();
    let output = Command::new(words[0]).args(&words[1..]).current_dir(root).output();
    let output = output.with_context(|| format!("failed to run {command}"))?;
    ensure!(
        output.status.success(),
        "{command}: {}",
        String::from_utf8_lossy(&output.stderr)
    );
    Ok(serde_saphyr::from_multiple(&String::from_utf8(output.stdout)?)?)
}

/// In one order, and without what differs on purpose: Helm makes the namespace itself, and needs no `ConfigMap` of variables.
fn comparable(objects: Vec<Value>) -> String {
    let key = |kind: &Value, name: &Value| format!("{kind} {name}");
    let objects = objects.into_iter().filter(|object| object["kind"] != "Namespace");
    let mut objects: BTreeMap<_, _> = objects
        .map(|object| (key(&object["kind"], &object["metadata"]["name"]), object))
        .collect();
    let mut deployment = objects
        .remove(&key(&json!("Deployment"), &json!("metric-autoscaler")))
        .unwrap_or_default();
    if let Some(container) = deployment.pointer_mut("/spec/template/spec/containers/0") {
        let name = &container["envFrom"].take()[0]["configMapRef"]["name"];
        let settings = objects.remove(&key(&json!("ConfigMap"), name)).unwrap_or_default();
        let settings = settings["data"].as_object().into_iter().flatten();
        if let Some(variables) = container["env"].as_array_mut() {
            variables.extend(settings.map(|(name, value)| json!({"name": name, "value": value})));
            variables.sort_by_key(|variable| variable["name"].to_string());
        }
    }
    let mut all = json!([deployment, objects]);
    all.sort_all_objects();
    format!("{all:#}\n")
}
