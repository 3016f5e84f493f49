//! A minimal kubelet for the local control plane, which runs each pod as a local process.
//!
//! Each pod gets its own address in 127.0.0.0/8, and each claim a directory. The kubelet reports `podIP` and Ready, and
//! restarts exited processes under the same UID. On deletion it runs preStop, sends SIGTERM, and sends SIGKILL after
//! the grace period.
//!
//! A pod selects this node with `nodeSelector: {kubernetes.io/hostname: <node>}` and a toleration of
//! `testkit.metricautoscaler.dev/node`. `pod_command.rs` describes how the pod spec is interpreted. There is no
//! isolation, and there are no init containers, startup probes or images.

pub(crate) mod fake_node;
pub mod sets;

mod pod_command;
mod pod_worker;
mod probe;
mod status;

use std::collections::BTreeMap;
use std::io;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures::StreamExt;
use k8s_openapi::api::core::v1::{Node, Pod};
use kube::api::{Api, ListParams, Patch, PatchParams, PostParams, WatchEvent, WatchParams};
use kube::{Client, ResourceExt};
use serde_json::{Value, json};
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio::time::sleep;

use crate::background::kubelets;
use crate::hosts::{Hosts, new_address};
use crate::plane::ControlPlane;
use crate::process::{Process, ProcessError, Signal};
use crate::recorder::CallLog;
use crate::scratch::Scratch;
use pod_worker::PodWorker;
use status::until;

/// The annotation that makes a pod reuse the address of the previous pod with its name. It stands in for a stable DNS
/// name, for systems that identify their members by name. The value is ignored.
const STABLE_ADDRESS: &str = "testkit.metricautoscaler.dev/stable-address";

/// The taint that keeps other pods off this node.
const TAINT: &str = "testkit.metricautoscaler.dev/node";

const RETRY_DELAY: Duration = Duration::from_millis(100);

