//! The simulated environment of the operator: the target, the source, and the autoscaler object with its status.

mod objects;

use std::collections::BTreeMap;

use autoscaler_core::cap::Cap;
use autoscaler_core::{Replicas, Rollout};
use jiff::{SignedDuration, Timestamp};

use crate::pods::Pods;
use crate::scenario::{Answers, Event, Readiness, RolloutSeen, Scenario, TimelineEvent};
use crate::series::Series;
use crate::spec::Spec;
use crate::time;

/// The current state of the environment.
#[derive(Debug)]
pub struct World {
    /// The series in Prometheus, including future samples.
    pub(crate) series: Vec<Series>,
    /// The autoscaler object in the API server.
    pub object: Object,
    /// The scaled workload.
    pub target: Target,
    /// Whether a scale-down removes unready pods first. The target of a scenario file is a StatefulSet, and does not.
    pub(crate) is_deployment: bool,
    /// The difference between the clocks of the operator and the API server.
    pub skew: SignedDuration,
    /// The clock offset of the next operator to start.
    pub clock: SignedDuration,
    source: Answers,
    source_of: BTreeMap<String, Answers>,
}

/// The autoscaler object in the API server.
#[derive(Debug)]
pub struct Object {
    /// The newest spec.
    pub spec: Spec,
    pub(crate) status: Option<Status>,
    /// Whether the API server accepts a status.
    pub accepts_status: bool,
}

/// The state that the operator stores in the status.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Status {
    pub(crate) history: String,
    pub(crate) readiness: Option<String>,
    pub(crate) not_ready_since: Option<Timestamp>,
    pub(crate) readiness_loss: Option<String>,
    pub(crate) estimated_since: BTreeMap<String, Timestamp>,
    pub(crate) asleep_since: Option<Timestamp>,
    pub(crate) idle_since: Option<Timestamp>,
    pub(crate) cap: Option<Cap>,
    pub(crate) last_replicas: Option<Replicas>,
    pub(crate) target_uid: u32,
}

/// The scaled workload.
#[derive(Debug)]
pub struct Target {
    pub(crate) uid: u32,
    /// `spec.replicas`.
    pub replicas: Replicas,
    readiness: Readiness,
    /// The replicas in batches, each with its size and the time at which it is Ready, ordered by ordinal.
    batches: Vec<(Replicas, SignedDuration)>,
    rollout: Option<RolloutSeen>,
    /// The revision of the pod template.
    pub(crate) template: u32,
    pub(crate) pods: Pods,
    /// Whether a Deployment has pods of an older template.
    pub(crate) has_old_replica_set: bool,
    /// A number that grows with each pod that is replaced.
    pub(crate) replaced: u32,
    /// The pods that are Ready or failing, if the world knows why the others are away.
    pub(crate) running: Option<Replicas>,
}

impl World {
    pub(crate) fn new(scenario: &Scenario) -> Self {
        Self {
            series: scenario.series.clone(),
            object: Object {
                spec: scenario.spec.clone(),
                status: None,
                accepts_status: true,
            },
            target: Target::new(Replicas::ZERO, SignedDuration::ZERO, 1),
            is_deployment: false,
            skew: SignedDuration::ZERO,
            clock: SignedDuration::ZERO,
            source: Answers::Well,
            source_of: BTreeMap::new(),
        }
    }

    /// Applies an event. The runner handles restarts of the operator.
    pub(crate) fn happen(&mut self, event: &Event) {
        let now = event.time;
        match &event.happening {
            TimelineEvent::Replicas(count) => self.target.resize(*count, now),
            TimelineEvent::Recreated(count) => self.target = Target::new(*count, now, self.target.uid + 1),
            TimelineEvent::Ready(readiness) => self.target.become_ready(*readiness, now),
            TimelineEvent::Rollout(seen) => self.target.roll(*seen),
            TimelineEvent::Pods { state, ordinals } => self.target.pods.show(ordinals, *state, now),
            TimelineEvent::Source {
                answers,
                metric: Some(metric),
            } => drop(self.source_of.insert(metric.clone(), *answers)),
            TimelineEvent::Source { answers, metric: None } => {
                self.source_of.clear();
                self.source = *answers;
            }
            TimelineEvent::Skew(skew) => self.skew = *skew,
            TimelineEvent::Clock(ahead) => self.clock = *ahead,
            TimelineEvent::Policy(setting) => {
                self.object.spec = self.object.spec.with(setting).expect("the parser has validated it");
            }
            TimelineEvent::Status { accepted } => self.object.accepts_status = *accepted,
            TimelineEvent::Restart { .. } => {}
        }
    }

    /// Returns how the source responds to a metric's query.
    pub(crate) fn answers(&self, metric: &str) -> Answers {
        self.source_of.get(metric).copied().unwrap_or(self.source)
    }
}

impl Target {
    /// Creates a target whose replicas are all Ready.
    fn new(replicas: Replicas, now: SignedDuration, uid: u32) -> Self {
        Self {
            uid,
            replicas,
            readiness: Readiness::After(SignedDuration::ZERO),
            batches: vec![(replicas, now)],
            rollout: None,
            template: 1,
            has_old_replica_set: false,
            replaced: 0,
            running: None,
            pods: Pods::new(replicas, now),
        }
    }

    /// Sets `spec.replicas`. A scale-down removes the highest ordinals.
    pub fn resize(&mut self, to: Replicas, now: SignedDuration) {
        let (added, mut left) = (to.get().saturating_sub(self.replicas.get()), to.get());
        for (size, _) in &mut self.batches {
            *size = Replicas::new(size.get().min(left));
            left -= size.get();
        }
        let delay = match self.readiness {
            Readiness::After(delay) => delay,
            Readiness::Fixed(_) | Readiness::Unknown => SignedDuration::ZERO,
        };
        self.batches.push((Replicas::new(added), now + delay));
        self.pods.resize(self.replicas, to, now + delay);
        self.replicas = to;
    }

    /// Sets the state of the rollout. A new rollout changes the pod template.
    fn roll(&mut self, seen: Option<RolloutSeen>) {
        let is_updating = |seen: &Option<RolloutSeen>| matches!(seen, Some(RolloutSeen::Updating { .. }));
        self.template += u32::from(is_updating(&seen) && !is_updating(&self.rollout));
        self.rollout = seen;
    }

    /// Sets how replicas become Ready, including those that are already starting.
    fn become_ready(&mut self, readiness: Readiness, now: SignedDuration) {
        if let Readiness::After(delay) = readiness {
            let late = self.batches.iter_mut().filter(|(_, ready)| *ready > now);
            late.for_each(|(_, ready)| *ready = now + delay);
            self.pods.start(now, now + delay);
        }
        self.readiness = readiness;
    }

    /// Returns the Ready replicas, or `None` if the target's kind does not report them.
    pub(crate) fn ready(&self, now: SignedDuration) -> Option<Replicas> {
        match self.readiness {
            Readiness::Unknown => None,
            Readiness::Fixed(count) => Some(count),
            Readiness::After(_) => {
                let ready = self.batches.iter().filter(|(_, ready)| *ready <= now);
                Some(Replicas::new(ready.map(|(size, _)| size.get()).sum()))
            }
        }
    }

    /// Returns the rollout as the core sees it.
    pub(crate) fn rollout(&self) -> Option<Rollout> {
        self.rollout.map(|seen| match seen {
            RolloutSeen::Unobserved => Rollout::GenerationLags,
            RolloutSeen::Updating {
                updated,
                replicas,
                until,
            } => Rollout::Updating {
                updated,
                replicas,
                until: until.map(time::timestamp),
            },
        })
    }
}
