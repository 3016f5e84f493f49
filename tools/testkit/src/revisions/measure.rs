//! Measures the duration and concurrency of membership changes, from the same revisions and calls as the safety checks.

use std::collections::BTreeSet;

use k8s_openapi::jiff::{SignedDuration, Timestamp};

use super::{PodEnd, Reading, Revision};
use crate::recorder::{Call, Heard};

/// The timings of one member's removal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RemovalTimes {
    /// The name of the member's pod.
    pub member: String,
    /// The time from the last survivor's confirmation that the member left to the scale-down. `None` if one never
    /// confirmed.
    pub proof_to_patch: Option<SignedDuration>,
    /// The age of the oldest of the survivors' latest member lists at the scale-down.
    pub oldest_member_list: Option<SignedDuration>,
    /// The time from the pod's deletion until every survivor listed exactly the remaining members.
    pub agreed_after: Option<SignedDuration>,
}

/// Returns the timings of each recorded removal, in order.
pub fn removals(
    set: &str,
    start: u32,
    revisions: &[Revision],
    calls: &[Call],
    ends: &[PodEnd],
    reading: &Reading,
) -> Vec<RemovalTimes> {
    let lists = MemberLists::new(calls, reading);
    let pod = |ordinal: u32| format!("{set}-{}", start + ordinal);
    let scale_downs = revisions.windows(2).filter(|pair| pair[1].replicas < pair[0].replicas);
    let removal = |pair: &[Revision]| {
        let (at, replicas) = (pair[1].at, pair[1].replicas);
        let member = pod(replicas);
        let left: BTreeSet<String> = (0..replicas).map(pod).collect();
        let latest = |moments: Option<Vec<Timestamp>>| moments.and_then(|moments| moments.into_iter().max());
        let proven = latest(
            left.iter()
                .map(|survivor| lists.gone_since(survivor, &member, at))
                .collect(),
        );
        let last: Option<Vec<_>> = left.iter().map(|survivor| lists.last(survivor, at)).collect();
        let oldest = last.and_then(|last| last.into_iter().min());
        let ended = ends
            .iter()
            .find(|end| end.pod == member && end.at >= at)
            .map(|end| end.at);
        let agreed = ended.and_then(|ended| {
            let each = left.iter().map(|survivor| lists.first_exact(survivor, &left, ended));
            Some(latest(each.collect())?.duration_since(ended))
        });
        RemovalTimes {
            member,
            proof_to_patch: proven.map(|proven| at.duration_since(proven)),
            oldest_member_list: oldest.map(|oldest| at.duration_since(oldest)),
            agreed_after: agreed,
        }
    };
    scale_downs.map(removal).collect()
}

/// Returns the largest number of members that were leaving or joining at the same time.
///
/// A member is leaving from its leave call until the scale-down. It is joining from the scale-up until every member
/// lists it.
pub fn most_in_transit(set: &str, start: u32, revisions: &[Revision], calls: &[Call], reading: &Reading) -> usize {
    let lists = MemberLists::new(calls, reading);
    let pod = |ordinal: u32| format!("{set}-{}", start + ordinal);
    let mut moves: Vec<(Timestamp, bool, String)> = Vec::new();
    for call in calls.iter().filter(|call| call.is_passed_on) {
        if let Some(leaver) = (reading.removes)(call) {
            moves.push((call.at, true, leaver));
        }
    }
    for pair in revisions.windows(2) {
        let (before, after) = (pair[0].replicas, &pair[1]);
        for gone in after.replicas..before {
            moves.push((after.at, false, pod(gone)));
        }
        for new in before..after.replicas {
            moves.push((after.at, true, pod(new)));
            let members: BTreeSet<String> = (0..=new).map(pod).collect();
            let each: Option<Vec<_>> = members
                .iter()
                .map(|member| lists.first_exact(member, &members, after.at))
                .collect();
            if let Some(joined) = each.and_then(|each| each.into_iter().max()) {
                moves.push((joined, false, pod(new)));
            }
        }
    }
    // At equal times, ends sort before starts.
    moves.sort();
    let (mut moving, mut most) = (BTreeSet::new(), 0);
    for (_, begins, member) in moves {
        if begins {
            moving.insert(member);
        } else {
            moving.remove(&member);
        }
        most = most.max(moving.len());
    }
    most
}

/// The member lists that members reported, sorted by time.
struct MemberLists<'a> {
    lists: Vec<(Timestamp, &'a str, BTreeSet<String>)>,
}

impl<'a> MemberLists<'a> {
    fn new(calls: &'a [Call], reading: &Reading) -> Self {
        let heard = calls.iter().filter(|call| call.heard == Heard::Status(200));
        let word = |call: &'a Call| Some((call.answered?, call.callee.pod.as_str(), (reading.lists)(call)?));
        let mut lists: Vec<_> = heard.filter_map(word).collect();
        lists.sort();
        Self { lists }
    }

    fn by(&self, member: &str) -> impl DoubleEndedIterator<Item = &(Timestamp, &'a str, BTreeSet<String>)> {
        self.lists.iter().filter(move |(_, of, _)| *of == member)
    }

    fn last(&self, member: &str, until: Timestamp) -> Option<Timestamp> {
        self.by(member).rfind(|(at, ..)| *at <= until).map(|(at, ..)| *at)
    }

    /// Returns since when `member` has omitted `other` from its list, as of `until`. Returns `None` if it still lists
    /// it.
    fn gone_since(&self, member: &str, other: &str, until: Timestamp) -> Option<Timestamp> {
        let before = self.by(member).rev().filter(|(at, ..)| *at <= until);
        let without = before.take_while(|(_, _, listed)| !listed.contains(other));
        without.last().map(|(at, ..)| *at)
    }

    fn first_exact(&self, member: &str, members: &BTreeSet<String>, since: Timestamp) -> Option<Timestamp> {
        let mut after = self.by(member).filter(|(at, ..)| *at >= since);
        after.find(|(.., listed)| listed == members).map(|(at, ..)| *at)
    }
}
