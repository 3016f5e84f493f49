//! The guard that calls to the API server pass: a place in the queue, then a deadline, and for writes a valid lease. All but the watches,
//! and those about the lease, which has deadlines of its own.
//!
//! kube has no read deadline of its own and retries for minutes, so without this a black-holed request would hang an
//! autoscaler, and a queued write could land after leadership is lost.

use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use kube::core::Status;
use tokio::sync::Semaphore;
use tokio::time::{Instant, timeout};

use super::client::is_unreachable;
use super::queue::{PLACES, Place, Priority, Queue};
use crate::clock::{BootTime, Clock};

/// How long a call waits in the queue if its caller has no place yet. Evaluations that wait longer count as overdue.
const LONGEST_WAIT: Duration = Duration::from_secs(30);

/// How long the queue pauses when no connection can be made. A refused connection fails at once, and so would all that wait.
const OUTAGE_PAUSE: Duration = Duration::from_secs(1);

/// Why a call did not succeed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum CallError {
    /// No answer in time. A write may have happened all the same.
    #[error("failed to {what} within {seconds} s", seconds = .limit.as_secs_f32())]
    Timeout {
        /// What was tried.
        what: &'static str,
        /// The deadline.
        limit: Duration,
    },
    /// Not sent: the lease may have passed to another replica.
    #[error("failed to {what}: this replica may no longer be the leader")]
    NotLeader {
        /// What was not tried.
        what: &'static str,
    },
    /// Not sent: no place became free.
    #[error("failed to {what}: too many requests are waiting for the API server")]
    Overloaded {
        /// What was not tried.
        what: &'static str,
    },
    /// Not sent: it waited for too long.
    #[error("failed to {what}: what it rests on had become too old")]
    TooLate {
        /// What was not tried.
        what: &'static str,
    },
    /// The API server answered with an error, or could not be reached.
    #[error("failed to {what}: {}", answer(.source))]
    Api {
        /// What was tried.
        what: &'static str,
        /// What came back.
        #[source]
        source: Box<kube::Error>,
    },
}

impl CallError {
    /// The HTTP status, if the API server answered.
    pub(crate) fn code(&self) -> Option<u16> {
        match self {
            Self::Api { source, .. } => match &**source {
                kube::Error::Api(status) => Some(status.code),
                _ => None,
            },
            Self::Timeout { .. } | Self::NotLeader { .. } | Self::Overloaded { .. } | Self::TooLate { .. } => None,
        }
    }

    /// A short stable name for labels and messages: never a body.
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

    /// Whether a kind that was to be discovered is not served: of an unknown group the API server says 404, of an unknown
    /// kind in a known group kube does.
    pub(crate) fn is_unknown_kind(&self) -> bool {
        match self {
            Self::Api { source, .. } => matches!(&**source, kube::Error::Discovery(_)) || self.is_not_found(),
            Self::Timeout { .. } | Self::NotLeader { .. } | Self::Overloaded { .. } | Self::TooLate { .. } => false,
        }
    }

    /// Whether a write may have been carried out all the same.
    pub(crate) fn is_unknown(&self) -> bool {
        match self {
            Self::Timeout { .. } | Self::Api { .. } => self.code().is_none_or(|code| code >= 500),
            Self::NotLeader { .. } | Self::Overloaded { .. } | Self::TooLate { .. } => false,
        }
    }

    /// Who was refused, by namespace and name, in the authorizer's words: `User "system:serviceaccount:NAMESPACE:NAME" cannot …`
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

    /// Whether we lack the right to `verb`. An admission policy answers 403 as well, but in other words than the
    /// authorizer (`k8s.io/apiserver/pkg/endpoints/handlers/responsewriters/errors.go`, `forbiddenMessage`).
    pub(crate) fn lacks_right(&self, verb: &str) -> bool {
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

    /// Whether the object asked for does not exist.
    pub(crate) fn is_not_found(&self) -> bool {
        self.code() == Some(404)
    }
}

/// Longest part of an answer, or of another's text, that is shown.
const MAX_SHOWN: usize = 256;

/// What the API server said: why an admission policy or a quota refuses a write is what the person on call needs.
pub(crate) fn answer(error: &kube::Error) -> String {
    match error {
        kube::Error::Api(status) => said(status),
        _ => "the API server could not be reached".to_owned(),
    }
}

/// The same of an error within an answer.
pub(crate) fn said(status: &Status) -> String {
    format!("HTTP {}: {}", status.code, shown(&status.message))
}

/// So much of a text of others as is shown.
pub(crate) fn shown(text: &str) -> String {
    text.chars().take(MAX_SHOWN).collect()
}

/// Until when this replica may write. Shared between the lease keeper, which extends it, and everybody who writes.
#[derive(Debug, Clone)]
pub(crate) struct Fence {
    clock: Clock,
    until: tokio::sync::watch::Sender<Option<BootTime>>,
}

impl Fence {
    /// A closed fence: nobody writes before a lease is held.
    pub(crate) fn closed(clock: Clock) -> Self {
        Self {
            clock,
            until: tokio::sync::watch::Sender::new(None),
        }
    }

