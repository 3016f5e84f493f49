//! Wraps calls to the API server. The request queue limits how many calls run at once. A call first waits for a
//! concurrency permit (a *slot*), and then runs with a timeout. A write also requires that this replica holds the
//! Lease. Watches and Lease requests do not use this wrapper. Lease requests have their own timeouts.
//!
//! kube has no read timeout and retries for minutes. Without this wrapper, a request that gets no response would block
//! an autoscaler, and a delayed write could arrive after leadership is lost.

use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use kube::core::Status;
use tokio::sync::Semaphore;
use tokio::time::{Instant, timeout};

use super::client::is_unreachable;
use super::queue::{Priority, Queue, SLOTS, Slot};
use crate::clock::{BootTime, Clock};

/// The longest time that a call waits for a permit from the request queue. Does not apply if the caller already holds a
/// permit. An evaluation that waits longer counts as overdue.
const LONGEST_WAIT: Duration = Duration::from_secs(30);

/// The time for which the queue pauses after a connection failure. A refused connection fails immediately, so without a
/// pause all queued calls would fail too.
const OUTAGE_PAUSE: Duration = Duration::from_secs(1);

/// The failure of a call to the API server.
#[derive(Debug, thiserror::Error)]
pub(crate) enum CallError {
    /// The call timed out. A write may still have been applied.
    #[error("failed to {what} within {seconds} s", seconds = .limit.as_secs_f32())]
    Timeout {
        /// The attempted action, such as "create an event".
        what: &'static str,
        /// The timeout that expired.
        limit: Duration,
    },
    /// The write was not sent, because another replica may hold the Lease.
    #[error("failed to {what}: this replica may no longer be the leader")]
    NotLeader {
        /// The action that was skipped.
        what: &'static str,
    },
    /// The call was not sent, because it waited too long in the request queue.
    #[error("failed to {what}: too many requests are waiting for the API server")]
    Overloaded {
        /// The action that was skipped.
        what: &'static str,
    },
    /// The write was not sent, because its deadline passed while it was waiting in the request queue.
    #[error("failed to {what}: the data that the request was based on had become stale")]
    TooLate {
        /// The action that was skipped.
        what: &'static str,
    },
    /// The API server returned an error, or could not be reached.
    #[error("failed to {what}: {}", describe_error(.source))]
    Api {
        /// The attempted action, such as "create an event".
        what: &'static str,
        /// The error from kube.
        #[source]
        source: Box<kube::Error>,
    },
}

impl CallError {
    /// Returns the HTTP status code, if the API server responded.
    pub(crate) fn code(&self) -> Option<u16> {
        match self {
            Self::Api { source, .. } => match &**source {
                kube::Error::Api(status) => Some(status.code),
                _ => None,
            },
            Self::Timeout { .. } | Self::NotLeader { .. } | Self::Overloaded { .. } | Self::TooLate { .. } => None,
        }
    }

    /// Returns a short, stable category for metric labels and messages. It never contains the response body.
    pub(crate) fn category(&self) -> &'static str {
        match self {
            Self::Timeout { .. } => "timeout",
            Self::NotLeader { .. } => "not_leader",
            Self::Overloaded { .. } => "overloaded",
            Self::TooLate { .. } => "too_late",
            Self::Api { .. } => match self.code() {
                Some(401) => "unauthorized",
                Some(403) => "forbidden",
                Some(404) => "not_found",
                Some(409) => "conflict",
                Some(422) => "invalid",
                Some(429) => "throttled",
                Some(500..) => "server_error",
                Some(_) => "refused",
                None => "unreachable",
            },
        }
    }

    /// Returns whether the object was changed since it was read. That is routine, and a later write settles it.
    pub(crate) fn is_conflict(&self) -> bool {
        self.code() == Some(409)
    }

    /// Returns whether discovery failed because the kind is not served. The API server returns 404 for an unknown
    /// group, and kube returns a discovery error for an unknown kind in a known group.
    pub(crate) fn is_unknown_kind(&self) -> bool {
        match self {
            Self::Api { source, .. } => matches!(&**source, kube::Error::Discovery(_)) || self.is_not_found(),
            Self::Timeout { .. } | Self::NotLeader { .. } | Self::Overloaded { .. } | Self::TooLate { .. } => false,
        }
    }

    /// Returns whether the outcome is unknown, so that a write may have been applied despite the error.
    pub(crate) fn is_unknown(&self) -> bool {
        match self {
            Self::Timeout { .. } | Self::Api { .. } => self.code().is_none_or(|code| code >= 500),
            Self::NotLeader { .. } | Self::Overloaded { .. } | Self::TooLate { .. } => false,
        }
    }

    /// Returns the namespace and name of the service account whose request was denied. They are parsed from the
    /// authorizer's message, `User "system:serviceaccount:NAMESPACE:NAME" cannot …`
    /// (`k8s.io/apiserver/pkg/endpoints/handlers/responsewriters/errors.go`).
    pub(crate) fn service_account(&self) -> Option<(String, String)> {
        let Self::Api { source, .. } = self else {
            return None;
        };
        let kube::Error::Api(status) = &**source else {
            return None;
        };
        let (_, after) = status.message.split_once("\"system:serviceaccount:")?;
        let (user, _) = after.split_once('"')?;
        let (namespace, name) = user.split_once(':')?;
        Some((namespace.to_owned(), name.to_owned()))
    }

    /// Returns whether the operator lacks the RBAC permission for `verb`. Admission policies also return 403, so this
    /// checks for the authorizer's wording (`forbiddenMessage` in
    /// `k8s.io/apiserver/pkg/endpoints/handlers/responsewriters/errors.go`).
    pub(crate) fn lacks_permission(&self, verb: &str) -> bool {
        match self {
            Self::Api { source, .. } => match &**source {
                kube::Error::Api(status) => {
                    status.code == 403 && status.message.contains(&format!("cannot {verb} resource"))
                }
                _ => false,
            },
            Self::Timeout { .. } | Self::NotLeader { .. } | Self::Overloaded { .. } | Self::TooLate { .. } => false,
        }
    }

    /// Returns whether the requested object does not exist.
    pub(crate) fn is_not_found(&self) -> bool {
        self.code() == Some(404)
    }
}

