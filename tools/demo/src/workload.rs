//! Reads a workload and its autoscaler from the API server, and detects that it has scaled up and back down.

use kube::api::{Api, ApiResource, DynamicObject, GroupVersionKind};
use serde_json::Value;

/// A scale target whose autoscaler has the same name.
pub(crate) struct Workload {
    pub(crate) name: &'static str,
    pub(crate) kind: &'static str,
    /// The expected replica counts without load and at peak load.
    pub(crate) replica_range: (u32, u32),
}

/// One observation of a target and its autoscaler. The replica counts come from the target, not the autoscaler's
/// status.
#[derive(Debug, Clone, Default)]
pub(crate) struct Observation {
    pub(crate) replicas: u32,
    pub(crate) ready: u32,
    pub(crate) metric: Value,
    pub(crate) status: Value,
}

impl Workload {
    pub(crate) async fn get(&self, client: &kube::Client) -> kube::Result<Observation> {
        let get = async |group, version, kind| {
            let resource = ApiResource::from_gvk(&GroupVersionKind::gvk(group, version, kind));
            let api = Api::<DynamicObject>::namespaced_with(client.clone(), "default", &resource);
            api.get(self.name).await.map(|object| object.data)
        };
        let autoscaler = get("metricautoscaler.dev", "v1beta1", "MetricAutoscaler").await?;
        let target = get("apps", "v1", self.kind).await?;
        let count = |value: &Value| value.as_u64().and_then(|count| count.try_into().ok()).unwrap_or(0);
        Ok(Observation {
            replicas: count(&target["spec"]["replicas"]),
            ready: count(&target["status"]["readyReplicas"]),
            metric: autoscaler["spec"]["metrics"][0].clone(),
            status: autoscaler["status"].clone(),
        })
    }

    /// Returns whether the target was fully Ready at its minimum, then at its peak, and then at its minimum again.
    pub(crate) fn has_scaled_up_and_down(&self, observations: &[Observation]) -> bool {
        let ((floor, peak), mut ready) = (
            self.replica_range,
            observations.iter().filter(|it| it.ready == it.replicas),
        );
        ready.any(|it| it.ready == floor) && ready.any(|it| it.ready >= peak) && ready.any(|it| it.ready == floor)
    }
}

impl Observation {
    /// Returns whether the target has the desired replicas and all of them are Ready.
    pub(crate) fn is_settled(&self) -> bool {
        self.replicas == self.ready && self.status["desiredReplicas"] == self.replicas
    }

    /// Returns whether the target is settled and the autoscaler's status shows the same replica count.
    pub(crate) fn is_steady(&self) -> bool {
        self.is_settled() && self.status["currentReplicas"] == self.replicas
    }

    /// Returns the reason of the last entry in `status.decisions`, without the leading time and replica counts.
    pub(crate) fn last_reason(&self) -> Option<&str> {
        let last = self.status["decisions"].as_array()?.last()?;
        Some(last.as_str()?.split_once(": ")?.1)
    }

    /// Returns the message of the Ready condition if that condition is not True, or else why no metric is usable.
    pub(crate) fn error(&self) -> Option<&str> {
        if self
            .message(|it| it["type"] == "Ready" && it["reason"] == "NoUsableMetric")
            .is_some()
        {
            return self.message(|it| it["type"] == "ScalingActive");
        }
        self.message(|it| it["type"] == "Ready" && it["status"] != "True")
    }

    /// Returns the message of the stabilization window or limit that overrides the metrics' recommendation, if any.
    pub(crate) fn hold(&self) -> Option<&str> {
        let window = self.message(|it| it["reason"].to_string().contains("Stabilized"));
        window.or(self.message(|it| it["type"] == "ScalingLimited" && it["status"] == "True"))
    }

    fn message(&self, fits: fn(&&Value) -> bool) -> Option<&str> {
        self.status["conditions"].as_array()?.iter().find(fits)?["message"].as_str()
    }
}
