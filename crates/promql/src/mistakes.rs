//! The mistakes with which a query works, but gives a wrong replica count (R45). The operator, `lint` and `replay` all
//! take their definitions and remedies from here.

use std::fmt;
use std::time::Duration;

use autoscaler_core::{RangeAdvice, TargetKind};
use jiff::SignedDuration;

use crate::metric_names::{QUEUES, has_word, is_duration, is_queue_length, is_response_time};
use crate::plan::Aggregation::{Extreme, Mean, Series, Total};
use crate::plan::{Fix, Leaf, Measure, Pitfall, PlannedQuery, QueryPlan};

/// The annotation that silences rules of `lint` for one autoscaler. Its value lists their names.
pub const LINT_IGNORE: &str = "metricautoscaler.dev/lint-ignore";

/// Returns the names in a value of [`LINT_IGNORE`].
pub fn ignored_rules(list: &str) -> impl Iterator<Item = &str> {
    list.split(|character: char| !character.is_alphanumeric())
        .filter(|word| !word.is_empty())
}

/// The kind of a mistake.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MistakeKind {
    /// A counter without a rate.
    CounterWithoutRate,
    /// The length of a queue with a target of type `value`.
    ValueForQueue,
    /// Any other result that does not suit the type of its target.
    UnreachableTarget,
    /// A metric that the drain of a member raises.
    AbortsLeave,
}

impl MistakeKind {
    /// Returns the name of the rule of `lint` that reports this mistake, which also silences it.
    pub const fn rule(self) -> &'static str {
        match self {
            Self::CounterWithoutRate => "CounterWithoutRate",
            Self::ValueForQueue => "ValueForQueue",
            Self::UnreachableTarget => "UnreachableTarget",
            Self::AbortsLeave => "AbortsLeave",
        }
    }
}

/// A mistake in a query, or in the type of its target.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct QueryMistake {
    /// The kind of the mistake.
    pub kind: MistakeKind,
    /// What is wrong, and its effect.
    pub message: String,
    /// What must be true for this to be a mistake. `None` if that is known.
    pub condition: Option<String>,
    /// The change that corrects it.
    pub remedy: Remedy,
    /// Whether the operator sends a Warning event.
    pub is_likely: bool,
}

/// The change that corrects a mistake.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Remedy {
    /// Another query.
    Query {
        /// What to do with the target, if the query has one.
        target: Option<&'static str>,
        /// The whole query or, if it cannot be rewritten, a description.
        query: String,
    },
    /// A target of type `value`, with the same number.
    Value,
    /// A target of type `averageValue`, with a new number.
    AverageValue,
}

impl fmt::Display for Remedy {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Query {
                target: Some(target),
                query,
            } => write!(formatter, "{target}, and query {query}"),
            Self::Query { target: None, query } => write!(formatter, "query {query}"),
            Self::Value => formatter.write_str("use value instead of averageValue"),
            Self::AverageValue => {
                formatter.write_str("use averageValue instead of value, with the load that one replica can serve")
            }
        }
    }
}

impl QueryMistake {
    /// Finds a metric that is named like the length of a queue, and has a target of type `value`. It applies to the
    /// metrics of an adapter too.
    pub fn value_for_queue(name: &str, target: TargetKind) -> Option<Self> {
        if target != TargetKind::Value || !is_queue_length(name) {
            return None;
        }
        Some(Self {
            kind: MistakeKind::ValueForQueue,
            message: format!(
                "{name} is named like a queue, and with a target of type value, a long queue multiplies the replicas \
                 at every decision, up to maxReplicas"
            ),
            condition: Some("it is the length of a queue".to_owned()),
            remedy: Remedy::AverageValue,
            is_likely: true,
        })
    }

    /// Finds the CPU or memory of VerneMQ's brokers, which a leave itself raises (M5). `profile` is the name of the
    /// membership profile, and `name` that of a resource or of a metric.
    pub fn aborts_leave(profile: &str, name: &str) -> Option<Self> {
        let is_usage = has_word(name, &["cpu", "memory"]) || name.starts_with("vernemq_system_");
        if !profile.contains("vernemq") || !is_usage {
            return None;
        }
        Some(Self {
            kind: MistakeKind::AbortsLeave,
            message: format!(
                "moving clients costs CPU, and a leaving broker keeps its memory, so {name} rises and aborts the leave \
                 after hundreds of disconnects"
            ),
            condition: None,
            remedy: Remedy::Query {
                target: Some("set averageValue to the messages per second that one broker can take"),
                query: "the sum of rate(vernemq_mqtt_publish_received[4m]) over the brokers".to_owned(),
            },
            is_likely: true,
        })
    }

