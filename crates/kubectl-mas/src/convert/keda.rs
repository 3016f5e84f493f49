//! The spec of a `ScaledObject`, with KEDA's defaults written out (`docs/guide/coming-from-hpa.md` has the table).

use anyhow::{Context, Result, bail, ensure};
use autoscaler_api::limits::MAX_METRIC_NAME;
use autoscaler_core::Quantity;
use serde_json::{Value, json};

use super::cron;
use super::draft::{Draft, is_label};

const FIELDS: [&str; 9] = [
    "scaleTargetRef",
    "minReplicaCount",
    "maxReplicaCount",
    "idleReplicaCount",
    "pollingInterval",
    "cooldownPeriod",
    "fallback",
    "advanced",
    "triggers",
];

/// Of the triggers that translate. KEDA itself does not read `metricName` any more.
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

pub(super) fn fill(draft: &mut Draft, object: &Value) -> Result<()> {
    let (spec, advanced) = (&object["spec"], &object["spec"]["advanced"]);
    ensure!(
        advanced["scalingModifiers"]["formula"].is_null(),
        "it has a formula in advanced.scalingModifiers: write that as one query"
    );
    let least = count(spec, "minReplicaCount")?.unwrap_or(0);
    let most = count(spec, "maxReplicaCount")?.unwrap_or(100);
    let (mut metrics, is_whole) = metrics(draft, spec)?;
    let idle = count(spec, "idleReplicaCount")?;
    if idle.is_some_and(|idle| idle > 0) {
        draft.note(
            "/spec/minReplicas",
            "an idleReplicaCount above 0 has no counterpart, and is left out",
        );
    }
    let would_sleep = least == 0 || idle == Some(0);
    if would_sleep && !is_whole {
        draft.note("/spec/minReplicas", "without cooldownPeriod and activationThreshold it stays awake: a trigger that is left out could not wake the target");
    }
    let sleeps = would_sleep && is_whole && metrics.iter().any(|metric| metric["prometheus"].is_object());
    if sleeps && least > 1 {
        let floors: Vec<Value> = metrics.iter().filter_map(|metric| floor(metric, least)).collect();
        draft.note(
            format!("/spec/metrics/{}", metrics.len()),
            format!("from here on: at least {least} replicas while there is work"),
        );
        metrics.extend(floors);
    }
    if !sleeps {
        for metric in &mut metrics {
            metric["activationValue"] = Value::Null;
        }
    }
    let interval = count(spec, "pollingInterval")?;
    let wait = count(spec, "cooldownPeriod")?.filter(|_| sleeps);
    let fields = [
        ("minReplicas", json!(if sleeps { 0 } else { least.max(1) })),
        ("maxReplicas", json!(most)),
        ("intervalSeconds", json!(interval)),
        ("metrics", metrics.into()),
        (
            "behavior",
            advanced["horizontalPodAutoscalerConfig"]["behavior"].clone(),
        ),
        (
            "cooldown",
            wait.map(|seconds| json!({"scaleToZeroSeconds": seconds})).into(),
        ),
        ("fallback", fallback(&spec["fallback"], interval.unwrap_or(15), most)?),
    ];
    for (name, value) in fields {
        draft.spec()[name] = value;
    }
    note_differences(draft, spec);
    Ok(())
}

fn note_differences(draft: &mut Draft, spec: &Value) {
    if draft.spec()["intervalSeconds"].as_u64() > Some(30) {
        draft.note(
            "/spec/intervalSeconds",
            "all scaling goes at this pace, not only waking: the HPA of KEDA looks every 15 s",
        );
    }
    if spec["fallback"].is_object() {
        let place = if draft.spec()["fallback"].is_null() {
            "/spec"
        } else {
            "/spec/fallback"
        };
        draft.note(
            place,
            "a fallback applies only while no metric at all can be read, and it never scales down",
        );
    }
    draft.note_others("/spec", "spec.", spec, &FIELDS);
    draft.note_others(
        "/spec",
        "fallback.",
        &spec["fallback"],
        &["failureThreshold", "replicas"],
    );
    if spec["advanced"]["restoreToOriginalReplicaCount"] == true {
        draft.note(
            "/spec",
            "remove advanced.restoreToOriginalReplicaCount from the ScaledObject before you delete it",
        );
    }
}

/// Those of the triggers that translate, and whether all do.
fn metrics(draft: &mut Draft, spec: &Value) -> Result<(Vec<Value>, bool)> {
    let triggers = spec["triggers"]
        .as_array()
        .filter(|triggers| !triggers.is_empty())
        .context("it has no triggers")?;
    let (mut metrics, mut refused) = (Vec::new(), Vec::new());
    for trigger in triggers {
        let place = format!("/spec/metrics/{}", metrics.len());
        let kind = trigger["type"].as_str().unwrap_or("without a type");
        match metric(kind, trigger) {
            Ok((mut metric, note)) => {
                let name = trigger["name"]
                    .as_str()
                    .filter(|name| is_label(name) && name.len() <= MAX_METRIC_NAME);
                metric["name"] = name.into();
                if let Some(note) = note {
                    draft.note(&place, note);
                }
                draft.note_others(&place, "", &trigger["metadata"], &METADATA);
                draft.note_others(
                    &place,
                    "",
                    trigger,
                    &["type", "name", "metricType", "metadata", "authenticationRef"],
                );
                metrics.push(metric);
            }
            Err(why) => refused.push(format!("the trigger {kind} does not translate: {why:#}")),
        }
    }
    ensure!(!metrics.is_empty(), refused.join("; "));
    let is_whole = refused.is_empty();
    for why in refused {
        draft.note("/spec/metrics", why);
    }
    Ok((metrics, is_whole))
}

