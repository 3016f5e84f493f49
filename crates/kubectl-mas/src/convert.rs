//! The `convert` command: replaces HPAs and `ScaledObject`s with MetricAutoscalers. Other documents, and objects that
//! cannot be converted, are printed unchanged. If only a query is missing, a draft follows as a comment.

mod cron;
mod draft;
mod hpa;
mod keda;
mod schedules;
pub(crate) mod yaml;

use std::collections::BTreeSet;
use std::collections::HashMap;
use std::mem::take;

use anyhow::{Context, Result, ensure};
use autoscaler_core::explain;
use serde_json::{Value, json};

pub(crate) use self::draft::{Draft, Effect, Note, clean};
pub(crate) use self::keda::exporter_of;
use crate::cluster::Cluster;
use crate::documents::{self, Document, Parser};
use crate::manifest::{self, HPA, Manifest, SCALED_OBJECT};
use crate::selection::{Filter, Selection};
use crate::workload::missing_membership;
use crate::{CommandOutput, waiting_jobs};

/// The metadata keys of KEDA's Prometheus trigger that can select a tenant.
pub(crate) const TENANT_FIELDS: [&str; 4] = ["customHeaders", "namespace", "queryParameters", "cortexOrgID"];

const ZERO_RISK: &str = "convert wrote whenMissing: Zero and whenNaN: Zero to match KEDA's ignoreNullValues: true. With \
    Thanos, Mimir or another store that several scrapers write to, a dead scraper then reads as no load, and the target \
    scales down: for such a store, delete both fields";

const EMPTY_RESULT: &str = "an empty result keeps the replicas, whereas KEDA reads it as 0: add whenMissing: Zero to a \
    metric only if its series disappear when there is no load";

#[derive(Debug, clap::Args)]
pub(crate) struct Arguments {
    #[command(flatten)]
    selection: Selection,
    /// Let KEDA keep its triggers and serve them as external metrics, while an active `MetricAutoscaler` scales. Prints
    /// both objects
    #[arg(long)]
    keep_keda: bool,
    /// The output format. It is always YAML, because the notes are comments
    #[arg(short, long, value_parser = ["yaml"])]
    output: Option<String>,
}

pub(crate) async fn run(
    Arguments {
        selection, keep_keda, ..
    }: Arguments,
    cluster: &Cluster,
    out: &mut CommandOutput,
) -> Result<()> {
    ensure!(
        !keep_keda || !selection.has_files(),
        "--keep-keda reads the metric names from KEDA's HPA, so it needs a cluster: write so/NAME instead of -f"
    );
    let mut converter = Converter {
        filter: selection.filter()?,
        ..Converter::default()
    };
    if selection.has_files() {
        converter.namespace = cluster.given_namespace();
        let texts: Vec<_> = selection.texts(&mut out.warnings)?.collect::<Result<_>>()?;
        if converter.filter.may_be_a_kind() {
            let mut parser = Parser::default();
            let parse =
                |(file, text): &(String, String)| manifest::parse_with(&mut parser, file, text, "", &mut Vec::new());
            converter
                .filter
                .resolve_kind(&texts.iter().flat_map(parse).collect::<Vec<_>>());
        }
        for (file, text) in &texts {
            if texts.len() > 1 {
                converter.file = format!("{file}, ");
            }
            converter.text(text);
        }
        // The warnings about targets come first, but need the objects of all files.
        let of_objects = take(&mut converter.out.warnings);
        let manifests = take(&mut converter.manifests);
        converter.warn_of_targets(&manifests);
        converter.out.warnings.extend(of_objects);
    } else {
        let manifests = cluster
            .manifests(
                selection.all_namespaces,
                &[HPA, SCALED_OBJECT, "StatefulSet"],
                &mut out.warnings,
            )
            .await?;
        converter.filter.resolve_kind(&manifests);
        converter.warn_of_targets(&manifests);
        let hpas: HashMap<_, _> = manifests
            .iter()
            .filter_map(|it| Some((it.scaled_object()?, &it.object)))
            .collect();
        for manifest in converter.filter.autoscalers(&manifests)? {
            let place = format!("namespace {}", manifest.identity()[0]);
            let outcome = if keep_keda && manifest.kind() == SCALED_OBJECT {
                converter.beside_keda(manifest, hpas.get(&manifest.identity()).copied(), &place)
            } else {
                converter.object(&manifest.object, &place)
            };
            if outcome != Outcome::Unchanged {
                converter.append(&outcome.into_yaml(&manifest.object));
            }
        }
    }
    let result = converter.finish();
    (out.output, out.errors) = (result.output, result.errors);
    out.warnings.extend(result.warnings);
    Ok(())
}

/// The result for one object.
#[derive(PartialEq)]
enum Outcome {
    /// The YAML of the `MetricAutoscaler`.
    Converted(String),
    /// The object stays, and this comment with a draft follows it.
    Draft(String),
    /// The object is not selected, or cannot be converted.
    Unchanged,
}

