//! Parses the subset of PromQL that scenarios use: names, labels, selectors and queries.

use jiff::SignedDuration;

use super::Query;
use crate::series::{Labels, NAME, Selector};
use crate::time;

/// The end of a query whose result is 0 without series.
pub(crate) const OR_ZERO: &str = " or vector(0)";

/// The minimum range of a rate. A shorter one is meaningless, and would give a probe too many steps.
const SHORTEST_RANGE: SignedDuration = SignedDuration::from_secs(1);

/// Parses the whole text as a query.
pub(crate) fn query(text: &str) -> Option<Query> {
    let plain = text.strip_suffix(OR_ZERO).unwrap_or(text);
    let (sum, inner) = match plain.strip_prefix("sum(") {
        Some(inner) => (true, inner.strip_suffix(')')?),
        None => (false, plain),
    };
    let (selector, range) = match inner.strip_prefix("rate(") {
        Some(inner) => {
            let (selector, range) = inner.strip_suffix("])")?.rsplit_once('[')?;
            let range = time::parse(range).filter(|range| *range >= SHORTEST_RANGE)?;
            (selector, Some(range))
        }
        None => (inner, None),
    };
    let matchers = labels_of(selector)?;
    Some(Query {
        text: text.to_owned(),
        sum,
        or_zero: plain != text,
        selector: Selector { matchers },
        range,
    })
}

/// Parses a series: a metric name with optional labels.
pub(crate) fn series(text: &str) -> Option<Labels> {
    labels_of(text).filter(|labels| labels.contains_key(NAME))
}

/// Parses `name{label="value"}`. Either the name or the labels may be omitted.
fn labels_of(text: &str) -> Option<Labels> {
    let (name, braces) = text.split_at(text.find('{').unwrap_or(text.len()));
    let mut labels = Labels::new();
    if !name.is_empty() {
        labels.insert(NAME.to_owned(), is_name(name, ":").then(|| name.to_owned())?);
    }
    if !braces.is_empty() {
        let mut rest = braces.strip_prefix('{')?.strip_suffix('}')?;
        while !rest.is_empty() {
            let (label, tail) = rest.split_once("=\"")?;
            let (value, tail) = tail.split_once('"')?;
            let is_new =
                is_name(label, "") && label != NAME && labels.insert(label.to_owned(), value.to_owned()).is_none();
            if !is_new || value.is_empty() || value.contains('\\') {
                return None;
            }
            rest = match tail.strip_prefix(',') {
                Some("") => return None,
                Some(tail) => tail,
                None if tail.is_empty() => tail,
                None => return None,
            };
        }
    }
    (!labels.is_empty()).then_some(labels)
}

/// Returns whether the text consists of letters, digits, `_` and the characters in `also`, and starts with no digit.
fn is_name(text: &str, also: &str) -> bool {
    let is_letter = |character: char| character.is_ascii_alphabetic() || character == '_' || also.contains(character);
    text.starts_with(is_letter)
        && text
            .chars()
            .all(|character| is_letter(character) || character.is_ascii_digit())
}
