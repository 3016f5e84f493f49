//! Recognizes in a replay the problems that no search is needed for.

use std::collections::BTreeMap;

use autoscaler_api::convert::Calendar;
use autoscaler_core::policy::Source;
use jiff::SignedDuration;

use super::{Diagnosis, Problem, Severity};
use crate::metric::Metric;
use crate::replay::need::{Need, needs};
use crate::replay::score::Score;
use crate::replay::timeline::{ReplicaCounts, changes, to_f64};
use crate::replay::trial::Data;
use crate::setting::Setting;
use crate::text::{duration, percent};

const DAY_IN_MINUTES: f64 = 24.0 * 60.0;
/// The least overload, in minutes, that can be a risk.
const FEW_MINUTES: f64 = 5.0;
/// The load per Ready pod, in percent of the target value, from which pods count as late. Ordinary scale-ups begin a
/// little above the tolerance.
const CLEAR_OVERLOAD: f64 = 120.0;
/// The room that a new maximum leaves above the highest load.
const HEADROOM: f64 = 1.2;

/// Returns the most serious risk, if there is one.
pub(in crate::replay) fn find(data: Data<'_>) -> Option<Diagnosis> {
    let is_held_by_memory = is_held_by_memory(data);
    // Memory that never falls exceeds any maximum, so only the other metrics show a shortage.
    let others = is_held_by_memory.then(|| needs_of(data, |source| source != Source::Memory));
    let data = Data {
        needs: others.as_deref().unwrap_or(data.needs),
        ..data
    };
    limited(data)
        .or_else(|| late(data))
        .or_else(|| flapping(data))
        .or_else(|| is_held_by_memory.then(|| held_by_memory(data)))
}

/// Returns the recorded replica counts if they belong to this autoscaler, and else the replayed ones.
fn real_counts(data: Data<'_>) -> &ReplicaCounts {
    match &data.timeline.record {
        Some(record) if data.choice.changed.is_none() => &record.replica_counts,
        Some(_) | None => data.present,
    }
}

fn score(data: Data<'_>, counts: &ReplicaCounts) -> Score {
    let bounds = data.choice.base().policy.bounds;
    Score::new(counts, data.needs, bounds, data.timeline, data.timeline.counted.clone())
}

fn needs_of(data: Data<'_>, includes: impl Fn(Source) -> bool) -> Vec<Option<Need>> {
    let mut policy = data.choice.present.policy.clone();
    policy
        .metrics
        .retain(|it| it.target.is_some_and(|target| includes(target.source())));
    needs(&policy, data.loads, data.timeline)
}

fn limited(data: Data<'_>) -> Option<Diagnosis> {
    let Score {
        minutes,
        minutes_beyond_maximum: beyond,
        ..
    } = score(data, data.present);
    let is_load = data.choice.why_no_saving().is_none();
    // Every burst of jobs makes a queue's length ask for more than the maximum for a moment.
    let (least, critical) = if is_load { (0.002, 0.01) } else { (0.1, 0.25) };
    if beyond < FEW_MINUTES.max(least * minutes) {
        return None;
    }
    let severity = if beyond >= critical * minutes {
        Severity::Critical
    } else {
        Severity::Warning
    };
    let max = data.choice.base().policy.bounds.max();
    let share = percent(beyond, minutes);
    let finding = if is_load {
        let most = highest_load(data).ceil();
        format!("The load needed more than its maximum of {max} replicas for {share} of the time, and up to {most}.")
    } else {
        format!("Its metric asked for more than its maximum of {max} replicas for {share} of the time.")
    };
    Some(Diagnosis::new(severity, Problem::LimitedByMaximum, finding).or_change("raise maxReplicas"))
}

/// Returns the replicas that the load needed at the target value, apart from the highest thousandth of the time.
fn highest_load(data: Data<'_>) -> f64 {
    let needs = data.needs[data.timeline.counted.clone()].iter().flatten();
    let mut loads: Vec<f64> = needs.map(|need| need.at_target(data.timeline)).collect();
    loads.sort_unstable_by(|one, other| other.total_cmp(one));
    loads.get(loads.len() / 1_000).copied().unwrap_or_default()
}

/// Returns a maximum that suffices for the load. Doubles the present one if the metric does not show the load.
pub(super) fn higher_maximum(data: Data<'_>) -> Setting {
    let max = f64::from(data.choice.base().policy.bounds.max().get());
    let higher = match data.choice.why_no_saving() {
        None => (highest_load(data) * HEADROOM).ceil().max(max + 1.0),
        Some(_) => 2.0 * max,
    };
    Setting::new("maxReplicas", higher)
}

