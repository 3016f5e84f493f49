//! Runs those of the operator's data checks that work without pods and without history, and reports what they find.

use autoscaler_core::queue::QueuePart;
use autoscaler_core::{Cause, explain};
use autoscaler_promql::archive::Archive;
use autoscaler_promql::{Pick, ProbeContext};

use super::finding::{Mistake, QUERY, Rule};
use crate::autoscaler::Autoscaler;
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
    let (Some(query), Some(written), true) = (&metric.query, &metric.spec.prometheus, metric.spec.is_checked()) else {
        return found;
    };
    let query = match &written.series {
        Some(labels) => query.clone().with_pick(Pick(labels.clone()), std::time::Duration::ZERO),
        None => query.clone(),
    };
    let limit = written.query.max_sample_age(query.look_back_seconds()).duration();
    let context = ProbeContext {
        namespace: autoscaler.namespace.clone(),
        interval: autoscaler.policy.interval.duration(),
        reports_long_range: autoscaler.spec.membership.is_none() && QueuePart::from_name(metric.name()).is_none(),
        ..ProbeContext::new(limit)
    };
    let limit = explain::span(limit);
    for cause in archive.inspect(&query, &context).await {
        match &cause {
            Cause::StaleSamples { selector } => {
                let message = format!("the newest sample of {selector} is more than {limit} old, so the operator would not scale");
                let better = "if its samples always arrive this late, raise prometheus.maxSampleAgeSeconds".to_owned();
                found.mistakes.push(Mistake::new(Rule::StaleSamples, QUERY, message).better(better));
            }
            Cause::ProbeFailed(_) => {
                let message = format!("the operator would not scale down: {}", explain::cause(&cause));
                found.mistakes.push(Mistake::new(Rule::ProbeFailed, QUERY, message));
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
