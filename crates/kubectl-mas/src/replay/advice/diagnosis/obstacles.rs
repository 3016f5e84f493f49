//! Finds in the objects and in the record why an autoscaler does not scale, or is not meant to. A replay assumes that it
//! does, so these diagnoses come first, and have no patch.

use autoscaler_api::conditions::reason;
use autoscaler_api::{KIND, Mode};
use autoscaler_core::{Quantity, Replicas, SelectPolicy, TargetKind, WhenMissing};
use jiff::{SignedDuration, Timestamp};
use serde_json::Value;

use super::{Diagnosis, MISSING_PODS, OVERLOAD, Problem, Severity};
use crate::keda_fields::flag;
use crate::metric::Metric;
use crate::replay::advice::trial::Data;
use crate::replay::fetch::choose::{Choice, Deployed};
use crate::replay::simulation::score::Score;
use crate::replay::timeline::{NoSeries, Requests, Sample, to_f64};
use crate::text::{one_line, percent};
use crate::time::clock;
use crate::workload::{measured, request};

/// The age from which a failing condition is critical. An HPA has one briefly whenever all its pods are new.
const LASTING: SignedDuration = SignedDuration::from_mins(5);
/// The time after which a pod that is not Ready counts as one that does not run.
const LONGEST_START: SignedDuration = SignedDuration::from_mins(30);
const NEVER: &str = "never had a series";

/// Returns the diagnosis of an autoscaler whose replay has failed with `error`, if it needs no replay.
pub(in crate::replay) fn without_replay(choice: &Choice, error: &anyhow::Error) -> Option<Diagnosis> {
    // Only a replay shows whether a fixed size is enough.
    if let Some(found) = in_objects(choice, None, Requests::default())
        && found.problem != Problem::FixedSize
    {
        return Some(found);
    }
    Some(no_series(&error.downcast_ref::<NoSeries>()?.metric, NEVER))
}

/// Returns the diagnosis of a mistaken query. It also names a failure in the objects, which the query does not explain.
pub(super) fn suspicious_query(data: Data<'_>) -> Option<Diagnosis> {
    let (metric, mistake) = data.timeline.mistake.as_ref()?;
    let mut finding = format!("In metric {metric}, {}.", mistake.message);
    let mut severity = if mistake.condition.is_some() {
        Severity::Warning
    } else {
        Severity::Critical
    };
    if let Some(other) = in_objects(data.choice, None, data.timeline.requests) {
        finding = format!("{finding} {}", other.finding);
        severity = severity.min(other.severity);
    }
    Some(Diagnosis::new(severity, Problem::SuspiciousQuery, finding).with_advice(&mistake.advice()))
}

/// Returns the most serious obstacle. `data` has the replay of the autoscaler that scales now.
pub(super) fn find(data: Data<'_>, is_mismatch: bool) -> Option<Diagnosis> {
    let Data { choice, timeline, .. } = data;
    let last = timeline.counted.clone().rev().find_map(|step| timeline.recorded(step));
    let found = match in_objects(choice, last.map(|count| count.replicas), timeline.requests) {
        Some(found) if found.severity == Severity::Ok => return Some(intended(found, data, is_mismatch)),
        found => found,
    };
    let all = [
        found,
        pods_never_ran(data),
        choice
            .present
            .metrics
            .iter()
            .find_map(|it| query_without_series(data, it)),
        lags_behind_replay(data),
    ];
    let mut all: Vec<_> = all.into_iter().flatten().collect();
    // The first has the most specific cause.
    let severity = all.iter().map(|it| it.severity).min()?;
    Some(Diagnosis {
        severity,
        ..all.swap_remove(0)
    })
}

/// Makes the diagnosis of an autoscaler that is not meant to scale a warning, if the record gives a reason.
fn intended(mut diagnosis: Diagnosis, data: Data<'_>, is_mismatch: bool) -> Diagnosis {
    let score = data.score(data.real_counts());
    let is_overloaded = Severity::from_minutes(data.timeline, score.short_minutes, OVERLOAD).is_some();
    if diagnosis.problem == Problem::FixedSize && is_overloaded {
        let share = percent(score.short_minutes, score.minutes);
        diagnosis.finding = format!("{} It was overloaded for {share} of the time.", diagnosis.finding);
        diagnosis.severity = Severity::Warning;
        return diagnosis.with_advice("check its requests, and whether it must have this size");
    }
    if is_mismatch {
        diagnosis.severity = Severity::Warning;
    }
    diagnosis
}

