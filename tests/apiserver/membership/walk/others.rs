//! The same walk through whatever else is done with members: the operator is killed, or paused, at each effect of a growth, of one
//! that nobody wants any more, of a leave that is taken back, and of making the others forget a member.

use std::slice;

use autoscaler_testkit::wait::patiently;
use futures::future::{join, join_all};
use rstest::rstest;
use serde_json::json;

use super::super::member_cluster::PATIENCE;
use super::super::numbers::{self, Measured};
use super::crash_case::CrashCase;
use super::cut::{Cut, Trouble};
use super::end::End;
use super::point::{END, FORGET, HARD, Point, REOPEN, RESIZE, first_effects, is_act};
use super::{Walked, compare, in_time, point};
use crate::test_env::Operator;

/// What is done.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Work {
    /// Two members become three.
    Growth,
    /// The third does not come: a quota forbids its claim. Then two are enough.
    Withdrawal,
    /// The third has closed its listeners, and then it is wanted again.
    Abort,
    /// Somebody has removed the third, and its claim with it.
    Forgetting,
}

impl Work {
    /// What is stored and done from its beginning on, in order.
    const fn effects(self) -> &'static [&'static str] {
        match self {
            Self::Growth => &[
                "store join:gating",
                "intend join:patched",
                RESIZE,
                "store join:settling",
                END,
            ],
            Self::Withdrawal => &["store join:withdrawing", "intend join:withdrawing", RESIZE, END],
            Self::Abort => &[
                "store leave:aborting:1:load",
                "intend leave:aborting:1:load",
                REOPEN,
                "store leave:aborting:0:load",
                END,
                "release the finalizer",
            ],
            Self::Forgetting => &[
                "store forget",
                "take the finalizer",
                "intend forget",
                FORGET,
                END,
                "release the finalizer",
            ],
        }
    }

    /// Members in the end.
    const fn left(self) -> u32 {
        match self {
            Self::Growth | Self::Abort => 3,
            Self::Withdrawal | Self::Forgetting => 2,
        }
    }

    /// A case where it is about to begin.
    async fn case(self, name: &str, in_flight: u32) -> (CrashCase, Operator) {
        let members = match self {
            Self::Growth | Self::Withdrawal => 2,
            Self::Abort | Self::Forgetting => 3,
        };
        let case = CrashCase::new(name, members, in_flight).await;
        let env = &case.cluster.env;
        if self == Self::Forgetting {
            case.cluster.give_rights_to_the_cluster().await;
            env.scale_by_hand("StatefulSet", "broker", 2).await;
            case.cluster.wait_pods(2).await;
        }
        let operator = case.operator("leader").await;
        match self {
            Self::Forgetting => {}
            Self::Growth => {
                case.autoscale().await;
                case.rests_with(2).await;
            }
            Self::Withdrawal => {
                case.forbid_more_claims().await;
                case.autoscale().await;
                case.shrink(3).await;
                patiently("a third is wanted", PATIENCE, || async {
                    env.replicas("StatefulSet", "broker").await == 3
                })
                .await;
            }
            Self::Abort => case.before_the_commit().await,
        }
        (case, operator)
    }

    /// Whatever lets it begin.
    async fn begin(self, case: &CrashCase) {
        match self {
            Self::Growth | Self::Abort => case.shrink(3).await,
            Self::Withdrawal => case.shrink(2).await,
            Self::Forgetting => case.autoscale().await,
        }
    }

    /// Whether whoever goes has to have left: nobody proves that of a member which never came, or which a person has removed.
    const fn is_proven(self) -> bool {
        matches!(self, Self::Growth | Self::Abort)
    }

    /// What no final state shows.
    fn broken(self, case: &CrashCase) -> Vec<String> {
        let mut broken = if self.is_proven() { case.broken() } else { Vec::new() };
        // May be repeated once for a crash, and there are two.
        for (effect, most) in [(HARD, 0), (FORGET, 3), (REOPEN, 3)] {
            let times = case.times(effect);
            if times > most {
                broken.push(format!("{effect}: {times} times"));
            }
        }
        broken
    }
}

