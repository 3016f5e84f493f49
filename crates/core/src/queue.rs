//! Computes how many job slots a queue needs, from the readings of its queries (R39).
//!
//! The slots are the reading of an ordinary `averageValue` metric named [`NAME`], whose target value is the slots of
//! one replica. So every later step of a decision treats a queue like any other metric.

mod load;

pub use self::load::{NAME, QueueLoad, QueuePart, QueuePolicy, may_wake};
use crate::finding::Effect;
use crate::{Cause, Evidence, Measured, MetricPolicy, Quantity, Reading, Replicas, Seconds, Target, WhenMissing};

const ONE: Quantity = Quantity::from_units(1);

/// The slots of a queue that has work, but too little to measure. Any amount above 0 keeps the last replica.
const LEAST_SLOTS: Quantity = Quantity::from_millis(1);

impl QueuePolicy {
    /// Creates the settings of a queue without a configured duration, in which any waiting job is work.
    pub const fn new(drain: Seconds) -> Self {
        Self {
            drain,
            job_seconds: None,
            activation: Quantity::ZERO,
            has_own_tolerance: false,
        }
    }

    /// Combines the results of the queue's queries among `results` into that of `metric`, which gets all their causes.
    /// Returns `None` if there are none.
    pub fn combine<'a>(
        self,
        metric: &MetricPolicy,
        results: &'a [Measured],
        replicas: Replicas,
    ) -> Option<(Measured, QueueLoad)> {
        let own = || results.iter().filter(|result| result.part.is_some());
        let mut causes: Vec<Cause> = own().flat_map(|result| &result.causes).cloned().collect();
        let part = |result| self.part(result, metric, replicas, &causes);
        let parts: Vec<Part<'_>> = own().filter_map(part).collect();
        let find = |name| parts.iter().find(|part| part.name == name);
        let waiting = find(QueuePart::Waiting)?;
        let load_of = |value: fn(&Part<'a>) -> Option<Quantity>| QueueLoad {
            present_slots: slots_of(metric, replicas),
            ..self.load(|name| value(find(name)?), replicas)
        };
        let mut load = load_of(|part| part.value);
        load.uncorrected_slots = load_of(Part::uncorrected).value();

        // Without the backlog, other queries that show no work do not prove that there is none.
        let may_hide_work = load.slots == Quantity::ZERO && waiting.value.is_none();
        let reading = if may_hide_work && (waiting.is_unusable || replicas == Replicas::ZERO) {
            // The metric is as unusable as `waiting`, so that the fallback applies.
            waiting.result.reading.clone()
        } else {
            let unusable = parts.iter().filter(|part| part.is_unusable);
            causes.extend(unusable.map(|part| Cause::UnusableQueuePart(part.name, part.result.reading.clone())));
            // With `whenMissing: Ignore`, the last replica stays.
            let least = if may_hide_work { LEAST_SLOTS } else { Quantity::ZERO };
            let corrected = load_of(Part::corrected).value();
            worst_of(&parts, load.value().max(least), corrected.max(least))
        };
        let is_work = |part: &Part<'_>| part.result.is_infinite && part.name != QueuePart::JobSecondsFrom;
        let combined = Measured {
            causes,
            is_infinite: parts.iter().any(is_work),
            ..reading.into()
        };
        Some((combined, load))
    }

    /// Interprets the result of one query. `causes` are those of all the queue's queries.
    fn part<'a>(
        self,
        result: &'a Measured,
        metric: &MetricPolicy,
        replicas: Replicas,
        causes: &[Cause],
    ) -> Option<Part<'a>> {
        let (name, reading) = (result.part?, &result.reading);
        // A range with too few samples gives no result however many jobs there are (R41).
        let has_samples = !causes.iter().any(Cause::may_lack_samples);
        let is_missing = has_samples && matches!(reading, Reading::Missing { .. });
        let is_nan = has_samples && matches!(reading, Reading::NotANumber { .. });
        let mut value = match name {
            QueuePart::Waiting => metric.load(reading),
            // Workers often export this series themselves.
            QueuePart::Running if is_missing && replicas == Replicas::ZERO => Some(Quantity::ZERO),
            // Many clients create a counter on first use.
            QueuePart::Completed if is_missing => Some(Quantity::ZERO),
            // A mean duration is 0/0 without jobs.
            QueuePart::JobSecondsFrom if is_missing || is_nan => Some(Quantity::ZERO),
            QueuePart::Running | QueuePart::Completed | QueuePart::Arrivals | QueuePart::JobSecondsFrom => {
                reading.value()
            }
        };
        let is_ignored = name == QueuePart::Waiting && is_missing && metric.when_missing == WhenMissing::Ignore;
        let is_unusable = value.is_none() && !is_ignored;

        // `completed` is a divisor, so the loss of its data would make the jobs look longer, and add replicas.
        let is_incomplete =
            matches!(reading, Reading::Partial { .. }) || causes.iter().any(|it| it.missing_pods().is_some());
        if name == QueuePart::Completed && is_incomplete && self.job_seconds.is_some() {
            value = None;
        }
        Some(Part {
            name,
            result,
            value: value.map(Quantity::or_zero_if_negative),
            is_unusable,
        })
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
        let measured = if running >= ONE && completed > Quantity::ZERO {
            Some(scaled(running, ONE, completed))
        } else if amount(QueuePart::JobSecondsFrom) > Quantity::ZERO {
            value(QueuePart::JobSecondsFrom)
        } else {
            None
        };
        let job_seconds = measured.or(self.job_seconds);
        let drain = Quantity::from_units(self.drain.get().into());
        let mut busy = value(QueuePart::Running);
        let mut queued = waiting;
        if let (Some(arrivals), Some(seconds)) = (value(QueuePart::Arrivals), job_seconds) {
            let in_progress = scaled(arrivals, seconds, ONE);
            busy = Some(in_progress);
            // In this form, `waiting` includes the jobs in progress.
            queued = Quantity::from_nanos(waiting.nanos() - in_progress.nanos()).or_zero_if_negative();
        }
        // A job that is longer than the drain time, or may be, needs a slot of its own.
        let backlog = scaled(queued, job_seconds.unwrap_or(drain).min(drain), drain);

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
            completed: value(QueuePart::Completed),
            arrivals: value(QueuePart::Arrivals),
            job_seconds,
            busy,
            slots,
            is_duration_assumed: measured.is_none(),
            present_slots: Quantity::ZERO,
            uncorrected_slots: slots,
        }
    }
}

