//! Builds a pod's status, and writes it to the API server whenever that is reachable.

use std::net::Ipv4Addr;

use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use k8s_openapi::jiff::Timestamp;
use kube::Api;
use kube::api::{DeleteParams, Patch, PatchParams, Preconditions};
use serde_json::{Value, json};
use tokio::sync::watch;
use tokio::time::{Duration, sleep};

/// The delay between retries of an API request.
const RETRY_DELAY: Duration = Duration::from_millis(100);

/// The state of a container.
#[derive(Debug, Clone, PartialEq)]
pub(super) enum Container {
    Waiting {
        reason: String,
        message: String,
    },
    Running {
        since: Timestamp,
    },
    Terminated {
        code: i32,
        since: Timestamp,
        at: Timestamp,
        id: String,
    },
}

impl Container {
    fn state(&self) -> Value {
        match self {
            Self::Waiting { reason, message } => json!({"waiting": {"reason": reason, "message": message}}),
            Self::Running { since } => json!({"running": {"startedAt": Time(*since)}}),
            Self::Terminated { code, since, at, id } => {
                let reason = if *code == 0 { "Completed" } else { "Error" };
                json!({"terminated": {
                    "exitCode": code, "reason": reason, "startedAt": Time(*since), "finishedAt": Time(*at), "containerID": id,
                }})
            }
        }
    }
}

/// The pod status that the kubelet reports.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Status {
    pub(super) phase: &'static str,
    pub(super) address: Ipv4Addr,
    pub(super) started: Timestamp,
    pub(super) is_ready: bool,
    pub(super) ready_changed: Timestamp,
    pub(super) name: String,
    pub(super) image: String,
    pub(super) restarts: i32,
    pub(super) id: String,
    pub(super) now: Container,
    pub(super) before: Option<Container>,
}

impl Status {
    fn json(&self) -> Value {
        let condition = |kind: &str, holds: bool, since: Timestamp| {
            let status = if holds { "True" } else { "False" };
            json!({"type": kind, "status": status, "lastTransitionTime": Time(since)})
        };
        let has_started = matches!(self.now, Container::Running { .. });
        json!({
            "phase": self.phase,
            "hostIP": "127.0.0.1",
            "podIP": self.address,
            "podIPs": [{"ip": self.address}],
            "startTime": Time(self.started),
            "conditions": [
                condition("PodReadyToStartContainers", true, self.started),
                condition("Initialized", true, self.started),
                condition("ContainersReady", self.is_ready, self.ready_changed),
                condition("Ready", self.is_ready, self.ready_changed),
            ],
            "containerStatuses": [{
                "name": self.name,
                "image": self.image,
                "imageID": "",
                "containerID": self.id,
                "ready": self.is_ready,
                "started": has_started,
                "restartCount": self.restarts,
                "state": self.now.state(),
                "lastState": self.before.as_ref().map_or_else(|| json!({}), Container::state),
            }],
        })
    }
}

/// A handle to one pod object, identified by both name and UID.
#[derive(Clone)]
pub(super) struct Object {
    pub(super) pods: Api<Pod>,
    pub(super) name: String,
    pub(super) uid: String,
}

impl Object {
    /// Writes the latest status after each change, once the API server is reachable. Ends when the sender is dropped.
    pub(super) async fn publish_statuses(
        self,
        mut statuses: watch::Receiver<Option<Status>>,
        reachable: watch::Receiver<bool>,
    ) {
        while statuses.changed().await.is_ok() {
            loop {
                until(reachable.clone(), true).await;
                let status = statuses.borrow_and_update().clone();
                let Some(status) = status else { break };
                let patch = json!({"metadata": {"uid": self.uid}, "status": status.json()});
                let result = self
                    .pods
                    .patch_status(&self.name, &PatchParams::default(), &Patch::Strategic(patch))
                    .await;
                if result.is_ok() || self.is_gone().await {
                    break;
                }
                sleep(RETRY_DELAY).await;
            }
        }
    }

    /// Deletes the pod object. Call this only after its process has exited.
    pub(super) async fn remove(&self, reachable: watch::Receiver<bool>) {
        let parameters = DeleteParams {
            grace_period_seconds: Some(0),
            preconditions: Some(Preconditions {
                uid: Some(self.uid.clone()),
                resource_version: None,
            }),
            ..DeleteParams::default()
        };
        loop {
            until(reachable.clone(), true).await;
            if self.pods.delete(&self.name, &parameters).await.is_ok() || self.is_gone().await {
                return;
            }
            sleep(RETRY_DELAY).await;
        }
    }

    /// Returns whether the pod was deleted or replaced. A failed write does not prove that, since the API server may be
    /// busy.
    async fn is_gone(&self) -> bool {
        let found = self.pods.get_opt(&self.name).await;
        found.is_ok_and(|pod| pod.is_none_or(|pod| pod.metadata.uid.as_ref() != Some(&self.uid)))
    }
}

/// Waits until `receiver` has `value`. Never completes if the sender is dropped first.
pub(super) async fn until(mut receiver: watch::Receiver<bool>, value: bool) {
    if receiver.wait_for(|now| *now == value).await.is_err() {
        std::future::pending::<()>().await;
    }
}
