//! Answers: which sizes has a `StatefulSet` had, revision by revision, and was each shrink preceded by what must precede it?
//!
//! The sizes come from a watch, which tells every revision that the store had; the calls from [`crate::recorder`]. Joined they
//! show what no final state shows: that a member went without proof, or two at a time.

mod ends;
mod following;
mod measure;

use std::collections::{BTreeMap, BTreeSet};

use autoscaler_core::Replicas;
use autoscaler_core::membership::safety::{Removal, Wrong};
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::jiff::{SignedDuration, Timestamp};
use kube::api::{Api, WatchParams};

use crate::plane::ControlPlane;
use crate::recorder::{Call, Heard};
pub use ends::{PodEnd, PodEnds};
use following::{Change, Following};
pub use measure::{RemovalTimes, most_in_transit, removals};

/// One revision of the set.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Revision {
    /// Of etcd.
    pub revision: String,
    /// When the watch told of it: no earlier than it was written.
    pub at: Timestamp,
    /// `spec.replicas`.
    pub replicas: u32,
}

/// All revisions from now on. Dropping it ends the watch.
#[derive(Debug)]
pub struct Revisions(Following<Revision>);

impl Revisions {
    /// Starts watching a set that exists.
    pub async fn watch(plane: &ControlPlane, namespace: &str, name: &str) -> Result<Self, kube::Error> {
        let sets: Api<StatefulSet> = Api::namespaced(following::client(plane), namespace);
        let first = sets.get(name).await?;
        let version = first.metadata.resource_version.clone().unwrap_or_default();
        let only = WatchParams::default().fields(&format!("metadata.name={name}"));
        let told = |event: &Change<StatefulSet>| match event {
            Change::Is(set) | Change::Ended(set) => Some(revision(set)),
        };
        Ok(Self(Following::start(
            sets,
            only,
            version,
            vec![revision(&first)],
            told,
        )))
    }

    /// In order. An error says that some may be missing, and then nothing can be said of any.
    pub fn seen(&self) -> Result<Vec<Revision>, String> {
        self.0.seen()
    }
}

fn revision(set: &StatefulSet) -> Revision {
    let replicas = set.spec.as_ref().and_then(|spec| spec.replicas).unwrap_or(1);
    Revision {
        revision: set.metadata.resource_version.clone().unwrap_or_default(),
        at: Timestamp::now(),
        replicas: u32::try_from(replicas).unwrap_or_default(),
    }
}

/// How the calls of one system are read.
#[derive(Debug, Clone, Copy)]
pub struct Reading {
    /// The pod that this call makes leave for good, by name.
    pub removes: fn(&Call) -> Option<String>,
    /// Whether this answer of a member tells of clients that are connected to it.
    pub serves: fn(&Call) -> bool,
    /// The pods that this answer lists as members.
    pub lists: fn(&Call) -> Option<BTreeSet<String>>,
    /// How old a survivor's word may be when the size is lowered, with what a busy machine adds.
    pub proof: SignedDuration,
    /// How often one pod may be told to leave.
    pub times: usize,
}

/// A call that makes a pod leave for good.
struct Leave {
    at: Timestamp,
    pod: String,
    /// Of the pod that was asked.
    uid: String,
}

/// Every way in which these revisions and calls break the rules of a shrink; `start` is the set's first ordinal.
pub fn broken_rules(set: &str, start: u32, revisions: &[Revision], calls: &[Call], reading: &Reading) -> Vec<String> {
    let pod = |ordinal: u32| format!("{set}-{}", start + ordinal);
    let leave = |call: &Call| {
        let (at, uid) = (call.at, call.callee.uid.clone());
        (reading.removes)(call).map(|pod| Leave { at, pod, uid })
    };
    let leaves: Vec<Leave> = calls
        .iter()
        .filter(|call| call.is_passed_on)
        .filter_map(leave)
        .collect();
    let shrinks: Vec<_> = revisions
        .windows(2)
        .filter(|pair| pair[1].replicas < pair[0].replicas)
        .collect();
    let wrong = |pair: &&[Revision]| {
        let came = came(pair[1].replicas, pair[1].at, revisions);
        wrongs_of(pair, pod, &leaves, came, calls, reading)
    };
    let mut broken: Vec<String> = shrinks.iter().flat_map(wrong).collect();
    broken.extend(overlaps(&leaves, &shrinks, pod));
    let mut told: BTreeMap<(&String, &String), usize> = BTreeMap::new();
    for Leave { pod, uid, .. } in &leaves {
        *told.entry((pod, uid)).or_default() += 1;
    }
    let too_often = told.into_iter().filter(|(_, times)| *times > reading.times);
    broken.extend(too_often.map(|((leaver, _), times)| format!("{leaver}: {} ({times} times)", Wrong::ToldTwice)));
    broken
}

