//! Finds the pods of the operator and of Prometheus, the leader among them, and the leader's metrics.

use std::time::Duration;

use autoscaler_testkit::node::Machine;
use autoscaler_testkit::wait::eventually;
use serde_json::{Value, json};

use crate::installation::{DEADLINE, Installation};

pub(crate) const NAMESPACE: &str = "metric-autoscaler";

/// The label selector of the operator's pods.
pub(crate) const OPERATORS: &str = "app.kubernetes.io/name=metric-autoscaler";

const OPERATOR: &str = "deployment/metric-autoscaler";

/// A running pod.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Pod {
    pub(crate) name: String,
    pub(crate) node: String,
    pub(crate) image: String,
    /// The ID of the pod's only container.
    pub(crate) container_id: String,
    ip: String,
}

impl Installation {
    /// Starts a rolling restart of the operator.
    pub(crate) async fn restart_operator(&self) {
        let restart = ["rollout", "restart", OPERATOR, "--namespace", NAMESPACE];
        self.kubectl(&restart).await;
    }

    /// If `both` is true, stalls rollouts so that old and new pods run together: no new pod counts as available.
    pub(crate) async fn keep_both_versions(&self, both: bool) {
        let (available, deadline) = if both { (3_600, 7_200) } else { (0, 600) };
        let times = json!({"spec": {"minReadySeconds": available, "progressDeadlineSeconds": deadline}}).to_string();
        let patch = ["patch", OPERATOR, "--namespace", NAMESPACE, "--patch", &times];
        self.kubectl(&patch).await;
    }

    /// Waits until the operator's rollout is complete.
    pub(crate) async fn wait_rolled_out(&self) {
        self.cluster.wait_rollout(NAMESPACE, OPERATOR).await.unwrap();
    }

    /// Returns the leader's pod. The Lease's holder is the pod's name, followed by `_` and a suffix for the process.
    pub(crate) async fn leader(&self) -> Pod {
        eventually("one of the operator's pods leads", DEADLINE, || async {
            let lease = self.object("Lease", NAMESPACE, "metric-autoscaler").await;
            let lease = lease.map_err(|error| error.to_string())?;
            let holder = lease["spec"]["holderIdentity"].as_str().unwrap_or_default();
            let holder = holder.split_once('_').map_or(holder, |(pod, _)| pod).to_owned();
            let pods = self.pods(NAMESPACE, OPERATORS).await;
            let named = format!("{holder:?} of {pods:?}");
            pods.into_iter().find(|pod| pod.name == holder).ok_or(named)
        })
        .await
    }

    /// Waits until a pod other than `than` is the leader.
    pub(crate) async fn wait_other_leader(&self, than: &Pod) -> Pod {
        eventually("another pod leads", DEADLINE, || async {
            let leader = self.leader().await;
            if leader.name == than.name {
                Err(format!("{leader:?}"))
            } else {
                Ok(leader)
            }
        })
        .await
    }

    /// The pod of Prometheus.
    pub(crate) async fn prometheus(&self) -> Pod {
        eventually("the pod of Prometheus runs", DEADLINE, || async {
            let mut pods = self.pods("monitoring", "app=prometheus").await;
            if pods.len() == 1 {
                Ok(pods.remove(0))
            } else {
                Err(format!("{pods:?}"))
            }
        })
        .await
    }

    /// Returns the running pods with these labels that are not terminating.
    pub(crate) async fn pods(&self, namespace: &str, selector: &str) -> Vec<Pod> {
        let pods = self.objects("Pod", namespace, selector).await;
        pods.iter().filter_map(running).collect()
    }

    /// The node that a pod runs on.
    pub(crate) fn machine(&self, pod: &Pod) -> &Machine {
        let mut machines = self.cluster.machines.iter();
        machines.find(|machine| machine.name == pod.node).unwrap()
    }

    /// Waits until the leader has run `count` more evaluations.
    pub(crate) async fn wait_evaluations(&self, leader: &Pod, count: u32) {
        let before = evaluations(leader).await.unwrap();
        eventually(&format!("{count} further evaluations"), DEADLINE, || async {
            let now = evaluations(leader).await?;
            if now >= before + f64::from(count) {
                Ok(())
            } else {
                Err(format!("{now} after {before}"))
            }
        })
        .await;
    }
}

fn running(pod: &Value) -> Option<Pod> {
    let text = |path: &str| pod.pointer(path).and_then(Value::as_str).map(str::to_owned);
    let status = pod.pointer("/status/containerStatuses/0")?;
    let runs = status["state"]["running"].is_object() && pod["metadata"]["deletionTimestamp"].is_null();
    runs.then_some(())?;
    let id = text("/status/containerStatuses/0/containerID")?;
    Some(Pod {
        name: text("/metadata/name")?,
        node: text("/spec/nodeName")?,
        image: text("/spec/containers/0/image")?,
        container_id: id.trim_start_matches("containerd://").to_owned(),
        ip: text("/status/podIP")?,
    })
}

/// Returns the pod's evaluation count. It reads the pod directly, because a test may have stopped Prometheus.
async fn evaluations(pod: &Pod) -> Result<f64, String> {
    let client = reqwest::Client::builder()
        .no_proxy()
        .timeout(Duration::from_secs(10))
        .build()
        .unwrap();
    let answer = client.get(format!("http://{}:8080/metrics", pod.ip)).send().await;
    let text = answer
        .map_err(|error| error.to_string())?
        .text()
        .await
        .map_err(|error| error.to_string())?;
    let counts = text
        .lines()
        .filter(|line| line.starts_with("metric_autoscaler_evaluations_total"));
    Ok(counts
        .filter_map(|line| line.rsplit(' ').next()?.parse::<f64>().ok())
        .sum())
}
