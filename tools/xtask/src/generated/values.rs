//! Generates the chart's README from the comments of `values.yaml`.

use anyhow::{Result, ensure};
use serde_json::Value;

const VALUES: &str = include_str!("../../../../config/chart/values.yaml");

const HEAD: &str = "<!-- Generated from values.yaml by `make generate`. Do not edit. -->
# The Helm chart of MetricAutoscaler

```sh
helm install metric-autoscaler config/chart -n metric-autoscaler --create-namespace --wait \\
  --set prometheus.url=http://prometheus-operated.monitoring:9090
```

[Install](../../docs/guide/install.md) says how to build the image, and has the values for each Prometheus.

| value | default | meaning |
|---|---|---|
";

/// Returns the page. It fails if a value has no comment above it.
pub(super) fn markdown() -> Result<String> {
    let defaults: Value = serde_saphyr::from_str(VALUES)?;
    let (mut rows, mut comment, mut parent) = (Vec::new(), Vec::new(), "");
    for line in VALUES.lines() {
        if let Some(text) = line.trim_start().strip_prefix("# ") {
            comment.push(
                text.strip_prefix("- ")
                    .map_or(text.to_owned(), |item| format!("`{item}`")),
            );
            continue;
        }
        let Some((key, value)) = line.split_once(':') else {
            continue;
        };
        let meaning = std::mem::take(&mut comment).join(" ");
        let (name, default) = if let Some(key) = key.strip_prefix("  ") {
            (format!("{parent}.{key}"), &defaults[parent][key])
        } else {
            parent = key;
            (key.to_owned(), &defaults[key])
        };
        if !value.is_empty() {
            ensure!(
                !meaning.is_empty(),
                "config/chart/values.yaml has no comment for {name}"
            );
            rows.push(format!("| `{name}` | `{default}` | {meaning} |\n"));
        }
    }
    Ok(format!("{HEAD}{}", rows.concat()))
}
