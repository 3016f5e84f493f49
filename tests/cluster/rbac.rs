//! Checks that the operator's service account has every RBAC permission that it needs, and no other.

use autoscaler_testkit::audit::AuditLog;
use autoscaler_testkit::rights::Right;
use autoscaler_testkit::wait::eventually;
use serde_json::Value;

use crate::installation::DEADLINE;
use crate::operator::NAMESPACE;
use crate::test_namespace::{OPERATOR, TestNamespace, with_namespace};

const KINDS: [&str; 3] = ["Deployment", "ReplicaSet", "StatefulSet"];

#[tokio::test]
#[ignore = "needs root: make test-cluster"]
async fn installed_operator_uses_every_granted_permission_and_needs_no_other() {
    with_namespace("rights", async |ns| {
        install_keda(ns).await;
        ns.load(300.0).await;
        for kind in KINDS {
            let name = kind.to_lowercase();
            ns.workload(kind, &name, 1).await;
            ns.autoscale(kind, &name).await;
        }
        for kind in KINDS {
            let name = kind.to_lowercase();
            ns.wait_ready(kind, &name, 3).await;
            // After a manual change, the operator reads the target directly.
            let by_hand = ["scale", kind, &name, "--replicas=2", "--namespace", &ns.namespace];
            ns.installation.kubectl(&by_hand).await;
            ns.wait_ready(kind, &name, 3).await;
        }
        follow_pods(ns).await;
        write_over_a_stale_version(ns).await;
        accept_a_profile(ns).await;
        lose_the_lease(ns).await;
        discover_keda(ns).await;

        let mut rights = role(ns, &["clusterrole", "metric-autoscaler"]).await;
        rights.extend(role(ns, &["role", "metric-autoscaler-leader", "--namespace", NAMESPACE]).await);
        assert!(!rights.is_empty());
        // A permission may be used by any test. Denials count only in this test, because an uninstall revokes the
        // permissions of running pods.
        let all = ns.installation.audit.since(AuditLog::start()).unwrap();
        let own: Vec<_> = all.into_iter().filter(|request| request.user == OPERATOR).collect();
        // `describe::shortage` in the API server suite covers listing events, and `metrics.rs` covers the metrics APIs.
        let is_used_elsewhere = |right: &Right| {
            (right.verb.as_str(), right.resource.as_str()) == ("list", "events")
                || right.group.ends_with("metrics.k8s.io")
        };
        let is_used = |right: &Right| is_used_elsewhere(right) || own.iter().any(|request| right.allows(request));
        let unused = rights.iter().filter(|right| !is_used(right));
        assert_eq!(unused.collect::<Vec<_>>(), Vec::<&Right>::new());
    })
    .await;
}

/// Reads a role from the API server, including the rules that the control plane has aggregated.
pub(crate) async fn role(ns: &TestNamespace, named: &[&str]) -> Vec<Right> {
    let get = [&["get"], named, &["--output=json"]].concat();
    let role: Value = serde_json::from_str(&ns.installation.kubectl(&get).await).unwrap();
    Right::in_role(&role)
}

/// Each pod exports 150 and the target is 100, so the StatefulSet scales up to its maximum.
async fn follow_pods(ns: &TestNamespace) {
    ns.workload("StatefulSet", "own", 2).await;
    ns.wait_ready("StatefulSet", "own", 2).await;
    let query = format!("query: 'own_load{{namespace=\"{}\"}}', perPod: {{}}", ns.namespace);
    ns.autoscale_by("StatefulSet", "own", &query).await;
    ns.wait_ready("StatefulSet", "own", 8).await;
}

/// Creates a profile, waits until the operator has accepted it, and deletes it.
async fn accept_a_profile(ns: &TestNamespace) {
    ns.installation
        .apply(include_str!("../../config/profiles/vernemq.yaml"))
        .await;
    let accepted = [
        "--for=condition=Accepted",
        "--timeout=300s",
        "membershipprofile/vernemq",
    ];
    ns.installation.kubectl(&[&["wait"], &accepted[..]].concat()).await;
    ns.installation
        .kubectl(&["delete", "membershipprofile", "vernemq"])
        .await;
}

/// Edits the autoscaler, so that the operator's cached version is out of date.
async fn write_over_a_stale_version(ns: &TestNamespace) {
    let annotate = [
        "annotate",
        "metricautoscaler",
        "deployment",
        "edited=true",
        "--namespace",
        &ns.namespace,
    ];
    ns.installation.kubectl(&annotate).await;
    ns.load(200.0).await;
    ns.wait_ready("Deployment", "deployment", 2).await;
}

async fn lose_the_lease(ns: &TestNamespace) {
    let leader = ns.installation.leader().await;
    ns.installation
        .kubectl(&["delete", "lease", "metric-autoscaler", "--namespace", NAMESPACE])
        .await;
    eventually("there is a Lease again, and a leader", DEADLINE, || async {
        let found = ns.installation.object("Lease", NAMESPACE, "metric-autoscaler").await;
        found.map(drop).map_err(|error| format!("{} led: {error}", leader.name))
    })
    .await;
    ns.installation.leader().await;
}

/// Installs the CRD of KEDA's `ScaledObjects`.
async fn install_keda(ns: &TestNamespace) {
    ns.installation
        .apply(include_str!("manifests/scaled-objects.yaml"))
        .await;
    let established = [
        "--for=condition=Established",
        "--timeout=300s",
        "customresourcedefinition/scaledobjects.keda.sh",
    ];
    ns.installation.kubectl(&[&["wait"], &established[..]].concat()).await;
}

/// Restarts the operator, because a new leader discovers KEDA at once, and a running one only every five minutes.
async fn discover_keda(ns: &TestNamespace) {
    ns.installation.restart_operator().await;
    ns.installation.wait_rolled_out().await;
    eventually("ScaledObjects are watched", DEADLINE, || async {
        let watched = |verb: &str| {
            let requests = ns.requests();
            requests
                .iter()
                .any(|request| request.resource == "scaledobjects" && request.verb == verb)
        };
        watched("list") && watched("watch")
    })
    .await;
}
