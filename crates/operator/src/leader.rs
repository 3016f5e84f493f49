//! Answers: may this replica act? Leader election on a Lease, with a fence that closes before anybody else may act.
//!
//! The lease is renewed by a PUT with `resourceVersion` every third of its duration. A renewal that succeeds opens the
//! fence until some time after it was *sent* ([`Timing::fence_until`]); without renewals the fence closes by itself, on
//! `CLOCK_BOOTTIME`, also while the process is stopped. When others may take over is in `candidacy.rs`. This module
//! decides nothing about workloads, and writes nothing but its Lease.
//!
//! What it cannot promise: an API server that carries out a request later than [`Timing`] allows for, or a person who
//! replaces the Lease of a running leader by one that looks as if it had never been held (the leader sees it at once and
//! takes it back, unless a replica that has just started was faster). Writes therefore also carry preconditions (R20, R21).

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
use self::candidacy::{Sighting, Step};
use self::lease_watch::LeaseWatch;
use self::record::{Hold, Holder};
pub(crate) use self::timing::{Timing, TimingError};
use crate::api_server::guard::{CallError, Fence};
use crate::clock::{BootTime, Clock};
use crate::health::{Checks, Heartbeat};

/// Without a word from the API server for ten leases (5 minutes), a restart is the better hope.
const SILENT_LEASES_UNTIL_UNWELL: u32 = 10;

/// Without a word for two leases, this replica does not do its part. One lease may pass before a standby has to ask.
const SILENT_LEASES_UNTIL_UNREADY: u32 = 2;

/// A lease that is given up is given up in so many attempts, or left to expire.
const RELEASE_ATTEMPTS: usize = 3;

/// All of these attempts together take no longer than that.
pub(crate) const LONGEST_RELEASE: Duration = Duration::from_secs(10);

/// Which lease, and who we are.
#[derive(Debug, Clone)]
pub(crate) struct Settings {
    /// Its namespace.
    pub namespace: String,
    /// Its name.
    pub name: String,
    /// Our name in it; see [`identity`].
    pub identity: String,
    /// Its durations.
    pub timing: Timing,
}

/// A name that no other process has: that of the pod or the host, and a random number.
pub(crate) fn identity(pod: Option<&str>) -> String {
    let host = rustix::system::uname();
    let name = pod.map_or_else(|| host.nodename().to_string_lossy(), Into::into);
    // The keys of a RandomState are random, whatever is hashed.
    let random = RandomState::new().hash_one(std::process::id());
    format!("{name}_{random:016x}")
}

/// A time during which this replica is the leader, as long as its fence is open.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Term {
    /// Grows from term to term, whoever leads (`leaseTransitions`).
    pub epoch: i32,
    /// What went before.
    pub handover: Handover,
}

/// Why a term has ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Lost {
    /// No renewal succeeded in time.
    Expired,
    /// Somebody else is named in the lease.
    Taken {
        /// Who.
        by: String,
    },
}

/// Takes part in the election for this process.
pub(crate) struct Elector {
    api: Api<Lease>,
    clock: Clock,
    fence: Fence,
    settings: Settings,
    watch: LeaseWatch,
    contact: Contact,
    sighting: Option<Sighting>,
    held: Option<Held>,
    failures: u32,
}

/// Shows when the API server was last heard of.
struct Contact {
    health: Heartbeat,
    ready: Heartbeat,
}

impl Contact {
    fn new(clock: &Clock, lease: Duration, health: &Checks, ready: &Checks) -> Self {
        let name = "api server";
        Self {
            health: health.heartbeat(clock, name, lease * SILENT_LEASES_UNTIL_UNWELL),
            ready: ready.heartbeat(clock, name, lease * SILENT_LEASES_UNTIL_UNREADY),
        }
    }

    fn beat(&self) {
        self.health.beat();
        self.ready.beat();
    }
}

/// The lease in hand.
struct Held {
    hold: Hold,
    /// As the API server last showed it.
    lease: Lease,
    /// When the last renewal that succeeded was sent.
    renewed: BootTime,
}

