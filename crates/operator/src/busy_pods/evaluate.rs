//! Finds the target's pods, and how busy each is, for a decision (R34).

use std::collections::HashMap;

use autoscaler_api::Mode;
use autoscaler_core::per_pod::PodSamples;
use autoscaler_core::removal::{Activity, RemovalInput, RemovalOrder};
use autoscaler_core::{Decision, History, Reading, Replicas, explain};
use autoscaler_evaluation::spec::BusyPodsSpec;
use autoscaler_evaluation::{Evaluation, Source};

use crate::autoscaler::Autoscaler;
use crate::busy_pods::state::LastQuery;
use crate::context::Context;
use crate::evaluate::queries::QueryBackend;
use crate::evaluate::query_deadline::QueryDeadline;
use crate::evaluate::seen::Seen;
use crate::workload::pods::OwnedPod;
use crate::workload::scale_target::Shape;

/// The pods as a decision takes them, and those that the operator may mark.
type Pods = (RemovalInput, HashMap<String, OwnedPod>);

/// The result of the `busyPods` query.
#[derive(Default)]
struct PodValues {
    /// The value of each pod that has a series, or `None` if the result is unusable.
    values: Option<PodSamples>,
    /// The message for the status, if something is wrong.
    problem: Option<String>,
}

/// Returns the target's pods. Queries how busy they are if `decision` needs that.
pub(crate) async fn find_busy_pods(
    context: &Context,
    backend: &impl QueryBackend,
    autoscaler: &mut Autoscaler,
    seen: &Seen,
    spec: &BusyPodsSpec,
    evaluation: &Evaluation<'_>,
    decision: &Decision,
) -> Pods {
    let target = evaluation.target();
    let mut result = PodValues::default();
    if needs_query(autoscaler, seen, decision) {
        // The metrics have already taken a part of the interval.
        let source = backend.source(seen, QueryDeadline::begin_short(context, seen.spec.interval));
        result = read_values(&source, seen, spec, evaluation, &autoscaler.memory.history).await;
        autoscaler.busy_pods.get_or_insert_default().last_query = Some(LastQuery {
            generation: autoscaler.snapshot.generation,
            problem: result.problem,
        });
    }
    // Read the pods after the query, so that a mark that has changed meanwhile is noticed.
    let (mut input, owned) = observe_pods(context, autoscaler, seen, target.observation.replicas).await;
    if let Some(values) = result.values {
        for pod in input.pods.iter_mut().flatten() {
            pod.activity = Activity::new(values.get(&pod.name).map(|it| it.value), pod.stage);
        }
    }
    input.max_wait = spec.max_wait;
    let busy_pods = autoscaler.busy_pods.get_or_insert_default();
    if seen.mode == Mode::Active && !autoscaler.memory.history.acting {
        // The time that a dry run has waited does not count.
        busy_pods.waiting_since = None;
    }
    busy_pods.add_marks_and_wait(&mut input, target.now);
    (input, owned)
}

/// The query is sent before a scale-down, and at rest until it has worked once. It is never sent before a scale-up.
fn needs_query(autoscaler: &Autoscaler, seen: &Seen, decision: &Decision) -> bool {
    let busy_pods = autoscaler.busy_pods.as_ref();
    let has_worked = busy_pods.is_some_and(|it| it.has_query_worked(autoscaler.snapshot.generation));
    let has_ready_pods = seen.target.ready.unwrap_or(decision.current) > Replicas::ZERO;
    decision.desired < decision.current || decision.change().is_none() && has_ready_pods && !has_worked
}

/// Reads the pods from the watch, and updates the state of the marks and of the step in progress.
async fn observe_pods(context: &Context, autoscaler: &mut Autoscaler, seen: &Seen, replicas: Replicas) -> Pods {
    let pods = match (&seen.pods, &mut autoscaler.pods) {
        (Ok(_), Some(watch)) => context.pods.candidates(watch, &seen.target).await.ok(),
        _ => None,
    };
    // If the watch lacks a pod that the target reports as Ready, that pod could be busy.
    let ready = seen.target.ready.unwrap_or_default().min(replicas);
    let Some(pods) = pods.filter(|pods| pods.candidates.len() >= ready.get() as usize) else {
        return Pods::default();
    };
    let mut input = RemovalInput {
        pods: Some(pods.candidates),
        order: pods.order,
        ..RemovalInput::default()
    };
    let now = autoscaler.now(&context.clock);
    let busy_pods = autoscaler.busy_pods.get_or_insert_default();
    busy_pods.observe_marks(&pods.owned, seen.mode == Mode::Active, now);
    // A custom resource may have several pods for each replica, so that a step never seems to end.
    if seen.target.shape == Shape::Custom && busy_pods.is_step_overdue(now) && input.has_surplus(replicas) {
        input.order = RemovalOrder::Unknown;
    } else if input.has_surplus(replicas) || autoscaler.memory.unconfirmed.is_some() {
        busy_pods.continue_step(now);
    } else {
        context.metrics.pods_removed_unexpectedly(busy_pods.end_step(&input));
    }
    (input, pods.owned)
}

async fn read_values(
    source: &impl Source,
    seen: &Seen,
    spec: &BusyPodsSpec,
    evaluation: &Evaluation<'_>,
    history: &History,
) -> PodValues {
    let unusable = |problem: String| PodValues {
        values: None,
        problem: Some(format!("all pods count as busy, because {problem}")),
    };
    if let Err(error) = &seen.pods {
        return unusable(format!("they are not known: {error}"));
    }
    let measured = evaluation.read_busy_pods(&spec.query, history, source).await;
    if measured.is_infinite {
        return unusable("the query of busyPods returns +Inf for a pod".to_owned());
    }
    let problem = match measured.reading {
        Reading::Fresh { .. } => None,
        Reading::Missing { .. } if measured.loss().is_none() => (seen.target.ready != Some(Replicas::ZERO)).then(|| {
            let problem = "all Ready pods count as busy, because the query of busyPods has no series for any of them";
            match measured.other_pod {
                Some(pod) => format!(
                    "{problem}, but only for other pods such as {pod}: if that is an exporter, copy the worker's name \
                     to the label pod with label_replace"
                ),
                None => problem.to_owned(),
            }
        }),
        _ => {
            return unusable(format!(
                "the query of busyPods is unusable: {}",
                explain::why_unusable(&measured)
            ));
        }
    };
    PodValues {
        values: measured.samples,
        problem,
    }
}
