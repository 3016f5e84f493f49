//! Checks that the Helm chart and `config/` install the same objects, as rendered by the real helm and kubectl.
//! Neither command contacts a cluster.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use similar::TextDiff;

/// Pairs of `config/` folders and the Helm flags that must render the same objects.
const SAME: [(&[&str], &str); 3] = [
    (&["default"], "--namespace=metric-autoscaler --include-crds"),
    (&["namespaced"], "--namespace=default --set=namespaced=true"),
    (
        &["strict", "monitoring"],
        "--namespace=metric-autoscaler --include-crds --set=strict.enabled=true,monitoring.enabled=true",
    ),
];

/// The base Helm command. It sets the Prometheus URL, because `config/` has a default for it and the chart does not.
const TEMPLATE: &str = "helm template any-name config/chart --set=prometheus.url=http://prometheus.monitoring.svc:9090";

/// Returns a unified diff for each installation variant in which the chart and `config/` differ.
pub(crate) fn differences(root: &Path) -> Result<Vec<String>> {
    let mut diffs = Vec::new();
    for (folders, flags) in SAME {
        let mut from_config = Vec::new();
        for folder in folders {
            from_config.extend(render(root, &format!("kubectl kustomize config/{folder}"))?);
        }
        let from_chart = render(root, &format!("{TEMPLATE} {flags}"))?;
        let (from_config, from_chart) = (comparable(from_config), comparable(from_chart));
        if from_config != from_chart {
            let (config, chart) = (
                format!("config/{}", folders.join(" + ")),
                format!("the chart with {flags}"),
            );
            diffs.push(
                TextDiff::from_lines(&from_config, &from_chart)
                    .unified_diff()
                    .header(&config, &chart)
                    .to_string(),
            );
        }
    }
    Ok(diffs)
}

/// Checks the chart as git may check it out on Windows. With CRLF, it must render the same objects. Without symbolic
/// links, it must fail with that cause.
pub(crate) fn windows_violations(root: &Path) -> Result<Vec<String>> {
    let checkout = tempfile::tempdir()?;
    let chart = checkout.path().join("config/chart");
    copy_with_crlf(&root.join("config/chart"), &chart)?;
    let mut found = Vec::new();
    for (_, flags) in SAME {
        // Two headers make a value of several lines.
        let command = format!("{TEMPLATE} {flags} --set=prometheus.headers.A=a,prometheus.headers.B=b");
        if render(checkout.path(), &command)? != render(root, &command)? {
            found.push(format!("with CRLF line endings, this renders other objects: {command}"));
        }
    }

    fs::remove_dir_all(chart.join("config"))?;
    let names_links = |error: anyhow::Error| error.to_string().contains("lacks the symbolic links");
    if !render(checkout.path(), TEMPLATE).is_err_and(names_links) {
        found.push("without its symbolic links, the chart does not fail with that cause".to_owned());
    }
    Ok(found)
}

/// Checks that the values for the pod reach their fields, and that `commonLabels` reaches every object.
pub(crate) fn ignored_values(root: &Path) -> Result<Vec<String>> {
    let values = [
        ("affinity", "/affinity", json!({"nodeAffinity": {}})),
        (
            "topologySpreadConstraints",
            "/topologySpreadConstraints",
            json!([{"maxSkew": 2}]),
        ),
        (
            "podSecurityContext.runAsNonRoot",
            "/securityContext/runAsNonRoot",
            json!(false),
        ),
        (
            "containerSecurityContext.runAsUser",
            "/containers/0/securityContext/runAsUser",
            json!(1000),
        ),
        ("extraVolumes[0]", "/volumes/2", json!({"name": "ca"})),
        (
            "extraVolumeMounts[0]",
            "/containers/0/volumeMounts/2",
            json!({"name": "ca", "mountPath": "/ca"}),
        ),
    ];
    let command = format!("{TEMPLATE} {}", SAME[2].1.replace(" --include-crds", ""));
    let flags = values
        .iter()
        .map(|(name, _, value)| format!(" --set-json={name}={value}"));
    let flags = flags.collect::<Vec<_>>().concat();
    let objects = render(
        root,
        &format!("{command}{flags} --set=commonLabels.team=a,prometheus.caFile=/ca/ca.crt"),
    )?;

    let mut found = Vec::new();
    let labeled = objects.iter().filter(|it| it["metadata"]["labels"]["team"] == "a");
    if labeled.count() != render(root, &command)?.len() {
        found.push("with commonLabels, an object of the chart is missing or lacks the label".to_owned());
    }
    let deployment = objects.iter().find(|it| it["kind"] == "Deployment");
    let pod = &deployment.context("the chart has no Deployment")?["spec"]["template"]["spec"];
    for (name, pointer, value) in values {
        if pod.pointer(pointer) != Some(&value) {
            found.push(format!("the chart ignores the value {name}"));
        }
    }
    Ok(found)
}

/// Copies a file or a directory, and follows symbolic links.
fn copy_with_crlf(from: &Path, to: &Path) -> Result<()> {
    if from.is_file() {
        return Ok(fs::write(to, fs::read_to_string(from)?.replace('\n', "\r\n"))?);
    }
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let name = entry?.file_name();
        copy_with_crlf(&from.join(&name), &to.join(&name))?;
    }
    Ok(())
}

fn render(root: &Path, command: &str) -> Result<Vec<Value>> {
    let words: Vec<&str> = command.split(' ').collect();
    let output = Command::new(words[0])
        .args(&words[1..])
        .env("KUBERC", "off")
        .current_dir(root)
        .output();
    let output = output.with_context(|| format!("failed to run {command}"))?;
    ensure!(
        output.status.success(),
        "{command}: {}",
        String::from_utf8_lossy(&output.stderr)
    );
    Ok(serde_saphyr::from_multiple(&String::from_utf8(output.stdout)?)?)
}

/// Sorts the objects and removes the intended differences: Helm creates the namespace itself, and sets environment
/// variables without a `ConfigMap`.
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
