//! Finds source files of one crate that import each other, directly or through other files.
//!
//! An import counts for the file that defines the item, even if it goes through a re-export. A file may use the items of
//! its own parent modules, because a module and its parts belong together. Test code may import anything. Paths
//! inside macro calls are not read.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use anyhow::{Context, Result};
use syn::visit::{self, Visit};
use syn::{ItemMod, ItemUse, UseTree, Visibility};

use crate::sources;

/// The segments of a path. A module's path starts at the root of its crate, which has the empty path.
type Segments = Vec<String>;

/// The paths in one file, as they are written.
#[derive(Default)]
struct Paths {
    /// The path of each name that a `use` declares.
    names: BTreeMap<String, Segments>,
    /// The paths that the file uses, without those that it only re-exports.
    used: Vec<Segments>,
}

/// The files of a crate, by the paths of their modules.
struct Modules(BTreeMap<Segments, Paths>);

/// Returns a message for each group of files that import each other.
pub(crate) fn violations(root: &Path) -> Result<Vec<String>> {
    let mut found = Vec::new();
    for entry in fs::read_dir(root.join("crates"))? {
        let folder = entry?.path().join("src");
        let mut modules = Modules(BTreeMap::new());
        for file in sources::files(&folder)? {
            let path = file.strip_prefix(&folder)?.to_string_lossy();
            if let Some(module) = path.strip_suffix(".rs")
                && !module.split('/').any(|part| part == "tests")
                && !module.ends_with("fixtures")
            {
                let source = sources::read(&file)?;
                modules
                    .add(module, &source)
                    .with_context(|| format!("failed to parse {}", file.display()))?;
            }
        }
        let folder = folder.strip_prefix(root)?.display();
        found.extend(
            modules
                .cycles()
                .iter()
                .map(|cycle| format!("these files of {folder} import each other: {cycle}")),
        );
    }
    Ok(found)
}

impl Modules {
    fn add(&mut self, module: &str, source: &str) -> Result<()> {
        let mut paths = Paths::default();
        paths.visit_file(&syn::parse_file(source)?);
        let segments = match module {
            "lib" | "main" => Vec::new(),
            _ => module.split('/').map(str::to_owned).collect(),
        };
        self.0.insert(segments, paths);
        Ok(())
    }

    /// Follows a path from the module `from`, and returns the module that defines its item. Returns `None` for an item
    /// of another crate.
    fn resolve(&self, from: &[String], path: &[String]) -> Option<Segments> {
        let Some((first, rest)) = path.split_first() else {
            return Some(from.to_vec());
        };
        let child = [from, &path[..1]].concat();
        match first.as_str() {
            "crate" => self.resolve(&[], rest),
            "self" => self.resolve(from, rest),
            "super" => self.resolve(from.split_last()?.1, rest),
            _ if self.0.contains_key(&child) => self.resolve(&child, rest),
            _ => match self.0[from].names.get(first) {
                Some(imported) if imported[0] == *first => None,
                Some(imported) => self.resolve(from, &[imported, rest].concat()),
                None => Some(from.to_vec()),
            },
        }
    }

    /// Returns each group of modules that reach each other, as a list of their files.
    fn cycles(&self) -> BTreeSet<String> {
        let mut imports = BTreeMap::new();
        for (module, paths) in &self.0 {
            let defining = paths.used.iter().filter_map(|path| self.resolve(module, path));
            let others: BTreeSet<Segments> = defining.filter(|other| !module.starts_with(other)).collect();
            imports.insert(module, others);
        }
        let reachable = |start: &Segments| {
            let mut reached = BTreeSet::new();
            let mut open: Vec<&Segments> = imports[start].iter().collect();
            while let Some(module) = open.pop() {
                if reached.insert(module) {
                    open.extend(&imports[module]);
                }
            }
            reached
        };
        let reached: BTreeMap<_, _> = self.0.keys().map(|module| (module, reachable(module))).collect();
        let mut cycles = BTreeSet::new();
        for (module, others) in &reached {
            let members = others.iter().filter(|other| reached[*other].contains(module));
            let files: Vec<String> = members.map(|member| member.join("/") + ".rs").collect();
            if !files.is_empty() {
                cycles.insert(files.join(", "));
            }
        }
        cycles
    }
}

impl Paths {
    fn add_tree(&mut self, prefix: &[String], tree: &UseTree, is_export: bool) {
        let with = |last: &syn::Ident| [prefix, &[last.to_string()]].concat();
        let (name, path) = match tree {
            UseTree::Path(path) => return self.add_tree(&with(&path.ident), &path.tree, is_export),
            UseTree::Group(group) => {
                for item in &group.items {
                    self.add_tree(prefix, item, is_export);
                }
                return;
            }
            UseTree::Glob(_) => return self.used.push(prefix.to_vec()),
            UseTree::Name(name) if name.ident == "self" => (prefix[prefix.len() - 1].clone(), prefix.to_vec()),
            UseTree::Name(name) => (name.ident.to_string(), with(&name.ident)),
            UseTree::Rename(rename) => (rename.rename.to_string(), with(&rename.ident)),
        };
        if !is_export {
            self.used.push(path.clone());
        }
        self.names.insert(name, path);
    }
}

impl Visit<'_> for Paths {
    fn visit_item_use(&mut self, item: &ItemUse) {
        self.add_tree(&[], &item.tree, !matches!(item.vis, Visibility::Inherited));
    }

    /// Skips inline modules, which hold tests or re-exports.
    fn visit_item_mod(&mut self, _: &ItemMod) {}

    fn visit_visibility(&mut self, _: &Visibility) {}

    fn visit_path(&mut self, path: &syn::Path) {
        // A single name in lower case is a variable, or a function that a `use` has already named.
        let segments: Segments = path.segments.iter().map(|segment| segment.ident.to_string()).collect();
        if segments.len() > 1 || segments[0].starts_with(char::is_uppercase) {
            self.used.push(segments);
        }
        visit::visit_path(self, path);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cycles(files: &[(&str, &str)]) -> Vec<String> {
        let mut modules = Modules(BTreeMap::new());
        for (module, source) in files {
            modules.add(module, source).unwrap();
        }
        modules.cycles().into_iter().collect()
    }

    #[test]
    fn cycle_is_found_through_a_re_export_and_an_imported_module() {
        let files = [
            ("lib", "pub use a::A;"),
            ("a", "use crate::b; fn f() { b::g() }"),
            ("b", "use crate::{A as Other};"),
            ("c", "use crate::A;"),
        ];
        assert_eq!(cycles(&files), ["a.rs, b.rs"]);
    }

    #[test]
    fn parent_modules_and_tests_may_be_imported() {
        let files = [
            ("lib", ""),
            ("a", "use self::part::f; use crate::b::B;"),
            ("a/part", "use super::A;"),
            ("b", "mod tests { use crate::a::A; }"),
        ];
        assert_eq!(cycles(&files), [""; 0]);
    }
}
