//! An object of any kind, from a file or from the cluster, and where each of its fields stands.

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
    /// It has a namespace.
    pub(crate) object: Value,
    /// Its document, and its JSON pointer in that.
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

/// The objects of files, and of the files in directories. A broken document is an error only if it speaks of an autoscaler.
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
            errors.extend(is_named.then(|| format!("{file}: the document at line {line} is passed over: {error}")));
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

/// As for kubectl, not those of further directories.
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

    /// What it scales.
    pub(crate) fn target(&self) -> Identity<'_> {
        let kind = self.object["spec"]["scaleTargetRef"]["kind"].as_str();
        let name = self.text("/spec/scaleTargetRef/name");
        [self.text("/metadata/namespace"), kind.unwrap_or("Deployment"), name]
    }

    /// Not the HPA that KEDA makes: its `ScaledObject` stands for it.
    pub(crate) fn is_autoscaler(&self) -> bool {
        let mut owners = self.object["metadata"]["ownerReferences"]
            .as_array()
            .into_iter()
            .flatten();
        AUTOSCALERS.contains(&self.kind()) && !owners.any(|owner| owner["kind"] == SCALED_OBJECT)
    }

    /// Whether an autoscaler sets the replicas of its target.
    pub(crate) fn acts(&self) -> bool {
        !["DryRun", "Paused"].contains(&self.text("/spec/mode"))
    }

    /// The file, and the line of a field, or of the nearest one around it that is there.
    pub(crate) fn place(&self, pointer: &str) -> Option<(&str, usize)> {
        let (origin, prefix) = self.origin.as_ref()?;
        let Origin {
            file,
            text,
            line,
            lines,
        } = &**origin;
        let lines = lines.get_or_init(|| Document { text, line: *line }.parse().unwrap_or_default());
        Some((file, line + lines.of(&format!("{prefix}{pointer}")) - 1))
    }

    fn text(&self, pointer: &str) -> &str {
        self.object.pointer(pointer).and_then(Value::as_str).unwrap_or_default()
    }
}
