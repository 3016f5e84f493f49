//! The output of `kubectl apply`, `explain`, `get` and `describe` for autoscalers.

use std::fs;

use autoscaler_testkit::wait::{DEADLINE, eventually};
use serde_json::{Value, json};

use super::autoscaler;
use crate::shared::{definition_file, plane};
use crate::test_env::assert_mentions;

/// Runs kubectl, asserts that it succeeds without warnings, and returns its output.
async fn kubectl(arguments: &[&str]) -> String {
    let output = plane().await.kubectl(arguments).await.unwrap();
    assert!(
        output.success && output.stderr.is_empty(),
        "kubectl {arguments:?}: {}",
        output.stderr
    );
    output.stdout
}

/// Applies an autoscaler, modified by `change`, in a new namespace. Returns the namespace and the object.
async fn applied(prefix: &str, change: impl FnOnce(&mut Value)) -> (String, Value) {
    let namespace = plane().await.namespace(prefix).await.unwrap();
    let mut object = autoscaler();
    object["metadata"]["namespace"] = json!(namespace);
    change(&mut object);
    let output = plane()
        .await
        .kubectl_with_input(&["apply", "-f", "-"], &object.to_string())
        .await
        .unwrap();
    assert!(output.success && output.stderr.is_empty(), "{}", output.stderr);
    (namespace, object)
}

