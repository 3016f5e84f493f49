use insta::assert_snapshot;
use rstest::rstest;

use super::*;
use crate::decision::{Basis, Floor, MetricStep, Part, Proposal, Trail};
use crate::per_pod::PodCounts;
use crate::ratio::Ratio;
use crate::{
    Evidence, Failure, FailureClass, History, Quantity, Reading, Replicas, Rollout, Seconds, Target, TargetKind,
};

mod causes;
mod metrics;

fn at(seconds: i64) -> Timestamp {
    // 2026-11-22T12:00:00Z
    Timestamp::from_second(1_795_348_800 + seconds).unwrap()
}

fn fresh(value: i64) -> Reading {
    Reading::Fresh {
        value: Quantity::from_units(value),
        evidence: Evidence::Probed,
    }
}

fn partial(value: i64, warning: Option<Evidence>) -> Reading {
    Reading::Partial {
        value: Quantity::from_units(value),
        warning,
    }
}

fn step(reading: Reading, part: Part, proposal: Option<(i64, u32, Basis)>) -> MetricStep {
    let proposal = proposal.map(|(compared, replicas, basis)| Proposal {
        replicas: Replicas::new(replicas),
        ratio: Ratio::new(Quantity::from_units(compared), Quantity::from_units(100)),
        compared: Quantity::from_units(compared),
        basis,
    });
    let target = Target::new("load", TargetKind::AverageValue, Quantity::from_units(100)).unwrap();
    MetricStep {
        proposal,
        ..MetricStep::new("load".to_owned(), reading, Some(target), part)
    }
}

const BLOCKS: Part = Part::BlocksShrink {
    since: Timestamp::UNIX_EPOCH,
};

fn decision(current: u32, desired: u32, trail: Trail) -> Decision {
    Decision {
        at: at(0),
        current: Replicas::new(current),
        desired: Replicas::new(desired),
        trail,
        needs_probe: false,
        next_change: None,
        history: History::default(),
    }
}

/// Returns the `Trail` (the recorded steps) of a decision that has one metric and these limits.
fn trail_with(step: MetricStep, limits: Vec<Limit>) -> Trail {
    let proposal = step.proposal.unwrap().replicas;
    Trail {
        metrics: vec![step],
        asked: Asked::Merged { winner: 0, proposal },
        limits,
        ..Trail::default()
    }
}

fn limited(wanted: u32, allowed: u32, cause: LimitCause, until: Option<Timestamp>) -> Limit {
    Limit {
        wanted: Replicas::new(wanted),
        allowed: Replicas::new(allowed),
        cause,
        until,
    }
}

fn down() -> MetricStep {
    step(fresh(200), Part::Counts, Some((33, 2, Basis::BelowTarget)))
}

fn window() -> LimitCause {
    LimitCause::Window {
        direction: Direction::Down,
        window: Seconds::new(300),
        uncertain: false,
    }
}

/// Joins the messages with line breaks, for a snapshot.
fn lines(cases: impl IntoIterator<Item = String>) -> String {
    cases.into_iter().collect::<Vec<_>>().join("\n")
}

#[test]
fn summary_names_action_metric_and_limit() {
    let at_least = |allowed| limited(2, allowed, LimitCause::Min, None);
    let counted = |value, proposal| step(fresh(value), Part::Counts, Some(proposal));
    let cases = [
        (3, 6, counted(600, (200, 6, Basis::AboveTarget)), vec![]),
        (6, 2, down(), vec![]),
        (3, 3, counted(310, (103, 3, Basis::WithinTolerance)), vec![]),
        (3, 3, counted(600, (200, 3, Basis::AwaitsReplicas)), vec![]),
        (6, 6, down(), vec![limited(2, 6, window(), Some(at(60)))]),
        // The summary names a bound only if no other limit applies.
        (6, 6, down(), vec![at_least(3), limited(3, 6, window(), None)]),
        (6, 3, down(), vec![at_least(3)]),
    ];
    let summaries = cases.map(|(from, to, step, limits)| summary(&decision(from, to, trail_with(step, limits))));
    assert_snapshot!(lines(summaries));
}

#[test]
fn summary_mentions_unverified_readings() {
    let mut decision = decision(6, 6, trail_with(down(), vec![]));
    decision.needs_probe = true;
    assert_snapshot!(summary(&decision));
}

#[test]
fn summary_mentions_dry_run_and_paused_target() {
    let would = decision(6, 2, trail_with(down(), vec![]));
    let disabled = Trail {
        asked: Asked::Disabled,
        ..Trail::default()
    };
    assert_snapshot!(lines([dry_run(&would), summary(&decision(0, 0, disabled))]));
}

#[test]
fn summary_names_a_blocking_metric_once() {
    let half = step(partial(200, None), BLOCKS, Some((33, 2, Basis::BelowTarget)));
    let blocked = |metric: &str| LimitCause::MetricNotFresh {
        metric: metric.to_owned(),
        reading: Reading::Missing { source_proven: false },
        since: at(-60),
    };
    let own = decision(6, 6, trail_with(half, vec![limited(2, 6, blocked("load"), None)]));
    let others = decision(6, 6, trail_with(down(), vec![limited(2, 6, blocked("queue"), None)]));
    assert_snapshot!(lines([summary(&own), summary(&others)]));
}

