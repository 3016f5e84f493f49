//! Computes how many job slots a queue needs, from the readings of its queries (R36).
//!
//! The slots are the reading of an ordinary `averageValue` metric named [`NAME`], whose target value is the slots of one
//! replica. So every later step of a decision treats a queue like any other metric.

use crate::{
    Cause, Details, Evidence, Finding, MetricPolicy, MetricReading, PartialCause, Quantity, Reading, Replicas, Seconds,
    WhenMissing,
};

/// The name of the queue's metric.
pub const NAME: &str = "queue";

const ONE: Quantity = Quantity::from_units(1);

/// The slots of a queue that has work, but too little to measure. Any amount above 0 keeps the last replica.
const LEAST_SLOTS: Quantity = Quantity::from_millis(1);

/// One query of `spec.queue`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum QueuePart {
    /// The number of jobs that wait.
    Waiting,
    /// The number of jobs in progress.
    Running,
    /// The jobs that end per second.
    Completed,
    /// The jobs that arrive per second.
    Arrivals,
    /// The mean duration of a job.
    JobSecondsFrom,
}

impl QueuePart {
    /// All parts.
    pub const ALL: &[Self] = &[
        Self::Waiting,
        Self::Running,
        Self::Completed,
        Self::Arrivals,
        Self::JobSecondsFrom,
    ];

    /// Returns the field's path in the spec, which is also the name of its reading. No metric's name has a dot.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Waiting => "queue.waiting",
            Self::Running => "queue.running",
            Self::Completed => "queue.completed",
            Self::Arrivals => "queue.arrivals",
            Self::JobSecondsFrom => "queue.jobSecondsFrom",
        }
    }

    /// Returns the part with this [name](Self::name).
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|part| part.name() == name)
    }
}

/// The validated settings of `spec.queue`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct QueuePolicy {
    /// The time in which a backlog should be cleared.
    pub drain: Seconds,
    /// The duration of a job in seconds, while none can be measured.
    pub job_seconds: Option<Quantity>,
    /// The number of waiting jobs above which they count as work.
    pub activation: Quantity,
}

/// The jobs of a queue, and the slots that they need. A number is `None` if its query is unset or unusable.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct QueueLoad {
    /// The settings.
    pub policy: QueuePolicy,
    /// The number of jobs that wait.
    pub waiting: Option<Quantity>,
    /// The number of jobs in progress.
    pub running: Option<Quantity>,
    /// The jobs that arrive per second.
    pub arrivals: Option<Quantity>,
    /// The duration of a job in seconds, as measured or else as configured.
    pub job_seconds: Option<Quantity>,
    /// The slots that the jobs in progress take, or that the arrivals keep busy.
    pub busy: Option<Quantity>,
    /// The number of jobs that must run at once.
    pub slots: Quantity,
}

impl QueuePolicy {
    /// Creates the settings of a queue without a configured duration, in which any waiting job is work.
    pub const fn new(drain: Seconds) -> Self {
        Self {
            drain,
            job_seconds: None,
            activation: Quantity::ZERO,
        }
    }

    /// Combines the readings that are named after a [`QueuePart`] into the reading of `metric`.
    ///
    /// The findings about the parts in `details` become findings about `metric`. Further findings state the load, and
    /// name each unusable part.
    pub fn reading(
        self,
        metric: &MetricPolicy,
        readings: &[MetricReading],
        replicas: Replicas,
        details: &mut Details,
    ) -> Reading {
        let named = readings.iter();
        let parts = named.filter_map(|read| Some((QueuePart::from_name(&read.name)?, &read.reading)));
        let mut values = Vec::new();
        let mut unusable = Vec::new();
        for (part, reading) in parts.clone() {
            match value(part, reading, metric, replicas) {
                Some(value) => values.push((part, value, corrected(reading).unwrap_or(value))),
                None if part == QueuePart::Waiting && is_ignored(reading, metric) => {}
                None => unusable.push((part, reading)),
            }
        }
        let find = |part| values.iter().find(|(own, ..)| *own == part);
        let load = self.load(|part| Some(find(part)?.1), replicas);
        let corrected_slots = self.load(|part| Some(find(part)?.2), replicas).slots;
        adopt_findings(details, load);

        // Without the backlog, other queries that show no work do not prove that there is none. The metric is then as
        // unusable as `waiting`, so that the fallback applies.
        if load.waiting.is_none()
            && load.slots == Quantity::ZERO
            && let Some((_, waiting)) = parts.clone().find(|(part, _)| *part == QueuePart::Waiting)
        {
            return waiting.clone();
        }
        for (part, reading) in &unusable {
            let cause = Cause::UnusableQueuePart(*part, (*reading).clone());
            details.findings.push(Finding::new(NAME, cause));
        }
        let mut cause = (!unusable.is_empty()).then_some(PartialCause::FewerSeries { now: 0, before: 0 });
        let mut evidence = Evidence::Probed;
        for (_, reading) in parts {
            match reading {
                Reading::Partial { cause: own, .. } => cause = Some(own.clone()),
                Reading::Fresh {
                    evidence: own @ (Evidence::Unprobed | Evidence::Unprobeable),
                    ..
                } if evidence != Evidence::Unprobed => evidence = *own,
                _ => {}
            }
        }
        if corrected_slots != load.slots {
            evidence = Evidence::Lingering {
                living: corrected_slots,
            };
        }
        match cause {
            Some(cause) => Reading::Partial {
                value: load.slots.min(corrected_slots),
                cause,
            },
            None => Reading::Fresh {
                value: load.slots,
                evidence,
            },
        }
    }

