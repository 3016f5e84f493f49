//! Replaces the HPAs and `ScaledObject`s in a file with MetricAutoscalers. Other documents, and objects that cannot be
//! converted, are printed unchanged.

mod cron;
mod draft;
mod hpa;
mod keda;
mod schedules;
mod yaml;

use anyhow::{Result, ensure};
use serde_json::Value;

pub(crate) use self::draft::{Draft, Note, clean};
use crate::CommandOutput;
use crate::documents::{self, Document};

pub(crate) const HPA: &str = "HorizontalPodAutoscaler";
pub(crate) const SCALED_OBJECT: &str = "ScaledObject";

pub(crate) fn file(text: &str) -> CommandOutput {
    let (mut out, mut found) = (CommandOutput::default(), false);
    for document in documents::split(text) {
        found |= convert(&document, &mut out);
    }
    if !found {
        out.errors.push(format!("the file has no {HPA} and no {SCALED_OBJECT}"));
    }
    out
}

/// Appends the converted or unchanged document to the output. Returns whether it contains an HPA or a `ScaledObject`.
fn convert(document: &Document<'_>, out: &mut CommandOutput) -> bool {
    let is_named = [HPA, SCALED_OBJECT].iter().any(|kind| document.text.contains(kind));
    let objects = match is_named.then(|| document.parse()) {
        Some(Ok(parsed)) => documents::objects(parsed).map(|(_, object)| object).collect(),
        Some(Err(error)) => {
            out.errors.push(format!(
                "the document at line {} was not converted: {error}",
                document.line
            ));
            out.output.push_str(document.text);
            return true;
        }
        None => Vec::new(),
    };
    let drafts: Vec<_> = objects.iter().map(draft).collect();
    for (object, draft) in objects.iter().zip(&drafts) {
        let [kind, name] = [&object["kind"], &object["metadata"]["name"]].map(|text| text.as_str().unwrap_or("?"));
        let place = format!("{kind} {name} (line {})", document.line);
        match draft {
            Some(Ok(draft)) => out
                .warnings
                .extend(draft.notes.iter().map(|note| format!("{place}: {}", note.text))),
            Some(Err(error)) => out.errors.push(format!("{place} was not converted: {error:#}")),
            None => {}
        }
    }
    if drafts.iter().flatten().any(Result::is_ok) {
        let write = |(object, draft): (&Value, &Option<Result<Draft>>)| match draft {
            Some(Ok(draft)) => yaml::write(&draft.object, &draft.notes),
            Some(Err(_)) | None => yaml::write(object, &[]),
        };
        let written: Vec<String> = objects.iter().zip(&drafts).map(write).collect();
        out.output.extend([document.head(), written.join("---\n")]);
    } else {
        out.output.push_str(document.text);
    }
    drafts.iter().any(Option::is_some)
}

/// Converts an HPA or a `ScaledObject`. Returns `None` for any other kind.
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
        let mut draft = Draft::from_original(&object)?;
        fill(&mut draft, &object)?;
        draft.checked()
    };
    Some(convert())
}

#[cfg(test)]
mod tests;
