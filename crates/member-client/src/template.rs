//! String templates with variables such as `$(pod)`, the syntax that Kubernetes uses in a container's command.
//!
//! Values are escaped for their context, so that they cannot break out of a path segment, a query parameter, or a JSON
//! or PromQL string. The caller defines the variables.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

/// The maximum length of a rendered template, in bytes.
const MAX_RENDERED: usize = 8 << 10;

/// A compiled template.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Template(Vec<Part>);

#[derive(Debug, Clone, PartialEq, Eq)]
enum Part {
    Text(String),
    Variable(String),
}

/// The context of a template, which determines how values are escaped.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Escaping {
    /// No escaping.
    Plain,
    /// The path or query of a URL.
    Url,
    /// A JSON string.
    Json,
    /// A PromQL string.
    PromQl,
}

impl Template {
    /// Compiles a template. Fails on an unclosed `$(` or an unknown variable.
    pub(crate) fn compile(text: &str, is_known: impl Fn(&str) -> bool) -> Result<Self, String> {
        let mut parts = Vec::new();
        let mut literal = String::new();
        let mut rest = text;
        while let Some(at) = rest.find('$') {
            literal.push_str(&rest[..at]);
            rest = &rest[at..];
            if let Some(after) = rest.strip_prefix("$$(") {
                literal.push_str("$(");
                rest = after;
            } else if let Some(after) = rest.strip_prefix("$(") {
                let (name, after) = after.split_once(')').ok_or("'$(' has no closing ')'")?;
                if !is_known(name) {
                    return Err(format!("unknown variable {name:?}"));
                }
                parts.extend((!literal.is_empty()).then(|| Part::Text(std::mem::take(&mut literal))));
                parts.push(Part::Variable(name.to_owned()));
                rest = after;
            } else {
                literal.push('$');
                rest = &rest[1..];
            }
        }
        literal.push_str(rest);
        parts.extend((!literal.is_empty()).then_some(Part::Text(literal)));
        Ok(Self(parts))
    }

    /// Renders the template. Returns `None` if a variable has no value or the result is too long.
    pub(crate) fn render(&self, escaping: Escaping, value: impl Fn(&str) -> Option<String>) -> Option<String> {
        let mut text = String::new();
        for part in &self.0 {
            match part {
                Part::Text(literal) => text.push_str(literal),
                Part::Variable(name) => escaping.write(&mut text, &value(name)?),
            }
            if text.len() > MAX_RENDERED {
                return None;
            }
        }
        Some(text)
    }

    /// Returns the literal parts between the variables.
    pub(crate) fn literals(&self) -> impl Iterator<Item = &str> {
        self.0.iter().filter_map(|part| match part {
            Part::Text(literal) => Some(literal.as_str()),
            Part::Variable(_) => None,
        })
    }
}

impl Escaping {
    fn write(self, text: &mut String, value: &str) {
        match self {
            Self::Plain => text.push_str(value),
            Self::Url => text.push_str(&encoded(value)),
            Self::Json => {
                let quoted = serde_json::Value::from(value).to_string();
                text.push_str(&quoted[1..quoted.len() - 1]);
            }
            Self::PromQl => text.push_str(&value.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n")),
        }
    }
}

/// Returns `value`, percent-encoded as in RFC 3986. Keeps `@` and `:`, which are valid in paths and queries and occur
/// in Erlang node names.
pub(crate) fn encoded(value: &str) -> String {
    const RESERVED: AsciiSet = NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');
    const ENCODED: &AsciiSet = &RESERVED.remove(b'@').remove(b':');
    utf8_percent_encode(value, ENCODED).to_string()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use rstest::rstest;

    use super::*;

    fn rendered(template: &str, escaping: Escaping, value: &str) -> Option<String> {
        let compiled = Template::compile(template, |name| name == "x").unwrap();
        compiled.render(escaping, |_| Some(value.to_owned()))
    }

    #[rstest]
    #[case::none("plain", "plain")]
    #[case::one("a$(x)b", "aVb")]
    #[case::escaped("$$(x)", "$(x)")]
    #[case::lone("a$b$", "a$b$")]
    #[case::doubled("$$$(x)", "$$(x)")]
    #[case::braces(r#"{"a": "$(x)"}"#, r#"{"a": "V"}"#)]
    fn template_variables_use_the_kubernetes_dollar_syntax(#[case] template: &str, #[case] text: &str) {
        assert_eq!(rendered(template, Escaping::Plain, "V").as_deref(), Some(text));
    }

    #[test]
    fn invalid_template_is_rejected() {
        let errors = ["$(y)", "$(x", "$()"].map(|template| {
            let error = Template::compile(template, |name| name == "x").unwrap_err();
            format!("{template} => {error}")
        });

        insta::assert_snapshot!(errors.join("\n"));
    }

    #[test]
    fn values_are_escaped_for_url_json_and_promql() {
        let value = "a@b:1/?&=%\"\\\n ";
        assert_eq!(
            rendered("$(x)", Escaping::Url, value).unwrap(),
            "a@b:1%2F%3F%26%3D%25%22%5C%0A%20"
        );
        assert_eq!(rendered("$(x)", Escaping::Json, value).unwrap(), r#"a@b:1/?&=%\"\\\n "#);
        assert_eq!(
            rendered("$(x)", Escaping::PromQl, value).unwrap(),
            r#"a@b:1/?&=%\"\\\n "#
        );
    }

    #[test]
    fn render_fails_on_missing_value_or_excessive_length() {
        let compiled = Template::compile("$(x)", |_| true).unwrap();
        assert_eq!(compiled.render(Escaping::Plain, |_| None), None);
        assert_eq!(rendered("$(x)", Escaping::Plain, &"v".repeat(MAX_RENDERED + 1)), None);
    }

    proptest! {
        #[test]
        fn arbitrary_template_does_not_panic(text in "\\PC{0,64}|[$()x]{0,16}") {
            if let Ok(template) = Template::compile(&text, |_| true) {
                template.render(Escaping::Url, |name| Some(name.to_owned()));
            }
        }

        #[test]
        fn any_value_round_trips_through_a_json_string(value in any::<String>()) {
            let text = rendered("\"$(x)\"", Escaping::Json, &value).unwrap();
            prop_assert_eq!(serde_json::from_str::<String>(&text).unwrap(), value);
        }
    }
}
