//! Which labels a query sets itself: a series behind its answer may have another value there.

use std::collections::BTreeSet;

use promql_parser::parser::{BinaryExpr, Call, Expr, VectorMatchCardinality};

use super::literals::Lifted;
use super::rewritten::visit;

/// Those of `label_replace` and `label_join`, and those that a join takes from its other side.
pub(super) fn labels(expression: &Expr, query: &Lifted<'_>) -> BTreeSet<String> {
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
    fn r30_labels_that_a_query_sets_are_known() {
        let renamed = r#"label_replace(label_join(m, 'b', "-", "x"), "a", "$1", "y", "(.+)")"#;
        let query = format!("sum by (a, b, c, d) ({renamed} * on (pod) group_left (c) info)");
        assert_eq!(
            Vec::from_iter(QueryPlan::of(&query).unwrap().relabelled),
            ["a", "b", "c"]
        );
    }
}
