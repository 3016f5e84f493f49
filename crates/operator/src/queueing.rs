//! An autoscaler waits for its turn at the API server, but never past its next evaluation: then it decides anew, and comes back
//! with the age that it had (R28).

use std::future;

use tokio::time::Instant;

use crate::api_server::queue::Priority;
use crate::autoscaler::Autoscaler;
use crate::context::Context;

/// A context that has a place, until it is dropped. None if the next evaluation, an edit or the end of the term came first.
pub(crate) async fn wait(context: &Context, autoscaler: &mut Autoscaler, priority: Priority) -> Option<Box<Context>> {
    let (began, ticket) = (Instant::now(), &autoscaler.ticket);
    let since = ticket.age().unwrap_or(began);
    let due = async {
        match ticket.until {
            Some(until) => context.clock.sleep_until(until).await,
            None => future::pending().await,
        }
    };
    let guard = tokio::select! {
        biased;
        guard = context.guard.with_place(priority, since) => Some(guard),
        () = due => None,
        () = autoscaler.superseded() => None,
        () = ticket.stop.cancelled() => None,
    };
    let ticket = &mut autoscaler.ticket;
    (ticket.since, ticket.inherited) = (guard.is_none().then_some(since), None);
    ticket.add_wait(began.elapsed());
    guard.map(|guard| context.through(guard))
}

#[cfg(test)]
mod tests;
