//! The jobs that a test sends, and the figures of how they were served. All times here are unscaled seconds.

use std::collections::BTreeMap;
use std::fmt;

use super::SPEED;

/// The `drainSeconds` of the guide's objects.
const DRAIN: f64 = 60.0;

#[derive(Debug, Clone, Copy)]
pub(super) struct Job {
    /// The time of its arrival, since the start of the stream.
    pub(super) due: f64,
    pub(super) seconds: f64,
}

impl Job {
    pub(super) fn new(due: f64, seconds: f64) -> Self {
        Self { due, seconds }
    }
}

/// Returns seeded random arrivals for phases of (minutes, busy slots). A job takes 0.5 to 1.5 times `mean` seconds.
pub(super) fn poisson(phases: &[(f64, f64)], mean: f64) -> Vec<Job> {
    let mut state = 1_u64;
    let mut random = || {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (f64::from((state >> 32) as u32) + 0.5) / (f64::from(u32::MAX) + 1.0)
    };
    let (mut jobs, mut due, mut end) = (Vec::new(), 0.0, 0.0);
    for (minutes, busy) in phases {
        end += 60.0 * minutes;
        while due < end {
            jobs.push(Job::new(due, mean * (0.5 + random())));
            due -= random().ln() * mean / busy;
        }
    }
    jobs
}

/// What the workers have recorded.
#[derive(Debug, Default)]
pub(super) struct JobLog {
    starts: usize,
    ends: usize,
    /// The time from each job's arrival to its last start.
    waits: BTreeMap<String, f64>,
    /// The duration of each job that has ended.
    durations: BTreeMap<String, f64>,
}

impl JobLog {
    pub(super) fn parse(text: &str) -> Self {
        let mut log = Self::default();
        for line in text.lines() {
            let [event, number, seconds] = line.split(' ').collect::<Vec<_>>()[..] else {
                continue;
            };
            let (count, times) = match event {
                "start" => (&mut log.starts, &mut log.waits),
                _ => (&mut log.ends, &mut log.durations),
            };
            *count += 1;
            times.insert(number.to_owned(), SPEED * seconds.parse::<f64>().unwrap());
        }
        log
    }

    pub(super) fn finished(&self) -> usize {
        self.durations.len()
    }

    pub(super) fn has_started(&self) -> bool {
        self.starts > 0
    }
}

/// The replica count at the start and after each change, with its time.
#[derive(Debug, Default)]
pub(super) struct Trace {
    counts: Vec<(f64, u32)>,
    pub(super) end: f64,
}

impl Trace {
    pub(super) fn record(&mut self, time: f64, replicas: u32) {
        if self.counts.last().is_none_or(|(_, last)| *last != replicas) {
            self.counts.push((time, replicas));
        }
        self.end = time;
    }

    pub(super) fn changes(&self) -> usize {
        self.counts.len() - 1
    }

    pub(super) fn highest(&self) -> u32 {
        self.counts.iter().map(|(_, replicas)| *replicas).max().unwrap()
    }

    fn pod_hours(&self) -> f64 {
        let ends = self.counts.iter().skip(1).map(|(time, _)| *time).chain([self.end]);
        let periods = self.counts.iter().zip(ends);
        periods
            .map(|((start, replicas), end)| (end - start) * f64::from(*replicas) / 3600.0)
            .sum()
    }
}

impl fmt::Display for Trace {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let counts = self.counts.iter();
        let counts: Vec<_> = counts
            .map(|(time, count)| format!("{count} at {:.1}", time / 60.0))
            .collect();
        write!(formatter, "replicas by minute: {}", counts.join(", "))
    }
}

/// One row of the guide's table.
#[derive(Debug)]
pub(super) struct Figures {
    pod_hours: f64,
    /// The pod-hours of the fewest whole replicas that serve each phase. Without phases, those of the finished jobs.
    ideal: f64,
    /// The waits, sorted.
    waits: Vec<f64>,
    changes: usize,
    /// The changes in the second phase.
    steady_changes: Option<usize>,
    pub(super) finished: usize,
    pub(super) interrupted: usize,
}

impl Figures {
    pub(super) fn new(log: &JobLog, trace: &Trace, phases: &[(f64, f64)]) -> Self {
        let mut waits: Vec<f64> = log.waits.values().copied().collect();
        waits.sort_by(f64::total_cmp);
        let (ideal, steady_changes) = if let [(first, _), (second, _), ..] = phases {
            let steady = 60.0 * first..60.0 * (first + second);
            let changes = trace.counts.iter().filter(|(time, _)| steady.contains(time));
            let hours = phases.iter().map(|(minutes, busy)| busy.ceil() * minutes / 60.0);
            (hours.sum(), Some(changes.count()))
        } else {
            (log.durations.values().sum::<f64>() / 3600.0, None)
        };
        Self {
            pod_hours: trace.pod_hours(),
            ideal,
            waits,
            changes: trace.changes(),
            steady_changes,
            finished: log.finished(),
            interrupted: log.starts - log.ends,
        }
    }
}

impl fmt::Display for Figures {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let p95 = self.waits[self.waits.len() * 95 / 100];
        let in_time = 100 * self.waits.partition_point(|wait| *wait <= DRAIN) / self.waits.len();
        let steady = self
            .steady_changes
            .map(|changes| format!(" ({changes} under constant load)"));
        write!(
            formatter,
            "{:.2} pod-hours ({:.2} of the ideal) | p95 wait {p95:.0} s, {in_time} % within {DRAIN} s | {} changes{} | \
             {} finished, {} interrupted |",
            self.pod_hours,
            self.pod_hours / self.ideal,
            self.changes,
            steady.unwrap_or_default(),
            self.finished,
            self.interrupted,
        )
    }
}
