//! Simulates the decisions of evaluations, without a Prometheus.

use autoscaler_core::{Evidence, Failure, FailureClass, Measured, Observation, Policy, Reading, Replicas};

use super::TestCluster;
use crate::membership::state::Explanation;
use crate::membership::state::intent::Intent;

/// Returns a reading that recommends this many members.
pub(in crate::membership::tests) fn load(members: f64) -> Reading {
    Reading::Fresh {
        value: (100.0 * members).to_string().parse().unwrap(),
        evidence: Evidence::Probed,
    }
}

/// Returns a failed reading.
pub(in crate::membership::tests) fn unread() -> Reading {
    Reading::Failed(Failure::of(FailureClass::Unavailable))
}

impl TestCluster {
    /// Simulates one second, with an evaluation if `load` is given. Appends the replica count to `sizes` if the count
    /// has changed.
    pub(in crate::membership::tests) async fn pass(&mut self, load: Option<Reading>, sizes: &mut Vec<u32>) {
        if let Some(load) = load {
            self.decide(load);
            self.run_membership_check().await;
        } else {
            self.live().await;
        }
        let replicas = self.replicas();
        if sizes.last() != Some(&replicas) {
            sizes.push(replicas);
        }
    }

    /// Injects a decision for `desired` replicas, made when the target had `replicas`.
    pub(in crate::membership::tests) fn decide_at(&mut self, replicas: u32, desired: u32) {
        let intent = self.intent_at(replicas, desired);
        self.autoscaler.membership.evaluation.intent = Some(intent);
    }

    pub(super) fn intent_at(&self, replicas: u32, desired: u32) -> Intent {
        let mut intent = Intent::for_test(
            &self.autoscaler.snapshot,
            (Replicas::new(replicas), Replicas::new(desired)),
            (Replicas::new(1), Replicas::new(9)),
            self.cooldown,
        );
        intent.uses_resources = self.uses_resources;
        intent
    }

    /// Runs the core's decision for this reading of the metric `load`, and injects the result.
    pub(in crate::membership::tests) fn decide(&mut self, load: Reading) {
        let replicas = Replicas::new(self.replicas());
        let autoscaler = &mut self.autoscaler;
        let now = autoscaler.now(&self.context.clock);
        let policy = &autoscaler.spec.as_ref().unwrap().policy;
        // All other metrics have no series.
        let mut metrics = vec![Measured::new(Reading::Missing { source_proven: true }); policy.metrics.len()];
        metrics[0].reading = load;
        let observation = Observation {
            replicas,
            ready: Some(replicas),
            metrics,
            ..Observation::default()
        };
        let at_any_pace = autoscaler.membership.goal().map(|_| policy.at_any_pace());
        let decide = |policy: &Policy| autoscaler_core::decide(policy, &observation, &autoscaler.memory.history, now);
        let (decision, free) = (decide(policy), at_any_pace.as_ref().map(decide));
        autoscaler.memory.history = decision.history.clone();
        let intent = Intent::undecided(&autoscaler.snapshot, &autoscaler.spec, now).decided(&decision, free.as_ref());
        let cause = autoscaler_core::explain::decider(&decision);
        let explanation = autoscaler_core::explain::reason(&decision).map(|text| Explanation { text, cause });
        autoscaler
            .membership
            .record_evaluation(&autoscaler.snapshot, intent, explanation);
    }
}
