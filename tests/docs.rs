//! Finds the commands and manifests of the manual that tests run.
//!
//! A page marks a code block with `<!-- test: NAME -->` on the line before it. So pages can be reworded and reordered
//! freely. `make verify` checks that markers and tests match.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value;

/// Returns the code blocks that carry the marker `name`, in the order of their pages.
///
/// # Panics
///
/// If no page has the marker.
pub fn marked(name: &str) -> Vec<String> {
    let marker = format!("<!-- test: {name} -->");
    let mut found = Vec::new();
    for page in ["README.md", "config/README.md", "docs", "examples"]
        .iter()
        .flat_map(|place| pages(&crate::repository().join(place)))
    {
        let text = fs::read_to_string(page).expect("a listed page is readable");
        for (start, _) in text.match_indices(&marker) {
            found.extend(code_blocks(&text[start..]).into_iter().next());
        }
    }
    assert!(!found.is_empty(), "no page has {marker}");
    found
}

/// Returns the `spec` of the first marked block, with the manual's namespace `shop` replaced.
///
/// # Panics
///
/// If the block is not YAML.
pub fn spec_of(blocks: &[String], namespace: &str) -> Value {
    let mut manifest: Value = serde_saphyr::from_str(&blocks[0].replace("shop", namespace)).expect("the block is YAML");
    manifest["spec"].take()
}

/// Returns the contents of all fenced code blocks of a Markdown text.
pub fn code_blocks(text: &str) -> Vec<String> {
    let fenced = text.split("```").skip(1).step_by(2);
    fenced
        .filter_map(|block| Some(block.split_once('\n')?.1.to_owned()))
        .collect()
}

/// Returns the Markdown files at or below `path`, sorted.
pub fn pages(path: &Path) -> Vec<PathBuf> {
    let Ok(entries) = fs::read_dir(path) else {
        let is_page = path.extension().is_some_and(|kind| kind == "md");
        return is_page.then(|| path.to_owned()).into_iter().collect();
    };
    let mut pages: Vec<PathBuf> = entries.flatten().flat_map(|entry| pages(&entry.path())).collect();
    pages.sort();
    pages
}
