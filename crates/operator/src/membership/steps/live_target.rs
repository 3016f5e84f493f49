//! Reads a target, its pods and related objects directly from the API server. A cache could lag behind the changes that
//! an operation has made (M3, M4).

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;

use autoscaler_api::profile::Workload;
use autoscaler_core::Replicas;
use autoscaler_core::membership::{Fact, Gate, GateTime, PROOF_LIFETIME, TargetState};
use autoscaler_member_client::{Cluster, Container, Credential, Pod, Tls};
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1;
use k8s_openapi::api::core::v1::{Namespace, Node};
use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use kube::api::ListParams;
use kube::core::{Selector, SelectorExt};
use kube::{Api, Client, ResourceExt};

use crate::api_server::guard::{ApiGuard, CallError};
use crate::api_server::rbac::MissingBinding;
use crate::clock::BootTime;
use crate::membership::state::newcomers::PodTimes;
use crate::membership::state::pod_start::PodStart;
use crate::workload::scale_target::rolls;

/// The taint with which an administrator marks a node as shut down (KEP-2268).
const OUT_OF_SERVICE: &str = "node.kubernetes.io/out-of-service";

/// A failed request to the API server.
#[derive(Debug, thiserror::Error)]
pub(super) enum ApiError {
    /// The operator lacks an RBAC permission.
    #[error("{0}")]
    Forbidden(MissingBinding),
    /// Any other failure.
    #[error(transparent)]
    Call(#[from] CallError),
}

/// The current state of a `StatefulSet` and its pods.
#[derive(Debug)]
pub(super) struct LiveTarget {
    /// The input for the state machine.
    pub target: TargetState,
    /// The resourceVersion of the `StatefulSet`.
    pub resource_version: String,
    /// The input for the member client.
    pub cluster: Cluster,
    /// The start and readiness times of the pods, by UID.
    pub times: BTreeMap<String, PodTimes>,
    /// The pods that the target owns.
    pod_objects: Vec<v1::Pod>,
    /// The spec of the pod template.
    pub pod_template: Option<Box<v1::PodSpec>>,
    /// The hooks and the claims of the pods.
    pub workload: Workload,
    /// Whether `podManagementPolicy` is `OrderedReady`, so that a pod is created only when all lower ones are Ready.
    is_ordered: bool,
    /// The names of the `volumeClaimTemplates`.
    pub claim_templates: Vec<String>,
}

impl LiveTarget {
    /// Returns the pod with this ordinal.
    pub(super) fn pod_object(&self, ordinal: u32) -> Option<&v1::Pod> {
        let name = format!("{}-{ordinal}", self.cluster.target);
        self.pod_objects
            .iter()
            .find(|pod| pod.metadata.name.as_ref() == Some(&name))
    }

    /// Returns an explanation and advice if `OrderedReady` keeps Kubernetes from creating the pod with this ordinal.
    pub(super) fn blocked_by_ordering(&self, ordinal: u32) -> Option<String> {
        let Cluster { pods, target, .. } = &self.cluster;
        let is_missing = self.target.ordinals().contains(&ordinal) && pods.iter().all(|pod| pod.ordinal != ordinal);
        let unready = pods.iter().find(|pod| pod.ordinal < ordinal && !pod.is_ready)?;
        (self.is_ordered && is_missing).then(|| {
            format!(
                "Kubernetes creates its pod only when {} is Ready, because podManagementPolicy is OrderedReady; if \
                 that pod waits for the others, delete StatefulSet {target} with --cascade=orphan, and create it with \
                 podManagementPolicy: Parallel",
                unready.name
            )
        })
    }
}

/// Reads one target and its related objects from the API server.
pub(super) struct Reader<'a> {
    pub(super) client: &'a Client,
    pub(super) guard: &'a ApiGuard,
    pub(super) namespace: &'a str,
    pub(super) name: &'a str,
    /// Whether the operator is installed for a single namespace.
    pub(super) is_namespaced: bool,
}

