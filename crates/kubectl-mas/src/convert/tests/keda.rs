//! Tests that a converted `ScaledObject` keeps its meaning. `tests/apiserver/plugin/convert.rs` runs the queries.

use rstest::rstest;
use serde_json::{Value, json};

use super::{QUEUE, file, scaled_object, spec_of};

#[rstest]
#[case::kafka(
    "kafka",
    "consumerGroup: g, allowIdleConsumers: 'true', scaleToZeroOnInvalidOffset: 'true'",
    r#"sum(clamp_min(max by (topic, partition) (kafka_consumergroup_lag{consumergroup="g"}), 0))"#,
    "10"
)]
#[case::amqp(
    "rabbitmq",
    "queueName: q, host: 'amqp://me:secret@mq:5672/my%20shop?heartbeat=30', mode: QueueLength, value: '7'",
    r#"sum(max by (vhost, queue) (rabbitmq_queue_messages_ready{vhost="my shop", queue="q"}))"#,
    "7"
)]
#[case::http(
    "rabbitmq",
    "queueName: ^q, protocol: http, useRegex: 'true', operation: max",
    r#"max(max by (vhost, queue) (rabbitmq_queue_messages{queue=~".*(^q).*"}))"#,
    "20"
)]
#[case::redis(
    "redis",
    r#"listName: 'a"b', databaseIndex: '2', password: secret, listLength: ''"#,
    r#"max(redis_key_size{db="db2", key="a\"b"})"#,
    "5"
)]
fn queue_trigger_becomes_a_query_of_its_exporter_that_holds_without_data(
    #[case] kind: &str,
    #[case] metadata: &str,
    #[case] query: &str,
    #[case] threshold: &str,
) {
    let text = scaled_object("", &[&format!("{{type: {kind}, metadata: {{{metadata}}}}}")]);
    let expected = json!([{"name": kind, "prometheus": {"query": query}, "target": {"averageValue": threshold}, "whenMissing": "Hold"}]);
    assert_eq!(spec_of(&text)["metrics"], expected);
    let out = file(&text);
    assert!(
        out.warnings[0].contains(&format!("{kind}_")) && !out.output.contains("secret"),
        "{out:?}"
    );
}

#[rstest]
#[case("{type: kafka, metadata: {consumerGroup: g, excludePersistentLag: 'true'}}")]
#[case("{type: rabbitmq, metadata: {queueName: q, mode: MessageRate}}")]
#[case("{type: aws-sqs-queue, metadata: {}}")]
#[case("{type: kafka, metadata: {consumerGroup: g, offsetResetPolicy: oldest}}")]
#[case("{type: nats-jetstream}")]
fn trigger_that_no_query_equals_is_an_error_with_a_draft(#[case] trigger: &str) {
    for triggers in [&[trigger][..], &[QUEUE, trigger]] {
        let original = scaled_object("", triggers);
        let out = file(&original);
        assert!(out.errors.len() == 1 && out.output.starts_with(&original), "{out:?}");
        assert!(out.output.contains("\n# kind: MetricAutoscaler\n"), "{out:?}");
    }
}

#[rstest]
#[case("aws-cloudwatch", "minMetricValue: '0', targetMetricValue: '50'", "50")]
#[case("rabbitmq", "mode: MessageRate, pageSize: '50', value: '100'", "100")]
#[case("kafka", "excludePersistentLag: 'true'", "10")]
#[case(
    "aws-sqs-queue",
    "queueURLFromEnv: URL, activationQueueLength: '9', queueLength: '3'",
    "3"
)]
fn draft_has_the_threshold_of_its_trigger(#[case] kind: &str, #[case] metadata: &str, #[case] threshold: &str) {
    let out = file(&scaled_object(
        "",
        &[&format!("{{type: {kind}, metadata: {{{metadata}}}}}")],
    ));
    assert!(
        out.output.contains(&format!("averageValue: \"{threshold}\"")),
        "{out:?}"
    );
}

#[test]
fn metrics_are_named_after_their_triggers() {
    let redis = |name: &str| format!("{{type: redis, name: '{name}', metadata: {{listName: a}}}}");
    let triggers = [redis(""), redis(""), redis("Slow_Jobs"), redis("slow-jobs")];
    let spec = spec_of(&scaled_object("", &triggers.each_ref().map(String::as_str)));
    let names: Vec<_> = spec["metrics"]
        .as_array()
        .unwrap()
        .iter()
        .map(|it| &it["name"])
        .collect();
    assert_eq!(names, ["redis", "redis-2", "slow-jobs", "slow-jobs-2"]);
}

