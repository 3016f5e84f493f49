//! Sums up the rows of a namespace or of the cluster, and explains the report.

use std::collections::BTreeMap;

use serde::Serialize;

use super::Fleet;
use super::prices::Cost;
use super::row::Row;
use crate::replay::diagnosis::Severity;
use crate::text::{counted, figure, percent};
use crate::time::clock;

/// The sums over some workloads. A workload with several autoscalers counts once.
#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Totals {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) namespace: Option<String>,
    pub(super) replayed: usize,
    not_replayed: usize,
    /// The number of autoscalers of each severity.
    severities: BTreeMap<Severity, usize>,
    #[serde(flatten)]
    pub(super) cost: Cost,
    short_minutes: f64,
    flaps: u32,
    saved_pod_hours: f64,
    pub(super) saved: Cost,
    /// What the changes against the risks cost.
    added_cost: Cost,
}

impl Totals {
    pub(super) fn new<'a>(namespace: Option<&str>, rows: impl Iterator<Item = &'a Row>) -> Self {
        let mut totals = Self {
            namespace: namespace.map(str::to_owned),
            ..Self::default()
        };
        for row in rows {
            let Some(replay) = &row.replay else {
                totals.not_replayed += 1;
                continue;
            };
            totals.replayed += 1;
            *totals.severities.entry(replay.severity).or_default() += 1;
            if row.is_counted {
                totals.cost = totals.cost.plus(replay.cost);
                totals.short_minutes += replay.score.short_minutes;
                totals.flaps += replay.score.flaps;
                totals.saved = totals
                    .saved
                    .plus(replay.saving.as_ref().map(|it| it.cost).unwrap_or_default());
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

/// Returns the known amounts of a cost, such as "2 cores", "4 GiB" and "336 pod-hours".
pub(super) fn amounts(cost: Cost) -> Vec<String> {
    let all = [
        cost.money_per_month.map(|money| format!("{} a month", figure(money))),
        cost.cores.map(|cores| counted(cores, "core")),
        cost.gib.map(|gib| format!("{} GiB", figure(gib))),
        Some(counted(cost.pod_hours, "pod-hour")),
    ];
    all.into_iter().flatten().collect()
}

impl Fleet {
    /// Returns the table of the namespaces, with its headings.
    pub(super) fn namespace_table(&self) -> Vec<Vec<String>> {
        let mut head = vec![
            "namespace",
            "autoscalers",
            "critical",
            "warnings",
            "cores",
            "GiB",
            "saved cores",
            "saved GiB",
            "saved pod-hours",
        ];
        if self.prices.core_hour.is_some() {
            head.push("saved a month");
        }
        let line = |totals: &Totals| {
            let Totals { cost, saved, .. } = totals;
            let counts = [
                totals.replayed + totals.not_replayed,
                totals.count(Severity::Critical),
                totals.count(Severity::Warning),
            ];
            let amounts = [
                cost.cores,
                cost.gib,
                saved.cores,
                saved.gib,
                Some(saved.pod_hours),
                saved.money_per_month,
            ];
            let cells = totals
                .namespace
                .iter()
                .cloned()
                .chain(counts.map(|count| count.to_string()));
            let cells = cells.chain(amounts.map(|amount| amount.map_or("-".to_owned(), figure)));
            cells.take(head.len()).collect()
        };
        let lines = self.namespaces.iter().map(line);
        [head.iter().map(|&title| title.to_owned()).collect()]
            .into_iter()
            .chain(lines)
            .collect()
    }

    /// Says what was replayed, and when.
    pub(super) fn scope(&self) -> String {
        let Totals {
            replayed, not_replayed, ..
        } = self.totals;
        let cluster = self.cluster.as_ref().map(|name| format!(" in the cluster {name}"));
        format!(
            "Replayed {replayed} of {} autoscalers{}, from {} to {} UTC.",
            replayed + not_replayed,
            cluster.unwrap_or_default(),
            clock(self.since),
            clock(self.until)
        )
    }

    /// Says what the changes would save and cost.
    pub(super) fn balance(&self) -> String {
        let Totals {
            cost,
            saved,
            added_cost,
            ..
        } = self.totals;
        let mut sentences = Vec::new();
        if saved.pod_hours > 0.0 {
            let ranks = saved.rank().into_iter().zip(cost.rank());
            let (part, whole) = ranks.into_iter().find(|(part, _)| *part > 0.0).unwrap_or_default();
            sentences.push(format!(
                "The changes would save {}: {}.",
                percent(part, whole),
                amounts(saved).join(", ")
            ));
        } else {
            sentences.push(format!(
                "No saving was found. The pods cost {}.",
                amounts(cost).join(", ")
            ));
        }
        if added_cost.pod_hours > 0.0 {
            sentences.push(format!(
                "Removing the risks would cost {}.",
                amounts(added_cost).join(", ")
            ));
        }
        sentences.join(" ")
    }

    pub(super) fn legend(&self) -> String {
        let mut sentences = vec![
            format!("The data is from {}.", self.prometheus),
            "Overloaded is the share of the time in which the load per Ready pod exceeded the target value plus the \
             tolerance, or --capacity. Matches says whether the replay agrees with the recorded replicas. Cores and GiB \
             are the pods' requests, averaged over the period."
                .to_owned(),
        ];
        if let (Some(core), Some(gib)) = (self.prices.core_hour, self.prices.gib_hour) {
            sentences.push(format!(
                "A month has 730 hours, at {core} for a core and {gib} for a GiB."
            ));
        }
        sentences.push(if self.suggests {
            "The search measures a saving on the last third of the period, and applies it to the whole.".to_owned()
        } else {
            "--suggest searches for further savings.".to_owned()
        });
        sentences.join(" ")
    }
}
