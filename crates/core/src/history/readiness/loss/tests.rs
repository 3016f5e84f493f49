use proptest::prelude::*;

use super::*;
use crate::{History, Startup};

const LOOK_BACK: SignedDuration = SignedDuration::from_mins(2);

fn at(second: i64) -> Timestamp {
    Timestamp::from_second(1_795_348_000 + second).unwrap()
}

impl ReadinessLoss {
    fn see(&mut self, ready: Option<u32>, replicas: u32, now: Timestamp) {
        self.see_version(ready, replicas, &format!("{ready:?} of {replicas}"), now);
    }

    fn see_version(&mut self, ready: Option<u32>, replicas: u32, version: &str, now: Timestamp) {
        let target = ReadyReplicas {
            ready: ready.map(Replicas::new),
            replicas: Replicas::new(replicas),
            running: None,
            template: None,
            version,
            progress_deadline: Startup::PROGRESS_DEADLINE,
        };
        self.observe(&target, Some(LOOK_BACK), now);
    }

    fn fewest(&self) -> Option<u32> {
        self.fewest_ready(LOOK_BACK).map(Replicas::get)
    }

    fn cause(&self) -> Option<Cause> {
        self.cause_within(LOOK_BACK, self.peak)
    }
}

/// Returns the state after these pairs of Ready and desired replicas, `step` seconds apart.
fn after(step: i64, counts: &[(u32, u32)]) -> ReadinessLoss {
    let mut loss = ReadinessLoss::default();
    for (index, (ready, replicas)) in (0..).zip(counts) {
        loss.see(Some(*ready), *replicas, at(index * step));
    }
    loss
}

#[test]
fn r2_unready_replicas_count_until_one_lookback_after_their_recovery() {
    let counts = [10, 0, 0, 0, 9, 9, 9, 10, 10, 10].map(|ready| (ready, 10));
    let fewest = (1..=counts.len()).map(|length| after(60, &counts[..length]).fewest().unwrap_or(10));
    assert_eq!(fewest.collect::<Vec<_>>(), [10, 0, 0, 0, 0, 0, 9, 9, 9, 10]);
}

#[test]
fn r2_new_surge_and_removed_pods_do_not_count_as_unready_and_are_not_stored() {
    for counts in [
        [(0, 4), (0, 4)],
        [(4, 4), (4, 10)],
        [(12, 10), (10, 10)],
        [(10, 10), (4, 4)],
    ] {
        let loss = after(60, &counts);
        assert_eq!((loss.cause(), loss.encode()), (None, None), "{counts:?}");
    }
}

#[test]
fn r2_removing_unready_pods_ends_the_loss_at_once() {
    assert_eq!(after(15, &[(12, 12), (8, 12), (7, 7)]).encode(), None);
}

#[test]
fn r2_pods_that_become_ready_after_an_outage_do_not_hide_it() {
    assert_eq!(after(15, &[(6, 6), (0, 11), (11, 11)]).fewest(), Some(0));
}

#[test]
fn r2_many_small_recoveries_are_merged_to_the_lower_count() {
    let counts: Vec<_> = [20].into_iter().chain(0..=20).map(|ready| (ready, 20)).collect();
    let loss = after(1, &counts);
    assert_eq!(loss.recoveries.len(), CAPACITY);
    assert_eq!(loss.fewest_ready(SignedDuration::from_secs(1)), Some(Replicas::new(7)));
}

#[test]
fn r2_loss_of_most_replicas_is_an_outage_if_it_lasts_or_recurs_for_two_minutes() {
    // The Ready replicas out of ten, one count a minute.
    for (ready, is_outage) in [
        (&[10, 4, 4][..], Some(false)),
        (&[10, 4, 4, 4], Some(true)),
        (&[10, 0, 10, 0], Some(true)),
        (&[10, 0, 10, 10, 0], Some(false)),
        (&[10, 0, 0, 0, 10, 10], Some(true)),
        (&[10, 0, 0, 0, 10, 10, 10], None),
        (&[10, 5, 5, 5], None),
    ] {
        let counts: Vec<_> = ready.iter().map(|ready| (*ready, 10)).collect();
        let found = match after(60, &counts).cause() {
            Some(Cause::MostlyUnready { is_outage }) => Some(is_outage),
            _ => None,
        };
        assert_eq!(found, is_outage, "{ready:?}");
    }
}

#[test]
fn r2_loss_is_deep_only_if_most_running_pods_fail_or_none_is_ready() {
    // The Ready and the running pods of twelve replicas.
    for (ready, running, is_deep) in [
        (5, Some(5), false),
        (5, Some(10), false),
        (5, Some(11), true),
        (5, None, true),
        (0, Some(0), true),
        (6, Some(20), false),
    ] {
        let mut loss = after(0, &[(12, 12)]);
        let target = ReadyReplicas {
            ready: Some(Replicas::new(ready)),
            replicas: Replicas::new(12),
            running: running.map(Replicas::new),
            progress_deadline: Startup::PROGRESS_DEADLINE,
            ..ReadyReplicas::default()
        };
        assert_eq!(loss.needs_pods(Replicas::new(ready), target.replicas), ready == 5);
        loss.observe(&target, Some(LOOK_BACK), at(15));
        let found = matches!(loss.cause(), Some(Cause::MostlyUnready { .. }));
        assert_eq!(found, is_deep, "{ready} of {running:?}");
    }
}

