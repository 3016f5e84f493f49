//! Runs the queries that `kubectl mas convert` writes against a real Prometheus. The series have the names and labels
//! that the exporters document.

use serde_json::{Value, json};

use super::{autoscalers, mas};
use crate::test_env::TestEnv;

#[tokio::test]
async fn converted_triggers_return_the_value_that_keda_computes() {
    let env = TestEnv::new("convert-queries").await;
    for (partition, lag) in [(0, 70.0), (1, 0.0), (2, -1.0)] {
        for exporter in ["a", "b"] {
            let labels = format!(r#"consumergroup="g",topic="t",partition="{partition}",exporter="{exporter}""#);
            env.exporter.set(&format!("kafka_consumergroup_lag{{{labels}}}"), lag);
        }
    }
    env.exporter.set(r#"redis_key_size{db="db0",key="jobs"}"#, 4.0);
    env.exporter
        .set(r#"rabbitmq_queue_messages_ready{vhost="/",queue="jobs"}"#, 6.0);
    env.prometheus.wait_for("rabbitmq_queue_messages_ready", |_| true).await;
    let one = |kind: &str, metadata: Value| json!({"triggers": [{"type": kind, "metadata": metadata}]});
    let query = |name: &str, query: &str| json!({"type": "prometheus", "name": name, "metadata": {"query": query, "threshold": "1"}});
    let operands = [
        query("a", "redis_key_size # why"),
        query("b", "rabbitmq_queue_messages_ready"),
        query("c", "nothing"),
        query("d", "redis_key_size * 0 / 0"),
    ];
    let formula = json!({"scalingModifiers": {"formula": "(a + b + c + d) / 2", "target": "1"}});
    for (mut spec, expected) in [
        (one("kafka", json!({"consumerGroup": "g", "lagThreshold": "100"})), 71.0),
        (one("kafka", json!({"consumerGroup": "g", "topic": "t"})), 30.0),
        (
            one(
                "kafka",
                json!({"consumerGroup": "g", "limitToPartitionsWithLag": "true"}),
            ),
            10.0,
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
        let lint = ["lint", "--strict", "-f", "-", "--prometheus", &env.prometheus.url()];
        let (code, findings, errors) = mas(&lint, output.as_bytes()).await;
        assert!(code == 0 || query.contains("nothing"), "{findings}{errors}");
    }
}
