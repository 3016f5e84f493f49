//! How a leader is cut off at a point, and another one takes over.

use std::time::Instant;

use autoscaler_testkit::recorder::{Call, Held};
use autoscaler_testkit::wait::patiently;

use super::super::member_cluster::PATIENCE;
use super::crash_case::CrashCase;
use super::point::Point;
use crate::test_env::Operator;

/// How the leader is cut off.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Cut {
    Killed,
    /// What it sent to a member or to the target arrives when another replica has taken over, and then it goes on.
    PausedAtAct,
    /// The same of whatever else it wrote: what was to follow from it is never done.
    PausedAtWrite,
}

/// Why a case came to nothing.
#[derive(Debug)]
pub(super) enum Trouble {
    /// What was held was released so late that the profile's time for it may have been over: that breaks the assumption of M15, so
    /// the run says nothing about it.
    TooLate,
    /// Something else went wrong.
    Failed(String),
}

impl Cut {
    /// At most as many as members that go; less where each has to be waited for.
    pub(super) fn operations_of_a_case(self) -> usize {
        match self {
            Self::Killed | Self::PausedAtWrite => 3,
            Self::PausedAtAct => 2,
        }
    }

    /// What the profile allows, at first. It is waited out by whoever takes over.
    pub(super) fn in_flight(self) -> u32 {
        match self {
            Self::Killed | Self::PausedAtWrite => 15,
            Self::PausedAtAct => 60,
        }
    }

    /// Cuts the leader off at each of these points, and returns those that still run: the last one leads.
    pub(super) async fn off_at_all(
        self,
        case: &CrashCase,
        leader: Operator,
        points: Vec<(Point, Held)>,
        name: &str,
    ) -> Result<Vec<Operator>, Trouble> {
        let mut leaders = vec![leader];
        for (number, (point, mut held)) in (1..).zip(points) {
            let call = match held.reached(PATIENCE).await {
                Ok(call) => call,
                Err(why) => {
                    let (told, story) = (case.cluster.describe().await, case.story());
                    let never = format!("{point} is never reached: {why}\n{told}\n{story:#?}");
                    return Err(Trouble::Failed(never));
                }
            };
            // Whoever was paused before has gone on until now, and would take over in place of the next.
            leaders.drain(..leaders.len() - 1);
            let held_since = Instant::now();
            let name = format!("{name}-{number}");
            let leader = leaders.last().expect("one leads");
            let next = self.off(case, leader, (held, &call), &name).await;
            let (next, released) = next.map_err(Trouble::Failed)?;
            // It was intended some calls before it was held.
            let is_in_time = released.duration_since(held_since) < case.in_flight * 2 / 3;
            if self == Self::PausedAtAct && !is_in_time {
                return Err(Trouble::TooLate);
            }
            leaders.push(next);
        }
        Ok(leaders)
    }

    /// Cuts a leader off whose call is held, and returns the one that takes over, and when what was held was let go.
    async fn off(
        self,
        case: &CrashCase,
        leader: &Operator,
        (held, call): (Held, &Call),
        name: &str,
    ) -> Result<(Operator, Instant), String> {
        if self == Self::Killed {
            leader.process.kill();
            case.let_lease_expire().await;
            return Ok((case.operator(name).await, Instant::now()));
        }
        leader.process.pause().map_err(|error| error.to_string())?;
        let next = case.operator_that_leads(name).await;
        let before = case.looks();
        patiently("it has looked twice", PATIENCE, || async { case.looks() >= before + 2 }).await;
        let released = Instant::now();
        held.release();
        // What runs where it was asked ends with whoever asked: it would come to nothing, and rightly be sent again.
        patiently("what was held is over", PATIENCE, || async { case.is_over(call) }).await;
        leader.process.resume().map_err(|error| error.to_string())?;
        Ok((next, released))
    }
}
