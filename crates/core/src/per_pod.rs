//! Computes the replica count that a per-pod metric recommends (R10).
//!
//! Pods are grouped as in the HPA (`groupPods` and `calcPlainMetricReplicas` in
//! `pkg/controller/podautoscaler/replica_calculator.go`). A pod that has no sample or has not started can only make a
//! change smaller, and never reverses its direction. Four rules differ from the HPA:
//!
//! - If a pod started within the range that its sample covers, the sample is too low. For a scale-down, the pod is
//!   assumed to be at the target value.
//! - A pod in the phase `Succeeded` is ignored. The HPA waits for its sample forever.
//! - Load above the target value never recommends fewer than `spec.replicas` (R9).
//! - A running pod whose CPU sample is ignored still carries load, so it multiplies the ratio in a scale-down.
//!
//! The caller passes only samples of the target's own pods, matched by namespace and owner.

mod group;

use std::cmp::Ordering;

use jiff::Timestamp;

pub use crate::decision::PodCounts;
use crate::decision::{Basis, Proposal};
pub use crate::policy::WarmUp;
use crate::ratio::Ratio;
use crate::{Quantity, Replicas, Target, TargetKind};

use group::Groups;

/// The parts of a pod that a decision needs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Pod {
    /// The pod's name, in the target's namespace.
    pub name: String,
    /// `status.phase`.
    pub phase: PodPhase,
    /// Whether the pod is being deleted (`metadata.deletionTimestamp`).
    pub terminating: bool,
    /// The time since which all containers have been running, if they all are. The pod has no usage from before that
    /// time.
    pub started: Option<Timestamp>,
    /// The pod's `Ready` condition.
    pub ready: Option<PodReady>,
    /// The pod's request for the measured resource. Only a target value of type `Utilization` uses it.
    pub request: Option<Quantity>,
}

impl Pod {
    /// Returns whether the pod is Ready, and not being deleted.
    pub fn is_ready(&self) -> bool {
        !self.terminating && self.ready.is_some_and(|ready| ready.status == Some(true))
    }
}

/// `status.phase` of a pod.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PodPhase {
    /// Not all containers have started yet.
    Pending,
    /// The pod is running.
    Running,
    /// The pod has terminated successfully.
    Succeeded,
    /// The pod has terminated with a failure.
    Failed,
    /// The pod's node is unreachable.
    Unknown,
}

/// The condition `Ready` of a pod.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PodReady {
    /// The condition's status: `Some(true)` for `True`, `Some(false)` for `False`, and `None` for `Unknown`.
    pub status: Option<bool>,
    /// The condition's `lastTransitionTime`.
    pub since: Timestamp,
}

/// One pod's sample of a metric.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PodSample {
    /// The measured value.
    pub value: Quantity,
    /// The start of the time range that the sample covers.
    pub since: Timestamp,
}

/// Samples, keyed by pod name.
#[expect(
    clippy::disallowed_types,
    reason = "with a BTreeMap, looking up 100 pods takes half of a decision's time; no code depends on the order"
)]
pub type PodSamples = std::collections::HashMap<String, PodSample>;

/// The target value of a per-pod metric.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PodTarget {
    /// An absolute value per pod.
    AverageValue(Quantity),
    /// A percentage of the pod's resource request.
    Utilization {
        /// Whole percent, as in `autoscaling/v2`.
        percent: u32,
    },
}

impl From<Target> for PodTarget {
    fn from(target: Target) -> Self {
        match target.kind() {
            // The schema rejects a target value of type `value` for a per-pod metric, so that case does not occur.
            TargetKind::Value | TargetKind::AverageValue => Self::AverageValue(target.amount()),
            TargetKind::Utilization => Self::Utilization {
                percent: u32::try_from(target.amount().nanos() / Quantity::from_units(1).nanos()).unwrap_or(u32::MAX),
            },
        }
    }
}

/// The inputs for evaluating a per-pod metric at one instant.
#[derive(Debug, Clone, Copy)]
pub struct PodMetric<'a> {
    /// The target value per pod.
    pub target: PodTarget,
    /// The tolerances below and above the target value.
    pub tolerance: (Quantity, Quantity),
    /// The rule that decides when a new pod's samples count in full.
    pub warm_up: WarmUp,
    /// `spec.replicas` of the target.
    pub current: Replicas,
    /// The target's own pods.
    pub pods: &'a [Pod],
    /// The pods' samples.
    pub samples: &'a PodSamples,
    /// The time of the last scale-down.
    pub removed: Option<Timestamp>,
    /// The time of the evaluation.
    pub now: Timestamp,
}

