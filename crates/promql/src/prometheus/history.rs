//! Fetches the history of a query for its forecast (R33).

use std::time::Duration;

use autoscaler_core::{Failure, FailureClass};
use jiff::{SignedDuration, Timestamp};
use tokio::sync::SemaphorePermit;
use tokio::time::{Instant, sleep_until, timeout};

use super::{Prometheus, evidence};
use crate::archive::{self, Matrix, Refusal};
use crate::observer::{Outcome, RequestKind};
use crate::pieces::Pieces;
use crate::plan::PlannedQuery;

const STEP_SECONDS: u32 = 60;

/// The key under which all range queries back off together, because a quota for them does not depend on the query.
const RANGE_QUERIES: &str = "query_range";

/// The timeout of a range query. It begins when the query is sent, not while it waits for its turn.
const TIMEOUT: Duration = Duration::from_mins(1);

/// The time after which a history gives up its slot between two pieces, so that slow histories do not block other
/// namespaces. A faster history keeps its slot, because otherwise thousands of half-read ones would fill the memory.
const TURN: Duration = Duration::from_secs(20);

/// A slot for range queries, and the end of its turn.
type Turn<'a> = (SemaphorePermit<'a>, Instant);

impl Prometheus {
    /// Returns the query's result at each minute from `start` to `end`. A minute with several series gets +Inf,
    /// which is neither a load nor a missing sample.
    ///
    /// The requests have the same tenant as this client's other queries. A failure never contains the source's error
    /// text.
    pub async fn history(
        &self,
        query: &PlannedQuery,
        (start, end): (Timestamp, Timestamp),
    ) -> Result<Vec<(Timestamp, f64)>, Failure> {
        evidence(query).map_err(|_| Failure::of(FailureClass::BadQuery))?;
        let time = |step: usize| start + SignedDuration::from_mins(i64::try_from(step).unwrap_or_default());
        let steps = usize::try_from(end.duration_since(start).as_mins() + 1).unwrap_or_default();
        let mut pieces = Pieces::new(steps, STEP_SECONDS);
        let mut history = Vec::new();
        let _first = self.history_turn.lock().await;
        let mut slot = None;
        while let Some(piece) = pieces.current() {
            self.wait_for_range_slot(&mut slot).await;
            // Boxed, because thousands of histories may be waiting for a slot.
            match Box::pin(self.piece(query, time(piece.start), time(piece.end - 1))).await {
                Ok(matrix) => {
                    history.extend(points(matrix)?);
                    pieces.advance();
                }
                Err(refusal) => {
                    if let Some((status, delay)) = refusal.failure.status.zip(refusal.retry_after) {
                        let back_off = &self.requests.back_off;
                        back_off.begin(RANGE_QUERIES, status, delay, Instant::now());
                        slot = None;
                    }
                    let retry = Box::pin(pieces.retry(refusal));
                    retry.await.map_err(|refusal| refusal.failure)?;
                }
            }
        }
        Ok(history)
    }

    /// Waits until `slot` is filled and the source does not throttle range queries. Holds no slot during a back-off,
    /// which may concern only this tenant.
    async fn wait_for_range_slot<'a>(&'a self, slot: &mut Option<Turn<'a>>) {
        slot.take_if(|(_, end)| *end <= Instant::now());
        loop {
            if let Some(until) = self.requests.back_off.until(RANGE_QUERIES, Instant::now()) {
                *slot = None;
                sleep_until(until).await;
            } else if slot.is_none() {
                let permit = self.requests.source.range_slots.acquire().await;
                let permit = permit.expect("the semaphore is never closed");
                *slot = Some((permit, Instant::now() + TURN));
            } else {
                return;
            }
        }
    }

    async fn piece(&self, query: &PlannedQuery, start: Timestamp, end: Timestamp) -> Result<Matrix, Refusal> {
        let requests = &self.requests;
        let sent = Instant::now();
        let period = (start, end, STEP_SECONDS);
        let request = requests
            .source
            .send_range(query.text(), &self.namespace, period, TIMEOUT);
        let raw = timeout(TIMEOUT, request).await;
        let raw = raw.unwrap_or(Err(Failure::of(FailureClass::Timeout)));
        let result = raw.map_err(Refusal::from).and_then(|raw| archive::parse(&raw));
        let outcome = match &result {
            Ok(_) => Outcome::Answered,
            Err(refusal) => Outcome::Failed(refusal.failure.class),
        };
        requests
            .observer
            .finished(RequestKind::History, outcome, sent.elapsed());
        result
    }
}

fn points(Matrix { series, warning }: Matrix) -> Result<Vec<(Timestamp, f64)>, Failure> {
    if warning.is_some() {
        return Err(Failure::of(FailureClass::Unavailable).because("the source warns that the result is incomplete"));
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
