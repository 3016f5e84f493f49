//! Reports the backlog of the API server request queue: continuously in metrics, and in the log at the start and end of
//! each overload (R28).

use std::convert::Infallible;
use std::time::Duration;

use tokio::time::Instant;

use super::queue::{Backlog, Priority, Queue};
use crate::own_metrics::Metrics;

const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// The queue wait time that indicates an overload.
const OVERLOAD_THRESHOLD: Duration = Duration::from_secs(5);

/// An overload has ended once no request has had a long wait for this period. A single short backlog does not end it,
/// because autoscalers briefly leave the queue while they evaluate.
const RECOVERY_PERIOD: Duration = Duration::from_secs(30);

/// Polls the queue's backlog once a second and reports it. Never returns.
pub(crate) async fn watch(queue: Queue, metrics: Metrics) -> Infallible {
    let mut overload = None;
    loop {
        let backlog = queue.backlog();
        metrics.backlog(Priority::NAMES.into_iter().zip(backlog.waiting), backlog.longest);
        match update_overload(&mut overload, backlog, Instant::now()) {
            Some(Transition::Started) => {
                let [restore, read, scale_up, scale_down, status, event] = backlog.waiting;
                let message = "requests are waiting for the API server; the most urgent are sent first";
                tracing::warn!(restore, read, scale_up, scale_down, status, event, "{message}");
            }
            Some(Transition::Ended(past)) => {
                let (seconds, longest_wait_seconds) = ((past.last - past.first).as_secs(), past.longest.as_secs());
                let (most_waiting, sent) = (past.most, backlog.given - past.given);
                tracing::info!(
                    seconds,
                    most_waiting,
                    longest_wait_seconds,
                    sent,
                    "the backlog of API server requests has cleared"
                );
            }
            None => {}
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

#[derive(Debug, PartialEq, Eq)]
enum Transition {
    Started,
    Ended(Overload),
}

#[derive(Debug, PartialEq, Eq)]
struct Overload {
    first: Instant,
    last: Instant,
    most: usize,
    longest: Duration,
    /// The total number of permits that the request queue had granted when the overload started.
    given: u64,
}

fn update_overload(overload: &mut Option<Overload>, backlog: Backlog, now: Instant) -> Option<Transition> {
    if backlog.longest < OVERLOAD_THRESHOLD {
        return overload
            .take_if(|it| now - it.last >= RECOVERY_PERIOD)
            .map(Transition::Ended);
    }
    let transition = overload.is_none().then_some(Transition::Started);
    let overload = overload.get_or_insert(Overload {
        first: now,
        last: now,
        most: 0,
        longest: Duration::ZERO,
        given: backlog.given,
    });
    overload.last = now;
    overload.most = overload.most.max(backlog.waiting.iter().sum());
    overload.longest = overload.longest.max(backlog.longest);
    transition
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn r28_overload_is_reported_once_with_its_statistics() {
        let (began, mut overload) = (Instant::now(), None);
        let at = |second| began + Duration::from_secs(second);
        let poll = |second| {
            // Every 15 s the queue is empty for a moment.
            let waited = if second < 100 && second % 15 > 0 { second } else { 0 };
            let backlog = Backlog {
                waiting: [0, 0, 4_000, 0, 1_000, 0],
                longest: Duration::from_secs(waited),
                given: second * 100,
            };
            Some((second, update_overload(&mut overload, backlog, at(second))?))
        };
        let over = Overload {
            first: at(5),
            last: at(99),
            most: 5_000,
            longest: Duration::from_secs(99),
            given: 500,
        };
        let transitions: Vec<_> = (0..300).filter_map(poll).collect();
        assert_eq!(transitions, [(5, Transition::Started), (129, Transition::Ended(over))]);
    }
}
