use jiff::Timestamp;
use proptest::prelude::*;

use super::*;
use crate::per_pod::WarmUp;
use crate::{Bounds, Cooldown, Direction, MetricPolicy, ScalingRules, WhenMissing, WhenNan};

mod runs;

fn at(seconds: i64) -> Timestamp {
    Timestamp::from_millisecond(1_795_348_000_000 + seconds * 1_000).unwrap()
}

fn replicas(count: u32) -> Replicas {
    Replicas::new(count)
}

#[test]
fn history_round_trips_through_its_text_format() {
    let mut history = History {
        acting: true,
        ..History::default()
    };
    history.shrink.record(replicas(3), at(0), Seconds::new(300));
    history.shrink.record(replicas(5), at(10), Seconds::new(300));
    history.shrink.record(replicas(4), at(90), Seconds::new(300));
    history.growth.record(replicas(7), at(90), Seconds::new(60));
    let horizon = SignedDuration::from_mins(10);
    for cause in [ChangeCause::Ours, ChangeCause::Foreign, ChangeCause::Activation] {
        history.changes.record(
            Change {
                from: replicas(2),
                to: replicas(3),
                at: at(91),
                cause,
            },
            horizon,
        );
    }
    history.unread_since = Some(at(92));
    history.uncertain_since = Some(at(93));
    history.not_fresh_since.insert("rate".to_owned(), at(94));
    history.gaps.insert("a".to_owned(), Gap::Since(at(95)));
    let locks = |suspected| Gap::LocksUntil {
        until: at(96),
        suspected,
    };
    history.gaps.insert("b".to_owned(), locks(false));
    history.gaps.insert("c".to_owned(), Gap::Suspected(at(97)));
    history.gaps.insert("d".to_owned(), locks(true));
    let text = history.encode();
    assert_eq!(
        text,
        "1 acting d3-5@1795348000000+10000 d4@1795348090000+ u7@1795348090000+ c2>3@1795348091000o \
         c2>3@1795348091000f c2>3@1795348091000a n@1795348092000 h@1795348093000 b@1795348094000=rate \
         g@1795348095000=a l@1795348096000=b s@1795348097000=c m@1795348096000=d"
    );
    assert_eq!(History::decode(&text).unwrap(), history);
}

#[test]
fn decode_rejects_unknown_versions_and_invalid_words() {
    for text in ["", "2", "1 z@1", "1 d3", "1 d3@x+", "1 c3>4@17", "1 d-3@17+", "1 b@17"] {
        assert!(History::decode(text).is_err(), "{text:?}");
    }
}

prop_compose! {
    fn any_history()(
        acting: bool,
        shrink in prop::collection::vec((1_u32..20, 0_i64..100), 0..20),
        changes in prop::collection::vec((1_u32..20, 1_u32..20, 0_i64..100), 0..80),
        unread in prop::option::of(0_i64..1000),
        metrics in prop::collection::btree_map("[a-z0-9-]{1,20}", 0_i64..1000, 0..4),
    ) -> History {
        let mut history = History { acting, unread_since: unread.map(at), ..History::default() };
        let mut now = 0;
        for (count, step) in shrink {
            now += step;
            history.shrink.record(replicas(count), at(now), Seconds::new(300));
        }
        for (from, to, step) in changes {
            now += step;
            let change = Change { from: replicas(from), to: replicas(to), at: at(now), cause: ChangeCause::Foreign };
            history.changes.record(change, SignedDuration::from_hours(1));
        }
        history.not_fresh_since = metrics.into_iter().map(|(name, since)| (name, at(since))).collect();
        history
    }
}

proptest! {
    #[test]
    fn encoding_preserves_the_history_except_the_time_of_the_newest_recommendation(history in any_history()) {
        let mut back = History::decode(&history.encode()).unwrap();
        let end = history.shrink.newest().unwrap_or(at(0));
        back.shrink.extend_open_to(end);
        prop_assert_eq!(back, history);
    }

    #[test]
    fn decoding_arbitrary_history_text_never_panics(text in "1 [acduxnhbgslm0-9>@+=ofa -]{0,80}") {
        let _ = History::decode(&text);
    }

    #[test]
    fn encoded_history_fits_the_status_field(history in any_history()) {
        prop_assert!(history.encode().len() <= 8192);
    }
}

#[test]
fn r16_autoscaler_with_a_lost_history_is_assumed_to_have_been_active() {
    // If the autoscaler counted as inactive, the next evaluation would be an activation. An external change would then
    // not count as a sign of a conflict.
    let skew = SignedDuration::from_secs(5);
    let resumed = History::resume(Stored::Lost, Continuity::Unbroken, at(0), skew);
    assert!(resumed.acting);
    assert!(!History::resume(Stored::Nothing, Continuity::Unbroken, at(0), skew).acting);
}

