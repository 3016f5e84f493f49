//! The result of one metric.

use crate::finding::Effect;
use crate::forecast::Forecast;
use crate::per_pod::{Pod, PodSamples};
use crate::queue::QueuePart;
use crate::{Cause, Reading};

/// A metric's reading, and all that is known about it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Measured {
    /// The reading. For a per-pod metric, its value is the sum over the pods.
    pub reading: Reading,
    /// What the data checks have found.
    pub causes: Vec<Cause>,
    /// The sample of each pod, for a per-pod metric (R10).
    pub samples: Option<PodSamples>,
    /// The target's pods with their resource requests, for a target value of type `Utilization`.
    pub pods: Option<Vec<Pod>>,
    /// With `perPod`, if the result has series only for other pods: one of these, as `namespace/name`.
    pub other_pod: Option<String>,
    /// The metric's forecast (R33).
    pub forecast: Option<Forecast>,
    /// The query of `spec.queue` that returned this result (R39).
    pub part: Option<QueuePart>,
    /// Whether the result is +Inf. That counts as pending work, and never as 0 (R4, R25).
    pub is_infinite: bool,
    /// Whether the query can return a constant without any series, as `... or vector(0)` does (R4).
    pub has_constant: bool,
    /// Whether a probe has found that the query adds up queues that several of the target's pods report.
    pub sums_own_queues: bool,
}

impl From<Reading> for Measured {
    fn from(reading: Reading) -> Self {
        Self::new(reading)
    }
}

impl Measured {
    /// Creates a result that has only a reading.
    pub const fn new(reading: Reading) -> Self {
        Self {
            reading,
            causes: Vec::new(),
            samples: None,
            pods: None,
            other_pod: None,
            forecast: None,
            part: None,
            is_infinite: false,
            has_constant: false,
            sums_own_queues: false,
        }
    }

    /// Records `cause`, and turns a Fresh reading into a Partial one, which can only scale up.
    pub fn hold(&mut self, cause: Cause) {
        if let Reading::Fresh { .. } = self.reading {
            self.reading = self.reading.partial();
        }
        self.causes.push(cause);
    }

    /// Records that a response had a warning. A Fresh reading becomes Partial, and an empty one proves nothing (R3).
    pub fn warn(&mut self) {
        if let Reading::Missing { source_proven } | Reading::NotANumber { source_proven } = &mut self.reading {
            *source_proven = false;
        }
        if matches!(self.reading, Reading::Missing { .. }) {
            self.causes.push(Cause::EmptyWithWarning);
        }
        self.reading = self.reading.clone().warned();
    }

    /// Returns the first cause that makes the result incomplete.
    pub fn loss(&self) -> Option<&Cause> {
        let mut causes = self.causes.iter();
        causes.find(|cause| matches!(cause.effect(), Effect::Holds(_) | Effect::Estimates(_)))
    }

    /// Returns the reading for a forecast. One that lacks the load of some pods is Fresh, because the decision estimates
    /// that load (R2), but a forecast must not learn from it that the load has fallen.
    pub fn reading_to_learn(&self) -> Reading {
        if self.causes.iter().any(|cause| cause.missing_pods().is_some()) {
            self.reading.partial()
        } else {
            self.reading.clone()
        }
    }
}
