//! Detects what a query measures and how it aggregates that, through factors, smoothing, filters and defaults (R45).

use promql_parser::parser::{AggregateExpr, BinaryExpr, Expr, LabelModifier, MatrixSelector, ParenExpr, SubqueryExpr};

use super::literals::MaskedQuery;
use super::rewrite::parts;
use super::selector::Selector;
use crate::metric_names::{CONCURRENCY, QUEUES, has_word, is_duration, is_ratio, is_recorded_rate};

/// The functions whose result grows in proportion to their argument, apart from rounding.
pub(super) const PROPORTIONAL: [&str; 9] = [
    "avg_over_time",
    "max_over_time",
    "min_over_time",
    "last_over_time",
    "ceil",
    "floor",
    "round",
    "scalar",
    "vector",
];

/// The words after `per` that make a metric a load, and not a ratio.
const UNITS_OF_LOAD: [&str; 7] = ["s", "sec", "second", "min", "minute", "hour", "pod"];

/// The way in which a query combines its series.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Aggregation {
    Series,
    Total,
    Mean,
    /// One of the series, such as the largest.
    Extreme,
}

/// The kind of quantity that a query returns.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Measure {
    Rate,
    /// A quotient that the query computes.
    Quotient,
    /// A metric that is named like a ratio, such as a utilization.
    Ratio,
    Duration,
    /// A gauge of connections, or of requests in progress.
    Concurrency,
    Other,
}

/// Returns the aggregation and the measure of an expression, or `None` for a result such as a quantile or a difference.
pub(super) fn load(expression: &Expr) -> Option<(Aggregation, Measure)> {
    match expression {
        Expr::Paren(ParenExpr { expr }) | Expr::Subquery(SubqueryExpr { expr, .. }) => load(expr),
        Expr::VectorSelector(vs) | Expr::MatrixSelector(MatrixSelector { vs, .. }) => {
            let measure = match vs.name.as_deref().unwrap_or_default() {
                name if is_duration(name) => Measure::Duration,
                name if is_ratio(name) => Measure::Ratio,
                name if has_word(name, &["per"]) && !has_word(name, &UNITS_OF_LOAD) => Measure::Ratio,
                name if is_recorded_rate(name) => Measure::Rate,
                name if has_word(name, &CONCURRENCY) && !has_word(name, &QUEUES) => Measure::Concurrency,
                _ => Measure::Other,
            };
            Some((Aggregation::Series, measure))
        }
        Expr::Call(call) => {
            let inner = load(call.args.args.first()?)?;
            match call.func.name {
                "rate" | "irate" | "increase" => Some((inner.0, Measure::Rate)),
                name => keeps_meaning(name).then_some(inner),
            }
        }
        Expr::Aggregate(aggregate) => {
            let (inner, measure) = load(&aggregate.expr)?;
            let has_one_series = matches!(&*aggregate.expr, Expr::Aggregate(it) if it.modifier.is_none());
            let aggregation = match aggregate.op.to_string().as_str() {
                "sum" | "avg" if has_one_series => inner,
                "sum" => Aggregation::Total,
                "avg" => Aggregation::Mean,
                "max" | "min" | "quantile" => Aggregation::Extreme,
                _ => return None,
            };
            // The sum of the pods' ratios is a load, so a `max` around it is one over copies of a total.
            if aggregation == Aggregation::Total && measure == Measure::Ratio && !is_by_pod(expression) {
                return Some((aggregation, Measure::Other));
            }
            Some((aggregation, measure))
        }
        Expr::Binary(binary) => combined(binary),
        Expr::Unary(_) | Expr::NumberLiteral(_) | Expr::StringLiteral(_) | Expr::Extension(_) => None,
    }
}

/// Returns whether the function's result is the same kind of quantity as its first argument.
fn keeps_meaning(function: &str) -> bool {
    PROPORTIONAL.contains(&function) || function.starts_with("clamp")
}

