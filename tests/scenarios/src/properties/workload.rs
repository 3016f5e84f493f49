//! The pods of a generated workload, and how its controller replaces and removes them. A Deployment follows
//! `rolling.go` and `sync.go` in `pkg/controller/deployment`.

use autoscaler_core::Startup;
use autoscaler_core::history::ReadyReplicas;
use jiff::SignedDuration;

/// The way in which a workload replaces its pods.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Strategy {
    /// A Deployment's rolling update, with `maxSurge` and `maxUnavailable` in percent.
    Rolling { surge: usize, unavailable: usize },
    /// A Deployment that removes all pods at once.
    Recreate,
    /// A StatefulSet, whose pods keep their names. It replaces them one by one, and removes the highest ordinals.
    Stateful,
}

pub(super) struct Pod {
    /// The number in the pod's name.
    pub ordinal: u32,
    /// A number that no other pod has had. It grows with the time of creation.
    pub serial: u32,
    pub created: SignedDuration,
    /// The time at which the pod has started. `None` if it is not scheduled, or its image does not exist.
    pub starts: Option<SignedDuration>,
    /// The time since which the pod has been Ready, if it is.
    pub ready_since: Option<SignedDuration>,
    pub counter: f64,
    template: u32,
    is_scheduled: bool,
}

impl Pod {
    pub(super) fn has_started(&self, now: SignedDuration) -> bool {
        self.starts.is_some_and(|starts| starts <= now)
    }

    /// Returns whether the pod is Ready or failing, and so neither absent nor starting.
    pub(super) fn is_running(&self, now: SignedDuration) -> bool {
        self.has_started(now) || self.starts.is_some() && now - self.created >= ReadyReplicas::LONGEST_START
    }

    pub(super) const fn is_ready(&self) -> bool {
        self.ready_since.is_some()
    }
}

pub(super) struct Workload {
    pub pods: Vec<Pod>,
    pub template: u32,
    /// The serial number of the newest pod.
    pub serial: u32,
    /// The time that a new pod needs to start.
    pub startup: SignedDuration,
    /// Whether the pods of the current template never start.
    pub is_broken: bool,
    /// The number of pods that the nodes have room for.
    pub room: usize,
    strategy: Strategy,
    replicas: usize,
    /// The last time at which an updated pod started, or a Deployment was scaled.
    progressed: SignedDuration,
    now: SignedDuration,
}

impl Workload {
    pub(super) const fn new(strategy: Strategy) -> Self {
        Self {
            pods: Vec::new(),
            template: 1,
            serial: 100,
            startup: SignedDuration::ZERO,
            strategy,
            replicas: 0,
            progressed: SignedDuration::ZERO,
            is_broken: false,
            room: usize::MAX,
            now: SignedDuration::ZERO,
        }
    }

    /// Changes the pod template, unless a rollout is in progress or has failed.
    pub(super) fn deploy(&mut self, is_broken: bool) {
        if self.outdated() == 0 && !self.is_broken {
            self.template += 1;
            self.is_broken = is_broken;
        }
    }

    /// Evicts the oldest pods that began to serve by `started_by`, as far as a disruption budget of `most_unready` pods
    /// allows. One of them stays.
    pub(super) fn evict(&mut self, most_unready: usize, started_by: SignedDuration) {
        let allowed = (self.ready() + most_unready).saturating_sub(self.replicas);
        let candidates = self.pods.iter().filter(|pod| pod.has_started(started_by)).count();
        for _ in 0..allowed.min(most_unready).min(candidates.saturating_sub(1)) {
            self.replace_oldest();
        }
    }

    pub(super) fn replace_oldest(&mut self) {
        let oldest = self.pods.remove(0);
        self.create(oldest.template);
        self.schedule();
    }

    pub(super) fn ready(&self) -> usize {
        self.pods.iter().filter(|pod| pod.is_ready()).count()
    }

    pub(super) fn running(&self) -> usize {
        self.pods.iter().filter(|pod| pod.is_running(self.now)).count()
    }

    pub(super) fn outdated(&self) -> usize {
        self.pods.len() - self.updated()
    }

    pub(super) fn updated(&self) -> usize {
        self.pods.iter().filter(|pod| pod.template == self.template).count()
    }

