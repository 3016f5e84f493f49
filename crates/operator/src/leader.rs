//! Leader election on a Lease, with a fence that stops this replica's writes before another replica can lead.
//!
//! The leader renews the Lease after a third of its duration, with a PUT that carries the `resourceVersion`. A
//! successful renewal keeps the fence open until a fixed time after the request was *sent* ([`Timing::fence_until`]).
//! Without renewals, the fence closes by itself. It uses `CLOCK_BOOTTIME`, so it also closes while the process is
//! stopped. `candidacy.rs` decides when a standby may take over. This module writes only the Lease.
//!
//! Two cases can defeat the fence, so writes also carry preconditions (R20, R21):
//! - The API server applies a request later than [`Timing`] allows for.
//! - A user replaces the Lease of a running leader with one that looks as if it had never been held. The leader
//!   reclaims it immediately, but a replica that has just started may be faster.

mod candidacy;
mod lease_watch;
mod record;
pub(crate) mod terms;
mod timing;

use std::fmt;
use std::hash::{BuildHasher, DefaultHasher, Hash, Hasher, RandomState};
use std::time::Duration;

use k8s_openapi::api::coordination::v1::Lease;
use kube::api::PostParams;
use kube::{Api, Client};
use tokio_util::sync::CancellationToken;

pub(crate) use self::candidacy::Handover;
use self::candidacy::{LeaseObservation, Step};
use self::lease_watch::LeaseWatch;
use self::record::{Hold, Holder};
pub(crate) use self::timing::{Timing, TimingError};
use crate::api_server::guard::{CallError, Fence};
use crate::clock::{BootTime, Clock};
use crate::health::{Checks, Heartbeat};

/// The liveness check fails if the API server has not responded for this many lease durations (5 minutes by default),
/// because a restart might help.
const SILENT_LEASES_UNTIL_UNHEALTHY: u32 = 10;

/// The readiness check fails if the API server has not responded for this many lease durations. One would be too few,
/// because a standby can wait that long before it sends a request.
const SILENT_LEASES_UNTIL_UNREADY: u32 = 2;

/// The number of attempts to release the Lease. After that, the Lease is left to expire.
const RELEASE_ATTEMPTS: usize = 3;

/// The total time allowed for all attempts to release the Lease.
pub(crate) const LONGEST_RELEASE: Duration = Duration::from_secs(10);

/// The configuration of leader election.
#[derive(Debug, Clone)]
pub(crate) struct Settings {
    /// The namespace of the Lease.
    pub namespace: String,
    /// The name of the Lease.
    pub name: String,
    /// This replica's `holderIdentity`; see [`identity`].
    pub identity: String,
    /// The lease duration and the timeouts derived from it.
    pub timing: Timing,
}

/// Returns a `holderIdentity` that is unique to this process: the pod or host name, and a random number.
pub(crate) fn identity(pod: Option<&str>) -> String {
    let host = rustix::system::uname();
    let name = pod.map_or_else(|| host.nodename().to_string_lossy(), Into::into);
    // `RandomState` has random keys, so the hash is random for any input.
    let random = RandomState::new().hash_one(std::process::id());
    format!("{name}_{random:016x}")
}

/// A period during which this replica is the leader. It lasts as long as the fence is open.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Term {
    /// The term's number (`leaseTransitions`). It increases with every term, across all replicas.
    pub epoch: i32,
    /// How the previous term ended.
    pub handover: Handover,
}

/// The reason why this replica lost the Lease.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Lost {
    /// No renewal succeeded in time.
    Expired,
    /// The Lease names another holder.
    Taken {
        /// The identity of the new holder.
        by: String,
    },
}

/// The leader election state of this process. It acquires, renews and releases the Lease.
pub(crate) struct Elector {
    api: Api<Lease>,
    clock: Clock,
    fence: Fence,
    settings: Settings,
    watch: LeaseWatch,
    contact: Contact,
    observed: Option<LeaseObservation>,
    held: Option<Held>,
    failures: u32,
}

/// The liveness and readiness heartbeats that record the last response from the API server.
struct Contact {
    health: Heartbeat,
    ready: Heartbeat,
}

impl Contact {
    fn new(clock: &Clock, lease: Duration, health: &Checks, ready: &Checks) -> Self {
        let name = "api server";
        Self {
            health: health.heartbeat(clock, name, lease * SILENT_LEASES_UNTIL_UNHEALTHY),
            ready: ready.heartbeat(clock, name, lease * SILENT_LEASES_UNTIL_UNREADY),
        }
    }

    fn beat(&self) {
        self.health.beat();
        self.ready.beat();
    }
}

