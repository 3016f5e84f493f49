//! Moves a filter on the labels of a query's result into its selectors, so that the source reads fewer series (R30).
//!
//! A filter moves only where that cannot change the series that pass it. The result may still have other series.

use promql_parser::label::{Labels, METRIC_NAME, MatchOp, Matcher};
use promql_parser::parser::value::ValueType;
use promql_parser::parser::{
    BinaryExpr, Call, Expr, LabelModifier, MatrixSelector, VectorMatchCardinality as Cardinality, parse,
};

use super::literals::MaskedQuery;
use super::rewrite::{parts, rewritten};
use crate::quoting::{label, quoted};

/// The name of a label, and a regular expression that its value must match.
pub type LabelFilter = (String, String);

/// The name of the matcher that stands for the added ones while a selector is printed.
const MARK: &str = "metricautoscaler_narrowed";

pub(super) fn narrowed(text: &str, filters: &[LabelFilter]) -> Option<String> {
    let query = MaskedQuery::new(text);
    let expression = parse(&query.text).ok()?;
    // Functions drop the name of a metric.
    let filters = filters.iter().filter(|(name, _)| name != METRIC_NAME).cloned();
    let mut of_selectors = Vec::new();
    descend(&mut expression.clone(), filters.collect(), &query, &mut of_selectors);
    let mut of_selectors = of_selectors.into_iter();
    rewritten(&expression, &query, &mut |part| {
        let mut part = part.clone();
        let (Expr::VectorSelector(vs) | Expr::MatrixSelector(MatrixSelector { vs, .. })) = &mut part else {
            return None;
        };
        let filters = of_selectors.next().filter(|filters| !filters.is_empty())?;
        let matcher = |(name, pattern): &LabelFilter| format!("{}=~{}", label(name), quoted(pattern));
        let added: Vec<_> = filters.iter().map(matcher).collect();
        vs.matchers.matchers.push(Matcher::new(MatchOp::Equal, MARK, ""));
        Some(part.to_string().replacen(&format!("{MARK}=\"\""), &added.join(","), 1))
    })
}

/// Appends the filters of each selector to `found`, in the order in which the selectors appear.
fn descend(part: &mut Expr, filters: Vec<LabelFilter>, query: &MaskedQuery<'_>, found: &mut Vec<Vec<LabelFilter>>) {
    if matches!(part, Expr::VectorSelector(_) | Expr::MatrixSelector(_)) {
        return found.push(filters);
    }
    let of_operand = |index| -> Vec<_> { filters.iter().filter_map(|it| inside(part, index, it, query)).collect() };
    let [first, others] = [0, 1].map(of_operand);
    for (index, operand) in parts(part).into_iter().enumerate() {
        let filters = match operand.value_type() {
            ValueType::Scalar | ValueType::String => Vec::new(),
            ValueType::Vector | ValueType::Matrix if index == 0 => first.clone(),
            ValueType::Vector | ValueType::Matrix => others.clone(),
        };
        descend(operand, filters, query, found);
    }
}

/// Returns the filter that the operand at `index` may apply, if the result of `part` has `filter`.
fn inside(part: &Expr, index: usize, filter: &LabelFilter, query: &MaskedQuery<'_>) -> Option<LabelFilter> {
    let is_listed = |labels: &Labels| labels.labels.iter().any(|name| text(name, query) == filter.0);
    let is_kept = |modifier: &LabelModifier| match modifier {
        LabelModifier::Include(labels) => is_listed(labels),
        LabelModifier::Exclude(labels) => !is_listed(labels),
    };
    let passes = match part {
        Expr::Aggregate(aggregate) => {
            aggregate.op.to_string() != "count_values" && aggregate.modifier.as_ref().is_some_and(is_kept)
        }
        Expr::Binary(BinaryExpr { op, modifier, .. }) => {
            let matching = modifier.as_ref().and_then(|it| it.matching.as_ref());
            let is_left = index == 0;
            // If both operands have the same value of the label, each can be filtered.
            matching.is_none_or(is_kept)
                || match modifier.as_ref().map(|it| &it.card) {
                    _ if op.to_string() == "or" => !is_left,
                    _ if op.is_set_operator() => is_left,
                    Some(Cardinality::ManyToOne(copied)) => is_left != is_listed(copied),
                    Some(Cardinality::OneToMany(copied)) => is_left == is_listed(copied),
                    Some(Cardinality::OneToOne | Cardinality::ManyToMany) | None => false,
                }
        }
        Expr::Call(call) => return inside_call(call, filter, query),
        _ => true,
    };
    passes.then(|| filter.clone())
}

