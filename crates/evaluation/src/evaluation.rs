//! The steps of an evaluation, in their order.

use autoscaler_core::removal::RemovalInput;
use autoscaler_core::{Decision, History, Measured, Observation, decide};

use crate::checks::{asleep, before_change, declared_types, empty_rates, low_results, seen_series};
use crate::host::{Host, Source};
use crate::results::{Results, Tentative};
use crate::spec::{CompiledSpec, QueryMetric};
use crate::target::Target;
use crate::{latency, read, usage};

/// One evaluation. Call [`read`](Self::read), [`decide`](Self::decide) and [`finish`](Self::finish). A step returns
/// `None` if the host has abandoned the evaluation.
#[derive(Debug)]
pub struct Evaluation<'a>(Results<'a>);

/// The result of an evaluation.
#[derive(Debug)]
pub struct Outcome {
    /// The decision to carry out.
    pub decision: Decision,
    /// See [`Tentative::free`].
    pub free: Option<Box<Decision>>,
    /// What the decision has read.
    pub observation: Observation,
    /// The result of the `maxReplicasFrom` query, if the spec has one.
    pub cap: Option<Measured>,
}

impl<'a> Evaluation<'a> {
    /// Reads every metric, and the query of `maxReplicasFrom`. The target is boxed, because each async function that
    /// it passes through would keep a copy.
    pub async fn read(spec: &'a CompiledSpec, target: Box<Target>, host: &mut impl Host) -> Option<Self> {
        let mut results = read::read_all(spec, target, host).await?;
        declared_types::update(&mut results, host).await?;
        Some(Self(results))
    }

    /// Decides, runs the data checks that this decision needs, and decides again on their results.
    ///
    /// A steady target needs checks only for a new empty or default result, or while its samples are late.
    pub async fn decide(&mut self, host: &mut impl Host) -> Option<Tentative> {
        let results = &mut self.0;
        asleep::check(results, host).await?;
        latency::read_recent(results, host).await?;
        let mut tentative = results.decide(host);
        if empty_rates::check(results, &tentative, host).await? {
            tentative = results.decide(host);
        }
        seen_series::update(results, &tentative, host).await?;
        if tentative.needs_probe() {
            Box::pin(before_change::check(results, &tentative.decision, host)).await?;
            tentative = results.decide(host);
        }
        if low_results::check(results, &tentative, host).await? {
            tentative = results.decide(host);
        }
        Some(tentative)
    }

    /// Stores the decision's history.
    pub fn finish(self, Tentative { decision, free }: Tentative, host: &mut impl Host) -> Outcome {
        let steady_usage = usage::follow(&self.0, &decision, host);
        let (history, memory) = host.state();
        memory.steady_usage = steady_usage.map(Box::new);
        *history = decision.history.clone();
        Outcome {
            decision,
            free,
            observation: self.0.target.observation,
            cap: self.0.cap,
        }
    }

    /// Returns the target, with any change that the host has made during a wait.
    pub const fn target(&self) -> &Target {
        &self.0.target
    }

    /// Sends the query of `spec.busyPods`, and probes its result (R34).
    pub async fn read_busy_pods(&self, query: &QueryMetric, history: &History, source: &impl Source) -> Measured {
        let context = self.0.target.probe_context(query, history);
        read::read_limiting(source, query, &context, |_| true).await
    }

    /// Decides again, now with the pods that a scale-down could remove (R34).
    pub fn decide_with_pods(&mut self, pods: RemovalInput, host: &mut impl Host) -> Tentative {
        self.0.target.observation.busy_pods = Some(pods);
        self.0.decide(host)
    }

    /// Returns a decision that only explains the metrics, without data checks or any change of state.
    pub fn into_explanation(self, history: &History) -> Decision {
        let Results { spec, target, .. } = self.0;
        decide(&spec.policy, &target.observation, history, target.now)
    }
}