    /// Writes may start until then.
    pub(crate) fn open_until(&self, until: BootTime) {
        self.until.send_replace(Some(until));
    }

    /// No more writes.
    pub(crate) fn close(&self) {
        self.until.send_replace(None);
    }

    /// How long writes may still start; none if they may not.
    pub(crate) fn remaining(&self) -> Option<Duration> {
        let until = (*self.until.borrow())?;
        let remaining = until.since(self.clock.boot());
        (!remaining.is_zero()).then_some(remaining)
    }
}

/// See the module.
#[derive(Debug, Clone)]
pub(crate) struct ApiGuard {
    limit: Duration,
    fence: Fence,
    queue: Queue,
    of_members: Arc<Semaphore>,
    places: Places,
}

/// Where the calls of a guard get their place.
#[derive(Debug, Clone)]
enum Places {
    /// In the queue, each by itself.
    Queued,
    /// They have one there, and take it one after the other.
    Held { _place: Arc<Place> },
    /// Beside the queue. To wait for one of these counts towards the deadline.
    Own(Arc<Semaphore>),
}

impl ApiGuard {
    /// A guard with a deadline per call.
    pub(crate) fn new(limit: Duration, fence: Fence) -> Self {
        Self {
            limit,
            fence,
            queue: Queue::default(),
            of_members: Arc::new(Semaphore::new(PLACES)),
            places: Places::Queued,
        }
    }

    pub(crate) fn queue(&self) -> &Queue {
        &self.queue
    }

    /// The same guard once it has a place in the queue. One that needs none has it at once.
    pub(crate) async fn with_place(&self, priority: Priority, since: Instant) -> Self {
        let Places::Queued = self.places else {
            return self.clone();
        };
        let place = Arc::new(self.queue.enter(priority, since).await);
        self.with(Places::Held { _place: place })
    }

    /// The same guard for clusters: a member that has left must not wait behind a thousand changes of size (M2).
    #[must_use]
    pub(crate) fn of_members(&self) -> Self {
        self.with(Places::Own(self.of_members.clone()))
    }

    /// The same guard with places of its own: what waits there takes no place from anybody else.
    #[must_use]
    pub(crate) fn with_own_places(&self, places: usize) -> Self {
        self.with(Places::Own(Arc::new(Semaphore::new(places))))
    }

    /// Returns the same guard with another timeout for each call.
    #[must_use]
    pub(crate) fn with_timeout(self, limit: Duration) -> Self {
        Self { limit, ..self }
    }

    fn with(&self, places: Places) -> Self {
        Self { places, ..self.clone() }
    }

    /// Whether a write may be started now: for what goes past the API server, to the members of a cluster (M15).
    pub(crate) fn may_write(&self) -> bool {
        self.fence.remaining().is_some()
    }

    /// A call that changes nothing.
    pub(crate) async fn read<T>(
        &self,
        what: &'static str,
        call: impl Future<Output = Result<T, kube::Error>>,
    ) -> Result<T, CallError> {
        self.within(what, call, || Ok(())).await
    }

    /// A call that changes something: not sent unless the lease is held at that moment.
    pub(crate) async fn write<T>(
        &self,
        what: &'static str,
        call: impl Future<Output = Result<T, kube::Error>>,
    ) -> Result<T, CallError> {
        self.within(what, call, || self.is_held(what)).await
    }

