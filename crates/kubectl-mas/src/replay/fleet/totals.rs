//! Sums up the rows of a namespace or of the cluster.

use std::collections::BTreeMap;

use serde::Serialize;

use super::prices::Cost;
use super::row::Row;
use crate::replay::advice::diagnosis::Severity;

/// The sums over some workloads. A workload with several autoscalers counts once.
#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Totals {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) namespace: Option<String>,
    pub(super) replayed: usize,
    pub(super) not_replayed: usize,
    /// The number of autoscalers of each severity.
    severities: BTreeMap<Severity, usize>,
    #[serde(flatten)]
    pub(super) cost: Cost,
    short_minutes: f64,
    flaps: u32,
    saved_pod_hours: f64,
    pub(super) saved: Cost,
    /// What the changes against the risks cost.
    pub(super) added_cost: Cost,
}

impl Totals {
    pub(super) fn new<'a>(namespace: Option<&str>, rows: impl Iterator<Item = &'a Row>) -> Self {
        let mut totals = Self {
            namespace: namespace.map(str::to_owned),
            ..Self::default()
        };
        for row in rows {
            if let Some(verdict) = &row.verdict {
                *totals.severities.entry(verdict.severity).or_default() += 1;
            }
            let Some(replay) = &row.replay else {
                totals.not_replayed += 1;
                continue;
            };
            totals.replayed += 1;
            if row.is_counted {
                totals.cost = totals.cost.plus(replay.cost);
                totals.short_minutes += replay.score.short_minutes;
                totals.flaps += replay.score.flaps;
                totals.saved = totals.saved.plus(replay.saving.as_ref().map_or_default(|it| it.cost));
                totals.added_cost = totals.added_cost.plus(replay.added_cost.unwrap_or_default());
            }
        }
        totals.saved_pod_hours = totals.saved.pod_hours;
        totals
    }

    pub(super) fn count(&self, severity: Severity) -> usize {
        self.severities.get(&severity).copied().unwrap_or_default()
    }
}

pub(super) fn by_namespace(rows: &[Row]) -> Vec<Totals> {
    let mut namespaces = BTreeMap::<&str, Vec<&Row>>::new();
    for row in rows {
        namespaces.entry(&row.namespace).or_default().push(row);
    }
    let totals = |(name, rows): (&str, Vec<&Row>)| Totals::new(Some(name), rows.into_iter());
    namespaces.into_iter().map(totals).collect()
}