impl Reader<'_> {
    /// Reads the `StatefulSet` and the pods that it owns. Returns `None` if it does not exist.
    pub(super) async fn live_target(
        &self,
        domain: &str,
        credential: Option<Credential>,
        tls: Option<Tls>,
    ) -> Result<Option<LiveTarget>, ApiError> {
        let Self {
            client,
            guard,
            namespace,
            name,
            ..
        } = *self;
        let api: Api<StatefulSet> = Api::namespaced(client.clone(), namespace);
        let found = guard.read("read the target", api.get_opt(name)).await;
        let Some(target) = found.map_err(|error| self.to_api_error(error, "get", "get statefulsets"))? else {
            return Ok(None);
        };
        let spec = target.spec.clone().unwrap_or_default();
        let selector = Selector::try_from(spec.selector.clone()).unwrap_or_default();
        let pods: Api<v1::Pod> = Api::namespaced(client.clone(), namespace);
        let own = ListParams::default().labels_from(&selector);
        let all = guard.read("list the pods of the target", pods.list(&own)).await;
        let all = all.map_err(|error| self.to_api_error(error, "list", "list pods"))?;
        let uid = target.uid().unwrap_or_default();
        let own: Vec<v1::Pod> = all.items.into_iter().filter(|pod| is_owned(pod, &uid)).collect();
        let mut known: Vec<Pod> = own.iter().filter_map(|pod| member_pod(pod, name)).collect();
        known.sort_by_key(|pod| pod.ordinal);
        Ok(Some(LiveTarget {
            target: state(&target),
            resource_version: target.resource_version().unwrap_or_default(),
            cluster: Cluster {
                namespace: namespace.to_owned(),
                target: name.to_owned(),
                service: spec.service_name.clone().unwrap_or_default(),
                domain: domain.to_owned(),
                pods: known,
                credential,
                tls,
            },
            workload: Workload::from_spec(&serde_json::json!(spec)),
            is_ordered: spec.pod_management_policy.as_deref() != Some("Parallel"),
            times: own.iter().filter_map(|pod| Some((pod.uid()?, times(pod)))).collect(),
            pod_objects: own,
            pod_template: spec.template.spec.map(Box::new),
            claim_templates: spec
                .volume_claim_templates
                .unwrap_or_default()
                .iter()
                .map(ResourceExt::name_any)
                .collect(),
        }))
    }

    /// Returns the UID of the pod with this ordinal. A pod that is missing from the list is also looked up by name
    /// (M4).
    pub(super) async fn pod(&self, live: &LiveTarget, ordinal: u32) -> Result<Option<String>, ApiError> {
        if let Some(pod) = live.cluster.pods.iter().find(|pod| pod.ordinal == ordinal) {
            return Ok(Some(pod.uid.clone()));
        }
        let pod = self.live_pod(&format!("{}-{ordinal}", self.name)).await?;
        Ok(pod.and_then(|pod| pod.metadata.uid))
    }

    /// Reads a pod by name.
    pub(super) async fn live_pod(&self, name: &str) -> Result<Option<v1::Pod>, ApiError> {
        let api: Api<v1::Pod> = Api::namespaced(self.client.clone(), self.namespace);
        let found = self.guard.read("read the pod", api.get_opt(name)).await;
        found.map_err(|error| self.to_api_error(error, "get", "get pods"))
    }

    /// Returns the `PodDisruptionBudget`s that cover the pods, as gates. They apply only before the first drain step,
    /// because the drain itself uses up an allowed disruption.
    pub(super) async fn budgets(&self, live: &LiveTarget) -> Result<Vec<Gate>, ApiError> {
        let api: Api<PodDisruptionBudget> = Api::namespaced(self.client.clone(), self.namespace);
        let all = self
            .guard
            .read("list disruption budgets", api.list(&ListParams::default()))
            .await;
        let all = all.map_err(|error| self.to_api_error(error, "list", "list poddisruptionbudgets"))?;
        let covers = |budget: &PodDisruptionBudget| {
            let selector = budget.spec.as_ref().and_then(|spec| spec.selector.clone());
            let selector = selector.and_then(|selector| Selector::try_from(selector).ok());
            selector.is_some_and(|selector| live.pod_objects.iter().any(|pod| selector.matches(pod.labels())))
        };
        Ok(all
            .items
            .iter()
            .filter(|budget| covers(budget))
            .map(budget_gate)
            .collect())
    }

    /// Returns the nodes on which a deleted pod may still run: those that are neither Ready nor tainted as out of
    /// service (M4).
    pub(super) async fn unreachable_nodes(&self) -> Result<Vec<String>, ApiError> {
        let api: Api<Node> = Api::all(self.client.clone());
        let nodes = self.guard.read("list nodes", api.list(&ListParams::default())).await;
        let nodes = nodes.map_err(|error| match MissingBinding::to_nodes(&error) {
            Some(permission) => ApiError::Forbidden(permission),
            None => ApiError::Call(error),
        })?;
        let unreachable = nodes.iter().filter(|node| !is_ready(node) && !is_out_of_service(node));
        Ok(unreachable.map(ResourceExt::name_any).collect())
    }

    /// Returns whether the namespace is being deleted or is gone (M13).
    pub(super) async fn is_namespace_going(&self) -> Result<bool, ApiError> {
        let api: Api<Namespace> = Api::all(self.client.clone());
        let found = self.guard.read("read the namespace", api.get_opt(self.namespace)).await;
        let found = found.map_err(|error| self.to_api_error(error, "get", "get namespaces"))?;
        Ok(found.is_none_or(|found| found.metadata.deletion_timestamp.is_some()))
    }

    pub(super) fn to_api_error(&self, error: CallError, verb: &str, what: &'static str) -> ApiError {
        match MissingBinding::from_error(&error, (verb, what), self.namespace, self.is_namespaced) {
            Some(permission) => ApiError::Forbidden(permission),
            None => ApiError::Call(error),
        }
    }
}

