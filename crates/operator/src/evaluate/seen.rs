//! What the operator has observed at the start of an evaluation.

use std::sync::Arc;

use autoscaler_api::{Mode, ScaleTargetRef};
use autoscaler_core::history::ReadinessLoss;
use autoscaler_core::{Observation, Rollout, Standing, Startup};
use autoscaler_evaluation::Target;
use autoscaler_evaluation::spec::CompiledSpec;
use autoscaler_promql::PodNames;
use jiff::{SignedDuration, Timestamp};

use crate::sources::ResolvedSources;
use crate::workload::pods::{PodsError, TargetPod};
use crate::workload::scale_target::{Shape, TargetView};

/// The autoscaler and its target, before any metric is read.
///
/// It is passed in a box, because an async function keeps a copy of every variable that it was moved to.
#[derive(Debug)]
pub(crate) struct Seen {
    /// The pods whose metrics count, if a metric needs them. Never write to these pods, because they might not belong
    /// to the target (R10).
    pub pods: Result<Option<Vec<TargetPod>>, PodsError>,
    /// A selector that covers these pods and those of other targets, so that all can share a request.
    pub combined_selector: Option<Arc<str>>,
    /// The replicas that turned unready.
    pub readiness_loss: ReadinessLoss,
    /// The target's rollout, with its deadline.
    pub rollout: Option<Rollout>,
    /// The time since which each observation has found a rollout.
    pub rollouts_since: Option<Timestamp>,
    /// How far the operator's clock is ahead of the API server's, if that exceeds the limit (R17).
    pub clock_skew: Option<SignedDuration>,
    /// The metric sources that the queries are sent to.
    pub sources: ResolvedSources,
    /// The observed target.
    pub target: TargetView,
    /// The `scaleTargetRef` of the spec.
    pub reference: ScaleTargetRef,
    /// The namespace of the autoscaler and its target.
    pub namespace: String,
    /// The compiled spec.
    pub spec: CompiledSpec,
    /// The mode, limited by `--max-mode`.
    pub mode: Mode,
    /// The message about a conflicting autoscaler, if there is one. The metrics are then read only to report those that
    /// are unusable, before the user deletes the other autoscaler.
    pub conflict: Option<String>,
    /// The message about a tool that is the sole owner of `spec.replicas`, until a write ends that ownership (R22).
    pub tool_ownership: Option<String>,
    /// The profile that `spec.membership` should name, if a scale-down without it would lose data (M25).
    pub missing_membership: Option<String>,
    /// The time of the observation.
    pub now: Timestamp,
}

impl Seen {
    /// Returns the target as an evaluation takes it. The host adds the state of its members.
    pub(crate) fn evaluation_target(&self) -> Target {
        let own = self.pods.as_ref().ok().and_then(Option::as_ref);
        let reference = &self.reference;
        let name_pattern = PodNames::for_workload(reference.group_version().0, &reference.kind, &reference.name);
        Target {
            now: self.now,
            observation: Observation {
                replicas: self.target.replicas.unwrap_or_default(),
                ready: self.target.ready,
                pods: own.map(|pods| pods.iter().map(|own| own.pod.clone()).collect()),
                rollout: self.rollout,
                rollouts_since: self.rollouts_since,
                startup: self.startup(),
                has_old_replica_set: self.target.has_old_replica_set,
                clock_skew: self.clock_skew,
                missing_membership: self.missing_membership.clone(),
                standing: match self.mode {
                    Mode::Active => Standing::Acts,
                    Mode::DryRun | Mode::Paused => Standing::Reports,
                },
                ..Observation::default()
            },
            pods_error: self.pods.as_ref().err().map(ToString::to_string),
            namespace: self.namespace.clone(),
            serving_pods: name_pattern.as_ref().and_then(|_| self.active_replica_set()),
            name_pattern,
            readiness_loss: self.readiness_loss.clone(),
            has_member_goal: false,
        }
    }

    /// Returns the pods whose metrics count, or none if they are unknown.
    pub(crate) fn known_pods(&self) -> &[TargetPod] {
        self.pods.as_ref().ok().and_then(Option::as_deref).unwrap_or_default()
    }

    /// Returns the pods of a blue-green Argo Rollout's active ReplicaSet, which the selector of its scale names.
    fn active_replica_set(&self) -> Option<PodNames> {
        if self.target.shape != Shape::Custom {
            return None;
        }
        let mut terms = self.target.selector.as_ref()?.split(',');
        let hash = terms.find_map(|term| term.strip_prefix("rollouts-pod-template-hash="))?;
        Some(PodNames::for_replica_set(&format!("{}-{hash}", self.reference.name)))
    }

    /// Returns how far the target's replicas have started, if that is known.
    fn startup(&self) -> Option<Startup> {
        let started = self.readiness_loss.started()?;
        // The pods of an Argo Rollout belong to ReplicaSets, as a Deployment's do.
        let is_rollout = self.reference.api_version.starts_with("argoproj.io/") && self.reference.kind == "Rollout";
        let removes_unready_first = is_rollout || matches!(self.target.shape, Shape::Deployment | Shape::ReplicaSet);
        Some(Startup::new(
            started,
            self.target.progress_deadline,
            removes_unready_first,
        ))
    }
}
