//! Plans the changes that keep the meaning of every overlay when some autoscalers are converted: to patches, to
//! replacements, and to the configuration of names.

mod mentions;
mod replacements;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use anyhow::{Context, Result, anyhow, ensure};
use autoscaler_api::{GROUP, KIND, VERSION};
use serde_json::{Value, json};

pub(super) use self::mentions::mentions;
use super::Draft;
use super::edits::Edits;
use super::patch::{self, Change};
use crate::kustomize::files::{Place, shown};
use crate::kustomize::{Action, Body, Hit, NAMES, NAMES_FILE, Object, Origin, Reference, Stale, Tree, former_kind};
use crate::manifest::HPA;
use crate::text::yaml;

const DIFFERENT: &str = "the overlays that share it need different patches: give each a copy";
const SEVERAL_KINDS: &str = "it selects several kinds: add a kind to its selector";

#[derive(Default)]
pub(super) struct Plan {
    /// The new text of each file that changes. `--write` adds those of the autoscalers after the planning.
    pub(super) texts: BTreeMap<PathBuf, String>,
    /// The text from which each of those was made, unless the file is new.
    pub(super) originals: BTreeMap<PathBuf, String>,
    /// The autoscalers for which an overlay cannot keep its meaning, each with the reason.
    pub(super) failures: BTreeMap<Origin, String>,
    /// The MetricAutoscalers that a patch or a new name reaches again, and which therefore render differently.
    pub(super) repaired: BTreeSet<Origin>,
    pub(super) warnings: BTreeSet<String>,
    pub(super) errors: BTreeSet<String>,
}

struct Planner<'a> {
    /// The autoscalers to convert, and the MetricAutoscalers whose references to repair.
    chosen: &'a BTreeSet<Origin>,
    edits: Edits,
    plan: Plan,
}

/// The uses of each entry.
type Entries<'a> = BTreeMap<&'a Place, Vec<&'a Reference>>;

