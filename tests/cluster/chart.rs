//! What the packaged chart makes of values. That it is the same as `config/` without them, `make verify` shows.

use std::io::Write;
use std::process::{Command, Stdio};

use rstest::rstest;
use serde_json::{Value, json};

use crate::installation::{CHART, built};
use crate::page::{text, values};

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

fn only(kind: &str, values: &str) -> Value {
    render(values)
        .unwrap()
        .into_iter()
        .find(|object| object["kind"] == kind)
        .unwrap()
}

/// Those of `docs/guide/stateful.md`.
pub(crate) fn values_of_members() -> String {
    let page = text("docs/guide/stateful.md");
    let (_, block) = page.split_once("# values.yaml\n").unwrap();
    block.split_once("```").unwrap().0.to_owned()
}

#[test]
fn every_row_of_the_guide_changes_what_is_installed() {
    let (plain, rows) = (render("").unwrap(), values());
    assert!(rows.len() > 20);
    for (purpose, values) in rows {
        assert!(render(&values).unwrap() != plain, "{purpose}");
    }
}

#[test]
fn text_stays_text() {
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
fn alerts_have_their_runbooks_and_the_label_of_the_namespace() {
    let values =
        "monitoring: {enabled: true, runbooks: 'https://git.example.com/', namespaceLabel: exported_namespace}";
    let alerts = only("PrometheusRule", values).to_string();
    assert!(alerts.contains("https://git.example.com/docs/guide/operate.md#metricautoscalerlate"));
    assert!(alerts.contains("by (exported_namespace, name)") && !alerts.contains("by (namespace, name)"));
}

#[rstest]
#[case("prometheus: {URL: 'http://a'}", "URL")]
#[case("prometheus: {url: 'prometheus:9090'}", "https?://")]
#[case("prometheus: {url: 'http://me:secret@a'}", "values never hold a login")]
#[case("prometheus: {headers: {authorization: secret}}", "values never hold a login")]
#[case("prometheus: {caFile: /etc/secrets/a/ca.crt}", "list NAME in secrets")]
#[case("sources: [{name: a, url: 'http://a'}]", "namespaces")]
#[case(
    "{prometheus: {url: 'http://a'}, sources: [{name: b, url: 'http://b', namespaces: [b]}]}",
    "say who may use prometheus.url"
)]
#[case("sources: [{name: a, namespaces: [a]}]", "every source needs a url")]
#[case("{namespaced: true, members: {guard: true}}", "nothing outside its namespace")]
fn a_mistake_is_refused_with_its_cause(#[case] values: &str, #[case] cause: &str) {
    let said = render(values).unwrap_err();
    assert!(said.contains(cause), "{said}");
}
