//! Converts the spec of a `ScaledObject`, and makes KEDA's defaults explicit. `docs/guide/gitops.md` has the main
//! mapping.

mod exporters;
mod formula;
pub(super) mod kept;
mod placeholder;
mod triggers;

use anyhow::{Context, Result, ensure};
use autoscaler_api::limits::{MAX_METRIC_NAME, MAX_SCHEDULES};
use jiff::tz::TimeZone;
use serde_json::{Value, json};

pub(crate) use self::exporters::exporter_of;
use self::exporters::kafka;
pub(super) use self::placeholder::with_placeholders;
use self::triggers::Converted;
use super::cron::{self, Periods};
use super::draft::{Draft, Effect, is_label};
use super::schedules::minimums;
use crate::keda_fields::{count, flag, optional};
use crate::promql::bracketed;

/// The seconds between two decisions of KEDA's HPA, which is also the operator's default.
const HPA_INTERVAL: u32 = 15;

/// The maximum number of triggers. At most 40 can become metrics and schedules, but a formula can combine more.
const MAX_TRIGGERS: usize = 100;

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

pub(super) fn fill(draft: &mut Draft, object: &Value) -> Result<()> {
    let spec = &object["spec"];
    let triggers = spec["triggers"].as_array().filter(|triggers| !triggers.is_empty());
    let triggers: Vec<&Value> = triggers.context("it has no triggers")?.iter().collect();
    ensure!(
        triggers.len() <= MAX_TRIGGERS,
        "it has {} triggers, and the limit is {MAX_TRIGGERS}: merge triggers, or use --keep-keda",
        triggers.len()
    );
    let modifiers = &spec["advanced"]["scalingModifiers"];
    let combined = optional(modifiers, "formula")
        .map(|_| formula::trigger(modifiers, &triggers))
        .transpose();
    let combined = combined.context("write the formula in advanced.scalingModifiers as one query yourself")?;
    if combined.is_some() {
        let text = "the triggers and the formula of scalingModifiers became one query";
        draft.note_effect(Effect::Uncertain, "/spec/metrics/0", text);
    }
    let triggers = combined.as_ref().map_or(triggers, |trigger| vec![trigger]);
    let (least, most) = bounds(spec)?;
    let idle = count(spec, "idleReplicaCount")?;
    let would_sleep = least == 0 || idle == Some(0);
    let (schedules, triggers) = split_triggers(triggers, (least, most), would_sleep);
    let (converted, is_complete) = triggers::metrics(draft, &triggers)?;
    if idle.is_some_and(|idle| idle > 0) {
        draft.note(
            "/spec/minReplicas",
            "an idleReplicaCount above 0 has no equivalent, and was dropped",
        );
    }
    let sleeps = would_sleep && is_complete && converted.iter().any(|it| it.metric["prometheus"].is_object());
    // `maxReplicasFrom` and `fallback` apply to the whole autoscaler, so they suit a Kafka trigger only if it gives the only
    // metric. With a `value` target, a cap on the lag is not a cap on the replicas.
    let is_alone = converted.len() == 1 && !(sleeps && least > 1) && converted[0].metric["target"]["value"].is_null();
    let metrics = all_metrics(draft, &converted, sleeps.then_some(least), is_alone);
    // KEDA ignores CPU and memory when it decides whether to scale to zero.
    let follows_schedules = schedules.is_some() && is_complete && !sleeps && (would_sleep || converted.is_empty());
    let min = if sleeps || follows_schedules { 0 } else { least.max(1) };
    set_fields(draft, object, (min, most), metrics)?;
    if let Some((zone, mut schedules)) = schedules {
        let count = schedules.len();
        schedules.retain(|schedule| schedule["minReplicas"].as_u64() > Some(min.into()));
        if schedules.len() < count {
            let text = "a cron trigger was dropped, because its desiredReplicas does not exceed minReplicas";
            draft.note("/spec/minReplicas", text);
        }
        if !schedules.is_empty() {
            draft.spec()["timeZone"] = zone.into();
            draft.spec()["schedules"] = schedules.into();
        }
    }
    if follows_schedules {
        draft.spec()["cooldown"] = Value::Null;
        let text = if would_sleep {
            "while no scheduled minimum applies, the target is scaled to zero, as fast as behavior.scaleDown allows, and \
             without cooldownPeriod"
        } else {
            "the schedule outside.cron keeps minReplicaCount all day. minReplicas is 0 only so that no metric is needed"
        };
        draft.note("/spec/schedules", text);
    }
    note_inexact_crons(draft, spec);
    if is_alone && let Some(consumers) = &converted[0].consumers {
        kafka::complete_alone(draft, consumers);
    }
    Ok(())
}

/// Adds a note for each cron trigger whose converted periods differ from KEDA's.
fn note_inexact_crons(draft: &mut Draft, spec: &Value) {
    let triggers = spec["triggers"].as_array().into_iter().flatten();
    for trigger in triggers.filter(|trigger| trigger["type"] == "cron") {
        let [start, end] = ["start", "end"].map(|field| optional(&trigger["metadata"], field).unwrap_or_default());
        if let Some(difference) = cron::difference([&start, &end]) {
            let text = format!("check the periods from {start:?} to {end:?}: {difference}");
            draft.note_effect(Effect::Uncertain, "/spec", text);
        }
    }
}