/// Returns a diagnosis if the metric's query had no series in the second half of the period, or never.
pub(in crate::replay) fn query_without_series(data: Data<'_>, metric: &Metric) -> Option<Diagnosis> {
    if !data.choice.present.has_own_query(metric) {
        return None;
    }
    let counted = &data.timeline.counted;
    let present = &data.choice.present;
    // Beside a queue, a metric only keeps the last replica, so 0 is its usual value.
    let has_default = metric.has_default() && present.spec.queue.is_none();
    let may_sleep = present.kind == KIND && present.policy.bounds.sleeps_after().is_some();
    let is_idle_without_series = may_sleep && metric.policy.when_missing == WhenMissing::Zero;
    let is_absent = |total: &Sample| *total == Sample::Missing || has_default && total.number() == Some(Quantity::ZERO);
    let when = match data.present_loads[metric.name()]
        .totals
        .iter()
        .rposition(|total| !is_absent(total))
    {
        None => NEVER.to_owned(),
        Some(last) if last < counted.start.midpoint(counted.end) && !is_idle_without_series => {
            format!("has had no series since {} UTC", clock(data.timeline.grid.time(last)))
        }
        Some(_) => return None,
    };
    let default = if has_default {
        ", or returned only its default value"
    } else {
        ""
    };
    Some(no_series(metric.name(), &format!("{when}{default}")))
}

/// Returns the diagnosis of an autoscaler whose replay does not match the record, for no known reason.
pub(super) fn mismatch() -> Diagnosis {
    let finding = "The replay does not match the recorded replicas, so it cannot show what to change.".to_owned();
    Diagnosis::new(Severity::Warning, Problem::Mismatch, finding)
        .with_advice("check for another writer, or replay only the time since the last edit with --since")
}

fn not_scaling(severity: Severity, finding: String, advice: &str) -> Diagnosis {
    Diagnosis::new(severity, Problem::NotScaling, finding).with_advice(advice)
}

fn no_series(metric: &str, symptom: &str) -> Diagnosis {
    let finding = format!("The query of metric {metric} {symptom}.");
    not_scaling(
        Severity::Warning,
        finding,
        "check the names and labels in the query, and that the autoscaler uses this Prometheus",
    )
}

/// Examines the autoscaler and its target. `recorded` is the last recorded replica count.
fn in_objects(choice: &Choice, recorded: Option<u32>, requests: Requests) -> Option<Diagnosis> {
    if choice.is_target_missing {
        let target = &choice.present.spec.scale_target_ref;
        let finding = format!("Its target, {} {}, does not exist.", target.kind, target.name);
        return Some(not_scaling(
            Severity::Critical,
            finding,
            "delete the autoscaler; if you need it, apply it again with the right scaleTargetRef",
        ));
    }
    if let Some(finding) = stopped(choice, recorded) {
        return Some(Diagnosis::new(Severity::Ok, Problem::Stopped, finding.to_owned()));
    }
    let bounds = choice.base().policy.bounds;
    if bounds.lowest() == bounds.max() {
        let finding = format!("Its minimum and its maximum are both {}.", bounds.max());
        return Some(Diagnosis::new(Severity::Ok, Problem::FixedSize, finding));
    }
    missing_request(choice, requests).or_else(|| choice.conditions.iter().find_map(failing_condition))
}

fn stopped(choice: &Choice, recorded: Option<u32>) -> Option<&'static str> {
    let present = &choice.present;
    let annotations = &present.original["metadata"]["annotations"];
    let is_disabled = [&present.policy.scale_up, &present.policy.scale_down]
        .iter()
        .all(|it| it.select == SelectPolicy::Disabled);
    if present.spec.mode == Mode::Paused
        || is_disabled
        || flag(annotations, "autoscaling.keda.sh/paused") == Some(true)
        || !annotations["autoscaling.keda.sh/paused-replicas"].is_null()
    {
        return Some("It is paused.");
    }
    let workload = choice.workload.as_ref().unwrap_or(&Value::Null);
    let mut replicas = workload["spec"]["replicas"].as_u64();
    // The count in a manifest that is not from a cluster is only the initial one.
    if workload["metadata"]["uid"].is_null() {
        replicas = recorded.map(u64::from).or(replicas);
    }
    let may_sleep = present.policy.bounds.lowest() == Replicas::ZERO
        || present
            .spec
            .schedules
            .iter()
            .any(|schedule| schedule.max_replicas == Some(0));
    let reports_it = |it: &Value| it["type"] == "Ready" && it["reason"] == reason::SCALING_DISABLED;
    (replicas == Some(0) && !may_sleep || choice.conditions.iter().any(reports_it))
        .then_some("Its target was scaled to 0, which pauses autoscaling.")
}