/// With what is to be said of it. Its name comes first, and is set later.
fn metric(kind: &str, trigger: &Value) -> Result<(Value, Option<String>)> {
    let metadata = &trigger["metadata"];
    let target = trigger["metricType"].as_str().or(metadata["type"].as_str());
    match kind {
        "prometheus" => {
            let field = if target == Some("Value") {
                "value"
            } else {
                "averageValue"
            };
            let ignores = text(metadata, "ignoreNullValues")
                .ok()
                .is_none_or(|text| !["false", "f", "0"].contains(&text.to_ascii_lowercase().as_str()));
            let (name, zero) = (Value::Null, ignores.then_some("Zero"));
            let activation = metadata
                .get("activationThreshold")
                .map(|_| amount(metadata, "activationThreshold"))
                .transpose()?;
            let metric = json!({
                "name": name, "prometheus": {"query": text(metadata, "query")?}, "target": {field: amount(metadata, "threshold")?},
                "activationValue": activation, "whenMissing": zero, "whenNaN": zero,
            });
            let note = "this asks the operator's Prometheus, not serverAddress: for another one, or for a login, set prometheus.source";
            Ok((metric, Some(note.to_owned())))
        }
        "cpu" | "memory" => {
            let target = match target {
                Some("Utilization") => {
                    json!({"averageUtilization": count(metadata, "value")?.context("it has no value")?})
                }
                Some("AverageValue") => json!({"averageValue": amount(metadata, "value")?}),
                _ => bail!("metricType must be Utilization or AverageValue"),
            };
            let container = metadata["containerName"].as_str().filter(|name| !name.is_empty());
            let source = if container.is_some() {
                "containerResource"
            } else {
                "resource"
            };
            Ok((
                json!({"name": null, source: {"name": kind, "container": container, "target": target}}),
                None,
            ))
        }
        "cron" => {
            let replicas = count(metadata, "desiredReplicas")?.context("it has no desiredReplicas")?;
            let (start, end, zone) = (
                text(metadata, "start")?,
                text(metadata, "end")?,
                text(metadata, "timezone")?,
            );
            let (query, note) = cron::query(replicas, [&start, &end], &zone)?;
            Ok((
                json!({"name": null, "prometheus": {"query": query}, "target": {"averageValue": 1}}),
                Some(note),
            ))
        }
        _ => bail!("write a query of that system's Prometheus exporter"),
    }
}

/// A metric that asks for so many replicas while this one is active.
fn floor(metric: &Value, replicas: u32) -> Option<Value> {
    let (query, above) = (
        metric["prometheus"]["query"].as_str()?,
        metric["activationValue"].as_str().unwrap_or("0"),
    );
    // A comment in it would take the bracket with it.
    let end = if query.contains('#') { "\n" } else { "" };
    Some(json!({
        "prometheus": {"query": format!("{replicas} * (({query}{end}) > bool {above})")}, "target": {"averageValue": 1},
        "whenMissing": metric["whenMissing"], "whenNaN": metric["whenNaN"],
    }))
}

/// Ours never scales down, so one of no replicas is none.
fn fallback(old: &Value, interval: u32, most: u32) -> Result<Value> {
    let failures = count(old, "failureThreshold")?.unwrap_or(1).max(1);
    let replicas = count(old, "replicas")?.filter(|replicas| *replicas > 0);
    let fallback =
        |replicas: u32| json!({"minReplicas": replicas.min(most), "afterSeconds": failures.saturating_mul(interval)});
    Ok(replicas.map(fallback).into())
}

/// Quoted or not.
fn text(of: &Value, field: &str) -> Result<String> {
    match &of[field] {
        Value::Null => bail!("it has no {field}"),
        Value::String(text) => Ok(text.trim().to_owned()),
        other => Ok(other.to_string()),
    }
}

fn amount(of: &Value, field: &str) -> Result<String> {
    let text = text(of, field)?;
    ensure!(
        text.parse::<Quantity>().is_ok(),
        "{field} is {text:?}, which is not a number"
    );
    Ok(text)
}

fn count(of: &Value, field: &str) -> Result<Option<u32>> {
    let parse = |text: String| {
        text.parse()
            .ok()
            .with_context(|| format!("{field} is {text:?}, which is not a whole number"))
    };
    text(of, field).ok().map(parse).transpose()
}