    /// Returns the remedy with its condition.
    pub fn advice(&self) -> String {
        match &self.condition {
            Some(condition) => format!("if {condition}, {}", self.remedy),
            None => self.remedy.to_string(),
        }
    }
}

/// Returns the range to write (R42). For an unknown scrape interval, that is at least `[2m]`, as in the manual.
pub fn advised_range(scrape_interval: Option<SignedDuration>, evaluation_interval: SignedDuration) -> Duration {
    let scrape_interval = scrape_interval.unwrap_or(SignedDuration::from_secs(30));
    let advice = RangeAdvice::new(SignedDuration::ZERO, scrape_interval, evaluation_interval);
    advice.advised.unsigned_abs()
}

/// A query, and how a metric uses its result.
#[derive(Debug, Clone, Copy)]
pub struct QueryUse<'a> {
    /// The query.
    pub query: &'a PlannedQuery,
    /// The type of the target. A query of `spec.queue` has none.
    pub target: Option<TargetKind>,
    /// Whether the metric sets `perPod`.
    pub is_per_pod: bool,
    /// Whether the metric sets `series`.
    pub picks_series: bool,
}

impl QueryUse<'_> {
    /// Finds a counter without a rate. `is_counter` says whether the [raw metric](PlannedQuery::raw_metric) is one, if
    /// that is known. Otherwise its name decides.
    pub fn raw_counter(self, is_counter: Option<bool>, range: Duration) -> Option<QueryMistake> {
        let (name, what) = match is_counter {
            Some(true) => (self.query.raw_metric()?, "is a counter"),
            Some(false) => return None,
            None => (self.query.plan().ok()?.counter.clone()?, "is named like a counter"),
        };
        let is_of_one_series =
            !self.is_per_pod && self.query.plan().is_ok_and(|it| matches!(it.load, Some((Extreme, _))));
        let is_named_like_gauge = name.ends_with("_total")
            && (has_word(&name, &QUEUES) || has_word(&name, &["active"]))
            && !has_word(&name, &["processed", "completed"]);
        // The old target value would scale down.
        let target = self.target.map(|kind| match kind {
            _ if is_of_one_series => {
                "choose an averageValue per second, aggregate with sum unless the series are copies of one total"
            }
            TargetKind::Value => "replace value by an averageValue per second",
            TargetKind::AverageValue | TargetKind::Utilization => "choose a target value per second",
        });
        let query = self
            .with_rate(range)
            .unwrap_or_else(|| format!("rate({name}[…]) in place of {name}"));
        Some(QueryMistake {
            kind: MistakeKind::CounterWithoutRate,
            message: format!("{name} {what}, and without a rate, a counter only drives the replica count up"),
            condition: is_counter.is_none().then(|| format!("{name} is a counter")),
            remedy: Remedy::Query { target, query },
            is_likely: is_counter.is_some() || !is_named_like_gauge,
        })
    }

    /// Returns the query with a rate. It must be a total too, or the remedy would lead to the next mistake.
    fn with_rate(self, range: Duration) -> Option<String> {
        if self.is_per_pod || self.target.is_none() {
            return self.query.with_fixes(&[Fix::Rate(range)]);
        }
        let text = self
            .query
            .with_fixes(&[Fix::Rate(range), Fix::Total, Fix::Containers])?;
        if !self.picks_series && PlannedQuery::new(&text, None).pitfalls().contains(&Pitfall::BareRate) {
            return Some(format!("sum({text})"));
        }
        Some(text)
    }

    /// Finds a result that does not suit the type of its target.
    pub fn wrong_target(self) -> Option<QueryMistake> {
        let plan = self.query.plan().ok()?;
        if self.is_per_pod {
            return None;
        }
        let target = self.target?;
        if let Some(mistake) = queue_with_value(plan, target) {
            return Some(mistake);
        }
        let has_name = |fits: fn(&str) -> bool| plan.leaves.iter().any(|leaf| fits(leaf.selector.name()));
        let (message, (condition, remedy)) = match (target, plan.load) {
            (TargetKind::AverageValue, _) if plan.is_quantile => (
                "the query returns a quantile, and averageValue divides it by the replica count",
                ("it is a latency", Remedy::Value),
            ),
            (TargetKind::AverageValue, Some((Total, _) | (Extreme, Measure::Concurrency | Measure::Other))) => {
                return None;
            }
            (TargetKind::AverageValue, Some((Series | Extreme, Measure::Duration))) if has_name(is_response_time) => (
                "the query returns a duration, and averageValue divides it by the replica count",
                ("it is a latency", Remedy::Value),
            ),
            (TargetKind::AverageValue, Some((Series | Extreme, Measure::Ratio))) => (
                "the query returns a ratio, not a total, and averageValue divides it by the replica count",
                self.remedy_for_average_value(plan),
            ),
            (TargetKind::AverageValue, load) if plan.is_mean || matches!(load, Some((Mean, _))) => (
                "the query returns an average or a ratio, and averageValue divides it by the replica count again",
                self.remedy_for_average_value(plan),
            ),
            (TargetKind::Value, Some((Mean, Measure::Rate))) => (
                "a mean of rates lags behind new pods, so a target of type value adds too many replicas",
                (
                    "it is a mean over the target's pods",
                    self.total("replace value by the same averageValue"),
                ),
            ),
            (TargetKind::Value, Some((Total, Measure::Rate | Measure::Concurrency))) => (
                "a total does not fall with more replicas, so a target of type value drives the replicas to \
                 maxReplicas or minReplicas",
                ("it is the total load", Remedy::AverageValue),
            ),
            (TargetKind::AverageValue | TargetKind::Value | TargetKind::Utilization, _) => return None,
        };
        Some(QueryMistake {
            kind: MistakeKind::UnreachableTarget,
            message: message.to_owned(),
            condition: Some(condition.to_owned()),
            remedy,
            // More replicas can lower the number of requests in progress.
            is_likely: plan.load != Some((Total, Measure::Concurrency)),
        })
    }

    /// Returns a condition and its remedy. That is a sum for a mean over pods, because a target of type `value` would
    /// multiply the old mean by new pods that have no rate yet (R8).
    fn remedy_for_average_value(self, plan: &QueryPlan) -> (&'static str, Remedy) {
        const KEEP: &str = "keep the target value";
        let is_latency = plan.latency_range.is_some() || plan.leaves.iter().any(|it| is_duration(it.selector.name()));
        let is_about_outcomes = |it: &Leaf| {
            has_word(
                it.selector.name(),
                &["error", "errors", "failed", "failures", "hit", "hits", "success"],
            )
        };
        let may_be_utilization = !is_latency && !plan.leaves.iter().any(is_about_outcomes);
        // A mean of something unknown, such as a difference, counts as one of a gauge.
        let has_total = !is_latency && self.query.with_fixes(&[Fix::Total]).is_some();
        let load = if plan.load.is_none() && has_total {
            Some((Mean, Measure::Other))
        } else {
            plan.load
        };
        match load {
            Some((Mean | Extreme, Measure::Rate)) => ("it is a mean over the target's pods", self.total(KEEP)),
            Some((Mean, Measure::Concurrency | Measure::Other)) => (
                "it is the mean load of the target's pods (for copies of one total, use max; for a latency, use value)",
                self.total(KEEP),
            ),
            Some((Mean | Extreme, Measure::Ratio | Measure::Quotient)) if may_be_utilization => (
                "it is a utilization of the pods (for another ratio, use value)",
                Remedy::Query {
                    target: Some(KEEP),
                    query: self.query.with_fixes(&[Fix::SumOfRatios]).unwrap_or_else(|| {
                        "the sum of their ratios, inside any smoothing such as avg_over_time".to_owned()
                    }),
                },
            ),
            Some(_) | None => (
                "it is a latency or a ratio (for a mean or a utilization of the pods, query the sum of their values; for copies of one total, use max)",
                Remedy::Value,
            ),
        }
    }

    /// Returns the remedy that replaces a mean over pods with their total.
    fn total(self, target: &'static str) -> Remedy {
        let query = match self.query.with_fixes(&[Fix::Total]) {
            Some(sum) => self.query.with_fixes(&[Fix::Total, Fix::Containers]).unwrap_or(sum),
            None => "their sum in place of their mean".to_owned(),
        };
        let target = Some(target);
        Remedy::Query { target, query }
    }
}

