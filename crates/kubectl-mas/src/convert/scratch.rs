//! Copies the files that Kustomize reads to a temporary directory, where a conversion can be rendered before it is made.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io;
use std::path::{Component, Path, PathBuf};

use anyhow::{Context, Result, anyhow};
use serde_json::Value;
use tempfile::TempDir;

use crate::documents::{self, Parser};
use crate::kustomize::files::{self, shown};
use crate::kustomize::render;

/// The fields of a kustomization that list plugins. Paths in a plugin are relative to that kustomization.
const PLUGINS: [&str; 3] = ["generators", "transformers", "validators"];
/// The fields whose values are plain paths, in a kustomization or in a built-in plugin.
const PATHS: [&str; 11] = [
    "bases",
    "components",
    "configurations",
    "crds",
    "env",
    "envs",
    "patchesStrategicMerge",
    "path",
    "paths",
    "resources",
    "targetFilePath",
];

/// A copy that has each file at its absolute path below one directory, so that `../base` leads to the copy of the base.
/// Kustomize fails if a file is missing, so an incomplete copy cannot pass a comparison.
pub(super) struct Scratch<'a> {
    root: TempDir,
    /// The texts that the copy has in place of the files' own.
    texts: &'a BTreeMap<PathBuf, String>,
    /// Each path that was copied, with the kustomization that has it as a plugin.
    seen: BTreeSet<(PathBuf, Option<PathBuf>)>,
    parser: Parser,
}

impl<'a> Scratch<'a> {
    /// Copies the kustomizations in some directories, with all that they refer to.
    pub(super) fn new(directories: &[&Path], texts: &'a BTreeMap<PathBuf, String>) -> Result<Self> {
        let mut builder = tempfile::Builder::new();
        // The files may have secrets.
        #[cfg(unix)]
        builder.permissions(std::os::unix::fs::PermissionsExt::from_mode(0o700));
        let mut scratch = Self {
            root: builder.prefix("kubectl-mas-").tempdir()?,
            texts,
            seen: BTreeSet::new(),
            parser: Parser::default(),
        };
        for directory in directories {
            scratch.add(directory, None)?;
        }
        Ok(scratch)
    }

    /// Renders the copy of a directory. An error names the original files.
    pub(super) fn render(&self, directory: &Path) -> Result<String> {
        let root = self.root.path().canonicalize()?.display().to_string();
        render(&self.copy_of(directory)).map_err(|error| anyhow!(format!("{error:#}").replace(&root, "")))
    }

    fn copy_of(&self, path: &Path) -> PathBuf {
        let names = path.components().filter(|part| matches!(part, Component::Normal(_)));
        self.root.path().join(names.collect::<PathBuf>())
    }

    /// Copies a file or a kustomization. Anything else, such as a URL or an inline patch, needs no copy.
    fn add(&mut self, path: &Path, plugin_of: Option<&Path>) -> Result<()> {
        let path = self.resolve(path)?;
        if !self.seen.insert((path.clone(), plugin_of.map(Path::to_owned))) {
            return Ok(());
        }
        if let Some(file) = files::kustomization_in(&path) {
            let file = self.resolve(&file)?;
            let text = self.copy(&file)?;
            self.follow_text(&text, &path, plugin_of)?;
        } else if path.is_file() || self.texts.contains_key(&path) {
            let text = self.copy(&path)?;
            if let Some(directory) = plugin_of {
                self.follow_text(&text, directory, None)?;
            }
        }
        Ok(())
    }

    /// Copies a file, and returns its text, which is empty for a binary file.
    fn copy(&self, file: &Path) -> Result<String> {
        let copy = self.copy_of(file);
        let write = || {
            copy.parent().map_or(Ok(()), fs::create_dir_all)?;
            match self.texts.get(file) {
                Some(text) => fs::write(&copy, text),
                None => fs::write(&copy, fs::read(file)?),
            }
        };
        write().with_context(|| shown(file))?;
        Ok(documents::read(&copy).unwrap_or_default())
    }

    fn follow_text(&mut self, text: &str, directory: &Path, plugin_of: Option<&Path>) -> Result<()> {
        for document in documents::split(text) {
            let value = self.parser.parse(&document).unwrap_or_default();
            self.follow("", &value, directory, plugin_of)?;
        }
        Ok(())
    }

    /// Copies what the value of a field refers to.
    fn follow(&mut self, field: &str, value: &Value, directory: &Path, plugin_of: Option<&Path>) -> Result<()> {
        // Kustomize ignores the case of a field's name.
        let is_among = |names: &[&str]| names.iter().any(|name| name.eq_ignore_ascii_case(field));
        match value {
            Value::Object(fields) => fields
                .iter()
                .try_for_each(|(field, value)| self.follow(field, value, directory, plugin_of)),
            Value::Array(items) => items
                .iter()
                .try_for_each(|item| self.follow(field, item, directory, plugin_of)),
            Value::String(text) if is_among(&PLUGINS) => {
                // A plugin can also be inline.
                self.follow_text(text, directory, None)?;
                self.add(&directory.join(text), Some(directory))
            }
            Value::String(text) if is_among(&["files"]) => {
                let path = text.split_once('=').map_or(text.as_str(), |(_key, path)| path);
                self.add(&directory.join(path), None)
            }
            Value::String(text) if is_among(&PATHS) => self.add(&directory.join(text), plugin_of),
            _ => Ok(()),
        }
    }

    /// Returns the path to which Kustomize resolves another: first each `..`, and then the symbolic links. Repeats those
    /// links within the copy.
    fn resolve(&self, path: &Path) -> io::Result<PathBuf> {
        let mut clean = PathBuf::new();
        for part in path.components() {
            if part == Component::ParentDir {
                clean.pop();
            } else {
                clean.push(part);
            }
        }
        let mut real = PathBuf::new();
        for part in clean.components() {
            real.push(part);
            if real.is_symlink()
                && let Ok(target) = real.canonicalize()
            {
                #[cfg(unix)]
                let symlink = std::os::unix::fs::symlink;
                #[cfg(windows)]
                let symlink = if target.is_dir() {
                    std::os::windows::fs::symlink_dir
                } else {
                    std::os::windows::fs::symlink_file
                };
                let link = self.copy_of(&real);
                if !link.is_symlink() {
                    link.parent().map_or(Ok(()), fs::create_dir_all)?;
                    symlink(self.copy_of(&target), link)?;
                }
                real = target;
            }
        }
        Ok(real)
    }
}
