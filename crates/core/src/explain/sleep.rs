//! Why a target has no replicas, or keeps its last one (R25).

use super::metrics::metrics;
use super::{cause, reason, time};
use crate::decision::Asked;
use crate::history::LastReplica;
use crate::{Cause, Decision, Replicas};

/// The summary of a target that sleeps on.
pub(super) fn summary(decision: &Decision) -> Option<String> {
    let since = decision
        .history
        .sleep
        .since
        .filter(|_| decision.desired == Replicas::ZERO);
    let since = time(since?);
    Some(match decision.trail.asked {
        Asked::Unread { .. } => format!(
            "asleep since {since}, and work would go unnoticed: {}",
            reason(decision)?
        ),
        Asked::Merged { .. } | Asked::Nothing | Asked::Disabled => {
            format!(
                "asleep since {since}: {}; only mode: Paused keeps it at 0",
                metrics(decision)
            )
        }
    })
}

/// That there is no work, where that is why no replica is wanted.
pub(super) fn idle(decision: &Decision) -> Option<String> {
    let sleep = &decision.history.sleep;
    let since = sleep
        .idle_since
        .filter(|_| sleep.last_replica == Some(LastReplica::Goes))?;
    Some(format!("going to sleep, no work since {}", time(since)))
}

/// Why the last replica stays although there is no work, and 0 is the minimum.
pub fn last_replica(decision: &Decision) -> Option<String> {
    Some(match decision.history.sleep.last_replica.as_ref()? {
        LastReplica::Goes => return None,
        LastReplica::StaysUntil(until) => {
            format!(
                "no work: the last replica stays until {} (cooldown.scaleToZeroSeconds)",
                time(*until)
            )
        }
        LastReplica::NothingWakes => {
            let findings = decision.trail.findings.iter();
            let mut findings = findings.filter(|finding| matches!(finding.cause, Cause::CannotWake { .. }));
            match findings.find_map(|finding| Some((finding.metric.as_ref()?, cause(&finding.cause)))) {
                Some((metric, why)) => format!("the last replica stays: metric {metric} shows no work, but {why}"),
                None => "the last replica stays, because no metric could wake the target".to_owned(),
            }
        }
        LastReplica::MayBeAbsent(metric) => format!(
            "the last replica stays, because metric {metric} may have lost its data: remove its whenMissing if 0 means no work, or \
             set whenMissing: Zero if an empty result does too"
        ),
    })
}
