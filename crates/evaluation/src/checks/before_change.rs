//! Runs the data checks before a change (R1), and checks that a query could wake the target from zero (R25).

use autoscaler_core::{Cause, Decision};
use autoscaler_promql::PodNames;
use futures::future::{join, join_all};

use crate::host::{Host, Source};
use crate::memory::Memory;
use crate::results::Results;
use crate::spec::CompiledSpec;

/// Probes every query whose result has not been probed, and checks whether the target could wake.
pub(crate) async fn check(results: &mut Results<'_>, decision: &Decision, host: &mut impl Host) -> Option<()> {
    let (spec, source) = (results.spec, &host.source());
    let mut probes = Vec::new();
    for (index, metric, reading) in results.queries() {
        if reading.is_unprobed() {
            let mut context = results.target.probe_context(metric, &decision.history);
            context.window = spec.policy.scale_down.window.duration();
            let measured = results.target.observation.metrics[index].clone();
            probes.push(async move { (index, source.probe(metric, measured, &context).await) });
        }
    }
    let names = results.target.name_pattern.clone();
    let answers = join(join_all(probes), probe_waking(source, spec, decision, names.as_ref()));
    let (all_checked, outcomes) = host.wait(&mut results.target, Box::pin(answers)).await?;

    let mut own_queues = Vec::new();
    for (index, checked) in all_checked {
        if checked.sums_own_queues {
            own_queues.push(spec.metrics[index].name().to_owned());
        }
        *results.of(index) = checked;
    }
    host.state().1.own_queues = own_queues;
    if let Some(outcomes) = outcomes {
        judge_waking(results, outcomes, host.state().1);
    }
    Some(())
}

/// The answer of [`Source::would_wake`] for one query, with that query's index.
type WakeOutcome = (usize, Result<Option<Cause>, Cause>);

/// Checks whether each query would still show work once the target has no pods. Returns `None` unless the last replica
/// is about to be removed.
async fn probe_waking(
    source: &impl Source,
    spec: &CompiledSpec,
    decision: &Decision,
    names: Option<&PodNames>,
) -> Option<Vec<WakeOutcome>> {
    let (since, after) = (decision.history.sleep.idle_since?, spec.policy.bounds.sleeps_after()?);
    if decision.at.duration_since(since) < after.duration() || spec.is_trusted_to_wake {
        return None;
    }
    let mut probes = Vec::new();
    for (index, metric) in spec.metrics.iter().enumerate() {
        if let Some(metric) = metric.as_query().filter(|it| it.may_wake()) {
            probes.push(async move { (index, source.would_wake(metric, names).await) });
        }
    }
    Some(join_all(probes).await)
}

/// Records whether any query could wake the target, with the warnings or else the obstacles.
fn judge_waking(results: &mut Results<'_>, outcomes: Vec<WakeOutcome>, memory: &mut Memory) {
    let (mut would_wake, mut warnings, mut obstacles) = (false, Vec::new(), Vec::new());
    memory.unable_to_wake.clear();
    for (index, mut outcome) in outcomes {
        let Some(metric) = results.spec.metrics[index].as_query() else {
            continue;
        };
        if outcome.is_ok() && results.only_default.iter().any(|(it, _)| *it == index) {
            let reason = "it has never had series, and whenMissing is not Zero".to_owned();
            outcome = Err(Cause::CannotWake { reason, is_own: false });
        }
        would_wake |= outcome.is_ok();
        match outcome {
            Ok(Some(warning)) if !memory.queries_with_series.contains(&metric.digest()) => {
                warnings.push((index, warning));
            }
            Ok(_) => {}
            Err(obstacle) => {
                memory.unable_to_wake.push(metric.query.shared_text());
                obstacles.push((index, obstacle));
            }
        }
    }
    results.target.observation.would_wake = Some(would_wake);
    for (index, cause) in if would_wake { warnings } else { obstacles } {
        results.of(index).causes.push(cause);
    }
}
