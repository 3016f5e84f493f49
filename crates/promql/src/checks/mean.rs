//! Checks whether a query that looks like a mean is one of the target's pods, and so too low for `averageValue` (R45).
//!
//! The text does not show that: the mean of one series, or of copies of one total, is that total.

use std::collections::BTreeSet;

use autoscaler_core::Failure;
use jiff::SignedDuration;
use tokio::time::Instant;

use super::Workload;
use super::probe::{Probe, Row, Rows, row};
use super::supplier::{INSTANCE_LABELS, KnownPods, MAX_SERIES, POD_LABELS, Supplier};
use crate::metric_names::is_response_time;
use crate::observer::RequestKind;
use crate::plan::{Averaged, LOOKBACK_DELTA, Leaf, Measure, PlannedQuery};
use crate::prometheus::Prometheus;

/// The fewest samples that show the range of a series' values.
const LEAST_SAMPLES: u32 = 4;

/// A query whose result may not be a total, and the evidence that would show it.
#[derive(Debug, Clone)]
pub struct Mean {
    /// The selectors over whose series the query divides the load.
    leaves: Vec<Leaf>,
    evidence: Evidence,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Evidence {
    /// None is needed, because the quantile of a histogram is never a total.
    None,
    /// Several of the target's pods have series. That is enough for a rate, a ratio or a divisor.
    OwnSeries,
    /// Their current values also differ.
    DifferentValues,
    /// One pod's values are also all above another's. Copies of a queue's length differ too while it changes, because
    /// their scrapes are seconds apart.
    SeparateRanges,
}

impl Mean {
    /// Returns `None` if no series could show that the query's result is not a total.
    pub fn new(query: &PlannedQuery) -> Option<Self> {
        let plan = query.plan().ok()?;
        if plan.is_quantile && plan.latency_range.is_some() {
            let (leaves, evidence) = (Vec::new(), Evidence::None);
            return Some(Self { leaves, evidence });
        }
        let Averaged { names, is_divisor } = query.averaged()?;
        let evidence = match plan.load.map(|(_, measure)| measure) {
            _ if is_divisor || plan.is_quantile => Evidence::OwnSeries,
            _ if plan.measures_a_queue() => Evidence::SeparateRanges,
            Some(Measure::Rate | Measure::Ratio | Measure::Quotient) => Evidence::OwnSeries,
            Some(Measure::Duration) if names.iter().any(|name| is_response_time(name)) => Evidence::OwnSeries,
            Some(Measure::Concurrency) => Evidence::DifferentValues,
            Some(Measure::Duration | Measure::Other) | None => Evidence::SeparateRanges,
        };
        let picked = Probe::picked(query);
        let is_averaged = |leaf: &&Leaf| names.iter().any(|name| name == leaf.selector.metric_name());
        let leaves = plan.leaves.iter().filter(is_averaged);
        let leaves = leaves.map(|leaf| leaf.within(&picked)).collect();
        Some(Self { leaves, evidence })
    }

    /// Returns a probe with one row `low` and one row `high` for each pod, between which its values lie.
    fn text(&self, leaf: &Leaf) -> String {
        let now = leaf.instant(SignedDuration::ZERO);
        let over_time = |function| leaf.function_over_range(function, LOOKBACK_DELTA, SignedDuration::ZERO);
        let by = [POD_LABELS.join(", "), INSTANCE_LABELS.join(", ")].join(", ");
        let bound = |name, first, function| {
            let series = if self.evidence == Evidence::SeparateRanges {
                let (values, samples) = (over_time(function), over_time("count_over_time"));
                format!("({values}) and ({samples}) >= {LEAST_SAMPLES} and ({now})")
            } else {
                now.clone()
            };
            row(name, &format!("{first}({MAX_SERIES}, sum by ({by}) ({series}))"))
        };
        let (low, high) = (
            bound("low", "topk", "min_over_time"),
            bound("high", "bottomk", "max_over_time"),
        );
        format!("{low} or {high}")
    }
}

impl Prometheus {
    /// Returns whether the series show that a query's result is not a total.
    pub async fn is_not_a_total(
        &self,
        mean: &Mean,
        pods: KnownPods<'_>,
        workload: Workload,
        deadline: Instant,
    ) -> Result<bool, Failure> {
        for leaf in &mean.leaves {
            let response = self
                .fetch(RequestKind::Probe, &mean.text(leaf).into(), deadline)
                .await?;
            let rows = Rows::new(&response)?;
            // kube-state-metrics has one series for all pods of a workload.
            let counts = f64::from(workload.ready.get().max(2))..=f64::from(workload.replicas.get());
            if leaf.selector.name().contains("_replicas") && rows.named("low").any(|it| counts.contains(&it.number)) {
                return Ok(true);
            }
            let own = |name| {
                let is_own = |row: &&Row<'_>| pods.supplier(&[row.series()]) == Supplier::Own;
                rows.named(name).filter(is_own).collect::<Vec<_>>()
            };
            let (lows, highs) = (own("low"), own("high"));
            let are_several = lows.iter().map(|row| pod_of(row)).collect::<BTreeSet<_>>().len() > 1;
            let differ = lows.iter().any(|low| highs.iter().any(|high| low.number > high.number));
            if are_several && (differ || mean.evidence == Evidence::OwnSeries) {
                return Ok(true);
            }
        }
        Ok(mean.evidence == Evidence::None)
    }
}

/// Returns the label values that identify a row's pod, which may be scraped on several ports.
fn pod_of<'a>(row: &Row<'a>) -> Vec<&'a str> {
    let names = POD_LABELS.map(|name| row.label(name));
    if names.iter().any(|name| !name.is_empty()) {
        return names.into();
    }
    let host = |address: &'a str| address.rsplit_once(':').map_or(address, |(host, _)| host);
    INSTANCE_LABELS.map(|name| host(row.label(name))).into()
}
