//! The crash walk for the other operations: a join, a withdrawn join, an aborted leave, and forgetting a member.

use std::slice;

use autoscaler_testkit::wait::eventually_slowly;
use futures::future::{join, join_all};
use rstest::rstest;
use serde_json::json;

use super::cut::{Cut, WalkError};
use super::{Walked, compare, in_time, point};
use crate::membership::crash_case::CrashCase;
use crate::membership::end::End;
use crate::membership::member_cluster::TIMEOUT;
use crate::membership::numbers::{self, Measured};
use crate::membership::point::{DELETE, END, FORGET, HARD, Point, REOPEN, RESIZE, first_effects, is_act};
use crate::test_env::Operator;

/// The operation that is walked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Work {
    /// A third member joins.
    Join,
    /// A quota keeps the third member from starting. Then the load drops, and the join is withdrawn.
    Withdrawal,
    /// The third member has closed its listeners when the load returns.
    Abort,
    /// The user has removed the third member and its claim.
    Forgetting,
}

impl Work {
    /// Returns the operation's effects in order.
    const fn effects(self) -> &'static [&'static str] {
        match self {
            Self::Join => &[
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

    /// Returns the final member count.
    const fn left(self) -> u32 {
        match self {
            Self::Join | Self::Abort => 3,
            Self::Withdrawal | Self::Forgetting => 2,
        }
    }

    /// Sets up a case in which the operation is about to begin.
    async fn case(self, name: &str, in_flight: u32) -> (CrashCase, Operator) {
        let members = match self {
            Self::Join | Self::Withdrawal => 2,
            Self::Abort | Self::Forgetting => 3,
        };
        let case = CrashCase::new(name, members, in_flight).await.with_expiring_lease();
        let env = &case.cluster.env;
        if self == Self::Forgetting {
            case.cluster.grant_cluster_permissions().await;
            env.scale_by_hand("StatefulSet", "broker", 2).await;
            case.cluster.wait_pods(2).await;
            env.typed("delete pvc data-broker-2", "").await.unwrap();
        }
        let operator = case.operator("leader").await;
        match self {
            Self::Forgetting => {}
            Self::Join => {
                case.autoscale().await;
                case.wait_steady_with(2).await;
            }
            Self::Withdrawal => {
                case.forbid_more_claims().await;
                case.autoscale().await;
                case.recommend(3).await;
                eventually_slowly("spec.replicas is 3", TIMEOUT, || async {
                    env.replicas("StatefulSet", "broker").await == 3
                })
                .await;
            }
            Self::Abort => case.before_the_commit().await,
        }
        (case, operator)
    }

    /// Triggers the operation.
    async fn begin(self, case: &CrashCase) {
        match self {
            Self::Join | Self::Abort => case.recommend(3).await,
            Self::Withdrawal => case.recommend(2).await,
            Self::Forgetting => case.autoscale().await,
        }
    }

    /// Returns whether the rules of a leave apply. They do not if the member never joined, or the user removed it.
    const fn is_proven(self) -> bool {
        matches!(self, Self::Join | Self::Abort)
    }

    /// Returns the rule violations during the run, which the final state would not show.
    fn violations(self, case: &CrashCase) -> Vec<String> {
        let mut violations = if self.is_proven() {
            case.violations()
        } else {
            Vec::new()
        };
        // Each of the two crashes may repeat a repeatable act once.
        for (effect, most) in [(HARD, 0), (DELETE, 0), (FORGET, 3), (REOPEN, 3)] {
            let times = case.times(effect);
            if times > most {
                violations.push(format!("{effect}: {times} times"));
            }
        }
        violations
    }
}

impl CrashCase {
    /// Creates a quota that denies the claim of a third pod.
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
#[case::join(Work::Join)]
#[case::withdrawal(Work::Withdrawal)]
#[case::abort(Work::Abort)]
#[case::forgetting(Work::Forgetting)]
#[tokio::test]
#[ignore = "slow: make test-crash-walk"]
async fn killing_the_operator_at_any_step_of_an_operation_does_not_change_the_result(#[case] work: Work) {
    let cases = point::operations(work.effects()).into_iter();
    let cases: Vec<_> = cases.map(|points| (Cut::Killed, points)).collect();
    numbers::record_part("killed", walk(work, &cases).await);
}

#[rstest]
#[case::join(Work::Join)]
#[case::withdrawal(Work::Withdrawal)]
#[case::abort(Work::Abort)]
#[case::forgetting(Work::Forgetting)]
#[tokio::test]
#[ignore = "slow: make test-crash-walk"]
async fn m15_freezing_the_leader_at_any_step_of_an_operation_does_not_change_the_result(#[case] work: Work) {
    let (acts, writes): (Vec<_>, Vec<_>) = work.effects().iter().copied().partition(|effect| is_act(effect));
    let acts = acts.into_iter().flat_map(Point::both);
    let acts = acts.map(|point| (Cut::PausedAtAct, vec![point]));
    let writes = point::operations(&writes).into_iter();
    let writes = writes.map(|points| (Cut::PausedAtWrite, points));
    let cases: Vec<_> = acts.chain(writes).collect();
    numbers::record_part("paused", walk(work, &cases).await);
}

/// Runs one case per entry of `cases`, and compares each with an undisturbed run.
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
    // Skip the effects of the setup, which may still have been in progress.
    let begins = effects.iter().position(|effect| effect == work.effects()[0]);
    effects.drain(..begins.expect("the operation has begun"));
    assert_eq!(effects, work.effects(), "the effects are not those of the walk");
    assert_eq!(work.violations(&case), Vec::<String>::new());
    end
}

async fn walked(work: Work, name: &str, (cut, points): (Cut, &[Point]), in_flight: u32) -> Result<Walked, WalkError> {
    let (case, leader) = work.case(name, in_flight).await;
    let held = case.hold_all(points);
    work.begin(&case).await;
    let _leaders = cut.interrupt_at_all(&case, leader, held, "next").await?;
    Ok(Walked {
        end: case.end(work.left()).await,
        violations: work.violations(&case),
        trace: case.trace(),
        measured: case.measured(),
    })
}
