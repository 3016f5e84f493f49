//! A file with its HPAs and `ScaledObject`s replaced. All else stays as it is, and so does one that cannot be converted.

mod cron;
mod draft;
mod hpa;
mod keda;
mod yaml;

use anyhow::{Result, ensure};
use serde_json::Value;

pub(crate) use self::draft::{Draft, Note, clean};
use crate::Said;
use crate::documents::{self, Document};

pub(crate) const HPA: &str = "HorizontalPodAutoscaler";
pub(crate) const SCALED_OBJECT: &str = "ScaledObject";

pub(crate) fn file(text: &str) -> Said {
    let (mut said, mut found) = (Said::default(), false);
    for document in documents::split(text) {
        found |= convert(&document, &mut said);
    }
    if !found {
        said.errors
            .push(format!("the file has no {HPA} and no {SCALED_OBJECT}"));
    }
    said
}

/// Returns whether it is one that is to be converted, or a list with one.
fn convert(document: &Document<'_>, said: &mut Said) -> bool {
    let is_named = [HPA, SCALED_OBJECT].iter().any(|kind| document.text.contains(kind));
    let objects = match is_named.then(|| document.parse()) {
        Some(Ok(parsed)) => documents::objects(parsed).map(|(_, object)| object).collect(),
        Some(Err(error)) => {
            said.errors.push(format!(
                "the document at line {} stays as it is: {error}",
                document.line
            ));
            said.output.push_str(document.text);
            return true;
        }
        None => Vec::new(),
    };
    let drafts: Vec<_> = objects.iter().map(draft).collect();
    for (object, draft) in objects.iter().zip(&drafts) {
        let [kind, name] = [&object["kind"], &object["metadata"]["name"]].map(|text| text.as_str().unwrap_or("?"));
        let place = format!("{kind} {name} (line {})", document.line);
        match draft {
            Some(Ok(draft)) => said
                .warnings
                .extend(draft.notes.iter().map(|note| format!("{place}: {}", note.text))),
            Some(Err(error)) => said.errors.push(format!("{place} stays as it is: {error:#}")),
            None => {}
        }
    }
    if drafts.iter().flatten().any(Result::is_ok) {
        let write = |(object, draft): (&Value, &Option<Result<Draft>>)| match draft {
            Some(Ok(draft)) => yaml::write(&draft.object, &draft.notes),
            Some(Err(_)) | None => yaml::write(object, &[]),
        };
        let written: Vec<String> = objects.iter().zip(&drafts).map(write).collect();
        said.output.extend([document.head(), written.join("---\n")]);
    } else {
        said.output.push_str(document.text);
    }
    drafts.iter().any(Option::is_some)
}

/// None for an object of another kind.
pub(crate) fn draft(object: &Value) -> Option<Result<Draft>> {
    let fill = match object["kind"].as_str()? {
        HPA => hpa::fill,
        SCALED_OBJECT => keda::fill,
        _ => return None,
    };
    let convert = || {
        ensure!(object["spec"].is_object(), "it has no spec");
        let mut object = object.clone();
        clean(&mut object);
        let mut draft = Draft::of(&object)?;
        fill(&mut draft, &object)?;
        draft.checked()
    };
    Some(convert())
}

#[cfg(test)]
mod tests;
