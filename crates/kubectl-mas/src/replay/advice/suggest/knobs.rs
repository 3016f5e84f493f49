//! The spec fields ("knobs") that the search may change, and the values that it may try.

use std::ops::RangeInclusive;

use autoscaler_api::Schedule;
use autoscaler_core::{ScalingRules, SelectPolicy};
use serde_json::{Value, json};

use crate::autoscaler::Autoscaler;
use crate::manifest::SCALED_OBJECT;
use crate::metric::Metric;
use crate::replay::fetch::budgets::Budgets;
use crate::replay::fetch::choose::Choice;
use crate::replay::simulation::need::Need;
use crate::setting::{Setting, field};

pub(in crate::replay) const WINDOW: &str = "behavior.scaleDown.stabilizationWindowSeconds";

/// The highest utilization target, in percent, that the search may suggest as an increase.
const HIGHEST_UTILIZATION: f64 = 90.0;

#[derive(Debug)]
pub(in crate::replay) struct Knobs {
    /// For each spec field that the search may change, the values to try instead of the current one.
    values: Vec<Vec<Setting>>,
    /// The field path and the current amount of each metric's target value.
    targets: Vec<(String, String)>,
    /// The target values to try, in percent of their current amounts.
    pub(super) percent: RangeInclusive<i32>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Position {
    /// For each spec field, the index of the chosen value in `Knobs::values`, or `None` for the current value.
    values: Vec<Option<usize>>,
    /// The metrics' target values, in percent of their current amounts.
    pub(super) percent: i32,
}

impl Knobs {
    /// Lists the spec fields that the search may change. Omits the fields that the user has fixed with `--set`.
    pub(in crate::replay) fn new(choice: &Choice, needs: &[Option<Need>], capacity: u32) -> Self {
        let autoscaler = choice.base();
        let policy = &autoscaler.policy;
        let up = &policy.scale_up;
        let down = &policy.scale_down;
        let min = policy.bounds.lowest().get();
        let others = |field: &str, current: u32, values: &[u32]| {
            let others = values.iter().filter(|value| **value != current);
            others.map(|value| Setting::new(field, value)).collect::<Vec<_>>()
        };
        let mut values = vec![
            others(WINDOW, down.window.get(), &[60, 120, 180, 300, 600, 900, 1800]),
            others("minReplicas", min, &minimums(autoscaler, &choice.budgets, needs)),
            others(
                "behavior.scaleUp.stabilizationWindowSeconds",
                up.window.get(),
                &[0, 30, 60],
            ),
            policies(
                "behavior.scaleUp.policies",
                up,
                &[
                    &[("Percent", 100, 15), ("Pods", 4, 15)],
                    &[("Percent", 400, 15), ("Pods", 16, 15)],
                ],
            ),
            policies(
                "behavior.scaleDown.policies",
                down,
                &[&[("Percent", 100, 15)], &[("Percent", 25, 60), ("Pods", 1, 60)]],
            ),
        ];
        let is_free = |setting: &Setting| choice.settings.iter().all(|given| !given.overlaps(setting));
        values.retain(|values| values.first().is_some_and(is_free));
        let mut targets = targets(autoscaler);
        targets.retain(|(field, amount)| is_free(&Setting::new(field, amount)));
        let percent = 50..=i32::try_from(capacity).unwrap_or_default().max(115);
        Self {
            values,
            targets,
            percent,
        }
    }

    pub(super) fn count(&self) -> usize {
        self.values.len()
    }

    /// Returns the starting point of the search: the current settings.
    pub(super) fn start(&self) -> Position {
        Position {
            values: vec![None; self.count()],
            percent: 100,
        }
    }

    /// Returns a copy of `from` for each other value of the spec field `knob`. The value in the current spec comes
    /// first.
    pub(super) fn turned(&self, from: &Position, knob: usize) -> Vec<Position> {
        let values = [None].into_iter().chain((0..self.values[knob].len()).map(Some));
        let with = |value| {
            let mut position = from.clone();
            position.values[knob] = value;
            position
        };
        let mut positions: Vec<_> = values.filter(|value| *value != from.values[knob]).map(with).collect();
        // A lower minimum often flaps too much on its own, and a longer window on its own saves nothing. So also try
        // each minimum together with the longest window.
        if self.is_about(knob, "minReplicas") && self.is_about(0, WINDOW) {
            let mut calmer = positions.clone();
            for position in &mut calmer {
                position.values[0] = Some(self.values[0].len() - 1);
            }
            positions.extend(calmer);
        }
        positions
    }

    fn is_about(&self, knob: usize, field: &str) -> bool {
        self.values[knob][0].overlaps(&Setting::new(field, ""))
    }

