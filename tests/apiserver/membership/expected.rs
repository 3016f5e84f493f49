//! Expected status texts. They are built with the operator's own `explain` functions, so that a test names a variant, a
//! member and the replica counts, and does not depend on the wording.

use autoscaler_core::Replicas;
use autoscaler_core::explain::membership as explain;
use autoscaler_core::membership::operation::Looks;
use autoscaler_core::membership::{Ended, Join, Leave, Member, Operation, Plan, Wait, Work};
use jiff::Timestamp;

use super::member_cluster::MemberCluster;

impl MemberCluster {
    /// Returns the name that the VerneMQ broker with this ordinal has in its cluster.
    pub(crate) fn member_name(&self, ordinal: u32) -> String {
        let namespace = &self.env.namespace;
        format!("VerneMQ@broker-{ordinal}.broker.{namespace}.svc.cluster.local")
    }

    /// Returns the result of an operation that changes the member count from `from` to `to` and ends as `ended`.
    pub(crate) fn result_text(&self, work: Work, from: u32, to: u32, ended: Ended) -> String {
        explain::ended(&self.operation(work, from, to), ended)
    }

    /// Returns the result of a successful leave of the highest of `from` members.
    pub(crate) fn left_text(&self, from: u32) -> String {
        self.result_text(Work::Leave(Leave::Verifying), from, from - 1, Ended::Done)
    }

    /// Returns the result of a successful join that raises the member count to `to`.
    pub(crate) fn joined_text(&self, to: u32) -> String {
        self.result_text(Work::Join(Join::Settling), to - 1, to, Ended::Done)
    }

    /// Returns the text of `wait` for an operation that changes the member count from `from` to `to`.
    ///
    /// The operation has no repeatable step, so the text of a stalled step advises a restart.
    pub(crate) fn wait_text(&self, from: u32, to: u32, wait: &Wait) -> String {
        let work = if to < from {
            Work::Leave(Leave::Gating)
        } else {
            Work::Join(Join::Gating)
        };
        explain::wait(&self.operation(work, from, to), wait)
    }

    /// Builds an operation on the highest member. Only the fields that appear in texts are meaningful.
    fn operation(&self, work: Work, from: u32, to: u32) -> Operation {
        let ordinal = self.first + from.max(to) - 1;
        Operation {
            id: String::new(),
            epoch: 0,
            target: String::new(),
            goal: Replicas::new(to),
            from: Replicas::new(from),
            to: Replicas::new(to),
            floor: Replicas::new(1),
            member: Member {
                ordinal,
                uid: None,
                name: self.member_name(ordinal),
            },
            survivors: Vec::new(),
            reached: 0,
            plan: Plan {
                digest: String::new(),
                steps: Vec::new(),
            },
            work,
            started: Timestamp::UNIX_EPOCH,
            since: Timestamp::UNIX_EPOCH,
            sent: None,
            attempt: None,
            progress: None,
            looks: Looks::default(),
            claims: Vec::new(),
        }
    }
}
