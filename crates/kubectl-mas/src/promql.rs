//! Builds PromQL queries.

use std::collections::BTreeMap;

use autoscaler_promql::label;
use serde_json::json;

/// Wraps a query in parentheses. If the query may end in a comment, puts the closing parenthesis on a new line.
pub(crate) fn bracketed(query: &str) -> String {
    format!("({}{})", query.trim(), if query.contains('#') { "\n" } else { "" })
}

/// Restricts a query to the series with these labels (R30), so that Prometheus does not send all the others.
pub(crate) fn picked(query: &str, labels: Option<&BTreeMap<String, String>>) -> String {
    let Some(labels) = labels else { return query.to_owned() };
    let with = |series, (name, value): (&String, &String)| {
        format!(
            r#"label_replace({series}, {}, {}, "", "")"#,
            json!(name),
            json!(value.replace('$', "$$"))
        )
    };
    let names = labels.keys().map(|name| label(name)).collect::<Vec<_>>().join(", ");
    let one = labels.iter().fold("vector(1)".to_owned(), with);
    format!("{} and on ({names}) {one}", bracketed(query))
}
