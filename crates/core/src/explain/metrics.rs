//! Describes each metric's reading and recommendation.

use jiff::Timestamp;

use super::readings::{blocks, partial, reading};
use super::{causes, decimal, planned, put, queue, time};
use crate::decision::{Asked, Basis, Floor, MetricStep, Part, Proposal};
use crate::per_pod::PodCounts;
use crate::policy::Source;
use crate::queue::QueuePart;
use crate::{Cause, Decision, Quantity, Reading, Replicas, Target, TargetKind};

/// Describes one metric, such as "metric publish-rate: 173 per replica, target 100, recommends 6".
pub fn metric(step: &MetricStep) -> String {
    described(step, "", false)
}

/// Describes a metric. If the data checks have `findings` for it, these replace the less specific cause that its
/// reading gives. During a scale-up, it omits what only concerns scaling down.
fn described(step: &MetricStep, findings: &str, wants_scale_up: bool) -> String {
    let name = &step.metric;
    let mut text = match (step.target.zip(step.proposal), &step.queue) {
        (Some((target, proposal)), None) => format!("metric {name}: {}", proposed(step, target, proposal)),
        (None, None) => format!("metric {name}: {}", reading_of(step)),
        (Some(_), Some(load)) if load.holds_batch() => format!(
            "{name}: {}; the workers stay until the backlog is less than a minute of work",
            queue::load(load)
        ),
        (Some((_, proposal)), Some(load)) => format!("{name}: {}; {}", queue::load(load), verdict(proposal)),
        (None, Some(_)) => format!("{}: {}", QueuePart::Waiting.name(), reading_of(step)),
    };
    if let (Some(_), Reading::Partial { .. }) = (step.proposal, &step.reading)
        && (findings.is_empty() && !wants_scale_up || step.reading.is_warned())
    {
        put(&mut text, format_args!(", but {}", partial(&step.reading)));
    }
    if let Some(counts) = step.pods {
        text.push_str(&pods(counts, source(step)));
    }
    match step.part {
        Part::Counts | Part::AssumedZero => {}
        Part::Ignored => text.push_str(", ignored (whenMissing: Ignore)"),
        Part::BlocksShrink { since } => {
            if !wants_scale_up {
                text.push_str(&blocks(since));
            }
        }
    }
    text + findings
}

/// Returns the messages of a metric's findings or its remedy, each after a semicolon. Omits `CannotWake`, which
/// `last_replica` reports.
fn findings(step: &MetricStep) -> String {
    if let Some(remedy) = remedy(step) {
        return format!("; {remedy}");
    }
    let findings = step.findings();
    let findings = findings.filter(|finding| !matches!(finding.cause, Cause::CannotWake { .. }));
    findings.fold(String::new(), |text, finding| text + "; " + &causes::finding(finding))
}

/// Returns the remedy for a query that returns NaN or several series, unless a data check has found the cause.
pub(super) fn remedy(step: &MetricStep) -> Option<&'static str> {
    let is_explained = step.findings().next().is_some();
    if is_explained || step.blocks_since().is_none() || source(step) != Source::Query {
        return None;
    }
    let is_queue = step.queue.is_some();
    match step.reading {
        Reading::NotANumber { .. } if !is_queue => Some("if NaN means that there are no requests, set whenNaN: Zero"),
        Reading::TooMany { .. } if is_queue => Some("aggregate them with sum(...); for copies of one total, use max"),
        Reading::TooMany { pod: None, .. } => {
            Some("aggregate them with sum(...), or set perPod if each pod has one; for copies of one total, use max")
        }
        Reading::TooMany { pod: Some(_), .. } => Some("aggregate them with sum by (namespace, pod) (...)"),
        _ => None,
    }
}

/// Describes a metric's reading and the findings of its data checks. Omits its target value.
pub fn reading_in(decision: &Decision, step: &MetricStep) -> String {
    let findings = findings(step);
    if step.queue.is_some() {
        return described(step, &findings, decision.wants_scale_up());
    }
    match step.reading.value() {
        Some(value) if !findings.is_empty() && !step.reading.is_warned() => format!("{value}{findings}"),
        _ if step.findings().any(|it| it.cause == Cause::Infinite) => format!("+Inf{findings}"),
        _ => reading_of(step) + &findings,
    }
}

