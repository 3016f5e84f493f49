//! Runs the commands of `docs/quickstart.md` on a cluster without the operator.

use acceptance::docs::marked;

use crate::guides::left;
use crate::test_namespace::with_unchecked_namespace;

#[tokio::test]
async fn quick_start_commands_scale_the_sample_workload_up_and_down() {
    with_unchecked_namespace("quickstart", async |ns| {
        let (reader, sample) = (&ns.installation.reader, ns.in_namespace("quickstart"));
        ns.installation.uninstall().await;

        eprintln!("{}", reader.follow(&marked("quickstart-up")).await);
        sample.wait_ready("Deployment", "web", 4).await;
        reader.follow(&marked("quickstart-down")).await;
        let written = sample.written_replicas("web");
        assert!(written.contains(&4) && written.last() == Some(&1), "{written:?}");

        reader.follow(&marked("quickstart-clean-up")).await;
        assert_eq!(left(ns).await, [""; 0]);
    })
    .await;
}
