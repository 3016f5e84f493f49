//! Writes the queries that replace KEDA's queue triggers, for each system's usual exporter.

pub(super) mod kafka;

use anyhow::{Result, bail, ensure};
use percent_encoding::percent_decode_str;
use serde_json::{Value, json};
use url::Url;

use self::kafka::Consumers;
use crate::keda_fields::{amount, count, flag, optional, text};

/// The query for a trigger, with the trigger's target value and activation value.
#[derive(Debug)]
pub(super) struct ExporterQuery {
    pub(super) query: String,
    pub(super) threshold: String,
    pub(super) activation: Option<String>,
    /// The exporter that the query needs, and what to check.
    pub(super) needs: String,
    /// Set for a Kafka trigger.
    pub(super) consumers: Option<Consumers>,
}

/// Returns `None` for a kind of trigger without a known exporter. Fails if the trigger has a setting that changes its
/// value and that the query cannot express. All other settings concern only KEDA's connection.
pub(super) fn query(kind: &str, metadata: &Value) -> Option<Result<ExporterQuery>> {
    Some(match kind {
        "kafka" | "apache-kafka" => kafka::query(kind, metadata),
        "rabbitmq" => rabbitmq(metadata),
        "redis" => redis(metadata),
        "redis-streams" => redis_streams(metadata),
        "aws-sqs-queue" => sqs(metadata),
        _ => return None,
    })
}

/// Describes the exporter that a query in the conversion of a `ScaledObject` needs.
pub(crate) fn exporter_of(object: &Value, text: &str) -> String {
    let triggers = object["spec"]["triggers"].as_array().into_iter().flatten();
    let mut exported = triggers.filter_map(|it| query(it["type"].as_str()?.trim(), &it["metadata"])?.ok());
    let found = exported.find(|it| text.contains(&it.query));
    found.map_or_else(|| "an exporter".to_owned(), |it| it.needs)
}

fn rabbitmq(metadata: &Value) -> Result<ExporterQuery> {
    if let Some(mode) = optional(metadata, "mode").filter(|mode| mode != "QueueLength") {
        bail!("it has the mode {mode}, so write the query yourself");
    }
    let host = optional(metadata, "host").unwrap_or_default();
    let protocol = optional(metadata, "protocol").filter(|protocol| protocol != "auto");
    let protocol = protocol.or_else(|| Some(Url::parse(&host).ok()?.scheme().to_owned()));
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
    let vhost = optional(metadata, "vhostName").or_else(|| virtual_host(&host));
    let detailed = name.replace("rabbitmq_", "rabbitmq_detailed_");
    let mut needs = format!(
        "RabbitMQ's plugin rabbitmq_prometheus, at the path /metrics/per-object. At /metrics/detailed, which \
         RabbitMQ's own ServiceMonitor scrapes, the metric is named {detailed}"
    );
    if protocol.is_none() && !is_ready_only {
        needs.push_str(". If KEDA connects by AMQP, use rabbitmq_queue_messages_ready");
    }
    if vhost.is_none() {
        needs.push_str(". The trigger does not show its virtual host, so the query reads all of them: add vhost=\"…\"");
    }
    let series = selector(name, &[("vhost=", vhost), queue]);
    Ok(ExporterQuery {
        query: format!("{operation}(max by (vhost, queue) ({series}))"),
        threshold: amount(metadata, "value")?
            .or(amount(metadata, "queueLength")?)
            .unwrap_or_else(|| "20".to_owned()),
        activation: amount(metadata, "activationValue")?,
        needs,
        consumers: None,
    })
}

/// Returns the virtual host of a RabbitMQ URL: the last segment of its path, or `/`.
fn virtual_host(url: &str) -> Option<String> {
    let url = Url::parse(url).ok().filter(Url::has_host)?;
    let last = url.path().rsplit('/').next().filter(|last| !last.is_empty());
    Some(percent_decode_str(last.unwrap_or("/")).decode_utf8_lossy().into_owned())
}

