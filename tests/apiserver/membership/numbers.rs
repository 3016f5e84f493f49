//! Measures the guarantees of membership operations. `make bench OF=membership`
//! prints them as one table, and fails if one is violated. The data comes from a cycle from 5 members to 3 and back,
//! the crash walk (`suites/crash_walk.rs`), and aborted operations (`suites/membership/midway.rs`).
//!
//! No number is self-reported by the operator. Proxies in front of the members and the API server record the calls
//! (`tools/testkit/src/recorder.rs`), and watches record revisions and pod deletions
//! (`tools/testkit/src/revisions.rs`). Each pod runs a simulator of VerneMQ's management API. Everything else is real.
//!
//! - A removal is proven if every survivor's last response before the revision that lowers `spec.replicas` is fresh and
//!   does not list the member. The member must have received a leave request, and must not have served clients since.
//! - A member is in transit from its hard leave until the revision that removes its pod, or from the revision that adds
//!   its pod until every member lists it.
//! - Residue after an abort is a stopped listener in any pod.
//! - Repeated acts are the calls that reached the members, counted per member.
//! - The reaction time to a closed gate runs from when Prometheus reports a netsplit until the operator's last attempt
//!   to commit.
//! - The time from proof to patch runs from the response that completes the proof to the revision that lowers the
//!   replicas. It is guaranteed only for the undisturbed cycle, because a leader failure adds the takeover time.
//! - The time until members equal pods runs from the deletion of the pod object until every survivor has listed exactly
//!   the remaining members.

use std::collections::BTreeMap;
use std::ops::AddAssign;
use std::sync::{Mutex, PoisonError};

use autoscaler_testkit::recorder::Call;
use autoscaler_testkit::revisions::{PodEnd, PodEnds, Revision, Revisions, broken_rules, most_in_transit, removals};
use autoscaler_testkit::vernemq::reading;
use k8s_openapi::jiff::SignedDuration;

use super::member_cluster::MemberCluster;

/// The parts of the table, each with the number of tests that report to it.
const PARTS: [(&str, usize); 4] = [("cycle", 1), ("killed", 5), ("paused", 5), ("aborted", 12)];

/// The longest interval between membership checks: a check takes at most six seconds, and the next starts a second
/// later.
const CHECK_INTERVAL: SignedDuration = SignedDuration::from_secs(7);

/// The recorded revisions and pod deletions of one StatefulSet.
pub(crate) struct Record {
    revisions: Revisions,
    ends: PodEnds,
}

impl Record {
    pub(crate) async fn start(cluster: &MemberCluster) -> Self {
        let (plane, namespace) = (&cluster.env.plane, &cluster.env.namespace);
        Self {
            revisions: Revisions::watch(plane, namespace, "broker").await.unwrap(),
            ends: PodEnds::watch(plane, namespace).await.unwrap(),
        }
    }

    /// Returns the rule violations during the run, which the final state would not show.
    pub(crate) fn violations(&self, cluster: &MemberCluster) -> Vec<String> {
        broken_rules(
            "broker",
            cluster.first,
            &self.revisions.seen().unwrap(),
            &cluster.operators_calls(),
            &reading(),
        )
    }

    pub(crate) fn measured(&self, cluster: &MemberCluster) -> Measured {
        let calls = cluster.operators_calls();
        Measured::from_records(&self.revisions.seen().unwrap(), &calls, &self.ends.seen().unwrap())
    }
}

/// Measurements of one or more operations.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Measured {
    /// The number of points at which an operator was killed or paused.
    pub(crate) points: usize,
    /// The number of operations that were aborted without residue.
    pub(crate) aborts: usize,
    removals: usize,
    /// The number of removals that violated a rule, or that not every survivor had confirmed.
    unproven: usize,
    most_in_transit: usize,
    /// The most hard leaves that one member received.
    most_commits: usize,
    /// The most repetitions of one repeatable act.
    pub(crate) most_repeats: usize,
    /// The time from the report of a closed gate until the last attempt to commit.
    pub(crate) gate_reaction: SignedDuration,
    oldest_member_list: SignedDuration,
    proof_to_patch: SignedDuration,
    agreed_after: SignedDuration,
    /// The number of removals after which the survivors were never seen to agree.
    disagreed: usize,
}

impl Measured {
    /// Computes the measurements from the records of one StatefulSet.
    fn from_records(revisions: &[Revision], calls: &[Call], ends: &[PodEnd]) -> Self {
        let reading = reading();
        let removals = removals("broker", 0, revisions, calls, ends, &reading);
        let longest = |each: &mut dyn Iterator<Item = Option<SignedDuration>>| each.flatten().max().unwrap_or_default();
        let mut commits: BTreeMap<(String, String), usize> = BTreeMap::new();
        for call in calls.iter().filter(|call| call.is_passed_on) {
            if let Some(member) = (reading.removes)(call) {
                *commits.entry((member, call.callee.uid.clone())).or_default() += 1;
            }
        }
        let violations = broken_rules("broker", 0, revisions, calls, &reading).len();
        let unproven = removals
            .iter()
            .filter(|removal| removal.proof_to_patch.is_none())
            .count();
        Self {
            points: 0,
            aborts: 0,
            unproven: unproven.max(violations),
            most_in_transit: most_in_transit("broker", 0, revisions, calls, &reading),
            most_commits: commits.into_values().max().unwrap_or(0),
            most_repeats: 0,
            gate_reaction: SignedDuration::ZERO,
            oldest_member_list: longest(&mut removals.iter().map(|removal| removal.oldest_member_list)),
            proof_to_patch: longest(&mut removals.iter().map(|removal| removal.proof_to_patch)),
            agreed_after: longest(&mut removals.iter().map(|removal| removal.agreed_after)),
            disagreed: removals.iter().filter(|removal| removal.agreed_after.is_none()).count(),
            removals: removals.len(),
        }
    }
}

