//! Holds what an evaluation has learned so far, and makes a decision from it.

use autoscaler_core::per_pod::PodSamples;
use autoscaler_core::{Cause, Decision, Details, Inputs, MetricPolicy, MetricReading, Reading};
use autoscaler_promql::Checked;
use jiff::Timestamp;

use crate::findings::Findings;
use crate::host::Host;
use crate::spec::{CompiledMetric, CompiledSpec, QueryMetric};
use crate::target::Target;

/// The result of one metric.
#[derive(Debug)]
pub(crate) enum MetricResult {
    /// The result of a query, and the time at which it was requested. Its causes are in the [`Findings`].
    Query(Checked, Timestamp),
    /// The result of a metrics API, or a reading that is known without a request.
    Other(Reading, Option<PodSamples>),
}

impl MetricResult {
    pub(crate) const fn reading(&self) -> &Reading {
        match self {
            Self::Query(Checked { reading, .. }, _) | Self::Other(reading, _) => reading,
        }
    }

    pub(crate) const fn reading_mut(&mut self) -> &mut Reading {
        match self {
            Self::Query(Checked { reading, .. }, _) | Self::Other(reading, _) => reading,
        }
    }
}

/// The inputs of a decision. The steps of an evaluation add to them.
#[derive(Debug)]
pub(crate) struct Results<'a> {
    pub spec: &'a CompiledSpec,
    pub target: Target,
    /// The result of each metric, in the order of `spec.metrics`.
    pub metrics: Vec<MetricResult>,
    /// The reading of the `maxReplicasFrom` query, if the spec has one.
    pub cap: Option<Reading>,
    pub findings: Findings,
    /// The indices of the queries that are not known to have had more than a default value, each with the reason (R4).
    pub only_default: Vec<(usize, Cause)>,
    /// The other inputs, and those that the last decision has derived.
    pub details: Details,
}

/// A decision on what the evaluation knew at that point.
#[derive(Debug)]
pub struct Tentative {
    /// The decision.
    pub decision: Decision,
    /// The same decision without rate limits, cooldowns and tolerance. Set only while a cluster is moving to a member
    /// count that was decided earlier (M20).
    pub free: Option<Box<Decision>>,
}

impl Tentative {
    /// Returns whether the decision would change the replicas based on readings that have not been probed.
    pub(crate) fn needs_probe(&self) -> bool {
        self.decision.needs_probe || self.free.as_ref().is_some_and(|free| free.needs_probe)
    }
}

impl<'a> Results<'a> {
    /// Returns each metric that is a query, with its index and its reading.
    pub(crate) fn queries(&self) -> impl Iterator<Item = (usize, &'a QueryMetric, &Reading)> {
        let metrics = self.spec.metrics.iter().zip(&self.metrics).enumerate();
        metrics.filter_map(|(index, (metric, result))| Some((index, metric.as_query()?, result.reading())))
    }

    /// Makes a decision. Updates the forecasts and the cap, but not the history.
    pub(crate) fn decide(&mut self, host: &mut impl Host) -> Tentative {
        self.fill_inputs();
        let Self {
            spec, target, details, ..
        } = self;
        let (history, memory) = host.state();
        let history = history.clone();
        details.cap = memory.cap;
        let mut inputs = Inputs::new(&spec.policy, &target.observation, &history, target.now);
        inputs.schedules = spec.schedules.as_deref();
        inputs.cap_reading = self.cap.as_ref();
        inputs.queue = spec.queue.as_deref().copied();
        inputs.startup = target.startup;
        inputs.leaver = target.leaver.as_deref();
        inputs.has_old_replica_set = target.has_old_replica_set;
        inputs.has_invalid_pause = spec.has_invalid_pause;
        let decision = inputs.decide(details, |metric, reading| host.forecast(metric, reading, target.now));
        host.state().1.cap = details.cap;

        let mut free = None;
        if target.has_member_goal {
            let policy = spec.policy.at_any_pace();
            inputs.policy = &policy;
            let forecast = |metric: &MetricPolicy, _: &Reading| details.forecasts.get(&metric.name).copied();
            free = Some(Box::new(inputs.decide(&mut details.clone(), forecast)));
        }
        Tentative { decision, free }
    }

    /// Copies the results and findings into the core's types.
    pub(crate) fn fill_inputs(&mut self) {
        let reading = |(metric, result): (&CompiledMetric, &MetricResult)| MetricReading {
            name: metric.name().to_owned(),
            reading: result.reading().clone(),
            pods: match (metric.as_query(), result) {
                (Some(query), MetricResult::Query(checked, at)) if metric.is_per_pod() => {
                    Some(checked.pod_samples(&query.query, *at))
                }
                (_, MetricResult::Query(..)) => None,
                (_, MetricResult::Other(_, samples)) => samples.clone(),
            },
        };
        self.target.observation.readings = self.spec.metrics.iter().zip(&self.metrics).map(reading).collect();
        // A queue's load from before the probes shows how much they have corrected it.
        let earlier = std::mem::take(&mut self.details.findings).into_iter();
        let queue_load = earlier.filter(|finding| matches!(finding.cause, Cause::Queue(_)));
        self.details.findings = self.findings.current().chain(queue_load).collect();
    }
}