fn combined(binary: &BinaryExpr) -> Option<(Aggregation, Measure)> {
    let BinaryExpr { op, lhs, rhs, modifier } = binary;
    let is_join = modifier.as_ref().is_some_and(|it| it.card.labels().is_some());
    match op.to_string().as_str() {
        "*" | "+" | "/" if is_constant(rhs) => load(lhs),
        "*" | "+" if is_constant(lhs) => load(rhs),
        "*" if is_switch(rhs) => load(lhs),
        "*" if is_switch(lhs) => load(rhs),
        "*" if is_join => load(lhs).filter(|(aggregation, _)| *aggregation == Aggregation::Series),
        "+" => load(lhs).filter(|left| load(rhs) == Some(*left)),
        "/" => match load(lhs)? {
            (aggregation, measure) if aggregation != Aggregation::Mean && counts_pods(rhs) => {
                Some((Aggregation::Mean, measure))
            }
            _ => Some((Aggregation::Series, Measure::Quotient)),
        },
        _ if op.is_set_operator() || op.is_comparison_operator() && !binary.return_bool() => load(lhs),
        _ => None,
    }
}

/// Returns whether an expression is 0 or 1, so that a product with it only switches the other factor on.
fn is_switch(part: &Expr) -> bool {
    match part {
        Expr::Paren(inner) => is_switch(&inner.expr),
        Expr::Binary(binary) => binary.return_bool(),
        Expr::Call(call) if call.func.name == "clamp_max" => {
            call.args.args.last().is_some_and(|it| it.to_string() == "1")
        }
        Expr::Call(call) => call.func.name == "sgn",
        _ => false,
    }
}

/// Returns the names of the metrics whose values make up the result. It leaves out those that only filter or switch it.
pub(super) fn measured(part: &mut Expr, query: &MaskedQuery<'_>) -> Vec<String> {
    match part {
        Expr::VectorSelector(vs) | Expr::MatrixSelector(MatrixSelector { vs, .. }) => {
            vec![Selector::new(vs, query).map_or_default(|it| it.metric_name().to_owned())]
        }
        _ if is_switch(part) => Vec::new(),
        Expr::Binary(binary) if ["and", "unless"].contains(&binary.op.to_string().as_str()) => {
            measured(&mut binary.lhs, query)
        }
        _ => parts(part).into_iter().flat_map(|part| measured(part, query)).collect(),
    }
}

/// Returns whether an expression divides by a number of pods.
pub(super) fn divides_by_pods(part: &Expr) -> bool {
    matches!(part, Expr::Binary(binary) if binary.op.to_string() == "/" && counts_pods(&binary.rhs))
}

pub(super) fn is_constant(part: &Expr) -> bool {
    match part {
        Expr::NumberLiteral(_) => true,
        Expr::Paren(inner) => is_constant(&inner.expr),
        Expr::Binary(binary) => is_constant(&binary.rhs) && is_constant(&binary.lhs),
        Expr::Call(call) => call.args.args.iter().all(|it| is_constant(it)),
        _ => false,
    }
}

/// Returns whether an aggregation keeps the series of different pods apart.
pub(super) fn is_by_pod(part: &Expr) -> bool {
    matches!(part, Expr::Aggregate(AggregateExpr { modifier: Some(LabelModifier::Include(by)), .. })
        if by.labels.iter().any(|label| label.contains("pod") || label == "instance"))
}

/// Returns whether an expression is a number of pods. It may be smoothed, or be guarded against a division by zero.
pub(super) fn counts_pods(divisor: &Expr) -> bool {
    match divisor {
        // The node exporter has a series for each core or disk.
        Expr::Aggregate(aggregate) if aggregate.op.to_string() == "count" => {
            !aggregate.expr.to_string().starts_with("node_")
        }
        Expr::Aggregate(AggregateExpr { expr, .. })
        | Expr::Paren(ParenExpr { expr })
        | Expr::Subquery(SubqueryExpr { expr, .. }) => counts_pods(expr),
        Expr::Binary(BinaryExpr { op, lhs, rhs, .. }) if op.to_string() == "+" => {
            is_constant(rhs) && counts_pods(lhs) || is_constant(lhs) && counts_pods(rhs)
        }
        Expr::Binary(BinaryExpr { op, lhs, .. }) => {
            (op.is_comparison_operator() || op.is_set_operator()) && counts_pods(lhs)
        }
        Expr::Call(call) => keeps_meaning(call.func.name) && call.args.args.first().is_some_and(|it| counts_pods(it)),
        Expr::VectorSelector(vs) | Expr::MatrixSelector(MatrixSelector { vs, .. }) => vs
            .name
            .as_ref()
            .is_some_and(|name| name == "up" || name.contains("_replicas") || name.starts_with("kube_pod_status_")),
        Expr::Unary(_) | Expr::NumberLiteral(_) | Expr::StringLiteral(_) | Expr::Extension(_) => false,
    }
}
