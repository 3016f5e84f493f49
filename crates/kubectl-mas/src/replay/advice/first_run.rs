//! Recognizes an autoscaler that has never scaled its target, and checks its target values against the record. A replay
//! alone cannot judge those values, because it measures overload by them.

use autoscaler_core::TargetKind;
use jiff::SignedDuration;
use serde::Serialize;

use crate::metric::Metric;
use crate::replay::fetch::choose::{Choice, Deployed};
use crate::replay::timeline::{Load, Loads, Timeline, changes, to_f64};
use crate::text::{counted, figure};

/// A record counts as manual if it has one change, and at most one more in each period of this many minutes.
const MINUTES_PER_MANUAL_CHANGE: f64 = 3.0 * 24.0 * 60.0;
/// The factor by which a target value may exceed the highest recorded load. A fixed size usually has spare pods.
pub(crate) const FAR_ABOVE: f64 = 2.0;
/// The time for which pods must be missing before the others count as having served their load.
const SHORTEST_DIP: SignedDuration = SignedDuration::from_mins(5);

/// What the record shows about a workload that its autoscaler has not scaled yet.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct FirstRun {
    fewest_recorded_replicas: u32,
    most_recorded_replicas: u32,
    pub(crate) highest_loads: Vec<HighestLoad>,
    #[serde(skip)]
    pub(crate) scales_on_cpu: bool,
}

/// A metric's highest recorded load per Ready pod, in the unit of its target value.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct HighestLoad {
    metric: String,
    per_ready_pod: f64,
    target_value: f64,
    is_target_far_above: bool,
    #[serde(skip)]
    unit: &'static str,
}

impl FirstRun {
    /// Returns `None` if the autoscaler seems to have run, or if no replicas are recorded. `loads` are those of
    /// [`Choice::base`].
    pub(crate) fn new(choice: &Choice, timeline: &Timeline, loads: &Loads) -> Option<Self> {
        let counts = &timeline.record.as_ref()?.replica_counts;
        let resizes = to_f64(changes(counts, timeline.counted.clone()).count());
        let has_run = match choice.deployed {
            Deployed::Yes => !choice.is_new(timeline.grid),
            Deployed::DryRun => false,
            Deployed::Unknown => {
                timeline.is_hpa_recorded || resizes > 1.0 + timeline.minutes() / MINUTES_PER_MANUAL_CHANGE
            }
        };
        if has_run {
            return None;
        }
        let replicas = counts[timeline.counted.clone()].iter().flatten().map(|it| it.replicas);
        let metrics = choice.base().metrics.iter().filter(|it| it.shows_load());
        Some(Self {
            fewest_recorded_replicas: replicas.clone().min()?,
            most_recorded_replicas: replicas.max()?,
            scales_on_cpu: choice.base().metrics.iter().any(Metric::is_cpu),
            highest_loads: metrics
                .filter_map(|it| HighestLoad::new(it, loads.get(it.name())?, timeline))
                .collect(),
        })
    }

    /// Returns a text such as "8 replicas" or "6 to 8 replicas".
    pub(crate) fn recorded_replicas(&self) -> String {
        let most = counted(self.most_recorded_replicas.into(), "replica");
        if self.fewest_recorded_replicas == self.most_recorded_replicas {
            return most;
        }
        format!("{} to {most}", self.fewest_recorded_replicas)
    }

    /// Returns a warning, without its full stop, if a target value is far above every recorded load.
    pub(crate) fn warning(&self) -> Option<String> {
        let far = self.highest_loads.iter().filter(|it| it.is_target_far_above);
        let names: Vec<_> = far.map(|it| format!("of metric {}", it.metric)).collect();
        (!names.is_empty()).then(|| format!(
            "the target value {} is far above any load that a pod has served, so the real overload may be much higher",
            names.join(" and ")
        ))
    }
}

impl HighestLoad {
    fn new(metric: &Metric, load: &Load, timeline: &Timeline) -> Option<Self> {
        let target = metric.policy.target?;
        let record = timeline.record.as_ref()?;
        // A rate still includes pods that have just left, and the Ready count is recorded up to a scrape late.
        let before = timeline.grid.steps_in(load.spans.max(SHORTEST_DIP));
        let after = timeline.grid.steps_in(record.scrape_interval);
        let per_pod = |step: usize| {
            let near = step.saturating_sub(before)..timeline.grid.steps.min(step + after + 1);
            let ready = record.replica_counts[near].iter().flatten().map(|it| it.ready).max();
            Some(load.totals[step].number()?.as_f64() / f64::from(ready.filter(|ready| *ready > 0)?))
        };
        let highest = timeline.counted.clone().filter_map(per_pod).reduce(f64::max)?;
        let target_value = target.amount().as_f64();
        // A pod can always use its request, whether or not it ever has.
        let (per_ready_pod, unit, is_within_request) = match target.kind() {
            TargetKind::Utilization => (100.0 * highest, "%", target_value <= 100.0),
            TargetKind::Value | TargetKind::AverageValue => (highest, "", false),
        };
        Some(Self {
            metric: metric.name().to_owned(),
            per_ready_pod,
            target_value,
            is_target_far_above: !is_within_request && target_value > FAR_ABOVE * per_ready_pod,
            unit,
        })
    }

    /// Returns a sentence without its capital and its full stop.
    pub(crate) fn describe(&self) -> String {
        let Self { metric, unit, .. } = self;
        let [load, target] = [self.per_ready_pod, self.target_value].map(figure);
        format!(
            "the highest recorded load per Ready pod was {load}{unit} for metric {metric}, whose target value is {target}{unit}"
        )
    }
}
