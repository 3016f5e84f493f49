//! Lists and reads source files, and extracts test names, for the rule and layer checks.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

/// Returns `place` if it is a file, or else all Rust, scenario and Markdown files under it.
pub(crate) fn files(place: &Path) -> Result<Vec<PathBuf>> {
    if place.is_file() {
        return Ok(vec![place.to_owned()]);
    }
    let entries = fs::read_dir(place).with_context(|| format!("failed to list {}", place.display()))?;
    let mut found = Vec::new();
    for entry in entries {
        let path = entry
            .with_context(|| format!("failed to list {}", place.display()))?
            .path();
        let is_source = path
            .extension()
            .is_some_and(|kind| kind == "rs" || kind == "scale" || kind == "md");
        if path.is_dir() || is_source {
            found.extend(files(&path)?);
        }
    }
    Ok(found)
}

pub(crate) fn read(path: &Path) -> Result<String> {
    fs::read_to_string(path).with_context(|| format!("failed to read {}", path.display()))
}

/// Returns the test names in a source file: the functions that start a line below a test attribute. Functions without
/// such an attribute, or in the middle of a line, do not count.
pub(crate) fn tests(source: &str) -> Vec<&str> {
    let mut is_test = false;
    let mut names = Vec::new();
    for line in source.lines().map(str::trim_start) {
        if let Some(attribute) = line.strip_prefix("#[") {
            is_test |= makes_a_test(attribute);
        } else if let Some(name) = function(line) {
            names.extend(is_test.then_some(name));
            is_test = false;
        } else if line.is_empty() {
            is_test = false;
        }
    }
    names
}

/// Returns whether an attribute (without its `#[`) marks a test, such as `test]`, `rstest]` or `tokio::test(…)]`.
fn makes_a_test(attribute: &str) -> bool {
    let path = attribute.split(['(', ']']).next().unwrap_or_default();
    matches!(path.rsplit("::").next(), Some("test" | "rstest"))
}

/// Returns the name of the function that this line declares, if any.
fn function(line: &str) -> Option<&str> {
    let line = line.strip_prefix("pub ").unwrap_or(line);
    let line = line.strip_prefix("async ").unwrap_or(line);
    line.strip_prefix("fn ")?
        .split(|c: char| !c.is_alphanumeric() && c != '_')
        .next()
}
