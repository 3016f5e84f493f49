//! Runs the data checks that need neither the target's pods nor the operator's history, for `kubectl mas lint`.

use autoscaler_core::{Cause, Failure, Reading};
use futures::future::try_join_all;

use super::selected::Selected;
use super::{ProbeContext, Store, by_age, loss, ranges};
use crate::plan::QueryPlan;

/// Returns the problems with a query's data. Stale samples are reported alone. Otherwise the result lists late samples,
/// and a range that is not full or much too long.
pub(crate) async fn inspect<S: Store>(
    store: &S,
    plan: &QueryPlan,
    reading: &Reading,
    context: &ProbeContext,
) -> Result<Vec<Cause>, Failure> {
    let selectors = try_join_all(plan.leaves.iter().map(|leaf| Selected::probe(store, leaf, reading))).await?;
    if let Some(oldest) = by_age(&selectors, context.max_sample_age).0.first() {
        return Ok(vec![oldest.stale_samples()]);
    }
    let late = selectors.iter().filter_map(|selected| {
        let (age, silence) = selected.current.newest.zip(selected.silence())?;
        (age > silence).then(|| Cause::LateSamples {
            selector: selected.leaf.name(),
            age,
            result: None,
        })
    });
    let short = loss::find_short_range(store, &selectors, None).await?;
    let short = short.filter(|cause| matches!(cause, Cause::RangeNotFull { .. }));
    let range = short.or_else(|| ranges::find_long_range(plan, &selectors, context));
    Ok(late.chain(range).collect())
}