fn state(target: &StatefulSet) -> TargetState {
    let spec = target.spec.clone().unwrap_or_default();
    let status = target.status.clone().unwrap_or_default();
    let start = spec.ordinals.and_then(|ordinals| ordinals.start).unwrap_or(0);
    let is_going = target.metadata.deletion_timestamp.is_some();
    // A deletion with `--cascade=orphan` keeps the pods. Users do this to recreate the `StatefulSet` (M14).
    let leaves_pods = target.finalizers().iter().any(|finalizer| finalizer == "orphan");
    TargetState {
        uid: target.uid().unwrap_or_default(),
        generation: target.metadata.generation.unwrap_or_default(),
        replicas: Replicas::from(spec.replicas.unwrap_or(1)),
        first_ordinal: u32::try_from(start).unwrap_or(0),
        is_settled: !is_going
            && status.observed_generation == target.metadata.generation
            && !rolls(&serde_json::json!(target)),
        is_going: is_going && !leaves_pods,
    }
}

fn is_owned(pod: &v1::Pod, uid: &str) -> bool {
    pod.owner_references()
        .iter()
        .any(|owner| owner.controller == Some(true) && owner.uid == uid)
}

fn member_pod(pod: &v1::Pod, target: &str) -> Option<Pod> {
    let name = pod.metadata.name.clone()?;
    let ordinal = name.strip_prefix(target)?.strip_prefix('-')?.parse().ok()?;
    let (spec, status) = (pod.spec.as_ref()?, pod.status.clone().unwrap_or_default());
    let is_terminating = pod.metadata.deletion_timestamp.is_some();
    // The IP of a terminated pod may already belong to another pod (kubernetes/kubernetes issue 109414).
    let has_ended = matches!(status.phase.as_deref(), Some("Failed" | "Succeeded"));
    let ip = status.pod_ip.as_deref().filter(|_| !has_ended);
    let ip: Option<IpAddr> = ip.and_then(|ip| ip.parse().ok());
    let conditions = status.conditions.unwrap_or_default();
    let is_ready = conditions
        .iter()
        .any(|found| found.type_ == "Ready" && found.status == "True");
    Some(Pod {
        name,
        ordinal,
        uid: pod.metadata.uid.clone()?,
        ip,
        host_network: spec.host_network.unwrap_or(false),
        is_ready: is_ready && !is_terminating,
        is_terminating,
        is_credential_withheld: false,
        containers: status
            .container_statuses
            .unwrap_or_default()
            .iter()
            .map(container)
            .collect(),
    })
}

fn times(pod: &v1::Pod) -> PodTimes {
    let empty = v1::PodStatus::default();
    let status = pod.status.as_ref().unwrap_or(&empty);
    let mut conditions = status.conditions.iter().flatten();
    let ready = conditions.find(|found| found.type_ == "Ready" && found.status == "True");
    let started =
        |container: &v1::ContainerStatus| Some(container.state.as_ref()?.running.as_ref()?.started_at.as_ref()?.0);
    PodTimes {
        start: PodStart::from_pod(pod),
        running_since: status.container_statuses.iter().flatten().filter_map(started).max(),
        ready_since: ready.map(|ready| ready.last_transition_time.as_ref().map_or_default(|at| at.0)),
    }
}

fn container(status: &v1::ContainerStatus) -> Container {
    let state = status.state.as_ref();
    Container {
        name: status.name.clone(),
        is_running: state.is_some_and(|state| state.running.is_some()),
    }
}

fn budget_gate(budget: &PodDisruptionBudget) -> Gate {
    let status = budget.status.clone().unwrap_or_default();
    let is_current = status.observed_generation == budget.metadata.generation;
    let is_open = if is_current {
        Fact::from(status.disruptions_allowed.is_some_and(|allowed| allowed >= 1))
    } else {
        Fact::Unknown
    };
    Gate {
        name: format!("PodDisruptionBudget {}", budget.name_any()),
        time: GateTime::Start,
        is_open,
    }
}

