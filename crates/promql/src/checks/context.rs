//! The settings and replica counts that the data checks need.

use autoscaler_core::history::ReadinessLoss;
use autoscaler_core::{Cause, History, Reading, Replicas, WhenMissing, WhenNan};
use jiff::{SignedDuration, Timestamp};

use super::KnownPods;
use crate::pod_names::PodNames;
use crate::response::PodLabels;

/// For this long after a scale-down, the query's result of five minutes earlier may include load that no longer exists
/// (R2a).
const AFTER_SCALE_DOWN: SignedDuration = SignedDuration::from_mins(6);

/// How long a removed pod keeps its `up` series: its termination grace period plus two scrape intervals.
const STAYS_IN_UP: SignedDuration = SignedDuration::from_mins(2);

/// The settings of a metric and the state of its target, as input to the data checks.
#[derive(Debug, Clone, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent settings")]
pub struct ProbeContext {
    /// Whether the data checks run. False with `dataChecks: Disabled`.
    pub is_checked: bool,
    /// The maximum age of the newest sample (`maxSampleAgeSeconds`).
    pub max_sample_age: SignedDuration,
    /// `whenMissing`, if the user has set it.
    pub when_missing: Option<WhenMissing>,
    /// The metric's `whenNaN`.
    pub when_nan: WhenNan,
    /// The labels of `perPod`.
    pub per_pod: Option<PodLabels>,
    /// Whether a pod without data can be counted as one fully loaded replica. True if the metric uses `averageValue`
    /// and `spec.membership` is not set.
    pub can_estimate: bool,
    /// Whether unready and new pods limit a scale-down. False without data checks, for a limiting query, and with
    /// `spec.membership`, where the load that is assumed for a leaving member would abort its leave (M5).
    pub has_lock: bool,
    /// The evaluation interval, which an advised range must cover.
    pub interval: SignedDuration,
    /// The scale-down stabilization window.
    pub window: SignedDuration,
    /// Whether to report a range that is much too long (R42). False for a queue, and with `spec.membership`.
    pub reports_long_range: bool,
    /// The namespace of the target.
    pub namespace: String,
    /// The names of the target's pods, if they can be recognized.
    pub pod_names: Option<PodNames>,
    /// Those of them that count toward the replicas, if others run beside them, as in a blue-green preview.
    pub serving_pods: Option<PodNames>,
    /// The replica counts of the target.
    pub workload: Workload,
    /// The replicas of the target that turned unready.
    pub readiness_loss: ReadinessLoss,
    /// The start of the period that the query's result covers, if its samples are not late.
    pub samples_since: Timestamp,
}

impl ProbeContext {
    /// Creates the context of a metric with default settings, and without a target.
    pub fn new(max_sample_age: SignedDuration) -> Self {
        Self {
            is_checked: true,
            max_sample_age,
            when_missing: None,
            when_nan: WhenNan::Hold,
            per_pod: None,
            can_estimate: false,
            has_lock: false,
            interval: SignedDuration::ZERO,
            window: SignedDuration::MAX,
            reports_long_range: false,
            namespace: String::new(),
            pod_names: None,
            serving_pods: None,
            workload: Workload::default(),
            readiness_loss: ReadinessLoss::default(),
            samples_since: Timestamp::UNIX_EPOCH,
        }
    }

    /// Reports the replicas that were unready within the last `period`, if the lock applies.
    pub(super) fn unready_within(&self, period: SignedDuration) -> Option<Cause> {
        if !self.has_lock {
            return None;
        }
        self.readiness_loss.cause_within(period, self.workload.replicas)
    }

    /// Returns what tells the target's pods from other suppliers.
    pub(super) fn known_pods(&self) -> KnownPods<'_> {
        KnownPods {
            names: self.pod_names.as_ref(),
            addresses: &[],
            peak_ready: self.readiness_loss.started().unwrap_or_default(),
        }
    }

    /// Returns whether `whenMissing` or `whenNaN` makes this reading count as no load.
    pub fn counts_as_zero(&self, reading: &Reading) -> bool {
        matches!(reading, Reading::Missing { .. }) && self.when_missing == Some(WhenMissing::Zero)
            || matches!(reading, Reading::NotANumber { .. }) && self.when_nan == WhenNan::Zero
    }
}

/// The replica counts of a target, now and within a query's lookback.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Workload {
    /// The target's `spec.replicas`.
    pub replicas: Replicas,
    /// The Ready replicas, or 0 if the kind does not report them.
    pub ready: Replicas,
    /// The highest recent replica count. The series of that many pods may still be within the lookback.
    pub replicas_before: Replicas,
    /// The number of pods that were just removed while other pods lacked data. The removed pods may still be scraped,
    /// so they are subtracted from the pods with data. Otherwise they would hide the missing ones.
    pub stopping: Replicas,
    /// The longest time for which a metric has lacked data without a break, if any did at the last evaluation.
    pub loss_for: Option<SignedDuration>,
    /// Whether replicas were added within the lookback.
    pub has_scaled_up: bool,
    /// Whether replicas were removed within the last six minutes.
    pub has_scaled_down: bool,
}

impl Workload {
    /// Describes a target from its replica counts and its history.
    pub fn new(
        replicas: Replicas,
        ready: Option<Replicas>,
        history: &History,
        look_back: SignedDuration,
        now: Timestamp,
    ) -> Self {
        let changes = &history.changes;
        let mut scale_downs = changes.as_slice().iter().filter(|change| change.to < change.from);
        let before = |within| changes.replicas_before(within, now, replicas);
        let stopping = Replicas::new(
            before(look_back.min(STAYS_IN_UP))
                .with_targets
                .get()
                .saturating_sub(replicas.get()),
        );
        let losses = history.estimated_since.values().chain(history.not_fresh_since.values());
        Self {
            replicas,
            loss_for: losses.map(|since| now.duration_since(*since)).max(),
            stopping: if history.estimated_since.is_empty() {
                Replicas::ZERO
            } else {
                stopping
            },
            ready: ready.unwrap_or_default().min(replicas),
            replicas_before: before(look_back).with_series,
            has_scaled_up: changes.have_replicas_come(look_back, now),
            has_scaled_down: scale_downs.any(|change| now.duration_since(change.at) < AFTER_SCALE_DOWN),
        }
    }

    /// Returns how many of `pods` remain after subtracting the pods that may be terminating.
    pub(super) fn staying(self, pods: usize) -> usize {
        pods.saturating_sub(self.stopping.get() as usize)
    }
}