#[rstest]
#[case("", "{type: redis, metadata: {listName: a}}", true)]
#[case("", "{type: rabbitmq, metadata: {queueName: q, host: 'amqp://mq'}}", true)]
#[case(
    "",
    "{type: redis-streams, metadata: {stream: s, consumerGroup: g, lagCount: '5'}}",
    true
)]
#[case("", "{type: aws-sqs-queue, metadata: {queueURL: q, scaleOnInFlight: 'false'}}", true)]
#[case(
    "",
    "{type: redis, metadata: {listName: a}}, {type: cpu, metricType: Utilization, metadata: {value: '5'}}",
    true
)]
#[case("minReplicaCount: 1", "{type: redis, metadata: {listName: a}}", false)]
#[case(
    "",
    "{type: redis, metadata: {listName: a}}, {type: redis, metadata: {listName: unacked}}",
    false
)]
#[case("", "{type: rabbitmq, metadata: {queueName: q, host: 'http://mq'}}", false)]
#[case("", "{type: aws-sqs-queue, metadata: {queueURL: q}}", false)]
#[case("", "{type: kafka, metadata: {consumerGroup: g}}", false)]
fn scale_to_zero_on_only_waiting_jobs_has_a_warning(#[case] fields: &str, #[case] trigger: &str, #[case] warns: bool) {
    let out = file(&scaled_object(fields, &[trigger]));
    assert_eq!(out.errors, [""; 0]);
    assert_eq!(
        out.warnings.iter().any(|it| it.contains("spec.queue")),
        warns,
        "{out:?}"
    );
}

#[test]
fn kafka_trigger_has_its_cap_and_its_fallback_outside_the_query() {
    let trigger = "{type: kafka, metadata: {consumerGroup: g, topic: t, activationLagThreshold: '50'}}";
    insta::assert_snapshot!(file(&scaled_object("", &[trigger])).output);
}

#[rstest]
#[case("static", json!({"minReplicas": 20, "afterSeconds": 60}))]
#[case("currentReplicasIfHigher", json!({"minReplicas": 20, "afterSeconds": 60}))]
#[case("currentReplicas", Value::Null)]
#[case("currentReplicasIfLower", Value::Null)]
fn fallback_is_kept_only_if_keda_would_scale_up(#[case] behavior: &str, #[case] expected: Value) {
    let fields = format!("pollingInterval: 300, fallback: {{failureThreshold: 3, replicas: 20, behavior: {behavior}}}");
    let spec = spec_of(&scaled_object(&fields, &[QUEUE]));
    assert_eq!([&spec["fallback"], &spec["intervalSeconds"]], [&expected, &Value::Null]);
}

#[test]
fn each_setting_that_is_not_carried_over_has_a_note() {
    let trigger = "{type: prometheus, authenticationRef: {name: a}, metadata: {query: sum(a), threshold: '1', type: Value, \
        activationThreshold: '', serverAddress: 'https://me:secret@mimir:8080/prometheus', customHeaders: X-Key=secret}}";
    let text = scaled_object("minReplicaCount: 1, advanced: {behavior: {}}", &[trigger]);
    let paused = "{name: web, annotations: {autoscaling.keda.sh/paused-scale-in: 'true'}}";
    insta::assert_snapshot!(file(&text.replacen("{name: web}", paused, 1)).output);
}

#[rstest]
#[case("float(a + b)/2", Ok("((sum(x) > -Inf < +Inf or 0 * count(x)) + sum(y)) / 2"))]
#[case("b - z", Ok("sum(y) - (sum(z) > -Inf < +Inf or vector(0))"))]
#[case("a > b ? a : b", Err("> is neither"))]
#[case("a ** 2", Err("** is neither"))]
#[case("a + c", Err("c is neither"))]
#[case("(a + b", Err("not valid PromQL"))]
fn only_an_arithmetic_formula_becomes_one_query(#[case] formula: &str, #[case] expected: Result<&str, &str>) {
    let triggers = [
        "{type: prometheus, name: a, metadata: {query: x, threshold: '1'}}",
        "{type: prometheus, name: b, metadata: {query: 'y', threshold: '1', ignoreNullValues: 'false'}}",
        "{type: prometheus, name: z, metadata: {query: z, threshold: '1', ignoreNullValues: 'true'}}",
    ];
    let modifiers = format!(
        "advanced: {{scalingModifiers: {{formula: '{formula}', target: '7', activationTarget: '2', metricType: Value}}}}"
    );
    let text = scaled_object(&modifiers, &triggers);
    match expected {
        Ok(query) => {
            let metric = json!({"prometheus": {"query": query}, "target": {"value": "7"}, "activationValue": "2"});
            assert_eq!(spec_of(&text)["metrics"], json!([metric]));
        }
        Err(why) => assert!(file(&text).errors[0].contains(why), "{:?}", file(&text).errors),
    }
}

#[test]
fn more_than_a_hundred_triggers_are_refused_with_the_limit() {
    let cron = "{type: cron, metadata: {timezone: UTC, start: 0 8 * * *, end: 0 9 * * *, desiredReplicas: '2'}}";
    let errors = |count| file(&scaled_object("", &vec![cron; count])).errors.concat();
    assert!(
        errors(101).contains("101 triggers, and the limit is 100"),
        "{}",
        errors(101)
    );
    assert_eq!(errors(32), "");
}