    /// Returns the slots of the jobs in progress, plus those that clear the backlog in time. `value` returns the result
    /// of each usable query.
    pub fn load(self, value: impl Fn(QueuePart) -> Option<Quantity>, replicas: Replicas) -> QueueLoad {
        let amount = |part| value(part).unwrap_or_default();
        let waiting = amount(QueuePart::Waiting);
        let running = amount(QueuePart::Running);
        let completed = amount(QueuePart::Completed);
        let arrivals = amount(QueuePart::Arrivals);

        // Little's law gives the duration. With less than one running job, the scrapes have seen too few of them.
        let job_seconds = if running >= ONE && completed > Quantity::ZERO {
            Some(scaled(running, ONE, completed))
        } else if amount(QueuePart::JobSecondsFrom) > Quantity::ZERO {
            value(QueuePart::JobSecondsFrom)
        } else {
            self.job_seconds
        };
        let drain = Quantity::from_units(self.drain.get().into());
        let busy = match (value(QueuePart::Arrivals), job_seconds) {
            (Some(arrivals), Some(seconds)) => Some(scaled(arrivals, seconds, ONE)),
            _ => value(QueuePart::Running),
        };
        // A job that is longer than the drain time, or may be, needs a slot of its own.
        let backlog = scaled(waiting, job_seconds.unwrap_or(drain).min(drain), drain);

        // Arrivals must not wake a target that the user wants asleep until enough jobs wait.
        let awaits_backlog =
            replicas == Replicas::ZERO && self.activation > Quantity::ZERO && value(QueuePart::Waiting).is_some();
        let is_active = running.max(completed).max(arrivals) > Quantity::ZERO;
        let slots = if waiting > self.activation || is_active && !awaits_backlog {
            Quantity::from_nanos(busy.unwrap_or_default().nanos() + backlog.nanos()).max(LEAST_SLOTS)
        } else {
            Quantity::ZERO
        };
        QueueLoad {
            policy: self,
            waiting: value(QueuePart::Waiting),
            running: value(QueuePart::Running),
            arrivals: value(QueuePart::Arrivals),
            job_seconds,
            busy,
            slots,
        }
    }
}

/// Returns the number that a part's reading stands for, or `None` if it is unusable.
fn value(part: QueuePart, reading: &Reading, metric: &MetricPolicy, replicas: Replicas) -> Option<Quantity> {
    let value = match (part, reading) {
        (QueuePart::Waiting, _) => metric.load(reading)?,
        // Workers often export this series themselves.
        (QueuePart::Running, Reading::Missing { .. }) if replicas == Replicas::ZERO => Quantity::ZERO,
        // Many clients create a counter on first use, and a mean duration is 0/0 without jobs.
        (QueuePart::Completed, Reading::Missing { .. })
        | (QueuePart::JobSecondsFrom, Reading::Missing { .. } | Reading::NotANumber { .. }) => Quantity::ZERO,
        _ => reading.value()?,
    };
    Some(value.or_zero_if_negative())
}

/// Returns the value that a probe has found in place of the query's result (R2, R2a).
fn corrected(reading: &Reading) -> Option<Quantity> {
    match reading {
        Reading::Fresh {
            evidence: Evidence::Lingering { living },
            ..
        } => Some(living.or_zero_if_negative()),
        _ => None,
    }
}

fn is_ignored(reading: &Reading, metric: &MetricPolicy) -> bool {
    matches!(reading, Reading::Missing { .. }) && metric.when_missing == WhenMissing::Ignore
}

/// Attributes the findings about the parts to the queue's metric, and replaces those of an earlier call with `load`.
fn adopt_findings(details: &mut Details, load: QueueLoad) {
    let findings = &mut details.findings;
    findings.retain(|finding| !matches!(finding.cause, Cause::Queue(_) | Cause::UnusableQueuePart(..)));
    for name in findings.iter_mut().filter_map(|finding| finding.metric.as_mut()) {
        if QueuePart::from_name(name).is_some() {
            NAME.clone_into(name);
        }
    }
    findings.push(Finding {
        metric: None,
        ..Finding::new(NAME, Cause::Queue(Box::new(load)))
    });
    for name in &mut details.infinite {
        if QueuePart::from_name(name).is_some_and(|part| part != QueuePart::JobSecondsFrom) {
            NAME.clone_into(name);
        }
    }
}

/// Returns `amount * numerator / denominator`. It rounds down, so that rounding never adds a replica.
fn scaled(amount: Quantity, numerator: Quantity, denominator: Quantity) -> Quantity {
    Quantity::from_nanos(amount.nanos().saturating_mul(numerator.nanos()) / denominator.nanos().max(1))
}
