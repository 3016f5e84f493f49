//! The patterns by which controllers name a workload's pods.

use std::collections::BTreeSet;

use regex_lite::Regex;

use crate::quoting::{escaped, label, quoted};

/// The pattern of the random suffix that the API server adds to a generated name (`alphanums` in
/// `k8s.io/apimachinery/pkg/util/rand`).
const RANDOM: &str = "[bcdfghjklmnpqrstvwxz2456789]{5}";

/// The pattern of a pod template hash: a 32-bit number whose up to ten digits are each encoded as one character
/// (`SafeEncodeString` in `k8s.io/apimachinery/pkg/util/rand`).
const HASH: &str = "[bcdf4-9]{1,10}";

/// The length to which the API server truncates the prefix of a generated name (`maxGeneratedNameLength` in
/// `k8s.io/apiserver/pkg/storage/names`).
const KEPT: usize = 58;

/// The maximum length of a list of pod names. A probe of a query with `perPod` repeats it a dozen times, and
/// VictoriaMetrics accepts 16 KiB.
const MAX_LIST_BYTES: usize = 256;

/// The pattern of a workload's pod names, as an anchored regular expression (RE2).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PodNames(pub(crate) String);

impl PodNames {
    /// Returns a matcher on a label, with the operator `=~` or `!~`.
    pub(crate) fn matcher(&self, name: &str, operator: &str) -> String {
        format!("{}{operator}{}", label(name), quoted(&self.0))
    }

    /// Compiles the pattern.
    pub(crate) fn regex(&self) -> Option<Regex> {
        Regex::new(&format!("^(?:{})$", self.0)).ok()
    }

    /// Returns the pattern of a workload's pods. Returns `None` if its kind has no known pattern, or if the pods of
    /// another workload could match it.
    pub fn for_workload(group: &str, kind: &str, name: &str) -> Option<Self> {
        match (group, kind) {
            ("apps", "StatefulSet") => Some(Self::for_stateful_set(name)),
            _ if Self::may_be_shared(name) => None,
            ("apps", "Deployment") | ("argoproj.io", "Rollout") => Some(Self::for_deployment(name)),
            ("apps", "ReplicaSet") | ("", "ReplicationController") => Some(Self::for_replica_set(name)),
            _ => None,
        }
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

    /// Returns a pattern that matches exactly these pod names. If that is too long for a probe, any text matches after
    /// their last hyphen. Returns `None` if that is still too long.
    pub fn for_pods(names: &[&str]) -> Option<Self> {
        let exact = names.iter().copied().map(escaped).collect::<Vec<_>>().join("|");
        if exact.len() <= MAX_LIST_BYTES {
            return Some(Self(exact));
        }
        let widened = |name: &&str| match name.rsplit_once('-') {
            Some((prefix, _)) => format!("{}-[^-]+", escaped(prefix)),
            None => escaped(name),
        };
        let patterns: BTreeSet<String> = names.iter().map(widened).collect();
        let pattern = Vec::from_iter(patterns).join("|");
        (pattern.len() <= MAX_LIST_BYTES).then_some(Self(pattern))
    }

    /// Returns whether a workload's name is so long that its pod names truncate it. The pattern may then also match the
    /// pods of another workload.
    pub fn may_be_shared(workload: &str) -> bool {
        workload.len() >= KEPT
    }
}
