//! Collects changes to the values in files, and turns them into the files' new texts.

use std::collections::BTreeMap;
use std::path::PathBuf;

use anyhow::{Context, Result};
use serde_json::Value;

use super::replace::edited;
use super::rewrite::rewrite;
use crate::documents;
use crate::kustomize::Body;
use crate::kustomize::files::Place;

#[derive(Default)]
pub(super) struct Edits {
    /// The new value of each changed document.
    documents: BTreeMap<Place, Value>,
    /// For an item of a list, whether it is removed, and the items that follow it. Lists change last, so that the indices
    /// stay valid.
    items: BTreeMap<Place, BTreeMap<usize, (bool, Vec<Value>)>>,
    pub(super) new_files: BTreeMap<PathBuf, String>,
}

impl Edits {
    pub(super) fn value(&mut self, place: &Place) -> &mut Value {
        let document = Place {
            pointer: String::new(),
            ..place.clone()
        };
        let value = self
            .documents
            .entry(document)
            .or_insert_with(|| place.document.value.clone());
        value.pointer_mut(&place.pointer).expect("an edit removes no place")
    }

    pub(super) fn set_patch(&mut self, body: &Body, new: Value) {
        let value = self.value(&body.place);
        let Some(inline) = value.as_str() else {
            *value = new;
            return;
        };
        let mut texts: Vec<_> = documents::split(inline).iter().map(|it| it.text.to_owned()).collect();
        if new != body.value {
            texts[body.index] = rewrite(&texts[body.index], &body.value, &new);
        }
        *value = texts.concat().into();
    }

    /// Adds items after an item of a list, which is removed unless it `stays`.
    pub(super) fn splice(&mut self, item: &Place, stays: bool, items: Vec<Value>) -> Result<()> {
        let parts = item.pointer.rsplit_once('/');
        let parts = parts.and_then(|(list, index)| Some((list, index.parse().ok()?)));
        let (list, index) = parts.context(
            "it must be copied or removed, but is not an item of a list: move it to the kustomization's patches",
        )?;
        let list = Place {
            pointer: list.to_owned(),
            ..item.clone()
        };
        let (is_removed, added) = self.items.entry(list).or_default().entry(index).or_default();
        *is_removed |= !stays;
        added.extend(items);
        Ok(())
    }

    /// Returns the new text of each file that changes, and adds the text from which it was made to `originals`.
    pub(super) fn into_texts(mut self, originals: &mut BTreeMap<PathBuf, String>) -> Result<BTreeMap<PathBuf, String>> {
        for (list, items) in std::mem::take(&mut self.items) {
            if let Value::Array(list) = self.value(&list) {
                for (index, (is_removed, items)) in items.into_iter().rev() {
                    list.splice(index + usize::from(!is_removed)..=index, items);
                }
            }
        }
        for file in self.new_files.keys() {
            originals.extend(documents::read(file).map(|old| (file.clone(), old)));
        }
        let mut files = BTreeMap::<_, BTreeMap<_, _>>::new();
        for (Place { document, .. }, new) in self.documents.iter().filter(|(place, new)| place.value() != *new) {
            let text = rewrite(&document.text, &document.value, new);
            files
                .entry(&document.file)
                .or_default()
                .insert((document.line, document.text.clone()), text);
        }
        for (file, mut changed) in files {
            let old = documents::read(file)?;
            let documents = documents::split(&old);
            let texts = documents.iter().map(|it| {
                changed
                    .remove(&(it.line, it.text.to_owned()))
                    .unwrap_or_else(|| it.text.to_owned())
            });
            self.new_files.insert(file.clone(), texts.collect());
            if !changed.is_empty() {
                return Err(edited(file));
            }
            originals.insert(file.clone(), old);
        }
        Ok(self.new_files)
    }
}