/// The maximum number of characters quoted from a response or from other external text.
const MAX_QUOTED_CHARS: usize = 256;

/// Describes an error for the user. Quotes the API server's message, because it explains why an admission policy or a
/// quota rejected a write.
pub(crate) fn describe_error(error: &kube::Error) -> String {
    match error {
        kube::Error::Api(status) => describe_status(status),
        _ => "the API server could not be reached".to_owned(),
    }
}

/// Formats the code and the truncated message of a `Status` response.
pub(crate) fn describe_status(status: &Status) -> String {
    format!("HTTP {}: {}", status.code, truncated(&status.message))
}

/// Truncates external text to `MAX_QUOTED_CHARS` characters.
pub(crate) fn truncated(text: &str) -> String {
    text.chars().take(MAX_QUOTED_CHARS).collect()
}

/// The deadline until which this replica may start writes. Leader election extends it, and every write checks it.
#[derive(Debug, Clone)]
pub(crate) struct Fence {
    clock: Clock,
    until: tokio::sync::watch::Sender<Option<BootTime>>,
}

impl Fence {
    /// Creates a closed fence, which allows no writes until the Lease is acquired.
    pub(crate) fn closed(clock: Clock) -> Self {
        Self {
            clock,
            until: tokio::sync::watch::Sender::new(None),
        }
    }

    /// Allows writes to start until the given time.
    pub(crate) fn open_until(&self, until: BootTime) {
        self.until.send_replace(Some(until));
    }

    /// Blocks all further writes.
    pub(crate) fn close(&self) {
        self.until.send_replace(None);
    }

    /// Returns how much longer writes may start, or `None` if the fence is closed or has expired.
    pub(crate) fn remaining(&self) -> Option<Duration> {
        let until = (*self.until.borrow())?;
        let remaining = until.since(self.clock.boot());
        (!remaining.is_zero()).then_some(remaining)
    }
}

/// A wrapper for API server calls that applies the request queue, a timeout and, for writes, the fence.
#[derive(Debug, Clone)]
pub(crate) struct ApiGuard {
    limit: Duration,
    fence: Fence,
    queue: Queue,
    member_slots: Arc<Semaphore>,
    slots: Slots,
}

/// Where the calls of an `ApiGuard` get their concurrency permits.
#[derive(Debug, Clone)]
enum Slots {
    /// Each call waits for its own permit from the shared request queue.
    Queued,
    /// The guard already holds one permit from the shared request queue. Its calls use that permit one after another.
    Held { _slot: Arc<Slot> },
    /// Calls take permits from a separate pool and bypass the request queue. The wait for a permit counts towards the
    /// call's timeout.
    Own(Arc<Semaphore>),
}

impl ApiGuard {
    /// Creates a guard that applies the timeout `limit` to each call.
    pub(crate) fn new(limit: Duration, fence: Fence) -> Self {
        Self {
            limit,
            fence,
            queue: Queue::default(),
            member_slots: Arc::new(Semaphore::new(SLOTS)),
            slots: Slots::Queued,
        }
    }

