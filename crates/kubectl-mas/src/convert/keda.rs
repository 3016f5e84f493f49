//! Converts the spec of a `ScaledObject`, and makes KEDA's defaults explicit. `docs/guide/coming-from-hpa.md` has the
//! mapping.

use anyhow::{Context, Result, bail, ensure};
use autoscaler_api::limits::{MAX_METRIC_NAME, MAX_SCHEDULES};
use autoscaler_core::Quantity;
use jiff::tz::TimeZone;
use serde_json::{Value, json};

use super::cron;
use super::draft::{Draft, is_label};
use super::schedules::Week;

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

/// The known metadata keys of the supported triggers. KEDA itself no longer reads `metricName`.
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
    let idle = count(spec, "idleReplicaCount")?;
    let would_sleep = least == 0 || idle == Some(0);
    let (schedules, triggers) = split_triggers(spec, (least, most), would_sleep)?;
    let (mut metrics, is_complete) = metrics(draft, &triggers)?;
    if idle.is_some_and(|idle| idle > 0) {
        draft.note(
            "/spec/minReplicas",
            "an idleReplicaCount above 0 has no equivalent, and was dropped",
        );
    }
    if would_sleep && !is_complete {
        draft.note("/spec/minReplicas", "scale to zero is off, and cooldownPeriod and activationThreshold were dropped: a dropped trigger could not wake the target");
    }
    let sleeps = would_sleep && is_complete && metrics.iter().any(|metric| metric["prometheus"].is_object());
    if sleeps && least > 1 {
        let floors: Vec<Value> = metrics.iter().filter_map(|metric| floor(metric, least)).collect();
        draft.note(
            format!("/spec/metrics/{}", metrics.len()),
            format!("this metric and the following ones keep at least {least} replicas while there is work"),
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
    set_schedules(draft, schedules);
    note_differences(draft, spec);
    Ok(())
}

fn set_schedules(draft: &mut Draft, schedules: Option<Schedules>) {
    if let Some((zone, schedules)) = schedules {
        if schedules.iter().any(|schedule| schedule["maxReplicas"] == 0) {
            let text = "outside the cron periods the target is scaled to zero, as fast as behavior.scaleDown allows, and without cooldownPeriod";
            draft.note("/spec/schedules", text);
        }
        draft.spec()["timeZone"] = zone.into();
        draft.spec()["schedules"] = schedules.into();
    }
}

/// A time zone and the schedules in it.
type Schedules = (String, Vec<Value>);

/// Converts those `cron` triggers to schedules for which that is exact, and returns them and the other triggers.
///
/// All schedules share the time zone of the first. Nothing is converted unless a metric remains, because the target
/// could then never scale down.
fn split_triggers(
    spec: &Value,
    (least, most): (u32, u32),
    would_sleep: bool,
) -> Result<(Option<Schedules>, Vec<&Value>)> {
    let triggers = spec["triggers"].as_array().filter(|triggers| !triggers.is_empty());
    let triggers: Vec<&Value> = triggers.context("it has no triggers")?.iter().collect();
    // With `idleReplicaCount`, `minReplicaCount` applies only while a trigger is active.
    let floor = if would_sleep { least } else { 0 };
    let (mut zone, mut schedules, mut periods, mut others) = (None, Vec::new(), Vec::new(), Vec::new());
    for (trigger, number) in triggers.iter().copied().zip(1..) {
        match exact_cron(trigger).filter(|(own, ..)| own == zone.get_or_insert_with(|| own.clone())) {
            Some((_, replicas, own)) => {
                let name = trigger["name"]
                    .as_str()
                    .filter(|name| is_label(name) && name.len() <= MAX_METRIC_NAME - 3);
                let name = name.map_or_else(|| format!("cron{number}"), str::to_owned);
                schedules.extend(Week::new(&own).schedules(&name, "minReplicas", replicas.max(floor).min(most)));
                periods.extend(own);
            }
            None => others.push(trigger),
        }
    }
    // KEDA ignores CPU and memory when it decides whether to scale to zero.
    let is_resource = |trigger: &&Value| trigger["type"] == "cpu" || trigger["type"] == "memory";
    if would_sleep && others.iter().all(is_resource) {
        schedules.extend(
            Week::new(&periods)
                .complement()
                .schedules("outside.cron", "maxReplicas", 0),
        );
    }
    let is_metric = |trigger: &&Value| {
        trigger["type"]
            .as_str()
            .is_some_and(|kind| kind != "cron" && metric(kind, trigger).is_ok())
    };
    Ok(
        match zone.filter(|_| others.iter().any(is_metric) && schedules.len() <= MAX_SCHEDULES) {
            Some(zone) => (Some((zone, schedules)), others),
            None => (None, triggers),
        },
    )
}

/// The time zone, the replicas and the periods of a `cron` trigger.
type Cron = (String, u32, Vec<(i32, i32)>);

/// Returns the settings of a `cron` trigger, if a schedule can replace it.
fn exact_cron(trigger: &Value) -> Option<Cron> {
    let metadata = Some(&trigger["metadata"]).filter(|_| trigger["type"] == "cron")?;
    let [start, end, zone] = ["start", "end", "timezone"].map(|field| text(metadata, field).ok());
    let zone = zone.filter(|zone| TimeZone::get(zone).is_ok())?;
    let replicas = count(metadata, "desiredReplicas")
        .ok()?
        .filter(|replicas| *replicas > 0)?;
    let periods = cron::periods([&start?, &end?]).ok()?;
    periods
        .iter()
        .all(|(_, length)| *length > 0)
        .then_some((zone, replicas, periods))
}

fn note_differences(draft: &mut Draft, spec: &Value) {
    if draft.spec()["intervalSeconds"].as_u64() > Some(30) {
        draft.note(
            "/spec/intervalSeconds",
            "this interval applies to all scaling, not only to waking from zero: KEDA's HPA decides every 15 s",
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
            "remove advanced.restoreToOriginalReplicaCount from the ScaledObject before you delete it, or KEDA \
             resets the replica count",
        );
    }
}

/// Converts the supported triggers to metrics. Also returns whether all triggers are supported.
fn metrics(draft: &mut Draft, triggers: &[&Value]) -> Result<(Vec<Value>, bool)> {
    let (mut metrics, mut unsupported) = (Vec::new(), Vec::new());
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
            Err(why) => unsupported.push(format!("the trigger {kind} cannot be converted: {why:#}")),
        }
    }
    ensure!(!metrics.is_empty(), unsupported.join("; "));
    let is_complete = unsupported.is_empty();
    for why in unsupported {
        draft.note("/spec/metrics", why);
    }
    Ok((metrics, is_complete))
}

