//! Tests that every decision can be explained, and that the text names its cause.

use std::cmp::Ordering;

use autoscaler_core::decision::Asked;
use autoscaler_core::{Decision, LimitCause, explain};
use proptest::prelude::*;

use super::generators::{any_inputs, any_past, any_policy, any_reading, cases};

proptest! {
    #![proptest_config(cases(2_000))]

    #[test]
    fn summary_names_the_replica_counts_the_deciding_metric_and_the_limit(
        policy in any_policy(), past in any_past(), inputs in any_inputs(any_reading().boxed()),
    ) {
        let mut present = past.replay(&policy);
        let decision = present.evaluate(&policy, &inputs);
        let summary = explain::summary(&decision);
        prop_assert!(starts_with_the_change(&summary, &decision), "{summary}");
        prop_assert_eq!(explain::reason(&decision).is_some(), has_a_reason(&decision), "{}", summary);
        if let Some((winner, _)) = decision.merged() {
            prop_assert!(summary.contains(winner), "{summary}");
        }
        if let Asked::Unread { .. } = decision.trail.asked {
            for metric in &policy.metrics {
                prop_assert!(summary.contains(&metric.name), "{summary}");
            }
        }
        for limit in decision.limits() {
            let text = explain::limit(limit);
            prop_assert!(!text.is_empty() && !text.ends_with(' '), "{text}");
        }
        // A fight has its own message.
        let waits_in_fight = decision.trail.fight.is_some_and(|fight| fight.delays.is_some());
        if let Some(next) = decision.next_change && !waits_in_fight {
            prop_assert!(summary.contains(&explain::time(next)), "{next} in {summary}");
        }
        if let Some(later) = &decision.trail.later_limit {
            prop_assert!(summary.contains(&explain::limit(later)), "{later:?} in {summary}");
        } else if let Some(limit) = decision.limit() {
            let is_named = decision.limits().any(|limit| summary.contains(&explain::limit(limit)));
            prop_assert!(is_named || decision.trail.corrected.is_some() || winner_is_the_blocker(&decision), "{limit:?} in {summary}");
        }
        let targets = explain::targets(&decision);
        prop_assert_eq!(targets.matches('/').count(), decision.metrics().count(), "{}", targets);
    }
}

/// Returns whether the summary's first numbers are the replica counts, preceded by the direction of the change.
fn starts_with_the_change(summary: &str, decision: &Decision) -> bool {
    let (from, to) = (decision.current.get(), decision.desired.get());
    let (direction, counts) = match from.cmp(&to) {
        Ordering::Less => (Some("up"), vec![from, to]),
        Ordering::Equal => (None, vec![to]),
        Ordering::Greater => (Some("down"), vec![from, to]),
    };
    let words = || summary.split(|c: char| !c.is_alphanumeric());
    let numbers = words().filter_map(|word| word.parse::<u32>().ok());
    let mut opening = words().take_while(|word| word.parse::<u32>().is_err());
    opening.find(|word| matches!(*word, "up" | "down")) == direction && numbers.take(counts.len()).eq(counts)
}

/// Returns whether the metric with the largest proposal also blocks scaling down. The summary then names that metric
/// only once.
fn winner_is_the_blocker(decision: &Decision) -> bool {
    decision.limits().any(|limit| match &limit.cause {
        LimitCause::MetricNotFresh { metric, .. } => decision
            .winner()
            .is_some_and(|winner| winner.metric == *metric && winner.blocks_since().is_some()),
        _ => false,
    })
}

/// Returns whether the count was determined by a bound, a recommendation or a metric outage.
fn has_a_reason(decision: &Decision) -> bool {
    decision.trail.corrected.is_some()
        || match decision.trail.asked {
            Asked::Merged { .. } | Asked::Unread { .. } => true,
            Asked::Nothing | Asked::Disabled => false,
        }
}