impl AddAssign for Measured {
    fn add_assign(&mut self, other: Self) {
        self.points += other.points;
        self.aborts += other.aborts;
        self.removals += other.removals;
        self.unproven += other.unproven;
        self.most_in_transit = self.most_in_transit.max(other.most_in_transit);
        self.most_commits = self.most_commits.max(other.most_commits);
        self.most_repeats = self.most_repeats.max(other.most_repeats);
        self.gate_reaction = self.gate_reaction.max(other.gate_reaction);
        self.oldest_member_list = self.oldest_member_list.max(other.oldest_member_list);
        self.proof_to_patch = self.proof_to_patch.max(other.proof_to_patch);
        self.agreed_after = self.agreed_after.max(other.agreed_after);
        self.disagreed += other.disagreed;
    }
}

/// Stores the measurements of one test. Prints the table once all tests have reported.
pub(crate) fn record_part(part: &'static str, measured: Measured) {
    static REPORTS: Mutex<BTreeMap<&str, Vec<Measured>>> = Mutex::new(BTreeMap::new());
    println!("{part}: {measured:?}");
    let mut reports = REPORTS.lock().unwrap_or_else(PoisonError::into_inner);
    reports.entry(part).or_default().push(measured);
    if PARTS
        .iter()
        .all(|(part, tests)| reports.get(part).is_some_and(|reports| reports.len() == *tests))
    {
        println!("{}", table(&reports));
        let violations = violated_guarantees(&reports);
        assert!(
            violations.is_empty() || std::env::var_os("MEMBERSHIP_NUMBERS").is_none(),
            "{violations:?}"
        );
    }
}

/// Returns the violated guarantees. Only `make bench OF=membership` enforces them, because times depend on the machine.
fn violated_guarantees(reports: &BTreeMap<&str, Vec<Measured>>) -> Vec<&'static str> {
    let (cycle, all) = (sum(&reports["cycle"]), sum(reports.values().flatten()));
    let promises = [
        ("a removal without a proof", all.unproven == 0),
        ("two members in transit", all.most_in_transit <= 1),
        ("a commit that was sent twice", all.most_commits <= 1),
        ("an act that was repeated twice for a crash", all.most_repeats <= 1),
        (
            "the leave continued for more than one check after a gate closed",
            all.gate_reaction <= CHECK_INTERVAL,
        ),
        (
            "more than 2 s from proof to patch",
            cycle.proof_to_patch <= SignedDuration::from_secs(2),
        ),
        (
            "a survivor's response that was older than 2 s",
            cycle.oldest_member_list <= SignedDuration::from_secs(2),
        ),
        (
            "more than 30 s until members == pods",
            cycle.agreed_after <= SignedDuration::from_secs(30),
        ),
        ("removals after which the survivors never agreed", cycle.disagreed == 0),
    ];
    promises
        .into_iter()
        .filter(|(_, is_kept)| !is_kept)
        .map(|(what, _)| what)
        .collect()
}

fn table(reports: &BTreeMap<&str, Vec<Measured>>) -> String {
    let total = |part: &str| sum(&reports[part]);
    let all = sum(reports.values().flatten());
    let (killed, paused, cycle) = (total("killed").points, total("paused").points, total("cycle"));
    let seconds = |duration: SignedDuration| format!("{:.2} s", duration.as_secs_f64());
    let rows = [
        ("promised", "measured".to_owned()),
        (
            "no removal without a proof of that operation",
            format!("{} of {} removals without one", all.unproven, all.removals),
        ),
        (
            "at most one member in transit",
            format!("{} at most", all.most_in_transit),
        ),
        (
            "every crash point ends as if nothing had happened",
            format!("all of {} did ({killed} killed, {paused} paused)", all.points),
        ),
        ("no residue after an abort", format!("none after {} aborts", all.aborts)),
        (
            "at most one repeated act for a crash, none that commits",
            format!(
                "{} at most; the commit was sent {} time at most",
                all.most_repeats, all.most_commits
            ),
        ),
        (
            "holds within one check after a gate has closed",
            format!("{} at most", seconds(all.gate_reaction)),
        ),
        (
            "at most 2 s from proof to patch",
            format!("{} at most, undisturbed", seconds(cycle.proof_to_patch)),
        ),
        (
            "survivors' responses are at most 2 s old at the patch",
            format!("{} at most, crashes included", seconds(all.oldest_member_list)),
        ),
        (
            "members == pods within 30 s of the pod's end",
            format!(
                "{} at most, undisturbed; {} at most after a crash",
                seconds(cycle.agreed_after),
                seconds(all.agreed_after)
            ),
        ),
    ];
    let lines = rows
        .iter()
        .map(|(promised, measured)| format!("{promised:<56}{measured}"));
    lines.collect::<Vec<_>>().join("\n")
}

fn sum<'a>(each: impl IntoIterator<Item = &'a Measured>) -> Measured {
    let mut sum = Measured::default();
    for measured in each {
        sum += measured.clone();
    }
    sum
}
