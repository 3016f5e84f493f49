//! Measures the rate of messages to the offline sessions of the next member to leave, and estimates how many of them
//! the commit would lose (M25). The samples are not stored, so a new leader measures again.
//!
//! They come from the member, and not from Prometheus. A scrape is too old for the commit, and a range would include the
//! queues that the previous leave has handed over.
//!
//! VerneMQ counts the messages to connected and to offline sessions together. What tells them apart is that only the
//! latter wait, so an arrival is a lasting rise of the backlog.

use std::collections::VecDeque;
use std::time::Duration;

use autoscaler_member_client::BacklogReading;

use super::loss::Loss;
use crate::clock::BootTime;

/// The time between two samples.
pub(crate) const SAMPLE_INTERVAL: Duration = Duration::from_secs(1);
/// The longest time over which the rate is measured.
pub(crate) const LONGEST_WINDOW: Duration = Duration::from_hours(1);
/// The longest time between two samples that counts as measured.
const LONGEST_GAP: Duration = Duration::from_secs(10);
/// The number of consecutive samples in which a rise of the backlog must show. Messages on their way to connected clients
/// hardly ever show in so many.
const LASTING: usize = 4;

/// The latest samples of one pod's backlog.
#[derive(Debug, Default)]
pub(crate) struct BacklogWatch {
    /// The UID of the pod.
    pod: String,
    samples: VecDeque<Sample>,
    /// The time of the first of the latest checks, if none of them could read the backlog.
    unreadable_since: Option<BootTime>,
    /// The estimate that the status shows.
    shown: Option<Loss>,
}

#[derive(Debug, Clone, Copy)]
struct Sample {
    at: BootTime,
    reading: BacklogReading,
    /// The part of the backlog that waits for offline sessions.
    offline: i64,
    /// The number of samples, from this one on, in which a fall of `offline` can hide arrivals.
    hiding: usize,
}

/// What the samples show.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Estimate {
    /// There are too few samples, or the latest is missing.
    Measuring,
    /// No check has been able to read the backlog for a while.
    Unreadable,
    Known(Loss),
}

impl BacklogWatch {
    /// Records the result of a check. `is_idle` says that no client is connected.
    pub(crate) fn record(&mut self, pod: &str, reading: Option<BacklogReading>, is_idle: bool, now: BootTime) {
        // The counters of a restarted container begin at zero.
        let is_reset = |(reading, last): (BacklogReading, &Sample)| reading.added < last.reading.added;
        if self.pod != pod || reading.zip(self.samples.back()).is_some_and(is_reset) {
            self.samples.clear();
            pod.clone_into(&mut self.pod);
        }
        let Some(reading) = reading else {
            self.unreadable_since.get_or_insert(now);
            return;
        };
        self.unreadable_since = None;
        // Checks can follow each other at once, and then the later sample replaces the earlier.
        let mut latest = self.samples.iter().rev();
        if let (Some(last), Some(before)) = (latest.next(), latest.next())
            && last.at.since(before.at) < SAMPLE_INTERVAL
        {
            self.samples.pop_back();
        }
        self.samples.push_back(self.next_sample(reading, is_idle, now));
        while self
            .samples
            .get(1)
            .is_some_and(|sample| now.since(sample.at) >= LONGEST_WINDOW)
        {
            self.samples.pop_front();
        }
    }

    /// Returns the latest sample, unless a gap has followed it.
    fn latest(&self, now: BootTime) -> Option<&Sample> {
        self.samples.back().filter(|last| now.since(last.at) <= LONGEST_GAP)
    }

    fn next_sample(&self, reading: BacklogReading, is_idle: bool, at: BootTime) -> Sample {
        let waiting = reading.waiting;
        let (offline, hiding) = match self.latest(at) {
            None => (waiting, 0),
            Some(last) if waiting < last.offline => (waiting, LASTING),
            Some(_) if is_idle => (waiting, 0),
            Some(last) => {
                let recent = self.samples.iter().rev().take(LASTING - 1);
                let lasting = recent.fold(waiting, |least, sample| least.min(sample.reading.waiting));
                // With little traffic, the counters show sooner that a message has waited.
                let older = waiting.saturating_sub(reading.added.saturating_sub(last.reading.added));
                (last.offline.max(lasting).max(older), last.hiding.saturating_sub(1))
            }
        };
        Sample {
            at,
            reading,
            offline,
            hiding,
        }
    }

    /// Estimates the loss from the rate in the last `window`, for a commit that takes `per_session` for each offline
    /// session.
    pub(crate) fn estimate(&self, window: Duration, per_session: Duration, now: BootTime) -> Estimate {
        if self
            .unreadable_since
            .is_some_and(|since| now.since(since) > LONGEST_GAP)
        {
            return Estimate::Unreadable;
        }
        let Some(last) = self.latest(now) else {
            return Estimate::Measuring;
        };
        let sessions = last.reading.sessions;
        let rate = if sessions == Some(0) {
            Some(0.0)
        } else {
            self.rate(window)
        };
        match rate.map(|rate| Loss::new(rate, sessions, per_session)) {
            // An old sample may keep the gate closed, but does not open it.
            Some(loss) if self.unreadable_since.is_none() || !loss.is_within_limit() => Estimate::Known(loss),
            Some(_) | None => Estimate::Measuring,
        }
    }