/// Finds a query that returns the length of a queue, and has a target of type `value`.
fn queue_with_value(plan: &QueryPlan, target: TargetKind) -> Option<QueryMistake> {
    let may_be_length = matches!(plan.load, None | Some((Series | Total | Extreme, Measure::Other)));
    if !may_be_length || plan.is_mean || plan.is_quantile {
        return None;
    }
    let mut names = plan.leaves.iter().map(|leaf| leaf.selector.name());
    let mut mistake = names.find_map(|name| QueryMistake::value_for_queue(name, target))?;
    if matches!(plan.load, Some((Extreme, _))) {
        let condition = "it is the length of a queue (if each pod has its own, also use sum in place of max)";
        mistake.condition = Some(condition.to_owned());
    }
    Some(mistake)
}

#[cfg(test)]
mod tests {
    use std::fmt::Write;

    use TargetKind::{AverageValue, Value};

    use super::*;

    fn find(text: &str, target: TargetKind) -> Option<QueryMistake> {
        let used = QueryUse {
            query: &PlannedQuery::new(text, None),
            target: Some(target),
            is_per_pod: false,
            picks_series: false,
        };
        let range = advised_range(None, SignedDuration::from_secs(15));
        used.raw_counter(None, range).or_else(|| used.wrong_target())
    }

