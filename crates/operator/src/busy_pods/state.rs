//! The state of `spec.busyPods` between evaluations: the marks, the wait, and the step in progress (R34).

use std::collections::{BTreeMap, BTreeSet, HashMap};

use autoscaler_api::Status;
use autoscaler_core::removal::{Candidate, Delay, MARK, Removal, RemovalInput};
use autoscaler_core::{Decision, Policy};
use jiff::{SignedDuration, Timestamp};

use crate::workload::pods::OwnedPod;

/// The time for which the marks must be unchanged in the operator's watch before it relies on them. The `ReplicaSet`
/// controller has its own watch, which may be later.
const SETTLING: SignedDuration = SignedDuration::from_secs(2);
/// The time after which marks that have not led to a scale-down count as failed.
const MARKING_TIMEOUT: SignedDuration = SignedDuration::from_secs(30);
/// The delay after a failed patch, while there are marks to change.
const PATCH_RETRY_DELAY: SignedDuration = SignedDuration::from_secs(30);
/// The delay after a failed patch, at rest.
const PERMISSION_CHECK_INTERVAL: SignedDuration = SignedDuration::from_mins(5);
/// The time in which any controller has removed the pods of a step.
const LONGEST_STEP: SignedDuration = SignedDuration::from_mins(5);
/// The time for which another limit may hold a scale-down without resetting the wait, in addition to one stabilization
/// window. The window is added because it starts again when the operator restarts.
const LONGEST_INTERRUPTION: SignedDuration = SignedDuration::from_mins(2);

/// The state of an autoscaler with `spec.busyPods`. Only `waiting_since` is stored, because the pods carry the marks.
#[derive(Debug, Default)]
pub(crate) struct BusyPodsState {
    /// The time since which the pods have delayed a scale-down.
    pub waiting_since: Option<Timestamp>,
    /// The time of an evaluation that must not wait for the interval.
    pub due: Option<Timestamp>,
    pub last_query: Option<LastQuery>,
    pub last_patch: Option<LastPatch>,
    /// A pod whose mark another writer has replaced.
    pub overwritten: Option<String>,
    /// The last time at which the pods delayed a scale-down.
    last_delayed: Timestamp,
    /// The marked pods by name, each with the cost to restore.
    marks: BTreeMap<String, OwnedPod>,
    /// The pods whose marks the watch showed at the last evaluation.
    visible: BTreeSet<String>,
    /// The time at which a mark was last written, or seen to change.
    changed_at: Option<Timestamp>,
    /// The time of the first mark for the next step.
    marking_since: Option<Timestamp>,
    /// The start of the step in progress. The controller may still be choosing pods, so the marks must not change.
    step_since: Option<Timestamp>,
    /// The pods that the step in progress should not remove.
    spared: Vec<String>,
}

/// The outcome of the last `busyPods` query.
#[derive(Debug)]
pub(crate) struct LastQuery {
    /// The generation of the spec that had the query.
    pub generation: i64,
    pub problem: Option<String>,
}

/// The outcome of the last patch of a pod.
#[derive(Debug)]
pub(crate) struct LastPatch {
    pub at: Timestamp,
    pub error: Option<String>,
}

/// A change to the deletion cost of one pod.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum MarkChange {
    /// Mark the pod, which has this cost now.
    Set(String, OwnedPod),
    /// Give the pod this cost again.
    Restore(String, OwnedPod),
}

impl BusyPodsState {
    /// Restores the wait, if the status has one.
    pub(crate) fn from_status(status: &Status, now: Timestamp) -> Option<Self> {
        Some(Self {
            waiting_since: Some(status.scale_down_waiting_since.as_ref()?.0),
            last_delayed: now,
            ..Self::default()
        })
    }

    /// Compares the pods in the watch with the known marks. With `adopts`, takes over the marks of an earlier leader. A
    /// dry run does not, because they may belong to an active autoscaler.
    /// The cost that an adopted mark replaced is unknown, so another writer's cost is not restored after a restart.
    pub(crate) fn observe_marks(&mut self, owned: &HashMap<String, OwnedPod>, adopts: bool, now: Timestamp) {
        self.marks
            .retain(|name, marked| owned.get(name).is_some_and(|pod| pod.uid == marked.uid));
        let marked = owned.iter().filter(|(_, pod)| has_mark(pod));
        let visible: BTreeSet<String> = marked.map(|(name, _)| name.clone()).collect();
        if adopts {
            for name in &visible {
                let uid = owned[name].uid.clone();
                self.marks.entry(name.clone()).or_insert(OwnedPod { uid, cost: None });
            }
        }
        if visible != self.visible || self.changed_at.is_none() {
            (self.visible, self.changed_at) = (visible, Some(now));
        }
        let lost = self.marks.keys().find(|name| !self.visible.contains(*name));
        if lost.is_some() && self.is_settled(now) {
            self.overwritten = lost.cloned();
        }
    }

    /// Adds the marks and the wait to the input of a decision. `asked_at` is a time before the query was sent.
    pub(crate) fn add_marks_and_wait(&self, input: &mut RemovalInput, asked_at: Timestamp) {
        for pod in input.pods.iter_mut().flatten() {
            pod.is_marked = self.marks.contains_key(&pod.name);
        }
        let has_timed_out = self
            .marking_since
            .is_some_and(|since| asked_at >= since + MARKING_TIMEOUT);
        input.are_marks_settled = self.is_settled(asked_at);
        input.has_marking_failed = has_timed_out || self.patch_error().is_some();
        input.waiting_since = self.waiting_since;
    }

