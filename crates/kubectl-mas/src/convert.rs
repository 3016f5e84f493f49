//! The `convert` command: replaces HPAs and `ScaledObject`s with MetricAutoscalers. Other documents, and objects that
//! cannot be converted, are printed unchanged. If only a query is missing, a draft follows as a comment.

mod comparison;
mod cron;
mod draft;
mod edits;
mod gke;
mod hpa;
mod interrupt;
mod keda;
mod overlays;
mod patch;
mod replace;
mod repository;
mod rewrite;
mod schedules;
mod scratch;
pub(crate) mod yaml;

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::mem::take;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use autoscaler_core::explain;
use serde_json::{Value, json};

pub(crate) use self::draft::{Draft, Effect, Note, clean};
use self::gke::AutoscalingMetrics;
pub(crate) use self::keda::exporter_of;
use self::repository::Repository;
use crate::cluster::Cluster;
use crate::documents::{self, Document, Parser};
use crate::kustomize::Origin;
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
    /// Replace the autoscalers in their files with active ones, and convert the Kustomize patches in the repository that
    /// refer to them. An autoscaler stays if an overlay would render it differently. Prints the changed files
    #[arg(long, requires = "filename", conflicts_with_all = ["keep_keda", "kustomize"])]
    write: bool,
    /// The output format. It is always YAML, because the notes are comments
    #[arg(short, long, value_parser = ["yaml"])]
    output: Option<String>,
}

pub(crate) async fn run(
    Arguments {
        selection,
        keep_keda,
        write,
        ..
    }: Arguments,
    cluster: &Cluster,
    out: &mut CommandOutput,
) -> Result<()> {
    ensure!(
        !keep_keda || !selection.has_files(),
        "--keep-keda reads the metric names from KEDA's HPA, so it needs a cluster: write so/NAME instead of -f"
    );
    let result = if selection.has_files() {
        convert_files(&selection, write, cluster.given_namespace(), &mut out.warnings)?
    } else {
        let mut converter = Converter {
            filter: selection.filter()?,
            ..Converter::default()
        };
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
        converter.finish()
    };
    out.warnings.extend(result.warnings);
    *out = CommandOutput {
        warnings: take(&mut out.warnings),
        ..result
    };
    Ok(())
}

fn convert_files(
    selection: &Selection,
    write: bool,
    namespace: Option<&str>,
    warnings: &mut Vec<String>,
) -> Result<CommandOutput> {
    let input = |(name, text): (String, String)| Input {
        path: Path::new(&name).canonicalize().ok().filter(|it| it.is_file()),
        name,
        text,
        is_patch: false,
    };
    let mut inputs: Vec<_> = selection
        .texts(warnings)?
        .map(|it| it.map(input))
        .collect::<Result<_>>()?;
    ensure!(
        !write || inputs.iter().all(|it| it.path.is_some()),
        "--write changes files, so it cannot read standard input or a pipe"
    );
    let mut filter = selection.filter()?;
    if filter.may_be_a_kind() {
        let mut parser = Parser::default();
        let parse = |it: &Input| manifest::parse_with(&mut parser, &it.name, &it.text, "", &mut Vec::new());
        filter.resolve_kind(&inputs.iter().flat_map(parse).collect::<Vec<_>>());
    }
    let repository = Repository::new(&mut inputs, &selection.filename, &filter, write);
    let converter = || Converter {
        filter: filter.clone(),
        namespace: if write { None } else { namespace },
        writes: write,
        ..Converter::default()
    };
    if write {
        repository.write(converter, &inputs)
    } else {
        repository.print(converter(), &inputs)
    }
}

/// A file, standard input, or a rendered kustomization.
struct Input {
    /// How messages name it.
    name: String,
    /// The canonical path, if it is a file.
    path: Option<PathBuf>,
    text: String,
    /// Whether a kustomization lists it as a patch.
    is_patch: bool,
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
    /// The canonical path of the current file.
    path: PathBuf,
    /// Whether the new autoscalers replace the old ones in their files.
    writes: bool,
    /// The autoscalers that must stay, because an overlay would change.
    kept: BTreeSet<Origin>,
    /// Whether a patch or a kustomization changes, so that there is a result without any autoscaler.
    has_patches: bool,
    /// The kind and the name of each object that was converted.
    converted: BTreeSet<[String; 2]>,
    gke: AutoscalingMetrics,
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

    /// Converts all inputs, and returns the new text of each file that changes. `edited` has the files whose patches or
    /// references are already converted.
    fn inputs(&mut self, inputs: &[Input], edited: &BTreeMap<PathBuf, String>) -> BTreeMap<PathBuf, String> {
        for input in inputs {
            self.gke.add(&mut self.parser, &input.text);
        }
        let mut changed = BTreeMap::new();
        for input in inputs {
            if inputs.len() > 1 {
                self.file = format!("{}, ", input.name);
            }
            self.path = input.path.clone().unwrap_or_default();
            let text = edited.get(&self.path).unwrap_or(&input.text);

            if self.writes {
                self.out.output.clear();
            }
            if input.is_patch {
                self.append(text);
            } else if self.text(text) && self.writes {
                changed.insert(self.path.clone(), take(&mut self.out.output));
            }
        }
        // The warnings about targets come first, but need the objects of all files.
        let of_objects = take(&mut self.out.warnings);
        let manifests = take(&mut self.manifests);
        self.warn_of_targets(&manifests);
        self.out.warnings.extend(of_objects);
        changed
    }

