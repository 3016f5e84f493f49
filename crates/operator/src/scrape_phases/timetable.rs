//! Assigns an evaluation time to each query that has a phase (R37). Queries with the same source and phase follow each
//! other at a fixed pace, those of sleeping targets first. Does no I/O.

use std::collections::HashMap;
use std::time::Duration;

use jiff::Timestamp;
use tokio::time::Instant;

/// The mean time between two queries with the same phase. It is shorter if they would not fit into one interval.
const SPACING: Duration = Duration::from_millis(4);
/// The number of intervals between two lookups. A lookup sends up to two requests, so lookups add at most 4 %.
const LOOKUP_INTERVALS: u32 = 50;
/// The number of intervals after which an unused query is dropped.
const UNUSED_INTERVALS: u32 = 4;
/// The number of queries that an assignment keeps. Each edit of a query leaves an unused one, for up to four hours.
const MAX_QUERIES: usize = 50_000;
/// The minimum time between two assignments, because each sorts all queries.
const REASSIGN_AFTER: Duration = Duration::from_secs(2);

/// The time at which a query's samples can be read.
#[derive(Debug, Clone, Copy)]
pub(super) struct Phase {
    /// The source, the interval, and the second within the interval. Queries that have these in common are paced.
    group: (u64, Duration, u64),
    /// One time at which a sample can be read.
    readable: Timestamp,
}

impl Phase {
    /// Creates the phase of a sample with the timestamp `scraped`, which the operator can read at its time `readable`.
    pub(super) fn new(source: u64, scraped: Timestamp, readable: Timestamp, interval: Duration) -> Self {
        let second = scraped.as_second().unsigned_abs() % interval.as_secs().max(1);
        Self {
            group: (source, interval, second),
            readable,
        }
    }
}

/// The queries in use, by a hash of their source, text and interval.
#[derive(Debug, Default)]
pub(super) struct Timetable {
    queries: HashMap<u64, Query>,
    assigned: Option<Instant>,
}

#[derive(Debug)]
struct Query {
    interval: Duration,
    used: Instant,
    /// The last time at which an autoscaler with a sleeping target used the query.
    used_asleep: Option<Instant>,
    next_lookup: Instant,
    phase: Option<Phase>,
    /// Whether the last lookup found a rate whose samples are late or too few.
    may_read_low: bool,
    /// The assigned time between a readable sample and the evaluation.
    delay: Option<Duration>,
}

impl Timetable {
    /// Records that a query is in use. Returns its evaluation time, if it has a phase.
    pub(super) fn time(&mut self, key: u64, interval: Duration, is_asleep: bool) -> Option<Timestamp> {
        let now = Instant::now();
        let query = self.queries.entry(key).or_insert(Query {
            interval,
            used: now,
            used_asleep: None,
            // A new leader's first evaluations must not compete with lookups.
            next_lookup: now + interval / 4,
            phase: None,
            may_read_low: false,
            delay: None,
        });
        query.used = now;
        query.used_asleep = is_asleep.then_some(now).or(query.used_asleep);
        if self.assigned.is_none_or(|at| now >= at + REASSIGN_AFTER) {
            self.assign(now);
        }
        let query = self.queries.get(&key)?;
        Some(query.phase?.readable + query.delay?)
    }

    /// Returns whether a lookup of the query's phase is due, and schedules the next one if so.
    pub(super) fn begin_lookup(&mut self, key: u64) -> bool {
        let now = Instant::now();
        let due = self.queries.get_mut(&key).filter(|query| query.next_lookup <= now);
        due.map(|query| query.next_lookup = now + query.interval * LOOKUP_INTERVALS)
            .is_some()
    }

    /// Records the result of a lookup. A first phase takes effect at the next assignment.
    pub(super) fn set_phase(&mut self, key: u64, phase: Option<Phase>) {
        if let Some(query) = self.queries.get_mut(&key) {
            query.phase = phase;
        }
    }

    pub(super) fn set_may_read_low(&mut self, key: u64, may_read_low: bool) {
        if let Some(query) = self.queries.get_mut(&key) {
            query.may_read_low = may_read_low;
        }
    }