/// An error of the test kubelet.
#[derive(Debug, thiserror::Error)]
pub enum KubeletError {
    /// The kubelet's directory could not be created.
    #[error("failed to create the kubelet's directory")]
    File(#[from] io::Error),
    /// The Node object could not be created or updated.
    #[error("failed to write a Node")]
    Api(#[from] kube::Error),
    /// The pod has no running process.
    #[error("pod {0} has no running process")]
    NotRunning(String),
    /// A signal could not be sent to the pod's process.
    #[error(transparent)]
    Process(#[from] ProcessError),
}

/// A command from the kubelet to a pod's worker.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Order {
    Run,
    /// The pod has a deletion timestamp, so it is stopped gracefully.
    Delete,
    /// The pod object or the node is gone, so the process is killed at once.
    Kill,
}

/// The kubelet's record of one pod on this node.
#[derive(Debug)]
struct PodEntry {
    namespace: String,
    name: String,
    address: Ipv4Addr,
    orders: watch::Sender<Order>,
    grace: Option<u64>,
    process: Option<Arc<Process>>,
}

/// The state shared between the kubelet and its pod workers.
struct Shared {
    client: Client,
    node: String,
    hosts: Hosts,
    root: PathBuf,
    log: CallLog,
    /// Whether the API server can be reached.
    reachable: watch::Sender<bool>,
    pods: Mutex<BTreeMap<String, PodEntry>>,
    addresses: Mutex<BTreeMap<String, Ipv4Addr>>,
}

/// A node with its kubelet. Dropping it kills the pods' processes, but leaves the pod objects.
pub struct Kubelet {
    shared: Arc<Shared>,
    syncing: JoinHandle<()>,
    scratch: Scratch,
}

impl Kubelet {
    /// Registers a node with this name, and starts running the pods that are scheduled to it.
    pub async fn start(plane: &ControlPlane, node: &str) -> Result<Self, KubeletError> {
        let scratch = Scratch::new("testkit-kubelet-")?;
        let root = scratch.path().to_owned();
        let client = {
            let _background = kubelets().enter();
            plane.client_as_admin()
        };
        let shared = Arc::new(Shared {
            client,
            node: node.to_owned(),
            hosts: Hosts::open(root.join("hosts"))?,
            log: CallLog::create(&root.join("calls"))?,
            root,
            reachable: watch::Sender::new(true),
            pods: Mutex::default(),
            addresses: Mutex::default(),
        });
        shared.register().await?;
        let syncing = kubelets().spawn(sync(Arc::clone(&shared)));
        Ok(Self {
            shared,
            syncing,
            scratch,
        })
    }

    /// Returns the name of the node.
    pub fn node(&self) -> &str {
        &self.shared.node
    }

    /// Returns the log of all calls to recorded ports.
    pub fn log(&self) -> &CallLog {
        &self.shared.log
    }

    /// Returns the directory that contains the logs, the claims and the file `calls`.
    pub fn directory(&self) -> &Path {
        self.scratch.path()
    }

    /// Returns the directory that backs the claim with this UID.
    pub fn claim_directory(&self, uid: &str) -> PathBuf {
        self.shared.claim_directory(uid)
    }

    /// Returns a pod's address if its process is running.
    pub fn address(&self, namespace: &str, name: &str) -> Option<Ipv4Addr> {
        let pods = self.shared.pods();
        let mut of_name = pods
            .values()
            .filter(|pod| pod.namespace == namespace && pod.name == name);
        of_name.find(|pod| pod.process.is_some()).map(|pod| pod.address)
    }

    /// Sends a signal to a pod's process: SIGKILL to simulate a crash, or SIGSTOP to simulate a hang.
    pub fn signal(&self, namespace: &str, name: &str, signal: Signal) -> Result<(), KubeletError> {
        let process = {
            let pods = self.shared.pods();
            let mut of_name = pods
                .values()
                .filter(|pod| pod.namespace == namespace && pod.name == name);
            of_name.find_map(|pod| pod.process.clone())
        };
        let process = process.ok_or_else(|| KubeletError::NotRunning(name.to_owned()))?;
        Ok(process.signal(signal)?)
    }

    /// Cuts the node off from the API server. Its pods keep running, but their status is no longer updated.
    pub async fn partition(&self) -> Result<(), KubeletError> {
        self.shared.reachable.send_replace(false);
        self.shared.set_node_ready("Unknown").await
    }

    /// Ends a partition. Pods that were deleted during the partition are stopped now.
    pub async fn heal(&self) -> Result<(), KubeletError> {
        self.shared.reachable.send_replace(true);
        self.shared.set_node_ready("True").await
    }

    /// Simulates the loss of the machine: kills all pod processes and stops reporting.
    pub async fn lose(&self) -> Result<(), KubeletError> {
        self.shared.reachable.send_replace(false);
        self.shared.kill_all();
        self.shared.set_node_ready("Unknown").await
    }
}

impl Drop for Kubelet {
    fn drop(&mut self) {
        self.syncing.abort();
        self.shared.kill_all();
    }
}

impl std::fmt::Debug for Kubelet {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter
            .debug_struct("Kubelet")
            .field("node", &self.shared.node)
            .finish_non_exhaustive()
    }
}

impl Shared {
    fn pods(&self) -> MutexGuard<'_, BTreeMap<String, PodEntry>> {
        self.pods.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn claim_directory(&self, uid: &str) -> PathBuf {
        self.root.join("claims").join(uid)
    }

    fn address_of(&self, pod: &Pod) -> Ipv4Addr {
        let is_stable = pod.annotations().contains_key(STABLE_ADDRESS);
        let key = if is_stable {
            format!("{}/{}", pod.namespace().unwrap_or_default(), pod.name_any())
        } else {
            pod.uid().unwrap_or_default()
        };
        let mut addresses = self.addresses.lock().unwrap_or_else(PoisonError::into_inner);
        *addresses.entry(key).or_insert_with(new_address)
    }

    fn started(&self, uid: &str, process: &Arc<Process>) {
        if let Some(entry) = self.pods().get_mut(uid) {
            entry.process = Some(Arc::clone(process));
        }
    }

    fn ended(&self, uid: &str) {
        if let Some(entry) = self.pods().get_mut(uid) {
            entry.process = None;
        }
    }

    fn grace_of(&self, uid: &str) -> Option<u64> {
        self.pods().get(uid)?.grace
    }

    fn kill_all(&self) {
        for entry in self.pods().values() {
            entry.orders.send_replace(Order::Kill);
            if let Some(process) = &entry.process {
                process.kill();
            }
        }
    }

    async fn register(&self) -> Result<(), KubeletError> {
        let node = json!({
            "metadata": {"name": self.node, "labels": {"kubernetes.io/hostname": self.node, "kubernetes.io/os": "linux"}},
            "spec": {"taints": [{"key": TAINT, "effect": "NoSchedule"}]},
        });
        let node: Node = serde_json::from_value(node).expect("a constant node");
        let nodes: Api<Node> = Api::all(self.client.clone());
        nodes.create(&PostParams::default(), &node).await?;
        self.set_node_ready("True").await
    }

