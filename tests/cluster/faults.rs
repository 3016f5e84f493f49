//! Injects faults into the operator, Prometheus and the nodes while the load changes. Each replica count must be
//! written exactly once, and real pods must follow.

use std::collections::BTreeSet;

use autoscaler_testkit::audit::AuditLog;
use autoscaler_testkit::wait::eventually;

use crate::installation::DEADLINE;
use crate::operator::{NAMESPACE, Pod};
use crate::test_namespace::{OPERATOR, TestNamespace, with_namespace};

#[tokio::test]
#[ignore = "needs root: make test-cluster"]
async fn operator_rollout_neither_loses_nor_repeats_a_scale_up() {
    with_namespace("rollout", async |ns| {
        ns.start_autoscaled_web(1).await;
        let before = ns.installation.leader().await;
        ns.set_load_without_waiting(300.0);
        ns.installation.restart_operator().await;
        ns.wait_ready("StatefulSet", "web", 3).await;
        ns.installation.wait_rolled_out().await;
        ns.installation.wait_other_leader(&before).await;
        ns.load(200.0).await;
        ns.wait_ready("StatefulSet", "web", 2).await;
        assert_eq!(ns.written_replicas("web"), [3, 2]);
    })
    .await;
}

#[tokio::test]
#[ignore = "needs root: make test-cluster"]
async fn standby_takes_over_when_the_leader_pod_is_deleted() {
    with_namespace("deleted", async |ns| {
        ns.start_autoscaled_web(2).await;
        let before = ns.installation.leader().await;
        ns.installation
            .kubectl(&["delete", "pod", &before.name, "--namespace", NAMESPACE, "--wait=false"])
            .await;
        ns.load(400.0).await;
        ns.wait_ready("StatefulSet", "web", 4).await;
        ns.installation.wait_other_leader(&before).await;
        assert_eq!(ns.written_replicas("web"), [2, 4]);
    })
    .await;
}

/// The kubelet restarts the container in the same pod, so the new process has the identity that already holds the
/// Lease.
#[tokio::test]
#[ignore = "needs root: make test-cluster"]
async fn oom_killed_leader_does_not_repeat_a_scale_write() {
    with_namespace("oom", async |ns| {
        ns.start_autoscaled_web(1).await;
        let before = ns.installation.leader().await;
        let machine = ns.installation.machine(&before);
        machine.exhaust_memory(&before.container_id).await.unwrap();
        ns.load(300.0).await;
        wait_killed(ns, &before).await;
        ns.wait_ready("StatefulSet", "web", 3).await;
        ns.installation.leader().await;
        ns.load(200.0).await;
        ns.wait_ready("StatefulSet", "web", 2).await;
        assert_eq!(ns.written_replicas("web"), [3, 2]);
        ns.installation.wait_rolled_out().await;
    })
    .await;
}

async fn wait_killed(ns: &TestNamespace, leader: &Pod) {
    eventually("the kubelet reports that the leader was killed", DEADLINE, || async {
        let pod = ns.installation.object("Pod", NAMESPACE, &leader.name).await.unwrap();
        let status = &pod["status"]["containerStatuses"][0];
        let reasons = ["lastState", "state"].map(|state| status[state]["terminated"]["reason"].clone());
        if reasons.contains(&"OOMKilled".into()) {
            Ok(())
        } else {
            Err(status.to_string())
        }
    })
    .await;
}

/// Drains the leader's node. The operator's and the workload's pods are recreated on the other node.
#[tokio::test]
#[ignore = "needs root: make test-cluster"]
async fn operator_keeps_scaling_when_the_leaders_node_is_drained() {
    with_namespace("drain", async |ns| {
        ns.start_autoscaled_web(3).await;
        let before = ns.installation.leader().await;
        let drain = [
            "drain",
            &before.node,
            "--ignore-daemonsets",
            "--delete-emptydir-data",
            "--timeout=300s",
        ];
        ns.set_load_without_waiting(500.0);
        ns.installation.kubectl(&drain).await;
        ns.wait_ready("StatefulSet", "web", 5).await;
        let after = ns.installation.wait_other_leader(&before).await;
        assert_ne!(after.node, before.node);
        ns.load(200.0).await;
        ns.wait_ready("StatefulSet", "web", 2).await;
        assert_eq!(ns.written_replicas("web"), [3, 5, 2]);
        ns.installation.kubectl(&["uncordon", &before.node]).await;
        ns.installation.wait_rolled_out().await;
    })
    .await;
}