impl CrashCase {
    /// Not even the one that a `StatefulSet` wants.
    async fn forbid_more_claims(&self) {
        let env = &self.cluster.env;
        let quota = json!({
            "apiVersion": "v1",
            "kind": "ResourceQuota",
            "metadata": {"name": "full", "namespace": env.namespace},
            "spec": {"hard": {"persistentvolumeclaims": "2"}},
        });
        env.create(&quota.to_string()).await;
    }
}

#[rstest]
#[case::growth(Work::Growth)]
#[case::withdrawal(Work::Withdrawal)]
#[case::abort(Work::Abort)]
#[case::forgetting(Work::Forgetting)]
#[tokio::test]
async fn an_operator_killed_at_any_effect_of_other_work_ends_where_it_would_have_ended(#[case] work: Work) {
    let cases = point::operations(work.effects()).into_iter();
    let cases: Vec<_> = cases.map(|points| (Cut::Killed, points)).collect();
    numbers::tell("killed", walk(work, &cases).await);
}

#[rstest]
#[case::growth(Work::Growth)]
#[case::withdrawal(Work::Withdrawal)]
#[case::abort(Work::Abort)]
#[case::forgetting(Work::Forgetting)]
#[tokio::test]
async fn m15_a_leader_paused_at_any_effect_of_other_work_ends_where_it_would_have_ended(#[case] work: Work) {
    let (acts, writes): (Vec<_>, Vec<_>) = work.effects().iter().copied().partition(|effect| is_act(effect));
    let acts = acts.into_iter().flat_map(Point::both);
    let acts = acts.map(|point| (Cut::PausedAtAct, vec![point]));
    let writes = point::operations(&writes).into_iter();
    let writes = writes.map(|points| (Cut::PausedAtWrite, points));
    let cases: Vec<_> = acts.chain(writes).collect();
    numbers::tell("paused", walk(work, &cases).await);
}

/// In each case the leader is cut off so at these points.
async fn walk(work: Work, cases: &[(Cut, Vec<Point>)]) -> Measured {
    let cases: Vec<_> = cases.iter().filter(|(_, points)| point::is_walked(points)).collect();
    let walks = cases.iter().enumerate().map(|(number, (cut, points))| async move {
        let walked = in_time(*cut, async |in_flight| {
            let name = format!("{work:?}-{cut:?}-{number}-{in_flight}").to_lowercase();
            walked(work, &name, (*cut, points), in_flight).await
        });
        (slice::from_ref(points), walked.await)
    });
    let (expected, walked) = join(undisturbed(work), join_all(walks)).await;
    let mut measured = compare(walked, &expected);
    if !work.is_proven() {
        measured = Measured::default();
    }
    measured.points = cases.iter().map(|(_, points)| points.len()).sum();
    measured
}

async fn undisturbed(work: Work) -> End {
    let name = format!("{work:?}").to_lowercase();
    let (case, _operator) = work.case(&name, Cut::Killed.in_flight()).await;
    let before = case.calls().len();
    work.begin(&case).await;
    let end = case.end(work.left()).await;
    let mut effects = first_effects(&case.calls()[before..]);
    // Until then something else may be under way.
    let begins = effects.iter().position(|effect| effect == work.effects()[0]);
    effects.drain(..begins.expect("it has begun"));
    assert_eq!(effects, work.effects(), "the effects are not those of the walk");
    assert_eq!(work.broken(&case), Vec::<String>::new());
    end
}

async fn walked(work: Work, name: &str, (cut, points): (Cut, &[Point]), in_flight: u32) -> Result<Walked, Trouble> {
    let (case, leader) = work.case(name, in_flight).await;
    let held = case.hold_all(points);
    work.begin(&case).await;
    let _leaders = cut.off_at_all(&case, leader, held, "next").await?;
    Ok(Walked {
        end: case.end(work.left()).await,
        broken: work.broken(&case),
        story: case.story(),
        measured: case.measured(),
    })
}
