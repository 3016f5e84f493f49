//! Recognizes in a replay the problems that no search is needed for.

use std::collections::BTreeMap;

use autoscaler_api::convert::Calendar;

use super::{Diagnosis, OVERLOAD, Problem, Severity, maximum};
use crate::metric::Metric;
use crate::replay::advice::trial::Data;
use crate::replay::simulation::need::Need;
use crate::replay::timeline::{CAP, changes, to_f64, with_totals};
use crate::text::{duration, percent};

const DAY_IN_MINUTES: f64 = 24.0 * 60.0;
/// The load per Ready pod, in percent of the target value, from which pods count as late. Ordinary scale-ups begin a
/// little above the tolerance.
const CLEAR_OVERLOAD: f64 = 120.0;
/// The default scale-down window, in seconds.
const DEFAULT_WINDOW: u32 = 300;

/// Returns the needs of the metrics that show the load, if there are any. They leave out the start-up of pods.
pub(super) fn load_needs(data: Data<'_>) -> Option<Vec<Option<Need>>> {
    let present_loads = &with_totals(data.present_loads, &data.timeline.without_start_up);
    let has_load = data.choice.present.metrics.iter().any(Metric::shows_load);
    has_load.then(|| Data { present_loads, ..data }.needs_of(|metric| metric.is_some_and(Metric::shows_load)))
}

