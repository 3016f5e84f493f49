//! Shows the world's target as the API server would, for the scenarios that run the whole operator.

use autoscaler_core::per_pod::{Pod, PodPhase};
use autoscaler_core::{Replicas, Rollout};
use jiff::SignedDuration;
use serde_json::{Value, json};

use super::Target;
use crate::spec::{NAMESPACE, STATEFUL_SET};

impl Target {
    /// Returns the StatefulSet.
    pub fn stateful_set(&self, now: SignedDuration) -> Value {
        let (replicas, revision) = (self.replicas.get(), self.template.to_string());
        let mut status = json!({
            "observedGeneration": 1, "replicas": replicas, "updatedReplicas": replicas,
            "readyReplicas": self.ready(now).map(Replicas::get), "currentRevision": revision, "updateRevision": revision,
        });
        match self.rollout() {
            Some(Rollout::GenerationLags) => status["observedGeneration"] = json!(0),
            Some(Rollout::Updating { updated, .. }) => {
                (status["updatedReplicas"], status["currentRevision"]) = (json!(updated.get()), json!("older"));
            }
            None => {}
        }
        json!({
            "apiVersion": "apps/v1", "kind": "StatefulSet",
            "metadata": {"name": STATEFUL_SET, "namespace": NAMESPACE, "uid": self.uid.to_string(), "generation": 1},
            "spec": {"replicas": replicas, "selector": {"matchLabels": {"app": STATEFUL_SET}}},
            "status": status,
        })
    }

    /// Returns the pods that have not ended. Those with the lowest ordinals are the Ready ones.
    pub fn pod_objects(&self, now: SignedDuration) -> Vec<Value> {
        let ready = self.ready(now).unwrap_or(self.replicas).get() as usize;
        let mut pods = self.pods.at(now);
        pods.retain(|pod| matches!(pod.phase, PodPhase::Pending | PodPhase::Running));
        let object = |(index, pod)| self.pod_object(pod, index < ready);
        pods.iter().enumerate().map(object).collect()
    }

    fn pod_object(&self, pod: &Pod, is_ready: bool) -> Value {
        let owner = json!({
            "apiVersion": "apps/v1", "kind": "StatefulSet", "name": STATEFUL_SET, "uid": self.uid.to_string(),
            "controller": true,
        });
        let mut object = json!({
            "apiVersion": "v1", "kind": "Pod",
            "metadata": {
                "name": pod.name, "namespace": NAMESPACE, "uid": pod.name, "labels": {"app": STATEFUL_SET},
                "ownerReferences": [owner],
            },
            "spec": {"nodeName": "node"},
        });
        if let Some(started) = pod.started.map(|at| at.to_string()) {
            let status = if is_ready { "True" } else { "False" };
            let ready = json!({"type": "Ready", "status": status, "lastTransitionTime": started});
            object["status"] = json!({"phase": "Running", "startTime": started, "conditions": [ready]});
            if pod.terminating {
                object["metadata"]["deletionTimestamp"] = json!(started);
            }
        }
        object
    }
}
