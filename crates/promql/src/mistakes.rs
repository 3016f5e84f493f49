//! The mistakes with which a query works, but gives a wrong replica count (R45). The operator, `lint` and `replay` all
//! take their definitions and remedies from here.

use std::fmt;
use std::time::Duration;

use autoscaler_core::{RangeAdvice, TargetKind};
use jiff::SignedDuration;

use crate::metric_names::{RATIOS, has_word, is_duration, is_recorded_rate};
use crate::plan::{Fix, Pitfall, PlannedQuery, QueryPlan};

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
        let text = self.query.text().trim_start().to_ascii_lowercase();
        let is_of_one_series = !self.is_per_pod && (text.starts_with("max") || text.starts_with("min"));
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
            is_likely: true,
        })
    }

    /// Returns the query with a rate. It must be a total too, or the remedy would lead to the next mistake.
    fn with_rate(self, range: Duration) -> Option<String> {
        if self.is_per_pod || self.target.is_none() {
            return self.query.with_fixes(&[Fix::Rate(range)]);
        }
        let text = self.query.with_fixes(&[Fix::Rate(range), Fix::Total])?;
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
        match self.target? {
            TargetKind::AverageValue if plan.is_quantile => Some(QueryMistake {
                message: "the query returns a quantile, and averageValue divides it by the replica count".to_owned(),
                condition: Some("it is a latency".to_owned()),
                remedy: Remedy::Value,
                is_likely: true,
            }),
            TargetKind::AverageValue if plan.is_mean => Some(self.divided_mean(plan)),
            TargetKind::Value if self.is_sum_of_one_rate(plan) => Some(QueryMistake {
                message: "a total does not fall with more replicas, so a target of type value drives the replicas to \
                          maxReplicas or minReplicas"
                    .to_owned(),
                condition: Some("it is the total load".to_owned()),
                remedy: Remedy::AverageValue,
                is_likely: false,
            }),
            TargetKind::AverageValue | TargetKind::Value | TargetKind::Utilization => None,
        }
    }

    /// Advises a sum for a mean over pods, because a target of type `value` would multiply the old mean by new pods that
    /// have no rate yet (R8).
    fn divided_mean(self, plan: &QueryPlan) -> QueryMistake {
        let names = || plan.leaves.iter().map(|leaf| leaf.selector.name());
        let is_load = plan.has_rate() || !names().any(|name| is_duration(name) || has_word(name, &RATIOS));
        let is_mean_of_rates = is_load && !plan.has_inverse && (plan.has_rate() || names().any(is_recorded_rate));
        let total = |query| Remedy::Query {
            target: Some("keep the target value"),
            query,
        };
        let (condition, remedy) = match self.query.with_fixes(&[Fix::Total]) {
            sum if is_mean_of_rates => (
                "it is a mean over the target's pods",
                total(sum.unwrap_or_else(|| "their total, with sum in place of avg".to_owned())),
            ),
            Some(sum) if is_load => (
                "it is the mean load of the target's pods (for a latency or a ratio, use value)",
                total(sum),
            ),
            Some(_) | None => (
                "it is a latency or a ratio (for a mean over pods, query their sum)",
                Remedy::Value,
            ),
        };
        QueryMistake {
            message: "the query returns an average, and averageValue divides it by the replica count again".to_owned(),
            condition: Some(condition.to_owned()),
            remedy,
            is_likely: is_mean_of_rates,
        }
    }

    fn is_sum_of_one_rate(self, plan: &QueryPlan) -> bool {
        let [leaf] = plan.leaves.as_slice() else { return false };
        let is_sum = self.query.text().trim_start().to_ascii_lowercase().starts_with("sum");
        is_sum
            && matches!(leaf.rate_function, Some("rate" | "irate" | "increase"))
            && !plan.is_mean
            && !plan.has_inverse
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
            ("sum(rate(a_total[2m])) / count(up)", AverageValue, false),
            (
                "sum(rate(a_total[2m])) / clamp_min(sum(up == 1), 1)",
                AverageValue,
                false,
            ),
            ("avg(rate(a_total[2m])) / (1024 * 1024)", AverageValue, true),
            ("max(a_total)", Value, true),
            ("sum(a) / max(b) / sum(c)", AverageValue, false),
            ("avg(connections)", AverageValue, false),
            ("avg(latency_seconds)", AverageValue, false),
            ("avg(rate(a_sum[2m]) / rate(a_count[2m]))", AverageValue, false),
            ("1 - avg(rate(idle_seconds_total[2m]))", AverageValue, false),
            ("avg(histogram_quantile(0.9, rate(a_bucket[2m])))", AverageValue, true),
            ("sum(rate(a_total[2m]))", Value, false),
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
