//! Tests the delay before a bad reading is reported, which hides readings that are bad only briefly (R29).

use super::*;
use crate::context::Context;
use crate::report::delivery::flush;
use crate::report::report;

const MISSING: Reading = Reading::Missing { source_proven: false };

/// An autoscaler that has already written its status for a steady load.
struct Steady {
    server: ScriptedServer,
    context: Context,
    autoscaler: Autoscaler,
    _newest: Box<dyn Send>,
}

impl Steady {
    async fn every(seconds: u32) -> Self {
        let server = ScriptedServer::default();
        let context = server.context();
        server.put("web", "Deployment", &json!({"intervalSeconds": seconds}));
        let (autoscaler, newest) = server.resume("web", 1, &context.clock);
        let mut steady = Self {
            server,
            context,
            autoscaler,
            _newest: Box::new(newest),
        };
        assert_eq!(steady.writes([fresh("300"), fresh("300")]).await, [true, false]);
        steady
    }

    /// Runs one evaluation for each reading, and returns whether each wrote a status or an event.
    async fn writes<const N: usize>(&mut self, readings: [Reading; N]) -> Vec<bool> {
        let mut writes = Vec::new();
        for reading in readings {
            tokio::time::sleep(self.autoscaler.interval()).await;
            let now = self.autoscaler.now(&self.context.clock);
            let before = (self.server.statuses().len(), self.server.events().len());
            let acted = held(decided(&mut self.autoscaler, reading, now));
            report(&self.context, &mut self.autoscaler, acted).await;
            writes.push(before != (self.server.statuses().len(), self.server.events().len()));
        }
        writes
    }

    fn scaling_active(&self) -> String {
        reason_of(&self.autoscaler.status.accepted(), "ScalingActive").0
    }
}

#[rstest]
#[case::missing(MISSING)]
#[case::failed(Reading::Failed(Failure::of(FailureClass::Timeout)))]
#[tokio::test(start_paused = true)]
async fn r29_reading_that_is_bad_for_less_than_two_intervals_causes_no_write(#[case] bad: Reading) {
    let mut steady = Steady::every(15).await;
    let readings = [bad.clone(), fresh("300"), bad.clone(), bad, fresh("300")];
    assert_eq!(steady.writes(readings).await, [false; 5]);
}

#[rstest]
#[case(30, [false, false, true])]
#[case(31, [true, false, true])]
#[tokio::test(start_paused = true)]
async fn r29_bad_reading_is_reported_after_two_short_intervals_or_at_once_with_a_long_interval(
    #[case] seconds: u32,
    #[case] writes: [bool; 3],
) {
    let mut steady = Steady::every(seconds).await;
    assert_eq!(steady.writes([MISSING; 3]).await[..2], writes[..2]);
    assert_eq!(steady.scaling_active(), "False");
    let since = steady.autoscaler.status.accepted().current_metrics[0].since.clone();
    assert_eq!(
        since,
        Some(Time(Timestamp::from_second(3 * i64::from(seconds)).unwrap())),
        "`since` is when the reading turned bad, not when it was reported"
    );
    assert_eq!(steady.writes([fresh("300")]).await, writes[2..]);
    assert_eq!(steady.scaling_active(), "True");
}

#[tokio::test(start_paused = true)]
async fn r29_unwritten_history_is_stored_when_leadership_ends() {
    let mut steady = Steady::every(15).await;
    assert_eq!(steady.writes([MISSING]).await, [false]);
    flush(&steady.context, &mut steady.autoscaler).await;
    let stored = steady.server.object("web")["status"]["history"].to_string();
    assert!(stored.contains("b@45000=load"), "{stored}");
    assert!(steady.autoscaler.status.is_flushed() && steady.scaling_active() == "True");
}
