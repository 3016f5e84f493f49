//! The operator's JSON log has one line per action, and contains no tokens or queries.

use std::fs;

use autoscaler_testkit::process::{Process, ProcessSpec};
use serde_json::Value;

use crate::shared::operator_binary;
use crate::test_env::{DEADLINE, TestEnv};

/// Parses an operator's log, and asserts that each line is one JSON object with exactly one `message`.
fn lines(env: &TestEnv, operator: &str) -> Vec<Value> {
    let text = fs::read_to_string(env.directory.join(format!("{operator}.log"))).unwrap();
    let line = |line: &str| {
        assert_eq!(line.matches(r#""message":"#).count(), 1, "{line}");
        serde_json::from_str(line).unwrap()
    };
    text.lines().map(line).collect()
}

#[tokio::test]
async fn each_action_logs_one_json_line_without_tokens_or_queries() {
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
    env.wait_condition("broken", "ScalingActive", "False", "QueryRefused")
        .await;

    let lines = lines(&env, "json");
    let scaled: Vec<&Value> = lines.iter().filter(|line| line.get("to").is_some()).collect();
    assert_eq!(scaled.len(), 1, "{scaled:#?}");
    assert_eq!((&scaled[0]["name"], &scaled[0]["to"]), (&"web".into(), &3.into()));
    let is_warning = |line: &&Value| line["name"] == "lost" && line["condition"] == "Ready" && line["level"] == "WARN";
    let warnings: Vec<&Value> = lines.iter().filter(is_warning).collect();
    assert_eq!(warnings.len(), 1, "{warnings:#?}");
    assert_eq!(warnings[0]["reason"], "TargetNotFound");
    assert!(
        warnings[0]["detail"].as_str().unwrap().contains("nowhere"),
        "{}",
        warnings[0]
    );
    for line in &lines {
        if let Some(name) = line["name"].as_str() {
            assert_eq!(
                line["span"]["autoscaler"],
                format!("{}/{name}", env.namespace),
                "{line}"
            );
        }
    }
    let text = lines.iter().map(Value::to_string).collect::<String>();
    for secret in ["dG9wIHNlY3JldA", "sum(", "rate(load"] {
        assert!(!text.contains(secret), "{secret} is in the log");
    }
}

/// The operator's image contains only the binary, so it has no system CA bundle.
#[tokio::test]
async fn operator_starts_with_an_https_source_and_no_system_cas() {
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
        // Only the line that reports a successful start has this field.
        let text = fs::read_to_string(&log).unwrap_or_default();
        text.contains("listen_address").then_some(()).ok_or(text)
    };
    let operator = Process::spawn(&spec).unwrap();
    operator.wait_ready(DEADLINE, has_started).await.unwrap();
}
