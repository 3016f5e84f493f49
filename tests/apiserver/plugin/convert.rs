//! Runs the queries that `kubectl mas convert` writes against a real Prometheus. The series have the names and labels
//! that the exporters document.

use autoscaler_testkit::prometheus::PrometheusOptions;
use rstest::rstest;
use serde_json::{Value, json};

use super::{autoscalers, mas, patched};
use crate::test_env::TestEnv;

async fn with_series_of_exporters() -> TestEnv {
    let env = TestEnv::new("convert-queries").await;
    // An older exporter can report any negative lag for a busy partition.
    for (partition, lag) in [(0, 70.0), (1, -500.0), (2, -1.0)] {
        let offset = format!(r#"kafka_topic_partition_current_offset{{topic="t",partition="{partition}"}}"#);
        env.exporter.set(&offset, 1000.0);
        for exporter in ["a", "b"] {
            let labels = format!(r#"consumergroup="g",topic="t",partition="{partition}",exporter="{exporter}""#);
            env.exporter.set(&format!("kafka_consumergroup_lag{{{labels}}}"), lag);
        }
    }
    for (series, value) in [
        (r#"redis_key_size{db="db0",key="jobs"}"#, 4.0),
        (
            r#"kafka_topic_partition_current_offset{topic="u.v",partition="0"}"#,
            8.0,
        ),
        (r#"kafka_topic_partitions{topic="t"}"#, 3.0),
        (r#"redis_stream_length{db="db0",stream="s"}"#, 9.0),
        (r#"redis_stream_group_lag{db="db0",stream="s",group="g"}"#, 5.0),
        (
            r#"redis_stream_group_messages_pending{db="db0",stream="s",group="g"}"#,
            2.0,
        ),
        (
            r#"aws_sqs_approximate_number_of_messages_visible_maximum{dimension_QueueName="q"}"#,
            30.0,
        ),
        (
            r#"aws_sqs_approximate_number_of_messages_not_visible_maximum{dimension_QueueName="q"}"#,
            3.0,
        ),
    ] {
        env.exporter.set(series, value);
    }
    env.exporter
        .set(r#"rabbitmq_queue_messages_ready{vhost="/",queue="jobs"}"#, 6.0);
    env.prometheus.wait_for("rabbitmq_queue_messages_ready", |_| true).await;
    env
}

#[tokio::test]
async fn converted_triggers_return_the_value_that_keda_computes() {
    let env = with_series_of_exporters().await;
    let one = |kind: &str, metadata: Value| json!({"triggers": [{"type": kind, "metadata": metadata}]});
    let query = |name: &str, query: &str| json!({"type": "prometheus", "name": name, "metadata": {"query": query, "threshold": "1"}});
    let operands = [
        query("a", "redis_key_size # why"),
        query("b", "rabbitmq_queue_messages_ready"),
        patched(
            query("c", "nothing"),
            &json!({"metadata": {"ignoreNullValues": "true"}}),
        ),
        query("d", "redis_key_size * 0 / 0"),
    ];
    let formula = json!({"scalingModifiers": {"formula": "(a + b + c + d) / 2", "target": "1"}});
    let kafka = |more: Value| {
        one(
            "kafka",
            patched(json!({"consumerGroup": "g", "lagThreshold": "100"}), &more),
        )
    };
    let with_another = |mut spec: Value| {
        let another = query("other", "sum(redis_key_size)");
        spec["triggers"].as_array_mut().unwrap().push(another);
        spec
    };
    let stream = |more: Value| one("redis-streams", patched(json!({"stream": "s"}), &more));
    for (mut spec, expected) in [
        (kafka(json!({})), 71.0),
        (kafka(json!({"scaleToZeroOnInvalidOffset": "true"})), 70.0),
        (kafka(json!({"offsetResetPolicy": "earliest", "topic": "t"})), 1070.0),
        (with_another(kafka(json!({"lagThreshold": "10"}))), 30.0),
        (
            with_another(kafka(json!({"lagThreshold": "10", "limitToPartitionsWithLag": "true"}))),
            20.0,
        ),
        (
            one("apache-kafka", json!({"consumerGroup": "g", "topic": "t, u.v"})),
            72.0,
        ),
        (stream(json!({})), 9.0),
        (stream(json!({"consumerGroup": "g"})), 2.0),
        (stream(json!({"consumerGroup": "g", "lagCount": "3"})), 5.0),
        (stream(json!({"consumerGroup": "new", "lagCount": "3"})), 9.0),
        (
            one("aws-sqs-queue", json!({"queueURL": "https://sqs.example/1/q"})),
            33.0,
        ),
        (
            one("aws-sqs-queue", json!({"queueURL": "q", "scaleOnInFlight": "false"})),
            30.0,
        ),
        (one("redis", json!({"listName": "jobs"})), 4.0),
        (
            one("rabbitmq", json!({"queueName": "jobs", "host": "amqp://mq/%2F"})),
            6.0,
        ),
        (json!({"triggers": operands, "advanced": formula}), 5.0),
    ] {
        spec["scaleTargetRef"] = json!({"name": "web"});
        let object = json!({"kind": "ScaledObject", "metadata": {"name": "web"}, "spec": spec});
        let (code, output, errors) = mas(&["convert", "-f", "-"], object.to_string().as_bytes()).await;
        assert_eq!(code, 0, "{errors}");
        env.typed("create --dry-run=server --validate=strict -f -", &output)
            .await
            .unwrap();
        let converted = autoscalers(&output).remove(0);
        let query = converted["spec"]["metrics"][0]["prometheus"]["query"].as_str().unwrap();
        assert_eq!(env.prometheus.value(query).await, Some(expected), "{query}");
        let url = env.prometheus.url();
        let lint = [
            "lint",
            "--strict",
            "--ignore=WaitingJobsOnly",
            "-f",
            "-",
            "--prometheus",
            &url,
        ];
        let (code, findings, errors) = mas(&lint, output.as_bytes()).await;
        assert!(code == 0 || query.contains("nothing"), "{findings}{errors}");
    }
}

/// The cap of 3 partitions with a lag of 10 each is below the activation threshold.
#[rstest]
#[case::alone(json!([]))]
#[case::with_another_trigger(json!([{"type": "prometheus", "metadata": {"query": "vector(0)", "threshold": "1"}}]))]
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn converted_kafka_trigger_wakes_on_the_uncapped_lag_and_without_offsets(#[case] mut triggers: Value) {
    let env = TestEnv::with_prometheus("convert-kafka", PrometheusOptions::default()).await;
    let group = &env.namespace;
    let set_lag = |lag: f64| {
        for partition in 0..3 {
            let labels = format!(r#"consumergroup="{group}",topic="orders",partition="{partition}""#);
            env.exporter.set(&format!("kafka_consumergroup_lag{{{labels}}}"), lag);
        }
    };
    set_lag(16.0);
    let lag = format!(r#"sum(kafka_consumergroup_lag{{consumergroup="{group}"}})"#);
    env.prometheus.wait_for(&lag, |lag| lag > 47.0).await;
    let metadata = json!({"consumerGroup": group, "topic": "orders", "activationLagThreshold": "50"});
    triggers
        .as_array_mut()
        .unwrap()
        .push(json!({"type": "kafka", "metadata": metadata}));
    let spec =
        json!({"scaleTargetRef": {"name": "web"}, "cooldownPeriod": 2, "pollingInterval": 1, "triggers": triggers});
    let object = json!({"kind": "ScaledObject", "metadata": {"name": "web"}, "spec": spec});
    let (_, output, _) = mas(&["convert", "-f", "-"], object.to_string().as_bytes()).await;
    let mut spec = autoscalers(&output).remove(0)["spec"].take();
    spec["mode"] = json!("Active");
    if spec["fallback"].is_object() {
        spec["fallback"]["afterSeconds"] = json!(2);
    }
    env.workload("Deployment", "web", 0).await;
    let operator = env.operator().await;
    env.create(&env.beta("Deployment", "web", spec)).await;
    operator.wait_evaluations(4).await;
    assert_eq!(env.replicas("Deployment", "web").await, 0);

    set_lag(2000.0);
    env.wait_wanted("Deployment", "web", 3).await;
    operator.wait_evaluations(6).await;
    assert_eq!(env.replicas("Deployment", "web").await, 3);

    set_lag(0.0);
    env.wait_wanted("Deployment", "web", 0).await;
    env.exporter.clear();
    env.exporter.set(r#"kafka_topic_partitions{topic="orders"}"#, 3.0);
    env.wait_wanted("Deployment", "web", 1).await;
}

#[tokio::test]
async fn r25_convert_and_lint_warn_of_a_manifest_with_zero_replicas() {
    for (replicas, is_warned) in [(0, true), (2, false)] {
        let trigger = "{type: prometheus, metadata: {serverAddress: a, query: sum(jobs), threshold: '5'}}";
        let input = format!(
            "kind: Deployment\nmetadata: {{name: web}}\nspec: {{replicas: {replicas}}}\n---\nkind: ScaledObject\n\
             metadata: {{name: web}}\nspec: {{scaleTargetRef: {{name: web}}, triggers: [{trigger}]}}\n"
        );
        let (code, converted, warnings) = super::mas(&["convert", "-f", "-"], input.as_bytes()).await;
        assert_eq!((code, warnings.contains("replicas: 0")), (0, is_warned), "{warnings}");
        let (code, findings, errors) = super::mas(&["lint", "-f", "-"], converted.as_bytes()).await;
        assert_eq!(
            (code, findings.contains("replicas: 0")),
            (0, is_warned),
            "{findings}{errors}"
        );
    }
}

/// The series `own` has a load for 8 pods until it ends, and `foreign` never exists. The autoscaler `on-request` follows
/// the advice of `convert`, and shows that the others have had the time to scale down.
#[tokio::test]
async fn converted_scaled_object_keeps_its_pods_when_its_series_end_or_are_elsewhere() {
    let env = TestEnv::with_prometheus("convert-empty", PrometheusOptions::default()).await;
    env.exporter.set("own", 800.0);
    env.exporter.set("idle", 0.0);
    env.prometheus.wait_for("own", |_| true).await;
    let trigger = |name: &str| json!({"type": "prometheus", "name": name, "metadata": {"query": format!("sum({name})"), "threshold": "100"}});
    let formula = json!({"scalingModifiers": {"formula": "own + idle", "target": "100"}});
    let cases = [
        ("ended", json!({"triggers": [trigger("own")]})),
        ("elsewhere", json!({"triggers": [trigger("foreign")]})),
        (
            "formula",
            json!({"triggers": [trigger("own"), trigger("idle")], "advanced": formula}),
        ),
        ("on-request", json!({"triggers": [trigger("own")]})),
    ];
    for (name, spec) in cases {
        let spec = patched(
            spec,
            &json!({"scaleTargetRef": {"name": name}, "minReplicaCount": 1, "pollingInterval": 1}),
        );
        let object = json!({"kind": "ScaledObject", "metadata": {"name": name}, "spec": spec});
        let (_, output, warnings) = mas(&["convert", "-f", "-"], object.to_string().as_bytes()).await;
        assert_eq!(warnings.matches("whenMissing: Zero").count(), 1, "{warnings}");
        let mut spec = autoscalers(&output).remove(0)["spec"].take();
        spec["mode"] = json!("Active");
        if name == "on-request" {
            spec["metrics"][0]["whenMissing"] = json!("Zero");
        }
        spec["metrics"][0]["prometheus"]["lookBackSeconds"] = json!(5);
        env.workload("Deployment", name, 8).await;
        env.create(&env.beta("Deployment", name, spec)).await;
    }
    let operator = env.operator().await;
    for name in ["ended", "formula", "on-request"] {
        env.wait_condition(name, "Ready", "True", "ValidMetricFound").await;
    }

    env.exporter.remove("own");
    env.wait_wanted("Deployment", "on-request", 1).await;
    operator.wait_evaluations(12).await;
    for name in ["ended", "elsewhere", "formula"] {
        env.wait_condition(name, "ScalingActive", "False", "MetricMissing")
            .await;
        assert_eq!(env.replicas("Deployment", name).await, 8, "{name}");
    }
}
