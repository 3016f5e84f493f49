//! Recognizes a `maxReplicas` that is too low, and whether more pods would help.

use super::{Diagnosis, MISSING_PODS, Problem, Severity};
use crate::metric::Metric;
use crate::replay::advice::trial::Data;
use crate::replay::simulation::need::{Need, load_per_replica};
use crate::replay::timeline::to_f64;
use crate::setting::Setting;
use crate::text::{figure, percent};

/// The room that a new maximum leaves above the highest load.
const HEADROOM: f64 = 1.2;
/// The CPU usage of a pod, in cores, below which it may be that of an idle pod.
const MOST_IDLE_CORES: f64 = 0.25;
/// The factor between the lowest and the highest CPU usage from which the usage clearly follows a load.
const CLEAR_VARIATION: f64 = 1.5;

/// Examines the metrics that show the load.
pub(super) fn limited(load: Data<'_>) -> Option<Diagnosis> {
    let timeline = load.timeline;
    let beyond = minutes_beyond(load, load.needs);
    let severity = Severity::from_minutes(timeline, beyond, MISSING_PODS)?;
    let max = load.choice.base().policy.bounds.max();
    let needs = load.needs[timeline.counted.clone()].iter().flatten();
    let [_, most] = range(needs.map(|need| need.at_target(timeline)), 1_000)?;
    let mut finding = format!(
        "The load needed up to {} replicas, and more than the maximum of {max} for {} of the time.",
        most.ceil(),
        percent(beyond, timeline.minutes())
    );
    if let Some([target, lowest, highest]) = cores_if_always_above_target(load) {
        let cause = format!(
            "The CPU usage never fell to its target: a pod used at least {}m. If an idle pod uses that much, the CPU \
             request is too low, and more pods do not help.",
            figure(1_000.0 * lowest)
        );
        if lowest < MOST_IDLE_CORES || lowest > 2.0 * target || highest < CLEAR_VARIATION * lowest {
            let advice = "check the CPU request before you raise the maximum";
            return Some(Diagnosis::new(severity, Problem::AlwaysAboveTarget, cause).with_advice(advice));
        }
        finding = format!("{finding} {cause}");
    }
    let higher = (most * HEADROOM).ceil().max(f64::from(max.get()) + 1.0);
    Some(Diagnosis {
        solution: vec![Setting::new("maxReplicas", higher)],
        ..Diagnosis::new(severity, Problem::LimitedByMaximum, finding)
    })
}

/// Examines the other metrics. That needs more evidence, because every burst of jobs makes a queue's length ask for more
/// than the maximum. Such a metric does not show how many replicas would suffice either.
pub(super) fn limited_by_other_metric(data: Data<'_>) -> Option<Diagnosis> {
    let max = data.choice.base().policy.bounds.max();
    let find = |includes: fn(&Metric) -> bool| {
        let beyond = minutes_beyond(data, &data.needs_of(|metric| metric.is_none_or(includes)));
        let severity = Severity::from_minutes(data.timeline, beyond, [0.1, 0.25])?;
        let share = percent(beyond, data.timeline.minutes());
        let finding = format!("A metric asked for more than the maximum of {max} for {share} of the time.");
        Some(Diagnosis::new(severity, Problem::LimitedByMaximum, finding))
    };
    if let Some(found) = find(|metric| metric.is_a_queue() || metric.is_a_schedule()) {
        let solution = vec![Setting::new("maxReplicas", max.get().saturating_mul(2))];
        return Some(Diagnosis { solution, ..found });
    }
    // A latency or memory may have a cause that more pods do not remove.
    Some(
        find(|metric| !metric.shows_load())?
            .with_advice("check that more pods lower the metric before you raise the maximum"),
    )
}

/// Returns the minutes in which the load needed more than the maximum, and the autoscaler had reached it.
fn minutes_beyond(data: Data<'_>, needs: &[Option<Need>]) -> f64 {
    let max = data.choice.base().policy.bounds.max().get();
    let is_beyond = |step: &usize| {
        let is_reached =
            *step < data.timeline.unchanged_since || data.real_counts()[*step].is_none_or(|it| it.replicas >= max);
        is_reached && needs[*step].is_some_and(|need| need.replicas > max)
    };
    data.timeline
        .grid
        .minutes(to_f64(data.timeline.counted.clone().filter(is_beyond).count()))
}

/// Returns the target value and the lowest and highest CPU usage of a pod, in cores, if the usage was always higher.
fn cores_if_always_above_target(data: Data<'_>) -> Option<[f64; 3]> {
    let timeline = data.timeline;
    let mut metrics = data.choice.present.metrics.iter();
    let metric = metrics.find(|it| matches!(it.resource(), Some(("cpu", _))))?;
    let totals = &data.present_loads[metric.name()].totals;
    let of_pod = |step: usize| {
        let count = timeline
            .recorded(step)
            .or(data.present[step])
            .filter(|count| count.ready > 0)?;
        Some(totals[step].number()?.as_f64() / f64::from(count.ready))
    };
    // The usage of a new pod is missing at first, so leave out more than for a peak.
    let [lowest, highest] = range(timeline.counted.clone().filter_map(of_pod), 50)?;
    let unit = timeline.total_queries.get(metric.name()).map_or(1.0, |it| it.unit);
    let target = load_per_replica(metric.policy.target?).as_f64();
    (lowest > target).then(|| [target, lowest, highest].map(|it| it * unit))
}

/// Returns the lowest and the highest value, without one in `outliers` at each end.
fn range(values: impl Iterator<Item = f64>, outliers: usize) -> Option<[f64; 2]> {
    let mut values: Vec<f64> = values.collect();
    values.sort_unstable_by(f64::total_cmp);
    let skipped = values.len() / outliers;
    Some([*values.get(skipped)?, *values.iter().nth_back(skipped)?])
}
