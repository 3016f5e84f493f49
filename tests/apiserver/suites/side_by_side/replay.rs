//! Replays the HPA's inputs to the core, with the HPA's timestamps.
//!
//! The core keeps its own recommendations, but records the HPA's replica changes as its own. So both sides always have
//! the same replica count and the same rate budgets, and only the stabilization windows are independent. A difference
//! in one evaluation can then affect later ones only through the core's history, which is part of the comparison.

use autoscaler_core::per_pod::{Pod, PodPhase, PodReady, PodSample, PodSamples};
use autoscaler_core::{
    Change, ChangeCause, Evidence, Failure, FailureClass, History, Measured, Observation, Policy, Quantity, Reading,
    Replicas, Startup, decide,
};
use jiff::{SignedDuration, Timestamp};

use crate::suites::side_by_side::case::{Case, Kind};
use crate::suites::side_by_side::hpa_cluster::pod_name;
use crate::suites::side_by_side::pods::{PodState, Pods};
use crate::suites::side_by_side::record::Evaluation;
use crate::suites::side_by_side::series::Sample;

/// The age of every pod.
const AGE: SignedDuration = SignedDuration::from_hours(1);

/// The core's state for one case.
#[derive(Debug)]
pub(crate) struct Replay<'a> {
    case: &'a Case,
    policy: &'a Policy,
    history: History,
}

impl<'a> Replay<'a> {
    pub(crate) fn new(case: &'a Case, policy: &'a Policy) -> Self {
        Self {
            case,
            policy,
            history: History::default(),
        }
    }

    /// Returns the core's decision, and then records the change that the HPA made.
    pub(crate) fn decide(&mut self, evaluation: &Evaluation, pods: &Pods) -> u32 {
        // No pod of a case turns unready.
        let started = Replicas::new(pods.ready.min(evaluation.spec));
        let observation = Observation {
            startup: Some(Startup::new(started, SignedDuration::ZERO, true)),
            replicas: Replicas::new(evaluation.spec),
            ready: Some(Replicas::new(pods.ready)),
            pods: (self.case.kind == Kind::Pods).then(|| self.pods(pods, evaluation.at)),
            metrics: self.readings(evaluation),
            ..Observation::default()
        };
        let decision = decide(self.policy, &observation, &self.history, evaluation.at);
        assert!(!decision.needs_probe, "the readings of a replay are probed");
        self.history = decision.history;
        self.rule_out_a_fight();
        if let Some(at) = evaluation.changed {
            let change = Change {
                from: Replicas::new(evaluation.spec),
                to: Replicas::new(evaluation.result),
                at,
                cause: ChangeCause::Ours,
            };
            self.history.record_change(change, self.policy);
        }
        decision.desired.get()
    }

    /// Keeps the manual changes of a case from adding up to a fight (R22), which would replace the decision that is to
    /// be compared. An activation differs from a foreign change only in that.
    fn rule_out_a_fight(&mut self) {
        for change in std::mem::take(&mut self.history.changes).as_slice() {
            let cause = match change.cause {
                ChangeCause::Ours => ChangeCause::Ours,
                ChangeCause::Foreign | ChangeCause::Activation => ChangeCause::Activation,
            };
            self.history
                .changes
                .record(Change { cause, ..*change }, SignedDuration::MAX);
        }
    }

    fn readings(&self, evaluation: &Evaluation) -> Vec<Measured> {
        let readings = evaluation.samples.iter().map(|sample| Measured {
            samples: (self.case.kind == Kind::Pods && sample.number().is_some()).then(|| self.samples(evaluation)),
            ..reading(*sample).into()
        });
        readings.collect()
    }

    fn samples(&self, evaluation: &Evaluation) -> PodSamples {
        let samples = evaluation.loads.iter().map(|load| {
            let sample = PodSample {
                value: amount(load.load),
                since: evaluation.at - load.range(),
            };
            (pod_name(&self.case.name, load.pod), sample)
        });
        samples.collect()
    }

    fn pods(&self, pods: &Pods, now: Timestamp) -> Vec<Pod> {
        let pods = (0..).zip(&pods.states).filter_map(|(index, state)| {
            let phase = match state {
                PodState::Gone => return None,
                PodState::Pending => PodPhase::Pending,
                PodState::Running | PodState::Terminating => PodPhase::Running,
                PodState::Succeeded => PodPhase::Succeeded,
                PodState::Failed => PodPhase::Failed,
            };
            let since = now - AGE;
            Some(Pod {
                name: pod_name(&self.case.name, index),
                phase,
                terminating: *state == PodState::Terminating,
                started: (phase != PodPhase::Pending).then_some(since),
                ready: Some(PodReady {
                    status: Some(phase == PodPhase::Running),
                    since,
                }),
                request: None,
            })
        });
        pods.collect()
    }
}

fn amount(load: i64) -> Quantity {
    Quantity::from_millis(Case::quantity(load))
}

fn reading(sample: Sample) -> Reading {
    match sample {
        Sample::Whole(load) => Reading::Fresh {
            value: amount(load),
            evidence: Evidence::Probed,
        },
        Sample::Stale(_) => Reading::Stale {
            age: SignedDuration::from_mins(10),
            limit: SignedDuration::from_mins(5),
        },
        Sample::Partial(load) => Reading::Partial {
            value: amount(load),
            warning: None,
        },
        Sample::Empty => Reading::Missing { source_proven: false },
        Sample::Error => Reading::Failed(Failure::of(FailureClass::Unavailable)),
    }
}
