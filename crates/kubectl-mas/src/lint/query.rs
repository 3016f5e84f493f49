//! Mistakes that the text of a query shows. Pure.

use std::time::Duration;

use autoscaler_promql::PlanError;
use autoscaler_promql::plan::Mend;
use jiff::SignedDuration;

use super::finding::{Mistake, QUERY, Rule};
use crate::metric::Metric;

/// A rate needs two samples. With four in its range it survives a failed scrape, and one that is late.
const SCRAPES_IN_A_RANGE: i32 = 4;

/// The time from one scrape to the next.
#[derive(Debug, Clone, Copy)]
pub(super) enum Scrapes {
    Assumed(SignedDuration),
    Measured(SignedDuration),
}

/// `is_asked`: Prometheus judges a text that our parser does not know.
pub(super) fn mistakes(metric: &Metric, scrapes: Scrapes, is_asked: bool) -> Vec<Mistake> {
    let Some(query) = &metric.query else { return Vec::new() };
    let mistake = |rule, message: String| Mistake::new(rule, QUERY, message);
    let plan = match query.plan() {
        Ok(plan) => plan,
        Err(error) if error.refuses_the_text() => return vec![mistake(Rule::RefusedQuery, error.to_string())],
        Err(PlanError::NotParsed { why }) if !is_asked => {
            return vec![mistake(
                Rule::RefusedQuery,
                format!("this does not look like PromQL: {why}"),
            )];
        }
        Err(_) => return Vec::new(),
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
        format!("a range of {range:#} holds fewer than four scrapes, so it may find nothing: {how_often}")
    });
    let counter = plan
        .counter
        .as_ref()
        .map(|name| format!("{name} is named like a counter: that only grows, and so would the replicas"));
    let zero = query.mended(&[Mend::Zero]).map(|_| {
        "or vector(0) turns a wrong name or label into no load, which scales down; if no series does mean no load, say whenMissing: Zero".to_owned()
    });
    // One text for all: whoever pastes one must not get another mistake back.
    let better = query.mended(&[Mend::Ranges(range), Mend::Rate(range), Mend::Zero]);
    let all = [
        (Rule::ShortRange, short),
        (Rule::CounterWithoutRate, counter),
        (Rule::OrVectorZero, zero),
    ];
    all.into_iter()
        .filter_map(|(rule, message)| Some(mistake(rule, message?).better(better.clone())))
        .collect()
}
