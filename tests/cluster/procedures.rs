//! Follows the manual's procedures that stop all autoscaling: the pause of `operate.md`, and the uninstall of
//! `install.md`.

use acceptance::docs::marked;
use autoscaler_testkit::wait::eventually_slowly;

use crate::guides::left;
use crate::installation::DEADLINE;
use crate::operator::{NAMESPACE, OPERATORS};
use crate::test_namespace::{TestNamespace, with_namespace, with_unchecked_namespace};

#[tokio::test]
#[ignore = "needs root: make test-cluster"]
async fn nothing_scales_from_the_second_command_of_the_pause_until_it_is_ended() {
    with_namespace("pause", async |ns| {
        let installation = ns.installation;
        let reader = &installation.reader;
        ns.start_autoscaled_web(2).await;
        assert_eq!(installation.pods(NAMESPACE, OPERATORS).await.len(), 2);
        let pause = marked("pause-all").remove(0);
        let commands: Vec<&str> = pause.lines().collect();
        let (stop, start) = commands.split_at(2);

        reader.run(&stop.join("\n")).await;
        let paused = ns.since_now();
        assert_eq!(installation.objects("Pod", NAMESPACE, OPERATORS).await.len(), 0);
        ns.load(400.0).await;
        reader.run(&start.join("\n")).await;
        assert_eq!(installation.pods(NAMESPACE, OPERATORS).await.len(), 2);
        ns.wait_status_contains("web", r#""effectiveMode":"Paused""#).await;
        let listed = reader.run(&format!("kubectl get mas -n {}", ns.namespace)).await;
        assert!(listed.contains(" Paused "), "{listed}");
        installation.wait_evaluations(&installation.leader().await, 3).await;
        assert_eq!(paused.written_replicas("web"), [0; 0]);
        ns.wait_ready("StatefulSet", "web", 2).await;

        reader.follow(&marked("resume-all")).await;
        ns.wait_ready("StatefulSet", "web", 4).await;
        assert_eq!(paused.written_replicas("web"), [4]);
    })
    .await;
}

#[tokio::test]
#[ignore = "needs root: make test-cluster"]
async fn uninstall_leaves_no_workload_asleep_or_stopped() {
    with_unchecked_namespace("uninstall", async |ns| {
        let reader = &ns.installation.reader;
        // The procedure covers all namespaces, so those of earlier tests must not vanish in the middle of it.
        reader
            .run("kubectl wait namespace --field-selector=status.phase=Terminating --for=delete --timeout=5m")
            .await;
        ns.start_autoscaled_web(2).await;
        start_targets_at_zero(ns).await;
        // An autoscaler whose target is missing must not stop the procedure.
        ns.autoscale("Deployment", "missing").await;
        ns.wait_condition("missing", "Ready", "False").await;

        let pause = marked("uninstall-pause").remove(0);
        reader.run(&pause).await;
        eventually_slowly("every row shows Paused and <none>", DEADLINE, || async {
            let table = reader.run(pause.lines().last().unwrap()).await;
            let is_done = |row: &str| row.split_whitespace().skip(1).eq(["Paused", "<none>"]);
            table.lines().skip(1).all(is_done).then_some(()).ok_or(table.clone())
        })
        .await;
        let paused = ns.since_now();
        let backup = reader.run("cat autoscalers.yaml").await;
        assert!(backup.contains("name: asleep"), "{backup}");

        reader.follow(&marked("uninstall-wake")).await;
        // Step 3 gives `web` the fixed size of its peak, which is more than the load needs.
        let scale = format!("kubectl -n {} scale statefulset/web --replicas=3", ns.namespace);
        reader.run(&scale).await;
        ns.workload("StatefulSet", "web", 3).await;
        // The operator still runs, and must not undo these steps.
        let leader = ns.installation.leader().await;
        ns.installation.wait_evaluations(&leader, 8).await;
        reader.follow(&marked("uninstall-delete")).await;
        assert_eq!(reader.run("kubectl get mas -A -o name").await, "");
        reader.follow(&marked("uninstall-kubectl")).await;
        reader.follow(&marked("uninstall-all")).await;

        assert_eq!(left(ns).await, [""; 0]);
        for (kind, name, replicas) in [
            ("StatefulSet", "web", 3),
            ("Deployment", "asleep", 1),
            ("Deployment", "stopped", 1),
        ] {
            ns.wait_ready(kind, name, replicas).await;
            assert_eq!(paused.written_replicas(name), [0; 0], "{name}");
        }
    })
    .await;
}

/// Creates the Deployment `asleep`, which its autoscaler has scaled to zero, and `stopped`, whose autoscaler a user has
/// paused to scale it to zero.
async fn start_targets_at_zero(ns: &TestNamespace) {
    let jobs = format!("jobs{{namespace=\"{}\"}}", ns.namespace);
    ns.installation.exporter.set(&jobs, 0.0);
    ns.workload("Deployment", "asleep", 1).await;
    ns.wait_ready("Deployment", "asleep", 1).await;
    let fields = format!(
        "minReplicas: 0, cooldown: {{scaleToZeroSeconds: 0}}, behavior: {{scaleDown: {{stabilizationWindowSeconds: 0}}}}, \
         metrics: [{{prometheus: {{query: 'sum({jobs})'}}, target: {{averageValue: 1}}}}]"
    );
    ns.beta("Deployment", "asleep", &fields).await;

    ns.workload("Deployment", "stopped", 1).await;
    ns.autoscale("Deployment", "stopped").await;
    ns.wait_ready("Deployment", "stopped", 2).await;
    let variables = format!("NS={} MAS=stopped TARGET=deployment/stopped REPLICAS=0", ns.namespace);
    let stop = format!("{variables}\n{}", marked("override")[0]);
    ns.installation.reader.run(&stop).await;
    ns.wait_status_contains("stopped", r#""effectiveMode":"Paused""#).await;
    ns.wait_ready("Deployment", "stopped", 0).await;
    ns.wait_status_contains("asleep", "Asleep").await;
    ns.wait_ready("Deployment", "asleep", 0).await;
}
