//! Finds mistakes in the text of a query, without running it.

use std::time::Duration;

use autoscaler_api::v1beta1::Spec;
use autoscaler_promql::plan::Fix;
use autoscaler_promql::{PlanError, PlannedQuery};
use jiff::SignedDuration;

use super::finding::{Mistake, QUERY, Rule};
use crate::metric::Metric;

/// The minimum number of scrapes that a query's range must cover. A rate needs two samples, so four scrapes allow for
/// one failed and one late scrape.
const SCRAPES_IN_A_RANGE: i32 = 4;

/// The scrape interval, and whether it was measured or assumed.
#[derive(Debug, Clone, Copy)]
pub(super) enum Scrapes {
    Assumed(SignedDuration),
    Measured(SignedDuration),
}

/// Returns the syntax errors in the queries of `busyPods` and `maxReplicasFrom`.
pub(super) fn limiting_query_mistakes(spec: &Spec) -> impl Iterator<Item = Mistake> {
    spec.limiting_queries().filter_map(|(field, text)| {
        let query = PlannedQuery::new(text, None);
        refusal(query.plan().err()?, &format!("/spec/{field}/query"), false)
    })
}

fn refusal(error: &PlanError, place: &str, has_prometheus: bool) -> Option<Mistake> {
    let message = match error {
        _ if error.prevents_sending() => error.to_string(),
        PlanError::NotParsed { why } if !has_prometheus => format!("this does not look like PromQL: {why}"),
        _ => return None,
    };
    Some(Mistake::new(Rule::RefusedQuery, place, message))
}

/// Returns the mistakes in a query's text. With `has_prometheus`, a parse error is not reported, because Prometheus
/// checks the syntax itself.
pub(super) fn mistakes(metric: &Metric, scrapes: Scrapes, has_prometheus: bool) -> Vec<Mistake> {
    let Some(query) = &metric.query else { return Vec::new() };
    let mistake = |rule, message: String| Mistake::new(rule, QUERY, message);
    let plan = match query.plan() {
        Ok(plan) => plan,
        Err(error) => return refusal(error, QUERY, has_prometheus).into_iter().collect(),
    };
    let (interval, how_often) = match scrapes {
        Scrapes::Measured(interval) => (interval, format!("its series are scraped every {interval:#}")),
        Scrapes::Assumed(interval) => (
            interval,
            format!("if Prometheus scrapes every {interval:#} (--scrape-interval)"),
        ),
    };
    let least = interval.saturating_mul(SCRAPES_IN_A_RANGE);
    let range = least.unsigned_abs().max(Duration::from_secs(1));
    let shortest = plan
        .leaves
        .iter()
        .filter_map(|leaf| leaf.range)
        .min()
        .filter(|range| *range < least);
    let short = shortest.map(|range| {
        format!("a range of {range:#} covers fewer than four scrapes, so the query may return nothing: {how_often}")
    });
    let counter = plan.counter.as_ref().map(|name| {
        format!(
            "{name} is named like a counter: its value only increases, so the replica count would only increase too"
        )
    });
    let zero = query.with_fixes(&[Fix::Zero]).map(|_| {
        "or vector(0) turns a wrong name or label into no load, which scales down; if an empty result really means \
         no load, set whenMissing: Zero"
            .to_owned()
    });
    // Suggest one query that fixes all mistakes, so that the user does not get another finding after pasting it.
    let better = query.with_fixes(&[Fix::Ranges(range), Fix::Rate(range), Fix::Zero]);
    let all = [
        (Rule::ShortRange, short),
        (Rule::CounterWithoutRate, counter),
        (Rule::OrVectorZero, zero),
    ];
    all.into_iter()
        .filter_map(|(rule, message)| Some(mistake(rule, message?).better(better.clone())))
        .collect()
}