pub(super) fn plan(tree: &Tree, chosen: &BTreeSet<Origin>) -> Result<Plan> {
    tree.ensure_complete()?;
    let mut planner = Planner {
        chosen,
        edits: Edits::default(),
        plan: Plan::default(),
    };
    let (mut patches, mut replacements) = (BTreeMap::<_, (&Body, Entries<'_>)>::new(), Entries::new());
    for reference in &tree.references {
        let entries = match &reference.action {
            Action::Patch(body) => {
                &mut patches
                    .entry((&body.place, body.index))
                    .or_insert((body, Entries::new()))
                    .1
            }
            Action::Read | Action::Write => &mut replacements,
        };
        entries.entry(&reference.entry).or_default().push(reference);
    }
    for (body, entries) in patches.values() {
        let uses: Vec<_> = entries.values().flatten().copied().collect();
        let result = planner.patch(body, entries, &uses);
        planner.record(&uses, result, || format!("the patch at {}", body.place));
    }
    for (entry, uses) in &replacements {
        let result = planner.replacement(entry, uses);
        planner.record(uses, result, || format!("the replacement at {entry}"));
    }
    for stale in tree
        .stale()
        .iter()
        .filter(|it| chosen.contains(&it.autoscaler.source.origin))
    {
        let is_in_use = |entries: &Entries<'_>| entries.values().flatten().any(|it| !it.hits.is_empty());
        let entry = &stale.reference.entry;
        let result = match (&stale.reference.action, stale.manual_remedy) {
            (Action::Patch(body), None) => {
                planner.repair(stale, body, is_in_use(&patches[&(&body.place, body.index)].1))
            }
            (_, remedy) => Err(anyhow!(remedy.unwrap_or_default())),
        };
        if result.is_ok() {
            planner.plan.repaired.insert(stale.autoscaler.source.origin.clone());
        }
        if let Err(error) = result {
            let name = stale.autoscaler.name();
            planner
                .plan
                .errors
                .insert(format!("{entry}: {stale} {name}: {error:#}"));
        }
    }
    planner.check_builds(tree);
    planner.plan.texts = planner.edits.into_texts(&mut planner.plan.originals)?;
    Ok(planner.plan)
}

impl Planner<'_> {
    fn is_converted(&self, hit: &Hit) -> bool {
        hit.before.kind() != KIND && self.chosen.contains(&hit.before.source.origin)
    }

    /// Returns the hits on the autoscalers that are converted.
    fn hits<'a>(&self, uses: &[&'a Reference]) -> Vec<&'a Hit> {
        let hits = uses.iter().flat_map(|it| &it.hits);
        hits.filter(|hit| self.is_converted(hit)).collect()
    }

    /// Returns whether a reference is still needed as it is, for objects that are not converted.
    fn is_still_needed(&self, uses: &[&Reference]) -> bool {
        uses.iter().any(|it| {
            it.hits.iter().any(|hit| !self.is_converted(hit))
                || it.is_opaque && (it.hits.is_empty() || !it.selector.has("name"))
        })
    }

    fn record(&mut self, uses: &[&Reference], result: Result<()>, subject: impl Fn() -> String) {
        if let Err(error) = result {
            let why = format!("{} cannot be converted: {error:#}", subject());
            for hit in self.hits(uses) {
                self.plan.failures.insert(hit.before.source.origin.clone(), why.clone());
            }
        }
    }

    /// Converts what a patch does to an object, and warns of what is lost of it.
    fn change(&mut self, body: &Body, hit: &Hit) -> Result<Change> {
        let from = patch::convert_intermediate(&hit.before.value)?;
        let after = hit
            .after
            .as_ref()
            .map_err(|error| anyhow!("it does not apply: {error}"))?;
        if after.is_null() {
            return Ok((from.object, Value::Null));
        }
        let to = patch::convert_intermediate(after)?;
        for note in to
            .notes
            .iter()
            .filter(|note| from.notes.iter().all(|it| it.text != note.text))
        {
            self.plan
                .warnings
                .insert(format!("the patch at {}: {}", body.place, note.text));
        }
        Ok((from.object, to.object))
    }

    fn changes(&mut self, body: &Body, hits: &[&Hit]) -> Result<Vec<Change>> {
        hits.iter().map(|hit| self.change(body, hit)).collect()
    }

    fn converted(&mut self, body: &Body, hits: &[&Hit]) -> Result<Option<Value>> {
        Ok(patch::convert(&body.value, &self.changes(body, hits)?))
    }

    fn patch(&mut self, body: &Body, entries: &Entries<'_>, uses: &[&Reference]) -> Result<()> {
        for (entry, uses) in entries {
            if self.is_still_needed(uses) && uses.iter().any(|it| self.would_seem_stale(it)) {
                self.narrow(entry, uses);
            }
        }
        let hits = self.hits(uses);
        if hits.is_empty() {
            return Ok(());
        }
        let new = self.converted(body, &hits)?;
        if selects_both(uses)
            && new.as_ref() == Some(&body.value)
            && uses.iter().all(|it| it.selector.old_kind().is_none())
        {
            return Ok(());
        }
        let mut entries = entries.clone();
        entries.retain(|_, uses| !self.hits(uses).is_empty());
        if let Some(new) = new.filter(|new| !self.is_still_needed(uses) && *new != json!([])) {
            self.edits.set_patch(body, new);
            for (entry, uses) in entries.iter().filter(|(entry, _)| entry.value()["target"].is_object()) {
                let names = uses
                    .iter()
                    .any(|it| !it.missed.is_empty())
                    .then(|| pattern(&self.hits(uses)));
                self.edits.value(entry)["target"] = retargeted(&entry.value()["target"], names);
            }
            return Ok(());
        }
        entries
            .iter()
            .try_for_each(|(entry, uses)| self.split(body, entry, uses))
    }

    /// Gives the converted autoscalers inline patches of their own, where one patch cannot serve all its objects.
    fn split(&mut self, body: &Body, entry: &Place, uses: &[&Reference]) -> Result<()> {
        ensure!(entry.value()["target"].is_object(), DIFFERENT);
        let (hits, mut items) = (self.hits(uses), Vec::new());
        let stays = self.is_still_needed(uses);
        if stays && selects_both(uses) {
            let fits = |it: &Change| patch::merged(&body.value, it).as_ref() == Some(&it.1);
            ensure!(self.changes(body, &hits)?.iter().all(fits), SEVERAL_KINDS);
            return Ok(());
        }
        let mut groups = BTreeMap::<_, Vec<_>>::new();
        let is_one = self.converted(body, &hits)?.is_some();
        for hit in hits {
            groups
                .entry((!is_one).then(|| hit.before.name()))
                .or_default()
                .push(hit);
        }
        for hits in groups.values() {
            let new = self.converted(body, hits)?.context(DIFFERENT)?;
            if new != json!([]) {
                items.push(inline(entry, &new, pattern(hits)));
            }
        }
        if stays && items.is_empty() {
            self.narrow(entry, uses);
        }
        self.edits.splice(entry, stays, items)
    }

    /// Returns whether a patch passes over an autoscaler that will look as if it had had the patch's kind.
    fn would_seem_stale(&self, reference: &Reference) -> bool {
        let resembles = |draft: Draft| reference.selector.old_kind() == Some(former_kind(&draft.object));
        let mut missed = reference
            .missed
            .iter()
            .filter(|it| self.chosen.contains(&it.source.origin));
        missed.any(|it| patch::convert_intermediate(&it.value).is_ok_and(resembles))
    }

    /// Lets a patch name the objects that it is left with. Without a copy beside it, it would look forgotten otherwise.
    fn narrow(&mut self, entry: &Place, uses: &[&Reference]) {
        if entry.value()["target"].is_object() && uses.iter().all(|it| !it.is_opaque) {
            let hits = uses.iter().flat_map(|it| &it.hits);
            let others: Vec<_> = hits.filter(|it| !self.is_converted(it)).collect();
            self.edits.value(entry)["target"]["name"] = pattern(&others).into();
        }
    }

    /// Converts a patch whose base was converted without it. If other objects use it, it gets a copy.
    fn repair(&mut self, stale: &Stale<'_>, body: &Body, is_in_use: bool) -> Result<()> {
        let entry = &stale.reference.entry;
        let (new, target) = (patch::without_base(&body.value, stale.kind)?, &entry.value()["target"]);
        if is_in_use {
            ensure!(target.is_object(), DIFFERENT);
            self.edits
                .splice(entry, true, vec![inline(entry, &new, escaped(stale.autoscaler))])?;
        } else {
            self.edits.set_patch(body, new);
            if target.is_object() {
                self.edits.value(entry)["target"] = retargeted(target, None);
            }
        }
        self.plan
            .warnings
            .insert(format!("the patch at {}: {}", body.place, patch::WITHOUT_BASE));
        Ok(())
    }

    /// Checks that each final autoscaler is valid, and adds the configuration of names where a target is renamed.
    fn check_builds(&mut self, tree: &Tree) {
        let mut configured = BTreeSet::new();
        for (place, build) in &tree.builds {
            let objects = build
                .objects
                .iter()
                .filter(|it| self.chosen.contains(&it.source.origin));
            for object in objects.filter(|_| !tree.included.contains(place)) {
                if let Some(Err(error)) = super::convertible(&object.value) {
                    let why = format!("as {place} renders it, {error:#}");
                    self.plan.failures.entry(object.source.origin.clone()).or_insert(why);
                }
            }
            if build.renames_targets_of.contains(KIND) {
                continue;
            }
            for (object, new_name) in build.renamed_targets() {
                let (kind, source) = (object.kind(), &object.source);
                let followed = [HPA, KIND].contains(&kind) || build.renames_targets_of.contains(kind);
                if !followed || !self.chosen.contains(&source.origin) {
                    continue;
                }
                let why = format!(
                    "{} renames the target of {kind} {} to {new_name}",
                    shown(&place.document.file),
                    source.origin.name
                );
                let Some(base) = &source.listed_in else {
                    let why = format!("{why}: give its directory a kustomization, which can list {NAMES_FILE}");
                    self.plan.failures.insert(source.origin.clone(), why);
                    continue;
                };
                if kind == KIND {
                    self.plan.repaired.insert(source.origin.clone());
                }
                if configured.insert(base) {
                    self.configure(base, &why);
                }
            }
        }
    }

    fn configure(&mut self, base: &Place, why: &str) {
        let files = base.items("configurations").map(|it| it.value().clone());
        let files: Vec<_> = files.filter(|it| it != NAMES_FILE).chain([NAMES_FILE.into()]).collect();
        self.edits.value(base)["configurations"] = files.into();
        self.edits
            .new_files
            .insert(base.directory().join(NAMES_FILE), NAMES.to_owned());
        self.plan.warnings.insert(format!(
            "{why}, so {} needs {NAMES_FILE} under configurations",
            shown(&base.document.file)
        ));
    }
}

