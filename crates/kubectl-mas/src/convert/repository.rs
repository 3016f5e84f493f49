//! Converts files together with the kustomizations of their repository. It shows the changes as a diff, or makes them
//! once `kubectl kustomize` has rendered the same autoscalers from a converted copy.

use std::collections::{BTreeMap, BTreeSet};
use std::env;
use std::path::{Component, Path, PathBuf};

use anyhow::{Result, anyhow};
use autoscaler_api::KIND;
use similar::TextDiff;

use super::comparison::{self, Difference};
use super::interrupt::Interrupt;
use super::overlays::{self, Plan};
use super::replace;
use super::scratch::Scratch;
use super::{Converter, Input};
use crate::kustomize::files::{self, Place, shown};
use crate::kustomize::{self, Action, NAMES_FILE, Object, Origin, Tree};
use crate::selection::Filter;
use crate::{CommandOutput, documents};

const TEMP_VARIABLE: &str = if cfg!(windows) { "TMP" } else { "TMPDIR" };

pub(super) struct Repository {
    files: Vec<PathBuf>,
    tree: Tree,
    /// The selected autoscalers that a kustomization has.
    chosen: BTreeSet<Origin>,
}

impl Repository {
    /// Reads the kustomizations around the inputs, and marks the inputs that are patches.
    pub(super) fn new(inputs: &mut [Input], arguments: &[PathBuf], filter: &Filter, writes: bool) -> Self {
        let given: BTreeSet<_> = inputs.iter().filter_map(|it| it.path.clone()).collect();
        let directories: BTreeSet<_> = given.iter().flat_map(|file| file.ancestors()).collect();
        let mut all = BTreeSet::new();
        if writes || directories.iter().any(|it| files::kustomization_in(it).is_some()) {
            let roots: BTreeSet<_> = arguments.iter().filter_map(|it| root(it)).collect();
            all.extend(roots.iter().flat_map(|root| files::below(root)));
        }
        let tree = Tree::new(all.iter().map(PathBuf::as_path));
        let (mut objects, mut patched): (Vec<&Object>, Vec<&Object>) = Default::default();
        objects.extend(tree.builds.values().flat_map(|it| &it.objects).map(|it| &**it));
        for reference in &tree.references {
            objects.extend(reference.hits.iter().map(|it| &*it.before));
            let is_given = |place: &Place| given.contains(&place.document.file);
            if is_given(&reference.entry) || matches!(&reference.action, Action::Patch(body) if is_given(&body.place)) {
                patched.extend(
                    reference
                        .hits
                        .iter()
                        .map(|it| &*it.before)
                        .filter(|it| it.kind() != KIND),
                );
                patched.extend(reference.missed.iter().map(|it| &**it).filter(|it| it.kind() == KIND));
            }
        }
        objects.retain(|it| given.contains(&it.source.origin.file));
        let choose = |objects: Vec<&Object>| -> BTreeSet<Origin> {
            let sources: BTreeMap<_, _> = objects.iter().map(|it| (&it.source.origin, &it.source.value)).collect();
            let converts = |value| super::convertible(value).is_some_and(|it| it.is_ok());
            let chosen = sources
                .into_iter()
                .filter(|(it, value)| filter.selects(value) && (it.kind == KIND || converts(value)));
            chosen.map(|(origin, _)| origin.clone()).collect()
        };
        let mut chosen = choose(objects);
        // A patch that is given without its base is printed as it will be once that is converted.
        if chosen.is_empty() && !writes {
            chosen = choose(patched);
        }
        for input in inputs {
            // A patch of an unknown object is converted only if it is all that the user asks for.
            input.is_patch = (writes || !chosen.is_empty()) && input.path.as_ref().is_some_and(|it| tree.is_patch(it));
        }
        let files = all.into_iter().collect();
        Self { files, tree, chosen }
    }

