//! Rewrites a mean over pods as their total, in the same unit, so that the target value stays valid.

use promql_parser::parser::Expr;
use promql_parser::parser::token::{T_SUM, TokenType};

use super::load::{Aggregation, PROPORTIONAL, counts_pods, is_by_pod, is_constant, load};
use super::rewrite::parts;
use super::shape::any_part;

/// Returns the total, or `None` if the expression is not a mean, or is a ratio.
pub(super) fn total(mean: &Expr) -> Option<Expr> {
    if !is_mean(mean) {
        return None;
    }
    let mut result = mean.clone();
    match &mut result {
        Expr::Aggregate(aggregate) if !any_part(&aggregate.expr, is_quotient) => {
            aggregate.op = TokenType::new(T_SUM);
            aggregate.param = None;
            if is_by_pod(&aggregate.expr) {
                return Some(result);
            }
        }
        Expr::Binary(binary) if is_quotient(mean) => {
            return (counts_pods(&binary.rhs) && !is_mean(&binary.lhs)).then(|| Expr::clone(&binary.lhs));
        }
        _ if is_proportional(mean) => {}
        _ => return None,
    }
    if let Some(inner) = parts(&mut result).into_iter().find(|part| is_mean(part)) {
        *inner = total(inner)?;
    }
    Some(result)
}

/// Replaces the mean or the maximum of the pods' ratios with their sum. Changes nothing if the ratios are not those of
/// single pods, or are smoothed in a subquery, whose sum would count removed pods (R2a).
pub(super) fn sum_ratios(part: &mut Expr) {
    let hides_pods = |it: &Expr| matches!(it, Expr::Subquery(_)) || matches!(it, Expr::Aggregate(_)) && !is_by_pod(it);
    match part {
        Expr::Aggregate(aggregate) if !any_part(&aggregate.expr, hides_pods) => {
            aggregate.op = TokenType::new(T_SUM);
            aggregate.param = None;
        }
        Expr::Binary(binary) if binary.op.to_string() == "or" => {
            sum_ratios(&mut binary.lhs);
            sum_ratios(&mut binary.rhs);
        }
        _ if is_proportional(part) => {
            if let Some(inner) = parts(part).into_iter().find(|inner| !is_constant(inner)) {
                sum_ratios(inner);
            }
        }
        _ => {}
    }
}

/// Returns whether an expression grows in proportion to its first operand that is not a constant.
fn is_proportional(part: &Expr) -> bool {
    match part {
        Expr::Binary(binary) => ["*", "/", "or", "and", "unless"].contains(&binary.op.to_string().as_str()),
        Expr::Call(call) => PROPORTIONAL.contains(&call.func.name),
        Expr::Paren(_) | Expr::Subquery(_) => true,
        _ => false,
    }
}

/// Returns whether either detector finds a mean. Only `load` recognizes a division by `scalar(count(…))`.
fn is_mean(part: &Expr) -> bool {
    super::mean::is_mean(part) || matches!(load(part), Some((Aggregation::Mean, _)))
}

fn is_quotient(part: &Expr) -> bool {
    matches!(part, Expr::Binary(binary) if binary.op.to_string() == "/" && !is_constant(&binary.rhs))
}
