//! Lists a target's pods and events to find out why replicas are not Ready. All lookups share one budget (R36).

use std::sync::Arc;

use k8s_openapi::api::core::v1::{Event, Pod};
use kube::Api;
use kube::api::ListParams;
use serde::de::DeserializeOwned;
use tokio::time::Instant;

use super::{Subject, first};
use crate::api_server::queue::Priority;
use crate::workload::pod_problem::pod_problem;
use crate::workload::scale_target::{Shape, Targets};

/// The maximum number of pods to list.
const MAX_PODS: u32 = 500;

/// The requests that find the cause of one shortage.
pub(super) struct Lookup {
    targets: Arc<Targets>,
    namespace: String,
    name: String,
    uid: String,
    /// The selector of the pods to list. `None` if they are watched, or if the target has no selector.
    selector: Option<String>,
    /// Whether to list events. Deployments and `ReplicaSet`s report a failed creation in a condition instead.
    has_events: bool,
}

impl Lookup {
    pub(super) fn new(targets: &Arc<Targets>, subject: Subject<'_>) -> Self {
        Self {
            targets: targets.clone(),
            namespace: subject.namespace.to_owned(),
            name: subject.name.to_owned(),
            uid: subject.target.uid.clone(),
            selector: subject.target.selector.clone().filter(|_| subject.pods.is_none()),
            has_events: matches!(subject.target.shape, Shape::StatefulSet | Shape::Custom),
        }
    }

    /// Returns why the first unready pod is not Ready, or else why a pod could not be created. Returns `None` if a
    /// request fails, for example because RBAC denies it.
    pub(super) async fn find_cause(&self) -> Option<String> {
        if let Some(selector) = &self.selector {
            let selected = || ListParams::default().labels(selector).limit(MAX_PODS);
            let mut pods: Vec<Pod> = self.list("read the pods of the target", selected).await?;
            pods.retain(|pod| is_own(pod, &self.name, &self.uid));
            if let Some(why) = first_pod_problem(&pods) {
                return Some(why);
            }
        }
        if !self.has_events {
            return None;
        }
        let failed = || ListParams::default().fields(&format!("involvedObject.uid={},reason=FailedCreate", self.uid));
        let events: Vec<Event> = self.list("read the events of the target", failed).await?;
        let time = |event: &Event| event.last_timestamp.as_ref().map(|time| time.0);
        events.into_iter().max_by_key(time)?.message
    }

    /// Lists objects within the budget, at the lowest priority. The request is built late and boxed, because thousands
    /// of lookups may be waiting.
    async fn list<K>(&self, what: &'static str, parameters: impl FnOnce() -> ListParams) -> Option<Vec<K>>
    where
        K: kube::Resource<Scope = k8s_openapi::NamespaceResourceScope, DynamicType = ()>,
        K: Clone + DeserializeOwned + std::fmt::Debug,
    {
        let enqueue = || self.targets.guard.with_slot(Priority::Event, Instant::now());
        let guard = self.targets.lookups.spend(enqueue).await;
        let listed = Box::pin(async move {
            let api = Api::<K>::namespaced(self.targets.client.clone(), &self.namespace);
            guard.read(what, api.list(&parameters())).await
        });
        Some(listed.await.ok()?.items)
    }
}

fn first_pod_problem(pods: &[Pod]) -> Option<String> {
    first(pods.iter().filter(|pod| !is_finished(pod)).filter_map(|pod| {
        let name = pod.metadata.name.as_deref()?;
        let node = pod.spec.as_ref().and_then(|spec| spec.node_name.as_deref());
        Some((name, pod_problem(name, node, pod.status.as_ref()?)?))
    }))
}

/// Returns whether the pod has terminated or is being deleted. Such a pod is replaced, so it does not explain missing
/// replicas. An evicted pod can remain in the API for days.
fn is_finished(pod: &Pod) -> bool {
    let phase = pod.status.as_ref().and_then(|status| status.phase.as_deref());
    matches!(phase, Some("Failed" | "Succeeded")) || pod.metadata.deletion_timestamp.is_some()
}

/// Returns whether the target owns the pod, directly or through a `ReplicaSet`.
fn is_own(pod: &Pod, name: &str, uid: &str) -> bool {
    let mut owners = pod.metadata.owner_references.iter().flatten();
    let is_revision = |owner: &str| {
        let hash = owner.strip_prefix(name).and_then(|rest| rest.strip_prefix('-'));
        hash.is_some_and(|hash| !hash.contains('-'))
    };
    owners.any(|owner| owner.uid == uid || is_revision(&owner.name))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn unready_pod_with_the_lowest_ordinal_is_reported_unless_it_has_terminated() {
        let pods = [
            ("web-10", "Running", "False"),
            ("web-2", "Running", "False"),
            ("web-1", "Failed", "False"),
            ("web-0", "Running", "True"),
        ];
        let pods = pods.map(|(name, phase, ready)| {
            let status = json!({"phase": phase, "conditions": [{"type": "Ready", "status": ready}]});
            serde_json::from_value(json!({"metadata": {"name": name}, "status": status})).unwrap()
        });
        assert_eq!(first_pod_problem(&pods).as_deref(), Some("pod web-2"));
    }
}
