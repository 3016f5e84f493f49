//! What a client of etcd has noted, and what of it breaks a rule.

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::jiff::Timestamp;

use crate::revisions::Revision;

/// Who belonged to the cluster at one moment.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Members {
    /// How many there are.
    pub count: usize,
    /// Their numbers.
    pub ids: BTreeSet<String>,
    /// The names of those that have started.
    pub started: BTreeSet<String>,
    /// How many have no vote.
    pub learners: usize,
}

/// The same, and for how long it was told without a change.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Seen {
    /// Who belonged to it.
    pub members: Members,
    /// When this was first asked for.
    pub since: Timestamp,
    /// When this was last asked for: it was still so then.
    pub until: Timestamp,
}

/// What is noted. Keys and values are texts of digits whose length makes them valid base64, as the API has them.
#[derive(Debug, Clone, Default)]
pub struct WriteLog {
    /// What was acknowledged.
    pub written: BTreeMap<String, String>,
    /// Each change of who belongs to the cluster.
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

    /// How many there were, change by change.
    pub fn sizes(&self) -> Vec<usize> {
        self.seen.iter().map(|seen| seen.members.count).collect()
    }

    /// Every way in which members came or went as they must not: two at once, without a quorum that has started, or, by the
    /// revisions of the set whose pods they are, a pod before its member had left.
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

    /// Who was a member when this revision told its pod to go, and still was when asked after that.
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

    /// With members 0, 1 and so on, of which the first have started.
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
    fn members_that_come_and_go_one_by_one_before_their_pods_break_nothing() {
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
    fn a_pod_that_goes_before_its_member_has_left_is_told() {
        let write_log = write_log(&[(1, members(4, 4)), (6, members(4, 4)), (7, members(3, 3))]);
        let broken = write_log.broken(&revisions(&[(0, 4), (5, 3)]));
        assert_eq!(broken.len(), 1, "{broken:?}");
        assert!(
            broken[0].starts_with("3 pods at 5, and still Members { count: 4"),
            "{broken:?}"
        );
    }

    #[test]
    fn two_at_once_and_a_quorum_that_has_not_started_are_told() {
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
