//! What a replay cannot know, as far as it concerns these autoscalers. Pure.

use autoscaler_api::KIND;
use autoscaler_core::TargetKind;
use autoscaler_core::policy::Source;
use autoscaler_promql::plan::Mend;

use super::choose::Choice;
use super::score::Score;
use crate::autoscaler::Autoscaler;
use crate::metric::Metric;
use crate::text::figure;

const ALWAYS: [&str; 2] = [
    "Whether the load depends on the replicas. It is replayed as it was, shared evenly by the ready pods.",
    "What a queue would have held. Its past depends on the work that was done then.",
];

const WEEK_IN_MINUTES: f64 = 7.0 * 24.0 * 60.0;

/// The particular before the general. `real` is the score of the record, or of what comes nearest to it.
pub(super) fn of(choice: &Choice, real: &Score, suggests: bool) -> Vec<String> {
    let mut caveats = Vec::new();
    for caveat in choice.all().flat_map(of_autoscaler) {
        if !caveats.contains(&caveat) {
            caveats.push(caveat);
        }
    }
    if suggests && real.minutes < WEEK_IN_MINUTES * 1.5 {
        caveats.push("Whether a suggestion holds on other days: the search has seen less than a week.".to_owned());
    }
    caveats.extend(ALWAYS.map(str::to_owned));
    let short = figure(real.short_minutes);
    caveats.push(format!("What saturated pods did not serve. In the {short} minutes with too few replicas, the load may have been higher than was measured."));
    caveats
}

fn of_autoscaler(autoscaler: &Autoscaler) -> Vec<String> {
    let Autoscaler {
        kind,
        name,
        spec,
        metrics,
        notes,
        ..
    } = autoscaler;
    let mut caveats: Vec<_> = notes
        .iter()
        .map(|note| format!("What a part of {kind} {name} does: {}.", note.text))
        .collect();
    caveats.extend(metrics.iter().filter_map(of_metric));
    if spec.min_replicas == 0
        && metrics
            .iter()
            .any(|metric| metric.query.is_some() && !metric.is_a_schedule())
    {
        caveats.push("Whether its queries tell of work while there is no pod, as is assumed. If not, the operator keeps one replica.".to_owned());
    }
    if spec.membership.is_some() {
        caveats.push(
            "How long members take to join and leave. They do so one at a time, and are replayed all at once."
                .to_owned(),
        );
    }
    if kind != KIND {
        caveats.push(format!(
            "Where a {kind} decides otherwise than the operator, whose code replays it."
        ));
    }
    caveats
}

fn of_metric(metric: &Metric) -> Option<String> {
    let (name, target) = (metric.name(), metric.policy.target?);
    Some(
        if metric
            .query
            .as_ref()
            .is_some_and(|query| query.mended(&[Mend::Zero]).is_some())
        {
            format!("When metric {name} had no data: its or vector(0) makes that look like no load.")
        } else if metric.is_a_queue() {
            format!(
                "What metric {name} would have been. It seems to be a queue: other replicas would have left more or less in it."
            )
        } else if target.kind() == TargetKind::Value {
            format!(
                "Whether metric {name} falls in proportion to the ready replicas, as is assumed. A latency does not."
            )
        } else if target.source() == Source::Memory {
            format!("Whether metric {name} spreads over more replicas, as is assumed. Memory often does not.")
        } else if metric.is_mean() && metric.spec.query().is_some_and(|query| query.per_pod.is_none()) {
            format!(
                "What metric {name} would have been. It is an average or a ratio, and is replayed as if it were a total."
            )
        } else {
            return None;
        },
    )
}
