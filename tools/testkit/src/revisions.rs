//! Records every revision of a StatefulSet's replica count, and checks that each scale-down was safe.
//!
//! The revisions come from a watch, and the calls to members from [`crate::recorder`]. Together they reveal what the
//! final state cannot: that a pod was removed without proof that its member had left, or that two left at once.

mod ends;
mod following;
mod measure;

use std::collections::{BTreeMap, BTreeSet};

use autoscaler_core::Replicas;
use autoscaler_core::membership::safety::Removal;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::jiff::{SignedDuration, Timestamp};
use kube::api::{Api, ListParams, WatchParams};

use crate::plane::ControlPlane;
use crate::recorder::{Call, Heard};
pub use autoscaler_core::membership::safety::Wrong;
pub use ends::{PodEnd, PodEnds};
use following::{Change, Following};
pub use measure::{RemovalTimes, most_in_transit, removals};

/// One revision of the StatefulSet.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Revision {
    /// The `resourceVersion`, which is etcd's revision.
    pub revision: String,
    /// The time when the watch delivered the revision, which is no earlier than the write.
    pub at: Timestamp,
    /// `spec.replicas`.
    pub replicas: u32,
}

/// A recorder of all future revisions of a StatefulSet. Dropping it ends the watch.
#[derive(Debug)]
pub struct Revisions(Following<Revision>);

impl Revisions {
    /// Starts watching an existing StatefulSet.
    pub async fn watch(plane: &ControlPlane, namespace: &str, name: &str) -> Result<Self, kube::Error> {
        let sets: Api<StatefulSet> = Api::namespaced(following::client(plane), namespace);
        let selector = format!("metadata.name={name}");
        // The watch starts at the list's revision, because the StatefulSet's own may have left the watch cache.
        let listed = sets.list(&ListParams::default().fields(&selector)).await?;
        let version = listed.metadata.resource_version.unwrap_or_default();
        let known = listed.items.iter().map(revision).collect();
        let only = WatchParams::default().fields(&selector);
        let extract = |event: &Change<StatefulSet>| match event {
            Change::Is(set) | Change::Ended(set) => Some(revision(set)),
        };
        Ok(Self(Following::start(sets, only, version, known, extract)))
    }

    /// Returns the revisions in order. Fails if the watch has ended, because some may then be missing.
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

/// The rules for interpreting the recorded calls of one clustered system.
#[derive(Debug, Clone, Copy)]
pub struct Reading {
    /// Returns the name of the pod that a call permanently removes from the cluster, if any.
    pub removes: fn(&Call) -> Option<String>,
    /// Returns whether a member's response shows that clients are connected to it.
    pub serves: fn(&Call) -> bool,
    /// Returns the pods that a response lists as members.
    pub lists: fn(&Call) -> Option<BTreeSet<String>>,
    /// The maximum age of a survivor's member list at a scale-down, including slack for a busy machine.
    pub proof: SignedDuration,
    /// The maximum number of leave calls for one pod.
    pub times: usize,
}

/// A call that permanently removes a pod's member from the cluster.
struct Leave {
    at: Timestamp,
    pod: String,
    /// The UID of the pod that received the call.
    uid: String,
}

/// Describes every violation of the scale-down rules in these revisions and calls. `start` is the set's first ordinal.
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
    let scale_downs: Vec<_> = revisions
        .windows(2)
        .filter(|pair| pair[1].replicas < pair[0].replicas)
        .collect();
    let wrong = |pair: &&[Revision]| {
        let added_at = added_at(pair[1].replicas, pair[1].at, revisions);
        violations(pair, pod, &leaves, added_at, calls, reading)
    };
    let mut broken: Vec<String> = scale_downs.iter().flat_map(wrong).collect();
    broken.extend(overlaps(&leaves, &scale_downs, pod));
    let mut leave_counts: BTreeMap<(&String, &String), usize> = BTreeMap::new();
    for Leave { pod, uid, .. } in &leaves {
        *leave_counts.entry((pod, uid)).or_default() += 1;
    }
    let too_often = leave_counts.into_iter().filter(|(_, times)| *times > reading.times);
    broken.extend(too_often.map(|((leaver, _), times)| format!("{leaver}: {} ({times} times)", Wrong::ToldTwice)));
    broken
}

/// Describes the violations of one scale-down, based on the calls before it. Its pod has existed since `added_at`.
fn violations(
    pair: &[Revision],
    pod: impl Fn(u32) -> String,
    leaves: &[Leave],
    added_at: Timestamp,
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
    let leave_call = leaves
        .iter()
        .rfind(|leave| leave.pod == member && (added_at..=after.at).contains(&leave.at));
    let removal = Removal {
        from: Replicas::new(before.replicas),
        to: Replicas::new(after.replicas),
        is_that_pod: leave_call.is_some(),
        is_affirmed: doubts.is_empty(),
        is_quiet: !leave_call.is_some_and(|leave_call| served(&member, leave_call.at, after.at, calls, reading)),
    };
    let describe = |wrong: Wrong| {
        let why = if wrong == Wrong::NotAffirmed {
            format!(": {}", doubts.join(", "))
        } else {
            String::new()
        };
        format!("{member} went at {}: {wrong}{why}", after.revision)
    };
    removal.wrongs().into_iter().map(describe).collect()
}

/// Returns the time of the last scale-up before `until` that added the pod at index `place`, or `Timestamp::MIN`.
fn added_at(place: u32, until: Timestamp, revisions: &[Revision]) -> Timestamp {
    let mut pairs = revisions.windows(2).filter(|pair| pair[1].at < until);
    let grown = pairs.rfind(|pair| pair[0].replicas <= place && pair[1].replicas > place);
    grown.map_or(Timestamp::MIN, |pair| pair[1].at)
}

/// Returns whether the leaver reported clients after a survivor reported it gone, meaning it restarted and serves
/// alone.
fn served(leaver: &str, leave_time: Timestamp, at: Timestamp, calls: &[Call], reading: &Reading) -> bool {
    let answers = || calls.iter().filter_map(|call| Some((call.answered?, call)));
    let is_without = |call: &Call| (reading.lists)(call).is_some_and(|listed| !listed.contains(leaver));
    let gone = answers().filter(|(answered, call)| *answered >= leave_time && is_without(call));
    let Some(gone) = gone.map(|(answered, _)| answered).min() else {
        return false;
    };
    let mut later = answers().filter(|(answered, call)| (gone..at).contains(answered) && call.callee.pod == leaver);
    later.any(|(_, call)| (reading.serves)(call))
}

/// Checks that the survivor's last member list before the scale-down is recent and does not contain the leaver.
fn affirms(survivor: &str, leaver: &str, at: Timestamp, calls: &[Call], reading: &Reading) -> Result<(), String> {
    let responses = calls
        .iter()
        .filter(|call| call.callee.pod == survivor && call.heard == Heard::Status(200));
    let lists = responses.filter_map(|call| Some((call.answered?, (reading.lists)(call)?)));
    let last = lists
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

/// Describes each leave call sent between another pod's leave call and the scale-down that removed that pod.
fn overlaps(leaves: &[Leave], scale_downs: &[&[Revision]], pod: impl Fn(u32) -> String) -> Vec<String> {
    let ended = |leave: &Leave| {
        let of_it = scale_downs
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
