//! Replays traces of the model (`tests/model`) on real processes, to verify that the model describes them correctly.
//!
//! The model check proves the membership rules only for an in-memory cluster. These tests apply the same actions to
//! that cluster and to real members, using the operator's client. After each action, the members must report the state
//! that the model predicts, and the state machine must make the same decision from both.

mod brokers;
mod etcds;
mod real;
mod scenario;

use std::collections::BTreeSet;

use autoscaler_core::membership::{self, Event, Fact, Operation, Outliving, Step, View, World};
use autoscaler_testkit::wait::{DEADLINE, eventually};
use model::{Action, Cluster, now, profile};
use rstest::rstest;

use brokers::Brokers;
use etcds::Etcds;
use real::Real;
use scenario::Scenario;

#[rstest]
#[case::a_member_leaves(scenario::a_member_leaves())]
#[case::a_member_joins(scenario::a_member_joins())]
#[case::load_comes_back_before_the_commit(scenario::load_comes_back_before_the_commit())]
#[case::load_comes_back_after_the_commit(scenario::load_comes_back_after_the_commit())]
#[case::the_member_crashes_in_mid_leave(scenario::the_member_crashes_in_mid_leave())]
#[case::the_commit_arrives_late(scenario::the_commit_arrives_late())]
#[case::the_commit_is_never_sent(scenario::the_commit_is_never_sent())]
#[case::another_leader_takes_over_in_mid_leave(scenario::another_leader_takes_over_in_mid_leave())]
#[case::the_pod_is_recreated_during_the_drain(scenario::the_pod_is_recreated_during_the_drain())]
#[case::departed_member_restarts_and_serves_alone(scenario::departed_member_restarts_and_serves_alone())]
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn vernemq_simulator_behaves_as_the_model_predicts(#[case] scenario: Scenario) {
    replayed(&scenario, Brokers::open(&scenario.start).await).await;
}

/// Replays only the scenarios that apply to etcd, whose members leave in one step and lose their data with their pod.
#[rstest]
#[case::a_member_leaves(scenario::a_member_leaves())]
#[case::a_member_joins(scenario::a_member_joins())]
#[case::load_comes_back_after_the_commit(scenario::load_comes_back_after_the_commit())]
#[case::the_commit_arrives_late(scenario::the_commit_arrives_late())]
#[case::the_commit_is_never_sent(scenario::the_commit_is_never_sent())]
#[case::another_leader_takes_over_in_mid_leave(scenario::another_leader_takes_over_in_mid_leave())]
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn real_etcd_behaves_as_the_model_predicts(#[case] scenario: Scenario) {
    replayed(&scenario, Etcds::open(&scenario.start).await).await;
}

async fn replayed<R: Real>(scenario: &Scenario, mut real: R) {
    let mut model = scenario.start.clone();
    for (number, action) in scenario.actions().into_iter().enumerate() {
        let next = model.after(action, step);
        if action == Action::Look && !is_behind::<R>(&model) {
            assert_same_decision(&real, &model).await;
        }
        real.carry_out(&model, action).await;
        if !is_behind::<R>(&next) {
            let predicted = Findings::new(&next.world());
            eventually(&format!("{number}: {action:?} leads to {next}"), DEADLINE, || async {
                let found = Findings::new(&real.look(&next).await);
                (found == predicted)
                    .then_some(())
                    .ok_or_else(|| format!("found {found:?}, expected {predicted:?}"))
            })
            .await;
        }
        model = next;
    }
}

/// Returns whether the model has yet to take an action that real members take immediately. Until the model has taken
/// it, its state cannot be compared with the real members' state.
fn is_behind<R: Real>(model: &Cluster) -> bool {
    model.actions().into_iter().any(R::does_by_itself)
}

/// Asserts that the state machine makes the same decision for the real members as for the model. Retries, because real
/// members need time to recover.
async fn assert_same_decision(real: &impl Real, model: &Cluster) {
    let Some(stored) = &model.stored else { return };
    let decision = |world: &World| {
        let looked = Event::Looked(Box::new(world.clone()));
        step(stored, &looked, &profile(model.system, model.profile), now())
    };
    let predicted = decision(&model.world());
    eventually(&format!("the decisions match for {model}"), DEADLINE, || async {
        let observed = real.look(model).await;
        let decided = decision(&observed);
        (decided == predicted)
            .then_some(())
            .ok_or_else(|| format!("decided {decided:?}, expected {predicted:?}, from {observed:#?}"))
    })
    .await;
}

/// The part of a `World` that is compared with the model: the member lists, and the facts about the operation's member.
#[derive(Debug, PartialEq, Eq)]
struct Findings {
    lists: Vec<(u32, Option<BTreeSet<String>>)>,
    /// The facts `is_stopped` and `is_leaving` of the operation's member, if it has a pod.
    subject: Option<(Fact, Fact)>,
    drained: Fact,
}

impl Findings {
    fn new(world: &World) -> Self {
        let lists = |view: &View| (view.ordinal, view.lists.clone().map(BTreeSet::from_iter));
        let subject = &world.subject;
        Self {
            lists: world.views.iter().map(lists).collect(),
            subject: subject
                .uid
                .is_some()
                .then_some((subject.is_stopped, subject.is_leaving)),
            drained: world.drained,
        }
    }
}

fn step(operation: &Operation, event: &Event, profile: &membership::Profile, now: jiff::Timestamp) -> Step {
    membership::step(operation, event, profile, &Outliving::default(), None, now)
}
