//! The target's pods, with the details that `perPod` metrics need.

use std::collections::BTreeMap;

use autoscaler_core::Replicas;
use autoscaler_core::per_pod::{Pod, PodPhase, PodReady};
use jiff::SignedDuration;

use crate::scenario::PodState;
use crate::spec::STATEFUL_SET;
use crate::time;

/// The age of the pods that exist at time zero.
const LONG: SignedDuration = SignedDuration::from_hours(24);

/// The target's pods, by ordinal.
#[derive(Debug, Default)]
pub(crate) struct Pods(BTreeMap<u32, Seen>);

/// The state of one pod.
#[derive(Debug)]
struct Seen {
    state: PodState,
    /// The pod's start time, which may be in the future.
    started: SignedDuration,
    /// The `Ready` condition. Without one, the pod is Ready from its start.
    ready: Option<PodReady>,
}

impl Pods {
    /// Creates one running pod per replica.
    pub(crate) fn new(replicas: Replicas, now: SignedDuration) -> Self {
        let mut pods = Self::default();
        pods.resize(Replicas::ZERO, replicas, now);
        pods
    }

    /// Creates pods from their ordinals, start times, and the times since which they have been Ready.
    #[cfg(test)]
    pub(crate) fn with_readiness(
        pods: impl Iterator<Item = (u32, Option<SignedDuration>, Option<SignedDuration>)>,
    ) -> Self {
        let mut all = Self::default();
        for (ordinal, started, ready_since) in pods {
            let ready = Some(PodReady {
                status: Some(ready_since.is_some()),
                since: time::timestamp(ready_since.unwrap_or_default()),
            });
            let (state, started) = (PodState::Running, started.unwrap_or(SignedDuration::MAX));
            all.0.insert(ordinal, Seen { state, started, ready });
        }
        all
    }

    /// Adds or removes the pods with the highest ordinals. New pods start at `starts`.
    pub(crate) fn resize(&mut self, from: Replicas, to: Replicas, starts: SignedDuration) {
        for removed in to.get()..from.get() {
            self.0.remove(&removed);
        }
        let started = if starts.is_zero() { -LONG } else { starts };
        for added in from.get()..to.get() {
            let state = PodState::Running;
            self.0.entry(added).or_insert(Seen {
                state,
                started,
                ready: None,
            });
        }
    }

    /// Moves the start of all pods that have not started yet to `starts`.
    pub(crate) fn start(&mut self, now: SignedDuration, starts: SignedDuration) {
        let late = self.0.values_mut().filter(|pod| pod.started > now);
        late.for_each(|pod| pod.started = starts);
    }

    /// Sets the state of the pods with these ordinals.
    pub(crate) fn show(&mut self, ordinals: &[u32], state: PodState, now: SignedDuration) {
        for ordinal in ordinals {
            let before = self.0.remove(ordinal);
            let started = match state {
                PodState::Gone => continue,
                PodState::Running => now,
                PodState::Pending | PodState::Terminating | PodState::Failed | PodState::Succeeded => {
                    before.map_or(now, |pod| pod.started)
                }
            };
            self.0.insert(
                *ordinal,
                Seen {
                    state,
                    started,
                    ready: None,
                },
            );
        }
    }

    /// Returns the pods as the core sees them at `now`.
    pub(crate) fn at(&self, now: SignedDuration) -> Vec<Pod> {
        self.0.iter().map(|(ordinal, pod)| pod.at(*ordinal, now)).collect()
    }
}

impl Seen {
    fn at(&self, ordinal: u32, now: SignedDuration) -> Pod {
        let phase = match self.state {
            PodState::Pending => PodPhase::Pending,
            PodState::Running | PodState::Terminating if self.started > now => PodPhase::Pending,
            PodState::Running | PodState::Terminating => PodPhase::Running,
            PodState::Failed => PodPhase::Failed,
            PodState::Succeeded | PodState::Gone => PodPhase::Succeeded,
        };
        Pod {
            name: format!("{STATEFUL_SET}-{ordinal}"),
            phase,
            terminating: self.state == PodState::Terminating,
            started: (phase == PodPhase::Running).then(|| time::timestamp(self.started)),
            ready: self.ready,
            request: None,
        }
    }
}