impl Elector {
    /// `client` should be this elector's own: a renewal must not queue behind other requests.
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
            sighting: None,
            held: None,
            failures: 0,
        }
    }

    /// Waits until this replica is the leader; none if shut down before. The fence is then open.
    pub(crate) async fn acquire(&mut self, shutdown: &CancellationToken) -> Option<Term> {
        tokio::select! {
            biased;
            () = shutdown.cancelled() => None,
            term = self.campaign() => Some(term),
        }
    }

    /// Renews the lease until it is lost. The fence is then closed.
    ///
    /// May be abandoned at any point, to [`release`](Self::release) the lease or to call this again.
    pub(crate) async fn keep(&mut self) -> Lost {
        let lost = self.renew_until_lost().await;
        self.abandon();
        lost
    }

    /// Ends the term and leaves the lease to expire.
    pub(crate) fn abandon(&mut self) {
        self.fence.close();
        self.held = None;
    }

    /// Ends the term and gives the lease up, so that another replica takes it at once.
    ///
    /// Only after all writes have ended: the next leader does not wait for them. Takes [`LONGEST_RELEASE`] at most.
    pub(crate) async fn release(&mut self) {
        self.fence.close();
        let Some(held) = self.held.take() else { return };
        if tokio::time::timeout(LONGEST_RELEASE, self.give_up(held)).await.is_err() {
            tracing::warn!("the lease could not be given up in time: it is left to expire");
        }
    }

    async fn give_up(&mut self, mut held: Held) {
        for _ in 0..RELEASE_ATTEMPTS {
            let released = held
                .hold
                .release(held.lease.clone(), &self.settings.timing, self.clock.now());
            match self.write("give the lease up", &released).await {
                Ok(_) => return,
                Err(error) => report(&error),
            }
            match self.look().await {
                Ok(Some(lease)) if record::holder(&lease) == Holder::Named(held.hold.identity.clone()) => {
                    held.lease = lease;
                }
                Ok(_) => return,
                Err(error) => report(&error),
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

/// How long to wait after so many failures: growing to five times `base`, and up to half more or less than that, lest
/// replicas that failed together try again together.
fn pause(base: Duration, failures: u32, of: impl Hash) -> Duration {
    let mut hasher = DefaultHasher::new();
    (of, failures).hash(&mut hasher);
    let permille = u32::try_from(hasher.finish() % 1_000).unwrap_or_default();
    base * failures.clamp(1, 5) * (500 + permille) / 1_000
}

/// Gets the lease: follows the steps of `candidacy.rs` until one of them succeeds.
impl Elector {
    async fn campaign(&mut self) -> Term {
        loop {
            match self.sighting.as_ref().map(|sighting| sighting.step(self.clock.boot())) {
                None => self.see().await,
                Some(Step::Wait(until)) => {
                    // In short waits: tokio's clock stands still while the machine sleeps, and ours does not.
                    let left = until.since(self.clock.boot()).min(self.settings.timing.renew_after());
                    // Whether it changed or the time is up: the next step depends on both.
                    let _ = tokio::time::timeout(left, self.see()).await;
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

    /// Keeps what the API server showed.
    fn note(&mut self, lease: Option<Lease>) {
        self.contact.beat();
        let (own, now) = (self.settings.timing.lease(), self.clock.boot());
        self.sighting = Some(match self.sighting.take() {
            Some(sighting) => sighting.then(lease, own, now),
            None => Sighting::first(lease, own, now),
        });
    }

    async fn see(&mut self) {
        let lease = self.watch.next().await;
        self.note(lease);
    }

    async fn create(&mut self) {
        let epoch = self.sighting.as_ref().map_or(0, Sighting::epoch);
        let missing = record::missing(&self.settings.namespace, &self.settings.name);
        let lease = record::in_doubt(missing, epoch, &self.settings.timing, self.clock.now());
        match self.write("create the lease", &lease).await {
            Ok(lease) => {
                let seconds = self.settings.timing.lease_seconds();
                tracing::info!(
                    seconds,
                    "the lease was missing: created it, and wait in case somebody believes to hold it"
                );
                self.note(Some(lease));
            }
            Err(error) => self.stumble(&error).await,
        }
    }

    async fn take(&mut self, handover: Handover) -> Option<Term> {
        let sighting = self.sighting.as_ref()?;
        let hold = Hold {
            identity: self.settings.identity.clone(),
            epoch: sighting.epoch().saturating_add(1),
            acquired: self.clock.now(),
        };
        let wanted = hold.write(sighting.lease()?.clone(), &self.settings.timing, hold.acquired);
        let sent = self.clock.boot();
        match self.write("take the lease", &wanted).await {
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
                    // The watch should have told us long ago.
                    self.watch.restart();
                }
                self.stumble(&error).await;
                None
            }
        }
    }

    /// After a request that did not succeed: look at the lease if it has changed, else wait a little.
    async fn stumble(&mut self, error: &CallError) {
        if has_changed(error) && self.look().await.is_ok() {
            return;
        }
        report(error);
        self.failures = self.failures.saturating_add(1);
        let retry_after = self.settings.timing.retry_after();
        tokio::time::sleep(pause(retry_after, self.failures, &self.settings.identity)).await;
    }
}

/// Why a renewal did not succeed.
enum NotRenewed {
    /// To be tried again.
    Failed(CallError),
    /// For good.
    Lost(Lost),
}

/// Keeps the lease: renews it in time, and notices when it is somebody else's.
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
                if seen.is_ok_and(|lease| !self.note_own(lease)) {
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
                    report(&error);
                    failures = failures.saturating_add(1);
                    let of = (&self.settings.identity, failures);
                    self.clock.boot().plus(pause(timing.retry_after(), 1, of))
                }
                Err(_elapsed) => return Lost::Expired,
            };
        }
    }

    /// Keeps what the watch showed, and says whether the lease is still ours by it. It may be late: only a renewal tells.
    fn note_own(&mut self, lease: Option<Lease>) -> bool {
        let is_own = lease.as_ref().map(record::holder) == Some(Holder::Named(self.settings.identity.clone()));
        self.note(lease);
        is_own
    }

    /// Renews the lease and extends the fence; says when the renewal was sent.
    async fn renew(&mut self) -> Result<BootTime, NotRenewed> {
        match self.send_renewal().await {
            Err(error) if has_changed(&error) => {}
            Err(error) => return Err(NotRenewed::Failed(error)),
            Ok(sent) => return Ok(sent),
        }
        // Somebody edited or deleted it, or an earlier renewal of ours was carried out without an answer.
        let live = self.look().await.map_err(NotRenewed::Failed)?;
        match live.as_ref().map(record::holder) {
            Some(Holder::Named(by)) if by != self.settings.identity => Err(NotRenewed::Lost(Lost::Taken { by })),
            None | Some(Holder::Named(_) | Holder::Never | Holder::Released { .. } | Holder::Unknown) => {
                // Nobody else can have led since our last renewal: that takes a whole lease unchanged.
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

/// Asks the API server about the lease, each time with a deadline of its own. Decides nothing.
impl Elector {
    /// Writes the lease as it was seen: with its `resourceVersion`, or as a new one if it was missing.
    async fn write(&mut self, what: &'static str, lease: &Lease) -> Result<Lease, CallError> {
        let (api, name, contact) = (&self.api, &self.settings.name, &self.contact);
        let limit = self.settings.timing.request_deadline();
        let parameters = PostParams::default();
        match lease.metadata.resource_version {
            Some(_) => call(contact, limit, what, api.replace(name, &parameters, lease)).await,
            None => call(contact, limit, what, api.create(&parameters, lease)).await,
        }
    }

    /// The lease as it is now, not as a cache has it.
    async fn look(&mut self) -> Result<Option<Lease>, CallError> {
        let limit = self.settings.timing.request_deadline();
        let live = self.api.get_opt(&self.settings.name);
        let lease = call(&self.contact, limit, "read the lease", live).await?;
        self.note(lease.clone());
        Ok(lease)
    }
}

async fn call<T>(
    contact: &Contact,
    limit: Duration,
    what: &'static str,
    request: impl Future<Output = Result<T, kube::Error>>,
) -> Result<T, CallError> {
    let answer = tokio::time::timeout(limit, request).await;
    let answer = answer.map_err(|_elapsed| CallError::Timeout { what, limit })?;
    let answer = answer.map_err(|source| CallError::Api {
        what,
        source: Box::new(source),
    });
    if answer.as_ref().map_or_else(|error| error.code().is_some(), |_| true) {
        contact.beat();
    }
    answer
}

/// Whether the lease is no longer what it was when we last saw it.
fn has_changed(error: &CallError) -> bool {
    matches!(error.code(), Some(404 | 409))
}

fn report(error: &CallError) {
    tracing::warn!(
        error = error as &dyn std::error::Error,
        "a request about the lease failed"
    );
}

#[cfg(test)]
mod tests;
