//! Limits on the size and complexity of a query, which are checked before it is parsed (R5a).
//!
//! Brackets and operators determine the depth of the syntax tree: 4,000 `-` signs overflow a 2 MiB stack and abort the
//! process. This module counts them in a deliberately simple way that tends to overestimate. An underestimate only
//! makes parsing slower, because the parser thread has enough stack for any query of [`MAX_BYTES`].

use super::PlanError;

/// The maximum length of a query in bytes. The CRD has the same limit for `prometheus.query`, in characters.
pub const MAX_BYTES: usize = 4096;
/// The maximum nesting depth of `(`, `[` and `{`. Prometheus' own parser slows down more than linearly on nested
/// brackets.
pub const MAX_NESTING: usize = 100;
/// The maximum number of unary and binary operators. A 4096-byte query of the form `a + b + …` with realistic metric
/// names stays below this limit.
pub const MAX_OPERATORS: usize = 500;

/// The binary operators that are written as words, in any letter case (`promql/parser/lex.go`).
const WORD_OPERATORS: [&str; 4] = ["and", "or", "unless", "atan2"];

/// Checks the length of a query. Call this before anything else reads the query.
pub(super) fn check_length(text: &str) -> Result<(), PlanError> {
    match text.len() {
        bytes if bytes > MAX_BYTES => Err(PlanError::TooLong { bytes }),
        _ => Ok(()),
    }
}

/// Checks the nesting depth and the operator count of a query whose strings and comments were removed.
pub(super) fn check_shape(text: &str) -> Result<(), PlanError> {
    let shape = Shape::new(text);
    if shape.deepest > MAX_NESTING {
        return Err(PlanError::TooNested { depth: shape.deepest });
    }
    if shape.operators > MAX_OPERATORS {
        return Err(PlanError::TooManyOperators {
            operators: shape.operators,
        });
    }
    if shape.misread {
        return Err(PlanError::NotUnderstood);
    }
    Ok(())
}

/// The bracket and operator counts of a query, which bound the depth of its syntax tree.
#[derive(Debug, Default)]
struct Shape {
    depth: usize,
    deepest: usize,
    braces: usize,
    operators: usize,
    misread: bool,
}

impl Shape {
    fn new(text: &str) -> Self {
        let mut shape = Self::default();
        let mut rest = text;
        while let Some(first) = rest.chars().next() {
            rest = match first {
                _ if is_word(first) => {
                    let (word, after) = rest.split_at(rest.find(|c| !is_word(c)).unwrap_or(rest.len()));
                    shape.word(word);
                    after
                }
                _ => {
                    shape.mark(first);
                    &rest[first.len_utf8()..]
                }
            };
        }
        shape
    }

    fn word(&mut self, word: &str) {
        self.misread |= is_misread(word);
        if self.braces == 0
            && WORD_OPERATORS
                .iter()
                .any(|operator| word.eq_ignore_ascii_case(operator))
        {
            self.operators += 1;
        }
    }

    fn mark(&mut self, mark: char) {
        match mark {
            '(' | '[' | '{' => {
                self.depth += 1;
                self.deepest = self.deepest.max(self.depth);
                self.braces += usize::from(mark == '{');
            }
            ')' | ']' | '}' => {
                self.depth = self.depth.saturating_sub(1);
                self.braces = self.braces.saturating_sub(usize::from(mark == '}'));
            }
            // Operators inside braces belong to label matchers, and do not make the syntax tree deeper.
            '+' | '-' | '*' | '/' | '%' | '^' | '<' | '>' | '=' | '!' if self.braces == 0 => self.operators += 1,
            _ => {}
        }
    }
}

/// Returns whether `word` is a duration with a number above 32 bits, which `promql-parser` silently ignores.
/// `1m4294967296ms` is fifty days for Prometheus, but would be planned as one minute.
fn is_misread(word: &str) -> bool {
    let is_duration = word.starts_with(|c: char| c.is_ascii_digit())
        && !word.starts_with("0x")
        && word.contains(['y', 'w', 'd', 'h', 'm', 's']);
    let mut numbers = word.split(|c: char| !c.is_ascii_digit());
    is_duration && numbers.any(|digits| !digits.is_empty() && digits.parse::<u32>().is_err())
}

fn is_word(character: char) -> bool {
    character.is_ascii_alphanumeric() || matches!(character, '_' | ':' | '.')
}
