//! Checks whether a query with a default value, such as `... or vector(0)`, has had series in the last hours (R4).

use autoscaler_core::Failure;
use tokio::time::Instant;

use super::HISTORY;
use super::probe::{Probe, Rows, row};
use crate::observer::RequestKind;
use crate::plan::PlannedQuery;
use crate::prometheus::Prometheus;

impl Prometheus {
    /// Returns a selector without series, if the query can have returned nothing but its default value within
    /// [`HISTORY`]. Unless the answer `is_urgent`, it may be five minutes old.
    pub async fn never_seen(
        &self,
        query: &PlannedQuery,
        is_urgent: bool,
        deadline: Instant,
    ) -> Result<Option<String>, Failure> {
        let Ok(plan) = query.plan() else { return Ok(None) };
        let picked = Probe::picked(query);
        let current = if is_urgent {
            RequestKind::Probe
        } else {
            RequestKind::PastProbe
        };
        let mut absent = Vec::new();
        for leaf in &plan.leaves {
            let selector = leaf.selector.within(&picked);
            let past = format!("last_over_time({})", selector.range(HISTORY, leaf.offset));
            // The current series usually decide, and the others cost more to read.
            if !self
                .has_series(current, &selector.instant(leaf.offset), deadline)
                .await?
                && !self.has_series(RequestKind::PastProbe, &past, deadline).await?
            {
                absent.push(leaf);
            }
        }
        let Some(first) = absent.first() else { return Ok(None) };
        let gone: Vec<_> = absent.iter().map(|leaf| &leaf.selector).collect();
        Ok((!query.depends_on_series_without(&gone)).then(|| first.name()))
    }

    async fn has_series(&self, kind: RequestKind, series: &str, deadline: Instant) -> Result<bool, Failure> {
        let text = row("series", &format!("count({series})")).into();
        let response = self.fetch(kind, &text, deadline).await?;
        Ok(Rows::new(&response)?.count("series")? > 0)
    }
}