    /// The same, and not sent after an instant either.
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
        let guard = timeout(LONGEST_WAIT, self.with_place(Priority::Read, Instant::now())).await;
        let guard = guard.map_err(|_| CallError::Overloaded { what })?;
        let limited = timeout(self.limit, async {
            let _own = match &guard.places {
                Places::Own(places) => places.acquire().await.ok(),
                Places::Queued | Places::Held { .. } => None,
            };
            allowed()?;
            let answer = call.await;
            // Who does not wait in the queue must not keep it paused.
            if answer.as_ref().is_err_and(is_unreachable) && !matches!(self.places, Places::Own(_)) {
                self.queue.pause(OUTAGE_PAUSE);
            }
            answer.map_err(|source| CallError::Api {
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

    /// Two seconds are what the replicas of a cluster may be lowered on.
    #[tokio::test(start_paused = true)]
    async fn m2_a_write_on_what_has_become_too_old_is_not_sent() {
        const LIMIT: Duration = Duration::from_secs(5);
        let clock = Clock::simulated(0);
        let fence = Fence::closed(clock.clone());
        fence.open_until(clock.boot().plus(Duration::from_hours(1)));
        let guard = ApiGuard::new(LIMIT, fence);
        let (soon, later) = [2, 4]
            .map(|seconds| clock.boot().plus(Duration::from_secs(seconds)))
            .into();
        let busy = Duration::from_secs(3);
        let all_places = (0..PLACES).map(|_| {
            guard.read("wait", async {
                tokio::time::sleep(busy).await;
                Ok(())
            })
        });
        let sent = |last| guard.write_until("write", last, std::future::ready(Ok(())));
        let (_, too_late, in_time) = tokio::join!(join_all(all_places), sent(soon), sent(later));
        assert!(matches!(too_late, Err(CallError::TooLate { .. })), "{too_late:?}");
        assert!(in_time.is_ok(), "{in_time:?}");
        // The process stood still just before.
        let asleep = sent(clock.boot().plus(Duration::from_secs(2)));
        tokio::time::advance(Duration::from_mins(5)).await;
        assert!(matches!(asleep.await, Err(CallError::TooLate { .. })));
    }

    #[tokio::test(start_paused = true)]
    async fn r28_the_deadline_begins_and_the_fence_is_asked_when_the_place_is_won() {
        let clock = Clock::simulated(0);
        let fence = Fence::closed(clock.clone());
        fence.open_until(clock.boot().plus(Duration::from_secs(10)));
        let guard = ApiGuard::new(Duration::from_secs(5), fence);
        let slow = async || tokio::time::sleep(Duration::from_secs(4)).map(Ok).await;
        // Sent after 0, 4 and 8 s; the last would be after 12 s.
        let writes = join_all((0..=3 * PLACES).map(|_| guard.write("write", slow()))).await;
        let refused: Vec<_> = writes.into_iter().filter_map(Result::err).collect();
        assert!(matches!(refused[..], [CallError::NotLeader { .. }]), "{refused:?}");
    }

    #[tokio::test(start_paused = true)]
    async fn r28_a_refused_connection_pauses_the_queue() {
        // Bound, and not listening.
        let socket = TcpSocket::new_v4().unwrap();
        socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
        let config = kube::Config::new(format!("http://{}", socket.local_addr().unwrap()).parse().unwrap());
        let clock = Clock::simulated(0);
        let guard = ApiGuard::new(Duration::from_mins(1), Fence::closed(clock.clone()));
        let client = client::connect(&config, &clock, &Metrics::new(&clock).0, guard.queue()).unwrap();
        guard.read("read", client.apiserver_version()).await.unwrap_err();
        let began = Instant::now();
        // An answer that is cut short may be that of one request alone.
        let cut = std::future::ready(Err::<(), _>(kube::Error::Service("unexpected end".into())));
        guard.read("read", cut).await.unwrap_err();
        assert_eq!(began.elapsed(), OUTAGE_PAUSE);
        guard
            .of_members()
            .read("read", client.apiserver_version())
            .await
            .unwrap_err();
        let next = guard.read("read", std::future::ready(Ok(())));
        assert!(next.now_or_never().is_some(), "neither has paused it");
    }

    #[tokio::test(start_paused = true)]
    async fn r28_members_do_not_wait_in_the_queue_and_nobody_waits_there_for_ever() {
        let guard = ApiGuard::new(Duration::from_secs(5), Fence::closed(Clock::simulated(0)));
        let _all = join_all((0..PLACES).map(|_| guard.with_place(Priority::Restore, Instant::now()))).await;
        let at_once = || std::future::ready(Ok(()));
        assert!(matches!(
            guard.of_members().read("read", at_once()).now_or_never(),
            Some(Ok(()))
        ));
        let unsent = guard.read("read", at_once()).await.unwrap_err();
        assert_eq!((unsent.category(), unsent.is_unknown()), ("overloaded", false));
    }

    #[tokio::test(start_paused = true)]
    async fn what_waits_in_a_line_of_its_own_takes_no_place_from_others() {
        const LIMIT: Duration = Duration::from_secs(5);
        let guard = ApiGuard::new(LIMIT, Fence::closed(Clock::simulated(0)));
        let apart = guard.with_own_places(1);
        let began = tokio::time::Instant::now();
        let hanging = (0..2 * PLACES).map(|_| apart.read("wait", never()));
        let (_, read) = tokio::join!(join_all(hanging), async {
            let read = guard.read("read", std::future::ready(Ok(()))).await;
            (read.is_ok(), began.elapsed())
        });
        assert_eq!(read, (true, Duration::ZERO));
    }
}
