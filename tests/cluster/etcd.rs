//! `examples/etcd` on real nodes: real etcd in pods that find each other by name, its own readers as the load, its own scrape
//! configuration, and somebody who writes all the while. The operator has the rights that the guide gives it.
//!
//! Replaced are the images, for there is no registry: this machine's curl, and the etcd that the tests have anyway. The readers
//! read as fast as they are told to and not as the machine can, the target is made for them, and nothing waits for windows
//! of minutes.

use std::fs;
use std::net::SocketAddr;
use std::time::Duration;

use autoscaler_testkit::etcd::Writer;
use autoscaler_testkit::revisions::Revisions;
use autoscaler_testkit::wait::patiently;

use crate::example::{apply, read};
use crate::installation::repository;
use crate::test_namespace::{TestNamespace, with_namespace};

/// Members come and go one by one, each with looks and times of its own.
const PATIENCE: Duration = Duration::from_mins(15);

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
async fn real_etcd_in_pods_becomes_five_members_and_three_again_and_every_write_is_kept() {
    with_namespace("etcd", async |ns| {
        give_rights(ns).await;
        let files = ["workload.yaml", "autoscaler.yaml"].map(|file| (file, read(ns, "etcd", file)));
        apply(ns, &files, &[IMAGES, SOON].concat()).await;
        let (reader, writer) = (writer(ns), writer(ns));
        wait_joined(ns, &reader, 3).await;

        let plane = &ns.installation.cluster.plane;
        let revisions = Revisions::watch(plane, &ns.namespace, "etcd").await.unwrap();
        let cycle = async {
            // Half a megabyte a second for each of the four: a tenth of it would do.
            let load = read(ns, "etcd", "load.yaml");
            let limited = load.replace("curl --silent --output", "curl --silent --limit-rate 500k --output");
            assert_ne!(load, limited, "the readers read in another way");
            apply(ns, &[("load.yaml", limited)], IMAGES).await;
            wait_joined(ns, &reader, 5).await;
            let end = ["delete", "deployment", "etcd-reader", "--namespace", &ns.namespace];
            ns.installation.kubectl(&end).await;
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
        assert_eq!(ns.sizes("etcd"), [2, 3, 4, 5, 4, 3]);
    })
    .await;
}

/// The `RoleBinding` of `docs/guide/stateful.md`, in this namespace.
async fn give_rights(ns: &TestNamespace) {
    let page = fs::read_to_string(repository().join("docs/guide/stateful.md")).unwrap();
    let (_, rights) = page.split_once("\n### Rights\n").unwrap();
    let (_, block) = rights.split_once("```yaml\n").unwrap();
    let (binding, _) = block.split_once("```").unwrap();
    let own = format!("namespace: {}}}\nroleRef", ns.namespace);
    let bound = binding.replace("namespace: messaging}\nroleRef", &own);
    assert_ne!(bound, binding, "the guide binds in another namespace");
    ns.installation.apply(&bound).await;
}

/// From outside of the cluster, by the address of each pod: its name is known inside only.
fn writer(ns: &TestNamespace) -> Writer<impl AsyncFn(&str) -> Option<SocketAddr>> {
    Writer::new("etcd", 5, async move |pod: &str| {
        let pod = ns.installation.object("Pod", &ns.namespace, pod).await.ok()?;
        let address = pod["status"]["podIP"].as_str()?.parse().ok()?;
        Some(SocketAddr::new(address, CLIENTS))
    })
}

/// Waits until the set has so many pods, each lists exactly these as members, and nothing more is under way.
async fn wait_joined(ns: &TestNamespace, reader: &Writer<impl AsyncFn(&str) -> Option<SocketAddr>>, count: u32) {
    patiently(&format!("{count} members, and as many pods"), PATIENCE, || async {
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
