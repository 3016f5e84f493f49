//! Replaces the string literals of a query with placeholders before it is parsed.
//!
//! The parser compiles every regular expression, and 4096 bytes of `a=~"\\w{99}{9}"` keep it busy for minutes (R5a).
//! Planning does not need the strings, so the parser sees only placeholders, and selectors are rebuilt from the user's
//! own text. This also supports regex syntax that Prometheus has and the parser lacks (`\Q…\E`).

use super::PlanError;

/// The prefix of a placeholder. It cannot occur elsewhere in the masked query, because identifiers cannot contain it
/// and all strings are replaced.
const MARK: &str = "\u{E000}";

/// A query whose string literals were replaced with placeholders, and whose comments were removed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct MaskedQuery<'a> {
    /// The query, with a double-quoted placeholder for each string and a line break for each comment.
    pub(super) text: String,
    /// The original strings, with their quotes.
    pub(super) literals: Vec<&'a str>,
    /// Whether the last string has its closing quote.
    pub(super) is_closed: bool,
}

impl<'a> MaskedQuery<'a> {
    /// Scans strings as `promql/parser/lex.go` does: `"` and `'` strings have escapes, backtick strings do not, and `#`
    /// starts a comment that runs to the end of the line.
    pub(super) fn new(text: &'a str) -> Self {
        let mut masked = Self {
            text: String::with_capacity(text.len()),
            literals: Vec::new(),
            is_closed: true,
        };
        let mut rest = text;
        while let Some(at) = rest.find(['"', '\'', '`', '#']) {
            masked.text.push_str(&rest[..at]);
            rest = &rest[at..];
            if rest.starts_with('#') {
                masked.text.push('\n');
                rest = rest.split_once('\n').map_or("", |(_, after)| after);
                continue;
            }
            let end = end_of_string(rest);
            masked.is_closed = end.is_some();
            let (literal, after) = rest.split_at(end.unwrap_or(rest.len()));
            let number = masked.literals.len().to_string();
            masked.text.extend(["\"", MARK, &number, "\""]);
            masked.literals.push(literal);
            rest = after;
        }
        masked.text.push_str(rest);
        masked
    }

    /// Returns whether every string and bracket is closed, and the brackets in the right order.
    pub(super) fn is_balanced(&self) -> bool {
        let mut expected = Vec::new();
        for character in self.text.chars() {
            match character {
                '(' => expected.push(')'),
                '[' => expected.push(']'),
                '{' => expected.push('}'),
                ')' | ']' | '}' if expected.pop() != Some(character) => return false,
                _ => {}
            }
        }
        self.is_closed && expected.is_empty()
    }

    /// Returns the original string for a placeholder.
    pub(super) fn literal(&self, placeholder: &str) -> Option<&'a str> {
        self.literals
            .get(placeholder.strip_prefix(MARK)?.parse::<usize>().ok()?)
            .copied()
    }

    /// Replaces the placeholders in the parser's output with the original strings.
    pub(super) fn restored(&self, printed: &str) -> String {
        let opening = format!("\"{MARK}");
        let mut parts = printed.split(opening.as_str());
        let mut text = parts.next().unwrap_or_default().to_owned();
        for part in parts {
            let (number, rest) = part.split_once('"').unwrap_or((part, ""));
            let literal = number.parse().ok().and_then(|number: usize| self.literals.get(number));
            text.extend([literal.copied().unwrap_or_default(), rest]);
        }
        text
    }
}

/// Converts a parser error. Its message is dropped if it contains a placeholder, which would confuse the user.
pub(super) fn not_parsed(why: String) -> PlanError {
    if why.contains(MARK) {
        PlanError::NotUnderstood
    } else {
        PlanError::NotParsed { why }
    }
}

/// Returns the end of the string literal at the start of `text`, or `None` if it is unterminated.
fn end_of_string(text: &str) -> Option<usize> {
    let mut characters = text.char_indices();
    let (_, quote) = characters.next()?;
    let mut escaped = false;
    for (at, character) in characters {
        match character {
            _ if escaped => escaped = false,
            '\\' if quote != '`' => escaped = true,
            _ if character == quote => return Some(at + 1),
            _ => {}
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    fn masked(text: &str) -> (String, Vec<&str>, bool) {
        let MaskedQuery {
            text,
            literals,
            is_closed,
        } = MaskedQuery::new(text);
        (text.replace(MARK, "$"), literals, is_closed)
    }

    #[test]
    fn masking_replaces_strings_with_any_kind_of_quote() {
        let (text, literals, is_closed) = masked(r#"m{a="x\"y", b='\'"', c=`\`} + "é""#);
        assert_eq!(text, r#"m{a="$0", b="$1", c="$2"} + "$3""#);
        assert_eq!(literals, [r#""x\"y""#, r#"'\'"'"#, r"`\`", "\"é\""]);
        assert!(is_closed);
    }

    #[test]
    fn masking_ignores_a_quote_in_a_comment_and_a_hash_in_a_string() {
        assert_eq!(masked("a # \"\n+ b"), ("a \n+ b".to_owned(), vec![], true));
        assert_eq!(masked("a{b=\"#\"} # c").0, "a{b=\"$0\"} \n");
    }

    #[test]
    fn unterminated_string_is_detected() {
        assert!(!masked("a + \"b").2);
        assert!(!masked("a + 'b\\'").2);
    }

    #[test]
    fn restoring_replaces_placeholders_with_the_original_strings() {
        let masked = MaskedQuery::new(r#"m{a="x\"y",b='z'} + 1"#);
        assert_eq!(
            masked.restored("(m{a=\"\u{E000}0\",b=\"\u{E000}1\"}) and 1"),
            r#"(m{a="x\"y",b='z'}) and 1"#
        );
        assert_eq!(masked.restored("up"), "up");
    }

    #[test]
    fn placeholder_resolves_to_its_original_string() {
        let masked = MaskedQuery::new("m{a=\"x\",b='y'}");
        assert_eq!(masked.literal("\u{E000}1"), Some("'y'"));
        assert_eq!(masked.literal("\u{E000}2"), None);
        assert_eq!(masked.literal("1"), None);
    }
}
