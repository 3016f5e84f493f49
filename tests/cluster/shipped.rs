//! Tests the contents of the image, and the default installation on real nodes.

use std::collections::BTreeSet;
use std::process::Command;

use autoscaler_testkit::wait::eventually;

use serde_json::{Value, json};

use crate::installation::{DEADLINE, built};
use crate::operator::{NAMESPACE, OPERATORS};
use crate::test_namespace::with_namespace;

/// Inspects the OCI archive that `make image` builds, by following the digests from its index to its layer.
#[test]
#[ignore = "needs the image: make test-cluster"]
fn image_contains_only_the_binary_and_the_license() {
    let manifest = &index(&in_image("index.json"))["manifests"][0]["digest"];
    let manifest = index(&in_image(&blob(manifest)));
    let image = index(&in_image(&blob(&manifest["config"]["digest"])));
    let layers = manifest["layers"].as_array().unwrap();
    assert_eq!(layers.len(), 1);
    let archive = built("dist/image.tar").display().to_string();
    let layer = blob(&layers[0]["digest"]);
    let files = shell(&format!(
        "tar --extract --to-stdout --file {archive} {layer} | tar --list --gzip"
    ));
    assert_eq!(files.lines().collect::<Vec<_>>(), ["LICENSE", "metric-autoscaler"]);
    assert!(built("dist/image.tar").metadata().unwrap().len() <= 25 << 20);

    let config = &image["config"];
    assert_eq!(config["User"], "65532:65532");
    assert_eq!(config["Entrypoint"], json!(["/metric-autoscaler"]));
    let labels = &config["Labels"];
    let label = |name: &str| labels[format!("org.opencontainers.image.{name}")].as_str().unwrap();
    assert_eq!(label("version"), env!("CARGO_PKG_VERSION"));
    assert_eq!(label("licenses"), "Apache-2.0");
    // A commit hash, with a suffix if there were uncommitted changes.
    assert_eq!(label("revision").trim_end_matches("-dirty").len(), 40);
}

#[test]
#[ignore = "needs the image: make test-cluster"]
fn sbom_lists_runtime_dependencies_and_no_test_dependencies() {
    let bill = index(&std::fs::read_to_string(built("dist/sbom.cdx.json")).unwrap());
    assert_eq!(
        (&bill["bomFormat"], &bill["specVersion"]),
        (&json!("CycloneDX"), &json!("1.5"))
    );
    let components = bill["components"].as_array().unwrap();
    let names: BTreeSet<&str> = components.iter().filter_map(|part| part["name"].as_str()).collect();
    for (name, is_there) in [
        ("kube", true),
        ("rustls", true),
        ("proptest", false),
        ("autoscaler-testkit", false),
    ] {
        assert_eq!(names.contains(name), is_there, "{name}: {names:?}");
    }
    assert!(components.iter().all(|part| part["version"].is_string()));
}

fn in_image(file: &str) -> String {
    let archive = built("dist/image.tar").display().to_string();
    shell(&format!("tar --extract --to-stdout --file {archive} {file}"))
}

fn blob(digest: &Value) -> String {
    format!("blobs/{}", digest.as_str().unwrap().replace(':', "/"))
}

fn index(text: &str) -> Value {
    serde_json::from_str(text).unwrap()
}

fn shell(command: &str) -> String {
    let output = Command::new("sh").args(["-c", command]).output().unwrap();
    assert!(
        output.status.success(),
        "{command}: {}",
        String::from_utf8_lossy(&output.stderr)
    );
    String::from_utf8(output.stdout).unwrap()
}

#[tokio::test]
#[ignore = "needs the image: make test-cluster"]
async fn both_operator_replicas_run_on_different_nodes_and_are_scraped() {
    with_namespace("shipped", async |ns| {
        let installation = ns.installation;
        // Restarts the pods, because an earlier test may have drained a node.
        installation.restart_operator().await;
        installation.install().await;
        eventually("two replicas are left, on two nodes", DEADLINE, || async {
            let pods = installation.pods(NAMESPACE, OPERATORS).await;
            let nodes: BTreeSet<&String> = pods.iter().map(|pod| &pod.node).collect();
            if (pods.len(), nodes.len()) == (2, 2) {
                Ok(())
            } else {
                Err(format!("{pods:?}"))
            }
        })
        .await;
        // Prometheus uses the guide's scrape job.
        installation
            .wait_result("count(metric_autoscaler_leader)", |replicas| replicas >= 2.0)
            .await;
        installation
            .wait_result("sum(metric_autoscaler_leader)", |leaders| (leaders - 1.0).abs() < 1e-9)
            .await;
    })
    .await;
}
