//! Kubernetes objects of any kind, read from files or from the cluster, with the source line of each field.

mod lines;

use std::cell::OnceCell;
use std::fs;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use anyhow::{Context, Result};
use autoscaler_api::KIND;
use serde_json::Value;

use self::lines::Lines;
use crate::convert::{HPA, SCALED_OBJECT};
use crate::documents::{self, Document};

pub(crate) const AUTOSCALERS: [&str; 3] = [KIND, HPA, SCALED_OBJECT];

#[derive(Debug)]
pub(crate) struct Manifest {
    /// The object. `metadata.namespace` is always set.
    pub(crate) object: Value,
    /// The source document, and the object's JSON pointer in it. `None` for an object from the cluster.
    origin: Option<(Rc<Origin>, String)>,
}

#[derive(Debug)]
struct Origin {
    file: String,
    text: String,
    line: usize,
    lines: OnceCell<Lines>,
}

/// Namespace, kind and name.
pub(crate) type Identity<'a> = [&'a str; 3];

/// Reads the objects in files and directories. A broken document is an error only if it mentions an autoscaler kind.
pub(crate) fn read(paths: &[PathBuf], namespace: &str, errors: &mut Vec<String>) -> Result<Vec<Manifest>> {
    let mut manifests = Vec::new();
    for path in paths
        .iter()
        .map(|path| files(path))
        .collect::<Result<Vec<_>>>()?
        .concat()
    {
        let text = documents::read(&path)?;
        manifests.extend(parse(&path.display().to_string(), &text, namespace, errors));
    }
    Ok(manifests)
}

pub(crate) fn parse(file: &str, text: &str, namespace: &str, errors: &mut Vec<String>) -> Vec<Manifest> {
    let mut manifests = Vec::new();
    for document @ Document { text, line } in documents::split(text) {
        let parsed = document.parse().unwrap_or_else(|error| {
            let is_named = AUTOSCALERS.iter().any(|kind| text.contains(kind));
            errors.extend(is_named.then(|| format!("{file}: skipped the document at line {line}: {error}")));
            Value::Null
        });
        let origin = Rc::new(Origin {
            file: file.to_owned(),
            text: text.to_owned(),
            line,
            lines: OnceCell::new(),
        });
        for (pointer, mut object) in documents::objects(parsed).filter(|(_, object)| object["kind"].is_string()) {
            if !object["metadata"].is_object() {
                object["metadata"] = Value::Null;
            }
            if object["metadata"]["namespace"].as_str().is_none_or(str::is_empty) {
                object["metadata"]["namespace"] = namespace.into();
            }
            let origin = Some((Rc::clone(&origin), pointer));
            manifests.push(Manifest { object, origin });
        }
    }
    manifests
}

/// Returns the file itself, or the YAML and JSON files in a directory. Like kubectl, it skips subdirectories.
fn files(path: &Path) -> Result<Vec<PathBuf>> {
    if !path.is_dir() {
        return Ok(vec![path.to_owned()]);
    }
    let entries = fs::read_dir(path).and_then(|entries| entries.map(|entry| Ok(entry?.path())).collect());
    let mut files: Vec<PathBuf> = entries.with_context(|| format!("failed to read {}", path.display()))?;
    let has = |file: &Path, ending| file.extension().is_some_and(|own| own.eq_ignore_ascii_case(ending));
    files.retain(|file| file.is_file() && ["yaml", "yml", "json"].iter().any(|ending| has(file, ending)));
    files.sort();
    Ok(files)
}

impl From<Value> for Manifest {
    fn from(object: Value) -> Self {
        Self { object, origin: None }
    }
}

impl Manifest {
    pub(crate) fn kind(&self) -> &str {
        self.text("/kind")
    }

    pub(crate) fn name(&self) -> &str {
        self.text("/metadata/name")
    }

    pub(crate) fn identity(&self) -> Identity<'_> {
        [self.text("/metadata/namespace"), self.kind(), self.name()]
    }

    /// Returns the identity of an autoscaler's scale target.
    pub(crate) fn target(&self) -> Identity<'_> {
        let kind = self.object["spec"]["scaleTargetRef"]["kind"].as_str();
        let name = self.text("/spec/scaleTargetRef/name");
        [self.text("/metadata/namespace"), kind.unwrap_or("Deployment"), name]
    }

    /// Returns whether the object is an autoscaler. An HPA that KEDA created does not count, because its `ScaledObject`
    /// is counted instead.
    pub(crate) fn is_autoscaler(&self) -> bool {
        let mut owners = self.object["metadata"]["ownerReferences"]
            .as_array()
            .into_iter()
            .flatten();
        AUTOSCALERS.contains(&self.kind()) && !owners.any(|owner| owner["kind"] == SCALED_OBJECT)
    }

    /// Returns whether an autoscaler writes its target's replicas, that is, whether it is neither in a dry run nor
    /// paused.
    pub(crate) fn acts(&self) -> bool {
        !["DryRun", "Paused"].contains(&self.text("/spec/mode"))
    }

    /// Returns the file and the line of a field, or of its nearest existing parent.
    pub(crate) fn place(&self, pointer: &str) -> Option<(&str, usize)> {
        let (origin, prefix) = self.origin.as_ref()?;
        let Origin {
            file,
            text,
            line,
            lines,
        } = &**origin;
        let lines = lines.get_or_init(|| Document { text, line: *line }.parse().unwrap_or_default());
        Some((file, line + lines.line_of(&format!("{prefix}{pointer}")) - 1))
    }

    fn text(&self, pointer: &str) -> &str {
        self.object.pointer(pointer).and_then(Value::as_str).unwrap_or_default()
    }
}
