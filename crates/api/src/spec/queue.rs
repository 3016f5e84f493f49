//! The field `spec.queue`, which sizes a pool of workers from its jobs.

use autoscaler_core::queue::QueuePart;
use kube::KubeSchema;
use serde::{Deserialize, Serialize};

use super::query::{SOURCE_MESSAGE, SOURCE_RULE};
use super::{DataChecks, Metric};
use crate::limits::{MAX_DAY_SECONDS, MAX_JOBS_PER_REPLICA, MAX_QUERY, MAX_SOURCE_NAME};
use crate::quantity::{NOT_NEGATIVE_MESSAGE, NOT_NEGATIVE_RULE};
use crate::{IntOrQuantity, MetricTarget, PrometheusQuery, WhenMissing};

pub(crate) const QUEUE_FORMS: &str = "a queue has one of two forms: waiting and running, optionally with completed and \
    jobSeconds; or waiting, arrivals and jobSeconds, optionally with jobSecondsFrom";

/// The queries and settings that size a pool of queue workers.
#[serde_with::apply(Option => #[serde(default, skip_serializing_if = "Option::is_none")])]
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = Rule::new("has(self.running) ? !has(self.arrivals) && !has(self.jobSecondsFrom) : has(self.arrivals) && has(self.jobSeconds) && !has(self.completed)")
    .message(QUEUE_FORMS))]
pub struct Queue {
    /// A PromQL query for the number of jobs that wait. With arrivals, it must include the jobs that workers have
    /// fetched but not finished.
    ///
    /// Example: `sum(redis_key_size{namespace="shop",key="celery"})`
    #[schemars(length(min = 1, max = MAX_QUERY))]
    pub waiting: String,

    /// A PromQL query for the number of jobs in progress, without prefetched jobs. For jobs that are shorter than the
    /// scrape interval, average it. An empty result counts as 0 only while the target has 0 replicas.
    ///
    /// Example: `avg_over_time(sum(rq_jobs{namespace="shop",status="started"})[2m:15s])`
    #[schemars(with = "String", length(min = 1, max = MAX_QUERY))]
    pub running: Option<String>,

    /// A PromQL query for the jobs that end per second, including failed ones. The duration of a job is running divided
    /// by completed. Leave it out if jobs take longer than drainSeconds. An empty result counts as 0.
    #[schemars(with = "String", length(min = 1, max = MAX_QUERY))]
    pub completed: Option<String>,

    /// A PromQL query for the jobs that arrive per second. Use it in place of running if the workers prefetch jobs, or
    /// do not report the jobs in progress.
    ///
    /// Example: `sum(rate(kafka_topic_partition_current_offset{namespace="shop",topic="orders"}[2m]))`
    #[schemars(with = "String", length(min = 1, max = MAX_QUERY))]
    pub arrivals: Option<String>,

    /// The mean duration of a job while none can be measured, in seconds: above 0, and at most 86400. A number such as
    /// 0.2, not a quantity. Required with arrivals. Without any duration, each waiting job gets a slot.
    #[schemars(with = "f64", range(min = 0, max = MAX_DAY_SECONDS), extend("exclusiveMinimum" = true))]
    pub job_seconds: Option<f64>,

    /// A PromQL query for the mean duration of a job in seconds. Only with arrivals. jobSeconds applies while the
    /// result is empty, NaN or 0.
    #[schemars(with = "String", length(min = 1, max = MAX_QUERY))]
    pub job_seconds_from: Option<String>,

    /// The number of jobs that one replica runs at once: 1 to 1000000. Default 1.
    #[schemars(with = "i32", range(min = 1, max = MAX_JOBS_PER_REPLICA))]
    pub jobs_per_replica: Option<i32>,

    /// The time in which a backlog should be cleared: 1 to 86400 seconds. Default 60. A job can wait longer, for
    /// example while a pod starts.
    #[schemars(with = "i32", range(min = 1, max = MAX_DAY_SECONDS))]
    pub drain_seconds: Option<i32>,

    /// The threshold for scaling from zero. It applies only if minReplicas is 0. The target stays at zero until more
    /// jobs than this wait. A quantity of 0 or above. Default 0.
    #[x_kube(validation = Rule::new(NOT_NEGATIVE_RULE).message(NOT_NEGATIVE_MESSAGE))]
    pub activation_value: Option<IntOrQuantity>,

    /// How to treat an empty result of waiting, as for a metric. Default Hold.
    #[schemars(with = "WhenMissing")]
    pub when_missing: Option<WhenMissing>,

    /// Name of the source that receives these queries, and those of busyPods and maxReplicasFrom. Default: the source
    /// named default.
    #[schemars(with = "String", length(max = MAX_SOURCE_NAME))]
    #[x_kube(validation = Rule::new(SOURCE_RULE).message(SOURCE_MESSAGE))]
    pub source: Option<String>,

    /// Whether the operator probes the series behind these queries before it scales, as for a metric. Default:
    /// spec.dataChecks, or else Enabled.
    #[schemars(with = "DataChecks")]
    pub data_checks: Option<DataChecks>,
}

impl Queue {
    /// The reason why a queue has no forecast, and the remedy.
    pub const FORECAST_OBSTACLE: &str = "a backlog depends on the replica count: add the arrival rate as a metric, as docs/guide/queue-workers.md shows";

    /// Returns the queries that are set, beginning with `waiting`.
    pub fn queries(&self) -> impl Iterator<Item = (QueuePart, &str)> {
        let all = [
            (QueuePart::Waiting, Some(&self.waiting)),
            (QueuePart::Running, self.running.as_ref()),
            (QueuePart::Completed, self.completed.as_ref()),
            (QueuePart::Arrivals, self.arrivals.as_ref()),
            (QueuePart::JobSecondsFrom, self.job_seconds_from.as_ref()),
        ];
        all.into_iter()
            .filter_map(|(part, query)| Some((part, query?.as_str())))
    }

    /// Returns a metric with the settings that apply to one of the queries.
    pub(super) fn metric(&self, part: QueuePart, query: &str) -> Metric {
        let is_waiting = part == QueuePart::Waiting;
        Metric {
            prometheus: Some(PrometheusQuery {
                query: query.to_owned(),
                source: self.source.clone(),
                ..PrometheusQuery::default()
            }),
            target: Some(MetricTarget {
                value: None,
                average_value: Some(IntOrQuantity::Int(self.jobs_per_replica.unwrap_or(1).into())),
            }),
            when_missing: if is_waiting { self.when_missing } else { None },
            data_checks: self.data_checks,
            ..Metric::default()
        }
    }
}
