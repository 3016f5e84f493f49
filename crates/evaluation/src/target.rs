//! The observed state of the workload that an evaluation decides on.

use autoscaler_core::history::ReadinessLoss;
use autoscaler_core::{History, Observation};
use autoscaler_promql::{PodNames, ProbeContext, Workload};
use jiff::Timestamp;

use crate::spec::QueryMetric;

/// The target, as observed at the start of an evaluation.
#[derive(Debug)]
pub struct Target {
    /// The time of the observation.
    pub now: Timestamp,
    /// What a decision reads. The steps of an evaluation add the metrics.
    pub observation: Observation,
    /// Why the target's pods are unknown, if a metric needs them.
    pub pods_error: Option<String>,
    /// The namespace of the target.
    pub namespace: String,
    /// The pattern that the names of the target's pods follow, if there is one.
    pub name_pattern: Option<PodNames>,
    /// The pods that count toward the replicas, if others run beside them, as in a blue-green preview.
    pub serving_pods: Option<PodNames>,
    /// The replicas that turned unready.
    pub readiness_loss: ReadinessLoss,
    /// Whether a cluster is moving to a member count that was decided earlier (M20).
    pub has_member_goal: bool,
}

impl Target {
    /// Returns the settings of a metric's data checks, with the target's pod names and replicas added.
    pub(crate) fn probe_context(&self, metric: &QueryMetric, history: &History) -> ProbeContext {
        let Observation { replicas, ready, .. } = self.observation;
        let covered = metric.query.spans() + metric.query.offset();
        ProbeContext {
            samples_since: self.now.saturating_sub(covered).unwrap_or(self.now),
            namespace: self.namespace.clone(),
            pod_names: self.name_pattern.clone().or_else(|| self.current_pod_names()),
            serving_pods: self.serving_pods.clone(),
            workload: Workload::new(replicas, ready, history, metric.query.look_back(), self.now),
            readiness_loss: self.readiness_loss.clone(),
            ..metric.checks.clone()
        }
    }

    /// Returns the names of the current pods, for a kind without a name pattern. They are known only while the operator
    /// watches the pods for another purpose. Otherwise their scrape targets count as another workload's (R2).
    fn current_pod_names(&self) -> Option<PodNames> {
        let pods = self.observation.pods.as_ref().filter(|pods| !pods.is_empty())?;
        let names: Vec<&str> = pods.iter().map(|pod| pod.name.as_str()).collect();
        PodNames::for_pods(&names)
    }
}
