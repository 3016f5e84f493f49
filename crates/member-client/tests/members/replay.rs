//! Traces of the model, carried out on real processes: is a cluster what the model takes it for?
//!
//! Everything that is proven of operations on members is proven of a cluster in memory (`tests/model`). Here the same list of
//! happenings befalls that cluster and real members, which are asked and told to as the operator does it. After each happening
//! they must tell what the model predicts, and on what they tell the machine must decide as it does in the model.

mod brokers;
mod etcds;
mod real;
mod story;

use std::collections::BTreeSet;
use std::time::Duration;

use autoscaler_core::membership::{Event, Fact, View, World, step};
use autoscaler_testkit::wait::eventually;
use model::{Action, Cluster, now, profile};
use rstest::rstest;

use brokers::Brokers;
use etcds::Etcds;
use real::Real;
use story::Story;

const DEADLINE: Duration = Duration::from_mins(2);

#[rstest]
#[case::a_member_leaves(story::a_member_leaves())]
#[case::a_member_joins(story::a_member_joins())]
#[case::load_comes_back_before_the_commit(story::load_comes_back_before_the_commit())]
#[case::load_comes_back_after_the_commit(story::load_comes_back_after_the_commit())]
#[case::the_member_crashes_in_mid_leave(story::the_member_crashes_in_mid_leave())]
#[case::the_commit_arrives_late(story::the_commit_arrives_late())]
#[case::the_commit_is_never_sent(story::the_commit_is_never_sent())]
#[case::another_leader_takes_over_in_mid_leave(story::another_leader_takes_over_in_mid_leave())]
#[case::the_pod_is_made_anew_while_it_is_drained(story::the_pod_is_made_anew_while_it_is_drained())]
#[case::whoever_has_left_starts_again_and_serves_alone(story::whoever_has_left_starts_again_and_serves_alone())]
#[tokio::test]
async fn brokers_do_what_the_model_says(#[case] story: Story) {
    replayed(&story, Brokers::open(&story.start).await).await;
}

/// What can befall members that leave in one step, and whose data is lost with their pod.
#[rstest]
#[case::a_member_leaves(story::a_member_leaves())]
#[case::a_member_joins(story::a_member_joins())]
#[case::load_comes_back_after_the_commit(story::load_comes_back_after_the_commit())]
#[case::the_commit_arrives_late(story::the_commit_arrives_late())]
#[case::the_commit_is_never_sent(story::the_commit_is_never_sent())]
#[case::another_leader_takes_over_in_mid_leave(story::another_leader_takes_over_in_mid_leave())]
#[tokio::test]
async fn real_etcd_does_what_the_model_says(#[case] story: Story) {
    replayed(&story, Etcds::open(&story.start).await).await;
}

async fn replayed<R: Real>(story: &Story, mut real: R) {
    let mut model = story.start.clone();
    for (number, action) in story.actions().into_iter().enumerate() {
        let next = model.after(action, step);
        if action == Action::Look && !is_behind::<R>(&model) {
            decides_alike(&real, &model).await;
        }
        real.carry_out(&model, action).await;
        if !is_behind::<R>(&next) {
            let predicted = Findings::of(&next.world());
            eventually(&format!("{number}: {action:?} leads to {next}"), DEADLINE, || async {
                let found = Findings::of(&real.look(&next).await);
                (found == predicted)
                    .then_some(())
                    .ok_or_else(|| format!("{found:?}, and not {predicted:?}"))
            })
            .await;
        }
        model = next;
    }
}

/// Whether the model has still to do what these members do by themselves at once: until then there is nothing to compare.
fn is_behind<R: Real>(model: &Cluster) -> bool {
    model.actions().into_iter().any(R::does_by_itself)
}

/// On what the real members tell the machine must do what it does in the model; once they are well again, which the model's are at
/// once.
async fn decides_alike(real: &impl Real, model: &Cluster) {
    let Some(stored) = &model.stored else { return };
    let decision = |world: &World| {
        let looked = Event::Looked(Box::new(world.clone()));
        step(stored, &looked, &profile(model.system, model.profile), now())
    };
    let predicted = decision(&model.world());
    eventually(&format!("the same is decided of {model}"), DEADLINE, || async {
        let told = real.look(model).await;
        let decided = decision(&told);
        (decided == predicted)
            .then_some(())
            .ok_or_else(|| format!("{decided:?}, and not {predicted:?}, of {told:#?}"))
    })
    .await;
}

/// Who lists whom, and what is known of the member that the operation is about.
#[derive(Debug, PartialEq, Eq)]
struct Findings {
    lists: Vec<(u32, Option<BTreeSet<String>>)>,
    /// Whether it is stopped, and whether it is leaving for good.
    subject: Option<(Fact, Fact)>,
    drained: Fact,
}

impl Findings {
    fn of(world: &World) -> Self {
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
