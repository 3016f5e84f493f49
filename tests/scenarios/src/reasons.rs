//! The vocabulary of `because`, which is the trail of a decision without its numbers.

use autoscaler_core::decision::{Asked, Basis, MetricStep, Part};
use autoscaler_core::history::LastReplica;
use autoscaler_core::schedule::BoundKind;
use autoscaler_core::{Cause, Decision, Direction, FailureClass, LimitCause, Reading, Rollout, Trail};

/// The autoscaler is paused.
pub const PAUSED: &str = "paused";
/// Another writer reverts the operator's changes.
pub const CONTENDED: &str = "contended";
/// A replica count outside the bounds is corrected.
pub const CORRECTED: &str = "corrected";
/// Every metric is ignored, and none blocks the decision.
const NOTHING_ASKED: &str = "nothing-asked";

/// All reasons with their explanations. Related reasons share a row.
pub const WORDS: [(&[&str], &str); 38] = [
    (&[PAUSED], "the mode is Paused: nothing is measured"),
    (
        &[CONTENDED],
        "another writer has undone the operator's changes twice: only scale-ups are written (R22)",
    ),
    (&["disabled"], "spec.replicas is 0, which pauses autoscaling (R12)"),
    (
        &["foreign-change"],
        "another writer changed the replicas since the last evaluation (R14)",
    ),
    (
        &["stale", "missing", "not-a-number", "too-many-series"],
        "the reading is in this state (R1, R4)",
    ),
    (
        &["warning", "targets-down", "young-series", "samples-stopped"],
        "the reading is Partial, or an absence is not proven, for this reason (R2, R3, R4)",
    ),
    (
        &[
            "unscraped-pods",
            "silent-pods",
            "changing-pods",
            "new-pods",
            "unready-replicas",
            "stuck-replicas",
            "outage",
            "fading-rates",
            "resumed-pods",
        ],
        "the result lacks the load of some of the target's pods (R2)",
    ),
    (
        &["estimate", "lock"],
        "pods without data count as fully loaded, or unready or new ones limit the scale-down (R2)",
    ),
    (&["backend-down"], "an exporter reports that its backend is down (R2)"),
    (&["late-samples"], "the result at the newest sample counts (R2)"),
    (&["forecast"], "the forecast recommends more than its metric (R33)"),
    (
        &["cap"],
        "the result of maxReplicasFrom lowers the recommendation (R35)",
    ),
    (
        &["scheduled-min", "scheduled-max"],
        "this bound of a schedule applies (R32)",
    ),
    (
        &["idle"],
        "there has been no work for the idle time, so the last replica goes (R25)",
    ),
    (
        &["idle-time"],
        "there is no work, and the last replica stays for the idle time (R25)",
    ),
    (
        &[
            "source-not-configured",
            "unreachable",
            "timeout",
            "unauthorized",
            "bad-query",
            "execution",
            "unavailable",
            "http-status",
            "malformed-answer",
            "answer-too-large",
            "wrong-result-type",
            "pods-unknown",
            "unknown-metric-kind",
            "internal",
        ],
        "the reading is Failed, for this reason",
    ),
    (
        &["counts-as-zero"],
        "whenMissing or whenNaN is Zero, and the source is trusted (R4)",
    ),
    (&["ignored"], "whenMissing is Ignore (R4)"),
    (&[NOTHING_ASKED], "every metric is ignored"),
    (
        &["within-tolerance"],
        "the largest proposal: close enough to the target (R7)",
    ),
    (
        &["above-target", "below-target"],
        "the largest proposal: more or less load than the target",
    ),
    (
        &["awaits-replicas"],
        "the largest proposal: replicas that are starting may be enough (R8)",
    ),
    (&["unread"], "no metric can be read"),
    (&["fallback"], "fallback.minReplicas applies (R11)"),
    (&["not-fresh"], "a metric that is not Fresh forbids scaling down (R11)"),
    (&[CORRECTED], "the replica count was outside the bounds (R12)"),
    (&["max", "min"], "this bound limits the desired replicas"),
    (
        &["scale-up-window", "scale-down-window"],
        "this stabilization window holds (R13)",
    ),
    (
        &["scale-up-window-uncertain", "scale-down-window-uncertain"],
        "this stabilization window holds because the history was lost (R16)",
    ),
    (
        &["scale-up-policies", "scale-down-policies"],
        "these policies allow no more now",
    ),
    (
        &["scale-up-disabled", "scale-down-disabled"],
        "selectPolicy of this direction is Disabled",
    ),
    (
        &["scale-up-cooldown", "scale-down-cooldown"],
        "this cooldown runs (R19)",
    ),
    (
        &["generation-lags"],
        "the target's controller has not seen its newest generation (R18)",
    ),
    (&["rollout"], "a rollout is in progress (R18)"),
    (
        &["clock-skew"],
        "the clocks of the operator and the API server differ (R17)",
    ),
    (&["data-gap"], "a metric that cannot be probed had a gap (R2)"),
    (
        &["data-gap-uncertain"],
        "such a gap is possible: the history was lost (R16), or the source was down",
    ),
    (
        &["awaits-samples"],
        "a metric with perPod looks back to before the last scale down (R10)",
    ),
];

