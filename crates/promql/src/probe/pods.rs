//! Identifies the series of the target's own pods by the pods' names.

use std::sync::OnceLock;

use regex_lite::Regex;

use crate::checks::ProbeContext;
use crate::response::{Pick, PodLabels};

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

/// Formats a label name for PromQL. Quotes the name only if necessary, because Prometheus 2 rejects quoted label names.
pub fn label(name: &str) -> String {
    let is_legacy = name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
    if is_legacy && !name.starts_with(|c: char| c.is_ascii_digit()) {
        name.to_owned()
    } else {
        quoted(name)
    }
}

/// The pattern of the random suffix that the API server adds to a generated name (`alphanums` in
/// `k8s.io/apimachinery/pkg/util/rand`).
const RANDOM: &str = "[bcdfghjklmnpqrstvwxz2456789]{5}";

/// The pattern of a pod template hash: a 32-bit number whose up to ten digits are each encoded as one character
/// (`SafeEncodeString` in `k8s.io/apimachinery/pkg/util/rand`).
const HASH: &str = "[bcdf4-9]{1,10}";

/// The length to which the API server truncates the prefix of a generated name (`maxGeneratedNameLength` in
/// `k8s.io/apiserver/pkg/storage/names`).
const KEPT: usize = 58;

/// The pattern of a workload's pod names, as an anchored regular expression (RE2).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PodNames(pub(super) String);

impl PodNames {
    /// Returns a matcher on a label, with the operator `=~` or `!~`.
    pub(crate) fn matcher(&self, name: &str, operator: &str) -> String {
        format!("{}{operator}{}", label(name), quoted(&self.0))
    }

    /// Returns the pattern for a StatefulSet's pods: `<name>-<ordinal>`.
    pub fn for_stateful_set(name: &str) -> Self {
        Self(format!("{}-[0-9]+", escaped(name)))
    }

    /// Returns the pattern for a Deployment's pods: `<name>-<template hash>-<random>`. A hash uses only certain
    /// characters, so the pattern does not match the pods of a `DaemonSet` such as `<name>-agent`.
    pub fn for_deployment(name: &str) -> Self {
        const LONGEST_HASH: usize = "-1234567890-".len();
        let whole = format!("{}-{HASH}-{RANDOM}", escaped(name));
        match KEPT.checked_sub(name.len()) {
            Some(LONGEST_HASH..) => Self(whole),
            // The pod name may be truncated within the hash.
            Some(left @ 1..) => Self(format!("{whole}|{}-[bcdf4-9]{{{}}}{RANDOM}", escaped(name), left - 1)),
            Some(0) | None => Self::from_truncated(name),
        }
    }

    /// Returns the pattern for a ReplicaSet's pods: `<name>-<random>`.
    pub fn for_replica_set(name: &str) -> Self {
        if name.len() < KEPT {
            Self(format!("{}-{RANDOM}", escaped(name)))
        } else {
            Self::from_truncated(name)
        }
    }

    fn from_truncated(name: &str) -> Self {
        let kept: String = name.chars().take(KEPT).collect();
        Self(format!("{}{RANDOM}", escaped(&kept)))
    }

    /// Returns a pattern that matches exactly these pod names.
    pub fn for_pods<'a>(names: impl IntoIterator<Item = &'a str>) -> Self {
        Self(names.into_iter().map(escaped).collect::<Vec<String>>().join("|"))
    }

    /// Returns whether a workload's name is so long that its pod names truncate it. The pattern may then also match the
    /// pods of another workload.
    pub fn may_be_shared(workload: &str) -> bool {
        workload.len() >= KEPT
    }
}

/// Escapes all punctuation except `-` for an RE2 pattern. In a valid Kubernetes name, this affects only `.`.
pub(crate) fn escaped(name: &str) -> String {
    let mut text = String::with_capacity(name.len());
    for character in name.chars() {
        if character.is_ascii_punctuation() && character != '-' {
            text.push('\\');
        }
        text.push(character);
    }
    text
}

/// Quotes `text` as a PromQL string.
pub(crate) fn quoted(text: &str) -> String {
    format!(
        "\"{}\"",
        text.replace('\\', r"\\").replace('"', "\\\"").replace('\n', "\\n")
    )
}