/// All that is wrong with one shrink, by whatever was called before it. Its pod is there since `came`.
fn wrongs_of(
    pair: &[Revision],
    pod: impl Fn(u32) -> String,
    leaves: &[Leave],
    came: Timestamp,
    calls: &[Call],
    reading: &Reading,
) -> Vec<String> {
    let (before, after) = (&pair[0], &pair[1]);
    let member = pod(after.replicas);
    let doubt = |survivor: String| {
        let doubt = affirms(&survivor, &member, after.at, calls, reading).err()?;
        Some(format!("{survivor} {doubt}"))
    };
    let doubts: Vec<String> = (0..after.replicas).map(pod).filter_map(doubt).collect();
    let told = leaves
        .iter()
        .rfind(|leave| leave.pod == member && (came..=after.at).contains(&leave.at));
    let removal = Removal {
        from: Replicas::new(before.replicas),
        to: Replicas::new(after.replicas),
        is_that_pod: told.is_some(),
        is_affirmed: doubts.is_empty(),
        is_quiet: !told.is_some_and(|told| served(&member, told.at, after.at, calls, reading)),
    };
    let told = |wrong: Wrong| {
        let why = if wrong == Wrong::NotAffirmed {
            format!(": {}", doubts.join(", "))
        } else {
            String::new()
        };
        format!("{member} went at {}: {wrong}{why}", after.revision)
    };
    removal.wrongs().into_iter().map(told).collect()
}

/// When the pod of this place was last wanted anew before a moment, as far back as the revisions go.
fn came(place: u32, until: Timestamp, revisions: &[Revision]) -> Timestamp {
    let mut pairs = revisions.windows(2).filter(|pair| pair[1].at < until);
    let grown = pairs.rfind(|pair| pair[0].replicas <= place && pair[1].replicas > place);
    grown.map_or(Timestamp::MIN, |pair| pair[1].at)
}

/// Whether the leaver told of clients after a survivor had said that it is gone: it was started again, and serves alone.
fn served(leaver: &str, told: Timestamp, at: Timestamp, calls: &[Call], reading: &Reading) -> bool {
    let answers = || calls.iter().filter_map(|call| Some((call.answered?, call)));
    let is_without = |call: &Call| (reading.lists)(call).is_some_and(|listed| !listed.contains(leaver));
    let gone = answers().filter(|(answered, call)| *answered >= told && is_without(call));
    let Some(gone) = gone.map(|(answered, _)| answered).min() else {
        return false;
    };
    let mut later = answers().filter(|(answered, call)| (gone..at).contains(answered) && call.callee.pod == leaver);
    later.any(|(_, call)| (reading.serves)(call))
}

/// The survivor's last word before the shrink must be new, and must not list the leaver.
fn affirms(survivor: &str, leaver: &str, at: Timestamp, calls: &[Call], reading: &Reading) -> Result<(), String> {
    let words = calls
        .iter()
        .filter(|call| call.callee.pod == survivor && call.heard == Heard::Status(200));
    let told = words.filter_map(|call| Some((call.answered?, (reading.lists)(call)?)));
    let last = told
        .filter(|(answered, _)| *answered <= at)
        .max_by_key(|(answered, _)| *answered);
    let (answered, listed) = last.ok_or("was never asked")?;
    if listed.contains(leaver) {
        return Err("still listed it".to_owned());
    }
    let age = at.duration_since(answered);
    if age > reading.proof {
        return Err(format!("had said so {age:#} ago"));
    }
    Ok(())
}

/// Between the first call that makes a pod leave and the shrink that ends it, no other pod may be told to.
fn overlaps(leaves: &[Leave], shrinks: &[&[Revision]], pod: impl Fn(u32) -> String) -> Vec<String> {
    let ended = |leave: &Leave| {
        let of_it = shrinks
            .iter()
            .filter(|pair| pod(pair[1].replicas) == leave.pod && pair[1].at >= leave.at);
        of_it.map(|pair| pair[1].at).min()
    };
    let overlap = |(index, leave): (usize, &Leave)| {
        let end = ended(leave);
        let other = leaves[index + 1..]
            .iter()
            .find(|later| later.pod != leave.pod && end.is_none_or(|end| later.at < end));
        other.map(|other| format!("{} while {} was leaving: {}", other.pod, leave.pod, Wrong::TwoLeave))
    };
    leaves.iter().enumerate().filter_map(overlap).collect()
}

#[cfg(test)]
mod tests;
