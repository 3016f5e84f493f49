//! Recognizes the shapes of a query that the data checks treat specially.

use promql_parser::parser::value::ValueType;
use promql_parser::parser::{Expr, LabelModifier};

use super::literals::MaskedQuery;
use super::rewrite::visit;

/// Returns whether the query can return a number without any series, as `... or vector(0)` does.
pub(super) fn has_constant(expression: &Expr) -> bool {
    any_part(
        expression,
        |part| matches!(part, Expr::Call(call) if ["vector", "absent", "absent_over_time"].contains(&call.func.name)),
    )
}

/// Returns whether the query joins its series, on the `pod` label, with a readiness metric such as
/// `kube_pod_status_ready`.
pub(super) fn joins_readiness(expression: &Expr, query: &MaskedQuery<'_>) -> bool {
    any_part(expression, |part| {
        let Expr::Binary(binary) = part else { return false };
        let matching = binary.modifier.as_ref().and_then(|modifier| modifier.matching.as_ref());
        let is_by_pod = matches!(matching, Some(LabelModifier::Include(on)) if on.labels.iter().any(|it| it == "pod"));
        let names_readiness = |side: &Expr| {
            let text = query.restored(&side.to_string());
            side.value_type() == ValueType::Vector && text.contains("status_ready")
        };
        is_by_pod && (names_readiness(&binary.lhs) || names_readiness(&binary.rhs))
    })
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