/// The reason why a per-pod metric makes no recommendation.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PodMetricError {
    /// No started pod has a sample.
    #[error("no pod that has started has a sample")]
    NoSamples {
        /// The number of pods in each category.
        counts: PodCounts,
    },
    /// The target value is a utilization, but a pod has no resource request.
    #[error("pod {pod} has no resource request, so its utilization cannot be computed")]
    NoRequest {
        /// The name of the first such pod.
        pod: String,
    },
}

/// The recommendation of a per-pod metric.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PodProposal {
    /// The recommended count. Its `compared` field is the average of the measured pods, or their utilization in
    /// percent.
    pub proposal: Proposal,
    /// The number of pods in each category.
    pub counts: PodCounts,
    /// The time until which a scale-down must wait, if the samples predate the last scale-down (R10).
    pub lags_until: Option<Timestamp>,
}

/// One pod's contribution to the total.
#[derive(Debug, Clone, Copy)]
struct Share {
    usage: Quantity,
    /// The pod's resource request if the target value is a utilization, and otherwise one unit.
    base: Quantity,
}

impl PodMetric<'_> {
    /// Returns the number of pods in each category.
    pub fn counts(&self) -> Result<PodCounts, PodMetricError> {
        Groups::new(self).map(|groups| groups.counts())
    }

    /// Computes the recommended replica count.
    pub fn propose(&self) -> Result<PodProposal, PodMetricError> {
        let groups = Groups::new(self)?;
        let counts = groups.counts();
        let (relevant, direction) = self
            .find_direction(&groups)
            .ok_or(PodMetricError::NoSamples { counts })?;
        let measured = self.ratio(&relevant).ok_or(PodMetricError::NoSamples { counts })?;
        let assumed = self.completed(&groups, direction);
        let ratio = self.ratio(&assumed).unwrap_or(measured);
        let (down, up) = self.tolerance;
        let (replicas, basis) = if ratio.is_within(down, up) {
            (self.current, Basis::WithinTolerance)
        } else if ratio.cmp_one() != direction {
            // The pods without reliable samples could reverse the direction, so keep the current count.
            (self.current, Basis::AwaitsReplicas)
        } else {
            self.replicas(ratio, count(&assumed), &groups)
        };
        let proposal = Proposal {
            replicas,
            ratio,
            compared: self.compared(&relevant),
            basis,
        };
        Ok(PodProposal {
            proposal,
            counts,
            lags_until: self.lags_until(),
        })
    }

    /// Returns the time until which the samples still include a period from before the last scale-down.
    ///
    /// A removed pod leaves the sum at once, but its load shows in the other pods' rates only gradually.
    fn lags_until(&self) -> Option<Timestamp> {
        let removed = self.removed?;
        let oldest = self.samples.values().map(|sample| sample.since).min()?;
        let span = self.now.duration_since(oldest);
        (oldest < removed).then(|| removed.saturating_add(span).unwrap_or(Timestamp::MAX))
    }

    /// Returns the direction of the change, and the pods that determine it.
    ///
    /// The samples of recently started pods are too low, so they can justify a scale-up but never a scale-down.
    fn find_direction(&self, groups: &Groups) -> Option<(Vec<Share>, Ordering)> {
        let all = [groups.measured.as_slice(), &groups.young].concat();
        if self.ratio(&all)?.cmp_one() == Ordering::Greater {
            return Some((all, Ordering::Greater));
        }
        match self.ratio(&groups.measured) {
            Some(ratio) => Some((groups.measured.clone(), ratio.cmp_one().min(Ordering::Equal))),
            None => Some((all, Ordering::Equal)),
        }
    }

    /// Returns the contributions of all pods. A pod without a reliable sample gets the value that makes the change
    /// smallest.
    fn completed(&self, groups: &Groups, direction: Ordering) -> Vec<Share> {
        let at_target = |base: Quantity| Share {
            usage: self.full(base),
            base,
        };
        let idle = |base: Quantity| Share {
            usage: Quantity::ZERO,
            base,
        };
        let mut shares = groups.measured.clone();
        match direction {
            Ordering::Less => {
                shares.extend(groups.missing.iter().copied().map(at_target));
                shares.extend(groups.young.iter().map(|young| Share {
                    usage: young.usage.max(self.full(young.base)),
                    base: young.base,
                }));
            }
            Ordering::Greater => {
                shares.extend(groups.missing.iter().chain(&groups.unready).copied().map(idle));
                shares.extend(&groups.young);
            }
            Ordering::Equal => {}
        }
        shares
    }

    /// Returns the replica count for a ratio outside the tolerance that was measured over `pods` pods.
    fn replicas(&self, ratio: Ratio, pods: Replicas, groups: &Groups) -> (Replicas, Basis) {
        if ratio.cmp_one() == Ordering::Greater {
            // Surge pods of a rollout do not count as capacity (R18).
            let replicas = ratio.times_ceil(pods.min(self.current));
            return if replicas > self.current {
                (replicas, Basis::AboveTarget)
            } else {
                (self.current, Basis::AwaitsReplicas)
            };
        }
        // Every running pod may carry load, including surge pods. A replica whose pod has not started carries none.
        let running = Replicas::saturating(pods.as_i128() + groups.warming_up);
        let replicas = ratio.times_ceil(running).min(self.current);
        (replicas, Basis::BelowTarget)
    }

    /// Returns the usage that is assumed for a fully loaded pod. It is the target value. For a utilization, it is at
    /// least the pod's whole request.
    fn full(&self, base: Quantity) -> Quantity {
        match self.target {
            PodTarget::AverageValue(target) => target,
            PodTarget::Utilization { percent } => percent_of(base, percent.max(100)),
        }
    }

    /// Returns the load divided by the target value, or `None` if there is no pod or no resource request.
    fn ratio(&self, shares: &[Share]) -> Option<Ratio> {
        let compared = self.amount(shares)?;
        Some(match self.target {
            PodTarget::AverageValue(target) => Ratio::new(compared, target).per(count(shares)),
            PodTarget::Utilization { percent } => Ratio::new(compared, Quantity::from_units(percent.into())),
        })
    }

    /// Returns the sum over all pods, or their utilization in whole percent, rounded down as in the HPA.
    fn amount(&self, shares: &[Share]) -> Option<Quantity> {
        let sum = |part: fn(&Share) -> Quantity| shares.iter().map(|share| part(share).nanos()).sum::<i128>();
        let usage = sum(|share| share.usage).max(0);
        match self.target {
            PodTarget::AverageValue(_) => (!shares.is_empty()).then(|| Quantity::from_nanos(usage)),
            PodTarget::Utilization { .. } => {
                let requests = sum(|share| share.base);
                let percent = usage.saturating_mul(100).checked_div(requests)?;
                Some(Quantity::from_units(i64::try_from(percent).unwrap_or(i64::MAX)))
            }
        }
    }

    /// Returns the value shown to users: the average per pod, rounded up, or the utilization.
    fn compared(&self, shares: &[Share]) -> Quantity {
        let amount = self.amount(shares).unwrap_or_default();
        match self.target {
            PodTarget::AverageValue(_) => amount.shared_by(count(shares)),
            PodTarget::Utilization { .. } => amount,
        }
    }
}

/// Makes a leaving member count with its own sample, or as idle if it has none (M5).
///
/// A drain can make the pod unready, and end its scrapes. The rules for such pods would assume a load for it, although
/// that load has moved to the other pods, and that would abort the leave.
pub(crate) fn treat_leaver_as_ready(leaver: &str, pods: &mut [Pod], samples: &mut PodSamples, now: Timestamp) {
    let Some(pod) = pods.iter_mut().find(|pod| pod.name == leaver) else {
        return;
    };
    // The pod has been Ready for so long that no warm-up applies.
    pod.started = Some(Timestamp::UNIX_EPOCH);
    pod.ready = Some(PodReady {
        status: Some(true),
        since: Timestamp::UNIX_EPOCH,
    });
    samples.entry(pod.name.clone()).or_insert(PodSample {
        value: Quantity::ZERO,
        since: now,
    });
}

fn count(shares: &[Share]) -> Replicas {
    Replicas::saturating(i128::try_from(shares.len()).unwrap_or(i128::MAX))
}

fn percent_of(amount: Quantity, percent: u32) -> Quantity {
    Quantity::from_nanos(amount.nanos().saturating_mul(i128::from(percent)) / 100)
}
