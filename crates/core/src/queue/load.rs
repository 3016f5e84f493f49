//! The settings, the queries and the measured load of `spec.queue` (R39).

use strum::{IntoStaticStr, VariantArray};

use crate::{Quantity, Seconds};

/// The name of the queue's metric.
pub const NAME: &str = "queue";

/// Returns whether the metric with this name may wake the target. Of a queue's parts, only the waiting jobs may (R39).
pub fn may_wake(metric: &str) -> bool {
    QueuePart::from_name(metric).is_none_or(|part| part == QueuePart::Waiting)
}

/// The jobs without a slot are a batch if the present slots need more than this many seconds for them.
const BATCH_SECONDS: f64 = 60.0;

/// One query of `spec.queue`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, IntoStaticStr, VariantArray)]
#[strum(serialize_all = "camelCase", prefix = "queue.")]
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
    /// Returns the field's path in the spec, which is also the name of its reading. No metric's name has a dot.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// Returns the part with this [name](Self::name).
    pub fn from_name(name: &str) -> Option<Self> {
        Self::VARIANTS.iter().copied().find(|part| part.name() == name)
    }
}

/// The validated settings of `spec.queue`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct QueuePolicy {
    /// The time in which a backlog should be cleared.
    pub drain: Seconds,
    /// The duration of a job in seconds, while none can be measured.
    pub job_seconds: Option<Quantity>,
    /// The number of waiting jobs above which they count as work.
    pub activation: Quantity,
    /// Whether the user has set `behavior.scaleUp.tolerance`, which then always applies.
    pub has_own_tolerance: bool,
}

/// The jobs of a queue, and the slots that they need. A number is `None` if its query is unset or unusable.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct QueueLoad {
    /// The settings.
    pub policy: QueuePolicy,
    /// The number of jobs that wait.
    pub waiting: Option<Quantity>,
    /// The number of jobs in progress.
    pub running: Option<Quantity>,
    /// The jobs that end per second.
    pub completed: Option<Quantity>,
    /// The jobs that arrive per second.
    pub arrivals: Option<Quantity>,
    /// The duration of a job in seconds, as measured or else as configured.
    pub job_seconds: Option<Quantity>,
    /// The slots that the jobs in progress take, or that the arrivals keep busy.
    pub busy: Option<Quantity>,
    /// The number of jobs that must run at once.
    pub slots: Quantity,
    /// Whether `job_seconds` is the configured duration.
    pub(crate) is_duration_assumed: bool,
    /// The slots of the current replicas.
    pub(crate) present_slots: Quantity,
    /// The value that the metric would have without the corrections of the probes.
    pub(crate) uncorrected_slots: Quantity,
}

impl QueueLoad {
    /// Returns whether the workers have jobs, and `completed` is 0.
    pub(crate) fn has_no_progress(&self) -> bool {
        let has_jobs = self.running.max(self.waiting) > Some(Quantity::ZERO);
        has_jobs && self.present_slots > Quantity::ZERO && self.completed == Some(Quantity::ZERO)
    }

    /// Returns whether jobs wait because every slot has a job that does not end.
    pub(crate) fn is_blocked(&self) -> bool {
        self.has_no_progress() && self.running >= Some(self.present_slots) && self.waiting > Some(Quantity::ZERO)
    }

    /// Returns whether a batch keeps more slots than the formula gives. Otherwise each evaluation would allow the rest
    /// of the batch a whole new `drain`.
    pub(crate) fn holds_batch(&self) -> bool {
        let number = |amount: Option<Quantity>| amount.unwrap_or_default().as_f64();
        let present = self.present_slots.as_f64();
        let without_slot = number(self.waiting) + number(self.running) - present;
        let is_batch = without_slot * number(self.job_seconds) > BATCH_SECONDS * present;
        is_batch && Quantity::ZERO < self.slots && self.slots < self.present_slots
    }

    /// Returns the value of the queue's metric.
    pub(super) fn value(&self) -> Quantity {
        if self.holds_batch() {
            self.present_slots
        } else {
            self.slots
        }
    }
}