fn inside_call(call: &Call, filter @ (name, pattern): &LabelFilter, query: &MaskedQuery<'_>) -> Option<LabelFilter> {
    let strings = call.args.args.iter().filter_map(|argument| match &**argument {
        Expr::StringLiteral(string) => Some(text(&string.val, query)),
        _ => None,
    });
    match (call.func.name, &strings.collect::<Vec<_>>()[..]) {
        ("label_replace" | "label_join", [set, ..]) if set != name => Some(filter.clone()),
        // These copy a label. Without that label, `(.+)` leaves a series as it is.
        ("label_replace", [_, "$1" | "${1}", from, "(.*)"]) if *from != METRIC_NAME => {
            Some(((*from).to_owned(), pattern.clone()))
        }
        ("label_replace", [_, "$1" | "${1}", from, "(.+)"]) if *from != METRIC_NAME => {
            Some(((*from).to_owned(), format!("|{pattern}")))
        }
        ("absent" | "absent_over_time" | "info", _) | (_, [_, ..]) => None,
        (function, []) => (name != "le" || !function.starts_with("histogram_")).then(|| filter.clone()),
    }
}

/// Returns a name or a string as the user wrote it, without its quotes.
fn text<'a>(masked: &'a str, query: &MaskedQuery<'a>) -> &'a str {
    query.literal(masked).unwrap_or(masked).trim_matches(['"', '\'', '`'])
}

#[cfg(test)]
mod tests {
    use super::*;

    /// In the expected queries, `@` stands for the filter.
    #[test]
    fn r30_filter_reaches_only_the_selectors_whose_other_series_cannot_change_the_result() {
        for expected in [
            "sum by (s) (rate(a@[2m])) / sum without (pod) (b@ offset 1m)",
            "histogram_quantile(0.9, sum by (le, s) (rate(a@[2m])))",
            "max_over_time(topk by (s) (scalar(k), a@)[5m:]) * scalar(b)",
            "topk(3, a)",
            "sum by (t) (a) + sum without (s) (b)",
            "a@ / on () group_left () sum(a)",
            "a * on (pod) group_left (s) info@",
            "info@ * on (pod) group_right (s) a",
            "a / ignoring (s) b",
            "a@ unless on (pod) b",
            "a@ or b@",
            "a or on () b@",
            "absent(a)",
            r#"label_replace(a@, "t", "x", "s", "y")"#,
            r#"label_replace(a, "s", "$1", "t", "(.*)-db")"#,
            r#"label_replace(a{t=~"x"}, "s", "$1", "t", "(.*)")"#,
            r#"label_replace(a{t=~"|x"}, "s", "$1", "t", "(.+)")"#,
        ] {
            let query = ["@", r#"{t=~"x"}"#, r#"{t=~"|x"}"#]
                .iter()
                .fold(expected.to_owned(), |text, filter| text.replace(filter, ""));
            let found = narrowed(&query, &[("s".to_owned(), "x".to_owned())]);
            assert_eq!(found, Some(expected.replace('@', r#"{s=~"x"}"#)), "{query}");
        }
    }

    #[test]
    fn r30_narrowed_selector_keeps_the_users_matchers_and_quotes_the_new_ones() {
        let found = narrowed(r"a{b='\\'} # c", &[("k.s".to_owned(), r#"\.""#.to_owned())]);
        assert_eq!(found.unwrap(), r#"a{b='\\',"k.s"=~"\\.\""}"#);
    }
}
