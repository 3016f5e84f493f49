//! Finds, for `lint`, a target value that is far above any load that a pod has served in the last 14 days.

use anyhow::Result;
use autoscaler_core::TargetKind;
use autoscaler_promql::When;
use autoscaler_promql::archive::Archive;
use jiff::Timestamp;

use super::advice::first_run::FAR_ABOVE;
use super::fetch::queries::{Hints, Installation, Queries};
use crate::autoscaler::Autoscaler;
use crate::metric::Metric;
use crate::prometheus::to_error;

/// Returns the highest recorded load per replica, if the metric's target value is far above it and would have removed
/// replicas.
pub(crate) async fn far_below_target(
    archive: &Archive,
    autoscaler: &Autoscaler,
    metric: &Metric,
) -> Result<Option<f64>> {
    let target = metric.policy.target.filter(|it| it.kind() == TargetKind::AverageValue);
    // Beside a queue or another metric, a high target value need not remove any replica.
    let is_alone = autoscaler.spec.queue.is_none() && autoscaler.metrics.len() == 1;
    let is_load = is_alone && metric.shows_load() && autoscaler.has_own_query(metric);
    let Some(target) = target.filter(|_| is_load) else {
        return Ok(None);
    };
    let queries = Queries {
        autoscaler,
        hints: &Hints::default(),
        installation: Installation::default(),
    };
    let (total, _) = queries.metric_query(metric)?;
    let counts = queries.replica_counts(&autoscaler.name).into_iter();
    // A rate still includes the pods that have just left.
    let counts: Vec<_> = counts
        .map(|it| format!("max(max_over_time({}[5m]))", it.replicas))
        .collect();
    let replicas = counts.join(" or ");
    let per_replica = format!("sum({total}\n) / (({replicas}) > 0)");
    let ask = async |query: String| {
        let response = archive
            .ask(&query, &autoscaler.namespace, When::At(Timestamp::now()))
            .await;
        anyhow::Ok(response.map_err(to_error)?.series.first().map(|it| it.points[0].1))
    };
    let is_far_below = |load: &f64| FAR_ABOVE * load < target.amount().as_f64();
    // The present usually settles it, at a fraction of the cost.
    if !ask(per_replica.clone()).await?.as_ref().is_some_and(is_far_below) {
        return Ok(None);
    }
    let lowest = autoscaler.policy.bounds.min().get().max(1);
    let highest = format!("max_over_time(({per_replica})[14d:5m]) and max_over_time(({replicas})[14d:5m]) > {lowest}");
    Ok(ask(highest).await?.filter(|load| *load > 0.0).filter(is_far_below))
}
