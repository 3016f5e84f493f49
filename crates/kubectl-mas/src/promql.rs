//! Builds PromQL queries.

use std::collections::BTreeMap;

use autoscaler_promql::PlannedQuery;
use serde_json::json;

/// Wraps a query in parentheses. If the query may end in a comment, puts the closing parenthesis on a new line.
pub(crate) fn bracketed(query: &str) -> String {
    format!("({}{})", query.trim(), if query.contains('#') { "\n" } else { "" })
}

/// Restricts a query to the series with these labels (R30). Like the operator, it ignores the case of their values if
/// no series has exactly these.
pub(crate) fn picked(query: &str, labels: Option<&BTreeMap<String, String>>) -> String {
    let Some(labels) = labels.filter(|labels| !labels.is_empty()) else {
        return query.to_owned();
    };
    let query = bracketed(&narrowed(query, labels));
    let matching = |pattern: fn(&str) -> String| {
        // Each label that matches gets a mark, because only selectors can have regular expressions.
        let (mut marked, mut all_marks, mut names) = (query.clone(), "vector(1)".to_owned(), Vec::new());
        for (index, (name, value)) in labels.iter().enumerate() {
            let mark = format!("picked_{index}_");
            marked = format!(
                r#"label_replace({marked}, "{mark}", "1", {}, {})"#,
                json!(name),
                json!(pattern(value))
            );
            all_marks = format!(r#"label_replace({all_marks}, "{mark}", "1", "", "")"#);
            names.push(mark);
        }
        format!("({marked} and on ({}) {all_marks})", names.join(", "))
    };
    format!("{} or on () {}", matching(escaped), matching(in_any_case))
}

/// Returns a query that gives the same series with these labels, but reads as few others as possible.
pub(crate) fn narrowed(query: &str, labels: &BTreeMap<String, String>) -> String {
    let filter = |(name, value): (&String, &String)| (name.clone(), in_any_case(value));
    let filters: Vec<_> = labels.iter().map(filter).collect();
    let narrowed = PlannedQuery::new(query, None).narrowed(&filters);
    narrowed.unwrap_or_else(|| query.to_owned())
}

/// Returns a regular expression that matches only this text.
pub(crate) fn escaped(text: &str) -> String {
    regex_lite::escape(text).replace(r"\-", "-")
}

/// Returns a regular expression that matches the text, and ignores the case of its ASCII letters.
fn in_any_case(text: &str) -> String {
    let mut pattern = "(?i)".to_owned();
    for character in escaped(text).chars() {
        if character.is_ascii() {
            pattern.push(character);
        } else {
            pattern.extend(["(?-i:", &character.to_string(), ")"]);
        }
    }
    pattern
}
