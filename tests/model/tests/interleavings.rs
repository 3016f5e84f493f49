//! Exhaustive model checks of small clusters with a bounded number of disturbances.

use model::{Budget, Cluster, Interleavings, Storage, System, step, undisturbed_rounds};
use rstest::rstest;
use stateright::{Checker, Model};

fn explore(start: Cluster) {
    let setup = format!(
        "{} members, {} desired, {:?}",
        start.replicas, start.desired, start.budget
    );
    let checker = Interleavings::new(start, step).checker().threads(2).spawn_bfs().join();
    let (states, different) = (checker.state_count(), checker.unique_state_count());
    println!(
        "{setup}: {states} states, {different} of them different, depth {}",
        checker.max_depth()
    );
    if let Some((name, path)) = checker.discoveries().into_iter().next() {
        let last = path.last_state().clone();
        for (state, action) in path.into_vec() {
            println!("{state}\n  {action:?}");
        }
        println!("and then, without disturbances:");
        undisturbed_rounds(&last, step)
            .skip(1)
            .for_each(|state| println!("{state}"));
        panic!("violated: {name}");
    }
    assert!(checker.is_done(), "the checker did not explore every state");
}

#[test]
#[ignore = "slow: make test-model"]
fn undisturbed_scale_down_is_safe() {
    explore(Cluster::new(3, 1, Budget::NONE));
}

#[test]
#[ignore = "slow: make test-model"]
fn undisturbed_scale_up_is_safe() {
    explore(Cluster::new(1, 3, Budget::NONE));
}

/// Returns `long`, which combines several disturbances, for `make model-check`, and `short` otherwise.
fn budget(short: Budget, long: Budget) -> Budget {
    if is_long() { long } else { short }
}

fn is_long() -> bool {
    std::env::var_os("MODEL_CHECK").is_some()
}

const NONE: Budget = Budget::NONE;

#[test]
#[ignore = "slow: make test-model"]
fn scale_down_is_safe_when_brokers_crash_and_rejoin() {
    let short = Budget { rejoin: 1, ..NONE };
    let long = Budget {
        crash: 1,
        late: 1,
        ..short
    };
    explore(Cluster::new(2, 1, budget(short, long)));
}

#[test]
#[ignore = "slow: make test-model"]
fn scale_down_is_safe_with_leader_changes_and_late_requests() {
    let short = Budget {
        takeover: 1,
        late: 1,
        ..NONE
    };
    let long = Budget {
        crash: 1,
        late: 2,
        ..short
    };
    explore(Cluster::new(2, 1, budget(short, long)));
}

#[test]
#[ignore = "slow: make test-model"]
fn scale_down_is_safe_when_load_returns_and_the_user_scales() {
    let short = Budget { flip: 1, ..NONE };
    let long = Budget { human: 1, ..short };
    explore(Cluster::new(2, 1, budget(short, long)));
}

#[test]
#[ignore = "slow: make test-model"]
fn scale_down_is_safe_when_the_user_scales() {
    explore(Cluster::new(2, 1, Budget { human: 1, ..NONE }));
}

#[test]
#[ignore = "slow: make test-model"]
fn scale_down_is_safe_when_pods_are_evicted() {
    let short = Budget { evict: 1, ..NONE };
    let long = Budget { crash: 1, ..short };
    explore(Cluster::new(2, 1, budget(short, long)));
}

#[test]
#[ignore = "slow: make test-model"]
fn scale_up_is_safe_when_load_drops_and_the_user_scales() {
    let short = Budget { flip: 1, ..NONE };
    let long = Budget { human: 1, ..short };
    explore(Cluster::new(2, 3, budget(short, long)));
}

#[test]
#[ignore = "slow: make test-model"]
fn scale_down_is_safe_when_the_profile_is_edited() {
    let short = Budget { edit: 1, ..NONE };
    let long = Budget { crash: 1, ..short };
    explore(Cluster::new(2, 1, budget(short, long)));
}

#[test]
#[ignore = "slow: make test-model"]
fn scale_down_is_safe_when_the_bounds_are_edited() {
    let short = Budget { bound: 1, ..NONE };
    let long = Budget { crash: 1, ..short };
    explore(Cluster::new(2, 1, budget(short, long)));
}

#[test]
#[ignore = "slow: make test-model"]
fn scale_up_is_safe_when_the_bounds_are_edited() {
    let short = Budget { bound: 1, ..NONE };
    let long = Budget { flip: 1, ..short };
    explore(Cluster::new(2, 3, budget(short, long)));
}

#[test]
#[ignore = "slow: make test-model"]
fn scale_down_is_safe_when_the_autoscaler_is_paused() {
    let short = Budget { pause: 1, ..NONE };
    let long = Budget { flip: 1, ..short };
    explore(Cluster::new(2, 1, budget(short, long)));
}

#[test]
#[ignore = "slow: make test-model"]
fn scale_down_is_safe_with_parallel_pod_management() {
    let mut start = Cluster::new(3, 1, Budget::NONE);
    start.is_parallel = true;
    explore(start);
    let short = Budget { flip: 1, ..NONE };
    let long = Budget { human: 1, ..short };
    let mut start = Cluster::new(2, 1, budget(short, long));
    start.is_parallel = true;
    explore(start);
}