    /// Prints the converted inputs, and a diff of all other changes that they need.
    pub(super) fn print(&self, mut converter: Converter<'_>, inputs: &[Input]) -> Result<CommandOutput> {
        let plan = overlays::plan(&self.tree, &self.chosen)?;
        converter.has_patches = !plan.texts.is_empty();
        converter.inputs(inputs, &plan.texts);
        let mut out = self.finish(converter);
        for (file, new) in &plan.texts {
            let (old, name) = (documents::read(file).ok(), shown(file));
            let diff = TextDiff::from_lines(old.as_deref().unwrap_or_default(), new.as_str());
            let old_name = if old.is_some() { &name } else { "/dev/null" };
            let text = diff.unified_diff().header(old_name, &name).to_string();
            out.report
                .push_str(&text.replace(|it: char| it.is_control() && !it.is_whitespace(), " "));
        }
        if !plan.texts.is_empty() {
            let text = "the overlays keep their meaning only with the changes in the diff above: run with --write to apply them";
            out.warnings.push(text.to_owned());
        }
        for (Origin { kind, name, .. }, why) in &plan.failures {
            out.errors
                .push(format!("an overlay of {kind} {name} would change: {why}"));
        }
        out.warnings.extend(self.templated());
        self.report(plan, &mut out);
        Ok(out)
    }

