//! Identifies the series of the target's own pods by the pods' names.

use std::collections::BTreeSet;
use std::sync::OnceLock;

use regex_lite::Regex;

use crate::checks::ProbeContext;
use crate::pod_names::PodNames;
use crate::quoting::{escaped, label, quoted};
use crate::response::{Pick, PodLabels};

/// The labels that name a pod in the Prometheus Operator, in OTLP, and in older scrape configurations. If an exporter
/// relays a pod's series, Prometheus renames their `pod` to `exported_pod`.
const POD_LABELS: [&str; 4] = ["pod", "exported_pod", "k8s_pod_name", "kubernetes_pod_name"];

/// A filter for the series of the target's pods, by a pod label and a namespace label.
#[derive(Debug)]
pub(crate) struct OwnPods<'a> {
    pub(crate) labels: PodLabels,
    namespace: &'a str,
    names: &'a PodNames,
    pattern: OnceLock<Option<Regex>>,
}

impl<'a> OwnPods<'a> {
    /// Returns `None` if the names of the target's pods are unknown.
    pub(crate) fn new(context: &'a ProbeContext) -> Option<Self> {
        Some(Self {
            labels: context.per_pod.clone().unwrap_or_default(),
            namespace: &context.namespace,
            names: context.pod_names.as_ref()?,
            pattern: OnceLock::new(),
        })
    }

    /// Returns the same filter with the default labels `pod` and `namespace`. The `up` series may use those instead of
    /// the labels configured in `perPod`.
    pub(crate) fn with_default_labels(&self) -> Self {
        Self {
            labels: PodLabels::default(),
            pattern: OnceLock::new(),
            ..*self
        }
    }

    /// Returns the matchers that select the pods' series. The namespace label may be absent, because a Prometheus for a
    /// single namespace may not add it.
    pub(crate) fn matchers(&self) -> Vec<String> {
        let namespace = quoted(&format!("({}|)", escaped(self.namespace)));
        vec![
            format!("{}=~{namespace}", label(&self.labels.namespace)),
            self.names.matcher(&self.labels.pod, "=~"),
        ]
    }

    /// Returns alternative sets of matchers for the series that name a pod of the target in any usual label, or no pod.
    pub(crate) fn matchers_unless_foreign(&self) -> Vec<Vec<String>> {
        let mut labels = BTreeSet::from(POD_LABELS);
        labels.insert(&self.labels.pod);
        let unnamed = labels.iter().map(|name| format!(r#"{}="""#, label(name))).collect();
        let own = labels.iter().map(|name| vec![self.names.matcher(name, "=~")]);
        own.chain([unnamed]).collect()
    }

    /// Returns whether [`Self::matchers`] selects a pod.
    pub(crate) fn contains(&self, namespace: &str, pod: &str) -> bool {
        let compile = || Regex::new(&format!("^(?:{})$", self.names.0)).ok();
        let is_named = || {
            self.pattern
                .get_or_init(compile)
                .as_ref()
                .is_some_and(|names| names.is_match(pod))
        };
        ["", self.namespace].contains(&namespace) && is_named()
    }
}

/// Returns the alternative sets of matchers for the series of a query with `perPod`, the narrowest first.
///
/// The narrowest set excludes the series of other workloads. It matches nothing if the query sets the pod label itself,
/// so a wider set follows.
pub(crate) fn per_pod_matchers(context: &ProbeContext) -> Vec<Vec<String>> {
    let Some(labels) = &context.per_pod else {
        return Vec::new();
    };
    let namespace = format!("{}={}", label(&labels.namespace), quoted(&context.namespace));
    let names = context.pod_names.as_ref();
    let pods = names.map(|names| vec![namespace.clone(), names.matcher(&labels.pod, "=~")]);
    pods.into_iter().chain([vec![namespace]]).collect()
}

/// Returns the matchers that select the series with these label values.
pub(crate) fn matchers(Pick(labels): &Pick) -> Vec<String> {
    labels
        .iter()
        .map(|(name, value)| format!("{}={}", label(name), quoted(value)))
        .collect()
}
