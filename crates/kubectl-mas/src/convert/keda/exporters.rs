//! Writes the queries that replace KEDA's `kafka`, `rabbitmq` and `redis` triggers, for each system's usual exporter.

use anyhow::{Result, bail, ensure};
use percent_encoding::percent_decode_str;
use serde_json::{Value, json};

use super::fields::{amount, count, flag, optional, text};

/// The query for a trigger, with the trigger's target value and activation value.
#[derive(Debug)]
pub(super) struct ExporterQuery {
    pub(super) query: String,
    pub(super) threshold: String,
    pub(super) activation: Option<String>,
    /// The exporter that the query needs, and what to check.
    pub(super) needs: String,
}

/// Returns `None` for a kind of trigger without a known exporter. Fails if the trigger has a setting that changes its
/// value and that the query cannot express. All other settings concern only KEDA's connection.
pub(super) fn query(kind: &str, metadata: &Value) -> Option<Result<ExporterQuery>> {
    Some(match kind {
        "kafka" => kafka(metadata),
        "rabbitmq" => rabbitmq(metadata),
        "redis" => redis(metadata),
        _ => return None,
    })
}

fn kafka(metadata: &Value) -> Result<ExporterQuery> {
    for field in ["excludePersistentLag", "ensureEvenDistributionOfPartitions"] {
        ensure!(
            flag(metadata, field) != Some(true),
            "{field} has no equivalent in a query"
        );
    }
    for field in ["partitionLimitation", "topicFromEnv"] {
        ensure!(
            optional(metadata, field).is_none(),
            "it has {field}, so write the query yourself"
        );
    }
    let labels = [
        ("consumergroup=", Some(text(metadata, "consumerGroup")?)),
        ("topic=", optional(metadata, "topic")),
    ];
    // `max` counts a partition once if several exporters report it.
    let partitions = format!(
        "max by (topic, partition) ({})",
        selector("kafka_consumergroup_lag", &labels)
    );
    let threshold = count(metadata, "lagThreshold")?.unwrap_or(10);
    // The exporter reports -1 for a partition without a committed offset. KEDA counts that as 1 by default.
    let lag = match flag(metadata, "scaleToZeroOnInvalidOffset") {
        Some(true) => format!("sum(clamp_min({partitions}, 0))"),
        _ => format!("sum(abs({partitions}))"),
    };
    // Like KEDA, ask for no more consumers than can get a partition.
    let capped = |consumers: String| format!("clamp_max({lag}, {threshold} * scalar({consumers}))");
    let query = match ["limitToPartitionsWithLag", "allowIdleConsumers"].map(|field| flag(metadata, field)) {
        [Some(true), _] => capped(format!("sum({partitions} > bool 0)")),
        [_, Some(true)] => lag,
        _ => capped(format!("count({partitions})")),
    };
    Ok(ExporterQuery {
        query,
        threshold: threshold.to_string(),
        activation: amount(metadata, "activationLagThreshold")?,
        needs: "kafka_exporter (danielqsj/kafka_exporter). It has no series for a consumer group that has never run, so such a group cannot wake the target from zero".to_owned(),
    })
}

fn rabbitmq(metadata: &Value) -> Result<ExporterQuery> {
    if let Some(mode) = optional(metadata, "mode").filter(|mode| mode != "QueueLength") {
        bail!("it has the mode {mode}, so write the query yourself");
    }
    let host = optional(metadata, "host").unwrap_or_default();
    let protocol = optional(metadata, "protocol").filter(|protocol| protocol != "auto");
    let protocol = protocol.or_else(|| Some(host.split_once("://")?.0.to_owned()));
    // Over AMQP, KEDA sees only the ready messages. If the protocol is unknown, use the larger number.
    let is_amqp = protocol.as_ref().is_some_and(|protocol| protocol.starts_with("amqp"));
    let is_ready_only = is_amqp || flag(metadata, "excludeUnacknowledged") == Some(true);
    let name = if is_ready_only {
        "rabbitmq_queue_messages_ready"
    } else {
        "rabbitmq_queue_messages"
    };
    let queue = text(metadata, "queueName")?;
    let (queue, operation) = match flag(metadata, "useRegex") {
        // RabbitMQ searches for the pattern anywhere in the name, but PromQL matches the whole name.
        Some(true) => (
            ("queue=~", Some(format!(".*({queue}).*"))),
            optional(metadata, "operation"),
        ),
        _ => (("queue=", Some(queue)), None),
    };
    let operation = operation.as_deref().unwrap_or("sum");
    ensure!(
        ["sum", "max", "avg"].contains(&operation),
        "the operation {operation} is unknown"
    );
    let series = selector(
        name,
        &[
            (
                "vhost=",
                optional(metadata, "vhostName").or_else(|| virtual_host(&host)),
            ),
            queue,
        ],
    );
    let guess = (protocol.is_none() && !is_ready_only)
        .then_some(". If KEDA connects by AMQP, use rabbitmq_queue_messages_ready");
    Ok(ExporterQuery {
        query: format!("{operation}(max by (vhost, queue) ({series}))"),
        threshold: amount(metadata, "value")?
            .or(amount(metadata, "queueLength")?)
            .unwrap_or_else(|| "20".to_owned()),
        activation: amount(metadata, "activationValue")?,
        needs: format!(
            "RabbitMQ's plugin rabbitmq_prometheus, at the path /metrics/per-object{}",
            guess.unwrap_or_default()
        ),
    })
}

/// Returns the virtual host of a RabbitMQ URL: the last segment of its path, or `/`.
fn virtual_host(url: &str) -> Option<String> {
    let address = url.split_once("://")?.1.split('?').next()?.rsplit('@').next()?;
    let last = address
        .rsplit_once('/')
        .map(|(_, last)| last)
        .filter(|last| !last.is_empty());
    Some(percent_decode_str(last.unwrap_or("/")).decode_utf8_lossy().into_owned())
}

fn redis(metadata: &Value) -> Result<ExporterQuery> {
    let database = format!("db{}", count(metadata, "databaseIndex")?.unwrap_or(0));
    let series = selector(
        "redis_key_size",
        &[("db=", Some(database)), ("key=", Some(text(metadata, "listName")?))],
    );
    Ok(ExporterQuery {
        query: format!("max({series})"),
        threshold: amount(metadata, "listLength")?.unwrap_or_else(|| "5".to_owned()),
        activation: amount(metadata, "activationListLength")?,
        needs: "redis_exporter (oliver006/redis_exporter), with the list in --check-single-keys. Check that it reports 0 for an empty list".to_owned(),
    })
}

/// Builds a selector. Each label is given with its operator, and is left out if it has no value.
fn selector(metric: &str, labels: &[(&str, Option<String>)]) -> String {
    let matchers = labels
        .iter()
        .filter_map(|(label, value)| Some(format!("{label}{}", json!(value.as_ref()?))));
    format!("{metric}{{{}}}", matchers.collect::<Vec<_>>().join(", "))
}