/// Returns the output of `kubectl explain` as one line. Retries, because the API server publishes a new schema shortly
/// after it starts to enforce it.
async fn explained(field: &str) -> String {
    let text = eventually("explain", DEADLINE, || async move {
        let output = plane().await.kubectl(&["explain", field]).await.unwrap();
        output.success.then_some(output.stdout)
    });
    text.await.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Returns the API server's warnings for a dry run that replaces the installed CRD with `definition`.
async fn warnings(definition: &str) -> String {
    let replace = ["replace", "--dry-run=server", "-f", "-"];
    let output = plane().await.kubectl_with_input(&replace, definition).await.unwrap();
    assert!(output.success, "{}", output.stderr);
    output.stderr
}

#[tokio::test]
#[ignore = "needs Kubernetes 1.36: make test-extended"]
async fn applying_the_crd_gives_no_warning() {
    let definition = fs::read_to_string(definition_file()).unwrap();
    assert_eq!(warnings(&definition).await, "");
    let careless = definition.replace("format: int64", "format: uint64");
    assert!(
        warnings(&careless).await.contains("unrecognized format \"uint64\""),
        "this test cannot detect warnings"
    );
}

#[tokio::test]
async fn kubectl_explain_shows_ranges_defaults_and_examples() {
    for (field, terms) in [
        ("metrics", &["8", "averageValue: 100"][..]),
        (
            "metrics",
            &[
                "whenMissing <string> enum: Hold, Zero, Ignore",
                "whenNaN <string> enum: Hold, Zero",
            ],
        ),
        ("metrics.whenMissing", &["Default Hold"]),
        ("metrics.target.averageValue", &["\"0.5\""]),
        ("metrics.target.value", &["60m", "0.06"]),
        ("metrics.prometheus.query", &["sum(rate("]),
        ("intervalSeconds", &["1", "3600", "15"]),
        ("mode", &["ENUM: Active DryRun Paused"]),
        ("behavior.scaleDown.selectPolicy", &["Default Max"]),
        ("behavior.scaleUp.tolerance", &["\"0.05\""]),
        ("cooldown.scaleDownSeconds", &["0", "86400"]),
        ("fallback", &["afterSeconds", "minReplicas"]),
    ] {
        assert_mentions(&explained(&format!("mas.spec.{field}")).await, terms);
    }
    assert_mentions(&explained("mas.status.nextChangeTime").await, &["earliest"]);
}

#[tokio::test]
async fn scale_target_ref_is_immutable() {
    let (namespace, mut object) = applied("immutable", |_| {}).await;
    object["spec"]["scaleTargetRef"]["name"] = json!("other");
    let output = plane()
        .await
        .kubectl_with_input(&["apply", "-f", "-"], &object.to_string())
        .await
        .unwrap();
    assert!(!output.success);
    assert_mentions(&output.stderr, &["spec.scaleTargetRef: Invalid value:", "immutable"]);
    let name = kubectl(&[
        "get",
        "mas",
        "web",
        "-n",
        &namespace,
        "-o",
        "jsonpath={.spec.scaleTargetRef.name}",
    ])
    .await;
    assert_eq!(name, "web");
}

#[tokio::test]
async fn r44_only_the_version_of_the_target_can_be_changed() {
    const KIND: &str = "ReplicationController";
    for (from, to, kind, is_allowed) in [
        ("example.com/v1beta1", "example.com/v1", KIND, true),
        ("v1beta3", "v1", KIND, true),
        ("example.com/v1", "example.com/v1", "Other", false),
        ("example.com/v1", "example.com.au/v1", KIND, false),
        ("example.com/v1", "v1", KIND, false),
        ("v1", "v1/v1", KIND, false),
    ] {
        let target = json!({"apiVersion": from, "kind": KIND, "name": "web"});
        let (_, mut object) = applied("version", |object| object["spec"]["scaleTargetRef"] = target).await;
        object["spec"]["scaleTargetRef"] = json!({"apiVersion": to, "kind": kind, "name": "web"});
        let manifest = object.to_string();
        let output = plane()
            .await
            .kubectl_with_input(&["apply", "-f", "-"], &manifest)
            .await
            .unwrap();
        assert_eq!(output.success, is_allowed, "{from} to {to}: {}", output.stderr);
        assert_eq!(output.stderr.contains("immutable"), !is_allowed, "{}", output.stderr);
    }
}

#[tokio::test]
async fn max_replicas_mode_and_target_value_can_be_changed() {
    let (_, mut object) = applied("mutable", |_| {}).await;
    object["spec"]["maxReplicas"] = json!(20);
    object["spec"]["mode"] = json!("Paused");
    object["spec"]["metrics"][0]["target"] = json!({"value": "60m"});
    let output = plane()
        .await
        .kubectl_with_input(&["apply", "-f", "-"], &object.to_string())
        .await
        .unwrap();
    assert!(output.success, "{}", output.stderr);
}

#[tokio::test]
async fn error_for_a_misspelled_field_names_that_field() {
    let mut object = autoscaler();
    object["spec"]["maxReplica"] = json!(3);
    let output = plane()
        .await
        .kubectl_with_input(&["apply", "-f", "-"], &object.to_string())
        .await
        .unwrap();
    assert!(
        !output.success && output.stderr.contains("unknown field \"spec.maxReplica\""),
        "{}",
        output.stderr
    );
}

/// Returns a typical status as a merge patch.
fn status() -> Value {
    let condition = |kind: &str, status: &str, reason: &str| {
        json!({
            "type": kind, "status": status, "reason": reason, "message": "why", "observedGeneration": 1,
            "lastTransitionTime": "2026-11-22T10:00:00Z",
        })
    };
    json!({"status": {
        "conditions": [
            condition("Ready", "True", "ValidMetricFound"),
            condition("ScalingLimited", "True", "CoolingDown"),
        ],
        "currentMetrics": [
            {"name": "rate", "proposal": 4, "reading": "Fresh", "target": "100", "targetType": "AverageValue", "value": "173"},
            {"name": "delay", "reading": "Failed", "reason": "timed out", "target": "60m", "targetType": "Value"},
        ],
        "currentReplicas": 2,
        "decisions": ["2026-11-22T10:00:00Z 1 -> 2: metric rate: 173 per replica, target 100, recommends 2"],
        "desiredReplicas": 3,
        "effectiveMode": "Active",
        "summary": "scaling up from 2 to 3: metric rate: 173 per replica, target 100, recommends 4",
        "targets": "173/100 (avg), <Failed>/60m",
    }})
}

/// Writes [`status`] to the autoscaler `web`.
async fn patch_status(namespace: &str) {
    let patch = status().to_string();
    let arguments = [
        "patch",
        "mas",
        "web",
        "-n",
        namespace,
        "--subresource=status",
        "--type=merge",
        "-p",
        &patch,
    ];
    kubectl(&arguments).await;
}

/// Splits the header and the first row of a kubectl table into cells.
fn columns(table: &str) -> [Vec<String>; 2] {
    let mut lines = table.lines().map(|line| {
        let cells = line.split("  ").map(str::trim).filter(|cell| !cell.is_empty());
        cells.map(str::to_owned).collect()
    });
    [lines.next().unwrap(), lines.next().unwrap()]
}

#[tokio::test]
async fn kubectl_get_adds_the_reason_columns_in_wide_output() {
    let (namespace, _) = applied("columns", |_| {}).await;
    patch_status(&namespace).await;

    let [header, row] = columns(&kubectl(&["get", "mas", "-n", &namespace]).await);
    let expected = [
        "NAME", "KIND", "TARGET", "TARGETS", "MIN", "MAX", "REPLICAS", "DESIRED", "MODE", "READY", "AGE",
    ];
    assert_eq!(header, expected);
    let expected = [
        "web",
        "Deployment",
        "web",
        "173/100 (avg), <Failed>/60m",
        "1",
        "10",
        "2",
        "3",
        "Active",
        "True",
    ];
    assert_eq!(row[..10], expected);

    let [header, row] = columns(&kubectl(&["get", "mas", "-n", &namespace, "-o", "wide"]).await);
    assert_eq!(header[11..], ["REASON", "LIMIT", "SUMMARY"]);
    assert_eq!(row[11..13], ["ValidMetricFound", "CoolingDown"]);
    assert_eq!(row[13], status()["status"]["summary"]);
}

#[tokio::test]
async fn kubectl_finds_an_autoscaler_by_short_name_and_by_category() {
    let (namespace, _) = applied("names", |_| {}).await;
    for resource in ["mas", "metricautoscaler", "metricautoscalers", "all"] {
        let names = kubectl(&["get", resource, "-n", &namespace, "-o", "name"]).await;
        assert_eq!(names.trim(), "metricautoscaler.metricautoscaler.dev/web", "{resource}");
    }
    patch_status(&namespace).await;
    // `kubectl wait` sometimes logs the cancellation of its own watch as it exits, so only the exit status counts.
    let timeout = format!("--timeout={DEADLINE:?}");
    let wait = ["wait", "--for=condition=Ready", "mas/web", "-n", &namespace, &timeout];
    plane().await.run(&wait).await.unwrap();
}

#[tokio::test]
async fn the_status_is_written_only_through_its_subresource() {
    let (namespace, _) = applied("subresource", |object| object["status"] = status()["status"].clone()).await;
    let stored = kubectl(&["get", "mas", "web", "-n", &namespace, "-o", "json"]).await;
    let stored: Value = serde_json::from_str(&stored).unwrap();
    assert_eq!(stored["status"], json!({"observedGeneration": -1}));
}

#[tokio::test]
async fn kubectl_describe_shows_the_name_of_each_metric_first() {
    let (namespace, _) = applied("describe", |_| {}).await;
    patch_status(&namespace).await;
    let described = kubectl(&["describe", "mas", "web", "-n", &namespace]).await;
    let metrics: Vec<&str> = described
        .lines()
        .skip_while(|line| line.trim() != "Current Metrics:")
        .skip(1)
        .take_while(|line| line.starts_with("    "))
        .map(|line| line.split(':').next().unwrap().trim())
        .collect();
    let expected = [
        "Name",
        "Proposal",
        "Reading",
        "Target",
        "Target Type",
        "Value",
        "Name",
        "Reading",
        "Reason",
        "Target",
        "Target Type",
    ];
    assert_eq!(metrics, expected);
    let last: Vec<&str> = described
        .lines()
        .rev()
        .take(3)
        .map(|line| line.split(':').next().unwrap().trim())
        .collect();
    assert_eq!(last, ["Events", "Targets", "Summary"]);
}