/// Kills the Prometheus process, and then moves its pod to the other node.
#[tokio::test]
#[ignore = "needs root: make test-cluster"]
async fn no_scale_down_while_prometheus_is_unavailable() {
    with_namespace("prometheus", async |ns| {
        ns.start_autoscaled_web(4).await;
        let installation = ns.installation;
        let before = installation.prometheus().await;
        installation
            .machine(&before)
            .kill_container(&before.container_id)
            .unwrap();
        eventually("Prometheus runs again in its pod", DEADLINE, || async {
            let now = installation.prometheus().await;
            (now.name == before.name && now.container_id != before.container_id)
                .then_some(())
                .ok_or(format!("{now:?}"))
        })
        .await;
        ns.load(400.0).await;
        ns.wait_condition("web", "ScalingActive", "True").await;

        scale_prometheus(ns, "0").await;
        ns.set_load_without_waiting(100.0);
        ns.wait_condition("web", "ScalingActive", "False").await;
        let leader = installation.leader().await;
        installation.wait_evaluations(&leader, 3).await;
        assert_eq!(
            ns.written_replicas("web"),
            [4],
            "no scale-down while the metric is unavailable"
        );

        installation.kubectl(&["cordon", &before.node]).await;
        scale_prometheus(ns, "1").await;
        let after = installation.prometheus().await;
        assert_ne!(after.node, before.node);
        ns.wait_ready("StatefulSet", "web", 1).await;
        installation.kubectl(&["uncordon", &before.node]).await;
        assert_eq!(ns.written_replicas("web"), [4, 1]);
    })
    .await;
}

async fn scale_prometheus(ns: &TestNamespace, replicas: &str) {
    let replicas = format!("--replicas={replicas}");
    ns.installation
        .kubectl(&["scale", "deployment/prometheus", "--namespace=monitoring", &replicas])
        .await;
    let wait = [
        "--namespace=monitoring",
        "--for=delete",
        "--timeout=300s",
        "pod",
        "--selector=app=prometheus",
    ];
    if replicas.ends_with('0') {
        ns.installation.kubectl(&[&["wait"], &wait[..]].concat()).await;
    }
}

/// Rotates the API server's signing key, and restarts the kubelets so that they request new tokens at once instead of
/// within an hour. Then the API server stops trusting the old key.
#[tokio::test]
#[ignore = "needs root: make test-cluster"]
async fn operator_keeps_scaling_after_its_token_is_rotated() {
    with_namespace("token", async |ns| {
        ns.start_autoscaled_web(1).await;
        let plane = &ns.installation.cluster.plane;
        let old = credentials(ns);
        plane.renew_token_key().await.unwrap();
        for machine in &ns.installation.cluster.machines {
            machine.kubelet.restart().await.unwrap();
        }
        eventually("the operator uses a new token", DEADLINE, || async {
            if credentials(ns) == old {
                Err(format!("{old:?}"))
            } else {
                Ok(())
            }
        })
        .await;
        let mark = ns.installation.audit.mark().unwrap();
        plane.distrust_old_tokens().await.unwrap();
        ns.load(300.0).await;
        ns.wait_ready("StatefulSet", "web", 3).await;
        ns.load(200.0).await;
        ns.wait_ready("StatefulSet", "web", 2).await;
        assert_eq!(ns.written_replicas("web"), [3, 2]);
        let since = ns.installation.audit.since(mark).unwrap();
        let used = since
            .iter()
            .filter(|request| request.user == OPERATOR && request.code < 300);
        assert!(
            used.clone().all(|request| !old.contains(&request.credential)),
            "the old token was still good"
        );
    })
    .await;
}

/// Returns all tokens that the operator has used.
fn credentials(ns: &TestNamespace) -> BTreeSet<String> {
    let all = ns.installation.audit.since(AuditLog::start()).unwrap();
    let own = all.into_iter().filter(|request| request.user == OPERATOR);
    own.map(|request| request.credential).collect()
}