/// Returns whether a reference also selects the new kind, as one with only a name or labels does.
fn selects_both(uses: &[&Reference]) -> bool {
    let new = json!({"apiVersion": format!("{GROUP}/{VERSION}"), "kind": KIND});
    uses.iter().any(|it| it.selector.fits_type(&new))
}

/// Returns a pattern for exactly the names of some objects.
fn pattern(hits: &[&Hit]) -> String {
    let names: BTreeSet<_> = hits.iter().map(|hit| escaped(&hit.before)).collect();
    Vec::from_iter(names).join("|")
}

fn escaped(object: &Object) -> String {
    regex_lite::escape(object.name()).replace("\\-", "-")
}

/// Returns a copy of an entry that has another patch, for the MetricAutoscalers of some names.
fn inline(entry: &Place, patch: &Value, names: String) -> Value {
    let mut item = entry.value().as_object().cloned().unwrap_or_default();
    item.shift_remove("path");
    item.insert("target".to_owned(), retargeted(&entry.value()["target"], Some(names)));
    item.insert("patch".to_owned(), yaml(patch).into());
    item.into()
}

/// Returns a selector for the new kind. `name` keeps it from selecting autoscalers that the old one did not.
fn retargeted(old: &Value, name: Option<String>) -> Value {
    let mut new = old.as_object().cloned().unwrap_or_default();
    for (field, value) in [("group", GROUP), ("version", VERSION)] {
        new.entry(field).and_modify(|it| *it = value.into());
    }
    new.insert("kind".to_owned(), KIND.into());
    new.extend(name.map(|name| ("name".to_owned(), name.into())));
    new.into()
}
