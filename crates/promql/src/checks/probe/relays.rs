//! The probes of scrape targets that relay the series of the target's pods, as a kubelet does for its node (R2).

use std::collections::BTreeSet;

use jiff::SignedDuration;

use super::{NOW, Probe, Rows, row};
use crate::checks::HISTORY;
use crate::checks::facts::ScrapeTarget;
use crate::plan::Leaf;
use crate::quoting::label;

impl Probe<'_> {
    /// Returns the probe of the pods that the series with these matchers have named within `span`.
    pub(crate) fn relayed_text(&self, matchers: &[String], span: SignedDuration) -> Option<String> {
        let labels = &self.own_pods?.labels;
        Some(self.had_series_text(matchers, &BTreeSet::from([&*labels.namespace, &labels.pod]), span))
    }

    /// Reads the result of [`Self::relayed_text`]. Returns `None` if one of `targets` had a series that names no pod of
    /// the target.
    pub(crate) fn relayed(&self, rows: &Rows<'_>, targets: &BTreeSet<ScrapeTarget>) -> Option<BTreeSet<String>> {
        let own = self.own_pods?;
        let mut pods = BTreeSet::new();
        for row in rows.named("had").filter(|row| targets.contains(&row.target())) {
            let pod = row.label(&own.labels.pod);
            if !own.contains(row.label(&own.labels.namespace), pod) {
                return None;
            }
            pods.insert(pod.to_owned());
        }
        if pods.is_empty() { None } else { Some(pods) }
    }

    /// Returns the probe that counts the pods that had samples from a scrape target with these matchers and from another
    /// one at the same time. Each may then have a part of the pod's load, as two gateways do.
    pub(crate) fn shared_pods_text(&self, matchers: &[String]) -> Option<String> {
        let own = self.own_pods?;
        let (pod, leaf) = (label(&own.labels.pod), self.leaf.alone().within(&own.matchers()));
        let sampled = |leaf: &Leaf| leaf.function_over_range("count_over_time", SignedDuration::from_mins(1), NOW);
        let (all, lost) = (sampled(&leaf), sampled(&leaf.within(matchers)));
        let shared = format!("count by ({pod}) (count by ({pod}, job, instance) ({all})) > 1 and on ({pod}) {lost}");
        // A StatefulSet's pod that moves to another node has both for a minute.
        let minutes = format!("count_over_time(({shared})[{}s:1m])", HISTORY.as_secs());
        Some(row("shared", &format!("count({minutes} > 3)")))
    }
}
