//! Lends an autoscaler's state and sources to an evaluation, and keeps checking its members while a query waits.

use std::pin::Pin;

use autoscaler_core::forecast::Forecast;
use autoscaler_core::{History, MetricPolicy, Reading};
use autoscaler_evaluation::{Host, Memory, Target};
use jiff::Timestamp;
use tokio_util::sync::CancellationToken;

use crate::autoscaler::Autoscaler;
use crate::context::Context;
use crate::evaluate::queries::Queries;
use crate::evaluate::query_deadline::QueryDeadline;
use crate::evaluate::seen::Seen;
use crate::forecasts::Unavailable;
use crate::membership::reconcile::poll_members_while;

/// The operator, as the host of one evaluation.
pub(super) struct OperatorHost<'a> {
    pub context: &'a Context,
    pub autoscaler: &'a mut Autoscaler,
    pub seen: &'a Seen,
    /// The token that the end of leadership cancels.
    pub stop: &'a CancellationToken,
    /// The metrics that could have had a forecast at the last decision but had none, with the reason.
    pub missing_forecasts: Vec<(String, Unavailable)>,
}

impl<'a> Host for OperatorHost<'a> {
    type Source = Queries<'a>;

    fn source(&self) -> Queries<'a> {
        Queries {
            metrics_api: &self.context.metrics_api,
            seen: self.seen,
            timeout: QueryDeadline::begin(self.context, self.seen.spec.interval),
        }
    }

    async fn wait<T>(&mut self, target: &mut Target, answers: Pin<Box<impl Future<Output = T>>>) -> Option<T> {
        let (answers, resized) = poll_members_while(self.context, self.autoscaler, self.stop, answers).await?;
        // Otherwise the decision would attribute an operation's scale write to another writer.
        if let Some((replicas, now)) = resized {
            target.observation.replicas = replicas;
            target.now = now;
        }
        let (membership, name) = (&self.autoscaler.membership, &self.seen.reference.name);
        target.leaver = membership.leaving().map(|member| format!("{name}-{}", member.ordinal));
        target.has_member_goal = membership.goal().is_some();
        Some(answers)
    }

    fn state(&mut self) -> (&mut History, &mut Memory) {
        let memory = &mut self.autoscaler.memory;
        (&mut memory.history, &mut memory.evaluation)
    }

    fn forecast(&mut self, metric: &MetricPolicy, reading: &Reading, now: Timestamp) -> Option<Forecast> {
        let forecast = self.autoscaler.forecasts.forecast(metric, reading, now)?;
        self.missing_forecasts.retain(|(name, _)| *name != metric.name);
        if let Err(why) = &forecast {
            self.missing_forecasts.push((metric.name.clone(), why.clone()));
        }
        forecast.ok()
    }
}
