//! Runs leadership terms one after another. Decides when the leader's work must stop and whether the Lease may be
//! released. The caller supplies the work.

use std::any::Any;
use std::panic::AssertUnwindSafe;
use std::time::Duration;

use futures::FutureExt;
use tokio_util::sync::CancellationToken;

use crate::leader::{Elector, LONGEST_RELEASE, Lost, Term};
use crate::own_metrics::Metrics;

/// The time that the leader's work may take to stop after a shutdown signal.
const GRACE: Duration = Duration::from_secs(15);

/// The default `terminationGracePeriodSeconds`, after which Kubernetes kills the pod.
const TERMINATION_GRACE_PERIOD: Duration = Duration::from_secs(30);

const _: () = assert!(
    GRACE.as_secs() + LONGEST_RELEASE.as_secs() < TERMINATION_GRACE_PERIOD.as_secs(),
    "shutdown must finish before the pod is killed, or writes may overlap with the next leader's"
);

/// How a term ended.
#[derive(Debug)]
enum End {
    /// The work stopped on shutdown, and all its writes completed.
    Finished,
    /// The work stopped, but some writes got no response.
    WritesInFlight,
    /// The work did not stop within [`GRACE`].
    Overdue,
    /// This replica lost the Lease.
    Lost(Lost),
    /// The work stopped without a shutdown signal.
    StoppedUnexpectedly,
    /// The work panicked with this message.
    Panicked(String),
}

/// Campaigns for leadership and runs `lead` for each term, until `shutdown` is cancelled.
pub(crate) async fn hold<Leading: Future<Output = Stopped>>(
    mut elector: Elector,
    metrics: &Metrics,
    shutdown: &CancellationToken,
    lead: impl Fn(Term, CancellationToken) -> Leading,
) {
    while let Some(term) = elector.acquire(shutdown).await {
        tracing::info!(epoch = term.epoch, handover = ?term.handover, "became the leader");
        metrics.set_leader(true);
        let end = serve(&mut elector, shutdown, |stop| lead(term, stop)).await;
        metrics.set_leader(false);
        finish(&mut elector, term, end).await;
    }
}

/// Runs the work while renewing the Lease. When either one ends, the other is dropped before this function returns.
async fn serve<Leading: Future<Output = Stopped>>(
    elector: &mut Elector,
    shutdown: &CancellationToken,
    lead: impl FnOnce(CancellationToken) -> Leading,
) -> End {
    let work = AssertUnwindSafe(async { lead(shutdown.child_token()).await }).catch_unwind();
    let grace = async {
        shutdown.cancelled().await;
        tokio::time::sleep(GRACE).await;
    };
    tokio::select! {
        biased;
        lost = elector.keep() => End::Lost(lost),
        result = work => match result {
            Ok(_) if !shutdown.is_cancelled() => End::StoppedUnexpectedly,
            Ok(Stopped { flushed: true }) => End::Finished,
            Ok(Stopped { flushed: false }) => End::WritesInFlight,
            Err(panic) => End::Panicked(message(&*panic)),
        },
        () = grace => End::Overdue,
    }
}

/// Logs how the term ended. Releases the Lease only if no write of this term can still be in flight.
async fn finish(elector: &mut Elector, term: Term, end: End) {
    let epoch = term.epoch;
    match end {
        End::Finished => {
            elector.release().await;
            tracing::info!(epoch, "stopped leading after a clean shutdown");
            return;
        }
        End::WritesInFlight => tracing::warn!(epoch, "some writes got no response; leaving the Lease to expire"),
        End::Overdue => tracing::warn!(epoch, "the workers did not stop in time; leaving the Lease to expire"),
        End::Lost(Lost::Expired) => tracing::warn!(epoch, "stopped leading: the Lease could not be renewed in time"),
        End::Lost(Lost::Taken { by }) => tracing::warn!(epoch, by, "stopped leading: another replica holds the Lease"),
        End::StoppedUnexpectedly => tracing::error!(
            epoch,
            "the controller stopped unexpectedly; leaving the Lease to expire"
        ),
        End::Panicked(detail) => tracing::error!(epoch, detail, "the controller panicked; leaving the Lease to expire"),
    }
    elector.abandon();
}

fn message(panic: &(dyn Any + Send)) -> String {
    let text = panic.downcast_ref::<&str>().copied();
    let text = text.or_else(|| panic.downcast_ref::<String>().map(String::as_str));
    text.unwrap_or("no message").to_owned()
}

/// The result of the leader's work during one leadership term.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Stopped {
    /// Whether every write has completed, so that the next leader need not wait.
    pub flushed: bool,
}
