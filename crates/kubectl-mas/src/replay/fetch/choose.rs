//! Selects the autoscalers to replay: the one that scales the workload now, and optionally a changed one to compare
//! with. Also checks that their queries are meant for the chosen Prometheus.

use std::collections::{HashMap, HashSet};

use anyhow::{Context, Result, bail, ensure};
use autoscaler_api::KIND;
use autoscaler_core::Policy;
use jiff::SignedDuration;
use serde_json::Value;

use super::budgets::{AllBudgets, Budgets};
use crate::autoscaler::Autoscaler;
use crate::cluster::Cluster;
use crate::convert::{Effect, TENANT_FIELDS};
use crate::manifest::{Identity, Manifest};
use crate::prometheus::Server;
use crate::replay::grid::Grid;
use crate::setting::Setting;
use crate::text::split_url;

const ALONE: &str = "replay it alone, with that server in --prometheus";

#[derive(Debug)]
pub(crate) struct Choice {
    /// The autoscaler that scales the workload now, or else the named one.
    pub(crate) present: Autoscaler,
    pub(crate) deployed: Deployed,
    /// The autoscaler that the user named, unchanged. It differs from `present` if another autoscaler scales its
    /// target.
    pub(crate) named: Autoscaler,
    /// The settings from `--set`.
    pub(crate) settings: Vec<Setting>,
    /// The autoscaler `named`, with `settings` applied. `None` if the result would equal `present`.
    pub(crate) changed: Option<Autoscaler>,
    /// The scale target, if it is among the manifests.
    pub(crate) workload: Option<Value>,
    /// Whether the cluster lacks the scale target.
    pub(crate) is_target_missing: bool,
    /// The conditions of `present` and, for a `ScaledObject`, of its HPA.
    pub(crate) conditions: Vec<Value>,
    pub(crate) budgets: Budgets,
    /// Whether the user selected several autoscalers.
    pub(crate) is_one_of_many: bool,
}

/// What the manifests say about whether the present autoscaler has been in charge of its target.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Deployed {
    Yes,
    /// It is a dry run, and no other autoscaler scales its target.
    DryRun,
    /// It is a file without a status.
    Unknown,
}

impl Choice {
    /// Returns the autoscalers to replay, `present` first.
    pub(crate) fn all(&self) -> impl Iterator<Item = &Autoscaler> {
        [&self.present].into_iter().chain(&self.changed)
    }

    /// Returns the autoscaler that suggestions start from.
    pub(crate) fn base(&self) -> &Autoscaler {
        self.changed.as_ref().unwrap_or(&self.present)
    }

    /// Returns why a replay cannot show what other settings would cost, if it cannot.
    pub(crate) fn why_no_saving(&self) -> Option<String> {
        self.all().find_map(|autoscaler| {
            if autoscaler.spec.queue.is_some() {
                return Some("the backlog of its queue depends on the replicas".to_owned());
            }
            if let Some(metric) = autoscaler.metrics.iter().find(|metric| metric.depends_on_replicas()) {
                let what = if metric.is_a_queue() {
                    "is the length of a queue, which "
                } else {
                    ""
                };
                return Some(format!("metric {} {what}depends on the replicas", metric.name()));
            }
            let lacks_trigger = autoscaler
                .notes
                .iter()
                .any(|note| note.effect == Effect::DroppedTrigger);
            lacks_trigger.then(|| "one of its triggers cannot be replayed".to_owned())
        })
    }

    /// Returns whether the present autoscaler is younger than both an hour and a quarter of the grid's length.
    pub(in crate::replay) fn is_new(&self, grid: Grid) -> bool {
        let age = self
            .present
            .created()
            .map(|at| grid.time(grid.steps).duration_since(at));
        age.is_some_and(|age| {
            age < SignedDuration::from_hours(1).min(grid.time(grid.steps).duration_since(grid.time(0)) / 4)
        })
    }

    pub(crate) fn policies(&self) -> Vec<&Policy> {
        self.all().map(|autoscaler| &autoscaler.policy).collect()
    }

    /// Fails if a query is meant for another source than `server`, which could have another tenant's data, or none.
    pub(crate) fn ensure_source(&self, server: &Server) -> Result<()> {
        for Autoscaler {
            spec,
            original,
            namespace,
            ..
        } in self.all()
        {
            let of_metric = spec
                .metrics
                .iter()
                .find_map(|metric| metric.prometheus.as_ref()?.source.as_ref());
            let of_queue = spec.queue.as_ref().and_then(|queue| queue.source.as_ref());
            if let Some(source) = of_metric.or(of_queue) {
                bail!("it names the source {source}: {ALONE}");
            }
            let triggers = original["spec"]["triggers"].as_array().into_iter().flatten();
            for trigger in triggers.filter(|trigger| trigger["type"] == "prometheus") {
                let text = |field: &str| {
                    trigger["metadata"][field]
                        .as_str()
                        .filter(|text| !text.trim().is_empty())
                };
                if let Some(url) = text("serverAddress") {
                    let shown = split_url(url).map_or("not a URL".to_owned(), |(host, path)| format!("{host}/{path}"));
                    ensure!(server.has_url(url, namespace), "its serverAddress is {shown}: {ALONE}");
                }
                let tenant = TENANT_FIELDS.into_iter().find(|it| text(it).is_some());
                if let Some(field) = tenant {
                    bail!("its {field} may select another tenant: {ALONE}");
                }
            }
        }
        Ok(())
    }
}

