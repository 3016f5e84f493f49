//! Which series belong to the target's own pods, told by their names.

use std::sync::OnceLock;

use regex_lite::Regex;

use crate::answer::{Pick, PodLabels};
use crate::checks::ProbeContext;

/// Recognizes the series of the target's pods, by a pod label and a namespace label.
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

    /// Returns the same pods by the labels `pod` and `namespace`, which `up` may have instead of those of `perPod`.
    pub(crate) fn with_default_labels(&self) -> Self {
        Self {
            labels: PodLabels::default(),
            pattern: OnceLock::new(),
            ..*self
        }
    }

    /// Returns the matchers that select their series. A Prometheus for a single namespace may not add that label.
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

/// Returns the sets of matchers that select the series of a query with `perPod`, the narrowest first.
///
/// The query may read the series of other workloads too, and may set the pod label itself.
pub(crate) fn per_pod_matchers(context: &ProbeContext) -> Vec<Vec<String>> {
    let Some(labels) = &context.per_pod else {
        return Vec::new();
    };
    let namespace = format!("{}={}", label(&labels.namespace), quoted(&context.namespace));
    let names = context.pod_names.as_ref();
    let pods = names.map(|names| vec![namespace.clone(), names.matcher(&labels.pod, "=~")]);
    pods.into_iter().chain([vec![namespace]]).collect()
}

/// Matchers that select the series with these labels.
pub(crate) fn matchers(Pick(labels): &Pick) -> Vec<String> {
    labels
        .iter()
        .map(|(name, value)| format!("{}={}", label(name), quoted(value)))
        .collect()
}

/// Returns a label name as PromQL writes it. Only a name that needs quotes gets them, because Prometheus 2 rejects them.
pub fn label(name: &str) -> String {
    let is_legacy = name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
    if is_legacy && !name.starts_with(|c: char| c.is_ascii_digit()) {
        name.to_owned()
    } else {
        quoted(name)
    }
}

/// What the API server completes a name with: five of the characters of which no words can be made
/// (`k8s.io/apimachinery/pkg/util/rand`, `alphanums`).
const RANDOM: &str = "[bcdfghjklmnpqrstvwxz2456789]{5}";

/// The hash of a pod template: a number of 32 bits, with each of its ten digits spelt as one of the same characters (there,
/// `SafeEncodeString`).
const HASH: &str = "[bcdf4-9]{1,10}";

/// How much is kept of a name that is completed so (`maxGeneratedNameLength` in `k8s.io/apiserver/pkg/storage/names`).
const KEPT: usize = 58;

/// The names that a kind of workload gives its pods, as an anchored regular expression (RE2).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PodNames(pub(super) String);

impl PodNames {
    /// Returns a matcher on a label, with the operator `=~` or `!~`.
    pub(crate) fn matcher(&self, name: &str, operator: &str) -> String {
        format!("{}{operator}{}", label(name), quoted(&self.0))
    }

    /// `<name>-<ordinal>`.
    pub fn of_stateful_set(name: &str) -> Self {
        Self(format!("{}-[0-9]+", escaped(name)))
    }

    /// `<name>-<template hash>-<random>`. The pods of a `DaemonSet` `<name>-agent` are called almost so, but for the letters.
    pub fn of_deployment(name: &str) -> Self {
        const LONGEST_HASH: usize = "-1234567890-".len();
        let whole = format!("{}-{HASH}-{RANDOM}", escaped(name));
        match KEPT.checked_sub(name.len()) {
            Some(LONGEST_HASH..) => Self(whole),
            // Cut within the hash.
            Some(left @ 1..) => Self(format!("{whole}|{}-[bcdf4-9]{{{}}}{RANDOM}", escaped(name), left - 1)),
            Some(0) | None => Self::of_cut(name),
        }
    }

    /// `<name>-<random>`.
    pub fn of_replica_set(name: &str) -> Self {
        if name.len() < KEPT {
            Self(format!("{}-{RANDOM}", escaped(name)))
        } else {
            Self::of_cut(name)
        }
    }

    fn of_cut(name: &str) -> Self {
        let kept: String = name.chars().take(KEPT).collect();
        Self(format!("{}{RANDOM}", escaped(&kept)))
    }

    /// These, one by one.
    pub fn of_pods<'a>(names: impl IntoIterator<Item = &'a str>) -> Self {
        Self(names.into_iter().map(escaped).collect::<Vec<String>>().join("|"))
    }

    /// Whether so little is left of the name of a workload that the pods of another one may be called the same.
    pub fn may_be_shared(workload: &str) -> bool {
        workload.len() >= KEPT
    }
}

/// Names of Kubernetes objects hold letters, digits, `-` and `.`, of which only the dot means something to RE2; what
/// is none of these stands for itself too.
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

/// A PromQL string.
pub(crate) fn quoted(text: &str) -> String {
    format!(
        "\"{}\"",
        text.replace('\\', r"\\").replace('"', "\\\"").replace('\n', "\\n")
    )
}