/// Returns the reasons of a decision, in order. With several metrics, a metric's reasons have its name as a prefix.
pub fn for_decision(decision: &Decision) -> Vec<String> {
    let several = decision.metrics().count() > 1;
    let named = |metric: &str, word: &str| {
        if several {
            format!("{metric}:{word}")
        } else {
            word.to_owned()
        }
    };
    let Trail {
        foreign_change,
        metrics,
        asked,
        corrected,
        limits,
        later_limit: _,
        schedule,
        fight: _,
        cap,
        removal: _,
    } = &decision.trail;
    let mut words: Vec<String> = foreign_change.iter().map(|_| "foreign-change".to_owned()).collect();
    for metric in metrics {
        let causes: Vec<_> = metric.findings().filter_map(|it| cause_word(&it.cause)).collect();
        words.extend(
            metric_words(metric)
                .chain(causes)
                .map(|word| named(&metric.metric, word)),
        );
    }
    match asked {
        Asked::Nothing if metrics.is_empty() => {}
        Asked::Nothing => words.push(NOTHING_ASKED.to_owned()),
        Asked::Disabled => words.push("disabled".to_owned()),
        Asked::Merged { winner, proposal: _ } => {
            let winner = &metrics[*winner];
            words.extend(
                winner
                    .proposal
                    .map(|proposal| named(&winner.metric, basis_word(proposal.basis))),
            );
        }
        Asked::Unread { .. } => {
            words.push("unread".to_owned());
            words.extend(decision.floor().map(|_| "fallback".to_owned()));
        }
    }
    for step in metrics {
        if step
            .proposal
            .is_some_and(|own| Some(own.replicas) < step.forecast_replicas)
        {
            words.push(named(&step.metric, "forecast"));
        }
    }
    words.extend(cap.map(|_| "cap".to_owned()));
    for step in metrics {
        for finding in step.findings().filter(|finding| finding.limit.is_some()) {
            words.push(named(
                &step.metric,
                finding.cause.missing_pods().map_or("lock", |_| "estimate"),
            ));
        }
    }
    words.extend(schedule.as_ref().map(|bound| match bound.kind {
        BoundKind::Minimum => "scheduled-min".to_owned(),
        BoundKind::Maximum => "scheduled-max".to_owned(),
    }));
    match decision.history.sleep.last_replica {
        Some(LastReplica::Goes) => words.push("idle".to_owned()),
        Some(LastReplica::StaysUntil(_)) => words.push("idle-time".to_owned()),
        Some(LastReplica::MayBeAbsent(_) | LastReplica::NothingWakes) | None => {}
    }
    words.extend(corrected.map(|_| CORRECTED.to_owned()));
    words.extend(limits.iter().map(|limit| match &limit.cause {
        LimitCause::MetricNotFresh { metric, .. }
        | LimitCause::DataGap { metric, .. }
        | LimitCause::AwaitsSamples { metric } => named(metric, limit_word(&limit.cause)),
        cause => limit_word(cause).to_owned(),
    }));
    words
}

/// Returns the reasons for a metric that is not Fresh or does not count normally.
fn metric_words(step: &MetricStep) -> impl Iterator<Item = &'static str> {
    let state = match &step.reading {
        Reading::Fresh { .. } => None,
        Reading::Stale { .. } => Some("stale"),
        Reading::Missing { .. } => Some("missing"),
        Reading::NotANumber { .. } => Some("not-a-number"),
        Reading::TooMany { .. } => Some("too-many-series"),
        // Every other cause has a finding.
        Reading::Partial { warning, .. } => warning.map(|_| "warning"),
        Reading::Failed(failure) => Some(failure_word(failure.class)),
    };
    let part = match step.part {
        Part::Counts | Part::BlocksShrink { .. } => None,
        Part::AssumedZero => Some("counts-as-zero"),
        Part::Ignored => Some("ignored"),
    };
    state.into_iter().chain(part)
}

