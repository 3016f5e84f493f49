//! Parses the label selector of a scale subresource or of `kubectl mas -l`. The grammar is that of `labels.Parse`
//! (`k8s.io/apimachinery/pkg/labels/selector.go`), without `<` and `>`, which workload selectors cannot use.

use kube::core::{Expression, Selector};

/// The number of characters of an invalid selector that an error quotes.
const MAX_QUOTED_CHARS: usize = 256;

/// A syntax error in a label selector.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum SelectorError {
    /// The parentheses are unbalanced or nested.
    #[error("the parentheses do not match")]
    Parentheses,
    /// The requirement has an unknown operator.
    #[error("{0:?} is not a valid label requirement")]
    Requirement(String),
    /// The label key is empty or has invalid characters.
    #[error("{0:?} is not a valid label key")]
    Key(String),
    /// The label value has invalid characters.
    #[error("{0:?} is not a valid label value")]
    Value(String),
}

/// Parses a selector in its string form, such as `app=web,tier in (a,b)`.
pub fn parse(text: &str) -> Result<Selector, SelectorError> {
    let requirements = requirements(text)?;
    requirements.into_iter().map(requirement).collect()
}

/// Splits the selector at the commas outside parentheses.
fn requirements(text: &str) -> Result<Vec<&str>, SelectorError> {
    let (mut parts, mut begin, mut is_inside) = (Vec::new(), 0, false);
    for (at, character) in text.char_indices() {
        match (character, is_inside) {
            ('(', false) => is_inside = true,
            (')', true) => is_inside = false,
            ('(' | ')', _) => return Err(SelectorError::Parentheses),
            (',', false) => {
                parts.push(text[begin..at].trim());
                begin = at + 1;
            }
            _ => {}
        }
    }
    parts.push(text[begin..].trim());
    if is_inside {
        return Err(SelectorError::Parentheses);
    }
    Ok(parts)
}

fn requirement(text: &str) -> Result<Expression, SelectorError> {
    if let Some((before, values)) = text.split_once('(') {
        let values = values.strip_suffix(')').ok_or(SelectorError::Parentheses)?;
        let values = values.split(',').map(value).collect::<Result<_, _>>()?;
        let words: Vec<&str> = before.split_whitespace().collect();
        return match words.as_slice() {
            [name, "in"] => Ok(Expression::In(key(name)?, values)),
            [name, "notin"] => Ok(Expression::NotIn(key(name)?, values)),
            _ => Err(SelectorError::Requirement(truncated(text))),
        };
    }
    if let Some((before, after)) = text.split_once("!=") {
        return Ok(Expression::NotEqual(key(before)?, value(after)?));
    }
    if let Some((before, after)) = text.split_once("==").or_else(|| text.split_once('=')) {
        return Ok(Expression::Equal(key(before)?, value(after)?));
    }
    match text.strip_prefix('!') {
        Some(name) => Ok(Expression::DoesNotExist(key(name)?)),
        None => Ok(Expression::Exists(key(text)?)),
    }
}

fn key(text: &str) -> Result<String, SelectorError> {
    let text = text.trim();
    let fits = |character: char| character.is_ascii_alphanumeric() || "-_./".contains(character);
    if text.is_empty() || !text.chars().all(fits) {
        return Err(SelectorError::Key(truncated(text)));
    }
    Ok(text.to_owned())
}

fn value(text: &str) -> Result<String, SelectorError> {
    let text = text.trim();
    let fits = |character: char| character.is_ascii_alphanumeric() || "-_.".contains(character);
    if !text.chars().all(fits) {
        return Err(SelectorError::Value(truncated(text)));
    }
    Ok(text.to_owned())
}

fn truncated(text: &str) -> String {
    text.chars().take(MAX_QUOTED_CHARS).collect()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use kube::core::SelectorExt;
    use rstest::rstest;

    use super::*;

    #[rstest]
    #[case("app=web", true)]
    #[case("app==web", true)]
    #[case("app = db", false)]
    #[case("app=web,tier=front", true)]
    #[case("app=web,tier=back", false)]
    #[case("app!=db", true)]
    #[case("absent!=x", true)]
    #[case("app in (db, web)", true)]
    #[case("app in(db,web),tier", true)]
    #[case("app in (db)", false)]
    #[case("app notin (db,queue)", true)]
    #[case("app notin (db,web)", false)]
    #[case("absent notin (x)", true)]
    #[case("example.com/part-of", true)]
    #[case("absent", false)]
    #[case("!absent", true)]
    #[case("! app", false)]
    #[case("empty=", true)]
    #[case("empty in (,x)", true)]
    fn selector_matches_the_same_labels_as_the_api_server(#[case] text: &str, #[case] found: bool) {
        let labels = [
            ("app", "web"),
            ("tier", "front"),
            ("example.com/part-of", "shop"),
            ("empty", ""),
        ];
        let labels: BTreeMap<String, String> = labels
            .map(|(key, value)| (key.to_owned(), value.to_owned()))
            .into_iter()
            .collect();
        assert_eq!(parse(text).unwrap().matches(&labels), found);
    }

    #[test]
    fn invalid_selector_is_rejected_with_the_offending_part() {
        let selectors = [
            "app in (web",
            "app in ((web))",
            "app in (web) x",
            "app is (web)",
            "size>3",
            "app=web,",
            "=web",
            "app=web front",
            "{app: web}",
        ];
        let errors = selectors.map(|text| format!("{text} => {}", parse(text).unwrap_err()));
        insta::assert_snapshot!(errors.join("\n"));
    }
}
