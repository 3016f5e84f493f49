//! Formats text and numbers for terminals, YAML comments and shell commands.

use json_patch::jsonptr::Pointer;
use url::{Position, Url};

/// Replaces each sequence of whitespace and control characters with one space. Such characters could end a YAML comment
/// or control the terminal.
pub(crate) fn one_line(text: &str) -> String {
    let is_blank = |character: char| character.is_whitespace() || character.is_control();
    let words: Vec<&str> = text.split(is_blank).filter(|word| !word.is_empty()).collect();
    words.join(" ")
}

/// Quotes the text as one shell word, if it needs quotes.
pub(crate) fn quoted(text: &str) -> String {
    shlex::try_quote(text).unwrap_or_default().into_owned()
}

/// Formats a number with about three significant digits. Never drops digits before the decimal point.
pub(crate) fn figure(number: f64) -> String {
    let decimals = [100.0, 10.0, 1.0]
        .iter()
        .take_while(|limit| number.abs() < **limit)
        .count();
    let text = format!("{number:.decimals$}");
    let short = text.trim_end_matches('0').trim_end_matches('.');
    (if decimals == 0 { &text } else { short }).to_owned()
}

/// Formats `part` as a percentage of `whole`.
pub(crate) fn percent(part: f64, whole: f64) -> String {
    let percent = 100.0 * part / whole.max(f64::MIN_POSITIVE);
    if percent > 0.0 && percent < 9.95 {
        format!("{:.1}%", percent.max(0.1))
    } else {
        format!("{percent:.0}%")
    }
}

/// Formats a number with its noun, such as "1 flap" or "2.5 cores".
pub(crate) fn counted(number: f64, noun: &str) -> String {
    let figure = figure(number);
    let plural = if figure == "1" { "" } else { "s" };
    format!("{figure} {noun}{plural}")
}

/// Formats a duration roughly, in the unit that suits it.
pub(crate) fn duration(minutes: f64) -> String {
    if minutes < 120.0 {
        counted(minutes.round().max(1.0), "minute")
    } else if minutes < 72.0 * 60.0 {
        counted((minutes / 60.0).round(), "hour")
    } else {
        counted((minutes / 144.0).round() / 10.0, "day")
    }
}

/// Replaces the middle of a text that has more than `most` characters with an ellipsis.
pub(crate) fn shortened(text: &str, most: usize) -> String {
    let mut characters: Vec<char> = text.chars().collect();
    if characters.len() > most {
        characters.splice(most / 2..=characters.len() - most.div_ceil(2), ['…']);
    }
    characters.into_iter().collect()
}

/// Aligns rows into columns, as kubectl does.
pub(crate) fn columns(rows: &[Vec<String>]) -> String {
    let width = |column: usize| rows.iter().map(|row| row[column].chars().count() + 3).max();
    let widths: Vec<usize> = (0..rows.first().map_or(0, Vec::len)).filter_map(width).collect();
    let line = |row: &Vec<String>| {
        let cells: Vec<_> = row
            .iter()
            .zip(&widths)
            .map(|(cell, width)| format!("{cell:width$}"))
            .collect();
        format!("{}\n", cells.concat().trim_end())
    };
    rows.iter().map(line).collect()
}

pub(crate) fn yaml(value: &serde_json::Value) -> String {
    // Disable line folding, because a folded query is harder to read and to search for.
    let options = serde_saphyr::ser_options! { folded_wrap_chars: usize::MAX };
    serde_saphyr::to_string_with_options(value, options).expect("JSON can be written as YAML")
}

/// Returns the host with its port, and the path of a URL. The path can select a tenant. Credentials are left out.
pub(crate) fn split_url(url: &str) -> Option<(String, String)> {
    let url = Url::parse(url).ok().filter(Url::has_host)?;
    let host = &url[Position::BeforeHost..Position::AfterPort];
    Some((host.to_owned(), url.path().trim_matches('/').to_owned()))
}

/// Returns the field names and indices of a JSON pointer.
pub(crate) fn steps(pointer: &str) -> Vec<String> {
    let tokens = Pointer::parse(pointer).into_iter().flat_map(Pointer::tokens);
    tokens.map(|token| token.decoded().into_owned()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_formatted_with_three_digits_and_no_trailing_zeros() {
        let figures = [0.0, 0.0456, 1.0, 12.345, 99.99, 100.0, 1200.4, -2.5].map(figure);
        assert_eq!(figures, ["0", "0.046", "1", "12.3", "100", "100", "1200", "-2.5"]);
    }
}