fn late(data: Data<'_>) -> Option<Diagnosis> {
    if data.choice.why_no_saving().is_some() {
        return None;
    }
    let grid = data.timeline.grid;
    let steps = late_steps(data);
    let late_minutes = grid.minutes(to_f64(steps.len()));
    let minutes = grid.minutes(to_f64(data.timeline.counted.len()));
    let severity = if late_minutes >= 0.1 * minutes {
        Severity::Critical
    } else {
        Severity::Warning
    };
    if let Some(rise) = repeated_rise(data, &steps) {
        return Some(
            Diagnosis::new(severity, Problem::LateForRise, rise).or_change("schedule a higher minimum before the rise"),
        );
    }
    if late_minutes < FEW_MINUTES.max(0.02 * minutes) {
        return None;
    }
    let share = percent(late_minutes, minutes);
    let finding =
        format!("The load rose faster than pods became Ready for {share} of the time, at no fixed time of day.");
    Some(
        Diagnosis::new(severity, Problem::Overloaded, finding)
            .or_change("raise minReplicas, or make pods start faster"),
    )
}

/// Returns the clearly overloaded steps at which more pods are about to come. At the others, a maximum or a cap holds
/// the replica count, or a schedule does so on purpose.
fn late_steps(data: Data<'_>) -> Vec<usize> {
    let soon = data.timeline.grid.steps_in(SignedDuration::from_mins(5));
    let base = data.choice.base();
    let schedules = Calendar::new(&base.spec).schedules;
    let is_held = |step: usize, replicas: u32| {
        let scheduled = schedules.at(data.timeline.grid.time(step));
        scheduled.is_off() || replicas >= scheduled.effective_bounds(base.policy.bounds).1.get()
    };
    let is_late = |step: &usize| {
        let (Some(need), Some(count)) = (data.needs[*step], data.present[*step]) else {
            return false;
        };
        let mut coming = data.present[*step..].iter().take(soon).flatten();
        need.replicas > count.ready
            && 100.0 * need.at_target(data.timeline) > CLEAR_OVERLOAD * f64::from(count.ready)
            && coming.any(|later| later.replicas > count.ready)
            && !is_held(*step, count.ready)
    };
    data.timeline.counted.clone().filter(is_late).collect()
}

/// Describes the hour of the day in which pods were late on at least three days, and on a third of all days. That hour
/// must have a quarter of all lateness, because a noisy load is late in any hour.
fn repeated_rise(data: Data<'_>, late_steps: &[usize]) -> Option<String> {
    const DAY: i64 = 86_400;
    let grid = data.timeline.grid;
    let all_days = (grid.minutes(to_f64(data.timeline.counted.len())) / DAY_IN_MINUTES).round();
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

/// Returns whether a score has a flap an hour on average, and more than a few.
pub(super) fn is_flapping(score: &Score) -> bool {
    f64::from(score.flaps) >= (score.minutes / 60.0).max(4.0)
}

fn flapping(data: Data<'_>) -> Option<Diagnosis> {
    let is_queue = data.choice.base().metrics.iter().any(Metric::is_a_queue);
    // Only the record shows how a metric reacted to the replicas.
    let counts = if data.choice.why_no_saving().is_some() {
        real_counts(data)
    } else {
        data.present
    };
    let score = score(data, counts);
    if !is_flapping(&score) {
        return None;
    }
    let flaps = format!(
        "reversed a change within ten minutes {} times in {}",
        score.flaps,
        duration(score.minutes)
    );
    Some(if is_queue {
        let finding = format!("It follows the length of a queue, and {flaps}.");
        Diagnosis::new(Severity::Warning, Problem::OscillatingQueue, finding).or_change("queue length → spec.queue")
    } else {
        Diagnosis::new(Severity::Warning, Problem::Flapping, format!("It {flaps}."))
            .or_change("average the metric over a longer range")
    })
}

/// Returns whether the replica count never fell for a day or longer, while memory alone kept it above the minimum.
fn is_held_by_memory(data: Data<'_>) -> bool {
    let policy = &data.choice.base().policy;
    let counted = data.timeline.counted.clone();
    let counts = real_counts(data);
    if data.timeline.grid.minutes(to_f64(counted.len())) < 0.99 * DAY_IN_MINUTES
        || changes(counts, counted.clone()).any(|(_, from, to)| to < from)
    {
        return false;
    }
    let memory = needs_of(data, |source| source == Source::Memory);
    let holds = |step: &usize| {
        let (Some(need), Some(count)) = (memory[*step], counts[*step]) else {
            return false;
        };
        let replicas = f64::from(count.replicas);
        let least = (replicas - 1.0).min(replicas * (1.0 - policy.scale_down.tolerance.as_f64()));
        count.replicas > policy.bounds.min().get() && need.at_target(data.timeline) > least
    };
    2 * counted.clone().filter(holds).count() > counted.len()
}

fn held_by_memory(data: Data<'_>) -> Diagnosis {
    let minutes = data.timeline.grid.minutes(to_f64(data.timeline.counted.len()));
    let finding = format!(
        "It never scaled down in {}, because the memory of its pods stayed near or above the target value.",
        duration(minutes)
    );
    let has_others = data.choice.base().metrics.len() > 1;
    let change = if has_others {
        "memory metric → none"
    } else {
        "memory metric → CPU or a request rate"
    };
    Diagnosis::new(Severity::Saving, Problem::HeldByMemory, finding).or_change(change)
}