    /// Returns the time at which the rollout counts as stuck. Each updated pod that starts is progress.
    pub(super) fn deadline(&self) -> Option<SignedDuration> {
        let updated = self.pods.iter().filter(|pod| pod.template == self.template);
        let began = updated.map(|pod| pod.created).min()?;
        Some(began.max(self.progressed) + Startup::PROGRESS_DEADLINE)
    }

    /// Runs the controller once.
    pub(super) fn control(&mut self, replicas: usize, now: SignedDuration) {
        self.now = now;
        let updated = self.pods.iter().filter(|pod| pod.template == self.template);
        let started = updated.filter_map(|pod| pod.starts).filter(|at| *at <= now);
        self.progressed = started.fold(self.progressed, Ord::max);
        let before = std::mem::replace(&mut self.replicas, replicas);
        if before != replicas && self.strategy != Strategy::Stateful {
            self.progressed = now;
        }
        match self.strategy {
            Strategy::Rolling { surge, unavailable } if self.outdated() > 0 => {
                let most = |replicas: usize| replicas + (replicas * surge).div_ceil(100);
                if before != replicas && self.updated() > 0 {
                    self.scale_in_proportion(most(before), most(replicas));
                }
                let unavailable = (replicas * unavailable / 100).max(usize::from(surge == 0));
                self.roll(most(replicas), replicas - unavailable);
            }
            Strategy::Rolling { .. } | Strategy::Recreate => {
                self.resize(self.template - 1, 0);
                self.resize(self.template, replicas);
            }
            Strategy::Stateful => {
                self.pods.retain(|pod| (pod.ordinal as usize) < replicas);
                let outdated = self.pods.iter().filter(|pod| pod.template != self.template);
                if let Some(next) = outdated.map(|pod| pod.ordinal).max()
                    && self.ready() == replicas
                {
                    self.pods.retain(|pod| pod.ordinal != next);
                }
                while self.pods.len() < replicas {
                    self.create(self.template);
                }
            }
        }
        self.schedule();
    }

    /// Starts the pods for which the nodes have room.
    fn schedule(&mut self) {
        let scheduled = self.pods.iter().filter(|pod| pod.is_scheduled).count();
        let pending = self.pods.iter_mut().filter(|pod| !pod.is_scheduled);
        for pod in pending.take(self.room.saturating_sub(scheduled)) {
            let never_starts = self.is_broken && pod.template == self.template;
            pod.is_scheduled = true;
            pod.created = self.now;
            pod.starts = (!never_starts).then_some(self.now + self.startup);
        }
    }

    /// Scales both ReplicaSets by the same factor, whichever of them has the Ready pods.
    fn scale_in_proportion(&mut self, from: usize, to: usize) {
        let outdated = ((2 * self.outdated() * to + from) / (2 * from)).min(to);
        self.resize(self.template - 1, outdated);
        self.resize(self.template, to - outdated);
    }

    fn roll(&mut self, most_pods: usize, fewest_ready: usize) {
        let updated = self.pods.iter().filter(|pod| pod.template == self.template);
        let ready = updated.filter(|pod| pod.is_ready()).count();
        let outdated = self.outdated().min(fewest_ready.saturating_sub(ready));
        self.resize(self.template - 1, outdated);
        let updated = most_pods.saturating_sub(outdated).max(self.updated());
        self.resize(self.template, updated.min(self.replicas));
    }

    /// Scales one ReplicaSet, which removes unscheduled and unready pods first, and then new ones.
    fn resize(&mut self, template: u32, count: usize) {
        let own = self.pods.iter().filter(|pod| pod.template == template);
        let mut own: Vec<_> = own
            .map(|pod| ((!pod.is_scheduled, !pod.is_ready()), pod.serial))
            .collect();
        own.sort_unstable();
        for (_, serial) in own.iter().skip(count) {
            self.pods.retain(|pod| pod.serial != *serial);
        }
        for _ in own.len()..count {
            self.create(template);
        }
    }

    fn create(&mut self, template: u32) {
        self.serial += 1;
        let is_free = |ordinal: &u32| self.pods.iter().all(|pod| pod.ordinal != *ordinal);
        let ordinal = match self.strategy {
            Strategy::Stateful => (0..self.serial).find(is_free).unwrap(),
            Strategy::Rolling { .. } | Strategy::Recreate => self.serial,
        };
        self.pods.push(Pod {
            ordinal,
            serial: self.serial,
            created: self.now,
            starts: None,
            is_scheduled: false,
            ready_since: None,
            counter: 0.0,
            template,
        });
    }
}