/// Describes the metrics that limit a scale-down because some pods have no data, or turned unready. Returns `None` if
/// there are none.
pub fn estimated(decision: &Decision) -> Option<String> {
    let limits = |step: &&MetricStep| step.findings().any(crate::Finding::limits_scaling);
    let text = join(decision.metrics().filter(limits).map(|step| metric_of(decision, step)));
    (!text.is_empty()).then_some(text)
}

/// Describes one metric with the findings of its data checks and its forecast. If the target is scaled to zero,
/// describes instead whether the metric wakes the target (R25).
pub fn metric_of(decision: &Decision, step: &MetricStep) -> String {
    let text = if decision.is_asleep() {
        metric_at_zero(decision, step)
    } else {
        described(step, &findings(step), decision.wants_scale_up())
    };
    join([text].into_iter().chain(planned::forecast_of(step)))
}

/// Describes all metrics of a decision, separated by semicolons.
pub fn metrics(decision: &Decision) -> String {
    match decision.trail.asked {
        // Omit "blocks scaling down": without a usable metric, scaling up is blocked too.
        Asked::Unread { .. } => join(decision.metrics().map(|step| match step.part {
            Part::BlocksShrink { since } => format!("{}; unusable since {}", unusable(decision, step), time(since)),
            Part::Counts | Part::AssumedZero | Part::Ignored => metric_of(decision, step),
        })),
        Asked::Nothing | Asked::Disabled | Asked::Merged { .. } => {
            join(decision.metrics().map(|step| metric_of(decision, step)))
        }
    }
}

/// Describes the metrics that block scaling down, if there are any and the target is not scaling up.
pub fn blocking(decision: &Decision) -> Option<String> {
    if decision.wants_scale_up() {
        return None;
    }
    let blocking = decision.metrics().filter(|step| step.blocks_since().is_some());
    let text = join(blocking.map(|step| metric_of(decision, step)));
    (!text.is_empty()).then_some(text)
}

/// Describes the metrics that have no usable reading, if there are any.
pub fn unusable_metrics(decision: &Decision) -> Option<String> {
    let is_unusable = |step: &&MetricStep| step.blocks_since().is_some() && step.proposal.is_none();
    let text = join(
        decision
            .metrics()
            .filter(is_unusable)
            .map(|step| unusable(decision, step)),
    );
    (!text.is_empty()).then_some(text)
}

fn unusable(decision: &Decision, step: &MetricStep) -> String {
    let pods = step.pods.map_or_default(|counts| pods(counts, source(step)));
    let advice = match step.reading {
        Reading::Missing { .. } if step.findings().next().is_some() => "",
        Reading::Missing { .. } => match source(step) {
            Source::Query => " (check its exporter, and the names and labels in its query)",
            Source::Resource | Source::Memory => {
                " (metrics-server needs a minute for a new pod; after that try kubectl top pods)"
            }
            Source::Adapter => " (the metrics adapter has no value for it: check the metric's name and selector)",
        },
        _ => "",
    };
    // "cannot be read" continues the sentence.
    let colon = if matches!(step.reading, Reading::Failed(_)) {
        ""
    } else {
        ":"
    };
    if step.queue.is_some() {
        let name = QueuePart::Waiting.name();
        let findings = findings(step);
        return format!("{name}{colon} {}{findings}{advice}", reading_of(step));
    }
    format!(
        "metric {}{colon} {}{pods}{advice}",
        step.metric,
        reading_in(decision, step)
    )
}

