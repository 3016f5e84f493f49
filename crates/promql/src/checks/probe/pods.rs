//! Identifies the series of the target's own pods by the pods' names.

use std::collections::BTreeSet;
use std::sync::OnceLock;

use regex_lite::Regex;

use crate::checks::ProbeContext;
use crate::checks::supplier::POD_LABELS;
use crate::pod_names::PodNames;
use crate::quoting::{escaped, label, quoted};
use crate::response::PodLabels;

/// A filter for the series of the target's pods, by a pod label and a namespace label.
#[derive(Debug)]
pub(crate) struct OwnPods<'a> {
    pub(crate) labels: PodLabels,
    namespace: &'a str,
    names: &'a PodNames,
    pattern: OnceLock<Option<Regex>>,
    serving: Option<Regex>,
}

impl<'a> OwnPods<'a> {
    /// Returns `None` if the names of the target's pods are unknown.
    pub(crate) fn new(context: &'a ProbeContext) -> Option<Self> {
        Some(Self {
            labels: context.per_pod.clone().unwrap_or_default(),
            namespace: &context.namespace,
            names: context.pod_names.as_ref()?,
            pattern: OnceLock::new(),
            serving: context.serving_pods.as_ref().and_then(PodNames::regex),
        })
    }

    /// Returns the matchers that select the pods' series.
    pub(crate) fn matchers(&self) -> Vec<String> {
        self.matchers_on(&self.labels)
    }

    /// Returns the matchers on these labels. The namespace label may be absent, because a Prometheus for a single
    /// namespace may not add it.
    pub(crate) fn matchers_on(&self, labels: &PodLabels) -> Vec<String> {
        let namespace = quoted(&format!("({}|)", escaped(self.namespace)));
        vec![
            format!("{}=~{namespace}", label(&labels.namespace)),
            self.names.matcher(&labels.pod, "=~"),
        ]
    }

    /// Returns one matcher for each usual label in which a series can name a pod of the target.
    pub(crate) fn alternative_matchers(&self) -> Vec<String> {
        let mut labels = BTreeSet::from(POD_LABELS);
        labels.insert(&self.labels.pod);
        labels.iter().map(|name| self.names.matcher(name, "=~")).collect()
    }

    /// Returns whether a pod of the target counts toward its replicas. The pods of a preview do not.
    pub(crate) fn is_serving(&self, pod: &str) -> bool {
        self.serving.as_ref().is_none_or(|serving| serving.is_match(pod))
    }

    /// Returns whether [`Self::matchers`] selects a pod.
    pub(crate) fn contains(&self, namespace: &str, pod: &str) -> bool {
        let is_named = || {
            self.pattern
                .get_or_init(|| self.names.regex())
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