#[test]
fn message_about_no_usable_metric_names_each_metric_and_the_fallback() {
    let texts = [None, Some(at(60)), Some(at(0))].map(|from| {
        let replicas = Replicas::new(4);
        let floor = from.map(|from| Floor { replicas, from });
        let failed = Reading::Failed(Failure::of(FailureClass::Timeout));
        let trail = Trail {
            metrics: vec![step(failed, BLOCKS, None)],
            asked: Asked::Unread { since: at(-60), floor },
            ..Trail::default()
        };
        let decided = decision(4, 4, trail);
        lines([summary(&decided), unread(&decided), metrics(&decided)])
    });
    assert_snapshot!(texts.join("\n\n"));
}

#[test]
fn summary_names_a_violated_bound_before_the_metrics() {
    let summaries = [(15, 10), (1, 2)].map(|(from, to)| {
        let mut trail = trail_with(down(), vec![]);
        trail.corrected = Some(Rescale {
            from: Replicas::new(from),
            to: Replicas::new(to),
        });
        summary(&decision(from, to, trail))
    });
    assert_snapshot!(lines(summaries));
}

fn data_gap(uncertain: bool) -> LimitCause {
    let metric = "load".to_owned();
    LimitCause::DataGap { metric, uncertain }
}

#[test]
fn each_limit_has_a_message() {
    let causes = [
        LimitCause::MetricNotFresh {
            metric: "queue".to_owned(),
            reading: fresh(5),
            since: at(0),
        },
        window(),
        LimitCause::Window {
            direction: Direction::Up,
            window: Seconds::new(60),
            uncertain: true,
        },
        LimitCause::Rate {
            direction: Direction::Up,
        },
        LimitCause::Rate {
            direction: Direction::Down,
        },
        LimitCause::Disabled {
            direction: Direction::Up,
        },
        LimitCause::Disabled {
            direction: Direction::Down,
        },
        LimitCause::Cooldown {
            direction: Direction::Up,
            length: Seconds::new(30),
        },
        LimitCause::Rollout(Rollout::GenerationLags),
        LimitCause::Rollout(Rollout::Updating {
            updated: Replicas::new(1),
            replicas: Replicas::new(4),
            until: None,
        }),
        LimitCause::ClockSkew {
            skew: SignedDuration::from_secs(-20),
        },
        LimitCause::InvalidPause,
        LimitCause::MissingMembership {
            profile: "vernemq".to_owned(),
        },
        LimitCause::MissingMembership {
            profile: "opensearch".to_owned(),
        },
        data_gap(false),
        data_gap(true),
        LimitCause::AwaitsSamples {
            metric: "load".to_owned(),
        },
        LimitCause::Min,
        LimitCause::Max,
    ];
    assert_snapshot!(lines(causes.map(|cause| limit(&limited(9, 6, cause, None)))));
}

#[test]
fn limit_message_says_when_the_limit_ends_if_that_is_known() {
    let direction = Direction::Up;
    let causes = [window(), LimitCause::Rate { direction }, data_gap(false)];
    assert_snapshot!(lines(causes.map(|cause| limit(&limited(9, 6, cause, Some(at(60)))))));
}

#[test]
fn status_line_for_a_change_names_its_limit_or_the_other_writer() {
    let up = step(fresh(900), Part::Counts, Some((300, 9, Basis::AboveTarget)));
    let rate = LimitCause::Rate {
        direction: Direction::Up,
    };
    let decided = decision(3, 6, trail_with(up, vec![limited(9, 6, rate, Some(at(15)))]));
    let [stored, altered] = [6, 5].map(Replicas::new);
    let (from, to) = (Replicas::new(5), Replicas::new(3));
    assert_snapshot!(lines([
        change(&decided, stored),
        rescaled(&decided, stored),
        change(&decided, altered),
        rescaled(&decided, altered),
        change_of_dry_run(&decided),
        foreign_change(Rescale { from, to }, at(0), Some("kubectl")),
        foreign_change(Rescale { from, to }, at(0), None),
    ]));
}

#[test]
fn recommendation_is_reported_when_no_limit_applies() {
    let met = decision(2, 2, trail_with(down(), vec![]));
    let held = decision(6, 6, trail_with(down(), vec![]));
    let without_metrics = decision(6, 6, Trail::default());
    assert_snapshot!(lines([&met, &held, &without_metrics].map(asked)));
}

#[test]
fn conflict_message_names_the_other_writer_if_known() {
    let contention = Contention {
        reversals: 2,
        until: at(600),
    };
    assert_snapshot!(lines([Some("helm"), None].map(|by| contended(contention, by))));
}

#[test]
fn fight_message_says_which_change_waits() {
    let contention = Contention {
        reversals: 8,
        until: at(90),
    };
    let message = |delays| fight(Fight { contention, delays }, Some("helm"));
    assert_snapshot!(lines([None, Some(Direction::Up)].map(message)));
}

#[rstest]
#[case(1_500, "1.5 s")]
#[case(2_000, "2 s")]
#[case(90_400, "90 s")]
fn durations_below_ten_seconds_have_one_decimal(#[case] milliseconds: i64, #[case] expected: &str) {
    assert_eq!(span(SignedDuration::from_millis(milliseconds)), expected);
}
