//! Selects the autoscalers to replay: the one that scales the workload now, and optionally a changed one to compare
//! with.

use anyhow::{Context, Result, bail};
use autoscaler_api::KIND;
use autoscaler_core::Policy;

use crate::autoscaler::Autoscaler;
use crate::convert::{HPA, SCALED_OBJECT};
use crate::manifest::Manifest;
use crate::setting::Setting;

#[derive(Debug)]
pub(super) struct Choice {
    /// The autoscaler that scales the workload now, and so produced the recorded replicas.
    pub(super) present: Autoscaler,
    /// The autoscaler that the user named, unchanged. It differs from `present` if another autoscaler scales its
    /// target.
    pub(super) named: Autoscaler,
    /// The settings from `--set`.
    pub(super) settings: Vec<Setting>,
    /// The autoscaler `named`, with `settings` applied. `None` if the result would equal `present`.
    pub(super) changed: Option<Autoscaler>,
}

impl Choice {
    /// Returns the autoscalers to replay, `present` first.
    pub(super) fn all(&self) -> impl Iterator<Item = &Autoscaler> {
        [&self.present].into_iter().chain(&self.changed)
    }

    /// Returns the autoscaler that suggestions start from.
    pub(super) fn base(&self) -> &Autoscaler {
        self.changed.as_ref().unwrap_or(&self.present)
    }

    pub(super) fn policies(&self) -> Vec<&Policy> {
        self.all().map(|autoscaler| &autoscaler.policy).collect()
    }
}

pub(super) fn choose(manifests: &[Manifest], requested: Option<&str>, settings: &[Setting]) -> Result<Choice> {
    let mut all: Vec<&Manifest> = manifests.iter().filter(|manifest| manifest.is_autoscaler()).collect();
    // Sort by precedence, so that the autoscaler that really scales comes first (R22).
    all.sort_by_key(|manifest| (!manifest.acts(), manifest.kind() == KIND));
    let (kind, name) = match requested.map(|requested| requested.trim().split_once('/').ok_or(requested.trim())) {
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
            requested.unwrap_or_default(),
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
        Autoscaler::from_manifest(manifest).with_context(|| format!("{} {}", manifest.kind(), manifest.name()))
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

/// Parses a kind in any form that kubectl accepts or that `-o name` prints.
fn kind_of(word: &str) -> Result<&'static str> {
    let plain = word.split('.').next().unwrap_or(word).to_ascii_lowercase();
    let fits = |(short, kind): &(&str, &str)| plain == *short || plain.trim_end_matches('s').eq_ignore_ascii_case(kind);
    let found = SHORT.into_iter().find(fits).map(|(_, kind)| kind);
    found.with_context(|| format!("{word} is not an autoscaler kind: use mas, hpa or so"))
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
