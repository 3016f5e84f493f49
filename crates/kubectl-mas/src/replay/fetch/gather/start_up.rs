//! Removes the start-up of pods from their CPU usage. A pod can be Ready long before it has warmed up, and more pods do
//! not lower that usage.

use anyhow::Result;
use autoscaler_core::Quantity;
use jiff::SignedDuration;

use super::Gatherer;
use crate::autoscaler::Autoscaler;
use crate::replay::timeline::{Loads, Totals};

/// The time before and after a start-up in which a rate can include it.
const MARGIN: SignedDuration = SignedDuration::from_mins(2);

impl Gatherer<'_> {
    /// Returns the totals of each CPU metric as if new pods had used no more than the older ones. Without an older pod,
    /// such a total is unknown.
    pub(super) async fn without_start_up(&self, autoscaler: &Autoscaler, loads: &Loads) -> Result<Totals> {
        let mut all = Totals::new();
        let queries = self.queries(autoscaler);
        let margin = self.ranges.grid.steps_in(MARGIN);
        for metric in &autoscaler.metrics {
            let (Some(("cpu", container)), None) = (metric.resource(), self.hints.query(metric)) else {
                continue;
            };
            let new = self
                .fetch_by_minute("the starts of pods", &queries.new_containers())
                .await?;
            let is_starting = |step: usize| {
                let near = &new[step.saturating_sub(margin)..new.len().min(step + margin)];
                near.iter().any(|count| count.number().is_some())
            };
            let mut totals = loads[metric.name()].totals.clone();
            // Where the data begins, every pod looks new.
            let first = totals
                .iter()
                .position(|total| total.number().is_some())
                .unwrap_or_default();
            let steps = (first..totals.len()).skip_while(|step| is_starting(*step));
            let steps: Vec<usize> = steps.filter(|step| is_starting(*step)).collect();
            if steps.is_empty() {
                continue;
            }
            let older = self
                .fetch_by_minute("the CPU usage of older pods", &queries.cpu_of_an_older_pod(container))
                .await?;
            let mut pods = Vec::new();
            if self.record.is_none() {
                pods = self
                    .fetch_by_minute("the number of pods", &format!("count({})", queries.pods()))
                    .await?;
            }
            let unit = self.total_queries[metric.name()].unit;
            for step in steps {
                totals[step] = totals[step].map(|total| {
                    let ready = match &self.record {
                        Some(record) => record.replica_counts[step]?.ready.into(),
                        None => pods[step].number()?.as_f64(),
                    };
                    let most = older[step].number()?.as_f64() * ready / unit;
                    Some(total.min(Quantity::from_f64(most)?))
                });
            }
            all.insert(metric.name().to_owned(), totals);
        }
        Ok(all)
    }
}
