use rstest::rstest;

use super::*;

const WEB: &str = "# A comment counts as a line.
apiVersion: metricautoscaler.dev/v1beta1
kind: MetricAutoscaler
metadata: {name: web}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}
  maxReplicas: 10
  metrics:
  - resource: {name: cpu, target: {averageUtilization: 120}}
  - name: load
    prometheus:
      query: QUERY
    target: {TARGET: 50}
";

fn web(query: &str, target: &str) -> String {
    WEB.replace("QUERY", query).replace("TARGET", target)
}

fn valid() -> String {
    web("sum(rate(a_total[4m]))", "averageValue")
}

/// Lints the text, and returns the line, the rule and the suggested fix of each finding.
async fn linted(text: &str) -> Vec<String> {
    let (mut errors, minute) = (Vec::new(), SignedDuration::from_mins(1));
    let manifests = manifest::parse("web.yaml", text, "shop", &mut errors);
    let (found, _) = findings(&manifests, None, minute, &mut errors).await.unwrap();
    assert!(errors.iter().all(|error| error.contains("trigger kafka")), "{errors:?}");
    let describe = |it: &Finding| {
        format!(
            "{} {:?} {}",
            it.line.unwrap(),
            it.rule,
            it.better.as_deref().unwrap_or("-")
        )
    };
    found.iter().map(describe).collect()
}

#[rstest]
#[case("sum(rate(a_total[1m]))", "averageValue", "12 ShortRange sum(rate(a_total[4m]))")]
#[case("sum(a_total)", "averageValue", "12 CounterWithoutRate sum(rate(a_total[4m]))")]
#[case("sum(a) or vector(0)", "averageValue", "12 OrVectorZero sum(a)")]
#[case("sum(rate(a[5m])", "averageValue", "12 RefusedQuery -")]
#[case(
    "sum(kafka_consumergroup_lag)",
    "value",
    "13 ValueForQueue target: {averageValue: 50}"
)]
#[case("sum(rate(a_total[5m]))", "value", "13 UnreachableTarget target: {averageValue: 50}")]
#[case("avg(a)", "averageValue", "13 UnreachableTarget target: {value: 50}")]
#[case("sum(a)", "averageValue: 1, value", "13 Invalid -")]
#[case("sum(a)", "averageValue: 1, vlaue", "13 Invalid -")]
#[tokio::test]
async fn lint_reports_the_line_the_rule_and_a_fix_for_each_mistake(
    #[case] query: &str,
    #[case] target: &str,
    #[case] expected: &str,
) {
    assert_eq!(linted(&web(query, target)).await, [expected]);
}

#[rstest]
#[case("sum(rate(a_total[4m]))", "averageValue")]
#[case("sum(queue_length)", "averageValue")]
#[case("max(queue_oldest_age_seconds)", "value")]
#[case("sum(feature_flags)", "value")]
#[case("avg(queue_length)", "averageValue")]
#[case("sum(a) + (sum(b) or vector(0))", "averageValue")]
#[case("sum(rate(a_total[5m])) / sum(rate(b_total[5m]))", "value")]
#[tokio::test]
async fn lint_finds_no_mistake_in_a_valid_query_and_target_value(#[case] query: &str, #[case] target: &str) {
    assert_eq!(linted(&web(query, target)).await, [""; 0]);
}

#[rstest]
#[case("", "{requests: {cpu: 1}}", &[])]
#[case("replicas: 2, ", "{requests: {cpu: 0.5}, limits: {cpu: 1}}", &["17 TwoWriters remove spec.replicas"])]
#[case("", "{limits: {cpu: 500m}}", &["9 UnreachableTarget target: {type: Utilization, averageUtilization: 70}"])]
#[case("", "{}", &["9 UnreachableTarget in that container, resources: {requests: {cpu: 100m}}"])]
#[tokio::test]
async fn lint_reports_workload_replicas_and_resources_that_hinder_autoscaling(
    #[case] replicas: &str,
    #[case] resources: &str,
    #[case] expected: &[&str],
) {
    let spec = format!("{{{replicas}template: {{spec: {{containers: [{{name: app, resources: {resources}}}]}}}}}}");
    let text = format!(
        "{}---\nkind: Deployment\nmetadata: {{name: web}}\nspec: {spec}\n",
        valid()
    );
    assert_eq!(linted(&text).await, expected);
}

#[tokio::test]
async fn lint_reports_a_spec_that_the_api_server_would_reject() {
    let text = valid().replace(": 50", ": 0.5").replace("v1beta1", "v9") + "  minReplica: 2\n";
    let expected = [
        "2 Invalid apiVersion: metricautoscaler.dev/v1beta1",
        "13 Invalid averageValue: \"0.5\"",
        "14 Invalid -",
    ];
    assert_eq!(linted(&text).await, expected);
}

