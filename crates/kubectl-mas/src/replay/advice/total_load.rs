//! Replaces metrics that cannot have a forecast, such as CPU, by queries of their total load.

use std::collections::BTreeMap;

use autoscaler_core::{Quantity, Target, TargetKind};
use serde_json::json;

use crate::autoscaler::Autoscaler;
use crate::replay::fetch::queries::TOTAL_CPU_RANGE;
use crate::replay::grid::Grid;
use crate::replay::simulation::need::load_per_replica;
use crate::replay::timeline::{Loads, Sample, Sharing, TotalQuery};

/// Makes the policy treat each metric that could have a forecast as a query of its total. [`loads`] returns the loads
/// that go with it.
pub(crate) fn read_as_totals(autoscaler: &mut Autoscaler) {
    for (metric, policy) in autoscaler.metrics.iter_mut().zip(&mut autoscaler.policy.metrics) {
        metric.supports_forecast = metric.is_total_load();
        let Some(old) = policy.target.filter(|_| metric.supports_forecast) else {
            continue;
        };
        let target = Target::new(&policy.name, TargetKind::AverageValue, load_per_replica(old)).unwrap_or(old);
        policy.target = Some(old.activation().map_or(target, |above| target.with_activation(above)));
    }
}

pub(crate) fn loads(autoscaler: &Autoscaler, loads: &Loads, grid: Grid) -> Loads {
    let mut loads = loads.clone();
    for metric in autoscaler.metrics.iter().filter(|metric| metric.is_total_load()) {
        let Some(load) = loads.get_mut(metric.name()) else {
            continue;
        };
        load.sharing = Sharing::Total;
        if metric.resource().is_some() {
            // The query is a rate, so it lags behind the metrics API.
            load.spans = TOTAL_CPU_RANGE;
            load.totals = moving_means(&load.totals, grid.steps_in(TOTAL_CPU_RANGE));
        }
    }
    loads
}

fn moving_means(samples: &[Sample], length: usize) -> Vec<Sample> {
    let mean = |step: usize| {
        let numbers = samples[(step + 1).saturating_sub(length)..=step]
            .iter()
            .filter_map(|it| it.number());
        let (sum, count) = numbers.fold((0, 0), |(sum, count), number| (sum + number.nanos(), count + 1));
        samples[step].map(|_| Some(Quantity::from_nanos(sum / count)))
    };
    (0..samples.len()).map(mean).collect()
}

/// Writes the queries into the autoscaler's object.
pub(crate) fn write_queries(autoscaler: &mut Autoscaler, queries: &BTreeMap<String, TotalQuery>) {
    let written = &mut autoscaler.object["spec"]["metrics"];
    if autoscaler.spec.metrics.is_empty() {
        *written = json!([null]);
    }
    for metric in autoscaler.metrics.iter().filter(|metric| metric.is_total_load()) {
        let (Some(total), Some(target)) = (queries.get(metric.name()), metric.policy.target) else {
            continue;
        };
        let amount = Quantity::from_f64(load_per_replica(target).as_f64() * total.unit).unwrap_or_default();
        written[metric.index] =
            json!({"prometheus": {"query": total.query}, "target": {"averageValue": amount.to_string()}});
    }
}
