//! Runs those of the operator's data checks that work without pods and without history, and reports what they find.

use autoscaler_core::{Cause, explain};
use autoscaler_evaluation::spec::QueryMetric;
use autoscaler_promql::archive::Archive;

use super::Linter;
use super::finding::{Mistake, QUERY, Rule};
use crate::autoscaler::Autoscaler;
use crate::manifest::Manifest;
use crate::metric::Metric;

impl Linter<'_> {
    /// Returns the problems that block scaling until the user acts, and warns of the others. `about` names the metric.
    pub(super) async fn probe(&mut self, autoscaler: &Autoscaler, metric: &Metric, about: &str) -> Vec<Mistake> {
        let mut mistakes = Vec::new();
        let (Some(archive), Some((query, context))) = (self.archive, autoscaler.probe(metric)) else {
            return mistakes;
        };
        let limit = explain::span(context.max_sample_age);
        let mut advice = None;
        for cause in archive.inspect(&query, &context).await {
            match &cause {
                Cause::StaleSamples { selector } => {
                    let message = format!(
                        "the newest sample of {selector} is more than {limit} old, so the operator would not scale"
                    );
                    let better = "if its samples always arrive this late, raise prometheus.maxSampleAgeSeconds";
                    mistakes.push(Mistake::new(Rule::StaleSamples, QUERY, message).better(better));
                }
                Cause::ProbeFailed(_) => {
                    let message = format!("the operator would not scale down: {}", explain::cause(&cause));
                    let better = "after a timeout, use cheaper selectors";
                    mistakes.push(Mistake::new(Rule::ProbeFailed, QUERY, message).better(better));
                }
                Cause::LateSamples { selector, age, .. } => self.warnings.push(format!(
                    "{about}: the samples of {selector} arrive late: the newest is {} old. The operator allows for a delay \
                     of up to {limit}, and reacts that much later",
                    explain::span(*age)
                )),
                Cause::LongRange(_) => advice = Some(format!("{about}: {}", explain::cause(&cause))),
                _ => self.warnings.push(format!("{about}: {}", explain::cause(&cause))),
            }
        }
        self.notes.extend(advice);
        mistakes
    }
}

/// Runs the operator's wake check (R25). Returns a mistake for each query if none of them could wake the target.
/// Unlike the operator, `lint` knows the target's pods only by their names, so the result is a warning.
pub(super) async fn wake_mistakes<'a>(
    archive: Option<&Archive>,
    autoscaler: &'a Autoscaler,
    manifest: &Manifest,
) -> Vec<(&'a Metric, Mistake)> {
    let mut mistakes = Vec::new();
    let needs_check = autoscaler.policy.bounds.sleeps_after().is_some() && !autoscaler.spec.is_trusted_to_wake();
    let Some(archive) = archive.filter(|_| needs_check) else {
        return mistakes;
    };
    let names = manifest.target_pods();
    for metric in autoscaler.metrics.iter().chain(&autoscaler.queue_parts) {
        let may_wake = metric.compiled.as_query().is_some_and(QueryMetric::may_wake);
        if may_wake && let Some((query, _)) = autoscaler.probe(metric) {
            let obstacle = archive.obstacle_to_waking(&query, &autoscaler.namespace, names.as_ref());
            let Some(cause) = obstacle.await else {
                return Vec::new();
            };
            let message = format!("the operator would never scale to zero: {}", explain::cause(&cause));
            mistakes.push((metric, Mistake::guess(Rule::CannotWake, QUERY, message)));
        }
    }
    mistakes
}
