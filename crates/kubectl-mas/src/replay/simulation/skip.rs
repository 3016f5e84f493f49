//! Speeds up the search by skipping decisions that cannot change the replica count.
//!
//! While the scale-down window holds the count and no step recommends more, only the last of the highest
//! recommendations matters to later decisions. The result is not exact, because a window groups recommendations that are
//! close in time. So every figure that a report shows comes from a replay of all steps.
//! This module has its own copy of the formula. An error in it can lose a suggestion, but cannot falsify one.

use autoscaler_core::Replicas;

use super::forecasts::Forecasts;
use super::need::load_per_replica;
use crate::autoscaler::Autoscaler;
use crate::replay::grid::Grid;
use crate::replay::timeline::{Loads, ReplicaCount, Sample, Sharing};

pub(crate) struct Skipper {
    /// The largest load and the largest forecast of each step, in replicas. An unreliable load is infinite.
    demand: Vec<(f64, f64)>,
    min: f64,
    max: f64,
    up_tolerance: f64,
    down_tolerance: f64,
    /// The steps of the scale-down window.
    window: usize,
    /// The steps after a change for which the samples of pods may still be too old or too new. `None` if all metrics
    /// are totals, so that the pods do not matter.
    settling: Option<usize>,
    /// The first step at which the window may allow a scale-down.
    held_until: usize,
    settled_from: usize,
}

impl Skipper {
    /// Returns `None` if anything other than the load can change the replica count.
    pub(crate) fn new(autoscaler: &Autoscaler, loads: &Loads, forecasts: &Forecasts, grid: Grid) -> Option<Self> {
        let Autoscaler { policy, spec, .. } = autoscaler;
        let has_other_inputs = !spec.schedules.is_empty() || spec.max_replicas_from.is_some();
        if has_other_inputs || policy.bounds.sleeps_after().is_some() || policy.interval.get() != grid.step {
            return None;
        }
        let mut demand = vec![(0.0_f64, 0.0_f64); grid.steps];
        let mut settling = None;
        for metric in &policy.metrics {
            let load = loads.get(&metric.name)?;
            let each = load_per_replica(metric.target?).as_f64();
            if load.sharing != Sharing::Total {
                settling = settling.max(Some(grid.steps_in(load.spans) + 1));
            }
            for ((most, _), total) in demand.iter_mut().zip(&load.totals) {
                *most = match total {
                    Sample::Number(total) => most.max(total.as_f64() / each),
                    _ => f64::INFINITY,
                };
            }
            for ((_, most), forecast) in demand.iter_mut().zip(forecasts.get(&metric.name).into_iter().flatten()) {
                *most = most.max(forecast.map_or(0.0, |it| it.total().as_f64() / each));
            }
        }
        let count = |replicas: Replicas| f64::from(replicas.get());
        Some(Self {
            demand,
            min: count(policy.bounds.min()),
            max: count(policy.bounds.max()),
            up_tolerance: policy.scale_up.tolerance.as_f64(),
            down_tolerance: policy.scale_down.tolerance.as_f64(),
            window: grid.whole_steps_in(policy.scale_down.window.duration()),
            settling,
            held_until: 0,
            settled_from: 0,
        })
    }

    /// Returns the next step that needs a decision, after the one at `step` has resulted in `count`.
    pub(crate) fn next(&mut self, step: usize, count: ReplicaCount, has_changed: bool) -> usize {
        if has_changed {
            self.held_until = 0;
        }
        if let Some(settling) = self.settling
            && (has_changed || count.ready < count.replicas)
        {
            self.settled_from = step + 1 + settling;
        }
        let current = f64::from(count.replicas);
        if step >= self.settled_from && self.recommendation(step, current) == Some(current) {
            self.held_until = step + self.window;
        }
        let mut next = step + 1;
        let mut highest = 0.0;
        for later in step + 1..self.held_until.min(self.demand.len()) {
            match self.recommendation(later, current) {
                Some(replicas) if replicas < highest => {}
                Some(replicas) if replicas <= current => (next, highest) = (later, replicas),
                Some(_) | None => break,
            }
        }
        next
    }

    fn recommendation(&self, step: usize, current: f64) -> Option<f64> {
        let (load, forecast) = self.demand[step];
        if load.is_infinite() {
            return None;
        }
        let replicas = |load: f64, up_tolerance: f64| {
            let tolerated = current * (1.0 - self.down_tolerance)..=current * (1.0 + up_tolerance);
            if tolerated.contains(&load) {
                current
            } else {
                load.ceil()
            }
        };
        let most = replicas(load, self.up_tolerance).max(replicas(forecast, 0.0));
        Some(most.clamp(self.min, self.max))
    }
}
