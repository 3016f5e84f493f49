//! Reports a writer that resets the replica count, and one that keeps doing so at any speed (R22).

use autoscaler_api::conditions::{ConditionType, Verdict, reason};
use autoscaler_api::{Mode, ReplicasReset, Status};
use autoscaler_core::{Replicas, explain};
use jiff::{SignedDuration, Timestamp};

use super::time;
use crate::act::Acted;
use crate::autoscaler::Autoscaler;
use crate::evaluate::decided::Decided;

/// The longest time between two resets that count as repeated.
const LONGEST_PERIOD: SignedDuration = SignedDuration::from_hours(24);

/// How much later than after its last period a writer may reset the count again, before the report ends.
const MARGIN: SignedDuration = SignedDuration::from_mins(15);

/// Describes a change of the replica count that an active autoscaler has just found, if its writer is a deployment tool
/// or has just reverted the operator's changes again.
fn describe(Decided { decision, seen, .. }: &Decided) -> Option<String> {
    let change = decision.trail.foreign_change?;
    let is_reset = seen.target.is_set_with_workload || decision.history.changes.is_reverted_again(decision.at);
    let by = seen.target.last_set_by.as_deref().unwrap_or("another writer");
    (is_reset && seen.mode == Mode::Active).then(|| explain::reset(change, by))
}

/// Returns the message of the Warning `ReplicasReset`. During a fight, `Ready` reports the resets instead.
pub(crate) fn warning(decided: &Decided) -> Option<String> {
    if decided.fight.is_some() {
        return None;
    }
    describe(decided)
}

/// Records a reset in `status.replicasReset`. Clears that field once no reset can repeat it, and while the autoscaler is
/// not active.
fn record(status: &mut Status, acted: &Acted, now: Timestamp) {
    let last_time = status.replicas_reset.as_ref().and_then(|it| it.last_time.as_ref());
    let is_old = last_time.is_none_or(|last| now.duration_since(last.0) > LONGEST_PERIOD + MARGIN);
    if is_old || status.effective_mode != Some(Mode::Active) {
        status.replicas_reset = None;
    }
    if let Some(decided) = acted.decided()
        && describe(decided).is_some()
    {
        let decision = &decided.decision;
        let is_reverted_again = decision.history.changes.is_reverted_again(now);
        let next = after_reset(status.replicas_reset.as_ref(), decision.current, is_reverted_again, now);
        status.replicas_reset = Some(next);
    }
}

fn after_reset(last: Option<&ReplicasReset>, to: Replicas, is_reverted_again: bool, now: Timestamp) -> ReplicasReset {
    let replicas = Some(to.as_i32());
    // A tool returns to the count in its manifest, but a user who edits the workload chooses a new one.
    let same = last.filter(|last| last.replicas == replicas);
    let period = same.and_then(|last| Some(now.duration_since(last.last_time.as_ref()?.0)));
    let repeated_until = match period {
        Some(period) if period <= LONGEST_PERIOD => Some(time(now + period.max(SignedDuration::ZERO) + MARGIN)),
        _ if is_reverted_again => Some(time(now + MARGIN)),
        _ => None,
    };
    ReplicasReset {
        last_time: Some(time(now)),
        replicas,
        repeated_until,
    }
}

/// Sets the condition `ReplicasKept` at a repeated reset, and removes it once the next reset is overdue.
pub(super) fn update(status: &mut Status, autoscaler: &Autoscaler, acted: &Acted, now: Timestamp) {
    record(status, acted, now);
    let reset = status.replicas_reset.as_ref();
    let until = reset.and_then(|reset| reset.repeated_until.as_ref());
    let mut verdict = None;
    if until.is_some_and(|until| until.0 > now) {
        // Between resets, the condition keeps its message.
        let Some(why) = acted.decided().and_then(describe) else {
            return;
        };
        let message = format!("the replica count keeps being reset; at {}, {why}", explain::time(now));
        verdict = Some(Verdict::new(reason::REPEATED_RESETS, message));
    }
    let generation = autoscaler.snapshot.generation;
    ConditionType::ReplicasKept.set(&mut status.conditions, verdict, generation, now);
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    #[rstest]
    #[case::first_reset(None, 2, false, None)]
    #[case::second_reversal_by_hand(None, 2, true, Some(15))]
    #[case::every_two_minutes(Some(2), 2, false, Some(17))]
    #[case::every_hour(Some(60), 2, false, Some(75))]
    #[case::edit_to_another_count(Some(60), 3, false, None)]
    #[case::after_two_days(Some(2_880), 2, false, None)]
    fn r22_repeated_resets_are_reported_until_the_next_one_is_overdue(
        #[case] minutes_since_reset_to_two: Option<i64>,
        #[case] to: u32,
        #[case] is_reverted_again: bool,
        #[case] reported_minutes: Option<i64>,
    ) {
        let now: Timestamp = "2027-01-01T00:00:00Z".parse().unwrap();
        let earlier = minutes_since_reset_to_two.map(|minutes| now - SignedDuration::from_mins(minutes));
        let last = earlier.map(|at| after_reset(None, Replicas::new(2), false, at));
        let until = after_reset(last.as_ref(), Replicas::new(to), is_reverted_again, now).repeated_until;
        assert_eq!(
            until.map(|until| until.0.duration_since(now).as_mins()),
            reported_minutes
        );
    }
}
