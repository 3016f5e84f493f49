//! Whether a query answers with a counter itself. It only grows, and so would the workload.

use promql_parser::parser::value::ValueType;
use promql_parser::parser::{AggregateExpr, BinaryExpr, Call, Expr, ParenExpr, UnaryExpr, VectorSelector};

/// How counters are called (`OpenMetrics`), and the parts of a histogram. The name is all that a query tells: gauges may end in `_count` and
/// `_sum` too, such as `kafka_consumergroup_lag_sum`.
const ENDINGS: [&str; 4] = ["_total", "_bucket", "_seconds_count", "_seconds_sum"];

/// Aggregations and functions through which a counter goes on growing.
const PASSING: [&str; 16] = [
    "sum",
    "avg",
    "max",
    "min",
    "topk",
    "bottomk",
    "quantile",
    "abs",
    "ceil",
    "floor",
    "round",
    "scalar",
    "vector",
    "label_replace",
    "label_join",
    "sort",
];

/// The name of the counter that it answers with.
pub(super) fn counter(expression: &Expr) -> Option<&str> {
    match expression {
        Expr::Aggregate(AggregateExpr { op, expr, .. }) => counter(expr).filter(|_| passes(&op.to_string())),
        Expr::Unary(UnaryExpr { expr }) | Expr::Paren(ParenExpr { expr }) => counter(expr),
        Expr::Binary(BinaryExpr { op, lhs, rhs, .. }) => {
            let is_number = |side: &Expr| side.value_type() == ValueType::Scalar;
            match op.to_string().as_str() {
                "or" | "and" | "unless" => counter(lhs),
                "+" if !is_number(lhs) && !is_number(rhs) => counter(rhs).and(counter(lhs)),
                // What came less what went is a level, and two counters make a ratio.
                _ if is_number(rhs) => counter(lhs),
                _ if is_number(lhs) => counter(rhs),
                _ => None,
            }
        }
        Expr::Call(Call { func, args }) => {
            let mut arguments = args.args.iter().filter(|_| passes(func.name));
            arguments.find_map(|argument| counter(argument))
        }
        Expr::VectorSelector(VectorSelector { name, .. }) => {
            let name = name.as_deref()?;
            ENDINGS.iter().any(|ending| name.ends_with(ending)).then_some(name)
        }
        Expr::MatrixSelector(_)
        | Expr::Subquery(_)
        | Expr::NumberLiteral(_)
        | Expr::StringLiteral(_)
        | Expr::Extension(_) => None,
    }
}

fn passes(name: &str) -> bool {
    PASSING.contains(&name)
}

#[cfg(test)]
mod tests {
    use crate::plan::QueryPlan;

    #[test]
    fn a_counter_is_told_from_what_is_made_of_one() {
        for (query, expected) in [
            ("sum(http_requests_total)", Some("http_requests_total")),
            (
                "sum(http_requests_total{app=\"web\"}) / 60 or vector(0)",
                Some("http_requests_total"),
            ),
            ("max(round(request_seconds_sum))", Some("request_seconds_sum")),
            ("sum(kafka_consumergroup_lag_sum)", None),
            ("sum(rate(http_requests_total[5m]))", None),
            ("sum(increase(http_requests_total[1m])) * 60", None),
            ("count(http_requests_total)", None),
            ("sum(received_total) - sum(sent_total)", None),
            ("sum(received_total) + sum(sent_total)", Some("received_total")),
            ("sum(queue_length)", None),
        ] {
            assert_eq!(QueryPlan::of(query).unwrap().counter.as_deref(), expected, "{query}");
        }
    }
}
