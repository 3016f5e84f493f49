//! From the version before this one to this one, and back. Nothing is scaled for it but what the load asks for, and
//! whoever leads, of either version, goes on where the other one was.
//!
//! The version before is the commit that the Makefile names, built and installed from its own files.

use autoscaler_testkit::wait::eventually;

use crate::installation::{DEADLINE, PREVIOUS, repository};
use crate::operator::{NAMESPACE, OPERATORS, Pod};
use crate::test_namespace::{TestNamespace, with_namespace};

#[tokio::test]
async fn an_upgrade_and_the_way_back_scale_only_what_the_load_asks_for() {
    with_namespace("versions", async |ns| {
        install_previous(ns, "default").await;
        // Objects of the version before, with a status and a memory that it has written.
        ns.followed(3).await;
        let status = ns.get("metricautoscaler", "web").await["status"].clone();

        // The new one comes up as a standby while the old one leads.
        let installation = ns.installation;
        installation.keep_both_versions(true).await;
        installation.reader.run("kubectl apply -k mine").await;
        eventually("a pod of this version stands by", DEADLINE, || async {
            let pods = installation.pods(NAMESPACE, OPERATORS).await;
            let is_new = |pod: &Pod| pod.image != PREVIOUS;
            pods.iter().any(is_new).then_some(()).ok_or(format!("{pods:?}"))
        })
        .await;
        ns.load(500.0).await;
        ns.wait_ready("StatefulSet", "web", 5).await;
        led_by(ns, true).await;
        the_version_before_holds_what_is_new(ns).await;

        // It leads itself, and the old ones stand by.
        hand_over(ns).await;
        ns.load(400.0).await;
        ns.wait_ready("StatefulSet", "web", 4).await;
        led_by(ns, false).await;
        this_version_takes_it_up(ns).await;
        installation.keep_both_versions(false).await;
        installation.install().await;
        led_by(ns, false).await;
        let upgraded = ns.get("metricautoscaler", "web").await["status"].clone();
        assert_eq!(upgraded["targetUID"], status["targetUID"]);

        // And back: what the new one has written is read by the old one.
        ns.load_unseen(600.0);
        install_previous(ns, "default").await;
        led_by(ns, true).await;
        ns.wait_ready("StatefulSet", "web", 6).await;
        ns.load(200.0).await;
        ns.wait_ready("StatefulSet", "web", 2).await;
        ns.wait_condition("web", "Ready", "True").await;
        assert_eq!(ns.sizes("web"), [3, 5, 4, 6, 2]);
        ns.installation.install().await;
        led_by(ns, false).await;
    })
    .await;
}

/// The table of `docs/guide/upgrade.md`: the newer CRD with the older operator.
async fn the_version_before_holds_what_is_new(ns: &TestNamespace) {
    let query = format!("query: '{}'", ns.query());
    let dotted = format!("prometheus: {{{query}, perPod: {{podLabel: k8s.pod.name}}}}");
    let unchecked = format!("prometheus: {{{query}}}, dataChecks: Disabled");
    for (name, fields, reason) in [
        ("dotted", dotted, "InvalidSpec"),
        ("unchecked", unchecked, "ValidMetricFound"),
    ] {
        ns.workload("Deployment", name, 1).await;
        let metrics = format!("metrics: [{{{fields}, target: {{averageValue: 1k}}}}]");
        ns.beta("Deployment", name, &metrics).await;
        ns.wait_told(name, reason).await;
        assert_eq!(ns.sizes(name), Vec::<u32>::new());
    }
}

async fn this_version_takes_it_up(ns: &TestNamespace) {
    // The spec is valid now, and no series has that label.
    ns.wait_told("dotted", "WrongResultType").await;
    let unchecked = ns.get("metricautoscaler", "unchecked").await;
    assert_eq!(unchecked["spec"]["metrics"][0]["dataChecks"], "Disabled");
    let delete = ["delete", "mas", "dotted", "unchecked", "--namespace", &ns.namespace];
    ns.installation.kubectl(&delete).await;
}

/// All pods of the version before end, and others replace them. Those have not watched the Lease for as long as the pod of this
/// version, so it is the first that may take it. If only the leader ended, chance would decide.
async fn hand_over(ns: &TestNamespace) {
    eventually("this version leads", DEADLINE, || async {
        let leader = ns.installation.leader().await;
        if leader.image != PREVIOUS {
            return Ok(());
        }
        let pods = ns.installation.pods(NAMESPACE, OPERATORS).await;
        let previous = pods.iter().filter(|pod| pod.image == PREVIOUS);
        let mut end = vec!["delete", "pod", "--ignore-not-found", "--namespace", NAMESPACE];
        end.extend(previous.map(|pod| pod.name.as_str()));
        ns.installation.kubectl(&end).await;
        Err(format!("{leader:?}"))
    })
    .await;
}

/// `kubectl apply -k` of a folder of that version's own `config/`, with its image.
pub(crate) async fn install_previous(ns: &TestNamespace, folder: &str) {
    let overlay = ns.installation.cluster.directory().join("previous");
    let source = repository().join("dist/previous/source");
    std::fs::create_dir_all(&overlay).unwrap();
    for directory in ["config", "crds"] {
        let (from, to) = (source.join(directory), overlay.join(directory));
        let copied = std::process::Command::new("cp")
            .arg("--recursive")
            .arg("--no-target-directory")
            .arg(from)
            .arg(to)
            .status();
        assert!(copied.unwrap().success());
    }
    let (name, tag) = PREVIOUS.rsplit_once(':').unwrap();
    let kustomization = format!(
        "resources: [config/{folder}]\nimages:\n- {{name: localhost/metric-autoscaler, newName: {name}, newTag: {tag}}}\n"
    );
    std::fs::write(overlay.join("kustomization.yaml"), kustomization).unwrap();
    ns.installation.apply_directory(&overlay).await;
    ns.installation.wait_rolled_out().await;
    led_by(ns, true).await;
}

/// Waits until a pod of that version leads.
pub(crate) async fn led_by(ns: &TestNamespace, previous: bool) {
    eventually(&format!("the version before leads: {previous}"), DEADLINE, || async {
        let leader = ns.installation.leader().await;
        if (leader.image == PREVIOUS) == previous {
            Ok(())
        } else {
            Err(format!("{leader:?}"))
        }
    })
    .await;
}
