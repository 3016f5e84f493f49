//! Tests of how consecutive recommendations are grouped into [`Run`] entries.

use super::*;

#[test]
fn different_recommendations_are_grouped_for_at_most_a_tenth_of_the_window() {
    let window = Seconds::new(300);
    let mut runs = Runs::default();
    runs.record(replicas(3), at(0), window);
    runs.record(replicas(9), at(30), window); // exactly a tenth of the window later: same `Run`
    runs.record(replicas(3), at(31), window);
    let ends: Vec<_> = runs
        .as_slice()
        .iter()
        .map(|run| (run.min.get(), run.max.get()))
        .collect();
    assert_eq!(ends, [(3, 9), (3, 3)]);
    // The 9 leaves the window 300 s after it was last recommended, although 3 is still being recommended.
    assert_eq!(
        runs.highest(at(329), window, replicas(1)).map(|(high, _)| high),
        Some(replicas(9))
    );
    assert_eq!(
        runs.highest(at(330), window, replicas(1)).map(|(high, _)| high),
        Some(replicas(3))
    );
}

#[test]
fn held_count_is_stored_separately_so_that_its_expiry_is_known() {
    let window = Seconds::new(300);
    let mut runs = Runs::default();
    // This starts a `Run` that an ordinary recommendation would join.
    runs.record(replicas(2), at(0), window);
    runs.hold(replicas(6), at(15), window);
    runs.record(replicas(2), at(15), window);
    runs.record(replicas(3), at(30), window);
    let holds = runs.highest(at(30), window, replicas(6));
    assert_eq!(holds, Some((replicas(6), Some(at(315)))));
    assert_eq!(runs.as_slice().len(), 3);
}

#[test]
fn window_merges_its_two_oldest_entries_when_it_exceeds_64() {
    let run = |second: i64, count: u32| Run {
        min: replicas(count),
        max: replicas(count),
        first: at(second),
        last: at(second),
    };
    let mut runs = Runs::from_vec(
        (0..64)
            .map(|index| run(index * 10, if index == 0 { 9 } else { 3 }))
            .collect(),
    );
    let window = Seconds::new(1000);
    runs.record(replicas(2), at(900), window);
    assert_eq!(runs.as_slice().len(), 64);
    let oldest = runs.as_slice()[0];
    assert_eq!(
        (oldest.min, oldest.max, oldest.first, oldest.last),
        (replicas(3), replicas(9), at(0), at(10))
    );
}

#[test]
fn r13_scale_down_waits_for_every_recommendation_at_or_above_the_current_count_to_expire() {
    // The recommendations are 7, 5 and 2. At five replicas, both 7 and 5 block a scale-down, so it waits until the 5
    // expires.
    let window = Seconds::new(60);
    let mut runs = Runs::default();
    runs.record(replicas(7), at(0), window);
    runs.record(replicas(5), at(10), window);
    runs.record(replicas(5), at(18), window);
    runs.record(replicas(2), at(30), window);
    assert_eq!(
        runs.highest(at(31), window, replicas(5)),
        Some((replicas(7), Some(at(78))))
    );
    // At seven replicas, only the first recommendation blocks a scale-down.
    assert_eq!(
        runs.highest(at(31), window, replicas(7)),
        Some((replicas(7), Some(at(60))))
    );
    assert_eq!(
        runs.lowest(at(31), window, replicas(1)).map(|(low, _)| low),
        Some(replicas(2))
    );
}

#[test]
fn r13_scale_up_waits_for_every_recommendation_at_or_below_the_current_count_to_expire() {
    let window = Seconds::new(60);
    let mut runs = Runs::default();
    runs.record(replicas(2), at(0), window);
    runs.record(replicas(5), at(10), window);
    runs.record(replicas(5), at(18), window);
    runs.record(replicas(9), at(30), window);
    let lowest = |count| runs.lowest(at(31), window, replicas(count));
    assert_eq!(lowest(5), Some((replicas(2), Some(at(78)))));
    assert_eq!(lowest(2), Some((replicas(2), Some(at(60)))));
}
