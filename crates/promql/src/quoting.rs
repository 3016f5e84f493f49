//! Writes names and texts in the syntax of PromQL.

/// Formats a label name for PromQL. Quotes the name only if necessary, because Prometheus 2 rejects quoted label names.
pub fn label(name: &str) -> String {
    let is_legacy = name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
    if is_legacy && !name.starts_with(|c: char| c.is_ascii_digit()) {
        name.to_owned()
    } else {
        quoted(name)
    }
}

/// Escapes all punctuation except `-` for an RE2 pattern. In a valid Kubernetes name, this affects only `.`.
pub(crate) fn escaped(name: &str) -> String {
    let mut text = String::with_capacity(name.len());
    for character in name.chars() {
        if character.is_ascii_punctuation() && character != '-' {
            text.push('\\');
        }
        text.push(character);
    }
    text
}

/// Quotes `text` as a PromQL string.
pub(crate) fn quoted(text: &str) -> String {
    format!(
        "\"{}\"",
        text.replace('\\', r"\\").replace('"', "\\\"").replace('\n', "\\n")
    )
}
