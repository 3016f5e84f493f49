//! Answers: what does the API server say about a workload and its autoscaler, and has it grown and shrunk again?

use kube::api::{Api, ApiResource, DynamicObject, GroupVersionKind};
use serde_json::Value;

/// A target, whose autoscaler has the same name.
pub(crate) struct Workload {
    pub(crate) name: &'static str,
    pub(crate) kind: &'static str,
    /// The size without load, and the one that the load calls for.
    pub(crate) sizes: (u32, u32),
}

/// What one look has shown. The sizes are the target's own: its autoscaler is not believed.
#[derive(Debug, Clone, Default)]
pub(crate) struct Seen {
    pub(crate) replicas: u32,
    pub(crate) ready: u32,
    pub(crate) metric: Value,
    pub(crate) status: Value,
}

impl Workload {
    pub(crate) async fn get(&self, client: &kube::Client) -> kube::Result<Seen> {
        let get = async |group, version, kind| {
            let resource = ApiResource::from_gvk(&GroupVersionKind::gvk(group, version, kind));
            let api = Api::<DynamicObject>::namespaced_with(client.clone(), "default", &resource);
            api.get(self.name).await.map(|object| object.data)
        };
        let autoscaler = get("metricautoscaler.dev", "v1beta1", "MetricAutoscaler").await?;
        let target = get("apps", "v1", self.kind).await?;
        let count = |value: &Value| value.as_u64().and_then(|count| count.try_into().ok()).unwrap_or(0);
        Ok(Seen {
            replicas: count(&target["spec"]["replicas"]),
            ready: count(&target["status"]["readyReplicas"]),
            metric: autoscaler["spec"]["metrics"][0].clone(),
            status: autoscaler["status"].clone(),
        })
    }

    /// Whether it was ready at its floor, then at its peak, and then at its floor again.
    pub(crate) fn has_returned(&self, looks: &[Seen]) -> bool {
        let ((floor, peak), mut ready) = (self.sizes, looks.iter().filter(|it| it.ready == it.replicas));
        ready.any(|it| it.ready == floor) && ready.any(|it| it.ready >= peak) && ready.any(|it| it.ready == floor)
    }
}

impl Seen {
    /// The size is what the autoscaler wants, and every replica is ready.
    pub(crate) fn is_settled(&self) -> bool {
        self.replicas == self.ready && self.status["desiredReplicas"] == self.replicas
    }

    /// And the autoscaler has seen it.
    pub(crate) fn is_at_rest(&self) -> bool {
        self.is_settled() && self.status["currentReplicas"] == self.replicas
    }

    /// The last decision in the operator's own words, without the time and the sizes it begins with.
    pub(crate) fn why(&self) -> Option<&str> {
        let last = self.status["decisions"].as_array()?.last()?;
        Some(last.as_str()?.split_once(": ")?.1)
    }

    /// Why the autoscaler cannot work.
    pub(crate) fn trouble(&self) -> Option<&str> {
        self.message(|it| it["type"] == "Ready" && it["status"] != "True")
    }

    /// What keeps the size from being what the metrics ask for.
    pub(crate) fn hold(&self) -> Option<&str> {
        let window = self.message(|it| it["reason"].to_string().contains("Stabilized"));
        window.or(self.message(|it| it["type"] == "ScalingLimited" && it["status"] == "True"))
    }

    fn message(&self, fits: fn(&&Value) -> bool) -> Option<&str> {
        self.status["conditions"].as_array()?.iter().find(fits)?["message"].as_str()
    }
}