impl Outcome {
    fn into_yaml(self, object: &Value) -> String {
        match self {
            Self::Converted(text) => text,
            Self::Draft(comment) => yaml::write(object, &[]) + &comment,
            Self::Unchanged => yaml::write(object, &[]),
        }
    }
}

#[derive(Default)]
struct Converter<'a> {
    filter: Filter,
    /// The namespace from `-n`, for objects in files.
    namespace: Option<&'a str>,
    /// The prefix that names the current file in messages, if there are several.
    file: String,
    parser: Parser,
    /// The objects so far that [`Self::warn_of_targets`] reads.
    manifests: Vec<Manifest>,
    /// The kind and the name of each object that was selected.
    seen: Vec<Value>,
    /// The note on the dry run. It is the same for all objects, so it is printed once.
    dry_run: Option<String>,
    /// The notes on empty results, which are printed once too.
    empty_results: BTreeSet<&'static str>,
    out: CommandOutput,
}

impl Converter<'_> {
    /// Warns of the targets that a `MetricAutoscaler` treats differently. It pauses after an apply of `replicas: 0`, whereas
    /// KEDA restarts the pods (R25). And it removes no members of a cluster without `membership` (M25).
    fn warn_of_targets(&mut self, manifests: &[Manifest]) {
        let is_converted =
            |it: &&Manifest| [HPA, SCALED_OBJECT].contains(&it.kind()) && self.filter.selects(&it.object);
        let at_zero = manifests.iter().filter(|it| it.applied_replicas() == Some(0.0));
        let at_zero: BTreeSet<_> = at_zero.map(Manifest::identity).collect();
        let workloads: HashMap<_, _> = manifests.iter().map(|it| (it.identity(), &it.object)).collect();
        for autoscaler in manifests.iter().filter(is_converted) {
            let target @ [_, kind, name] = autoscaler.target();
            if at_zero.contains(&target) {
                self.out.warnings.push(format!(
                    "{kind} {name}: {}: before you switch over, remove the field as docs/guide/gitops.md says",
                    manifest::ZERO_REPLICAS
                ));
            }
            if let Some(profile) = workloads
                .get(&target)
                .and_then(|it| missing_membership(&autoscaler.object, it))
            {
                let why = explain::membership::missing(profile);
                self.out.warnings.push(format!("{kind} {name}: {why}"));
            }
        }
    }

    fn text(&mut self, text: &str) {
        for document in documents::split(text) {
            let converted = self.document(&document);
            self.append(converted.as_deref().unwrap_or(document.text));
        }
    }

    /// Returns the converted document, or `None` if it stays as it is.
    fn document(&mut self, document: &Document<'_>) -> Option<String> {
        let place = format!("{}line {}", self.file, document.line);
        let mut fail = |cause: String| {
            let error = format!("the document at {place} was not converted: {cause}");
            self.out.errors.push(error);
        };
        let parsed = match self.parser.parse(document) {
            Ok(parsed) => parsed,
            Err(error) => {
                if [HPA, SCALED_OBJECT].iter().any(|kind| document.text.contains(kind)) {
                    fail(error.to_string());
                }
                return None;
            }
        };
        let objects: Vec<_> = documents::objects(parsed).map(|(_, object)| object).collect();
        objects.iter().filter_map(manifest::misspelling).for_each(fail);
        let converted = self.converted(document, &objects, &place);
        let manifests = objects.into_iter().map(Manifest::from);
        self.manifests.extend(manifests.filter(|it| {
            [HPA, SCALED_OBJECT, "StatefulSet"].contains(&it.kind()) || it.applied_replicas() == Some(0.0)
        }));
        converted
    }

    fn converted(&mut self, document: &Document<'_>, objects: &[Value], place: &str) -> Option<String> {
        let converted: Vec<_> = objects.iter().map(|object| self.object(object, place)).collect();
        if converted.iter().all(|it| *it == Outcome::Unchanged) {
            return None;
        }
        // JSON cannot have a comment, so it is written as YAML.
        if let [Outcome::Draft(comment)] = converted.as_slice()
            && !document.text.trim_end().ends_with("\n}")
            && !document.text.trim_start().starts_with('{')
        {
            let newline = if document.text.ends_with('\n') { "" } else { "\n" };
            return Some(format!("{}{newline}{comment}", document.text));
        }
        let all = converted.into_iter().zip(objects);
        let written: Vec<_> = all.map(|(converted, object)| converted.into_yaml(object)).collect();
        Some(document.head() + &written.join("---\n"))
    }

    fn object(&mut self, object: &Value, place: &str) -> Outcome {
        if !self.filter.selects(object) {
            return Outcome::Unchanged;
        }
        let Some(draft) = self.convert_all_triggers(object) else {
            return Outcome::Unchanged;
        };
        let about = self.note_seen(object, place);
        let error = match draft {
            Ok(draft) => return Outcome::Converted(self.write(&draft, &about)),
            Err(error) => format!("{about} was not converted: {error:#}"),
        };
        let Some(Ok(draft)) = keda::with_placeholders(object).and_then(|object| self.convert_all_triggers(&object))
        else {
            self.out.errors.push(error);
            return Outcome::Unchanged;
        };
        self.out
            .errors
            .push(format!("{error}. A draft follows it as a comment"));
        let text = format!("---\n{}", yaml::write(&draft.object, &draft.notes));
        Outcome::Draft(text.lines().flat_map(|line| ["# ", line, "\n"]).collect())
    }

    /// Converts a `ScaledObject` for `--keep-keda`. `hpa` is the HPA that KEDA has created for it.
    fn beside_keda(&mut self, manifest: &Manifest, hpa: Option<&Value>, place: &str) -> Outcome {
        let about = self.note_seen(&manifest.object, place);
        let hpa = hpa.context("KEDA has created no HPA for it: check that it is Ready, and not paused");
        match hpa.and_then(|hpa| keda::kept::convert(manifest, hpa)) {
            Ok(drafts) => Outcome::Converted(drafts.map(|draft| self.write(&draft, &about)).join("---\n")),
            Err(error) => {
                self.out.errors.push(format!("{about} was not converted: {error:#}"));
                Outcome::Unchanged
            }
        }
    }

    /// Records that an object was selected, and returns how messages name it.
    fn note_seen(&mut self, object: &Value, place: &str) -> String {
        let [kind, name] = [&object["kind"], &object["metadata"]["name"]].map(|text| text.as_str().unwrap_or("?"));
        self.seen.push(json!({"kind": kind, "metadata": {"name": name}}));
        format!("{kind} {name} ({place})")
    }

    /// Returns the YAML of a draft, and repeats its notes as warnings.
    fn write(&mut self, draft: &Draft, about: &str) -> String {
        for Note { place, text, .. } in &draft.notes {
            if place == draft::MODE && draft.object["spec"]["mode"] == "DryRun" {
                self.dry_run = Some(text.clone());
            } else {
                self.out.warnings.push(format!("{about}: {text}"));
            }
        }
        // `whenNaN: Zero` marks the queries whose empty result KEDA reads as 0.
        let metrics = draft.object["spec"]["metrics"].as_array().into_iter().flatten();
        for metric in metrics.filter(|it| it["whenNaN"] == "Zero") {
            let is_zero = metric["whenMissing"] == "Zero";
            self.empty_results
                .insert(if is_zero { ZERO_RISK } else { EMPTY_RESULT });
        }
        yaml::write(&draft.object, &draft.notes)
    }

    /// Converts an object with all of its triggers. Returns `None` for a kind that is not an autoscaler to convert.
    fn convert_all_triggers(&self, object: &Value) -> Option<Result<Draft>> {
        Some(draft(object)?.and_then(|mut draft| {
            let dropped = draft.notes.iter().filter(|note| note.effect == Effect::DroppedTrigger);
            let dropped: Vec<_> = dropped.map(|note| note.text.as_str()).collect();
            ensure!(dropped.is_empty(), dropped.join("; "));
            if draft.object["spec"]["minReplicas"] == 0
                && waiting_jobs::kills_running_jobs(&serde_json::from_value(draft.spec().clone())?)
            {
                let text = format!("{}, as with KEDA; {}", waiting_jobs::HARM, waiting_jobs::REMEDY);
                draft.note("/spec/minReplicas", text);
            }
            in_namespace(draft, self.namespace)
        }))
    }

    /// Appends a document to the output, with a `---` marker if it needs one.
    fn append(&mut self, text: &str) {
        let output = &mut self.out.output;
        if !output.is_empty() && !output.ends_with('\n') {
            output.push('\n');
        }
        if !output.is_empty() && !documents::is_marker(text) {
            output.push_str("---\n");
        }
        output.push_str(text);
    }

    fn finish(mut self) -> CommandOutput {
        self.out
            .warnings
            .extend(self.empty_results.into_iter().map(str::to_owned));
        self.out.warnings.extend(self.dry_run);
        let missing = self
            .filter
            .names
            .iter()
            .filter(|name| !self.seen.iter().any(|it| name.fits(it)));
        self.out
            .errors
            .extend(missing.map(|name| format!("there is no {HPA} or {SCALED_OBJECT} {name}")));
        if self.seen.is_empty() && self.out.errors.is_empty() {
            self.out.errors.push(match self.filter.kind {
                Some(kind) => format!("found no {kind} to convert"),
                None => format!("found no {HPA} and no {SCALED_OBJECT}"),
            });
        }
        self.out
    }
}

/// Sets the namespace from `-n`. Like kubectl, it refuses an object that names another one.
fn in_namespace(mut draft: Draft, namespace: Option<&str>) -> Result<Draft> {
    if let Some(namespace) = namespace {
        let own = &mut draft.object["metadata"]["namespace"];
        ensure!(
            own.is_null() || *own == namespace,
            "it is in the namespace {own}, but -n is {namespace}"
        );
        *own = namespace.into();
    }
    Ok(draft)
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