    #[test]
    fn r45_right_queries_have_no_mistake() {
        for (query, target) in [
            ("sum(rate(a_sum[2m])) / sum(rate(a_count[2m]))", Value),
            ("avg(rate(a_sum[2m]) / rate(a_count[2m]))", Value),
            ("sum(rate(errors_total[2m]) / rate(all_total[2m]))", Value),
            ("100 * sum(rate(cpu_total[2m])) / sum(limits)", Value),
            ("avg(rate(cpu_total[2m])) / scalar(max(limits))", Value),
            ("avg(histogram_quantile(0.9, rate(a_bucket[2m])))", Value),
            ("avg(latency_seconds) and on () sum(rate(a_total[2m])) > 0", Value),
            ("avg(job:errors:ratio_rate5m)", Value),
            ("avg(connections)", Value),
            ("max(sum by (pod) (rate(a_total[2m])))", Value),
            ("max(rate(a_total[2m]))", AverageValue),
            ("max(work_queue_depth)", AverageValue),
            ("max(avg by (queue) (queue_depth))", AverageValue),
            ("avg(job:errors_per_requests:rate5m)", Value),
            ("sum(rate(cpu_total[2m])) / count(node_cpu_seconds_total)", Value),
            ("avg(sum(rate(a_total[2m])))", AverageValue),
            ("avg(a) * count(up)", AverageValue),
            ("sum(a) / max(capacity)", AverageValue),
            ("avg_over_time(sum(busy / most)[3m:15s])", AverageValue),
            ("sum(vllm:kv_cache_usage_perc)", AverageValue),
            ("max(sum by (cluster) (gpu_utilization))", AverageValue),
            ("namespace:gpu_utilization:sum", AverageValue),
            ("sum(gpu_utilization) / max(gpus)", AverageValue),
            ("max(messages_per_sec)", AverageValue),
            ("max(vllm:kv_cache_usage_perc)", Value),
            ("avg(vllm:num_requests_waiting)", Value),
            ("sum(queue_depth) / scalar(count(up))", Value),
            ("sum(queue_depth) / sum(rate(done_total[2m]))", Value),
            ("max(triton_average_queue_size)", Value),
            ("max(exporter_queue_size) / max(exporter_queue_capacity)", Value),
            ("max(nodejs_eventloop_lag_p99)", Value),
            ("max(queueLatency)", Value),
            ("max(sidekiq_queue_latency_seconds)", AverageValue),
            ("job:container_cpu_usage", AverageValue),
            (
                "max(sidekiq_queue_latency_seconds) and on () max(queue_depth) > 0",
                Value,
            ),
            ("time() - min(queue_oldest_timestamp)", Value),
            (
                "histogram_quantile(0.9, sum by (le) (rate(queue_size_bucket[2m])))",
                Value,
            ),
        ] {
            assert_eq!(find(query, target), None, "{query}");
        }
    }

