//! Runs `examples/etcd` on real nodes, with its own load and scrape configuration, under continuous writes. The
//! operator has the RBAC permissions that the guide grants.
//!
//! The test uses local images, because no registry is reachable. It also limits the readers' rate, lowers the target to
//! match, and removes the stabilization windows.

use std::net::SocketAddr;
use std::time::Duration;

use acceptance::docs::marked;
use autoscaler_testkit::etcd::Writer;
use autoscaler_testkit::revisions::Revisions;
use autoscaler_testkit::wait::{eventually, eventually_slowly};

use crate::example::{apply, read};
use crate::test_namespace::{TestNamespace, with_namespace};

/// The timeout for a whole scale-up or scale-down, in which members join or leave one by one.
const TIMEOUT: Duration = Duration::from_mins(15);

const CLIENTS: u16 = 2379;

const IMAGES: &str = "images:
- {name: curlimages/curl, newName: localhost/curl, newTag: '1'}
- {name: gcr.io/etcd-development/etcd, newName: localhost/etcd, newTag: '1'}
";

const SOON: &str = "patches:
- target: {kind: MetricAutoscaler}
  patch: |
    - {op: add, path: /spec/intervalSeconds, value: 5}
    - {op: replace, path: /spec/maxReplicas, value: 5}
    - {op: replace, path: /spec/metrics/0/target/averageValue, value: 100k}
    - {op: replace, path: /spec/cooldown, value: {scaleUpSeconds: 0, scaleDownSeconds: 0}}
    - {op: add, path: /spec/behavior, value: {scaleDown: {stabilizationWindowSeconds: 0}}}
";

#[tokio::test]
#[ignore = "needs root: make test-cluster"]
async fn m8_etcd_scales_from_3_to_5_to_3_and_through_a_short_pulse_without_losing_a_write() {
    with_namespace("etcd", async |ns| {
        bind_membership_role(ns).await;
        let files = ["workload.yaml", "autoscaler.yaml"].map(|file| (file, read(ns, "etcd", file)));
        apply(ns, &files, &[IMAGES, SOON].concat()).await;
        let (reader, writer) = (writer(ns), writer(ns));
        wait_joined(ns, &reader, 3).await;

        let plane = &ns.installation.cluster.plane;
        let revisions = Revisions::watch(plane, &ns.namespace, "etcd").await.unwrap();
        let cycle = async {
            // Each of the four readers gets 500 kB/s, ten times what the scale-up needs.
            let load = read(ns, "etcd", "extras/load.yaml");
            let limited = load.replace("curl --silent --output", "curl --silent --limit-rate 500k --output");
            assert_ne!(load, limited, "load.yaml has no curl command to limit");
            apply(ns, &[("extras/load.yaml", limited)], IMAGES).await;
            wait_joined(ns, &reader, 5).await;
            let end = ["delete", "deployment", "etcd-reader", "--namespace", &ns.namespace];
            ns.installation.kubectl(&end).await;
            wait_joined(ns, &reader, 3).await;
            pulse(ns).await;
            wait_joined(ns, &reader, 3).await;
        };
        tokio::select! {
            never = writer.write() => match never {},
            () = cycle => {}
        }

        let write_log = writer.into_write_log();
        assert!(
            write_log.written.len() > 100,
            "{} writes in all",
            write_log.written.len()
        );
        for pod in ["etcd-0", "etcd-1", "etcd-2"] {
            assert_eq!(
                reader.lost(pod, &write_log).await.unwrap(),
                Vec::<String>::new(),
                "{pod}"
            );
        }
        assert_eq!(write_log.sizes().iter().max(), Some(&5), "{:?}", write_log.sizes());
        assert_eq!(write_log.broken(&revisions.seen().unwrap()), Vec::<String>::new());
        assert_eq!(ns.written_replicas("etcd"), [2, 3, 4, 5, 4, 3, 4, 3]);
        let last = ns.get("MetricAutoscaler", "etcd").await["status"]["membership"]["lastResult"].to_string();
        assert!(last.contains("scaled down from 4 to 3"), "{last}");
        // The namespace's deletion may remove the RoleBinding first, and the next test would see a denied request.
        let delete = ["delete", "mas", "etcd", "-n", &ns.namespace];
        ns.installation.kubectl(&delete).await;
    })
    .await;
}

/// Makes the writer's traffic call for more members, but only until the fourth pod has a node.
async fn pulse(ns: &TestNamespace) {
    let set_target = async |value: &str| {
        let patch =
            format!(r#"[{{"op": "replace", "path": "/spec/metrics/0/target/averageValue", "value": "{value}"}}]"#);
        ns.installation
            .kubectl(&["patch", "mas", "etcd", "-n", &ns.namespace, "--type=json", "-p", &patch])
            .await;
    };
    set_target("1m").await;
    eventually("the fourth pod has a node", TIMEOUT, || async {
        let pod = ns.installation.object("Pod", &ns.namespace, "etcd-3").await;
        pod.is_ok_and(|pod| pod["spec"]["nodeName"].is_string())
    })
    .await;
    set_target("100k").await;
}

/// Applies the guide's `RoleBinding` in this namespace.
async fn bind_membership_role(ns: &TestNamespace) {
    let [binding] = marked("membership-binding").try_into().unwrap();
    let own = format!("namespace: {}}}\nroleRef", ns.namespace);
    let bound = binding.replace("namespace: messaging}\nroleRef", &own);
    assert_ne!(
        bound, binding,
        "the guide's RoleBinding is not in the namespace messaging"
    );
    ns.installation.apply(&bound).await;
}

/// Creates a client that connects to pod IPs, because the pods' DNS names resolve only inside the cluster.
fn writer(ns: &TestNamespace) -> Writer<impl AsyncFn(&str) -> Option<SocketAddr>> {
    Writer::new("etcd", 5, async move |pod: &str| {
        let pod = ns.installation.object("Pod", &ns.namespace, pod).await.ok()?;
        let address = pod["status"]["podIP"].as_str()?.parse().ok()?;
        Some(SocketAddr::new(address, CLIENTS))
    })
}

/// Waits until the StatefulSet has `count` pods, each lists exactly these members, and no operation is in progress.
async fn wait_joined(ns: &TestNamespace, reader: &Writer<impl AsyncFn(&str) -> Option<SocketAddr>>, count: u32) {
    eventually_slowly(&format!("{count} members, and as many pods"), TIMEOUT, || async {
        let set = ns.get("StatefulSet", "etcd").await;
        let counts =
            ["/spec/replicas", "/status/replicas", "/status/readyReplicas"].map(|path| set.pointer(path).cloned());
        if counts.iter().flatten().filter(|found| **found == count).count() != counts.len() {
            return Err(format!("{counts:?}"));
        }
        reader.agree(usize::try_from(count).unwrap()).await?;
        let status = &ns.get("MetricAutoscaler", "etcd").await["status"];
        let conditions = status["conditions"].as_array().into_iter().flatten();
        let mut stable = conditions.filter(|found| found["type"] == "MembershipStable");
        let rests = status["operation"].is_null() && stable.any(|stable| stable["status"] == "True");
        rests.then_some(()).ok_or_else(|| status.to_string())
    })
    .await;
}
