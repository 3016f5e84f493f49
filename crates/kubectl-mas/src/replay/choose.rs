//! Which settings are replayed: those that set the replicas today, and others beside them. Pure.

use anyhow::{Context, Result, bail};
use autoscaler_api::KIND;
use autoscaler_core::Policy;

use crate::autoscaler::Autoscaler;
use crate::convert::{HPA, SCALED_OBJECT};
use crate::manifest::Manifest;
use crate::setting::Setting;

#[derive(Debug)]
pub(super) struct Choice {
    /// What has made the recorded sizes.
    pub(super) present: Autoscaler,
    /// The one that was asked for, as it is written. Another than the present one if it stands by beside that.
    pub(super) named: Autoscaler,
    /// What is set in it.
    pub(super) settings: Vec<Setting>,
    /// The named one with these settings, unless that is the present one.
    pub(super) changed: Option<Autoscaler>,
}

impl Choice {
    /// The present one first.
    pub(super) fn all(&self) -> impl Iterator<Item = &Autoscaler> {
        [&self.present].into_iter().chain(&self.changed)
    }

    pub(super) fn policies(&self) -> Vec<&Policy> {
        self.all().map(|autoscaler| &autoscaler.policy).collect()
    }
}

pub(super) fn choose(manifests: &[Manifest], asked: Option<&str>, settings: &[Setting]) -> Result<Choice> {
    let mut all: Vec<&Manifest> = manifests.iter().filter(|manifest| manifest.is_autoscaler()).collect();
    // Whose writes count comes first (R22).
    all.sort_by_key(|manifest| (!manifest.acts(), manifest.kind() == KIND));
    let (kind, name) = match asked.map(|asked| asked.trim().split_once('/').ok_or(asked.trim())) {
        Some(Ok((kind, name))) => (Some(kind_of(kind)?), Some(name)),
        Some(Err(name)) => (None, Some(name)),
        None => (None, None),
    };
    let fits = |it: &&&Manifest| kind.is_none_or(|kind| it.kind() == kind) && name.is_none_or(|name| it.name() == name);
    let fitting: Vec<&Manifest> = all.iter().filter(fits).copied().collect();
    let named = match fitting.as_slice() {
        [] if all.is_empty() => bail!("there is no {KIND}, {HPA} or {SCALED_OBJECT} here"),
        [] => bail!(
            "there is no autoscaler {}; there are: {}",
            asked.unwrap_or_default(),
            names(&all)
        ),
        [only] => only,
        [first, second] if first.target() == second.target() => second,
        several => bail!("there are several autoscalers, so name one: {}", names(several)),
    };
    let writer = all
        .iter()
        .find(|other| other.target() == named.target() && other.acts());
    let writer = writer.filter(|writer| writer.identity() != named.identity());
    let read = |manifest: &Manifest| {
        Autoscaler::of(manifest).with_context(|| format!("{} {}", manifest.kind(), manifest.name()))
    };
    let (present, named) = (read(writer.unwrap_or(named))?, read(named)?);
    let changed = (writer.is_some() || !settings.is_empty()).then(|| named.with(settings).context("--set"));
    Ok(Choice {
        present,
        settings: settings.to_vec(),
        changed: changed.transpose()?,
        named,
    })
}

/// As kubectl takes it, and as `-o name` prints it.
fn kind_of(word: &str) -> Result<&'static str> {
    let plain = word.split('.').next().unwrap_or(word).to_ascii_lowercase();
    let fits = |(short, kind): &(&str, &str)| plain == *short || plain.trim_end_matches('s').eq_ignore_ascii_case(kind);
    let found = SHORT.into_iter().find(fits).map(|(_, kind)| kind);
    found.with_context(|| format!("{word} is no kind of autoscaler: write mas, hpa or so"))
}

const SHORT: [(&str, &str); 3] = [("mas", KIND), ("hpa", HPA), ("so", SCALED_OBJECT)];

fn names(manifests: &[&Manifest]) -> String {
    let name = |it: &&Manifest| {
        Some(format!(
            "{}/{}",
            SHORT.iter().find(|(_, kind)| *kind == it.kind())?.0,
            it.name()
        ))
    };
    let names: Vec<String> = manifests.iter().filter_map(name).take(20).collect();
    names.join(", ") + if manifests.len() > names.len() { " and more" } else { "" }
}
