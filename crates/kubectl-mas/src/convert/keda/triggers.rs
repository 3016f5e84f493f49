//! Converts the triggers of a `ScaledObject` to metrics.

use anyhow::{Context, Result, bail, ensure};
use autoscaler_api::limits::MAX_METRIC_NAME;
use serde_json::{Value, json};

use super::exporters::{self, ExporterQuery};
use super::fields::{amount, count, flag, optional, text};
use crate::convert::cron;
use crate::convert::draft::{Draft, Effect, is_label};
use crate::prometheus::split_url;

/// The known metadata keys of the triggers that need no exporter. KEDA itself no longer reads `metricName`.
const METADATA: [&str; 15] = [
    "query",
    "threshold",
    "activationThreshold",
    "ignoreNullValues",
    "serverAddress",
    "authModes",
    "customHeaders",
    "metricName",
    "type",
    "value",
    "containerName",
    "timezone",
    "start",
    "end",
    "desiredReplicas",
];

/// A converted trigger.
pub(super) struct Converted {
    /// The metric. Its `name` is null, and is set later. The key exists so that it comes first in the YAML.
    metric: Value,
    notes: Vec<String>,
    needs_exporter: bool,
}

/// Converts the supported triggers to metrics. Also returns whether all triggers are supported.
pub(super) fn metrics(draft: &mut Draft, triggers: &[&Value]) -> Result<(Vec<Value>, bool)> {
    let (mut metrics, mut unsupported) = (Vec::new(), Vec::new());
    for trigger in triggers {
        let place = format!("/spec/metrics/{}", metrics.len());
        let Converted {
            mut metric,
            notes,
            needs_exporter,
        } = match convert(trigger) {
            Ok(converted) => converted,
            Err(why) => {
                let kind = trigger["type"].as_str().unwrap_or("without a type");
                unsupported.push(format!("the trigger {kind} cannot be converted: {why:#}"));
                continue;
            }
        };
        metric["name"] = trigger["name"]
            .as_str()
            .filter(|name| is_label(name) && name.len() <= MAX_METRIC_NAME)
            .into();
        metrics.push(metric);
        for note in notes {
            draft.note_effect(
                if needs_exporter {
                    Effect::Uncertain
                } else {
                    Effect::None
                },
                &place,
                note,
            );
        }
        if !needs_exporter {
            draft.note_others(&place, "", &trigger["metadata"], &METADATA);
        }
        draft.note_others(
            &place,
            "",
            trigger,
            &["type", "name", "metricType", "metadata", "authenticationRef"],
        );
    }
    ensure!(!metrics.is_empty(), unsupported.join("; "));
    let is_complete = unsupported.is_empty();
    for why in unsupported {
        draft.note_effect(Effect::DroppedTrigger, "/spec/metrics", why);
    }
    Ok((metrics, is_complete))
}

pub(super) fn convert(trigger: &Value) -> Result<Converted> {
    let (kind, metadata) = (
        trigger["type"].as_str().unwrap_or_default().trim(),
        &trigger["metadata"],
    );
    let field = if trigger["metricType"] == "Value" {
        "value"
    } else {
        "averageValue"
    };
    let exported = exporters::query(kind, metadata).transpose()?;
    let needs_exporter = exported.is_some();
    let (metric, notes) = match (kind, exported) {
        (
            _,
            Some(ExporterQuery {
                query,
                threshold,
                activation,
                needs,
            }),
        ) => {
            let metric = json!({
                "name": null, "prometheus": {"query": query}, "target": {field: threshold},
                "activationValue": activation, "whenMissing": "Hold",
            });
            let note = format!(
                "the trigger {kind} became a query, so Prometheus must scrape {needs}. If it scrapes several {kind} clusters, add a label matcher"
            );
            (metric, vec![note])
        }
        ("prometheus", _) => {
            let zero = flag(metadata, "ignoreNullValues").unwrap_or(true).then_some("Zero");
            let threshold = amount(metadata, "threshold")?.context("it has no threshold")?;
            let metric = json!({
                "name": null, "prometheus": {"query": text(metadata, "query")?}, "target": {field: threshold},
                "activationValue": amount(metadata, "activationThreshold")?, "whenMissing": zero, "whenNaN": zero,
            });
            let misplaced = optional(metadata, "type")
                .map(|_| "metadata.type was dropped: for this trigger, KEDA reads only metricType".to_owned());
            (metric, [source_note(trigger)].into_iter().chain(misplaced).collect())
        }
        ("cpu" | "memory", _) => (resource(kind, trigger)?, Vec::new()),
        ("cron", _) => {
            let replicas = count(metadata, "desiredReplicas")?.context("it has no desiredReplicas")?;
            let [start, end, zone] = ["start", "end", "timezone"].map(|field| text(metadata, field));
            let (query, note) = cron::query(replicas, [&start?, &end?], &zone?)?;
            (
                json!({"name": null, "prometheus": {"query": query}, "target": {"averageValue": 1}}),
                vec![note],
            )
        }
        _ => bail!("write a query on the metrics of that system's Prometheus exporter"),
    };
    Ok(Converted {
        metric,
        notes,
        needs_exporter,
    })
}

fn resource(kind: &str, trigger: &Value) -> Result<Value> {
    let metadata = &trigger["metadata"];
    let target = match optional(trigger, "metricType")
        .or(optional(metadata, "type"))
        .as_deref()
    {
        Some("Utilization") => json!({"averageUtilization": count(metadata, "value")?.context("it has no value")?}),
        Some("AverageValue") => json!({"averageValue": amount(metadata, "value")?.context("it has no value")?}),
        _ => bail!("metricType must be Utilization or AverageValue"),
    };
    let container = optional(metadata, "containerName");
    let source = if container.is_some() {
        "containerResource"
    } else {
        "resource"
    };
    Ok(json!({"name": null, source: {"name": kind, "container": container, "target": target}}))
}

/// Says that a query goes to another server now. It quotes no header, which may be a secret.
fn source_note(trigger: &Value) -> String {
    let metadata = &trigger["metadata"];
    let address = optional(metadata, "serverAddress");
    let host = address.as_deref().map_or("serverAddress", |url| split_url(url).0);
    let fields = [
        (metadata, "customHeaders"),
        (metadata, "authModes"),
        (trigger, "authenticationRef"),
    ];
    let dropped: Vec<_> = fields
        .iter()
        .filter_map(|(of, field)| optional(of, field).map(|_| *field))
        .collect();
    let without = if dropped.is_empty() {
        String::new()
    } else {
        format!(", and without {}", dropped.join(" and "))
    };
    format!(
        "the query goes to the operator's Prometheus, not to {host}{without}. If that is another server or tenant, set prometheus.source"
    )
}
