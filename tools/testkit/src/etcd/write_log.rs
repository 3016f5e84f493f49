//! The writes and membership changes that an etcd client recorded, and a check of them for safety violations.

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::jiff::Timestamp;

use crate::revisions::Revision;

/// The member list of the cluster at one moment.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Members {
    /// The number of members.
    pub count: usize,
    /// The member IDs.
    pub ids: BTreeSet<String>,
    /// The names of the members that have started.
    pub started: BTreeSet<String>,
    /// The number of non-voting members.
    pub learners: usize,
}

/// A member list, and the period during which it was observed unchanged.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Seen {
    /// The observed member list.
    pub members: Members,
    /// The time of the first request that returned this list.
    pub since: Timestamp,
    /// The time of the last request that returned this list.
    pub until: Timestamp,
}

/// The record of a [`super::Writer`]. Keys and values are digit strings whose length makes them valid base64, as etcd's
/// JSON API requires.
#[derive(Debug, Clone, Default)]
pub struct WriteLog {
    /// The acknowledged keys and their values.
    pub written: BTreeMap<String, String>,
    /// The observed member lists, with one entry per change.
    pub seen: Vec<Seen>,
}

impl WriteLog {
    pub(super) fn see(&mut self, asked: Timestamp, members: Members) {
        match self.seen.last_mut() {
            Some(last) if last.members == members => last.until = asked,
            _ => self.seen.push(Seen {
                members,
                since: asked,
                until: asked,
            }),
        }
    }

    /// Returns the member count after each change.
    pub fn sizes(&self) -> Vec<usize> {
        self.seen.iter().map(|seen| seen.members.count).collect()
    }

    /// Describes every unsafe membership change: two changes at once, fewer started members than a quorum, or a pod
    /// removed before its member left. `revisions` is the StatefulSet's replica history.
    pub fn broken(&self, revisions: &[Revision]) -> Vec<String> {
        let mut broken = Vec::new();
        for Seen { members, .. } in &self.seen {
            let (count, started) = (members.count, members.started.len());
            if members.learners > 0 || count > started + 1 {
                broken.push(format!("more than one newcomer, or one without a vote: {members:?}"));
            }
            if started <= count / 2 {
                broken.push(format!("no quorum has started: {members:?}"));
            }
        }
        for pair in self.seen.windows(2) {
            let [before, after] = [&pair[0].members, &pair[1].members];
            if before.ids.symmetric_difference(&after.ids).count() > 1 {
                broken.push(format!("two changes at once: {before:?}, {after:?}"));
            }
        }
        for pair in revisions.windows(2) {
            let (before, after) = (pair[0].replicas, &pair[1]);
            if before.abs_diff(after.replicas) > 1 {
                broken.push(format!("{before} to {} at {}", after.replicas, after.revision));
            }
            if after.replicas < before {
                broken.extend(self.stayed(after));
            }
        }
        broken
    }

    /// Reports a violation if the cluster still had too many members after the revision `shrunk` removed a pod.
    fn stayed(&self, shrunk: &Revision) -> Option<String> {
        let count = usize::try_from(shrunk.replicas).unwrap_or(usize::MAX);
        let stayed = self
            .seen
            .iter()
            .find(|seen| seen.since <= shrunk.at && shrunk.at < seen.until);
        let stayed = stayed.filter(|seen| seen.members.count > count)?;
        let (replicas, revision) = (shrunk.replicas, &shrunk.revision);
        Some(format!("{replicas} pods at {revision}, and still {:?}", stayed.members))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(second: i64) -> Timestamp {
        Timestamp::from_second(second).expect("a time")
    }

    /// Returns members 0 to `count - 1`, of which the first `started` have started.
    fn members(count: usize, started: usize) -> Members {
        let names = |count: usize| (0..count).map(|number| number.to_string()).collect();
        Members {
            count,
            ids: names(count),
            started: names(started),
            learners: 0,
        }
    }

    fn write_log(seen: &[(i64, Members)]) -> WriteLog {
        let mut write_log = WriteLog::default();
        for (asked, members) in seen {
            write_log.see(at(*asked), members.clone());
        }
        write_log
    }

    fn revisions(sizes: &[(i64, u32)]) -> Vec<Revision> {
        let revision = |(second, replicas): &(i64, u32)| Revision {
            revision: second.to_string(),
            at: at(*second),
            replicas: *replicas,
        };
        sizes.iter().map(revision).collect()
    }

    #[test]
    fn checker_accepts_members_that_join_or_leave_one_at_a_time() {
        let seen = [
            (1, members(3, 3)),
            (2, members(4, 3)),
            (3, members(4, 4)),
            (4, members(3, 3)),
        ];
        let write_log = write_log(&seen);
        assert_eq!(write_log.sizes(), [3, 4, 4, 3]);
        assert_eq!(
            write_log.broken(&revisions(&[(0, 3), (1, 4), (5, 3)])),
            Vec::<String>::new()
        );
    }

    #[test]
    fn checker_flags_a_pod_that_was_removed_before_its_member_left() {
        let write_log = write_log(&[(1, members(4, 4)), (6, members(4, 4)), (7, members(3, 3))]);
        let broken = write_log.broken(&revisions(&[(0, 4), (5, 3)]));
        assert_eq!(broken.len(), 1, "{broken:?}");
        assert!(
            broken[0].starts_with("3 pods at 5, and still Members { count: 4"),
            "{broken:?}"
        );
    }

    #[test]
    fn checker_flags_simultaneous_member_changes_and_a_lost_quorum() {
        let broken = write_log(&[(1, members(3, 3)), (2, members(5, 3)), (3, members(4, 2))])
            .broken(&revisions(&[(0, 3), (1, 5)]));
        for part in [
            "more than one newcomer",
            "no quorum",
            "two changes at once",
            "3 to 5 at 1",
        ] {
            assert!(broken.iter().any(|rule| rule.starts_with(part)), "{part}: {broken:?}");
        }
    }
}
