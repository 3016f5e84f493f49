//! Verifies that a missing result means no load (R4). This is needed because a workload whose scrapes fail looks just
//! like an idle one.

use autoscaler_core::{Cause, Measured, Quantity, Reading, Replicas, WhenMissing};
use futures::future::try_join_all;

use super::selected::Selected;
use super::{ProbeContext, Store, loss, ranges, understated};
use crate::plan::QueryPlan;

/// Verifies that a Missing or NaN reading may count as 0. An error gives the reason why it must not. `Ok(Some(_))`
/// means that it may, with a caveat to report.
pub(super) async fn prove<S: Store>(
    store: &S,
    plan: &QueryPlan,
    reading: &Reading,
    context: &ProbeContext,
) -> Result<Option<Cause>, Cause> {
    has_responded(store, plan)?;
    let probes = plan
        .leaves
        .iter()
        .map(|leaf| Selected::probe_current(store, leaf, reading));
    let selectors = try_join_all(probes).await.map_err(Cause::ProbeFailed)?;
    let is_fresh = |selected: &Selected<'_, S::Scope>| selected.age().is_some_and(|age| age <= context.max_sample_age);
    // A NaN result needs no `up` series if every selector has fresh series, because those already show that data
    // arrives.
    let needs_up = !(matches!(reading, Reading::NotANumber { .. }) && selectors.iter().all(is_fresh));
    has_lost_nothing(store, plan, &selectors, needs_up, context).await?;
    // Check it like a total, because a few series may have gained a rate between the query and the probe.
    let too_few = ranges::find_too_few_samples(store, &selectors, true, context).await;
    if let Some(cause) = too_few.map_err(Cause::ProbeFailed)? {
        return Err(cause);
    }
    selectors.iter().try_for_each(is_within_range)?;
    let unready = understated::unready_replicas(store, &selectors, Replicas::ZERO, context).await;
    if let Some(cause) = unready.map_err(Cause::ProbeFailed)? {
        return Ok(Some(cause));
    }
    if !matches!(reading, Reading::Missing { .. }) {
        return Ok(None);
    }
    let without_up = selectors.iter().find(|selected| selected.current.lacks_up);
    Ok(without_up.map(|selected| Cause::UnknownSender {
        selector: selected.leaf.name(),
    }))
}

/// Checks a constant result that no series contributed to, such as the 0 of `... or vector(0)`.
///
/// The constant must pass the same checks as a missing result with `whenMissing: Zero`. If the user has set
/// `whenMissing` to `Hold` or `Ignore`, the constant is never trusted.
pub(super) async fn check_constant<S: Store>(
    store: &S,
    plan: &QueryPlan,
    selectors: &[Selected<'_, S::Scope>],
    mut checked: Measured,
    context: &ProbeContext,
) -> Measured {
    let proof = match context.when_missing {
        Some(WhenMissing::Hold | WhenMissing::Ignore) => Err(Cause::DefaultResult),
        Some(WhenMissing::Zero) | None => match has_responded(store, plan) {
            Ok(()) => has_lost_nothing(store, plan, selectors, true, context).await,
            unproven => unproven,
        },
    };
    // A constant other than 0 may still scale the target up.
    let is_missing =
        checked.reading.value() == Some(Quantity::ZERO) || context.when_missing == Some(WhenMissing::Ignore);
    match proof {
        Ok(()) => checked.causes.push(Cause::DefaultResult),
        // A new leader has not watched the source for a whole lookback yet. Only block scaling down: a Missing reading
        // could start the fallback.
        Err(cause @ Cause::SourceUnproven { .. }) => checked.hold(cause),
        Err(cause) if is_missing => {
            checked.reading = Reading::Missing { source_proven: false };
            checked.causes.push(cause);
        }
        Err(cause) => checked.hold(cause),
    }
    checked
}

fn has_responded<S: Store>(store: &S, plan: &QueryPlan) -> Result<(), Cause> {
    let look_back = plan.look_back;
    let has_responded = store.has_responded_for(look_back);
    has_responded.then_some(()).ok_or(Cause::SourceUnproven { look_back })
}

async fn has_lost_nothing<S: Store>(
    store: &S,
    plan: &QueryPlan,
    selectors: &[Selected<'_, S::Scope>],
    needs_up: bool,
    context: &ProbeContext,
) -> Result<(), Cause> {
    let look_back = plan.look_back;
    if needs_up && !store.has_scrape_targets(look_back).await.map_err(Cause::ProbeFailed)? {
        return Err(Cause::NoScrapeTargets { look_back });
    }
    let loss = loss::find_lost_suppliers(store, selectors, true, context).await;
    loss.map_err(Cause::ProbeFailed)?.map_or(Ok(()), Err)
}

/// Fails if the newest sample is older than the range. The result is then empty because of the delay, not because there
/// is no load.
fn is_within_range<Scope>(selected: &Selected<'_, Scope>) -> Result<(), Cause> {
    match (selected.leaf.range, selected.age()) {
        (Some(range), Some(age)) if age >= range => Err(Cause::LateSamples {
            selector: selected.leaf.name(),
            age,
            result: None,
        }),
        _ => Ok(()),
    }
}