/// Returns `minReplicaCount` and `maxReplicaCount`, or KEDA's defaults.
fn bounds(spec: &Value) -> Result<(u32, u32)> {
    let least = count(spec, "minReplicaCount")?.unwrap_or(0);
    Ok((least, count(spec, "maxReplicaCount")?.unwrap_or(100)))
}

/// Sets the bounds and the metrics, and converts the fields that do not depend on the triggers.
fn set_fields(draft: &mut Draft, object: &Value, (min, max): (u32, u32), metrics: Vec<Value>) -> Result<()> {
    let spec = &object["spec"];
    // `pollingInterval` applies only to waking from zero, so a longer one must not slow down all scaling.
    let interval = count(spec, "pollingInterval")?.filter(|seconds| *seconds < HPA_INTERVAL);
    // `scaleToZeroSeconds` also runs after the autoscaler is created, so it has the effect of `initialCooldownPeriod`.
    let wait = count(spec, "cooldownPeriod")?;
    let wait = if min == 0 { wait } else { None };
    let fields = [
        ("minReplicas", json!(min)),
        ("maxReplicas", json!(max)),
        ("intervalSeconds", json!(interval)),
        ("metrics", metrics.into()),
        ("behavior", behavior(draft, object)),
        (
            "cooldown",
            wait.map(|seconds| json!({"scaleToZeroSeconds": seconds})).into(),
        ),
        (
            "fallback",
            fallback(&spec["fallback"], interval.unwrap_or(HPA_INTERVAL), max)?,
        ),
    ];
    for (name, value) in fields {
        draft.spec()[name] = value;
    }
    note_differences(draft, spec);
    Ok(())
}

/// Returns the triggers' metrics, followed by those that keep `while_active` replicas while a trigger is active.
/// `while_active` is `None` unless the target may scale to zero.
fn all_metrics(draft: &mut Draft, converted: &[Converted], while_active: Option<u32>, is_alone: bool) -> Vec<Value> {
    let (mut metrics, mut lags, mut floors) = (Vec::new(), Vec::new(), Vec::new());
    for Converted { metric, consumers, .. } in converted {
        let mut metric = metric.clone();
        if while_active.is_none() {
            metric["activationValue"] = Value::Null;
        }
        if !is_alone && let Some(consumers) = consumers {
            lags.push((metric.clone(), consumers));
            kafka::cap_in_query(&mut metric, consumers);
        } else if let Some(least @ 2..) = while_active {
            floors.extend(floor(&metric, least));
        }
        metrics.push(metric);
    }
    let Some(least) = while_active else { return metrics };
    if !floors.is_empty() {
        let text = format!("this metric and the following ones keep at least {least} replicas while there is work");
        draft.note(format!("/spec/metrics/{}", metrics.len()), text);
        metrics.extend(floors);
    }
    if !lags.is_empty() {
        let text = "this metric wakes the target if the uncapped lag is above its activation value, or if the consumer \
                    group has no offsets, and so no lag series";
        draft.note(format!("/spec/metrics/{}", metrics.len()), text);
        metrics.push(kafka::wake_metric(&lags, least.max(1)));
    }
    metrics
}

/// A time zone and the schedules in it.
type Schedules = (String, Vec<Value>);

/// Converts those `cron` triggers to schedules for which that is exact, and returns them and the other triggers.
///
/// All schedules share the time zone of the first. Nothing is converted if the other triggers give no metric, because
/// the target could then never scale down.
fn split_triggers(
    triggers: Vec<&Value>,
    (least, most): (u32, u32),
    would_sleep: bool,
) -> (Option<Schedules>, Vec<&Value>) {
    // With `idleReplicaCount`, `minReplicaCount` applies only while a trigger is active.
    let floor = if would_sleep { least } else { 0 };
    let (mut zone, mut schedules, mut others) = (None, Vec::new(), Vec::new());
    for (trigger, number) in triggers.iter().copied().zip(1..) {
        match exact_cron(trigger).filter(|(own, ..)| own == zone.get_or_insert_with(|| own.clone())) {
            Some((_, replicas, own)) => {
                let name = trigger["name"]
                    .as_str()
                    .filter(|name| is_label(name) && name.len() <= MAX_METRIC_NAME - 3);
                let name = name.map_or_else(|| format!("cron{number}"), str::to_owned);
                schedules.extend(minimums(&own, &name, replicas.max(floor).min(most)));
            }
            None => others.push(trigger),
        }
    }
    // Without metrics, `minReplicas` must be 0, or the autoscaler would get the default CPU metric.
    if others.is_empty() && !would_sleep {
        schedules.push(json!({"name": "outside.cron", "minReplicas": least, "from": "00:00", "until": "24:00"}));
    }
    let is_metric = |trigger: &&Value| trigger["type"] != "cron" && triggers::convert(trigger).is_ok();
    let can_scale_down = others.is_empty() || others.iter().any(is_metric);
    match zone {
        Some(zone) if can_scale_down && schedules.len() <= MAX_SCHEDULES => (Some((zone, schedules)), others),
        _ => (None, triggers),
    }
}

