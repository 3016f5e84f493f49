//! Lists the limitations of a replay that apply to the chosen autoscalers.

use autoscaler_api::KIND;
use autoscaler_core::TargetKind;
use autoscaler_core::policy::Source;
use autoscaler_promql::plan::Fix;

use crate::autoscaler::Autoscaler;
use crate::metric::Metric;
use crate::replay::fetch::choose::Choice;
use crate::replay::simulation::score::Score;
use crate::text::figure;

const ALWAYS: [&str; 2] = [
    "Whether the load depends on the replicas. The recorded load is replayed unchanged, and shared evenly by the Ready pods.",
    "How long a queue would have been. Its recorded length depends on the replicas at that time.",
];

/// Returns the limitations of this replay, the most specific first. `real` is the score of the recorded replicas. If
/// none are recorded, it is the score of the replay with the current settings.
pub(crate) fn list(choice: &Choice, real: &Score, suggests: bool) -> Vec<String> {
    let mut caveats = Vec::new();
    for caveat in choice.all().flat_map(autoscaler_caveats) {
        if !caveats.contains(&caveat) {
            caveats.push(caveat);
        }
    }
    if suggests && real.is_under_a_week() {
        caveats.push("Whether a suggestion holds on other days: the data covers less than a week.".to_owned());
    }
    caveats.extend(ALWAYS.map(str::to_owned));
    if real.short_minutes > 0.0 {
        let short = figure(real.short_minutes);
        caveats.push(format!("How much load saturated pods did not serve. In the {short} overloaded minutes, the load may have been higher than was measured."));
    }
    caveats
}

fn autoscaler_caveats(autoscaler: &Autoscaler) -> Vec<String> {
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
        .map(|note| format!("The effect of a part of {kind} {name}: {}.", note.text))
        .collect();
    caveats.extend(metrics.iter().filter_map(metric_caveat));
    if spec.min_replicas == 0
        && metrics
            .iter()
            .any(|metric| metric.query.is_some() && !metric.is_a_schedule())
    {
        caveats.push("Whether the queries show work while there are no pods. The replay assumes so; otherwise the operator keeps one replica.".to_owned());
    }
    if spec.queue.is_some() {
        let text = "The backlog that spec.queue would have had. The recorded backlog does not react to other settings, so \
                    the replay shows neither a longer nor a shorter wait.";
        caveats.push(text.to_owned());
    }
    if spec.membership.is_some() {
        caveats.push(
            "How long members take to join and leave. The operator changes one at a time, but the replay changes all at once."
                .to_owned(),
        );
    }
    if spec.busy_pods.is_some() {
        caveats.push("How long busy pods delay a scale-down. The replay removes pods at once.".to_owned());
    }
    if spec.max_replicas_from.is_some() {
        caveats.push(
            "Whether maxReplicasFrom depends on the replicas. Its recorded results are replayed unchanged.".to_owned(),
        );
    }
    if kind != KIND {
        caveats.push(format!(
            "Where a {kind} would decide differently. The replay uses the operator's algorithm."
        ));
    }
    caveats
}

fn metric_caveat(metric: &Metric) -> Option<String> {
    let (name, target) = (metric.name(), metric.policy.target?);
    Some(
        if metric
            .query
            .as_ref()
            .is_some_and(|query| query.with_fixes(&[Fix::Zero]).is_some())
        {
            format!(
                "When metric {name} had no data: the \"or vector(0)\" in its query makes missing data look \
                 like no load."
            )
        } else if metric.is_a_queue() {
            format!(
                "The value that metric {name} would have had. It seems to be a queue, whose length depends on the replicas."
            )
        } else if target.kind() == TargetKind::Value {
            format!(
                "Whether metric {name} falls in proportion to the Ready replicas, as the replay assumes. A latency does not, and the replay omits the operator's limit on its scale-ups."
            )
        } else if target.source() == Source::Memory {
            format!("Whether metric {name} spreads over more replicas, as the replay assumes. Memory often does not.")
        } else {
            let mistake = metric.query_use()?.wrong_target()?;
            format!(
                "The value that metric {name} would have had. It is replayed as if it were a total, but {}: {}.",
                mistake.message,
                mistake.advice()
            )
        },
    )
}
