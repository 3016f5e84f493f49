//! Tests of how `spec.busyPods` combines with the other limits (R34). `removal/tests.rs` tests the choice of pods.

use super::fixtures::*;
use super::planned::{failed, once, scheduled};
use crate::removal::{Activity, Candidate, RemovalInput, RemovalOrder, Stage};
use crate::*;

/// Adds pods of which the first `busy` are busy. The wait began at second `since`, and lasts for ten minutes.
fn with_pods(order: RemovalOrder, (busy, all): (u32, u32), since: i64, facts: Observation) -> Observation {
    let pod = |index: u32| Candidate {
        name: format!("worker-{index}"),
        activity: Activity::new(Some(Quantity::from_units((index < busy).into())), Stage::default()),
        index,
        ..Candidate::default()
    };
    let busy_pods = Some(RemovalInput {
        pods: Some((0..all).map(pod).collect()),
        order,
        are_marks_settled: true,
        max_wait: Seconds::new(600),
        waiting_since: Some(at(since)),
        ..RemovalInput::default()
    });
    Observation { busy_pods, ..facts }
}

fn stateful(busy: u32, all: u32, since: i64) -> Observation {
    with_pods(RemovalOrder::Ordinal, (busy, all), since, plain())
}

#[test]
fn r34_busy_pods_hold_until_the_longest_wait_is_over() {
    let held = once(&policy(), 8, fresh("200"), &stateful(8, 8, -599));
    assert_eq!((held.desired.get(), held.next_change), (8, Some(at(1))));
    assert_eq!(once(&policy(), 8, fresh("200"), &stateful(8, 8, -600)).desired.get(), 2);
}

#[test]
fn r34_busy_pods_delay_a_scheduled_maximum_but_not_max_replicas_or_a_scale_up() {
    let off = with_pods(RemovalOrder::Ordinal, (3, 8), 0, scheduled(None, Some(0), 0));
    assert_eq!(once(&policy(), 8, failed(), &off).desired.get(), 3);
    assert_eq!(
        once(&policy(), 14, fresh("100"), &stateful(14, 14, 0)).desired.get(),
        10
    );
    assert_eq!(once(&policy(), 3, fresh("900"), &stateful(3, 3, 0)).desired.get(), 9);
}

#[test]
fn r34_scale_down_counts_as_wanted_while_another_limit_delays_it() {
    let mut run = Run::new(windowed(), 8);
    let wanted = [fresh("800"), fresh("200"), failed(), fresh("900")];
    let wanted = wanted.map(|reading| run.step(15, reading).may_want_fewer());
    assert_eq!(wanted, [false, true, true, false]);
}

#[test]
fn r34_summary_names_the_busy_pods_and_the_end_of_the_wait() {
    let of = |order, busy, since| with_pods(order, (busy, 8), since, plain());
    let summary = |facts| explain::summary(&once(&policy(), 8, fresh("200"), &facts));
    let marks = of(RemovalOrder::DeletionCost, 5, 0);
    let dry_run = Observation {
        standing: Standing::Reports,
        ..marks.clone()
    };
    let overdue = once(&policy(), 8, fresh("200"), &stateful(4, 8, -600));
    let lines = [
        summary(stateful(8, 8, 0)),
        summary(stateful(3, 8, 0)),
        summary(of(RemovalOrder::Unknown, 1, 0)),
        explain::dry_run(&once(&policy(), 8, fresh("200"), &dry_run)),
        summary(marks),
        explain::busy_pods_removed(&overdue.trail.removal.unwrap()).unwrap(),
    ];
    insta::assert_snapshot!(lines.join("\n"));
}