#[test]
#[ignore = "slow: make test-model"]
fn scale_down_is_safe_when_the_status_is_lost() {
    let short = Budget {
        wipe: 1,
        late: 1,
        ..NONE
    };
    let long = Budget { crash: 1, ..short };
    explore(Cluster::new(2, 1, budget(short, long)));
}

/// In this kind of application, a drained member stays in the cluster until the other members forget it. Meanwhile it
/// holds no data, and its listeners are closed.
#[test]
#[ignore = "slow: make test-model"]
fn scale_down_is_safe_for_members_that_must_be_forgotten() {
    let cluster = |members: u8, budget: Budget| Cluster {
        system: System::IsForgotten,
        ..Cluster::new(members, 1, budget)
    };
    explore(cluster(3, NONE));
    explore(cluster(2, Budget { human: 1, ..NONE }).on(Storage::Deleted));
}

/// A member stays on the application's exclude list even after its pod is removed.
#[test]
#[ignore = "slow: make test-model"]
fn scale_down_is_safe_for_members_on_an_exclude_list() {
    let disturbances = [
        (3, Budget { flip: 1, ..NONE }),
        (3, Budget { wipe: 1, ..NONE }),
        (2, Budget { human: 1, ..NONE }),
        (
            2,
            Budget {
                late: 1,
                takeover: 1,
                ..NONE
            },
        ),
    ];
    for (members, budget) in disturbances {
        explore(Cluster {
            system: System::IsShutOut,
            ..Cluster::new(members, members - 1, budget)
        });
    }
}

#[test]
#[ignore = "slow: make test-model"]
fn scale_down_is_safe_with_retained_pvcs() {
    let short = Budget { human: 1, ..NONE };
    let long = Budget { rejoin: 1, ..short };
    explore(Cluster::new(2, 1, budget(short, long)).on(Storage::Kept));
}

/// Two changes by the user can give the claim to another pod and take that pod away again, between two checks.
#[rstest]
#[ignore = "slow: make test-model"]
fn m26_only_the_claim_of_a_member_that_has_left_is_deleted(
    #[values(System::Leaves, System::IsForgotten, System::IsShutOut)] system: System,
) {
    let mut budgets = vec![
        Budget { human: 1, ..NONE },
        Budget { evict: 1, ..NONE },
        Budget { wipe: 1, ..NONE },
        Budget {
            late: 1,
            takeover: 1,
            ..NONE
        },
    ];
    if is_long() {
        budgets.push(Budget { human: 2, ..NONE });
    }
    for budget in budgets {
        let start = Cluster::new(2, 1, budget).on(Storage::Kept);
        explore(Cluster {
            system,
            most: 2,
            ..start
        });
    }
}

/// The user scales up twice. The first new pod joins but is removed, and the second is Ready before it has joined.
#[test]
fn m14_rejoin_of_a_pod_that_is_going_does_not_count_for_its_successor() {
    use model::Action::{Control, Deliver, Human, Join, Leave, Look, Ready, Tick, Vanish};
    let mut cluster = Cluster::new(2, 1, Budget { human: 2, ..NONE }).on(Storage::Kept);
    (cluster.system, cluster.most) = (System::IsShutOut, 2);
    #[rustfmt::skip]
    let actions = [
        Look, Look, Look, Deliver(0), Look, Look, Leave(1), Look, Deliver(0), Control, Vanish(1),
        Human(2), Look, Control, Deliver(0), Join(1), Control,
        Human(2), Look, Look, Tick, Deliver(0), Tick, Look, Tick, Vanish(1), Control, Tick, Ready(1), Look,
    ];
    for action in actions {
        assert!(cluster.actions().contains(&action), "{action:?} in {cluster}");
        cluster = cluster.after(action, step);
    }
    assert!(cluster.wrong.is_none() && cluster.stored.is_some(), "{cluster}");
}

/// When two or three members remain, their member lists can disagree. Each disturbance is tested alone. A late request
/// is also tested together with a leader change.
#[test]
#[ignore = "slow: make test-model"]
fn scale_down_from_three_or_four_members_is_safe_under_each_disturbance() {
    let disturbances = [
        Budget { late: 1, ..NONE },
        Budget { takeover: 1, ..NONE },
        Budget { flip: 1, ..NONE },
        Budget { wipe: 1, ..NONE },
        Budget { crash: 1, ..NONE },
        Budget { rejoin: 1, ..NONE },
        Budget { evict: 1, ..NONE },
        Budget { human: 1, ..NONE },
    ];
    for budget in disturbances {
        explore(Cluster::new(3, 2, budget));
        explore(Cluster::new(4, 3, budget));
    }
    let both = Budget {
        late: 1,
        takeover: 1,
        ..NONE
    };
    explore(Cluster::new(3, 2, both));
}

#[test]
#[ignore = "slow: make test-model"]
fn scale_down_is_safe_while_clients_move_or_stall() {
    let stall = Budget { stall: 1, ..NONE };
    let mut budgets = vec![Budget { flip: 1, ..stall }, Budget { takeover: 1, ..stall }];
    if is_long() {
        budgets.extend([
            Budget { crash: 1, ..stall },
            Budget { evict: 1, ..stall },
            Budget { wipe: 1, ..stall },
            Budget { human: 1, ..stall },
        ]);
    }
    for budget in budgets {
        explore(Cluster::new(2, 1, budget).with_clients(2));
    }
    explore(Cluster::new(3, 1, stall).with_clients(2));
}