/// Converts one trigger to a metric and an optional note. The metric's `name` is null, and the caller fills it in. It
/// is set here so that it comes first in the YAML.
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
            let note = "the query goes to the operator's Prometheus, not to serverAddress: for another server, or for credentials, set prometheus.source";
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
        _ => bail!("write a query on the metrics of that system's Prometheus exporter"),
    }
}

/// Returns a metric that recommends `replicas` while `metric` is above its activation value.
fn floor(metric: &Value, replicas: u32) -> Option<Value> {
    let (query, above) = (
        metric["prometheus"]["query"].as_str()?,
        metric["activationValue"].as_str().unwrap_or("0"),
    );
    // If the query ends in a comment, the closing parenthesis needs a new line.
    let end = if query.contains('#') { "\n" } else { "" };
    Some(json!({
        "prometheus": {"query": format!("{replicas} * (({query}{end}) > bool {above})")}, "target": {"averageValue": 1},
        "whenMissing": metric["whenMissing"], "whenNaN": metric["whenNaN"],
    }))
}

/// Converts KEDA's `fallback`. A fallback to 0 replicas is dropped, because the operator's fallback never scales down.
fn fallback(old: &Value, interval: u32, most: u32) -> Result<Value> {
    let failures = count(old, "failureThreshold")?.unwrap_or(1).max(1);
    let replicas = count(old, "replicas")?.filter(|replicas| *replicas > 0);
    let fallback =
        |replicas: u32| json!({"minReplicas": replicas.min(most), "afterSeconds": failures.saturating_mul(interval)});
    Ok(replicas.map(fallback).into())
}

/// Returns a field as a string, whether or not it is quoted in the YAML.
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