/// Returns the reason for a finding, unless the state of the reading already covers it.
fn cause_word(cause: &Cause) -> Option<&'static str> {
    match cause {
        Cause::TargetDown { .. } => Some("targets-down"),
        Cause::UnscrapedPods { .. } => Some("unscraped-pods"),
        Cause::SilentPods { .. } => Some("silent-pods"),
        Cause::UnreadyReplicas { .. } | Cause::MostlyUnready { is_outage: false } => Some("unready-replicas"),
        Cause::MostlyUnready { is_outage: true } => Some("outage"),
        Cause::StuckReplicas { .. } => Some("stuck-replicas"),
        Cause::ChangingPods { .. } => Some("changing-pods"),
        Cause::NewPods { .. } => Some("new-pods"),
        Cause::ResumedPods { .. } => Some("resumed-pods"),
        Cause::FadingRates { .. } => Some("fading-rates"),
        Cause::BackendDown { .. } => Some("backend-down"),
        Cause::RangeNotFull { .. } | Cause::TooFewSamples { .. } => Some("young-series"),
        Cause::SamplesStopped { .. } => Some("samples-stopped"),
        Cause::LateSamples { .. } => Some("late-samples"),
        Cause::EmptyWithWarning => Some("warning"),
        _ => None,
    }
}

/// Returns the reason for a failure class. The same word injects the failure in a `source` event.
pub fn failure_word(class: FailureClass) -> &'static str {
    match class {
        FailureClass::SourceNotConfigured => "source-not-configured",
        FailureClass::Unreachable => "unreachable",
        FailureClass::Timeout => "timeout",
        FailureClass::Unauthorized => "unauthorized",
        FailureClass::BadQuery => "bad-query",
        FailureClass::Execution => "execution",
        FailureClass::Unavailable => "unavailable",
        FailureClass::HttpStatus => "http-status",
        FailureClass::MalformedAnswer => "malformed-answer",
        FailureClass::AnswerTooLarge => "answer-too-large",
        FailureClass::WrongResultType => "wrong-result-type",
        FailureClass::PodsUnknown => "pods-unknown",
        FailureClass::UnknownMetricKind => "unknown-metric-kind",
        FailureClass::Internal => "internal",
    }
}

fn basis_word(basis: Basis) -> &'static str {
    match basis {
        Basis::WithinTolerance => "within-tolerance",
        Basis::AboveTarget => "above-target",
        Basis::BelowTarget => "below-target",
        Basis::AwaitsReplicas => "awaits-replicas",
    }
}

fn limit_word(cause: &LimitCause) -> &'static str {
    match cause {
        LimitCause::MetricNotFresh { .. } => "not-fresh",
        LimitCause::Window {
            direction, uncertain, ..
        } => match (direction, uncertain) {
            (Direction::Up, false) => "scale-up-window",
            (Direction::Up, true) => "scale-up-window-uncertain",
            (Direction::Down, false) => "scale-down-window",
            (Direction::Down, true) => "scale-down-window-uncertain",
        },
        LimitCause::Rate { direction } => match direction {
            Direction::Up => "scale-up-policies",
            Direction::Down => "scale-down-policies",
        },
        LimitCause::Disabled { direction } => match direction {
            Direction::Up => "scale-up-disabled",
            Direction::Down => "scale-down-disabled",
        },
        LimitCause::Cooldown { direction, .. } => match direction {
            Direction::Up => "scale-up-cooldown",
            Direction::Down => "scale-down-cooldown",
        },
        LimitCause::Rollout(Rollout::GenerationLags) => "generation-lags",
        LimitCause::Rollout(Rollout::Updating { .. }) => "rollout",
        LimitCause::ClockSkew { .. } => "clock-skew",
        LimitCause::InvalidPause | LimitCause::MissingMembership { .. } => {
            unreachable!("no scenario has annotations or images")
        }
        LimitCause::DataGap { uncertain: false, .. } => "data-gap",
        LimitCause::DataGap { uncertain: true, .. } => "data-gap-uncertain",
        LimitCause::AwaitsSamples { .. } => "awaits-samples",
        LimitCause::Min => "min",
        LimitCause::Max => "max",
    }
}
