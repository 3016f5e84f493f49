//! Fetches the history of a query for its forecast (R33).

use std::time::Duration;

use autoscaler_core::{Failure, FailureClass};
use jiff::Timestamp;
use tokio::time::{Instant, timeout};

use super::{Prometheus, evidence};
use crate::archive::{self, Matrix};
use crate::observer::{Outcome, RequestKind};
use crate::plan::PlannedQuery;

/// The timeout of a range query. It begins when the query is sent, not while it waits for its turn.
const TIMEOUT: Duration = Duration::from_mins(1);

impl Prometheus {
    /// Returns the query's result at each minute from `start` to `end`. A minute with several series gets +Inf,
    /// which is neither a load nor a missing sample.
    ///
    /// The request has the same tenant as this client's other queries. Its outcome does not affect them, and a failure
    /// never contains the source's error text.
    pub async fn history(
        &self,
        query: &PlannedQuery,
        (start, end): (Timestamp, Timestamp),
    ) -> Result<Vec<(Timestamp, f64)>, Failure> {
        evidence(query).map_err(|_| Failure::of(FailureClass::BadQuery))?;
        let requests = &self.requests;
        let _permit = requests.slots.acquire_for_range().await;
        let sent = Instant::now();
        let (source, period) = (&requests.source, (start, end, 60));
        // Boxed, because thousands of range queries may be waiting for a permit.
        let request = Box::pin(source.send_range(query.text(), &requests.namespace, period, TIMEOUT));
        let raw = timeout(TIMEOUT, request).await;
        let raw = raw.unwrap_or(Err(Failure::of(FailureClass::Timeout)));
        let result = raw.and_then(|raw| archive::parse(&raw).map_err(|refusal| refusal.failure));
        let outcome = result
            .as_ref()
            .map_or_else(|failure| Outcome::Failed(failure.class), |_| Outcome::Answered);
        requests
            .observer
            .finished(RequestKind::History, outcome, sent.elapsed());
        points(result?)
    }
}

fn points(Matrix { series, warning }: Matrix) -> Result<Vec<(Timestamp, f64)>, Failure> {
    if warning.is_some() {
        return Err(Failure::of(FailureClass::Execution).because("the source warns that the result is incomplete"));
    }
    // The labels of a query's only series may change over the week, for example when its exporter restarts.
    let mut points: Vec<_> = series.into_iter().flat_map(|series| series.points).collect();
    points.sort_by_key(|(time, _)| *time);
    let minutes = points.chunk_by(|one, other| one.0 == other.0);
    let point = |all: &[(Timestamp, f64)]| {
        if all.len() == 1 {
            all[0]
        } else {
            (all[0].0, f64::INFINITY)
        }
    };
    Ok(minutes.map(point).collect())
}
