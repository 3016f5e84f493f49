//! Recognizes the shapes of a query that the data checks treat specially.

use promql_parser::parser::Expr;

use super::rewrite::visit;

/// Returns whether the query can return a number without any series, as `... or vector(0)` does.
pub(super) fn has_constant(expression: &Expr) -> bool {
    any_part(
        expression,
        |part| matches!(part, Expr::Call(call) if ["vector", "absent", "absent_over_time"].contains(&call.func.name)),
    )
}

/// Returns whether the query divides by series or subtracts them, so that lost samples can raise its result.
pub(super) fn has_inverse(expression: &Expr) -> bool {
    any_part(expression, |part| match part {
        Expr::Binary(binary) => {
            ["/", "-"].contains(&binary.op.to_string().as_str())
                && any_part(&binary.rhs, |it| {
                    matches!(it, Expr::VectorSelector(_) | Expr::MatrixSelector(_))
                })
        }
        other => matches!(other, Expr::Unary(_)),
    })
}

pub(super) fn any_part(expression: &Expr, is_sought: impl Fn(&Expr) -> bool) -> bool {
    let mut is_found = false;
    visit(&mut expression.clone(), |part| is_found = is_found || is_sought(part));
    is_found
}
