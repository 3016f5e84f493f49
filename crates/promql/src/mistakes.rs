//! The mistakes with which a query works, but gives a wrong replica count (R45). The operator, `lint` and `replay` all
//! take their definitions and remedies from here.

use std::fmt;
use std::time::Duration;

use autoscaler_core::{RangeAdvice, TargetKind};
use jiff::SignedDuration;

use crate::metric_names::{QUEUES, has_word, is_duration};
use crate::plan::Aggregation::{Extreme, Mean, Total};
use crate::plan::{Fix, Measure, Pitfall, PlannedQuery, QueryPlan};

/// The annotation that silences rules of `lint` for one autoscaler. Its value lists their names.
pub const LINT_IGNORE: &str = "metricautoscaler.dev/lint-ignore";

/// Returns the names in a value of [`LINT_IGNORE`].
pub fn ignored_rules(list: &str) -> impl Iterator<Item = &str> {
    list.split(|character: char| !character.is_alphanumeric())
        .filter(|word| !word.is_empty())
}

/// A mistake in a query, or in the type of its target.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct QueryMistake {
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
        let (message, (condition, remedy)) = match (self.target?, plan.load) {
            (TargetKind::AverageValue, _) if plan.is_quantile => (
                "the query returns a quantile, and averageValue divides it by the replica count",
                ("it is a latency", Remedy::Value),
            ),
            (TargetKind::AverageValue, Some((Total, _) | (Extreme, Measure::Concurrency | Measure::Other))) => {
                return None;
            }
            (TargetKind::AverageValue, load) if plan.is_mean || matches!(load, Some((Mean, _))) => (
                "the query returns an average, and averageValue divides it by the replica count again",
                self.divided_mean(plan),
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
            message: message.to_owned(),
            condition: Some(condition.to_owned()),
            remedy,
            // More replicas can lower the number of requests in progress.
            is_likely: plan.load != Some((Total, Measure::Concurrency)),
        })
    }

    /// Returns a condition and its remedy. That is a sum for a mean over pods, because a target of type `value` would
    /// multiply the old mean by new pods that have no rate yet (R8).
    fn divided_mean(self, plan: &QueryPlan) -> (&'static str, Remedy) {
        const KEEP: &str = "keep the target value";
        let is_latency = plan.latency_range.is_some() || plan.leaves.iter().any(|it| is_duration(it.selector.name()));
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
            Some((Mean, Measure::Ratio)) if !is_latency => (
                "it is a utilization of the pods (for another ratio, use value)",
                Remedy::Query {
                    target: Some(KEEP),
                    query: "the sum of their ratios, inside any smoothing such as avg_over_time".to_owned(),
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
