//! The proof that an absence means no load (R4): a workload whose scrapes fail looks just like an idle one.

use autoscaler_core::{Cause, Quantity, Reading, WhenMissing};
use futures::future::try_join_all;
use jiff::SignedDuration;

use super::selected::Selected;
use super::{Checked, ProbeContext, Store, loss};
use crate::plan::QueryPlan;

/// Proves that a Missing or NaN reading may count as 0, or returns why not. A proof may come with a caveat.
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
    // Fresh series behind every selector show that data arrives, even in a store without `up`.
    let needs_up = !(matches!(reading, Reading::NotANumber { .. }) && selectors.iter().all(is_fresh));
    has_lost_nothing(store, plan, &selectors, needs_up, context).await?;
    for selected in &selectors {
        is_within_range(store, selected).await?;
    }
    let without_up = selectors.iter().find(|selected| selected.current.lacks_up);
    Ok(without_up.map(|selected| Cause::UnknownSender {
        selector: selected.leaf.name(),
    }))
}

/// Checks a number that no series is behind, such as that of `... or vector(0)`.
///
/// It needs the same proof as `whenMissing: Zero`. An explicit `whenMissing` wins.
pub(super) async fn check_constant<S: Store>(
    store: &S,
    plan: &QueryPlan,
    selectors: &[Selected<'_, S::Scope>],
    mut checked: Checked,
    context: &ProbeContext,
) -> Checked {
    let proof = match context.when_missing {
        Some(WhenMissing::Hold | WhenMissing::Ignore) => Err(Cause::DefaultResult),
        Some(WhenMissing::Zero) | None => match has_responded(store, plan) {
            Ok(()) => has_lost_nothing(store, plan, selectors, true, context).await,
            unproven => unproven,
        },
    };
    // Another constant than 0 may still scale up.
    let is_missing =
        checked.reading.value() == Some(Quantity::ZERO) || context.when_missing == Some(WhenMissing::Ignore);
    match proof {
        Ok(()) => checked.causes.push(Cause::DefaultResult),
        // A new leader has no reason to start the fallback.
        Err(cause @ Cause::SourceUnproven { .. }) => checked.hold(cause, context),
        Err(cause) if is_missing => {
            checked.reading = Reading::Missing { source_proven: false };
            checked.causes.push(cause);
        }
        Err(cause) => checked.hold(cause, context),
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

/// Fails if the samples arrive so late that the range holds fewer than two: then the delay causes the absence.
async fn is_within_range<S: Store>(store: &S, selected: &Selected<'_, S::Scope>) -> Result<(), Cause> {
    let (Some(range), Some(age)) = (selected.leaf.range, selected.current.newest) else {
        return Ok(());
    };
    // A range of four scrapes holds two samples while half of it is empty.
    if age <= range / 2 {
        return Ok(());
    }
    let found = store.range(&selected.scope, SignedDuration::ZERO).await;
    if found.map_err(Cause::ProbeFailed)?.max_samples >= 2 {
        return Ok(());
    }
    Err(Cause::LateSamples {
        selector: selected.leaf.name(),
        age,
        result: None,
    })
}
