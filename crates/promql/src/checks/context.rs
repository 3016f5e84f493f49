//! What the data checks need to know about the metric and its target.

use autoscaler_core::{History, Reading, Replicas, WhenMissing, WhenNan};
use jiff::{SignedDuration, Timestamp};

use crate::answer::PodLabels;
use crate::probe::PodNames;

/// For this long after a scale-down, the total of five minutes ago may be load that has gone since (R2a).
const AFTER_SCALE_DOWN: SignedDuration = SignedDuration::from_mins(6);

/// A removed pod stays in `up` for its grace period and two scrapes.
const STAYS_IN_UP: SignedDuration = SignedDuration::from_mins(2);

/// The settings of a metric, and its target.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProbeContext {
    /// False with `dataChecks: Disabled`.
    pub is_checked: bool,
    /// The largest age of the newest sample (`maxSampleAgeSeconds`).
    pub max_sample_age: SignedDuration,
    /// `whenMissing`, if the user has set it.
    pub when_missing: Option<WhenMissing>,
    /// `whenNaN`.
    pub when_nan: WhenNan,
    /// The labels of `perPod`.
    pub per_pod: Option<PodLabels>,
    /// Whether a missing pod can be estimated as one replica: with `averageValue`, and without `spec.membership`.
    pub can_estimate: bool,
    /// The namespace of the target.
    pub namespace: String,
    /// The names of the target's pods, if they can be recognized.
    pub pod_names: Option<PodNames>,
    /// The replica counts of the target.
    pub workload: Workload,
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
            namespace: String::new(),
            pod_names: None,
            workload: Workload::default(),
        }
    }

    /// Returns whether every evaluation needs the target: to find its pods' series, or to prove an absence.
    pub fn needs_target_at_rest(&self) -> bool {
        self.per_pod.is_some() || self.when_missing == Some(WhenMissing::Zero) || self.when_nan == WhenNan::Zero
    }

    /// Returns whether the user wants this reading to count as no load.
    pub fn counts_as_zero(&self, reading: &Reading) -> bool {
        matches!(reading, Reading::Missing { .. }) && self.when_missing == Some(WhenMissing::Zero)
            || matches!(reading, Reading::NotANumber { .. }) && self.when_nan == WhenNan::Zero
    }
}

/// The replica counts of a target, now and within a query's look-back.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Workload {
    /// `spec.replicas`.
    pub replicas: Replicas,
    /// The Ready replicas, or 0 if the kind does not report them.
    pub ready: Replicas,
    /// How many replicas turned unready within the look-back, and when that will be a look-back ago.
    pub turned_unready: Option<(Replicas, Timestamp)>,
    /// The largest replica count whose series the look-back may still find.
    pub replicas_before: Replicas,
    /// How many pods were just removed while others lacked data. They may still be scraped, and must not hide that loss.
    pub stopping: Replicas,
    /// Whether replicas were added within the look-back.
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
        let turned_unready = history.readiness.turned_unready(look_back, now);
        let mut scale_downs = changes.as_slice().iter().filter(|change| change.to < change.from);
        let before = |within| changes.replicas_before(within, now, replicas);
        let stopping = Replicas::new(
            before(look_back.min(STAYS_IN_UP))
                .with_targets
                .get()
                .saturating_sub(replicas.get()),
        );
        Self {
            replicas,
            stopping: if history.estimated_since.is_empty() {
                Replicas::ZERO
            } else {
                stopping
            },
            ready: ready.unwrap_or_default().min(replicas),
            turned_unready: turned_unready.map(|(count, at)| (count, at.saturating_add(look_back).unwrap_or(at))),
            replicas_before: before(look_back).with_series,
            has_scaled_up: changes.have_replicas_come(look_back, now),
            has_scaled_down: scale_downs.any(|change| now.duration_since(change.at) < AFTER_SCALE_DOWN),
        }
    }

    /// Returns how many of the pods with data are sure to be replicas.
    pub(super) fn staying(self, pods: usize) -> usize {
        pods.saturating_sub(self.stopping.get() as usize)
    }

    /// Returns how many pods should have data. Overload can make a pod unready, and take it out of the scrape configuration.
    pub(super) fn expected_pods(self) -> usize {
        let unready = self.turned_unready.map_or(0, |(count, _)| count.get());
        self.ready.get().saturating_add(unready).min(self.replicas.get()) as usize
    }
}
