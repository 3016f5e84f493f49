//! Runs those of the operator's data checks that work without pods and without history, and reports what they find.

use autoscaler_core::{Cause, explain};
use autoscaler_evaluation::spec::QueryMetric;
use autoscaler_promql::archive::Archive;

use super::finding::{Mistake, QUERY, Rule};
use crate::autoscaler::Autoscaler;
use crate::manifest::Manifest;
use crate::metric::Metric;

#[derive(Debug, Default)]
pub(super) struct Found {
    /// Problems that block scaling until the user acts.
    pub(super) mistakes: Vec<Mistake>,
    /// Problems that the operator compensates for, or that resolve on their own.
    pub(super) notes: Vec<String>,
    /// The advice to shorten a range (R42).
    pub(super) advice: Option<String>,
}

pub(super) async fn run(archive: &Archive, autoscaler: &Autoscaler, metric: &Metric) -> Found {
    let mut found = Found::default();
    let Some((query, context)) = autoscaler.probe(metric) else {
        return found;
    };
    let limit = explain::span(context.max_sample_age);
    for cause in archive.inspect(&query, &context).await {
        match &cause {
            Cause::StaleSamples { selector } => {
                let message = format!("the newest sample of {selector} is more than {limit} old, so the operator would not scale");
                let better = "if its samples always arrive this late, raise prometheus.maxSampleAgeSeconds".to_owned();
                found.mistakes.push(Mistake::new(Rule::StaleSamples, QUERY, message).better(better));
            }
            Cause::ProbeFailed(_) => {
                let message = format!("the operator would not scale down: {}", explain::cause(&cause));
                found.mistakes.push(Mistake::new(Rule::ProbeFailed, QUERY, message).better("after a timeout, use cheaper selectors".to_owned()));
            }
            Cause::LateSamples { selector, age, .. } => found.notes.push(format!(
                "the samples of {selector} arrive late: the newest is {} old. The operator allows for a delay of up to {limit}, and reacts that much later",
                explain::span(*age)
            )),
            Cause::LongRange(_) => found.advice = Some(explain::cause(&cause)),
            _ => found.notes.push(explain::cause(&cause)),
        }
    }
    found
}

/// Runs the operator's wake check (R25). Returns a mistake for each query if none of them could wake the target.
pub(super) async fn wake_mistakes<'a>(
    archive: &Archive,
    autoscaler: &'a Autoscaler,
    manifest: &Manifest,
) -> Vec<(&'a Metric, Mistake)> {
    let mut mistakes = Vec::new();
    if autoscaler.policy.bounds.sleeps_after().is_none() || autoscaler.spec.is_trusted_to_wake() {
        return mistakes;
    }
    let names = manifest.target_pods();
    for metric in autoscaler.metrics.iter().chain(&autoscaler.queue_parts) {
        let may_wake = metric.compiled.as_query().is_some_and(QueryMetric::may_wake);
        if may_wake && let Some((query, _)) = autoscaler.probe(metric) {
            let obstacle = archive.obstacle_to_waking(&query, &autoscaler.namespace, names.as_ref());
            let Some(cause) = obstacle.await else {
                return Vec::new();
            };
            let message = format!("the operator would never scale to zero: {}", explain::cause(&cause));
            mistakes.push((metric, Mistake::new(Rule::CannotWake, QUERY, message).guessed(true)));
        }
    }
    mistakes
}