/// Explains that no metric is usable, with each metric's reading and the state of the fallback.
pub(super) fn unread(decision: &Decision, since: Timestamp, floor: Option<Floor>) -> String {
    let readings = join(decision.metrics().map(|step| unusable(decision, step)));
    let mut text = if decision.metrics().len() == 1 {
        format!("{readings}; unusable since {}", time(since))
    } else {
        format!("no metric has been usable since {} ({readings})", time(since))
    };
    if let Some(floor) = floor {
        let words = format!("fallback.minReplicas ({})", floor.replicas);
        if floor.is_in_force(decision.at) {
            put(&mut text, format_args!(", so {words} applies"));
        } else {
            put(&mut text, format_args!("; {words} applies from {}", time(floor.from)));
        }
    }
    text
}

/// Describes a metric's value, its target value and the resulting proposal.
fn proposed(step: &MetricStep, target: Target, proposal: Proposal) -> String {
    let reading = &step.reading;
    let per = match target.kind() {
        TargetKind::Value => "",
        TargetKind::AverageValue if step.pods.is_some() => " per pod",
        TargetKind::AverageValue => " per replica",
        TargetKind::Utilization => " % of the pods' requests",
    };
    let (compared, amount) = (in_prose(target, proposal.compared), in_prose(target, target.amount()));
    let text = match reading {
        Reading::Missing { .. } => format!(
            "{}, counts as {compared} (whenMissing: Zero), target {amount}",
            reading_of(step)
        ),
        Reading::NotANumber { .. } => format!("not a number, counts as {compared} (whenNaN: Zero), target {amount}"),
        _ => format!("{compared}{per}, target {amount}"),
    };
    // The pods' average then lies above the target value, so the verdict alone would seem to contradict it (R10).
    let has_idle_pods = step.pods.is_some_and(|pods| pods.missing + pods.unready > 0);
    if has_idle_pods && proposal.compared > target.amount() {
        let has_new_pods = step.pods.is_some_and(|pods| pods.young + pods.unready > 0);
        let verdict = match proposal.basis {
            Basis::AwaitsReplicas if !has_new_pods => "no scale-up".to_owned(),
            _ => verdict(proposal),
        };
        return format!("{text}; with the unmeasured pods counted as idle: {verdict}");
    }
    format!("{text}, {}", verdict(proposal))
}

/// Formats like [`amount`], but writes 0.667 for 666.667m. CPU and tiny target values keep their suffix.
fn in_prose(target: Target, value: Quantity) -> String {
    let has_suffix = target.source() == Source::Resource || target.amount() < Quantity::from_millis(10);
    if has_suffix || value >= Quantity::from_units(1) {
        return amount(target, value);
    }
    decimal(value)
}

fn verdict(proposal: Proposal) -> String {
    match proposal.basis {
        Basis::WithinTolerance => "within tolerance".to_owned(),
        Basis::AboveTarget | Basis::BelowTarget => format!("recommends {}", proposal.replicas),
        Basis::AwaitsReplicas => "waiting for replicas that are new or not Ready".to_owned(),
    }
}

/// Describes how many pods were measured, such as ", 3 of 5 pods measured (2 new or not Ready)".
/// Returns an empty string if all were measured.
fn pods(counts: PodCounts, source: Source) -> String {
    let PodCounts {
        measured,
        young,
        unready,
        missing,
    } = counts;
    let all = measured + young + unready + missing;
    if measured == all && all > 0 {
        return String::new();
    }
    let rest = [
        (unready + young, "new or not Ready"),
        (
            missing,
            match source {
                // A pod has no rate while the range holds only one of its samples.
                Source::Query if measured + young > 0 => "without a value",
                Source::Query => "without a series",
                Source::Resource | Source::Memory | Source::Adapter => "without a sample",
            },
        ),
    ];
    let rest: Vec<String> = rest
        .iter()
        .filter(|(count, _)| *count > 0)
        .map(|(count, what)| format!("{count} {what}"))
        .collect();
    match rest.as_slice() {
        [] => ", the target has no pods".to_owned(),
        rest => format!(", {measured} of {all} pods measured ({})", rest.join(", ")),
    }
}

fn source(step: &MetricStep) -> Source {
    step.target.map_or(Source::Query, Target::source)
}

