//! The probes of the `up` series of the target's pods (R2). Autoscalers never share them.
//!
//! They select pods by namespace and name, so in a store of several clusters they also find another cluster's pods. The
//! labels by which the query selects its series tell those apart.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use autoscaler_core::Failure;
use jiff::SignedDuration;

use super::{NOW, Probe, Row, Rows, row};
use crate::checks::facts::{PodSeries, Scrapes};
use crate::plan::offset_text;
use crate::quoting::label;
use crate::response::PodLabels;

/// The row of the current `up` series. Its value is 1 if any Prometheus could scrape the pod.
const UP: &str = "up";

/// The row of the age of their last samples. A scraper that dies leaves `up` at 1 for five minutes.
const AGE: &str = "age";

impl Probe<'_> {
    /// Returns the probe of the current `up` series.
    pub(crate) fn scrapes_text(&self) -> Option<String> {
        let offset = offset_text(self.leaf.offset);
        let up = self.by_scraped_pod(&self.leaf.selector.labels(), |up| format!("{up}{offset}"))?;
        let times = self.by_scraped_pod(&[], |up| format!("timestamp({up}{offset})"))?;
        let age = format!("time() - ({}) - {times}", self.leaf.offset.as_secs_f64());
        Some(format!("{} or {}", row(UP, &up), row(AGE, &age)))
    }

    /// Returns the probe of the pods that had an `up` series within `span`.
    pub(crate) fn known_scrapes_text(&self, span: SignedDuration) -> Option<String> {
        let seconds = span.as_secs();
        let offset = offset_text(self.leaf.offset);
        let known = self.by_scraped_pod(&[], |up| format!("last_over_time({up}[{seconds}s]{offset})"))?;
        Some(row("known", &known))
    }

    /// Returns the probe of the values that the selector's labels had within `span`.
    pub(crate) fn selected_values_text(&self, span: SignedDuration) -> String {
        let had = self.leaf.alone().function_over_range("last_over_time", span, NOW);
        let labels = self.leaf.selector.labels().join(", ");
        row("selected", &format!("count by ({labels}) ({had})"))
    }

    /// Returns whether the result of [`Self::scrapes_text`] may include another cluster's pods: it has more pods than
    /// `replicas`, and they differ in a label of the selector.
    pub(crate) fn may_have_strangers(&self, rows: &Rows<'_>, replicas: usize) -> bool {
        let up = self.serving(rows);
        let kinds: BTreeSet<_> = up.iter().map(|row| self.selector_labels(row)).collect();
        kinds.len() > 1 && self.count_pods(&up) > replicas
    }

    /// Reads the results of these probes.
    ///
    /// A label may also select a part of the target's pods, such as its leader. So it excludes pods only if those that
    /// remain, or the excluded ones that are up, are as many as the `replicas`. The label that excludes the fewest comes
    /// first.
    pub(crate) fn scrapes(&self, rows: &Rows<'_>, replicas: usize) -> Result<Scrapes, Failure> {
        let mut up = self.serving(rows);
        let selected: BTreeSet<_> = rows.named("selected").flat_map(|it| self.selector_labels(it)).collect();
        let agrees = |row: &Row<'_>, name| row.label(name).is_empty() || selected.contains(&(name, row.label(name)));
        let mut names: Vec<&str> = selected.iter().map(|(name, _)| *name).collect();
        names.sort_by_key(|name| Reverse(up.iter().filter(|row| agrees(row, name)).count()));
        for name in names {
            let (remaining, mut excluded): (Vec<&Row<'_>>, Vec<_>) = up.iter().partition(|row| agrees(row, name));
            excluded.retain(|row| row.number > 0.0);
            if self.count_pods(&remaining).max(self.count_pods(&excluded)) >= replicas {
                up = remaining;
            }
        }
        let pod = |row: &Row<'_>| PodSeries {
            pod: self.pod_of(row).to_owned(),
            target: row.target(),
            age: NOW,
        };
        let mut ages = BTreeMap::new();
        for row in rows.named(AGE) {
            ages.insert((self.pod_of(row), row.target()), row.age()?);
        }
        let scraped = |row: &Row<'_>| PodSeries {
            age: ages.get(&(self.pod_of(row), row.target())).copied().unwrap_or(NOW),
            ..pod(row)
        };
        Ok(Scrapes {
            up: up.into_iter().filter(|row| row.number > 0.0).map(scraped).collect(),
            known: rows.named("known").map(pod).collect(),
            jobs: self.jobs.scraped.clone(),
        })
    }

    /// Returns PromQL that applies `expression` to the `up` series, and aggregates them by pod and by `further` labels.
    fn by_scraped_pod(&self, further: &[&str], expression: impl Fn(String) -> String) -> Option<String> {
        let own = self.own_pods?;
        // The `up` series may use the default labels instead of those in `perPod`.
        let selectors = BTreeSet::from([own.matchers(), own.matchers_on(&PodLabels::default())]);
        let mut labels = BTreeSet::from(["job", "instance", "pod", &own.labels.pod].map(label));
        labels.extend(further.iter().copied().map(str::to_owned));
        let labels = Vec::from_iter(labels).join(", ");
        let series = selectors
            .iter()
            .map(|matchers| expression(format!("up{{{}}}", matchers.join(","))));
        Some(format!(
            "max by ({labels}) ({})",
            series.collect::<Vec<_>>().join(" or ")
        ))
    }

    /// Returns the current `up` series of the pods that count toward the replicas.
    fn serving<'a>(&self, rows: &'a Rows<'a>) -> Vec<&'a Row<'a>> {
        let is_serving = |row: &&Row<'_>| self.own_pods.is_some_and(|own| own.is_serving(self.pod_of(row)));
        rows.named(UP).filter(is_serving).collect()
    }

    /// Counts the pods. A StatefulSet's pods have the same names in each cluster, so the labels count too.
    fn count_pods(&self, up: &[&Row<'_>]) -> usize {
        let pods = up.iter().map(|row| (self.pod_of(row), self.selector_labels(row)));
        pods.collect::<BTreeSet<_>>().len()
    }

    /// Returns the labels that a row has only because the selector has them.
    fn selector_labels<'a>(&self, row: &Row<'a>) -> Vec<(&'a str, &'a str)> {
        let pod = self.own_pods.map_or("pod", |own| &own.labels.pod);
        let mut labels = row.series();
        labels.retain(|(name, _)| !["job", "instance", "pod", pod].contains(name));
        labels
    }

    fn pod_of<'a>(&self, row: &Row<'a>) -> &'a str {
        let named = self.own_pods.map(|own| row.label(&own.labels.pod));
        named.filter(|name| !name.is_empty()).unwrap_or(row.label("pod"))
    }
}
