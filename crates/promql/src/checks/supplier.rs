//! Decides who supplies a series: the target's pods, another workload, or an unknown one (R2).

use std::collections::{BTreeMap, BTreeSet};

use autoscaler_core::Replicas;

use crate::pod_names::PodNames;

/// The labels that name a pod in the Prometheus Operator, in OTLP, and in older scrape configurations. If an exporter
/// relays a pod's series, Prometheus renames their `pod` to `exported_pod`.
pub(super) const POD_LABELS: [&str; 4] = ["pod", "exported_pod", "k8s_pod_name", "kubernetes_pod_name"];

/// The labels that identify the process that a series comes from, also behind a collector or a federation.
pub(super) const INSTANCE_LABELS: [&str; 2] = ["instance", "exported_instance"];

/// The maximum number of series that are examined for each selector.
pub(super) const MAX_SERIES: usize = 64;

/// The labels of one series, as pairs of a name and a value.
pub type SeriesLabels<'a> = Vec<(&'a str, &'a str)>;

/// The workload that supplies some series.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Supplier {
    /// The target's pods.
    Own,
    /// Another workload.
    Other,
    /// The labels do not tell, as with a recording rule.
    Unknown,
}

/// What is known about the target's pods.
#[derive(Debug, Clone, Copy, Default)]
pub struct KnownPods<'a> {
    /// The pattern of their names, which also matches pods that no longer exist.
    pub names: Option<&'a PodNames>,
    /// The names and addresses of the current pods.
    pub addresses: &'a [String],
    /// The most pods that have been Ready at the same time. If it is 0, the number of instances tells nothing.
    pub peak_ready: Replicas,
}

impl KnownPods<'_> {
    /// Returns who supplies these series. The caller must pass at least one for each instance.
    pub fn supplier(&self, series: &[SeriesLabels<'_>]) -> Supplier {
        let pattern = self.names.and_then(PodNames::regex);
        let is_own = |value| self.has_address(value) || pattern.as_ref().is_some_and(|it| it.is_match(value));
        if series.iter().flatten().any(|(_, value)| is_own(value)) {
            return Supplier::Own;
        }
        let mut instances = BTreeSet::new();
        let mut instance_of_pod = BTreeMap::new();
        for labels in series {
            let value = |label| labels.iter().find(|(name, _)| *name == label).map(|(_, value)| *value);
            let [pod, relayed_pod @ ..] = POD_LABELS.map(value);
            if relayed_pod.iter().any(Option::is_some) {
                continue;
            }
            match (pod, INSTANCE_LABELS.map(value)) {
                // With `honor_labels`, a collector's pod has several instances that are no scrape targets.
                (Some(pod), [instance, None]) => {
                    let has_several = *instance_of_pod.entry(pod).or_insert(instance) != instance;
                    if has_several && self.peak_ready == Replicas::ZERO {
                        return Supplier::Unknown;
                    }
                }
                (_, [None, _]) => return Supplier::Unknown,
                // Beside `exported_instance`, the label `pod` names the collector.
                (_, process) => {
                    instances.insert(process);
                }
            }
        }
        // If the target's pods supplied these series, each would be an instance. At `MAX_SERIES`, the probe may have left
        // out further instances.
        let are_too_few = instances.len() * 2 <= self.peak_ready.get() as usize && instances.len() < MAX_SERIES;
        if pattern.is_some() && are_too_few {
            Supplier::Other
        } else {
            Supplier::Unknown
        }
    }

    /// Returns whether a label value names one of the current pods, as in `web-0`, `10.0.0.7:8080`, `[fd00::7]:8080` or
    /// `web-0.web.shop.svc:8080`.
    pub(super) fn has_address(&self, label: &str) -> bool {
        let host = label.rsplit_once(':').map_or(label, |(host, _)| host);
        let host = host.trim_matches(['[', ']']);
        let name = host.split('.').next().unwrap_or(host);
        self.addresses
            .iter()
            .any(|own| [label, host, name].contains(&own.as_str()))
    }
}
