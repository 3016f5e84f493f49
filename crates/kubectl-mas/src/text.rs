//! Other people's text, on a terminal or in a comment.

/// Without anything that ends a line in YAML or steers a terminal.
pub(crate) fn one_line(text: &str) -> String {
    let is_blank = |character: char| character.is_whitespace() || character.is_control();
    let words: Vec<&str> = text.split(is_blank).filter(|word| !word.is_empty()).collect();
    words.join(" ")
}
