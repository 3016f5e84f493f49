//! Upgrades from the previous release, and rolls back. Only the load causes scaling, and each leader continues from the
//! other version's state.
//!
//! The previous release is the commit that `tools/make/image.mk` names, built and installed from its own files.

use autoscaler_testkit::wait::eventually;

use crate::installation::{DEADLINE, PREVIOUS, repository};
use crate::operator::{NAMESPACE, OPERATORS, Pod};
use crate::test_namespace::{TestNamespace, with_namespace};

#[tokio::test]
#[ignore = "needs root: make test-cluster"]
async fn upgrade_and_rollback_cause_no_extra_scaling() {
    with_namespace("versions", async |ns| {
        install_previous(ns, "default").await;
        // The previous release writes the status and the history.
        ns.start_autoscaled_web(3).await;
        let status = ns.get("metricautoscaler", "web").await["status"].clone();

        // The new version starts as a standby while the old one is the leader.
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
        previous_release_handles_new_fields(ns).await;

        // The new version becomes the leader, and the old pods are standbys.
        hand_over(ns).await;
        ns.load(400.0).await;
        ns.wait_ready("StatefulSet", "web", 4).await;
        led_by(ns, false).await;
        this_version_handles_new_fields(ns).await;
        installation.keep_both_versions(false).await;
        installation.install().await;
        led_by(ns, false).await;
        let upgraded = ns.get("metricautoscaler", "web").await["status"].clone();
        assert_eq!(upgraded["targetUID"], status["targetUID"]);

        // Roll back: the old version reads the status that the new one has written.
        ns.set_load_without_waiting(600.0);
        install_previous(ns, "default").await;
        led_by(ns, true).await;
        ns.wait_ready("StatefulSet", "web", 6).await;
        ns.load(200.0).await;
        ns.wait_ready("StatefulSet", "web", 2).await;
        ns.wait_condition("web", "ScalingActive", "True").await;
        ns.wait_condition("web", "Ready", "True").await;
        assert_eq!(ns.written_replicas("web"), [3, 5, 4, 6, 2]);
        ns.installation.install().await;
        led_by(ns, false).await;
    })
    .await;
}

/// Checks the rollback table of `docs/guide/upgrade.md`: the newer CRD with the older operator.
async fn previous_release_handles_new_fields(ns: &TestNamespace) {
    ns.workload("Deployment", "unchecked", 1).await;
    let metric = format!(
        "{{prometheus: {{query: '{}'}}, target: {{averageValue: 1k}}}}",
        ns.query()
    );
    let fields = format!("metrics: [{metric}], dataChecks: Disabled");
    ns.beta("Deployment", "unchecked", &fields).await;
    ns.wait_status_contains("unchecked", "ValidMetricFound").await;
    assert_eq!(ns.written_replicas("unchecked"), Vec::<u32>::new());
}

async fn this_version_handles_new_fields(ns: &TestNamespace) {
    let unchecked = ns.get("metricautoscaler", "unchecked").await;
    assert_eq!(unchecked["spec"]["dataChecks"], "Disabled");
    let delete = ["delete", "mas", "unchecked", "--namespace", &ns.namespace];
    ns.installation.kubectl(&delete).await;
}

/// Deletes all pods of the previous release. Their replacements have watched the Lease for less time than the new
/// version's pod, which therefore acquires it first. If only the leader were deleted, either version could win.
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

/// Runs `kubectl apply -k` on a folder of the previous release's `config/`, with that release's image.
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

/// Waits until the leader runs the previous release, or this version if `previous` is false.
pub(crate) async fn led_by(ns: &TestNamespace, previous: bool) {
    eventually(&format!("the previous release leads: {previous}"), DEADLINE, || async {
        let leader = ns.installation.leader().await;
        if (leader.image == PREVIOUS) == previous {
            Ok(())
        } else {
            Err(format!("{leader:?}"))
        }
    })
    .await;
}
