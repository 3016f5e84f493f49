//! Builds and takes apart the texts that go to a Prometheus, without connecting to one.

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

/// Returns the host with its port, and the path of a URL. The path can select a tenant. Credentials are left out.
pub(crate) fn split_url(url: &str) -> (&str, &str) {
    let rest = url.trim().split_once("://").map_or(url.trim(), |(_, rest)| rest);
    let rest = rest
        .rsplit('@')
        .next()
        .and_then(|rest| rest.split(['?', '#']).next())
        .unwrap_or_default();
    rest.split_once('/')
        .map_or((rest, ""), |(host, path)| (host, path.trim_matches('/')))
}
