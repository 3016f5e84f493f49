//! Step 4: no probe, no change (R1). Like reading, it borrows nothing of the autoscaler.

use autoscaler_core::{Decision, MetricReading, Reading};
use autoscaler_promql::{OwnLabels, OwnPods, PodNames, ProbeContext};
use futures::future::{join, join_all};
use tokio::time::Instant;

use super::decide::Decided;
use super::observe::Seen;
use super::patience::Patience;
use crate::autoscaler::spec::CompiledMetric;
use crate::context::Context;
use crate::workload::pods::OwnPod;
use crate::workload::target::Shape;

/// The readings with what is known of their age and coverage, and whether the target would wake.
pub(crate) async fn probe_metrics(context: &Context, decided: &Decided) -> (Vec<Reading>, Option<bool>) {
    let Decided { seen, decision, .. } = decided;
    join(probe_all(context, seen, decision), would_wake(context, seen, decision)).await
}

/// Whether a query would tell of work without the target's pods, if there is none now (R25).
async fn would_wake(context: &Context, seen: &Seen, decision: &Decision) -> Option<bool> {
    decision.history.sleep.idle_since?;
    let Ok(Some(pods)) = &seen.pods else {
        return Some(false);
    };
    let addresses: Vec<String> = pods.iter().flat_map(OwnPod::addresses).collect();
    let deadline = Patience::begin(context, seen.spec.interval).deadline;
    let names = own_pods(seen).map(|pods| pods.names);
    let totals = seen.spec.queries().filter(|metric| metric.per_pod.is_none());
    let queries = totals.filter_map(|metric| Some((seen.sources.client(&metric.source).ok()?, &metric.query)));
    let queries: Vec<_> = queries.collect();
    let asked = queries
        .iter()
        .map(|(prometheus, query)| prometheus.would_wake(query, &addresses, names.as_ref(), deadline));
    Some(join_all(asked).await.contains(&true))
}

async fn probe_all(context: &Context, seen: &Seen, decision: &Decision) -> Vec<Reading> {
    let patience = Patience::begin(context, seen.spec.interval);
    let readings = seen.spec.metrics.iter().zip(&seen.observation.readings);
    let probe = async |(metric, read): (_, &MetricReading)| {
        patience.explain(probe(seen, decision, metric, &read.reading, patience.deadline).await)
    };
    join_all(readings.map(probe)).await
}

async fn probe(
    seen: &Seen,
    decision: &Decision,
    metric: &CompiledMetric,
    reading: &Reading,
    deadline: Instant,
) -> Reading {
    let CompiledMetric::Query(metric) = metric else {
        return reading.clone();
    };
    match seen.sources.client(&metric.source) {
        Ok(prometheus) if reading.is_unprobed() => {
            let query = &metric.query;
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
