//! What the operator writes into its log: one line for each act, that a machine can read, without anybody's secrets.

use std::fs;

use autoscaler_testkit::process::{Process, ProcessSpec};
use serde_json::Value;

use crate::shared::operator_binary;
use crate::test_env::{DEADLINE, TestEnv};

/// The lines of an operator's log, each of which is one JSON object with one message.
fn lines(env: &TestEnv, operator: &str) -> Vec<Value> {
    let text = fs::read_to_string(env.directory.join(format!("{operator}.log"))).unwrap();
    let line = |line: &str| {
        assert_eq!(line.matches(r#""message":"#).count(), 1, "{line}");
        serde_json::from_str(line).unwrap()
    };
    text.lines().map(line).collect()
}

#[tokio::test]
async fn every_act_is_one_line_of_json_without_a_token_or_a_query() {
    let env = TestEnv::new("logs").await;
    let token = env.directory.join("source-token");
    fs::write(&token, "dG9wIHNlY3JldA").unwrap();
    let token = token.display().to_string();
    env.workload("Deployment", "web", 1).await;
    env.workload("Deployment", "api", 1).await;
    env.set_load(300.0).await;
    let flags = ["--log-format", "json", "--prometheus-bearer-token-file", &token];
    let _operator = env.operator_with("json", &flags).await;
    env.autoscale("web", "Deployment", "web", "").await;
    env.autoscale("lost", "Deployment", "nowhere", "").await;
    let broken = TestEnv::spec_of("broken", "query: 'sum(rate(load[1m]'");
    env.apply_autoscaler("broken", "Deployment", "api", &broken).await;
    env.wait_replicas("Deployment", "web", 3).await;
    env.wait_condition("lost", "Ready", "False", "TargetNotFound").await;
    env.wait_condition("broken", "Ready", "False", "QueryRefused").await;

    let lines = lines(&env, "json");
    let scaled: Vec<&Value> = lines.iter().filter(|line| line["message"] == "scaled").collect();
    assert_eq!(scaled.len(), 1, "{scaled:#?}");
    assert_eq!((&scaled[0]["name"], &scaled[0]["to"]), (&"web".into(), &"3".into()));
    let told = |line: &&Value| line["name"] == "lost" && line["condition"] == "Ready" && line["level"] == "WARN";
    let told: Vec<&Value> = lines.iter().filter(told).collect();
    assert_eq!(told.len(), 1, "{told:#?}");
    assert_eq!(told[0]["message"], "condition changed");
    assert!(told[0]["detail"].as_str().unwrap().contains("nowhere"), "{}", told[0]);
    let text = lines.iter().map(Value::to_string).collect::<String>();
    for secret in ["dG9wIHNlY3JldA", "sum(", "rate(load"] {
        assert!(!text.contains(secret), "{secret} is in the log");
    }
}

/// As in our image, which holds one file.
#[tokio::test]
async fn where_the_system_has_no_certificate_authorities_a_source_with_https_needs_no_file() {
    let env = TestEnv::new("no-authorities").await;
    let kubeconfig = env.directory.join("operator.kubeconfig");
    env.plane.write_kubeconfig(&kubeconfig, "none").unwrap();
    let nothing = env.directory.join("nothing.pem");
    fs::write(&nothing, "").unwrap();
    let log = env.directory.join("operator.log");
    let spec = ProcessSpec::new("operator", operator_binary(), &log)
        .args(["--kubeconfig", &kubeconfig.display().to_string()])
        .args(["--prometheus-url=https://127.0.0.1:1", "--listen-address=127.0.0.1:0"])
        .env("SSL_CERT_FILE", nothing.display().to_string())
        .env("SSL_CERT_DIR", env.directory.display().to_string());
    let has_started = || async {
        let said = fs::read_to_string(&log).unwrap_or_default();
        said.contains("started").then_some(()).ok_or(said)
    };
    let operator = Process::spawn(&spec).unwrap();
    operator.wait_ready(DEADLINE, has_started).await.unwrap();
}
