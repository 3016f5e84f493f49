//! Mistakes in the installation of the operator.

use std::fs;
use std::time::Instant;

use autoscaler_testkit::plane::{ControlPlane, PlaneOptions};
use autoscaler_testkit::ports::free_address;
use autoscaler_testkit::process::ProcessSpec;
use autoscaler_testkit::wait::eventually;
use serde_json::json;

use super::between;
use crate::shared::{operator_binary, repository};
use crate::test_env::{DEADLINE, Operator, TestEnv, assert_mentions};

/// Waits until the log has `count` lines with `word`, and returns the arguments of the kubectl command in the last.
async fn logged_command(operator: &Operator, word: &str, count: usize) -> String {
    eventually(&format!("the log names {word}"), DEADLINE, || async {
        let log = operator.process.log_tail(1_000);
        let line = log.lines().filter(|line| line.contains(word)).nth(count - 1);
        line.map(|line| between(line, "run kubectl ", '"').to_owned())
            .ok_or(log)
    })
    .await
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn operator_on_an_empty_cluster_logs_the_commands_that_make_it_ready() {
    let plane = ControlPlane::start(PlaneOptions::default()).await.unwrap();
    let [absent, empty, log] = ["absent", "empty", "operator.log"].map(|name| plane.directory().join(name));
    fs::write(
        &empty,
        "apiVersion: v1\nkind: Config\ncurrent-context: \"\"\nclusters: null\n",
    )
    .unwrap();
    let files = std::env::join_paths([absent, empty, plane.kubeconfig_path()]).unwrap();
    let spec = ProcessSpec::new("operator", operator_binary(), log)
        .env("KUBECONFIG", files.to_str().unwrap())
        .args(["--lease-namespace", "metric-autoscaler"]);
    let began = Instant::now();
    let operator = Operator::spawn(spec).unwrap();
    let run = async |command: String| {
        let crds = repository().join("crds");
        let words = command
            .split(' ')
            .map(|word| if word == "crds/" { crds.to_str().unwrap() } else { word });
        let output = plane.kubectl(&words.collect::<Vec<_>>()).await.unwrap();
        assert!(output.success, "{output:?}");
    };

    let command = logged_command(&operator, "--lease-namespace", 3).await;
    let failed = operator.metric("metric_autoscaler_api_requests_total", "404").await;
    println!("{failed} failed requests in {:.1?}", began.elapsed());
    assert!(failed <= 2.0 + began.elapsed().as_secs_f64());
    run(command).await;
    run(logged_command(&operator, "CRD", 1).await).await;
    let has_listed = || async {
        let listed = r#"resource="metricautoscalers",code="200""#;
        operator.metric("metric_autoscaler_api_requests_total", listed).await > 0.0
    };
    eventually("the operator lists the autoscalers", DEADLINE, has_listed).await;
    operator.wait_ready().await;
}

#[tokio::test]
async fn status_says_that_the_source_refused_the_connection_and_names_its_setting() {
    let mut env = TestEnv::new("wrong-port").await;
    env.source = Some(format!("http://{}", free_address()));
    env.create_workload("Deployment", "web", 1).await;
    env.autoscale("web", "Deployment", "web", "").await;
    let _operator = env.operator().await;
    let message = env
        .wait_condition("web", "ScalingActive", "False", "SourceUnreachable")
        .await;
    assert!(message.starts_with("metric load "), "{message}");
    assert_mentions(&message, &["refused", "PROMETHEUS_URL"]);
}

#[tokio::test]
async fn summary_of_a_blocked_cluster_begins_with_the_cause_until_that_is_gone() {
    let env = TestEnv::new("blocked-cluster").await;
    env.rights_are_missing();
    env.set_load(300.0).await;
    // A pod without a node has no address, so the operator sends it no request.
    let gated = "spec: {schedulingGates: [{name: never}], containers";
    env.create(
        &env.workload_manifest("StatefulSet", "web", 1)
            .replace("spec: {containers", gated),
    )
    .await;
    env.autoscale("web", "StatefulSet", "web", "  membership: {profileName: vernmq}\n")
        .await;
    let _operator = env.operator().await;
    for reason in ["ProfileNotFound", "Forbidden"] {
        let cause = env.wait_condition("web", "MembershipHealthy", "False", reason).await;
        // The summary follows at the next evaluation, if a check between two evaluations has found the cause.
        env.wait_summary_mentions("web", &[&format!("not scaling: {cause}")])
            .await;
        env.wait_evaluations(3).await;
        let summary = env.wait_summary("web", "Ready", "True", "ValidMetricFound").await;
        println!("{summary}");
        assert!(summary.starts_with(&format!("not scaling: {cause}")));
        assert_eq!(summary.matches(&cause).count(), 1);
        let conditions = format!("{:?}", env.status("web").await.conditions);
        assert!(
            !conditions.contains("works") && !conditions.contains("no limit"),
            "{conditions}"
        );
        env.edit("web", json!({"spec": {"membership": {"profileName": "vernemq"}}}))
            .await;
    }
    env.give_rights_to_members().await;
    env.wait_summary_mentions("web", &["recommends 3"]).await;
}
