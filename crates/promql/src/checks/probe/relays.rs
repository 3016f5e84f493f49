//! The probes of scrape targets that relay the series of the target's pods, as a kubelet does for its node (R2).

use std::collections::BTreeSet;

use jiff::SignedDuration;

use super::{NOW, Probe, Rows, row};
use crate::checks::HISTORY;
use crate::checks::facts::ScrapeTarget;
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
        Some(pods).filter(|pods| !pods.is_empty())
    }

    /// Returns the probe that counts the pods that have always had a second scrape target beside those with these
    /// matchers. Each may then have a part of the pod's load, as two gateways do.
    pub(crate) fn shared_pods_text(&self, matchers: &[String]) -> Option<String> {
        let own = self.own_pods?;
        let (pod, leaf) = (label(&own.labels.pod), self.leaf.alone().within(&own.matchers()));
        let (all, lost) = (leaf.instant(NOW), leaf.within(matchers).instant(NOW));
        let targets = format!("count by ({pod}) (count by ({pod}, job, instance) ({all})) and on ({pod}) {lost}");
        let seconds = HISTORY.as_secs();
        Some(row(
            "shared",
            &format!("count(min_over_time(({targets})[{seconds}s:1m]) > 1)"),
        ))
    }
}
