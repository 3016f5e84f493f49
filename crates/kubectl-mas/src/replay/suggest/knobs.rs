//! The spec fields ("knobs") that the search may change, and the values that it may try.

use std::ops::RangeInclusive;

use autoscaler_core::{Quantity, ScalingRules, SelectPolicy};
use serde_json::{Value, json};

use crate::autoscaler::Autoscaler;
use crate::setting::{Setting, field};

/// The highest utilization target, in percent, that the search may suggest as an increase.
const HIGHEST_UTILIZATION: f64 = 90.0;

#[derive(Debug)]
pub(in crate::replay) struct Knobs {
    /// For each spec field that the search may change, the values to try instead of the current one.
    values: Vec<Vec<Setting>>,
    /// The field path and the current amount of each metric's target value.
    targets: Vec<(String, String)>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Position {
    /// For each spec field, the index of the chosen value in `Knobs::values`, or `None` for the current value.
    values: Vec<Option<usize>>,
    /// The metrics' target values, in percent of their current amounts.
    pub(super) percent: i32,
}

impl Knobs {
    pub(super) const PERCENT: RangeInclusive<i32> = 50..=115;

    /// Lists the spec fields that the search may change. Omits the fields that the user has fixed with `--set`.
    pub(in crate::replay) fn new(autoscaler: &Autoscaler, set: &[Setting]) -> Self {
        let policy = &autoscaler.policy;
        let (up, down, min) = (&policy.scale_up, &policy.scale_down, policy.bounds.lowest().get());
        let others = |field: &str, current: u32, values: &[u32]| {
            let others = values.iter().filter(|value| **value != current);
            others.map(|value| Setting::new(field, value)).collect::<Vec<_>>()
        };
        let tolerances = |field: &str, rules: &ScalingRules| {
            let others = ["0", "0.03", "0.06", "0.08", "0.09", "0.095", "0.1"]
                .into_iter()
                .filter(|value| value.parse::<Quantity>().ok() != Some(rules.tolerance));
            others.map(|value| Setting::new(field, value)).collect()
        };
        // Never lower `minReplicas` below 2, because those replicas provide availability. Never change it with
        // `spec.membership`, because it may protect a quorum.
        let minimums = [2, min / 2, min.saturating_sub(1), min + 1].into_iter();
        let minimums: Vec<u32> = minimums
            .filter(|other| *other >= min.min(2) && min > 0 && autoscaler.spec.membership.is_none())
            .collect();
        let mut values = vec![
            others(
                "behavior.scaleDown.stabilizationWindowSeconds",
                down.window.get(),
                &[0, 30, 60, 120, 180, 300, 600, 1200],
            ),
            tolerances("behavior.scaleUp.tolerance", up),
            others("minReplicas", min, &minimums),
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
            tolerances("behavior.scaleDown.tolerance", down),
        ];
        let is_free = |setting: &Setting| set.iter().all(|given| !given.overlaps(setting));
        values.retain(|values| values.first().is_some_and(is_free));
        let mut targets = targets(autoscaler);
        targets.retain(|(field, amount)| is_free(&Setting::new(field, amount)));
        Self { values, targets }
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
        values.filter(|value| *value != from.values[knob]).map(with).collect()
    }

    /// Returns the settings that turn the current spec into the one that `position` describes.
    pub(super) fn settings(&self, position: &Position) -> Vec<Setting> {
        let target = |(field, amount): &(String, String)| {
            let other =
                scaled(amount, position.percent, field.ends_with("Utilization")).filter(|other| other != amount);
            other
                .filter(|_| position.percent != 100)
                .map(|other| Setting::new(field, other))
        };
        let turned = self
            .values
            .iter()
            .zip(&position.values)
            .filter_map(|(values, value)| Some(values[(*value)?].clone()));
        self.targets.iter().filter_map(target).chain(turned).collect()
    }
}

fn policies(field: &str, current: &ScalingRules, values: &[&[(&str, u32, u32)]]) -> Vec<Setting> {
    let policy =
        |(kind, value, period): &(&str, u32, u32)| json!({"type": kind, "value": value, "periodSeconds": period});
    let values = values.iter().filter(|_| current.select == SelectPolicy::Max);
    values
        .map(|policies| Setting::new(field, policies.iter().map(policy).collect::<Value>()))
        .collect()
}

/// Returns the field path and the amount of each metric's target value. Skips queries that depend only on the time,
/// because they return replica counts, not load.
fn targets(autoscaler: &Autoscaler) -> Vec<(String, String)> {
    let mut targets = Vec::new();
    for metric in autoscaler.metrics.iter().filter(|metric| !metric.is_a_schedule()) {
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
