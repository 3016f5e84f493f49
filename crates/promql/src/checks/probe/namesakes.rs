//! Tells apart scrape targets that have the same `job` and `instance` (R2).
//!
//! kube-prometheus scrapes four paths of a kubelet under one name, and the two servers of a Prometheus pair each have
//! an `up` series. A series belongs to the scrape targets whose other labels agree best with its own.
//!
//! A name counts as down only if none of its series has a scrape target that is up. So if a query selects the series of
//! two such scrape targets, the failure of one is not found.

use std::collections::{BTreeMap, BTreeSet};

use super::{Row, Rows};
use crate::checks::facts::ScrapeTarget;

/// The row of the `up` series, with all their labels.
pub(super) const NAMESAKES: &str = "namesakes";

/// The `up` series of some scrape targets, by `job` and `instance`.
pub(crate) struct Namesakes<'a> {
    by_name: BTreeMap<ScrapeTarget, Vec<&'a Row<'a>>>,
    /// The labels in which the `up` series of one name differ.
    pub(crate) labels: BTreeSet<&'a str>,
}

impl<'a> Namesakes<'a> {
    /// Reads the result of [`Probe::namesakes_text`](super::Probe::namesakes_text).
    pub(crate) fn new(rows: &'a Rows<'a>) -> Self {
        let mut by_name: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for up in rows.named(NAMESAKES) {
            by_name.entry(up.target()).or_default().push(up);
        }
        let mut labels = BTreeSet::new();
        for same in by_name.values() {
            for (name, value) in same.iter().flat_map(|up| up.labels.pairs()) {
                if same.iter().any(|up| up.label(name) != value) {
                    labels.insert(name);
                }
            }
        }
        Self { by_name, labels }
    }

    /// Returns the names under which some series has a scrape target that is up. `had` is the result of
    /// [`Probe::had_series_text`](super::Probe::had_series_text) with [`Self::labels`].
    pub(crate) fn scraped(&self, had: &Rows<'_>) -> BTreeSet<ScrapeTarget> {
        let scraped = had.named("had").filter(|series| self.is_scraped(series));
        scraped.map(Row::target).collect()
    }

    fn is_scraped(&self, series: &Row<'_>) -> bool {
        let Some(same) = self.by_name.get(&series.target()) else {
            return false;
        };
        let agreement = |up: &Row<'_>| {
            let names = self.labels.iter();
            names.filter(|name| up.label(name) == series.label(name)).count()
        };
        let best = same.iter().map(|up| agreement(up)).max();
        same.iter().any(|up| Some(agreement(up)) == best && up.number > 0.0)
    }
}
