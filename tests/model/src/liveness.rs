//! Checks liveness: a cluster must reach the steady state once the disturbances stop.
//!
//! The cluster itself checks safety. The checker's `eventually` is unsound on cycles, so liveness is an invariant
//! instead. From every reachable state, the model runs on without disturbances. Within [`ROUNDS`] rounds, the cluster
//! must have the desired replicas, or be blocked by a condition that only the user can fix.

use std::collections::HashMap;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::sync::{Mutex, PoisonError};

use autoscaler_core::membership::{Idle, Wait, Work};
use stateright::{Model, Property};

use crate::{Action, Budget, Cluster, Machine};

/// The limit of rounds until the steady state. The longest path is four operations in a row, with aborts.
const ROUNDS: usize = 200;

/// The input of the model checker: an initial cluster and the state machine under test.
#[derive(Debug)]
pub struct Interleavings {
    start: Cluster,
    machine: Machine,
    /// A cache of the rounds until the steady state, by state hash. Most paths soon merge with one that is known.
    followed: Mutex<HashMap<u64, usize>>,
}

impl Interleavings {
    pub fn new(start: Cluster, machine: Machine) -> Self {
        Self {
            start,
            machine,
            followed: Mutex::default(),
        }
    }

    fn reaches_steady_state(&self, state: &Cluster) -> bool {
        let followed = || self.followed.lock().unwrap_or_else(PoisonError::into_inner);
        let mut way = Vec::new();
        let mut last = None;
        let mut rounds = None;
        for cluster in undisturbed_rounds(state, self.machine) {
            let mut hasher = DefaultHasher::new();
            cluster.hash(&mut hasher);
            let hash = hasher.finish();
            rounds = followed().get(&hash).copied();
            if rounds.is_some() {
                break;
            }
            way.push(hash);
            last = Some(cluster);
        }
        let mut next = match rounds {
            Some(rounds) => rounds + 1,
            None if !last.is_some_and(|last| is_good(last, self.machine)) => return false,
            None if way.len() > ROUNDS => return true, // blocked at the round limit, so there is no distance to cache
            None => 0,
        };
        for hash in way.into_iter().rev() {
            followed().insert(hash, next);
            next += 1;
        }
        next <= ROUNDS + 1
    }
}

impl Model for Interleavings {
    type State = Cluster;
    type Action = Action;

    fn init_states(&self) -> Vec<Cluster> {
        vec![self.start.clone()]
    }

    fn actions(&self, state: &Cluster, actions: &mut Vec<Action>) {
        actions.extend(state.actions());
    }

    fn next_state(&self, state: &Cluster, action: Action) -> Option<Cluster> {
        Some(state.after(action, self.machine))
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always("no safety violation", |_, state: &Cluster| state.wrong.is_none()),
            Property::always("no commit against the load", |_, state: &Cluster| {
                !state.has_overruled_load
            }),
            Property::always("a flickering load ends a leave", |model: &Self, state: &Cluster| {
                state.has_overruled_load || ends_despite_flicker(state, model.machine, (1, 1))
            }),
            Property::always("reaches the steady state", |model: &Self, state: &Cluster| {
                state.wrong.is_some() || model.reaches_steady_state(state) // the other property reports violations
            }),
        ]
    }
}

/// Returns whether the cluster, without further disturbances, reaches the steady state or needs the user.
pub fn reaches_steady_state(state: &Cluster, machine: Machine) -> bool {
    let last = undisturbed_rounds(state, machine).last();
    last.is_some_and(|last| is_good(last, machine))
}

/// Returns whether an abortable leave commits or is aborted, while the load needs its member in `high` of every
/// `high + low` rounds.
pub fn ends_despite_flicker(state: &Cluster, machine: Machine, (high, low): (usize, usize)) -> bool {
    let is_open = |cluster: &Cluster| {
        let stored = cluster.stored.as_ref();
        stored.is_some_and(|it| matches!(it.work, Work::Leave(_)) && it.can_abort())
    };
    let Some(leave) = state.stored.clone().filter(|_| is_open(state)) else {
        return true;
    };
    let mut cluster = state.clone();
    for round in 0..ROUNDS {
        let desired = if round % (high + low) < high {
            leave.from
        } else {
            leave.to
        };
        let desired = u8::try_from(desired.get()).unwrap_or(u8::MAX);
        cluster.desired = desired.max(cluster.env.floor).min(cluster.most);
        for action in [Action::Look, Action::Tick] {
            settle(&mut cluster, machine, |_, _| true);
            cluster.act(action, machine);
        }
        if !is_open(&cluster) {
            return !cluster.has_overruled_load;
        }
    }
    false
}

fn is_good(last: Cluster, machine: Machine) -> bool {
    last.wrong.is_none() && (last.is_steady() || is_blocked(last, machine))
}

/// Returns whether a condition that only the user can fix blocks the cluster. If an operation has just ended at its
/// gates, the next one shows the condition, so this runs up to two more checks.
fn is_blocked(mut cluster: Cluster, machine: Machine) -> bool {
    for _ in 0..2 {
        if cluster.waits.is_none() {
            cluster = cluster.after(Action::Look, machine);
        }
    }
    let is_isolated = matches!(
        cluster.waits,
        Some(Wait::LeaverServesAlone | Wait::NobodyAffirms | Wait::LeftAndStays | Wait::Agreement | Wait::JoinStalled)
    );
    let is_left_over = matches!(cluster.idle, Some(Idle::Undrained(_))) || cluster.waits == Some(Wait::StaleClaim);
    // At the desired replicas there is no operation, and the health condition reports the isolated pod.
    let is_at_goal = cluster.idle == Some(Idle::AtGoal);
    // An isolated pod may still list a member that the others have forgotten.
    let is_forgetting = cluster
        .stored
        .as_ref()
        .is_some_and(|stored| stored.work == Work::Forget);
    // The status asks the user to delete a pod whose claim is being deleted.
    let needs_new_claim = cluster.waits == Some(Wait::LeftAndStays) && cluster.terminating_claims != 0;
    (is_isolated || is_at_goal || is_forgetting) && cluster.has_isolated_pod()
        || is_left_over && cluster.has_leftover()
        || needs_new_claim
}

/// Yields the cluster after each round without disturbances, until it is steady or stops changing.
pub fn undisturbed_rounds(state: &Cluster, machine: Machine) -> impl Iterator<Item = Cluster> {
    let start = Cluster {
        budget: Budget::NONE,
        stop: None,
        ..state.clone()
    };
    let round = move |before: &Cluster| {
        if before.is_steady() {
            return None;
        }
        let mut cluster = before.clone();
        for action in [Action::Look, Action::Tick] {
            settle(&mut cluster, machine, |_, _| true);
            cluster.act(action, machine);
        }
        (cluster != *before).then_some(cluster)
    };
    std::iter::successors(Some(start), round).take(ROUNDS + 1)
}

/// Applies the cluster's normal progress, one action at a time, for the actions that `is_allowed` accepts.
pub(crate) fn settle(cluster: &mut Cluster, machine: Machine, is_allowed: impl Fn(&Cluster, Action) -> bool) {
    for _ in 0..40 {
        let mut actions = cluster.actions().into_iter();
        let Some(action) = actions.find(|action| action.is_natural() && is_allowed(cluster, *action)) else {
            return;
        };
        cluster.act(action, machine);
    }
}