/// Formats a metric's current value or target value. Memory is shown in Mi, as in `kubectl top`.
pub fn amount(target: Target, amount: Quantity) -> String {
    let mebibytes = Quantity::from_nanos(amount.nanos() >> 20);
    let is_bytes = target.source() == Source::Memory && target.kind() != TargetKind::Utilization;
    if is_bytes && (Quantity::from_units(1)..Quantity::from_units(1_000_000)).contains(&mebibytes) {
        return format!("{mebibytes}Mi");
    }
    amount.to_string()
}

/// Describes one metric of a target that is scaled to zero.
fn metric_at_zero(decision: &Decision, step: &MetricStep) -> String {
    let name = &step.metric;
    if let (Some(load), Some(proposal), Some(_)) = (&step.queue, step.proposal, step.reading.value()) {
        let findings = findings(step);
        return match proposal.replicas {
            Replicas::ZERO => format!("{name}: {}{findings}", queue::asleep(load)),
            replicas => format!(
                "woken by {name}: {}; recommends {replicas}{findings}",
                queue::load(load)
            ),
        };
    }
    match (step.target.and_then(Target::activation), step.proposal) {
        (Some(_), Some(proposal)) if proposal.replicas > Replicas::ZERO && step.reading.value().is_none() => {
            format!("woken by metric {name}: it is +Inf without pods, recommends 1")
        }
        (Some(above), Some(proposal)) if proposal.replicas > Replicas::ZERO => {
            let (compared, replicas) = (proposal.compared, proposal.replicas);
            format!("woken by metric {name}: {compared} is above its activationValue ({above}), recommends {replicas}")
        }
        // Without a series, nothing shows whether the target's own pods export the metric.
        (Some(above), Some(_)) if step.part == Part::AssumedZero => format!(
            "metric {name}: {}, wakes the target only if an exporter outside its pods reports more than {above}",
            reading_of(step)
        ),
        (Some(above), Some(proposal)) => {
            format!(
                "metric {name}: {}, wakes the target when it is above {above}",
                proposal.compared
            )
        }
        (None, _) if step.target.is_some() => format!("metric {name}: not measured without pods"),
        (Some(_), None) if decision.wakes_without_series() => unusable(decision, step),
        (None, _) | (Some(_), None) => format!("{}, so it cannot wake the target", unusable(decision, step)),
    }
}

/// Describes a metric's reading in the terms of its source: a query has "no series", and a metrics API has "no sample".
pub fn reading_of(step: &MetricStep) -> String {
    if matches!(step.reading, Reading::Missing { .. }) && source(step) != Source::Query {
        return "no sample".to_owned();
    }
    reading(&step.reading)
}

/// Formats all metrics for the TARGETS column, such as `173/100 (avg)`.
pub fn targets(decision: &Decision) -> String {
    if decision.is_disabled() {
        return "<Paused>".to_owned();
    }
    let is_off = decision
        .trail
        .schedule
        .as_ref()
        .is_some_and(|bound| bound.replicas == Replicas::ZERO);
    if is_off || decision.stays_asleep() && decision.merged().is_some() {
        return "<Asleep>".to_owned();
    }
    let targets = decision.metrics().map(|step| match &step.queue {
        Some(load) => queue::target(load),
        None => target(step),
    });
    targets.collect::<Vec<_>>().join(", ")
}

/// Formats one metric's current value and target value, such as `173/100 (avg)` or `<Missing>/100`. A metric of an
/// unknown kind has no target value, and is shown as `<Failed>`.
pub fn target(step: &MetricStep) -> String {
    let found = match step.target.zip(step.proposal) {
        Some((target, proposal)) => amount(target, proposal.compared),
        None => format!("<{}>", step.reading.class().as_str()),
    };
    match step.target {
        None => found,
        Some(target) => match target.kind() {
            TargetKind::Value => format!("{found}/{}", target.amount()),
            TargetKind::AverageValue => format!("{found}/{} (avg)", amount(target, target.amount())),
            TargetKind::Utilization => format!("{found}%/{}%", target.amount()),
        },
    }
}

fn join(texts: impl Iterator<Item = String>) -> String {
    texts.collect::<Vec<String>>().join("; ")
}
