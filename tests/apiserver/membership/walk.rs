//! The crash walk: the operator is killed at every effect of an operation on a real API server, and each time
//! everything ends as if nothing had happened. The same with the leader paused at every effect, and another replica
//! taking over.
//!
//! The effects are those of a run that nobody disturbs, told by a recording proxy in front of the API server and of the
//! members: what the operator stores, and what it does. Each has three sides: before it is sent, after it was carried
//! out with the reply swallowed, and after the reply. What is after a reply is before the next effect, so one run
//! stands for both; after the last reply the operator is at rest. An effect that is not reached fails the walk.
//!
//! The proxy holds the call at that side. To kill is SIGKILL: another operator starts, and goes on. To pause is
//! SIGSTOP: another replica takes over and looks twice, then what was held arrives, and the first one goes on
//! (`cut.rs`). Where the machine is so busy that this comes later than the profile allows (`inFlightSeconds`), the run
//! says nothing, and is made again with twice the time.
//!
//! The rules of a leave are held against every revision of the set, joined with the calls, and the end is compared
//! whole (`end.rs`). Of each cluster three members go, each with operators that are cut off somewhere else: of one
//! operation two are killed, one of them up to the act that commits and one after it. `others.rs` walks through
//! whatever else is done with members.

pub(super) mod crash_case;
mod cut;
mod end;
mod others;
pub(super) mod point;

use std::panic::AssertUnwindSafe;

use autoscaler_testkit::kubelet::sets::SetOptions;
use futures::FutureExt;
use futures::future::{join, join_all, join3};

use super::numbers::{self, Measured};
use crash_case::CrashCase;
use cut::{Cut, Trouble};
use end::End;
use point::{EFFECTS, Point, first_effects, is_act};

const MEMBERS: u32 = 5;
const LEFT: u32 = 2;

/// What a case came to: the end, and which rules were broken on the way.
struct Walked {
    end: End,
    broken: Vec<String>,
    /// What was stored and done, in order.
    story: Vec<String>,
    measured: Measured,
}

#[tokio::test]
async fn an_operator_killed_at_any_effect_ends_where_it_would_have_ended() {
    let operations = point::operations(&point::walked());
    let ((expected, mut measured), walked) = join(undisturbed("walk"), walk(Cut::Killed, &operations)).await;
    measured += compare(walked, &expected);
    measured.points = operations.iter().map(Vec::len).sum();
    numbers::tell("killed", measured);
}

#[tokio::test]
async fn m15_a_leader_paused_at_any_effect_ends_where_it_would_have_ended() {
    let walked = point::walked().into_iter();
    let points = walked.flat_map(Point::both).map(|point| vec![point]);
    let (acts, writes): (Vec<_>, Vec<_>) = points.partition(|points| is_act(points[0].effect));
    let walks = (walk(Cut::PausedAtAct, &acts), walk(Cut::PausedAtWrite, &writes));
    let ((expected, mut measured), after_acts, after_writes) = join3(undisturbed("pause"), walks.0, walks.1).await;
    measured += compare(after_acts, &expected);
    measured += compare(after_writes, &expected);
    measured.points = acts.len() + writes.len();
    numbers::tell("paused", measured);
}

/// No member is started again here but one that has left: on however busy a machine it serves nobody before its pod is removed.
fn is_patient(options: &mut SetOptions<'_>) {
    options.ready_after = 600;
}

/// A run without any trouble but that the operator is killed when it is at rest.
async fn undisturbed(name: &str) -> (End, Measured) {
    let case = CrashCase::of(name, MEMBERS, Cut::Killed.in_flight(), is_patient).await;
    let operator = case.operator("undisturbed").await;
    case.autoscale().await;
    for to in (LEFT..MEMBERS).rev() {
        case.shrink(to).await;
        case.rests_with(to).await;
    }
    let expected = case.end(LEFT).await;
    assert_eq!(expected.messages, case.published, "{expected:#?}");
    assert_eq!(expected.residue, Vec::<String>::new());
    assert_eq!(case.broken(), Vec::<String>::new());
    let effects = first_effects(&case.calls());
    assert_eq!(
        effects, EFFECTS,
        "the effects of an operation are not those of the walk"
    );
    operator.process.kill();
    let next = case.operator_that_leads("next").await;
    next.wait_evaluations(3).await;
    assert_eq!(first_effects(&case.calls()), EFFECTS, "something was done at rest");
    assert_eq!(case.end(LEFT).await, expected);
    (expected, case.measured())
}

/// How a walk from some points ended; none if it panicked.
type Outcome<'a> = (&'a [Vec<Point>], Option<Result<Walked, String>>);

/// Walks all of them.
async fn walk(cut: Cut, operations: &[Vec<Point>]) -> Vec<Outcome<'_>> {
    let cases = operations.chunks(cut.operations_of_a_case()).enumerate();
    let walks = cases.map(|(number, points)| async move {
        let walked = in_time(cut, async |in_flight| {
            let name = format!("{cut:?}-{number}-{in_flight}").to_lowercase();
            walked(name, cut, points, in_flight).await
        });
        (points, walked.await)
    });
    join_all(walks).await
}

/// Walks, on a machine that is too busy for it once more with a profile that allows more time. None if it panicked.
async fn in_time(cut: Cut, walk: impl AsyncFn(u32) -> Result<Walked, Trouble>) -> Option<Result<Walked, String>> {
    let mut in_flight = cut.in_flight();
    loop {
        // The others walk on.
        match AssertUnwindSafe(walk(in_flight)).catch_unwind().await {
            Ok(Err(Trouble::TooLate)) => in_flight *= 2,
            Ok(Err(Trouble::Failed(why))) => return Some(Err(why)),
            Ok(Ok(walked)) => return Some(Ok(walked)),
            Err(_) => return None,
        }
    }
}

/// What was measured, if all ended as expected.
fn compare(outcomes: Vec<Outcome<'_>>, expected: &End) -> Measured {
    let (mut measured, mut wrong) = (Measured::default(), Vec::new());
    for (points, outcome) in outcomes {
        match outcome {
            Some(Ok(walked)) if walked.end == *expected && walked.broken.is_empty() => measured += walked.measured,
            Some(Ok(walked)) => wrong.push(format!(
                "{points:?}: {:#?} {:#?} {:#?}",
                walked.broken, walked.end, walked.story
            )),
            Some(Err(why)) => wrong.push(format!("{points:?}: {why}")),
            None => wrong.push(format!("{points:?}: gave up, as told above")),
        }
    }
    let told = wrong.join("\n");
    assert!(
        wrong.is_empty(),
        "{} cases: {told}\nexpected {expected:#?}",
        wrong.len()
    );
    measured
}

/// One member goes for each operation, and the leader is cut off at each of its points.
async fn walked(name: String, cut: Cut, operations: &[Vec<Point>], in_flight: u32) -> Result<Walked, Trouble> {
    let case = CrashCase::of(&name, MEMBERS, in_flight, is_patient).await;
    let mut leader = case.operator("leader").await;
    case.autoscale().await;
    for (number, to) in (LEFT..MEMBERS).rev().enumerate() {
        let points = operations.get(number).map_or(&[][..], Vec::as_slice);
        let held = case.hold_all(points);
        case.shrink(to).await;
        // Those before it are paused at most, and go on.
        let mut leaders = cut.off_at_all(&case, leader, held, &number.to_string()).await?;
        leader = leaders.pop().expect("one leads");
        case.rests_with(to).await;
    }
    Ok(Walked {
        end: case.end(LEFT).await,
        broken: case.broken(),
        story: case.story(),
        measured: case.measured(),
    })
}