    pub(crate) fn queue(&self) -> &Queue {
        &self.queue
    }

    /// Waits for a permit from the request queue, and returns a guard that holds it. Returns immediately if this guard
    /// already holds a permit or bypasses the queue.
    pub(crate) async fn with_slot(&self, priority: Priority, since: Instant) -> Self {
        let Slots::Queued = self.slots else {
            return self.clone();
        };
        let slot = Arc::new(self.queue.enter(priority, since).await);
        self.with(Slots::Held { _slot: slot })
    }

    /// Returns a guard for membership operations. Its calls bypass the request queue, because the removal of a departed
    /// member's pod must not wait behind a thousand scale writes (M2).
    #[must_use]
    pub(crate) fn for_members(&self) -> Self {
        self.with(Slots::Own(self.member_slots.clone()))
    }

    /// Returns a guard with its own pool of concurrency permits, so that its calls cannot delay other callers.
    #[must_use]
    pub(crate) fn with_own_slots(&self, slots: usize) -> Self {
        self.with(Slots::Own(Arc::new(Semaphore::new(slots))))
    }

    /// Returns the same guard with another timeout for each call.
    #[must_use]
    pub(crate) fn with_timeout(self, limit: Duration) -> Self {
        Self { limit, ..self }
    }

    fn with(&self, slots: Slots) -> Self {
        Self { slots, ..self.clone() }
    }

    /// Returns whether the fence allows a write now. Code that sends requests to members must call this itself, because
    /// those requests do not pass through `ApiGuard` (M15).
    pub(crate) fn may_write(&self) -> bool {
        self.fence.remaining().is_some()
    }

    /// Runs a read-only call.
    pub(crate) async fn read<T>(
        &self,
        what: &'static str,
        call: impl Future<Output = Result<T, kube::Error>>,
    ) -> Result<T, CallError> {
        self.within(what, call, || Ok(())).await
    }

    /// Runs a write. The write is sent only if this replica holds the Lease at that moment.
    pub(crate) async fn write<T>(
        &self,
        what: &'static str,
        call: impl Future<Output = Result<T, kube::Error>>,
    ) -> Result<T, CallError> {
        self.within(what, call, || self.is_held(what)).await
    }

    /// Runs a write like [`Self::write`], but does not send it after the deadline `last`.
    pub(crate) async fn write_until<T>(
        &self,
        what: &'static str,
        last: BootTime,
        call: impl Future<Output = Result<T, kube::Error>>,
    ) -> Result<T, CallError> {
        self.within(what, call, || {
            self.is_held(what)?;
            let is_in_time = self.fence.clock.boot() <= last;
            is_in_time.then_some(()).ok_or(CallError::TooLate { what })
        })
        .await
    }

    fn is_held(&self, what: &'static str) -> Result<(), CallError> {
        self.may_write().then_some(()).ok_or(CallError::NotLeader { what })
    }

