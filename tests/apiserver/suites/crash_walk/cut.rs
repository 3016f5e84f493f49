//! Kills or pauses the leader at a point of the walk, and lets another operator take over.

use std::time::Instant;

use autoscaler_testkit::recorder::{Call, Held};
use autoscaler_testkit::wait::eventually_slowly;

use crate::membership::crash_case::CrashCase;
use crate::membership::member_cluster::TIMEOUT;
use crate::membership::point::Point;
use crate::test_env::Operator;

/// A way to interrupt the leader.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Cut {
    Killed,
    /// Paused at a call to a member or the target. The call arrives after the takeover, and then the old leader
    /// resumes.
    PausedAtAct,
    /// Paused at any other write. The old leader never performs the act that would have followed the write.
    PausedAtWrite,
}

/// The reason why a case has no result.
#[derive(Debug)]
pub(super) enum WalkError {
    /// The held call may have been released after the profile's `inFlightSeconds`. That breaks the assumption of M15,
    /// so the run is invalid.
    TooLate,
    /// Any other failure.
    Failed(String),
}

impl Cut {
    /// Returns the number of operations per case: at most the three leaves of a case, and fewer if each takes long.
    pub(super) fn operations_of_a_case(self) -> usize {
        match self {
            Self::Killed | Self::PausedAtWrite => 3,
            Self::PausedAtAct => 2,
        }
    }

    /// Returns the initial `inFlightSeconds` of the profile. A new leader waits that long for calls of the old one.
    pub(super) fn in_flight(self) -> u32 {
        match self {
            Self::Killed | Self::PausedAtWrite => 15,
            Self::PausedAtAct => 60,
        }
    }

    /// Interrupts the leader at each point. Returns the last two operators, of which the second is the leader.
    pub(super) async fn interrupt_at_all(
        self,
        case: &CrashCase,
        leader: Operator,
        points: Vec<(Point, Held)>,
        name: &str,
    ) -> Result<Vec<Operator>, WalkError> {
        let mut leaders = vec![leader];
        for (number, (point, mut held)) in (1..).zip(points) {
            let call = match held.reached(TIMEOUT).await {
                Ok(call) => call,
                Err(why) => {
                    let (description, trace) = (case.cluster.describe().await, case.trace());
                    let never = format!("{point} is never reached: {why}\n{description}\n{trace:#?}");
                    return Err(WalkError::Failed(never));
                }
            };
            // Stop the leader that was paused earlier. It has resumed, and could otherwise win the Lease before the
            // next one.
            leaders.drain(..leaders.len() - 1);
            let held_since = Instant::now();
            let name = format!("{name}-{number}");
            let leader = leaders.last().expect("there is a leader");
            let next = self.interrupt(case, leader, (held, &call), &name).await;
            let (next, released) = next.map_err(WalkError::Failed)?;
            // Leave a margin, because the in-flight time began when the intent was stored, a few calls before this one.
            let is_in_time = released.duration_since(held_since) < case.in_flight * 2 / 3;
            if self == Self::PausedAtAct && !is_in_time {
                return Err(WalkError::TooLate);
            }
            leaders.push(next);
        }
        Ok(leaders)
    }

    /// Interrupts a leader whose call is held. Returns the next leader, and the time at which the call was released.
    async fn interrupt(
        self,
        case: &CrashCase,
        leader: &Operator,
        (held, call): (Held, &Call),
        name: &str,
    ) -> Result<(Operator, Instant), String> {
        if self == Self::Killed {
            leader.process.kill();
            return Ok((case.operator(name).await, Instant::now()));
        }
        leader.process.pause().map_err(|error| error.to_string())?;
        let next = case.operator_that_leads(name).await;
        let before = case.membership_checks();
        eventually_slowly("the new leader has run two checks", TIMEOUT, || async {
            case.membership_checks() >= before + 2
        })
        .await;
        let released = Instant::now();
        held.release();
        // Resume only after the call has finished. The old leader would time out and close the connection, which
        // cancels the command on the member, and the new leader would rightly send it again.
        eventually_slowly("the held call has finished", TIMEOUT, || async { case.is_over(call) }).await;
        leader.process.resume().map_err(|error| error.to_string())?;
        Ok((next, released))
    }
}