    /// Updates the wait and the time of the next evaluation after a decision.
    pub(crate) fn update_wait(&mut self, decision: &Decision, policy: &Policy) {
        let Some(removal) = &decision.trail.removal else {
            let longest = policy.scale_down.window.duration() + LONGEST_INTERRUPTION;
            let is_interrupted = decision.may_want_fewer() && decision.at < self.last_delayed + longest;
            self.waiting_since.take_if(|_| !is_interrupted);
            return;
        };
        self.last_delayed = decision.at;
        match removal.delay {
            None | Some(Delay::PreviousStep) => {}
            Some(Delay::Marking) => self.due = Some(decision.at + SETTLING),
            Some(_) => (self.waiting_since, self.due) = (Some(removal.since), removal.until),
        }
    }

    /// Records that the replica count has been lowered.
    pub(crate) fn begin_step(&mut self, removal: &Removal, pods: &[Candidate], now: Timestamp) {
        let may_go: BTreeSet<&String> = removal.may_go.iter().collect();
        let spared = pods.iter().filter(|pod| !may_go.contains(&pod.name));
        self.spared = spared.map(|pod| pod.name.clone()).collect();
        self.waiting_since.take_if(|_| removal.delay.is_none());
        (self.step_since, self.marking_since, self.overwritten) = (Some(now), None, None);
    }

    /// Records that a step is in progress, which an earlier leader or another writer may have begun.
    pub(crate) fn continue_step(&mut self, now: Timestamp) {
        self.step_since.get_or_insert(now);
    }

    /// Records that no step is in progress. If one has just ended, returns how many pods it removed unexpectedly.
    pub(crate) fn end_step(&mut self, input: &RemovalInput) -> usize {
        self.step_since = None;
        let left: BTreeSet<&String> = input.pods.iter().flatten().map(|pod| &pod.name).collect();
        let spared = std::mem::take(&mut self.spared);
        spared.iter().filter(|name| !left.contains(name)).count()
    }

    pub(crate) fn is_step_overdue(&self, now: Timestamp) -> bool {
        self.step_since.is_some_and(|since| now >= since + LONGEST_STEP)
    }

    /// Starts or stops the timeout of the marking.
    pub(crate) fn note_marking(&mut self, wants_marks: bool, now: Timestamp) {
        if wants_marks {
            self.marking_since.get_or_insert(now);
        } else {
            (self.marking_since, self.overwritten) = (None, None);
        }
    }

    /// Returns the patches after which exactly the `wanted` pods have a mark. Marks are removed first. There are no
    /// patches during a step, or soon after a failed patch.
    pub(crate) fn changes(
        &self,
        wanted: &[String],
        owned: &HashMap<String, OwnedPod>,
        now: Timestamp,
    ) -> Vec<MarkChange> {
        if self.step_since.is_some() || self.has_failed_within(PATCH_RETRY_DELAY, now) {
            return Vec::new();
        }
        let wanted: BTreeSet<&String> = wanted.iter().collect();
        let unwanted = self.marks.iter().filter(|(name, _)| !wanted.contains(name));
        let unwanted = unwanted.map(|(name, pod)| MarkChange::Restore(name.clone(), pod.clone()));
        let missing = wanted.iter().filter_map(|name| {
            let is_on_its_way = self.marks.contains_key(*name) && !self.is_settled(now);
            let pod = owned.get(*name).filter(|pod| !has_mark(pod) && !is_on_its_way)?;
            Some(MarkChange::Set((*name).clone(), pod.clone()))
        });
        unwanted.chain(missing).collect()
    }

    /// Records a patch that was applied, or may have been.
    pub(crate) fn record(&mut self, change: MarkChange, now: Timestamp) {
        self.changed_at = Some(now);
        match change {
            MarkChange::Set(name, pod) => self.marks.insert(name, pod),
            MarkChange::Restore(name, _) => self.marks.remove(&name),
        };
    }

    pub(crate) fn has_query_worked(&self, generation: i64) -> bool {
        let last = self.last_query.as_ref();
        last.is_some_and(|last| last.generation == generation && last.problem.is_none())
    }

    /// Returns the error of the last patch, if it failed.
    pub(crate) fn patch_error(&self) -> Option<&str> {
        self.last_patch.as_ref()?.error.as_deref()
    }

    /// Returns whether no patch has shown that marking works, and none has failed recently.
    pub(crate) fn needs_permission_check(&self, now: Timestamp) -> bool {
        let has_worked = self.last_patch.is_some() && self.patch_error().is_none();
        !has_worked && !self.has_failed_within(PERMISSION_CHECK_INTERVAL, now)
    }

    fn has_failed_within(&self, time: SignedDuration, now: Timestamp) -> bool {
        let last = self.last_patch.as_ref();
        last.is_some_and(|last| last.error.is_some() && now < last.at + time)
    }

    fn is_settled(&self, now: Timestamp) -> bool {
        self.changed_at.is_some_and(|at| now >= at + SETTLING)
    }
}

fn has_mark(pod: &OwnedPod) -> bool {
    pod.cost.as_ref().is_some_and(|cost| cost.parse() == Ok(MARK))
}
