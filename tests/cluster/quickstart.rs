//! Runs the commands of `docs/quickstart.md` on a cluster without the operator, with each way to start the operator.

use acceptance::docs::marked;

use crate::guides::left;
use crate::installation::FROM_DOCKERFILE;
use crate::reader::Reader;
use crate::test_namespace::{TestNamespace, with_unchecked_namespace};

#[tokio::test]
#[ignore = "needs root: make test-cluster"]
async fn quick_start_commands_scale_the_sample_workload_up_and_down() {
    with_unchecked_namespace("quickstart", async |ns| {
        let reader = &ns.installation.reader;
        ns.installation.uninstall().await;
        reader.follow(&marked("quickstart-install")).await;
        reader.follow(&marked("quickstart-sample")).await;
        scale_up_and_down(ns).await;
        let written = ns.in_namespace("quickstart").written_replicas("web");
        assert!(written.contains(&4) && written.last() == Some(&1), "{written:?}");

        reader.follow(&marked("quickstart-clean-up")).await;
        assert_eq!(left(ns).await, [""; 0]);
    })
    .await;
}

#[tokio::test]
#[ignore = "needs root: make test-cluster"]
async fn make_deploy_runs_the_dockerfiles_image_and_make_undeploy_keeps_the_autoscalers() {
    with_unchecked_namespace("deploy", async |ns| {
        let reader = &ns.installation.reader;
        ns.installation.uninstall().await;
        let deploy = format!("make deploy IMG={FROM_DOCKERFILE}");
        let install = marked("quickstart-install").concat();
        let printed = reader
            .run(&install.replace("kubectl apply -k config/default", &deploy))
            .await;
        assert!(printed.starts_with("kubectl context: "), "{printed}");
        reader.follow(&marked("quickstart-sample")).await;
        scale_up_and_down(ns).await;
        assert_eq!(ns.installation.leader().await.image, FROM_DOCKERFILE);

        reader.run("make undeploy").await;
        assert_eq!(reader.run("kubectl -n metric-autoscaler get pods -o name").await, "");
        let autoscaler = ns.in_namespace("quickstart").get("metricautoscaler", "web").await;
        assert!(autoscaler["status"]["history"].is_string());
        uninstall(ns).await;
    })
    .await;
}

/// Runs the operator until the file `$TMPDIR/stop` exists. Job control gives make its own process group.
const RUN: &str = r#"
address=$(kubectl -n quickstart get service prometheus -o jsonpath='{.spec.clusterIP}')
set -m
make install run PROMETHEUS_URL="http://$address:9090" &
until rm "$TMPDIR/stop" 2>/dev/null; do kill -0 $!; sleep 0.2; done
kill -INT -$!
"#;

#[tokio::test]
#[ignore = "needs root: make test-cluster"]
async fn make_install_run_scales_the_sample_workload_from_outside_the_cluster() {
    with_unchecked_namespace("run", async |ns| {
        let reader = &ns.installation.reader;
        ns.installation.uninstall().await;
        reader.follow(&marked("quickstart-sample")).await;
        let terminal = Reader::new(&ns.installation.cluster, "second-terminal");
        tokio::join!(terminal.run(RUN), async {
            reader
                .run("until kubectl -n metric-autoscaler get lease metric-autoscaler; do sleep 1; done")
                .await;
            scale_up_and_down(ns).await;
            reader.run(r#"touch "$TMPDIR/stop""#).await;
        });
        uninstall(ns).await;
    })
    .await;
}

async fn scale_up_and_down(ns: &TestNamespace) {
    let reader = &ns.installation.reader;
    let sample = ns.in_namespace("quickstart");
    eprintln!("{}", reader.follow(&marked("quickstart-up")).await);
    sample.wait_ready("Deployment", "web", 4).await;
    reader.follow(&marked("quickstart-down")).await;
    sample.wait_ready("Deployment", "web", 1).await;
}

async fn uninstall(ns: &TestNamespace) {
    let reader = &ns.installation.reader;
    reader.run("make uninstall; kubectl delete namespace quickstart").await;
    assert_eq!(left(ns).await, [""; 0]);
}
