//! Finds the labels that a query sets itself. The underlying series may have different values for them.

use std::collections::BTreeSet;

use promql_parser::parser::{BinaryExpr, Call, Expr, VectorMatchCardinality};

use super::literals::MaskedQuery;
use super::rewrite::visit;

/// Returns the labels that `label_replace` or `label_join` sets, and those that a join copies from its other operand.
pub(super) fn labels(expression: &Expr, query: &MaskedQuery<'_>) -> BTreeSet<String> {
    let mut labels = BTreeSet::new();
    visit(&mut expression.clone(), |part| {
        let written = set_by(part).iter().map(|label| query.literal(label).unwrap_or(label));
        labels.extend(written.map(|label| label.trim_matches(['"', '\'', '`']).to_owned()));
    });
    labels
}

fn set_by(part: &Expr) -> &[String] {
    match part {
        Expr::Call(Call { func, args }) if ["label_replace", "label_join"].contains(&func.name) => {
            match args.args.get(1).map(AsRef::as_ref) {
                Some(Expr::StringLiteral(label)) => std::slice::from_ref(&label.val),
                _ => &[],
            }
        }
        Expr::Binary(BinaryExpr {
            modifier: Some(modifier),
            ..
        }) => match &modifier.card {
            VectorMatchCardinality::ManyToOne(added) | VectorMatchCardinality::OneToMany(added) => &added.labels,
            VectorMatchCardinality::OneToOne | VectorMatchCardinality::ManyToMany => &[],
        },
        _ => &[],
    }
}

#[cfg(test)]
mod tests {
    use crate::plan::QueryPlan;

    #[test]
    fn r30_plan_lists_the_labels_that_relabelling_or_a_join_sets() {
        let renamed = r#"label_replace(label_join(m, 'b', "-", "x"), "a", "$1", "y", "(.+)")"#;
        let query = format!("sum by (a, b, c, d) ({renamed} * on (pod) group_left (c) info)");
        assert_eq!(
            Vec::from_iter(QueryPlan::new(&query).unwrap().relabelled),
            ["a", "b", "c"]
        );
    }
}
