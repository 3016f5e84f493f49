//! Step 2: the core decides. If it would change the size, the readings are probed and it decides again (R1): no probe,
//! no change.

use autoscaler_api::conditions::reason;
use autoscaler_core::{Decision, History, MetricReading, Policy, Reading, decide_with};
use autoscaler_promql::{OwnLabels, OwnPods, PodNames, ProbeContext};
use futures::future::{join, join_all};
use tokio::time::Instant;

use super::observe::{Blocked, Observed, Patience, Seen, contended};
use crate::context::Context;
use crate::membership::meanwhile;
use crate::prepared::{EffectiveMode, PreparedMetric};
use crate::subject::Subject;
use crate::target::Shape;

/// What is to be done.
#[derive(Debug)]
pub(crate) enum Plan {
    /// Carry out a decision, which may be to hold.
    Follow(Box<Decided>),
    /// Nothing can be decided.
    Blocked(Box<Blocked>),
}

/// A decision with what it was made of.
#[derive(Debug)]
pub(crate) struct Decided {
    /// The decision.
    pub decision: Decision,
    /// The same at any pace, while members of the target are on the way to a size that was decided before (M20).
    pub free: Option<Decision>,
    /// What was observed.
    pub seen: Seen,
}

/// Decides.
pub(crate) async fn decide(context: &Context, subject: &mut Subject, observed: Observed) -> Plan {
    let mut seen = match observed {
        Observed::Seen(seen) => seen,
        Observed::Blocked(blocked) if blocked.is_passing && subject.history.acting => {
            if let Ok(prepared) = &subject.prepared {
                subject.history.record_hold(&prepared.policy, blocked.now);
            }
            return Plan::Blocked(blocked);
        }
        Observed::Blocked(blocked) => {
            // Whatever the reason, from here on we do not act: acting again starts the clocks anew (R14), so what others
            // do to the size meanwhile need not be remembered.
            subject.history.acting = false;
            if let Some(target) = &blocked.target {
                subject.history.last_replicas = target.replicas;
            }
            return Plan::Blocked(blocked);
        }
    };
    let policy = &seen.prepared.policy;
    let at_any_pace = subject.membership.goal().map(|_| policy.at_any_pace());
    let free = |seen: &Seen, history: &History| {
        let policy = at_any_pace.as_ref();
        policy.map(|policy| by(policy, seen, history))
    };
    let mut decision = by(policy, &seen, &subject.history);
    let mut at_ease = free(&seen, &subject.history);
    if decision.needs_probe || at_ease.as_ref().is_some_and(|free| free.needs_probe) {
        let known = subject.history.last_replicas;
        let asked = join(
            probe_all(context, &seen, &decision),
            would_wake(context, &seen, &decision),
        );
        let (probed, would_wake) = meanwhile(context, subject, asked).await;
        seen.details.would_wake = would_wake;
        for (metric, reading) in seen.observation.readings.iter_mut().zip(probed) {
            metric.reading = reading;
        }
        seen.follow(context, subject, known);
        let policy = &seen.prepared.policy;
        decision = by(policy, &seen, &subject.history);
        at_ease = free(&seen, &subject.history);
    }
    subject.history = decision.history.clone();
    // Somebody has just taken our change back once too often: this evaluation must not be the next round.
    if seen.mode == EffectiveMode::Active
        && let Some((message, restoration)) = contended(subject, &seen.prepared.policy, &seen.target, seen.now)
    {
        subject.history.acting = false;
        return Plan::Blocked(Box::new(Blocked {
            target: Some(seen.target),
            restoration,
            ..Blocked::new(reason::CONTENDED, message, seen.now)
        }));
    }
    Plan::Follow(Box::new(Decided {
        decision,
        free: at_ease,
        seen: *seen,
    }))
}

fn by(policy: &Policy, seen: &Seen, history: &History) -> Decision {
    decide_with(policy, &seen.observation, &seen.details, history, seen.now)
}

/// Whether a query would tell of work without the target's pods, if there is none now (R25).
async fn would_wake(context: &Context, seen: &Seen, decision: &Decision) -> Option<bool> {
    decision.history.sleep.idle_since?;
    if seen.observation.pods.is_none() {
        return Some(false);
    }
    let deadline = Patience::begin(context, seen.prepared.interval).deadline;
    let names = own_pods(seen).map(|pods| pods.names);
    let totals = seen.prepared.metrics.iter().filter(|metric| !metric.is_of_pods());
    let queries = totals.filter_map(|metric| seen.sources.client(&metric.source).ok().zip(metric.query.as_ref()));
    let queries: Vec<_> = queries.collect();
    let asked = queries
        .iter()
        .map(|(prometheus, query)| prometheus.would_wake(query, &seen.addresses, names.as_ref(), deadline));
    Some(join_all(asked).await.contains(&true))
}

async fn probe_all(context: &Context, seen: &Seen, decision: &Decision) -> Vec<Reading> {
    let patience = Patience::begin(context, seen.prepared.interval);
    let readings = seen.prepared.metrics.iter().zip(&seen.observation.readings);
    let probe = async |(metric, read): (_, &MetricReading)| {
        patience.explain(probe(seen, decision, metric, &read.reading, patience.deadline).await)
    };
    join_all(readings.map(probe)).await
}

async fn probe(
    seen: &Seen,
    decision: &Decision,
    metric: &PreparedMetric,
    reading: &Reading,
    deadline: Instant,
) -> Reading {
    match (seen.sources.client(&metric.source), &metric.query) {
        (Ok(prometheus), Some(query)) if reading.is_unprobed() => {
            let replicas = seen.observation.replicas;
            let (changes, look_back) = (&decision.history.changes, query.look_back());
            let probe = ProbeContext {
                max_sample_age: metric.max_sample_age,
                replicas,
                replicas_before: changes.replicas_before(look_back, seen.now, replicas),
                have_replicas_come: changes.have_replicas_come(look_back, seen.now),
                // Of a metric of every pod those without a series are reckoned one by one.
                own_pods: own_pods(seen).filter(|_| metric.per_pod.is_none()),
                own_labels: metric.per_pod.as_ref().map(|labels| OwnLabels {
                    namespace: (labels.namespace.clone(), seen.namespace.clone()),
                    pods: own_pods(seen).map(|pods| (labels.pod.clone(), pods.names)),
                }),
            };
            prometheus.probe(query, reading.clone(), &probe, deadline).await
        }
        _ => reading.clone(),
    }
}

/// The target's own pods, where they are known or its kind tells how they are called.
fn own_pods(seen: &Seen) -> Option<OwnPods> {
    let name = &seen.reference.name;
    let names = match seen.target.shape {
        Shape::Deployment | Shape::ReplicaSet if PodNames::may_be_shared(name) => {
            let pods = seen.observation.pods.as_ref()?;
            PodNames::of_pods(pods.iter().map(|pod| pod.name.as_str()))
        }
        Shape::Deployment => PodNames::of_deployment(name),
        Shape::StatefulSet => PodNames::of_stateful_set(name),
        Shape::ReplicaSet => PodNames::of_replica_set(name),
        Shape::Custom => return None,
    };
    let ready = seen.observation.ready?.min(seen.observation.replicas);
    Some(OwnPods {
        ready,
        namespace: seen.namespace.clone(),
        names,
    })
}