/// The time zone, the replicas and the periods of a `cron` trigger.
type Cron = (String, u32, Periods);

/// Returns the settings of a `cron` trigger, if a schedule can replace it.
fn exact_cron(trigger: &Value) -> Option<Cron> {
    if trigger["type"] != "cron" {
        return None;
    }
    let metadata = &trigger["metadata"];
    let [start, end, zone] = ["start", "end", "timezone"].map(|field| optional(metadata, field));
    let zone = zone.filter(|zone| TimeZone::get(zone).is_ok())?;
    let replicas = count(metadata, "desiredReplicas")
        .ok()?
        .filter(|replicas| *replicas > 0)?;
    let periods = Periods::new([&start?, &end?]).ok()?;
    let is_exact = periods.list.iter().all(|(_, length)| *length > 0);
    is_exact.then_some((zone, replicas, periods))
}

/// Returns the HPA's `behavior`, with each direction disabled that an annotation has paused.
fn behavior(draft: &mut Draft, object: &Value) -> Value {
    let mut behavior = object["spec"]["advanced"]["horizontalPodAutoscalerConfig"]["behavior"].clone();
    for (paused, direction) in [("in", "scaleDown"), ("out", "scaleUp")] {
        let annotation = format!("autoscaling.keda.sh/paused-scale-{paused}");
        if flag(&object["metadata"]["annotations"], &annotation) == Some(true) {
            json_patch::merge(&mut behavior, &json!({direction: {"selectPolicy": "Disabled"}}));
            let text = format!("the annotation {annotation} became behavior.{direction}.selectPolicy: Disabled");
            draft.note("/spec/behavior", text);
        }
    }
    behavior
}

fn note_differences(draft: &mut Draft, spec: &Value) {
    if spec["pollingInterval"].as_u64() > Some(30) {
        let text =
            "pollingInterval was dropped: the operator evaluates every 15 s, as KEDA's HPA does, also at zero replicas";
        draft.note("/spec", text);
    }
    let old = &spec["fallback"];
    let is_converted = draft.spec()["fallback"].is_object();
    let text = match old["behavior"].as_str() {
        _ if !old.is_object() => None,
        Some("currentReplicas" | "currentReplicasIfHigher") if !is_converted => None,
        _ if !is_converted => {
            Some("fallback was dropped: the operator keeps the replica count while no metric can be read")
        }
        Some("currentReplicasIfHigher") if spec["triggers"][1].is_null() => None,
        _ => Some("a fallback applies only while no metric at all can be read, and it never scales down"),
    };
    if let Some(text) = text {
        draft.note(if is_converted { "/spec/fallback" } else { "/spec" }, text);
    }
    let known: [(&str, &[&str]); 5] = [
        ("", &FIELDS),
        ("/fallback", &["failureThreshold", "replicas", "behavior"]),
        (
            "/advanced",
            &[
                "horizontalPodAutoscalerConfig",
                "restoreToOriginalReplicaCount",
                "scalingModifiers",
            ],
        ),
        ("/advanced/horizontalPodAutoscalerConfig", &["name", "behavior"]),
        (
            "/advanced/scalingModifiers",
            &["formula", "target", "activationTarget", "metricType"],
        ),
    ];
    for (place, known) in known {
        let fields = spec.pointer(place).unwrap_or(&Value::Null);
        draft.note_others("/spec", &format!("spec{}.", place.replace('/', ".")), fields, known);
    }
    if spec["advanced"]["restoreToOriginalReplicaCount"] == true {
        draft.note(
            "/spec",
            "remove advanced.restoreToOriginalReplicaCount from the ScaledObject before you delete it, or KEDA \
             resets the replica count",
        );
    }
}

/// Returns a metric that recommends `replicas` while `metric` is above its activation value.
fn floor(metric: &Value, replicas: u32) -> Option<Value> {
    let query = metric["prometheus"]["query"].as_str()?;
    let above = metric["activationValue"].as_str().unwrap_or("0");
    Some(json!({
        "prometheus": {"query": format!("{replicas} * ({} > bool {above})", bracketed(query))}, "target": {"averageValue": 1},
        "whenMissing": metric["whenMissing"], "whenNaN": metric["whenNaN"],
    }))
}

/// Converts KEDA's `fallback`, if it can raise the replica count. The operator's fallback never lowers it.
fn fallback(old: &Value, interval: u32, most: u32) -> Result<Value> {
    let raises =
        optional(old, "behavior").is_none_or(|behavior| ["static", "currentReplicasIfHigher"].contains(&&*behavior));
    let replicas = count(old, "replicas")?.filter(|replicas| raises && *replicas > 0);
    // KEDA falls back once the failures exceed the threshold, and counts the requests of its HPA too.
    let seconds = count(old, "failureThreshold")?
        .unwrap_or(0)
        .saturating_add(1)
        .saturating_mul(interval);
    Ok(replicas
        .map(|replicas| json!({"minReplicas": replicas.min(most), "afterSeconds": seconds}))
        .into())
}
