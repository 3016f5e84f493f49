//! Applies an example as its README describes. Prometheus scrapes its pods with the example's scrape configuration, and
//! its `load.yaml` causes a scale-up.
//!
//! The tests use local images, because no registry is reachable: this machine's Python, and busybox in place of nginx.

use std::fs;

use crate::installation::repository;
use crate::test_namespace::{TestNamespace, with_namespace};

pub(crate) const IMAGES: &str = "images:
- {name: python, newName: localhost/python, newTag: '1'}
- {name: busybox, newName: localhost/busybox, newTag: '1'}
- {name: nginx, newName: localhost/busybox, newTag: '1'}
";

#[tokio::test]
#[ignore = "needs root: make test-cluster"]
async fn fake_load_example_scales_up_to_the_maximum() {
    with_namespace("example", async |ns| {
        let files = ["workload.yaml", "autoscaler.yaml"].map(|file| (file, read(ns, "fake-load", file)));
        apply(ns, &files, IMAGES).await;
        for deployment in ["metrics-app", "nginx"] {
            ns.installation
                .cluster
                .wait_rollout(&ns.namespace, &format!("deployment/{deployment}"))
                .await
                .unwrap();
        }
        assert_eq!(wanted(ns, "metrics-app").await, 2, "without load.yaml the number is 0");

        let load = read(ns, "fake-load", "extras/load.yaml").replace(r#"amplitude: "15""#, r#"amplitude: "0""#);
        let load = load.replace(r#"middle: "20""#, r#"middle: "35""#);
        apply(ns, &[("extras/load.yaml", load)], "").await;
        // Each pod exports 35 and the target is 20, so the autoscalers scale up to the maximum.
        for deployment in ["metrics-app", "nginx"] {
            wait_available(ns, deployment, 5).await;
        }
        let sizes = ns.written_replicas("metrics-app");
        assert!(sizes.is_sorted() && sizes.last() == Some(&5), "{sizes:?}");
    })
    .await;
}

async fn wanted(ns: &TestNamespace, deployment: &str) -> u64 {
    ns.get("deployment", deployment).await["spec"]["replicas"]
        .as_u64()
        .unwrap()
}

pub(crate) async fn wait_available(ns: &TestNamespace, deployment: &str, replicas: u32) {
    let condition = format!("--for=jsonpath={{.status.availableReplicas}}={replicas}");
    let deployment = format!("deployment/{deployment}");
    ns.installation
        .kubectl(&[
            "wait",
            &condition,
            &deployment,
            "--namespace",
            &ns.namespace,
            "--timeout=300s",
        ])
        .await;
}

/// Reads a file of an example, and replaces the namespace `default` in its queries with this one.
pub(crate) fn read(ns: &TestNamespace, example: &str, file: &str) -> String {
    let text = fs::read_to_string(repository().join("examples").join(example).join(file)).unwrap();
    text.replace(r#"namespace="default""#, &format!("namespace=\"{}\"", ns.namespace))
}

/// Applies `files` in this namespace, with a kustomize `overlay`.
pub(crate) async fn apply(ns: &TestNamespace, files: &[(&str, String)], overlay: &str) {
    let directory = ns.installation.cluster.directory().join(&ns.namespace);
    fs::create_dir_all(directory.join("extras")).unwrap();
    let names: Vec<&str> = files.iter().map(|(name, _)| *name).collect();
    for (name, text) in files {
        fs::write(directory.join(name), text).unwrap();
    }
    let resources = format!("resources: [{}]\nnamespace: {}\n", names.join(", "), ns.namespace);
    fs::write(directory.join("kustomization.yaml"), resources + overlay).unwrap();
    ns.installation.apply_directory(&directory).await;
}