    async fn within<T>(
        &self,
        what: &'static str,
        call: impl Future<Output = Result<T, kube::Error>>,
        allowed: impl FnOnce() -> Result<(), CallError>,
    ) -> Result<T, CallError> {
        let guard = timeout(LONGEST_WAIT, self.with_slot(Priority::Read, Instant::now())).await;
        let guard = guard.map_err(|_| CallError::Overloaded { what })?;
        let limited = timeout(self.limit, async {
            let _own = match &guard.slots {
                Slots::Own(slots) => slots.acquire().await.ok(),
                Slots::Queued | Slots::Held { .. } => None,
            };
            allowed()?;
            let result = call.await;
            // Pause the queue if the API server is unreachable. Calls that bypass the queue are exempt, because they
            // continue during a pause and would keep extending it.
            if result.as_ref().is_err_and(is_unreachable) && !matches!(self.slots, Slots::Own(_)) {
                self.queue.pause(OUTAGE_PAUSE);
            }
            result.map_err(|source| CallError::Api {
                what,
                source: Box::new(source),
            })
        });
        limited.await.unwrap_or(Err(CallError::Timeout {
            what,
            limit: self.limit,
        }))
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;
    use futures::future::join_all;
    use tokio::net::TcpSocket;

    use super::*;
    use crate::api_server::client;
    use crate::own_metrics::Metrics;

    async fn never() -> Result<(), kube::Error> {
        std::future::pending().await
    }

    /// The replica count of a StatefulSet with members may be lowered only within two seconds after its membership was
    /// checked.
    #[tokio::test(start_paused = true)]
    async fn m2_write_is_not_sent_after_its_deadline() {
        const LIMIT: Duration = Duration::from_secs(5);
        let clock = Clock::simulated(0);
        let fence = Fence::closed(clock.clone());
        fence.open_until(clock.boot().plus(Duration::from_hours(1)));
        let guard = ApiGuard::new(LIMIT, fence);
        let (soon, later) = [2, 4]
            .map(|seconds| clock.boot().plus(Duration::from_secs(seconds)))
            .into();
        let busy = Duration::from_secs(3);
        let all_slots = (0..SLOTS).map(|_| {
            guard.read("wait", async {
                tokio::time::sleep(busy).await;
                Ok(())
            })
        });
        let sent = |last| guard.write_until("write", last, std::future::ready(Ok(())));
        let (_, too_late, in_time) = tokio::join!(join_all(all_slots), sent(soon), sent(later));
        assert!(matches!(too_late, Err(CallError::TooLate { .. })), "{too_late:?}");
        assert!(in_time.is_ok(), "{in_time:?}");
        // The process is suspended between preparing the write and sending it.
        let suspended = sent(clock.boot().plus(Duration::from_secs(2)));
        tokio::time::advance(Duration::from_mins(5)).await;
        assert!(matches!(suspended.await, Err(CallError::TooLate { .. })));
    }

    #[tokio::test(start_paused = true)]
    async fn r28_timeout_and_fence_apply_only_after_a_call_leaves_the_queue() {
        let clock = Clock::simulated(0);
        let fence = Fence::closed(clock.clone());
        fence.open_until(clock.boot().plus(Duration::from_secs(10)));
        let guard = ApiGuard::new(Duration::from_secs(5), fence);
        let slow = async || tokio::time::sleep(Duration::from_secs(4)).map(Ok).await;
        // The writes are sent in batches after 0, 4 and 8 s. The last write would be sent after 12 s, but the fence
        // expires after 10 s.
        let writes = join_all((0..=3 * SLOTS).map(|_| guard.write("write", slow()))).await;
        let errors: Vec<_> = writes.into_iter().filter_map(Result::err).collect();
        assert!(matches!(errors[..], [CallError::NotLeader { .. }]), "{errors:?}");
    }

    #[tokio::test(start_paused = true)]
    async fn r28_a_refused_connection_pauses_the_queue() {
        // The socket is bound but does not listen, so connections are refused.
        let socket = TcpSocket::new_v4().unwrap();
        socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
        let config = kube::Config::new(format!("http://{}", socket.local_addr().unwrap()).parse().unwrap());
        let clock = Clock::simulated(0);
        let guard = ApiGuard::new(Duration::from_mins(1), Fence::closed(clock.clone()));
        let client = client::connect(&config, &clock, &Metrics::new(&clock).0, guard.queue()).unwrap();
        guard.read("read", client.apiserver_version()).await.unwrap_err();
        let began = Instant::now();
        // A truncated response may affect only one request, so it does not pause the queue.
        let cut = std::future::ready(Err::<(), _>(kube::Error::Service("unexpected end".into())));
        guard.read("read", cut).await.unwrap_err();
        assert_eq!(began.elapsed(), OUTAGE_PAUSE);
        guard
            .for_members()
            .read("read", client.apiserver_version())
            .await
            .unwrap_err();
        let next = guard.read("read", std::future::ready(Ok(())));
        assert!(next.now_or_never().is_some(), "neither call may pause the queue");
    }

    #[tokio::test(start_paused = true)]
    async fn r28_only_membership_calls_bypass_a_full_request_queue() {
        let guard = ApiGuard::new(Duration::from_secs(5), Fence::closed(Clock::simulated(0)));
        let _all = join_all((0..SLOTS).map(|_| guard.with_slot(Priority::Restore, Instant::now()))).await;
        let at_once = || std::future::ready(Ok(()));
        assert!(matches!(
            guard.for_members().read("read", at_once()).now_or_never(),
            Some(Ok(()))
        ));
        let unsent = guard.read("read", at_once()).await.unwrap_err();
        assert_eq!((unsent.category(), unsent.is_unknown()), ("overloaded", false));
    }

    #[tokio::test(start_paused = true)]
    async fn calls_with_a_separate_concurrency_limit_do_not_delay_other_calls() {
        const LIMIT: Duration = Duration::from_secs(5);
        let guard = ApiGuard::new(LIMIT, Fence::closed(Clock::simulated(0)));
        let apart = guard.with_own_slots(1);
        let began = tokio::time::Instant::now();
        let hanging = (0..2 * SLOTS).map(|_| apart.read("wait", never()));
        let (_, read) = tokio::join!(join_all(hanging), async {
            let read = guard.read("read", std::future::ready(Ok(()))).await;
            (read.is_ok(), began.elapsed())
        });
        assert_eq!(read, (true, Duration::ZERO));
    }
}
