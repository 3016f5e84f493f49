//! Detects a query that returns an average, a ratio or a quantile. Such a result must not be divided by the replica
//! count.

use promql_parser::parser::value::ValueType;
use promql_parser::parser::{
    AggregateExpr, BinaryExpr, Call, Expr, LabelModifier, MatrixSelector, ParenExpr, SubqueryExpr, UnaryExpr, parse,
};

use super::literals::MaskedQuery;
use super::load::{counts_pods, is_by_pod, measured};
use super::rewrite::parts;
use super::shape::any_part;

/// The metrics over whose series a query divides the load.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Averaged {
    pub names: Vec<String>,
    /// Whether the query divides by them. Otherwise it takes their mean, or one of them.
    pub is_divisor: bool,
}

/// Finds the outermost division or aggregation that could turn the series of several pods into the value of one.
pub(super) fn averaged(text: &str) -> Option<Averaged> {
    fn find(part: &mut Expr, query: &MaskedQuery<'_>) -> Option<Averaged> {
        let adds_up = |it: &Expr| it.value_type() != ValueType::Scalar && !is_per_replica(it);
        let (series, is_divisor) = match part {
            Expr::Binary(BinaryExpr { op, rhs, .. }) if op.to_string() == "/" && (counts_pods(rhs) || adds_up(rhs)) => {
                (rhs, true)
            }
            Expr::Aggregate(AggregateExpr { op, expr, .. })
                if ["avg", "quantile", "max", "min"].contains(&op.to_string().as_str())
                    && !any_part(expr, merges_pods) =>
            {
                (expr, false)
            }
            _ => return parts(part).into_iter().find_map(|inner| find(inner, query)),
        };
        let names = measured(series, query);
        Some(Averaged { names, is_divisor })
    }
    let query = MaskedQuery::new(text);
    find(&mut parse(&query.text).ok()?, &query)
}

/// Returns whether an expression is an aggregation whose series no longer belong to single pods.
fn merges_pods(part: &Expr) -> bool {
    let Expr::Aggregate(aggregate) = part else { return false };
    match &aggregate.modifier {
        Some(LabelModifier::Exclude(without)) => {
            without.labels.iter().any(|label| label == "pod" || label == "instance")
        }
        Some(LabelModifier::Include(_)) | None => !is_by_pod(part),
    }
}

pub(super) fn is_mean(expression: &Expr) -> bool {
    match expression {
        Expr::Aggregate(AggregateExpr { op, expr, .. }) => match op.to_string().as_str() {
            "avg" | "quantile" => true,
            "max" | "min" => is_mean(expr),
            _ => false,
        },
        Expr::Unary(UnaryExpr { expr })
        | Expr::Paren(ParenExpr { expr })
        | Expr::Subquery(SubqueryExpr { expr, .. }) => is_mean(expr),
        Expr::Binary(BinaryExpr { op, lhs, rhs, .. }) => {
            let is_number = |side: &Expr| side.value_type() == ValueType::Scalar;
            match op.to_string().as_str() {
                // A total divided by the capacity of one replica is still a total.
                "/" if !is_number(lhs) && !is_number(rhs) => is_mean(lhs) || !is_per_replica(rhs),
                "or" | "and" | "unless" => is_mean(lhs),
                // An average combined with a number is still an average.
                _ if is_number(lhs) => is_mean(rhs),
                _ => is_number(rhs) && is_mean(lhs),
            }
        }
        // A function of an average is an average too: `avg_over_time((a / b)[5m:])`, `clamp_max(a / b, 1)`.
        Expr::Call(Call { args, .. }) => args.args.iter().any(|argument| is_mean(argument)),
        Expr::VectorSelector(_)
        | Expr::MatrixSelector(_)
        | Expr::NumberLiteral(_)
        | Expr::StringLiteral(_)
        | Expr::Extension(_) => false,
    }
}

/// Returns whether the result is a quantile of a histogram or a summary, or the mean of a native histogram.
pub(super) fn is_quantile(expression: &Expr) -> bool {
    match expression {
        Expr::Call(call) if ["histogram_quantile", "histogram_avg"].contains(&call.func.name) => true,
        Expr::Call(call) => call.args.args.iter().any(|argument| is_quantile(argument)),
        Expr::VectorSelector(vs) | Expr::MatrixSelector(MatrixSelector { vs, .. }) => {
            vs.matchers.matchers.iter().any(|matcher| matcher.name == "quantile")
        }
        // A sum over the pods grows with their number.
        Expr::Aggregate(AggregateExpr { op, expr, .. }) => op.to_string() != "sum" && is_quantile(expr),
        Expr::Paren(ParenExpr { expr }) | Expr::Subquery(SubqueryExpr { expr, .. }) => is_quantile(expr),
        Expr::Binary(BinaryExpr { op, lhs, rhs, .. }) => match (&**lhs, &**rhs) {
            (Expr::NumberLiteral(_), other) | (other, Expr::NumberLiteral(_)) => is_quantile(other),
            _ => op.is_set_operator() && is_quantile(lhs),
        },
        Expr::Unary(_) | Expr::NumberLiteral(_) | Expr::StringLiteral(_) | Expr::Extension(_) => false,
    }
}

/// Returns whether the expression describes a single replica, as `max(capacity)` does.
fn is_per_replica(expression: &Expr) -> bool {
    match expression {
        Expr::Aggregate(AggregateExpr { op, .. }) if ["max", "min"].contains(&op.to_string().as_str()) => true,
        Expr::Paren(ParenExpr { expr }) => is_per_replica(expr),
        other => is_mean(other),
    }
}

#[cfg(test)]
mod tests {
    use crate::plan::QueryPlan;

    #[test]
    fn quantiles_are_distinguished_from_totals() {
        for (query, is_quantile) in [
            (
                "1000 * histogram_quantile(0.95, sum by (le) (rate(a_bucket[5m]))) or vector(0)",
                true,
            ),
            ("max(histogram_quantile(0.95, job:a_bucket:rate5m))", true),
            (r#"max(max_over_time(a{quantile="0.95"}[1m]))"#, true),
            (r#"sum(a{quantile="0.95"})"#, false),
            ("histogram_quantile(0.9, rate(a[5m])) * sum(rate(b[5m]))", false),
            ("quantile_over_time(0.9, sum(jobs)[5m:])", false),
        ] {
            assert_eq!(QueryPlan::new(query).unwrap().is_quantile, is_quantile, "{query}");
        }
    }

    #[test]
    fn averages_and_ratios_are_distinguished_from_totals() {
        for (query, is_mean) in [
            ("avg(avg_over_time((busy / max)[3m:30s]))", true),
            ("sum(errors) / sum(requests)", true),
            ("100 * (sum(busy) / sum(all))", true),
            ("quantile(0.9, latency)", true),
            ("sum(load) / max(capacity_of_a_pod)", false),
            ("sum(load) / (sum(capacity) / count(capacity))", false),
            ("sum(a / b) or vector(0)", false),
            ("sum(rate(requests[1m])) / 60", false),
            ("max(avg by (zone) (load))", true),
            ("max(queue_length)", false),
            ("avg(load) * count(up)", false),
        ] {
            assert_eq!(QueryPlan::new(query).unwrap().is_mean, is_mean, "{query}");
        }
    }
}