    /// Returns the settings that turn the current spec into the one that `position` describes.
    pub(super) fn settings(&self, position: &Position) -> Vec<Setting> {
        let target = |target| scaled_target(target, position.percent);
        let turned = self
            .values
            .iter()
            .zip(&position.values)
            .filter_map(|(values, value)| Some(values[(*value)?].clone()));
        self.targets.iter().filter_map(target).chain(turned).collect()
    }
}

/// Returns the values of `minReplicas` to try: some below the current one, and the replicas that the load needs most of
/// the time. Never goes below 2, because those replicas provide availability, nor so low that a budget prevents every
/// eviction. Returns none with `spec.membership`, because the minimum may protect a quorum.
pub(in crate::replay) fn minimums(autoscaler: &Autoscaler, budgets: &Budgets, needs: &[Option<Need>]) -> Vec<u32> {
    let min = autoscaler.policy.bounds.lowest().get();
    let max = autoscaler.policy.bounds.max().get();
    // KEDA scales to zero between its cron periods only while `minReplicaCount` is 0.
    let is_off = |schedule: &Schedule| schedule.max_replicas == Some(0);
    let sleeps = min == 0 || autoscaler.kind == SCALED_OBJECT && autoscaler.spec.schedules.iter().any(is_off);
    if sleeps || autoscaler.spec.membership.is_some() {
        return Vec::new();
    }
    let mut needed: Vec<u32> = needs.iter().flatten().map(|need| need.replicas).collect();
    needed.sort_unstable();
    let usual = [4, 2].map(|part| needed.get(needed.len() / part).copied().unwrap_or(min));
    let least = (2..min).find(|other| budgets.blocking(*other).is_none()).unwrap_or(min);
    let mut all = [&[least, min / 2, min - 1, min + 1][..], &usual].concat();
    all.retain(|other| (least..=max).contains(other));
    all.sort_unstable();
    all.dedup();
    all
}

fn policies(field: &str, current: &ScalingRules, values: &[&[(&str, u32, u32)]]) -> Vec<Setting> {
    let policy =
        |(kind, value, period): &(&str, u32, u32)| json!({"type": kind, "value": value, "periodSeconds": period});
    if current.select != SelectPolicy::Max {
        return Vec::new();
    }
    values
        .iter()
        .map(|policies| Setting::new(field, policies.iter().map(policy).collect::<Value>()))
        .collect()
}

/// Returns the settings that scale all target values to `percent` of their amounts.
pub(in crate::replay) fn scaled_targets(autoscaler: &Autoscaler, percent: i32) -> Vec<Setting> {
    let targets = targets(autoscaler);
    targets
        .iter()
        .filter_map(|target| scaled_target(target, percent))
        .collect()
}

fn scaled_target((field, amount): &(String, String), percent: i32) -> Option<Setting> {
    let other = scaled(amount, percent, field.ends_with("Utilization"))?;
    (percent != 100 && other != *amount).then(|| Setting::new(field, other))
}

/// Returns the field path and the amount of each metric's target value. Skips queries that depend only on the time
/// and those that `convert` generated, because they return replica counts, not load. Also skips memory, because a
/// replay cannot know how much fewer pods would use.
fn targets(autoscaler: &Autoscaler) -> Vec<(String, String)> {
    let mut targets = Vec::new();
    let is_generated =
        |metric: &Metric| autoscaler.kind == SCALED_OBJECT && metric.trigger_in(&autoscaler.original).is_none();
    for metric in autoscaler
        .metrics
        .iter()
        .filter(|metric| !metric.is_a_schedule() && !is_generated(metric) && !metric.is_memory())
    {
        if let Some((pointer, amount)) = metric.written_target() {
            let amount = amount.as_str().map_or_else(|| amount.to_string(), str::to_owned);
            targets.push((field(&format!("/spec/metrics/{}{pointer}", metric.index)), amount));
        }
    }
    targets
}

/// Scales an amount by `percent`. Keeps its unit, and rounds to three significant digits.
fn scaled(amount: &str, percent: i32, is_utilization: bool) -> Option<String> {
    let (number, unit) = amount.split_at(amount.find(char::is_alphabetic).unwrap_or(amount.len()));
    let current: f64 = number.parse().ok()?;
    let other = current * f64::from(percent) / 100.0;
    if is_utilization {
        return Some(format!(
            "{:.0}",
            other.floor().min(current.max(HIGHEST_UTILIZATION)).max(1.0)
        ));
    }
    let rounded: f64 = format!("{other:.2e}").parse().ok()?;
    Some(format!("{rounded}{unit}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::replay::tests::manifest;

    #[test]
    fn minimum_of_a_scaled_object_is_not_searched_if_keda_scales_it_to_zero_between_cron_periods() {
        let cron = json!({"timezone": "UTC", "start": "0 8 * * *", "end": "0 18 * * *", "desiredReplicas": "6"});
        let cpu = json!({"type": "cpu", "metricType": "Utilization", "metadata": {"value": "50"}});
        for (min, is_searched) in [(0, false), (4, true)] {
            let triggers = json!([{"type": "cron", "metadata": cron}, cpu]);
            let spec = json!({"minReplicaCount": min, "maxReplicas": null, "metrics": null, "triggers": triggers});
            let autoscaler = Autoscaler::from_manifest(&manifest(SCALED_OBJECT, "web", &spec)).unwrap();
            assert_eq!(
                minimums(&autoscaler, &Budgets::default(), &[]).is_empty(),
                !is_searched,
                "{min}"
            );
        }
    }

    #[test]
    fn scaling_a_target_value_keeps_its_unit_and_caps_a_utilization() {
        for (amount, is_utilization, expected) in [
            ("60m", false, "66m"),
            ("64Mi", false, "70.4Mi"),
            ("3919.7", false, "4310"),
            ("70", true, "77"),
            ("85", true, "90"),
            ("120", true, "120"),
        ] {
            assert_eq!(scaled(amount, 110, is_utilization).unwrap(), expected);
        }
    }
}