    /// Changes the files. An autoscaler stays as it is if one of its overlays would change.
    pub(super) fn write<'a>(
        mut self,
        converter: impl Fn() -> Converter<'a>,
        inputs: &[Input],
    ) -> Result<CommandOutput> {
        let paths = self.files.iter().chain(inputs.iter().flat_map(|input| &input.path));
        let directories: BTreeSet<_> = paths.filter_map(|file| file.parent()).collect();
        replace::ensure_finished(&directories)?;
        let interrupt = Interrupt::new()?;
        let (mut kept, mut rendered) = (BTreeMap::new(), BTreeMap::new());
        loop {
            let mut plan = overlays::plan(&self.tree, &self.chosen)?;
            if plan.failures.is_empty() {
                let mut converter = converter();
                converter.has_patches = !plan.texts.is_empty();
                converter.kept = kept.keys().cloned().collect();
                let texts = converter.inputs(inputs, &plan.texts);
                plan.texts.extend(texts);
                let mut out = self.finish(converter);
                self.try_out(&mut plan, &mut rendered, &interrupt, &mut out)?;
                if plan.failures.is_empty() {
                    for Input { path, text, .. } in inputs {
                        if let Some(file) = path.as_ref().filter(|file| plan.texts.contains_key(*file)) {
                            plan.originals.entry(file.clone()).or_insert_with(|| text.clone());
                        }
                    }
                    replace::replace(&plan.texts, &plan.originals, &directories, &interrupt)?;
                    for (Origin { kind, name, file }, why) in kept {
                        out.errors
                            .push(format!("{kind} {name} ({}) was not converted: {why}", shown(&file)));
                    }
                    out.output = plan.texts.keys().map(|file| shown(file) + "\n").collect();
                    out.errors.extend(self.templated());
                    self.report(plan, &mut out);
                    return Ok(out);
                }
            }
            self.chosen.retain(|origin| !plan.failures.contains_key(origin));
            kept.append(&mut plan.failures);
        }
    }

    /// Compares each overlay with a copy that has the planned texts. If one differs, it adds the autoscalers that are to
    /// blame to the failures.
    fn try_out(
        &self,
        plan: &mut Plan,
        rendered: &mut BTreeMap<PathBuf, Result<String>>,
        interrupt: &Interrupt,
        out: &mut CommandOutput,
    ) -> Result<()> {
        let is_changed = |it: &Origin| self.chosen.contains(it) && (it.kind != KIND || plan.repaired.contains(it));
        let mut overlays = Vec::new();
        for (place, build) in &self.tree.builds {
            if !build.origins.iter().any(is_changed) {
                continue;
            }
            interrupt.check()?;
            let directory = place.directory();
            if !place.pointer.is_empty() {
                out.warnings.push(format!(
                    "{place} was not compared, because only Flux or Argo CD can render it"
                ));
            } else if let Err(error) = rendered
                .entry(directory.to_owned())
                .or_insert_with(|| kustomize::render(directory))
            {
                out.warnings
                    .push(format!("{} was not compared: {error:#}", shown(directory)));
            } else {
                overlays.push((directory, build));
            }
        }
        interrupt.check()?;
        if overlays.is_empty() {
            return Ok(());
        }
        let directories: Vec<_> = overlays.iter().map(|(directory, _)| *directory).collect();
        let scratch = Scratch::new(&directories, &plan.texts).map_err(|error| {
            anyhow!(
                "no file was changed, because the copy for the comparison failed: {error:#}: make room in {}, or set \
                 {TEMP_VARIABLE} to another directory",
                env::temp_dir().display()
            )
        })?;
        for (directory, build) in &overlays {
            let Ok(before) = &rendered[*directory] else { continue };
            let after = scratch.render(directory);
            // Ctrl-C also ends kubectl, and that failure says nothing about the overlay.
            interrupt.check()?;
            for Difference { name, text } in comparison::differences(before, after) {
                let named = build
                    .objects
                    .iter()
                    .filter(|it| it.is_autoscaler() && Some(it.name()) == name.as_deref());
                let mut blamed: BTreeSet<_> = named.map(|it| &it.source.origin).collect();
                if blamed.iter().any(|it| plan.repaired.contains(*it)) {
                    continue;
                }
                blamed.retain(|it| is_changed(it));
                if blamed.is_empty() {
                    blamed = build.origins.iter().filter(|it| is_changed(it)).collect();
                }
                for origin in blamed {
                    let why = format!("in {}, {text}", shown(directory));
                    plan.failures.entry(origin.clone()).or_insert(why);
                }
            }
        }
        out.notes
            .push(format!("kustomizations compared before and after: {}", overlays.len()));
        Ok(())
    }

    fn finish(&self, converter: Converter<'_>) -> CommandOutput {
        let mentions = overlays::mentions(&self.tree, &self.files, &converter.converted);
        let mut out = converter.finish();
        out.warnings.extend(mentions);
        out
    }

    /// Returns a message for each `ApplicationSet` that the conversion may have broken.
    fn templated(&self) -> impl Iterator<Item = String> {
        let converts = self.chosen.iter().any(|it| it.kind != KIND);
        self.tree.templated.iter().filter(move |_| converts).map(|place| {
            format!(
                "{place} cannot be followed, because its path or its patches have parameters: if it deploys a converted \
                 autoscaler, change its patches to the kind {KIND}, and for a name prefix or suffix, list {NAMES_FILE} \
                 under the base's configurations"
            )
        })
    }

    fn report(&self, plan: Plan, out: &mut CommandOutput) {
        out.warnings.extend(plan.warnings);
        out.errors.extend(plan.errors);
        if self.chosen.iter().any(|it| it.kind != KIND) {
            let unused: BTreeSet<_> = self.tree.unused_components.iter().map(|it| &it.document.file).collect();
            let entries = self
                .tree
                .references
                .iter()
                .filter(|it| it.hits.is_empty())
                .map(|it| &it.entry);
            for entry in entries
                .filter(|it| unused.contains(&it.document.file))
                .collect::<BTreeSet<_>>()
            {
                out.warnings.push(format!(
                    "{entry} was not converted, because no kustomization here uses its component"
                ));
            }
        }
    }
}

/// Returns the directory in which to look for the overlays of a path: its git repository, or else the working directory if
/// the path leads down from there, or else its own directory.
fn root(argument: &Path) -> Option<PathBuf> {
    let path = argument.canonicalize().ok()?;
    if let Some(repository) = files::repository(&path) {
        Some(repository.to_owned())
    } else if argument
        .components()
        .all(|it| matches!(it, Component::Normal(_) | Component::CurDir))
    {
        Path::new(".").canonicalize().ok()
    } else {
        path.ancestors().find(|it| it.is_dir()).map(Path::to_owned)
    }
}