#[tokio::test]
async fn lint_reports_a_mistyped_hpa_field() {
    let hpa = "kind: HorizontalPodAutoscaler\nmetadata: {name: old}\nspec:\n  scaleTargetRef: {name: web}\n  maxReplicas: 3\n  minReplica: 2";
    assert_eq!(linted(hpa).await, ["6 Invalid -"]);
}

#[tokio::test]
async fn hpa_on_the_same_target_is_a_conflict_except_in_dry_run() {
    let hpa = "---\nkind: HorizontalPodAutoscaler\nmetadata: {name: old}\nspec: {maxReplicas: 3, scaleTargetRef: {kind: Deployment, name: web}}";
    assert_eq!(
        linted(&(valid() + hpa)).await,
        ["6 TwoWriters until then, mode: DryRun"]
    );
    assert_eq!(linted(&(valid() + "  mode: DryRun\n" + hpa)).await, [""; 0]);
    assert_eq!(
        linted(&(valid() + &hpa.replace("old", "old, namespace: blog"))).await,
        [""; 0]
    );
}

#[tokio::test]
async fn lint_uses_kedas_field_names_for_a_mistake_in_a_keda_trigger() {
    let list = "---
kind: List
items:
- kind: ScaledObject
  metadata: {name: worker}
  spec:
    scaleTargetRef: {name: worker}
    triggers:
    - {type: kafka, metadata: {}}
    - type: prometheus
      metricType: Value
      metadata:
        threshold: '5'
        query: |
          sum(jobs_pending)
          or vector(0)
";
    let expected = [
        "11 ValueForQueue metricType: AverageValue",
        "14 OrVectorZero sum(jobs_pending)",
    ];
    assert_eq!(linted(list).await, expected);
}

#[rstest]
#[case::defined_elsewhere("MetricAutoscaler", "datadogmetric@shop:other", "true", 1)]
#[case::not_annotated("MetricAutoscaler", "DatadogMetric@shop:queue", "false", 1)]
#[case::annotated("MetricAutoscaler", "datadogmetric@shop:queue", "true", 0)]
#[case::used_by_an_hpa("HorizontalPodAutoscaler", "datadogmetric@shop:queue", "false", 0)]
#[case::another_adapter("MetricAutoscaler", "queue", "false", 0)]
#[tokio::test]
async fn lint_warns_about_a_datadog_metric_without_the_always_active_annotation(
    #[case] kind: &str,
    #[case] metric: &str,
    #[case] is_active: &str,
    #[case] expected: usize,
) {
    let annotation = "external-metrics.datadoghq.com/always-active";
    let head = WEB
        .split("  - resource")
        .next()
        .unwrap()
        .replace("MetricAutoscaler", kind);
    let text = format!(
        "{head}  - external: {{metric: {{name: '{metric}'}}, target: {{averageValue: 1}}}}\n---\n\
         kind: DatadogMetric\nmetadata: {{name: queue, annotations: {{{annotation}: '{is_active}'}}}}\n"
    );
    let mut warnings = Vec::new();
    let manifests = manifest::parse("web.yaml", &text, "shop", &mut warnings);
    let (found, count) = findings(&manifests, None, SignedDuration::from_mins(1), &mut warnings)
        .await
        .unwrap();
    assert_eq!((found.len(), count, warnings.len()), (0, 1, expected), "{warnings:?}");
    assert!(warnings.iter().all(|warning| warning.contains(annotation)));
}

#[rstest]
#[case::queue(
    "sum(jobs_waiting)",
    "averageValue",
    "forecast: {readyAfterSeconds: 60}",
    Some("12 ForecastOfQueue")
)]
#[case::rate("sum(rate(a_total[4m]))", "averageValue", "forecast: {readyAfterSeconds: 60}", None)]
#[case::no_total("avg(a)", "value", "forecast: {readyAfterSeconds: 60}", Some("14 NoForecast"))]
#[case::time_zone("sum(a)", "averageValue", "timeZone: Mars/Olympus", Some("14 Invalid"))]
#[tokio::test]
async fn lint_reports_an_unsuitable_forecast_and_an_unknown_time_zone(
    #[case] query: &str,
    #[case] target: &str,
    #[case] more: &str,
    #[case] expected: Option<&str>,
) {
    let found = linted(&format!("{}  {more}\n", web(query, target))).await;
    assert_eq!(found.len(), usize::from(expected.is_some()), "{found:?}");
    assert!(
        found
            .iter()
            .zip(expected)
            .all(|(found, expected)| found.starts_with(expected)),
        "{found:?}"
    );
}