    /// Returns the messages a second to offline sessions, if the samples span `window`, and gaps take at most a quarter of it.
    ///
    /// A client that wakes and empties its queue hides the arrivals of those seconds, so the rate comes from the other
    /// seconds. If too few remain, every message counts.
    fn rate(&self, window: Duration) -> Option<f64> {
        let last = self.samples.back()?;
        let first = self
            .samples
            .iter()
            .rposition(|sample| last.at.since(sample.at) >= window)?;
        let (mut all, mut visible) = (Count::default(), Count::default());
        for (before, sample) in self.samples.range(first..).zip(self.samples.range(first + 1..)) {
            let time = sample.at.since(before.at);
            if time <= LONGEST_GAP {
                all.add(sample.reading.added.saturating_sub(before.reading.added), time);
                if sample.hiding == 0 {
                    visible.add(sample.offline.saturating_sub(before.offline), time);
                }
            }
        }
        if all.time < window * 3 / 4 {
            None
        } else if visible.time < window / 4 {
            Some(all.per_second())
        } else {
            Some(visible.per_second().min(all.per_second()))
        }
    }

    /// Returns the estimate for the status. It follows `loss` only in large steps, because each change is a write.
    pub(crate) fn shown(&mut self, loss: Loss) -> Loss {
        let is_close = |shown: &Loss| (0.7..1.4).contains(&(loss.messages() / shown.messages()));
        *self.shown.insert(self.shown.filter(is_close).unwrap_or(loss))
    }
}

/// A number of messages, and the time in which they arrived.
#[derive(Debug, Default)]
struct Count {
    messages: f64,
    time: Duration,
}

impl Count {
    fn add(&mut self, messages: i64, time: Duration) {
        self.messages += f64::from(u32::try_from(messages).unwrap_or(u32::MAX));
        self.time += time;
    }

    fn per_second(&self) -> f64 {
        self.messages / self.time.as_secs_f64()
    }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    const WINDOW: Duration = Duration::from_mins(3);

    /// Returns the rate that is measured over three minutes. `second` gives the messages of each second: those to offline
    /// sessions, those that waking clients fetch, those to connected clients, and those on their way to the latter.
    fn measure(second: impl Fn(i64) -> [i64; 4]) -> f64 {
        let (mut watch, mut added, mut offline) = (BacklogWatch::default(), 0, 10_000);
        for time in 0..=200 {
            let [arrived, fetched, delivered, in_flight] = second(time);
            (added, offline) = (added + arrived + delivered, offline + arrived - fetched);
            watch.record("pod", Some(reading(added, offline + in_flight)), false, at(time));
        }
        watch.rate(WINDOW).unwrap()
    }

    fn reading(added: i64, waiting: i64) -> BacklogReading {
        BacklogReading {
            added,
            waiting,
            sessions: Some(200),
        }
    }

    fn at(second: i64) -> BootTime {
        BootTime::default().plus(Duration::from_secs(second.unsigned_abs()))
    }

    fn every(period: i64, time: i64) -> i64 {
        (time % period == 0).into()
    }

    #[rstest]
    #[case::silence(|_| [0; 4], 0.0)]
    #[case::offline_sessions(|time| [every(5, time), 0, 0, 0], 0.2)]
    #[case::connected_clients(|time| [0, 0, 500, [0, 118, 65, 86, 0, 1][usize::try_from(time % 6).unwrap()]], 0.0)]
    #[case::both(|time| [every(5, time), 0, 500, 90 * every(3, time)], 0.2)]
    #[case::old_queues_are_fetched(|time| [0, 100 * every(20, time), 50, 0], 0.0)]
    #[case::no_net_growth(|time| [1, 15 * every(15, time), 50, 0], 1.0)]
    #[case::short_sleeps(|time| [1, 3 * every(3, time), 0, 0], 1.0)]
    #[case::backlog_falls_all_the_time(|time| [every(5, time), 20, 0, 0], 0.2)]
    fn m25_rate_counts_the_arrivals_to_offline_sessions(#[case] second: fn(i64) -> [i64; 4], #[case] expected: f64) {
        let rate = measure(second);
        assert!((rate - expected).abs() <= expected / 10.0, "{rate}");
    }

    #[rstest]
    #[case::next_sample("pod", 101, 201, true)]
    #[case::short_gap("pod", 101, 230, true)]
    #[case::long_gap("pod", 101, 260, false)]
    #[case::another_pod("other", 101, 201, false)]
    #[case::restarted_container("pod", 0, 201, false)]
    fn m25_rate_needs_samples_of_one_process_for_most_of_the_window(
        #[case] pod: &str,
        #[case] added: i64,
        #[case] time: i64,
        #[case] is_known: bool,
    ) {
        let mut watch = BacklogWatch::default();
        for time in 0..=200 {
            watch.record("pod", Some(reading(100, 0)), false, at(time));
        }
        watch.record(pod, Some(reading(added, 0)), false, at(time));
        assert_eq!(watch.rate(WINDOW).is_some(), is_known);
    }
}
