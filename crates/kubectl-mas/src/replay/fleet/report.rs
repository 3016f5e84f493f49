//! The result of replaying many autoscalers, and the sentences that all its formats share.

use jiff::Timestamp;
use serde::Serialize;

use super::prices::{Cost, Prices};
use super::row::Row;
use super::totals::Totals;
use crate::replay::advice::diagnosis::Severity;
use crate::text::{counted, figure, percent, shortened};
use crate::time::clock;

/// The result, as `-o json` prints it.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Fleet {
    /// The cluster's name in the kubeconfig, unless the autoscalers come from files.
    pub(super) cluster: Option<String>,
    pub(super) prometheus: String,
    pub(super) since: Timestamp,
    pub(super) until: Timestamp,
    pub(super) prices: Prices,
    pub(super) totals: Totals,
    pub(super) namespaces: Vec<Totals>,
    /// The rows: risks first, then the largest savings, then healthy autoscalers, and last those without a replay.
    pub(super) autoscalers: Vec<Row>,
    #[serde(skip)]
    pub(super) suggests: bool,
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
    pub(super) fn namespace_table(&self, is_wide: bool) -> Vec<Vec<String>> {
        let has_prices = self.prices.core_hour.is_some();
        let mut head = vec![
            "namespace",
            "autoscalers",
            "critical",
            "warnings",
            "cores",
            "GiB",
            "saves cores",
            "saves GiB",
            "saves pod-hours",
        ];
        if has_prices {
            head.push("saves per month");
        }
        let amount = |amount: Option<f64>| amount.map_or("-".to_owned(), figure);
        let mut rows: Vec<Vec<String>> = vec![head.into_iter().map(str::to_owned).collect()];
        for totals in &self.namespaces {
            let Totals { cost, saved, .. } = totals;
            let mut cells = vec![
                totals.namespace.clone().unwrap_or_default(),
                (totals.replayed + totals.not_replayed).to_string(),
                totals.count(Severity::Critical).to_string(),
                totals.count(Severity::Warning).to_string(),
            ];
            cells.extend([cost.cores, cost.gib, saved.cores, saved.gib, Some(saved.pod_hours)].map(amount));
            if has_prices {
                cells.push(amount(saved.money_per_month));
            }
            rows.push(cells);
        }
        if !is_wide {
            let head = rows[0].clone();
            for row in &mut rows {
                let mut titles = head.iter();
                row.retain(|_| {
                    titles
                        .next()
                        .is_some_and(|it| !it.ends_with("GiB") && !it.ends_with("pod-hours"))
                });
                row[0] = shortened(&row[0], 40);
            }
        }
        rows
    }

    /// Says what was replayed, and when.
    pub(super) fn scope(&self) -> String {
        let Totals {
            replayed, not_replayed, ..
        } = self.totals;
        let starts = self
            .autoscalers
            .iter()
            .filter_map(|row| Some(row.replay.as_ref()?.since));
        let cluster = self.cluster.as_ref().map(|name| format!(" in the cluster {name}"));
        format!(
            "Replayed {replayed} of {} autoscalers{}, from {} to {} UTC.",
            replayed + not_replayed,
            cluster.unwrap_or_default(),
            clock(starts.min().unwrap_or(self.since)),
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
            let mut ranks = saved.rank().into_iter().zip(cost.rank());
            let (part, whole) = ranks.find(|(part, _)| *part > 0.0).unwrap_or_default();
            sentences.push(format!(
                "The cheaper settings would save {}: {}.",
                percent(part, whole),
                amounts(saved).join(", ")
            ));
        } else {
            sentences.push(format!(
                "No saving is estimated. The pods cost {}.",
                amounts(cost).join(", ")
            ));
        }
        if added_cost.pod_hours > 0.0 {
            sentences.push(format!(
                "Removing the risks would add {}.",
                amounts(added_cost).join(", ")
            ));
        }
        sentences.join(" ")
    }

    pub(super) fn legend(&self) -> String {
        let mut sentences = vec![
            format!("The data is from {}.", self.prometheus),
            "Overloaded is the share of the time in which the load per Ready pod exceeded the target value plus the \
             tolerance, or --capacity: as recorded, or else as replayed. Memory, latencies and queues do not count as \
             load. A negative saving is a cost. Cores and GiB are the pods' requests, averaged over the period."
                .to_owned(),
        ];
        if let (Some(core), Some(gib)) = (self.prices.core_hour, self.prices.gib_hour) {
            sentences.push(format!(
                "The prices are {core} per core-hour and {gib} per GiB-hour, for 730 hours a month."
            ));
        }
        sentences.push(if self.suggests {
            "The search validates a change on the last third of the period.".to_owned()
        } else {
            "--suggest searches for further savings.".to_owned()
        });
        sentences.join(" ")
    }
}
