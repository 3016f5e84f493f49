//! Converts the triggers of a `ScaledObject` to metrics.

use anyhow::{Context, Result, bail, ensure};
use autoscaler_api::limits::MAX_METRIC_NAME;
use serde_json::{Value, json};

use super::exporters;
use super::exporters::kafka::Consumers;
use crate::convert::cron;
use crate::convert::draft::{Draft, Effect};
use crate::keda_fields::{amount, count, flag, optional, text};
use crate::text::split_url;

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

/// The type of the trigger that stands in for one that cannot be converted.
pub(super) const PLACEHOLDER: &str = "<placeholder>";

/// A converted trigger.
pub(super) struct Converted {
    /// The metric. Its `name` is null, and is set later. The key exists so that it comes first in the YAML.
    pub(super) metric: Value,
    /// Set for a Kafka trigger.
    pub(super) consumers: Option<Consumers>,
    notes: Vec<String>,
    needs_exporter: bool,
}

/// Converts the supported triggers to metrics. Also returns whether all triggers are supported.
pub(super) fn metrics(draft: &mut Draft, triggers: &[&Value]) -> Result<(Vec<Converted>, bool)> {
    let (mut metrics, mut unsupported) = (Vec::new(), Vec::new());
    for trigger in triggers {
        let place = format!("/spec/metrics/{}", metrics.len());
        let mut converted = match convert(trigger) {
            Ok(converted) => converted,
            Err(why) => {
                let kind = trigger["type"].as_str().unwrap_or("without a type");
                unsupported.push(format!("the trigger {kind} cannot be converted: {why:#}"));
                continue;
            }
        };
        converted.metric["name"] = name(trigger, &metrics).into();
        let effect = if converted.needs_exporter {
            Effect::Uncertain
        } else {
            Effect::None
        };
        for note in &converted.notes {
            draft.note_effect(effect, &place, note);
        }
        if !converted.needs_exporter {
            draft.note_others(&place, "", &trigger["metadata"], &METADATA);
        }
        draft.note_others(
            &place,
            "",
            trigger,
            &["type", "name", "metricType", "metadata", "authenticationRef"],
        );
        metrics.push(converted);
    }
    let is_complete = unsupported.is_empty();
    ensure!(is_complete || !metrics.is_empty(), unsupported.join("; "));
    for why in unsupported {
        draft.note_effect(Effect::DroppedTrigger, "/spec/metrics", why);
    }
    Ok((metrics, is_complete))
}

/// Returns a unique DNS label from the trigger's name, or else from its type. Returns `None` if the operator derives
/// that name itself.
fn name(trigger: &Value, earlier: &[Converted]) -> Option<String> {
    let kind = optional(trigger, "type").filter(|kind| !["prometheus", "cpu", "memory"].contains(&kind.as_str()));
    let label = |text: String| {
        let text = text.to_ascii_lowercase();
        let mut label = text.replace(|character: char| !character.is_ascii_alphanumeric(), "-");
        // Leave room for the number that makes it unique.
        if label.len() > MAX_METRIC_NAME {
            label.truncate(MAX_METRIC_NAME - 3);
        }
        Some(label.trim_matches('-').to_owned()).filter(|label| !label.is_empty())
    };
    let name = optional(trigger, "name").and_then(label).or(kind.and_then(label))?;
    let numbered = (2..).map(|number| format!("{name}-{number}"));
    let mut candidates = [name.clone()].into_iter().chain(numbered);
    candidates.find(|name| earlier.iter().all(|other| other.metric["name"] != *name))
}

pub(super) fn convert(trigger: &Value) -> Result<Converted> {
    let kind = trigger["type"].as_str().unwrap_or_default().trim();
    let metadata = &trigger["metadata"];
    let field = if trigger["metricType"] == "Value" {
        "value"
    } else {
        "averageValue"
    };
    let exported = exporters::query(kind, metadata).transpose()?;
    let needs_exporter = exported.is_some();
    let mut consumers = None;
    let (metric, notes) = match (kind, exported) {
        (_, Some(exported)) => {
            let metric = json!({
                "name": null, "prometheus": {"query": exported.query}, "target": {field: exported.threshold},
                "activationValue": exported.activation, "whenMissing": "Hold",
            });
            let note = format!(
                "the trigger {kind} became a query, so Prometheus must scrape {}. If it scrapes several {kind} clusters, add a label matcher",
                exported.needs
            );
            consumers = exported.consumers;
            (metric, vec![note])
        }
        (PLACEHOLDER, _) => {
            let metric = json!({
                "name": null, "prometheus": {"query": "<the query for the trigger's value>"},
                "target": {field: metadata["threshold"].as_str().unwrap_or("1")}, "activationValue": metadata["activationThreshold"],
            });
            let note = "fill in the query, and check the target value against the trigger";
            (metric, vec![note.to_owned()])
        }
        ("prometheus", _) => {
            // KEDA's default is true. But lost series would then remove busy pods, so the user must have asked for it.
            let ignores_null = flag(metadata, "ignoreNullValues");
            let when_missing = (ignores_null == Some(true)).then_some("Zero");
            let when_nan = (ignores_null != Some(false)).then_some("Zero");
            let threshold = amount(metadata, "threshold")?.context("it has no threshold")?;
            let metric = json!({
                "name": null, "prometheus": {"query": text(metadata, "query")?}, "target": {field: threshold},
                "activationValue": amount(metadata, "activationThreshold")?, "whenMissing": when_missing, "whenNaN": when_nan,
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
        _ => bail!("use --keep-keda, or write a query on the metrics of that system's Prometheus exporter"),
    };
    Ok(Converted {
        metric,
        consumers,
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
    let host = address
        .as_deref()
        .and_then(split_url)
        .map_or("serverAddress".to_owned(), |(host, _)| host);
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