/// Returns the autoscaler that the user means, if the selection is about one workload. Of an autoscaler and its
/// replacement, that is the replacement.
pub(crate) fn only<'a>(selected: &[&'a Manifest]) -> Option<&'a Manifest> {
    match *selected {
        [only] => Some(only),
        [one, other] if one.target() == other.target() => [one, other].into_iter().max_by_key(|it| precedence(it)),
        _ => None,
    }
}

/// Returns a sort key by which the autoscaler that really scales comes first (R22).
pub(crate) fn precedence(autoscaler: &Manifest) -> (bool, bool) {
    (!autoscaler.acts(), autoscaler.kind() == KIND)
}

/// The workloads among some manifests, and the autoscaler that scales each.
pub(crate) struct Workloads<'a> {
    objects: HashMap<Identity<'a>, &'a Value>,
    writers: HashMap<Identity<'a>, &'a Manifest>,
    /// The HPA of each `ScaledObject`.
    hpas: HashMap<Identity<'a>, &'a Manifest>,
    missing_targets: HashSet<Identity<'a>>,
    budgets: AllBudgets,
}

impl<'a> Workloads<'a> {
    pub(crate) fn new(manifests: &'a [Manifest]) -> Self {
        let mut writers: Vec<_> = manifests.iter().filter(|it| it.is_autoscaler() && it.acts()).collect();
        writers.sort_by_key(|it| precedence(it));
        Self {
            hpas: manifests
                .iter()
                .filter_map(|it| Some((it.scaled_object()?, it)))
                .collect(),
            missing_targets: HashSet::new(),
            budgets: AllBudgets::from_manifests(manifests),
            objects: manifests.iter().map(|it| (it.identity(), &it.object)).collect(),
            writers: writers.into_iter().rev().map(|it| (it.target(), it)).collect(),
        }
    }

    /// Reads the budgets, and finds the autoscalers whose Deployment or `StatefulSet` does not exist.
    pub(crate) async fn read_cluster(&mut self, cluster: &Cluster, selected: &[&'a Manifest], all_namespaces: bool) {
        self.budgets.read_cluster(cluster, all_namespaces).await;
        for autoscaler in selected {
            let target = autoscaler.target();
            let version = autoscaler.object["spec"]["scaleTargetRef"]["apiVersion"]
                .as_str()
                .unwrap_or("apps/v1");
            // The manifests also lack a workload that the user may not list.
            if version == "apps/v1"
                && !self.objects.contains_key(&target)
                && matches!(cluster.has(version, target).await, Ok(false))
            {
                self.missing_targets.insert(target);
            }
        }
    }

    pub(crate) fn choose(&self, named: &Manifest, settings: &[Setting]) -> Result<Choice> {
        let writer = self
            .writers
            .get(&named.target())
            .copied()
            .filter(|it| it.identity() != named.identity());
        let workload = self.objects.get(&named.target()).copied().cloned();
        let budgets = self.budgets.of(named.target()[0], workload.as_ref());
        let is_target_missing = self.missing_targets.contains(&named.target());
        let acting = writer.unwrap_or(named);
        let reporting = [acting].into_iter().chain(self.hpas.get(&acting.identity()).copied());
        let deployed = if acting.object["spec"]["mode"] == "DryRun" {
            Deployed::DryRun
        } else if writer.is_some() || reporting.clone().any(Manifest::was_applied) {
            Deployed::Yes
        } else {
            Deployed::Unknown
        };
        let conditions = reporting.filter_map(|it| it.object["status"]["conditions"].as_array());
        let read =
            |it: &Manifest| Autoscaler::from_manifest(it).with_context(|| format!("{} {}", it.kind(), it.name()));
        let (present, named) = (read(acting)?, read(named)?);
        let changed = (writer.is_some() || !settings.is_empty()).then(|| named.with(settings).context("--set"));
        Ok(Choice {
            present,
            deployed,
            settings: settings.to_vec(),
            changed: changed.transpose()?,
            named,
            is_target_missing,
            conditions: conditions.flatten().cloned().collect(),
            budgets,
            workload,
            is_one_of_many: false,
        })
    }
}