    #[test]
    fn r45_each_remedy_leaves_no_mistake() {
        let mut text = String::new();
        for (query, target, is_likely) in [
            ("sum(a_total{b='c'}) or vector(0)", AverageValue, true),
            ("a_total", AverageValue, true),
            ("avg(a_total)", Value, true),
            ("avg(sum by (pod) (rate(a_total[2m])))", AverageValue, true),
            (
                "max_over_time((100 * avg(irate(cpu_seconds_total[2m])))[5m:])",
                AverageValue,
                true,
            ),
            ("max(avg by (zone) (rate(a_total[2m])))", AverageValue, true),
            ("avg(avg by (pod) (pod:a:rate2m))", AverageValue, true),
            ("sum(rate(a_total[2m])) / count(up)", AverageValue, true),
            (
                "sum(rate(a_total[2m])) / clamp_min(sum(up == 1), 1)",
                AverageValue,
                true,
            ),
            ("avg(rate(a_total[2m])) / (1024 * 1024)", AverageValue, true),
            ("max(a_total)", Value, true),
            ("sum(a) / max(b) / sum(c)", AverageValue, true),
            ("avg(connections)", AverageValue, true),
            ("avg(open - idle)", AverageValue, true),
            ("avg(latency_seconds)", AverageValue, true),
            ("avg(rate(a_sum[2m]) / rate(a_count[2m]))", AverageValue, true),
            ("1 - avg(rate(idle_seconds_total[2m]))", AverageValue, true),
            ("avg(histogram_quantile(0.9, rate(a_bucket[2m])))", AverageValue, true),
            ("sum(rate(a_total[2m]))", Value, true),
            ("60 * SUM(increase(a_total[2m])) or vector(0)", Value, true),
            ("ceil(sum(rate(a_total[2m])) + sum(pod:b:rate2m))", Value, true),
            ("sum(active_connections)", Value, false),
            ("100 * avg(rate(a_total[2m]))", Value, true),
            ("avg(rate(a_total[2m]) * on (pod) group_left () ready)", Value, true),
            ("sum(rate(a_total[2m])) / count(up)", Value, true),
            (
                "sum(a) / scalar(max(kube_deployment_spec_replicas))",
                AverageValue,
                true,
            ),
            ("avg(work_queue_depth{namespace='shop'})", AverageValue, true),
            ("avg(vllm:num_requests_waiting{namespace='shop'})", AverageValue, true),
            ("sum(jobs_pending_total{namespace='shop'})", AverageValue, false),
            ("sum(queue_jobs_processed_total)", AverageValue, true),
            ("sum(queue_wait_seconds_sum)", AverageValue, true),
            (
                "avg(rate(container_cpu_usage_seconds_total{namespace='shop', pod=~'web-.*'}[2m])) * 100",
                AverageValue,
                true,
            ),
            (
                "avg(avg_over_time((threads_busy{namespace='shop'} / threads_max{namespace='shop'})[3m:15s]))",
                AverageValue,
                true,
            ),
            ("max by (queue) (sidekiq_queue_backlog)", Value, true),
            (
                "sum(rabbitmq_queue_messages_ready) + sum(running) or vector(0)",
                Value,
                true,
            ),
            ("max(vllm:kv_cache_usage_perc{namespace='shop'})", AverageValue, true),
            (
                "100 * max(max_over_time(DCGM_FI_DEV_GPU_UTIL[1m])) or vector(0)",
                AverageValue,
                true,
            ),
            ("avg_over_time(max(busy / most)[3m:15s])", AverageValue, true),
            ("max(sum by (pod) (busy) / sum by (pod) (most))", AverageValue, true),
            ("service:errors:ratio", AverageValue, true),
            ("max(rate(errors_total[2m]) / rate(all_total[2m]))", AverageValue, true),
            ("max(cpuUtilization) or max(gpu_utilization)", AverageValue, true),
            ("max(http_request_latency_seconds)", AverageValue, true),
            (
                "sum(aws_sqs_approximate_number_of_messages_visible_average)",
                Value,
                true,
            ),
            ("sum(trino_QueryManager_QueuedQueries)", Value, true),
            ("sum(blocks) / (1 + count(up))", AverageValue, true),
            (
                "sum(avg_over_time(blocks[2m])) / sum(avg_over_time(kube_statefulset_status_replicas[2m]))",
                AverageValue,
                true,
            ),
            ("sum(blocks) / (count(up == 1) or vector(1))", AverageValue, true),
            (
                "max(blocks) / (max_over_time(count(up)[5m:]) + 0.01)",
                AverageValue,
                true,
            ),
            (
                "avg_over_time((sum(blocks) / count(up))[2m:]) or vector(0)",
                AverageValue,
                true,
            ),
        ] {
            let mistake = find(query, target).expect(query);
            assert_eq!(mistake.is_likely, is_likely, "{query}");
            let next = match &mistake.remedy {
                Remedy::Query { query, .. } => find(query, AverageValue),
                Remedy::Value => find(query, Value),
                Remedy::AverageValue => find(query, AverageValue),
            };
            assert_eq!(next, None, "{query}");
            writeln!(text, "{query}\n  {}\n  {}", mistake.message, mistake.advice()).unwrap();
        }
        insta::assert_snapshot!(text);
    }
}
