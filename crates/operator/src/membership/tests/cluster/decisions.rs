//! What evaluations decide, without a Prometheus.

use autoscaler_core::{
    Evidence, Failure, FailureClass, MetricReading, Observation, Policy, Reading, Replicas, Standing,
};

use super::TestCluster;
use crate::autoscaler::membership::intent::Intent;

/// A load that asks for so many members.
pub(in crate::membership::tests) fn load(members: f64) -> Reading {
    Reading::Fresh {
        value: (100.0 * members).to_string().parse().unwrap(),
        evidence: Evidence::Probed,
    }
}

/// None that can be read.
pub(in crate::membership::tests) fn unread() -> Reading {
    Reading::Failed(Failure::of(FailureClass::Unavailable))
}

impl TestCluster {
    /// A second, in which an evaluation may read this of the load. A size that was not the last one is added to these.
    pub(in crate::membership::tests) async fn pass(&mut self, load: Option<Reading>, sizes: &mut Vec<u32>) {
        if let Some(load) = load {
            self.decide(load);
            self.look_between().await;
        } else {
            self.live().await;
        }
        let replicas = self.replicas();
        if sizes.last() != Some(&replicas) {
            sizes.push(replicas);
        }
    }

    /// What an evaluation at one size has decided.
    pub(in crate::membership::tests) fn decide_at(&mut self, replicas: u32, desired: u32) {
        let wanted = Intent::wanting(
            &self.autoscaler.snapshot,
            (Replicas::new(replicas), Replicas::new(desired)),
            (Replicas::new(1), Replicas::new(9)),
            self.cooldown,
        );
        self.autoscaler.membership.intent = Some(wanted);
    }

    /// What an evaluation decides that reads this of the load.
    pub(in crate::membership::tests) fn decide(&mut self, load: Reading) {
        let replicas = Replicas::new(self.replicas());
        let autoscaler = &mut self.autoscaler;
        let now = autoscaler.now(&self.context.clock);
        let policy = &autoscaler.spec.as_ref().unwrap().policy;
        // Whatever else is measured has no series.
        let others = policy.metrics.iter().filter(|metric| metric.name != "load");
        let missing = Reading::Missing { source_proven: true };
        let others = others.map(|metric| MetricReading::one(metric.name.as_str(), missing.clone()));
        let readings = others.chain([MetricReading::one("load", load)]).collect();
        let observation = Observation {
            replicas,
            ready: Some(replicas),
            pods: None,
            rollout: None,
            readings,
            clock_skew: None,
            standing: Standing::Acts,
        };
        let at_any_pace = autoscaler.membership.goal().map(|_| policy.at_any_pace());
        let decide = |policy: &Policy| autoscaler_core::decide(policy, &observation, &autoscaler.memory.history, now);
        let (decision, free) = (decide(policy), at_any_pace.as_ref().map(decide));
        autoscaler.memory.history = decision.history.clone();
        let intent = Intent::undecided(&autoscaler.snapshot, &autoscaler.spec).decided(&decision, free.as_ref());
        let membership = &mut autoscaler.membership;
        (membership.intent, membership.is_new) = (Some(intent), true);
        membership.reference.clone_from(&autoscaler.snapshot.reference);
    }
}
