//! Scenarios for the replay. Each is the shortest trace of the model that passes through a given sequence of states.

use std::collections::{HashSet, VecDeque};

use autoscaler_core::membership::{Effect, Wait};
use model::{Action, Budget, Cluster, HARD, Leaving};

use super::step;

/// A predicate for a state that the trace must reach.
type Reached = fn(&Cluster) -> bool;

/// A start state, and the states to pass through in order.
#[derive(Debug)]
pub(crate) struct Scenario {
    pub(crate) start: Cluster,
    through: Vec<Reached>,
}

/// The ordinal of the member that joins or leaves in every scenario.
const LAST: usize = 2;

const NONE: Budget = Budget::NONE;

pub(crate) fn a_member_leaves() -> Scenario {
    scale_down(NONE, vec![Cluster::is_steady])
}

pub(crate) fn a_member_joins() -> Scenario {
    Scenario {
        start: Cluster::new(2, 3, NONE),
        through: vec![Cluster::is_steady],
    }
}

pub(crate) fn load_comes_back_before_the_commit() -> Scenario {
    let is_back_at_three: Reached = |cluster| cluster.desired == 3 && cluster.is_steady();
    scale_down(Budget { flip: 1, ..NONE }, vec![is_closed, is_back_at_three])
}

pub(crate) fn load_comes_back_after_the_commit() -> Scenario {
    let is_back_at_three: Reached = |cluster| cluster.desired == 3 && cluster.is_steady();
    scale_down(Budget { flip: 1, ..NONE }, vec![is_leaving, is_back_at_three])
}

pub(crate) fn the_member_crashes_in_mid_leave() -> Scenario {
    let is_down: Reached = |cluster| cluster.pods[LAST].is_some_and(|pod| !pod.is_up);
    scale_down(
        Budget { crash: 1, ..NONE },
        vec![is_leaving, is_down, Cluster::is_steady],
    )
}

/// Returns a scenario in which the commit request arrives after the operator has timed out or was killed.
pub(crate) fn the_commit_arrives_late() -> Scenario {
    let is_late: Reached = |cluster| commits(cluster) && cluster.flights.iter().all(|flight| flight.is_late);
    scale_down(
        Budget { late: 1, ..NONE },
        vec![is_late, is_leaving, Cluster::is_steady],
    )
}

pub(crate) fn the_commit_is_never_sent() -> Scenario {
    let is_lost: Reached = |cluster| cluster.flights.is_empty() && !is_leaving(cluster);
    scale_down(NONE, vec![commits, is_lost, Cluster::is_steady])
}

pub(crate) fn another_leader_takes_over_in_mid_leave() -> Scenario {
    let is_another: Reached = |cluster| cluster.epoch == 2;
    scale_down(
        Budget { takeover: 1, ..NONE },
        vec![is_leaving, is_another, Cluster::is_steady],
    )
}

pub(crate) fn the_pod_is_recreated_during_the_drain() -> Scenario {
    let is_new: Reached = |cluster| cluster.pods[LAST].is_some_and(|pod| pod.uid == 1);
    scale_down(Budget { evict: 1, ..NONE }, vec![is_closed, is_new, Cluster::is_steady])
}

pub(crate) fn departed_member_restarts_and_serves_alone() -> Scenario {
    let serves: Reached = |cluster| cluster.pods[LAST].is_some_and(|pod| pod.has_left && pod.is_ready);
    let is_reported: Reached = |cluster| cluster.waits == Some(Wait::LeaverServesAlone);
    scale_down(NONE, vec![serves, is_reported])
}

/// Returns a scenario that scales down from three members to two.
fn scale_down(budget: Budget, through: Vec<Reached>) -> Scenario {
    Scenario {
        start: Cluster::new(3, 2, budget),
        through,
    }
}

/// Returns whether the last member has closed its listeners, a step that can be undone.
fn is_closed(cluster: &Cluster) -> bool {
    cluster.pods[LAST].is_some_and(|pod| pod.leaving == Leaving::Soft)
}

fn is_leaving(cluster: &Cluster) -> bool {
    cluster.pods[LAST].is_some_and(|pod| pod.leaving == Leaving::Hard)
}

/// Returns whether the commit request is in flight.
fn commits(cluster: &Cluster) -> bool {
    cluster
        .flights
        .iter()
        .any(|flight| flight.effect == Effect::Drain(HARD))
}

impl Scenario {
    /// Returns the actions of the scenario's trace.
    pub(crate) fn actions(&self) -> Vec<Action> {
        let (mut cluster, mut actions) = (self.start.clone(), Vec::new());
        for reached in &self.through {
            for action in shortest(&cluster, *reached) {
                cluster = cluster.after(action, step);
                actions.push(action);
            }
        }
        actions
    }
}

fn shortest(from: &Cluster, reached: Reached) -> Vec<Action> {
    let mut known = HashSet::from([from.clone()]);
    let mut paths = VecDeque::from([(from.clone(), Vec::new())]);
    while let Some((cluster, path)) = paths.pop_front() {
        if reached(&cluster) {
            return path;
        }
        for action in cluster.actions() {
            let next = cluster.after(action, step);
            if known.insert(next.clone()) {
                paths.push_back((next, [&path[..], &[action]].concat()));
            }
        }
    }
    panic!("the model cannot reach the state from {from}");
}
