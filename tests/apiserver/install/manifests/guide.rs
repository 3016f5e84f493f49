//! Checks that the overlays and manifests in `config/` and the guides work as described.

use std::fs;
use std::path::Path;
use std::time::Duration;

use acceptance::docs::{marked, spec_of};
use autoscaler_api::Spec;
use autoscaler_core::Seconds;
use autoscaler_testkit::prometheus::PrometheusOptions;
use serde_json::{Value, json};

use crate::shared::{plane, repository};
use crate::test_env::TestEnv;

/// Reads a file of `config/overlays`.
pub(super) fn overlay(name: &str) -> String {
    fs::read_to_string(repository().join(format!("config/overlays/{name}.yaml"))).unwrap()
}

fn overlays() -> [String; 5] {
    [
        marked("kustomize-overlay")[0].clone(),
        overlay("login"),
        overlay("tenant"),
        overlay("strict"),
        overlay("namespaced"),
    ]
}

/// Returns a relative path from `from` to `to`, because kustomize accepts only relative paths to bases.
pub(super) fn path_between(from: &Path, to: &Path) -> String {
    let up = "../".repeat(from.canonicalize().unwrap().components().count() - 1);
    let down = to.canonicalize().unwrap();
    format!("{up}{}", down.strip_prefix("/").unwrap().display())
}

async fn rendered(number: usize, overlay: &str) -> Vec<Value> {
    let plane = plane().await;
    let directory = plane.directory().join(format!("overlay-{number}"));
    fs::create_dir_all(&directory).unwrap();
    let base = path_between(&directory, &repository().join("config"));
    let overlay = overlay.replace("../config", &base);
    fs::write(directory.join("kustomization.yaml"), overlay).unwrap();
    let output = plane
        .kubectl(&["kustomize", &directory.display().to_string()])
        .await
        .unwrap();
    assert!(output.success, "{}", output.stderr);
    serde_saphyr::from_multiple(&output.stdout).unwrap()
}

