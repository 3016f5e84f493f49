//! Determines whether a query's result still depends on any series when some selectors match nothing (R25).
//!
//! The operator uses this to tell whether a query can wake a target that has no pods. Running the query cannot show
//! that: while there is no work, it returns 0 whether or not it could detect work.

use promql_parser::parser::value::ValueType;
use promql_parser::parser::{
    AggregateExpr, BinaryExpr, Call, Expr, MatrixSelector, ParenExpr, SubqueryExpr, UnaryExpr, VectorSelector,
};

use super::PlanError;
use super::literals::MaskedQuery;
use super::selector::Selector;

/// What an expression evaluates to when the given selectors match no series.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Remainder {
    Nothing,
    Zero,
    Constant,
    Series,
}

pub(super) fn follows_series(query: &str, gone: &[&Selector]) -> Result<bool, PlanError> {
    let query = MaskedQuery::new(query);
    let parsed = promql_parser::parser::parse(&query.text).map_err(|_| PlanError::NotUnderstood)?;
    let evaluate_selector = |selector: &VectorSelector| match Selector::new(selector, &query) {
        Ok(own) if gone.contains(&&own) => Remainder::Nothing,
        _ => Remainder::Series,
    };
    Ok(remainder(&parsed, &evaluate_selector) == Remainder::Series)
}

type OfSelector<'a> = &'a dyn Fn(&VectorSelector) -> Remainder;

fn remainder(expression: &Expr, evaluate_selector: OfSelector<'_>) -> Remainder {
    match expression {
        Expr::VectorSelector(vs) | Expr::MatrixSelector(MatrixSelector { vs, .. }) => evaluate_selector(vs),
        Expr::Extension(_) => Remainder::Nothing,
        Expr::NumberLiteral(number) if number.val == 0.0 => Remainder::Zero,
        Expr::NumberLiteral(_) | Expr::StringLiteral(_) => Remainder::Constant,
        Expr::Aggregate(AggregateExpr { expr, .. })
        | Expr::Unary(UnaryExpr { expr })
        | Expr::Paren(ParenExpr { expr })
        | Expr::Subquery(SubqueryExpr { expr, .. }) => remainder(expr, evaluate_selector),
        Expr::Binary(binary) => binary_remainder(binary, evaluate_selector),
        Expr::Call(call) => call_remainder(call, evaluate_selector),
    }
}

fn binary_remainder(binary: &BinaryExpr, evaluate_selector: OfSelector<'_>) -> Remainder {
    let operator = binary.op.to_string();
    // If the query divides by a replica count from kube-state-metrics, assume that it is the target's count, which is 0
    // while the target has no pods.
    let on_the_right = |selector: &VectorSelector| match &selector.name {
        Some(name) if operator == "/" && name.starts_with("kube_") && name.contains("_replicas") => Remainder::Zero,
        _ => evaluate_selector(selector),
    };
    match (
        remainder(&binary.lhs, evaluate_selector),
        operator.as_str(),
        remainder(&binary.rhs, &on_the_right),
    ) {
        (Remainder::Constant, "or", Remainder::Series) => Remainder::Series,
        (Remainder::Nothing, "or", side) | (side, "or" | "unless", _) => side,
        (Remainder::Nothing, ..) | (.., Remainder::Nothing) | (_, "/" | "and", Remainder::Zero) => Remainder::Nothing,
        (Remainder::Zero, ">" | ">=", _) if !binary.return_bool() => Remainder::Nothing,
        (Remainder::Zero, "*" | "/" | "and" | ">" | ">=", _) | (_, "*", Remainder::Zero) => Remainder::Zero,
        (one, _, other) => one.max(other),
    }
}

fn call_remainder(Call { func, args }: &Call, evaluate_selector: OfSelector<'_>) -> Remainder {
    let arguments: Vec<Remainder> = args
        .args
        .iter()
        .map(|argument| remainder(argument, evaluate_selector))
        .collect();
    let subject = args
        .args
        .iter()
        .position(|argument| argument.value_type() != ValueType::Scalar);
    match (func.name, arguments.as_slice()) {
        ("absent" | "absent_over_time", [Remainder::Nothing]) | (_, []) => Remainder::Constant,
        _ if arguments.contains(&Remainder::Nothing) => Remainder::Nothing,
        ("clamp" | "clamp_max", [.., Remainder::Zero]) => Remainder::Zero,
        ("clamp" | "clamp_min", [Remainder::Zero, least, ..]) => *least,
        _ => arguments[subject.unwrap_or_default()],
    }
}

#[cfg(test)]
mod tests {
    use crate::plan::{PlannedQuery, QueryPlan};

    #[test]
    fn r25_query_can_wake_the_target_only_if_its_result_depends_on_external_series() {
        let own = QueryPlan::new("own").unwrap();
        for (query, wakes) in [
            ("sum(queue) + (sum(own) or vector(0))", true),
            ("sum(rate(own[5m])) or sum(queue)", true),
            ("sum(queue) / (count(own) or vector(1))", true),
            ("sum(queue) / clamp_min(count(own) or vector(0), 1)", true),
            ("sum(queue unless own)", true),
            ("sum(own) or (vector(1) and on () queue > 0)", true),
            ("sum(queue) / clamp_min(sum(kube_deployment_spec_replicas), 1)", true),
            (
                "sum(queue) / (sum(kube_deployment_spec_replicas) > 0 or vector(1))",
                true,
            ),
            ("sum(kube_deployment_spec_replicas) / 3", true),
            ("3 * (sum(queue) > bool 0)", true),
            ("sum(queue) / sum(kube_deployment_status_replicas)", false),
            ("clamp_max(sum(queue), 10 * scalar(count(own)))", false),
            ("sum(queue) * ((count(own) or vector(0)) >= bool 1)", false),
            ("sum(queue) + sum(own)", false),
            ("sum(own) or vector(0)", false),
            ("sum(own) / sum(capacity) or vector(0)", false),
            ("(sum(own) or vector(0)) * sum(weight)", false),
            ("sum(queue) / (count(own) or vector(0))", false),
            ("sum(queue) / scalar(count(own))", false),
            ("histogram_quantile(0.9, own) * weight", false),
        ] {
            let planned = PlannedQuery::new(query, None);
            assert_eq!(
                planned.depends_on_series_without(&[&own.leaves[0].selector]),
                wakes,
                "{query}"
            );
        }
    }
}
