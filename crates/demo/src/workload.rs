//! Answers: what does the API server say about a workload and its autoscaler, and has it grown and shrunk again?

use kube::api::{Api, ApiResource, DynamicObject, GroupVersionKind};
use serde_json::Value;

/// A target and the sizes that it has had. Only the target itself is believed, not its autoscaler.
#[derive(Default)]
pub(crate) struct Workload {
    /// Its autoscaler has the same name.
    pub(crate) name: &'static str,
    kind: &'static str,
    /// The size without load, and the one that the load calls for.
    pub(crate) floor: u32,
    peak: u32,
    sizes: Vec<u32>,
    pub(crate) has_peaked: bool,
    pub(crate) has_returned: bool,
}

/// What one look has shown.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Seen {
    /// `spec.replicas` of the target and `status.readyReplicas`.
    pub(crate) replicas: u32,
    pub(crate) ready: u32,
    /// The rest is the autoscaler's: its first query, and what it is compared with.
    pub(crate) query: String,
    pub(crate) target: String,
    /// Of its status.
    pub(crate) current: u32,
    pub(crate) desired: u32,
    pub(crate) targets: String,
    pub(crate) decisions: Vec<String>,
    /// Why it cannot work: the condition `Ready`.
    pub(crate) trouble: Option<Condition>,
    /// What keeps the size from being what the metrics ask for.
    pub(crate) hold: Option<Condition>,
}

/// Of a condition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Condition {
    pub(crate) reason: String,
    pub(crate) message: String,
}

impl Workload {
    pub(crate) fn new(name: &'static str, kind: &'static str, floor: u32, peak: u32) -> Self {
        Self {
            name,
            kind,
            floor,
            peak,
            ..Self::default()
        }
    }

    pub(crate) async fn get(&self, client: &kube::Client) -> kube::Result<Seen> {
        let get = async |group, version, kind| {
            let resource = ApiResource::from_gvk(&GroupVersionKind::gvk(group, version, kind));
            let api = Api::<DynamicObject>::namespaced_with(client.clone(), "default", &resource);
            api.get(self.name).await.map(|object| object.data)
        };
        let autoscaler = get("metricautoscaler.dev", "v1beta1", "MetricAutoscaler");
        let (autoscaler, target) = tokio::try_join!(autoscaler, get("apps", "v1", self.kind))?;
        Ok(Seen::of(&autoscaler, &target))
    }

    pub(crate) fn observe(&mut self, replicas: u32, ready: u32) {
        self.sizes.push(replicas);
        self.sizes.dedup();
        self.has_peaked |= self.sizes[0] == self.floor && ready == replicas && ready >= self.peak;
        self.has_returned |= self.has_peaked && ready == replicas && ready <= self.floor;
    }

    /// `1 -> 4 -> 3 -> 2 -> 1`.
    pub(crate) fn path(&self) -> String {
        let sizes: Vec<String> = self.sizes.iter().map(u32::to_string).collect();
        sizes.join(" -> ")
    }

    /// What is lacking.
    pub(crate) fn lacks(&self) -> Option<String> {
        let Self { name, floor, peak, .. } = self;
        let lacks = match (self.has_peaked, self.has_returned) {
            (_, true) => return None,
            (false, false) => format!("did not grow from {floor} to {peak} ready replicas"),
            (true, false) => format!("grew to {peak}, but did not shrink to {floor} again"),
        };
        Some(format!("{name} {lacks} (its sizes were {})", self.path()))
    }
}

impl Seen {
    fn of(autoscaler: &Value, target: &Value) -> Self {
        let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        let count = |value: &Value| value.as_u64().and_then(|count| count.try_into().ok()).unwrap_or(0);
        let (metric, status) = (&autoscaler["spec"]["metrics"][0], &autoscaler["status"]);
        let condition = |kind: &str, is_true: bool| {
            let found = status["conditions"].as_array()?.iter().find(|it| it["type"] == kind)?;
            let (reason, message) = (text(&found["reason"]), text(&found["message"]));
            ((found["status"] == "True") == is_true).then_some(Condition { reason, message })
        };
        let decisions = status["decisions"].as_array().into_iter().flatten();
        let window = condition("AbleToScale", true).filter(|found| found.reason.ends_with("Stabilized"));
        Self {
            replicas: count(&target["spec"]["replicas"]),
            ready: count(&target["status"]["readyReplicas"]),
            query: text(&metric["prometheus"]["query"]),
            target: text(&metric["target"]["averageValue"]),
            current: count(&status["currentReplicas"]),
            desired: count(&status["desiredReplicas"]),
            targets: status["targets"].as_str().unwrap_or_default().to_owned(),
            decisions: decisions.map(text).collect(),
            trouble: condition("Ready", false),
            hold: window.or_else(|| condition("ScalingLimited", true)),
        }
    }

    /// The last decision in the operator's own words, without the time and the sizes it begins with.
    pub(crate) fn why(&self) -> Option<&str> {
        let (_, why) = self.decisions.last()?.split_once(": ")?;
        Some(why)
    }

    /// The size is what the autoscaler wants, and every replica is ready.
    pub(crate) fn is_settled(&self) -> bool {
        self.replicas == self.ready && self.replicas == self.desired
    }

    /// And the autoscaler has seen it.
    pub(crate) fn is_at_rest(&self) -> bool {
        self.is_settled() && self.replicas == self.current
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn after(sizes: &[(u32, u32)]) -> Workload {
        let mut web = Workload::new("web", "Deployment", 1, 3);
        for (replicas, ready) in sizes {
            web.observe(*replicas, *ready);
        }
        web
    }

    #[test]
    fn up_and_down_again_is_complete() {
        let web = after(&[(1, 1), (3, 1), (3, 3), (2, 3), (2, 2), (1, 1), (3, 3)]);
        assert!(web.has_returned);
        assert_eq!(web.lacks(), None);
        assert_eq!(web.path(), "1 -> 3 -> 2 -> 1 -> 3");
    }

    #[test]
    fn a_peak_that_was_never_ready_does_not_count() {
        let web = after(&[(1, 1), (3, 2), (1, 1)]);
        assert!(!web.has_peaked);
        assert_eq!(
            web.lacks().as_deref(),
            Some("web did not grow from 1 to 3 ready replicas (its sizes were 1 -> 3 -> 1)")
        );
    }

    #[test]
    fn a_target_that_was_large_from_the_start_has_not_grown() {
        assert!(!after(&[(3, 3), (1, 1)]).has_returned);
    }

    #[test]
    fn a_shrink_that_is_only_wanted_does_not_count() {
        let web = after(&[(1, 1), (3, 3), (1, 3)]);
        assert_eq!(
            web.lacks().as_deref(),
            Some("web grew to 3, but did not shrink to 1 again (its sizes were 1 -> 3 -> 1)")
        );
    }
}
