//! The kubelet of the node `fake`, whose pods have no processes.
//!
//! A scheduled pod becomes Ready at once, and a deleted one is removed at once. In between nothing is written, so a test
//! may edit a pod's status. Each claim of the default storage class gets a volume, which the controller manager binds.

use std::fmt::Debug;
use std::net::Ipv4Addr;
use std::sync::atomic::{AtomicU32, Ordering};

use futures::StreamExt;
use k8s_openapi::api::core::v1::{PersistentVolume, PersistentVolumeClaim, Pod};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use k8s_openapi::jiff::Timestamp;
use kube::api::{Api, DeleteParams, Patch, PatchParams, PostParams, Preconditions};
use kube::{Client, Resource, ResourceExt};
use kube_runtime::{WatchStreamExt, watcher};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use tokio::time::sleep;
use tokio_util::task::AbortOnDropHandle;

use super::RETRY_DELAY;
use crate::background::kubelets;

/// The Node, and the default storage class.
pub(crate) const OBJECTS: &str = include_str!("fake_node.yaml");

/// The address of the next pod.
static NEXT_ADDRESS: AtomicU32 = AtomicU32::new(Ipv4Addr::new(10, 128, 0, 1).to_bits());

/// Serves the node until the handle is dropped. `connect` is a function, because a client belongs to its runtime.
pub(crate) fn start(connect: impl FnOnce() -> Client) -> AbortOnDropHandle<()> {
    let _background = kubelets().enter();
    let client = connect();
    AbortOnDropHandle::new(tokio::spawn(async move {
        tokio::join!(
            follow(&client, "spec.nodeName=fake", run),
            follow(&client, "", provision)
        );
    }))
}

/// Calls `handle` for each revision of the selected objects, until the API server has accepted or rejected its write.
async fn follow<K, Written>(client: &Client, fields: &str, handle: impl Fn(Client, K) -> Written)
where
    K: Resource<DynamicType = ()> + Clone + Debug + DeserializeOwned + Send + 'static,
    Written: Future<Output = kube::Result<()>>,
{
    let objects = watcher(Api::<K>::all(client.clone()), watcher::Config::default().fields(fields));
    let is_rejected = |error: &kube::Error| matches!(error, kube::Error::Api(it) if matches!(it.code, 400..429));
    let settle = |object: watcher::Result<K>| async {
        let Ok(object) = object else {
            return sleep(RETRY_DELAY * 10).await;
        };
        while (handle(client.clone(), object.clone()).await).is_err_and(|error| !is_rejected(&error)) {
            sleep(RETRY_DELAY).await;
        }
    };
    objects.applied_objects().for_each_concurrent(4, settle).await;
}

async fn run(client: Client, pod: Pod) -> kube::Result<()> {
    let pods: Api<Pod> = Api::namespaced(client, &pod.namespace().unwrap_or_default());
    let phase = pod.status.as_ref().and_then(|status| status.phase.as_deref());
    if pod.metadata.deletion_timestamp.is_some() {
        let this_pod = Preconditions {
            uid: pod.uid(),
            resource_version: None,
        };
        let parameters = DeleteParams::default().grace_period(0).preconditions(this_pod);
        pods.delete(&pod.name_any(), &parameters).await?;
    } else if phase == Some("Pending") {
        // With the version, a repeated write cannot undo a test's edit.
        let patch = json!({"metadata": {"resourceVersion": pod.resource_version()}, "status": ready(&pod)});
        pods.patch_status(&pod.name_any(), &PatchParams::default(), &Patch::Strategic(patch))
            .await?;
    }
    Ok(())
}

/// Returns the status of a pod that has just become Ready.
fn ready(pod: &Pod) -> Value {
    let (now, spec) = (Time(Timestamp::now()), pod.spec.clone().unwrap_or_default());
    let address = Ipv4Addr::from_bits(NEXT_ADDRESS.fetch_add(1, Ordering::Relaxed));
    let gates = spec
        .readiness_gates
        .iter()
        .flatten()
        .map(|it| it.condition_type.as_str());
    let kinds = ["PodReadyToStartContainers", "Initialized", "ContainersReady", "Ready"];
    let conditions: Vec<Value> = (kinds.into_iter().chain(gates))
        .map(|kind| json!({"type": kind, "status": "True", "lastTransitionTime": now}))
        .collect();
    let containers = spec.containers.iter().map(|container| {
        json!({
            "name": container.name, "image": container.image, "imageID": "", "ready": true, "started": true,
            "restartCount": 0, "state": {"running": {"startedAt": now}},
        })
    });
    json!({
        "phase": "Running", "startTime": now, "hostIP": "10.127.0.1", "podIP": address, "podIPs": [{"ip": address}],
        "conditions": conditions, "containerStatuses": containers.collect::<Vec<_>>(),
    })
}

async fn provision(client: Client, claim: PersistentVolumeClaim) -> kube::Result<()> {
    let (uid, spec) = (claim.uid().unwrap_or_default(), claim.spec.clone().unwrap_or_default());
    let is_ours = spec.storage_class_name.as_deref() == Some("testkit");
    if !is_ours || spec.volume_name.is_some() || claim.metadata.deletion_timestamp.is_some() {
        return Ok(());
    }
    let volume = json!({
        "metadata": {"name": format!("claim-{uid}")},
        "spec": {
            "storageClassName": "testkit", "accessModes": spec.access_modes, "claimRef": claim.object_ref(&()),
            "capacity": spec.resources.and_then(|resources| resources.requests),
            "hostPath": {"path": format!("/nowhere/{uid}")},
        },
    });
    let volume: PersistentVolume = serde_json::from_value(volume).map_err(kube::Error::SerdeError)?;
    Api::all(client).create(&PostParams::default(), &volume).await?;
    Ok(())
}
