//! Learns when a query's samples are scraped, so that its autoscalers can be evaluated just after that (R37).
//!
//! The *phase* of a query is the offset within its evaluation interval at which new samples appear. A background task
//! looks it up. [`timetable`] spreads the queries that have the same phase.

mod timetable;

use std::hash::{BuildHasher, RandomState};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use autoscaler_core::Failure;
use autoscaler_promql::single_flight::{Sharing, SingleFlight};
use autoscaler_promql::{PlannedQuery, Prometheus, SampleTimes};
use jiff::Timestamp;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use self::timetable::{Phase, Timetable};
use crate::clock::Clock;

/// The time that a scrape may take until its samples can be read.
const MARGIN: Duration = Duration::from_secs(1);
/// The shortest interval that is aligned. With a shorter one, the margin would cost about as much time as it saves.
pub(crate) const MIN_INTERVAL: Duration = Duration::from_secs(5);
/// The maximum number of concurrent lookups, so that they leave room for the evaluations' queries.
const CONCURRENT_LOOKUPS: usize = 4;
/// The maximum number of lookups that wait for their first response. Others begin at a later evaluation, so that they
/// use no memory while the source is busy.
const WAITING_LOOKUPS: usize = 256;
const TIMEOUT: Duration = Duration::from_secs(5);

/// The query that determines when an autoscaler is evaluated.
#[derive(Debug, Clone)]
pub(crate) struct TimedQuery {
    /// The name of the source. Its tenants have different clients.
    pub source: String,
    pub client: Arc<Prometheus>,
    pub query: PlannedQuery,
    pub interval: Duration,
}

/// What a lookup has found about the samples of a query.
#[derive(Debug, Default)]
pub(crate) struct Timing {
    /// A time at which the query should be evaluated, if it has a phase. The others are multiples of the interval later.
    pub after_scrape: Option<Timestamp>,
    /// Whether the samples of a rate are late or too few.
    pub may_read_low: bool,
}

/// The phases of all queries during one leadership term.
pub(crate) struct ScrapePhases {
    timetable: Mutex<Timetable>,
    hasher: RandomState,
    lookups: Arc<Semaphore>,
    waiting: Arc<Semaphore>,
    /// Whether a scrape's samples arrived within [`MARGIN`]. Queries of the same metrics and scrape share this check.
    arrivals: Arc<SingleFlight<Result<bool, Failure>>>,
    clock: Clock,
    end: CancellationToken,
}

impl ScrapePhases {
    /// Creates an instance without phases. Its lookups stop when `end` is cancelled.
    pub(crate) fn new(clock: Clock, end: CancellationToken) -> Arc<Self> {
        Arc::new(Self {
            timetable: Mutex::default(),
            hasher: RandomState::new(),
            lookups: Arc::new(Semaphore::new(CONCURRENT_LOOKUPS)),
            waiting: Arc::new(Semaphore::new(WAITING_LOOKUPS)),
            arrivals: SingleFlight::new(),
            clock,
            end,
        })
    }

    /// Returns what the last lookup found for the query. Starts a lookup if one is due and `may_look_up` is set.
    pub(crate) fn timing(self: &Arc<Self>, timed: TimedQuery, is_asleep: bool, may_look_up: bool) -> Timing {
        let key = self
            .hasher
            .hash_one((timed.client.tenant_id(), timed.query.text(), timed.interval));
        let mut timetable = self.timetable();
        let after_scrape = timetable.time(key, timed.interval, is_asleep);
        if may_look_up
            && let Ok(place) = self.waiting.clone().try_acquire_owned()
            && timetable.begin_lookup(key)
        {
            let phases = self.clone();
            tokio::spawn(async move {
                // After a failed request, the query keeps its phase.
                if let Some(Ok(phase)) = phases.end.run_until_cancelled(phases.look_up(key, timed, place)).await {
                    phases.timetable().set_phase(key, phase);
                }
            });
        }
        Timing {
            after_scrape,
            may_read_low: timetable.may_read_low(key),
        }
    }

    /// Predicts the time of the next sample, and returns its phase if that sample arrives in time.
    async fn look_up(
        &self,
        key: u64,
        timed: TimedQuery,
        place: OwnedSemaphorePermit,
    ) -> Result<Option<Phase>, Failure> {
        let lookups = self.lookups.clone();
        let permit = lookups.acquire().await;
        let sent = self.clock.now();
        // Boxed, because thousands of lookups may be waiting.
        let samples = Box::pin(sample_times(&timed)).await?;
        drop((permit, place));
        self.timetable().set_may_read_low(key, samples.may_read_low);
        let Some(next) = samples.next(timed.interval) else {
            return Ok(None);
        };
        // The source's clock may differ from the operator's. It read `samples.now` while the request was in flight.
        let received = self.clock.now().max(sent);
        let readable = samples.now.clamp(sent, received) + next.duration_since(samples.now) + MARGIN;
        let Ok(wait) = Duration::try_from(readable.duration_since(received)) else {
            // The sample is overdue already.
            return Ok(None);
        };
        let leaves = timed.query.plan().into_iter().flat_map(|plan| &plan.leaves);
        let metrics: Vec<&str> = leaves.map(|leaf| leaf.selector.name()).collect();
        let scrape = format!(
            "{} {} {metrics:?}",
            timed.client.tenant_id(),
            next.as_millisecond() / 100
        )
        .into();
        let phase = Phase::new(self.hasher.hash_one(&timed.source), next, readable, timed.interval);
        let sharing = Sharing {
            answered: None,
            under_way: Duration::MAX,
            not_before: None,
        };
        let check = move |_| async move {
            sleep(wait).await;
            let _permit = lookups.acquire().await;
            Ok(Box::pin(sample_times(&timed)).await?.includes(next))
        };
        let arrival = self.arrivals.ask(&scrape, sharing, |_| false, check);
        Ok(arrival.answer.await?.then_some(phase))
    }

    fn timetable(&self) -> MutexGuard<'_, Timetable> {
        self.timetable.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

async fn sample_times(timed: &TimedQuery) -> Result<SampleTimes, Failure> {
    let TimedQuery {
        client,
        query,
        interval,
        ..
    } = timed;
    client.sample_times(query, *interval, Instant::now() + TIMEOUT).await
}