fn is_ready(node: &Node) -> bool {
    let conditions = node.status.as_ref().and_then(|status| status.conditions.as_ref());
    let mut conditions = conditions.into_iter().flatten();
    conditions.any(|found| found.type_ == "Ready" && found.status == "True")
}

fn is_out_of_service(node: &Node) -> bool {
    let taints = node.spec.as_ref().and_then(|spec| spec.taints.as_ref());
    taints.into_iter().flatten().any(|taint| taint.key == OUT_OF_SERVICE)
}

/// Returns the time after which a read at `read_at` no longer justifies a removal (M2, M26).
pub(super) fn proof_expiry(read_at: BootTime) -> BootTime {
    read_at.plus(Duration::try_from(PROOF_LIFETIME).unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::api_server::scripted::{ScriptedServer, pods, stateful_set};

    /// Requests to members, and with them the credential, go only to the pods of `LiveTarget::cluster`.
    #[tokio::test]
    async fn r10_pod_that_the_target_does_not_own_is_not_a_member() {
        let pod = |name: &str, kind: &str, uid: &str, controller: bool| {
            let owner =
                json!({"apiVersion": "apps/v1", "kind": kind, "name": "web", "uid": uid, "controller": controller});
            let metadata = json!({"name": name, "uid": name, "labels": {"app": "web"}, "ownerReferences": [owner]});
            json!({"metadata": metadata, "spec": {"containers": []}, "status": {"podIP": "127.0.0.1"}})
        };
        let server = ScriptedServer::default();
        let spec = json!({"replicas": 3, "selector": {"matchLabels": {"app": "web"}}, "template": {}});
        server.serve(
            &stateful_set("web"),
            json!({"metadata": {"name": "web", "uid": "target"}, "spec": spec}),
        );
        let selected = [
            pod("web-0", "StatefulSet", "target", true),
            pod("web-1", "PodSet", "unreadable", true),
            pod("web-2", "StatefulSet", "target", false),
        ];
        server.serve_list(&pods(), &selected);
        let reader = Reader {
            client: &server.client(),
            guard: &ScriptedServer::clock_and_guard().1,
            namespace: "default",
            name: "web",
            is_namespaced: false,
        };
        let live = reader.live_target("cluster.local", None, None).await.unwrap().unwrap();
        let members: Vec<_> = live.cluster.pods.iter().map(|pod| pod.name.as_str()).collect();
        assert_eq!(members, ["web-0"]);
    }

    #[test]
    fn m14_deletion_that_orphans_the_pods_does_not_count_as_target_removal() {
        let seen = |finalizers: &[&str]| {
            let metadata = json!({"deletionTimestamp": "2026-01-01T00:00:00Z", "finalizers": finalizers});
            let state = state(&serde_json::from_value(json!({"metadata": metadata})).unwrap());
            (state.is_going, state.is_settled)
        };
        assert_eq!(seen(&["foregroundDeletion"]), (true, false));
        assert_eq!(seen(&["orphan"]), (false, false));
    }

    #[test]
    fn m10_pod_blocked_by_ordered_ready_is_reported_with_its_blocker() {
        let pod = |ordinal: u32, is_ready: bool| Pod {
            name: format!("broker-{ordinal}"),
            ordinal,
            uid: String::new(),
            ip: None,
            host_network: false,
            is_ready,
            is_terminating: false,
            is_credential_withheld: false,
            containers: Vec::new(),
        };
        let live = |is_ordered: bool, is_ready: bool| LiveTarget {
            target: TargetState {
                replicas: Replicas::new(2),
                ..state(&StatefulSet::default())
            },
            resource_version: String::new(),
            cluster: Cluster {
                namespace: String::new(),
                target: "broker".to_owned(),
                service: String::new(),
                domain: String::new(),
                pods: vec![pod(0, is_ready)],
                credential: None,
                tls: None,
            },
            times: BTreeMap::new(),
            pod_objects: Vec::new(),
            is_ordered,
            claim_templates: Vec::new(),
            pod_template: None,
            workload: Workload::from_spec(&json!({})),
        };
        let why = live(true, false).blocked_by_ordering(1).unwrap();
        insta::assert_snapshot!(why);
        assert_eq!(live(false, false).blocked_by_ordering(1), None);
        assert_eq!(live(true, true).blocked_by_ordering(1), None);
        assert_eq!(live(true, false).blocked_by_ordering(0), None);
    }
}
