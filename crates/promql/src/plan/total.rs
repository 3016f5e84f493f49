//! Rewrites a mean over pods as their total, in the same unit, so that the target value stays valid.

use promql_parser::parser::token::{T_SUM, TokenType};
use promql_parser::parser::{AggregateExpr, Expr, LabelModifier};

use super::load::{Aggregation, PROPORTIONAL, counts_pods, is_constant, load};
use super::rewrite::parts;
use super::shape::any_part;

/// Returns the total, or `None` if the expression is not a mean, or is a ratio.
pub(super) fn total(mean: &Expr) -> Option<Expr> {
    if !is_mean(mean) {
        return None;
    }
    let mut result = mean.clone();
    match &mut result {
        Expr::Aggregate(aggregate) if !any_part(&aggregate.expr, is_ratio) => {
            aggregate.op = TokenType::new(T_SUM);
            aggregate.param = None;
            if is_by_pod(&aggregate.expr) {
                return Some(result);
            }
        }
        Expr::Binary(binary) if is_ratio(mean) => {
            return (counts_pods(&binary.rhs) && !is_mean(&binary.lhs)).then(|| Expr::clone(&binary.lhs));
        }
        Expr::Binary(binary) if ["*", "/", "or", "and", "unless"].contains(&binary.op.to_string().as_str()) => {}
        Expr::Call(call) if PROPORTIONAL.contains(&call.func.name) => {}
        Expr::Paren(_) | Expr::Subquery(_) => {}
        _ => return None,
    }
    if let Some(inner) = parts(&mut result).into_iter().find(|part| is_mean(part)) {
        *inner = total(inner)?;
    }
    Some(result)
}

/// Returns whether either detector finds a mean. Only `load` recognizes a division by `scalar(count(…))`.
fn is_mean(part: &Expr) -> bool {
    super::mean::is_mean(part) || matches!(load(part), Some((Aggregation::Mean, _)))
}

fn is_ratio(part: &Expr) -> bool {
    matches!(part, Expr::Binary(binary) if binary.op.to_string() == "/" && !is_constant(&binary.rhs))
}

fn is_by_pod(part: &Expr) -> bool {
    matches!(part, Expr::Aggregate(AggregateExpr { modifier: Some(LabelModifier::Include(by)), .. })
        if by.labels.iter().any(|label| label.contains("pod") || label == "instance"))
}