    pub(super) fn may_read_low(&self, key: u64) -> bool {
        self.queries.get(&key).is_some_and(|query| query.may_read_low)
    }

    /// Drops unused queries, and assigns the times.
    fn assign(&mut self, now: Instant) {
        self.assigned = Some(now);
        let is_recent = |at: Instant, query: &Query| now < at + query.interval * UNUSED_INTERVALS;
        self.queries.retain(|_, query| is_recent(query.used, query));
        if self.queries.len() > MAX_QUERIES {
            let mut by_use: Vec<_> = self.queries.iter().map(|(key, query)| (query.used, *key)).collect();
            by_use.sort_unstable();
            for (_, key) in &by_use[..by_use.len() - MAX_QUERIES] {
                self.queries.remove(key);
            }
        }
        let ranked = self.queries.iter_mut().filter_map(|(key, query)| {
            let is_awake = !query.used_asleep.is_some_and(|at| is_recent(at, query));
            Some(((query.phase?.group, is_awake, *key), query))
        });
        let mut ranked: Vec<_> = ranked.collect();
        ranked.sort_unstable_by_key(|(rank, _)| *rank);
        for group in ranked.chunk_by_mut(|(one, _), (other, _)| one.0 == other.0) {
            let count = u32::try_from(group.len()).unwrap_or(u32::MAX);
            for (position, (_, query)) in (0..).zip(group) {
                query.delay = Some(SPACING.min(query.interval / count) * position);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;

    const INTERVAL: Duration = Duration::from_secs(15);

    /// Returns the evaluation time of each query, given its source, the second of its scrape, and whether it is asleep.
    async fn times(queries: &[(u64, i64, bool)]) -> Vec<i64> {
        let mut timetable = Timetable::default();
        for (key, (source, second, is_asleep)) in (0..).zip(queries) {
            assert_eq!(timetable.time(key, INTERVAL, *is_asleep), None);
            let scraped = Timestamp::from_second(*second).unwrap();
            timetable.set_phase(key, Some(Phase::new(*source, scraped, scraped, INTERVAL)));
        }
        advance(INTERVAL).await;
        (0..queries.len() as u64)
            .map(|key| timetable.time(key, INTERVAL, false).unwrap().as_millisecond())
            .collect()
    }

    #[tokio::test(start_paused = true)]
    async fn r37_queries_of_one_scrape_are_paced_with_sleeping_targets_first() {
        let queries = [(1, 3, false), (1, 3, false), (1, 3, true), (1, 9, false), (2, 3, false)];
        assert_eq!(times(&queries).await, [3_004, 3_008, 3_000, 9_000, 3_000]);
    }

    #[tokio::test(start_paused = true)]
    async fn r37_ten_thousand_queries_of_one_scrape_are_spread_evenly_over_the_interval() {
        let times = times(&vec![(1, 0, false); 10_000]).await;
        for second in 0..15 {
            let count = times.iter().filter(|time| **time / 1_000 == second).count();
            assert!((666..=667).contains(&count), "{count} in second {second}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn r37_edited_queries_are_dropped_before_one_that_is_in_use() {
        let mut timetable = Timetable::default();
        for key in 0..2 * MAX_QUERIES as u64 {
            timetable.time(key, Duration::from_hours(1), false);
        }
        timetable.set_may_read_low(0, true);
        advance(INTERVAL).await;
        timetable.time(0, Duration::from_hours(1), false);
        assert_eq!(timetable.queries.len(), MAX_QUERIES);
        assert!(timetable.may_read_low(0));
    }

    #[tokio::test(start_paused = true)]
    async fn r37_phase_is_looked_up_once_in_fifty_intervals_until_the_query_is_unused() {
        let (mut timetable, mut lookups) = (Timetable::default(), Vec::new());
        for evaluation in 0..120 {
            timetable.time(1, INTERVAL, false);
            lookups.extend(timetable.begin_lookup(1).then_some(evaluation));
            advance(INTERVAL).await;
        }
        assert_eq!(lookups, [1, 51, 101]);
        advance(INTERVAL * UNUSED_INTERVALS).await;
        timetable.time(2, INTERVAL, false);
        assert_eq!(timetable.queries.len(), 1);
    }
}
