//! Shows that the model check is effective: it must detect every deliberately faulty state machine.

use model::{Budget, Cluster, Interleavings, Machine, Storage, System, faults, step};
use rstest::rstest;
use stateright::{Checker, HasDiscoveries, Model};

const QUIET: Budget = Budget::NONE;
const LATE: Budget = Budget { late: 1, ..QUIET };
const CRASH: Budget = Budget {
    crash: 1,
    late: 1,
    ..QUIET
};
const LOAD: Budget = Budget {
    flip: 1,
    late: 1,
    ..QUIET
};
const EVICT: Budget = Budget { evict: 1, ..QUIET };

/// Returns a cluster of two members of the kind that must be forgotten after its drain.
fn forgotten(budget: Budget) -> Cluster {
    Cluster {
        system: System::IsForgotten,
        ..Cluster::new(2, 1, budget)
    }
}

#[rstest]
#[case::lowers_without_proof(faults::lowers_without_proof, Cluster::new(2, 1, QUIET))]
#[case::assumes_the_leaver_has_stopped(faults::assumes_the_leaver_has_stopped, Cluster::new(2, 1, QUIET))]
#[case::ignores_the_pod_uid(faults::ignores_the_pod_uid, Cluster::new(2, 1, EVICT))]
#[case::forgets_while_the_pod_is_there(faults::forgets_while_the_pod_is_there, Cluster::new(2, 1, Budget { rejoin: 1, ..QUIET }))]
#[case::ignores_the_leavers_member_list(faults::ignores_the_leavers_member_list, Cluster::new(2, 1, CRASH))]
#[case::trusts_one_check_that_the_commit_failed(
    faults::trusts_one_check_that_the_commit_failed,
    Cluster::new(2, 1, LATE)
)]
#[case::ignores_requests_in_flight(faults::ignores_requests_in_flight, Cluster::new(2, 1, LOAD))]
#[case::aborts_after_the_commit(faults::aborts_after_the_commit, Cluster::new(2, 1, LOAD))]
#[case::commits_against_the_load(faults::commits_against_the_load, Cluster::new(2, 1, LOAD))]
#[case::commits_after_a_stalled_move(faults::commits_after_a_stalled_move, Cluster::new(2, 1, Budget { stall: 1, ..QUIET }).with_clients(2))]
#[case::repeats_the_commit(faults::repeats_the_commit, Cluster::new(2, 1, LATE))]
#[case::aborts_without_undo(faults::aborts_without_undo, Cluster::new(2, 1, LOAD))]
#[case::removes_two(faults::removes_two, Cluster::new(3, 1, QUIET))]
#[case::adds_two(faults::adds_two, Cluster::new(1, 3, QUIET))]
#[case::withdraws_a_member(faults::withdraws_a_member, Cluster::new(1, 2, LOAD))]
#[case::ends_right_after_the_patch(faults::ends_right_after_the_patch, Cluster::new(2, 1, Budget { rejoin: 1, ..QUIET }))]
#[case::never_retries_an_undo(faults::never_retries_an_undo, Cluster::new(2, 1, LOAD))]
#[case::misses_a_rejoined_member(faults::misses_a_rejoined_member, Cluster::new(2, 1, Budget { rejoin: 1, ..QUIET }).on(Storage::Kept))]
#[case::keeps_listeners_of_a_staying_member_closed(faults::keeps_listeners_of_a_staying_member_closed, forgotten(Budget { human: 1, ..QUIET }))]
#[case::does_not_repeat_a_reverted_step(faults::does_not_repeat_a_reverted_step, forgotten(EVICT))]
#[case::deletes_claims_without_proof(faults::deletes_claims_without_proof, Cluster::new(2, 1, Budget { human: 1, ..QUIET }).on(Storage::Kept))]
#[case::deletes_claims_of_a_listed_member(faults::deletes_claims_of_a_listed_member, Cluster::new(2, 1, Budget { rejoin: 1, ..QUIET }).on(Storage::Kept))]
#[ignore = "slow: make test-model"]
fn model_check_detects_each_deliberate_bug_in_the_state_machine(#[case] machine: Machine, #[case] start: Cluster) {
    let model = Interleavings::new(start, machine);
    let checker = model.checker().finish_when(HasDiscoveries::Any).spawn_bfs().join();
    let found = checker.discoveries();
    let states = checker.unique_state_count();
    assert!(
        !found.is_empty(),
        "{states} distinct states were explored without finding a violation"
    );
    for (name, path) in found {
        let wrong = path.last_state().wrong;
        let actions = path.into_actions().len();
        println!("{name}: {wrong:?} after {actions} actions, in {states} different states");
    }
}

/// The real state machine must pass under the same disturbances that expose the deliberate bugs.
#[rstest]
#[case(2, 1, LATE)]
#[case(2, 1, EVICT)]
#[case(1, 2, LOAD)]
#[case(2, 1, Budget { rejoin: 1, ..QUIET })]
#[ignore = "slow: make test-model"]
fn model_check_passes_for_the_real_state_machine(#[case] replicas: u8, #[case] desired: u8, #[case] budget: Budget) {
    let start = Cluster::new(replicas, desired, budget);
    let checker = Interleavings::new(start, step).checker().spawn_bfs().join();
    let found: Vec<String> = checker
        .discoveries()
        .into_iter()
        .map(|(name, path)| format!("{name}: {}", path.last_state()))
        .collect();
    assert!(found.is_empty(), "{found:?}");
    assert!(checker.is_done());
    println!("{} different states", checker.unique_state_count());
}
