//! Random traces of clusters with up to five members and any combination of disturbances. These are too large for an
//! exhaustive check.

use model::{
    Action, Budget, Cluster, Machine, Storage, System, ends_despite_flicker, faults, reaches_steady_state, step,
    undisturbed_rounds,
};
use proptest::prelude::*;
use proptest::strategy::ValueTree;
use proptest::test_runner::TestRunner;

/// An initial cluster, and one random number per step that selects one of the possible actions.
#[derive(Debug, Clone)]
struct Trace {
    start: Cluster,
    picks: Vec<u16>,
}

fn budgets() -> impl Strategy<Value = Budget> {
    // Allow each disturbance only occasionally, because a trace with all of them makes no progress.
    let now_and_then = || prop_oneof![3 => Just(0_u8), 1 => Just(1), 1 => Just(2)];
    proptest::array::uniform14(now_and_then()).prop_map(|budget| {
        let mut each = budget.into_iter();
        let mut next = || each.next().unwrap_or_default();
        Budget {
            late: next(),
            takeover: next(),
            crash: next(),
            evict: next(),
            human: next(),
            flip: next(),
            wipe: next(),
            edit: next(),
            pause: next(),
            rejoin: next(),
            delete: next(),
            allow: next(),
            bound: next(),
            stall: next(),
        }
    })
}

fn traces() -> impl Strategy<Value = Trace> {
    let storage = prop_oneof![Just(Storage::Pod), Just(Storage::Deleted), Just(Storage::Kept)];
    let system = prop_oneof![Just(System::Leaves), Just(System::IsForgotten), Just(System::IsShutOut)];
    let start = (1..=5_u8, 1..=5_u8, budgets(), storage, system, any::<bool>(), 0..=1_u8);
    (start, proptest::collection::vec(any::<u16>(), 0..250)).prop_map(|(start, picks)| {
        let (members, desired, budget, storage, system, is_parallel, clients) = start;
        let mut start = Cluster::new(members, desired, budget).on(storage);
        if system == System::Leaves {
            start = start.with_clients(clients);
        }
        (start.most, start.is_parallel, start.system) = (5, is_parallel, system);
        Trace { start, picks }
    })
}

impl Trace {
    /// Replays the trace until it ends or violates safety. Returns the last state, and each earlier state with its
    /// action.
    fn replay(&self, machine: Machine) -> (Cluster, Vec<(Cluster, Action)>) {
        let mut cluster = self.start.clone();
        let mut steps = Vec::new();
        for pick in &self.picks {
            let Some(action) = chosen(&cluster, usize::from(*pick)) else {
                break;
            };
            let next = cluster.after(action, machine);
            steps.push((std::mem::replace(&mut cluster, next), action));
        }
        (cluster, steps)
    }
}

/// Selects an action. It prefers normal progress, because disturbances find more bugs late in an operation.
fn chosen(cluster: &Cluster, pick: usize) -> Option<Action> {
    let is_progress = |action: &Action| action.is_natural() || matches!(action, Action::Look | Action::Tick);
    let (usual, disturbances): (Vec<Action>, Vec<Action>) = cluster.actions().into_iter().partition(is_progress);
    let choice = if pick.is_multiple_of(16) && !disturbances.is_empty() {
        disturbances
    } else {
        usual
    };
    choice.get(pick / 16 % choice.len().max(1)).copied()
}

fn goes_wrong(end: &Cluster, machine: Machine) -> bool {
    end.wrong.is_some() || end.has_overruled_load || !reaches_steady_state(end, machine)
}

/// Returns `long` for `make model-check`, which takes minutes, and `short` otherwise.
fn short_or_long<T>(short: T, long: T) -> T {
    if std::env::var_os("MODEL_CHECK").is_some() {
        long
    } else {
        short
    }
}

proptest! {
    #![proptest_config(ProptestConfig {
        failure_persistence: None,
        ..ProptestConfig::with_cases(short_or_long(1_000, 100_000))
    })]
    #[test]
    fn every_random_sequence_of_actions_is_safe_and_ends_in_a_steady_state(trace in traces()) {
        let (end, steps) = trace.replay(step);
        for flicker in [(1, 1), (1, 3), (2, 1)] {
            prop_assert!(ends_despite_flicker(&end, step, flicker), "{flicker:?}: {end}");
        }
        if goes_wrong(&end, step) {
            for (state, action) in steps {
                println!("{state}\n  {action:?}");
            }
            println!("{end}\nand then, without disturbances:");
            undisturbed_rounds(&end, step).skip(1).for_each(|state| println!("{state}"));
            let wrong = end.wrong.map_or("the steady state is not reached".to_owned(), |wrong| wrong.to_string());
            prop_assert!(false, "{wrong}");
        }
    }
}

/// The faults that only one trace in thousands exposes, if any. The model check in `faults.rs` detects each of them.
const RARE: [&str; 5] = [
    "ignores_the_leavers_member_list",
    "trusts_one_check_that_the_commit_failed",
    "ignores_requests_in_flight",
    "does_not_repeat_a_reverted_step",
    "keeps_listeners_of_a_staying_member_closed",
];

#[test]
fn random_sequences_of_actions_expose_every_deliberate_bug_except_the_rare_ones() {
    let mut runner = TestRunner::deterministic();
    let mut draw = || {
        traces()
            .new_tree(&mut runner)
            .expect("the strategy has no filter")
            .current()
    };
    for (name, machine) in faults::ALL.into_iter().filter(|(name, _)| !RARE.contains(name)) {
        let found = (1..=1_000).find(|_| goes_wrong(&draw().replay(machine).0, machine));
        println!("{name}: {found:?} traces");
        assert!(found.is_some(), "{name} is not found");
    }
}