/// The state of the Lease while this replica holds it.
struct Held {
    hold: Hold,
    /// The Lease as the API server last returned it.
    lease: Lease,
    /// The time at which the last successful renewal was sent.
    renewed: BootTime,
}

impl Elector {
    /// Creates an elector. `client` should have its own connections, so that a renewal never waits behind other
    /// requests.
    pub(crate) fn new(
        client: Client,
        clock: Clock,
        fence: Fence,
        settings: Settings,
        health: &Checks,
        ready: &Checks,
    ) -> Self {
        let api: Api<Lease> = Api::namespaced(client, &settings.namespace);
        let retry_after = settings.timing.retry_after();
        let contact = Contact::new(&clock, settings.timing.lease(), health, ready);
        Self {
            watch: LeaseWatch::new(api.clone(), settings.name.clone(), retry_after, ready),
            contact,
            api,
            clock,
            fence,
            settings,
            observed: None,
            held: None,
            failures: 0,
        }
    }

    /// Waits until this replica is the leader, and opens the fence. Returns `None` if `shutdown` is cancelled first.
    pub(crate) async fn acquire(&mut self, shutdown: &CancellationToken) -> Option<Term> {
        tokio::select! {
            biased;
            () = shutdown.cancelled() => None,
            term = self.campaign() => Some(term),
        }
    }

    /// Renews the Lease until it is lost, and then closes the fence.
    ///
    /// Cancel-safe: after dropping the future, the caller may [`release`](Self::release) the Lease or call this again.
    pub(crate) async fn keep(&mut self) -> Lost {
        let lost = self.renew_until_lost().await;
        self.abandon();
        lost
    }

    /// Ends the term without releasing the Lease, which then expires.
    pub(crate) fn abandon(&mut self) {
        self.fence.close();
        self.held = None;
    }

    /// Ends the term and releases the Lease, so that another replica can acquire it immediately.
    ///
    /// Call this only after all writes have ended, because the next leader does not wait for them. Takes at most
    /// [`LONGEST_RELEASE`].
    pub(crate) async fn release(&mut self) {
        self.fence.close();
        let Some(held) = self.held.take() else { return };
        if tokio::time::timeout(LONGEST_RELEASE, self.try_release(held))
            .await
            .is_err()
        {
            tracing::warn!("failed to release the Lease in time; it will expire instead");
        }
    }

    async fn try_release(&mut self, mut held: Held) {
        for _ in 0..RELEASE_ATTEMPTS {
            let released = held
                .hold
                .release(held.lease.clone(), &self.settings.timing, self.clock.now());
            match self.write("release the lease", &released).await {
                Ok(_) => return,
                Err(error) => log_failure(&error),
            }
            match self.fetch().await {
                Ok(Some(lease)) if record::holder(&lease) == Holder::Named(held.hold.identity.clone()) => {
                    held.lease = lease;
                }
                Ok(_) => return,
                Err(error) => log_failure(&error),
            }
        }
    }
}

impl Drop for Elector {
    fn drop(&mut self) {
        self.fence.close();
    }
}

impl fmt::Debug for Elector {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let epoch = self.held.as_ref().map(|held| held.hold.epoch);
        let mut elector = formatter.debug_struct("Elector");
        elector.field("settings", &self.settings).field("epoch", &epoch);
        elector.finish_non_exhaustive()
    }
}

/// Returns the retry delay: `base` times the number of failures, up to five, with up to 50% of jitter in either
/// direction so that replicas do not retry in step.
fn backoff(base: Duration, failures: u32, seed: impl Hash) -> Duration {
    let mut hasher = DefaultHasher::new();
    (seed, failures).hash(&mut hasher);
    let permille = u32::try_from(hasher.finish() % 1_000).unwrap_or_default();
    base * failures.clamp(1, 5) * (500 + permille) / 1_000
}

/// Acquisition of the Lease: runs the steps that `candidacy.rs` chooses until this replica is the leader.
impl Elector {
    async fn campaign(&mut self) -> Term {
        loop {
            match self.observed.as_ref().map(|observed| observed.step(self.clock.boot())) {
                None => self.await_lease_change().await,
                Some(Step::Wait(until)) => {
                    // Wait in short steps, because tokio's clock stops while the machine is suspended and `Clock` does
                    // not.
                    let left = until.since(self.clock.boot()).min(self.settings.timing.renew_after());
                    // Ignore the result, because the loop chooses its next step in the same way after a Lease change
                    // and after a timeout.
                    let _ = tokio::time::timeout(left, self.await_lease_change()).await;
                }
                Some(Step::Create) => self.create().await,
                Some(Step::Take(handover)) => {
                    if let Some(term) = self.take(handover).await {
                        return term;
                    }
                }
            }
        }
    }

