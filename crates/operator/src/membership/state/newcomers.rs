//! Decides which pods are too new to be sent the credential (M22).
//!
//! A new member may get its cluster's credentials only some seconds after it has joined. VerneMQ reads its API keys at
//! the first request that carries one, and never again, so an early request would lock the operator out of that broker.
//!
//! Steps that need a new pod's responses wait too: the proof of a leave if that pod replaces another member, and the
//! withdrawal of a running pod that never joins (M8).

use std::collections::BTreeMap;

use autoscaler_core::Seconds;
use autoscaler_core::membership::{Fact, Times, World};
use autoscaler_member_client::Pod;
use jiff::Timestamp;

use super::pod_start::PodStart;

/// The times that the kubelet reports for a pod.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct PodTimes {
    /// `None` if the pod has no node.
    pub start: Option<PodStart>,
    /// When the last of its running containers started.
    pub running_since: Option<Timestamp>,
    /// The time when the pod became Ready, if it is Ready.
    pub ready_since: Option<Timestamp>,
}

#[derive(Debug, Clone, Copy)]
enum Standing {
    /// The pod is no longer new, even if it turns unready.
    Established,
    /// Another member does not list the pod.
    Unlisted,
    /// The pod was unlisted before, and has been listed since this time.
    Listed(Timestamp),
}

/// Whether each pod, by UID, had joined the cluster in earlier checks. This is not stored in the status, so a new
/// leader relies on `PodTimes` alone.
#[derive(Debug, Default)]
pub(crate) struct Newcomers(BTreeMap<String, Standing>);

impl Newcomers {
    /// Returns whether a pod is too new to get the credential. It stops being new once it has been a Ready member for
    /// `gossipSeconds`, or has run for `stallSeconds`.
    pub(crate) fn is_new(&self, uid: &str, pod: PodTimes, times: &Times, now: Timestamp) -> bool {
        let member_since = match self.0.get(uid) {
            Some(Standing::Established) => return false,
            Some(Standing::Unlisted) => None,
            Some(Standing::Listed(at)) => pod.ready_since.map(|ready| ready.max(*at)),
            None => pod.ready_since,
        };
        let has_lasted = |since: Option<Timestamp>, time: Seconds| {
            since.is_some_and(|since| now.duration_since(since) >= time.duration())
        };
        !has_lasted(member_since, times.gossip) && !has_lasted(pod.running_since, times.stall)
    }

    /// Records which pods are no longer new, and whether the other members list each new pod.
    ///
    /// `leaving` is the ordinal of the leaving member. Its member list is ignored, because it may contain only that
    /// member.
    pub(crate) fn record(&mut self, pods: &[Pod], world: &World, leaving: Option<u32>, now: Timestamp) {
        let standing = |pod: &Pod| {
            if !pod.is_credential_withheld {
                return Some(Standing::Established);
            }
            let name = &world.pod(pod.ordinal)?.member;
            let others = world
                .survivors(pod.ordinal)
                .filter(|view| Some(view.ordinal) != leaving);
            let known = others
                .map(|view| view.lists(name))
                .filter(|lists| *lists != Fact::Unknown);
            match (known.min(), self.0.get(&pod.uid).copied()) {
                (Some(Fact::No), _) => Some(Standing::Unlisted),
                (Some(Fact::Yes), Some(Standing::Unlisted)) => Some(Standing::Listed(now)),
                (_, before) => before,
            }
        };
        let standings = pods.iter().filter_map(|pod| Some((pod.uid.clone(), standing(pod)?)));
        self.0 = standings.collect();
    }
}

#[cfg(test)]
mod tests {
    use autoscaler_member_client::built_in;
    use rstest::rstest;

    use super::*;

    fn ago(seconds: i64) -> Timestamp {
        Timestamp::from_second(1000 - seconds).unwrap()
    }

    /// Times are seconds before now. VerneMQ's profile has `gossipSeconds: 30` and `stallSeconds: 300`.
    #[rstest]
    #[case::has_not_started(None, None, None, true)]
    #[case::is_not_ready(Some(100), None, None, true)]
    #[case::has_just_turned_ready(Some(100), Some(29), None, true)]
    #[case::is_ready_and_has_not_joined(Some(100), Some(90), Some(Standing::Unlisted), true)]
    #[case::was_ready_before_it_joined(Some(100), Some(90), Some(Standing::Listed(ago(29))), true)]
    #[case::is_a_ready_member(Some(100), Some(30), Some(Standing::Listed(ago(30))), false)]
    #[case::was_ready_before_the_first_check(Some(100), Some(30), None, false)]
    #[case::has_restarted(Some(1), None, Some(Standing::Established), false)]
    #[case::never_joins(Some(300), None, Some(Standing::Unlisted), false)]
    fn m22_pod_is_new_until_it_has_been_a_ready_member_or_has_run_long_enough(
        #[case] running: Option<i64>,
        #[case] ready: Option<i64>,
        #[case] standing: Option<Standing>,
        #[case] is_new: bool,
    ) {
        let pod = PodTimes {
            start: None,
            running_since: running.map(ago),
            ready_since: ready.map(ago),
        };
        let known = standing.map(|standing| ("uid".to_owned(), standing));
        let times = built_in("vernemq").unwrap().machine().times;
        let newcomers = Newcomers(known.into_iter().collect());
        assert_eq!(newcomers.is_new("uid", pod, &times, ago(0)), is_new);
    }
}
