//! The manifests in `config/` are accepted by a real API server, become available, and are hardened.

pub(crate) mod dashboard;
pub(crate) mod guard;
mod guide;
mod hardening;
mod installer;
mod monitoring;
mod rendered;
mod user_roles;
pub(crate) mod values;

use std::collections::BTreeSet;
use std::fs;

use autoscaler_testkit::plane::ControlPlane;
use autoscaler_testkit::wait::eventually;
use serde_json::Value;

use crate::shared::{own_plane, repository};
use crate::test_env::DEADLINE;
pub(crate) use rendered::Rendered;
use rendered::directory;

/// The directories of `config/` that `kubectl apply -k` accepts. The tests call them targets.
const TARGETS: [&str; 11] = [
    "crd",
    "default",
    "guard",
    "manager",
    "monitoring",
    "namespaced",
    "network",
    "priority",
    "rbac",
    "strict",
    "tenants",
];

#[test]
fn every_config_directory_is_tested() {
    let entries = fs::read_dir(repository().join("config")).unwrap();
    let directories = entries
        .map(|entry| entry.unwrap())
        .filter(|entry| entry.path().is_dir());
    let names: BTreeSet<String> = directories
        .map(|entry| entry.file_name().into_string().unwrap())
        .collect();
    // These have their own tests. Profiles cannot be applied until their CRD is served.
    let tested = TARGETS
        .into_iter()
        .chain(["profiles", "chart", "kustomize", "overlays", "values"])
        .map(str::to_owned);
    assert_eq!(names, tested.collect());
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn every_kustomization_is_accepted_under_restricted_pod_security() {
    let plane = &own_plane().await;
    let namespace = directory("default").join("namespace.yaml");
    plane.apply_file(&namespace).await.unwrap();
    install_monitoring_crds(plane).await;
    for target in TARGETS {
        let directory = directory(target).display().to_string();
        let arguments = ["apply", "--dry-run=server", "--kustomize", &directory];
        let output = plane.kubectl(&arguments).await.unwrap();
        // An empty stderr also rules out Pod Security warnings, which the namespace's labels enable.
        assert_eq!((output.success, output.stderr.as_str()), (true, ""), "{target}");
    }

    let default = directory("default").display().to_string();
    plane.run(&["apply", "--kustomize", &default]).await.unwrap();
    let get = [
        "get",
        "deployment",
        "metric-autoscaler",
        "--namespace=metric-autoscaler",
        "--output=json",
    ];
    eventually("two replicas are available", DEADLINE, || async {
        let output = plane.kubectl(&get).await.unwrap();
        let deployment: Value = serde_json::from_str(&output.stdout).unwrap();
        let available = deployment["status"]["availableReplicas"] == 2;
        available.then_some(()).ok_or(deployment["status"].to_string())
    })
    .await;
}

/// Applies the Prometheus Operator's CRDs that `config/monitoring` needs, and waits until they are served.
pub(crate) async fn install_monitoring_crds(plane: &ControlPlane) {
    for definition in [
        include_str!("manifests/prometheus-rule.yaml"),
        include_str!("examples/manifests/service-monitor.yaml"),
    ] {
        plane.apply(definition).await.unwrap();
    }
    let list = ["get", "prometheusrules,servicemonitors", "--all-namespaces"];
    eventually("the CRDs are served", DEADLINE, || plane.run(&list)).await;
}
