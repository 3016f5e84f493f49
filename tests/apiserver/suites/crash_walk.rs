//! The crash walk kills or pauses the leader at every effect of an operation, on a real API server. Each run must end
//! in the same state as an undisturbed one.
//!
//! An effect is a write to the API server or a request that changes a member. Recording proxies list the effects of an
//! undisturbed run. The leader is interrupted on two sides of each: before the call is delivered, and after it was
//! executed but before the response arrives. "After the response" equals "before the next effect", so it needs no run
//! of its own. The walk fails if an effect is never reached.
//!
//! The proxy holds the call at the chosen side. After SIGKILL, a new operator starts and continues. After SIGSTOP,
//! another replica takes over and runs two membership checks; then the held call is delivered and the old leader
//! resumes (`cut.rs`). If a busy machine delivers the call later than the profile's `inFlightSeconds`, the run is
//! invalid and is repeated with twice the time.
//!
//! The rules of a leave are checked against every revision of the StatefulSet and the recorded calls, and the whole
//! final state is compared (`membership/end.rs`). Three members leave each cluster, each with different interruption
//! points. Two operators are killed per leave: one in its first half and one in its second. `other_operations.rs` covers
//! joins, withdrawals, aborts and forgetting.

mod cut;
mod other_operations;

use std::panic::AssertUnwindSafe;

use autoscaler_testkit::kubelet::sets::SetOptions;
use futures::FutureExt;
use futures::future::{join, join_all, join3};

use crate::membership::crash_case::CrashCase;
use crate::membership::end::End;
use crate::membership::numbers::{self, Measured};
use crate::membership::point::{self, EFFECTS, Point, first_effects, is_act};
use cut::{Cut, WalkError};

const MEMBERS: u32 = 5;
const LEFT: u32 = 2;

/// The result of one case: its final state and the rules that it violated.
struct Walked {
    end: End,
    violations: Vec<String>,
    /// The effects in order, for failure messages.
    trace: Vec<String>,
    measured: Measured,
}

#[tokio::test]
#[ignore = "slow: make test-crash-walk"]
async fn killing_the_operator_at_any_step_of_a_leave_does_not_change_the_result() {
    let operations = point::operations(&point::walked());
    let ((expected, mut measured), walked) = join(undisturbed("walk"), walk(Cut::Killed, &operations)).await;
    measured += compare(walked, &expected);
    measured.points = operations.iter().map(Vec::len).sum();
    numbers::record_part("killed", measured);
}

#[tokio::test]
#[ignore = "slow: make test-crash-walk"]
async fn m15_freezing_the_leader_at_any_step_of_a_leave_does_not_change_the_result() {
    let walked = point::walked().into_iter();
    let points = walked.flat_map(Point::both).map(|point| vec![point]);
    let (acts, writes): (Vec<_>, Vec<_>) = points.partition(|points| is_act(points[0].effect));
    let walks = (walk(Cut::PausedAtAct, &acts), walk(Cut::PausedAtWrite, &writes));
    let ((expected, mut measured), after_acts, after_writes) = join3(undisturbed("pause"), walks.0, walks.1).await;
    measured += compare(after_acts, &expected);
    measured += compare(after_writes, &expected);
    measured.points = acts.len() + writes.len();
    numbers::record_part("paused", measured);
}

/// Delays readiness after a restart, so that a departed member never serves clients before its pod is removed, even on
/// a busy machine. No other member restarts in these tests.
fn delay_readiness(options: &mut SetOptions<'_>) {
    options.ready_after = 600;
}

/// Runs the leaves without interruption, and returns the reference state. Kills the operator only in the steady state.
async fn undisturbed(name: &str) -> (End, Measured) {
    let case = CrashCase::with_options(name, MEMBERS, Cut::Killed.in_flight(), delay_readiness)
        .await
        .with_expiring_lease();
    let operator = case.operator("undisturbed").await;
    case.autoscale().await;
    for to in (LEFT..MEMBERS).rev() {
        case.recommend(to).await;
        case.wait_steady_with(to).await;
    }
    let expected = case.end(LEFT).await;
    assert_eq!(expected.messages, case.published, "{expected:#?}");
    assert_eq!(expected.residue, Vec::<String>::new());
    assert_eq!(case.violations(), Vec::<String>::new());
    let effects = first_effects(&case.calls());
    assert_eq!(
        effects, EFFECTS,
        "the effects of an operation are not those of the walk"
    );
    operator.process.kill();
    let next = case.operator_that_leads("next").await;
    next.wait_evaluations(3).await;
    assert_eq!(
        first_effects(&case.calls()),
        EFFECTS,
        "the operator acted in the steady state"
    );
    assert_eq!(case.end(LEFT).await, expected);
    (expected, case.measured())
}

/// The interruption points of a case and its result, which is `None` if the case panicked.
type Outcome<'a> = (&'a [Vec<Point>], Option<Result<Walked, String>>);

/// Runs all cases concurrently.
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

/// Runs a case, and repeats it with twice the in-flight time while the machine is too slow. Returns `None` on a panic.
async fn in_time(cut: Cut, walk: impl AsyncFn(u32) -> Result<Walked, WalkError>) -> Option<Result<Walked, String>> {
    let mut in_flight = cut.in_flight();
    loop {
        // Catch panics, so that the other cases continue.
        match AssertUnwindSafe(walk(in_flight)).catch_unwind().await {
            Ok(Err(WalkError::TooLate)) => in_flight *= 2,
            Ok(Err(WalkError::Failed(why))) => return Some(Err(why)),
            Ok(Ok(walked)) => return Some(Ok(walked)),
            Err(_) => return None,
        }
    }
}

/// Asserts that every case reached the expected state without violations, and returns the summed measurements.
fn compare(outcomes: Vec<Outcome<'_>>, expected: &End) -> Measured {
    let (mut measured, mut wrong) = (Measured::default(), Vec::new());
    for (points, outcome) in outcomes {
        match outcome {
            Some(Ok(walked)) if walked.end == *expected && walked.violations.is_empty() => measured += walked.measured,
            Some(Ok(walked)) => wrong.push(format!(
                "{points:?}: {:#?} {:#?} {:#?}",
                walked.violations, walked.end, walked.trace
            )),
            Some(Err(why)) => wrong.push(format!("{points:?}: {why}")),
            None => wrong.push(format!("{points:?}: panicked, see above")),
        }
    }
    let report = wrong.join("\n");
    assert!(
        wrong.is_empty(),
        "{} cases: {report}\nexpected {expected:#?}",
        wrong.len()
    );
    measured
}

/// Removes one member per entry of `operations`, and interrupts the leader at each point of the entry.
async fn walked(name: String, cut: Cut, operations: &[Vec<Point>], in_flight: u32) -> Result<Walked, WalkError> {
    let case = CrashCase::with_options(&name, MEMBERS, in_flight, delay_readiness)
        .await
        .with_expiring_lease();
    let mut leader = case.operator("leader").await;
    case.autoscale().await;
    for (number, to) in (LEFT..MEMBERS).rev().enumerate() {
        let points = operations.get(number).map_or(&[][..], Vec::as_slice);
        let held = case.hold_all(points);
        case.recommend(to).await;
        // The earlier leaders were killed or have resumed as followers. Keep only the current one.
        let mut leaders = cut.interrupt_at_all(&case, leader, held, &number.to_string()).await?;
        leader = leaders.pop().expect("there is a leader");
        case.wait_steady_with(to).await;
    }
    Ok(Walked {
        end: case.end(LEFT).await,
        violations: case.violations(),
        trace: case.trace(),
        measured: case.measured(),
    })
}