#[test]
fn changes_are_kept_long_enough_for_conflicts_lookbacks_and_cooldowns() {
    let metric = |look_back: u32| MetricPolicy {
        name: "load".to_owned(),
        target: None,
        when_missing: WhenMissing::Hold,
        when_nan: WhenNan::Hold,
        look_back: Seconds::new(look_back),
        warm_up: WarmUp::Sample,
    };
    let policy = |look_back: u32, cooldown: u32| Policy {
        bounds: Bounds::new(replicas(1), replicas(9)).unwrap(),
        metrics: vec![metric(60), metric(look_back)],
        scale_up: ScalingRules::default_scale_up(),
        scale_down: ScalingRules::default_scale_down(),
        cooldown: Cooldown {
            up: Seconds::ZERO,
            down: Seconds::new(cooldown),
        },
        fallback: None,
        interval: Seconds::new(15),
        growth_settle: Seconds::new(60),
        queue: None,
    };
    // Changes are kept for the longest of three times: the cooldown, the lookback plus the settling time (R8), and
    // three times the ten minutes of a conflict (R22).
    assert_eq!(horizon(&policy(60, 0)), SignedDuration::from_mins(30));
    assert_eq!(horizon(&policy(7_200, 0)), SignedDuration::from_secs(7_260));
    assert_eq!(horizon(&policy(60, 86_400)), SignedDuration::from_hours(24));
}

#[test]
fn recorded_change_expires_exactly_at_the_end_of_its_period() {
    let horizon = SignedDuration::from_secs(100);
    let change = |second| Change {
        from: replicas(2),
        to: replicas(3),
        at: at(second),
        cause: ChangeCause::Ours,
    };
    let mut changes = Changes::default();
    changes.record(change(0), horizon);
    let period = Seconds::new(15);
    assert_eq!(changes.next_to_leave(at(14), period), Some(at(15)));
    assert_eq!(changes.next_to_leave(at(15), period), None);
    changes.record(change(99), horizon);
    assert_eq!(changes.as_slice().len(), 2);
    changes.record(change(100), horizon);
    assert_eq!(changes.as_slice().len(), 2, "the oldest change should be dropped");
    // The time of the newest dropped change expires in the same way.
    let mut changes = Changes::from_parts(Vec::new(), Some(at(0)));
    changes.record(change(99), horizon);
    assert_eq!(changes.forgotten(), Some(at(0)));
    changes.record(change(100), horizon);
    assert_eq!(changes.forgotten(), None);
}

#[test]
fn change_log_returns_the_last_scale_down_and_the_highest_recent_replica_counts() {
    let mut changes = Changes::default();
    for (from, to, second) in [(2, 5, 0), (5, 3, 10), (3, 4, 20)] {
        let (from, to, at, cause) = (replicas(from), replicas(to), at(second), ChangeCause::Ours);
        changes.record(Change { from, to, at, cause }, SignedDuration::from_hours(1));
    }
    assert_eq!(
        (changes.last_removal(), changes.last_growth()),
        (Some(at(10)), Some(at(20)))
    );
    let largest = |look_back, present| {
        let look_back = SignedDuration::from_secs(look_back);
        let before = changes.replicas_before(look_back, at(100), replicas(present));
        (before.with_series.get(), before.with_targets.get())
    };
    // One minute is added to the lookback, because a terminating pod is still scraped.
    assert_eq!(
        (largest(30, 4), largest(29, 4), largest(29, 9)),
        ((5, 4), (4, 4), (9, 9))
    );
    assert_eq!((largest(89, 4), largest(90, 4)), ((5, 4), (5, 5)));
}

#[test]
fn r16_external_scale_up_counts_as_possibly_having_removed_pods() {
    let last_removal = |cause| {
        let mut changes = Changes::default();
        let (from, to, at) = (replicas(1), replicas(4), at(45));
        changes.record(Change { from, to, at, cause }, SignedDuration::from_hours(1));
        changes.last_removal()
    };
    // A user may have scaled from 1 to 5, and the operator from 5 to 4 just before it crashed.
    assert_eq!(last_removal(ChangeCause::Foreign), Some(at(45)));
    assert_eq!(last_removal(ChangeCause::Activation), Some(at(45)));
    assert_eq!(last_removal(ChangeCause::Ours), None);
    let mut changes = Changes::default();
    let (from, to, at, cause) = (replicas(4), replicas(4), at(45), ChangeCause::Activation);
    changes.record(Change { from, to, at, cause }, SignedDuration::from_hours(1));
    assert_eq!(changes.last_removal(), None, "an activation alone removes no replica");
}