/// Returns the destinations of the egress rule for the API server's ports.
fn to_the_api_server(objects: &[Value]) -> Value {
    let rules = objects
        .iter()
        .filter_map(|object| object["spec"]["egress"].as_array())
        .flatten();
    let mut found = rules.filter(|rule| rule["ports"][1]["port"] == 6443);
    found.next().unwrap()["to"].clone()
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn each_documented_overlay_renders_the_expected_settings() {
    let overlays = overlays();
    let mut sources = Vec::new();
    for (number, overlay) in overlays.iter().enumerate() {
        let objects = rendered(number, overlay).await;
        let only = |kind: &str| objects.iter().find(|object| object["kind"] == kind).unwrap();
        let (deployment, source) = (only("Deployment"), only("ConfigMap"));
        let pod = &deployment["spec"]["template"]["spec"];
        let container = &pod["containers"][0];
        assert_eq!(
            container["envFrom"][0]["configMapRef"]["name"],
            source["metadata"]["name"]
        );
        sources.push(source["data"].clone());
        assert_eq!(container["image"], "registry.example.com/metric-autoscaler:0.11.0");
        let namespace = if number == 4 { "shop" } else { "metric-autoscaler" };
        assert_eq!(deployment["metadata"]["namespace"], namespace);
        let policies = objects
            .iter()
            .filter(|object| object["kind"] == "ValidatingAdmissionPolicy");
        assert_eq!(
            policies.count(),
            if number == 4 { 0 } else { 6 },
            "only the namespaced overlay has no policies"
        );
        if number == 3 {
            let egress = json!([{"ipBlock": {"cidr": "192.0.2.10/32"}}]);
            assert_eq!(to_the_api_server(&objects), egress, "not everywhere");
        }
        if number == 1 {
            let mounts = container["volumeMounts"].as_array().unwrap();
            let names: Vec<&Value> = mounts.iter().map(|mount| &mount["name"]).collect();
            assert_eq!(names, ["prometheus", "api-access", "export-values"]);
            assert_eq!(pod["volumes"][0]["secret"]["secretName"], "prometheus-credentials");
        }
    }
    let plain = json!({"PROMETHEUS_URL": "http://prometheus.monitoring.svc:9090"});
    let expected = json!([
        plain,
        {
            "PROMETHEUS_BEARER_TOKEN_FILE": "/etc/prometheus/token", "PROMETHEUS_CA_FILE": "/etc/prometheus/ca.crt",
            "PROMETHEUS_URL": "https://prometheus.example.com",
        },
        {
            "PROMETHEUS_HEADER": "X-Scope-OrgID=tenant",
            "PROMETHEUS_QUERY_PARAMETER": "dedup=true\ntimeout=10s",
            "PROMETHEUS_URL": "http://mimir-query-frontend.mimir.svc:8080/prometheus",
        },
        plain,
        plain,
    ]);
    assert_eq!(json!(sources), expected);
}

#[tokio::test]
async fn api_server_accepts_the_manifests_in_the_guides() {
    let env = TestEnv::new("guides").await;
    let blocks = [marked("guide-objects"), marked("membership-binding")].concat();
    let mut kinds = Vec::new();
    for (number, block) in blocks.iter().enumerate() {
        let mut object: Value = serde_saphyr::from_str(block).unwrap();
        // Two pages may use the same object name.
        object["metadata"]["name"] = json!(format!("object-{number}"));
        object["metadata"]["namespace"] = json!(env.namespace);
        env.create(&object.to_string()).await;
        kinds.push(object["kind"].clone());
    }
    kinds.dedup();
    assert_eq!(json!(kinds), json!(["MetricAutoscaler", "RoleBinding"]));
}

#[test]
fn commented_manifest_shows_the_defaults() {
    let commented = spec_of(&marked("common-fields"), "default");
    let mut plain = spec_of(&marked("readme-autoscaler"), "default");
    plain.as_object_mut().unwrap().remove("cooldown");
    let policy = |spec| {
        serde_json::from_value::<Spec>(spec)
            .unwrap()
            .policy(|_| Seconds::ZERO)
            .unwrap()
    };
    assert_eq!(policy(commented), policy(plain));
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn commented_manifest_scales_is_described_as_in_the_guide_and_falls_back() {
    let series = r#"http_requests_total{namespace="default",app="web"}"#;
    let (length, step) = (Duration::from_mins(30), Duration::from_secs(15));
    let options = PrometheusOptions::default().with_history(series, length, step, |age| 145.0 * age.as_secs_f64());
    let env = TestEnv::with_prometheus("common-fields", options).await;
    env.workload("Deployment", "web", 1).await;
    let _operator = env.operator().await;
    env.typed("apply -f -", &marked("common-fields")[0]).await.unwrap();
    env.wait_summary_mentions("web", &["holding at 3"]).await;
    env.wait_replicas("Deployment", "web", 3).await;
    let described = env.shell("kubectl describe mas web").await;
    let fields = |text: &str| -> Vec<String> {
        let names = text.lines().filter_map(|line| Some(line.split_once(':')?.0));
        names
            .filter(|name| !name.contains(char::is_numeric))
            .map(str::to_owned)
            .collect()
    };
    let shown = fields(&marked("described")[0]);
    let mut printed = fields(&described);
    printed.retain(|name| shown.contains(name));
    assert_eq!(printed, shown, "{described}");

    env.edit("web", json!({"spec": spec_of(&marked("fallback"), "default")}))
        .await;
    env.proxy.refuse();
    env.wait_wanted("Deployment", "web", 6).await;
}

#[tokio::test]
async fn tls_overlays_set_the_profile_and_mount_the_certificates() {
    let profiles = rendered(30, &overlay("profile-with-tls")).await;
    let etcd = profiles
        .iter()
        .find(|profile| profile["metadata"]["name"] == "etcd")
        .unwrap();
    assert_eq!(etcd["spec"]["member"]["tls"], json!({"name": "etcd-client"}));

    let objects = rendered(31, &overlay("members")).await;
    let deployment = objects.iter().find(|object| object["kind"] == "Deployment").unwrap();
    let container = &deployment["spec"]["template"]["spec"]["containers"][0];
    let mounts = container["volumeMounts"].as_array().unwrap();
    assert!(
        mounts.iter().any(|mount| mount["mountPath"] == "/etc/members"),
        "{container:#}"
    );
}
