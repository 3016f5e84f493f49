//! Checks whether a query that returns only its constant has had any series in the last hours (R4).

use autoscaler_core::Cause;
use tokio::time::Instant;

use super::HISTORY;
use super::probe::{Probe, Rows, row};
use crate::observer::RequestKind;
use crate::plan::PlannedQuery;
use crate::prometheus::Prometheus;

impl Prometheus {
    /// Returns a warning if no selector has had a series within [`HISTORY`]. A failed or incomplete probe gives none.
    pub async fn never_seen(&self, query: &PlannedQuery, deadline: Instant) -> Option<Cause> {
        let leaves = &query.plan().ok()?.leaves;
        let picked = Probe::picked(query);
        for leaf in leaves {
            let past = leaf.selector.within(&picked).range(HISTORY, leaf.offset);
            let text = row("series", &format!("count(last_over_time({past}))")).into();
            let response = self.fetch(RequestKind::PastProbe, &text, deadline).await.ok()?;
            if response.warned || Rows::new(&response).ok()?.count("series").ok()? > 0 {
                return None;
            }
        }
        leaves.first().map(|leaf| Cause::NeverSeen { selector: leaf.name() })
    }
}