fn redis(metadata: &Value) -> Result<ExporterQuery> {
    let series = selector(
        "redis_key_size",
        &[database(metadata)?, ("key=", Some(text(metadata, "listName")?))],
    );
    Ok(ExporterQuery {
        query: format!("max({series})"),
        threshold: amount(metadata, "listLength")?.unwrap_or_else(|| "5".to_owned()),
        activation: amount(metadata, "activationListLength")?,
        needs: "redis_exporter (oliver006/redis_exporter), with the list in --check-single-keys".to_owned(),
        consumers: None,
    })
}

fn redis_streams(metadata: &Value) -> Result<ExporterQuery> {
    let stream = [database(metadata)?, ("stream=", Some(text(metadata, "stream")?))];
    let group = optional(metadata, "consumerGroup");
    let of_group = [stream[0].clone(), stream[1].clone(), ("group=", group.clone())];
    let length = format!("max({})", selector("redis_stream_length", &stream));
    let mut needs = "redis_exporter (oliver006/redis_exporter), with the stream in --check-single-streams".to_owned();
    let (query, field) = if group.is_none() {
        (length, "streamLength")
    } else if count(metadata, "lagCount")?.is_some_and(|lag| lag > 0) {
        // Like KEDA, count the whole stream until the consumer group exists.
        let lag = selector("redis_stream_group_lag", &of_group);
        needs.push_str(". Check that its version exports redis_stream_group_lag");
        (format!("max({lag}) or {length}"), "lagCount")
    } else {
        let pending = selector("redis_stream_group_messages_pending", &of_group);
        needs.push_str(". Only a running consumer makes an entry pending, so new entries do not wake the target");
        (format!("max({pending})"), "pendingEntriesCount")
    };
    Ok(ExporterQuery {
        query,
        threshold: count(metadata, field)?.unwrap_or(5).to_string(),
        activation: amount(metadata, "activationLagCount")?,
        needs,
        consumers: None,
    })
}

fn database(metadata: &Value) -> Result<(&'static str, Option<String>)> {
    let index = count(metadata, "databaseIndex")?.unwrap_or(0);
    Ok(("db=", Some(format!("db{index}"))))
}

/// According to Amazon's documentation, `CloudWatch` can be 15 minutes late after a queue has been idle for six hours.
/// YACE polls every 5 minutes, so a target can wake about 20 minutes late.
fn sqs(metadata: &Value) -> Result<ExporterQuery> {
    // KEDA also accepts the bare name of the queue.
    let url = text(metadata, "queueURL")?;
    let name = url.trim_end_matches('/').rsplit('/').next().map(str::to_owned);
    let states = [
        ("visible", true),
        ("not_visible", flag(metadata, "scaleOnInFlight").unwrap_or(true)),
        ("delayed", flag(metadata, "scaleOnDelayed").unwrap_or(false)),
    ];
    let labels = [("dimension_QueueName=", name)];
    let counted = states.iter().filter(|(_, is_counted)| *is_counted).map(|(state, _)| {
        let metric = format!("aws_sqs_approximate_number_of_messages_{state}_maximum");
        format!("max({})", selector(&metric, &labels))
    });
    Ok(ExporterQuery {
        query: counted.collect::<Vec<_>>().join(" + "),
        threshold: count(metadata, "queueLength")?.unwrap_or(5).to_string(),
        activation: amount(metadata, "activationQueueLength")?,
        needs: "YACE (prometheus-community/yet-another-cloudwatch-exporter), with the statistic Maximum of these \
                metrics. KEDA asks SQS itself, but CloudWatch is minutes late, so scaling is too. A target at zero can \
                wake about 20 minutes late, so for a minimum of 0, use --keep-keda"
            .to_owned(),
        consumers: None,
    })
}

/// Builds a selector. Each label is given with its operator, and is left out if it has no value.
pub(super) fn selector(metric: &str, labels: &[(&str, Option<String>)]) -> String {
    let matchers = labels
        .iter()
        .filter_map(|(label, value)| Some(format!("{label}{}", json!(value.as_ref()?))));
    format!("{metric}{{{}}}", matchers.collect::<Vec<_>>().join(", "))
}
