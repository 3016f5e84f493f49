//! Tests how the packaged chart renders its values. `make verify` checks that its defaults equal `config/`.

use std::io::Write;
use std::process::{Command, Stdio};

use acceptance::docs::marked;
use rstest::rstest;
use serde_json::{Value, json};

use crate::installation::{CHART, built};

fn render(values: &str) -> Result<Vec<Value>, String> {
    let mut helm = Command::new("helm");
    helm.args(["template", "--namespace=007", "--values=-"])
        .arg(built(CHART));
    let mut helm = helm
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    helm.stdin.take().unwrap().write_all(values.as_bytes()).unwrap();
    let output = helm.wait_with_output().unwrap();
    if !output.status.success() {
        return Err(String::from_utf8(output.stderr).unwrap());
    }
    Ok(serde_saphyr::from_multiple(&String::from_utf8(output.stdout).unwrap()).unwrap())
}

/// The values of the optional features, which the guides give in their text.
pub(crate) const FEATURE_VALUES: [&str; 4] = [
    "strict: {enabled: true}",
    "busyPods: {namespaces: [default]}",
    "members: {namespaces: [messaging]}",
    "otherKinds: [{group: example.com, resource: brokers}]",
];

fn only(kind: &str, values: &str) -> Value {
    render(values)
        .unwrap()
        .into_iter()
        .find(|object| object["kind"] == kind)
        .unwrap()
}

#[test]
#[ignore = "needs Helm and the packaged chart: make test-cluster"]
fn every_documented_value_changes_the_rendered_chart() {
    let plain = render("").unwrap();
    let blocks = [marked("values-rendered"), marked("values-applied")].concat();
    assert!(blocks.len() > 12);
    let others = [
        "namespaced: true",
        "image: {repository: registry.example.com/metric-autoscaler, pullSecrets: [registry-login]}",
        "env: {MAX_MODE: dryrun}",
    ];
    for values in blocks.iter().map(String::as_str).chain(FEATURE_VALUES).chain(others) {
        assert!(render(values).unwrap() != plain, "{values}");
    }
}

#[rstest]
#[ignore = "needs Helm and the packaged chart: make test-cluster"]
fn managed_prometheus_is_queried_through_a_sidecar(#[values("amazon", "google", "azure")] cloud: &str) {
    let values = std::fs::read_to_string(built(&format!("config/values/{cloud}.yaml"))).unwrap();
    let containers = only("Deployment", &values)["spec"]["template"]["spec"]["containers"].take();
    let mut variables = containers[0]["env"].as_array().unwrap().iter();
    let url = variables.find(|it| it["name"] == "PROMETHEUS_URL").unwrap()["value"]
        .as_str()
        .unwrap();
    let address = url.split('/').nth(2).unwrap();
    let port = address.strip_prefix("127.0.0.1:").unwrap();
    // Azure's proxy takes only a port.
    assert!(
        containers[1]
            .to_string()
            .contains(if cloud == "azure" { port } else { address })
    );
    assert!(only("ServiceAccount", &values)["metadata"]["annotations"].is_object());
}

#[test]
#[ignore = "needs Helm and the packaged chart: make test-cluster"]
fn header_values_are_rendered_literally() {
    let values =
        r#"prometheus: {headers: {A: 12345678, B: "$(POD_NAME) {{ x }}: 'y' #z"}, parameters: {dedup: false}}"#;
    let deployment = only("Deployment", values);
    assert_eq!(deployment["metadata"]["namespace"], "007");
    let variables = deployment["spec"]["template"]["spec"]["containers"][0]["env"]
        .as_array()
        .unwrap();
    for (name, value) in [
        ("PROMETHEUS_HEADER", "A=12345678\nB=$$(POD_NAME) {{ x }}: 'y' #z"),
        ("PROMETHEUS_QUERY_PARAMETER", "dedup=false"),
    ] {
        assert!(
            variables.contains(&json!({"name": name, "value": value})),
            "{variables:?}"
        );
    }
}

#[test]
#[ignore = "needs Helm and the packaged chart: make test-cluster"]
fn alerts_use_the_configured_runbook_url_and_namespace_label() {
    let values =
        "monitoring: {enabled: true, runbooks: 'https://git.example.com/', namespaceLabel: exported_namespace}";
    let alerts = only("PrometheusRule", values).to_string();
    assert!(alerts.contains("https://git.example.com/docs/guide/operate.md#metricautoscalerlate"));
    assert!(alerts.contains("by (exported_namespace, name)") && !alerts.contains("(namespace, name)"));
}

#[test]
#[ignore = "needs Helm and the packaged chart: make test-cluster"]
fn r34_permission_to_patch_pods_comes_only_with_its_admission_policy() {
    let added = |values: &str| -> Vec<Value> {
        let objects = render(values).unwrap().into_iter();
        let is_about_pods = |name: &str| name.contains("busy-pods") || name.contains("on-pods");
        let objects = objects.filter(|object| object["metadata"]["name"].as_str().is_some_and(is_about_pods));
        objects
            .map(|it| json!([it["kind"], it["metadata"]["namespace"]]))
            .collect()
    };
    assert!(added("").is_empty() && added("namespaced: true").is_empty());
    let expected = json!([
        ["ClusterRole", null],
        ["RoleBinding", "shop"],
        ["ValidatingAdmissionPolicy", null],
        ["ValidatingAdmissionPolicyBinding", null],
    ]);
    assert_eq!(json!(added("busyPods: {namespaces: [shop]}")), expected);
}

#[rstest]
#[case("prometheus: {URL: 'http://a'}", "URL")]
#[case("prometheus: {url: 'prometheus:9090'}", "https?://")]
#[case("prometheus: {url: 'http://me:secret@a'}", "bearerTokenFile")]
#[case("prometheus: {headers: {authorization: secret}}", "bearerTokenFile")]
#[case("prometheus: {caFile: /etc/secrets/a/ca.crt}", "/etc/secrets/a")]
#[case("sources: [{name: a, url: 'http://a'}]", "namespaces")]
#[case(
    "{prometheus: {url: 'http://a'}, sources: [{name: b, url: 'http://b', namespaces: [b]}]}",
    "{name: default"
)]
#[case("sources: [{name: a, namespaces: [a]}]", "source a:")]
#[case("{namespaced: true, members: {guard: true}}", "members.guard")]
#[case("{namespaced: true, allowQueries: {groups: [a]}}", "allowQueries")]
#[case("allowQueries: {serviceAccounts: [deployer]}", "serviceAccounts")]
#[case("{namespaced: true, busyPods: {namespaces: ['007']}}", "admission policy")]
#[ignore = "needs Helm and the packaged chart: make test-cluster"]
fn invalid_values_are_rejected_with_the_cause(#[case] values: &str, #[case] cause: &str) {
    let error = render(values).unwrap_err();
    assert!(error.contains(cause), "{error}");
}
