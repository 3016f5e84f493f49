//! Reads a manifest file in any common encoding, and splits it into YAML documents that keep their original text.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use anyhow::{Context, Result, anyhow, ensure};
use serde::de::DeserializeOwned;
use serde_json::Value;
use serde_saphyr::DuplicateKeyPolicy;

const MAX_BYTES: u64 = 32 << 20;

/// One YAML document, including its leading `---` marker.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Document<'a> {
    pub(crate) text: &'a str,
    /// The line of the file on which the document starts, counted from 1.
    pub(crate) line: usize,
}

/// Reads a file, or standard input if the path is `-`.
pub(crate) fn read(path: &Path) -> Result<String> {
    let failed = || format!("failed to read {}", path.display());
    let input: Box<dyn Read> = if path == Path::new("-") {
        Box::new(io::stdin())
    } else {
        Box::new(File::open(path).with_context(failed)?)
    };
    let (mut input, mut bytes) = (input.take(MAX_BYTES + 1), Vec::new());
    input.read_to_end(&mut bytes).with_context(failed)?;
    ensure!(
        input.limit() > 0,
        "{}: it is larger than {} MiB",
        failed(),
        MAX_BYTES >> 20
    );
    decode(&bytes).with_context(failed)
}

/// Decodes UTF-8 or UTF-16 (which PowerShell's `>` writes), and normalizes line endings.
fn decode(bytes: &[u8]) -> Result<String> {
    let wide = |unit: fn([u8; 2]) -> u16| {
        let units: Vec<u16> = bytes.as_chunks().0.iter().copied().map(unit).collect();
        String::from_utf16(&units).ok()
    };
    let text = match bytes {
        [0xff, 0xfe, ..] => wide(u16::from_le_bytes),
        [0xfe, 0xff, ..] => wide(u16::from_be_bytes),
        _ => String::from_utf8(bytes.to_vec()).ok(),
    };
    let text = text.context("it is neither UTF-8 nor UTF-16")?;
    Ok(text.trim_start_matches('\u{feff}').replace("\r\n", "\n"))
}

/// Splits the text at `---` markers without losing any of it. Like kubectl, it splits before parsing, so that a broken
/// document does not affect the others.
pub(crate) fn split(text: &str) -> Vec<Document<'_>> {
    let (mut documents, mut start, mut end, mut first) = (Vec::new(), 0, 0, 1);
    for (index, line) in text.split_inclusive('\n').enumerate() {
        if is_marker(line) && end > start {
            documents.push(Document {
                text: &text[start..end],
                line: first,
            });
            (start, first) = (end, index + 1);
        }
        end += line.len();
    }
    documents.push(Document {
        text: &text[start..],
        line: first,
    });
    documents
}

fn is_marker(line: &str) -> bool {
    let rest = line.strip_prefix("---");
    rest.is_some_and(|rest| rest.chars().next().is_none_or(char::is_whitespace))
}

/// Returns the items of a `List`, as `kubectl get -o yaml` prints it. Any other object is returned as the only item.
/// Each item comes with its JSON pointer.
pub(crate) fn objects(mut parsed: Value) -> impl Iterator<Item = (String, Value)> {
    let is_list = parsed["kind"].as_str().is_some_and(|kind| kind.ends_with("List"));
    let (items, is_list) = match parsed.get_mut("items").filter(|_| is_list) {
        Some(Value::Array(items)) => (std::mem::take(items), true),
        _ => (vec![parsed], false),
    };
    let pointer = move |index| {
        if is_list {
            format!("/items/{index}")
        } else {
            String::new()
        }
    };
    (0..).map(pointer).zip(items)
}

impl Document<'_> {
    /// Parses the document. If a key is duplicated, the last value wins, as in kubectl.
    pub(crate) fn parse<T: DeserializeOwned>(&self) -> Result<T> {
        let options = serde_saphyr::options! { duplicate_keys: DuplicateKeyPolicy::LastWins, legacy_octal_numbers: true, with_snippet: false };
        serde_saphyr::from_str_with_options(self.text, options).map_err(|error| {
            let why = error.render_with_formatter(&serde_saphyr::UserMessageFormatter);
            anyhow!("invalid YAML (line numbers are relative to the document): {why}")
        })
    }

    /// Returns the document's `---` marker and the comments before its first value, such as a license header.
    pub(crate) fn head(&self) -> String {
        let is_comment = |line: &str| line.trim().is_empty() || line.trim_start().starts_with('#');
        let is_head = |line: &&str| is_comment(line.strip_prefix("---").unwrap_or(line));
        let head: String = self.text.split_inclusive('\n').take_while(is_head).collect();
        if head.is_empty() && is_marker(self.text) {
            "---\n".to_owned()
        } else {
            head
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decode_handles_bom_crlf_and_utf_16() {
        let wide = |bytes: fn(u16) -> [u8; 2]| "\u{feff}é: 1\r\n".encode_utf16().flat_map(bytes).collect::<Vec<_>>();
        for saved in [
            "\u{feff}é: 1\r\n".into(),
            wide(u16::to_le_bytes),
            wide(u16::to_be_bytes),
        ] {
            assert_eq!(decode(&saved).unwrap(), "é: 1\n");
        }
        assert!(decode(b"\xe9: 1").is_err());
    }

    #[test]
    fn file_is_split_into_documents_only_at_yaml_markers() {
        let documents = split("---\na: |\n  ---\n----: 1\n--- # two\nb: 2");
        let found: Vec<_> = documents
            .iter()
            .map(|document| (document.line, document.text))
            .collect();
        assert_eq!(found, [(1, "---\na: |\n  ---\n----: 1\n"), (5, "--- # two\nb: 2")]);
    }
}
