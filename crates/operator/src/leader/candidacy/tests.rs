use jiff::SignedDuration;
use k8s_openapi::api::coordination::v1::LeaseSpec;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::MicroTime;
use rstest::rstest;

use super::*;
use crate::clock::Clock;

const OWN: Duration = Duration::from_secs(30);

/// Returns a Lease with the given `resourceVersion`, holder and duration. The two flags set `acquireTime` and
/// `renewTime`.
fn lease(version: u32, holder: Option<&str>, acquired: bool, renewed: bool, seconds: Option<i32>) -> Lease {
    let time = |present: bool| present.then_some(MicroTime(Timestamp::UNIX_EPOCH));
    let mut lease = record::missing("ns", "name");
    lease.metadata.resource_version = Some(version.to_string());
    lease.spec = Some(LeaseSpec {
        holder_identity: holder.map(str::to_owned),
        acquire_time: time(acquired),
        renew_time: time(renewed),
        lease_duration_seconds: seconds,
        ..LeaseSpec::default()
    });
    lease
}

fn named(version: u32, holder: &str, seconds: i32) -> Lease {
    lease(version, Some(holder), true, true, Some(seconds))
}

fn erased(version: u32) -> Lease {
    lease(version, Some(""), true, true, Some(30))
}

fn released(version: u32) -> Lease {
    lease(version, Some(""), false, true, Some(30))
}

fn never_held(version: u32) -> Lease {
    lease(version, None, false, false, None)
}

fn start() -> BootTime {
    Clock::start().boot()
}

/// Applies the observations one second apart. Returns the resulting state and the time of the last observation.
fn observe_all(observations: &[Option<Lease>]) -> (LeaseObservation, BootTime) {
    let mut now = start();
    let mut observed = LeaseObservation::first(observations[0].clone(), OWN, now);
    for observation in &observations[1..] {
        now = now.plus(Duration::from_secs(1));
        observed = observed.then(observation.clone(), OWN, now);
    }
    (observed, now)
}

#[derive(Debug, PartialEq)]
enum Outcome {
    /// The standby creates the missing Lease.
    Creates,
    /// The standby acquires the Lease without waiting.
    AtOnce(Handover),
    /// The standby acquires the Lease exactly this many seconds after the last observation.
    After(u64),
}

fn outcome(observations: &[Option<Lease>]) -> Outcome {
    let (observed, now) = observe_all(observations);
    match observed.step(now) {
        Step::Create => Outcome::Creates,
        Step::Take(handover) => Outcome::AtOnce(handover),
        Step::Wait(until) => {
            assert_eq!(observed.step(until), Step::Take(Handover::TakenOver));
            let wait = until.since(now);
            assert_eq!(
                observed.step(now.plus(wait.saturating_sub(Duration::from_nanos(1)))),
                Step::Wait(until)
            );
            Outcome::After(wait.as_secs())
        }
    }
}

const RELEASED: Handover = Handover::Released {
    at: Timestamp::UNIX_EPOCH,
};

#[rstest]
#[case::missing(&[None], Outcome::Creates)]
#[case::without_a_spec(&[Some(record::missing("ns", "name"))], Outcome::AtOnce(Handover::First))]
#[case::never_held(&[Some(never_held(1))], Outcome::AtOnce(Handover::First))]
#[case::released(&[Some(released(1))], Outcome::AtOnce(RELEASED))]
#[case::held(&[Some(named(1, "a", 30))], Outcome::After(30))]
#[case::held_with_a_longer_duration(&[Some(named(1, "a", 60))], Outcome::After(60))]
#[case::holder_cleared_by_a_user(&[Some(erased(1))], Outcome::After(30))]
#[case::renewal_restarts_the_wait(&[Some(named(1, "a", 30)), Some(named(2, "a", 30))], Outcome::After(30))]
#[case::same_version_does_not_restart_the_wait(&[Some(named(1, "a", 30)), Some(named(1, "a", 30))], Outcome::After(29))]
#[case::released_by_the_holder(&[Some(named(1, "a", 30)), Some(released(2))], Outcome::AtOnce(RELEASED))]
#[case::new_holder_with_a_shorter_duration(&[Some(named(1, "a", 90)), Some(named(2, "b", 30))], Outcome::After(30))]
fn lease_is_acquired_immediately_only_if_released_or_never_held(
    #[case] observations: &[Option<Lease>],
    #[case] expected: Outcome,
) {
    assert_eq!(outcome(observations), expected);
}

#[rstest]
#[case::shortened(&[Some(named(1, "a", 60)), Some(named(2, "a", 1))], Outcome::After(60))]
#[case::shortened_before_the_first_observation(&[Some(named(1, "a", 1))], Outcome::After(30))]
#[case::no_duration(&[Some(lease(1, Some("a"), true, true, None))], Outcome::After(30))]
#[case::a_negative_duration(&[Some(named(1, "a", -5))], Outcome::After(30))]
#[case::erased_after_a_long_lease(&[Some(named(1, "a", 60)), Some(erased(2))], Outcome::After(60))]
#[case::deleted(&[Some(named(1, "a", 30)), None], Outcome::Creates)]
#[case::deleted_and_recreated_by_this_replica(&[Some(named(1, "a", 60)), None, Some(erased(2))], Outcome::After(60))]
#[case::replaced_by_one_that_looks_new(&[Some(named(1, "a", 30)), Some(never_held(2))], Outcome::After(30))]
#[case::erased_and_then_replaced(&[Some(erased(1)), Some(never_held(2))], Outcome::After(30))]
#[case::deleted_and_new(&[Some(named(1, "a", 30)), None, Some(never_held(2))], Outcome::After(30))]
#[case::holder_set_to_this_replica(&[Some(named(1, "a", 30)), Some(named(2, "me", 30))], Outcome::After(30))]
fn manually_edited_lease_is_never_acquired_early(#[case] observations: &[Option<Lease>], #[case] expected: Outcome) {
    assert_eq!(outcome(observations), expected);
}

#[test]
fn renew_time_in_the_lease_does_not_affect_how_long_a_standby_waits() {
    let mut ancient = named(1, "a", 30);
    let mut future = named(1, "a", 30);
    let renewed = |lease: &mut Lease, at| lease.spec.as_mut().unwrap().renew_time = Some(MicroTime(at));
    renewed(&mut ancient, Timestamp::UNIX_EPOCH);
    renewed(
        &mut future,
        Timestamp::UNIX_EPOCH + SignedDuration::from_hours(1_000_000),
    );
    assert_eq!(outcome(&[Some(ancient)]), outcome(&[Some(future)]));
}

#[test]
fn highest_term_number_is_remembered_after_the_lease_is_deleted() {
    let mut old = named(1, "a", 30);
    old.spec.as_mut().unwrap().lease_transitions = Some(7);
    let (observed, _) = observe_all(&[Some(old), None, Some(never_held(2))]);
    assert_eq!(observed.epoch(), 7);
}