    /// Appends the converted text to the output, and returns whether it has changed.
    fn text(&mut self, text: &str) -> bool {
        let mut has_changed = false;
        for document in documents::split(text) {
            let converted = self.document(&document);
            has_changed |= converted.is_some();
            self.append(converted.as_deref().unwrap_or(document.text));
        }
        has_changed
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
                if document.declares(&[HPA, SCALED_OBJECT]) {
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
        Some(document.head() + &written.join("---\n") + document.tail())
    }

    fn object(&mut self, object: &Value, place: &str) -> Outcome {
        if !self.filter.selects(object) {
            return Outcome::Unchanged;
        }
        let Some(draft) = self.convert_all_triggers(object) else {
            return Outcome::Unchanged;
        };
        let about = self.note_seen(object, place);
        if self.kept.contains(&Origin::new(&self.path, object)) {
            return Outcome::Unchanged;
        }
        if object["$patch"].is_string() || object["spec"].is_object() && manifest::is_partial(object) {
            return self.lone_patch(object, &about);
        }
        if draft.is_ok() {
            let Origin { kind, name, .. } = Origin::new(&self.path, object);
            self.converted.insert([kind, name]);
        }
        let error = match draft {
            Ok(draft) if self.writes => return Outcome::Converted(self.write(&draft.activated(object), &about)),
            Ok(draft) => return Outcome::Converted(self.write(&draft, &about)),
            Err(error) => format!("{about} was not converted: {error:#}"),
        };
        let with_placeholders = if self.writes {
            None
        } else {
            keda::with_placeholders(object)
        };
        let Some(Ok(draft)) = with_placeholders.and_then(|object| self.convert_all_triggers(&object)) else {
            self.out.errors.push(error);
            return Outcome::Unchanged;
        };
        self.out
            .errors
            .push(format!("{error}. A draft follows it as a comment"));
        let text = format!("---\n{}", yaml::write(&draft.object, &draft.notes));
        Outcome::Draft(text.lines().flat_map(|line| ["# ", line, "\n"]).collect())
    }

    /// Converts a patch that no kustomization is known to list.
    fn lone_patch(&mut self, object: &Value, about: &str) -> Outcome {
        if self.writes {
            self.out.warnings.push(format!(
                "{about} stays, because it is incomplete, and no kustomization lists it as a patch"
            ));
            return Outcome::Unchanged;
        }
        match patch::without_base(object, object["kind"].as_str().unwrap_or_default()) {
            Ok(patch) => {
                self.out
                    .warnings
                    .push(format!("{about} is only a patch: {}", patch::WITHOUT_BASE));
                Outcome::Converted(yaml::write(&patch, &[]))
            }
            Err(error) => {
                self.out.errors.push(format!("{about} was not converted: {error:#}"));
                Outcome::Unchanged
            }
        }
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
        Some(convertible(object)?.and_then(|mut draft| {
            self.gke.explain(&mut draft);
            if draft.object["spec"]["minReplicas"] == 0
                && serde_json::from_value(draft.spec().clone()).is_ok_and(|it| waiting_jobs::kills_running_jobs(&it))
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
        if self.seen.is_empty() && !self.has_patches && self.out.errors.is_empty() {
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
    Some(unchecked(object)?.and_then(Draft::checked))
}

/// Converts an object with all its triggers. A number can be a variable such as `${MAX}`, which Flux fills in later, if the
/// conversion only copies it.
fn convertible(object: &Value) -> Option<Result<Draft>> {
    let with_variables = |error: anyhow::Error| {
        let mut plain = object.clone();
        let most = plain
            .pointer_mut("/spec/maxReplicaCount")
            .filter(|it| has_variable(it))
            .map(Value::take);
        let mut copied = object["spec"].as_object().into_iter().flatten();
        let is_copied = object["kind"] == HPA && copied.any(|(name, it)| name != "scaleTargetRef" && has_variable(it));
        if most.is_none() && !is_copied {
            return Err(error);
        }
        let mut draft = unchecked(&plain).unwrap_or(Err(error))?.cleaned();
        if let Some(most) = most {
            draft.spec()["maxReplicas"] = most;
        }
        draft.note(
            "/spec",
            "it has variables, so it was not validated: lint it once they are substituted",
        );
        Ok(draft)
    };
    Some(
        draft(object)?
            .or_else(with_variables)
            .and_then(Draft::with_all_triggers),
    )
}

fn has_variable(value: &Value) -> bool {
    value.to_string().contains("${")
}

fn unchecked(object: &Value) -> Option<Result<Draft>> {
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
        Ok(draft)
    };
    Some(convert())
}

#[cfg(test)]
mod tests;
