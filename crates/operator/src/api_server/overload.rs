//! Tells that requests wait for the API server: always in metrics, and in the log once for each overload (R28).

use std::convert::Infallible;
use std::time::Duration;

use tokio::time::Instant;

use super::queue::{Backlog, Priority, Queue};
use crate::own_metrics::Metrics;

const PACE: Duration = Duration::from_secs(1);

/// A request that has waited so long is a sign of an overload.
const LONG: Duration = Duration::from_secs(5);

/// An overload is over after so long without that sign: autoscalers leave the queue for a moment to evaluate.
const CALM: Duration = Duration::from_secs(30);

/// Looks at the queue for ever.
pub(crate) async fn watch(queue: Queue, metrics: Metrics) -> Infallible {
    let mut overload = None;
    loop {
        let backlog = queue.backlog();
        metrics.backlog(Priority::NAMES.into_iter().zip(backlog.waiting), backlog.longest);
        match note(&mut overload, backlog, Instant::now()) {
            Some(News::Begun) => {
                let [restore, read, scale_up, scale_down, status, event] = backlog.waiting;
                let message = "requests wait for the API server; the most urgent are sent first";
                tracing::warn!(restore, read, scale_up, scale_down, status, event, "{message}");
            }
            Some(News::Over(past)) => {
                let (seconds, longest_wait_seconds) = ((past.last - past.first).as_secs(), past.longest.as_secs());
                let (most_waiting, sent) = (past.most, backlog.given - past.given);
                tracing::info!(
                    seconds,
                    most_waiting,
                    longest_wait_seconds,
                    sent,
                    "requests are sent in time again"
                );
            }
            None => {}
        }
        tokio::time::sleep(PACE).await;
    }
}

#[derive(Debug, PartialEq, Eq)]
enum News {
    Begun,
    Over(Overload),
}

#[derive(Debug, PartialEq, Eq)]
struct Overload {
    first: Instant,
    last: Instant,
    most: usize,
    longest: Duration,
    /// Places given before it.
    given: u64,
}

fn note(overload: &mut Option<Overload>, backlog: Backlog, now: Instant) -> Option<News> {
    if backlog.longest < LONG {
        return overload.take_if(|it| now - it.last >= CALM).map(News::Over);
    }
    let news = overload.is_none().then_some(News::Begun);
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
    news
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn r28_an_overload_is_told_once_with_its_counts() {
        let (began, mut overload) = (Instant::now(), None);
        let at = |second| began + Duration::from_secs(second);
        let look = |second| {
            // Every 15 s the queue is empty for a moment.
            let waited = if second < 100 && second % 15 > 0 { second } else { 0 };
            let backlog = Backlog {
                waiting: [0, 0, 4_000, 0, 1_000, 0],
                longest: Duration::from_secs(waited),
                given: second * 100,
            };
            Some((second, note(&mut overload, backlog, at(second))?))
        };
        let over = Overload {
            first: at(5),
            last: at(99),
            most: 5_000,
            longest: Duration::from_secs(99),
            given: 500,
        };
        let told: Vec<_> = (0..300).filter_map(look).collect();
        assert_eq!(told, [(5, News::Begun), (129, News::Over(over))]);
    }
}