fn failing_condition(condition: &Value) -> Option<Diagnosis> {
    let [type_, status, why, message, since] = ["type", "status", "reason", "message", "lastTransitionTime"]
        .map(|field| condition[field].as_str().unwrap_or_default());
    let is_intended = [reason::SCALING_DISABLED, reason::DRY_RUN, reason::PAUSED].contains(&why);
    let fails = matches!(
        (type_, status),
        ("Ready" | "ScalingActive" | "AbleToScale", "False") | ("Fallback", "True")
    );
    if !fails || is_intended {
        return None;
    }
    let is_new = since
        .parse()
        .is_ok_and(|since| Timestamp::now().duration_since(since) < LASTING);
    let severity = if is_new { Severity::Warning } else { Severity::Critical };
    let finding = format!(
        "Its condition {type_} is {status} ({why}): {}.",
        one_line(message).trim_end_matches('.')
    );
    Some(not_scaling(severity, finding, "fix the cause that the condition names"))
}

/// Finds a container without the request that a utilization needs. `requests` are those of a real pod, if recorded.
fn missing_request(choice: &Choice, requests: Requests) -> Option<Diagnosis> {
    if choice
        .conditions
        .iter()
        .any(|it| it["type"] == "ScalingActive" && it["status"] == "True")
    {
        return None;
    }
    choice.present.metrics.iter().find_map(|metric| {
        let (resource, only) = metric.resource()?;
        let containers = measured(choice.workload.as_ref()?, resource, only);
        let lacking = containers.iter().find(|it| request(it, resource).is_none())?;
        let written: f64 = containers.iter().filter_map(|it| request(it, resource)).sum();
        // A LimitRange can add the request.
        if metric.policy.target?.kind() != TargetKind::Utilization || requests.of(resource) > Some(1.001 * written) {
            return None;
        }
        let name = lacking["name"].as_str().unwrap_or_default();
        let finding = format!("Container {name} requests no {resource}, so the utilization cannot be computed.");
        Some(not_scaling(
            Severity::Critical,
            finding,
            &format!("add a {resource} request to that container"),
        ))
    })
}

/// Finds pods that the load needed, and that were requested but did not become Ready.
fn pods_never_ran(data: Data<'_>) -> Option<Diagnosis> {
    let timeline = data.timeline;
    let record = data.record?;
    let longest = timeline.grid.steps_in(LONGEST_START.max(timeline.ready_after * 2));
    let mut waited = 0;
    let mut most_ready = 0;
    let mut stuck = Vec::new();
    for step in timeline.counted.clone() {
        let Some(count) = record[step] else { continue };
        waited += 1;
        if count.ready >= count.replicas || count.ready > most_ready {
            waited = 0;
            most_ready = count.ready;
        }
        if waited > longest && data.needs[step].is_some_and(|need| need.replicas > count.ready) {
            stuck.push(count);
        }
    }
    let minutes = timeline.grid.minutes(to_f64(stuck.len()));
    let severity = Severity::from_minutes(timeline, minutes, MISSING_PODS)?;
    let worst = stuck.iter().max_by_key(|count| count.replicas - count.ready)?;
    let finding = format!(
        "Pods that it had requested did not become Ready for {} of the time. At worst, {} of {} were Ready.",
        percent(minutes, timeline.minutes()),
        worst.ready,
        worst.replicas
    );
    Some(not_scaling(
        severity,
        finding,
        "check the quota, the nodes, and the events of the pods",
    ))
}

/// Finds a record that is far more overloaded than its settings explain.
fn lags_behind_replay(data: Data<'_>) -> Option<Diagnosis> {
    let Data { choice, timeline, .. } = data;
    if choice.why_no_saving().is_some() || choice.deployed == Deployed::DryRun || !timeline.by_past_requests.is_empty()
    {
        return None;
    }
    let counts = data.record?;
    let bounds = choice.present.policy.bounds;
    // Load beyond the maximum overloads the record and the replay alike.
    let mut needs = data.needs.to_vec();
    for need in needs.iter_mut().flatten() {
        need.replicas = need.replicas.min(bounds.max().get());
    }
    let [real, replayed] =
        [counts, data.present].map(|counts| Score::new(counts, &needs, bounds, timeline, timeline.comparable()));
    let severity = Severity::from_minutes(timeline, real.short_minutes - 2.0 * replayed.short_minutes, [0.05, 0.1])?;
    let finding = format!(
        "It was overloaded below its maximum for {} of the time, but its settings explain only {}.",
        percent(real.short_minutes, real.minutes),
        percent(replayed.short_minutes, real.minutes)
    );
    Some(not_scaling(
        severity,
        finding,
        "check its events, the quota, other writers, and whether its settings have changed",
    ))
}
