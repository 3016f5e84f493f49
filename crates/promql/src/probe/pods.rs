//! Which series belong to the target's own pods, told by their names.

use autoscaler_core::Replicas;
use regex_lite::Regex;

use crate::answer::{Indexed, Pick, Value};

/// The target's own pods.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OwnPods {
    /// How many are Ready.
    pub ready: Replicas,
    /// Their namespace.
    pub namespace: String,
    /// Their names.
    pub names: PodNames,
}

impl OwnPods {
    /// Matchers that select their series. Prometheus servers of a single namespace may not label it.
    pub(super) fn matchers(&self) -> [String; 2] {
        let Self {
            ready: _,
            namespace,
            names: PodNames(names),
        } = self;
        [
            format!("namespace=~{}", quoted(&format!("({}|)", escaped(namespace)))),
            format!("pod=~{}", quoted(names)),
        ]
    }

    /// How many of a group's series the same matchers would select.
    pub(crate) fn among(&self, pods: &Indexed, group: &Pick) -> u64 {
        let within = |namespace: &str| {
            let mut group = group.clone();
            let picked = group.0.entry("namespace".to_owned()).or_insert(namespace.to_owned());
            match (picked == namespace).then(|| pods.picked(&group).value) {
                Some(Value::Vector(series)) => series,
                Some(Value::Scalar(_) | Value::Other) | None => Vec::new(),
            }
        };
        let series = [within(&self.namespace), within("")].concat();
        let mut pods = series.iter().filter_map(|series| series.labels.get("pod")).peekable();
        let names = pods
            .peek()
            .and_then(|_| Regex::new(&format!("^(?:{})$", self.names.0)).ok());
        names.map_or(0, |names| pods.filter(|pod| names.is_match(pod)).count() as u64)
    }
}

/// Matchers that select the series with these labels.
pub(crate) fn matchers(Pick(labels): &Pick) -> Vec<String> {
    labels
        .iter()
        .map(|(name, value)| format!("{name}={}", quoted(value)))
        .collect()
}

/// What the series of the target's own pods are labelled with, in a query of every pod.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OwnLabels {
    /// The label of the namespace, and its name.
    pub namespace: (String, String),
    /// The label of the pod, and how the pods are called, where that is known.
    pub pods: Option<(String, PodNames)>,
}

impl OwnLabels {
    /// Matchers that select them, and fewer of them for a query that makes the label of the pod itself.
    pub(crate) fn matchers(&self) -> Vec<Vec<String>> {
        let (label, name) = &self.namespace;
        let namespace = format!("{label}={}", quoted(name));
        let pods = self.pods.as_ref().map(|(label, PodNames(names))| {
            let pods = format!("{label}=~{}", quoted(names));
            vec![namespace.clone(), pods]
        });
        pods.into_iter().chain([vec![namespace]]).collect()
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
///
/// A selector is compared with the Ready pods only if it holds a series of such a pod: the requests that an ingress
/// controller counts are labelled with the controller's pods, and say nothing about ours.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PodNames(pub(super) String);

impl PodNames {
    /// A matcher for the series of all other pods, and of none.
    pub(crate) fn others(&self) -> String {
        format!("pod!~{}", quoted(&self.0))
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
fn escaped(name: &str) -> String {
    let mut text = String::with_capacity(name.len());
    for character in name.chars() {
        if !character.is_ascii_alphanumeric() && character != '-' {
            text.push('\\');
        }
        text.push(character);
    }
    text
}

/// A PromQL string.
fn quoted(text: &str) -> String {
    format!(
        "\"{}\"",
        text.replace('\\', r"\\").replace('"', "\\\"").replace('\n', "\\n")
    )
}
