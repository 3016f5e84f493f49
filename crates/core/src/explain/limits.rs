//! Describes the limits that keep the desired replicas from following the metrics.

use super::{put, readings, span, time};
use crate::cap::CapStep;
use crate::decision::LimitCause;
use crate::{Decision, Direction, Limit, Rollout};

/// Describes one limit, such as "the scaleDown stabilization window of 300 s holds 6 until 2026-11-22T12:00:00Z".
pub fn limit(limit: &Limit) -> String {
    let allowed = limit.allowed;
    let mut text = match &limit.cause {
        LimitCause::MetricNotFresh { metric, reading, since } => return readings::blocker(metric, reading, *since),
        LimitCause::Rate { direction } => return rate(limit, *direction),
        LimitCause::Window {
            direction,
            window,
            uncertain,
        } => {
            let rules = rules(*direction);
            if *uncertain {
                format!("{UNCERTAIN}, so the {rules} stabilization window of {window} restarts and holds {allowed}")
            } else {
                format!("the {rules} stabilization window of {window} holds {allowed}")
            }
        }
        LimitCause::Disabled { direction } => {
            let (rules, direction) = (rules(*direction), direction.as_str());
            format!("{rules}.selectPolicy is Disabled, so scaling {direction} is blocked")
        }
        LimitCause::Cooldown { direction, length } => {
            format!("the {} cooldown of {length} holds {allowed}", rules(*direction))
        }
        LimitCause::Rollout(rollout) => format!("{}, so scaling down is blocked", self::rollout(rollout)),
        LimitCause::ClockSkew { skew } => {
            let apart = span(skew.abs());
            format!("the clocks of the operator and the API server differ by {apart}, so scaling down is blocked")
        }
        LimitCause::InvalidPause => {
            "paused-until is not a time, so scaling down is blocked: correct or remove that annotation".to_owned()
        }
        LimitCause::MissingMembership { profile } => super::membership::missing(profile),
        LimitCause::DataGap { metric, uncertain } => {
            let gap = if *uncertain {
                format!("{UNCERTAIN}: metric {metric} may have had a gap and read low")
            } else {
                format!("metric {metric} had a gap and reads low")
            };
            format!("{gap}, so scaling down is blocked")
        }
        LimitCause::AwaitsSamples { metric } => {
            format!(
                "metric {metric} still includes samples from before the last scale-down or external change, so scaling down is blocked"
            )
        }
        LimitCause::Min => format!("minReplicas is {allowed}"),
        LimitCause::Max => format!("maxReplicas is {allowed}"),
    };
    if let Some(until) = limit.until {
        put(&mut text, format_args!(" until {}", time(until)));
    }
    text
}

/// Describes how `maxReplicasFrom` lowers the recommendation, if it does.
pub fn cap(decision: &Decision) -> Option<String> {
    let CapStep { cap, wanted, allowed } = decision.trail.cap?;
    let text = format!("maxReplicasFrom caps the recommendation of {wanted} at {allowed}");
    Some(match cap.replicas {
        result if result == allowed => text,
        result if !cap.is_fresh && allowed == decision.current => {
            format!("{text} (its result of {result} causes no scale-down without fresh data)")
        }
        result => format!("{text} (its result of {result} is below the minimum)"),
    })
}

/// The start of the messages about a history that may be incomplete, because the operator was interrupted (R16).
const UNCERTAIN: &str = "history is uncertain after an interruption";

fn rate(limit: &Limit, direction: Direction) -> String {
    let most = match direction {
        Direction::Up => "at most",
        Direction::Down => "no fewer than",
    };
    let (rules, allowed) = (rules(direction), limit.allowed);
    match limit.until {
        Some(until) => format!("the {rules} policies allow {most} {allowed} before {}", time(until)),
        None => format!("the {rules} policies allow {most} {allowed} now"),
    }
}

fn rollout(rollout: &Rollout) -> String {
    match rollout {
        Rollout::GenerationLags => "the target's controller has not observed the latest spec yet".to_owned(),
        Rollout::Updating { updated, replicas, .. } if updated >= replicas => {
            "a rollout is in progress (old pods remain until the new ones are available)".to_owned()
        }
        Rollout::Updating { updated, replicas, .. } => {
            format!("a rollout is in progress ({updated} of {replicas} replicas updated)")
        }
    }
}

const fn rules(direction: Direction) -> &'static str {
    match direction {
        Direction::Up => "scaleUp",
        Direction::Down => "scaleDown",
    }
}