    /// Records the state of the Lease that the API server returned.
    fn observe(&mut self, lease: Option<Lease>) {
        self.contact.beat();
        let (own, now) = (self.settings.timing.lease(), self.clock.boot());
        self.observed = Some(match self.observed.take() {
            Some(observed) => observed.then(lease, own, now),
            None => LeaseObservation::first(lease, own, now),
        });
    }

    async fn await_lease_change(&mut self) {
        let lease = self.watch.next().await;
        self.observe(lease);
    }

    async fn create(&mut self) {
        let epoch = self.observed.as_ref().map_or(0, LeaseObservation::epoch);
        let missing = record::missing(&self.settings.namespace, &self.settings.name);
        let lease = record::with_unknown_holder(missing, epoch, &self.settings.timing, self.clock.now());
        match self.write("create the lease", &lease).await {
            Ok(lease) => {
                let seconds = self.settings.timing.lease_seconds();
                tracing::info!(
                    seconds,
                    "created the missing Lease; waiting in case another replica still acts as leader"
                );
                self.observe(Some(lease));
            }
            Err(error) if error.code() == Some(404) => {
                let namespace = &self.settings.namespace;
                tracing::warn!(
                    "cannot become the leader, because the Lease's namespace does not exist: set --lease-namespace, or \
                     run kubectl create namespace {namespace}"
                );
                self.back_off().await;
            }
            Err(error) => self.handle_failure(&error).await,
        }
    }

    async fn take(&mut self, handover: Handover) -> Option<Term> {
        let observed = self.observed.as_ref()?;
        let hold = Hold {
            identity: self.settings.identity.clone(),
            epoch: observed.epoch().saturating_add(1),
            acquired: self.clock.now(),
        };
        let wanted = hold.write(observed.lease()?.clone(), &self.settings.timing, hold.acquired);
        let sent = self.clock.boot();
        match self.write("acquire the lease", &wanted).await {
            Ok(lease) => {
                self.failures = 0;
                self.fence.open_until(self.settings.timing.fence_until(sent));
                let epoch = hold.epoch;
                self.held = Some(Held {
                    hold,
                    lease,
                    renewed: sent,
                });
                Some(Term { epoch, handover })
            }
            Err(error) => {
                if handover == Handover::TakenOver && has_changed(&error) {
                    // The Lease has changed, but the watch never reported the change. The watch is probably stuck, so
                    // restart it.
                    self.watch.restart();
                }
                self.handle_failure(&error).await;
                None
            }
        }
    }

    /// Handles a failed request: reads the Lease again if it has changed, and otherwise backs off.
    async fn handle_failure(&mut self, error: &CallError) {
        // An admission webhook can respond with the same codes, so check that the Lease really differs.
        let known = self.observed.as_ref().and_then(LeaseObservation::lease).cloned();
        if has_changed(error) && self.fetch().await.is_ok_and(|live| live != known) {
            return;
        }
        log_failure(error);
        self.back_off().await;
    }

    async fn back_off(&mut self) {
        self.failures = self.failures.saturating_add(1);
        let retry_after = self.settings.timing.retry_after();
        tokio::time::sleep(backoff(retry_after, self.failures, &self.settings.identity)).await;
    }
}

/// The reason why a renewal failed.
enum NotRenewed {
    /// The request failed and can be retried.
    Failed(CallError),
    /// The Lease is lost, and the term is over.
    Lost(Lost),
}

/// Renewal of the Lease, and detection of a takeover by another replica.
impl Elector {
    async fn renew_until_lost(&mut self) -> Lost {
        let timing = self.settings.timing;
        let Some(mut tried) = self.held.as_ref().map(|held| held.renewed) else {
            return Lost::Expired;
        };
        let mut due = tried.plus(timing.renew_after());
        let mut failures = 0_u32;
        loop {
            let Some(left) = self.fence.remaining() else {
                return Lost::Expired;
            };
            let now = self.clock.boot();
            if now < due {
                let seen = tokio::time::timeout(left.min(due.since(now)), self.watch.next()).await;
                if seen.is_ok_and(|lease| !self.observe_as_leader(lease)) {
                    due = due.min(tried.plus(timing.retry_after()));
                }
                continue;
            }
            tried = now;
            due = match tokio::time::timeout(left, self.renew()).await {
                Ok(Ok(sent)) => {
                    failures = 0;
                    sent.plus(timing.renew_after())
                }
                Ok(Err(NotRenewed::Lost(lost))) => return lost,
                Ok(Err(NotRenewed::Failed(error))) => {
                    log_failure(&error);
                    failures = failures.saturating_add(1);
                    let seed = (&self.settings.identity, failures);
                    self.clock.boot().plus(backoff(timing.retry_after(), 1, seed))
                }
                Err(_elapsed) => return Lost::Expired,
            };
        }
    }

