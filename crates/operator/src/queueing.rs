//! Makes an autoscaler wait for a concurrency permit from the API server request queue (R28).
//!
//! An evaluation can wait at two points. Four modules implement this:
//!
//! - [`crate::throttle`] limits how many evaluations start at once for each metric source (R31). An evaluation waits
//!   there first, before it reads its metrics.
//! - [`crate::api_server::queue`] limits the concurrent requests to the API server, and grants permits by priority.
//!   An evaluation waits there before it writes the scale, the status or an event.
//! - `autoscaler/queue_entry.rs` holds an autoscaler's waiting state: since when it has waited, its deadline, and the
//!   time spent waiting, which does not count towards the evaluation's duration.
//! - This module connects the last two: [`wait`] enters the queue with the start time and deadline from that state.
//!
//! An autoscaler waits in the queue only until its next evaluation is due. It then leaves the queue, decides again on
//! new readings, and queues again with its original start time. So a write is never based on old readings, and the
//! autoscaler does not lose its position.

use std::future;

use tokio::time::Instant;

use crate::api_server::queue::Priority;
use crate::autoscaler::Autoscaler;
use crate::context::Context;

/// Waits for a permit from the request queue, and returns a context that holds the permit until it is dropped. Returns
/// `None` if the wait is cancelled first: the next evaluation becomes due, the autoscaler is edited, or the leadership
/// term ends.
pub(crate) async fn wait(context: &Context, autoscaler: &mut Autoscaler, priority: Priority) -> Option<Box<Context>> {
    let began = Instant::now();
    let queue_entry = &autoscaler.queue_entry;
    let since = queue_entry.age().unwrap_or(began);
    let due = async {
        match queue_entry.until {
            Some(until) => context.clock.sleep_until(until).await,
            None => future::pending().await,
        }
    };
    let guard = tokio::select! {
        biased;
        guard = context.guard.with_slot(priority, since) => Some(guard),
        () = due => None,
        () = autoscaler.superseded() => None,
        () = queue_entry.stop.cancelled() => None,
    };
    let queue_entry = &mut autoscaler.queue_entry;
    (queue_entry.since, queue_entry.inherited) = (guard.is_none().then_some(since), None);
    queue_entry.add_wait(began.elapsed());
    guard.map(|guard| context.through(guard))
}

#[cfg(test)]
mod tests;