/// Returns the most serious risk, if there is one. `load` is the data with the [`load_needs`]. If the replay does not
/// match the record, a risk must show in the record too.
pub(super) fn find(data: Data<'_>, load: Option<Data<'_>>, is_mismatch: bool) -> Option<Diagnosis> {
    let memory = held_by_memory(data);
    // Memory that never falls exceeds any maximum.
    let by_other_metric = if memory.is_none() {
        maximum::limited_by_other_metric(data)
    } else {
        None
    };
    let confirmed = |find: fn(Data<'_>) -> Option<Diagnosis>, data: Data<'_>| {
        if is_mismatch {
            find(Data {
                present: data.real_counts(),
                ..data
            })?;
        }
        find(data)
    };
    let mut late = load.and_then(|load| confirmed(late, load));
    if let Some(late) = &mut late {
        for sentence in &data.timeline.long_ranges {
            late.finding = format!("{} {sentence}", late.finding);
        }
    }
    let mut flapping = confirmed(flapping, data);
    // With a short window, pods are late because they have just been removed.
    if let Some(flapping) = &mut flapping
        && data.choice.base().policy.scale_down.window.get() < DEFAULT_WINDOW
        && let Some(late) = late.take()
    {
        flapping.severity = late.severity;
    }
    let risks = [load.and_then(maximum::limited), by_other_metric, late, flapping, memory];
    risks.into_iter().flatten().min_by_key(|risk| risk.severity)
}

fn late(load: Data<'_>) -> Option<Diagnosis> {
    let steps = late_steps(load);
    let minutes = load.timeline.grid.minutes(to_f64(steps.len()));
    let severity = Severity::from_minutes(load.timeline, minutes, OVERLOAD);
    if let Some(rise) = repeated_rise(load, &steps) {
        let diagnosis = Diagnosis::new(severity.unwrap_or(Severity::Warning), Problem::LateForRise, rise);
        return Some(diagnosis.with_advice("schedule a higher minimum before the rise"));
    }
    let share = percent(minutes, load.timeline.minutes());
    let mut finding = format!("The load rose faster than pods became Ready for {share} of the time.");
    if load.timeline.minutes() < 3.0 * DAY_IN_MINUTES {
        finding.push_str(" Three days of data would show whether that repeats daily.");
    }
    let advice = "check behavior.scaleUp, and how long pods take to start";
    Some(Diagnosis::new(severity?, Problem::Overloaded, finding).with_advice(advice))
}

/// Returns the clearly overloaded steps at which no maximum or cap prevents a scale-up.
fn late_steps(load: Data<'_>) -> Vec<usize> {
    let base = load.choice.base();
    let schedules = Calendar::new(&base.spec).schedules;
    let is_held = |step: usize, ready: u32| {
        let now = schedules.at(load.timeline.grid.time(step));
        let cap = load.loads.get(CAP).and_then(|caps| caps.totals[step].number());
        now.is_off()
            || ready >= now.effective_bounds(base.policy.bounds).1.get()
            || cap.is_some_and(|cap| f64::from(ready) + 1.0 > cap.as_f64())
    };
    let is_late = |step: &usize| {
        let (Some(need), Some(count)) = (load.needs[*step], load.present[*step]) else {
            return false;
        };
        need.replicas > count.ready
            && 100.0 * need.at_target(load.timeline) > CLEAR_OVERLOAD * f64::from(count.ready)
            && !is_held(*step, count.ready)
    };
    load.timeline.counted.clone().filter(is_late).collect()
}

/// Describes the hour of the day in which pods were late on at least three days, and on a third of all days. That hour
/// must have a quarter of all lateness, because a noisy load is late in any hour.
fn repeated_rise(data: Data<'_>, late_steps: &[usize]) -> Option<String> {
    const DAY: i64 = 86_400;
    let grid = data.timeline.grid;
    let all_days = (data.timeline.minutes() / DAY_IN_MINUTES).round();
    let late_days = |hour_start: i64| {
        let mut days = BTreeMap::<i64, Vec<usize>>::new();
        for step in late_steps {
            let second = grid.second(*step) - hour_start;
            if second.rem_euclid(DAY) < 3_600 {
                days.entry(second.div_euclid(DAY)).or_default().push(*step);
            }
        }
        days.retain(|_, steps| grid.minutes(to_f64(steps.len())) >= 2.0);
        days
    };
    let count = |days: &BTreeMap<i64, Vec<usize>>| days.values().map(Vec::len).sum::<usize>();
    let hours = (0..DAY).step_by(1_800).map(late_days);
    let frequent = hours.filter(|days| to_f64(days.len()) >= (all_days / 3.0).max(3.0));
    let days = frequent
        .max_by_key(count)
        .filter(|days| 4 * count(days) >= late_steps.len())?;
    let start = grid.time(days.values().next_back()?[0]).strftime("%H:%M");
    Some(format!(
        "On {} of {all_days} days, the load rose at about {start} UTC, and pods were {} late.",
        days.len(),
        duration(grid.minutes(to_f64(count(&days) / days.len())))
    ))
}

fn flapping(data: Data<'_>) -> Option<Diagnosis> {
    let is_queue = data.choice.base().follows_a_queue_length();
    // Only the record shows how a metric reacted to the replicas.
    let counts = if data.choice.why_no_saving().is_some() {
        data.real_counts()
    } else {
        data.present
    };
    let score = data.score(counts);
    if !score.is_flapping() {
        return None;
    }
    let flaps = format!(
        "reversed a change within ten minutes {} times in {}",
        score.flaps,
        duration(score.minutes)
    );
    Some(if is_queue {
        let finding = format!("It follows the length of a queue, and {flaps}.");
        Diagnosis::new(Severity::Warning, Problem::OscillatingQueue, finding)
            .with_advice("queue length → spec.queue of a MetricAutoscaler")
    } else {
        Diagnosis::new(Severity::Warning, Problem::Flapping, format!("It {flaps}."))
            .with_advice("average the metric over a longer range")
    })
}

/// Finds a memory target that kept the replica count above the minimum for most of a day or longer, with less than one
/// scale-down in three days.
fn held_by_memory(data: Data<'_>) -> Option<Diagnosis> {
    let base = data.choice.base();
    let counted = data.timeline.counted.clone();
    let counts = data.real_counts();
    let days = data.timeline.minutes() / DAY_IN_MINUTES;
    let scale_downs = changes(counts, counted.clone())
        .filter(|(_, from, to)| to < from)
        .count();
    if days < 0.99 || to_f64(scale_downs) > days / 3.0 {
        return None;
    }
    let memory = data.needs_of(|metric| metric.is_some_and(Metric::is_memory));
    let holds = |step: &usize| {
        let (Some(need), Some(count)) = (memory[*step], counts[*step]) else {
            return false;
        };
        let replicas = f64::from(count.replicas);
        let least = (replicas - 1.0).min(replicas * (1.0 - base.policy.scale_down.tolerance.as_f64()));
        count.replicas > base.policy.bounds.min().get() && need.at_target(data.timeline) > least
    };
    if 2 * counted.clone().filter(holds).count() <= counted.len() {
        return None;
    }
    let score = data.score(counts);
    let finding = format!(
        "It {} scaled down in {}, because the memory of its pods stayed near or above the target value.",
        if scale_downs == 0 { "never" } else { "hardly" },
        duration(score.minutes)
    );
    // At its maximum, the autoscaler cannot react to any load.
    let severity = if score.minutes_at_maximum > score.minutes / 2.0 {
        Severity::Warning
    } else {
        Severity::Saving
    };
    let advice = if base.metrics.len() > 1 {
        "memory metric → none"
    } else {
        "memory metric → CPU or a request rate"
    };
    Some(Diagnosis::new(severity, Problem::HeldByMemory, finding).with_advice(advice))
}