    /// Records a Lease from the watch, and returns whether this replica is its holder. The watch can lag behind, so
    /// only a renewal request can confirm that the Lease is lost.
    fn observe_as_leader(&mut self, lease: Option<Lease>) -> bool {
        let is_own = lease.as_ref().map(record::holder) == Some(Holder::Named(self.settings.identity.clone()));
        self.observe(lease);
        is_own
    }

    /// Renews the Lease and extends the fence. Returns the time at which the renewal was sent.
    async fn renew(&mut self) -> Result<BootTime, NotRenewed> {
        match self.send_renewal().await {
            Err(error) if has_changed(&error) => {}
            Err(error) => return Err(NotRenewed::Failed(error)),
            Ok(sent) => return Ok(sent),
        }
        // Another client edited or deleted the Lease, or an earlier renewal was applied but its response was lost.
        let live = self.fetch().await.map_err(NotRenewed::Failed)?;
        match live.as_ref().map(record::holder) {
            Some(Holder::Named(by)) if by != self.settings.identity => Err(NotRenewed::Lost(Lost::Taken { by })),
            None | Some(Holder::Named(_) | Holder::Never | Holder::Released { .. } | Holder::Unknown) => {
                // No other replica can have led since the last renewal, because a takeover requires that the Lease
                // stays unchanged for a whole lease duration.
                self.adopt(live);
                self.send_renewal().await.map_err(NotRenewed::Failed)
            }
        }
    }

    fn adopt(&mut self, live: Option<Lease>) {
        let missing = || record::missing(&self.settings.namespace, &self.settings.name);
        let lease = live.unwrap_or_else(missing);
        if let Some(held) = &mut self.held {
            held.lease = lease;
        }
    }

    async fn send_renewal(&mut self) -> Result<BootTime, CallError> {
        const WHAT: &str = "renew the lease";
        let held = self.held.as_ref().ok_or(CallError::NotLeader { what: WHAT })?;
        let (timing, now, sent) = (self.settings.timing, self.clock.now(), self.clock.boot());
        let wanted = held.hold.write(held.lease.clone(), &timing, now);
        let lease = self.write(WHAT, &wanted).await?;
        self.fence.open_until(timing.fence_until(sent));
        if let Some(held) = &mut self.held {
            held.lease = lease;
            held.renewed = sent;
        }
        Ok(sent)
    }
}

/// Requests for the Lease. They bypass the request queue and the fence, and have their own timeout.
impl Elector {
    /// Updates the Lease, with its observed `resourceVersion` as a precondition. Creates the Lease if it has no
    /// `resourceVersion`.
    async fn write(&mut self, what: &'static str, lease: &Lease) -> Result<Lease, CallError> {
        let (api, name, contact) = (&self.api, &self.settings.name, &self.contact);
        let limit = self.settings.timing.request_deadline();
        let parameters = PostParams::default();
        match lease.metadata.resource_version {
            Some(_) => call(contact, limit, what, api.replace(name, &parameters, lease)).await,
            None => call(contact, limit, what, api.create(&parameters, lease)).await,
        }
    }

    /// Reads the Lease from the API server, bypassing the watch.
    async fn fetch(&mut self) -> Result<Option<Lease>, CallError> {
        let limit = self.settings.timing.request_deadline();
        let live = self.api.get_opt(&self.settings.name);
        let lease = call(&self.contact, limit, "read the lease", live).await?;
        self.observe(lease.clone());
        Ok(lease)
    }
}

async fn call<T>(
    contact: &Contact,
    limit: Duration,
    what: &'static str,
    request: impl Future<Output = Result<T, kube::Error>>,
) -> Result<T, CallError> {
    let result = tokio::time::timeout(limit, request).await;
    let result = result.map_err(|_elapsed| CallError::Timeout { what, limit })?;
    let result = result.map_err(|source| CallError::Api {
        what,
        source: Box::new(source),
    });
    if result.as_ref().map_or_else(|error| error.code().is_some(), |_| true) {
        contact.beat();
    }
    result
}

/// Returns whether the error means that the Lease was changed or deleted since it was last read.
fn has_changed(error: &CallError) -> bool {
    matches!(error.code(), Some(404 | 409))
}

fn log_failure(error: &CallError) {
    tracing::warn!(
        error = error as &dyn std::error::Error,
        "a request for the Lease failed"
    );
}

#[cfg(test)]
mod tests;
