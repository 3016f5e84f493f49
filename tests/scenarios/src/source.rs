//! Answers an evaluation's queries and probes from the series of a scenario.

use std::cell::Cell;

use autoscaler_core::per_pod::{Pod, PodSamples};
use autoscaler_core::{Cause, Failure, FailureClass, Measured, Quantity, Reading, TargetKind};
use autoscaler_evaluation::Source;
use autoscaler_evaluation::spec::{ApiMetric, QueryMetric, Resource};
use autoscaler_promql::checks::{self, DOWN_AFTER, Mean, Origin};
use autoscaler_promql::{PodNames, ProbeContext};
use jiff::SignedDuration;

use crate::probe::Probes;
use crate::scenario::Answers;
use crate::world::World;

/// When the source has responded to one operator process.
#[derive(Debug, Default)]
pub struct Health {
    /// The time since which the source has responded without a gap (R4).
    answering_since: Cell<Option<SignedDuration>>,
    last_answer: Cell<Option<SignedDuration>>,
    /// The time at which the source last responded again after it was down (R2).
    recovered: Cell<Option<SignedDuration>>,
}

/// The source of a scenario at one time.
#[derive(Debug, Clone, Copy)]
pub struct ScenarioSource<'a> {
    /// The series, and how the source responds.
    pub world: &'a World,
    /// The earlier responses.
    pub health: &'a Health,
    /// The time of the evaluation.
    pub now: SignedDuration,
}

impl<'a> ScenarioSource<'a> {
    fn probes(self, metric: &QueryMetric) -> Probes<'a> {
        let metric = self.world.object.spec.metric(&metric.name);
        Probes {
            metric: metric.expect("the compiled spec has the scenario's metrics"),
            series: &self.world.series,
            at: self.now,
            responded_for: self.health.answering_since.get().map(|since| self.now - since),
            recovered: self.health.recovered.get(),
        }
    }
}

#[expect(clippy::unused_async_trait_impl, reason = "a scenario responds at once")]
impl Source for ScenarioSource<'_> {
    async fn measure(&self, metric: &QueryMetric, context: &ProbeContext) -> Measured {
        let Self { world, health, now } = *self;
        let since = health.answering_since.get();
        let answers = world.answers(&metric.name);
        if let Answers::Fails(class) = answers {
            // An error caused by the query still shows that the source responds (`crates/promql/src/health.rs`).
            let has_responded = matches!(
                class,
                FailureClass::BadQuery
                    | FailureClass::Execution
                    | FailureClass::AnswerTooLarge
                    | FailureClass::WrongResultType
            );
            health.answering_since.set(has_responded.then(|| since.unwrap_or(now)));
            return Reading::Failed(Failure::of(class)).into();
        }
        let gap = health.last_answer.replace(Some(now)).map(|last| now - last);
        if since.is_none() && gap >= Some(DOWN_AFTER) {
            health.recovered.set(Some(now));
        }
        health.answering_since.set(since.or(Some(now)));
        let pods = world.target.pods.at(now).into_iter().map(|pod| pod.name).collect();
        let is_warned = answers == Answers::WithWarning;
        self.probes(metric).measure(&pods, is_warned, context)
    }

    async fn probe(&self, metric: &QueryMetric, measured: Measured, context: &ProbeContext) -> Measured {
        self.probes(metric).before_change(measured, context)
    }

    async fn check_rates(&self, metric: &QueryMetric, context: &ProbeContext) -> Option<Cause> {
        let plan = metric.query.plan().expect("a query with a rate has a plan");
        let found = checks::check_rates(&self.probes(metric), plan, context).await;
        found.expect("no probe of a scenario fails")
    }

    async fn would_wake(&self, metric: &QueryMetric, _: Option<&PodNames>) -> Result<Option<Cause>, Cause> {
        checks::would_wake(&metric.query, |_| async { Ok(self.probes(metric).origin()) }).await
    }

    async fn never_seen(&self, metric: &QueryMetric, _: bool) -> Result<Option<String>, Failure> {
        let probes = self.probes(metric);
        Ok((probes.origin() == Origin::NoSeries).then(|| probes.leaf().name()))
    }

    async fn is_not_a_total(&self, _: &QueryMetric, _: &Mean, _: &ProbeContext) -> Result<bool, Failure> {
        unreachable!("a scenario does not look for mistakes in its queries")
    }

    async fn is_counter(&self, _: &QueryMetric, _: &str) -> Result<Option<bool>, Failure> {
        Ok(None)
    }

    fn cpu_limit(&self, _: &Resource, _: TargetKind) -> Option<f64> {
        unreachable!("every metric of a scenario is a query")
    }

    async fn recent_latency(&self, _: &QueryMetric, _: SignedDuration) -> Option<Quantity> {
        unreachable!("no query of a scenario is a latency")
    }

    async fn read_api(&self, _: &ApiMetric, _: SignedDuration) -> (Reading, Option<PodSamples>) {
        unreachable!("every metric of a scenario is a query")
    }

    fn requests(&self, _: &Resource) -> Result<Vec<Pod>, Failure> {
        unreachable!("every metric of a scenario is a query")
    }
}