    /// Sets the node's Ready condition. `Unknown` stands in for the node lifecycle controller after missed heartbeats.
    async fn set_node_ready(&self, ready: &str) -> Result<(), KubeletError> {
        let room = json!({"cpu": "1k", "memory": "1Ti", "ephemeral-storage": "1Ti", "pods": "1k"});
        let status: Value = json!({"status": {
            "conditions": [{"type": "Ready", "status": ready, "reason": "Testkit"}],
            "addresses": [{"type": "InternalIP", "address": "127.0.0.1"}, {"type": "Hostname", "address": self.node}],
            "capacity": room, "allocatable": room,
        }});
        let nodes: Api<Node> = Api::all(self.client.clone());
        nodes
            .patch_status(&self.node, &PatchParams::default(), &Patch::Strategic(status))
            .await?;
        Ok(())
    }

    /// Handles an added or modified pod: starts its worker, or forwards its deletion to the worker.
    fn sync_pod(self: &Arc<Self>, pod: &Pod) {
        let uid = pod.uid().unwrap_or_default();
        let grace = pod
            .metadata
            .deletion_grace_period_seconds
            .and_then(|grace| u64::try_from(grace).ok());
        let order = if pod.metadata.deletion_timestamp.is_some() {
            Order::Delete
        } else {
            Order::Run
        };
        let mut pods = self.pods();
        if let Some(entry) = pods.get_mut(&uid) {
            entry.grace = grace;
            entry.orders.send_if_modified(|now| {
                let changes = *now == Order::Run && order == Order::Delete;
                if changes {
                    *now = order;
                }
                changes
            });
            return;
        }
        let ended = pod.status.as_ref().and_then(|status| status.phase.as_deref());
        if matches!(ended, Some("Succeeded" | "Failed")) && order == Order::Run {
            return;
        }
        let (orders, receiver) = watch::channel(order);
        pods.insert(
            uid.clone(),
            PodEntry {
                namespace: pod.namespace().unwrap_or_default(),
                name: pod.name_any(),
                address: self.address_of(pod),
                orders,
                grace,
                process: None,
            },
        );
        drop(pods);
        let (shared, worker) = (
            Arc::clone(self),
            PodWorker::new(Arc::clone(self), pod.clone(), receiver),
        );
        tokio::spawn(async move {
            worker.run().await;
            shared.pods().remove(&uid);
        });
    }

    /// Handles a full list of the node's pods, and kills any running pod that is not in the list.
    fn sync_all_pods(self: &Arc<Self>, pods: &[Pod]) {
        let known: Vec<String> = pods.iter().filter_map(ResourceExt::uid).collect();
        for (uid, entry) in self.pods().iter() {
            if !known.contains(uid) {
                entry.orders.send_replace(Order::Kill);
            }
        }
        for pod in pods {
            self.sync_pod(pod);
        }
    }

    fn vanished(&self, pod: &Pod) {
        if let Some(entry) = self.pods().get(&pod.uid().unwrap_or_default()) {
            entry.orders.send_replace(Order::Kill);
        }
    }
}

/// Lists and watches the node's pods whenever the API server is reachable.
async fn sync(shared: Arc<Shared>) {
    let pods: Api<Pod> = Api::all(shared.client.clone());
    let fields = format!("spec.nodeName={}", shared.node);
    loop {
        until(shared.reachable.subscribe(), true).await;
        tokio::select! {
            () = until(shared.reachable.subscribe(), false) => {}
            () = follow(&shared, &pods, &fields) => sleep(RETRY_DELAY).await,
        }
    }
}

/// Lists the pods, and then handles watch events until the watch ends or fails.
async fn follow(shared: &Arc<Shared>, pods: &Api<Pod>, fields: &str) {
    let Ok(listed) = pods.list(&ListParams::default().fields(fields)).await else {
        return;
    };
    shared.sync_all_pods(&listed.items);
    let version = listed.metadata.resource_version.unwrap_or_default();
    let Ok(events) = pods.watch(&WatchParams::default().fields(fields), &version).await else {
        return;
    };
    let mut events = std::pin::pin!(events);
    while let Some(Ok(event)) = events.next().await {
        match event {
            WatchEvent::Added(pod) | WatchEvent::Modified(pod) => shared.sync_pod(&pod),
            WatchEvent::Deleted(pod) => shared.vanished(&pod),
            WatchEvent::Bookmark(_) => {}
            WatchEvent::Error(_) => return,
        }
    }
}