#[test]
fn r2_scale_up_does_not_turn_a_small_loss_into_a_deep_one() {
    let loss = after(15, &[(2, 2), (1, 2), (2, 10), (10, 10)]);
    assert!(matches!(loss.cause(), Some(Cause::UnreadyReplicas { .. })));
}

#[test]
fn r2_small_loss_is_stuck_if_the_target_does_not_change_within_its_progress_deadline() {
    let is_stuck = |minutes: i64, changes_every: i64| {
        let mut loss = after(0, &[(10, 10)]);
        for minute in 0..=minutes {
            let version = (minute / changes_every).to_string();
            loss.see_version(Some(9), 10, &version, at(minute * 60));
        }
        matches!(loss.cause(), Some(Cause::StuckReplicas { .. }))
    };
    assert_eq!(
        [is_stuck(9, 60), is_stuck(10, 60), is_stuck(30, 8)],
        [false, true, false]
    );
}

#[test]
fn r2_missing_ready_count_is_zero_only_if_the_target_has_reported_one() {
    let mut reported = after(15, &[(10, 10)]);
    reported.see(None, 10, at(15));
    assert_eq!(reported.fewest(), Some(0));

    let mut history = History::default();
    (history.acting, history.last_replicas) = (true, Some(Replicas::new(10)));
    for (stored, fewest) in [(reported.encode(), Some(0)), (None, None)] {
        let mut resumed = history.resume_readiness_loss(stored.as_deref(), None, at(30));
        resumed.see(None, 10, at(30));
        assert_eq!(resumed.fewest(), fewest);
    }
}

#[test]
fn r8_replicas_that_failed_before_a_change_of_leader_have_started() {
    let mut history = History::default();
    for ready in [10, 2] {
        let (ready, replicas) = (Replicas::new(ready), Replicas::new(10));
        history.readiness.observe("a", ready, replicas, at(0));
    }
    let mut loss = history.resume_readiness_loss(None, Some(at(0)), at(30));
    loss.see(Some(2), 10, at(30));
    assert_eq!(loss.started(), Some(Replicas::new(10)));
}

#[test]
fn r16_readiness_loss_of_versions_0_7_0_and_0_8_0_still_protects() {
    let stored = "10 2 8@1795348000000";
    let mut history = History::default();
    let mut loss = history.resume_readiness_loss(Some(stored), None, at(30));
    assert_eq!(loss.encode().as_deref(), Some(stored));
    loss.see(Some(8), 10, at(30));
    assert_eq!((loss.fewest(), history.had_outage), (Some(2), true));
    assert_eq!(loss.cause(), Some(Cause::MostlyUnready { is_outage: false }));
    loss.see(Some(8), 10, at(120));
    let count = Replicas::new(2);
    assert_eq!(loss.cause(), Some(Cause::UnreadyReplicas { count }));
}

#[test]
fn r16_new_leader_continues_an_outage_but_starts_no_window_after_a_small_loss() {
    for (stored, ready, is_outage) in [("10 8", 2, true), ("10 2", 8, false)] {
        let mut history = History::default();
        let mut loss = history.resume_readiness_loss(Some(stored), Some(at(0)), at(300));
        loss.see(Some(ready), 10, at(300));
        assert_eq!((loss.is_outage(), history.had_outage), (is_outage, is_outage));
    }
}

proptest! {
    #[test]
    fn r16_stored_readiness_loss_decodes_to_the_same_counts(
        counts in prop::collection::vec((0..20_u32, 15..20_u32), 1..30),
    ) {
        let loss = after(15, &counts);
        if let Some(text) = loss.encode() {
            let decoded = ReadinessLoss::decode(&text, None, loss.observed).unwrap();
            prop_assert_eq!(ReadinessLoss { deep: loss.deep, progress: loss.progress.clone(), ..decoded }, loss);
        } else {
            prop_assert_eq!(loss.fewest_ready(SignedDuration::MAX), None);
        }
    }

    #[test]
    fn r17_any_stored_readiness_loss_ends_once_all_replicas_are_ready(
        text in "[0-9x]{1,3} [0-9]{1,11}( [0-9]{1,2}@-?[0-9]{1,16}){0,12}",
    ) {
        let start = Timestamp::UNIX_EPOCH;
        let mut loss = ReadinessLoss::decode(&text, None, start).unwrap_or_default();
        for now in [start, start + LOOK_BACK + LINGERS] {
            loss.see(Some(5), 5, now);
        }
        prop_assert_eq!((loss.cause(), loss.encode()), (None, None));
    }
}