/// Returns the number of jobs that `replicas` run at once.
pub(crate) fn slots_of(metric: &MetricPolicy, replicas: Replicas) -> Quantity {
    let of_one = metric.target.map_or(ONE, Target::amount);
    scaled(of_one, Quantity::from_units(replicas.get().into()), ONE)
}

/// The result of one query of the queue.
struct Part<'a> {
    name: QueuePart,
    result: &'a Measured,
    /// The number that the formula uses.
    value: Option<Quantity>,
    /// Whether the lack of a number blocks a scale-down.
    is_unusable: bool,
}

impl Part<'_> {
    /// Returns the value, or the one that a probe has found in its place (R2, R2a).
    fn corrected(&self) -> Option<Quantity> {
        match self.result.reading {
            Reading::Fresh {
                evidence: Evidence::Lingering { living },
                ..
            } => self.value.and(Some(living.or_zero_if_negative())),
            _ => self.value,
        }
    }

    /// Returns the value that the query had before any probe corrected it.
    fn uncorrected(&self) -> Option<Quantity> {
        let first = self.result.causes.iter().find_map(|cause| match cause.effect() {
            Effect::Corrects { before, .. } => Some(before.or_zero_if_negative()),
            _ => None,
        });
        self.value.map(|value| first.unwrap_or(value))
    }
}

/// Returns a reading of the slots that is as good as its worst part.
fn worst_of(parts: &[Part<'_>], slots: Quantity, corrected: Quantity) -> Reading {
    let partial = |warning| Reading::Partial {
        value: slots.min(corrected),
        warning,
    };
    let mut worst = None;
    let mut evidence = Evidence::Probed;
    for part in parts {
        match part.result.reading {
            Reading::Partial { warning, .. } => worst = Some(partial(warning)),
            _ if part.is_unusable && worst.is_none() => worst = Some(partial(None)),
            Reading::Fresh {
                evidence: own @ (Evidence::Unprobed | Evidence::Unprobeable),
                ..
            } if evidence != Evidence::Unprobed => evidence = own,
            _ => {}
        }
    }
    if corrected != slots {
        evidence = Evidence::Lingering { living: corrected };
    }
    worst.unwrap_or(Reading::Fresh { value: slots, evidence })
}

/// Returns `amount * numerator / denominator`. It rounds down, so that rounding never adds a replica.
fn scaled(amount: Quantity, numerator: Quantity, denominator: Quantity) -> Quantity {
    Quantity::from_nanos(amount.nanos().saturating_mul(numerator.nanos()) / denominator.nanos().max(1))
}