#[test]
fn r22_conflict_needs_two_reverted_changes_less_than_ten_minutes_apart() {
    let contention = |times: &[i64], now: i64| {
        let mut changes = Changes::default();
        for second in times {
            for (from, to, cause) in [(3, 5, ChangeCause::Ours), (5, 3, ChangeCause::Foreign)] {
                let (from, to, at) = (replicas(from), replicas(to), at(*second));
                changes.record(Change { from, to, at, cause }, SignedDuration::from_hours(1));
            }
        }
        let found = changes.contention(at(now));
        found.map(|contention| (contention.reversals, contention.until))
    };
    assert_eq!(contention(&[0, 599], 599), Some((2, at(1_199))));
    assert_eq!(contention(&[0, 599], 1_199), None);
    assert_eq!(contention(&[0, 600], 600), None);
    // The first of three reversals counts only if it is within the last ten minutes.
    assert_eq!(contention(&[0, 300, 599], 599), Some((3, at(1_199))));
    assert_eq!(contention(&[0, 300, 600], 600), Some((2, at(1_200))));
}

#[test]
fn r22_external_change_counts_as_a_revert_only_if_it_reaches_the_previous_count() {
    let is_conflict = |ours: (u32, u32), theirs: (u32, u32)| {
        let mut changes = Changes::default();
        for second in [0, 60] {
            for ((from, to), cause) in [(ours, ChangeCause::Ours), (theirs, ChangeCause::Foreign)] {
                let (from, to, at) = (replicas(from), replicas(to), at(second));
                changes.record(Change { from, to, at, cause }, SignedDuration::from_hours(1));
            }
        }
        changes.contention(at(60)).is_some()
    };
    assert!(is_conflict((3, 9), (9, 3)));
    assert!(is_conflict((3, 9), (9, 2)));
    assert!(
        !is_conflict((3, 9), (9, 5)),
        "going only part of the way back is not a revert"
    );
    assert!(
        !is_conflict((3, 9), (9, 12)),
        "going further in the same direction is not a revert"
    );
}

#[test]
fn newest_time_of_the_change_log_includes_changes_that_were_dropped() {
    let mut changes = Changes::from_parts(Vec::new(), Some(at(7)));
    assert_eq!(changes.newest(), Some(at(7)));
    let (from, to, cause) = (replicas(3), replicas(5), ChangeCause::Ours);
    changes.record(
        Change {
            from,
            to,
            at: at(9),
            cause,
        },
        SignedDuration::from_hours(1),
    );
    assert_eq!((changes.newest(), Changes::default().newest()), (Some(at(9)), None));
}

#[test]
fn r13_full_change_log_merges_consecutive_changes_by_the_operator() {
    let recorded = |cause: fn(u32) -> ChangeCause| {
        let mut changes = Changes::default();
        for step in 0..65 {
            let (from, to, at, cause) = (replicas(step), replicas(step + 1), at(step.into()), cause(step));
            changes.record(Change { from, to, at, cause }, SignedDuration::from_hours(1));
        }
        let first = changes.as_slice()[0];
        (
            changes.as_slice().len(),
            changes.forgotten(),
            (first.from.get(), first.to.get(), first.at),
        )
    };
    // The merged change has the time of the later one.
    assert_eq!(recorded(|_| ChangeCause::Ours), (64, None, (0, 2, at(1))));
    let alternates = |step: u32| {
        if step.is_multiple_of(2) {
            ChangeCause::Ours
        } else {
            ChangeCause::Foreign
        }
    };
    assert_eq!(recorded(alternates), (64, Some(at(0)), (1, 2, at(1))));
}

/// The full log merges three quarters of these scale-ups, which lose their exact times. So they must not allow a larger
/// scale-down.
#[test]
fn r13_merged_scale_ups_count_against_rate_policies_and_never_allow_a_larger_scale_down() {
    let mut changes = Changes::default();
    let cause = ChangeCause::Ours;
    for step in 0..256 {
        let (from, to, at) = (replicas(step), replicas(step + 1), at(step.into()));
        changes.record(Change { from, to, at, cause }, SignedDuration::from_hours(1));
    }
    let moved = changes.within(at(255), Seconds::new(3600)).unwrap();
    assert_eq!(moved.since_start(Direction::Up), 256);
    assert!(moved.since_start(Direction::Down) <= 64, "{moved:?}");
    // Recent changes are not merged.
    let lately = changes.within(at(255), Seconds::new(30)).unwrap();
    assert_eq!(lately.since_start(Direction::Down), 30);
}
