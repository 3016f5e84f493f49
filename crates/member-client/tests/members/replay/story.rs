//! Ways through the model, each the shortest that leads through some states in turn.

use std::collections::{HashSet, VecDeque};

use autoscaler_core::membership::{Effect, Wait, step};
use model::{Action, Budget, Cluster, HARD, Leaving};

/// A state that is to be reached.
type Reached = fn(&Cluster) -> bool;

/// See the module.
#[derive(Debug)]
pub(crate) struct Story {
    pub(crate) start: Cluster,
    through: Vec<Reached>,
}

/// The ordinal that comes and goes in each story.
const LAST: usize = 2;

const NONE: Budget = Budget::NONE;

pub(crate) fn a_member_leaves() -> Story {
    shrinks(NONE, vec![Cluster::is_at_rest])
}

pub(crate) fn a_member_joins() -> Story {
    Story {
        start: Cluster::of(2, 3, NONE),
        through: vec![Cluster::is_at_rest],
    }
}

pub(crate) fn load_comes_back_before_the_commit() -> Story {
    let wants_it_back: Reached = |cluster| cluster.desired == 3 && cluster.is_at_rest();
    shrinks(Budget { flip: 1, ..NONE }, vec![is_closed, wants_it_back])
}

pub(crate) fn load_comes_back_after_the_commit() -> Story {
    let wants_it_back: Reached = |cluster| cluster.desired == 3 && cluster.is_at_rest();
    shrinks(Budget { flip: 1, ..NONE }, vec![is_leaving, wants_it_back])
}

pub(crate) fn the_member_crashes_in_mid_leave() -> Story {
    let is_down: Reached = |cluster| cluster.pods[LAST].is_some_and(|pod| !pod.is_up);
    shrinks(
        Budget { crash: 1, ..NONE },
        vec![is_leaving, is_down, Cluster::is_at_rest],
    )
}

/// The operator has given up waiting for the reply, or was killed.
pub(crate) fn the_commit_arrives_late() -> Story {
    let is_late: Reached = |cluster| commits(cluster) && cluster.flights.iter().all(|flight| flight.is_late);
    shrinks(
        Budget { late: 1, ..NONE },
        vec![is_late, is_leaving, Cluster::is_at_rest],
    )
}

pub(crate) fn the_commit_is_never_sent() -> Story {
    let is_lost: Reached = |cluster| cluster.flights.is_empty() && !is_leaving(cluster);
    shrinks(NONE, vec![commits, is_lost, Cluster::is_at_rest])
}

pub(crate) fn another_leader_takes_over_in_mid_leave() -> Story {
    let is_another: Reached = |cluster| cluster.epoch == 2;
    shrinks(
        Budget { takeover: 1, ..NONE },
        vec![is_leaving, is_another, Cluster::is_at_rest],
    )
}

pub(crate) fn the_pod_is_made_anew_while_it_is_drained() -> Story {
    let is_new: Reached = |cluster| cluster.pods[LAST].is_some_and(|pod| pod.uid == 1);
    shrinks(
        Budget { evict: 1, ..NONE },
        vec![is_closed, is_new, Cluster::is_at_rest],
    )
}

pub(crate) fn whoever_has_left_starts_again_and_serves_alone() -> Story {
    let serves: Reached = |cluster| cluster.pods[LAST].is_some_and(|pod| pod.has_left && pod.is_ready);
    let is_told: Reached = |cluster| cluster.waits == Some(Wait::LeaverServesAlone);
    shrinks(NONE, vec![serves, is_told])
}

/// Of three members the last is to go.
fn shrinks(budget: Budget, through: Vec<Reached>) -> Story {
    Story {
        start: Cluster::of(3, 2, budget),
        through,
    }
}

/// Its listeners are closed, which can be taken back.
fn is_closed(cluster: &Cluster) -> bool {
    cluster.pods[LAST].is_some_and(|pod| pod.leaving == Leaving::Soft)
}

fn is_leaving(cluster: &Cluster) -> bool {
    cluster.pods[LAST].is_some_and(|pod| pod.leaving == Leaving::Hard)
}

/// The act that cannot be taken back is on its way.
fn commits(cluster: &Cluster) -> bool {
    cluster
        .flights
        .iter()
        .any(|flight| flight.effect == Effect::Drain(HARD))
}

impl Story {
    /// What happens in it.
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
    let mut ways = VecDeque::from([(from.clone(), Vec::new())]);
    while let Some((cluster, way)) = ways.pop_front() {
        if reached(&cluster) {
            return way;
        }
        for action in cluster.actions() {
            let next = cluster.after(action, step);
            if known.insert(next.clone()) {
                ways.push_back((next, [&way[..], &[action]].concat()));
            }
        }
    }
    panic!("the model never gets there from {from}");
}
